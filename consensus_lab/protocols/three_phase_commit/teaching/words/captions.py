"""The sentences that describe the steps of three-phase commit."""

from collections.abc import Iterator

from consensus_lab.presentation.facts import DETAIL, RESULT, Arrival, Fact, fact
from consensus_lab.protocols.three_phase_commit import messages as m
from consensus_lab.protocols.three_phase_commit.teaching.words.messages import (
    state_in_words,
)
from consensus_lab.protocols.two_phase_commit.teaching.words import (
    captions as two_phase,
)

FIXED_FACTS = {
    m.PreAck: fact("{senders} {senders:acknowledges|acknowledge} PreCommit."),
    m.PreAbortAck: fact("{senders} {senders:acknowledges|acknowledge} PreAbort."),
    m.PreAcksOverdue: fact("{who} {who:times|time} out waiting for an acknowledgment."),
    m.PreCommitOverdue: fact("{who} {who:times|time} out waiting for PreCommit."),
    m.CommitOverdue: fact("{who} {who:times|time} out waiting for the decision."),
    m.Election: fact(
        "{senders} {senders:asks|ask} {who} to take the coordinator's place."
    ),
    m.Standing: fact("{senders} {senders:tells|tell} {who} to step back."),
    m.ElectionOverdue: fact(
        "{who} {who:has|have} no reply from a participant with a lower address."
    ),
    m.StateRequest: fact("{senders} {senders:asks|ask} {who} for a report."),
    m.ReportsOverdue: fact(
        "{who} {who:continues|continue} without the nodes that have not reported."
    ),
}
"""The messages and timers whose sentence is the same in every state, by class.

{who} is the receiver and {senders} the sender. Equal sentences about several nodes are
merged, so a verb has two forms, as in {who:has|have}.
"""

_SENT_ONLY_WHILE_UNDECIDED = (
    m.CanCommit,
    m.Yes,
    m.PreCommit,
    m.PreAbort,
    m.PreAbortAck,
    m.DecisionRequest,
    m.Election,
    m.StateRequest,
    m.StateReport,
    m.Standing,
)


def _describe_step(step: Arrival) -> Iterator[Fact]:
    """Say what has reached a node, how the node reacts, and what may seem odd.

    `step.old` and `step.new` are the node's process before and after the step.
    """
    yield from two_phase.of_votes_and_decisions(step, m)
    yield from _describe_message(step)

    if step.new.leads and not step.old.leads:
        yield step.fact("{who} {who:becomes the backup|become backups}.", RESULT)
    elif step.sends(m.Election):
        yield step.fact("{who} {who:calls|call} an election.")
    if isinstance(step.message, m.PreCommit) and step.sends(m.No):
        # A participant that locks late takes its yes back.
        yield step.fact("{who} cannot commit.")

    # Explain a message whose sender has decided while the message was in flight.
    yield from two_phase.overtaken(step, *_SENT_ONLY_WHILE_UNDECIDED)
    # A node that has committed may still repeat a PreAck. So a PreAck is certain to be
    # older than its sender's decision only if that decision is Abort.
    senders_decision = dict(step.before.decisions).get(step.sender)
    if isinstance(senders_decision, m.Abort):
        yield from two_phase.overtaken(step, m.PreAck)

    # Explain why a recovering node does not react. Being a DETAIL, this sentence is
    # left out first if the caption gets too long.
    is_ignored = not step.effects and not isinstance(step.message, m.DecisionRequest)
    if step.old.state is m.State.RECOVERING and is_ignored:
        yield step.fact(
            "After a crash, {who} {who:waits|wait} only for the decision.", DETAIL
        )


def _describe_message(step: Arrival) -> Iterator[Fact]:
    """Describe the messages and timers that only three-phase commit has."""
    match step.message:
        case m.CanCommit():
            yield from two_phase.asked_to_vote(step, m.No)
        case m.PreCommit():
            yield from _describe_precommit(step)
        case m.PreAbort():
            yield from _describe_preabort(step)
        case m.StateReport(state=state):
            word = state_in_words(state)
            yield step.fact(
                '{senders} {senders:reports|report} "{state}" to {who}.', state=word
            )
        case m.Withdraw() if step.effects:  # the participant has carried it out
            yield step.fact("A client empties the account at {who}.")
        case m.Withdraw():
            yield step.fact("A client asks {who} for money, and gets none.")
        case message if type(message) in FIXED_FACTS:
            yield step.fact(FIXED_FACTS[type(message)].words)


def _describe_precommit(step: Arrival) -> Iterator[Fact]:
    """Describe a PreCommit, which may reach a participant that has already decided."""
    yield step.fact("{senders} {senders:tells|tell} {who} that all have voted yes.")
    yield from two_phase.too_late(step)
    # `too_late` covers a decision that the receiver had announced before this round. An
    # abort that is more recent, or only in its memory, needs a sentence here.
    had_announced = step.to in dict(step.before.decisions)
    if step.old.state is m.State.ABORT and not had_announced:
        yield step.fact("That comes too late for {who}.")
    if step.old.state is m.State.PREABORT and not step.effects:
        yield step.fact(
            "{who} {who:is|are} in preabort, and {who:rejects|reject} PreCommit."
        )


def _describe_preabort(step: Arrival) -> Iterator[Fact]:
    """Describe a PreAbort, which a participant in PRECOMMIT must refuse."""
    yield step.fact("{senders} {senders:asks|ask} {who} to write PreAbort.")
    yield from two_phase.too_late(step)
    if step.old.state is m.State.PRECOMMIT and not step.effects:
        yield step.fact(
            "{who} {who:is|are} in precommit, and {who:rejects|reject} PreAbort."
        )


WORDING = two_phase.WORDING._replace(of_step=_describe_step)
