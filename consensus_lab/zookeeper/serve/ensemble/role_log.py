"""Logs what an operator needs to know about a member of an ensemble.

- `RoleLog` logs whom the server follows, who follows it, and why that has ended.
- `ElectionMonitor` logs which votes are missing while no leader can be elected.
- `SyncProgress` logs how far a long synchronization has come.

A member that cannot join its leader looks for a leader again, finds the same one within milliseconds, and fails in the
same way. So from the third equal failure on it backs off exponentially before it connects, and the log leaves out the
changes of state in between. The protocol does not notice that: the leader merely seems slow to accept a connection.
"""

import asyncio
import logging
import re
import time
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial

from consensus_lab.kernel import Address
from consensus_lab.kernel.quorum import Joint, Majority, Quorum
from consensus_lab.protocols.election.elector import Elector
from consensus_lab.protocols.election.messages import NOBODY, UNTRUSTED, Notification, address_of
from consensus_lab.protocols.zab.learner_handler import LearnerHandler, Stage
from consensus_lab.protocols.zab.messages import DIFF, SNAP, TRUNC, State, ZabState
from consensus_lab.zookeeper.quorum.given_up import GivenUp
from consensus_lab.zookeeper.quorum.handshake import STEP_OF, TimedHandler
from consensus_lab.zookeeper.quorum.membership import Membership
from consensus_lab.zookeeper.quorum.notifications import long_of
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.serve.ensemble.election_port import ElectionPort, sid_of
from consensus_lab.zookeeper.serve.ensemble.known import KnownMembers
from consensus_lab.zookeeper.serve.ensemble.network import host_and_port
from consensus_lab.zookeeper.serve.ensemble.snapshots import Transfer
from consensus_lab.zookeeper.serve.log import LOG, Complaints, duration

FREE_FAILURES = 2  # a learner retries at once after this many equal failures in a row, and backs off after more
FIRST_PAUSE = 0.25  # seconds
LONGEST_PAUSE = 4.0  # seconds

SENT = {
    DIFF: "is sent the writes that it lacks (DIFF)",
    TRUNC: "must cut off writes that were never committed (TRUNC)",
    SNAP: "is sent the whole tree (SNAP)",
}
"""What the first message of a synchronization means for the learner."""

HANGS_UP = {
    ZabState.DISCOVERY: "closes the connection before it has answered; is that its quorum port? See its log, and "
    "compare the lines server.N and the settings for TLS and SASL",
    ZabState.SYNCHRONIZATION: "closes the connection before this server is up to date; see its log",
    ZabState.BROADCAST: "has closed the connection",
}
"""What the end of the connection to the leader means in each phase."""


class RoleLog:
    """Logs the changes in who follows whom, and makes a learner back off if it repeatedly fails to join its leader.

    Call `look` after each step that may have changed the process's role or its phase. `init_limit` is in seconds.
    """

    def __init__(self, known: KnownMembers, complaints: Complaints, init_limit: float) -> None:
        self._known = known
        self._complaints = complaints
        self._last_given_up: GivenUp | None = None  # why the server last gave up a role, once that is logged
        self._was_serving = False
        self._joining: set[Address] = set()  # the learners that this server is bringing up to date

        # This server's current attempt to join a leader.
        self._leader: Address | None = None  # the leader that it has tried to connect to last
        # The log's name for the server that has accepted the connection, or "" if none has. That is the leader, or for
        # an observer perhaps a follower.
        self.master = ""
        self._protocol_error = ""  # what was wrong with the packets of that server

        # The backoff.
        self.pause = 0.0  # seconds from the last failure until the next attempt at the same leader
        self._longest_pause = min(LONGEST_PAUSE, init_limit / 4)  # a new leader waits only initLimit
        self._failure_reason = ""
        self._failure_count = 0  # how many attempts in a row have failed for that reason
        self._failed_at = 0.0

    # -- the process ---------------------------------------------------------------------------------------------------

    def look(self, process: QuorumPeer) -> None:
        """Log it if the process has just given up a role, or has just caught up with its leader."""
        given_up = process.given_up  # says which role the process has given up last, and why
        if given_up is not None and given_up is not self._last_given_up:
            self._last_given_up = given_up
            if given_up.state is State.LEADING:
                self._on_stepped_down(given_up, process)
            else:
                self._on_left_leader(given_up)

        is_serving = process.zab_state is ZabState.BROADCAST
        if is_serving and not self._was_serving:
            self._reset_backoff()
            # The earlier problems are over, so a new one will be logged at once, without the rate limit.
            self._complaints.forget(self)  # `self` is the key of the warnings from `complain`
            self._complaints.forget(NO_LEADER)
            if process.state is not State.LEADING:
                LOG.info("quorum: this server is up to date with %s", self.master)
        self._was_serving = is_serving

    def repeats_itself(self, process: QuorumPeer) -> bool:
        """Return whether the process is just retrying a leader that it has repeatedly failed to join."""
        has_other_leader = process.state is not State.LOOKING and process.leader != self._leader
        return self.pause > 0 and not has_other_leader

    def complain(self, sentence: str) -> None:
        """Log a warning about why this server cannot lead or follow. Repeats of the same warning are rate-limited."""
        self._complaints.complain(self, f"quorum: {sentence}")

    def _reset_backoff(self) -> None:
        self.pause = 0.0
        self._failure_reason = ""
        self._failure_count = 0

    # -- a learner -----------------------------------------------------------------------------------------------------

    async def wait_to_call(self, leader: Address) -> None:
        """Begin a new attempt to join a leader. Back off first if the last attempts at this leader have failed."""
        if leader != self._leader:
            self._reset_backoff()
        self._leader = leader
        self.master = ""  # the log's name for the server that accepts the connection; none has yet
        self._protocol_error = ""
        remaining = self._failed_at + self.pause - time.monotonic()
        if remaining > 0:
            await asyncio.sleep(remaining)

    def hung_up(self) -> None:
        """Log that the leader has closed the connection right after accepting it."""
        self.complain(f"{self.master} {HANGS_UP[ZabState.DISCOVERY]}")
        self.master = ""

    def refuse_leader(self, fault: str) -> None:
        """Log what is wrong with the leader's packets. The process will hear only that the connection is closed."""
        self._protocol_error = fault
        self.complain(f"closing the connection to {self.master}: {fault}")

    def _on_left_leader(self, given_up: GivenUp) -> None:
        """Log why this learner has left its leader, and lengthen the backoff if it keeps failing in the same way."""
        # If the connection was never accepted, or the leader broke the protocol, the reason is in the log already.
        was_connected = bool(self.master)
        if was_connected and not self._protocol_error:
            if given_up.leader is None:  # the other end has closed the connection
                self.complain(f"{self.master} {HANGS_UP[given_up.zab_state]}")
            else:
                self.complain(f"closing the connection to {self.master}: {as_it(given_up.reason)}")
        self.master = ""

        if given_up.reason != self._failure_reason:
            self._reset_backoff()
        self._failure_reason = given_up.reason
        self._failed_at = time.monotonic()
        if given_up.zab_state is not ZabState.BROADCAST:  # an attempt that got as far as serving was no failure
            self._failure_count += 1
        if self._failure_count > FREE_FAILURES:
            longer_pause = 2 * self.pause if self.pause else FIRST_PAUSE
            self.pause = min(longer_pause, self._longest_pause)

    # -- a leader, or a follower that has observers --------------------------------------------------------------------

    def _on_stepped_down(self, given_up: GivenUp, process: QuorumPeer) -> None:
        """Log why this server has stopped leading, and which voters it was missing."""
        sentence = f"this server gives up leading: {given_up.reason}"
        if given_up.missing:
            missing = servers(numbers(given_up.missing))
            sentence += f". It lacks {missing}, and needs {needs(process.quorum)}"
        if given_up.zab_state is ZabState.DISCOVERY:
            # Too few followers ever connected, perhaps because they have a wrong address for this server.
            places = self._known.places(process.sid)
            addresses = " or ".join(host_and_port((place.host, place.quorum_port)) for place in places)
            sentence += f". Followers must call it at {addresses}; see their logs, and compare the lines server.N"
        self.complain(sentence)

    def joins(self, learner: Address, host: str, message_type: type) -> None:
        """Log that a learner's synchronization begins with a DIFF, a TRUNC or a SNAP."""
        self._joining.add(learner)
        self._log_about(learner, f"{named(learner)} at {host} joins, and {SENT[message_type]}", logging.INFO)

    def has_joined(self, learner: Address) -> None:
        """Log that a learner's synchronization is complete."""
        self._joining.discard(learner)
        self._complaints.forget(self._subject(learner))
        LOG.info("quorum: %s is up to date", named(learner))

    def has_left(self, learner: Address) -> None:
        """Log that a learner has closed its connection."""
        if learner in self._joining:
            self._joining.remove(learner)
            self._log_about(learner, f"{named(learner)} has left before it was up to date; see its log")
        else:
            self._log_about(learner, f"{named(learner)} has left", logging.INFO)

    def drops(self, learner: Address, reason: str) -> None:
        """Log why this server closes a learner's connection."""
        self._joining.discard(learner)
        self._log_about(learner, f"closing the connection to {named(learner)}: {as_it(reason)}")

    def refuses(self, requested: Membership, synced: set[Address]) -> None:
        """Log that a reconfiguration is refused, because the `synced` servers would be no quorum after it."""
        needed = needs(requested.quorum)  # such as "3 of the voters 1, 2, 3, 4, 5"
        missing = servers(numbers(requested.quorum.members - synced))  # such as "servers 4, 5"
        self._complaints.complain(
            Membership,  # all such refusals share one rate limit
            f"ensemble: a reconfig is refused (NewConfigNoQuorum): the new configuration needs {needed}, "
            f"and lacks {missing}. A server counts once it follows the leader",
        )

    def _log_about(self, learner: Address, sentence: str, level: int = logging.WARNING) -> None:
        """Log a sentence about a learner, with that learner's rate limit."""
        self._complaints.complain(self._subject(learner), f"quorum: {sentence}", level)

    def _subject(self, learner: Address) -> tuple[RoleLog, Address]:
        """Return the key of a learner's rate limit. Non-members share one, because they can claim any number."""
        is_member = sid_of(learner) in self._known.members
        return (self, learner) if is_member else (self, "")


def named(server: Address) -> str:
    """Return "server 3" for n3."""
    return f"server {server[1:]}"


def as_it(reason: str) -> str:
    """Replace a server's name at the start of a reason by "it": "n3 is silent" becomes "it is silent"."""
    return re.sub(r"^n\d+\b", "it", reason)


# -- while a server looks for a leader ---------------------------------------------------------------------------------
# Meanwhile the server keeps trying to connect to the missing voters, and logs which ones are missing.
#
# The election repeats its vote at ever longer intervals, up to a minute, and only a vote opens a connection. Servers
# that have a leader call nobody. So a server that was cut off would stay out for up to a minute after the network is
# back.

NO_LEADER = "no leader"  # the key of these warnings' rate limit, which is reset only when this server serves again
CALL_EVERY = 2.0  # seconds between two rounds of attempts to connect
TELL_EVERY = 5  # the state of the election is logged after this many rounds


@dataclass
class ElectionMonitor:
    """During an election, reconnects to the other voters, and warns if no leader is found.

    Call `look` after each turn that may have changed the process's role.
    """

    process: Elector
    election: ElectionPort
    complaints: Complaints
    why_it_waits: Callable[[], str]  # says which servers an empty member waits for, if any
    _timer: asyncio.TimerHandle | None = None  # starts the next round; it is set exactly during an election
    _began = 0.0
    _has_warned = False  # whether a warning was logged during this election

    def look(self) -> None:
        """Start the periodic `_run_round` when an election begins, and stop it when the election ends."""
        is_looking = self.process.state is State.LOOKING
        if is_looking and self._timer is None:
            loop = asyncio.get_running_loop()
            self.election.heard.clear()  # a vote from an earlier election does not show that its sender is still up
            self._began = loop.time()
            self._has_warned = False
            self._timer = loop.call_later(CALL_EVERY, self._run_round, 1)
        elif not is_looking and self._timer is not None:
            self.stop()
            if self._has_warned:
                took = duration(asyncio.get_running_loop().time() - self._began)
                LOG.info("election: the leader is server %d, after %s", self.process.current.sid, took)

    def stop(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def _run_round(self, round_number: int) -> None:
        """Try to connect to all other voters, and in some rounds log why there is still no leader."""
        self._timer = asyncio.get_running_loop().call_later(CALL_EVERY, self._run_round, round_number + 1)
        process = self.process
        other_voters = process.quorum.members - {address_of(process.sid)}
        for sid in numbers(other_voters):
            self.election.call(sid)
        if round_number % TELL_EVERY == 0:
            has_lost_data = process.initial_vote().zxid == UNTRUSTED
            heard = self.election.heard
            sentence = standing(process.sid, process.quorum, heard, is_empty=has_lost_data, waiting=self.why_it_waits())
            if self.complaints.complain(NO_LEADER, sentence):
                self._has_warned = True


def standing(
    me: int, quorum: Quorum, heard: Mapping[int, Notification], *, is_empty: bool = False, waiting: str = ""
) -> str:
    """Return a warning that says which voters server `me` hears, and how many a leader needs.

    `heard` has the last notification from each server. `is_empty` says that this server has lost its data.
    `waiting` is the explanation of a server that may have lost it, and so holds back its vote (see `empty_start`).
    """
    other_voters = [sid for sid in numbers(quorum.members) if sid != me]
    heard_voters = [sid for sid in other_voters if sid in heard]
    silent_voters = [sid for sid in other_voters if sid not in heard]

    opinions = [f"server {sid} ({opinion(heard[sid])})" for sid in heard_voters]
    sentence = f"election: still no leader. Server {me} hears {', '.join(opinions) or 'no other voter'}"
    if silent_voters:
        sentence += f"; nothing comes from {servers(silent_voters)}"
    sentence += f". A leader needs {needs(quorum)}"

    leaders = [sid for sid in heard_voters if heard[sid].state is State.LEADING]
    if address_of(me) not in quorum.members:
        sentence += ", and this server has no vote"
    elif is_empty:
        sentence += ", and this server does not count: it has no data, and does not vote"
    elif leaders:
        sentence += (
            f". Server {leaders[0]} leads, but too few follow it. If this server has tried to, a line with "
            '"quorum:" above says why it failed'
        )
    elif waiting:
        sentence += f". {waiting}"
    return sentence


def opinion(heard: Notification) -> str:
    """Return what a notification says about its sender, such as "votes for 3"."""
    if heard.state is State.LEADING:
        return "leads"
    if heard.state is not State.LOOKING:
        return f"follows {heard.vote.sid}"
    if heard.vote.zxid == UNTRUSTED:
        return "has no data, and does not vote"
    return "has no vote" if heard.vote == NOBODY else f"votes for {heard.vote.sid}"


def needs(quorum: Quorum) -> str:
    """Describe which voters make a quorum, such as "2 of the voters 1, 2, 3"."""
    if isinstance(quorum, Joint):
        requirements: list[str] = []
        for part in quorum.parts:
            requirement = needs(part)
            if requirement not in requirements:
                requirements.append(requirement)
        return " and ".join(requirements)
    voters = listed(numbers(quorum.members))
    if isinstance(quorum, Majority):
        return f"{quorum.needed} of the voters {voters}"
    return f"more than half of the weight in more than half of the groups of the voters {voters}"


def numbers(addresses: Collection[Address]) -> list[int]:
    """Return the numbers of these servers in ascending order."""
    return sorted(sid_of(address) for address in addresses)


def servers(sids: Sequence[int]) -> str:
    """Return "server 1" or "servers 1, 2"."""
    noun = "servers" if len(sids) > 1 else "server"
    return f"{noun} {listed(sids)}"


def listed(sids: Iterable[int]) -> str:
    return ", ".join(map(str, sids))


# -- during a long synchronization -------------------------------------------------------------------------------------
# The server logs how far a long synchronization has come, so that an operator can tell it from a hang.
#
# Both ends report every ten seconds: a leader, or a follower with observers, for each of its learners, and a learner
# for itself. Most synchronizations are over before that, and leave no such line.

PROGRESS_EVERY = 10.0  # seconds


@dataclass
class SyncReport:
    """Logs the progress of one synchronization."""

    who: str  # what the log calls the server that is catching up
    describe: Callable[[], str]  # returns how far it has come, or an empty string when the synchronization is over
    _began: float = field(default_factory=time.monotonic)
    _last_state = ""
    _changed_at = 0.0
    _repeats = 0  # how many times in a row `describe` has repeated `_last_state`

    def tell(self) -> bool:
        """Log the current state, and return whether the synchronization is still going on."""
        state = self.describe()
        now = time.monotonic()
        if not state:
            return False
        if state == self._last_state:
            self._repeats += 1
        else:
            self._last_state = state
            self._changed_at = now
            self._repeats = 0

        # An unchanged state is logged ever more rarely: after 1, 2, 4, 8, ... repeats.
        is_zero_or_power_of_two = self._repeats.bit_count() <= 1
        if is_zero_or_power_of_two:
            standstill = f"; no change for {duration(now - self._changed_at)}" if self._repeats else ""
            took = duration(now - self._began)
            LOG.info("quorum: %s is still catching up after %s: %s%s", self.who, took, state, standstill)
        return True


class SyncProgress:
    """Logs the progress of this server's synchronization, or of its learners'.

    Call `look` after each step of a process that does not serve clients yet, or no longer does.
    """

    def __init__(self, process: QuorumPeer) -> None:
        self.watched: dict[str, asyncio.TimerHandle] = {}  # who is catching up, and the timer for its next report
        self.incoming: Transfer | None = None  # the tree that this server's leader is sending
        self._process = process
        self._connection_number = 0  # of the last connection on which this server has begun to catch up

    def stop(self) -> None:
        for timer in self.watched.values():
            timer.cancel()
        self.watched.clear()

    def _schedule(self, report: SyncReport) -> None:
        """Log this report after PROGRESS_EVERY seconds, in place of any earlier report on the same server."""
        if report.who in self.watched:
            self.watched[report.who].cancel()
        loop = asyncio.get_running_loop()
        self.watched[report.who] = loop.call_later(PROGRESS_EVERY, self._log_and_reschedule, report)

    def _log_and_reschedule(self, report: SyncReport) -> None:
        del self.watched[report.who]
        # `tell` logs the report, and returns whether the synchronization is still going on.
        if report.tell():
            self._schedule(report)

    # -- a learner -----------------------------------------------------------------------------------------------------

    def look(self) -> None:
        """Begin to report on this server's own synchronization, once it has accepted a new leader's epoch."""
        process = self._process
        is_new_connection = process.connection != self._connection_number
        if is_new_connection and process.handshake.step:  # the step is 0 until the leader has named its epoch
            self._connection_number = process.connection
            self._schedule(SyncReport("this server", self._describe_own_progress))
        elif self.incoming is not None and not process.connected:
            self.incoming = None

    def _describe_own_progress(self) -> str:
        """Return how far this learner has come, or an empty string if it has caught up or has given up."""
        process = self._process
        tree_transfer = self.incoming
        has_begun = process.handshake.step > 0  # `step` counts the packets of the handshake that the leader has sent
        if not has_begun or process.history.serving:
            return ""
        if process.zab_state is ZabState.BROADCAST:
            return f"it has {len(process.history.unapplied):,} writes left to apply"
        if tree_transfer is not None and not tree_transfer.is_whole:
            return f"it has received {megabytes(tree_transfer)} of the tree"
        # At this step of the handshake, the next packet must be the leader's DIFF, TRUNC or SNAP.
        if tree_transfer is None and process.handshake.step == STEP_OF[SNAP]:
            return "it waits for the leader to begin"

        # The newest write is among those that wait to be logged, or else in the leader's snapshot, or else in the log.
        if process.not_logged:
            last_zxid = process.not_logged[-1].zxid
        elif process.received:
            last_zxid = process.received.zxid
        else:
            last_zxid = process.history.last_logged
        tree_part = f"the tree ({megabytes(tree_transfer)}) and " if tree_transfer else ""
        return f"it has received {tree_part}the writes up to zxid {long_of(last_zxid):#x}"

    # -- a leader, or a follower that has observers --------------------------------------------------------------------

    def sends(self, learner: Address, first_message: object) -> None:
        """Begin to report on a learner that is sent this DIFF, TRUNC or SNAP."""
        # Of a SNAP, keep only `transfer`, which counts the bytes that were sent. A reference to the tree itself would
        # keep the child process that writes it alive.
        transfer = first_message.state.transfer if type(first_message) is SNAP else None
        self._schedule(SyncReport(named(learner), partial(self.of_learner, learner, transfer)))

    def of_learner(self, learner: Address, tree: Transfer | None) -> str:
        """Describe how far a learner has come, or return an empty string if it has caught up or is gone.

        `tree` says how much of a snapshot it was sent, and is None if it gets no snapshot.
        """
        process = self._process
        # A leader has a handler for each learner. A follower has one for each observer that it serves.
        handlers = process.handlers if process.state is State.LEADING else process.observer_master.observers
        handler: LearnerHandler | None = handlers.get(learner)
        if handler is None or not handler.forwarding:  # the learner is gone, or gets no proposals on this connection
            return ""
        if handler.stage is Stage.SYNCED:
            return self._describe_lag(handler)
        if tree is not None and not tree.is_whole:
            return f"it was sent {megabytes(tree)} of the tree"
        beginning = f"it was sent the tree ({megabytes(tree)}), and" if tree else "it"
        return f"{beginning} has not yet confirmed that it has stored all (see its log)"

    def _describe_lag(self, handler: LearnerHandler) -> str:
        """Describe a synchronized learner that is still more than syncLimit behind. Otherwise return nothing."""
        if not isinstance(handler, TimedHandler):
            return ""
        if not handler.unacked or handler.lag <= self._process.settings.sync_limit:
            return ""
        acknowledged_zxid = long_of(handler.logged)
        leader_zxid = long_of(self._process.last_proposed)
        writes = f"the writes up to zxid {acknowledged_zxid:#x}" if acknowledged_zxid else "no write yet"
        return f"it has acknowledged {writes}, and the leader is at zxid {leader_zxid:#x}"


def megabytes(tree: Transfer) -> str:
    return f"{tree.size / 1e6:,.1f} MB"
