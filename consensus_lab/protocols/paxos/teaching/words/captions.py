"""The sentences that narrate the rounds of Paxos.

In a step, one node receives one message: `step.old` is its process before, and
`step.new` afterwards. In a sentence, {who} is that node and {senders} the sender.
Equal facts about several nodes become one sentence, so a verb has a singular and a
plural form, as in {who:votes|vote}. See `presentation.facts`.
"""

from collections.abc import Iterator, Sequence
from typing import Protocol, cast

from consensus_lab.kernel import CLIENT, View
from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import (
    DETAIL,
    RESULT,
    USUAL,
    Arrival,
    Fact,
    Names,
    Wording,
    fact,
)
from consensus_lab.protocols.paxos import invariants
from consensus_lab.protocols.paxos import messages as m
from consensus_lab.protocols.paxos.learner import Learner
from consensus_lab.protocols.paxos.messages import (
    BOTTOM,
    Accept,
    Prepare,
    State,
)


def _step_facts(step: Arrival) -> Iterator[Fact]:
    yield from _proposer_facts(step)
    yield from _acceptor_facts(step)
    yield from _learner_facts(step)


def _proposer_facts(step: Arrival) -> Iterator[Fact]:
    """Describe a step in which a proposer receives a message, or its timer fires."""
    match step.message:
        case m.Propose(value) if step.sender == CLIENT:
            yield from _request_facts(step, value)
        case m.Propose(value):
            yield step.fact(
                "{senders} {senders:leaves|leave} the request for {value} to {who}.",
                value=brief(value),
            )
        case m.Promise():
            yield from _promise_facts(step)
            yield from _end_of_phase_1_facts(step)
        case m.Nack():
            yield from refusal(step)  # names the higher ballot
            # `step.old` is the proposer before this step, and `step.new` after it.
            if step.new.ballot != step.old.ballot:
                new_ballot = brief(step.new.ballot)
                yield step.fact("{who} begins ballot {ballot}.", ballot=new_ballot)
        case m.Overdue() if step.new.ballot != step.old.ballot:
            yield step.fact(
                "{who} times out, and begins ballot {ballot}.",
                ballot=brief(step.new.ballot),
            )


def _request_facts(step: Arrival, value: object) -> Iterator[Fact]:
    """Describe how a proposer takes a client's request for this value."""
    yield step.fact("A client asks {who} for {value}.", value=brief(value))
    for answer in step.sends(m.Decided):
        yield step.fact(
            "{who} {who:answers|answer} that {value} is chosen.",
            value=brief(answer.message.value),
        )
    if not step.effects and step.new.value != value:
        yield step.fact(
            "{who} {who:is|are} still busy with {value}.",
            DETAIL,  # This sentence is dropped first if space runs out.
            value=brief(step.new.value),
        )


EARLIER_PROMISE = (
    "{who} receives the earlier {senders:promise|promises} from {senders} for {ballot}."
)


def _promise_facts(step: Arrival) -> Iterator[Fact]:
    """Describe a promise that reaches a proposer. If it does not count, say why.

    DETAIL and RESULT rank a sentence. If space runs out, details are dropped first.
    """
    proposer = step.old
    ballot = step.message.ballot
    vote = step.message.accepted
    usual = "{senders} {senders:promises|promise} ballot {ballot}."
    sentence = EARLIER_PROMISE if proposer.ballot > ballot else usual
    # An outdated promise, whose sender has made a higher one, has its own sentence.
    yield old_promise(step) or step.fact(sentence, ballot=brief(ballot))
    if vote:
        # The vote's ballot is named, because it decides between two reported values.
        yield step.fact(
            "{senders} {senders:reports|report} {value} from ballot {ballot}.",
            value=brief(vote.value),
            ballot=brief(vote.ballot),
        )
    # `proposer` is the state before this promise arrived.
    had_quorum = proposer.promise_quorum.reached(proposer.promises)
    has_given_up = proposer.state is State.IDLE and not had_quorum
    proposed_value = proposer.proposal.value if proposer.proposal else None
    if proposer.ballot > ballot or has_given_up:
        yield step.fact("{who} {who:has|have} abandoned that ballot.", DETAIL)
    elif step.sender in proposer.promises and step.old == step.new:  # a duplicate
        yield step.fact("{who} {who:counts|count} each acceptor only once.", RESULT)
    elif had_quorum and vote and vote.value != proposed_value:
        yield step.fact("{senders} {senders:answers|answer} too late to count.", RESULT)


def _end_of_phase_1_facts(step: Arrival) -> Iterator[Fact]:
    """Describe what a proposer does if the promise in this step completes a quorum."""
    for proposal in step.sends(m.Accept):
        yield _choice_fact(step, proposal.message.value)
    if step.old.state is State.PREPARING and step.new.state is State.IDLE:
        yield step.fact(
            "The first quorum reports no vote, "
            "so {who} {who:has|have} nothing to propose.",
            RESULT,
        )


def _choice_fact(step: Arrival, value: object) -> Fact:
    """Name a proposal and the report behind it together, so a headline keeps both."""
    promises = step.new.promises
    votes = [vote for vote in promises.values() if isinstance(vote, Accept)]
    highest = invariants.highest(votes)
    if highest is None:
        return step.fact(
            "Now {who} {who:proposes|propose} {value}.", RESULT, value=brief(value)
        )
    voters = Names(node for node in sorted(promises) if promises[node] == highest)
    if highest.value != value:  # Its rule is wrong.
        return step.fact(
            "{who} proposes {value}, although {voters} reported a vote for {other}.",
            RESULT,
            value=brief(value),
            voters=voters,
            other=brief(highest.value),
        )
    if any(vote.value != value for vote in votes):
        return step.fact(
            "{who} proposes {value}, which {voters} reported with the highest ballot.",
            RESULT,
            value=brief(value),
            voters=voters,
        )
    return step.fact(
        "{who} proposes {value}, because {voters} reported a vote for it.",
        RESULT,
        value=brief(value),
        voters=voters,
    )


def is_outdated(step: Arrival) -> bool:
    """Whether the sender has promised a higher ballot since it sent this message."""
    sender = step.before.processes.get(step.sender)  # None while it is down
    # Multi-Paxos uses this too, and its acceptors have another class.
    promised = getattr(sender, "promised", BOTTOM)
    return bool(step.message.ballot < promised)


def old_promise(step: Arrival) -> Fact | None:
    """Describe a promise that arrives after its sender has made a higher one.

    The usual sentence, "a1 promises ballot 1.p1", would sound as if a1 broke its higher
    promise. Returns None if the promise is not outdated.
    """
    if not is_outdated(step):
        return None
    ballot = brief(step.message.ballot)
    if step.sender == step.to:
        return step.fact(
            "{who} receives its own earlier promise for {ballot}.",
            DETAIL,
            ballot=ballot,
        )
    return step.fact(EARLIER_PROMISE, ballot=ballot)


def _acceptor_facts(step: Arrival) -> Iterator[Fact]:
    """Describe a step in which an acceptor receives Prepare or Accept."""
    match step.message:
        case m.Prepare(ballot):
            # If the acceptor goes on to vote in this very round, its vote is the news.
            vote = getattr(step.after.processes.get(step.to), "accepted", None)
            votes_next = vote and vote.ballot == ballot and vote != step.old.accepted
            yield step.fact(
                "{senders} asks {who} to promise ballot {ballot}.",
                DETAIL if votes_next else USUAL,
                ballot=brief(ballot),
            )
            for reason in refusal(step):
                yield reason._replace(weight=RESULT)
        case m.Accept() as proposal:
            yield _proposal_fact(step, proposal)


def _proposal_fact(step: Arrival, proposal: Accept) -> Fact:
    """Say whether an acceptor votes for a proposal, or refuses it.

    `step.old` and `step.new` are the acceptor before and after the step. In a sentence
    it is {who}, and {who:votes|vote} picks the verb for one acceptor or for several.
    """
    texts = {"ballot": brief(proposal.ballot), "value": brief(proposal.value)}
    if step.refusal:
        # A rejection is the news of its round, unless the others choose the value.
        weight = USUAL if proposal in invariants.chosen(step.after) else RESULT
        return step.fact(
            "{who} {who:has|have} promised {promised}, and {who:rejects|reject} "
            "{value} in ballot {ballot}.",
            weight,
            promised=brief(step.old.promised),
            **texts,
        )
    if step.old.accepted == proposal and step.sends(m.Accepted):
        return step.fact(
            "{who} {who:repeats its vote|repeat their votes} for {what}.",
            what=texts["value"],
        )
    if step.new.accepted == proposal:
        return step.fact(
            "{who} {who:votes|vote} for {value} in ballot {ballot}.", **texts
        )
    # A student's acceptor may ignore a proposal without giving a reason.
    return step.fact("{who} {who:rejects|reject} {value} in ballot {ballot}.", **texts)


def refusal(step: Arrival) -> Iterator[Fact]:
    """Explain a refusal: one that happens in this step, or one that a Nack reports."""
    if isinstance(step.message, m.Nack):
        yield step.fact(
            "{senders} {senders:tells|tell} {who} of the higher ballot {ballot}.",
            ballot=brief(step.message.promised),
        )
    elif step.refusal and step.old.promised == getattr(step.message, "ballot", None):
        yield step.fact("{who} {who:does|do} not promise the same ballot twice.")
    elif step.refusal or _ignores_lower_prepare(step):
        yield step.fact(
            "{who} {who:has|have} already promised {ballot}, and {who:rejects|reject} "
            "the request.",
            ballot=brief(step.old.promised),
        )


def _ignores_lower_prepare(step: Arrival) -> bool:
    """A student's acceptor may reject a Prepare by simply doing nothing."""
    if not isinstance(step.message, Prepare) or step.effects or step.new != step.old:
        return False
    return bool(step.message.ballot < getattr(step.old, "promised", BOTTOM))


def _learner_facts(step: Arrival) -> Iterator[Fact]:
    """Describe a step in which a node learns the chosen value, or asks for it.

    {who} is the receiver and {senders} the sender. Equal sentences about several nodes
    are merged, so a verb has two forms, as in {who:learns|learn}.
    """
    match step.message:
        case m.Accepted(value=value) if _learns_by_votes(step, value):
            yield step.fact(
                "{who} {who:counts|count} enough votes, "
                "and {who:learns|learn} that {value} is chosen.",
                value=brief(value),
            )
        case m.Accepted(value=value):
            yield step.fact(
                "{senders} {senders:tells|tell} {who} about "
                "{senders:its vote|their votes} for {value}.",
                value=brief(value),
            )
        case m.Decided(value):
            yield step.fact(
                "{senders} {senders:tells|tell} {who} that {value} is chosen.",
                value=brief(value),
            )
        case m.NothingLearned():
            yield step.fact(
                "{who} {who:has|have} learned nothing for a few seconds, and "
                "{who:wants|want} to find out."
            )
        case m.Inquire():
            yield step.fact(
                "{senders} {senders:asks|ask} {who} to find out what is chosen."
            )


def _learns_by_votes(step: Arrival, value: object) -> bool:
    """Whether the receiver learns this value in this round, with a quorum of votes.

    The quorum is checked because another node may tell it the value in the same round.
    """
    # `step.before` and `step.after` are the whole run at both ends of the round. If the
    # node is down there, use its state just before or after this step.
    learner_before = cast(Learner, step.before.processes.get(step.to, step.old))
    learner_after = cast(Learner, step.after.processes.get(step.to, step.new))
    if learner_before.chosen == value or learner_after.chosen != value:
        return False
    return any(
        learner_after.accept_quorum.reached(voters)
        for voters in learner_after.votes.values()
    )


class _Proposal(Protocol):
    """A proposal of Paxos, or one of the protocol `voting`, which has its own class."""

    @property
    def value(self) -> object: ...


def newly_chosen(
    before: Sequence[_Proposal], after: Sequence[_Proposal]
) -> Iterator[Fact]:
    """Describe how a round of steps has changed the list of chosen proposals.

    `before` and `after` are that list at the beginning and at the end of the round.
    """
    values_before = [proposal.value for proposal in before]
    new_values: list[object] = []
    for proposal in after:
        if proposal not in before and proposal.value not in new_values:
            new_values.append(proposal.value)
    had_chosen_value = bool(before)
    if len(new_values) > 1 and not had_chosen_value:
        names = Names(brief(value) for value in new_values)
        yield fact("Now more than one value is chosen: {values}.", RESULT, values=names)
        return
    for value in new_values:
        if value in values_before:
            yield fact("Now {value} is chosen again.", RESULT, value=brief(value))
        elif had_chosen_value:
            yield fact("Now {value} is also chosen.", RESULT, value=brief(value))
        else:
            yield fact("Now {value} is chosen.", RESULT, value=brief(value))


def _result_facts(before: View, after: View) -> Iterator[Fact]:
    return newly_chosen(invariants.chosen(before), invariants.chosen(after))


def _name_of_record(record: object) -> str | None:
    """What a sentence about a write to disk calls this record."""
    match record:
        case m.Prepare(ballot):
            return tr("the promise for {ballot}", ballot=brief(ballot))
        case m.Accept(value=value):
            return tr("the vote for {value}", value=brief(value))
        case m.Round(ballot):
            return tr("the new ballot {ballot}", ballot=brief(ballot))
    return None


WORDING = Wording(_step_facts, _result_facts, _name_of_record)
