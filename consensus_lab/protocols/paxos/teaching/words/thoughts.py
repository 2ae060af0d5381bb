"""What a node of Paxos thinks when it rejects, ignores or retries something."""

from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival, Names
from consensus_lab.protocols.paxos import messages as m


def reaction(step: Arrival) -> str | None:
    """The receiver's reason for what it did. None if the picture needs none."""
    match step.message:
        case m.Accept(ballot, value) if step.refusal and ballot == step.old.promised:
            text = "I promised this very ballot, but my rule still rejects {value}."
            return tr(text, value=brief(value))
        case m.Prepare() | m.Accept() if step.refusal:
            return reason_to_reject(step.message.ballot, step.old.promised)
        case m.Accept() if step.old.accepted and step.new.accepted == step.message:
            return _on_lower_vote(step.message, step.old.accepted)
        case m.Accept(ballot, value) if step.new.accepted == step.message:
            if ballot < step.old.promised:  # Only a wrong rule accepts it.
                return tr(
                    "I promised {promised}, but I vote for {value} in {ballot}.",
                    promised=brief(step.old.promised),
                    value=brief(value),
                    ballot=brief(ballot),
                )
        case m.Promise() if step.new == step.old:
            return _on_late_promise(step)
        case m.Overdue() if step.sends(m.Prepare):
            text = "I have waited too long for a result, so I begin ballot {ballot}."
            return tr(text, ballot=brief(step.new.ballot))
        case m.Propose(value) if step.old.leads and step.new.value != value:
            return tr(
                "I am asked for {other}, but I was asked for {value} first.",
                other=brief(value),
                value=brief(step.new.value),
            )
    return None


def reason_to_reject(ballot: m.Ballot, promised: m.Ballot) -> str | None:
    if ballot < promised:
        text = "I reject {ballot}, because I promised the higher ballot {promised}."
        return tr(text, ballot=brief(ballot), promised=brief(promised))
    if ballot == promised:
        text = "I have already promised ballot {ballot}, and I reject this request."
        return tr(text, ballot=brief(ballot))
    return None


def _on_lower_vote(vote: m.Accept, earlier: m.Accept) -> str | None:
    """Only a wrong rule votes in a lower ballot than before."""
    if vote.ballot >= earlier.ballot:
        return None
    return tr(
        "I vote for {value} in {ballot}, although I voted for {other} in {higher}.",
        value=brief(vote.value),
        ballot=brief(vote.ballot),
        other=brief(earlier.value),
        higher=brief(earlier.ballot),
    )


def _on_late_promise(step: Arrival) -> str | None:
    proposer = step.old
    if step.message.ballot < proposer.ballot:
        return tr(
            "{who}'s promise is for {ballot}, but I am in {own}, so I ignore it.",
            who=step.sender,
            ballot=brief(step.message.ballot),
            own=brief(proposer.ballot),
        )
    if step.message.ballot != proposer.ballot or step.sender in proposer.promises:
        return None  # It is for a forgotten ballot, or it is a duplicate.
    if proposer.promise_quorum.reached(proposer.promises):
        text = "{who}'s promise comes late. I have enough, from {others}."
        return tr(text, who=step.sender, others=Names(sorted(proposer.promises)))
    return None
