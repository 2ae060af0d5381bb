"""The sentences that describe the steps of two-phase commit.

Three-phase commit shares those about votes and decisions. The two protocols have no
`State` in common, so states are compared by their names.
"""

from collections.abc import Iterator
from types import ModuleType

from consensus_lab.kernel import Address, Process, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import (
    DETAIL,
    RESULT,
    Arrival,
    Fact,
    Wording,
    fact,
    new_decisions,
)
from consensus_lab.protocols.paxos.teaching.words.captions import refusal
from consensus_lab.protocols.two_phase_commit import messages as m
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.invariants import keeps_its_lock
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Begin,
    Commit,
)
from consensus_lab.protocols.two_phase_commit.teaching.coordinators import (
    AnyCoordinator,
    has_begun_ballot,
    word_for,
    yes_voters,
)
from consensus_lab.protocols.two_phase_commit.variants import PaxosCommitCoordinator

_DECIDED = ("COMMIT", "ABORT")
_DECIDED_OR_DONE = (*_DECIDED, "DONE")  # a coordinator is DONE after its decision


# -- sentences about steps, in two-phase and three-phase commit ------------------------
# `step.old` and `step.new` are the receiver's process before and after the step, and
# `step.before` is the whole state at the beginning of the step's round, which is the
# group of steps that one picture shows. In a sentence, {who} is the receiver and
# {senders} the sender. {who:votes|vote} picks the verb for one node or for several.


def of_votes_and_decisions(step: Arrival, messages: ModuleType) -> Iterator[Fact]:
    """Describe the messages and timers that both commit protocols have.

    Each protocol has its own classes for most of them. They have the same names, and
    `messages` is the protocol's module with those classes.
    """
    match step.message:
        case Begin(tx):
            yield from _describe_begin(step, tx)
        case messages.Yes():
            yield from _describe_yes(step)
        case messages.No():
            yield step.fact("{senders} {senders:votes|vote} no.")
        case Commit() | Abort():
            yield from _describe_decision(step)
        case messages.Ack():
            yield step.fact(
                "{senders} {senders:acknowledges|acknowledge} the decision."
            )
        case messages.DecisionRequest():
            yield from _describe_decision_request(step)
        case _:
            yield from _describe_timeout(step, messages)


def _describe_begin(step: Arrival, tx: str) -> Iterator[Fact]:
    """Describe a client's request to commit a transaction."""
    yield step.fact("A client asks {who} to commit the transaction {tx}.", tx=tx)
    if not step.effects:
        yield step.fact(
            "{who} {who:runs|run} only one transaction here, and {who:ignores|ignore} "
            "the request."
        )


def _describe_yes(step: Arrival) -> Iterator[Fact]:
    """Describe a yes vote, which may reach a coordinator that has already aborted."""
    # Read the coordinator's memory, because its abort need not be on disk yet.
    coordinator: object = step.before.processes.get(step.to)
    is_too_late = (
        isinstance(coordinator, AnyCoordinator)  # It is None while it is down.
        and isinstance(coordinator.verdict, Abort)
        and step.sender not in yes_voters(coordinator)
    )
    if is_too_late:
        yield step.fact(
            "The yes {senders:vote|votes} from {senders} {senders:reaches|reach} "
            "{who} too late."
        )
    else:
        yield step.fact("{senders} {senders:votes|vote} yes.")
    yield from _describe_ignorance(step)
    yield from too_late(step)


def _describe_decision(step: Arrival) -> Iterator[Fact]:
    """Describe the arrival of a Commit or an Abort."""
    acts_on_decision = _state_before_round(step) != step.new.state.name
    if acts_on_decision:
        # `of_results` adds a sentence that says whether it commits or aborts.
        yield step.fact("{who} {who:receives|receive} the decision from {senders}.")
        return
    yield step.fact(
        "{senders} {senders:tells|tell} {who} the decision: {verdict}.",
        verdict=word_for(step.message),
    )
    yield from too_late(step)


def _describe_decision_request(step: Arrival) -> Iterator[Fact]:
    """Describe a question about the decision, and why it may get no proper answer."""
    yield step.fact("{senders} {senders:asks|ask} {who} for the decision.")
    yield from _describe_ignorance(step)

    # A coordinator of two-phase commit that has no record of the transaction answers
    # with a default. `presumes` is the class of that answer: Abort or Commit.
    receiver = step.old
    can_presume = isinstance(receiver, Coordinator) and receiver.verdict is None
    if can_presume and receiver.state.name in ("INIT", "DONE"):
        for answer in step.sends(receiver.presumes):
            verdict = word_for(answer.message)
            yield step.fact("{who} {who:does|do} not remember this transaction.")
            yield step.fact(
                '{who} {who:presumes|presume} "{verdict}".', verdict=verdict
            )

    if not step.effects and step.new.state.name not in _DECIDED_OR_DONE:
        yield step.fact("{who} {who:has|have} no decision to report.", DETAIL)


def _describe_timeout(step: Arrival, messages: ModuleType) -> Iterator[Fact]:
    """Describe the step, if it is one of the timers that both protocols have.

    `messages` is the module with the classes of two-phase or of three-phase commit.
    """
    match step.message:
        case messages.VotesOverdue() if _is_stale_timer(step):
            yield step.fact("An old timer of {who} runs out, which changes nothing.")
        case messages.VotesOverdue() if _waits_for_majority(step.old):
            yield step.fact("{who} {who:times|time} out waiting for a majority.")
        case messages.VotesOverdue():
            yield step.fact("{who} {who:times|time} out waiting for a vote.")
        case messages.AcksOverdue() if step.effects:
            yield step.fact(
                "{who} is missing an acknowledgment, and sends the decision again."
            )
        case messages.RequestOverdue():
            yield step.fact("{who} {who:times|time} out waiting to be asked.")
        case messages.DecisionOverdue():
            yield from _describe_wait_for_decision(step, messages)


def _is_stale_timer(step: Arrival) -> bool:
    """Return whether the wait for votes was over before its timer ran out."""
    return step.old.state.name != "WAIT" and not step.effects


def _waits_for_majority(coordinator: AnyCoordinator) -> bool:
    """Return whether a coordinator waits for other coordinators, and not for a vote.

    That happens only in Paxos Commit.
    """
    if has_begun_ballot(coordinator):
        return True
    return yes_voters(coordinator) == coordinator.participants


def _describe_wait_for_decision(step: Arrival, messages: ModuleType) -> Iterator[Fact]:
    """Describe a node in doubt whose timer fires. It decides alone, or it asks."""
    decides_alone = step.effects and step.new.state.name in _DECIDED
    if decides_alone:
        yield step.fact("{who} {who:times|time} out waiting for the decision.")
    elif step.sends(messages.DecisionRequest):
        # The round in which the question arrives says who asks whom.
        yield step.fact("{who} {who:times|time} out, but cannot decide alone.")


def asked_to_vote(step: Arrival, no: type) -> Iterator[Fact]:
    """Describe a participant that is asked to vote. `no` is the class of a no vote."""
    yield step.fact("{senders} {senders:asks|ask} {who} to vote.")
    state = step.old.state.name
    if state == "INIT" and step.sends(no):
        yield step.fact("{who} cannot commit.")
    elif state == "ABORT" and step.old.willing and step.sends(no):
        yield step.fact("The abort at {who} came first, and counts as no.")
    else:
        yield from too_late(step)


def too_late(step: Arrival) -> Iterator[Fact]:
    """If the receiver had decided before this round, say so.

    That explains why the message changes nothing.
    """
    if not _has_announced(step.before, step.to):
        return  # it may have a decision in memory, but a crash could still undo that
    state = _state_before_round(step)
    if state == "COMMIT":
        yield step.fact("{who} {who:has|have} already decided to commit.")
    elif state == "ABORT":
        yield step.fact("{who} {who:has|have} already decided to abort.")


def _has_announced(view: View, node: Address) -> bool:
    """Return whether a node has announced its decision with ``ctx.decide``.

    An announcement waits until the node's forced records are on disk.
    """
    return node in dict(view.decisions)


def _state_before_round(step: Arrival) -> str:
    """Return the name of the receiver's state at the beginning of the step's round.

    The messages of one round count as simultaneous, so none of them comes too late
    because of another.
    """
    receiver = step.before.processes.get(step.to, step.old)  # `old` if it was down
    return str(receiver.state.name)


def overtaken(step: Arrival, *message_classes: type) -> Iterator[Fact]:
    """Explain a message whose sender has decided since it sent the message.

    Only an undecided node sends messages of these classes. For example, p1 asks for the
    decision, and commits while its question is in flight. The board then shows a
    question from a node that knows the answer, which would look like a contradiction.
    """
    sender = step.before.processes.get(step.sender)
    if sender is None or not isinstance(step.message, message_classes):
        return
    has_decided = sender.state.name in _DECIDED_OR_DONE
    if has_decided and _has_announced(step.before, step.sender):
        name = type(step.message).__name__
        yield step.fact(
            "The {kind} message was sent before {senders} decided.", kind=name
        )


def _describe_ignorance(step: Arrival) -> Iterator[Fact]:
    """If the receiver is in INIT, say that it has not voted, or does not remember."""
    if step.old.state.name != "INIT":  # `step.old` is the receiver before the step
        return
    # A backup in Paxos Commit is in INIT without having forgotten anything.
    is_paxos_acceptor = isinstance(step.old, PaxosCommitCoordinator)
    if step.old.role == "participant":
        yield step.fact("{who} {who:has|have} not voted yet.")
    elif not is_paxos_acceptor:
        yield step.fact("{who} {who:does|do} not remember this transaction.")


# -- sentences about results and records, in both protocols ----------------------------


def of_results(before: View, after: View) -> Iterator[Fact]:
    """Say which nodes have decided during a round, and which fail to release a lock."""
    for node, verdict in new_decisions(before, after):
        contradiction = _describe_contradiction(after, node, verdict)
        if contradiction:
            yield contradiction
        else:
            yield from _describe_new_decision(before, node, verdict)
    for node in after.processes:
        if keeps_its_lock(after, node) and not keeps_its_lock(before, node):
            yield fact("{who} {who:does|do} not release the lock.", RESULT, who=node)


def _describe_contradiction(view: View, node: Address, verdict: object) -> Fact | None:
    """Describe a decision that contradicts the node's earlier decision or its state."""
    verdict_words = [
        word_for(value) for decider, value in view.decisions if decider == node
    ]
    latest = verdict_words[-1]
    earlier_words = [word for word in verdict_words if word != latest]
    if earlier_words:
        return fact(
            '{who} now {who:decides|decide} "{new}", after "{old}".',
            RESULT,
            who=node,
            new=latest,
            old=earlier_words[-1],
        )

    process = view.processes.get(node)
    if process is None:
        return None  # it has crashed since, so it has no state to compare
    state = getattr(process.state, "name", "")  # a user's process may have no state
    if type(verdict) is Commit and state == "ABORT":
        return fact(
            '{who} {who:reports|report} "commit", but {who:has|have} aborted.',
            RESULT,
            who=node,
        )
    if type(verdict) is Abort and state == "COMMIT":
        return fact(
            '{who} {who:reports|report} "abort", but {who:has|have} committed.',
            RESULT,
            who=node,
        )
    return None


def _describe_new_decision(
    before: View, node: Address, verdict: object
) -> Iterator[Fact]:
    """Describe an ordinary decision that a node has announced during a round."""
    process = before.processes.get(node)
    has_restarted = process is None
    if has_restarted and verdict in before.journal(node):
        # After a restart, the node repeats the decision that it finds on its disk. The
        # word "there" refers to that disk.
        record = of_record(verdict)
        yield fact(
            "{who} {who:finds|find} {record} there.", RESULT, who=node, record=record
        )
    elif isinstance(verdict, Commit):
        yield fact("{who} {who:commits|commit}.", RESULT, who=node)
    elif not _would_presume_abort(process):
        # This skips a presumed abort, which `_describe_decision_request` describes.
        yield fact("{who} {who:aborts|abort}.", RESULT, who=node)


def _would_presume_abort(process: Process | None) -> bool:
    """Return whether this is a coordinator in INIT that presumes an abort if asked."""
    if not isinstance(process, Coordinator):
        return False
    return process.presumes is Abort and process.state.name == "INIT"


def of_record(record: object) -> str | None:
    """Return the words for a record on disk, or None if the board has none."""
    # The keys are the names of classes, because each protocol has its own classes.
    words = {
        "Commit": tr('the decision "commit"'),
        "Abort": tr('the decision "abort"'),
        "Prepared": tr("the undo and redo record"),
        "Promised": tr("the yes vote"),
        "PreCommit": "PreCommit",
        "PreAbort": "PreAbort",
        "Withdraw": tr("the withdrawal"),
        "End": tr("the note that the transaction has ended"),
        "Collecting": tr("the note that the voting has begun"),
        "Accept": tr("the votes"),
        "Prepare": tr("a promise"),
    }
    return words.get(type(record).__name__)


# -- sentences of two-phase commit alone -----------------------------------------------


def _describe_step(step: Arrival) -> Iterator[Fact]:
    """Say what happens when a message or a timer reaches a node of two-phase commit."""
    # These helpers also serve three-phase commit, so they are told which classes of
    # messages this protocol has. `m` is the module with those classes.
    yield from of_votes_and_decisions(step, m)
    if isinstance(step.message, m.VoteRequest):
        yield from asked_to_vote(step, m.No)
    yield from _describe_paxos_commit(step)
    # Say so if one of these messages arrives after its sender has decided.
    yield from overtaken(step, m.VoteRequest, m.Yes, m.DecisionRequest, m.Prepare)


def _describe_paxos_commit(step: Arrival) -> Iterator[Fact]:
    """Describe the messages that the coordinators of Paxos Commit send each other."""
    match step.message:
        case m.Prepare():
            yield step.fact("{senders} {senders:asks|ask} {who} for the votes.")
        case m.Promise():
            yield step.fact(
                "{senders} {senders:reports|report} the known votes to {who}."
            )
            yield from _describe_missing_votes(step)
        case m.Accept():
            yield step.fact(
                "{senders} {senders:asks|ask} {who} to accept the reported votes."
            )
        case m.Accepted():
            yield step.fact(
                "{senders} {senders:tells|tell} {who} that the votes are on disk."
            )
    if step.sends(m.Prepare):
        yield step.fact("{who} {who:begins|begin} a new ballot.")
    if isinstance(step.message, m.Prepare | m.Accept):
        yield from refusal(step)  # says why the ballot is refused, if it is


def _describe_missing_votes(step: Arrival) -> Iterator[Fact]:
    """If a leader proposes votes in this step, name each participant without a yes."""
    for proposal in step.sends(m.Accept):
        yes_voters = proposal.message.value
        for node in sorted(step.new.participants - yes_voters):
            yield step.fact(
                "The first majority's latest votes lack a yes from {what}.", what=node
            )


WORDING = Wording(_describe_step, of_results, of_record)
