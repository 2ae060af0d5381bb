"""Draws the events of a still as the rows of a sequence diagram. Time runs downward, and each node has a lane.

A line of text has no slope, so an arrow seems to arrive as it leaves. That is true enough if nothing happens meanwhile
on one of its two lanes, because its end there can then be moved without changing any lane's order. Otherwise the
message is drawn in two parts: where it leaves, and where it arrives.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Literal, NamedTuple

from consensus_lab.board.legend import FLAT, fate_words
from consensus_lab.board.slide import FAILURE, tone_in
from consensus_lab.board.stills.events import ARRIVES, StillEvent
from consensus_lab.board.terminal.canvas import Canvas
from consensus_lab.board.terminal.fans import FATE_TONES, LOOP, Fan, FanPainter, Pen, Placed
from consensus_lab.board.text import shortened, width_of
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr, translated
from consensus_lab.presentation.picture import PENCIL

SIGNS = {"write": PENCIL, "timeout": "◷", "request": "→", "answer": "←", "down": "✗", "fault": "✗", "cut": "✂"}
TONES = dict.fromkeys(("down", "fault", "cut", "violation"), FAILURE) | {
    "span": "amber",
    "timeout": "amber",
    "write": "blue",
}
MARGIN = 6
"""The least room beside the outermost lanes, for one half of a mark or for a word such as "lost"."""
WIDEST_PITCH = 34

Part = Literal["whole", "leaves", "arrives", "earlier"]
"""How much of a message a row shows. An "earlier" one has left before this row, and has no row for that moment."""
Status = Literal["up", "down", "paused"]
LANE_SIGNS = {"up": "│", "down": " ", "paused": "┊"}


class Stroke(NamedTuple):
    """A mark on a lane, an arrow, or a part of an arrow."""

    at: tuple[int, int]  # the step, and the place within it
    event: StillEvent
    part: Part = "whole"


USUAL = Pen("─", "grey", "ink", is_bold=True)
BRIGHT = Pen("━", "ink", "ink", is_bold=True)
PALE = Pen("─", "grey", "grey", is_bold=False)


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
        if any(cut.kind == "cut" and event.step < cut.step < event.ended for cut in events):
            busy.add(event.to)  # It must not seem to arrive before its link is repaired.
        of_sender = [at for (_, lane), at in ends.items() if lane == event.lane]
        cause = _step_of_cause(event, events)
        if cause is not None:
            below_cause = (cause, len(events))
            has_sender_moved_on = any(event.step < at[0] < cause for at in of_sender)
            if has_sender_moved_on:
                yield Stroke(sent, event._replace(note=0), "leaves")
            yield Stroke(below_cause, event, "arrives" if has_sender_moved_on else "whole")
        elif event.fate not in ARRIVES or event.to not in busy:
            ends[place, event.to] = sent
            yield Stroke(sent, event)
        elif event.lane not in busy:
            ends[place, event.lane] = arrived
            yield Stroke(arrived, event)
        else:
            yield Stroke(sent, event._replace(note=0), "leaves")
            yield Stroke(arrived, event, "arrives")


def _step_of_cause(lost: StillEvent, events: Sequence[StillEvent]) -> int | None:
    """The step of the fault that has destroyed a message in flight, if these events have it."""
    return max((event.step for event in events if _destroys(event, lost)), default=None)


def _may_follow_from(event: StillEvent, fault: StillEvent) -> bool:
    """Any earlier crash may be the cause of a timeout, although no arrow joins the two."""
    if event.kind == "timeout":
        return fault.kind == "down" and fault.on
    return _destroys(fault, event)


def _destroys(fault: StillEvent, lost: StillEvent) -> bool:
    """Whether an event has cut the link of a message, or crashed its receiver, while that message was in flight."""
    if not (lost.fate == "lost" and fault.on and lost.step < fault.step <= lost.ended):
        return False
    if fault.kind == "cut":
        return not fault.cuts.isdisjoint({(lost.lane, lost.to), (lost.to, lost.lane)})
    if fault.kind == "fault":  # A connection is reset, and loses its messages at once.
        return fault.step == lost.ended and fault.lane in (lost.lane, lost.to)
    return (fault.kind, fault.lane) == ("down", lost.to) and fault.name != "paused"


class Lanes:
    """The columns of a diagram, evenly spread between `left` and `right`."""

    def __init__(self, nodes: Sequence[Address], left: int, right: int) -> None:
        self.left = left
        self.right = right
        gaps = max(len(nodes) - 1, 1)
        even_pitch = (right - left) // max(len(nodes), 1)
        # Labels stand between the lanes, so those get all the room that the margins can spare.
        self.pitch = max(min((right - left - 2 * MARGIN - 1) // gaps, WIDEST_PITCH), even_pitch, 1)
        first = left + (right - left - self.pitch * (len(nodes) - 1)) // 2
        self.xs = {node: max(first, left) + self.pitch * place for place, node in enumerate(nodes)}
        self._fans = FanPainter(list(self.xs.values()), left, right)

    def rows_of(self, strokes: Iterable[Stroke], *, passes_departures: bool = False) -> list[list[Stroke]]:
        """Each stroke rises as far as it can without passing one on its own lanes. A cut concerns all lanes.

        A timeout or a lost message also stays below the fault that may have caused it.

        With `passes_departures`, an arrow may join a fan above messages that its two nodes have sent to others, and
        above all that its sender has done since. That turns a leader's like exchanges with all followers into one. The
        caller must mark the passed messages as "earlier".
        """
        rows: list[list[Stroke]] = []
        last_rows = dict.fromkeys(self.xs, -1)  # the last row that each lane has used
        causes: dict[Address, list[tuple[int, int]]] = {lane: [] for lane in self.xs}  # marks and arrivals: step, row
        faults: list[tuple[StillEvent, int]] = []  # each with its row
        for stroke in strokes:
            event = stroke.event
            lanes = [lane for lane in (event.lane, event.to) if lane in self.xs] or list(self.xs)
            highest = max(last_rows[lane] for lane in lanes)
            if passes_departures and event.to:
                before_sending = [row for step, row in causes[event.lane] if step <= event.step]
                highest = max([*before_sending, *(row for _, row in causes[event.to])], default=-1)
            highest = max([highest, *(row for fault, row in faults if _may_follow_from(event, fault))])
            if event.kind != "message":  # An arrow may join the fan that was the last to use its lane.
                highest += 1
            y = max(highest, 0)
            while y < len(rows) and not all(self._can_share(stroke, other) for other in rows[y]):
                y += 1
            if y == len(rows):
                rows.append([])
            rows[y].append(stroke)
            last_rows |= {lane: max(last_rows[lane], y) for lane in lanes}
            if event.fate in ARRIVES:  # That includes all marks.
                for lane in [event.to] if event.to else lanes:
                    causes[lane].append((event.last_step, y))
            if event.kind in ("down", "cut", "fault"):
                faults.append((event, y))
        return [fan for row in rows for fan in self._as_fans(row)]

    def _as_fans(self, row: list[Stroke]) -> list[list[Stroke]]:
        """A row of arrows reads as "from each sender to each receiver". Divide it if that would be false."""
        links = {(stroke.event.lane, stroke.event.to) for stroke in row}
        senders = dict.fromkeys(stroke.event.lane for stroke in row)
        receivers = dict.fromkeys(stroke.event.to for stroke in row)
        if row[0].event.kind != "message" or len(senders) == 1 or len(receivers) == 1:
            return [row]
        sending = sorted(self.xs[node] for node in senders)
        receiving = sorted(self.xs[node] for node in receivers)
        face_each_other = sending[-1] < receiving[0] or receiving[-1] < sending[0]
        if face_each_other and len(links) == len(senders) * len(receivers):
            return [row]
        if len(senders) < len(receivers):
            return [[stroke for stroke in row if stroke.event.lane == node] for node in senders]
        return [[stroke for stroke in row if stroke.event.to == node] for node in receivers]

    def _can_share(self, stroke: Stroke, neighbor: Stroke) -> bool:
        """A row has either marks that don't touch, or a fan: the same message to or from several nodes."""
        one, other = stroke.event, neighbor.event
        if "message" in (one.kind, other.kind):
            is_alike = (one.kind, one.text, one.fate) == (other.kind, other.text, other.fate)
            is_race = one.to == other.to and one.has_lost_race != other.has_lost_race
            return is_alike and _can_cross(one, other) and not is_race and stroke.part == neighbor.part
        if not (one.lane and other.lane):  # Such a mark takes its whole row.
            return False
        if one.kind == other.kind == "write" and one.text == other.text and not (one.note or other.note):
            return width_of(self._mark(one)[1]) < 2 * self.pitch - 2  # see `_with_short_repeats`
        (left, left_text), (right, _) = sorted([self._mark(one), self._mark(other)])
        gap = right - left - width_of(left_text)
        return gap > 0 or (gap == 0 and _is_solid(one) and _is_solid(other))  # Boxes have their own edges.

    def draw(
        self, canvas: Canvas, rows: Iterable[list[Stroke]], statuses: Mapping[Address, Status], pen: Pen
    ) -> list[int]:
        """Add these rows at the bottom of the canvas, and return how many lines each has taken.

        `statuses` has the nodes that are not running above them.
        """
        tops = []
        statuses = dict(statuses)
        heading = None  # the label above the latest arrows
        senders: set[Address] = set()  # theirs
        for row in rows:
            tops.append(len(canvas.rows))
            if any(stroke.event.to not in ("", stroke.event.lane) for stroke in row):
                has_same_senders = {stroke.event.lane for stroke in row} == senders
                heading = self._draw_fan(canvas, row, statuses, pen, heading if has_same_senders else None)
                senders = {stroke.event.lane for stroke in row}
                continue
            heading = None
            y = self.add_empty_row(canvas, statuses)
            for stroke in self._with_short_repeats(row):
                self._draw_mark(canvas, y, stroke.event, pen)
                if stroke.event.kind == "down":
                    statuses[stroke.event.lane] = _status_after(stroke.event)
        return [bottom - top for top, bottom in pairwise([*tops, len(canvas.rows)])]

    def _with_short_repeats(self, row: list[Stroke]) -> list[Stroke]:
        """If several nodes write a record whose name is too long to repeat, the others get only the pencil."""
        named = set()
        shortened_row = []
        for stroke in sorted(row, key=lambda stroke: self.xs.get(stroke.event.lane, 0)):
            event = stroke.event
            if event.kind == "write" and event.text in named and width_of(self._mark(event)[1]) >= self.pitch:
                stroke = stroke._replace(event=event._replace(text=" "))
            elif event.kind == "write":
                named.add(event.text)
            shortened_row.append(stroke)
        return shortened_row

    def _draw_mark(self, canvas: Canvas, y: int, event: StillEvent, pen: Pen) -> None:
        x, text = self._mark(event)
        tone = _tone_of_mark(event, pen)
        if event.kind == "cut":  # It belongs to no lane.
            canvas.put(self.left, y, "·" * (self.right - self.left), tone)
            x, text = self._centered(f" {text} ", (self.left + self.right) // 2)
        elif event.among and event.kind == "decision":
            left, right = self._span_of(event.among)
            if right - left > width_of(text) + 2:
                canvas.put(left, y, "═" * (right - left + 1), tone)
        canvas.put(x, y, text, tone, bold=event.kind == "decision" or pen is BRIGHT)
        if _is_solid(event) and text.endswith(FLAT["solid"][1]):
            canvas.put(x + 1, y, text[1:-1], tone, bold=True, filled=True)

    def _span_of(self, nodes: Iterable[Address]) -> tuple[int, int]:
        xs = [self.xs[node] for node in nodes]
        return min(xs), max(xs)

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
        elif event.kind == "message":
            sign = LOOP
            words += f" ({fate_words()[event.fate]})" if event.fate != "arrived" else ""
        text = f"{sign} {words}{_note_numbers([event])}".strip()
        if _is_solid(event):
            text = text.join(FLAT["solid"])
        if event.among:
            return self._centered(text, (sum(self._span_of(event.among)) + 1) // 2)
        if event.lane and event.lane not in self.xs:  # In the middle, it would seem to belong to the lane there.
            return self._centered(text, self.left)
        return self._centered(text, self.xs.get(event.lane, (self.left + self.right) // 2))

    def _draw_fan(
        self, canvas: Canvas, row: list[Stroke], statuses: Mapping[Address, Status], pen: Pen, heading: Placed | None
    ) -> Placed | None:
        """Draw a row of arrows, and return the label above it, if any. It may share the `heading` of the row before."""
        event, part = row[0].event, row[0].part
        remarks = {"leaves": tr("sent"), "arrives": tr("arrives") if event.fate == "arrived" else ""}
        fan = Fan(
            arrows=[(self.xs[stroke.event.lane], self.xs[stroke.event.to]) for stroke in row],
            label=event.text + _note_numbers(stroke.event for stroke in row),
            tone=_tone_of_mark(event, pen),
            fate="flying" if part == "leaves" else event.fate,
            remark=remarks.get(part, ""),
            hollow_tails=frozenset(self.xs[each.event.lane] for each in row if each.part in ("arrives", "earlier")),
        )
        labels, fates, above = self._fans.layout(fan)
        if above and above != heading:
            canvas.put(above[0], self.add_empty_row(canvas, statuses), above[1], fan.tone, bold=pen.is_bold)
        y = self.add_empty_row(canvas, statuses)
        self._fans.draw_arrows(canvas, y, fan, pen)
        for x, text in labels:
            canvas.put(x, y, text, fan.tone, bold=pen.is_bold)
        for x, text in fates:
            canvas.put(x, y, text, FATE_TONES.get(fan.fate, "grey"), bold=pen.is_bold)
        return above


def _can_cross(one: StillEvent, other: StillEvent) -> bool:
    """Whether two equal messages may share a row. No node may both send one and receive the other, except its own."""
    if (one.lane, one.to) == (other.lane, other.to):
        return False
    if one.lane == one.to or other.lane == other.to:
        return one.fate == "arrived" and (one.lane == other.lane or one.to == other.to)
    return one.to != other.lane and one.lane != other.to


def _is_solid(event: StillEvent) -> bool:
    return event.kind == "decision" and any(chip.look == "solid" for chip in event.chips)


def _status_after(event: StillEvent) -> Status:
    if not event.on:
        return "up"
    return "paused" if event.name == "paused" else "down"


def _tone_of_mark(event: StillEvent, pen: Pen) -> str:
    if event.kind in ("down", "cut") and not event.on:
        return "green"
    if event.kind != "value" and event.chips and event.chips[0].tone not in ("ink", "grey"):
        return tone_in(event.chips[0])
    if pen is PALE and event.kind == "write":
        return pen.word_tone
    return TONES.get(event.kind, pen.word_tone)


def _note_numbers(events: Iterable[StillEvent]) -> str:
    return "".join(f" ({event.note})" for event in events if event.note)
