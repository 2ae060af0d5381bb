"""How votes and pre-votes are worded in pictures, captions and the grader's reports."""

from collections.abc import Iterator

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import DETAIL, RESULT, Arrival, Fact
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip
from consensus_lab.protocols.raft import messages as m
from consensus_lab.protocols.raft.server import Server
from consensus_lab.protocols.raft.teaching.words.entries import tone_of_term

# -- labels, tokens and speech ---------------------------------------------------------


def yes_or_no(is_yes: bool) -> Chip:
    return Chip(tr("yes"), "green") if is_yes else Chip(tr("no"), "red")


def _vote_request_speech(request: m.RequestVote) -> str:
    if not request.last_log_index:
        return tr("Will you vote for me?")
    return tr(
        "Will you vote for me? My last entry: index {index}, term {term}.",
        index=request.last_log_index,
        term=request.last_log_term,
    )


def _vote_token(reply: m.RequestVoteReply) -> Chip:
    label = tr("term {term}", term=reply.term)
    return yes_or_no(reply.vote_granted)._replace(label=label, label_topic="vote-terms")


def _vote_speech(reply: m.RequestVoteReply) -> str:
    if reply.vote_granted:
        return tr("You have my vote. It is for term {term}.", term=reply.term)
    return tr("You don't get my vote.")


def _pre_vote_speech(reply: m.PreVoteReply) -> str:
    if reply.vote_granted:
        return tr("I would vote for you.")
    return tr("I would not vote for you.")


# The labels of the requests say "term", because a bare number would look like an index.
shown(
    m.RequestVote,
    on_arrow=lambda request: f"RequestVote term {request.term}",
    token=lambda request: Chip(tr("vote?"), tone_of_term(request.term)),
    speech=_vote_request_speech,
)
shown(
    m.RequestVoteReply,
    name_on_arrow=lambda reply: tr("vote") if reply.vote_granted else tr("no"),
    token=_vote_token,
    speech=_vote_speech,
)
shown(
    m.PreVote,
    on_arrow=lambda request: f"PreVote term {request.next_term}",
    token=lambda request: Chip(tr("pre-vote?"), tone_of_term(request.next_term)),
    speech=lambda _: tr("If I ran for election, would you vote for me?"),
)
shown(
    m.PreVoteReply,
    name_on_arrow=lambda reply: tr("pre-vote") if reply.vote_granted else tr("no"),
    token=lambda reply: yes_or_no(reply.vote_granted),
    speech=_pre_vote_speech,
)

shown(m.Elected, on_lane=lambda won: tr("wins term {term}", term=won.term))

# -- how a voter compares logs ---------------------------------------------------------


def thought_of_outdated_log(
    candidate: str, request: m.RequestVote | m.PreVote, voter: Server
) -> str | None:
    """How a rejected log is behind. Under a wrong rule, it may not be behind at all."""
    term, own_term = request.last_log_term, voter.last_log_term
    if 0 < term < own_term:
        text = "{sender}'s log ends in term {term} and mine in term {own}, so I say no."
        return tr(text, sender=candidate, term=term, own=own_term)
    if request.last_log_index < voter.last_log_index:
        if term == own_term:
            text = "{sender}'s log ends in the same term but is shorter, so I say no."
            return tr(text, sender=candidate)
        return tr("{sender}'s log is shorter than mine, so I say no.", sender=candidate)
    return None


def describe_last_entry(voter: Server) -> str:
    """For the grader: the entry with which a voter compares a candidate's last one."""
    return tr(
        "{node}'s own last entry is number {index}, from term {term}",
        node=voter.me,
        index=voter.last_log_index,
        term=voter.last_log_term,
    )


# -- captions, whose templates are explained in `captions` -----------------------------


def voter_facts(step: Arrival) -> Iterator[Fact]:
    """How a server answers a request for its vote or its pre-vote."""
    replies = step.sends(m.RequestVoteReply, m.PreVoteReply)
    is_granted = any(sent.message.vote_granted for sent in replies)
    match step.message:
        case m.RequestVote() | m.PreVote() if step.refusal:
            yield _rejection_fact(step)
        case m.RequestVote(term) if is_granted:
            text = "{who} {who:votes|vote} for {senders} in term {term}."
            yield step.fact(text, term=term)
        case m.PreVote(term) if is_granted:
            yield step.fact("{who} would vote for {senders} in term {term}.", term=term)


def _rejection_fact(step: Arrival) -> Fact:
    """Say why a server refuses its vote or its pre-vote."""
    rival = step.new.voted_for
    # If the vote went to a rival, this rejection is only a detail. It is left out
    # before the sentence about that vote, if space runs out.
    if step.refusal == f"has already voted for {step.to}":
        text = (
            "{who} {who:has|have} voted for {who:itself|themselves}, "
            "and {who:rejects|reject} {senders}."
        )
        return step.fact(text, DETAIL)
    if step.refusal == f"has already voted for {rival}":
        text = (
            "{who} {who:has|have} already voted for {rival}, "
            "and {who:rejects|reject} {senders}."
        )
        return step.fact(text, DETAIL, rival=rival)
    if step.refusal == "has a log that is more up to date":
        text = (
            "{who} {who:rejects|reject} {senders}, "
            "whose {senders:log is|logs are} less up to date."
        )
        return step.fact(text)
    if step.refusal == "has just heard from a leader":
        text = (
            "{who} {who:has|have} just heard from a leader, "
            "and {who:rejects|reject} {senders}."
        )
        return step.fact(text)
    if step.refusal == f"is already in term {step.new.current_term}":
        text = (
            "{who} {who:is|are} already in term {term}, "
            "and {who:rejects|reject} {senders}."
        )
        return step.fact(text, term=step.new.current_term)
    text = "{server} {why}, and rejects the message."
    return step.fact(text, server=step.to, why=step.refusal)


def candidate_facts(step: Arrival) -> Iterator[Fact]:
    """What a candidate or a pre-candidate does with a voter's reply."""
    match step.message:
        case (
            m.RequestVoteReply(vote_granted=False) | m.PreVoteReply(vote_granted=False)
        ):
            yield step.fact("{who} {who:receives|receive} a rejection from {senders}.")
        case m.RequestVoteReply() | m.PreVoteReply() if step.new == step.old:
            yield step.fact(
                "{who} {who:has|have} no further use for the {senders:vote|votes} "
                "from {senders}.",
                DETAIL,
            )
        case m.RequestVoteReply(term):
            yield step.fact(
                "{who} {who:counts|count} the {senders:vote|votes} from {senders}."
            )
            # `captions` reports a new leader, but only if it still leads when the
            # round ends. A later reply of the same round may depose it.
            at_end_of_round = step.after.processes.get(step.to)
            still_leads = at_end_of_round is not None and at_end_of_round.leads
            if step.new.leads and not still_leads:
                yield step.fact("{who} {who:wins|win} term {term}.", RESULT, term=term)
                if step.new.last_log_term == term:
                    text = "{who} {who:appends|append} an empty entry."
                    yield step.fact(text, RESULT)
        case m.PreVoteReply():
            yield step.fact(
                "{who} {who:counts|count} the {senders:pre-vote|pre-votes} from "
                "{senders}."
            )
            if step.new.current_term > step.old.current_term:
                text = "{who} {who:starts|start} an election for term {term}."
                yield step.fact(text, RESULT, term=step.new.current_term)
