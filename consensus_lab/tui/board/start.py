"""The start page: where to continue the steps, the chapters of the course, and the stories of one of them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from textual.binding import Binding

from consensus_lab.board.lectures import is_lecture, lecture_files
from consensus_lab.board.terminal import Span, Spot
from consensus_lab.board.tour import TOUR, tour_file
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.chapters import chapters, key_stories
from consensus_lab.scenarios.free.boards import free_boards
from consensus_lab.tui.board.sheet import MARGIN, Canvas, Sheet, SheetScreen
from consensus_lab.tui.keys import START_GROUPS, every_key
from consensus_lab.tui.screens.catalogue import Catalogue, about
from consensus_lab.tui.screens.reports import help_dialog
from consensus_lab.tui.steps import CONTINUE

if TYPE_CHECKING:
    from consensus_lab.tui.steps.entries import StartRow

WIDEST = 110
"""Longer lines are hard to read."""


class StartPage(SheetScreen):
    """Answers with the name of a story, or with None to return to the run below it."""

    BINDINGS = [Binding(key.keys, key.action) for key in every_key(START_GROUPS) if key.action]
    BINDINGS += [Binding(digit, f"digit({digit!r})") for digit in "0123456789"]

    def __init__(
        self, current: str = "", *, returns: bool = False, steps: Mapping[str, StartRow] | None = None, notice: str = ""
    ) -> None:
        """`returns`: there is a run to return to. `steps` has the rows that lead into the lessons, by their names."""
        super().__init__()
        self.steps = steps or {}
        self.notice = notice  # why the row that was chosen last could not be opened
        first_rows = [TOUR, *self.steps] if tour_file() else list(self.steps)
        self.chapters = {tr("Start here"): first_rows} if first_rows else {}
        self.chapters |= {**chapters(), tr("Lectures"): list(lecture_files()), tr("Free boards"): list(free_boards())}
        self.stories = [name for names in self.chapters.values() for name in names]
        self.chosen = current if current in self.stories else self.stories[0]
        self.returns, self.key_stories = returns, key_stories()
        self._first = 0  # the first story of the chapter that is in sight
        self._digits = ""  # those that have chosen the story

    @property
    def chapter(self) -> int:
        return next(place for place, names in enumerate(self.chapters.values()) if self.chosen in names)

    def action_move(self, by: int) -> None:
        """Choose another story. After the last of a chapter comes the first of the next."""
        self._digits = ""
        self.chosen = self.stories[max(0, min(self.stories.index(self.chosen) + by, len(self.stories) - 1))]

    def action_turn(self, by: int) -> None:
        """Choose the first story of another chapter."""
        self._digits = ""
        self.chosen = list(self.chapters.values())[(self.chapter + by) % len(self.chapters)][0]

    def action_digit(self, digit: str) -> None:
        """Choose a story by its number. A digit continues the number before it, if the chapter is that long."""
        names = list(self.chapters.values())[self.chapter]
        self._digits = next((each for each in (self._digits + digit, digit) if 0 < int(each) <= len(names)), "")
        if self._digits:
            self.chosen = names[int(self._digits) - 1]

    def action_open(self) -> None:
        self.dismiss(self.chosen)

    def action_free_board(self) -> None:
        if self.chosen != TOUR and self.chosen not in self.steps and not is_lecture(self.chosen):
            self.dismiss(self.chosen.partition("/")[0])

    def action_back(self) -> None:
        if self.returns:
            self.dismiss(None)

    def action_help(self) -> None:
        self.app.push_screen(help_dialog(START_GROUPS))

    def action_search(self) -> None:
        lessons = {name: row.title for name, row in self.steps.items() if name != CONTINUE}
        if self.chosen in self.steps:
            steps = {name: title for row in self.steps.values() for name, title in row.steps}
            self.app.push_screen(Catalogue("", lessons, steps), self._found)
        else:
            self.app.push_screen(Catalogue(self.chosen, lessons), self._found)

    def _found(self, name: str | None) -> None:
        if name is not None:
            self.dismiss(name)

    async def on_mouse_scroll_down(self) -> None:
        await self.run_action("move(1)")

    async def on_mouse_scroll_up(self) -> None:
        await self.run_action("move(-1)")

    def on_canvas_picked(self, event: Canvas.Picked) -> None:
        """A click chooses a chapter, by its place, or a story, by its name. A second one opens the story."""
        match event.what:
            case int(place):
                self.action_turn(place - self.chapter)
            case str(name) if name == self.chosen:
                self.action_open()
            case str(name):
                self.chosen = name

    def sheet(self, width: int, height: int) -> Sheet:
        inner = min(width, WIDEST)
        return self._sheet(inner, height).indented((width - inner) // 2)

    def _sheet(self, width: int, height: int) -> Sheet:
        names = list(self.chapters.values())[self.chapter]
        rule = Sheet().say("─" * (width - 2 * MARGIN), width, "faint")
        if self.chosen == TOUR:
            advice = tr("New to consensus? Press Enter to take the tour.")
        elif self.chosen in self.steps:
            advice = tr("Learn by doing. Press Enter to open the chosen row.")
        else:
            advice = tr("Choose a story. ★ marks the few that a lecture needs.")
        name = [(Span("consensus lab", bold=True), None), (Span(advice, "grey"), None)]
        tabs = [
            (Span(f" {translated(title)} ", bold=place == self.chapter, filled=place == self.chapter), place)
            for place, title in enumerate(self.chapters)
        ]
        head = Sheet().flow(name, width).to(2).flow(tabs, width, 1).add(rule)
        summaries = {each: self._summary(each, width) for each in names}
        foot = Sheet().add(rule).add(summaries[self.chosen].to(max(len(each.lines) for each in summaries.values())))
        foot.say(self.notice, width, "amber")
        if names[-1] not in self.steps:
            foot.say(f"consensus-lab play {self.chosen}", width, "grey")
        keys = [tr("⏎ open"), tr("↑ ↓ story"), tr("← → chapter"), tr("/ search"), tr("f free board")]
        keys += [tr("? help"), tr("esc back") if self.returns else tr("q leave")]
        foot = foot.to(len(foot.lines) + 1).flow(((Span(key, "grey"), None) for key in keys), width, 2)
        room = max(height - len(head.lines) - len(foot.lines), 3)
        return head.add(self._listed(names, width, room).to(room)).add(foot)

    def _summary(self, name: str, width: int) -> Sheet:
        if name in self.steps:
            spans = self.steps[name].about
            if len(spans) == 1:
                return Sheet().say(spans[0].text, width, spans[0].tone)
            return Sheet().flow(((span, None) for span in spans), width, 2)
        if name in free_boards():
            free = (
                "A board without a story: you submit the requests, inject the faults, and choose the number of nodes."
            )
            return Sheet().say(tr(free), width)
        return Sheet().say(translated(about(name)[1]), width)

    def _listed(self, names: list[str], width: int, room: int) -> Sheet:
        """As many titles as there is room for, with the chosen one. The last line counts the others."""
        rows = [self._row(number, name, width) for number, name in enumerate(names, 1)]
        chosen, heights = names.index(self.chosen), [len(row.lines) for row in rows]
        room -= sum(heights) > room
        self._first = 0 if sum(heights) <= room else min(self._first, chosen)
        while self._first < chosen and sum(heights[self._first : chosen + 1]) > room:
            self._first += 1
        sheet, last = Sheet(), self._first
        while last < len(rows) and (last == chosen or len(sheet.lines) + heights[last] <= room):
            sheet.add(rows[last])
            last += 1
        others = []
        if self._first > 0:
            others.append(tr("↑ {count} more", count=self._first))
        if last < len(rows):
            others.append(tr("↓ {count} more", count=len(rows) - last))
        return sheet.to(room).say("   ".join(others), width, "grey")

    def _row(self, number: int, name: str, width: int) -> Sheet:
        chosen = name == self.chosen
        sign = f"{'▸' if chosen else ' '}{number:>2} {'★' if name in self.key_stories else ' '} "
        title = self.steps[name].title if name in self.steps else translated(about(name)[0])
        row = Sheet().say(title, width - len(sign), "blue" if chosen else "ink", bold=chosen)
        if name in self.steps and len(row.lines) == 1:
            status = self.steps[name].status
            gap = width - 2 * MARGIN - len(sign) - columns(title) - columns(status)
            if gap > 0:
                row.lines[0].append(Span(" " * gap + status, "grey"))
        for y, line in enumerate(row.lines):
            line[0] = Span(f" {' ' * len(sign) if y else sign}", "blue" if chosen else "grey")
        row.places.append(Spot(0, 0, width, len(row.lines), name))
        return row
