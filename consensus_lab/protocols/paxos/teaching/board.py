"""The board of Paxos.

`ballots` draws the table of acceptors by ballots, `standings` what stands beside each
node, and `choice` the moment at which a proposer chooses its value.
"""

from consensus_lab.kernel import Address, View
from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import (
    Names,
)
from consensus_lab.presentation.picture import Board, Chip, Standing
from consensus_lab.protocols.paxos import invariants
from consensus_lab.protocols.paxos import messages as m
from consensus_lab.protocols.paxos.learner import Learner
from consensus_lab.protocols.paxos.messages import (
    Ballot,
    Prepare,
    State,
)
from consensus_lab.protocols.paxos.proposer import Proposer
from consensus_lab.protocols.paxos.teaching import ballots, choice
from consensus_lab.protocols.paxos.teaching.standings import (
    FULL_TALLY,
    is_distinguished_learner,
    role_badge,
    standing_of,
    value_badge,
)
from consensus_lab.protocols.paxos.teaching.words import captions, thoughts
from consensus_lab.protocols.reading import running

ROLES = "roles"
"""The topic of the word beside each acceptor, once the promises need that room."""
MOST_NAMED = 3
"""The note below the table names so many of the highest ballots."""


def board(view: View) -> Board:
    """Draw the acceptors as rows of a table. Proposers and learners face them."""
    table = ballots.table(view)
    thought = None
    latest_choice = choice.choice_in(view, table)
    if latest_choice is not None:
        thought = choice.thought_of(latest_choice)
        table = choice.as_the_proposer_sees_it(table, latest_choice)

    badges = {node: role_badge(each) for node, each in view.cast.processes.items()}
    promises = {} if ballots.has_skipped_promises(view) else ballots.promises(view)
    if any(promise != ballots.promise_chip() for promise in promises.values()):
        for node in table.rows:
            badges[node] = badges[node]._replace(topic=ROLES)
    standings = {  # A node that is down shows no badge.
        node: Standing(facts=(badges[node],))
        for node, process in view.cast.processes.items()
        if node not in view.processes and is_distinguished_learner(process)
    }
    for node, process in view.processes.items():
        badges[node] = value_badge(process) or badges[node]
        standings[node] = standing_of(view, process)
        if lapse := ballots.lapse_of(view, node):
            standings[node] = standings[node]._replace(facts=(lapse,))
    for node, promise in promises.items():
        fact = promise
        if latest_choice and table.in_fact and node in latest_choice.unheard:
            # The picture shows only what the proposer knows.
            proposer = latest_choice.proposal.ballot.proposer
            fact = Chip(tr("unknown to {who}", who=proposer), "grey")
        standing = standings.get(node, Standing())
        is_broken = promise.tone == "red"  # Any other lapse only follows from that.
        others = () if is_broken else standing.facts
        standings[node] = standing._replace(facts=(fact, *others))
    note = _note_on_missing_role(view) or _note_on_quorums(view)
    return Board(
        badges,
        table,
        note or _note_on_ballots(view),
        standings=standings,
        thought=thought,
        details=frozenset({ROLES, FULL_TALLY}),
        lingering=_lingering(view),
        reworded=_abandoned_proposals(view),
    )


def _abandoned_proposals(view: View) -> dict[tuple[Address, str], tuple[Chip, str]]:
    """Mark the proposals of those who are back in phase 1 and have no column."""
    with_votes = {ballot.proposer for ballot in ballots.column_keys(view)}
    token = Chip(tr("old ballot"), "grey", "hollow")
    return {
        (node, "Accept"): (token, tr("Vote for my proposal."))
        for node, proposer in running(view, Proposer).items()
        if _is_retrying(proposer) and node not in with_votes
    }


def _is_retrying(proposer: Proposer) -> bool:
    number, _ = proposer.ballot
    return proposer.state is State.PREPARING and number > 1


def _lingering(view: View) -> frozenset[str]:
    """The messages that would only crowd the picture while they stay in flight."""
    names = {"Accepted", "Decided"}  # These only spread the news.
    proposers = running(view, Proposer).values()
    is_awaited = any(proposer.state is State.PREPARING for proposer in proposers)
    if not is_awaited or len(ballots.all_ballots(view)) > 1:
        names.add("Prepare")  # Those of different ballots look alike.
    if len(proposers) > 1 and all(map(_is_retrying, proposers)):
        names.add("Accept")  # In this duel, every proposal has been abandoned.
    if not _is_promise_expected(view):
        names.add("Promise")
    return frozenset(names)


def _is_promise_expected(view: View) -> bool:
    """Whether a promise is in flight that is awaited, or that has been delayed."""
    proposers = running(view, Proposer).values()
    awaited = {each.ballot for each in proposers if each.state is State.PREPARING}
    network = getattr(view, "network", None)  # only a simulated world has one
    for envelope in network.flight if network else ():
        is_promise = isinstance(envelope.message, m.Promise)
        if is_promise and (envelope.message.ballot in awaited or envelope.delays):
            return True
    return False


def _voters(view: View, ballot: Ballot) -> set[Address]:
    """The acceptors that have a vote in this ballot on their disks."""
    all_votes = invariants.votes(view)
    return {acceptor for acceptor, vote in all_votes if vote.ballot == ballot}


# -- the note below the table ----------------------------------------------------------


def _note_on_ballots(view: View) -> Chip:
    """Say how to read a ballot such as 1.p1, and which ballot is higher."""
    begun = ballots.all_ballots(view)
    if not begun:
        return Chip()
    names = [
        tr("{ballot} by {who}", ballot=brief(ballot), who=ballot.proposer)
        for ballot in begun[-MOST_NAMED:]
    ]
    if len(begun) > MOST_NAMED:
        names.insert(0, "…")
    return Chip(
        tr("ballots (numbered attempts): {order}", order=" < ".join(names)), "grey"
    )


def _note_on_missing_role(view: View) -> Chip | None:
    """Say so if the run is stuck because all learners or all proposers are down.

    Without a learner, proposers begin ballot after ballot, which looks like a duel.
    Without a proposer, learners keep asking and get no answer.
    """
    learners = running(view, Learner).values()
    proposers = running(view, Proposer).values()
    busy = (State.PREPARING, State.PROPOSING)
    if not learners and any(proposer.state in busy for proposer in proposers):
        text = tr(
            "No learner is up, and only a learner tells a proposer what is chosen."
        )
        return Chip(text, "amber")
    if not proposers and any(learner.chosen is None for learner in learners):
        return Chip(tr("No proposer is up, so no new ballot can begin."), "amber")
    return None


def _note_on_quorums(view: View) -> Chip | None:
    """Say where the latest quorum of promises meets the voters of an earlier ballot.

    The acceptors in both sets are how the new proposer hears of the earlier value.
    """
    latest = ballots.latest_with_promises(view)
    if latest is None:
        return None
    chosen_ballots = {vote.ballot for vote in invariants.chosen(view)}
    voted_ballots = {vote.ballot for _, vote in invariants.votes(view)}
    earlier_ballots = {ballot for ballot in voted_ballots if ballot < latest.ballot}
    if not earlier_ballots:
        return None
    # A ballot that has chosen a value matters more than a higher one that has not.
    earlier_chosen = earlier_ballots & chosen_ballots
    old_ballot = max(earlier_chosen or earlier_ballots)
    voters = _voters(view, old_ballot)
    if not voters.isdisjoint(latest.promises):
        return Chip(_describe_overlap(view, latest, old_ballot, voters), "amber")
    if not earlier_chosen:
        return None  # It does no harm to miss a value that is not chosen.
    text = tr(
        "{new} counted no promise from a voter in {old}: the quorums don't overlap.",
        new=brief(latest.ballot),
        old=brief(old_ballot),
    )
    return Chip(text, "amber")


def _describe_overlap(
    view: View, proposer: Proposer, old_ballot: Ballot, voters: set[Address]
) -> str:
    """Name the `voters` of an old ballot that have promised the proposer's ballot."""
    counted_voters = voters & set(proposer.promises)
    hid_their_vote = []
    for voter in sorted(counted_voters):
        reported = proposer.promises[voter]  # the vote that its promise reported
        if not reported or reported.ballot < old_ballot:
            hid_their_vote.append(voter)
    if hid_their_vote:
        return tr(
            "{who} voted in {old}, but did not report that to {new}.",
            who=Names(hid_their_vote),
            old=brief(old_ballot),
            new=brief(proposer.ballot),
        )
    # The table also shows promises that the proposer has not counted, so name them too.
    promise = Prepare(proposer.ballot)
    promised_on_disk = {voter for voter in voters if promise in view.journal(voter)}
    return tr(
        "The voters in {old} and the promises for {new} overlap in {both}.",
        both=Names(sorted(counted_voters | promised_on_disk)),
        old=brief(old_ballot),
        new=brief(proposer.ballot),
    )


# -- rounds and their sentences --------------------------------------------------------


def phase(message: object) -> str | None:
    """Return a label for a message. Messages with one label are shown together.

    The label includes the ballot, so that one picture never mixes two ballots.
    """
    ballot = getattr(message, "ballot", None)
    if ballot is None:
        return None
    return f"{type(message).__name__} {brief(ballot)}"


def plain_witness(view: View, name: str) -> str | None:
    """Say in everyday words that a node has learned a value which is not chosen."""
    if name != "Learned":
        return None
    chosen_values = [proposal.value for proposal in invariants.chosen(view)]
    for decision in view.decisions:
        if decision.value not in chosen_values:
            votes = invariants.votes(view)
            voters = {node for node, vote in votes if vote.value == decision.value}
            if ballots.accept_quorum_of(view).reached(voters):
                text = "{who} learned {value}, whose votes are in different ballots"
                return tr(text, who=decision.node, value=brief(decision.value))
            text = "{who} learned {value} too soon"
            return tr(text, who=decision.node, value=brief(decision.value))
    return None


# The board looks up `WORDING` by this name. A user's own board may build on `say`,
# which returns the sentences for a whole round.
WORDING = captions.WORDING
reaction = thoughts.reaction
say = WORDING.say
