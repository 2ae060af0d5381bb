"""Pairs the requests in the server's past with their transactions and their answers."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from typing import Any

from consensus_lab.kernel import Address
from consensus_lab.zookeeper.simulation.board.words import error_of
from consensus_lab.zookeeper.simulation.messages import Auth, Connect, Connected, Logged, Multi, Refused, Reply
from consensus_lab.zookeeper.simulation.object_state import Moment
from consensus_lab.zookeeper.simulation.requests import REQUESTS


@dataclass
class Call:
    """A request that has reached the server. A read has no record."""

    place: int  # of its moment, among those that were given
    client: Address
    request: Any
    record: Logged | None
    answer: Any = None  # None until the server has made it
    answered_at: int = -1
    is_cut_off: bool = False  # its connection has ended before the answer, so there will be none
    is_turned_away: bool = False  # a greeting with a zxid, on which the server has hung up at once

    @property
    def error(self) -> str:
        """The name of the error in its answer; empty if there is none."""
        return error_of(self.answer, is_multi=isinstance(self.request, Multi))


def calls_in(moments: Iterable[Moment]) -> list[Call]:
    """A connection keeps its order, so each answer belongs to the oldest open request of its client."""
    calls: list[Call] = []
    unanswered: dict[Address, list[Call]] = {}
    for place, moment in enumerate(moments):
        client, word = moment.word
        if word is None or isinstance(word, Connect):
            for call in unanswered.pop(client, ()):
                call.is_cut_off = True
        is_heard = isinstance(word, Connect) or client in dict(moment.before.connected)
        if isinstance(word, (*REQUESTS, Connect)) and not isinstance(word, Auth) and is_heard:
            record = next((each for each in moment.outcome.records if isinstance(each, Logged)), None)
            is_ahead = isinstance(word, Connect) and word.seen > 0 and client not in dict(moment.after.connected)
            calls.append(Call(place, client, word, record, is_turned_away=is_ahead))
            unanswered.setdefault(client, []).append(calls[-1])
        for to, message in moment.outcome.sent:
            if isinstance(message, Reply | Refused | Connected) and unanswered.get(to) and not isinstance(word, Auth):
                call = unanswered[to].pop(0)
                call.answer, call.answered_at = message, place
    return calls
