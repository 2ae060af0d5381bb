"""A branch as a space-time diagram to be drawn line by line: which rows show, which arrows pass, on what track.

Row 0 is the world as it was switched on; row n is the n-th step. Most rows are one line. A row has more when its labels
need them: each different message leaves on a line of its own, and the event keeps the first line to itself unless there
is room beside it. So no label has to be cut. `diagram_renderer` draws the lines.
"""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass

from consensus_lab.kernel import Address, Decide
from consensus_lab.language.line_breaks import columns
from consensus_lab.scenarios.costs import left
from consensus_lab.scenarios.spacetime import Arrow, Row, SpaceTime
from consensus_lab.sim import World, WorldStep
from consensus_lab.tui.describe import fault_text, node_status
from consensus_lab.tui.labels import event_forms, forms, usual
from consensus_lab.tui.view_model import Hidden

BUCKET = 64
"""Rows per bucket of the index of arrows: to draw a row, only its own bucket is searched."""

MOST_LINES = 40
"""A row has at most so many lines. The messages that are left share the last one."""

LEAST_PITCH = 5
"""Lanes are at least so many cells apart. If they then need more than the window, the diagram scrolls sideways."""

START = Row(None, "", "", (), ())


class LanePlaces:
    """Where the lanes are in a diagram of some width."""

    def __init__(self, lanes: Sequence[Address], width: int) -> None:
        self.lanes = tuple(lanes)
        self.pitch = max(width // max(len(lanes), 1), LEAST_PITCH)  # cells from lane to lane
        self.width = max(width, self.pitch * len(lanes))
        first = (self.width - self.pitch * (len(lanes) - 1)) // 2
        self.at = {address: first + number * self.pitch for number, address in enumerate(lanes)}


@dataclass(frozen=True)
class PassingArrow:
    """An arrow in one line: what it does there, and on which track it runs, counted from the lane of its receiver."""

    arrow: Arrow
    track: int
    does: str = "passes"  # or "leaves" or "ends"


@dataclass(frozen=True)
class DiagramLine:
    """Everything to draw in one line. Rows are numbered like steps: row 0 is the world before the first one."""

    row: int
    part: int  # which line of its row; the event itself stands on line 0
    event: Row
    arrows: tuple[PassingArrow, ...]
    node_status: tuple[str, ...]  # of each lane: up, down or paused
    decided: bool
    texts: tuple[str, ...] = ()  # the possible labels of the event, longest first


class Diagram:
    """The rows of one branch. `extend` adds steps. Another branch, width or choice of hidden things needs a new one."""

    def __init__(self, start: World, hidden: Hidden | None = None, width: int = 0) -> None:
        self.hidden = hidden or Hidden()
        self.start = start
        self.lanes = tuple(a for a in start.cast.addresses if a not in self.hidden.nodes)
        self.places = LanePlaces(self.lanes, width)
        self.space = SpaceTime(start.cast.addresses, start)
        self.steps: list[WorldStep] = []
        self.shown: list[int] = []  # the row of each line; hidden rows have none
        self._leaves: dict[int, int] = {}  # on which line of its row a message leaves
        self._tracks: dict[int, int] = {}
        self._busy: dict[tuple[Address, bool], list[Arrow]] = defaultdict(list)
        self._buckets: dict[int, list[Arrow]] = defaultdict(list)
        self._place = {address: place for place, address in enumerate(start.cast.addresses)}
        self._open: list[Arrow] = []  # the arrows that no bucket after the newest row's has yet
        self._enter(self.space.arrows)
        self._give_lines(0, START, self.space.arrows)

    def __len__(self) -> int:
        """The number of all rows, including hidden ones."""
        return len(self.steps) + 1

    def extend(self, steps: Sequence[WorldStep]) -> None:
        """Add the new steps of the branch."""
        for step in steps[len(self.steps) :]:
            self._add(step)

    def _add(self, step: WorldStep) -> None:
        self.steps.append(step)
        number = len(self.steps)
        row = self.space.add(step)
        if number % BUCKET == 0:
            self._open = [arrow for arrow in self._open if arrow.ended is None or arrow.ended + 1 >= number]
            self._buckets[number // BUCKET] = list(self._open)
        self._enter(row.sent)
        if self._shows(row):
            self._give_lines(number, row, row.sent)

    def _give_lines(self, number: int, row: Row, sent: Sequence[Arrow]) -> None:
        """Give the row as many lines as its messages need."""
        messages: dict[tuple[Address, str, str], list[Arrow]] = defaultdict(list)
        for arrow in filter(self._shows_arrow, sent):
            messages[arrow.sender, arrow.label, arrow.facts].append(arrow)
        last = first = _line_of_ends(row)
        if messages and row.actor is not None and not self._has_room(number, row, next(iter(messages.values()))):
            first = 1
        for line, arrows in enumerate(messages.values(), first):
            last = min(line, MOST_LINES - 1)
            self._leaves.update((arrow.serial, last) for arrow in arrows)
        self.shown += [number] * (last + 1)

    def _has_room(self, number: int, row: Row, arrows: Sequence[Arrow]) -> bool:
        """Whether one line has room for the event's label on one side of its lane, and this message on the other."""
        at, width, track = self.places.at, self.places.width, self.places.pitch // 2
        texts = self._texts(number)
        if not texts:
            return True
        if arrows[0].sender != row.actor or row.actor not in at:
            return False
        lane = at[arrows[0].sender]
        to_the_right = {at[arrow.to] >= lane for arrow in arrows}
        if len(to_the_right) > 1:
            return False
        right = to_the_right.pop()
        behind, ahead = (lane, width - lane - 1) if right else (width - lane - 1, lane)
        if any((at.get(arrow.sender, -1) < lane) == right or arrow.lost for arrow in row.ended):
            behind -= track
        reach = max(abs(at[arrow.to] - lane) for arrow in arrows)
        label = columns(usual(forms(arrows[0].label, arrows[0].facts)))
        return behind >= columns(usual(texts)) + 2 and max(reach - 2 * track - 1, ahead - reach - track) >= label + 2

    def _texts(self, number: int) -> tuple[str, ...]:
        row, step = self.space.rows[number - 1], self.steps[number - 1]
        if row.actor is None:
            return (fault_text(step.choice),)
        sender = getattr(step.choice, "sender", "")
        return event_forms(row, step, sender=sender if sender in self.hidden.nodes else "")

    def _enter(self, arrows: Sequence[Arrow]) -> None:
        for arrow in arrows:
            if self._shows_arrow(arrow):
                self._tracks[arrow.serial] = self._track(arrow)
                self._buckets[(arrow.sent + 1) // BUCKET].append(arrow)
                self._open.append(arrow)

    def _track(self, arrow: Arrow) -> int:
        """The first track beside the receiver's lane that is free by now (greedy interval colouring)."""
        tracks = self._busy[arrow.to, self._place.get(arrow.sender, -1) < self._place[arrow.to]]
        for number, holder in enumerate(tracks):
            if holder.ended is not None and holder.ended < arrow.sent:
                tracks[number] = arrow
                return number
        tracks.append(arrow)
        return len(tracks) - 1

    # -- what is hidden ----------------------------------------------------------------------------------------------

    def _shows_arrow(self, arrow: Arrow) -> bool:
        seen = arrow.to in self._place and not {arrow.sender, arrow.to} & self.hidden.nodes
        return seen and arrow.label not in self.hidden.kinds

    def _shows(self, row: Row) -> bool:
        """A row is hidden with its node or its kind, unless an arrow that is not hidden begins or ends there."""
        if any(map(self._shows_arrow, (*row.sent, *row.ended))):
            return True
        return row.actor not in self.hidden.nodes and not {row.verb, row.label} & self.hidden.kinds

    def line_of(self, row: int) -> int:
        """The first line of a row; for a hidden one, that of the last row shown before it."""
        return bisect_left(self.shown, self.shown[bisect_right(self.shown, row) - 1])

    def last_line_of(self, row: int) -> int:
        """The last line of the same row."""
        return bisect_right(self.shown, row) - 1

    def lines(self, horizon: int) -> int:
        """The number of lines for the rows up to `horizon`."""
        return bisect_right(self.shown, horizon)

    # -- drawing -----------------------------------------------------------------------------------------------------

    def line(self, line: int) -> DiagramLine:
        """The parts of this line."""
        row = self.shown[line]
        part = line - bisect_left(self.shown, row)
        event = self.space.rows[row - 1] if row else START
        passing = tuple(
            PassingArrow(arrow, self._tracks[arrow.serial], does)
            for arrow in self._buckets.get(row // BUCKET, ())
            if arrow.sent + 1 <= row and (does := self._does(arrow, row, part, _line_of_ends(event)))
        )
        if row == 0:
            return DiagramLine(0, part, event, passing, tuple("up" for _ in self.lanes), False)
        step = self.steps[row - 1]
        status = tuple(node_status(step.world, lane) for lane in self.lanes)
        decided = any(isinstance(effect, Decide) for effect in left(step))
        return DiagramLine(row, part, event, passing, status, decided, self._texts(row))

    def _does(self, arrow: Arrow, row: int, part: int, ends: int) -> str:
        """What an arrow that has been sent does in this line of this row; nothing if it is not there."""
        if arrow.sent + 1 == row:
            leaves = self._leaves[arrow.serial]
            return "leaves" if part == leaves else "passes" if part > leaves else ""
        if arrow.ended is None or row <= arrow.ended:
            return "passes"
        if row > arrow.ended + 1:
            return ""
        return "ends" if part == ends else "passes" if part < ends else ""


def _line_of_ends(row: Row) -> int:
    """The line of a row on which messages end.

    An event on a link has no lane to stand beside, so its words need a whole line.
    """
    return 1 if row.verb and row.actor is None and (row.sent or row.ended) else 0
