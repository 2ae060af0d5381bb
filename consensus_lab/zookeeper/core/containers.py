"""Deletes containers without children and nodes whose time to live is over.

(Apache: ContainerManager.java.)
"""

from __future__ import annotations

from collections.abc import Iterator

from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.ephemeral_type import ttl_of
from consensus_lab.zookeeper.core.settings import Now, Settings


class ContainerManager:
    """Finds such nodes at a fixed interval, at a limited rate. Deleting them is a normal request."""

    def __init__(self, settings: Settings, now: Now) -> None:
        self._settings = settings
        self._next_check = now.elapsed + settings.container_check_interval
        self._next_delete = now.elapsed
        self._candidates: list[str] = []  # in reverse order

    def due(self, tree: DataTree, now: Now) -> Iterator[str]:
        """Yield the paths to delete now."""
        if now.elapsed >= self._next_check:
            self._next_check = now.elapsed + self._settings.container_check_interval
            self._candidates = list(self._find(tree, now))[::-1]
            self._next_delete = now.elapsed
        while self._candidates and self._next_delete <= now.elapsed:
            self._next_delete += 60_000 // self._settings.containers_per_minute
            yield self._candidates.pop()

    def _find(self, tree: DataTree, now: Now) -> Iterator[str]:
        never_used = self._settings.container_never_used
        for path in tree.containers:
            node = tree.nodes[path]
            overdue = never_used and now.wall - node.mtime > never_used
            if not node.children and (node.cversion > 0 or overdue):  # a new container may still get a child
                yield path
        for path in tree.ttls:
            node = tree.nodes[path]
            if not node.children and now.wall - node.mtime > ttl_of(node.ephemeral_owner):
                yield path
