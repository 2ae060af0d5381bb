"""Calls that fail or wait inside the client. No message shows them, so a sentence must."""

from __future__ import annotations

from collections.abc import Iterator

from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client.cnxn import ENDED
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.simulation.board.reading import in_order
from consensus_lab.zookeeper.simulation.object_state import Moment
from consensus_lab.zookeeper.simulation.requests import REQUESTS, CloseSession


def loses_a_call(moment: Moment) -> bool:
    """Whether a client's connection has ended while a request had no answer."""
    return bool(moment.before.pending) and moment.after.state is KeeperState.CONNECTING


def failures(moments: list[tuple[Address, Moment]]) -> Iterator[str]:
    """The clauses for what these clients have been through in one round."""
    if who := in_order(name for name, moment in moments if loses_a_call(moment)):
        said = "{who} {who:gets|get} ConnectionLoss, and cannot tell whether {who:the|each} request was carried out"
        yield tr(said, who=who)
    for name, moment in moments:
        state, is_command = moment.after.state, isinstance(moment.word, REQUESTS)
        if state in ENDED and isinstance(moment.word, CloseSession):
            yield tr("{who} sends nothing, because it no longer uses its session", who=name)
        elif state in ENDED and (is_command or moment.before.outgoing):
            error = ENDED[state].__name__.removesuffix("Error")
            yield tr("the call of {who} fails with {error}, and is never sent", who=name, error=error)
        elif is_command and state is KeeperState.CONNECTING:
            yield tr("the call waits until {who} is connected", who=name)
