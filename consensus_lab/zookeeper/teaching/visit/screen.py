"""The screens of `zk show --guided`. The picture of the server's parts and the visit lie on the usual live board."""

import asyncio
import time
from collections import Counter
from collections.abc import Sequence
from math import inf
from typing import ClassVar

from textual.binding import Binding, BindingType

from consensus_lab.board.terminal import Span, motion_seconds
from consensus_lab.language.escaping import one_line
from consensus_lab.language.sentences import tr
from consensus_lab.tui.board.key_row import Offer, key_row
from consensus_lab.tui.board.lecture import BlankScreen
from consensus_lab.tui.board.menus import Pressed
from consensus_lab.tui.board.page import Listed
from consensus_lab.tui.board.screen import MOVING_SHARE
from consensus_lab.tui.board.sheet import STAGE, Canvas, Sheet, SheetScreen
from consensus_lab.tui.course.layout import WordRoom, heading, picture_page
from consensus_lab.tui.course.prose import paragraph, verbatim
from consensus_lab.tui.keys import Groups, Key
from consensus_lab.tui.live.board import HURRY, MOST_BEHIND, LiveBoard
from consensus_lab.tui.live.run import LiveRun
from consensus_lab.tui.shell import Shell
from consensus_lab.zookeeper.teaching.own_server.blame import summary_of, with_suspects
from consensus_lab.zookeeper.teaching.own_server.parts import LOCK_RULES, REPEATED, RULES, ServerPart
from consensus_lab.zookeeper.teaching.own_server.written import OwnRules, WrittenRule, unit_with
from consensus_lab.zookeeper.teaching.recordings.following import lost
from consensus_lab.zookeeper.teaching.visit.audience import Page
from consensus_lab.zookeeper.teaching.visit.lock_contest import LOOK_EVERY, Contest
from consensus_lab.zookeeper.teaching.visit.lock_picture import lock_picture
from consensus_lab.zookeeper.teaching.visit.lock_script import LockVisit
from consensus_lab.zookeeper.teaching.visit.parts_page import ROOMY_HEIGHT, SEATED_PARTS, Calls, parts_page
from consensus_lab.zookeeper.teaching.visit.playback import Playback
from consensus_lab.zookeeper.teaching.visit.script import Visit
from consensus_lab.zookeeper.teaching.visit.servers import Servers
from consensus_lab.zookeeper.teaching.visit.state import VisitState

VISITED = "zookeeper_visited"
"""The setting that says whether the learner has ever finished the visit."""
VISITED_RULES = "zookeeper_visited_rules"
"""The setting with the number of the learner's rules in that visit."""
BEAT = 0.1
"""The seconds between two checks for the next round."""
ROUND_SECONDS = 0.9
HURRIED_ROUND_SECONDS = 0.3
CALM_ROUNDS = 4
"""So many rounds before a sentence are played slowly. They show one write."""
WORD_ROOM = WordRoom(usual=4, for_question=5)
LOCK_WORD_ROWS = 7
"""The picture of the lock is lower than the board, and leaves so many rows."""


class OwnBoard(LiveBoard):
    """The live board, with a key that leads back to the parts of the server."""

    BINDINGS: ClassVar[list[BindingType]] = [("y", "parts")]

    def __init__(self, live: LiveRun, state: VisitState) -> None:
        super().__init__(live)
        self.state = state

    def _footer_keys(self) -> list[Listed]:
        keys = super()._footer_keys()
        if self.is_typing:
            return [
                (0, tr("⏎ sends"), "type"),
                (0, tr("esc: crash, pause, split"), "type"),
                (0, tr("esc y: back to your rules"), "parts"),
                (1, tr("^c leave"), "app.help_quit"),
            ]
        return [(0, tr("y your rules"), "parts"), *keys]

    def key_groups(self) -> Groups:
        way_back = Key("y", "parts", "y", tr("go back to the picture of your rules"))
        return {tr("Your ZooKeeper"): (way_back,), **super().key_groups()}

    def action_parts(self) -> None:
        self.app.push_screen(PartsScreen(self.state, self.state.servers.ensemble.rule_calls()))


class GuideScreen(SheetScreen):
    """A page whose button is at the bottom left, as in the steps of a lesson. It also takes the keys of a lecture."""

    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("enter,space", "forward"),
        Binding("full_stop", "blank"),
        Binding("T", "app.next_theme"),
        Binding("q,ctrl+c", "app.quit", priority=True),
        Binding("ctrl+z", "app.suspend_process"),
        Binding("up", "scroll(-1)"),
        Binding("down", "scroll(1)"),
    ]
    app: Shell

    def __init__(self, state: VisitState) -> None:
        super().__init__()
        self.state = state

    def largest_stage(self) -> tuple[int, int]:
        return STAGE

    def on_canvas_picked(self, event: Canvas.Picked) -> None:
        if isinstance(event.what, Pressed):
            self.app.call_next(self.app.run_action, event.what.action, self)

    def action_blank(self) -> None:
        self.app.push_screen(BlankScreen())


class ChoosingScreen(GuideScreen):
    """A picture of parts, among which the learner chooses. Enter then opens the step of the part's next rule."""

    BINDINGS: ClassVar[list[BindingType]] = [
        *(Binding(str(number), f"choose({number})") for number in range(1, 10)),
        Binding("right,tab", "move(1)"),
        Binding("left,shift+tab", "move(-1)"),
        Binding("escape", "back"),
    ]

    def __init__(self, state: VisitState, own: OwnRules, parts: Sequence[ServerPart]) -> None:
        super().__init__(state)
        self.own = own
        self.parts = parts
        self.chosen: ServerPart | None = None
        self._suspects: Sequence[WrittenRule] = []  # the rules that Enter offers to repair
        self._untested: Sequence[WrittenRule] = []  # those that it offers to test, if none needs a repair

    def _button(self) -> Offer:
        if self.chosen is not None:
            _, lesson, exercise = self.own.next_rule(self.chosen) or self.chosen.rules[0]
            title = unit_with(lesson, exercise).title
            return tr("Enter: open “{title}”", title=title), f"lesson({lesson!r}, {exercise!r})"
        for rule in (*self._suspects, *self._untested):
            if rule.asked in (*RULES, *REPEATED, *LOCK_RULES):  # Otherwise no lesson has its code.
                action = f"lesson({rule.lesson!r}, {rule.exercise!r})"
                if rule in self._suspects:
                    return tr("Enter: repair rule {rule}", rule=rule.name), action
                return tr("Enter: test rule {rule}", rule=rule.name), action
        return self._way_on()

    def _way_on(self) -> Offer:
        """What Enter does if no part is chosen, and nothing needs a repair."""
        return tr("Enter: stop the servers, and go on"), "app.quit"

    async def action_forward(self) -> None:
        _, action = self._button()
        await self.app.run_action(action, self)

    def action_choose(self, number: int) -> None:
        if number <= len(self.parts):
            self.chosen = self.parts[number - 1]

    def action_move(self, by: int) -> None:
        index = 0 if self.chosen is None else self.parts.index(self.chosen) + by
        self.chosen = self.parts[index % len(self.parts)]

    async def action_back(self) -> None:
        self.chosen = None

    def action_lesson(self, name: str, exercise: str) -> None:
        self.state.chosen_lesson = name
        self.state.chosen_exercise = exercise
        self.app.exit()


class PartsScreen(ChoosingScreen):
    """The picture of the server's parts."""

    BINDINGS: ClassVar[list[BindingType]] = [Binding("v", "visit"), Binding("pagedown,right_square_bracket", "click")]

    def __init__(self, state: VisitState, calls: Calls) -> None:
        super().__init__(state, state.servers.own, SEATED_PARTS)
        self.calls = calls
        self._trouble, self._suspects = ("", []) if calls is None else trouble_of(state.servers, state.setback)

    def sheet(self, width: int, height: int) -> Sheet:
        main = self._button()
        others = [(tr("1-{last} parts", last=len(SEATED_PARTS)), "move(1)")]
        if self.chosen is None:
            others += [(tr("v visit"), "visit"), (tr("esc commands"), "app.prompt")]
        else:
            others.append((tr("esc back"), "back"))
        others.append((tr("q leave"), "app.quit"))
        _, main_action = main
        keys = key_row(main, [(words, action) for words, action in others if action != main_action], width)
        blamed = [rule.name for rule in self._suspects if rule.name in self._trouble]
        page = parts_page(self.own, self.calls, self.chosen, width, height, self._trouble, blamed)
        return page.above(keys, height)

    def _way_on(self) -> Offer:
        if self.state.has_visited:
            return super()._way_on()
        if self.calls is None and not self._has_seen_visit():
            return tr("Enter: visit your servers"), "visit"
        return tr("Enter: type your own commands"), "app.prompt"

    def _has_seen_visit(self) -> bool:
        """Whether the learner has finished a visit, and has not written more rules since."""
        preferences = self.app.preferences
        rule_count = len(self.state.servers.own.written)
        return preferences.get(VISITED) is True and preferences.get(VISITED_RULES) == rule_count

    def action_click(self) -> None:
        """A clicker starts the visit even if the teacher has rehearsed it, and it never stops the servers."""
        if not self.state.has_visited:
            self.action_visit()

    async def action_back(self) -> None:
        if self.chosen is None:
            await self.app.run_action("prompt")
        self.chosen = None

    def action_visit(self) -> None:
        self.app.switch_screen(VisitScreen(self.state))


def trouble_of(servers: Servers, setback: str, blamed: Sequence[WrittenRule] = ()) -> tuple[str, list[WrittenRule]]:
    """Say what has gone wrong on the learner's servers so far, and return the suspects with the likeliest first.

    `blamed` are the suspects of the `setback`, if its experiment has named any.
    """
    sentences = [summary_of(servers.mishaps)] if servers.mishaps else []
    suspects = [rule for mishap in servers.mishaps for rule in mishap.suspects]
    followed = servers.feed.followed
    violations = [warning for warning in followed.warnings if warning.startswith("✗")]
    violations += followed.wrong_trees.values()
    if failed_rule := servers.show.failed_rule:
        if setback:
            sentences.append(tr("The visit broke off, because the rule {rule} stopped a server.", rule=failed_rule))
        else:
            sentences.append(tr("The rule {rule} has stopped a server.", rule=failed_rule))
        if failed_rule in servers.own.written:
            suspects.insert(0, servers.own.written[failed_rule])
    elif setback:
        sentences += [tr("The visit broke off before its end."), one_line(setback)]
        suspects += blamed or servers.suspects()
    elif violations and not sentences:  # Only the picture has noticed it.
        suspects = servers.suspects()
        sentences.append(with_suspects(one_line(violations[0]).rstrip(".。") + tr("."), suspects))
    return " ".join(sentences), suspects


class VisitScreen(GuideScreen):
    """The `Audience` of the visit: a picture of the servers, one sentence, and the button."""

    BINDINGS: ClassVar[list[BindingType]] = [
        Binding("right,pagedown,right_square_bracket", "forward"),
        Binding("left,pageup,left_square_bracket", "back"),
        Binding("escape", "app.prompt"),
    ]

    def __init__(self, state: VisitState) -> None:
        super().__init__(state)
        self.playback = Playback(state.servers)
        self.contest: Contest | None = None  # while its picture is in sight, instead of the board
        self.page: Page | None = None  # None while the servers work, and until the picture has caught up with them
        self._next_page: Page | None = None
        self._experiment = ""
        self._activity = ""
        self._command = ""
        self._drawn_remark = ""
        # The calls of the learner's rules up to the last page, and those since the page before. The election of the
        # first page may be over before the visit begins, so we count from the servers' start.
        self._calls: Counter[str] = Counter()
        self._new_calls: Counter[str] = Counter()
        self._is_read = asyncio.Event()
        self._skips_rounds = False  # whether the learner has pressed Enter while the rounds were playing
        self._seconds_left = 0.0  # for the round in sight
        # Real servers cannot go back, so we keep each page as it was drawn.
        self._earlier_pages: list[Sheet] = []
        self._pages_back = 0  # how far the learner has turned back
        self._size_of_pages = (0, 0)

    def on_mount(self) -> None:
        self._beat = self.set_interval(BEAT, self._play)
        self.run_worker(self._visit())  # Textual cancels it when this screen goes.

    async def _visit(self) -> None:
        visit = Visit(self.state.servers, self, self.state.executor)
        await visit.run()
        self.state.has_visited = True
        self.state.setback = visit.setback
        if not (visit.setback or self.state.servers.mishaps):
            self.app.preferences.remember(VISITED, True)
            self.app.preferences.remember(VISITED_RULES, len(self.state.servers.own.written))
        if self._is_in_sight():
            self.app.switch_screen(PartsScreen(self.state, self._rule_calls()))

    def _is_in_sight(self) -> bool:
        """End a blank screen. The learner may also just have left for the prompt."""
        if isinstance(self.app.screen, BlankScreen):
            self.app.pop_screen()
        return self.app.screen is self

    def _turn_to_lock(self, contest: Contest) -> None:
        self.contest = contest
        self._beat.stop()
        self._beat = self.set_interval(LOOK_EVERY, self._follow_contest)

    # -- what the script calls -----------------------------------------------------------------------------------------

    def turn_to(self, servers: Servers, title: str) -> None:
        self._experiment = title
        if servers is not self.playback.servers:
            self.playback = Playback(servers)

    def announce(self, activity: str, command: str = "") -> None:
        self._activity = activity
        self._command = command
        self.draw()

    async def tell(self, page: Page) -> None:
        self.playback.until = time.time()
        self._count_calls()
        if self.contest is None:
            self._next_page = page
        else:
            self.page = page  # The picture of the lock is never behind.
        self.draw()
        self._is_read.clear()
        await self._is_read.wait()
        self.playback.until = inf

    def _count_calls(self) -> None:
        self._new_calls = Counter()
        if self.playback.servers is self.state.servers:
            calls = self._rule_calls()
            self._new_calls = calls - self._calls
            self._calls = calls

    def _rule_calls(self) -> Counter[str]:
        return self.state.servers.ensemble.rule_calls()

    # -- playing and drawing -------------------------------------------------------------------------------------------

    def action_forward(self) -> None:
        """Go on after a sentence. Before it, only skip the rounds that lead up to it."""
        if self._pages_back:
            self._pages_back -= 1
            return
        self._skips_rounds = self.page is None
        if self.page is not None:
            self._keep_page()
            self.page = None
            self.announce("")
            self._is_read.set()

    def _keep_page(self) -> None:
        width, height = self._size_of_pages
        keys = key_row((tr("Enter: go on"), "forward"), [(tr("You are looking at an earlier page."), "")], width)
        self._earlier_pages.append(self._present_page(keys, width, height))

    def action_back(self) -> None:
        self._pages_back = min(self._pages_back + 1, len(self._earlier_pages))

    def _forget_pages(self) -> None:
        self._earlier_pages = []
        self._pages_back = 0

    def _follow_contest(self) -> None:
        if self.page is None:
            self.draw()

    def _play(self) -> None:
        playback = self.playback
        playback.read()
        self._seconds_left -= BEAT
        is_instant = self._skips_rounds or not self.app.has_motion
        if self._seconds_left > 0 and not is_instant:
            return
        due = playback.rounds_due
        if due:
            playback.advance(due if is_instant or due > MOST_BEHIND else 1 + due // (2 * HURRY))
            self._seconds_left = ROUND_SECONDS if due <= CALM_ROUNDS else HURRIED_ROUND_SECONDS
            self.motion.follow(playback.model, playback.model.at, self._seconds_of_motion)
            self.draw()
        if self._next_page is not None and playback.has_arrived and self.motion.progress == 1:
            self.page = self._next_page
            self._next_page = None
            self._skips_rounds = False
            playback.rest(self.page.exchange)
            if self.page.code:
                playback.until = inf
            self.draw()
        elif self._remark() != self._drawn_remark:
            self.draw()

    def _seconds_of_motion(self) -> float:
        if self._skips_rounds or not self.app.has_motion or self._seconds_left < ROUND_SECONDS:
            return 0
        return min(motion_seconds(self.playback.model.slide), ROUND_SECONDS * MOVING_SHARE)

    def sheet(self, width: int, height: int) -> Sheet:
        if (width, height) != self._size_of_pages:
            self._size_of_pages = (width, height)
            self._forget_pages()
        if self._pages_back:
            return self._earlier_pages[-self._pages_back]
        return self._present_page(self._keys(width), width, height)

    def _keys(self, width: int) -> Sheet:
        others = [*self._other_keys(), (tr("q leave"), "app.quit")]
        return key_row((self.page.button if self.page else "…", "forward"), others, width)

    def _other_keys(self) -> list[Offer]:
        return [(tr("esc type your own commands"), "app.prompt")]

    def _present_page(self, keys: Sheet, width: int, height: int) -> Sheet:
        if self.contest is not None:
            return self._sheet_of_lock(self.contest, keys, width, height)
        if self.playback.servers is self.state.servers:
            head = heading(self._experiment, tr("Your ZooKeeper, on real servers"), width)
        else:
            head = heading(self._experiment, tr("Spare servers, broken on purpose"), width, "amber")
        if height >= ROOMY_HEIGHT:
            head.lines.append([])
            keys = Sheet().to(1).add(keys)
        words = self._words(width)
        self._drawn_remark = self._remark()
        words.say(self._drawn_remark, width, "amber")
        words = words.to(max(len(words.lines), WORD_ROOM.usual))
        slide = self.playback.slide
        return picture_page(head, slide, words, keys, width, height, progress=self.motion.progress, room=WORD_ROOM)

    def _sheet_of_lock(self, contest: Contest, keys: Sheet, width: int, height: int) -> Sheet:
        subject = tr("Your lock, on real servers") if contest.own.written else tr("The library's lock, on real servers")
        sheet = heading(self._experiment, subject, width).to(3 if height >= ROOMY_HEIGHT else 1)
        picture = lock_picture(contest, width)
        words = self._words(width)
        fits = sum(len(piece.lines) for piece in (sheet, picture, words, keys)) <= height
        if fits or self.page is None or not self.page.code:  # The page with the program can do without the picture.
            sheet.add(picture)
        return sheet.add(words).above(keys, height)

    def _words(self, width: int) -> Sheet:
        page = self.page
        if page is not None and page.code:
            sheet = paragraph(page.sentence, width, bold=True).add(verbatim(page.code, width))
            for note in page.notes:
                sheet.say(one_line(note), width, "amber")
            return sheet
        sheet = self._last_command(width)
        if page is None:
            sheet.say(self._activity, width, "grey")
            if self._next_page is not None and self.app.has_motion:
                sheet.say(tr("The picture is a slow replay of what has already happened."), width, "grey")
            return sheet
        if page.is_setback:
            sheet.say(one_line(page.sentence), width, page.tone, bold=True)
        else:
            sheet.add(paragraph(page.sentence, width, page.tone, bold=True))
        for note in page.notes:
            sheet.say(one_line(note), width)
        word_rows = WORD_ROOM.usual if self.contest is None else LOCK_WORD_ROWS
        free_rows = max(word_rows - len(sheet.lines), 0 if page.notes else 1)
        return sheet.say(_credits(self._credited(), width, free_rows), width, "grey")

    def _credited(self) -> list[tuple[str, int]]:
        """The rules that have run since the last page, each with its calls. The last ones may not fit."""
        return self._new_calls.most_common()

    def _last_command(self, width: int) -> Sheet:
        """The last command and its answer. As at the prompt, a write's answer does not wait for the picture."""
        command = self._command
        answer = ""
        if self.page is not None:
            command = self.page.read or command
            answer = self.page.answer
        elif self._next_page is not None and not self._next_page.read:
            answer = self._next_page.answer
        spans = [Span(f"› {command}" if command else " ", "grey")]
        if answer:
            spans.append(Span(f"→  {one_line(answer)}", "teal", bold=True))
        return Sheet().flow([(span, None) for span in spans], width, gap=2)

    def _remark(self) -> str:
        """The latest doubt about the picture. The warnings with a cross are left to its banner and to the script."""
        servers = self.playback.servers
        if self.page is None or self.page.is_setback:
            return ""
        if not servers.feed.latest().goes_on:
            return lost()
        doubts = [warning for warning in servers.feed.followed.warnings if not warning.startswith("✗")]
        return one_line(servers.show.failure) or "".join(doubts[-1:])


class LockScreen(VisitScreen):
    """The audience of "Run my lock"."""

    BINDINGS: ClassVar[list[BindingType]] = [Binding("r", "again")]
    contest: Contest

    def __init__(self, state: VisitState, contest: Contest) -> None:
        super().__init__(state)
        self.contest = contest

    async def _visit(self) -> None:
        self._turn_to_lock(self.contest)
        visit = LockVisit(self.contest, self)
        await visit.run()
        if visit.suspect is not None:
            self.state.chosen_lesson = visit.suspect.lesson
            self.state.chosen_exercise = visit.suspect.exercise
        self.app.exit()

    def action_again(self) -> None:
        """Repeat the experiments. Each builds on the one before, so they start from the first."""
        if self.page is not None:
            self.page = None
            self._forget_pages()
            self.contest.reset()
            self.run_worker(self._visit(), exclusive=True)

    def _other_keys(self) -> list[Offer]:
        return [(tr("r start again"), "again")] if self.page else []

    def _rule_calls(self) -> Counter[str]:
        """Its pages credit the lock's rules in their sentences, and leave the servers' rules out."""
        return Counter()


def _credits(calls: Sequence[tuple[str, int]], width: int, rows: int) -> str:
    """A sentence that names the learner's rules that have just run, or as many of them as fit."""
    entries = [f"{rule} ×{count}" for rule, count in calls]
    for shown in range(len(entries), 0, -1):
        listed = (
            entries if shown == len(entries) else [*entries[:shown], tr("and {count} more", count=len(entries) - shown)]
        )
        line = tr("Your rules ran: {rules}", rules=", ".join(listed))
        if len(Sheet().say(line, width).lines) <= rows:
            return line
    return ""
