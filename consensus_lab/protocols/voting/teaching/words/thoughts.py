"""What an acceptor thinks when it rejects a proposal."""

from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival
from consensus_lab.protocols.voting.acceptors import AcceptsHigher
from consensus_lab.protocols.voting.messages import Accept


def reaction(step: Arrival) -> str | None:
    """The receiver's reason for what it did. None if the picture needs none."""
    proposal = step.message
    if not isinstance(proposal, Accept) or not step.refusal or not step.old.votes:
        return None
    vote = step.old.votes[-1]
    if isinstance(step.old, AcceptsHigher) and vote.ballot > proposal.ballot:
        return tr(
            "I voted in the higher ballot {own}, so I reject {value} in {ballot}.",
            own=brief(vote.ballot),
            value=proposal.value,
            ballot=brief(proposal.ballot),
        )
    text = "I have already voted for {value}, so I reject {other}."
    return tr(text, value=vote.value, other=proposal.value)
