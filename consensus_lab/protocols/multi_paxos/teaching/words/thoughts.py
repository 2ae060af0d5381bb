"""What a node of Multi-Paxos thinks when a message alone does not explain its step."""

from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival
from consensus_lab.protocols.multi_paxos import messages as m
from consensus_lab.protocols.multi_paxos.key_value import Get
from consensus_lab.protocols.multi_paxos.teaching.words.captions import result_of
from consensus_lab.protocols.paxos.messages import Nack
from consensus_lab.protocols.paxos.teaching.words.thoughts import reason_to_reject


def reaction(step: Arrival) -> str | None:
    """The receiver's thought about a step. None if the picture needs none."""
    match step.message:
        case m.Prepare(ballot) | m.Accept(ballot) if (
            step.refusal and ballot < step.old.promised
        ):
            return reason_to_reject(ballot, step.old.promised)
        case m.Promise(ballot) if step.old.leads and ballot == step.old.ballot:
            text = "{who}'s promise comes late. I already have enough."
            return tr(text, who=step.sender)
        case m.LeaderSilent() if step.sends(m.Prepare):
            return tr("I hear from no current leader, so I try to lead.")
        case m.Unanswered() if step.sends(m.Request):
            return tr("I got no reply, so I send the same request again.")
        case m.Request():
            return _on_request(step)
        case m.Reply() if step.old.request and step.new.request is None:
            return _on_reply(step)
        case m.Commit() | m.Confirm() | Nack() if _is_deposed(step):
            return tr(
                "{who} tells me of ballot {ballot}. Mine is {own}, so I stop leading.",
                who=step.sender,
                ballot=brief(step.new.seen),
                own=brief(step.old.ballot),
            )
        case m.Commit():
            return _on_commit(step)
    return None


def _is_deposed(step: Arrival) -> bool:
    return bool(
        step.old.leads and not step.new.leads and step.new.seen > step.old.ballot
    )


def _on_commit(step: Arrival) -> str | None:
    """Give the reasoning of a broken server that applies a vote of an older ballot."""
    slot = step.old.applied + 1
    vote = step.old.votes.get(slot)
    if vote is None or vote.ballot >= step.message.ballot:
        return None
    if step.new.applied < slot or step.new.decisions.get(slot) != vote.command:
        return None
    text = "Slot {slot} is chosen, so I apply my old vote, {command}."
    return tr(text, slot=slot, command=m.in_short(vote.command))


def _on_request(step: Arrival) -> str | None:
    request = step.message
    names = {"who": step.sender, "request": m.in_short(request)}
    if step.sends(m.Redirect):
        return tr("{who} asks for {request}, but I am not the leader.", **names)
    if step.sends(m.Reply) and step.old.is_done(request):
        text = "{who} asks for {request} again. It is done, so I only repeat the reply."
        return tr(text, **names)
    proposed = [proposal.command for proposal in step.old.proposals.values()]
    if step.sends(m.Accept) and request in proposed:
        return tr(
            "{who} asks for {request} again, and I give it another slot.", **names
        )
    return None


def _on_reply(step: Arrival) -> str:
    """A reply names only the number of its request. The client knows what it asked."""
    request = step.old.request
    if isinstance(request.operation, Get):
        return tr(
            "I asked for {key}, and {who} answers: {result}.",
            key=request.operation.key,
            who=step.sender,
            result=result_of(request, step.message),
        )
    text = "{who} confirms that my request {request} ran in slot {slot}."
    return tr(
        text, who=step.sender, request=m.in_short(request), slot=step.message.slot
    )
