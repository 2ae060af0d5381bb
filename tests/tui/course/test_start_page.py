"""The start page: the path, its marks, and the ways from it to everything else."""

from pathlib import Path

import pytest
from textual import events

from consensus_lab.board.lectures import lecture_files
from consensus_lab.board.tour_story import TOUR
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.steps.units import unit_named
from consensus_lab.grading.lessons import course, find_lesson
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.line_breaks import columns
from consensus_lab.plugins.chapters import chapters
from consensus_lab.scenarios.free.boards import free_boards
from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.board.path_picture import BEGUN, DONE, LETTERS, NOT_BEGUN, mark_meanings
from consensus_lab.tui.board.start import StartPage
from consensus_lab.tui.course import CONTINUE, PREFIX
from consensus_lab.tui.course.entries import path_map
from consensus_lab.tui.course.progress import Place, Progress
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.screens.catalogue import Catalogue
from tests.shipped_lessons import copy_lesson
from tests.tui.screens import on_screen, running, screen_text, typed

COMMIT = PREFIX + "01_two_phase_commit"


@pytest.fixture
def progress() -> Progress:
    return Progress(Preferences())


def solved(name: str, exercises: list[str] | None = None) -> Workbook:
    lesson = find_lesson(name)
    book = start(lesson, Path(lesson.name))
    book.write(lesson.read("solution.py"))
    book.remember(passed=exercises or [each.name for each in lesson.exercises], versions=book.versions)
    return book


def add_own_lessons(count: int) -> None:
    lesson = find_lesson("ping")
    for number in range(count):
        name = f"9{number}_own{number}"
        exercise = copy_lesson(lesson, Path(name)) / "exercise.py"
        exercise.write_text(lesson.read("exercise.py").replace(lesson.name, name), "utf-8")
        Path(name, "README.md").write_text(f"# Our lesson {number}\n", "utf-8")


def test_a_newcomer_sees_the_path_and_one_way_to_begin(progress: Progress):
    text = StartPage(path=path_map(progress)).sheet(80, 24).plain()
    for words in ("Enter: take the tour", "Raft", "(optional)", "(or begin here)", "The path ends here", "Projects"):
        assert words in text
    for words in ("steps read", "Multi-Paxos", "Why distribution is hard", "more"):
        assert words not in text


@pytest.mark.parametrize("language", ["en", "zh"])
@pytest.mark.parametrize("is_begun", [False, True])
def test_every_row_fits_and_the_boxes_stay_where_they_are(progress: Progress, language: str, is_begun: bool):
    if is_begun:
        progress.visit(Place(solved("01").lesson, "count-the-votes"))
        add_own_lessons(3)
    with speaking(language):
        path = path_map(progress)
        page = StartPage(path=path)
        for size in ((80, 24), (100, 28), (100, 32)):
            rows_of_the_tour = set()
            for page.chosen in path.rows:
                sheet = page.sheet(*size)
                assert len(sheet.lines) == size[1], sheet.plain()
                assert max(map(columns, sheet.plain().split("\n"))) <= size[0]
                assert "…" not in sheet.plain()
                clickable = {spot.what: spot.y for spot in reversed(sheet.places)}
                assert {page.chosen, *path.halves[0].names, *path.halves[1].names} <= set(clickable)
                rows_of_the_tour.add(clickable[TOUR])
            assert len(rows_of_the_tour) == 1


def test_every_row_has_a_key(progress: Progress):
    path = path_map(progress)
    page = StartPage(path=path)
    reached = set()
    for name in path.numbered:
        for index in range(len(LETTERS)):
            page.chosen = name
            page.action_branch(index)
            reached |= {name, page.chosen}
    assert reached == set(path.rows)
    assert not path.others


def test_a_stop_is_done_only_while_its_steps_are_read_and_its_rules_pass(progress: Progress):
    assert len({mark.text for mark in mark_meanings()}) == len(mark_meanings()), "no mark relies on its color"
    assert path_map(progress).rows[COMMIT].mark == NOT_BEGUN
    for lesson, step in unit_named("01_two_phase_commit").main:
        progress.mark_read(lesson, step)
    assert path_map(progress).rows[COMMIT].mark == BEGUN
    book = solved("01")
    assert path_map(progress).rows[COMMIT].mark == DONE
    book.write(book.text.replace("Commit(yes.tx)", "Abort(yes.tx)"))
    assert path_map(progress).rows[COMMIT].mark == BEGUN


@pytest.mark.parametrize(("lesson", "step"), [("03_paxos", 2), ("04_multi_paxos", 1), ("17_raft", 0)])
def test_enter_continues_where_the_learner_was(progress: Progress, lesson: str, step: int):
    place = unit_named(lesson).main[step]
    progress.visit(Place(place.lesson, place.step.name))
    page = StartPage(path=path_map(progress))
    assert page.chosen == PREFIX + lesson
    assert page.path.rows[page.chosen].opens == CONTINUE
    assert "Enter: continue" in page.sheet(80, 24).plain()
    assert place.step.title in page.sheet(80, 24).plain()


def test_a_project_is_continued_until_it_is_finished_and_then_the_path_goes_on(progress: Progress):
    book = solved("20", [find_lesson("20").exercises[0].name])
    progress.visit(Place(book.lesson))
    path = path_map(progress)
    assert (path.current, path.rows[path.current].mark) == (PREFIX + "20_commit", BEGUN)
    book.remember(passed=[each.name for each in book.lesson.exercises], versions=book.versions)
    assert path_map(progress).current == PREFIX + "02_three_phase_commit"


def test_the_search_finds_projects_and_side_trips(progress: Progress):
    catalogue = Catalogue("", {name: row.label for name, row in path_map(progress).rows.items()})
    projects = {PREFIX + lesson.name for lesson in course() if lesson.is_project}
    assert projects <= {name for _, name in catalogue.matches("project")[:6]}
    assert PREFIX + "17_raft" in [name for _, name in catalogue.matches("raft") if name][:2]
    assert PREFIX + "wire" in [name for _, name in catalogue.matches("side trip")]


def test_a_teachers_lesson_without_steps_is_in_sight(progress: Progress):
    add_own_lessons(1)
    assert "18 · Our lesson 0" in StartPage(path=path_map(progress)).sheet(80, 24).plain()


@pytest.mark.parametrize("names", [(), ("17",), ("01", "20")])
def test_a_kit_shows_only_what_it_has(progress: Progress, monkeypatch: pytest.MonkeyPatch, names: tuple[str, ...]):
    kit = tuple(map(find_lesson, names))
    for name in ("path.lessons", "path.course", "units.lessons", "units.course"):
        monkeypatch.setattr(f"consensus_lab.course.steps.{name}", lambda: kit)
    monkeypatch.setattr("consensus_lab.tui.course.entries.course", lambda: kit)
    path = path_map(progress)
    assert set(path.rows) == {TOUR, *(PREFIX + lesson.name for lesson in kit)}
    text = StartPage(path=path).sheet(80, 24).plain()
    assert "Enter: take the tour" in text
    assert "real servers" not in text


@pytest.mark.long
@on_screen
async def test_a_teacher_needs_no_more_keys_than_in_the_last_release() -> None:
    """There, the nth chapter took n keys, the free boards one, and the lectures two. Then came a number and Enter."""
    async with running(open_session(), (80, 24), view="start") as (app, pilot):
        for stories in chapters().values():
            await typed(app, pilot, "right")
            assert app.screen.chosen == stories[0]
        await typed(app, pilot, "home", "left")
        assert app.screen.chosen == next(iter(free_boards()))
        await typed(app, pilot, "left", "2")
        assert app.screen.chosen == list(lecture_files())[1]
        await typed(app, pilot, "home", "pagedown", "pagedown", "pageup")
        assert app.screen.chosen == COMMIT
        await typed(app, pilot, "home", *["right"] * 4, "3", "enter")
        assert app.session.name == chapters()["Paxos"][2]


@pytest.mark.long
@on_screen
async def test_the_mouse_reaches_the_tabs_a_side_trip_and_the_button() -> None:
    async with running(open_session(), (120, 40), view="start") as (app, pilot):

        async def click(words: str) -> None:
            y, line = next((y, line) for y, line in enumerate(screen_text(app).split("\n")) if words in line)
            await pilot.click(offset=(line.index(words), y))
            await typed(app, pilot)

        await click("Lectures")
        assert app.screen.chosen in lecture_files()
        for words in ("The path", "Paxos", "Side trip: Multi-Paxos", "Enter: list the steps"):
            await click(words)
        assert app.screen.walk.unit.name == "04_multi_paxos"


@pytest.mark.parametrize(
    ("keys", "screens"),
    [
        ("escape T", ["StartPage"]),
        ("right enter right", ["BoardScreen"]),
        ("right f o escape", ["BoardScreen"]),
        ("right enter e", ["SteppingScreen"]),
        ("enter escape", ["BoardScreen", "StartPage"]),
        ("ctrl+p escape", ["StartPage"]),
        ("ctrl+p d u e l enter", ["BoardScreen"]),
    ],
)
@on_screen
async def test_keys_that_are_typed_ahead_work_on_a_start_page_without_a_run(keys, screens):
    app = SteppingApp(None, view="start")
    async with app.run_test(size=(80, 24)) as pilot:
        for key in keys.split():
            app.post_message(events.Key(key, key if len(key) == 1 else None))
        await pilot.pause()
        await pilot.pause()
        assert [type(screen).__name__ for screen in app.screen_stack[1:]] == screens
        if keys.endswith("right"):
            assert app.rounds.at == 1
