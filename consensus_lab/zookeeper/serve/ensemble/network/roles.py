"""Tells the log how a member fares in its role: whom it follows, who follows it, and why that has ended.

A member that cannot join its leader looks for a leader again, finds the same one within milliseconds, and fails in the
same way. So from the third equal failure on it waits before it calls, ever longer, and the log leaves out the changes
of state in between. The protocol does not notice that: to it the leader is only slow to accept a connection.
"""

from __future__ import annotations

import asyncio
import logging
import re
import time

from consensus_lab.kernel import Address
from consensus_lab.protocols.zab.messages import DIFF, SNAP, TRUNC, State, ZabState
from consensus_lab.zookeeper.quorum.membership import Membership
from consensus_lab.zookeeper.quorum.peer import GivenUp, QuorumPeer
from consensus_lab.zookeeper.serve.complaints import Complaints
from consensus_lab.zookeeper.serve.ensemble.calling import written
from consensus_lab.zookeeper.serve.ensemble.known import Known
from consensus_lab.zookeeper.serve.ensemble.network.search import NO_LEADER, needs, numbers, servers

LOG = logging.getLogger("consensus_lab.serve")
FREE_FAILURES = 2  # equal ones in a row, after which a learner calls again at once
FIRST_PAUSE, LONGEST_PAUSE = 0.25, 4.0  # seconds

SENT = {
    DIFF: "is sent the writes that it lacks (DIFF)",
    TRUNC: "must cut off writes that were never committed (TRUNC)",
    SNAP: "is sent the whole tree (SNAP)",
}
"""What the first message of a synchronisation means for the learner."""

HANGS_UP = {
    ZabState.DISCOVERY: "closes the connection before it has answered; is that its quorum port? See its log, and "
    "compare the lines server.N and the settings for TLS and SASL",
    ZabState.SYNCHRONIZATION: "closes the connection before this server is up to date; see its log",
    ZabState.BROADCAST: "has closed the connection",
}
"""What the end of the connection to the leader means in each phase."""


class Roles:
    """Call `look` after each step of the process. `init_limit` is in seconds."""

    def __init__(self, known: Known, complaints: Complaints, init_limit: float) -> None:
        self.pause = 0.0  # seconds from the last failure until the same leader is called again
        self._known = known
        self._complaints = complaints
        self._longest_pause = min(LONGEST_PAUSE, init_limit / 4)  # a new leader waits only initLimit
        self._seen: GivenUp | None = None
        self._serves = False
        self._leader: Address | None = None  # the one that this server has called last
        self._master = ""  # who has accepted that call, and where; empty if nobody has
        self._fault = ""  # what was wrong with the packets of that server
        self._failure = ""  # why the last attempts to join that leader have failed
        self._failures = 0
        self._failed_at = 0.0
        self._joining: set[Address] = set()  # learners that are being brought up to date

    # -- the process ---------------------------------------------------------------------------------------------------

    def look(self, process: QuorumPeer) -> None:
        """Log the end of a role, or that all is well again."""
        if process.given_up is not self._seen and process.given_up is not None:
            self._seen = ended = process.given_up
            if ended.state is State.LEADING:
                self._resigned(ended, process)
            else:
                self._left(ended)
        serves = process.zab_state is ZabState.BROADCAST
        if serves and not self._serves:
            self._start_anew()
            for subject in self, NO_LEADER:
                self._complaints.forget(subject)
            if process.state is not State.LEADING:
                LOG.info("quorum: this server is up to date with %s", self._master)
        self._serves = serves

    def repeats_itself(self, process: QuorumPeer) -> bool:
        """Return whether the state of the process is only a part of one more attempt at the same leader."""
        is_new = process.state is not State.LOOKING and process.leader != self._leader
        return self.pause > 0 and not is_new

    def complain(self, sentence: str) -> None:
        """Warn of something that keeps this server from its role. It is not repeated until the server has served."""
        self._complaints.complain(self, f"quorum: {sentence}")

    def _start_anew(self) -> None:
        self.pause, self._failure, self._failures = 0.0, "", 0

    # -- a learner -----------------------------------------------------------------------------------------------------

    async def wait_to_call(self, leader: Address) -> None:
        """Wait if the last attempts to join this leader have failed."""
        if leader != self._leader:
            self._start_anew()
        self._leader, self._master, self._fault = leader, "", ""
        if (rest := self._failed_at + self.pause - time.monotonic()) > 0:
            await asyncio.sleep(rest)

    def reached(self, master: str) -> None:
        """Note who has accepted this learner's call, and where."""
        self._master = master

    def hung_up(self) -> None:
        """Log that the called server has hung up at once."""
        self.complain(f"{self._master} {HANGS_UP[ZabState.DISCOVERY]}")
        self._master = ""

    def refuse_leader(self, fault: str) -> None:
        """Log what is wrong with the leader's packets. The process will hear only that the connection is closed."""
        self._fault = fault
        self.complain(f"closing the connection to {self._master}: {fault}")

    def _left(self, ended: GivenUp) -> None:
        if self._master and not self._fault:  # otherwise the log has the reason already
            if ended.leader is None:
                self.complain(f"{self._master} {HANGS_UP[ended.zab_state]}")
            else:
                self.complain(f"closing the connection to {self._master}: {as_it(ended.reason)}")
        if ended.reason != self._failure:
            self._start_anew()
        self._failure, self._failed_at, self._master = ended.reason, time.monotonic(), ""
        self._failures += ended.zab_state is not ZabState.BROADCAST
        if self._failures > FREE_FAILURES:
            self.pause = min(2 * self.pause or FIRST_PAUSE, self._longest_pause)

    # -- a leader, or a follower that has observers --------------------------------------------------------------------

    def _resigned(self, ended: GivenUp, process: QuorumPeer) -> None:
        sentence = f"this server gives up leading: {ended.reason}"
        if ended.missing:
            sentence += f". It lacks {servers(numbers(ended.missing))}, and needs {needs(process.quorum)}"
        if ended.zab_state is ZabState.DISCOVERY:
            own = " or ".join(written((place.host, place.quorum_port)) for place in self._known.places(process.sid))
            sentence += f". Followers must call it at {own}; see their logs, and compare the lines server.N"
        self.complain(sentence)

    def joins(self, learner: Address, host: str, kind: type) -> None:
        """Log that a learner's synchronisation begins with this type of message."""
        self._joining.add(learner)
        self._tell_of(learner, f"{named(learner)} at {host} joins, and {SENT[kind]}", logging.INFO)

    def has_joined(self, learner: Address) -> None:
        """Log that a learner has the whole history."""
        self._joining.discard(learner)
        self._complaints.forget(self._subject(learner))
        LOG.info("quorum: %s is up to date", named(learner))

    def has_left(self, learner: Address) -> None:
        """Log that a learner has closed its connection."""
        if learner in self._joining:
            self._joining.remove(learner)
            self._tell_of(learner, f"{named(learner)} has left before it was up to date; see its log")
        else:
            self._tell_of(learner, f"{named(learner)} has left", logging.INFO)

    def drops(self, learner: Address, reason: str) -> None:
        """Log why this server closes a learner's connection."""
        self._joining.discard(learner)
        self._tell_of(learner, f"closing the connection to {named(learner)}: {as_it(reason)}")

    def refuses(self, wished: Membership, synced: set[Address]) -> None:
        """Log why a change of the members is answered with NewConfigNoQuorum."""
        self._complaints.complain(
            Membership,
            f"ensemble: a reconfig is refused (NewConfigNoQuorum): the new configuration needs {needs(wished.quorum)}, "
            f"and lacks {servers(numbers(wished.quorum.members - synced))}. A server counts once it follows the leader",
        )

    def _tell_of(self, learner: Address, sentence: str, level: int = logging.WARNING) -> None:
        self._complaints.complain(self._subject(learner), f"quorum: {sentence}", level)

    def _subject(self, learner: Address) -> tuple[Roles, Address]:
        """Return what the log's limits count for. Servers outside the configuration may have any number, and share."""
        return self, learner if int(learner[1:]) in self._known.members else ""


def named(server: Address) -> str:
    """Return "server 3" for n3."""
    return f"server {server[1:]}"


def as_it(reason: str) -> str:
    """Return "it is silent" for the protocol's "n3 is silent"."""
    return re.sub(r"^n\d+\b", "it", reason)
