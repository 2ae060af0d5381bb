"""A Raft server with a student's rule, and the requirements for each of its steps.

Where Figure 2 leaves no choice, the library's server takes the same step from the same
state, and its result is what we expect. Where the figure leaves a choice, such as how
far to go back after a rejection, every answer that the handout allows passes.

The first check that fails ends the test, and its `why` explains the mistake to the
student. So the checks with the most specific explanations come first.
"""

from collections.abc import Callable, Sequence
from typing import Any

from consensus_lab.grading.promises import due
from consensus_lab.grading.promises.short_forms import Short
from consensus_lab.grading.promises.single_node import SingleNode
from consensus_lab.grading.promises.trial import Trial
from consensus_lab.kernel import Address, Context
from consensus_lab.kernel.context import Effect, SetTimer
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.raft import cast
from consensus_lab.protocols.raft import messages as m
from consensus_lab.protocols.raft.server import ELECTION_TIMEOUT, Server
from consensus_lab.protocols.raft.teaching.words.reports import (
    describe_event,
    describe_log,
    describe_message,
    describe_state,
    explain_commit_rule,
)
from consensus_lab.protocols.raft.variants import WithoutNoOp

RPCS = (m.RequestVote, m.RequestVoteReply, m.AppendEntries, m.AppendEntriesReply)
TIMEOUT = m.ElectionTimeout()


def common_length(log: Sequence[m.Entry], other_log: Sequence[m.Entry]) -> int:
    """The length of the common prefix of two logs."""
    shorter_length = min(len(log), len(other_log))
    for position in range(shorter_length):
        if log[position] != other_log[position]:
            return position
    return shorter_length


# -- the requirements for every step ---------------------------------------------------


class JudgedServer(SingleNode):
    """A server with a student's rule, whose every step is judged.

    After a step, `before` is a copy of the server as it was before, `process` is the
    student's server, and `expected` is the library's server after the same step.

    A failure reports only the state before the step, and the step. The whole way there
    is in its trace.
    """

    def __init__(
        self,
        trial: Trial,
        size: int,
        me: Address,
        *,
        no_op: bool,
        slow: bool = False,
        **given: Any,
    ) -> None:
        """Make the server `me` of a cluster of `size`, with the `given` fields.

        With `no_op`, a new leader appends a no-op. A `slow` disk writes nothing until
        just before a crash, so a later step meets records that are not written yet.
        """
        # `trial.kind` is the student's class.
        cluster = cast(size, clients=0, commands=0, no_op=no_op, server=trial.kind)
        super().__init__(trial, cluster, me, slow=slow, **given)
        self.trial = trial
        # A failure's picture draws the state and the step, so it needs fewer words.
        self.setting = tr("in a cluster of {size} servers", size=size)
        self.message_text = describe_message
        self.sender = me  # of the message in the last step
        self.before: Server = self.process
        self.expected: Server = self.process
        self._library_class = Server if no_op else WithoutNoOp

    def judge_step(self, sender: Address, message: object) -> None:
        """Deliver a message, and judge what the server does with it.

        If the sender is the server itself, the message is a timer that fires.
        """
        self.sender = sender
        self.before = self.process.clone()
        self.expected = self.process.clone()
        self.expected.__class__ = self._library_class  # same state, correct rules
        expected_ctx = Context(self.me, sender)
        self.expected.receive(message, expected_ctx)

        # Describe the step for the report. `Short` makes its text only after a failure.
        trial = self.trial
        trial.given(
            "when {event}. Before that, {state}",
            event=Short(message, lambda _: describe_event(sender, message)),
            state=Short(self.before, lambda before: describe_state(before, message)),
        )
        with self.quietly():  # The report has this step already, from `trial.given`.
            if sender == self.me:
                self.fires(message)
            else:
                self.hears(sender, message)

        self._check_term(message)
        # Any other message, such as the heartbeat timer, is checked as a leader's step.
        check_message = MESSAGE_CHECKS.get(type(message), _check_leader)
        # That check also returns a sentence, for the case that a field below is wrong.
        why = check_message(self, sender, message)
        self.require_fields("voted_for", "state", "log", "commit_index", why=why)
        library_resets = bool(_timer_resets(expected_ctx.effects))
        self._check_timers(must_reset=library_resets or self._has_granted_vote)
        self._check_durability()
        self._check_applied_entries()
        self._check_sent_entries()

    def require_fields(self, *names: str, why: str) -> None:
        """Fail unless these fields are the same as in the library's server."""
        for name in names:
            if name == "log":
                self._require_log_terms(why)
            self.has(
                name, getattr(self.expected, name), why, plainly=self._mistake_in(name)
            )

    def _mistake_in(self, name: str) -> str:
        """Say what a wrong role or commit index means. Empty for other fields."""
        found = getattr(self.process, name)
        expected = getattr(self.expected, name)
        if found == expected:
            return ""
        if (
            name == "state"
            and expected is m.State.FOLLOWER
            and found is self.before.state
        ):
            return tr("Your server did not step down.")
        if name == "state" and found is m.State.LEADER and not self.before.leads:
            return tr("Your server became the leader without winning the election.")
        if name == "commit_index" and isinstance(found, int) and found > expected:
            return tr("Your server committed entry {index} too early.", index=found)
        if name == "commit_index" and found == self.before.commit_index:
            return tr("Your server did not commit entry {index}.", index=expected)
        if name == "voted_for" and found is None and self._has_granted_vote:
            return tr("Your server granted its vote, but did not record that.")
        return ""

    def _require_log_terms(self, why: str) -> None:
        """If the terms alone show that the log is wrong, fail with a short message."""
        if self.process.log == self.expected.log:
            return
        actual = describe_log(self.process.log)
        expected = describe_log(self.expected.log)
        if actual != expected:
            mistake = tr(
                "Your server's log is {found} instead of {expected}.",
                found=actual,
                expected=expected,
            )
            self.trial.fail_plainly(mistake, why, due.has("log", self.expected.log))

    def require_reply[Reply: (m.RequestVoteReply, m.AppendEntriesReply)](
        self, sender: Address, reply_class: type[Reply]
    ) -> Reply:
        """Return the reply to a request. There must be one, with the current term."""
        # `self.turn` records the student's last step, and `must(condition, why)` fails
        # the test with the sentence `why` unless the condition holds.
        sent = self.turn.sent(*RPCS)
        replies: list[Reply] = self.turn.sent(reply_class, to=sender)
        why = tr(
            "The sender needs exactly one {kind}, because even a rejection tells it "
            "the term.",
            kind=reply_class.__name__,
        )
        self.must(
            len(sent) == 1 and sent == replies,
            why,
            due.sends(reply_class, [sender]),
            due.nothing_else("sends", *RPCS),
        )
        why = tr(
            "A reply must carry the current term, {term}, "
            "so that a sender learns when it is behind.",
            term=self.term,
        )
        self.must(
            replies[0].term == self.term,
            why,
            due.sends(due.like(reply_class, term=self.term), [sender]),
        )
        return replies[0]

    @property
    def term(self) -> int:
        """The term in which the server should be after the step."""
        return int(self.expected.current_term)

    @property
    def _has_granted_vote(self) -> bool:
        """Whether the student's server has granted its vote in this step."""
        return any(reply.vote_granted for reply in self.turn.sent(m.RequestVoteReply))

    def _check_term(self, message: object) -> None:
        """Require that the term rises only for an election, or to adopt a higher one.

        `self.term` is the correct term after the step, and `self.before` the server
        before it. `require_fields` compares the student's fields with the correct ones.
        """
        if message == TIMEOUT:  # the election timer
            why = tr(
                "Every election uses the next term, even if nobody won the previous "
                "election."
            )
            self.require_fields("current_term", why=why)
        elif self.term == self.before.current_term:
            why = tr(
                "A server's term changes only when it sees a higher term or starts an "
                "election."
            )
            self.require_fields("current_term", why=why)
            self._check_equal_term(message)
        else:
            why = tr(
                "A higher term in any message ends the server's own term, so it must "
                "adopt the new term and become a follower."
            )
            self.require_fields("current_term", "state", why=why)
            if self.expected.voted_for is None and not self._has_granted_vote:
                why = tr(
                    "It has not yet voted in the new term, so its vote must be free."
                )
                self.require_fields("voted_for", why=why)

    def _check_equal_term(self, message: object) -> None:
        """Explain the usual mistake of taking the server's own term for a new one.

        Later checks would fail for these fields, too, but for a less telling reason.
        """
        is_of_own_term = getattr(message, "term", None) == self.term
        was_deposed = self.expected.leads and self.process.state is m.State.FOLLOWER
        has_lost_vote = self.before.voted_for and self.process.voted_for is None
        if is_of_own_term and (was_deposed or has_lost_vote):
            why = tr(
                "The message is from its own term, {term}. Only a higher term frees "
                "its vote or deposes a leader.",
                term=self.term,
            )
            self.require_fields("state" if was_deposed else "voted_for", why=why)

    def _check_timers(self, *, must_reset: bool) -> None:
        """A leader runs its heartbeat timer, and any other server its election timer.

        With `must_reset`, this step must restart the election timer. Without it, the
        step must leave that timer alone.
        """
        if self.expected.leads:
            self.must(
                TIMEOUT not in self.timers,
                tr("When that timer fires, this leader will depose itself."),
                due.does(tr("cancels its election timer")),
                plainly=tr("Your leader left its election timer running."),
            )
            why = tr("Without heartbeats, its followers would elect another leader.")
            self.runs(m.HeartbeatDue(), seconds=None, why=why)  # It must be running.
            return

        why = tr("Without it, this server never starts an election.")
        self.runs(TIMEOUT, seconds=None, why=why)  # The election timer must be running.
        resets = _timer_resets(self.turn.effects)
        is_random = all((reset.low, reset.high) == ELECTION_TIMEOUT for reset in resets)
        why = tr(
            "The election timeout must be random, or the vote will be split again and "
            "again. Use self.reset_election_timer(ctx)."
        )
        self.must(
            is_random,
            why,
            due.runs(TIMEOUT),
            due.does(tr("uses a random timeout")),
            plainly=tr("Your server set its election timer to the wrong duration."),
        )
        trial = self.trial
        if must_reset and not resets:
            trial.fail(
                "{node} has not restarted its election timer. It must do so when it "
                "starts an election, grants or repeats a vote, or hears from the "
                "leader of its term. Otherwise it disrupts a working leader.",
                due.does(tr("restarts its election timer")),
                node=self.me,
            )
        if resets and not must_reset:
            trial.fail(
                "{node} has restarted its election timer. But it has neither granted "
                "a vote nor heard from the leader of its term. Such messages could "
                "keep it from ever starting an election, even if no other server can "
                "win.",
                due.sets_no(TIMEOUT),
                node=self.me,
            )

    def _check_durability(self) -> None:
        """Require that no crash during this step can lose what others rely on."""
        self._check_crashes_between_writes()

        why = tr("After a crash, it would break its promises.")
        what = tr("its term, its vote and its log")
        durable_fields = {
            name: getattr(self.process, name)
            for name in ("current_term", "voted_for", "log")
        }
        self.must_restore(durable_fields, what, why)

        # Others rely on a binding message, such as a granted vote.
        binding = [
            sent
            for sent in self.turn.left  # all that has left the node in this step
            if sent.to and _is_binding(sent.message)
        ]
        if binding:
            why = tr(
                "Other servers rely on this message, so it must not be sent before "
                "the term, the vote and the log are on disk."
            )
            # `disk` has the records that were on disk when a message left.
            earliest = min(binding, key=lambda sent: len(sent.disk))
            self.must_restore(durable_fields, what, why, before=earliest.message)

    def _check_crashes_between_writes(self) -> None:
        """If only some records of this step reach the disk, nothing old may be lost."""
        before = self.before
        new_log = self.process.log
        entries_to_keep = common_length(before.log, new_log)
        old_record_count = len(self.journal) - len(self.turn.written)
        for record_count in range(old_record_count + 1, len(self.journal)):
            recovered = self.restored(self.journal[:record_count])
            # A vote binds the server only as long as it stays in that term.
            is_in_new_term = recovered.current_term > before.current_term
            has_old_vote = before.voted_for in (None, recovered.voted_for)
            has_entries = common_length(recovered.log, new_log) >= entries_to_keep
            why = tr(
                "A crash between these writes would lose a vote or an entry that "
                "other servers rely on."
            )
            must = tr(
                "keeps its vote and its entries on disk after every individual write"
            )
            is_safe = (is_in_new_term or has_old_vote) and has_entries
            mistake = tr("Your server's disk is unsafe between two of its writes.")
            self.must(
                is_safe, why, due.does(must), due.blames("writes"), plainly=mistake
            )

    def _check_applied_entries(self) -> None:
        """The server applies exactly the entries that this step has committed."""
        indexes = range(self.before.last_applied + 1, self.expected.last_applied + 1)
        expected_deliveries = [
            m.Deliver(index, self.expected.log[index - 1].command) for index in indexes
        ]
        applied = [value for value in self.turn.decided if isinstance(value, m.Deliver)]
        why = tr(
            "Each committed entry must be applied once, in order, and only after it "
            "is saved. self.commit does the applying."
        )
        demands = [due.decides(delivery) for delivery in expected_deliveries]
        self.must(
            applied == expected_deliveries,
            why,
            *(demands or [due.decides_no(m.Deliver)]),
            due.nothing_else("decides", m.Deliver),
        )
        self.require_fields("last_applied", why=why)

    def _check_sent_entries(self) -> None:
        """Each AppendEntries that the server sends agrees with its own state."""
        leader = self.expected
        for request in self.turn.sent(m.AppendEntries):
            previous = request.prev_log_index
            is_truthful = (
                previous >= 0
                and leader.has_entry(previous, request.prev_log_term)
                and request.term == self.term
                and tuple(request.entries) == leader.entries_from(previous + 1)
                and request.leader_commit <= leader.commit_index
            )
            mistake = tr(
                "Your server sent an AppendEntries that does not match its term, its "
                "log or its commit index."
            )
            why = tr("self.replicate builds a correct request.")
            self.must(is_truthful, why, due.blames("sends", request), plainly=mistake)


def _timer_resets(effects: Sequence[Effect]) -> list[SetTimer]:
    """The effects that restart the election timer."""
    return [
        effect
        for effect in effects
        if isinstance(effect, SetTimer) and effect.timer == TIMEOUT
    ]


def _is_binding(message: object) -> bool:
    """Whether the receiver relies on the sender to remember this after a crash.

    That holds for a request for votes, a granted vote, and any successful reply. A
    student's rule may send any object, so we only look for those fields.
    """
    if isinstance(message, m.RequestVote):
        return True
    grants_vote = getattr(message, "vote_granted", False)
    return bool(grants_vote or getattr(message, "success", False))


# -- the requirements for each class of messages ---------------------------------------
# Each check returns a sentence. `judge_step` gives it as the reason if the vote, the
# role, the log or the commit index turns out to be wrong afterwards.


def _check_request_vote(
    node: JudgedServer, sender: Address, request: m.RequestVote
) -> str:
    """A server grants one vote in a term, and only for a log that is up to date.

    `node.before` is the student's server before the request. The result is the
    explanation to give if its log or commit index has changed.
    """
    reply = node.require_reply(sender, m.RequestVoteReply)
    before = node.before
    earlier_vote = before.voted_for if before.current_term == node.term else None
    if request.term < node.term:
        should_grant = False
        why = tr(
            "The election for term {term} is over, so this request must change "
            "nothing.",
            term=request.term,
        )
    elif earlier_vote not in (None, sender):
        should_grant = False
        why = tr(
            "The server has already voted for {node} in this term. If it also voted "
            "for another candidate, both could win.",
            node=earlier_vote,
        )
    elif before.is_up_to_date(request):
        should_grant = True
        why = tr(
            "It has not voted for anyone else in this term, and the candidate's log "
            "is up to date, so it must grant its vote."
        )
    else:
        # The candidate's log is outdated, so the server must refuse. But if it has
        # voted for this candidate already, repeating that is harmless. Then whichever
        # answer the student's server gave counts as right.
        should_grant = bool(earlier_vote and reply.vote_granted)
        why = _why_log_is_outdated(before, request)
    _require_vote(node, sender, reply, should_grant, why)

    why = tr(
        "A vote request does not show that its sender has won. It changes a role only "
        "if its term is higher."
    )
    _require_role(node, why)
    return tr(
        "Neither a vote request nor a new term changes the log or the commit index."
    )


def _require_vote(
    node: JudgedServer,
    sender: Address,
    reply: m.RequestVoteReply,
    should_grant: bool,
    why: str,
) -> None:
    vote = due.has("voted_for", node.expected.voted_for)
    answer = due.sends(m.RequestVoteReply(node.term, should_grant), [sender])
    if should_grant:
        mistake = tr("Your server refused {node} its vote.", node=sender)
    else:
        mistake = tr("Your server should not have voted for {node}.", node=sender)
    is_right = bool(reply.vote_granted) == should_grant
    node.must(is_right, why, vote, answer, plainly=mistake)
    if should_grant:
        why = tr(
            "A server must keep its vote for the whole term, or it could vote twice."
        )
    node.require_fields("voted_for", why=why)


def _why_log_is_outdated(voter: Server, request: m.RequestVote) -> str:
    if request.last_log_term < voter.last_log_term:
        return tr(
            "Its last entry has a later term than the candidate's, "
            "so the candidate may lack a committed entry."
        )
    return tr(
        "Both logs end in the same term, "
        "but the candidate's is shorter and may lack a committed entry."
    )


def _check_election_timeout(
    node: JudgedServer, sender: Address, timeout: m.ElectionTimeout
) -> str:
    """The server becomes a candidate, votes for itself, and asks all others.

    `require_fields` fails the test unless the student's server has the same values as
    the correct one, `node.expected`. Return the sentence to show if the caller finds
    another wrong field afterwards.
    """
    why = tr("A candidate votes for itself, so it cannot vote for anyone else.")
    node.require_fields("voted_for", why=why)
    why = tr("A server remains a candidate until a majority has voted for it.")
    node.require_fields("state", why=why)
    why = tr(
        "A candidate starts with only its own vote. Votes from earlier terms no "
        "longer count."
    )
    node.require_fields("votes_granted", why=why)

    expected = node.expected
    request = m.RequestVote(node.term, expected.last_log_index, expected.last_log_term)
    asks_all = all(node.turn.sent(to=other) == [request] for other in node.others)
    why = tr(
        "Every other server must be asked once, with the candidate's term and its last "
        "entry."
    )
    node.must(asks_all, why, due.sends(request, node.others))
    return tr("Starting an election changes neither the log nor what is committed.")


def _check_vote_reply(
    node: JudgedServer, sender: Address, reply: m.RequestVoteReply
) -> str:
    """A candidate becomes the leader exactly when a majority has voted in its term.

    `node.before` is the student's server before the reply, and `node.expected` a
    correct server after it. Return the sentence to show if the caller finds a wrong
    field afterwards.
    """
    has_just_won = node.expected.leads and not node.before.leads
    if has_just_won:
        why = tr(
            "{count} of {size} servers have voted for it, which is a majority.",
            count=len(node.expected.votes_granted),
            size=len(node.expected.servers),
        )
        node.require_fields("state", why=why)
        why = tr(
            "A single call to self.become_leader does everything that a new leader "
            "must do."
        )
        for other in node.others:
            node.must(
                node.turn.sent(m.AppendEntries, to=other),
                why,
                due.sends(m.AppendEntries, node.others),
            )
        _require_role(node, why)
        return _check_leader(node, sender, reply)

    why = _why_it_has_not_won(node, reply)
    node.require_fields("state", why=why)
    mistake = tr("Your server acted on a reply that does not win an election.")
    node.must(not node.turn.sent(*RPCS), why, due.sends_no(*RPCS), plainly=mistake)
    _require_role(node, why)
    return why


def _why_it_has_not_won(node: JudgedServer, reply: m.RequestVoteReply) -> str:
    if reply.term != node.before.current_term:
        return tr(
            "This reply belongs to term {term}, so it doesn't count in any other term.",
            term=reply.term,
        )
    if node.before.state is not m.State.CANDIDATE:
        return tr(
            "The server is no longer a candidate, so a late reply must change nothing."
        )
    return tr(
        "Only {count} of {size} servers have voted for it in this term, so it is "
        "still a candidate.",
        count=len(node.expected.votes_granted),
        size=len(node.expected.servers),
    )


def _check_append_entries(
    node: JudgedServer, sender: Address, request: m.AppendEntries
) -> str:
    """A server follows a current leader, and takes the entries if they fit its log.

    `require_fields` fails the test unless the student's server has the same values as a
    correct one. Return the sentence to show if the caller finds a wrong log or commit
    index afterwards.
    """
    reply = node.require_reply(sender, m.AppendEntriesReply)
    if request.term < node.term:
        why = tr(
            "The leader of term {term} has been deposed, so its whole request must be "
            "rejected.",
            term=request.term,
        )
        _require_rejection(node, reply, why)
        _require_role(node, why)
        return why

    why = tr(
        "Another server has won this term, so a candidate must become its follower."
    )
    node.require_fields("state", why=why)
    why = tr("A server must keep its vote for the whole term, or it could vote twice.")
    node.require_fields("voted_for", why=why)
    if node.before.has_entry(request.prev_log_index, request.prev_log_term):
        _check_accepts_entries(node, request, reply)
        return _explain_follower_commit(node, request)
    return _check_rejects_entries(node, request, reply)


def _replies(node: JudgedServer, **fields: object) -> due.Demand:
    """Demand a reply to AppendEntries with these fields, for a failure's picture."""
    return due.sends(due.like(m.AppendEntriesReply, **fields), [node.sender])


def _require_rejection(
    node: JudgedServer, reply: m.AppendEntriesReply, why: str
) -> None:
    mistake = tr("Your server should not have accepted this request.")
    node.must(not reply.success, why, _replies(node, success=False), plainly=mistake)


def _check_rejects_entries(
    node: JudgedServer, request: m.AppendEntries, reply: m.AppendEntriesReply
) -> str:
    """Require a refusal, because the server lacks the entry before the new ones.

    The reply may name any earlier index. The result is the explanation to give if the
    server's log or commit index has changed.
    """
    previous = request.prev_log_index
    why_rejected = tr(
        "It has no entry from term {term} at index {index}, so it must reject the "
        "request and keep its log and commit index.",
        term=request.prev_log_term,
        index=previous,
    )
    _require_rejection(node, reply, why_rejected)
    why = tr(
        "The leader retries after the index given in a rejection, and no index is "
        "below 0."
    )
    node.must(
        reply.index >= 0,
        why,
        due.does(tr("replies with an index of at least 0")),
        due.blames("sends", reply),
        plainly=tr("Your server's rejection has a negative index."),
    )
    why = tr(
        "The index in a rejection must be below prev_log_index={index}, or the same "
        "request is repeated forever.",
        index=previous,
    )
    node.must(
        reply.index < previous,
        why,
        due.does(tr("replies with an index below {index}", index=previous)),
        due.blames("sends", reply),
        plainly=tr("The index in your server's rejection is too high."),
    )
    return why_rejected


def _check_accepts_entries(
    node: JudgedServer, request: m.AppendEntries, reply: m.AppendEntriesReply
) -> None:
    """Require that the server merges and acknowledges entries that fit its log.

    `node.before` is the student's server before the request, and `node.expected` a
    correct server after it.
    """
    why = tr(
        "Its log matches the leader's up to index {index}, so it must accept.",
        index=request.prev_log_index,
    )
    mistake = tr("Your server rejected a request that fits its log.")
    node.must(reply.success, why, _replies(node, success=True), plainly=mistake)

    entries_kept = common_length(node.before.log, node.expected.log)
    if entries_kept < len(node.before.log):
        why = tr(
            "Its entry {index} conflicts, so that entry and all later ones must be "
            "replaced by the leader's.",
            index=entries_kept + 1,
        )
    else:
        why = tr(
            "Nothing conflicts, so it must append what it lacks and keep every entry "
            "that it may have acknowledged."
        )
    node.require_fields("log", why=why)

    last_new_index = request.prev_log_index + len(request.entries)
    why = tr(
        "The request shows that the logs match up to index {index}. The leader will "
        "rely on that.",
        index=last_new_index,
    )
    node.must(
        reply.index == last_new_index,
        why,
        _replies(node, success=True, index=last_new_index),
    )


def _explain_follower_commit(node: JudgedServer, request: m.AppendEntries) -> str:
    """Choose the explanation that fits best if the follower's commit index is wrong."""
    commit_index = node.process.commit_index
    last_new_index = request.prev_log_index + len(request.entries)
    if commit_index < node.before.commit_index:
        return tr(
            "A committed entry stays committed, even if this request doesn't say so."
        )
    if request.leader_commit > last_new_index and commit_index > last_new_index:
        return tr(
            "The request confirms its log only up to index {index}. Later entries may "
            "be wrong.",
            index=last_new_index,
        )
    if commit_index < node.expected.commit_index:
        return tr(
            "This request shows that the entries up to index {index} are committed.",
            index=node.expected.commit_index,
        )
    return tr(
        "This request shows that the entries up to index {index} are committed, but "
        "it does not show that for any later entry.",
        index=min(request.leader_commit, last_new_index),
    )


def _check_append_reply(
    node: JudgedServer, sender: Address, reply: m.AppendEntriesReply
) -> str:
    """A leader updates its two indexes for a follower from replies of its own term.

    `require_fields` fails the test unless the student's server has the same values as
    the correct one, `node.expected`. Return the sentence to show if the caller finds
    another wrong field afterwards.
    """
    leads_that_term = node.expected.leads and reply.term == node.term
    if not leads_that_term:
        why = tr(
            "The server is not the leader of term {term}, so this reply says nothing "
            "about its log.",
            term=reply.term,
        )
        _require_role(node, why)
        node.must(not node.turn.sent(*RPCS), why, due.sends_no(*RPCS))
        return why

    why = tr(
        "After a reply from its own term, it is still the leader and still has its "
        "whole log."
    )
    node.require_fields("state", "log", why=why)
    if reply.success:
        _check_counts_success(node, sender)
    else:
        _check_retries(node, sender)
    return _check_leader(node, sender, reply)


def _check_counts_success(node: JudgedServer, follower: Address) -> None:
    """After a success, the leader notes how far the follower's log matches its own."""
    why = tr("A match index is the highest index that this follower has acknowledged.")
    node.require_fields("match_index", why=why)

    match_index = node.expected.match_index[follower]
    has_new_commit = node.process.commit_index > node.before.commit_index
    follower_lacks_entries = match_index < node.before.last_log_index
    if node.turn.sent(m.AppendEntries, to=follower):
        why = tr(
            "The follower already has everything and answers every request, so this "
            "exchange would never end."
        )
        node.must(
            has_new_commit or follower_lacks_entries,
            why,
            due.does(tr("sends nothing to {node}", node=follower)),
            due.blames("sends", m.AppendEntries),
            plainly=tr("Your leader sent {node} a needless request.", node=follower),
        )

    why = tr(
        "{node} has the entries up to {index}, so the entries after that index must "
        "be sent next.",
        node=follower,
        index=match_index,
    )
    node.require_fields("next_index", why=why)


def _check_retries(node: JudgedServer, follower: Address) -> None:
    """After a rejection, the leader goes back in the log, and retries at once."""
    why = tr("A rejection does not say which entries a follower has.")
    node.require_fields("match_index", why=why)

    # The student's leader may lower the next index by any amount, as long as it stays
    # above the match index. It must lower it if the correct leader does. An allowed
    # value is copied into `expected`, so that the comparison below accepts it.
    expected = node.expected
    old_next_index = node.before.next_index[follower]
    library_goes_back = expected.next_index[follower] < old_next_index
    lowest = expected.match_index[follower] + 1
    highest = old_next_index - 1 if library_goes_back else old_next_index
    students_next_index = node.process.next_index.get(follower, 0)
    if expected.match_index[follower] < students_next_index <= highest:
        expected.next_index[follower] = students_next_index
    why = tr(
        "A rejection lowers the next index of {node} if possible, or the same request "
        "would fail again. It never raises that index or takes it below {least}, "
        "because all earlier entries are known to match.",
        node=follower,
        least=lowest,
    )
    node.require_fields("next_index", why=why)

    new_next_index = expected.next_index[follower]
    if new_next_index < old_next_index:
        retries = node.turn.sent(m.AppendEntries, to=follower)
        first_indexes = [retry.prev_log_index + 1 for retry in retries]
        why = tr(
            "Retry from the new next index with self.replicate. Otherwise each step "
            "back has to wait for a heartbeat."
        )
        retry = due.like(m.AppendEntries, prev_log_index=new_next_index - 1)
        node.must(first_indexes == [new_next_index], why, due.sends(retry, [follower]))


def _check_leader(node: JudgedServer, sender: Address, message: object) -> str:
    """After any step, a leader has the right indexes and has committed by the rule."""
    why = tr(
        "Only a follower's reply shows what that follower has, and only a higher term "
        "deposes a leader."
    )
    _require_role(node, why)

    actual_commit = node.process.commit_index
    expected_commit = node.expected.commit_index
    # If the student's commit index differs from the correct one, only one of the two
    # servers has committed the entry at the higher index. Explain the rule for it.
    disputed_index = max(actual_commit, expected_commit)
    is_in_log = 0 < disputed_index <= len(node.expected.log)
    if actual_commit != expected_commit and is_in_log:
        why = explain_commit_rule(node.expected, disputed_index)
        node.require_fields("commit_index", why=why)
    return tr(
        "A leader only appends to its log, and commits only what the commit rule "
        "allows."
    )


def _require_role(node: JudgedServer, why: str) -> None:
    """Fail unless the server has the expected role, and that role's volatile state.

    A follower may keep old votes and indexes, because they are reset before their next
    use.
    """
    node.require_fields("state", why=why)
    if node.expected.state is m.State.CANDIDATE:
        node.require_fields("votes_granted", why=why)
    elif node.expected.state is m.State.LEADER:
        node.require_fields("match_index", "next_index", why=why)


MESSAGE_CHECKS: dict[type, Callable[[JudgedServer, Address, Any], str]] = {
    m.RequestVote: _check_request_vote,
    m.ElectionTimeout: _check_election_timeout,
    m.RequestVoteReply: _check_vote_reply,
    m.AppendEntries: _check_append_entries,
    m.AppendEntriesReply: _check_append_reply,
}
