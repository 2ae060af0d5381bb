"""The table of Paxos: what each acceptor has promised and voted for in each ballot.

The table is history, read from the disks. An acceptor itself keeps only its last
promise and its last vote. That a value is chosen stands under the table, because at
first only the viewer knows it.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping

from consensus_lab.kernel import Address, View
from consensus_lab.kernel.display import brief
from consensus_lab.kernel.quorum import Majority, Quorum
from consensus_lab.language.sentences import counted, tr
from consensus_lab.presentation.facts import Names
from consensus_lab.presentation.picture import (
    Chip,
    Column,
    Grid,
    Group,
    Tally,
    not_on_disk,
    remembered,
    tone_of,
)
from consensus_lab.protocols.paxos import invariants
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.learner import Learner
from consensus_lab.protocols.paxos.messages import (
    BOTTOM,
    Accept,
    Ballot,
    Prepare,
    Round,
)
from consensus_lab.protocols.paxos.proposer import Proposer
from consensus_lab.protocols.reading import (
    addresses,
    first_initial_process,
    records,
    running,
)

MOST_BALLOTS = 24
"""The table shows so many of the latest ballots, and the first that chose a value."""


def table(view: View) -> Grid:
    """Draw a row for each acceptor and a column for each ballot."""
    processes = remembered(view)  # A node that is down is shown as its disk has it.
    acceptors = addresses(view, Acceptor)
    all_ballots = _all_ballots(view)
    first_chosen = [vote.ballot for vote in invariants.chosen(view)[:1]]
    groups = _two_quorums(view)
    framed_ballots = {group.column for group in groups}
    # A frame needs its column, however old that ballot is.
    ballots = sorted({*all_ballots[-MOST_BALLOTS:], *first_chosen, *framed_ballots})

    cells: dict[tuple[str, Ballot], Chip] = {}
    for address in acceptors:
        for ballot in ballots:
            chip = _cell(view, address, processes[address], ballot)
            if chip is not None:
                cells[address, ballot] = chip

    columns = {}
    for ballot in ballots:
        # A frame already shows who is counted, so its column needs no tally.
        tally = None if ballot in framed_ballots else _tally_of_votes(view, ballot)
        columns[ballot] = Column(_head(ballot, all_ballots), _foot(view, ballot), tally)
    title = tr("ballot") if ballots else ""
    return Grid(acceptors, columns, cells, title=title, groups=groups)


def _all_ballots(view: View) -> list[Ballot]:
    """The ballots that any node has in its memory or on its disk, the lowest first."""
    ballots: set[Ballot] = set()
    for address, process in remembered(view).items():
        on_disk = records(view, address, Round | Prepare | Accept)
        ballots.update(record.ballot for record in on_disk)
        if isinstance(process, Proposer):
            ballots.add(process.ballot)
        if isinstance(process, Acceptor):
            ballots.add(process.promised)
            if process.accepted:
                ballots.add(process.accepted.ballot)
    return sorted(ballots - {BOTTOM})


def _head(ballot: Ballot, all_ballots: list[Ballot]) -> Chip:
    """Name a ballot, and say what it is: one attempt of one proposer."""
    who = ballot.proposer
    # A proposer may skip numbers, so the number of a ballot does not count its tries.
    own_ballots = [other for other in all_ballots if other.proposer == who]
    count = own_ballots.index(ballot) + 1
    first_tries = {
        1: tr("{who}'s 1st try", who=who),
        2: tr("{who}'s 2nd try", who=who),
        3: tr("{who}'s 3rd try", who=who),
    }
    label = first_tries.get(count, tr("{who}'s try {count}", who=who, count=count))
    return Chip(brief(ballot), label=label)


# -- the cells -------------------------------------------------------------------------


def _cell(
    view: View, address: Address, acceptor: Acceptor, ballot: Ballot
) -> Chip | None:
    """What an acceptor has done in a ballot. None if it can still do anything."""
    votes = [vote for vote in records(view, address, Accept) if vote.ballot == ballot]
    values = list(dict.fromkeys(brief(vote.value) for vote in votes))
    if len(values) > 1:  # Only a wrong rule uses one ballot for two values.
        return Chip(" + ".join(values), "amber", "hollow", label=tr("voted"))
    if votes:
        return vote_chip(votes[0].value)
    if acceptor.accepted and acceptor.accepted.ballot == ballot:
        in_memory = not_on_disk(vote_chip(acceptor.accepted.value))
        return in_memory._replace(label=tr("voted"))

    is_promised_on_disk = Prepare(ballot) in view.journal(address)
    if ballot == acceptor.promised:
        return promise_chip() if is_promised_on_disk else not_on_disk(promise_chip())
    if ballot < acceptor.promised:  # That is the effect of a promise on a lower ballot.
        return Chip(tr("reject"), "grey", label=tr("must"))
    if is_promised_on_disk:  # Only a wrong rule goes back to a lower ballot.
        return Chip(tr("not kept"), "amber", "dashed", label=tr("promise"))
    return None


def vote_chip(value: object) -> Chip:
    return Chip(brief(value), tone_of(value, "violet"), "hollow", label=tr("voted"))


def promise_chip() -> Chip:
    return Chip(tr("promised"), look="dashed")


# -- what stands under the table -------------------------------------------------------


def accept_quorum_of(view: View) -> Quorum:
    return first_initial_process(view, Learner).accept_quorum


def voters_by_proposal(view: View, ballot: Ballot) -> dict[Accept, set[Address]]:
    """The acceptors that have each proposal of this ballot on their disks."""
    voters: dict[Accept, set[Address]] = {}
    for acceptor, vote in invariants.votes(view):
        if vote.ballot == ballot:
            voters.setdefault(vote, set()).add(acceptor)
    return voters


def _foot(view: View, ballot: Ballot) -> Chip:
    """Say so if a ballot has chosen its value. Only a wrong rule chooses several."""
    values = [vote.value for vote in invariants.chosen(view) if vote.ballot == ballot]
    if not values:
        return Chip()
    if len(values) == 1:
        return Chip(tr("✓ chosen"), tone_of(values[0], "violet"))
    names = Names(brief(value) for value in values)
    return Chip(tr("✓ {values} are chosen", values=names), "amber")


def _tally_of_votes(view: View, ballot: Ballot) -> Tally | None:
    """Count the votes that the disks hold for a ballot."""
    voters = voters_by_proposal(view, ballot)
    if len(voters) != 1:
        return None  # Votes for different values do not add up.
    (voters_for_value,) = voters.values()
    amount = counted(len(voters_for_value), "vote")
    return tally(amount, accept_quorum_of(view), voters_for_value)


def tally(amount: str, quorum: Quorum, answered: Collection[Address]) -> Tally:
    """Count toward a quorum. `amount` says what there is so far, as in "2 votes"."""
    needed = quorum.needed if isinstance(quorum, Majority) else 0
    is_reached = quorum.reached(answered)
    if is_reached and is_majority(quorum):
        text = tr("{amount}: majority", amount=amount)
    elif is_reached:
        text = tr("{amount}: enough", amount=amount)
    elif needed:
        text = tr("{amount}, needs {needed}", amount=amount, needed=needed)
    else:
        text = amount
    members = tuple(sorted(quorum.members))
    return Tally(text, members, tuple(sorted(answered)), needed, is_reached)


def is_majority(quorum: Quorum) -> bool:
    """Whether this is the usual quorum. Flexible Paxos has other sizes."""
    usual = Majority(quorum.members)
    return isinstance(quorum, Majority) and quorum.needed == usual.needed


# -- where two quorums meet ------------------------------------------------------------


def _two_quorums(view: View) -> tuple[Group, ...]:
    """Frame the votes that first chose a value, and the quorum of a later ballot."""
    chosen = invariants.chosen(view)
    if not chosen:
        return ()
    first = chosen[0]
    # A second value is the harm, so its quorum stays in view.
    rivals = [vote for vote in chosen if vote.value != first.value]
    last = rivals[0] if rivals else chosen[-1]
    proposer = latest_with_promises(view)
    if proposer is not None and proposer.ballot > last.ballot and not rivals:
        if voters_by_proposal(view, proposer.ballot):
            return ()  # Its column holds votes by now, and their tally takes over.
        return _frame_of_voters(view, first), group_of_promises(proposer)
    if last.ballot == first.ballot:
        return ()
    return _frame_of_voters(view, first), _frame_of_voters(view, last)


def _frame_of_voters(view: View, proposal: Accept) -> Group:
    voters = voters_by_proposal(view, proposal.ballot)[proposal]
    return group_of_votes(proposal, voters, accept_quorum_of(view))


def group_of_votes(
    proposal: Accept, voters: Collection[Address], quorum: Quorum
) -> Group:
    value = brief(proposal.value)
    if is_majority(quorum):
        text = tr("a majority for {value}", value=value)
    else:
        text = tr("a quorum for {value}", value=value)
    caption = Chip(text, tone_of(proposal.value, "violet"))
    return Group(proposal.ballot, tuple(sorted(voters)), caption)


def group_of_promises(proposer: Proposer) -> Group:
    """Frame the promises that have arrived at a proposer, which are a quorum."""
    if is_majority(proposer.promise_quorum):
        text = tr("a majority of promises")
    else:
        text = tr("a quorum of promises")
    return Group(proposer.ballot, tuple(sorted(proposer.promises)), Chip(text, "teal"))


def latest_with_promises(view: View) -> Proposer | None:
    """The proposer of the highest ballot for which a quorum of promises has arrived."""
    proposers: Mapping[Address, Proposer] = running(view, Proposer)
    with_quorum = [
        proposer
        for proposer in proposers.values()
        if proposer.promise_quorum.reached(proposer.promises)
    ]
    return max(with_quorum, key=lambda proposer: proposer.ballot, default=None)
