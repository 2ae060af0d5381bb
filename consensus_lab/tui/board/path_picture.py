"""Draws the course's path for the start page: its halves as boxes, and below them what the chosen stop has to offer."""

from dataclasses import dataclass, field
from typing import NamedTuple

from consensus_lab.board.spans import Span, Spot, length_of
from consensus_lab.language.line_breaks import beginning, columns
from consensus_lab.language.sentences import tr
from consensus_lab.tui.board.sheet import MARGIN, Line, Sheet

LETTERS = "abcde"
"""The keys that choose among the side trips and projects of a stop. The next letter opens a free board."""
NOT_BEGUN = Span("·", "grey")
BEGUN = Span("○", "blue", bold=True)
DONE = Span("✓", "green", bold=True)
TO_WATCH = Span("◇", "grey")
TO_RUN = Span("◆", "amber")
DETAIL_ROWS = 7
"""The rows that are kept for a stop's title, two lines about it and its side trips, so that the boxes never move."""
LINK = 4
"""The columns between the two halves, in which an arrow leads from the first to the second."""
NARROWEST_BOX = 36
INDENT = 5
"""The columns of a row before its mark, which hold the pointer and the number."""


def mark_meanings() -> dict[Span, str]:
    return {
        NOT_BEGUN: tr("you have not read or passed anything here yet"),
        BEGUN: tr("you have begun"),
        DONE: tr("you have read the main steps, and their exercises pass their tests"),
        TO_WATCH: tr("the tour"),
        TO_RUN: tr("real servers run your rules, and the library supplies the rest"),
    }


class StartRow(NamedTuple):
    """A stop, a side trip, a project or another lesson."""

    title: str
    about: str
    button: str  # what Enter does
    mark: Span = NOT_BEGUN
    status: str = ""  # such as "steps read: 1 of 8"
    note: str = ""  # follows the title in its box, such as "optional"
    opens: str = ""  # the name with which the start page answers, if it is not the row's own
    branches: tuple[str, ...] = ()  # the names of its side trips and projects
    label: str = ""  # what the search and a list of branches call it
    steps: tuple[tuple[str, str], ...] = ()  # for the search: a name for `place_named`, and a title


class Box(NamedTuple):
    """Some rows in a frame."""

    title: str
    names: list[str]
    foot: str = ""


@dataclass
class PathMap:
    """All that the start page shows of the course. `tui/course/entries.py` makes it."""

    rows: dict[str, StartRow] = field(default_factory=dict)
    halves: list[Box] = field(default_factory=list)
    others: list[str] = field(default_factory=list)  # the lessons that are off the path, such as a teacher's
    goal: str = ""  # the project to which the path's end leads
    current: str = ""  # where the learner continues
    is_begun: bool = False

    @property
    def numbered(self) -> list[str]:
        """The rows that are in the boxes, in the order of their numbers."""
        return [*(name for half in self.halves for name in half.names), *self.others]

    def stop_of(self, name: str) -> str:
        """The row itself if it is in a box, and otherwise the stop off which it hangs."""
        return name if name in self.numbered else self.parent_of(name)

    def parent_of(self, name: str) -> str:
        return next((stop for stop, row in self.rows.items() if name in row.branches), "")


class PathPicture:
    """The path with one row chosen. A click on a row means its name."""

    def __init__(self, path: PathMap, chosen: str, width: int) -> None:
        self._path = path
        self._chosen = chosen
        self._stop = path.stop_of(chosen)
        self._width = width

    def sheet(self, height: int, notice: str = "") -> Sheet:
        warning = Sheet().say(notice, self._width, "amber")
        details = self._details()
        room = height - max(len(details.lines) + len(warning.lines), DETAIL_ROWS)
        picture = self._boxes(room)
        has_spare_row = len(picture.lines) + len(details.lines) + len(warning.lines) < height
        return picture.to(len(picture.lines) + has_spare_row).add(details).add(warning)

    # -- the boxes -----------------------------------------------------------------------------------------------------

    def _boxes(self, room: int) -> Sheet:
        path = self._path
        goal = self._goal()
        if not path.others:
            room -= len(goal.lines)
            return self._halves(room, spare=room - 1).add(goal)
        # The line on the projects gives way before a stop does. The last stop also lists their goal.
        smallest_halves = 2 + max((len(half.names) for half in path.halves), default=0)
        if room - 3 < smallest_halves + len(goal.lines):
            goal = Sheet()
        room -= len(goal.lines)
        halves = self._halves(room - 3, spare=room - len(path.others) - 3)
        others = Box(tr("Other lessons"), path.others)
        rows = min(max(room - len(halves.lines) - 2, 1), len(path.others))
        return halves.add(goal).add(self._box(others, self._width - 2 * MARGIN, rows).indented(MARGIN))

    def _halves(self, room: int, spare: int) -> Sheet:
        """They take at most `room` rows, and spread out as far as that keeps them within `spare` rows."""
        halves = self._path.halves
        if not halves:
            return Sheet()
        longest = max(len(half.names) for half in halves)
        rows = min(longest, max(room - 2, 1))
        is_spread = 2 * longest + 1 <= spare
        box_height = 2 * longest + 1 if is_spread else longest + 2
        padding = 1 if box_height + 2 <= spare else 0
        inner = self._width - 2 * MARGIN
        box_width = (inner - LINK) // 2 + 2  # The first half has the longer titles.
        if len(halves) == 1 or box_width < NARROWEST_BOX:
            half = next((half for half in halves if self._stop in half.names), halves[0])
            return self._box(half, inner, rows, padding, is_spread).indented(MARGIN)
        left = self._box(halves[0], box_width, rows, padding, is_spread)
        right = self._box(halves[1], inner - LINK - box_width, rows, padding, is_spread)
        return _linked(left, right, box_width).indented(MARGIN)

    def _box(self, box: Box, width: int, rows: int, padding: int = 0, is_spread: bool = False) -> Sheet:
        """A frame around so many rows, with the chosen one among them. If it `is_spread`, a line joins their marks."""
        chosen = box.names.index(self._stop) if self._stop in box.names else 0
        first = max(min(chosen - rows // 2, len(box.names) - rows), 0)
        shown = box.names[first : first + rows]
        inside = Sheet().to(padding)
        for index, name in enumerate(shown):
            if is_spread and index > 0:
                inside.lines.append([Span(" " * INDENT), Span("│", "faint")])
            inside.places.append(Spot(0, len(inside.lines), width, 1, name))
            inside.lines.append(self._row(name, width - 3))
        inside = inside.to((2 * rows - 1 if is_spread else rows) + 2 * padding)
        side = Span("│", "faint")
        inside.lines = [[side, *line, Span(" " * (width - 2 - length_of(line))), side] for line in inside.lines]

        below = len(box.names) - first - len(shown)
        title = f"{box.title}  {tr('↑ {count} more', count=first)}" if first else box.title
        foot = tr("↓ {count} more", count=below) if below else box.foot
        top = Sheet([_edge("╭", Span(title, bold=True), "╮", width)])
        return top.add(inside).add(Sheet([_edge("╰", Span(foot, "grey"), "╯", width)]))

    def _row(self, name: str, width: int) -> Line:
        row = self._path.rows[name]
        number = self._path.numbered.index(name) + 1
        pointer = "▸" if name == self._chosen else " "
        is_stop = name == self._stop
        line = [Span(f" {pointer}{number:>2} ", "blue" if is_stop else "grey")]
        if self._path.parent_of(name):
            line.append(Span("├─", "faint"))
        line += [row.mark, Span(" ")]
        title = _shortened(row.title, width - length_of(line))
        line.append(Span(title, "blue" if is_stop else "ink", bold=is_stop))
        if row.note and length_of(line) + columns(row.note) < width:
            line.append(Span(f" {row.note}", "grey"))
        return line

    def _goal(self) -> Sheet:
        if not self._path.goal:
            return Sheet()
        sentence = tr("Projects lead on to real servers that run your own protocol.")
        indent = max(self._width - 2 * MARGIN - columns(sentence), 0)
        return Sheet().flow([(Span(sentence, "grey"), self._path.goal)], self._width - indent).indented(indent)

    # -- the chosen row ------------------------------------------------------------------------------------------------

    def _details(self) -> Sheet:
        row = self._path.rows[self._chosen]
        title = row.title if self._chosen == self._stop else row.label
        sheet = Sheet().flow([(Span(title, bold=True), None), (Span(row.status, "grey"), None)], self._width)
        sheet = sheet.to(sheet.written()).say(row.about, self._width)
        branches = self._path.rows[self._stop].branches
        if branches:
            has_spare_row = len(sheet.lines) + len(branches) < DETAIL_ROWS
            sheet = sheet.to(len(sheet.lines) + has_spare_row)
        for letter, name in zip(LETTERS, branches, strict=False):
            branch = self._path.rows[name]
            is_chosen = name == self._chosen
            tone = "blue" if is_chosen else "grey"
            start = [Span(f"{' ' * (MARGIN + 2)}{'▸' if is_chosen else ' '} {letter} ", tone), branch.mark, Span(" ")]
            label = _shortened(branch.label, self._width - MARGIN - length_of(start))
            sheet.places.append(Spot(0, len(sheet.lines), self._width, 1, name))
            sheet.lines.append([*start, Span(label, tone, bold=is_chosen)])
        return sheet


def _shortened(text: str, width: int) -> str:
    return text if columns(text) <= width else beginning(text, max(width - 1, 0)) + "…"


def _edge(left: str, words: Span, right: str, width: int) -> Line:
    """The top or the bottom of a frame, with some words in it."""
    text = f" {_shortened(words.text, width - 6)} " if words.text else ""
    rest = "─" * (width - 3 - columns(text))
    return [Span(f"{left}─", "faint"), words._replace(text=text), Span(rest + right, "faint")]


def _linked(left: Sheet, right: Sheet, left_width: int) -> Sheet:
    """Two boxes of the same height side by side, with an arrow from the last row of one to the first of the other."""
    leaves, enters = left.places[-1].y, right.places[0].y
    sheet = Sheet(places=[*left.places, *right.indented(left_width + LINK).places])
    for y, (left_line, right_line) in enumerate(zip(left.lines, right.lines, strict=True)):
        if y == enters:
            link = "───▶" if y == leaves else " ╭─▶"
        elif y == leaves:
            link = "─╯  "
        else:
            link = " │  " if enters < y < leaves else " " * LINK
        sheet.lines.append([*left_line, Span(link, "grey"), *right_line])
    return sheet
