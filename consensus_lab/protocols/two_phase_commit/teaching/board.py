"""The board of two-phase commit. Three-phase commit builds on it.

`lanes` draws the participants, and `coordinators` what stands beside a coordinator.
"""

from __future__ import annotations

from collections.abc import Mapping

from consensus_lab.kernel import Address, Process, View
from consensus_lab.language.sentences import tr, translated
from consensus_lab.presentation.facts import (
    with_articles,
)
from consensus_lab.presentation.picture import Board, Chip, Phases, remembered
from consensus_lab.protocols.reading import records
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Commit,
    Prepared,
)
from consensus_lab.protocols.two_phase_commit.teaching.coordinators import (
    relies_on,
    standing_of,
    word_for,
)
from consensus_lab.protocols.two_phase_commit.teaching.lanes import lanes, takes_votes
from consensus_lab.protocols.two_phase_commit.teaching.words.captions import WORDING
from consensus_lab.protocols.two_phase_commit.variants import PaxosCommitCoordinator

PHASES = "phases"
"""The topic of the strip that names the phases."""

VOTES = frozenset({"Yes", "No"})
"""The names of the answers that end the first phase."""


def board(view: View, promise: type = Prepared) -> Board:
    """Draw a lane for each participant. The coordinators face them.

    `promise` is the class of the record that stands for a yes vote.
    """
    processes = remembered(view)  # A node that is down is shown as its disk has it.
    badges = {}
    standings = {}
    relied_on: set[Address] = set()
    for me, process in processes.items():
        badges[me] = Chip(translated(process.role))
        if process.role != "participant":
            standings[me] = standing_of(view, me, process, promise)
            relied_on |= relies_on(process)

    grid = lanes(view, promise, relied_on)
    note = _note_on_crashed_coordinator(view, processes, grid.rows)
    phases = _phases(view) if takes_votes(view) else None
    return Board(badges, grid, note, standings=standings, phases=phases)


def _phases(view: View) -> Phases:
    """The second phase begins when a coordinator has decided."""
    names = (tr("1. vote"), tr("2. decide"))
    processes = view.cast.processes
    if any(processes[node].role != "participant" for node, _ in view.decisions):
        return Phases(names, 1, tr("everybody does the same"), topic=PHASES)
    return Phases(names, 0, tr("can everybody commit?"), topic=PHASES, answers=VOTES)


def _note_on_crashed_coordinator(
    view: View, processes: Mapping[Address, Process], participants: tuple[Address, ...]
) -> Chip:
    """Say what a crashed coordinator's disk holds, which no running node can see."""
    coordinators = [me for me in processes if me not in participants]
    crashed = [me for me in coordinators if me not in view.processes]
    if not crashed:
        return Chip()
    node = crashed[0]

    process = processes[node]
    quorum = process.quorum if isinstance(process, PaxosCommitCoordinator) else None
    if quorum and not quorum.reached(quorum.members - set(crashed)):
        return Chip(
            tr("A majority of the coordinators is down, so no new ballot can succeed.")
        )

    decisions = records(view, node, Commit | Abort)
    if decisions:
        text = tr(
            "{node} has the decision on disk: {verdict}.",
            node=node,
            verdict=word_for(decisions[0]),
        )
    else:
        text = tr("{node} has no decision on disk.", node=node)
    return Chip(with_articles(text))  # turns "coordinator" into "the coordinator"


def phase(message: object) -> str | None:
    """Give Yes and No the same label, so that one picture shows all the votes."""
    return tr("votes") if type(message).__name__ in ("Yes", "No") else None


say = WORDING.say
