"""The page on which a learner writes a rule, runs it, and reads the verdict of its tests.

The page has two modes. In the editor, keys type text. Outside it, single letters show the hints and the other panels.
Escape leaves the editor, and so does a run that passes. Enter returns to it, or goes on once the rule has passed.

The page shows one run at a time, because different runs use the same names for their nodes and values. After a failed
test, that is the failing case in the report. "Run it until it breaks" replaces the report with a run that ends in harm.
"""

import os
import threading
from collections.abc import Callable
from contextlib import suppress
from contextvars import copy_context
from dataclasses import dataclass
from functools import partial
from typing import Any

from textual import events
from textual.app import ComposeResult
from textual.geometry import Region
from textual.message import Message

from consensus_lab.board.terminal import Span, motion_seconds
from consensus_lab.course.steps.methods import blocking_flaw, hand_in_notice, missing_def_advice
from consensus_lab.course.steps.searchable import can_search
from consensus_lab.grading.exercise_text import Flaw
from consensus_lab.grading.reports import Result
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.line_breaks import columns
from consensus_lab.language.sentences import tr
from consensus_lab.tui.board.key_row import Offer, key_row
from consensus_lab.tui.board.menus import Pressed
from consensus_lab.tui.board.sheet import MARGIN, Canvas, Sheet, SheetOverlay
from consensus_lab.tui.course.draft import Draft
from consensus_lab.tui.course.editor import CodeEditor
from consensus_lab.tui.course.examiner import Examiner, ExerciseResult, ResultPanel, result_panel, without_folder
from consensus_lab.tui.course.keys import bindings_of, writing_keys
from consensus_lab.tui.course.layout import side_by_side
from consensus_lab.tui.course.pages import calls_in_task, step_heading
from consensus_lab.tui.course.panels import (
    Handout,
    Projector,
    conflict_sheet,
    flaw_sheet,
    hints_sheet,
    scrolled_part,
    solution_sheet,
    versions_sheet,
)
from consensus_lab.tui.course.prose import prose
from consensus_lab.tui.course.replayer import Film, Replayer
from consensus_lab.tui.course.unsaved import UnsavedDialog
from consensus_lab.tui.course.walk import Walk
from consensus_lab.tui.screens.help import help_dialog
from consensus_lab.tui.shell import Shell

WIDE = 140
"""From this width on, the board stands beside the editor. In a narrower window it is one of the panels above it."""
NARROWEST_COLUMN = 80
"""The columns that the editor keeps beside the board."""
LOWEST_EDITOR = 6
"""The rows that the editor keeps when it makes way for the cause of a failure."""
WATCH_SECONDS = 0.5
"""The time between two checks whether another program has changed the file."""
SECONDS_PER_ROUND = 1.5
PENDING = Film(ending="…")
"""Stands on the board while a run is being drawn, or waits for the verdict."""
KEYS_IN_EDITOR = {
    "ctrl+r": "run",
    "f5": "run",
    "escape": "leave_editor",
    "pagedown": "turn_page(1)",
    "pageup": "turn_page(-1)",
    "f1": "help",
    "ctrl+s": "explain_saving",
    "ctrl+q": "app.quit",
}
"""The keys that do not edit the text."""


@dataclass
class Finished(Message):
    """Work in a thread has ended. `then` takes up its result on the screen's own thread."""

    then: Callable[[], None]


@dataclass
class Films:
    """The runs of the rule that was last tested. Each is None until the replayer has made it."""

    story: Film | None = None  # the step's story on that rule
    found: Film | None = None  # what the search for harm has found
    request: object | None = None  # identifies the film that the replayer is making, as long as it is wanted
    is_searching: bool = False


class ExerciseScreen(SheetOverlay):
    """A page for a step's exercise. It answers with the way on: "next", "back", "contents" or "start page"."""

    app: Shell

    def __init__(self, walk: Walk) -> None:
        super().__init__()
        exercise = walk.step.exercise_in(walk.lesson)
        assert exercise is not None
        self.walk = walk
        self.exercise = exercise
        self.is_testing = False
        self._examiner: Examiner | None = None

    def on_mount(self) -> None:
        """Textual calls this after the method of the same name in a subclass."""
        self._examiner = Examiner(self.walk.lesson)  # Its process warms up while the learner reads.

    def on_unmount(self) -> None:
        if self._examiner is not None:
            self._examiner.close()

    def _in_thread(self, work: Callable[[], Any], then: Callable[[Any], None]) -> None:
        """Textual's own workers would keep the program from ending while a rule is stuck."""

        def run() -> None:
            result = work()
            with suppress(RuntimeError):  # The program has ended meanwhile.
                self.post_message(Finished(partial(then, result)))

        threading.Thread(target=copy_context().run, args=(run,), daemon=True).start()

    def on_finished(self, event: Finished) -> None:
        event.then()
        self.draw()

    def action_leave(self, way: str) -> None:
        self.dismiss(way)

    def action_start_page(self) -> None:
        self.action_leave("start page")

    def on_mouse_scroll_down(self) -> None:
        self.action_scroll(1)
        self.draw()

    def on_mouse_scroll_up(self) -> None:
        self.action_scroll(-1)
        self.draw()

    def on_canvas_picked(self, event: Canvas.Picked) -> None:
        if isinstance(event.what, Pressed):
            self.app.call_next(self.app.run_action, event.what.action, self)


class WritingScreen(ExerciseScreen):
    """The editor with its panels. Raises BadInput if it cannot be opened."""

    BINDINGS = bindings_of(writing_keys())
    DEFAULT_CSS = "WritingScreen Canvas { height: 100%; }"  # The editor lies on top of it.
    AUTO_FOCUS = ""

    def __init__(self, walk: Walk) -> None:
        super().__init__(walk)
        self.handout = Handout(walk.lesson, self.exercise)
        self._calls = f"{calls_in_task(walk)}\n\n{self.handout.calls}".strip()
        self.draft = self._open_draft()
        self.editor = CodeEditor(self.draft.text, self.draft.indent)
        self._was_written = self.exercise.name in walk.progress.passed(walk.lesson)  # in an earlier visit
        self.is_editing = not (self.draft.has_conflict or self._was_written)
        self.panel = "task"
        self.panel_top = 0  # the first line of the panel that is in sight
        self.hint_count = 0
        still = walk.current.still
        self.projector = Projector(still.title, Film((still,))) if still else None
        self.flaw: Flaw | None = None  # what has kept the last run from starting
        self.verdict: ExerciseResult | None = None
        self.films = Films()
        self._can_search = can_search(walk.lesson, self.exercise)
        self._judged = self.draft.book  # or its copy without the other steps that are half-written
        self._hand_in_notice = ""  # says so, in that case
        self._flaw_advice = ""
        self._versions: list[str] = []  # for their panel
        self._version_index = 0
        self._run_version = -1  # `Draft.changes` when the rule was last run
        self._is_run_pending = False  # whether the learner has asked for another run while the tests were working
        self._is_error_in_editor = True
        self._reports: dict[int, ResultPanel] = {}  # the report on the verdict, by width
        self._panel_rows = 1
        self._editor_region = Region()
        self._replayer: Replayer | None = None

    def _open_draft(self) -> Draft:
        """If the learner has left this rule with text that could not be saved, continue with that text."""
        for draft in self.app.drafts_at_risk:
            if (draft.lesson.name, draft.step.exercise) == (self.walk.lesson.name, self.walk.step.exercise):
                return draft
        draft = Draft(self.walk.lesson, self.walk.step, self.walk.progress.folders)
        self.app.drafts = [*self.app.drafts_at_risk, draft]
        return draft

    def compose(self) -> ComposeResult:
        yield self.canvas
        yield self.editor

    def on_mount(self) -> None:
        self._replayer = Replayer(self.walk.lesson, self.walk.step)
        self.set_interval(WATCH_SECONDS, self.watch_file)
        self.set_interval(SECONDS_PER_ROUND, self._play_on)
        self._set_editing(self.is_editing)

    def on_unmount(self) -> None:
        self.draft.close()
        if self._replayer is not None:
            self._replayer.close()

    # -- the editor and the file ---------------------------------------------------------------------------------------

    async def take_key(self, event: events.Key | events.Paste) -> bool:
        if isinstance(event, events.Paste):
            self.action_edit()
        if not self.is_editing:
            return False
        if isinstance(event, events.Key) and event.key in KEYS_IN_EDITOR:
            await self.run_action(KEYS_IN_EDITOR[event.key])
        elif isinstance(event, events.Key) and event.key == "ctrl+c" and self.editor.selection.is_empty:
            self.draft.notice = self._how_to_leave()
        else:
            text_before = self.editor.text
            await self.editor.press(event)
            if self.editor.text != text_before:
                self.draft.notice = ""
                self.draft.edit(self.editor.text + "\n")
                self._follow_draft()
        self.draw()
        return True

    def _how_to_leave(self) -> str:
        if not self.draft.is_saved:
            return tr("To leave, press Esc and then q.")
        return tr("To leave, press Esc and then q. Your work is saved as you type.")

    def action_leave(self, way: str) -> None:
        self.watch_file()  # The disk may accept the text by now.
        if not self.draft.is_at_risk:
            self.dismiss(way)
            return

        def leave_if_confirmed(is_confirmed: bool) -> None:
            if is_confirmed:
                self.dismiss(way)

        self.app.ask(UnsavedDialog([self.draft], ends_program=False), leave_if_confirmed)

    def farewell(self) -> str:
        if not self.draft.is_saved or self.app.drafts_at_risk:
            return ""
        return tr("Your work is saved in {file}. To continue, run: consensus-lab play", file=self.draft.book.exercise)

    def watch_file(self) -> None:
        if self.draft.refresh():
            self._follow_draft()
            self.draw()

    def _follow_draft(self) -> None:
        if self._run_version != self.draft.changes:
            self._stop_searching()
        self.editor.indent = self.draft.indent
        if self.editor.text != self.draft.text.removesuffix("\n"):
            self.editor.replace_all(self.draft.text)
        if self.draft.has_conflict:
            self.panel_top = 0
            self._set_editing(False)

    def _set_editing(self, is_editing: bool) -> None:
        self.is_editing = is_editing and not self.draft.has_conflict
        self.editor.highlight_cursor_line = self.is_editing
        if self.is_editing:
            self.editor.display = True
            if self.panel == "versions":
                self.action_show("task")
        self.set_focus(self.editor if self.is_editing else None, scroll_visible=False)

    def on_click(self, event: events.Click) -> None:
        if event.widget is self.editor:
            self.action_edit()
            self.draw()

    def action_edit(self) -> None:
        self._set_editing(True)

    def action_leave_editor(self) -> None:
        self._set_editing(False)

    def action_explain_saving(self) -> None:
        if self.draft.is_saved:
            self.draft.notice = tr("Your work is saved as you type.")
        else:
            self.draft.save()

    def action_choose(self, number: int) -> None:
        """End a conflict."""
        if not self.draft.has_conflict or number not in (1, 2):
            return
        if number == 1:
            self.draft.keep_mine()
        else:
            self.draft.take_theirs()
        self._follow_draft()
        self.action_edit()

    def action_start_over(self) -> None:
        if not self.draft.has_conflict:
            self.draft.start_over()
            self._follow_draft()
            self.action_show("task")
            self.action_edit()

    def action_versions(self) -> None:
        self._versions = self.draft.earlier_versions()
        self._version_index = 0
        self.draft.notice = ""
        self.panel = "versions"
        self.panel_top = 0

    @property
    def _offers_version(self) -> bool:
        return self.panel == "versions" and bool(self._versions) and not self.draft.has_conflict

    # -- running the rule ----------------------------------------------------------------------------------------------

    @property
    def has_passed(self) -> bool:
        """Whether the tests have passed the rule as it is now."""
        if self._run_version < 0:
            return self._was_written and self.draft.changes == 0 and self.draft.is_saved
        return self.verdict is not None and self.verdict.has_passed and self._run_version == self.draft.changes

    def action_run(self) -> None:
        self.draft.notice = ""
        self.draft.refresh()
        self.draft.save()  # The rule with which the editor opened is not in the file yet.
        self._follow_draft()
        if not self.draft.is_saved:
            return
        self.action_edit()  # Until the rule passes, the next letters are code, and not commands.
        if self.is_testing:
            self._is_run_pending = self._run_version != self.draft.changes
            return
        self._stop_searching()
        self._run_version = self.draft.changes
        self.verdict = None
        self.films = Films()
        self._hand_in_notice = ""
        self.flaw = blocking_flaw(self.draft.file_text, self.walk.lesson, self.exercise.name)
        if self.flaw is not None:
            self._show_flaw(self.flaw)
            return
        try:
            self._judged = self.draft.book.runnable()
        except BadInput as error:
            self.projector = None
            self._take_verdict(ExerciseResult(self.exercise.name, trouble=str(error)))
            return
        self._hand_in_notice = hand_in_notice(self.draft.file_text)
        self._start_tests()

    def _start_tests(self) -> None:
        """The story is drawn meanwhile, in another process."""
        assert self._examiner is not None
        assert self._replayer is not None
        self.is_testing = True
        self._in_thread(partial(self._examiner.judge, self._judged, self.exercise.name), self._take_verdict)
        if self.walk.step.replayed_story:
            self._order_film(partial(self._replayer.replay, self._judged.exercise), self._take_story)
        else:
            self.films.story = Film()
        if self.projector is not None:  # An empty board keeps the editor in its place.
            self.projector = Projector(tr("A run on your rule"), PENDING)

    def _show_flaw(self, flaw: Flaw) -> None:
        self.projector = None
        row = flaw.line - self.draft.first_line
        self._is_error_in_editor = 0 <= row < self.editor.document.line_count
        if self._is_error_in_editor:
            self.editor.move_cursor((row, len(self.editor.document.get_line(row))))
        self._flaw_advice = missing_def_advice(self.draft.file_text, self.walk.lesson, self.exercise.name)
        self.action_show("result")

    def _take_verdict(self, verdict: ExerciseResult) -> None:
        self.is_testing = False
        self.watch_file()
        if self._is_run_pending:
            self._is_run_pending = False
            self.action_run()
            return
        if self._run_version != self.draft.changes:
            self.projector = None
            return  # The file has changed under the tests, so nobody knows which text they have judged.
        self.verdict = verdict
        self._reports.clear()
        self.draft.notice = verdict.store_in(self.draft.book, self.walk.progress.folders)
        self.action_show("result")
        self.projector = None
        if verdict.has_passed:
            self.action_leave_editor()
            if self.walk.step.replayed_story:
                self.projector = Projector(tr("A run on your rule"), PENDING)
                if not (verdict.printed or verdict.warnings):
                    self.action_show("board")
        self._show_story()

    # -- the runs on the board -----------------------------------------------------------------------------------------

    def _order_film(self, make: Callable[[], Film], take: Callable[[Film], None]) -> None:
        """Have the replayer make a film in place of the one that it may be working on."""
        assert self._replayer is not None
        self._replayer.interrupt()
        request = object()
        self.films.request = request

        def take_if_wanted(film: Film) -> None:
            if self.films.request is request:
                self.films.request = None
                take(film._replace(ending=without_folder(film.ending, self._judged)))

        self._in_thread(make, take_if_wanted)

    def _take_story(self, film: Film) -> None:
        self.films.story = film
        self._show_story()

    def _show_story(self) -> None:
        """Play the story once it is there and the rule has passed."""
        has_passed = self.verdict is not None and self.verdict.has_passed
        if has_passed and self.walk.step.replayed_story and self.films.story is not None:
            self._play(tr("A run on your rule"), self.films.story)

    def _play(self, title: str, film: Film) -> None:
        self.projector = Projector(title, film, is_playing=True)
        self.projector.go(film.first)

    @property
    def _failure(self) -> Result | None:
        """The test that the rule fails, unless the learner has changed the rule since."""
        is_current = self._run_version == self.draft.changes
        return self.verdict.failure if self.verdict is not None and is_current else None

    @property
    def _offers_harm(self) -> bool:
        """Whether "run it until it breaks" may lead to a run. An error in the rule would end each run too early."""
        if self._failure is None or self.films.story is None:
            return False
        if self.films.found is not None:
            return self.films.found.shows_harm
        has_run = self._failure.status == "fail" and self._failure.written and not self._failure.shown.has_raised
        return self.films.story.shows_harm or (has_run and self._can_search)

    def action_run_until_it_breaks(self) -> None:
        if not self._offers_harm or self.films.is_searching:
            return
        assert self.films.story is not None
        assert self._replayer is not None
        if self.films.story.shows_harm:
            self._show_harm(self.films.story)
        elif self.films.found is not None:
            self._take_found(self.films.found)
        else:
            self.films.is_searching = True
            self._order_film(partial(self._replayer.search, self._judged.exercise), self._take_found)

    def _take_found(self, film: Film) -> None:
        self.films.is_searching = False
        self.films.found = film
        if film.shows_harm:
            self._show_harm(film)

    def _show_harm(self, film: Film) -> None:
        self._play(tr("A run in which your rule does harm"), film)
        self.panel = "task"  # It takes the report's place in a wide window, where the board is not a panel.
        self.panel_top = 0
        self.action_show("board")

    def _stop_searching(self) -> None:
        if self.films.is_searching and self._replayer is not None:
            self.films.is_searching = False
            self.films.request = None
            self._replayer.interrupt()

    def _play_on(self) -> None:
        if self.projector is not None and self.projector.is_playing and self._shows_board:
            self.projector.go(1)
            self.draw()

    def action_round(self, by: int) -> None:
        if self._offers_version:
            self._version_index = max(0, min(self._version_index + by, len(self._versions) - 1))
            self.panel_top = 0
        elif self.projector is not None and self._shows_board:
            self.projector.is_playing = False
            self.projector.go(by)

    # -- the other keys ------------------------------------------------------------------------------------------------

    def action_forward(self) -> None:
        if self._offers_version:
            self.draft.bring_back(self._versions[self._version_index])
            self._follow_draft()
            self.action_edit()
        elif self.has_passed:
            self.action_leave("next")
        else:
            self.action_edit()

    def action_show(self, panel: str) -> None:
        if panel not in self._tabs:
            return
        if panel == "hints" and (self.panel == "hints" or not self.hint_count):
            self.hint_count = min(self.hint_count + 1, len(self.handout.hints))
        self.panel = panel
        self.panel_top = 0

    def action_scroll(self, by: int) -> None:
        self.panel_top += by

    def action_turn_page(self, direction: int) -> None:
        self.panel_top += direction * max(self._panel_rows - 2, 1)

    def action_help(self) -> None:
        self.app.push_screen(help_dialog(writing_keys()))

    # -- drawing -------------------------------------------------------------------------------------------------------

    @property
    def _is_wide(self) -> bool:
        """Whether the board stands beside the panels. It never stands beside a failed test, which is another run."""
        shows_failure = self.panel == "result" and self.verdict is not None and self.verdict.failure is not None
        return self.size.width >= WIDE and self.projector is not None and not shows_failure

    @property
    def _shows_board(self) -> bool:
        return self._is_wide or self.panel == "board"

    @property
    def _tabs(self) -> dict[str, tuple[str, str]]:
        """The panels that there are now, each with its key and its title."""
        tabs = {"task": ("t", tr("Task"))}
        if self._calls:
            tabs["calls"] = ("u", tr("What you can use"))
        if self.handout.hints:
            tabs["hints"] = ("h", tr("Hints"))
        if self.handout.solution is not None:
            tabs["solution"] = ("s", tr("Solution"))
        if self.projector is not None and not self._is_wide:
            tabs["board"] = ("b", tr("Board"))
        if self.verdict is not None or self.flaw is not None:
            tabs["result"] = ("r", tr("Result"))
        return tabs

    def draw(self) -> None:
        if self.projector is not None:
            self.motion.follow(self.projector.film, self.projector.at, self._seconds_of_motion)
        super().draw()

    def _seconds_of_motion(self) -> float:
        if self.projector is None or not self.app.has_motion:
            return 0
        return min(motion_seconds(self.projector.film.slides[self.projector.at]), SECONDS_PER_ROUND / 2)

    def sheet(self, width: int, height: int) -> Sheet:
        if self.panel not in (*self._tabs, "versions"):
            self.panel = "task"
        head = step_heading(self.walk, width)
        keys = key_row(*self._keys(), width)
        rows = max(height - len(head.lines) - len(keys.lines), 4)
        left = min(width // 2, width - NARROWEST_COLUMN) if self._is_wide else 0
        body = self._column(Region(left, len(head.lines), width - left, rows))
        if self._is_wide:
            body = side_by_side(self._board(left - 1, rows), body, left, rows)
        return head.add(body).add(keys).to(height)

    def _column(self, area: Region) -> Sheet:
        """The tabs, their panel, the status, and the rows that the editor covers."""
        width = area.width
        tabs = Sheet() if self.draft.has_conflict else self._tab_row(width)
        status = self._status(width)
        editor_rows = self._editor_rows(area.height)
        if editor_rows:
            status.add(self._file_row(width))
        shared_rows = area.height - len(tabs.lines) - len(status.lines)
        if self.panel == "result" and self.verdict is not None:
            spare_rows = shared_rows - self._report(width).rows_of_cause - 1  # One row says that more lines follow.
            editor_rows = min(editor_rows, max(spare_rows, LOWEST_EDITOR))
        self._panel_rows = max(shared_rows - editor_rows, 1)
        panel = self._panel(width, self._panel_rows)
        hidden_lines = panel.written() - self._panel_rows
        last_top = hidden_lines + 1 if hidden_lines > 0 else 0  # The sign takes the place of one more line.
        self.panel_top = max(0, min(self.panel_top, last_top))
        advice = tr("PgDn PgUp scroll") if self.is_editing else tr("↑ ↓ scroll")
        column = tabs.add(scrolled_part(panel, self.panel_top, self._panel_rows, advice)).add(status)
        self._place_editor(Region(area.x, area.y + len(column.lines), width, editor_rows))
        return column.to(area.height)

    def _editor_rows(self, rows: int) -> int:
        """The editor grows with its text. It makes way for the board, and for the two versions of a conflict."""
        if self.draft.has_conflict or (self.panel == "board" and not self.is_editing):
            return 0
        needed = max(self.editor.wrapped_document.height, self.editor.document.line_count)
        if self.is_editing:
            return min(max(needed + 1, rows // 4), rows // 2)
        return min(max(needed + 1, rows // 4), rows // 3)

    def _place_editor(self, region: Region) -> None:
        self.editor.line_number_start = self.draft.first_line
        if region == self._editor_region:
            return
        self._editor_region = region
        self.editor.display = region.height > 0
        self.editor.styles.offset = (region.x, region.y)
        self.editor.styles.width = region.width
        self.editor.styles.height = region.height
        self.call_after_refresh(self.editor.scroll_cursor_visible)

    def _tab_row(self, width: int) -> Sheet:
        """The letters of the tabs appear only while they work."""
        parts = []
        for panel, (key, title) in self._tabs.items():
            is_shown = panel == self.panel
            label = f" {title} " if self.is_editing else f" {key} {title} "
            parts.append((Span(label, "blue", bold=is_shown, filled=is_shown), Pressed(f"show({panel!r})")))
        return Sheet().flow(parts, width, gap=1)

    def _file_row(self, width: int) -> Sheet:
        """The line above the editor. It names the file, and the keys that replace the whole rule."""
        offers = [] if self.is_editing else [(tr("x start over"), "start_over"), (tr("v versions"), "versions")]
        room = width - sum(columns(words) + 2 for words, _ in offers)
        path = str(self.draft.book.exercise)
        label = tr("Your rule, in {file}", file=path)
        while columns(label) > room - 8 and os.sep in path:
            path = path.partition(os.sep)[2]
            label = tr("Your rule, in {file}", file=f"…{os.sep}{path}")
        ruler = "─" * (room - columns(label) - 2 * MARGIN - 4)
        tone = "blue" if self.is_editing else "grey"
        title = Span(f"── {label} {ruler}", tone, bold=self.is_editing)
        keys = [(Span(words, "grey"), Pressed(action)) for words, action in offers]
        return Sheet().flow([(title, None), *keys], width, gap=2)

    def _panel(self, width: int, rows: int) -> Sheet:
        if self.draft.has_conflict:
            return conflict_sheet(self.draft, width)
        if self.panel == "board":
            return self._board(width, rows)
        if self.panel == "hints":
            return hints_sheet(self.handout.hints, self.hint_count, width)
        if self.panel == "solution" and self.handout.solution is not None:
            return solution_sheet(self.handout.solution, width)
        if self.panel == "versions":
            return versions_sheet(self._versions, self._version_index, width)
        if self.panel == "result" and self.flaw is not None:
            return flaw_sheet(self.flaw, self._is_error_in_editor, self._flaw_advice, width)
        if self.panel == "result" and self.verdict is not None:
            return self._report(width).sheet
        return prose(self._calls if self.panel == "calls" else self.handout.task, width)

    def _report(self, width: int) -> ResultPanel:
        """Its picture is slow to lay out, and it stays in sight while the learner types."""
        assert self.verdict is not None
        if width not in self._reports:
            self._reports[width] = result_panel(self.verdict, self._judged, width)
        return self._reports[width]

    def _board(self, width: int, rows: int) -> Sheet:
        assert self.projector is not None
        return self.projector.sheet(width, rows, self.motion.progress)

    def _status(self, width: int) -> Sheet:
        sheet = Sheet().say(self.draft.warning, width, "amber").say(self.draft.notice, width, "amber")
        if self.draft.has_conflict:
            return sheet
        if self.is_testing:
            return sheet.say(tr("The tests are running …"), width, "amber", bold=True)
        if self._run_version < 0:
            if self.has_passed:
                sheet.say(tr("✓ Your rule has already passed its tests."), width, "green", bold=True)
            elif self.walk.step.start and self.draft.is_as_given:
                sheet.say(tr("The editor starts with the faulty rule. Repair it."), width, "amber")
            return sheet
        if self._run_version != self.draft.changes:
            return sheet.say(tr("Your code has changed since it last ran."), width, "grey")
        if self.verdict is None:
            return sheet.say(tr("✗ Python cannot read your code, so no test has run."), width, "red", bold=True)
        headline = self.verdict.headline
        sheet.say(headline.text, width, headline.tone, bold=True).say(self._hand_in_notice, width, "amber")
        if self.films.is_searching:
            sheet.say(tr("Searching for a run in which your rule does harm …"), width, "amber")
        elif self.films.found is not None and not self.films.found.shows_harm:
            sheet.say(self.films.found.ending, width, "amber")
        return sheet

    def _keys(self) -> tuple[Offer, list[Offer]]:
        """The key that comes next, and the others."""
        run = (tr("Ctrl-R: run your rule"), "run")
        if self.is_editing and self._offers_harm:
            return run, [(tr("Esc: run it until it breaks, and more"), "leave_editor"), (tr("Ctrl-Z undo"), "")]
        if self.is_editing:
            return run, [(tr("Esc: hints, skip, and more"), "leave_editor"), (tr("Ctrl-Z undo"), "")]
        leaving = [
            (tr("p back"), "leave('back')"),
            (tr("l all steps"), "leave('contents')"),
            (tr("q leave"), "app.quit"),
        ]
        if self.draft.has_conflict:
            return (tr("1-2: choose a version"), ""), leaving
        if self._offers_version:
            return (tr("Enter: bring it back"), "forward"), [(tr("← → other versions"), ""), (tr("e edit"), "edit")]
        if self.has_passed:
            way_on = tr("Enter: back to your servers") if self.walk.repair else tr("Enter: go on")
            return (way_on, "forward"), [(tr("e edit"), "edit"), *leaving]
        harm = (tr("f run it until it breaks"), "run_until_it_breaks")
        other = harm if self._offers_harm else (tr("Ctrl-R run"), "run")
        return (tr("Enter: edit"), "edit"), [other, (tr("n skip"), "leave('next')"), *leaving]
