"""``consensus-lab learn``: the present exercise, what a key does, and what comes next."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from click import unstyle
from click.testing import CliRunner

from consensus_lab.cli import learn_session, main
from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.grading.findings import Finding, Refuted
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.language.catalogue import CHOSEN, choose
from consensus_lab.language.sentences import speak, tr
from consensus_lab.plugins.catalogue import make_cast
from consensus_lab.sim.pickers import Seeded

FORECAST = 6  # nothing is programmed there, so it is graded quickly


@pytest.fixture
def session(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> LearnSession:
    """At exercise 6 of the first lesson, graded. The file answers it by code, which only asks its question."""
    monkeypatch.chdir(tmp_path)
    book = start(find_lesson("01"), tmp_path / "01_two_phase_commit")
    book.write(by_code(book.text))
    session = LearnSession(book, book.lesson.exercise(FORECAST))
    session.grade()
    return session


def by_code(text: str) -> str:
    """With a second statement in `foretell`, so that `learn` grades it like any rule, and asks no questions."""
    return text.replace("story: Story) -> str:\n", "story: Story) -> str:\n        assert story.claims\n")


def shown(session: LearnSession) -> str:
    return unstyle("\n".join(session.lines()))


def press(session: LearnSession, key: str, agreed: bool = True) -> bool:
    return session.press(key, lambda question: agreed)


def write(session: LearnSession, solved: bool) -> None:
    """Hand in our solutions, or a wrong answer to the present exercise."""
    text = session.book.lesson.read("solution.py" if solved else "exercise.py")
    session.book.exercise.write_text(by_code(text).replace("raise NotImplementedError(", "return str("), "utf-8")


@pytest.mark.long
def test_an_exercise_is_shown_with_its_question_and_the_keys(session: LearnSession):
    text = shown(session)
    assert "Two-phase commit   exercise 6 of 7" in text
    assert "· not begun" in text
    assert "o open the screen where it fails" in text
    assert "CountingCoordinator" not in text, "only the present exercise is shown"


@pytest.mark.long
def test_a_saved_file_is_graded_and_the_next_exercise_is_named(session: LearnSession):
    assert not session.is_saved
    write(session, solved=True)
    assert session.is_saved
    session.grade()
    assert "Passed. Press s to compare it with our solution, and n for exercise 7." in shown(session)
    press(session, "s")
    assert "the coordinator stays down" in shown(session)
    assert press(session, "n")
    assert session.exercise.number == 7, "the next one that has not passed"


@pytest.mark.long
def test_after_the_last_exercise_comes_the_next_lesson(session: LearnSession):
    write(session, solved=True)
    session.book.remember(passed=[exercise.name for exercise in session.book.lesson.exercises if exercise.number != 6])
    session.grade()
    assert "Passed. You have finished this lesson. Press n for the next one: Three-phase commit." in shown(session)
    assert press(session, "n")
    assert (session.book.lesson.name, session.exercise.number) == ("02_three_phase_commit", 2)
    assert (session.book.exercise.parent.parent / "02_three_phase_commit" / "README.md").is_file()
    assert "02_three_phase_commit/README.md, and write your answers in " in shown(session)


@pytest.mark.long
def test_a_finished_lesson_says_what_was_judged_in_each_exercise_that_has_passed(session: LearnSession):
    write(session, solved=True)
    book = session.book
    book.remember(passed=[each.name for each in book.lesson.exercises[1:]], judged={"Gone": {"seeds": 9}})
    session.grade()
    assert "survived" not in shown(session)
    book.remember(judged=book.progress["judged"] | {"PromisingParticipant": {"searches": 1}})
    press(session, "1")
    session.grade()
    cases = sum(result.judged.get("cases", 0) for result in session.report.results)
    assert f"Your rules have survived {cases} generated cases, " in shown(session)
    assert "every schedule of 1 small cast" in shown(session)


def test_after_the_last_lesson_no_next_one_is_named(tmp_path: Path):
    last = find_lesson("workers")
    book = start(last, tmp_path / last.name)
    book.remember(passed=[exercise.name for exercise in last.exercises])
    session = LearnSession.of(book)
    assert not press(session, "n")
    assert "That was the last lesson." in shown(session)


@pytest.mark.long
def test_hints_are_shown_one_at_a_time_and_the_list_shows_passed_exercises(session: LearnSession):
    press(session, "h")
    assert "(2 more: press h again)" in shown(session)
    session.book.remember(passed=["CountingCoordinator"])
    press(session, "l")
    assert "  1 ✓ CountingCoordinator: " in shown(session)
    assert "> 6 · Forecast: " in shown(session)
    assert press(session, "2")
    assert session.exercise.name == "PromisingParticipant"


@pytest.mark.long
def test_a_reset_asks_for_confirmation(session: LearnSession):
    write(session, solved=False)
    wrong = session.book.exercise.read_text("utf-8")
    assert not press(session, "r", agreed=False)
    assert session.book.exercise.read_text("utf-8") == wrong
    assert press(session, "r")
    assert session.book.exercise.read_text("utf-8").count("raise NotImplementedError(") == 1


@pytest.fixture(params=["en", "zh"])
def language(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    """The language of the test, also in the processes that it starts."""
    monkeypatch.setenv(CHOSEN, request.param)
    yield choose()
    speak({})


@pytest.mark.long
@pytest.mark.usefixtures("language")
def test_the_screen_opens_where_the_failure_is(session: LearnSession, monkeypatch: pytest.MonkeyPatch):
    opened: list[str] = []
    monkeypatch.setattr(learn_session, "open_screen", lambda command: opened.append(command) or [])
    press(session, "o")
    (command,) = opened
    assert command.startswith("play 01_two_phase_commit/.consensus-lab/Forecast-")


@pytest.mark.long
def test_without_a_terminal_the_present_exercise_is_graded_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    none = CliRunner().invoke(main, ["learn"])
    assert (none.exit_code, none.stdout) == (2, "")
    assert "to start one, run 'consensus-lab learn start 01_two_phase_commit'" in none.stderr
    book: Workbook = start(find_lesson("01"), tmp_path / "mine")
    book.remember(passed=[exercise.name for exercise in book.lesson.exercises if exercise.number != FORECAST])
    graded = CliRunner().invoke(main, ["learn", "continue", "mine"])
    assert graded.exit_code == 1
    assert "Forecast.foretell: " in graded.output


@pytest.mark.long
def test_a_deleted_file_is_named_and_can_be_had_again(session: LearnSession):
    session.book.exercise.unlink()
    session.grade()
    assert "There is no file" in shown(session)
    assert "press r to restore the original" in shown(session)
    assert press(session, "r"), "it is graded again"
    session.grade()
    assert "Story 1 of 6" in shown(session)


def test_where_a_run_failed_before_its_first_step_is_a_whole_sentence(language: str, tmp_path: Path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    place = tr("In this test's story, at line {line}, '{text}', after these steps:", line=1, text="sync p1")
    with pytest.raises(Refuted) as told:
        Finding("", place, make_cast("two-phase-commit", []), Seeded(1), ()).refute()
    assert str(told.value).splitlines()[1].endswith({"en": "'sync p1'.", "zh": "“sync p1”。"}[language])
