"""The board of two-phase commit. Three-phase commit builds on it.

`lanes` draws the participants, and `coordinators` what stands beside a coordinator.
"""

from collections.abc import Mapping
from functools import partial

from consensus_lab.kernel import CLIENT, Address, Process, View
from consensus_lab.kernel.context import Force, Send
from consensus_lab.language.sentences import tr, translated
from consensus_lab.presentation.facts import (
    Arrival,
    with_articles,
)
from consensus_lab.presentation.picture import Board, Chip, Phases, Standing, remembered
from consensus_lab.protocols.reading import records
from consensus_lab.protocols.two_phase_commit.cast import BACKUPS, TX
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Collecting,
    Commit,
    Prepared,
    State,
    VoteRequest,
)
from consensus_lab.protocols.two_phase_commit.participant import Participant
from consensus_lab.protocols.two_phase_commit.teaching.coordinators import (
    COUNTS,
    reason_of_coordinator,
    relies_on,
    standing_of,
    word_for,
)
from consensus_lab.protocols.two_phase_commit.teaching.lanes import (
    PHASES,
    VOTING,
    lacks_yes,
    lanes,
    reason_of_participant,
    takes_votes,
)
from consensus_lab.protocols.two_phase_commit.teaching.split import (
    at_stake,
    plain_witness,
)
from consensus_lab.protocols.two_phase_commit.teaching.trial import effects_of
from consensus_lab.protocols.two_phase_commit.teaching.words.captions import WORDING
from consensus_lab.protocols.two_phase_commit.teaching.words.messages import (
    ack_before_crash,
    decisions_passed_on,
    new_ballot,
    presumed_abort,
    promise_with_votes,
    recorded_abort,
    yes_before_crash,
)
from consensus_lab.protocols.two_phase_commit.teaching.words.transfer import (
    accounts_in,
    request_of,
)
from consensus_lab.protocols.two_phase_commit.variants import (
    PaxosCommitCoordinator,
    PresumedAbortCoordinator,
)

__all__ = [
    "DECIDING",
    "PHASES",
    "VOTES",
    "WORDING",
    "board",
    "phase",
    "plain_witness",
    "reaction",
    "say",
]

VOTES = frozenset({"Yes", "No"})
"""The names of the answers that end the first phase."""
DECIDING = frozenset({"Commit", "Abort", "Ack", "DecisionRequest"})
"""The names of the messages of the last phase."""

# No story is about these messages while they are in flight.
_LINGERING = frozenset({"Ack", "DecisionRequest", "Prepare", "Accepted"})


def board(view: View, promise: type = Prepared) -> Board:
    """Draw a lane for each participant. The coordinators face them.

    `promise` is the class of the record that stands for a yes vote.
    """
    processes = remembered(view)  # A node that is down is shown as its disk has it.
    badges = {}
    standings = {}
    relied_on: set[Address] = set()
    for me, process in processes.items():
        badges[me] = _badge(view, me, process)
        if process.role != "participant":
            standings[me] = standing_of(view, me, process, promise)
            relied_on |= relies_on(process)

    grid = lanes(view, promise, relied_on)
    for me in grid.rows:
        if me in relied_on and lacks_yes(view, me, processes[me], promise):
            standings[me] = Standing(facts=(at_stake(Chip(tr("yes not saved"))),))
        elif me not in view.processes and me in accounts_in(view):
            # The word "down" replaces its badge, so a fact says whose bank it is.
            standings[me] = Standing(facts=(badges[me]._replace(tone="grey"),))
    note = _note_on_crashed_coordinator(view, processes, grid.rows)
    phases = _phases(view) if takes_votes(view) else None
    return Board(
        badges,
        grid,
        note,
        standings=standings,
        phases=phases,
        thought=reason_of_coordinator(view) or reason_of_participant(view, promise),
        details=frozenset({PHASES, VOTING, COUNTS}),
        lingering=_lingering(view, grid.rows),
        reworded=_reworded(view, grid.rows),
        implied_words=(TX,),
    )


def _lingering(view: View, participants: tuple[Address, ...]) -> frozenset[str]:
    """The names of the messages that are not drawn while they wait in flight."""
    if any(me in BACKUPS for me in view.cast.addresses):
        # Each vote has three copies, whose lines would cross.
        return _LINGERING | VOTES
    if view.timeouts and any(records(view, me, Commit) for me in participants):
        return _LINGERING | {"Commit"}  # It may be a repeat that nobody needs.
    return _LINGERING


def _badge(view: View, me: Address, process: Process) -> Chip:
    """Say what a node is, unless its name says so."""
    account = accounts_in(view).get(me)
    if account:
        return Chip(tr("{owner}'s bank", owner=account.owner))
    if me in BACKUPS:
        return Chip(tr("backup"))
    return Chip() if me == process.role else Chip(translated(process.role))


def _reworded(
    view: View, participants: tuple[Address, ...]
) -> dict[tuple[Address, str], tuple[Chip, str]]:
    """The words for the messages whose meaning depends on the cast or the sender."""
    reworded = {}
    for participant in participants:
        for name, words in decisions_passed_on().items():
            reworded[participant, name] = words
        if participant not in view.processes:
            reworded[participant, "Ack"] = ack_before_crash()
        elif _has_lost_any_yes(view, participant):
            reworded[participant, "Yes"] = yes_before_crash()
    deciders = {node for node, _ in view.decisions}
    for me, process in view.cast.processes.items():
        if isinstance(process, PaxosCommitCoordinator):
            reworded[me, "Prepare"] = new_ballot()
            reworded[me, "Promise"] = promise_with_votes()
        elif records(view, me, Collecting) and not records(view, me, Commit):
            reworded[me, "Abort"] = recorded_abort()
        elif (
            isinstance(process, PresumedAbortCoordinator)
            and me not in deciders
            and _has_no_record(view, me)
        ):
            reworded[me, "Abort"] = presumed_abort()
    request = request_of(view)
    if request:
        reworded[CLIENT, "Begin"] = request
    return reworded


def _has_lost_any_yes(view: View, me: Address) -> bool:
    """Whether a Yes from this participant can only date from before a crash."""
    if view.undisturbed or not lacks_yes(view, me, remembered(view)[me], Prepared):
        return False
    # Other faulty participants may vote yes without ever writing it.
    initial = view.cast.processes[me]
    if not isinstance(initial, Participant):
        return False
    vote = effects_of(initial, VoteRequest("T1"), me=me, sender=initial.coordinator)
    order = [type(effect) for effect in vote if isinstance(effect, Send | Force)]
    return order == [Send, Force]


def _has_no_record(view: View, me: Address) -> bool:
    """Whether this node is a coordinator that knows nothing of the transaction."""
    process = remembered(view)[me]
    return isinstance(process, Coordinator) and process.state is State.INIT


def _phases(view: View) -> Phases:
    """The second phase begins when a coordinator has decided."""
    names = (tr("1. vote"), tr("2. decide"))
    messages = (VOTES | {"VoteRequest"}, DECIDING)
    strip = partial(Phases, names, topic=PHASES, messages=messages)
    processes = view.cast.processes
    if any(processes[node].role != "participant" for node, _ in view.decisions):
        return strip(1, tr("everybody does the same"))
    return strip(0, tr("can everybody commit?"), answers=VOTES)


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


def reaction(step: Arrival) -> str | None:
    """Explain a repeated or presumed decision, and a message that comes after one."""
    name = type(step.message).__name__  # Three-phase commit has classes of its own.
    if name == "AcksOverdue" and step.sends(Commit, Abort):
        return tr("Not all have confirmed my decision, so I send it again.")
    verdict = dict(step.before.decisions).get(step.to)
    if verdict is None and name == "DecisionRequest" and _presumes_abort(step):
        return tr("I have no record of this transfer, so my answer is abort.")
    if verdict is None or step.old != step.new:
        return None
    if step.message == verdict:
        return tr("I already know this decision, so nothing changes.")
    if name in ("VoteRequest", "CanCommit") and isinstance(verdict, Abort):
        return tr("I am asked too late: I have already aborted.")
    return None


def _presumes_abort(step: Arrival) -> bool:
    """Whether a coordinator that knows nothing of the transaction answers abort."""
    return bool(step.sends(Abort)) and _has_no_record(step.before, step.to)


def phase(message: object) -> str | None:
    """Give Yes and No the same label, so that one picture shows all the votes."""
    return tr("votes") if type(message).__name__ in ("Yes", "No") else None


say = WORDING.say
