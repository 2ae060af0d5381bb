"""The history that clients see: their calls and returns, in order.

A service is linearizable if each operation seems to take effect at one moment between its call and its return (Herlihy
and Wing, 1990). Here the moments are known, because a reply names the slot after which it was made. So it is enough to
check that no operation takes effect before another that had returned when it was called.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from consensus_lab.kernel import Decision, View
from consensus_lab.protocols.multi_paxos.messages import Invoked, Reply, Request, Returned


class Operation(NamedTuple):
    """An operation that has returned, and the last slot that any client knew of when it was called.

    Herlihy and Wing (1990), section 2.
    """

    request: Request
    reply: Reply
    known_slot: int


def decisions_commute(one: Decision, other: Decision) -> bool:
    """Whether two decisions may change places. Clients only notice if one asked before the other was answered."""
    return {type(one.value), type(other.value)} != {Invoked, Returned}


def operations(view: View) -> Iterator[Operation]:
    """All operations that have returned."""
    latest = 0
    known_slot: dict[Request, int] = {}
    for _, value in view.chronicle_up_to(decisions_commute):
        if isinstance(value, Invoked):
            known_slot[value.request] = latest
        elif isinstance(value, Returned):
            latest = max(latest, value.reply.slot)
            yield Operation(value.request, value.reply, known_slot.get(value.request, 0))
