"""Draws a still: a lane for each node, time running down, and the author's notes beside or below it.

A later step is never drawn above an earlier one, so heights show the order of the run, though not its durations.
Marks get their places first, and slide aside if an arrow runs through them. Each label of an arrow then takes a free
place beside it. If there is none, the arrow's ends move down to make room, and all is laid out again. So no two texts
overlap. A cut is a tear between two lanes, or a broken line that joins them.

Only a violated invariant is red, and not even that beside a value named red. Every mark also differs in shape or words,
so the picture works in black and white.
"""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from functools import lru_cache
from html import escape
from itertools import groupby, islice, pairwise, product
from math import copysign, inf
from typing import NamedTuple

from consensus_lab.board.stills import Still, in_words
from consensus_lab.board.stills.events import ARRIVES, StillEvent
from consensus_lab.board.svg.parts import meets_box
from consensus_lab.board.svg.shapes import (
    WIDE,
    Box,
    Point,
    Size,
    around,
    block,
    chip_in,
    clean,
    opening,
    path,
    rectangle,
    style_element,
    tip,
    turned,
    write,
)
from consensus_lab.board.svg.still_table import drawn_tables
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.rounds import duration
from consensus_lab.narrator.stuck import split_of
from consensus_lab.presentation.picture import Chip

MARGIN_NOTES = 190
"""The width of the notes beside the lanes. They stand below if that would leave a lane less than `LEAST_LANE`."""
LEAST_LANE = 104
A_WHILE = 400_000
"""Microseconds. A longer wait gets a gap across all lanes."""
CROSSING, MOST_STRETCH = 7, 32
"""The cost of a label close to another arrow, and the pixels by which the picture may grow to avoid one."""
COVERING, MOST_STRETCH_TO_UNCOVER = 100, 96
"""The same for a label that lies on an arrow."""
CROSS = 12
"""The size of the cross at the end of a lost message."""
STUB = 22
"""The length of the short arrow that stands for a message which is left out."""
STEEP = 0.3
"""The label of an arrow with a greater slope may also stand at its side."""
MOST_BROKEN_LINKS = 3
"""If more links than this fail at once, they are only named."""
EVENTS_ON_A_PAGE = 70
"""A still with more events fits no page of the book."""
LEAST_NOTE = 200
"""A note stands above its table, and not beside it, if it would be narrower than this."""
ICONS = {
    "write": "M1 3a5 2 0 0 0 10 0a5 2 0 0 0-10 0v8a5 2 0 0 0 10 0v-8",
    "timeout": "M6 1.5a5.5 5.5 0 1 0 .01 0M6 4v3.2h2.8",
    "request": "M0 7h10m-4-4l4 4l-4 4",
    "answer": "M11 7h-10m4-4l-4 4l4 4",
    "fault": "M8 1l-5 7h6l-5 6",
    "crash": "M2 3l8 8m0-8l-8 8",
}
SPAN_TONES = ("amber", "violet", "teal")

Way = tuple[Point, Point]
"""The start and the end of an arrow."""


class ElementGroup(NamedTuple):
    """Elements that are drawn around the origin, and the room that they take."""

    svg: str
    width: float
    height: float

    def at(self, x: float, y: float) -> str:
        """With its middle at this point."""
        return f'<g transform="translate({x:.0f} {y:.0f})">{self.svg}</g>'


class Clickable(NamedTuple):
    """Elements that show an event. In the player, a click on them opens the round of that event's last step."""

    svg: str
    step: int


class Neighbors(NamedTuple):
    """What the label of an arrow should keep away from."""

    stubs: list[Box]
    texts: list[Box]
    arrows: list[tuple[Way, bool]]  # each with whether it is a rival, which has other words than the label

    def stubs_under(self, box: Box) -> int:
        return sum([overlap(box, stub) for stub in self.stubs])

    def arrows_near(self, near: Box, wider: Box) -> int:
        """How many arrows run through the box `near`. A rival counts even if it only runs through the `wider` one."""
        return sum([_crosses(wider if is_rival else near, *way) for way, is_rival in self.arrows])


def still_svg(
    still: Still, size: Size = WIDE, *, round_of: Callable[[int], int] | None = None, standalone: bool = False
) -> str:
    """The picture. With `round_of`, which gets a number of steps, each event names its round for the player."""
    return svg_of(laid_out(still, size), round_of=round_of, standalone=standalone)


def svg_of(drawing: Drawing, *, round_of: Callable[[int], int] | None = None, standalone: bool = False) -> str:
    """Like `still_svg`, for a still that is laid out already. The layout takes nearly all the time."""
    elements = []
    for element in drawing.ground + drawing.arrows + drawing.marks:
        if isinstance(element, str):
            elements.append(element)
        elif round_of:
            elements.append(f'<g data-round="{round_of(element.step)}">{element.svg}</g>')
        else:
            elements.append(element.svg)
    still = drawing.still
    return (
        f'{opening("board still", drawing.size, drawing.height)} aria-label="{escape(clean(still.title))}">'
        f"<desc>{escape('; '.join(map(clean, in_words(still))))}</desc>{style_element() if standalone else ''}"
        f"{''.join(elements)}</svg>"
    )


def laid_out(still: Still, size: Size) -> Drawing:
    """The first layout in which every label has room. A long still grows in larger steps, to save attempts."""
    stretch: Counter[int] = Counter()
    drawing = Drawing(still, size, stretch)
    while drawing.crowded:
        steps = {min(arrow.ended, arrow.step, key=lambda step: stretch[step]) for arrow in drawing.crowded}
        stretch.update(dict.fromkeys(steps, 8 if len(still.events) <= EVENTS_ON_A_PAGE else MOST_STRETCH))
        drawing = Drawing(still, size, stretch)
    return drawing


class Drawing:
    """One attempt at a layout. `stretch` has extra room above some steps, and `crowded` arrows that need more."""

    def __init__(self, still: Still, size: Size, stretch: Counter[int]) -> None:
        self.still, self.size, self.font = still, size, size.least
        self.stretch = stretch
        self.left = 4 * self.font + 4 if still.clock else 2 * self.font - 4
        has_margin = size.width - self.left - MARGIN_NOTES >= LEAST_LANE * len(still.lanes)
        self.beside = bool(still.notes) and has_margin and not still.tables
        self.right = size.width - (MARGIN_NOTES + 6 if self.beside else 4)
        self.gap = (self.right - self.left) / len(still.lanes)
        self.x = {lane: self.left + (place + 0.5) * self.gap for place, lane in enumerate(still.lanes)}
        spans = dict.fromkeys(event.name for event in still.events if event.kind == "span")
        self.spans = {name: place % len(SPAN_TONES) for place, name in enumerate(spans)}  # a tone and a width for each
        self.cuts = [(place, event) for place, event in enumerate(still.events) if event.kind == "cut"]
        self.ground: list[str | Clickable] = []
        self.arrows: list[str | Clickable] = []
        self.marks: list[str | Clickable] = []
        self.boxes: list[Box] = []  # of all texts
        self.y: dict[int, float] = {}  # of each mark, and of the beginning of each arrow, by its place among the events
        self.ends: dict[int, float] = {}  # of each arrow
        self.stubs: dict[StillEvent, float] = {}  # of the arrival of each unseen message that causes something drawn
        self.noted: dict[int, float] = {}  # the height of the event of each note
        self.placed: list[tuple[StillEvent, ElementGroup, Box]] = []  # the marks, which may still slide sideways
        self.has_broken_links = False
        self.top = self._heads()
        self.bottom = self._steps() + 14
        # Room for one arrow often helps the next, so a still grows for one at a time, unless it is too long for that.
        self.crowded = list(islice(self._crowded_messages(), 1 if len(still.events) <= EVENTS_ON_A_PAGE else None))
        if self.crowded:  # nobody will see this attempt
            return
        self._draw_arrows()
        self._lanes()
        self._axis()
        self.height = round(self._key(self._notes_with_tables() if still.tables else self._notes()) + 6)

    # -- marks ---------------------------------------------------------------------------------------------------------

    def _heads(self) -> float:
        room, lowest = int(self.gap - 6), 0.0
        variant = block(self.still.variant, self.font + 1, True, self.size.width - 16)
        self.marks.append(write(variant, 8, 6 + variant.height / 2, "amber", 0))
        top = 8 + (variant.height + 4 if variant.lines else 0)
        for lane, words in self.still.lanes.items():
            name, noun = block(lane, self.font + 1, True, room, room), block(words, self.font, False, room, room)
            y = top + name.height
            self.marks.append(write(name, self.x[lane], y - name.height / 2, "ink"))
            self.marks.append(write(noun, self.x[lane], y + noun.height / 2, "grey"))
            lowest = max(lowest, y + noun.height)
        self.boxes.append(Box(0, 0, self.size.width, lowest))
        return lowest + 4

    def _steps(self) -> float:
        """Give each mark and both ends of each arrow a height, step by step. Returns the lowest."""
        events, now = self.still.events, self.top + 6
        free = dict.fromkeys(self.x, now)  # where each lane has room again
        turns = sorted((self._turn(event), place, event) for place, event in enumerate(events))
        steps = sorted({at for event in events for at in (event.step, event.last_step)})
        for before, step in pairwise(steps[:1] + steps):
            if self.still.times[step] - self.still.times[max(before, 0)] >= A_WHILE:
                now = max(now, *free.values()) + 14
            now = self._arrivals(before, step, now + self.stretch[step], free)
            for _, place, event in (turn for turn in turns if turn[0][0] == step):
                if event.to:
                    self.y[place] = self.y.get(self._twin(place)) or max(now + 1, free[event.lane])
                    now = max(now, self.y[place])
                    free[event.lane] = now + 14
                    if event.ended == step:
                        self.ends[place] = self._end(place, now + 14 + self.stretch[step])
                elif event.lane:
                    box = self._mark(place, self.x[event.lane], now, free[event.lane], self.gap - 6)
                    stops = event.kind == "down" and event.on  # the others notice that only later
                    now, free[event.lane] = box.middle[1] + 10 * stops, box.bottom + (22 if stops else 3)
                else:
                    middle, room = (self.left + self.right) / 2, self.right - self.left - 12
                    now = self._mark(place, middle, now, max(now, *free.values()) + 6, room).bottom + 8
                    now += self._broken_links(place, now)
                    free = dict.fromkeys(free, now - 6)
        return max(now, *free.values(), *self.ends.values())

    def _arrivals(self, before: int, step: int, now: float, free: dict[str, float]) -> float:
        """What follows a message that is left out stands clearly below all so far, since any of it may be the cause."""
        events = self.still.events
        for each in (each for each in self.still.unseen if before < each.ended <= step):
            free[each.to] = max(free[each.to], now + 6)
            caused = (at for at, event in enumerate(events) if (event.step, event.lane) == (each.ended, each.to))
            if any(not (events[at].to and self._twin(at) in self.y) for at in caused):
                now = free[each.to] + 2
                while not self._is_free(self._stub_box(each, now)):
                    now += 2
                self.stubs[each] = now
                free[each.to] = now + 5
        for place, event in enumerate(events):
            if event.to and event.step < event.ended == step:
                crossed, arrives = abs(self.x[event.to] - self.x[event.lane]) / self.gap, event.fate in ARRIVES
                now = max(now, self._start(place)[1] + 14 + 5 * crossed, free[event.to] + 4 if arrives else 0)
                now = self.ends[place] = self._end(place, now)
                free[event.to] = now + 7 if arrives else free[event.to]
        return now

    def _stub_box(self, message: StillEvent, y: float) -> Box:
        """The room for the short arrow of a message that is left out. It lies on the side of the sender."""
        x = self.x[message.to]
        comes_from_left = self.x.get(message.lane, self.right) < x
        left = x - STUB if comes_from_left else x
        return Box(left, y - 7, left + STUB, y + 3)

    def _turn(self, event: StillEvent) -> tuple[int, int]:
        """When it is drawn. The banner of a violation waits for the arrows on their way, which it would cover."""
        if event.kind != "violation":
            return event.step, 2 * (event.kind in ("message", "cut"))
        flying = (each for each in self.still.events if each.to and each.step <= event.step and each.fate in ARRIVES)
        return max([event.step, *(each.ended for each in flying if not self._held(each))]), 1

    def _held(self, message: StillEvent) -> tuple[float, int] | None:
        """If its link is down on its way: the x at which it stops, and the place of the event that frees it."""
        if not self.cuts:
            return None
        x = self.x[message.lane]
        for (_, cut), (place, after) in [*pairwise([*self.cuts, (-1, message._replace(step=message.ended + 1))])][::-1]:
            if (message.lane, message.to) in cut.cuts and cut.step <= message.ended and message.step < after.step:
                way = copysign(self.gap, self.x[message.to] - x)
                lanes = ((self.x[to] - x) / way for one, to in cut.cuts if one == message.lane)
                return x + way * (min(away for away in lanes if away > 0) - 0.62), place
        return None

    def _start(self, place: int) -> Point:
        """Where the straight part of an arrow begins: at its sender, or where it has waited for its link."""
        event = self.still.events[place]
        held = self._held(event) if event.fate in ARRIVES else None
        return (held[0], self.y[held[1]] + 10) if held else (self.x[event.lane], self.y[place])

    def _far(self, message: StillEvent) -> float:
        """Where an arrow ends across the picture: at its receiver's lane, short of it, or on its own side of a cut."""
        if message.fate not in ARRIVES and (held := self._held(message)):
            return held[0]
        short, x = 2 if message.fate in ARRIVES else self.gap * 0.3, self.x[message.to]
        return x - short if x > self.x[message.lane] else x + short

    def _end(self, place: int, y: float) -> float:
        """The height at which an arrow ends: lower if it then misses the marks. The cross of a loss needs room."""
        message, start = self.still.events[place], self._start(place)
        far, marks = self._far(message), [box for box in self.boxes if not box.left < start[0] < box.right]
        highest = min(start[1], y) - 1
        marks = [box for box in marks if box.bottom >= highest]  # most lie above the arrow
        if any(_crosses(box, start, (far, y)) for box in marks):
            shifts = range(0, MOST_STRETCH + 1, 4)
            y += min(shifts, key=lambda by: sum(_crosses(box, start, (far, y + by)) for box in marks))
        if message.fate == "lost":
            while not self._is_free(box := around(far, y, CROSS, CROSS)):
                y += 3
            self.boxes.append(box)
        return y

    def _twin(self, place: int) -> int:
        """An earlier arrow of the same broadcast, which leaves from the same point; -1 if there is none.

        Equal messages of several steps count as one broadcast if nothing is drawn between them, or they would cross.
        """
        events, one = self.still.events, self.still.events[place]
        for at, other in enumerate(events[:place]):
            if (other.kind, other.lane, other.text) == (one.kind, one.lane, one.text):
                is_next = at == place - 1 and other.to != one.to
                is_quiet = not any(other.step < each.ended <= one.step for each in events)
                if other.step == one.step or (is_next and is_quiet):
                    return at
        return -1

    def _mark(self, place: int, x: float, now: float, top: float, room: float) -> Box:
        """Its middle is not above `now`, and its upper edge not above `top`."""
        event = self.still.events[place]
        piece = self._numbered(event, self._piece(event, room))
        x -= 11 * bool(event.note)  # the number stands beside the mark, which stays on its lane
        x = min(max(x, piece.width / 2 + 1), self.size.width - piece.width / 2 - 1)
        box = around(x, max(now, top + piece.height / 2), piece.width, piece.height)
        while not self._is_free(box):
            box = Box(box.left, box.top + 3, box.right, box.bottom + 3)
        self.y[place] = box.middle[1]
        if piece.svg:
            self.boxes.append(box)
            self.placed.append((event, piece, box))
        return box

    def _slide_marks_off_arrows(self) -> None:
        """Draw each mark as near to its place as the arrows allow. One on a lane keeps touching that lane."""
        for event, piece, box in self.placed:
            self.boxes.remove(box)
            x = self.x.get(event.lane)
            left, right = (self.left, self.right) if x is None else (x + 5 - box.width, x - 5 + box.width)
            best = box
            if self._arrows_through(box):
                shifts = range(int(max(left, 0) - box.left), int(min(right, self.right) - box.right), 6)
                moved = [Box(box.left + by, box.top, box.right + by, box.bottom) for by in sorted(shifts, key=abs)]
                best = min([box, *filter(self._is_free, moved)], key=self._arrows_through)
            self._put(event, piece, best)

    def _arrows_through(self, box: Box) -> int:
        """How many arrows a box would cover, including the dotted lines of messages that wait for their links."""
        count = 0
        top, bottom = box.top - 1, box.bottom + 1
        for place, (start, end) in self.ways.items():
            if (start[1] < top and end[1] < top) or (start[1] > bottom and end[1] > bottom and self.y[place] > bottom):
                continue  # like most arrows, it lies wholly above or below the box
            if _crosses(box, start, end):
                count += 1
            elif start[1] > self.y[place]:
                waiting = Box(start[0] - 1, self.y[place], start[0] + 1, start[1])
                count += overlap(box, waiting)
        return count

    # -- cuts ----------------------------------------------------------------------------------------------------------

    def _torn_gaps(self, cut: StillEvent) -> list[tuple[str, str]]:
        """The neighboring lanes between which a tear is drawn for this cut.

        Unless the network is split, a tear must not suggest that a link is down which a drawn message uses meanwhile.
        """
        apart = [pair for pair in pairwise(self.x) if {pair, pair[::-1]} <= cut.cuts]
        if split_of(list(self.x), cut.cuts):
            return apart
        later_cuts = (each.step for each in self.still.events if each.kind == "cut" and each.step > cut.step)
        until = next(later_cuts, len(self.still.times))
        passing = []
        for each in self.still.events:
            if each.to and each.step < until and each.ended > cut.step and (each.lane, each.to) not in cut.cuts:
                passing.append(sorted((self.x[each.lane], self.x[each.to])))
        return [
            (one, other)
            for one, other in apart
            if not any(left <= self.x[one] and self.x[other] <= right for left, right in passing)
        ]

    def _broken_links(self, place: int, top: float) -> float:
        """Draw each link that has just failed, and that no tear shows, as a broken line. Returns the height used."""
        cut = self.still.events[place]
        if not cut.cuts or split_of(list(self.x), cut.cuts):
            return 0
        earlier = [each.cuts for each in self.still.events[:place] if each.kind == "cut"]
        failed = cut.cuts - earlier[-1] if earlier else cut.cuts
        pairs = {frozenset(link) for link in failed} - {frozenset(gap) for gap in self._torn_gaps(cut)}
        if len(pairs) > MOST_BROKEN_LINKS:
            return 0
        for number, (one, other) in enumerate(sorted(sorted(pair) for pair in pairs)):
            y = top + 12 * number
            left, right = sorted((self.x[one], self.x[other]))
            # The break lies between two lanes, and never on a third one.
            x = left + self.gap / 2
            line = f"M{left:.0f} {y:.0f}H{x - 5:.0f}M{x + 5:.0f} {y:.0f}H{right:.0f}"
            slashes = f"M{x - 8:.0f} {y + 5:.0f}l6 -10m4 10l6 -10"
            self.ground += [path(line, "dotted thick amber"), path(slashes, "thick amber")]
        self.has_broken_links |= bool(pairs)
        return 12 * len(pairs)

    def _tears(self) -> None:
        """A jagged line between two lanes for as long as they are apart, and a tint for each side of a partition."""
        for event, top, bottom in self._lasting("cut"):
            side_of = {lane: number for number, side in enumerate(split_of(list(self.x), event.cuts)) for lane in side}
            for side, lanes in groupby(self.x, side_of.get):
                xs, reach = [self.x[lane] for lane in lanes], self.gap / 2 - 7
                if side is not None:
                    region = Box(xs[0] - reach, top, xs[-1] + reach, bottom - 2)
                    self.ground.append(rectangle(region, f"tinted thin {('teal', 'olive', 'pink')[side % 3]}"))
            for one, other in self._torn_gaps(event):
                x = (self.x[one] + self.x[other]) / 2
                teeth = "l8 6l-8 6" * max(1, int((bottom - top) // 12))
                self.ground.append(path(f"M{x - 4:.0f} {top:.0f}{teeth}", "thick amber"))

    # -- the pieces of which marks and labels consist ------------------------------------------------------------------

    def _piece(self, event: StillEvent, room: float) -> ElementGroup:
        if event.chips:
            return _flow([self._chip(chip, room) for chip in event.chips], room, 2)
        if not event.text:
            return ElementGroup("", 0, 0)
        if event.kind == "violation":
            return self._chip(Chip(f"✗ {event.text}", self.still.failure, "solid"), room)
        if event.kind == "decision":
            return self._chip(Chip(event.text, "ink", "solid"), room)
        if event.kind == "span":
            return self._words(event.text, room, SPAN_TONES[self.spans[event.name]], bold=True)
        if event.kind == "value":
            words = self._words(event.text, room - 6, "ink")
            frame = rectangle(around(0, 0, words.width + 6, words.height + 2), "plate grey", 8)
            return ElementGroup(frame + words.svg.partition("/>")[2], words.width + 6, words.height + 2)
        icon = ICONS.get("crash" if event.kind == "down" and event.on and not event.name else event.kind, "")
        return self._words(event.text, room, "ink", icon, bold=event.kind in ("down", "cut", "fault"))

    def _words(self, text: str, room: float, tone: str, icon: str = "", bold: bool = False) -> ElementGroup:
        return _words_on_patch(text, self.font, room, tone, icon, bold)

    def _chip(self, chip: Chip, room: float) -> ElementGroup:
        tone = "ink" if chip.tone == "red" and not chip.text.startswith("✗ ") else chip.tone
        words = block(chip.text, self.font, chip.look == "solid", int(room - 8), int(max(room, 11 * self.font)))
        box = around(0, 0, words.width + 8, words.height + 3)
        return ElementGroup(chip_in(box, chip._replace(tone=tone), words), box.width + 1, box.height + 1)

    def _numbered(self, event: StillEvent, piece: ElementGroup) -> ElementGroup:
        return _flow([self._diamond(event.note), piece], 10_000, 2) if event.note else piece

    def _diamond(self, number: int) -> ElementGroup:
        """The number of a note. Any rounder shape would look like a log entry with its term."""
        digit = write(block(str(number), self.font, True), 0, 0, "ground")
        return ElementGroup(
            f'<g transform="rotate(45)">{rectangle(around(0, 0, 15, 15), "solid blue", 0)}</g>{digit}', 20, 20
        )

    def _put(self, event: StillEvent, piece: ElementGroup, box: Box) -> None:
        if piece.svg:
            self.boxes.append(box)
            self.marks.append(self._clickable(event, piece.at(*box.middle)))
            self.noted[event.note] = box.middle[1]

    def _clickable(self, event: StillEvent, svg: str) -> Clickable:
        return Clickable(svg, event.last_step)

    def _is_free(self, box: Box) -> bool:
        return not meets_box(box, self.boxes)

    # -- arrows --------------------------------------------------------------------------------------------------------

    def _crowded_messages(self) -> Iterator[StillEvent]:
        """Place the arrows and their labels, and yield each message that needs more room for that.

        Arrows with equal words that leave together, or that arrive together from one side, share a label.
        """
        messages = {place: event for place, event in enumerate(self.still.events) if event.to}
        ways = self.ways = {at: (self._start(at), (self._far(it), self.ends[at])) for at, it in messages.items()}
        self._slide_marks_off_arrows()
        has_covered_arrow = False
        for place, way in ways.items():
            event = messages[place]
            may_stretch = self.stretch[event.step] + self.stretch[event.ended] < MOST_STRETCH_TO_UNCOVER
            # The cross of a lost message is narrower than any text, and belongs on its arrow.
            if may_stretch and any(_crosses(box, *way) for box in self.boxes if box.width > CROSS + 1):
                has_covered_arrow = True
                yield event
        if has_covered_arrow:
            return
        said: list[tuple[StillEvent, bool]] = []
        for place in sorted(ways, key=lambda at: (not self.still.events[at].note, self.still.events[at].step)):
            event, (start, end) = messages[place], ways[place]
            words = (_with_fate(event), end[0] > start[0])
            alike = (other for other, right in said if (_with_fate(other), right) == words)
            if not event.text or (not event.note and any(self._share(event, other) for other in alike)):
                continue
            if not self._label(place):
                yield event
            said.append((event, end[0] > start[0]))

    def _draw_arrows(self) -> None:
        for place, way in self.ways.items():
            self._arrow(place, *way)
        for each, y in self.stubs.items():
            x, side = self.x[each.to], copysign(2, self.x.get(each.lane, self.right) - self.x[each.to])
            head = tip((x + side, y), (x + 11 * side, y - 5), "faint")
            self.arrows.append(path(f"M{x + side:.0f} {y:.0f}l{10 * side:.0f} -5", "faint") + head)

    def _share(self, one: StillEvent, other: StillEvent) -> bool:
        first, last = sorted((one.step, other.step))
        between = (each for each in self.still.events if first < each.step < last and each.lane == one.to)
        starts = {self.y[self.still.events.index(each)] for each in (one, other)}
        together = one.lane == other.lane and len(starts) == 1
        return together or (one.to == other.to and one.lane != other.lane and not any(between))

    def _arrow(self, place: int, start: Point, end: Point) -> None:
        event = self.still.events[place]
        way, x, y = f"M{start[0]:.0f} {start[1]:.0f}L{end[0]:.0f} {end[1]:.0f}", self.x[event.lane], self.y[place]
        svg = path(way, "grey" if event.fate in ARRIVES else "broken grey")
        if start != (x, y):
            svg += path(f"M{x:.0f} {y:.0f}L{start[0]:.0f} {min(y + 12, start[1]):.0f}V{start[1]:.0f}", "dotted ink")
        svg += rectangle(around(x, y, 3, 3), "solid grey", 2)
        if event.fate == "lost":
            svg += path(f"M{end[0] - 5:.0f} {end[1] - 5:.0f}l10 10m0-10l-10 10", "thick ink")
        else:
            svg += turned("M-3 -5v10", "thick ink", end, start) if event.fate == "refused" else tip(end, start, "grey")
        self.arrows.append(self._clickable(event, svg))

    def _label(self, place: int) -> bool:
        """Takes the cheapest free place along the arrow. False if there is none, or more room may give a better one."""
        event, (start, end) = self.still.events[place], self.ways[place]
        reach = abs(end[0] - start[0])
        options: list[tuple[float, ElementGroup, Box]] = []
        least_cost = inf
        best, pull = (0.45, 1) if event.fate == "arrived" else (0.8, 8)  # "lost" stands near where that happens
        rooms = (max(min(reach, lanes * self.gap) - 12 - 20 * bool(event.note), 7 * self.font) for lanes in (2, 1))
        for piece in {self._numbered(event, self._words(_with_fate(event), room, "ink")) for room in rooms}:
            shifts = _shifts_off_arrow(piece, slope=(end[1] - start[1]) / reach)
            neighbors = self._neighbors(place, margin=max(abs(down) for _, down, _ in shifts) + piece.height / 2 + 10)
            for share, (right, down, cost) in product((0.5, 0.4, 0.6, 0.3, 0.7, 0.2, 0.8, 0.12, 0.88), shifts):
                cost_of_share = pull * abs(share - best)
                if cost + cost_of_share > least_cost:  # it would lose even if nothing were near it
                    continue
                x, y = _along(start, end, share)
                x, y = min(max(x + right, piece.width / 2 + 1), self.right - piece.width / 2), y + down
                box = around(x, y, piece.width, piece.height)
                if meets_box(box, neighbors.texts) or box.bottom > self.bottom + 8:
                    continue
                wider = around(x, y, piece.width + 12, piece.height + 12)
                cost += CROSSING * neighbors.stubs_under(box)
                cost += CROSSING * neighbors.arrows_near(around(x, y, piece.width + 6, piece.height + 6), wider)
                if cost + cost_of_share > least_cost:  # the other costs can only add to this
                    continue
                cost += COVERING * self._arrows_through(box) + _distance(box, start, end) / 2
                cost += 2 * sum([overlap(wider, other) for other in neighbors.texts])  # two texts would read as one
                cost += 4 * sum([box.left - 3 < lane < box.right + 3 for lane in self.x.values()])
                options.append((cost + cost_of_share + piece.height / 100, piece, box))
                least_cost = min(least_cost, options[-1][0])
        if not options or self._is_worth_stretching(event, least_cost):
            return False
        self._put(event, *min(options)[1:])
        return True

    def _is_worth_stretching(self, message: StillEvent, cost: float) -> bool:
        """Whether the picture should grow, because the best place for the label of this message has such a cost."""
        most_stretch = MOST_STRETCH_TO_UNCOVER if cost >= COVERING else MOST_STRETCH
        return cost >= CROSSING and self.stretch[message.step] + self.stretch[message.ended] < most_stretch

    def _neighbors(self, place: int, margin: float) -> Neighbors:
        """What lies at the height of an arrow, or within this `margin`. Nothing else can be near its label."""
        events = self.still.events
        (_, start_y), (_, end_y) = self.ways[place]
        top, bottom = min(start_y, end_y) - margin, max(start_y, end_y) + margin
        stubs = [self._stub_box(*stub) for stub in self.stubs.items() if top - 3 < stub[1] < bottom + 7]
        texts = [box for box in self.boxes if top < box.bottom and box.top < bottom]
        others = []
        for at, (start, end) in self.ways.items():
            is_above = start[1] < top and end[1] < top
            is_below = start[1] > bottom and end[1] > bottom
            if at != place and not is_above and not is_below:
                others.append(((start, end), events[at].text != events[place].text))
        return Neighbors(stubs, texts, others)

    # -- what lies behind and around -----------------------------------------------------------------------------------

    def _lasting(self, kind: str) -> Iterator[tuple[StillEvent, float, float]]:
        """Each event of this kind that begins something, with the heights between which that lasts."""
        events = [(self.y[place], event) for place, event in enumerate(self.still.events) if event.kind == kind]
        for place, (y, event) in enumerate(events):
            later = (at for at, other in events[place + 1 :] if (other.lane, other.name) == (event.lane, event.name))
            if event.on:
                yield event, y, next(later, self.bottom)

    def _lanes(self) -> None:
        self._tears()
        for lane, x in self.x.items():
            y = self.top
            for event, top, bottom in self._lasting("down"):
                if event.lane == lane:
                    self.ground += [path(f"M{x:.0f} {y:.0f}V{top:.0f}", "ink")] if y < top else []
                    self.ground.append(path(f"M{x:.0f} {top:.0f}V{bottom:.0f}", "dotted grey"))
                    y = bottom
            self.ground += [path(f"M{x:.0f} {y:.0f}V{self.bottom:.0f}", "ink")] if y < self.bottom else []
        for event, top, bottom in self._lasting("span"):
            x, half = self.x[event.lane], 4 + 4 * self.spans[event.name]
            bar = rectangle(Box(x - half, top, x + half, bottom), f"span {SPAN_TONES[self.spans[event.name]]}", 2)
            self.ground.append(self._clickable(event, bar))

    def _axis(self) -> None:
        """An arrow for the time. With a clock, a tick stands at each mark whose time reads differently."""
        x, last, said = self.left - 8, 0.0, ""
        self.ground += [
            path(f"M{x} {self.top:.0f}V{self.bottom:.0f}", "thin faint"),
            tip((x, self.bottom), (x, 0), "faint"),
        ]
        self.marks.append(write(block(tr("time"), self.font), 2, self.top - 10, "grey", 0))
        for place, event in enumerate(self.still.events if self.still.clock else ()):
            y, text = self.y[place], duration(self.still.times[max(event.step, 0)])
            if (event.note or event.kind not in ("message", "write", "value")) and text != said and y > last + 15:
                tick = path(f"M{x - 3} {y:.0f}h6", "thin grey")
                self.marks.append(tick + write(block(text, self.font), x - 5, y, "grey", 1))
                last, said = y, text

    def _notes(self) -> float:
        """Returns the height at which all ends so far."""
        left, y = (self.right + 8, self.top) if self.beside else (8, self.bottom + 10)
        blocks = [block(note, self.font + 1, False, int(self.size.width - left - 28)) for note in self.still.notes]
        for number, words in enumerate(blocks, 1):
            if self.beside:  # at the height of its event, if the later ones still fit
                needed = sum(each.height + 10 for each in blocks[number - 1 :])
                y = max(y, min(self.noted.get(number, 0) - 9, self.bottom + 10 - needed))
            svg = self._diamond(number).at(left + 9, y + 9) + write(words, left + 23, y + words.height / 2, "ink", 0)
            self.marks.append(self._clickable(next(each for each in self.still.events if each.note == number), svg))
            y += words.height + (10 if self.beside else 5)
        return max(y - 6, self.bottom)

    def _notes_with_tables(self) -> float:
        """Each note gets a band below the diagram, with its table at the right. Returns where the last band ends."""
        numbers = sorted(self.still.tables)
        drawn = drawn_tables([self.still.tables[number] for number in numbers], self.font, self.size.width - 16)
        tables = dict(zip(numbers, drawn, strict=True))
        table_left = self.size.width - 8 - max(table.width for table in drawn)
        is_beside = table_left - 48 >= LEAST_NOTE
        y = self.bottom + 8
        for number, note in enumerate(self.still.notes, 1):
            table = tables.get(number)
            right = table_left - 16 if table and is_beside else self.size.width - 4
            words = block(note, self.font + 1, False, int(right - 32))
            self.ground.append(path(f"M8 {y:.0f}H{self.size.width - 8}", "thin faint"))
            y += 5
            svg = self._diamond(number).at(17, y + 9) + write(words, 31, y + words.height / 2, "ink", 0)
            self.marks.append(self._clickable(next(each for each in self.still.events if each.note == number), svg))
            bottom = y + words.height
            if table:
                left, top = (table_left, y) if is_beside else (8, bottom + 2)
                self.marks.append(f'<g transform="translate({left:.0f} {top:.0f})">{table.svg}</g>')
                bottom = max(bottom, top + table.height)
            y = bottom + 5
        return y - 6

    def _key(self, top: float) -> float:
        """Explains the signs that have no words of their own."""
        events = self.still.events
        meanings = {"write": tr("written to disk"), "timeout": tr("a timer expires")}
        meanings |= {"request": tr("request from outside"), "answer": tr("the reply to it"), "fault": tr("a fault")}
        used = {event.kind for event in events if event.text not in ("", tr("timeout"))}
        pieces = [self._words(text, 300, "grey", ICONS[kind]) for kind, text in meanings.items() if kind in used]
        fates = {event.fate for event in events}
        is_held = any(start[1] != self.y[place] for place, (start, _) in self.ways.items())
        signs = (
            ("flying" in fates, tr("still in flight"), "M0 7h3m3 0h5m-3-3l3 3l-3 3"),
            ("refused" in fates, tr("rejected"), "M0 7h10m0-4v8"),
            (self.has_broken_links, tr("a link that is down"), "M-1 7h4m6 0h4M2 11l3-8m2 8l3-8"),
            (is_held, tr("dotted arrow: waits until its link is restored"), ""),
            (self.stubs, tr("short arrow: the end of a message that is not drawn"), ""),
            (not self.stubs and not all(it.routine for it in self.still.unseen), tr("some messages are not drawn"), ""),
        )
        pieces += [self._words(text, 340, "grey", icon) for is_used, text, icon in signs if is_used]
        for chip in self.still.legend:
            sample = ElementGroup(rectangle(around(0, 0, 15, 15), f"{chip.look} grey", 5), 16, 16)
            pieces.append(_flow([sample, self._words(chip.text, 300, "grey")], 10_000, 2))
        if self.still.clock:
            pieces.append(self._words(tr("time is not to scale"), 300, "grey"))
        key = _flow(pieces, self.size.width - 16, 14)
        self.marks.append(key.at(8 + key.width / 2, top + 8 + key.height / 2))
        return top + 8 + key.height


@lru_cache(maxsize=1 << 8)
def _words_on_patch(text: str, font: int, room: float, tone: str, icon: str, bold: bool) -> ElementGroup:
    """Words on a patch of the ground, which keeps lines away from them. Each attempt at a layout needs them again."""
    indent = 15 * bool(icon)
    words = block(text, font, bold, int(room - indent - 4), int(max(room, 11 * font)))
    box = around(0, 0, words.width + indent + 4, words.height)
    sign = ElementGroup(path(icon, tone), 0, 0).at(box.left + 2, -7) if icon else ""
    return ElementGroup(rectangle(box, "plain", 3) + sign + write(words, indent / 2, 0, tone), box.width, box.height)


def _with_fate(message: StillEvent) -> str:
    if message.fate == "refused":
        return tr("{message} (rejected)", message=message.text)
    return tr("{message} (lost)", message=message.text) if message.fate == "lost" else message.text


def _flow(pieces: Sequence[ElementGroup], room: float, gap: float) -> ElementGroup:
    """Pieces side by side, in as many lines as they need."""
    x, y, line, width, placed = 0.0, 0.0, 0.0, 0.0, []
    for piece in pieces:
        if x and x + piece.width > room:
            x, y, line = 0, y + line + 2, 0
        placed.append(piece.at(x + piece.width / 2, y + piece.height / 2))
        width, line, x = max(width, x + piece.width), max(line, piece.height), x + piece.width + gap
    return ElementGroup(ElementGroup("".join(placed), 0, 0).at(-width / 2, -(y + line) / 2), width, y + line)


def overlap(one: Box, other: Box) -> bool:
    """Whether two boxes have more than an edge in common."""
    return one.left < other.right and other.left < one.right and one.top < other.bottom and other.top < one.bottom


def _shifts_off_arrow(label: ElementGroup, slope: float) -> list[tuple[float, float, float]]:
    """Ways to move a label off an arrow until only its corner touches: to the right, down, and the cost of each."""
    lift = label.height / 2 + 1 + slope * label.width / 2
    shifts = [(0.0, -lift, 1.0), (0.0, lift, 2.0)]
    if slope > STEEP:
        aside = lift / slope
        shifts += [(-aside, 0.0, 2.0), (aside, 0.0, 2.0)]
    return shifts


def _distance(box: Box, start: Point, end: Point) -> float:
    """About how far a box is from an arrow. A label that reaches beyond the arrow's end can drift away from it."""
    left, top, right, bottom = box
    return min([max(left - x, x - right, top - y, y - bottom, 0) for x, y in _points_along(start, end)])


@lru_cache(maxsize=1)
def _points_along(start: Point, end: Point) -> list[Point]:
    """All places that a label tries are measured against the same arrow."""
    return [_along(start, end, tenths / 10) for tenths in range(11)]


def _along(start: Point, end: Point, share: float) -> Point:
    return start[0] + share * (end[0] - start[0]), start[1] + share * (end[1] - start[1])


def _crosses(box: Box, start: Point, end: Point) -> bool:
    """Whether an arrow runs through the box. No arrow is vertical."""
    # Most arrows lie wholly above or below the box. The extra pixel allows for rounding.
    top, bottom = box.top - 1, box.bottom + 1
    if (start[1] < top and end[1] < top) or (start[1] > bottom and end[1] > bottom):
        return False
    left, right = max(box.left, min(start[0], end[0])), min(box.right, max(start[0], end[0]))
    if left > right:
        return False
    run, fall = end[0] - start[0], end[1] - start[1]
    left_y = start[1] + (left - start[0]) / run * fall
    right_y = start[1] + (right - start[0]) / run * fall
    return (left_y < box.bottom or right_y < box.bottom) and (left_y > box.top or right_y > box.top)
