"""Units that draw on several lessons, the second entrance, the shell, and first attempts outside the steps."""

from pathlib import Path

import pytest
from textual import events

from consensus_lab.cli.learn import unit_or_workbooks
from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import is_unwritten, method_in, starting_method, with_method
from consensus_lab.course.steps.path import stops
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.steps.units import listed_units, unit_named
from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.line_breaks import columns
from consensus_lab.tui.board.start import StartPage
from consensus_lab.tui.course import ENTRANCE, PREFIX
from consensus_lab.tui.course.draft import Draft
from consensus_lab.tui.course.ending import Ending
from consensus_lab.tui.course.entering import visit_own_system
from consensus_lab.tui.course.entries import path_map, place_named
from consensus_lab.tui.course.progress import ENDING, Place, Progress
from consensus_lab.tui.course.shell import Shell
from consensus_lab.tui.course.walk import StepPhase, Walk
from consensus_lab.tui.opening import open_session
from tests.course.steps.own_lesson import invoke
from tests.tui.screens import on_screen, running, screen_text, typed

BLANK_OF_0_7 = """\
def next_ballot(self, ctx: Context) -> Ballot:
    # This code passes every test in which no proposer crashes. Repair it:
    #
    #     return max(self.ballot, self.seen).next(ctx.me)
    #
    raise NotImplementedError("Which ballot?")
"""


@pytest.fixture
def progress() -> Progress:
    return Progress(Preferences())


def begun(name: str) -> Workbook:
    lesson = find_lesson(name)
    return start(lesson, Path(lesson.name))


def test_each_step_is_saved_in_its_own_lesson(progress: Progress):
    unit = unit_named("sessions")
    assert len(unit.lessons) > 1
    walk = Walk(Place.of_unit(unit), progress)
    for index, (lesson, step) in enumerate(unit.all):
        walk.open_step(index)
        if step.exercise:
            Draft(walk.lesson, walk.step, progress.folders).edit(f"mine = {index}\n")
            saved = Path(lesson.name, "exercise.py").read_text("utf-8")
            assert method_in(saved, step.exercise) == f"mine = {index}\n"


def test_a_kit_with_one_lesson_has_only_its_steps(progress: Progress, monkeypatch: pytest.MonkeyPatch):
    kit = (find_lesson("sessions"),)
    for name in ("path.lessons", "path.course", "units.lessons", "units.course"):
        monkeypatch.setattr(f"consensus_lab.course.steps.{name}", lambda: kit)
    assert {step for unit in listed_units() for _, step in unit.all} == set(steps_of(kit[0]).all)
    assert path_map(progress).current == PREFIX + "09_sessions"
    for unit in listed_units():
        assert not Ending(Walk(Place.of_unit(unit, ENDING), progress)).trouble


def test_the_second_entrance_is_in_sight_until_it_is_taken(progress: Progress):
    assert "The tree (or begin here)" in StartPage(path=path_map(progress)).sheet(80, 24).plain()
    Walk(place_named(ENTRANCE, progress), progress)
    text = StartPage(path=path_map(progress)).sheet(80, 24).plain()
    assert "Continue with The tree" in text
    assert "begin here" not in text


def test_continue_knows_work_from_learn_and_which_ending_of_a_lesson_was_open(progress: Progress):
    book = begun("watches")
    assert progress.next_place().unit.name == "tree"
    progress.visit(Place(book.lesson))  # This is all that 0.7.0 stored for a lesson without steps.
    assert progress.next_place() == Place(book.lesson, "miss-nothing")
    Walk(Place.of_unit(unit_named("watches-server"), ENDING), progress)
    assert progress.next_place().unit.name == "watches-server"


def test_the_stale_read_ends_the_watches_but_takes_no_earlier_mark_away(progress: Progress):
    watches = unit_named("watches")
    exercise, stale_read = watches.main
    assert stale_read.key == "11_services/stale-read"
    assert progress.open_steps(watches.main) == [exercise, stale_read]

    book = begun("watches")
    book.write(book.lesson.read("solution.py"))
    book.remember(passed=[exercise.step.exercise], versions=book.versions)
    assert progress.statuses(watches.main) == ["written", "new"]
    assert progress.place_in(watches) == Place.of_unit(watches, ENDING)
    assert Place(stale_read.lesson).unit.name == "guarantees"


@pytest.mark.parametrize(
    ("name", "default", "runs"),
    [
        ("tree", "unit('sessions')", []),
        ("locks", "run_own_system", ["Run my lock"]),
        ("tree-server", "unit('sessions-server')", ["Run my ZooKeeper"]),
        ("watches-server", "run_own_system", ["Run my whole ZooKeeper"]),
    ],
)
def test_an_ending_offers_only_what_runs_its_rules(progress: Progress, name: str, default: str, runs: list[str]):
    ending = Ending(Walk(Place.of_unit(unit_named(name), ENDING), progress))
    assert ending.default.action == default
    assert [choice.text for choice in ending.choices if choice.action.startswith("run")] == runs


def test_a_rule_does_not_give_away_its_prediction(progress: Progress):
    walk = Walk(Place(find_lesson("ensemble"), "predict-a-quorum"), progress)
    for move, part in ((walk.forward, StepPhase.WRITING), (walk.skip, StepPhase.RULE), (walk.back, StepPhase.WRITING)):
        move()
        assert walk.part is part


@pytest.mark.long
@on_screen
async def test_the_search_finds_a_step_and_a_story_leads_back_to_it() -> None:
    async with running(open_session(), (80, 24), view="start") as (app, pilot):
        await typed(app, pilot, "3", "slash", *"paused", "enter")
        assert app.screen.walk.step.name == "paused-holder"
        await typed(app, pilot, "o", "right", "enter")
        assert "esc: back to the steps" in screen_text(app)
        await typed(app, pilot, "escape")
        assert app.screen.walk.step.name == "paused-holder"


@pytest.mark.long
@on_screen
async def test_without_a_terminal_real_servers_name_the_command_that_finds_the_learners_work() -> None:
    """The screen of these tests cannot be suspended, just like that of `play --web`."""
    systems = [stop.own_system for stop in stops() if stop.own_system]
    assert systems
    async with running(open_session(), (80, 24), view="start") as (app, _):
        for system in systems:
            with pytest.raises(BadInput, match=r"needs a terminal: consensus-lab play$"):
                visit_own_system(app, system)


def test_a_name_means_a_folder_before_a_unit_and_a_unit_before_a_lesson():
    assert unit_or_workbooks("zookeeper") == unit_named("tree")
    assert unit_or_workbooks("locks") == unit_named("locks")
    book = start(unit_or_workbooks("12")[0].lesson, Path("locks"))
    assert unit_or_workbooks("locks") == [book]
    assert "did you mean tree-server" in invoke("learn", "steps", "tree-sever").output


def test_the_shell_follows_a_learner_who_stores_other_data_and_fits_its_window():
    shell = Shell(["create /app hello", "get /app"])
    for line in ("help", "create '", "create /app hello world", "create /app " + "你好" * 200):
        assert shell.suggestion == "create /app hello"
        shell.type(line)
        shell.run()
        shell.press("up")
        assert shell.line == line
        lines = shell.sheet(80, 20, has_cursor=True).plain().split("\n")
        assert len(lines) == 20
        assert max(map(columns, lines)) <= 80
        shell.press("down")
    assert shell.command == "get /app"


@on_screen
async def test_each_pasted_line_is_a_command() -> None:
    async with running(open_session(), (80, 24), view="start") as (app, pilot):
        await typed(app, pilot, "3", "slash", *"first znode", "enter", "enter")
        shell = app.screen.walk.shell
        for text in ("create ", "/app hello\rset /app bye\r\n\n  \ncreate /b\n", "get /b\n"):
            app.post_message(events.Paste(text))
        await pilot.pause()
        assert '"bye"  version 1' in screen_text(app)
        assert "Created /b" in screen_text(app)
        assert shell.suggestion == "get /app"  # An empty line has not run it.
        assert shell.command == "get /b"  # A single line can still be edited.


@pytest.mark.parametrize(
    ("line", "words"), [("help", "add a node"), ("help create", "[-s]"), ("create /a/b", "Create its parent first.")]
)
def test_the_shell_explains_itself_in_a_small_window(line: str, words: str):
    shell = Shell([line])
    shell.run()
    assert words in shell.sheet(80, 18, has_cursor=True).plain()


def test_an_old_blank_gets_the_first_attempt_and_its_imports_but_a_note_is_never_replaced():
    book = begun("paxos")
    step = steps_of(book.lesson).named("a-fresh-ballot")
    old = with_method(book.text, book.lesson, step.exercise, BLANK_OF_0_7)
    with_note = old.replace("Repair it:", "Repair it: think of the disk")
    book.write(with_note)
    assert step.start in invoke("learn", "attempt", "paxos", step.exercise).output
    assert book.text == with_note

    book.write(old.replace("from consensus_lab.kernel import", "# import"))
    assert is_unwritten(book.text, book.lesson, step.exercise)
    session = LearnSession(book, step.exercise_in(book.lesson), returns=True)
    screen = "\n".join(session.lines())
    assert "f first attempt" in screen
    assert "q go back" in screen
    assert session.press("f", bool)
    assert method_in(book.text, step.exercise) == starting_method(book.lesson, step)
    assert "from consensus_lab.kernel import" in book.text


def test_no_exercise_has_a_first_attempt_in_a_comment():
    with_rules = [lesson for lesson in lessons() if not lesson.is_project]
    assert [lesson.name for lesson in with_rules if "        #     " in lesson.read("exercise.py")] == []
