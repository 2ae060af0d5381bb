"""The tree of nodes as a screen shows it: ``c1__lock__0000000000  v0  of c1  watched by c2``."""

from __future__ import annotations

from consensus_lab.kernel.display import Outline
from consensus_lab.zookeeper.simulation.live_server import ServerView, Znode
from consensus_lab.zookeeper.wire.paths import parent_of

MOST_SHOWN = 20
"""The number of characters that are shown of a node's data."""


def outline(view: ServerView) -> Outline:
    """The tree of nodes, the watches on paths that do not exist, and the sessions."""
    tree: dict[str, Outline] = {}
    below: dict[str, dict[str, Outline]] = {"": tree}
    for node in sorted(view.nodes):
        below[node.path] = {}
        below[parent_of(node.path)][_node(node, view)] = below[node.path]
    missing = sorted({path for path, _ in view.data_watches} - {node.path for node in view.nodes} - {"/"})
    tree |= {f"{path}  not there{_watchers(path, view)}": {} for path in missing}
    tree["sessions"] = {
        f"{number}  {client}{'' if lives else '  over'}": {}
        for number, (client, lives) in enumerate(view.sessions, 1)
        if client
    }
    return tree


def _node(node: Znode, view: ServerView) -> str:
    name = node.path.rpartition("/")[2]
    data = node.data[:MOST_SHOWN].decode("utf-8", "replace")
    owner = f"  of {view.sessions[node.owner - 1][0]}" if node.owner else ""
    return f"{name}  v{node.version}{f'  {data!r}' if data else ''}{owner}{_watchers(node.path, view)}"


def _watchers(path: str, view: ServerView) -> str:
    data = [client for watched, client in view.data_watches if watched == path]
    child = [client for watched, client in view.child_watches if watched == path]
    text = f"  watched by {', '.join(data)}" if data else ""
    return text + (f"  children watched by {', '.join(child)}" if child else "")
