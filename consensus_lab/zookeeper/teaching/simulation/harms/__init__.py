"""The harms that ZooKeeper's failing stories show, with their workloads. There is one module for each topic.

A harm is an invariant in the client's terms, such as "no update is lost". It holds only for a certain workload, so it
is checked only in a cast that names that workload. This module has the functions with which a harm looks at a run.

A harm's sentence must be true of any run, and not only of its story. A viewer may crash, restart or pause a node, and a
learner's program may sleep or ignore a reply. A harm may also go unnoticed, so its silence proves nothing.
"""

from typing import Any

from consensus_lab.kernel import Address, View
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.calls import Call, Change, Conversation
from consensus_lab.zookeeper.teaching.simulation.live_server import ServerView, Znode
from consensus_lab.zookeeper.teaching.simulation.workloads import Workload, WorkloadClient, WorkloadServer, report

__all__ = [
    "Workload",
    "calls_of",
    "changes_of",
    "clients_of",
    "conversation_of",
    "events_of",
    "expiries_of",
    "report",
    "reports_of",
    "server_of",
    "sessions_that_changed",
    "tree_of",
]


def _server(view: View) -> WorkloadServer | None:
    return next((process for process in view.processes.values() if isinstance(process, WorkloadServer)), None)


def clients_of(view: View) -> dict[Address, WorkloadClient]:
    """The clients that are up."""
    return {address: process for address, process in view.processes.items() if isinstance(process, WorkloadClient)}


def server_of(view: View) -> ServerView | None:
    """The server's nodes, watches and sessions. None while it is down."""
    server = _server(view)
    return server.view if server else None


def tree_of(view: View) -> dict[str, Znode] | None:
    """The server's nodes by their paths. None while it is down, which must not be mistaken for an empty tree."""
    server = server_of(view)
    return {node.path: node for node in server.nodes} if server else None


def changes_of(view: View) -> tuple[Change, ...]:
    """The changes to the tree since the server last started, oldest first."""
    server = _server(view)
    return server.changes if server else ()


def sessions_that_changed(view: View, path: str) -> list[int]:
    """The session behind each change to this node since the server last started."""
    server = _server(view)
    if server is None:
        return []
    changes = zip(server.changes, server.changing_sessions, strict=True)
    return [session for change, session in changes if change.path == path]


def expiries_of(view: View) -> tuple[tuple[Address, int], ...]:
    """Each client whose session a tick has ended, with the number of ticks since the server last heard from it."""
    server = _server(view)
    return server.expired_after if server else ()


def conversation_of(view: View, client: Address) -> Conversation:
    """A client's calls and notifications since it last started, oldest first. Empty while it is down."""
    process = view.processes.get(client)
    return process.conversation if isinstance(process, WorkloadClient) else ()


def calls_of(view: View, client: Address, kind: type | tuple[type, ...] = object) -> list[Call]:
    """The calls in a client's conversation, or only those with one kind of request, such as `SetData`."""
    return [item for item in conversation_of(view, client) if isinstance(item, Call) and isinstance(item.request, kind)]


def events_of(view: View, client: Address) -> list[m.Event]:
    """The notifications in a client's conversation."""
    return [item for item in conversation_of(view, client) if isinstance(item, m.Event)]


def reports_of(view: View, sentence: str) -> list[tuple[Address, Any]]:
    """The client and the value of each `report` with this sentence, sorted by client, and then oldest first."""
    reports = []
    for client, decided in sorted(view.decisions, key=lambda decision: decision.node):
        if isinstance(decided, m.Reported) and decided.sentence == sentence:
            reports.append((client, decided.value))
    return reports
