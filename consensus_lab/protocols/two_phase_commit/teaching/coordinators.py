"""What stands beside a coordinator of two-phase or three-phase commit.

That is its decision, and a tally of the answers that have arrived. Unlike a leader in a
consensus protocol, a coordinator needs the answers of all participants.
"""

from collections.abc import Set
from enum import Enum
from typing import Protocol, TypeGuard, runtime_checkable

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import counted, tr
from consensus_lab.presentation.picture import (
    Chip,
    Rank,
    Standing,
    Tally,
    Thought,
    not_on_disk,
    unwritten,
)
from consensus_lab.protocols.paxos.teaching.ballots import tally
from consensus_lab.protocols.reading import records
from consensus_lab.protocols.two_phase_commit.cast import BACKUPS
from consensus_lab.protocols.two_phase_commit.messages import Abort, Collecting, Commit
from consensus_lab.protocols.two_phase_commit.teaching.lanes import takes_votes
from consensus_lab.protocols.two_phase_commit.teaching.split import at_stake, split_in
from consensus_lab.protocols.two_phase_commit.variants import (
    PaxosCommitCoordinator,
)

BACKUP_DECISIONS = "backup decisions"
"""The topic of the outcome that a backup of Paxos Commit has learned."""
COUNTS = "counts"
"""The topic of a tally that has no reply yet, or that a backup has overtaken."""

# The names of the messages that each tally is about.
_VOTING = frozenset({"Begin", "VoteRequest", "CanCommit", "Yes", "No"})
_INFORMING = frozenset({"Ack"})
_STORING = frozenset({"Accept", "Accepted"})
_PROMISING = frozenset({"Prepare", "Promise"})


@runtime_checkable
class AnyCoordinator(Protocol):
    """The fields that the coordinators of two-phase and three-phase commit share."""

    @property
    def state(self) -> Enum: ...

    @property
    def leads(self) -> bool: ...

    @property
    def participants(self) -> frozenset[Address]: ...

    @property
    def votes(self) -> frozenset[Address]:
        """The participants that have voted yes."""

    @property
    def informed(self) -> frozenset[Address]:
        """The participants that have voted no, or have acknowledged the decision."""

    @property
    def verdict(self) -> Commit | Abort | None:
        """The decision, once there is one."""


def word_for(verdict: object) -> str:
    """Return the word with which the board writes a decision."""
    return tr("commit") if isinstance(verdict, Commit) else tr("abort")


def standing_of(
    view: View, me: Address, coordinator: AnyCoordinator, yes_record: type
) -> Standing:
    """Describe a coordinator. `yes_record` is the class of a participant's yes."""
    is_up = me in view.processes
    decision = _decision(view, me, coordinator) if is_up else _on_disk(view, me)
    if me in split_in(view).nodes:
        decision = at_stake(decision)
    if not is_up:
        return Standing(facts=(decision,))
    rank: Rank = "leader" if coordinator.leads else "member"
    facts = [decision]
    count = None
    if isinstance(coordinator, PaxosCommitCoordinator):
        count = _tally_of_coordinators(coordinator)
        if count and (count.counted == (me,) or _is_idle_backup(view, me, coordinator)):
            count = count._replace(topic=COUNTS)
        if me in BACKUPS and not coordinator.leads:
            facts = _facts_of_backup(coordinator, decision)
        if has_begun_ballot(coordinator) and coordinator.state.name == "WAIT":
            if coordinator.promised.proposer != me:
                rank = "member"
                facts.append(Chip(tr("outbid"), "grey"))
            elif not coordinator.quorum.reached(coordinator.promises):
                rank = "contender"
    count = count or _tally_of_participants(view, coordinator, yes_record)
    if count is None and _aborts_without_votes(view, me, coordinator):
        # The lanes may show nothing but yes, so the abort needs its reason.
        facts.append(Chip(tr("no record of votes"), "amber"))
    return Standing(rank, "violet", tuple(facts), count)


def _is_idle_backup(view: View, me: Address, backup: PaxosCommitCoordinator) -> bool:
    """Whether a backup only follows, and a participant already knows the outcome."""
    is_known = any(node in backup.participants for node, _ in view.decisions)
    return me in BACKUPS and not backup.leads and is_known


def _facts_of_backup(backup: PaxosCommitCoordinator, decision: Chip) -> list[Chip]:
    facts = [decision._replace(topic=BACKUP_DECISIONS)]
    if yes_voters(backup) == backup.participants:
        facts.append(Chip(tr("all said yes"), "grey"))
    return facts


def _aborts_without_votes(view: View, me: Address, coordinator: AnyCoordinator) -> bool:
    """Whether a coordinator aborts, and neither a reply nor a record tells it more."""
    if coordinator.informed or not isinstance(coordinator.verdict, Abort):
        return False
    return all(isinstance(record, Abort) for record in view.journal(me))


def _verdict_chip(verdict: object, label: str) -> Chip:
    if isinstance(verdict, Commit):
        return Chip(word_for(verdict), "green", "solid", label=label)
    return Chip(word_for(verdict), "red", "solid", label=label)


def _on_disk(view: View, me: Address) -> Chip:
    """Say what a crashed coordinator's disk holds, which no running node can see."""
    decisions = records(view, me, Commit | Abort)
    if decisions:
        return _verdict_chip(decisions[0], tr("disk:"))
    return Chip(tr("no decision"), "grey")


def _decision(view: View, me: Address, coordinator: AnyCoordinator) -> Chip:
    """Show a coordinator's decision, or how near it has come to one."""
    state = coordinator.state.name
    announced = dict(view.decisions).get(me)  # its decision, once that is final
    is_writing = bool(unwritten(view, me)) and not announced
    if coordinator.verdict:
        # A backup's decision shares its line with the word "backup".
        label = "" if me in BACKUPS else tr("decided")
        chip = _verdict_chip(coordinator.verdict, label)
        return not_on_disk(chip) if is_writing else chip
    if announced:
        # A coordinator may forget a transaction that has ended, but the board does not.
        return _verdict_chip(announced, tr("had decided"))
    if state == "PRECOMMIT":
        chip = Chip(tr("leans to commit"), "teal", "hollow")
        return not_on_disk(chip) if is_writing else chip
    if state == "RECOVERING":
        return Chip(tr("in doubt"), "grey", "dashed")
    return Chip() if me in BACKUPS else Chip(tr("no decision"), "grey")


def reason_of_coordinator(view: View) -> Thought | None:
    """Explain the first decision, if the last message alone does not explain it."""
    if not view.decisions:
        return None
    me, verdict = view.chronicle[0]
    coordinator: object = view.processes.get(me)
    if not isinstance(coordinator, AnyCoordinator):
        return None
    if isinstance(coordinator, PaxosCommitCoordinator):
        copies = _tally_of_coordinators(coordinator)
        is_unanimous = yes_voters(coordinator) == coordinator.participants
        if copies and copies.reached and is_unanimous and isinstance(verdict, Commit):
            return Thought(
                me, tr("A majority of us has stored every yes, so I commit.")
            )
        return None
    # Without any vote, a crash may have wiped out the count. `informed` has those who
    # know the decision, which includes a participant that has voted no.
    voters = yes_voters(coordinator)
    lacks_vote = bool(voters) and voters != coordinator.participants
    has_given_up = isinstance(verdict, Abort) and not coordinator.informed
    if records(view, me, Collecting) and has_given_up and not voters:
        text = tr("I have a record of this transfer, but no votes. I abort.")
        return Thought(me, text)
    if lacks_vote and has_given_up and view.timeouts:
        return Thought(me, tr("A vote is still missing, so I abort."))
    return None


# -- the tallies -----------------------------------------------------------------------


def _tally_of_participants(
    view: View, coordinator: AnyCoordinator, yes_record: type
) -> Tally | None:
    """Count the votes in phase 1, and in phase 2 those who know the decision."""
    members = coordinator.participants
    informed = coordinator.informed
    # A participant is `informed` once it has voted no or acknowledged the decision. So
    # if one of them has voted yes, it has acknowledged, and phase 2 has begun.
    has_acknowledgement = any(records(view, node, yes_record) for node in informed)
    if has_acknowledgement or (informed and not takes_votes(view)):
        text = tr("{count} of {all} replied", count=len(informed), all=len(members))
        return tally_of_all(text, members, informed)._replace(about=_INFORMING)

    voters = yes_voters(coordinator)
    refusers = _refusers(view, coordinator)
    if not voters and not refusers and coordinator.state.name != "WAIT":
        return None  # It has not asked yet, or a crash has wiped out its count.
    if refusers:
        text = tr("got a no")
    elif not voters:
        text = tr("awaits votes")
    else:
        text = tr("{count} of {all} yes", count=len(voters), all=len(members))
    return tally_of_all(text, members, voters)._replace(against=refusers, about=_VOTING)


def _refusers(view: View, coordinator: AnyCoordinator) -> tuple[Address, ...]:
    """Return the participant whose no has made the coordinator abort, if that is known.

    A coordinator notes a no and an acknowledgment in the same set. Without a timeout
    or a fault, only a no makes it abort, so the first entry must be one.
    """
    is_first_entry = len(coordinator.informed) == 1
    has_aborted = isinstance(coordinator.verdict, Abort)
    if has_aborted and is_first_entry and view.undisturbed and not view.timeouts:
        return tuple(coordinator.informed - coordinator.votes)
    return ()


def tally_of_all(text: str, members: Set[Address], answered: Set[Address]) -> Tally:
    """A tally in which every member is needed."""
    in_order = tuple(sorted(members))
    arrived = tuple(node for node in in_order if node in answered)
    return Tally(text, in_order, arrived, len(members), reached=arrived == in_order)


def _tally_of_coordinators(coordinator: PaxosCommitCoordinator) -> Tally | None:
    """Count the copies of the votes in Paxos Commit, or else the promises."""
    # Copies from different ballots do not add up.
    holders = [
        node for node, vote in coordinator.told if vote.ballot == coordinator.promised
    ]
    if holders:
        amount = tr("{count} stored", count=len(set(holders)))
        return tally(amount, coordinator.quorum, set(holders))._replace(about=_STORING)
    if coordinator.promises and coordinator.verdict is None:
        amount = counted(len(coordinator.promises), "promise")
        count = tally(amount, coordinator.quorum, coordinator.promises)
        return count._replace(about=_PROMISING)
    return None


def has_begun_ballot(coordinator: object) -> TypeGuard[PaxosCommitCoordinator]:
    """Return whether this is a coordinator of Paxos Commit that has tried to lead."""
    if not isinstance(coordinator, PaxosCommitCoordinator):
        return False
    return bool(coordinator.promises)


def yes_voters(coordinator: AnyCoordinator) -> frozenset[Address]:
    """Return the participants whose yes votes a coordinator holds."""
    # In Paxos Commit, a coordinator keeps the votes as an acceptor's accepted value.
    if isinstance(coordinator, PaxosCommitCoordinator) and coordinator.accepted:
        return frozenset(coordinator.accepted.value)
    return frozenset(coordinator.votes)


def relies_on(coordinator: AnyCoordinator) -> frozenset[Address]:
    """Return the participants that a coordinator takes to have voted yes."""
    voters = yes_voters(coordinator)
    # A crash loses the counted votes, but these states need a yes from everybody.
    if not voters and coordinator.state.name in ("PRECOMMIT", "RECOVERING", "COMMIT"):
        return coordinator.participants
    return voters
