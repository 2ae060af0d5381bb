"""The start page. It opens on the course's path, and its other pages list the stories, lectures and free boards."""

from rich.text import Text
from textual.binding import Binding

from consensus_lab.board.lectures import is_lecture, lecture_files
from consensus_lab.board.spans import Span, Spot
from consensus_lab.board.tour_story import TOUR
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import tr, translated
from consensus_lab.language.typed_commands import runnable
from consensus_lab.plugins.catalogue import free_boards
from consensus_lab.plugins.chapters import chapters, key_stories
from consensus_lab.tui.board.key_row import Offer, Pressed, key_row
from consensus_lab.tui.board.path_picture import LETTERS, PathMap, PathPicture, mark_meanings
from consensus_lab.tui.board.sheet import MARGIN, STAGE, Canvas, Sheet, SheetOverlay, tone_style
from consensus_lab.tui.colours import colours_of
from consensus_lab.tui.course import CONTINUE
from consensus_lab.tui.keys import START_GROUPS, bindings_for
from consensus_lab.tui.screens.help import help_dialog
from consensus_lab.tui.shell import Shell
from consensus_lab.tui.titles import about

WIDEST_PATH = 100


class StartPage(SheetOverlay):
    """Answers with the name of what to open, or with None to return to the run below it."""

    BINDINGS = bindings_for(START_GROUPS)
    BINDINGS += [Binding(digit, f"digit({digit!r})") for digit in "0123456789"]
    BINDINGS += [Binding(letter, f"branch({index})") for index, letter in enumerate(LETTERS)]
    app: Shell

    def __init__(
        self, current: str = "", *, returns: bool = False, path: PathMap | None = None, notice: str = ""
    ) -> None:
        """`returns`: there is a run to return to."""
        super().__init__()
        self.path = path or PathMap()
        self.notice = notice  # why the row that was chosen last could not be opened
        self._story_chapters = {title: names for title, names in chapters().items() if names}
        pages = [(tr("The path"), self.path.numbered), *self._story_chapters.items()]
        pages += [(tr("Lectures"), list(lecture_files())), (tr("Free boards"), list(free_boards()))]
        self.chapters = {title: names for title, names in pages if names}
        self.stories = [name for names in self.chapters.values() for name in names]
        self.chosen = self._first_choice(current)
        self.returns, self.key_stories = returns, key_stories()
        self._first = 0  # the first story of the chapter that is in sight
        self._digits = ""  # those that have chosen the story
        self._preloaded = ""  # the story that was last given to the preloader

    def _first_choice(self, current: str) -> str:
        if current in self.stories or current in self.path.rows:
            return current
        if self.path.current and (self.path.is_begun or current == CONTINUE):
            return self.path.current
        return self.stories[0]

    @property
    def is_on_path(self) -> bool:
        return self.chosen in self.path.rows

    @property
    def _listed_choice(self) -> str:
        """What is chosen, or the stop of a chosen side trip or project."""
        return self.path.stop_of(self.chosen) if self.is_on_path else self.chosen

    @property
    def chapter(self) -> int:
        return next(place for place, names in enumerate(self.chapters.values()) if self._listed_choice in names)

    def action_move(self, by: int) -> None:
        """Choose another story. After the last of a chapter comes the first of the next."""
        self._digits = ""
        index = self.stories.index(self._listed_choice) + by
        self.chosen = self.stories[max(0, min(index, len(self.stories) - 1))]

    def action_turn(self, by: int) -> None:
        """Choose the first story of another chapter. On the path, choose where the learner continues."""
        self._digits = ""
        self.chosen = list(self.chapters.values())[(self.chapter + by) % len(self.chapters)][0]
        if self.is_on_path:
            self.chosen = self._first_choice("")

    def action_digit(self, digit: str) -> None:
        """Choose a story by its number. A digit continues the number before it, if the chapter is that long."""
        names = list(self.chapters.values())[self.chapter]
        self._digits = next((each for each in (self._digits + digit, digit) if 0 < int(each) <= len(names)), "")
        if self._digits:
            self.chosen = names[int(self._digits) - 1]

    def action_branch(self, index: int) -> None:
        """Choose a side trip or a project of the chosen stop."""
        branches = self.path.rows[self._listed_choice].branches if self.is_on_path else ()
        if index < len(branches):
            self._digits = ""
            self.chosen = branches[index]

    def action_open(self) -> None:
        row = self.path.rows.get(self.chosen)
        self.dismiss(row.opens if row and row.opens else self.chosen)

    def action_free_board(self) -> None:
        if self._has_free_board:
            self.dismiss(self.chosen.partition("/")[0])

    @property
    def _has_free_board(self) -> bool:
        return not self.is_on_path and not is_lecture(self.chosen)

    def action_back(self) -> None:
        if self.returns:
            self.dismiss(None)

    def action_help(self) -> None:
        colours = colours_of(self.app.theme)
        signs = []
        for mark, meaning in mark_meanings().items() if self.is_on_path else ():
            signs.append((Text(mark.text, tone_style(colours, mark.tone, bold=True, filled=False)), meaning))
        self.app.push_screen(help_dialog(START_GROUPS, signs))

    def action_search(self) -> None:
        from consensus_lab.tui.screens.catalogue import Catalogue

        rows = self.path.rows
        lessons = {name: row.label for name, row in rows.items() if name != TOUR}
        if self.is_on_path and self.chosen != TOUR:
            steps = {name: title for row in rows.values() for name, title in row.steps}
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
            case Pressed(action):
                self.app.call_next(self.app.run_action, action, self)
            case int(place):
                self.action_turn(place - self.chapter)
            case str(name) if name == self.chosen:
                self.action_open()
            case str(name):
                self.chosen = name

    def draw(self) -> None:
        """While the user reads about a story, load it, because that imports its protocol."""
        is_story = any(self.chosen in names for names in self._story_chapters.values())
        if is_story and self.chosen != self._preloaded:
            self._preloaded = self.chosen
            self.app.preloader.load_story(self.chosen)
        super().draw()

    def largest_stage(self) -> tuple[int, int] | None:
        return WIDEST_PATH, STAGE[1]

    def sheet(self, width: int, height: int) -> Sheet:
        head = self._head(width)
        head = head.to(len(head.lines) + 1)
        keys = self._keys(width)
        room = height - len(head.lines) - len(keys.lines)
        if self.is_on_path:
            return head.add(PathPicture(self.path, self.chosen, width).sheet(room, self.notice)).above(keys, height)
        return head.add(self._stories(width, room)).above(keys, height)

    def _head(self, width: int) -> Sheet:
        """The name, and a tab for each kind of page. All chapters of stories share one."""
        first_places: dict[str, int] = {}
        kinds = [tr("Stories") if title in self._story_chapters else title for title in self.chapters]
        for place, kind in enumerate(kinds):
            first_places.setdefault(kind, place)
        tabs = [(_tab(kind, kind == kinds[self.chapter]), place) for kind, place in first_places.items()]
        arrows = [(Span("←", "grey"), Pressed("turn(-1)")), *tabs, (Span("→", "grey"), Pressed("turn(1)"))]
        name = "consensus lab"
        room = width - 2 * MARGIN - sum(columns(span.text) + 1 for span, _ in arrows)
        if room < len(name):
            return Sheet().flow(arrows, width, 1)
        return Sheet().flow([(Span(name.ljust(room), bold=True), None), *arrows], width, 1)

    def _keys(self, width: int) -> Sheet:
        button = self.path.rows[self.chosen].button if self.is_on_path else tr("Enter: open")
        others: list[Offer] = [(tr("↑ ↓ choose"), ""), (tr("/ search"), "search")]
        if self._has_free_board:
            others.append((tr("f free board"), "free_board"))
        others += [(tr("? help"), "help"), (tr("esc back"), "back") if self.returns else (tr("q leave"), "app.quit")]
        return key_row((button, "open"), others, width)

    def _stories(self, width: int, height: int) -> Sheet:
        title, names = list(self.chapters.items())[self.chapter]
        rule = Sheet().say("─" * (width - 2 * MARGIN), width, "faint")
        head = Sheet()
        if title in self._story_chapters:
            places = {each: place for place, each in enumerate(self.chapters) if each in self._story_chapters}
            head.flow(((_tab(translated(each), each == title), place) for each, place in places.items()), width, 1)
        head.add(rule)
        summaries = {each: self._summary(each, width) for each in names}
        foot = Sheet().add(rule).add(summaries[self.chosen].to(max(len(each.lines) for each in summaries.values())))
        foot.say(self.notice, width, "amber")
        hints = [runnable(f"consensus-lab play {self.chosen}")]
        if self.chosen in self.key_stories:
            hints.append(tr("★ a lecture needs it"))
        foot.flow(((Span(hint, "grey"), None) for hint in hints), width)
        room = max(height - len(head.lines) - len(foot.lines) - 1, 3)
        return head.add(self._listed(names, width, room).to(room)).add(foot)

    def _summary(self, name: str, width: int) -> Sheet:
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
        row = Sheet().say(translated(about(name)[0]), width - len(sign), "blue" if chosen else "ink", bold=chosen)
        for y, line in enumerate(row.lines):
            line[0] = Span(f" {' ' * len(sign) if y else sign}", "blue" if chosen else "grey")
        row.places.append(Spot(0, 0, width, len(row.lines), name))
        return row


def _tab(title: str, is_open: bool) -> Span:
    return Span(f" {title} ", "ink" if is_open else "grey", bold=is_open, filled=is_open)
