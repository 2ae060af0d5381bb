"""The requirements to which the grader holds the rules of lesson 04.

A requirement is a randomized test. It puts the student's class, `trial.kind`, on a
single node, plays all other nodes itself, and checks each reaction. `node.must`,
`node.has` and `trial.require` fail the test, with a sentence that says why.

`pick` draws one of its options, and one that is listed twice comes twice as often. A
failing case shrinks toward the first option.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from consensus_lab.grading.promises import due, samples
from consensus_lab.grading.promises.judge import LONG
from consensus_lab.grading.promises.short_forms import Short
from consensus_lab.grading.promises.single_node import (
    SingleNode,
    pick,
    shuffled,
    subset,
    up_to,
)
from consensus_lab.grading.promises.trial import Trial
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.multi_paxos import cast
from consensus_lab.protocols.multi_paxos import messages as m
from consensus_lab.protocols.multi_paxos.key_value import (
    Add,
    Get,
    Operation,
    Put,
    Store,
    execute,
)
from consensus_lab.protocols.multi_paxos.server import Server
from consensus_lab.protocols.multi_paxos.teaching.words.reports import (
    in_words,
    vote_in_words,
)
from consensus_lab.protocols.paxos.teaching.exercises.requirements import ballots

CLIENTS = ("c1", "c2", "c10")
OPERATIONS: tuple[Operation, ...] = (
    Add("x", 1),
    Put("y", "red"),
    Get("x"),
    Add("x", -1),
    # The rest have keys, values or results that a careless rule loses or missorts.
    Put("a", ""),
    Put("x", 0),
    Add("n10", 0),
    Put("n9", None),
    Get("z"),
    Put(" a ", " "),
    Put("0", "None"),
    Put("a", "\x00"),
)
RED = m.Request("c1", 1, Put("x", "red"))
BLUE = m.Request("c2", 1, Put("x", "blue"))
COMMANDS: tuple[m.Command, ...] = (RED, BLUE, m.NOOP, m.Request("c1", 2, Get("x")))

# Three ballots in rising order, for the cases that draw nothing.
OLD = m.Ballot(9, "s2")
NEW = m.Ballot(10, "s1")
NEWEST = m.Ballot(10, "s2")

LeaderMessage = m.Accept | m.Commit | m.Decisions
"""The messages from which a replica learns what is chosen."""


def last_server(
    trial: Trial, size: int = 3, clients: int = 0, **parameters: Any
) -> SingleNode:
    """Make the student's server the last of `size`, so that it begins as a follower.

    `parameters` are passed on to the function `cast`.
    """
    # The clients get no `wishes`, because the test makes all requests itself.
    whole_cast = cast(size, clients, wishes=(), server=trial.kind, **parameters)
    node = SingleNode(trial, whole_cast, f"s{size}")
    node.wording = in_words  # how the report of a failure describes each message
    return node


def _other_servers(node: SingleNode) -> list[Address]:
    return [other for other in node.others if other.startswith("s")]


def start_phase_1(node: SingleNode, above: int = 1) -> m.Ballot:
    """Make the server begin a ballot above this number, and count its own promise.

    Returns a copy of the ballot, which exposes a rule that compares ballots with `is`.
    """
    with node.quietly():
        if _other_servers(node):  # A server that is alone begins a ballot by itself.
            # The Nack tells it of a ballot, which it outbids when its timer fires.
            node.hears("s1", m.Nack(m.Ballot(1, node.me), m.Ballot(above, "s1")))
            node.fires(m.LeaderSilent())
        node.hears_itself()
    return m.Ballot(*node.process.ballot)


# -- a new leader proposes -------------------------------------------------------------


def proposes_the_highest_votes(trial: Trial) -> None:
    """In each slot, a new leader proposes the command of the highest reported vote.

    It fills a slot without votes with a no-op. `pick` draws one of its options at
    random, and `node.hears` delivers a message to the student's server.
    """
    size = pick(trial, (3, 4, 5, 7, 9))
    trial.given("with {count} servers", count=size)
    node = last_server(trial, size)
    earlier_ballots = ballots(trial, 3, ("s1", "s2"))
    proposals_by_slot = _draw_proposals(trial, earlier_ballots)

    # The student's server has voted for some of these proposals itself.
    own_votes = []
    for proposals in proposals_by_slot:
        vote = pick(trial, (None, None, *proposals))
        if vote:
            own_votes.append(vote)
    for own_vote in sorted(own_votes, key=lambda accept: accept.ballot):
        node.hears(own_vote.ballot.proposer, own_vote)

    ballot = start_phase_1(node, above=earlier_ballots[-1].number)
    applied = node.process.applied
    reported = list(own_votes)
    # Together with its own promise, those of half the servers are a majority.
    for server in shuffled(trial, _other_servers(node))[: size // 2]:
        drawn = [pick(trial, (None, *proposals)) for proposals in proposals_by_slot]
        votes = tuple(vote for vote in drawn if vote)
        node.hears(server, m.Promise(ballot, votes, snapshot=None))
        reported += votes
    _check_proposals(trial, node, reported, applied)


def _draw_proposals(trial: Trial, earlier: list[m.Ballot]) -> list[list[m.Accept]]:
    """For each of up to four slots, draw what each earlier ballot has proposed."""
    proposals_by_slot = []
    for slot in range(1, up_to(trial, 4) + 1):
        proposals = []
        for ballot in earlier:
            command = pick(trial, COMMANDS)
            committed = pick(trial, range(slot))
            proposals.append(m.Accept(ballot, slot, command, committed))
        proposals_by_slot.append(proposals)
    return proposals_by_slot


VOTES = samples.mixtures(
    (
        m.Accept(OLD, slot=1, command=RED, committed=0),
        m.Accept(NEW, slot=1, command=BLUE, committed=0),
        m.Accept(NEWEST, slot=1, command=m.NOOP, committed=0),
    )
)
"""Every sequence of up to three of these votes for slot 1, for `proposes_after`."""


def proposes_after(trial: Trial, votes: tuple[m.Accept, ...]) -> None:
    """A new leader adopts the highest of these votes, which a bare majority reports."""
    size = 2 * len(votes) + 1
    trial.given("with {count} servers", count=size)
    node = last_server(trial, size)
    ballot = start_phase_1(node, above=NEWEST.number)
    for server, vote in zip(node.others, votes, strict=False):
        node.hears(server, m.Promise(ballot, (vote,), snapshot=None))
    _check_proposals(trial, node, votes, applied=0)


def _check_proposals(
    trial: Trial, node: SingleNode, reported: Sequence[m.Accept], applied: int
) -> None:
    """Check what a new leader has just proposed for the slots after `applied`."""
    proposed = {accept.slot: accept.command for accept in node.turn.sent(m.Accept)}
    last_slot = max((vote.slot for vote in reported), default=0)
    for slot in range(applied + 1, last_slot + 1):
        votes = [vote for vote in reported if vote.slot == slot]
        highest = max(votes, key=lambda vote: vote.ballot, default=None)
        expected = highest.command if highest else m.NOOP
        if proposed.get(slot) == expected:
            continue
        if highest:
            mistake = tr(
                "Your leader did not propose the command of the highest vote for slot "
                "{slot}.",
                slot=slot,
            )
            why = tr(
                "That vote is {vote}, and it may already be chosen.",
                vote=vote_in_words(highest),
            )
        else:
            mistake = tr("Your leader did not fill slot {slot} with NOOP.", slot=slot)
            why = tr("No vote is reported for that slot.")
        proposal = Short(m.Chosen(slot, expected))
        trial.fail_plainly(
            mistake,
            why,
            due.does(tr("proposes {proposal}", proposal=proposal)),
            due.blames("sends", due.like(m.Accept, slot=slot)),
            evidence=tr("It chose {command}.", command=Short(proposed.get(slot))),
        )


# -- a replica learns what is chosen ---------------------------------------------------


def relies_on_this_ballot(trial: Trial) -> None:
    """A replica applies its own vote only if that ballot's leader calls it chosen.

    A leader's `committed` says up to which slot the log is chosen. A vote from another
    ballot may be for a different command, so the replica must not apply it.
    """
    in_any_order = pick(trial, (True, False))
    slot_count = 4 if in_any_order else up_to(trial, 6)
    node = last_server(trial, size=4, snapshot_every=pick(trial, (0, 0, 2)))
    leaders = _Leaders(trial, slot_count)
    if in_any_order:
        _check_learning(trial, node, leaders.log, leaders.in_any_order(trial))
    else:
        _check_learning(trial, node, leaders.log, leaders.slot_by_slot(trial))


class _SlotState(NamedTuple):
    """What a replica has for one slot before it hears what is committed."""

    voted_in: m.Ballot | None  # the ballot of its vote, if it has one
    knows_decision: bool


class _Leaders:
    """Up to three leaders in a row, who have together chosen the commands of `log`.

    Each leader knows the log up to some slot, and a later leader knows at least as
    much. It proposes the chosen commands up to that slot. For later slots it proposes
    commands that are never chosen, and that a replica must therefore never apply.
    """

    def __init__(self, trial: Trial, slot_count: int) -> None:
        self.log = [pick(trial, COMMANDS) for _ in range(slot_count)]
        leader_count = pick(trial, (1, 2, 2, 3))
        self.ballots = ballots(trial, leader_count, ("s1", "s2", "s3"))
        # Each leader but the last knows at most the first two slots.
        last_known_slots = sorted(pick(trial, (0, 0, 1, 2)) for _ in self.ballots[:-1])
        last_known_slots.append(slot_count)  # The last leader knows the whole log.
        self.known_up_to = dict(zip(self.ballots, last_known_slots, strict=True))

    def message(self, ballot: m.Ballot, slot: int, committed: int) -> LeaderMessage:
        """A leader's Accept for this slot, or its Commit if the slot is 0."""
        if slot == 0:
            # The ballot is a copy, which exposes a rule that compares with `is`.
            return m.Commit(m.Ballot(*ballot), committed)
        if slot <= self.known_up_to[ballot]:
            command = self.log[slot - 1]
        else:
            command = m.Request("c3", slot, Put("x", ballot.number))
        return m.Accept(ballot, slot, command, min(committed, slot - 1))

    def in_any_order(self, trial: Trial) -> Iterator[LeaderMessage]:
        """Draw messages of these leaders, as if any could be late, lost or repeated."""
        # The leaders come into play one by one, and only the latest two are heard.
        repetitions = up_to(trial, 3)
        for leaders_in_play in sorted([1, 2, 3, 4] * repetitions):
            ballot = pick(trial, self.ballots[:leaders_in_play][-2:])
            slot = pick(trial, (1, 2, 3, 4, 0, 0))  # 0 asks for a Commit, not an Accept
            committed = pick(trial, range(self.known_up_to[ballot] + 1))
            yield self.message(ballot, slot, committed)

    def slot_by_slot(self, trial: Trial) -> Iterator[LeaderMessage]:
        """Yield messages that bring each slot into a random state, and then commit it.

        A state says whether the replica has voted in the slot, and whether it knows its
        decision. `in_any_order` seldom leaves a mixture of states, because the replica
        soon applies the first slots.
        """
        states = self._draw_slot_states(trial)
        votes = [(ballot, slot) for slot, (ballot, _) in states.items() if ballot]
        # The old ballot comes first, because the replica would refuse it after the new.
        for ballot, slot in sorted(votes):
            yield self.message(ballot, slot, committed=0)
        for slot, state in states.items():
            if state.knows_decision:
                yield m.Decisions(slot, (self.log[slot - 1],), committed=slot)
        last_slot = len(self.log)
        # The news comes in a Commit (slot 0), or with an Accept for the last slot.
        accept_slot = pick(trial, (0, 0, last_slot))
        committed = pick(trial, (last_slot, last_slot, *states))
        yield self.message(self.ballots[-1], accept_slot, committed)

    def _draw_slot_states(self, trial: Trial) -> dict[int, _SlotState]:
        """Draw a state for each slot, from which the replica can learn its command.

        One slot may be a gap instead: it has no decision, and no vote or only an old
        one.
        """
        old_ballot = self.ballots[0]
        new_ballot = self.ballots[-1]
        new_vote = _SlotState(new_ballot, knows_decision=False)
        decision = _SlotState(None, knows_decision=True)
        # An option that is listed several times is drawn more often.
        options = (
            new_vote,
            decision,
            new_vote,
            decision,
            new_vote,
            _SlotState(old_ballot, knows_decision=True),
            _SlotState(new_ballot, knows_decision=True),
        )
        states = {slot: pick(trial, options) for slot in range(1, len(self.log) + 1)}
        # The replica must stop at the first gap, so a second would test nothing. The
        # gap is the number of a slot, or 0 for none.
        gap_slot = pick(trial, (0, 0, *states))
        if gap_slot:
            voted_in = pick(trial, (None, old_ballot))
            states[gap_slot] = _SlotState(voted_in, knows_decision=False)
        return states


SLOTS = samples.mixtures(("vote", "old vote", "nothing", "decision"))
"""Every way to fill up to three slots of a replica, for `learns_from`."""


def learns_from(trial: Trial, slots: tuple[str, ...], outbid: bool) -> None:
    """A replica with these contents in its first slots hears that they are chosen.

    If the leader is `outbid`, the replica has promised a higher ballot by then. It must
    learn all the same, because what was chosen stays chosen.
    """
    node = last_server(trial, size=4)
    _check_learning(trial, node, COMMANDS, _fill_and_commit(node, slots, outbid))


def _fill_and_commit(
    node: SingleNode, slots: tuple[str, ...], outbid: bool
) -> Iterator[LeaderMessage]:
    """Yield messages that fill a replica's first slots, and then call them chosen.

    Each item of `slots` is "vote", "old vote", "decision" or "nothing". The chosen log
    is `COMMANDS`. With `outbid`, the replica promises a higher ballot before the
    Commit.
    """
    contents = dict(enumerate(slots, 1))
    for slot, content in contents.items():
        if content == "old vote":
            wrong_command = COMMANDS[slot]  # It belongs in the next slot.
            yield m.Accept(OLD, slot, wrong_command, committed=0)
    for slot, content in contents.items():
        if content == "vote":
            yield m.Accept(NEW, slot, COMMANDS[slot - 1], committed=0)
    for slot, content in contents.items():
        if content == "decision":
            yield m.Decisions(slot, (COMMANDS[slot - 1],), committed=slot)
    if outbid:
        node.hears(NEWEST.proposer, m.Prepare(NEWEST, from_slot=1))
    yield m.Commit(NEW, committed=len(slots))


def _check_learning(
    trial: Trial,
    node: SingleNode,
    log: Sequence[m.Command],
    messages: Iterable[LeaderMessage],
) -> None:
    """Deliver these messages, and check after each what the replica has applied.

    `log` has the chosen commands. The replica must apply at least the slots whose
    command it is sure to know, and at most those that some message has called chosen.
    """
    vote_ballots: dict[int, m.Ballot] = {}  # of a correct replica, by slot
    may_know: set[int] = set()  # the slots that any message has called chosen
    applied = 0
    for message in messages:
        # These are the slots whose chosen command the replica must know after the step.
        must_know = {*range(1, applied + 1), *node.process.decisions}
        if isinstance(message, m.Decisions):
            # In these tests, Decisions has the command of one slot, `committed`.
            may_know.add(message.committed)
            node.hears("s1", message)
        else:
            promised = node.process.promised
            if isinstance(message, m.Accept) and message.ballot >= promised:
                vote_ballots[message.slot] = message.ballot
            may_know.update(range(1, message.committed + 1))
            for slot, ballot in vote_ballots.items():
                # A vote of the sender's own ballot is for the chosen command.
                if ballot == message.ballot and slot <= message.committed:
                    must_know.add(slot)
            node.hears(message.ballot.proposer, message)
        # The replica must have applied the log up to a slot from `least` to `most`.
        least = _last_slot_before_gap(must_know)
        most = _last_slot_before_gap(may_know)
        applied = _check_applied(trial, node, log, applied, least, most, by_votes=True)
        for slot, command in node.process.decisions.items():
            trial.require(
                slot in may_know and command == log[slot - 1],
                "it put {command} into self.decisions for slot {slot}. But that "
                "command is not known to be chosen there.",
                due.does(tr("puts only chosen commands into self.decisions")),
                due.blames_field("decisions"),
                plainly=tr(
                    "Your replica treated a command as chosen for slot {slot}, "
                    "although nothing showed that this command was chosen.",
                    slot=slot,
                ),
                command=Short(command),
                slot=slot,
            )


def _last_slot_before_gap(slots: set[int]) -> int:
    """For the slots 1, 2 and 4, that is 2. Without slot 1, it is 0."""
    last = 0
    while last + 1 in slots:
        last += 1
    return last


# -- a replica applies the log ---------------------------------------------------------


def _check_applied(
    trial: Trial,
    node: SingleNode,
    log: Sequence[m.Command],
    applied_before: int,
    least: int,
    most: int,
    by_votes: bool = False,
) -> int:
    """Check what the replica has applied in its last step, and return its last slot.

    It had applied the `log` up to `applied_before`. It must go on from there, and stop
    at a slot from `least` to `most`. `by_votes` says that the replica learns from its
    own votes.
    """
    for slot, announced in enumerate(node.turn.decided, applied_before + 1):
        expected = m.Chosen(slot, log[slot - 1]) if slot <= len(log) else None
        if announced != expected:
            trial.fail_plainly(
                _wrong_slot(announced, slot),
                _why_applying_is_wrong(node.process, announced, slot, by_votes),
                due.does(tr("applies only chosen commands, each once and in order")),
                due.blames("decides", announced),
                evidence=tr(
                    "It applied {found}, but the next chosen command is {due}.",
                    found=Short(announced),
                    due=Short(expected),
                ),
            )
    last_applied = applied_before + len(node.turn.decided)
    trial.require(
        last_applied <= most,
        "it applied slot {slot}, but it cannot know yet that this slot is chosen.",
        due.has("applied", due.Words(tr("at most {slot}", slot=most))),
        slot=most + 1,
    )
    if last_applied < least:
        trial.fail(
            "it has not applied slot {slot}, "
            "although it knows the chosen commands up to slot {least}.{cause}",
            due.has("applied", due.Words(tr("at least {slot}", slot=least))),
            slot=last_applied + 1,
            least=least,
            cause=_why_it_stopped(node.process, applied_before) if by_votes else "",
        )
    node.has("applied", last_applied, tr("It must be the last slot that was applied."))
    return last_applied


def _wrong_slot(announced: object, next_slot: int) -> str:
    if not isinstance(announced, m.Chosen) or announced.slot == next_slot:
        return tr(
            "Your replica applied a command that is not chosen for slot {slot}.",
            slot=next_slot,
        )
    return tr(
        "Your replica applied slot {found} when slot {slot} was next.",
        found=announced.slot,
        slot=next_slot,
    )


def _why_applying_is_wrong(
    server: Server, announced: object, slot: int, by_votes: bool
) -> str:
    """Return the reason to give a replica that has applied a wrong command."""
    vote = server.votes.get(slot)
    if by_votes and vote and announced == m.Chosen(slot, vote.command):
        return tr(
            "A vote from a ballot other than the sender's may be for a command that "
            "was never chosen."
        )
    return tr("All replicas must apply the chosen commands exactly once and in order.")


def _why_it_stopped(server: Server, applied_before: int) -> str:
    """Return a hint for a replica that has stopped learning too early, or else "".

    A common mistake is to stop at the first slot without a vote of the current ballot,
    even if that slot's decision is known already. The hint names such a slot.
    """
    newest_ballot = max((vote.ballot for vote in server.votes.values()), default=None)
    for slot in range(applied_before + 1, server.applied + 1):
        vote = server.votes.get(slot)
        has_current_vote = vote is not None and vote.ballot == newest_ballot
        if slot in server.decisions and not has_current_vote:
            hint = tr("Slot {slot} is already decided, so it needs no vote.", slot=slot)
            return " " + hint
    return ""


def applies_in_order(trial: Trial) -> None:
    """A replica applies decisions up to the first gap, in whatever order they come."""
    node = last_server(trial, snapshot_every=pick(trial, (0, 0, 2, 3)))
    pattern = [pick(trial, COMMANDS) for _ in range(4)]
    log = pattern * pick(trial, (1, 3, 10))
    known_slots: set[int] = set()
    applied = 0
    for _ in range(6):
        # A batch may repeat the last two applied slots, or leave a gap of up to three.
        earliest = max(1, applied - 1)
        latest = min(len(log), applied + 4)
        first_slot = pick(trial, range(earliest, latest + 1))
        batch_size = pick(trial, (1, 2, 3, len(log)))
        commands = tuple(log[first_slot - 1 :][:batch_size])
        node.hears("s1", m.Decisions(first_slot, commands, committed=len(log)))
        known_slots.update(range(first_slot, first_slot + len(commands)))

        last = _last_slot_before_gap(known_slots)
        applied = _check_applied(trial, node, log, applied, least=last, most=last)
        snapshot_slot = node.process.snapshot.slot
        expected_decisions = {
            slot: log[slot - 1] for slot in known_slots if slot > snapshot_slot
        }
        why = tr(
            "Applied commands must stay there, because other replicas ask for them."
        )
        node.has("decisions", expected_decisions, why)
    node.hears("s2", m.CatchUp(from_slot=1))  # Answering must not raise an error.


def catches_up(trial: Trial, votes: bool, count: int = LONG) -> None:
    """A replica applies a backlog of `count` slots in one step.

    If `votes` is true, the backlog consists of its own votes, which one Commit calls
    chosen. Otherwise it consists of decisions that wait for the missing slot 1.
    """
    node = last_server(trial)
    trial.given("with a backlog of {count} items", count=count)
    log = (m.NOOP,) * count
    if votes:
        ballot = m.Ballot(1, "s1")
        with node.quietly():
            for slot in range(1, count + 1):
                node.hears("s1", m.Accept(ballot, slot, m.NOOP, committed=0))
        node.hears("s1", m.Commit(ballot, committed=count))
    else:
        with node.quietly():
            node.hears("s1", m.Decisions(2, log[1:], committed=count))
        node.hears("s1", m.Decisions(1, log[:1], committed=count))
    _check_applied(trial, node, log, applied_before=0, least=count, most=count)


# -- the state machine -----------------------------------------------------------------


@dataclass
class _ReferenceMachine:
    """A correct state machine, which also draws the commands of its log."""

    log: list[m.Command] = field(default_factory=list)
    store: Store = field(default_factory=dict)
    client_table: dict[Address, m.Reply] = field(default_factory=dict)

    def draw_command(self, trial: Trial) -> m.Command:
        """Draw a new request, an earlier command again, or a no-op."""
        choice = pick(trial, ("new", "new", "new", "again", "again", "nothing"))
        if choice == "again" and self.log:
            return pick(trial, self.log)
        if choice != "new":
            return m.NOOP
        client = pick(trial, CLIENTS)
        if client in self.client_table:
            last_number = self.client_table[client].number
        else:
            # Numbers beyond 9 expose a comparison as text, and beyond 256 one by `is`.
            last_number = pick(trial, (0, 8, 256))
        number = last_number + pick(trial, (1, 1, 2))  # The numbers may have gaps.
        return m.Request(client, number, pick(trial, OPERATIONS))

    def apply(self, command: m.Command) -> None:
        """Append the command to the log, and carry it out unless it is a repetition."""
        self.log.append(command)
        if not isinstance(command, m.Request):
            return
        last_reply = self.client_table.get(command.client)
        if last_reply is None or last_reply.number < command.number:
            result = execute(self.store, command.operation)
            reply = m.Reply(command.client, command.number, result, slot=len(self.log))
            self.client_table[command.client] = reply

    def check_state_of(self, node: SingleNode) -> None:
        """Fail unless the student's server has the same store and client table."""
        why = tr(
            "Each request takes effect exactly once, unless a later request from the "
            "same client has done so already."
        )
        node.has("store", self.store, why)
        why = tr(
            "It holds the reply to each client's latest request, and the slot in "
            "which that request took effect."
        )
        node.has("client_table", self.client_table, why)


def performs_once(trial: Trial) -> None:
    """Each request takes effect once, and its reply is the one in the client table.

    The client table has the last reply to each client. `reference` is a correct state
    machine, with which the student's server is compared after each slot.
    """
    node = last_server(trial)
    reference = _ReferenceMachine()
    for slot in range(1, 10):
        command = reference.draw_command(trial)
        copy_before = node.process.clone()
        node.hears("s1", m.Decisions(slot, (command,), committed=slot))
        reference.apply(command)
        reference.check_state_of(node)
        if isinstance(command, m.Request):
            # A follower sends no reply. So call the student's `perform` once more, on a
            # copy from before the step, to see which reply it returns.
            copy_before.applied = slot
            reply = copy_before.perform(command)
            expected = reference.client_table[command.client]
            trial.require(
                reply == expected,
                "it returned {reply} instead of {due}. A client that asks again must "
                "get the same answer.",
                due.returns(expected),
                reply=Short(reply),
                due=Short(expected),
            )


def remembers_every_client(trial: Trial, count: int) -> None:
    """The client table has room for `count` clients, and forgets none of them."""
    trial.given(
        "when {count} clients add 1 to x, and each request is chosen in two slots",
        count=count,
    )
    node = last_server(trial)
    clients = [f"c{number}" for number in range(1, count + 1)]
    requests = tuple(m.Request(client, 1, Add("x", 1)) for client in clients)
    with node.quietly():
        node.hears("s1", m.Decisions(1, requests + requests, committed=2 * count))
    trial.require(
        node.process.store == {"x": count},
        "the store is {store}, and self.client_table has {known} clients. A request "
        "may be repeated at any time, so no client may be forgotten.",
        due.has("store", {"x": count}),
        store=Short(node.process.store),
        known=len(node.process.client_table),
    )


def snapshots_the_state(trial: Trial) -> None:
    """A snapshot has the slot, the store and the client table, and changes no state."""
    snapshot_every = pick(trial, (1, 2, 3))
    trial.given("with a snapshot every {count} slots", count=snapshot_every)
    node = last_server(trial, snapshot_every=snapshot_every)
    reference = _ReferenceMachine()
    for slot in range(1, 10):
        command = reference.draw_command(trial)
        turn = node.hears("s1", m.Decisions(slot, (command,), committed=slot))
        reference.apply(command)
        is_due = slot % snapshot_every == 0
        if is_due:
            store = tuple(sorted(reference.store.items()))
            table = reference.client_table
            replies = tuple(table[client] for client in sorted(table))
            expected = m.Snapshot(slot, store, replies)
            why = tr(
                "The log is now deleted, so the snapshot must hold the last applied "
                "slot, and the sorted store and client table."
            )
            node.must(
                turn.written == [expected],
                why,
                due.writes(expected),
                due.nothing_else("writes"),
            )
        reference.check_state_of(node)
        if not is_due:
            # Call `make_snapshot` directly, which fails if it changes any field. The
            # log is not empty now, so a rule that deletes it is caught, too.
            node.asked("make_snapshot")


# -- a leader answers reads by read index ----------------------------------------------

READERS = ("c1", "c2", "c4")
WRITER = "c3"
"""This client writes only y, so its writes take up slots but never change x."""


def reads_are_fresh(trial: Trial) -> None:
    """A leader answers a read as soon as that is safe, and no sooner.

    The leader asks the others to confirm that it still leads, in numbered rounds. An
    answer is safe when a majority has confirmed a round that began after the read came,
    and the leader has applied all that earlier leaders may have chosen.
    """
    case = _ReadCase(trial)
    actions = ("read", "deliver", "deliver", "read", "deliver", "lose", "write")
    for request_number in range(1, up_to(trial, 10) + 1):
        action = pick(trial, actions)
        if action == "read":
            case.read(pick(trial, READERS), request_number)
        elif action == "write":
            case.deliver(
                WRITER, m.Request(WRITER, request_number, Put("y", request_number))
            )
        elif action == "lose":
            case.lose_confirmations()
        elif case.in_flight:
            position = pick(trial, range(len(case.in_flight)))
            case.deliver(*case.in_flight.pop(position))

    # In the end all messages arrive: a few of the oldest, and then the newest first.
    for envelope in subset(trial, case.in_flight[:4]):
        case.in_flight.remove(envelope)
        case.deliver(*envelope)
    while case.in_flight:
        case.deliver(*case.in_flight.pop())
    case.node.must(
        not case.waiting,
        tr("Every message that was not lost has arrived."),
        due.does(tr("eventually answers every read")),
        plainly=tr(
            "Your leader never answered the read of {nodes}.",
            nodes=", ".join(request.client for request in case.waiting),
        ),
    )


class _Deadline(NamedTuple):
    """A read must be answered once this round is confirmed and this slot is applied."""

    round: int
    slot: int


class _ReadCase:
    """The student's server as a new leader, and a network that judges its answers.

    An earlier leader has left commands in the slots up to `recovered`. The other
    servers agree to everything, but their answers wait `in_flight` until the
    requirement delivers them.
    """

    def __init__(self, trial: Trial) -> None:
        size = pick(trial, (3, 2, 4, 5, 1))
        self.recovered = pick(trial, (0, 1, 2, 3))
        if size == 1:
            self.recovered = 0  # A server that is alone has had no earlier leader.
        trial.given(
            "with {count} servers and self.recovered = {slot}",
            count=size,
            slot=self.recovered,
        )
        self.node = last_server(trial, size, clients=4, reads="index")
        self.others_needed = size // 2  # for a majority, besides the leader itself
        self.in_flight: list[tuple[Address, object]] = []  # senders and messages
        # The unanswered reads, each with the last round that began before it came.
        self.waiting: dict[m.Request, int] = {}
        self.deadlines: dict[m.Request, _Deadline] = {}
        self.last_round = 0  # the latest round that the leader has begun
        self.confirmed: dict[Address, int] = {}  # the latest round of each server
        self._take_over(trial)

    def _take_over(self, trial: Trial) -> None:
        """Make the server lead, with promises that report the earlier commands."""
        node = self.node
        # An earlier leader has filled the slots up to `recovered`. Sometimes this
        # server already knows the decision of the first.
        knows_first_slot = self.recovered > 1 and pick(trial, (False, True))
        if knows_first_slot:
            node.hears("s1", m.Decisions(1, COMMANDS[:1], committed=1))
        ballot = start_phase_1(node)
        votes = tuple(
            m.Accept(m.Ballot(1, "s1"), slot, command, committed=0)
            for slot, command in enumerate(COMMANDS[: self.recovered], 1)
        )
        with node.quietly():
            for server in _other_servers(node)[: self.others_needed]:
                self.deliver(server, m.Promise(ballot, votes, snapshot=None))
        assert node.process.state is m.State.LEADING

    def read(self, client: Address, number: int) -> None:
        """Let a client read x. If it still waits, it repeats its earlier request."""
        for request in self.waiting:
            if request.client == client:
                self.deliver(client, request)
                return
        self.deliver(client, m.Request(client, number, Get("x")))

    def lose_confirmations(self) -> None:
        """Lose all confirmations in flight. The clients that wait then ask again."""
        self.in_flight = [
            (sender, message)
            for sender, message in self.in_flight
            if not isinstance(message, m.Confirmed)
        ]
        for request in list(self.waiting):
            self.deliver(request.client, request)

    def deliver(self, sender: Address, message: object) -> None:
        """Deliver a message to the student's leader, and check its reaction."""
        node = self.node
        read: m.Request | None = None  # the message, if it is a client's read
        if isinstance(message, m.Request) and isinstance(message.operation, Get):
            read = message
            # Only a later round of confirmations can justify the answer. A repeated
            # read keeps the round of its first arrival.
            self.waiting.setdefault(read, self.last_round)
        if isinstance(message, m.Confirmed):
            self.confirmed[sender] = max(self.confirmed.get(sender, 0), message.round)
        turn = node.hears(sender, message)
        if read:
            node.must(
                not turn.written,
                tr("A read needs neither a slot nor a disk write."),
                due.writes_no(),
            )
        for output in turn.left:  # all that has left the leader in this step
            self._react_to(output.to, output.message)
        # If the read has made the leader begin a round of confirmations, its answer is
        # due after that round. A leader without followers needs no round.
        if read and (turn.sent(m.Confirm) or self.others_needed == 0):
            last_proposed = node.process.next_slot - 1
            self.deadlines[read] = _Deadline(self.last_round, last_proposed)
        self._check_nothing_is_overdue()

    def _react_to(self, receiver: Address, sent: object) -> None:
        """Play the node that gets a message from the leader."""
        if isinstance(sent, m.Confirm):
            self.last_round = max(self.last_round, sent.round)
            self.in_flight.append((receiver, m.Confirmed(sent.ballot, sent.round)))
        elif isinstance(sent, m.Accept | m.Accepted):
            # The leader's own vote is a message to itself, and is in flight, too.
            self.in_flight.append((receiver, m.Accepted(sent.ballot, sent.slot)))
        elif isinstance(sent, m.Reply) and sent.client != WRITER:  # it answers a read
            self._check_answer(receiver, sent)

    def _is_confirmed(self, round: int) -> bool:
        """Whether a majority has confirmed this round or a later one."""
        confirmations = sum(latest >= round for latest in self.confirmed.values())
        return confirmations >= self.others_needed

    def _check_nothing_is_overdue(self) -> None:
        """Fail if the leader could safely have answered a read that still waits."""
        for request in self.waiting:
            deadline = self.deadlines.get(request)
            if deadline is None or not self._is_confirmed(deadline.round):
                continue
            if self.node.process.applied >= deadline.slot:
                why = tr(
                    "A majority has confirmed the round of its read, and all earlier "
                    "slots have been applied, so the read must be answered now."
                )
                self.node.must(False, why, due.sends(m.Reply, [request.client]))

    def _check_answer(self, client: Address, reply: m.Reply) -> None:
        """Fail if the leader answers a read too early, wrongly, or twice."""
        node = self.node
        request = m.Request(client, reply.number, Get("x"))
        why = tr("Only a waiting client gets an answer, and only once.")
        is_awaited = request in self.waiting and reply.client == client
        must = tr("answers each read once, to the client that sent it")
        mistake = tr("Your leader sent an answer that no client was waiting for.")
        demands = (due.does(must), due.blames("sends", m.Reply))
        node.must(is_awaited, why, *demands, plainly=mistake)

        round_before_read = self.waiting.pop(request)
        why = tr(
            "No majority has confirmed a round that began after this read arrived. "
            "Another server may be the leader by now."
        )
        node.must(
            self._is_confirmed(round_before_read + 1),
            why,
            due.does(tr("makes {client}'s read wait", client=client)),
            due.blames("sends", due.like(m.Reply, client=client)),
            plainly=tr(
                "Your leader answered a read before it knew that it was still "
                "the leader."
            ),
        )

        why = tr(
            "Earlier leaders may have acknowledged writes up to slot {slot}, so this "
            "value may be stale.",
            slot=self.recovered,
        )
        # `recovered` is the last slot that an earlier leader has filled.
        node.must(
            reply.slot >= self.recovered,
            why,
            due.does(tr("makes {client}'s read wait", client=client)),
            due.blames("sends", due.like(m.Reply, client=client)),
            plainly=tr("Your leader answered a read before it had caught up."),
        )
        why = tr("The answer must be the value that is in the store now.")
        value = node.process.store.get("x")
        answer = due.sends(due.like(m.Reply, result=value), [client])
        node.must(reply.result == value, why, answer)
