"""The board of three-phase commit.

It is the board of two-phase commit, with the additional phase, the backup, and what a
participant would do if it were left alone.
"""

from collections.abc import Set
from functools import partial
from itertools import chain

from consensus_lab.kernel import Address, Decision, View
from consensus_lab.kernel.quorum import Quorum
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import called
from consensus_lab.presentation.picture import (
    Board,
    Chip,
    Column,
    Grid,
    Phases,
    Standing,
    Tally,
    Thought,
    not_on_disk,
    remembered,
    unwritten,
)
from consensus_lab.protocols.paxos.teaching.ballots import tally
from consensus_lab.protocols.reading import field_of, first_decision, records
from consensus_lab.protocols.three_phase_commit import messages as m
from consensus_lab.protocols.three_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.three_phase_commit.participant import (
    PATIENCE,
    SPENT,
    Participant,
)
from consensus_lab.protocols.three_phase_commit.quorum import (
    QuorumCoordinator,
    QuorumParticipant,
)
from consensus_lab.protocols.three_phase_commit.teaching.words.captions import WORDING
from consensus_lab.protocols.three_phase_commit.teaching.words.messages import (
    precommit_of_backup,
    question_after_restart,
)
from consensus_lab.protocols.three_phase_commit.teaching.words.thoughts import (
    is_stuck,
    reaction,
    reason_for_decision,
    verdict_among,
)
from consensus_lab.protocols.three_phase_commit.termination import (
    TerminatingParticipant,
)
from consensus_lab.protocols.two_phase_commit.teaching import board as two_phase
from consensus_lab.protocols.two_phase_commit.teaching.coordinators import (
    COUNTS,
    tally_of_all,
)
from consensus_lab.protocols.two_phase_commit.teaching.lanes import DATA, OUTCOME
from consensus_lab.protocols.two_phase_commit.teaching.split import (
    at_stake,
    participants_disagree,
    split_in,
)
from consensus_lab.protocols.two_phase_commit.teaching.trial import effects_of

__all__ = [
    "ALONE",
    "WORDING",
    "board",
    "phase",
    "plain_witness",
    "reaction",
    "reason_for_decision",
]

ALONE = "alone"
"""The topic of what a participant would do if it heard nothing more."""
RECORD = "record"
"""The topic of the PreCommit on a crashed coordinator's disk."""
STUCK = "stuck"
"""The topic of a backup whose reports allow neither outcome."""
MESSAGES_BY_PHASE = (
    two_phase.VOTES | {"CanCommit"},
    frozenset({"PreCommit", "PreAck", "PreAbort", "PreAbortAck"}),
    two_phase.DECIDING,
)
"""A backup's election and its questions are not listed: they can come in any phase."""

# The names of the messages that each tally is about.
_CONFIRMING = frozenset({"PreCommit", "PreAck", "PreAbort", "PreAbortAck"})
_REPORTING = frozenset({"StateRequest", "StateReport"})
# No story is about these messages while they are in flight.
_LINGERING = frozenset({"PreAck", "Election", "StateRequest"})


def board(view: View) -> Board:
    """Draw the board of two-phase commit, and add what the third phase brings."""
    # `remembered` also has the nodes that are down, as their disks would restore them.
    participants = {
        node: process
        for node, process in remembered(view).items()
        if isinstance(process, Participant)
    }
    # `promise` is the class of the record that a participant writes for a yes vote. It
    # is the same for all participants.
    any_participant = next(iter(participants.values()))
    yes_record = any_participant.promise
    basic_board = two_phase.board(view, yes_record)
    grid = basic_board.body
    assert isinstance(grid, Grid)

    cells = dict(grid.cells)
    for node, participant in participants.items():
        if participant.value == SPENT:  # a client has withdrawn the money
            chip = Chip(tr("spent"), "amber", "solid")
            if node in split_in(view).nodes:
                chip = at_stake(chip)
            is_pending = m.Withdraw() in unwritten(view, node)
            cells[node, DATA] = not_on_disk(chip) if is_pending else chip
        elif participant.state is m.State.READY and yes_record is m.Promised:
            # In the variant that writes this record, only PreCommit takes the lock.
            cells[node, DATA] = Chip(tr("no lock"), "amber")

    return _with_roles(view, basic_board)._replace(
        body=_with_status_head(view, grid._replace(cells=cells)),
        phases=_phases(view),
        thought=_reason_for_giving_up(view) or basic_board.thought,
        details=basic_board.details - {COUNTS},
        lingering=basic_board.lingering | _LINGERING,
        reworded={**basic_board.reworded, **_reworded(view)},
    )


def _reworded(view: View) -> dict[tuple[Address, str], tuple[Chip, str]]:
    """The words for the messages whose meaning depends on the sender."""
    reworded = {}
    for node, process in view.cast.processes.items():
        if isinstance(process, Participant):
            reworded[node, "PreCommit"] = precommit_of_backup()
    for node in view.processes:
        if field_of(view, node, "state") is m.State.RECOVERING:
            reworded[node, "DecisionRequest"] = question_after_restart()
    return reworded


def _with_roles(view: View, basic_board: Board) -> Board:
    """Add the words beside each node that two-phase commit does not have."""
    badges = dict(basic_board.badges)
    standings = dict(basic_board.standings)
    role = tr("tries to lead") if _count_backups(view) > 1 else tr("backup")
    for node, process in remembered(view).items():
        if isinstance(process, Coordinator):
            standings[node] = _standing_of_coordinator(view, node, standings[node])
        elif isinstance(process, Participant) and node in view.processes:
            standing = standings.setdefault(node, _standing_of(node, process))
            if process.leads or _is_announcing_as_backup(view, node):
                bank = badges[node]._replace(tone="grey")
                standings[node] = standing._replace(facts=(*standing.facts, bank))
                badges[node] = Chip(role)
    return basic_board._replace(badges=badges, standings=standings)


def _standing_of_coordinator(view: View, node: Address, basic: Standing) -> Standing:
    coordinator = view.processes.get(node)
    if not isinstance(coordinator, Coordinator):  # It is down.
        if remembered(view)[node].state is not m.State.PRECOMMIT:
            return basic
        record = Chip(tr("precommit"), "teal", label=tr("disk:"), topic=RECORD)
        return basic._replace(facts=(record, *basic.facts))
    if coordinator.state is m.State.RECOVERING:
        return basic._replace(rank="member")  # It follows what the others have decided.
    if _counts_preacks(coordinator):
        return basic._replace(tally=_tally_of_preacks(coordinator))
    if basic.tally and coordinator.informed and participants_disagree(view):
        return basic._replace(tally=basic.tally._replace(topic=COUNTS))
    if _has_learned_outcome(view, node, coordinator):
        decision, *others = basic.facts
        news = decision._replace(label=tr("knows:"))
        return basic._replace(rank="member", facts=(news, *others))
    return basic


def _has_learned_outcome(view: View, node: Address, coordinator: Coordinator) -> bool:
    """Whether a restarted coordinator has the outcome that others reached before it."""
    has_crashed = bool(records(view, node, m.PreCommit)) and not coordinator.votes
    firsts = _first_decisions(view)
    is_from_others = len(firsts) == 1 and firsts[0].node != node
    return has_crashed and is_from_others and node in dict(view.decisions)


def _with_status_head(view: View, grid: Grid) -> Grid:
    """Rename the last column, because the states of the second phase are no outcome."""
    if participants_disagree(view):
        return grid  # Its head says that the nodes disagree.
    status = Column(Chip(tr("status"), "grey"))
    return grid._replace(columns={**grid.columns, OUTCOME: status})


def _count_backups(view: View) -> int:
    return sum(
        isinstance(process, Participant) and process.leads
        for process in view.processes.values()
    )


def _is_announcing_as_backup(view: View, node: Address) -> bool:
    """Whether an elected backup has decided, and no coordinator has taken its place.

    It forgets its role when it decides, but keeps its reports until it crashes.
    """
    backup = view.processes[node]
    if not isinstance(backup, TerminatingParticipant):
        return False
    if not backup.reports or _count_backups(view) > 0:
        return False
    verdicts = [first.value for first in _first_decisions(view) if first.node == node]
    return bool(verdicts) and not any(
        isinstance(process, Coordinator) and process.verdict in verdicts
        for process in view.processes.values()
    )


def _standing_of(node: Address, participant: Participant) -> Standing:
    """Mark a backup. Say what a timeout does to the rest."""
    if isinstance(participant, TerminatingParticipant) and participant.leads:
        return _standing_of_backup(participant, _tally_of_backup(participant))
    if isinstance(participant, QuorumParticipant) and participant.leads:
        if is_stuck(participant):
            stuck = at_stake(Chip(tr("can't decide"), topic=STUCK))
            return Standing("contender", "violet", (stuck,))
        return _standing_of_backup(participant, _tally_toward_quorum(participant))
    if participant.state not in (m.State.READY, m.State.PRECOMMIT):
        return Standing()
    timer = PATIENCE[participant.state](participant.tx)
    match verdict_among(effects_of(participant, timer, me=node, sender=node)):
        case m.Abort():
            plan = Chip(tr("aborts"), "grey")
        case m.Commit():
            plan = Chip(tr("commits"), "green")
        case _:
            return Standing()
    return Standing(facts=(plan._replace(label=tr("on timeout:"), topic=ALONE),))


def _standing_of_backup(backup: Participant, count: Tally) -> Standing:
    """A backup's tally is a detail until another participant has replied."""
    own_answers = 1 if isinstance(backup, QuorumParticipant) else 0
    if len(count.counted) <= own_answers:
        count = count._replace(topic=COUNTS)
    if isinstance(backup, QuorumParticipant):
        # Nobody has elected it, and there may be several, so it gets no star.
        return Standing("contender", "violet", tally=count)
    return Standing("leader", "violet", tally=count)


def _counts_preacks(coordinator: Coordinator) -> bool:
    """Whether a coordinator's tally counts the confirmations of PreCommit."""
    if coordinator.state is m.State.PRECOMMIT:
        return bool(coordinator.prepared)  # Until then, the full tally of votes stays.
    if isinstance(coordinator, QuorumCoordinator) and not coordinator.informed:
        return coordinator.commit_quorum.reached(coordinator.prepared)
    # If it has committed without all confirmations, its reason is the tally of votes.
    return coordinator.prepared == coordinator.participants and not coordinator.informed


def _tally_of_preacks(coordinator: Coordinator) -> Tally:
    if not isinstance(coordinator, QuorumCoordinator):
        return _tally_of_confirmations(coordinator.participants, coordinator.prepared)
    count = _tally_of_quorum(coordinator.commit_quorum, coordinator.prepared)
    return count if count.reached else count._replace(topic=COUNTS)


def _tally_of_confirmations(asked: Set[Address], confirmed: Set[Address]) -> Tally:
    text = tr("{count} of {all} got it", count=len(confirmed), all=len(asked))
    return tally_of_all(text, asked, confirmed)._replace(about=_CONFIRMING)


def _tally_of_quorum(quorum: Quorum, confirmed: Set[Address]) -> Tally:
    amount = tr("{count} agreed", count=len(confirmed))
    return tally(amount, quorum, confirmed)._replace(about=_CONFIRMING)


def _tally_of_backup(backup: TerminatingParticipant) -> Tally:
    """Count the reports, and then who has confirmed the backup's PreCommit."""
    reports = backup.reports
    if backup.awaited:
        told = {peer for peer, state in reports.items() if state is m.State.READY}
        return _tally_of_confirmations(told, told - backup.awaited)
    text = tr("{count} of {all} replied", count=len(reports), all=len(backup.peers))
    return tally_of_all(text, backup.peers, reports.keys())._replace(about=_REPORTING)


def _tally_toward_quorum(backup: QuorumParticipant) -> Tally:
    """Count who has confirmed the backup's proposal, or else who has reported."""
    if backup.proposal is not None:
        commits = isinstance(backup.proposal, m.PreCommit)
        quorum = backup.commit_quorum if commits else backup.abort_quorum
        return _tally_of_quorum(quorum, backup.confirmed)

    may_commit = bool(backup.reported(m.State.PRECOMMIT))
    quorum = backup.commit_quorum if may_commit else backup.abort_quorum
    amount = tr("{count} replied", count=len(backup.reports))
    return tally(amount, quorum, backup.reports)._replace(about=_REPORTING)


def _phases(view: View) -> Phases:
    """Mark the furthest phase that any node has entered."""
    processes = view.cast.processes.values()
    has_quorums = any(isinstance(process, QuorumParticipant) for process in processes)
    second_name = tr("2. get a quorum") if has_quorums else tr("2. precommit")
    names = (tr("1. vote"), second_name, tr("3. decide"))
    strip = partial(Phases, names, topic=two_phase.PHASES, messages=MESSAGES_BY_PHASE)
    # A participant that aborts without having voted yes has only voted no.
    deciders = [view.cast.processes[node] for node, _ in view.decisions]
    has_ended_voting = any(isinstance(process, Coordinator) for process in deciders)
    if has_ended_voting or _decisions_of_yes_voters(view):
        return strip(2, tr("commit or abort"))
    journals = [view.journal(node) for node in view.cast.addresses]
    if any(isinstance(record, m.PreCommit | m.PreAbort) for record in chain(*journals)):
        meaning = tr("announce that all said yes")
        if has_quorums:
            meaning = tr("for commit or for abort")
        answers = frozenset({"PreAck", "PreAbortAck"})
        return strip(1, meaning, answers=answers)
    meaning = tr("can everybody commit?")
    return strip(0, meaning, answers=two_phase.VOTES)


def _decisions_of_yes_voters(view: View) -> list[Decision]:
    return [
        decision
        for decision in view.decisions
        if records(view, decision.node, m.Prepared | m.Promised)
    ]


def _first_decisions(view: View) -> list[Decision]:
    """The first decision for each verdict. Its node cannot have been told it."""
    firsts: dict[object, Decision] = {}
    for decision in view.chronicle:
        firsts.setdefault(decision.value, decision)
    return list(firsts.values())


def _reason_for_giving_up(view: View) -> Thought | None:
    """Explain the latest abort of a participant that could have voted yes."""
    for node, verdict in reversed(view.chronicle):
        process = view.cast.processes[node]
        if not isinstance(process, Participant) or not isinstance(verdict, m.Abort):
            continue
        if process.willing and not records(view, node, m.Prepared | m.Promised):
            return Thought(node, tr("I have no record of voting yes, so I may abort."))
    return None


def plain_witness(view: View, invariant_name: str) -> str:
    """Say without notation how an invariant is violated. Empty if we have no words."""
    if invariant_name != "NONBLOCKING":
        return two_phase.plain_witness(view, invariant_name)
    commit = first_decision(view, m.Commit)
    in_doubt = [
        node
        for node in view.processes
        if field_of(view, node, "state") is m.State.READY
    ]
    if commit is None or not in_doubt:
        return ""
    return tr(
        "{node} committed while {other} was still in doubt",
        node=called(commit.node),
        other=in_doubt[0],
    )


# Messages are grouped into pictures in the same way as for two-phase commit.
phase = two_phase.phase
