"""The rest of a Raft cluster, which puts a student's server through random events.

Every random choice is a call of `pick`, and an option that is listed twice is chosen
twice as often. After a failure, the grader shrinks the test: it looks for a simpler one
by trying the first option of each call. The same solution must always get the same
tests, so keep the order and the number of these calls.
"""

import sys
from collections.abc import Callable, Sequence
from random import Random
from typing import NamedTuple

from consensus_lab.grading.promises.single_node import pick, up_to
from consensus_lab.grading.promises.trial import Trial
from consensus_lab.kernel import CLIENT, Address
from consensus_lab.protocols.raft import messages as m
from consensus_lab.protocols.raft.server import Server
from consensus_lab.protocols.raft.teaching.exercises.judged_server import (
    TIMEOUT,
    JudgedServer,
    common_length,
)

SIZES = (3, 5, 4, 2, 3, 5, 6, 7, 11)
"""The sizes of clusters."""
COMMANDS = (b"a", b"a", b"b", None)
"""There are few commands, so often only their terms tell two entries apart."""

# Options for `pick` that come out true with these chances.
ONE_IN_TWO = (False, True)
ONE_IN_THREE = (False, False, True)
ONE_IN_SIX = (False, False, False, False, False, True)


class TermLeader(NamedTuple):
    """The leader of one term, and its log."""

    address: Address
    log: list[m.Entry]


class Environment:
    """Plays all servers except the judged one, which runs the student's rule.

    They send only what a real cluster could, but late, twice and in any order. Each
    term has one leader, whose log is a prefix of an earlier leader's log, followed by
    some entries of its own. That prefix has all that the judged server has committed.
    """

    def __init__(self, trial: Trial, sizes: Sequence[int] = SIZES) -> None:
        self.trial = trial
        # The trial draws only a seed. `self.pick` makes all further choices from it.
        seed = pick(trial, range(2**16))
        self._random = Random(seed)
        size = self.pick(sizes)
        # The first term. A large one exposes a rule that compares numbers with `is`.
        term = self.pick((0, 0, 7, 300))
        me = self.pick(("s1", f"s{size}"))
        addresses = [f"s{number}" for number in range(1, size + 1)]
        self.peers = [address for address in addresses if address != me]
        # The longest log that the judged server has ever committed.
        self.committed: list[m.Entry] = []
        self.leaders: dict[int, TermLeader] = {}  # by term
        # All replies that followers have sent to the judged server so far.
        self.replies: list[tuple[Address, m.AppendEntriesReply]] = []

        # A few terms have passed. In each, the server got the leader's log or nothing.
        log: list[m.Entry] = []
        for _ in range(self.pick((0, 1, 2, 3, 3))):
            term += 1
            leader = self._leader_of(term)
            log = self.pick((leader.log, log))
        no_op = self.pick(ONE_IN_THREE)  # whether a new leader appends a no-op
        has_slow_disk = self.pick(ONE_IN_SIX)
        self.node = JudgedServer(
            trial,
            size,
            me,
            no_op=no_op,
            slow=has_slow_disk,
            current_term=term,
            log=list(log),
        )

    def pick[T](self, options: Sequence[T]) -> T:
        """Choose one of the options at random, and record the choice in the trial.

        The choice comes from our own generator. The library hypothesis would build most
        long tests from parts of earlier ones, so they would be too much alike. We still
        record the choice, because that lets the grader simplify a failing test.
        """
        random_index = int(self._random.random() * len(options))
        # A recorded choice is identified by the place in the code that asked for it.
        caller = sys._getframe(1)
        index = self.trial.option(len(options), caller, random_index)
        return options[index]

    def play(self, event_count: int, *favorites: Callable[[Environment], None]) -> None:
        """Put the server through `event_count` random events.

        The `favorites` are added three times to the events from which each one is
        drawn. `up_to` returns `event_count`, or less while the grader looks for a
        shorter failing test.
        """
        events = (
            *(favorites * 3),
            Environment.request_votes,
            Environment.send_entries,
            Environment.fire_election_timer,
            Environment.elect_server,
            Environment.send_append_replies,
            Environment.restart_server,
        )
        for _ in range(up_to(self.trial, event_count)):
            event = self.pick(events)
            event(self)

    @property
    def server(self) -> Server:
        """The judged server's process. A restart replaces it."""
        process: Server = self.node.process
        return process

    def _deliver(self, sender: Address, message: object) -> None:
        """Deliver a message to the student's server, and check its reaction.

        Then note what it has committed and whether it leads, so that the leaders which
        are invented later stay consistent with that.
        """
        self.node.judge_step(sender, message)
        server = self.server
        committed = server.log[: server.commit_index]
        if len(committed) > len(self.committed):
            self.committed = committed
        if server.leads:
            leader = TermLeader(self.node.me, list(server.log))
            self.leaders[server.current_term] = leader

    def _pick_peers(self) -> list[Address]:
        """Choose up to seven peers in a row, beginning with any of them."""
        first = self.pick(range(len(self.peers)))
        rotated = self.peers[first:] + self.peers[:first]
        return rotated[: up_to(self.trial, 7)]

    def _pick_term(self, offsets: Sequence[int] = (0,)) -> int:
        """Choose a term that differs from the server's own by one of these offsets."""
        term = self.server.current_term + self.pick(offsets)
        # `fresh_int` makes a new object, to expose a rule that compares with `is`.
        return fresh_int(max(1, term))

    # -- the events --------------------------------------------------------------------

    def restart_server(self) -> None:
        with self.node.quietly():  # a failure's message leaves this step out
            self.node.restarts()

    def request_votes(self) -> None:
        """Let two candidates ask for the server's vote, most often in the same term.

        Their logs end a little before or after the server's log, or far beyond it.
        """
        server = self.server
        # Each request's term is the server's own plus one of these offsets.
        mostly_higher_term = (1, 0, 1, 2)
        mostly_same_term = (0, 0, -1, 1)
        # `up_to` returns 2, or less while the grader looks for a shorter failing test.
        request_count = up_to(self.trial, 2)
        for term_offsets in (mostly_higher_term, mostly_same_term)[:request_count]:
            term = self._pick_term(term_offsets)
            last_term = server.last_log_term + self.pick((0, 0, -1, 1))
            # A candidate cannot have an entry of the term for which it stands.
            last_term = min(max(0, last_term), term - 1)
            if last_term > 0:
                # With 2**32, the log is very long, but that must not outweigh its term.
                index_offset = self.pick((0, -1, 1, 0, -1, 9, 2**32))
                last_index = max(1, server.last_log_index + index_offset)
            else:
                last_index = 0  # Its log is empty.
            candidate = self.pick((self.peers[0], self.peers[-1]))
            self._deliver(candidate, m.RequestVote(term, last_index, last_term))

    def fire_election_timer(self) -> None:
        if not self.server.leads:
            self._deliver(self.node.me, TIMEOUT)

    def send_votes(self) -> None:
        """Let voters reply to the server, which usually stands for election first.

        Some replies are rejections, duplicates or of another term. Between two replies,
        the server may crash or hear from another leader.
        """
        if self.server.state is m.State.FOLLOWER and not self.pick(ONE_IN_SIX):
            self.fire_election_timer()
        for voter in self._pick_peers():
            if self.pick(ONE_IN_SIX) and self.pick(ONE_IN_TWO):  # one time in twelve
                interruption = self.pick((self.restart_server, self.send_entries))
                interruption()
            term = self._pick_term((0, 0, 0, 0, 0, 0, 0, -1, -1, 1))
            if term > self.server.current_term:
                is_granted = False  # A voter in a higher term always rejects.
            else:
                is_granted = self.pick((True, True, True, False))
            copies = self.pick((1, 1, 2))
            for _ in range(copies):
                self._deliver(voter, m.RequestVoteReply(term, is_granted))

    def elect_server(self) -> None:
        """Let the server stand for election, and grant it votes until it leads."""
        self.fire_election_timer()
        for voter in self.peers:
            if not self.server.leads:
                self._deliver(voter, m.RequestVoteReply(self._pick_term(), True))

    def send_entries(self) -> None:
        """Let the leader of a nearby term send the server some parts of its log."""
        term = self._pick_term((0, 0, 1, 1, 2, -1))
        # Three requests, or fewer while the grader looks for a shorter failing test.
        for _ in range(up_to(self.trial, 3)):
            leader = self._leader_of(term)
            if leader.address != self.node.me:
                self._deliver(leader.address, self._pick_request(term, leader.log))

    def _pick_request(self, term: int, log: list[m.Entry]) -> m.AppendEntries:
        """Make an AppendEntries from a random part of a leader's log.

        The part mostly begins near the first index at which the server's log differs.
        """
        offset = self.pick((0, 0, -1, 1, -2, 2, 1, -9))
        previous_index = common_length(log, self.server.log) + offset
        previous_index = min(max(previous_index, 0), len(log))
        # `fresh_int` copies a number, to expose a rule that compares with `is`.
        previous_term = fresh_int(log[previous_index - 1].term) if previous_index else 0

        entry_count = self.pick((0, 1, 2, 9))
        entries = tuple(
            m.Entry(fresh_int(entry.term), entry.command)
            for entry in log[previous_index : previous_index + entry_count]
        )
        leader_commit = self.pick((0, 0, previous_index, previous_index + 1, len(log)))
        leader_commit = min(leader_commit, len(log))
        return m.AppendEntries(
            term, previous_index, previous_term, entries, leader_commit
        )

    def submit_command(self) -> None:
        server = self.server
        if server.leads:
            command = b"x%d.%d" % (server.current_term, server.last_log_index + 1)
            self._deliver(CLIENT, m.Submit(command))

    def send_append_replies(self) -> None:
        """Let followers reply to the server's entries, and repeat some old replies.

        The old replies arrive even if the server is no longer the leader.
        """
        for follower in self._pick_peers():
            if self.pick(ONE_IN_THREE):
                self.submit_command()
            if self.server.leads:
                reply = self._pick_reply(follower)
                self.replies.append((follower, reply))
                self._deliver(follower, reply)
            if self.pick(ONE_IN_TWO) and self.replies:
                newest_first = self.replies[::-1]
                old_sender, old_reply = self.pick(newest_first[:6])
                self._deliver(old_sender, old_reply)

    def let_server_lead(self) -> None:
        """Make the server the leader, and let its followers reply.

        It often wins for the second time, so that replies of its earlier term are still
        in flight.
        """
        if self.server.leads and self.pick(ONE_IN_THREE):
            self.restart_server()
        self.elect_server()
        self.send_append_replies()

    def _pick_reply(self, follower: Address) -> m.AppendEntriesReply:
        """Choose a reply that this follower could send to the server, which leads."""
        match_index = self.server.match_index[follower]
        last_index = self.server.last_log_index
        previous_index = self.server.next_index[follower] - 1
        if self.pick(ONE_IN_SIX):
            # The follower rejects a request of an earlier term. Then it reports the
            # length of its own log, whatever that is.
            term = self._pick_term((0, 0, 1))
            log_length = self.pick((0, last_index, last_index + 2))
            return m.AppendEntriesReply(term, success=False, index=log_length)
        if previous_index > match_index and self.pick(ONE_IN_THREE):
            # The consistency check has failed.
            term = self._pick_term()
            retry_after = self.pick(
                (previous_index - 1, previous_index - 1, match_index)
            )
            return m.AppendEntriesReply(term, success=False, index=retry_after)
        term = self._pick_term()
        entries_missing = self.pick((0, 0, 1, 2))
        acknowledged = max(previous_index, last_index - entries_missing)
        return m.AppendEntriesReply(term, success=True, index=acknowledged)

    def _leader_of(self, term: int) -> TermLeader:
        """Return the leader of a term. If it has none yet, make a peer its leader."""
        if term in self.leaders:
            return self.leaders[term]
        # Raft guarantees that a new leader has every committed entry.
        committed_length = len(self.committed)
        earlier_logs = [
            leader.log
            for earlier_term, leader in self.leaders.items()
            if earlier_term < term and leader.log[:committed_length] == self.committed
        ]
        newest_first = earlier_logs[::-1]
        # Its log is that of a recent leader, or empty if there is none. It may lack the
        # last few entries, unless they are committed. Then come entries of its own.
        empty_log: list[m.Entry] = []
        earlier_log = self.pick(newest_first[:3] or [empty_log])
        entries_missing = self.pick((0, 1, 2, 3))
        log = earlier_log[: max(committed_length, len(earlier_log) - entries_missing)]

        for _ in range(self.pick((1, 2, 3, 4, 0))):
            log.append(m.Entry(term, self.pick(COMMANDS)))
        self.leaders[term] = TermLeader(self.pick(self.peers), log)
        return self.leaders[term]


def fresh_int(number: int) -> int:
    """Return an equal number as a new object, as if it had come over the network.

    For large numbers, that exposes a rule that compares with `is` instead of `==`.
    """
    return int(str(number))
