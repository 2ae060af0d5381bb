"""Accompanies a server while it looks for a leader: calls the missing voters again, and tells the log what is lacking.

The election repeats its vote at ever longer intervals, up to a minute, and only a vote opens a connection. Servers that
have a leader call nobody. So a server that was cut off would stay out for up to a minute after the network is back.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence

from consensus_lab.kernel import Address
from consensus_lab.kernel.quorum import Joint, Majority, Quorum
from consensus_lab.protocols.election.elector import Elector
from consensus_lab.protocols.election.messages import NOBODY, UNTRUSTED, Notification, State, address_of
from consensus_lab.zookeeper.serve.complaints import Complaints, duration

LOG = logging.getLogger("consensus_lab.serve")
NO_LEADER = "no leader"  # the subject of the complaints; it ends when this server serves, not with each election
CALL_EVERY = 2.0  # seconds
TELL_EVERY = 5  # rounds of calls


class Search:
    """Call `look` after each turn of the process.

    `call` connects to a server unless there is a connection. `heard` has the last vote on each open connection.
    """

    def __init__(
        self, process: Elector, call: Callable[[int], None], heard: dict[int, Notification], complaints: Complaints
    ) -> None:
        self._process = process
        self._call = call
        self._heard = heard
        self._complaints = complaints
        self._timer: asyncio.TimerHandle | None = None
        self._began = 0.0
        self._has_warned = False  # during this election

    def look(self) -> None:
        """Begin or end with the election."""
        if self._process.state is State.LOOKING:
            if self._timer is None:
                self._heard.clear()  # what others said in an earlier election is no sign of life
                self._began, self._has_warned = asyncio.get_running_loop().time(), False
                self._wait(1)
        elif self._timer is not None:
            self.stop()
            if self._has_warned:
                took = duration(asyncio.get_running_loop().time() - self._began)
                LOG.info("election: the leader is server %d, after %s", self._process.current.sid, took)

    def stop(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _wait(self, number: int) -> None:
        self._timer = asyncio.get_running_loop().call_later(CALL_EVERY, self._go_round, number)

    def _go_round(self, number: int) -> None:
        self._wait(number + 1)
        process = self._process
        for sid in numbers(process.quorum.members - {address_of(process.sid)}):
            self._call(sid)
        if number % TELL_EVERY == 0:
            is_empty = process.initial_vote().zxid == UNTRUSTED
            sentence = standing(process.sid, process.quorum, self._heard, is_empty=is_empty)
            self._has_warned |= self._complaints.complain(NO_LEADER, sentence)


def standing(me: int, quorum: Quorum, heard: Mapping[int, Notification], *, is_empty: bool = False) -> str:
    """Return whom a server without a leader hears, and how many voters a leader needs."""
    others = [sid for sid in numbers(quorum.members) if sid != me]
    hears = ", ".join(f"server {sid} ({opinion(heard[sid])})" for sid in others if sid in heard) or "no other voter"
    silent = [sid for sid in others if sid not in heard]
    lacks = f"; nothing comes from {servers(silent)}" if silent else ""
    own = "" if address_of(me) in quorum.members else ", and this server has no vote"
    if is_empty and not own:
        own = ", and this server does not count: it has no data, and does not vote"
    sentence = f"election: still no leader. Server {me} hears {hears}{lacks}. A leader needs {needs(quorum)}{own}"
    leading = [sid for sid in others if sid in heard and heard[sid].state is State.LEADING]
    if leading and not own:
        sentence += (
            f". Server {leading[0]} leads, but too few follow it. If this server has tried to, a line with "
            '"quorum:" above says why it failed'
        )
    return sentence


def opinion(heard: Notification) -> str:
    """Return what a notification says."""
    if heard.state is State.LEADING:
        return "leads"
    if heard.state is not State.LOOKING:
        return f"follows {heard.vote.sid}"
    if heard.vote.zxid == UNTRUSTED:
        return "has no data, and does not vote"
    return "has no vote" if heard.vote == NOBODY else f"votes for {heard.vote.sid}"


def needs(quorum: Quorum) -> str:
    """Return which voters are a quorum."""
    if isinstance(quorum, Joint):
        return " and ".join(dict.fromkeys(map(needs, quorum.parts)))
    voters = listed(numbers(quorum.members))
    if isinstance(quorum, Majority):
        return f"{quorum.needed} of the voters {voters}"
    return f"more than half of the weight in more than half of the groups of the voters {voters}"


def numbers(addresses: Collection[Address]) -> list[int]:
    return sorted(int(address[1:]) for address in addresses)


def servers(sids: Sequence[int]) -> str:
    return f"server{'s' * (len(sids) > 1)} {listed(sids)}"


def listed(sids: Iterable[int]) -> str:
    return ", ".join(map(str, sids))
