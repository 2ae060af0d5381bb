"""A Raft server, to be read beside Figure 2 of the paper. The figure's `currentTerm` is
`current_term`, and so on.

The sections of this file are those of the figure, in the order in which a cluster needs
them: the state, the rules for all servers, an election, and then the way of an entry
from the leader to a follower and back.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from typing import Any, ClassVar

from consensus_lab.kernel import Address, Context, Process, Recovered, Start, upon
from consensus_lab.kernel.display import Awaited
from consensus_lab.kernel.quorum import Majority
from consensus_lab.protocols.raft.messages import (
    AppendEntries,
    AppendEntriesReply,
    Deliver,
    ElectionTimeout,
    Entry,
    HeartbeatDue,
    LogRecord,
    PreVote,
    RequestVote,
    RequestVoteReply,
    State,
    Submit,
    TermRecord,
)

HEARTBEAT = 0.1  # seconds
# Each timeout is a random number of seconds in this range, so votes are seldom split.
ELECTION_TIMEOUT = (0.4, 0.8)


@dataclass
class Server(Process):
    """A follower, a candidate or a leader.
    Ongaro and Ousterhout (2014), section 5 and Figure 2.
    """

    me: Address
    servers: tuple[Address, ...]

    # persistent state on all servers
    current_term: int = 0
    voted_for: Address | None = None
    log: list[Entry] = field(default_factory=list)

    # volatile state on all servers
    state: State = State.FOLLOWER
    commit_index: int = 0  # the highest entry that is known to be committed
    last_applied: int = 0  # the highest entry that the state machine has got

    # volatile state on candidates and leaders
    votes_granted: frozenset[Address] = frozenset()
    # For each follower, the next entry to send to it. That is only a guess.
    next_index: dict[Address, int] = field(default_factory=dict)
    # For each follower, the highest entry that it is known to have.
    match_index: dict[Address, int] = field(default_factory=dict)

    # -- the log and the cluster -------------------------------------------------------

    def position(self, index: int) -> int:
        """Where an entry stands in the list `log`. The paper's first index is 1."""
        return index - 1

    @property
    def last_log_index(self) -> int:
        """The index of the last entry, or 0 if the log is empty."""
        return len(self.log)

    @property
    def last_log_term(self) -> int:
        """The term of the last entry, or 0 if the log is empty."""
        return self.term_at(self.last_log_index)

    def term_at(self, index: int) -> int:
        """The term of an entry. Index 0 stands before the first entry, and
        has term 0.
        """
        return self.log[self.position(index)].term if index else 0

    def entries_from(self, index: int) -> tuple[Entry, ...]:
        """The entry at this index and all that follow it."""
        return tuple(self.log[self.position(index) :])

    def members_at(self, index: int) -> tuple[Address, ...]:
        """The configuration at an entry. In Figure 2 it never changes."""
        return self.servers

    @property
    def members(self) -> tuple[Address, ...]:
        """The servers whose votes and copies count."""
        return self.members_at(self.last_log_index)

    @property
    def peers(self) -> list[Address]:
        """The other members."""
        return [member for member in self.members if member != self.me]

    def is_majority(self, servers: Iterable[Address]) -> bool:
        """Whether more than half of the members are among these servers."""
        return 2 * len(set(servers).intersection(self.members)) > len(self.members)

    # -- persistence: "updated on stable storage before responding to RPCs" ------------

    def save_term(self, term: int, voted_for: Address | None, ctx: Context) -> None:
        """Set the term and the vote. Whatever is sent afterwards waits
        until both are on disk.
        """
        self.current_term, self.voted_for = term, voted_for
        ctx.force(TermRecord(term, voted_for))

    def save_entries(
        self, index: int, entries: tuple[Entry, ...], ctx: Context
    ) -> None:
        """Replace the log from this index on. It is one record, so a crash cannot
        delete without appending.
        """
        self.log[self.position(index) :] = entries
        ctx.force(LogRecord(index, entries))

    def restore(self, record: Any) -> None:
        """Replay one record after a crash. The commit index is not among them: the next
        leader will tell it.
        """
        match record:
            case TermRecord(term, voted_for):
                self.current_term, self.voted_for = term, voted_for
            case LogRecord(index, entries):
                self.log[self.position(index) :] = entries

    # -- all servers (section 5.1) -----------------------------------------------------

    @upon(Start)
    @upon(Recovered)
    def begin(self, why: Start | Recovered, ctx: Context) -> None:
        """Begin as a follower, and wait for a leader."""
        self.reset_election_timer(ctx)

    def reset_election_timer(self, ctx: Context) -> None:
        """Wait a whole election timeout from now."""
        ctx.set_timer(ElectionTimeout(), *ELECTION_TIMEOUT)

    def update_term(self, term: int, ctx: Context) -> None:
        """Adopt a higher term from any request or reply, and become a follower that has
        not yet voted in that term.
        """
        if term > self.current_term:
            self.save_term(term, None, ctx)
            self.step_down(ctx)

    def step_down(self, ctx: Context) -> None:
        """Become a follower.

        Only a leader needs a new election timer. If a higher term reset the timer of
        the others, a candidate that cannot win would keep those that can from ever
        standing.
        """
        if self.state is State.LEADER:
            ctx.cancel_timer(HeartbeatDue())
            self.reset_election_timer(ctx)
        self.state = State.FOLLOWER
        self.votes_granted = frozenset()
        self.next_index = {}
        self.match_index = {}

    def commit(self, index: int, ctx: Context) -> None:
        """Raise the commit index, and apply the entries up to it in order."""
        self.commit_index = max(self.commit_index, index)
        while self.last_applied < self.commit_index:
            self.last_applied += 1
            entry = self.log[self.position(self.last_applied)]
            ctx.decide(Deliver(self.last_applied, entry.command))

    # -- elections (section 5.2) -------------------------------------------------------

    @upon(ElectionTimeout)
    def start_election(self, timeout: ElectionTimeout, ctx: Context) -> None:
        """Become a candidate in the next term, cast its own vote, and ask the others
        for theirs.
        """
        self.save_term(self.current_term + 1, self.me, ctx)
        self.state, self.votes_granted = State.CANDIDATE, frozenset({self.me})
        self.reset_election_timer(ctx)
        ctx.broadcast(
            self.peers,
            RequestVote(self.current_term, self.last_log_index, self.last_log_term),
        )
        if self.is_majority(self.votes_granted):  # a cluster of one
            self.become_leader(ctx)

    @upon(RequestVote)
    def vote(self, request: RequestVote, ctx: Context) -> None:
        """Grant one vote in each term, and only to a candidate whose log is at least as
        up to date as this one.
        """
        self.update_term(request.term, ctx)
        vote_granted = False
        if request.term < self.current_term:
            ctx.refuse(f"is already in term {self.current_term}")
        elif self.voted_for not in (None, ctx.sender):
            ctx.refuse(f"has already voted for {self.voted_for}")
        elif not self.is_up_to_date(request):
            ctx.refuse("has a log that is more up to date")
        else:
            vote_granted = True
            self.save_term(self.current_term, ctx.sender, ctx)
            self.reset_election_timer(ctx)
        ctx.reply(RequestVoteReply(self.current_term, vote_granted))

    def is_up_to_date(self, request: RequestVote | PreVote) -> bool:
        """The election restriction (section 5.4.1): the log with the later last term
        wins, and if the terms are equal, the longer log wins.

        A committed entry is on a majority, and a leader needs votes from a majority. At
        least one of its voters therefore has the entry, and this test ensures that the
        leader has it as well.
        """
        candidate_log_end = (request.last_log_term, request.last_log_index)
        return candidate_log_end >= (self.last_log_term, self.last_log_index)

    @upon(RequestVoteReply)
    def count_vote(self, reply: RequestVoteReply, ctx: Context) -> None:
        """Become the leader when a majority has voted for this server in this term."""
        self.update_term(reply.term, ctx)
        if (
            self.state is State.CANDIDATE
            and reply.term == self.current_term
            and reply.vote_granted
        ):
            self.votes_granted |= {ctx.sender}
            if self.is_majority(self.votes_granted):
                self.become_leader(ctx)

    def become_leader(self, ctx: Context) -> None:
        """Guess that every follower has the whole log, but rely on none of it."""
        self.state = State.LEADER
        self.next_index = dict.fromkeys(self.peers, self.last_log_index + 1)
        self.match_index = dict.fromkeys(self.peers, 0)
        ctx.cancel_timer(ElectionTimeout())
        self.begin_term(ctx)

    def begin_term(self, ctx: Context) -> None:
        """Append a no-op (section 8). Without it, the entries of earlier terms would
        wait for the next command.
        """
        self.append(Entry(self.current_term, command=None), ctx)

    # -- the leader sends entries (section 5.3) ----------------------------------------

    @upon(Submit, when=State.LEADER)
    def accept_command(self, submit: Submit, ctx: Context) -> None:
        """Append a client's command to the log, and send it to the followers."""
        self.append(Entry(self.current_term, submit.command), ctx)

    def append(self, entry: Entry, ctx: Context) -> None:
        """Add an entry at the end. That is the only way in which a leader
        changes its log.
        """
        self.save_entries(self.last_log_index + 1, (entry,), ctx)
        self.replicate_to_all(HeartbeatDue(), ctx)
        self.advance_commit_index(ctx)  # a cluster of one

    @upon(HeartbeatDue, when=State.LEADER)
    def replicate_to_all(self, due: HeartbeatDue, ctx: Context) -> None:
        """Send each follower the entries that it may lack, or else a heartbeat."""
        for follower in self.peers:
            self.replicate(follower, ctx)
        ctx.set_timer(HeartbeatDue(), HEARTBEAT)

    def replicate(self, follower: Address, ctx: Context) -> None:
        """Send the entries from the follower's next index on, and name
        the entry before them.
        """
        previous = self.next_index[follower] - 1
        entries = self.entries_from(previous + 1)
        request = AppendEntries(
            self.current_term,
            previous,
            self.term_at(previous),
            entries,
            self.commit_index,
        )
        ctx.send(follower, request)

    # -- a follower takes them (section 5.3) -------------------------------------------

    @upon(AppendEntries)
    def append_entries(self, request: AppendEntries, ctx: Context) -> None:
        """Accept the leader's entries if this log has the entry before them, and learn
        what is committed.

        The log may go on behind the request's last entry, with entries that the leader
        does not have. So the request lets this server commit only as far as it reaches
        itself.
        """
        if not self.recognize_leader(request.term, ctx):
            ctx.reply(AppendEntriesReply(self.current_term, False, self.last_log_index))
        elif not self.has_entry(request.prev_log_index, request.prev_log_term):
            index, term = request.prev_log_index, request.prev_log_term
            ctx.refuse(f"has no entry of term {term} at index {index}")
            retry_index = self.retry_after(index)
            ctx.reply(AppendEntriesReply(self.current_term, False, retry_index))
        else:
            self.merge_entries(request, ctx)
            last_new_index = request.prev_log_index + len(request.entries)
            self.commit(min(request.leader_commit, last_new_index), ctx)
            ctx.reply(AppendEntriesReply(self.current_term, True, last_new_index))

    def recognize_leader(self, term: int, ctx: Context) -> bool:
        """Follow the leader of this term, and wait for its next message. Return False
        if its term is over.
        """
        self.update_term(term, ctx)
        if term < self.current_term:
            ctx.refuse(f"is already in term {self.current_term}")
            return False
        self.step_down(ctx)  # a candidate of the same term has lost
        self.reset_election_timer(ctx)
        return True

    def has_entry(self, index: int, term: int) -> bool:
        """The consistency check. If two logs have the same term at an index, they are
        identical up to that index.
        """
        return index <= self.last_log_index and self.term_at(index) == term

    def retry_after(self, refused_index: int) -> int:
        """Where the leader should look for a match next: one entry earlier."""
        return refused_index - 1

    def merge_entries(self, request: AppendEntries, ctx: Context) -> None:
        """Append the new entries. If one conflicts with an existing entry, delete the
        existing entry and everything after it.

        Nothing is deleted unless there is a conflict, because the request may be an old
        one that arrived late, and the leader may already have counted later entries.
        """
        for offset, entry in enumerate(request.entries):
            index = request.prev_log_index + 1 + offset
            if not self.has_entry(index, entry.term):
                self.save_entries(index, request.entries[offset:], ctx)
                return

    # -- the leader counts the copies (sections 5.3 and 5.4.2) -------------------------

    @upon(AppendEntriesReply)
    def count_copy(self, reply: AppendEntriesReply, ctx: Context) -> None:
        """Commit what a majority has. If the follower has rejected the request, back up
        and retry.
        """
        self.update_term(reply.term, ctx)
        if self.state is State.LEADER and reply.term == self.current_term:
            follower, tried = ctx.sender, self.next_index[ctx.sender]
            self.update_indexes(follower, reply)
            if reply.success:
                self.advance_commit_index(ctx)
            elif self.next_index[follower] < tried:
                self.replicate(follower, ctx)

    def update_indexes(self, follower: Address, reply: AppendEntriesReply) -> None:
        """Note what a reply says of the follower's log. It may be late, so it
        never undoes a success.
        """
        if reply.success:
            self.match_index[follower] = max(self.match_index[follower], reply.index)
            self.next_index[follower] = max(self.next_index[follower], reply.index + 1)
        elif reply.index < self.next_index[follower]:
            self.next_index[follower] = max(self.match_index[follower], reply.index) + 1

    def advance_commit_index(self, ctx: Context) -> None:
        """Commit the highest entry that may be committed, and with it all before it.
        Tell the followers at once.
        """
        last_indexes = {self.last_log_index, *self.match_index.values()}
        for index in sorted(last_indexes, reverse=True):
            if index > self.commit_index and self.may_commit(index):
                self.commit(index, ctx)
                self.replicate_to_all(HeartbeatDue(), ctx)

    def may_commit(self, index: int) -> bool:
        """The commit rule: a majority has the entry, and it is from the leader's own
        term.

        A majority alone is not enough. In Figure 8 an entry from an earlier term is on
        a majority, and yet a server without it can win the next election, because that
        server's last entry has a later term.
        """
        return (
            self.is_majority(self.holders_of(index))
            and self.term_at(index) == self.current_term
        )

    def holders_of(self, index: int) -> frozenset[Address]:
        """The servers that are known to have the leader's entry at this index."""
        followers = (
            follower for follower, match in self.match_index.items() if match >= index
        )
        return frozenset({self.me, *followers})

    # -- for screens and checks, not for the rules -------------------------------------

    role = "server"
    forwards_requests = False  # so a screen offers a typed request to the leader first
    key_fields: ClassVar[tuple[str, ...]] = ("state", "current_term", "commit_index")
    # The board never folds away a round in which one of these fields changes.
    board_fields = ("voted_for", "votes_granted", "next_index", "match_index")

    @property
    def leads(self) -> bool:
        return self.state is State.LEADER

    @property
    def needed_quorum(self) -> Majority:
        return Majority(frozenset(self.members))

    def waits_for(self) -> Iterable[Awaited]:
        if self.state in (State.CANDIDATE, State.PRE_CANDIDATE):
            yield Awaited("votes", self.needed_quorum, self.votes_granted)
        elif (
            self.leads
            and self.commit_index < self.last_log_index
            and self.last_log_term == self.current_term
        ):
            what = f"copies of entry {self.last_log_index}"
            holders = self.holders_of(self.last_log_index)
            yield Awaited(what, self.needed_quorum, holders)
