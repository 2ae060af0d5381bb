"""What stands beside each node of Paxos: its value, and the answers that it has."""

from collections.abc import Collection

from consensus_lab.kernel import Address, Process, View
from consensus_lab.kernel.display import brief
from consensus_lab.kernel.quorum import Quorum
from consensus_lab.language.sentences import counted, tr, translated
from consensus_lab.presentation.picture import (
    Chip,
    Standing,
    Tally,
    not_on_disk,
    tone_of,
)
from consensus_lab.protocols.paxos import invariants
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.learner import Learner
from consensus_lab.protocols.paxos.messages import Ballot, Round, State
from consensus_lab.protocols.paxos.proposer import Proposer
from consensus_lab.protocols.paxos.teaching.ballots import (
    column_keys,
    shows_its_ballot,
    tally,
)
from consensus_lab.protocols.paxos.variants import DistinguishedProposer
from consensus_lab.protocols.reading import running

FULL_TALLY = "full-tally"
"""The topic of a tally or a ballot that gives way to later news."""


def is_distinguished_learner(process: Process) -> bool:
    """Whether a node's only role is to learn the value and tell the other learners."""
    if isinstance(process, Proposer):
        return False
    return isinstance(process, Learner) and bool(process.audience)


def role_badge(process: Process) -> Chip:
    if is_distinguished_learner(process):
        return Chip(tr("distinguished learner"))
    return Chip(translated(process.role), "grey")


def value_badge(process: Process) -> Chip | None:
    """The value that a node has learned, proposes or wants. None if it has none."""
    if isinstance(process, Proposer | Learner) and process.chosen is not None:
        value = process.chosen
        text = tr("learned {value}", value=brief(value))
    elif not isinstance(process, Proposer):
        return None
    elif process.proposal and process.state is State.PROPOSING:
        value = process.proposal.value
        text = tr("proposes {value}", value=brief(value))
    elif process.value is not None:
        value = process.value
        text = tr("wants {value}", value=brief(value))
    else:
        return Chip(tr("seeks the result"), "grey") if process.leads else None
    return Chip(text, tone_of(value, "violet"))


def standing_of(view: View, process: Process) -> Standing:
    """Describe a node in each of its roles. A server plays all three."""
    standing = Standing()
    if isinstance(process, Proposer) and process.chosen is None:
        standing = _standing_of_proposer(view, process)
    if isinstance(process, Learner):
        standing = standing._replace(
            facts=(*standing.facts, *_facts_of_learner(view, process)),
            tally=_tally_of_votes(view, process) or standing.tally,
        )
    return standing


def _standing_of_proposer(view: View, proposer: Proposer) -> Standing:
    if proposer.leads:
        facts = (_fact_of_attempt(view, proposer),)
        return Standing(
            "contender", "violet", facts, _tally_of_promises(view, proposer)
        )
    if (
        isinstance(proposer, DistinguishedProposer)
        and proposer.state is State.DEFERRING
    ):
        text = tr("leaves it to {who}", who=proposer.proposers[0])
        return Standing(facts=(Chip(text, "grey"),))
    return Standing()


def _facts_of_learner(view: View, learner: Learner) -> tuple[Chip, ...]:
    if _has_mixed_ballots(view, learner):
        return (Chip(tr("mixed ballots"), "red", "dashed"),)
    if learner.audience and learner.chosen is not None:  # Until then, it is the badge.
        return (Chip(tr("tells others")),)
    return ()


def _has_mixed_ballots(view: View, learner: Learner) -> bool:
    """Whether a learner's value is not chosen, and has a quorum only across ballots."""
    if learner.chosen in (None, *(vote.value for vote in invariants.chosen(view))):
        return False
    counts = [
        who for vote, who in learner.votes.items() if vote.value == learner.chosen
    ]
    quorum = learner.accept_quorum
    voters = {voter for count in counts for voter in count}
    return quorum.reached(voters) and not any(map(quorum.reached, counts))


def _is_outbid(view: View, ballot: Ballot, supporters: Collection[Address]) -> bool:
    """Whether one of a ballot's supporters has since promised a higher ballot."""
    acceptors = running(view, Acceptor)
    return any(
        acceptors[node].promised > ballot for node in acceptors if node in supporters
    )


def _fact_of_attempt(view: View, proposer: Proposer) -> Chip:
    """A proposer's ballot, unless something else says more about its attempt."""
    if proposer.seen > proposer.ballot:
        return Chip(brief(proposer.seen), "amber", label=tr("outbid by"))
    if _has_given_up_its_value(proposer):
        return Chip(tr("gave up {value}", value=brief(proposer.value)), "grey")
    has_column = bool(proposer.proposal) and proposer.ballot in column_keys(view)
    topic = "" if shows_its_ballot(view, proposer) and not has_column else FULL_TALLY
    text = tr("ballot {ballot}", ballot=brief(proposer.ballot))
    chip = Chip(text, "grey")
    if _is_writing(view, proposer.ballot):
        chip = not_on_disk(chip)
    return chip._replace(topic=topic)


def _is_writing(view: View, ballot: Ballot) -> bool:
    """Whether the proposer of a ballot still waits for its disk to record it."""
    machines = getattr(view, "machines", {})  # only in a simulated world
    machine = machines.get(ballot.proposer)
    return machine is not None and Round(ballot) in machine.unwritten


def _has_given_up_its_value(proposer: Proposer) -> bool:
    if not proposer.proposal or proposer.value is None:
        return False
    return bool(proposer.value != proposer.proposal.value)


def _tally_of_promises(view: View, proposer: Proposer) -> Tally | None:
    """Count the promises that have arrived. The table may show more than these."""
    if not proposer.promises:
        return None
    amount = counted(len(proposer.promises), "promise")
    count = _brief_tally(amount, proposer.promise_quorum, proposer.promises)
    is_stale = not count.reached and _is_outbid(view, proposer.ballot, count.counted)
    if is_stale or _has_given_up_its_value(proposer):
        count = count._replace(topic=FULL_TALLY)
    return count._replace(about=frozenset({"Prepare", "Promise", "Nack"}))


def _brief_tally(amount: str, quorum: Quorum, answered: Collection[Address]) -> Tally:
    """A tally beside a node. Only the frame around its dots says how many it needs."""
    return tally(amount, quorum, answered)._replace(text=amount)


def _tally_of_votes(view: View, learner: Learner) -> Tally | None:
    """Count the votes that have arrived for one proposal.

    That is the one which taught the learner its value, or else the highest.
    """
    quorum = learner.accept_quorum
    proposals = list(learner.votes)
    if learner.chosen is not None:
        # There is none if another node has told it the value.
        proposals = [
            proposal
            for proposal, voters in learner.votes.items()
            if quorum.reached(voters) and proposal.value == learner.chosen
        ][:1]
    if not proposals:
        return None
    proposal = max(proposals, key=lambda vote: vote.ballot)
    is_outdated = isinstance(learner, Proposer) and proposal.ballot < learner.ballot
    if is_outdated and learner.chosen is None:
        return None  # This server has begun a ballot since, and counts promises.
    voters = learner.votes[proposal]
    amount = tr("{count} for {value}", count=len(voters), value=brief(proposal.value))
    count = _brief_tally(amount, quorum, voters)
    is_stale = not count.reached and _is_outbid(view, proposal.ballot, voters)
    if is_stale or any(vote.ballot > proposal.ballot for vote in learner.votes):
        count = count._replace(topic=FULL_TALLY)  # It would seem to count later votes.
    return count._replace(about=frozenset({"Accepted"}))
