"""The command `tree`. It alone needs rich, which the shell in a page of the course does not have."""

from __future__ import annotations

from rich.text import Text
from rich.tree import Tree

from consensus_lab.kernel.bad_input import BadInput
from consensus_lab.kernel.harmless import one_line
from consensus_lab.zookeeper.shell.commands import Context, command, walk
from consensus_lab.zookeeper.shell.usage import Given
from consensus_lab.zookeeper.wire.paths import ROOT

DEEPEST = 100
"""Levels. Each one is indented by four more columns."""


@command("tree [path]")
async def tree(context: Context, given: Given) -> None:
    """Draw the tree below a node, with sessions and data."""
    branches: dict[str, Tree] = {}
    async for path, data_and_stat in walk(context.zk, given["path"] or ROOT):
        if path.count("/") - given["path"].rstrip("/").count("/") > DEEPEST:
            raise BadInput(f"tree draws at most {DEEPEST} levels: begin further down, or list the nodes with ls -R")
        data, stat = data_and_stat
        owner = f"  owner {stat.ephemeralOwner:#x}" if stat.ephemeralOwner else ""
        label = Text(one_line(path.rpartition("/")[2] or path))
        label.append(f"  v{stat.version}{owner}  {_short(data)}".rstrip(), style="dim")
        parent = branches.get(path.rpartition("/")[0] or ROOT)
        branches[path] = parent.add(label) if parent is not None else Tree(label)
    context.show(next(iter(branches.values())))


def columns_for(drawn: Tree) -> int:
    """A width that leaves room for the deepest name. Without room, rich leaves the node out."""
    return max((4 + columns_for(child) for child in drawn.children), default=20)


def _short(data: bytes) -> str:
    shown = data[:40].decode("utf-8", "replace")
    return repr(shown)[1:-1] + ("…" if len(data) > 40 else "")
