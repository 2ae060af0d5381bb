"""Words that several boards and the sentences share."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from consensus_lab.kernel import Address
from consensus_lab.kernel.picture import Names
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.simulation.messages import Refused, Reply
from consensus_lab.zookeeper.wire.errors import Code

MOST_DATA = 20
"""Longer data is given by its size."""


def in_order(nodes: Iterable[Address]) -> Names:
    """Each node once; c10 comes after c9."""
    return Names(sorted(set(nodes), key=lambda node: (len(node), node)))


def quoted(data: bytes) -> str:
    """The data of a node as text."""
    if len(data) > MOST_DATA:
        return tr("{count} bytes", count=len(data))
    return repr(data.decode("utf-8", "replace"))


def is_election(sections: tuple[str, ...]) -> bool:
    """A lock and an election have the same nodes. Only the name that the recipe gives its section tells them apart."""
    return any(word in name.lower() for name in sections for word in ("elect", "leader", "master"))


def error_of(answer: Any, *, is_multi: bool) -> str:
    """The name of the error in an answer; empty if there is none. A multi that fails has it among its results."""
    if isinstance(answer, Refused):
        return answer.error
    results = answer.value if is_multi and isinstance(answer, Reply) else ()
    return next((each for each in results if isinstance(each, str) and each in Code.__members__ and each != "OK"), "")


def reason(error: str) -> str:
    """Why the server refuses a request."""
    reasons = {
        "NONODE": tr("there is no such node"),
        "NODEEXISTS": tr("the node exists already"),
        "BADVERSION": tr("the version does not match"),
        "NOAUTH": tr("the access rights forbid it"),
        "NOTEMPTY": tr("the node has children"),
        "NOCHILDRENFOREPHEMERALS": tr("an ephemeral node cannot have children"),
        "SESSIONEXPIRED": tr("the session has expired"),
        "BADARGUMENTS": tr("the request is not valid"),
        "INVALIDACL": tr("the access control list is not valid"),
    }
    return reasons.get(error, error)
