"""A branch as a space-time diagram in box-drawing characters. Time runs down, and each node has a vertical lane.

Row 0 is the world as it was switched on, and row n is the n-th step. A message leaves its sender along a row, turns
down into a track beside its receiver's lane, and turns again in the row in which it arrives::

    p1          p2
    ●─Yes─────╮ │      the arrow leaves
    │         ┆ │      it passes on its track
    │         ╰▶○      it ends

Most rows are one line. A row has more when its labels need them: each different message leaves on a line of its own,
and the event keeps the first line to itself unless there is room beside it. So no label has to be cut.

`Diagram` works out which rows are shown, and which arrows use which tracks. `DiagramRenderer` draws one line of it.
"""

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Sequence
from dataclasses import dataclass
from itertools import groupby
from typing import Literal, NamedTuple

from consensus_lab.kernel import Address, Decide
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.steps import choice_label
from consensus_lab.scenarios.costs import left
from consensus_lab.scenarios.spacetime import Arrow, Row, SpaceTime
from consensus_lab.sim import World, WorldStep
from consensus_lab.sim.moves import OfEnvelope
from consensus_lab.tui.describe import node_status
from consensus_lab.tui.step_view.labels import Labels, event_forms, forms, usual
from consensus_lab.tui.step_view.view_model import Hidden

MOST_LINES = 40
"""A row has at most so many lines. The messages that are left share the last one."""

LEAST_PITCH = 5
"""Lanes are at least so many cells apart. If they then need more than the window, the diagram scrolls sideways."""

OUTSIDE = -1
"""The position of a sender that has no lane, such as the client. Its messages come in from the left edge."""

START = Row(actor=None, verb="", label="", sent=(), ended=())
"""Row 0, which stands for the state before the first step. Nothing happens in it."""

ArrowPart = Literal["leaves", "passes", "ends"]


class LanePlaces:
    """The x positions of the lanes (the nodes' vertical lines) in a diagram. They are evenly spaced, and centered."""

    def __init__(self, lanes: Sequence[Address], width: int) -> None:
        self.pitch = max(width // max(len(lanes), 1), LEAST_PITCH)  # cells from lane to lane
        self.width = max(width, self.pitch * len(lanes))
        first_x = (self.width - self.pitch * (len(lanes) - 1)) // 2
        self.at = {address: first_x + number * self.pitch for number, address in enumerate(lanes)}  # the x of each lane


@dataclass(frozen=True)
class PassingArrow:
    """The part of a message's arrow that lies in one line of the diagram."""

    arrow: Arrow
    track: int  # which of the vertical tracks beside the receiver's lane it runs down, counted from 0
    does: ArrowPart = "passes"  # whether it leaves its sender in this line, only passes through, or ends here


@dataclass(frozen=True)
class DiagramLine:
    """Everything to draw in one line. Rows are numbered like steps: row 0 is the world before the first one."""

    row: int
    part: int  # which line of its row this is; the event itself stands on line 0
    event: Row
    arrows: tuple[PassingArrow, ...]
    node_status: tuple[str, ...]  # of each lane: up, down or paused
    decided: bool  # whether a node announces a decision in this row
    texts: tuple[str, ...] = ()  # the possible labels of the event, longest first


class Diagram:
    """The layout of one branch as a space-time diagram: which rows are shown, and where the messages' arrows run.

    Each step has a row of one or more text lines. Each node has a vertical lane, and a message in flight runs down a
    track beside its receiver's lane. `extend` adds steps. For another branch, width or set of hidden things, make a new
    diagram.
    """

    def __init__(self, start: World, hidden: Hidden | None = None, width: int = 0) -> None:
        self.hidden = hidden or Hidden()
        self.start = start
        addresses = start.cast.addresses
        self.lanes = tuple(address for address in addresses if address not in self.hidden.nodes)
        self.places = LanePlaces(self.lanes, width)
        self.space = SpaceTime(addresses, start)  # has the rows and arrows, including the hidden ones
        self.steps: list[WorldStep] = []
        # The row of each line. For example, [0, 1, 1, 3] says that row 1 has two lines, and that row 2 is hidden.
        self.shown: list[int] = []
        self._lane_numbers = {address: number for number, address in enumerate(addresses)}
        # These two have the arrows that are not hidden, by their serial numbers.
        self._departure_lines: dict[int, int] = {}  # on which line of its row the arrow leaves
        self._arrows_and_tracks: dict[int, tuple[Arrow, int]] = {}
        # For each receiver and side of its lane (True is the left), the latest arrow on each track.
        self._last_arrow_on_track: dict[tuple[Address, bool], list[Arrow]] = defaultdict(list)
        self._add_lines(0, START, self.space.arrows)

    def extend(self, steps: Sequence[WorldStep]) -> None:
        """Add the next steps of the branch."""
        for step in steps:
            self.steps.append(step)
            row = self.space.add(step)
            if self._shows_row(row):
                self._add_lines(len(self.steps), row, row.sent)

    def _add_lines(self, row_number: int, row: Row, sent: Sequence[Arrow]) -> None:
        """Give a step's row as many text lines as its sent messages need, and give each message's arrow a track."""
        # The arrows of a broadcast have the same label, so they leave on one line.
        arrows_by_label: dict[tuple[Address, str, str], list[Arrow]] = defaultdict(list)
        for arrow in filter(self._shows_arrow, sent):
            self._arrows_and_tracks[arrow.serial] = (arrow, self._assign_track(arrow))
            arrows_by_label[arrow.sender, arrow.label, arrow.facts].append(arrow)
        broadcasts = list(arrows_by_label.values())

        first_line = _arrival_line(row)
        if broadcasts and row.actor is not None and not self._fit_on_one_line(row_number, row, broadcasts[0]):
            first_line = 1  # Line 0 is left to the event's label.
        last_line = _arrival_line(row)
        for line, arrows in enumerate(broadcasts, first_line):
            last_line = min(line, MOST_LINES - 1)
            for arrow in arrows:
                self._departure_lines[arrow.serial] = last_line
        self.shown += [row_number] * (last_line + 1)  # `shown` has the row's number once for each of its lines.

    def _fit_on_one_line(self, row_number: int, row: Row, arrows: Sequence[Arrow]) -> bool:
        """Whether one text line has room for both the event's label and these departing arrows with their label.

        The arrows must all go to one side of the acting node's lane, and the event's label goes on the other side:

            Prepare ●─Promise─────╮
        """
        event_labels = self._labels_of_event(row_number)
        if not event_labels:
            return True
        x_of = self.places.at
        sender = arrows[0].sender
        if sender != row.actor or sender not in x_of:
            return False
        lane_x = x_of[sender]
        directions = {x_of[arrow.to] >= lane_x for arrow in arrows}  # True is to the right.
        if len(directions) > 1:
            return False  # The arrows take up both sides.
        go_right = directions.pop()

        cells_on_left = lane_x
        cells_on_right = self.places.width - lane_x - 1
        cells_for_arrows = cells_on_right if go_right else cells_on_left
        cells_for_event = cells_on_left if go_right else cells_on_right
        track_cells = self.places.pitch // 2  # Vertical tracks may take up half of the distance between two lanes.
        for arriving_arrow in row.ended:
            comes_from_left = x_of.get(arriving_arrow.sender, OUTSIDE) < lane_x
            if comes_from_left == go_right or arriving_arrow.lost:
                cells_for_event -= track_cells  # This arrow may end on the same side as the event's label.
                break

        # The message's label may stand on the longest arrow, between the tracks, or beyond that arrow's receiver.
        longest_arrow = max(abs(x_of[arrow.to] - lane_x) for arrow in arrows)
        cells_on_arrow = longest_arrow - 2 * track_cells - 1
        cells_beyond_arrow = cells_for_arrows - longest_arrow - track_cells
        # A label has several `forms` of different lengths. We reserve room for the `usual` one, and a cell on each
        # side.
        event_width = columns(usual(event_labels)) + 2
        message_width = columns(usual(forms(arrows[0].label, arrows[0].facts))) + 2
        return cells_for_event >= event_width and max(cells_on_arrow, cells_beyond_arrow) >= message_width

    def _labels_of_event(self, row_number: int) -> tuple[str, ...]:
        """The possible labels of the event in this row, longest first."""
        row = self.space.rows[row_number - 1]
        step = self.steps[row_number - 1]
        if row.actor is None:
            return (choice_label(step.choice),)
        # If the sender is hidden, no arrow shows where the message came from. Then the label must name the sender.
        sender = step.choice.sender if isinstance(step.choice, OfEnvelope) else ""
        return event_forms(row, step, sender=sender if sender in self.hidden.nodes else "")

    def _assign_track(self, arrow: Arrow) -> int:
        """Return the number of the first free track beside the receiver's lane, and reserve it for this arrow.

        A track is a column in which a message in flight runs down. It is free once its last arrow has ended.
        """
        comes_from_left = self._lane_numbers.get(arrow.sender, OUTSIDE) < self._lane_numbers[arrow.to]
        last_arrows = self._last_arrow_on_track[arrow.to, comes_from_left]
        for track, last_arrow in enumerate(last_arrows):
            if last_arrow.ended is not None and last_arrow.ended < arrow.sent:
                last_arrows[track] = arrow
                return track
        last_arrows.append(arrow)
        return len(last_arrows) - 1

    # -- what is hidden ------------------------------------------------------------------------------------------------

    def _shows_arrow(self, arrow: Arrow) -> bool:
        if arrow.to not in self._lane_numbers:
            return False  # It goes to the outside, which has no lane.
        if arrow.sender in self.hidden.nodes or arrow.to in self.hidden.nodes:
            return False
        return arrow.label not in self.hidden.kinds

    def _shows_row(self, row: Row) -> bool:
        """A row is hidden with its node or its kind of event, unless a visible arrow begins or ends there."""
        if any(self._shows_arrow(arrow) for arrow in (*row.sent, *row.ended)):
            return True
        is_hidden_kind = row.verb in self.hidden.kinds or row.label in self.hidden.kinds
        return row.actor not in self.hidden.nodes and not is_hidden_kind

    def line_of(self, row: int) -> int:
        """The first line of a row. For a hidden row, that of the last row that is shown before it."""
        # `shown` is the sorted list of each line's row number, such as [0, 1, 1, 3].
        shown_row = self.shown[self.last_line_of(row)]
        return bisect_left(self.shown, shown_row)

    def last_line_of(self, row: int) -> int:
        """The last line of a row. For a hidden row, that of the last row that is shown before it."""
        return bisect_right(self.shown, row) - 1

    # -- what one line has ---------------------------------------------------------------------------------------------

    def line(self, line: int) -> DiagramLine:
        """Collect all that is to be drawn in the line with this number."""
        row = self.shown[line]
        line_in_row = line - bisect_left(self.shown, row)
        if row == 0:
            arrows = self._arrows_in_line(START, self.start, row, line_in_row)
            return DiagramLine(row, line_in_row, START, arrows, node_status=("up",) * len(self.lanes), decided=False)
        event = self.space.rows[row - 1]
        step = self.steps[row - 1]
        arrows = self._arrows_in_line(event, step.world, row, line_in_row)
        statuses = tuple(node_status(step.world, lane) for lane in self.lanes)
        performed_effects = left(step)  # These exclude the effects that are still waiting for the disk.
        decided = any(isinstance(effect, Decide) for effect in performed_effects)
        return DiagramLine(row, line_in_row, event, arrows, statuses, decided, texts=self._labels_of_event(row))

    def _arrows_in_line(self, event: Row, world: World, row: int, line_in_row: int) -> tuple[PassingArrow, ...]:
        """The visible arrows in one line of a row, oldest first. `world` is the state after the row's event."""
        serials = {envelope.serial for envelope in world.network.undelivered}
        serials |= {arrow.serial for arrow in event.ended}
        arrows = []
        for serial in sorted(serials):
            if serial not in self._arrows_and_tracks:
                continue  # It is hidden.
            arrow, track = self._arrows_and_tracks[serial]
            arrow_part = self._what_arrow_does(arrow, event, row, line_in_row)
            if arrow_part is not None:
                arrows.append(PassingArrow(arrow, track, arrow_part))
        return tuple(arrows)

    def _what_arrow_does(self, arrow: Arrow, event: Row, row: int, line_in_row: int) -> ArrowPart | None:
        """Whether an arrow "leaves", "passes" or "ends" in one line of a row. None if it is not in that line at all."""
        step_index = row - 1  # `arrow.sent` and `arrow.ended` are indexes of steps, which count from 0.
        if arrow.sent == step_index:
            departure_line = self._departure_lines[arrow.serial]
            if line_in_row < departure_line:
                return None
            return "leaves" if line_in_row == departure_line else "passes"
        if arrow.ended == step_index:
            arrival_line = _arrival_line(event)
            if line_in_row > arrival_line:
                return None
            return "ends" if line_in_row == arrival_line else "passes"
        return "passes"


def _arrival_line(row: Row) -> int:
    """The line of a row on which arrows end.

    That is line 0, except for an event on a link, such as a cut. Such an event belongs to no node, so its label takes
    all of line 0.
    """
    is_on_link = row.verb != "" and row.actor is None
    has_arrows = bool(row.sent or row.ended)
    return 1 if is_on_link and has_arrows else 0


# -- drawing a line ----------------------------------------------------------------------------------------------------
# Each kind of event has a sign of its own and a label, so color is never needed. The result is characters with the
# names of their colors, and a widget draws them.

SIGNS = {
    "fire": ("◆", "timer"),
    "sync": ("◇", "disk"),
    "submit": ("●", "client"),
    "crash": ("✗", "fault"),
    "stop": ("✗", "fault"),
    "pause": ("▼", "fault"),
    "recover": ("▲", "repair"),
    "resume": ("▲", "repair"),
}
"""For each verb, the sign on the lane of the node that acts, and its color. The help screen explains them."""

SENDS = "●"
RECEIVES = "○"
DECIDES = "★"
REFUSES = "⊘"
LIFELINES = {"up": "│", "paused": "╎"}
ABOUT_MESSAGES = ("drop", "duplicate", "delay")
"""The verbs of events that happen to a message, and so put no sign on a lane."""

# Where several things are drawn in one cell, the one with the highest rank is seen.
RANK_LANE = 1
RANK_TRACK = 2
RANK_HORIZONTAL = 3
RANK_CORNER = 4
RANK_LABEL_BESIDE = 5
RANK_LABEL_ON_TOP = 6
RANK_ARROWHEAD = 6
RANK_LOST = 7
RANK_SENDER = 8
RANK_EVENT = 9

# Horizontal directions.
LEFTWARD = -1
RIGHTWARD = 1


class Anchor(NamedTuple):
    """A place for a label, which begins next to the cell `x` and extends LEFTWARD or RIGHTWARD."""

    x: int
    direction: int


class DiagramRenderer:
    """Draws any line of a diagram."""

    def __init__(self, diagram: Diagram) -> None:
        self.lanes = diagram.lanes
        self.labels = Labels(diagram.start.cast)
        self.at: dict[Address, int] = diagram.places.at  # the x of each lane
        self.pitch: int = diagram.places.pitch
        self.width = diagram.places.width

    def draw(self, line: DiagramLine) -> ColouredRuns:
        """Draw lanes, arrows and signs first, so that the labels can look for the room that is left."""
        cells = Cells(self.width)
        for lane, status in zip(self.lanes, line.node_status, strict=True):
            if status != "down":
                cells.join(self.at[lane], UP | DOWN, "lane", RANK_LANE)
                cells.put(self.at[lane], LIFELINES[status], "lane", RANK_LANE)
        for passing in line.arrows:
            self._draw_arrow(cells, passing)
        self._draw_signs(cells, line)
        if line.part == 0:
            self._label_event(cells, line)
        self._label_message(cells, line)
        return cells.runs()

    # -- arrows --------------------------------------------------------------------------------------------------------

    def _comes_from_left(self, arrow: Arrow) -> bool:
        return self.at.get(arrow.sender, OUTSIDE) < self.at[arrow.to]

    def _track_x(self, passing: PassingArrow) -> int:
        """The column in which a message in flight runs down. It is beside the receiver's lane, on the sender's side."""
        max_distance = max((self.pitch - 2) // 2, 2)
        # The even distances are used first, which leaves gaps between tracks. If all are in use, tracks are shared.
        distances: list[int] = [*range(2, max_distance + 1, 2), *range(3, max_distance + 1, 2)]
        distance = distances[passing.track % len(distances)]
        receiver_x = self.at[passing.arrow.to]
        return receiver_x - distance if self._comes_from_left(passing.arrow) else receiver_x + distance

    def _draw_arrow(self, cells: Cells, passing: PassingArrow) -> None:
        """Draw one line's part of a message's arrow: a piece of its vertical track, its start, or its end."""
        arrow = passing.arrow
        color = self.labels.colour(arrow.label)
        track_x = self._track_x(passing)
        if passing.does == "passes":
            cells.join(track_x, UP | DOWN, color, RANK_TRACK)
        elif passing.does == "leaves":
            self._draw_departure(cells, self.at.get(arrow.sender, OUTSIDE), track_x, color)
        elif arrow.lost:
            cells.put(track_x, "✗", "fault", RANK_LOST)
        else:
            self._draw_arrival(cells, track_x, self.at[arrow.to], color)

    def _draw_departure(self, cells: Cells, sender_x: int, track_x: int, color: str) -> None:
        """Draw ``───╮`` from the sender's lane to the track."""
        for lane_x in self.at.values():
            if min(sender_x, track_x) < lane_x < max(sender_x, track_x):
                # Remove the character of a lane that the arrow crosses, so that the two lines join as ┼.
                cells.glyphs[lane_x] = ""
        cells.horizontal(sender_x, track_x, color)
        toward_sender = LEFT if track_x > sender_x else RIGHT
        cells.join(track_x, toward_sender | DOWN, color, RANK_CORNER)

    def _draw_arrival(self, cells: Cells, track_x: int, receiver_x: int, color: str) -> None:
        """Draw ``╰─▶`` or ``◀─╯`` from the track to the receiver's lane."""
        points_right = track_x < receiver_x
        toward_receiver = RIGHT if points_right else LEFT
        cells.join(track_x, UP | toward_receiver, color, RANK_CORNER)
        cells.horizontal(track_x, receiver_x, color)
        if points_right:
            cells.put(receiver_x - 1, "▶", color, RANK_ARROWHEAD)
        else:
            cells.put(receiver_x + 1, "◀", color, RANK_ARROWHEAD)

    # -- the node that acts --------------------------------------------------------------------------------------------

    def _draw_signs(self, cells: Cells, line: DiagramLine) -> None:
        """Mark the lanes from which arrows leave, and the lane on which the event happens."""
        event = line.event
        for passing in line.arrows:
            sender = passing.arrow.sender
            if passing.does != "leaves" or sender not in self.at:
                continue
            sender_x = self.at[sender]
            if line.part > 0 and sender == event.actor:
                # The event has its sign in line 0. A second sign would look like a second event, so we draw ├ or ┤.
                cells.glyphs[sender_x] = ""  # The lane's own character would hide the joined lines.
                cells.joins[sender_x] |= RIGHT if self._track_x(passing) > sender_x else LEFT
            else:
                cells.put(sender_x, SENDS, self.labels.colour(passing.arrow.label), RANK_SENDER)
        if line.part == 0 and event.actor in self.at and event.verb not in ABOUT_MESSAGES:
            sign, color = self._sign_and_color(line)
            cells.put(self.at[event.actor], sign, color, RANK_EVENT)

    def _sign_and_color(self, line: DiagramLine) -> tuple[str, str]:
        """The character that marks the line's event on the acting node's lane, and the name of its color."""
        event = line.event
        if line.decided:
            return DECIDES, "decided"
        if event.refused:
            return REFUSES, "fault"
        if event.verb == "deliver":
            senders = [passing.arrow.sender for passing in line.arrows if passing.does == "leaves"]
            sign = SENDS if event.actor in senders else RECEIVES
            return sign, self.labels.colour(event.label)
        return SIGNS.get(event.verb, (SENDS, "fault"))

    # -- labels --------------------------------------------------------------------------------------------------------

    def _label_message(self, cells: Cells, line: DiagramLine) -> None:
        """Name the message that leaves on this line: on its arrow if there is room, or else at one of its ends."""
        leaving = [passing for passing in line.arrows if passing.does == "leaves"]
        if not leaving:
            return
        arrow = leaving[0].arrow
        color = self.labels.colour(arrow.label)
        texts = forms(arrow.label, arrow.facts)
        if line.event.verb == "duplicate":
            texts = tuple(tr("duplicate {message}", message=text) for text in texts)

        # A broadcast may run in both directions. Each path is the range of x from the sender to one outermost arrow.
        sender_x = self.at.get(arrow.sender, OUTSIDE)
        track_xs = [self._track_x(passing) for passing in leaving]
        paths = []
        for end_x in sorted({min(track_xs), max(track_xs)}, reverse=True):
            paths.append(range(sender_x, end_x, RIGHTWARD if end_x > sender_x else LEFTWARD))
        anchors = [Anchor(path.stop, path.step) for path in paths]  # A label may also stand beyond a path's end.
        has_event_label = line.part == 0 and bool(line.texts)
        if not has_event_label:
            anchors.append(Anchor(sender_x, -paths[0].step))  # on the sender's side that faces away from the arrow

        # `texts` is like ("Accept 2.p1 red", "Accept 2.p1 …", "Accept"). The fields matter more than a tidy place, so
        # the bare name is tried only after the longer labels have failed in every place.
        with_facts = texts[:-1]
        bare_name = texts[-1]
        if _write_near_arrow(cells, paths, anchors, with_facts, color):
            return
        if not _write_near_arrow(cells, paths, anchors, [bare_name], color):
            _write_anywhere(cells, sender_x, bare_name, color)

    def _label_event(self, cells: Cells, line: DiagramLine) -> None:
        """Write the longest label for which there is room beside the event's sign."""
        event = line.event
        if not line.texts:
            return
        if event.actor is None:
            cells.put(1, f" {line.texts[0]} ", "fault", RANK_LABEL_ON_TOP)
            return
        if event.actor not in self.at:
            return  # Its lane is hidden.

        _, color = self._sign_and_color(line)
        sign_x = self.at[event.actor]
        ending_tracks = [self._track_x(passing) for passing in line.arrows if passing.does == "ends"]
        if event.verb in ABOUT_MESSAGES and ending_tracks:
            sign_x = ending_tracks[0]  # The event happens on the message's track, and not on a lane.
        # The label must keep clear of the sign, and of the arrows that end beside it.
        nearby_tracks = [track_x for track_x in ending_tracks if abs(track_x - sign_x) <= self.pitch // 2]
        occupied = [sign_x, *nearby_tracks]
        anchors = [Anchor(max(occupied), RIGHTWARD), Anchor(min(occupied), LEFTWARD)]
        anchors.sort(key=lambda anchor: anchor.x != sign_x)  # A place directly beside the sign comes first.
        for text in line.texts:
            if _write_beside(cells, anchors, text, color):
                return
        _write_anywhere(cells, sign_x, line.texts[-1], color)


def _write_near_arrow(
    cells: Cells, paths: Sequence[range], anchors: Sequence[Anchor], texts: Sequence[str], color: str
) -> bool:
    """Write the first of the texts that fits on a message's arrow or beside it. Return False if none fits.

    `paths` are the x ranges of the arrow's horizontal lines, and `anchors` are the places beside them.
    """
    plain_stretches = cells.stretches(paths, may_cover=())
    over_crossings = cells.stretches(paths, may_cover=(UP | DOWN,))
    for text in texts:
        if _write_on_line(cells, plain_stretches + over_crossings, text, color):
            return True
        if _write_beside(cells, anchors, text, color):
            return True
    # As a last resort, the label may cover a point (┬) at which a broadcast branches. The reader still sees that
    # branch, because it continues in the next line.
    over_branches = cells.stretches(paths, may_cover=(UP, DOWN, UP | DOWN))
    for text in texts:  # noqa: SIM110 - the call writes, which `any` would hide
        if _write_on_line(cells, over_branches, text, color):
            return True
    return False


def _write_on_line(cells: Cells, stretches: Sequence[Sequence[int]], text: str, color: str) -> bool:
    """Write the text on a horizontal line, as in ``─Yes───``. Return False if no piece of the line is long enough.

    Each stretch lists the x positions of one unbroken piece. One cell of it must stay visible on each side of the text.
    """
    length = columns(text)
    for stretch in stretches:
        if len(stretch) >= length + 2:
            # The text takes the cells 1 to `length` of the stretch, which may run from right to left.
            leftmost_x = min(stretch[1], stretch[length])
            cells.put(leftmost_x, text, color, RANK_LABEL_ON_TOP)
            return True
    return False


def _write_beside(cells: Cells, anchors: Sequence[Anchor], text: str, color: str) -> bool:
    """Write the text next to the first anchor that has room for it. Return False if none has.

    The first pass uses only empty cells. The second may also cover vertical lines that continue above and below the
    text.
    """
    padded = f" {text} "
    length = columns(padded)
    for is_usable in (cells.is_empty, cells.can_be_covered):
        for anchor in anchors:
            start = anchor.x + 1 if anchor.direction == RIGHTWARD else anchor.x - length
            stop = start + length
            if start < -1 or stop > cells.width + 1:
                continue  # Only the padding may stick out of the diagram.
            if all(is_usable(x) for x in range(max(start, 0), min(stop, cells.width))):
                cells.put(start, padded, color, RANK_LABEL_BESIDE)
                return True
    return False


def _write_anywhere(cells: Cells, wanted_x: int, text: str, color: str) -> None:
    """Write the text as near to the column `wanted_x` as there is room. This is for labels that fit nowhere else."""
    nearest_first = sorted(range(-1, cells.width + 1), key=lambda x: abs(x - wanted_x))
    for x in nearest_first:
        direction = RIGHTWARD if x >= wanted_x else LEFTWARD
        if _write_beside(cells, [Anchor(x, direction)], text, color):
            return


# -- cells -------------------------------------------------------------------------------------------------------------

# A bit for each side of a cell through which a line may leave it.
LEFT = 1
RIGHT = 2
UP = 4
DOWN = 8
SHAPE = {
    LEFT: "─", RIGHT: "─", LEFT | RIGHT: "─", UP: "│", DOWN: "│", UP | DOWN: "│",
    LEFT | DOWN: "╮", RIGHT | DOWN: "╭", LEFT | UP: "╯", RIGHT | UP: "╰",
    LEFT | UP | DOWN: "┤", RIGHT | UP | DOWN: "├", LEFT | RIGHT | DOWN: "┬", LEFT | RIGHT | UP: "┴",
    LEFT | RIGHT | UP | DOWN: "┼",
}  # fmt: skip

SECOND_HALF = "\0"
"""A placeholder for the cell to the right of a character that is two cells wide."""

ColouredRuns = list[tuple[str, str]]
"""A line as runs of characters of one color. Each run is its text and the name of its color."""


class Cells:
    """One text line of the diagram, as four lists with an item for each character cell.

    `joins` has a bit for each side of the cell through which a drawn line leaves it. For example, LEFT | DOWN is shown
    as ╮. `glyphs` has a character that is shown instead, if there is one. When several things are drawn into one cell,
    the one with the highest rank decides its color.
    """

    def __init__(self, width: int) -> None:
        self.width = width
        self.joins = [0] * width
        self.glyphs = [""] * width
        self.colors = [""] * width
        self.ranks = [0] * width

    def join(self, x: int, sides: int, color: str, rank: int) -> None:
        """Add lines from the middle of a cell to these sides."""
        if 0 <= x < self.width:
            self.joins[x] |= sides
            if rank >= self.ranks[x]:
                self.colors[x] = color
                self.ranks[x] = rank

    def put(self, x: int, text: str, color: str, rank: int) -> None:
        """Write a text from the cell `x` on, except into cells that have a higher rank."""
        if not text.isascii():
            # A Chinese character takes two cells, so put a placeholder for the second cell after it.
            text = "".join(character.ljust(columns(character), SECOND_HALF) for character in text)
        for cell_x, character in enumerate(text, x):
            if 0 <= cell_x < self.width and rank >= self.ranks[cell_x]:
                self.glyphs[cell_x] = character
                self.colors[cell_x] = color
                self.ranks[cell_x] = rank

    def horizontal(self, start: int, end: int, color: str) -> None:
        """Draw a line through the cells between these two, which are left out themselves."""
        for x in range(min(start, end) + 1, max(start, end)):
            self.join(x, LEFT | RIGHT, color, RANK_HORIZONTAL)

    def is_empty(self, x: int) -> bool:
        return not self.joins[x] and not self.glyphs[x]

    def can_be_covered(self, x: int) -> bool:
        """Whether a cell is empty, or has only a lane or a track that goes on above and below."""
        only_passes = self.joins[x] == UP | DOWN and self.ranks[x] <= RANK_TRACK
        return only_passes or self.is_empty(x)

    def stretches(self, paths: Sequence[range], may_cover: Sequence[int]) -> list[list[int]]:
        """Find the unbroken pieces of horizontal line along these paths, on which a label can stand.

        `may_cover` lists the vertical lines that may meet such a piece without breaking it, such as ``UP | DOWN``.
        """
        allowed_joins = [LEFT | RIGHT | vertical for vertical in (0, *may_cover)]

        def is_on_line(x: int) -> bool:
            return 0 <= x < self.width and self.joins[x] in allowed_joins and not self.glyphs[x]

        stretches = []
        for path in paths:
            for is_stretch, cells in groupby(path, is_on_line):
                if is_stretch:
                    stretches.append(list(cells))
        return stretches

    def runs(self) -> ColouredRuns:
        """The finished line, as pairs (text, color) of neighboring cells that have the same color."""
        runs = []
        for color, xs in groupby(range(self.width), key=lambda x: self.colors[x]):
            runs.append(("".join(map(self._character, xs)), color))
        return runs

    def _character(self, x: int) -> str:
        if self.glyphs[x]:
            return self.glyphs[x].replace(SECOND_HALF, "")  # The character to its left covers that cell.
        sides = self.joins[x]
        if sides == UP | DOWN:
            return "┆"  # This is a message in flight. A node's lane would have had a glyph.
        return SHAPE[sides] if sides else " "
