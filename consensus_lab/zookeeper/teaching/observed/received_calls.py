"""Finds the requests in the server's history, and pairs each with its transaction and its answer."""

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from consensus_lab.kernel import Address
from consensus_lab.zookeeper.teaching.observed.reading import error_of
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.live_server import ServerEntry


@dataclass
class ReceivedCall:
    """A request or a greeting (`Connect`) that has reached the server, together with what has become of it.

    `received_at` and `answered_at` are positions in the list of history entries that was given to `calls_in`.
    """

    received_at: int  # the index of the entry in which it arrived
    client: Address
    request: Any
    record: m.Logged | None  # its transaction; a read has none
    answer: Any = None  # None until the server has made one
    answered_at: int = -1  # the index of the entry in which the server made the answer
    is_cut_off: bool = False  # its connection has ended before the answer, so there will be none
    is_turned_away: bool = False  # it is a greeting, and the server hung up because the client had seen a later zxid

    @property
    def error(self) -> str:
        """The name of the error in the answer. Empty if there is none."""
        return error_of(self.answer, is_multi=isinstance(self.request, m.Multi))


def calls_in(entries: Iterable[ServerEntry]) -> list[ReceivedCall]:
    """The calls in a stretch of the server's history, oldest first.

    A connection keeps its order, so each answer belongs to the oldest call of its client that has no answer yet.
    The exception is a faulty server's `OutOfTurn`.
    """
    calls: list[ReceivedCall] = []
    unanswered: dict[Address, list[ReceivedCall]] = {}  # by client, oldest first
    for index, entry in enumerate(entries):
        client, message = entry.received
        if isinstance(message, m.Auth):
            continue  # a login waits in no queue, and its refusal answers no other request

        is_connection_lost = message is None
        ends_old_connection = is_connection_lost or isinstance(message, m.Connect)
        if ends_old_connection:
            for call in unanswered.pop(client, []):
                call.is_cut_off = True

        new_call = _call_received(index, entry)
        if new_call is not None:
            calls.append(new_call)
            unanswered.setdefault(client, []).append(new_call)

        for receiver, reply in entry.outcome.sent:
            answer, place = (reply.answer, reply.overtaken) if isinstance(reply, m.OutOfTurn) else (reply, 0)
            if isinstance(answer, m.Reply | m.Refused | m.Connected) and place < len(unanswered.get(receiver, ())):
                call = unanswered[receiver].pop(place)
                call.answer = answer
                call.answered_at = index
    return calls


def _call_received(index: int, entry: ServerEntry) -> ReceivedCall | None:
    """The call that has arrived in this entry, if any. The server ignores requests that come without a connection."""
    client, message = entry.received
    is_connect = isinstance(message, m.Connect)
    is_request = isinstance(message, m.REQUESTS) and entry.before.is_connected(client)
    if not is_connect and not is_request:
        return None
    transactions = [record for record in entry.outcome.records if isinstance(record, m.Logged)]
    record = transactions[0] if transactions else None
    # A server refuses a client that has seen a later zxid (`seen`) than its own, by closing the connection.
    is_turned_away = is_connect and message.seen > 0 and not entry.after.is_connected(client)
    return ReceivedCall(index, client, message, record, is_turned_away=is_turned_away)
