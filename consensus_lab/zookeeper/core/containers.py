"""Deletes containers without children and nodes whose time to live is over.

(Apache: ContainerManager.java.)
"""

from collections import deque
from collections.abc import Iterator

from consensus_lab.zookeeper.core.data_node import DataNode, ttl_of
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.settings import Now, Settings

_MINUTE = 60_000  # ms


class ContainerManager:
    """Looks for nodes to delete at a fixed interval, and hands them out at a limited
    rate. The server then deletes each by a normal request.

    These are the containers that have lost their last child, and the childless nodes
    whose time to live (TTL) has passed since their last write.
    """

    def __init__(self, settings: Settings, now: Now) -> None:
        self._settings = settings
        self._next_check = now.elapsed + settings.container_check_interval
        self._next_delete = now.elapsed  # the earliest time for the next deletion
        self._candidates: deque[str] = deque()  # the paths that wait to be deleted

    def due(self, tree: DataTree, now: Now) -> Iterator[str]:
        """Yield the paths to delete now, without exceeding the allowed rate."""
        if now.elapsed >= self._next_check:
            self._check(tree, now)
        while self._candidates and self._next_delete <= now.elapsed:
            self._next_delete += _MINUTE // self._settings.containers_per_minute
            yield self._candidates.popleft()

    def hurry(self, tree: DataTree, now: Now) -> list[str]:
        """Check now, and return the paths to delete. The next `due` yields them all."""
        self._check(tree, now)
        # Lift the rate limit, by pretending that a minute has passed for each node.
        # Even the lowest rate allows one deletion per minute.
        self._next_delete -= len(self._candidates) * _MINUTE
        return list(self._candidates)

    def _check(self, tree: DataTree, now: Now) -> None:
        """Look for nodes to delete, and schedule the next check."""
        self._next_check = now.elapsed + self._settings.container_check_interval
        self._candidates = deque(self._find_candidates(tree, now))
        self._next_delete = now.elapsed

    def _find_candidates(self, tree: DataTree, now: Now) -> Iterator[str]:
        # How long a container may wait for its first child; 0 means forever.
        max_unused_time = self._settings.container_never_used
        for path in tree.containers:
            node = tree.nodes[path]
            age = now.wall - node.mtime
            is_too_old = max_unused_time != 0 and age > max_unused_time
            was_never_used = is_too_old and not node.children
            # A container has no time to live, hence the None.
            if self.is_abandoned(node, None, now.wall) or was_never_used:
                yield path
        for path in tree.ttls:
            node = tree.nodes[path]
            if self.is_abandoned(node, ttl_of(node.ephemeral_owner), now.wall):
                yield path

    def is_abandoned(self, node: DataNode, ttl: int | None, now: int) -> bool:
        """Return whether a container or a node with a time to live should be deleted.

        `ttl` is None for a container. Times are in ms.
        """
        if node.child_count > 0:
            return False
        if ttl is None:
            return node.cversion > 0  # a new container may still get its first child
        return now - node.mtime > ttl
