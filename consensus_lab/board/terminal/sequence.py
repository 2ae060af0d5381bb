"""Draws the events of a still as the rows of a sequence diagram. Time runs downward, and each node has a lane.

A line of text has no slope, so an arrow seems to arrive as it leaves. That is true enough if nothing happens meanwhile
on one of its two lanes, because its end there can then be moved without changing any lane's order. Otherwise the
message is drawn in two parts: where it leaves, and where it arrives.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Literal, NamedTuple

from consensus_lab.board.legend import fate_words
from consensus_lab.board.slide import FAILURE
from consensus_lab.board.stills.events import ARRIVES, StillEvent
from consensus_lab.board.terminal.canvas import Canvas
from consensus_lab.board.text import shortened, width_of
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr, translated
from consensus_lab.presentation.picture import PENCIL

SIGNS = {"write": PENCIL, "timeout": "◷", "request": "→", "answer": "←", "down": "✗", "fault": "✗", "cut": "✂"}
TIPS = {"arrived": "▶◀", "refused": "⊘⊘", "lost": "✗✗", "flying": "▷◁", "held": "✂✂"}
"""For each fate, the tip of an arrow that points to the right, and of one that points to the left."""
TONES = dict.fromkeys(("down", "fault", "cut", "violation"), FAILURE) | {"span": "amber", "write": "blue"}
FATE_TONES = {"refused": "amber", "lost": FAILURE, "held": FAILURE}

Part = Literal["whole", "leaves", "arrives", "earlier", "overdue"]
"""How much of a message a row shows. The last two kinds have left before this row, and have no row for that moment.

Both get a hollow tail, and an "overdue" one also says it in words.
"""
Ends = tuple[int, int]
"""The columns at which an arrow begins and ends."""
Status = Literal["up", "down", "paused"]
LANE_SIGNS = {"up": "│", "down": " ", "paused": "┊"}


class Stroke(NamedTuple):
    """A mark on a lane, an arrow, or a part of an arrow."""

    at: tuple[int, int]  # the step, and the place within it
    event: StillEvent
    part: Part = "whole"


class Pen(NamedTuple):
    """How brightly a row is drawn."""

    shaft: str
    line_tone: str
    word_tone: str
    is_bold: bool


USUAL = Pen("─", "grey", "ink", is_bold=True)
BRIGHT = Pen("━", "ink", "ink", is_bold=True)
PALE = Pen("─", "faint", "grey", is_bold=False)


def strokes_of(events: Sequence[StillEvent]) -> list[Stroke]:
    """The strokes for some events, from the top down."""
    return sorted(_strokes(events), key=lambda stroke: stroke.at)


def _strokes(events: Sequence[StillEvent]) -> Iterator[Stroke]:
    # The moment at which each event touches each of its lanes, by the event's place and the lane.
    ends = {(place, event.lane): (event.step, place) for place, event in enumerate(events)}
    ends |= {(place, event.to): (event.ended, -1) for place, event in enumerate(events) if event.to}
    crashes = {(event.step, event.lane) for event in events if event.kind == "down" and event.on}
    for place, event in enumerate(events):
        if event.kind == "span" and not (event.text or event.note) and (event.step, event.lane) in crashes:
            continue  # "no longer master" would read as if it had resigned
        sent = ends[place, event.lane]
        if not event.to:
            yield Stroke(sent, event)
            continue
        arrived = ends[place, event.to]
        busy = {lane for (_, lane), at in ends.items() if sent < at < arrived}
        if event.fate == "lost" and event.lane not in busy and _has_cause_of_loss(event, events):
            yield Stroke((event.ended, len(events)), event)  # below that cause
        elif event.fate not in ARRIVES or event.to not in busy:
            ends[place, event.to] = sent
            yield Stroke(sent, event)
        elif event.lane not in busy:
            ends[place, event.lane] = arrived
            yield Stroke(arrived, event)
        else:
            yield Stroke(sent, event._replace(note=0), "leaves")
            yield Stroke(arrived, event, "arrives")


def _has_cause_of_loss(message: StillEvent, events: Sequence[StillEvent]) -> bool:
    """Whether the receiver of a message has crashed, or a link has been cut, while it was in flight."""
    faults = (event for event in events if event.on and message.step < event.step <= message.ended)
    return any(fault.kind == "cut" or (fault.kind, fault.lane) == ("down", message.to) for fault in faults)


class Lanes:
    """The columns of a diagram, evenly spread between `left` and `right`."""

    def __init__(self, nodes: Sequence[Address], left: int, right: int) -> None:
        self.left = left
        self.right = right
        self.pitch = max((right - left) // max(len(nodes), 1), 1)
        self.xs = {node: left + self.pitch * place + self.pitch // 2 for place, node in enumerate(nodes)}

    def rows_of(self, strokes: Iterable[Stroke], *, passes_departures: bool = False) -> list[list[Stroke]]:
        """Each stroke rises as far as it can without passing one on its own lanes. A cut concerns all lanes.

        A timeout also stays below every earlier crash, which is often its cause although no arrow joins the two.

        With `passes_departures`, an arrow may join a fan above messages that its two nodes have sent to others. That
        turns a leader's like exchanges with all followers into one. The caller must mark the passed ones as "earlier".
        """
        rows: list[list[Stroke]] = []
        last_rows = dict.fromkeys(self.xs, -1)  # the last row that each lane has used
        last_causes = dict.fromkeys(self.xs, -1)  # the same, but only for marks and arrivals
        last_crash = -1
        for stroke in strokes:
            event = stroke.event
            lanes = [lane for lane in (event.lane, event.to) if lane in self.xs] or list(self.xs)
            barriers = last_causes if passes_departures and event.to else last_rows
            highest = max(barriers[lane] for lane in lanes)
            if event.kind == "timeout":
                highest = max(highest, last_crash)
            if event.kind != "message":  # An arrow may join the fan that was the last to use its lane.
                highest += 1
            y = max(highest, 0)
            while y < len(rows) and not all(self._can_share(stroke, other) for other in rows[y]):
                y += 1
            if y == len(rows):
                rows.append([])
            rows[y].append(stroke)
            last_rows |= {lane: max(last_rows[lane], y) for lane in lanes}
            last_causes |= dict.fromkeys([event.to] if event.to else lanes, y)
            if event.kind == "down" and event.on:
                last_crash = max(last_crash, y)
        return rows

    def _can_share(self, stroke: Stroke, neighbor: Stroke) -> bool:
        """A row has either marks that don't touch, or a fan: the same message to or from several nodes."""
        one, other = stroke.event, neighbor.event
        if "message" in (one.kind, other.kind):
            is_fan = (one.lane == other.lane) != (one.to == other.to)
            is_alike = (one.kind, one.text, one.fate) == (other.kind, other.text, other.fate)
            is_race = one.to == other.to and one.has_lost_race != other.has_lost_race
            return is_fan and is_alike and not is_race and stroke.part == neighbor.part
        if "cut" in (one.kind, other.kind):
            return False
        (left, left_text), (right, _) = sorted([self._mark(one), self._mark(other)])
        return left + width_of(left_text) < right

    def draw(self, canvas: Canvas, rows: Iterable[list[Stroke]], statuses: Mapping[Address, Status], pen: Pen) -> None:
        """Add these rows at the bottom of the canvas. `statuses` has the nodes that are not running above them."""
        statuses = dict(statuses)
        for row in rows:
            if row[0].event.kind == "message":
                self._draw_fan(canvas, row, statuses, pen)
                continue
            y = self.add_empty_row(canvas, statuses)
            for stroke in row:
                event = stroke.event
                x, text = self._mark(event)
                is_bold = event.kind == "decision" or pen is BRIGHT
                if event.kind == "cut":  # It belongs to no lane.
                    canvas.put(self.left, y, "·" * (self.right - self.left), _tone_of_mark(event, pen))
                    x, text = self._centered(f" {text} ", (self.left + self.right) // 2)
                canvas.put(x, y, text, _tone_of_mark(event, pen), bold=is_bold)
                if event.kind == "down":
                    statuses[event.lane] = _status_after(event)

    def add_empty_row(self, canvas: Canvas, statuses: Mapping[Address, Status]) -> int:
        """Add a row that has only the lanes, and return its number."""
        y = len(canvas.rows)
        canvas.row(y)
        for node, x in self.xs.items():
            canvas.put(x, y, LANE_SIGNS[statuses.get(node, "up")], "faint")
        return y

    def _centered(self, text: str, x: int) -> tuple[int, str]:
        """Where a text begins that stands around this column, and as much of it as fits."""
        text = shortened(text, self.right - self.left)
        return max(self.left, min(x - width_of(text) // 2, self.right - width_of(text))), text

    def _mark(self, event: StillEvent) -> tuple[int, str]:
        """Where the words of a mark begin, and those words."""
        words = event.text or tr("no longer {state}", state=translated(event.name))
        covers_neighbors = width_of(words) > self.pitch * 3 // 2
        if event.lane and (covers_neighbors or event.lane not in self.xs):
            words = f"{event.lane}: {words}"
        sign = SIGNS.get(event.kind, "") if event.on else ""
        if event.kind == "down" and _status_after(event) == "paused":
            sign = "‖"
        text = f"{sign} {words}{_note_numbers([event])}".strip()
        if event.lane and event.lane not in self.xs:  # In the middle, it would seem to belong to the lane there.
            return self._centered(text, self.left)
        return self._centered(text, self.xs.get(event.lane, (self.left + self.right) // 2))

    def _draw_fan(self, canvas: Canvas, row: list[Stroke], statuses: Mapping[Address, Status], pen: Pen) -> None:
        """The arrows of a row. A label that has no room on them gets a row above, with a hook that points down."""
        arrows = [(self.xs[stroke.event.lane], self.xs[stroke.event.to]) for stroke in row]
        event = row[0].event
        tone = FATE_TONES.get(event.fate, pen.word_tone) if row[0].part != "leaves" else pen.word_tone
        label = f" {event.text}{_note_numbers(stroke.event for stroke in row)} {_remark_on(row)}"
        words = _on_arrows(arrows, label)
        if not words:
            x, text = self._hooked(label, arrows)
            canvas.put(x, self.add_empty_row(canvas, statuses), text, tone, bold=pen.is_bold)
        y = self.add_empty_row(canvas, statuses)
        _draw_arrows(canvas, y, arrows, row, pen, tip_tone=tone)
        if _meet_from_both_sides(arrows):
            rightward_tip, leftward_tip = tuple(TIPS[event.fate if row[0].part != "leaves" else "flying"])
            lane = LANE_SIGNS[statuses.get(event.to, "up")]
            canvas.put(self.xs[event.to] - 1, y, rightward_tip + lane + leftward_tip, tone)
        for x, text in words:
            canvas.put(x, y, text, tone, bold=pen.is_bold)

    def _hooked(self, label: str, arrows: Sequence[Ends]) -> tuple[int, str]:
        """Where a label begins that stands above its arrows, and its text."""
        ends = [x for arrow in arrows for x in arrow]
        left = min(ends) + 2
        if left + width_of(label) < self.right:
            return left, f"╭{label}"
        return self._centered(f"{label}╮", max(ends) - 2 - width_of(label) // 2)


def _meet_from_both_sides(arrows: Sequence[Ends]) -> bool:
    receivers = {end for _, end in arrows}
    directions = {start < end for start, end in arrows}
    return len(receivers) == 1 and len(directions) == 2


def _on_arrows(arrows: Sequence[Ends], text: str) -> list[tuple[int, str]]:
    """A label stands once on each side of the node that the arrows have in common, if it fits between two ends."""
    width = width_of(text)
    ends = sorted({x for arrow in arrows for x in arrow})
    has_one_sender = len({start for start, _ in arrows}) == 1
    hub = arrows[0][0] if has_one_sender else arrows[0][1]
    needed = width + (3 if _meet_from_both_sides(arrows) else 1)  # Two tips beside a lane take more room.
    stretches = [(left, right) for left, right in pairwise(ends) if right - left >= needed]
    at_left = [stretch for stretch in stretches if stretch[1] <= hub]
    at_right = [stretch for stretch in stretches if stretch[0] >= hub]
    placed = []
    for left, right in (*at_left[-1:], *at_right[:1]):
        # On a short arrow, the spaces around the label would leave nothing of the line.
        words = text if right - left >= width + 3 else text.strip()
        placed.append(((left + right + 1 - width_of(words)) // 2, words))
    return placed


def _status_after(event: StillEvent) -> Status:
    if not event.on:
        return "up"
    return "paused" if event.name == "paused" else "down"


def _tone_of_mark(event: StillEvent, pen: Pen) -> str:
    if event.kind in ("down", "cut") and not event.on:
        return "green"
    if pen is PALE and event.kind == "write":
        return pen.word_tone
    return TONES.get(event.kind, pen.word_tone)


def _note_numbers(events: Iterable[StillEvent]) -> str:
    return "".join(f" ({event.note})" for event in events if event.note)


def _remark_on(row: Sequence[Stroke]) -> str:
    """What is unusual about the messages of a row, in parentheses. Empty if nothing is."""
    _, event, part = row[0]
    if event.fate != "arrived" and part != "leaves":
        return f"({fate_words()[event.fate]}) "
    remarks = {"leaves": tr("sent"), "arrives": tr("arrives"), "overdue": tr("sent earlier")}
    is_true_of_all = all(stroke.part == part for stroke in row)
    return f"({remarks[part]}) " if part in remarks and is_true_of_all else ""


def _draw_arrows(
    canvas: Canvas, y: int, arrows: Sequence[Ends], row: Sequence[Stroke], pen: Pen, tip_tone: str
) -> None:
    """Draw the arrow of each stroke in a row."""
    fate = "flying" if row[0].part == "leaves" else row[0].event.fate
    shaft = pen.shaft if fate in ARRIVES else "╌"
    earlier_senders = {stroke.event.lane for stroke in row if stroke.part not in ("whole", "leaves")}
    for start, end in arrows:
        canvas.put(min(start, end), y, shaft * (abs(end - start) + 1), pen.line_tone)
    rightward_tip, leftward_tip = tuple(TIPS[fate])
    for stroke, (start, end) in zip(row, arrows, strict=True):
        canvas.put(start, y, "○" if stroke.event.lane in earlier_senders else "●", pen.word_tone)
        canvas.put(end, y, rightward_tip if start < end else leftward_tip, tip_tone)
