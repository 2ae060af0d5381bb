"""The editor on the screen: its keys, and what a learner sees for each way in which a rule can go wrong."""

import asyncio
import time
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path

import pytest
from textual import events
from textual.pilot import Pilot

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import method_in, with_method
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.opening import open_workbook
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.runner import warm_process
from consensus_lab.grading.workbook import start
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.catalogue import speaking
from consensus_lab.tui import refusing_input
from consensus_lab.tui.course.entries import walk_for
from consensus_lab.tui.course.keys import prediction_keys, step_keys, writing_keys
from consensus_lab.tui.course.progress import ENDING, Place, learners_units
from consensus_lab.tui.course.walk import Walk
from consensus_lab.tui.course.writing import WritingScreen
from consensus_lab.tui.keys import every_key
from consensus_lab.tui.opening import open_session
from consensus_lab.user_code.time_limit import ticking_by_thread
from tests.course.steps.own_lesson import invoke
from tests.patience import PATIENCE
from tests.tui.screens import on_screen, running, screen_text, typed

pytestmark = pytest.mark.long

LESSON = find_lesson("two-phase-commit")
STEP = steps_of(LESSON).named("count-the-votes")
FILE = Path(LESSON.name, "exercise.py")
HEADER = "def count_vote(self, yes, ctx):\n"
RIGHT = method_in(LESSON.read("solution.py"), STEP.exercise)
PASSES = "Your rule passes all of its tests"


class Learner:
    def __init__(self, pilot: Pilot[None]) -> None:
        self.pilot = pilot
        self.app = pilot.app
        self.screen = pilot.app.screen
        assert isinstance(self.screen, WritingScreen)

    def sees(self) -> str:
        return " ".join(screen_text(self.app).split())

    async def press(self, *keys: str) -> str:
        await typed(self.app, self.pilot, *keys)
        return self.sees()

    async def write(self, method: str) -> None:
        self.screen.action_edit()
        await self.press("f7")
        self.app.post_message(events.Paste(method))
        await self.press()

    async def wait(self) -> str:
        """Until the tests and any search have ended, and the story is drawn."""
        deadline = time.monotonic() + PATIENCE
        while self.screen.is_testing or self.screen.films.request:
            assert time.monotonic() < deadline, self.sees()
            await asyncio.sleep(0.05)
        return await self.press()

    async def run(self, method: str) -> str:
        await self.write(method)
        await self.press("ctrl+r")
        return await self.wait()


@asynccontextmanager
async def in_editor(size=(80, 24), lesson=LESSON, step=STEP.name) -> AsyncIterator[Learner]:
    async with running(open_session(), size, view="board") as (app, pilot):
        app.show_steps(Walk(Place(lesson, step, is_writing=True), app.progress))
        await typed(app, pilot)
        yield Learner(pilot)


def saved() -> str | None:
    return method_in(FILE.read_text("utf-8"), STEP.exercise)


def change_elsewhere(method: str) -> None:
    FILE.write_text(with_method(FILE.read_text("utf-8"), LESSON, STEP.exercise, method), "utf-8")


def number_in_file(line: str) -> int:
    return FILE.read_text("utf-8").splitlines().index(line) + 1


@on_screen
async def test_typing_indents_pastes_undoes_and_saves_each_key_and_other_changes_appear() -> None:
    async with in_editor() as learner:
        assert str(FILE) in learner.sees()
        await learner.press("f7", *"def f():", "enter", *"if q:", "enter", *"Né", "enter", "backspace", "n")
        typed_text = "def f():\n    if q:\n        Né\n    n\n"
        assert saved() == typed_text
        await learner.press("enter")
        learner.app.post_message(events.Paste("\tif a:\r\t\tb"))
        await learner.press()
        assert saved() == typed_text + "    if a:\n        b\n"
        await learner.press("ctrl+z")
        assert saved() == typed_text
        await learner.press("ctrl+y", "shift+up", "tab")
        assert saved() == typed_text + "        if a:\n            b\n"

        change_elsewhere(HEADER + "    theirs")
        learner.screen.watch_file()
        assert "theirs" in await learner.press()
        change_elsewhere(HEADER + "    theirs_again")
        await learner.screen.take_key(events.Paste("mine"))  # before the screen's next look at the file
        assert "Which version do you want?" in await learner.press("enter")
        await learner.press("1")
        assert "mine" in saved()

        assert "Hint 1 of 3" in await learner.press("escape", "h")
        assert "Hint 2 of 3" in await learner.press("h")
        assert "ctx.force(record)" in await learner.press("u")
        assert "self.votes |= {ctx.sender}" in await learner.press("s")


@on_screen
async def test_a_rule_with_stray_bytes_is_shown_edited_and_tested() -> None:
    book = start(LESSON, FILE.parent)
    comment = "# 记住投票"
    method = RIGHT.replace("\n", f"  {comment}\n", 1)
    book.exercise.write_bytes(with_method(book.text, LESSON, STEP.exercise, method).encode("gbk"))
    async with in_editor() as learner:
        learner.screen.action_edit()
        shown = await learner.press("end", "enter", *"# new", "ctrl+r")
        assert "def count_vote" in shown
        assert PASSES in await learner.wait()
    assert comment.encode("gbk") in book.exercise.read_bytes()
    assert "# new" in book.text


@on_screen
async def test_only_the_tests_give_a_verdict_and_it_holds_only_for_the_text_that_they_ran() -> None:
    async with in_editor((160, 45)) as learner:
        shown = await learner.run(HEADER + "    pass")
        assert "Your rule fails a test" in shown

        shown = await learner.run(HEADER + "    x = 1\n    if x")
        line = number_in_file("        if x")
        assert f"Line {line}: SyntaxError" in shown
        assert f"{line} if x" in shown, "the editor has the same number for that line"

        shown = await learner.run(RIGHT + "    print('counted')")
        assert PASSES in shown
        assert "coordinator: counted" in shown
        assert STEP.exercise in learner.screen.draft.book.passed
        assert PASSES not in await learner.press("e", "enter", "x")
        await learner.press("escape", "enter")
        assert learner.app.screen is learner.screen, "Enter does not go on with a rule that was not tested"
        assert "step 3 of" in await learner.press("escape", "n")


@pytest.mark.soak_only(ci_runs="test_only_the_tests_give_a_verdict_and_it_holds_only_for_the_text_that_they_ran")
@on_screen
async def test_a_lock_without_sync_fails_with_the_remedy() -> None:
    locks = find_lesson("locks")
    solution = method_in(locks.read("solution.py"), "SturdyLock")
    async with in_editor(lesson=locks, step="lost-reply") as learner:
        shown = await learner.run(solution.replace("await again(self.zk.sync, self.path)", ""))
        assert "Your rule fails a test" in shown
        assert "second node" in shown


SWALLOWING_LOOP = "    while True:\n        try:\n            while True: pass\n        except BaseException: pass"
MISHAPS = {
    "input": (HEADER + "    input()", "input() cannot be used here"),
    "exit": (HEADER + "    import sys; sys.exit()", "SystemExit"),
    "hard exit": (HEADER + "    import os; os._exit(0)", "does it call exit?"),
    "loop": (HEADER + "    while True: pass", "loop that never ends"),
    "swallowing loop": (HEADER + SWALLOWING_LOOP, "loop that never ends"),
    "loop at import": (HEADER + "    pass\nwhile True: pass", "loop that never ends"),
}


@pytest.mark.soak_only(
    ci_runs="test_only_the_tests_give_a_verdict_and_it_holds_only_for_the_text_that_they_ran",
    cases=["without fork-hard exit"],
)
@pytest.mark.parametrize("mishap", MISHAPS)
@pytest.mark.parametrize("system", ["as usual", "without fork"])
@on_screen
async def test_a_mishap_is_explained_and_the_next_run_works(
    system: str, mishap: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    if system == "without fork":
        monkeypatch.setattr(warm_process, "can_fork", lambda: False)
    method, explanation = MISHAPS[mishap]
    async with in_editor() as learner:
        shown = await learner.run(method)
        assert explanation in shown
        assert "Your rule fails a test" in shown
        assert PASSES in await learner.run(RIGHT)
        assert learner.screen.projector.film.slides


@on_screen
async def test_a_rule_that_waits_for_input_fails_on_the_own_board_which_leads_back_to_the_steps() -> None:
    book = start(LESSON, FILE.parent)
    book.write(with_method(book.text, LESSON, STEP.exercise, HEADER + "    input()"))
    async with running(open_session(), (80, 24), view="board") as (app, pilot):
        app.show_steps(Walk(Place(LESSON, ENDING), app.progress))
        await typed(app, pilot)
        assert "are untested: count_vote" in screen_text(app)
        assert "the library's version will run: inquire, resume, prepare" in screen_text(app)
        with refusing_input():
            await typed(app, pilot, "enter", "s", "1", "end")
        assert "input() cannot be used here" in " ".join(screen_text(app).split())
        await typed(app, pilot, "escape")
        assert "Enter: Go on to" in screen_text(app)


@pytest.mark.soak_only(
    ci_runs="test_steps_work_from_a_kit_which_has_no_solution", in_file="tests/course/steps/test_own_steps.py"
)
@on_screen
async def test_a_teachers_lesson_with_its_own_protocol_runs_on_the_learners_rule() -> None:
    assert invoke("new", "lesson", "mine").exit_code == 0
    async with running(open_session(), (80, 24), view="board") as (app, pilot):
        (name,) = [unit.name for unit in learners_units() if unit.lessons[0].own]
        app.show_steps(walk_for(open_workbook(name), app.progress))
        while not isinstance(app.screen, WritingScreen):
            await typed(app, pilot, "n")
        learner = Learner(pilot)
        still_faulty = learner.screen.draft.text + "    pass"  # Untouched, it would not count as the learner's.
        assert "Your rule fails a test" in await learner.run(still_faulty)
        await learner.press("escape", "f")
        assert learner.screen.projector.film.slides[-1].scene.alarm, "the faulty rule does its harm again"
        assert "step 2 of 2" in await learner.press("n"), "the exercise that no step names comes last"
        assert "mine with your rules" in await learner.press("escape", "n", "enter")


@pytest.mark.soak_only(ci_runs="test_only_the_tests_give_a_verdict_and_it_holds_only_for_the_text_that_they_ran")
@on_screen
async def test_the_editor_and_the_run_on_the_rule_speak_chinese() -> None:
    with speaking("zh"):
        async with in_editor((160, 45)) as learner:
            shown = await learner.run(STEP.start + "    # 先提交\n")
            assert "你的规则没有通过测试" in shown
            assert "# 先提交" in saved()
            await learner.press("escape", "f")
            assert all(not slide.sentence.isascii() for slide in learner.screen.projector.film.slides)


@on_screen
async def test_a_step_names_a_failing_import_and_still_has_its_run() -> None:
    book = start(LESSON, FILE.parent)
    book.write(f"import nowhere\n{book.text}")
    async with in_editor() as learner:
        shown = await learner.run(RIGHT)
        assert PASSES in shown
        assert "line 1: ModuleNotFoundError" in shown
        assert learner.screen.projector.film.slides


@on_screen
async def test_a_step_is_judged_beside_a_half_written_one_and_can_be_started_over() -> None:
    book = start(LESSON, FILE.parent)
    book.write(with_method(book.text, LESSON, "PromisingParticipant", "def prepare(self):\n    if self.votes =="))
    async with in_editor() as learner:
        assert "The first line of the rule is missing" in await learner.run("self.votes = set()")
        assert "Your rule fails a test" in await learner.run(HEADER + "    pass")
        assert book.verdicts[STEP.exercise] == "failed"
        await learner.press(*"#self")
        assert "pass#self" in saved()
        assert book.verdicts["PromisingParticipant"] == "untested"

        shown = await learner.run(RIGHT)
        assert PASSES in shown
        assert "before you hand in" in shown
        assert learner.screen.projector.film.slides
        await learner.press("x")
        assert (saved(), book.verdicts[STEP.exercise]) == (STEP.start, "untested")
        await learner.press("escape", "ctrl+z")  # Outside the editor, the key changes nothing.
        assert saved() == STEP.start
        assert ["Ctrl-Z" in note.message for note in learner.screen.app._notifications] == [True]
        await learner.press("e", "ctrl+z")
        assert (saved(), book.verdicts[STEP.exercise]) == (RIGHT, "passed")
        await learner.press("escape", "x", "escape", "v", "right", "enter")
        assert "pass#self" in saved()
        verdict = learner.screen._examiner.judge(book, STEP.exercise)  # the whole file, as `grade` takes it
        verdict.store_in(book, Folders.of_user())
        assert book.verdicts[STEP.exercise] == "failed"


@pytest.mark.soak_only(ci_runs="test_typing_indents_pastes_undoes_and_saves_each_key_and_other_changes_appear")
@on_screen
async def test_tabs_and_the_keys_of_a_mac_and_of_newer_terminals(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TERM_PROGRAM", "vscode")
    book = start(LESSON, FILE.parent)
    book.write(book.text.replace("    ", "\t"))
    async with in_editor() as learner:
        assert learner.screen.draft.text == STEP.start.replace("    ", "\t")
        await learner.write(HEADER + "    if a:")
        await learner.press("shift+enter", "b", "add", "c", "d", "shift+backspace", "alt+left", "e", "ctrl+a", "tab")
        assert saved() == HEADER + "\tif a:\n\t\t\tb+ec\n"


def test_closing_a_step_during_its_tests_starts_no_spare_process(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(warm_process, "can_fork", lambda: False)
    process = warm_process.WarmProcess(LESSON.folder / "test_exercise.py")
    with process.running(["pytest", "--version"], Path("output").absolute()):
        process.end()
    has_spare = process.is_ready()
    process.end()
    assert not has_spare


def test_a_sleeping_rule_is_looked_at_without_a_system_timer() -> None:
    looks = []

    def stop_once(frame: object) -> None:
        looks.append(frame)
        if len(looks) == 5:
            raise TimeLimit("it waited")

    with pytest.raises(TimeLimit), ticking_by_thread(stop_once, 0.01):
        time.sleep(PATIENCE)  # A sleep that cannot be interrupted is looked at only once, at its end.


def test_ctrl_z_only_means_undo_within_a_step() -> None:
    keys = [key for groups in (step_keys(), writing_keys(), prediction_keys()) for key in every_key(groups)]
    assert {key.action for key in keys if "ctrl+z" in key.keys} == {"undo"}
