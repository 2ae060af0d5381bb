"""Chooses the phase that stands in the margin of a sequence diagram, beside each row of a round.

The board marks one phase for a whole round. That will not do for a latecomer's messages, or for those that a round
sends to begin the next phase. So wherever the board says to which phase a message belongs, the message decides.

A reader would take such a heading for a step back, though. So without the details, the margin names only the phases to
which the run advances.
"""

from collections import Counter
from collections.abc import Sequence
from itertools import takewhile

from consensus_lab.board.deck import Deck
from consensus_lab.board.stills.events import StillEvent
from consensus_lab.board.stills.folding import FAULTS
from consensus_lab.kernel import Address
from consensus_lab.presentation.picture import Phases


def phases_of_rows(deck: Deck, at: int, rows: Sequence[Sequence[StillEvent]], of_summary: str = "") -> list[str]:
    """The phase of each row of a round. A row without one of its own has that of the arrow above it, or else below.

    The faults with which a round begins stay in the phase of its summary, if it has one.
    """
    own = [_commonest(_count_phases(deck, at, row)) for row in rows]
    phase = next(filter(None, own), _phase_of_board(deck, at))
    faults = takewhile(lambda row: of_summary and row[0].kind in FAULTS, rows)
    phases = [of_summary for _ in faults]
    for of_row in own[len(phases) :]:
        phase = of_row or phase
        phases.append(phase)
    return phases


def phase_of_summary(deck: Deck, at: int, folded: Sequence[StillEvent]) -> str:
    """The phase of a line that stands for these messages: the first phase if they begin there, or else that of most."""
    counts = _count_phases(deck, at, folded)
    before = deck.scene(at - 1, details=True).board.phases if counts else None
    if before and before.current == 0 and before.names[0] in counts:
        return before.names[0]
    return _commonest(counts) or _phase_of_board(deck, at)


def only_advances(deck: Deck, first: int, at: int, phases: Sequence[str]) -> list[str]:
    """The phases of a round's rows, with an empty text for each that the run has left behind or has yet to reach.

    The run is as far as its foremost node. If even that goes back, as it does for a new election, the run begins anew.
    The round `at` may also stand for those from `first` on.
    """
    strip = deck.scene(at, details=True).board.phases
    if strip is None or at == 0:
        return list(phases)
    reached = phase_of_run(deck, at)
    left = phase_of_run(deck, first - 1)
    ahead = strip.names[: strip.names.index(reached) + 1]
    advances = []
    for phase in (left, *phases):
        if phase in ahead:
            ahead = ahead[ahead.index(phase) :]
        advances.append(phase if phase in ahead else "")
    return advances[1:]


def phase_of_run(deck: Deck, at: int) -> str:
    """The phase of the foremost node at the end of a round. Empty before the first round."""
    phases = deck.scene(at, details=True).board.phases if at > 0 else None
    return phases.names[max([phases.current, *phases.elsewhere.values()])] if phases else ""


def _phase_of_board(deck: Deck, at: int) -> str:
    phases = deck.scene(at, details=True).board.phases
    return phases.names[phases.current] if phases else ""


def _count_phases(deck: Deck, at: int, events: Sequence[StillEvent]) -> Counter[str]:
    """How many of these messages belong to each phase."""
    messages = [event for event in events if event.kind == "message"]
    return Counter(filter(None, (_phase_of_message(deck, at, message) for message in messages)))


def _commonest(counts: Counter[str]) -> str:
    return max(counts, key=lambda phase: counts[phase], default="")


def _phase_of_message(deck: Deck, at: int, message: StillEvent) -> str:
    """Empty if the board does not list this message."""
    phases = deck.scene(at, details=True).board.phases
    if phases is None:
        return ""
    name = type(message.value).__name__
    possible = [index for index, names in enumerate(phases.messages) if name in names]
    if not possible:
        return ""
    if len(possible) == 1:
        return phases.names[possible[0]]
    # ZAB also sends a PROPOSAL to a follower that is catching up, for example. So the node that is behind decides.
    sender = _phase_of_node(deck.board_after(max(message.step - 1, 0)).phases or phases, message.lane)
    receiver = _phase_of_node(deck.board_after(max(message.ended - 1, 0)).phases or phases, message.to)
    behind = min(sender, receiver)
    nearest = min(possible, key=lambda index: abs(index - behind))
    return phases.names[nearest]


def _phase_of_node(phases: Phases, node: Address) -> int:
    return phases.elsewhere.get(node, phases.current)
