"""The ways on from an ending, from the start page and from `learn`. test_core_path.py runs the real child commands."""

import asyncio
from contextlib import nullcontext
from itertools import product
from pathlib import Path

import pytest

from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import method_in, starting_method, with_method
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.steps.units import unit_named
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.language.catalogue import speaking
from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.course import PREFIX, SYSTEM
from consensus_lab.tui.course.ending import Ending
from consensus_lab.tui.course.entries import path_map
from consensus_lab.tui.course.pages import ending_page
from consensus_lab.tui.course.panels import Handout
from consensus_lab.tui.course.progress import ENDING, Place, Progress, learners_units
from consensus_lab.tui.course.walk import Walk
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.screens import again
from consensus_lab.tui.screens.catalogue import Catalogue
from tests.course.steps.own_lesson import invoke
from tests.patience import PATIENCE
from tests.shipped_lessons import copy_lesson
from tests.tui.screens import on_screen, running, screen_text, typed


def at_the_end_of(lesson: Lesson) -> Walk:
    return Walk(Place(lesson, ENDING), Progress(Preferences()))


def unfolded(walk: Walk) -> Ending:
    ending = Ending(walk)
    ending.is_unfolded = True
    return ending


def begun(name: str, parent: str = ".") -> Workbook:
    lesson = find_lesson(name)
    return start(lesson, Path(parent, lesson.name))


class Children:
    """Records the commands that get the terminal, and picks a lesson in the server's picture."""

    def __init__(self) -> None:
        self.commands: list[list[str]] = []
        self.picked = ""

    def run(self, words: list[str]) -> None:
        self.commands.append(words)
        if self.picked and "--choice-file" in words:
            Path(words[-1]).write_text(self.picked, "utf-8")

    def folders_in(self, index: int) -> list[str]:
        return [Path(word).parent.name for word in self.commands[index] if word.endswith("exercise.py")]


@pytest.fixture
def children(monkeypatch: pytest.MonkeyPatch) -> Children:
    children = Children()
    monkeypatch.setattr(again, "open_screen", children.run)
    monkeypatch.setattr(SteppingApp, "suspend", lambda app: nullcontext())
    return children


@pytest.mark.parametrize(
    ("name", "run", "following", "other"),
    [
        ("01", "Run my two-phase commit", "02_three_phase_commit", "Skip that lesson, and go on to “Paxos”"),
        ("03", "Run my Paxos", "05_election", "Side trip: Raft"),
        ("04", "Run my Multi-Paxos", "05_election", "Do further exercises, in your own editor"),
        ("06", "Run my ZooKeeper", "tree", "Run my ZAB, in the simulator"),
    ],
)
def test_enter_runs_the_rules_and_then_follows_the_path(name: str, run: str, following: str, other: str):
    walk = at_the_end_of(find_lesson(name))
    assert Ending(walk).default.text == run
    walk.has_run_own_protocol = True
    assert Ending(walk).default.action == f"unit({following!r})"
    assert other in [choice.text for choice in unfolded(walk).choices]


def test_an_ending_folds_its_side_trips_but_not_its_project_or_how_to_hand_in():
    walk = at_the_end_of(find_lesson("zab"))
    page = ending_page(walk, Ending(walk), "", 80, 30).plain()
    for words in ("▸1  Run my ZooKeeper", "Write the broadcast yourself", "To hand in", "More: side trips"):
        assert words in page
    assert page.count("▸") == 1
    assert "Side trip:" not in page
    assert "Going further" not in page


@pytest.mark.long
@pytest.mark.usefixtures("has_chinese")
def test_every_ending_fits_100_by_30_and_a_smaller_window_keeps_its_choices_in_sight():
    for lesson in {lesson for unit in learners_units() for lesson in unit.lessons}:
        book = begun(lesson.name)
        book.write(lesson.read("solution.py"))
        book.remember(passed=[lesson.exercises[0].name], versions=book.versions)
    for unit, language in product(learners_units(), ["en", "zh"]):
        with speaking(language):
            walk = Walk(Place.of_unit(unit, ENDING), Progress(Preferences()))
            ending = Ending(walk)
            for is_unfolded in (ending.is_unfolded, True):
                ending.is_unfolded = is_unfolded
                assert len(ending.choices) <= 9, "each choice needs a digit"
                page = ending_page(walk, ending, "", 100, 30)
                assert len(page.lines) <= 30, page.plain()
                assert "foretell" not in page.plain()

                small = ending_page(walk, ending, "", 80, 24)
                window = small.window(80, 24, scrolled=0).plain()
                assert len(small.lines) <= 24 or "↑ ↓" in window, window
                assert window.split("\n")[-small.pinned :] == small.plain().split("\n")[-small.pinned :]
                assert small.pinned <= 20, "some lines must be left for the text"


def test_a_blank_with_a_comment_is_not_called_the_learners_rule() -> None:
    book = begun("01")
    step = steps_of(book.lesson).named("count-the-votes")
    book.write(with_method(book.text, book.lesson, step.exercise, "# later\n" + method_in(book.text, step.exercise)))
    ending = Ending(Walk(Place(book.lesson, ENDING), Progress(Preferences())))
    assert not ending.steps_with("untested")
    assert step in [each.step for each in ending.steps_with("unwritten")]


@pytest.mark.long
@on_screen
async def test_an_ending_tests_the_rules_that_were_written_elsewhere() -> None:
    book = begun("01")
    lesson = book.lesson
    wrong, right, *_, unchanged = [step for step in steps_of(lesson).main if step.exercise]
    methods = {
        wrong: "def count_vote(self, yes, ctx):\n    pass",
        right: method_in(lesson.read("solution.py"), right.exercise),
        unchanged: starting_method(lesson, unchanged),
    }
    for step, method in methods.items():
        book.write(with_method(book.text, lesson, step.exercise, method))
    async with running(open_session(), (80, 24), view="board") as (app, pilot):
        app.show_steps(Walk(Place(lesson, ENDING), app.progress))
        await typed(app, pilot)
        for line in ("untested: count_vote, inquire", "from its step: prepare", "5  Test my rules"):
            assert line in screen_text(app)
        await typed(app, pilot, "5")
        async with asyncio.timeout(PATIENCE):
            while "untested" in screen_text(app):
                await pilot.pause(0.1)
        for line in (
            "fail a test: count_vote",
            "pass their tests: inquire",
            "Repair and test the rule count_vote",
            "further exercises",
        ):
            assert line in screen_text(app)


@pytest.mark.long
@on_screen
async def test_my_zookeeper_gets_all_the_work_and_returns_or_opens_the_picked_lesson(children: Children) -> None:
    begun("election")
    zab = begun("zab").lesson
    async with running(open_session(), (80, 24), view="board") as (app, pilot):
        app.show_steps(Walk(Place(zab, ENDING), app.progress))
        await typed(app, pilot, "enter")
        assert children.folders_in(0) == ["05_election", "06_zab"]
        assert "Enter: Go on to “The tree" in screen_text(app)
        children.picked = "08_watches\nWatchTable"
        await typed(app, pilot, "1")
        assert (app.screen.walk.unit.name, app.screen.walk.step.exercise) == ("watches-server", "WatchTable")
        children.picked = "05_election"
        await typed(app, pilot, "o", "8", "enter")
        assert app.screen.walk.lesson.short == "election"


def test_learn_runs_my_zookeeper_and_opens_the_picked_lesson_beside_its_own(children: Children):
    begun("zab", "mine")
    session = LearnSession.of(begun("znodes", "mine"))
    assert not session.press("z", bool)
    assert children.folders_in(0) == ["06_zab", "07_znodes"]
    children.picked = "09_sessions"
    assert session.press("z", bool)
    assert session.book.exercise == Path("mine/09_sessions/exercise.py")


def test_the_start_page_follows_the_path_and_continues_after_a_finished_lesson():
    progress = Progress(Preferences())
    book = begun("znodes")
    progress.visit(Place(book.lesson))
    book.remember(passed=[exercise.name for exercise in book.lesson.exercises])
    path = path_map(progress)
    assert path.rows[path.current].about.startswith("Continue with Sessions: ")
    assert path.halves[0].names[-2:] == [PREFIX + "06_zab", SYSTEM + "zookeeper"]
    assert path.halves[1].names[0] == PREFIX + "07_znodes"


@pytest.mark.parametrize(("name", "project"), [("01", "20_commit"), ("06", "21_log")])
@on_screen
async def test_an_ending_opens_its_project_and_says_where_that_ends(children: Children, name: str, project: str):
    async with running(open_session(), (80, 24), view="board") as (app, pilot):
        app.show_steps(at_the_end_of(find_lesson(name)))
        await typed(app, pilot)
        words = " ".join(screen_text(app).split())
        assert "In project 23, real servers will run on a protocol that is entirely yours." in words
        offer = next(line for line in screen_text(app).splitlines() if "  Write the " in line)
        await typed(app, pilot, offer.split()[0])
        assert children.folders_in(0) == [project]
        assert "What next?" in screen_text(app)


def test_the_last_ending_leads_to_the_whole_zookeeper_and_then_to_the_projects():
    walk = Walk(Place.of_unit(unit_named("watches-server"), ENDING), Progress(Preferences()))
    assert Ending(walk).default.text == "Run my whole ZooKeeper"
    assert "--whole" in Ending(walk).system.command
    walk.has_run_own_protocol = True
    assert Ending(walk).default.action == "lesson('21_log')"
    assert "unit('server')" in [choice.action for choice in unfolded(walk).choices]
    book = begun("21")
    book.remember(passed=[stage.name for stage in book.lesson.exercises], versions=book.versions)
    assert Ending(walk).default.action == "lesson('23_own_zookeeper')"


@pytest.mark.long
def test_the_search_finds_lessons():
    catalogue = Catalogue("", {name: row.label for name, row in path_map(Progress(Preferences())).rows.items()})
    for words, lesson in (("ensemble", "16_ensemble"), ("lesson 08", "08_watches"), ("watches", "08_watches")):
        assert PREFIX + lesson in [name for _, name in catalogue.matches(words) if name][:2]


def test_a_pack_is_not_called_ready_if_the_steps_have_newer_work_elsewhere():
    older = begun("ping")
    older.write(older.lesson.read("solution.py") + "# older\n")
    assert "ready to hand in" in invoke("learn", "pack", "ping", "student").output
    newer = begun("ping", "elsewhere")
    newer.write(newer.lesson.read("solution.py"))
    folders = Progress(Preferences.of_user()).folders
    folders.choose(newer)
    folders.open(newer.lesson)
    said = invoke("learn", "pack", "ping", "student").output
    assert f"{newer.exercise} has answers that are not in the pack" in said
    assert "ready to hand in" not in said


@pytest.mark.long
@on_screen
async def test_the_picture_of_the_server_leads_into_the_editor_of_a_half_written_rule(children: Children) -> None:
    book = begun("election")
    book.write(with_method(book.text, book.lesson, "AnsweringPeer", "def answer(self, heard, ctx):\n    if half("))
    assert "the rule answer, in “A server starts late”" in Ending(at_the_end_of(book.lesson)).trouble
    children.picked = "05_election\nAnsweringPeer"
    async with running(open_session(), (80, 24), view="board") as (app, pilot):
        app.show_steps(Walk(Place(find_lesson("zab"), ENDING), app.progress))
        await typed(app, pilot, "enter")
        await pilot.pause()
        for words in ("if half(", "Requirement.", "PgDn"):
            assert words in screen_text(app)
        assert str(book.exercise) in app.screen.farewell()


@pytest.mark.long
@on_screen
async def test_a_repair_leads_back_to_the_servers_and_then_to_their_ending(children: Children) -> None:
    book = begun("election")
    solution = method_in(book.lesson.read("solution.py"), "AnsweringPeer")
    book.write(with_method(book.text, book.lesson, "AnsweringPeer", solution))
    children.picked = "05_election\nAnsweringPeer"
    async with running(open_session(), (80, 24), view="board") as (app, pilot):
        app.show_steps(at_the_end_of(find_lesson("zab")))
        await typed(app, pilot, "enter")
        children.picked = ""
        await pilot.pause()
        await pilot.press("ctrl+r")
        async with asyncio.timeout(PATIENCE):
            while "Enter: back to your servers" not in screen_text(app):
                await pilot.pause(0.1)
        await pilot.press("enter")
        async with asyncio.timeout(PATIENCE):
            while "Enter: Go on to “The tree" not in screen_text(app):
                await pilot.pause(0.1)
        assert [command[:3] for command in children.commands] == [["zk", "show", "--guided"]] * 2


@pytest.mark.long
@pytest.mark.parametrize(("name", "advice"), [("election", "each round. c crashes"), ("01", "requests arrive")])
@on_screen
async def test_a_free_board_suggests_a_request_only_if_there_is_one(name: str, advice: str) -> None:
    async with running(open_session(), (80, 24), view="board") as (app, pilot):
        app.show_steps(Walk(Place(find_lesson(name), ENDING), app.progress))
        await typed(app, pilot, "1")
        assert advice in screen_text(app)


@pytest.mark.parametrize("language", ["en", "zh"])
def test_the_requirement_comes_before_the_list_of_calls(language: str) -> None:
    lesson = find_lesson("election")
    with speaking(language):
        task = Handout(lesson, lesson.exercise_named("JudgingPeer")).task
    assert task.index("\n\n**") < task.index("\n\n- ")


def test_a_lesson_that_opens_with_a_quiz_still_names_its_handout(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("LINES", "24")
    folder = copy_lesson(find_lesson("07"), Path("90_own"))
    (folder / "steps.toml").unlink()
    book = start(Lesson(folder, own=True), Path("mine"))
    session = LearnSession(book, book.next)
    session.grade()
    screen = "\n".join(session.lines())
    assert session.questions is not None
    assert "README.md" in screen, screen
