"""The sentences that narrate the rounds of a vote.

In a step, one node receives one message: `step.old` is its process before, and
`step.new` afterwards. In a sentence, {who} is that node and {senders} the sender.
Equal facts about several nodes become one sentence, so a verb has a singular and a
plural form, as in {who:votes|vote}. See `presentation.facts`.
"""

from collections.abc import Iterator

from consensus_lab.kernel import View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import RESULT, Arrival, Fact, Wording
from consensus_lab.protocols.paxos.teaching.words.captions import newly_chosen
from consensus_lab.protocols.voting.invariants import chosen
from consensus_lab.protocols.voting.messages import (
    Accept,
    Accepted,
    Ask,
    Overdue,
    Propose,
    Refused,
    Report,
)


def _describe_step(step: Arrival) -> Iterator[Fact]:
    """Say what happens when a message or a timer reaches a proposer or an acceptor.

    In a sentence, {who} is the receiver and {senders} the sender. Equal sentences about
    several nodes are merged, so a verb has two forms, as in {who:accepts|accept}.
    """
    match step.message:
        case Propose(value):
            yield step.fact("A client asks {who} for {value}.", value=value)
        case Accept(value=value) if step.message in step.new.votes:
            yield step.fact("{who} {who:accepts|accept} {value}.", value=value)
        case Accept(value=value):
            yield step.fact("{who} {who:rejects|reject} {value}.", value=value)
        case Accepted(proposal):
            yield from _describe_vote(step, proposal)
        case Refused():
            yield step.fact("{who} {who:receives|receive} a rejection from {senders}.")
        case Ask():
            yield step.fact("{senders} {senders:asks|ask} {who} for a report.")
        case Report(vote=vote):
            yield _describe_report(step, vote)
        case Overdue():
            yield step.fact(
                "{who} {who:is|are} missing a reply, and {who:asks|ask} again."
            )


def _describe_vote(step: Arrival, proposal: Accept) -> Iterator[Fact]:
    """Say what a proposer does when it hears that an acceptor has accepted.

    `step.old` and `step.new` are the proposer before and after it hears that.
    {who:counts|count} picks the verb for one node or for several.
    """
    if proposal != step.old.proposal:
        yield step.fact("{who} {who:ignores|ignore} a late answer from {senders}.")
    elif step.sender in step.old.voters:
        yield step.fact("{who} {who:does|do} not count a vote twice.")
    else:
        value = proposal.value
        yield step.fact(
            "{who} {who:counts|count} the {senders:vote|votes} from {senders} for "
            "{value}.",
            value=value,
        )
        if step.new.has_won and not step.old.has_won:
            yield step.fact(
                "{who} {who:learns|learn} that {value} is chosen.", RESULT, value=value
            )


def _describe_report(step: Arrival, vote: Accept | None) -> Fact:
    """Say which vote an acceptor reports to a proposer that has asked."""
    if not isinstance(vote, Accept):
        return step.fact("{senders} {senders:reports|report} no vote to {who}.")
    return step.fact(
        "{senders} {senders:reports|report} a vote for {value} to {who}.",
        value=vote.value,
    )


def _describe_results(before: View, after: View) -> Iterator[Fact]:
    """Say which values have been chosen during a round."""
    return newly_chosen(chosen(before), chosen(after))


def _describe_record(vote: Accept) -> str:
    return tr("the vote for {value}", value=vote.value)


WORDING = Wording(_describe_step, _describe_results, _describe_record)
