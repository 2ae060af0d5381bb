"""What a student reads of a failure: the cause stays in sight, the answer stays hidden, and nothing is promised."""

import re
from dataclasses import replace
from pathlib import Path

import pytest
from click import unstyle

from consensus_lab.cli import grade_report
from consensus_lab.cli.grade_report import rows_of, short_failure
from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.course.work.opening import open_workbook
from consensus_lab.course.work.packs import pack
from consensus_lab.grading.failure import Failure, SavedRun
from consensus_lab.grading.lessons import Lesson, find_lesson, lessons
from consensus_lab.grading.reports import FORMATS, STRICT, Report, Result
from consensus_lab.grading.stories.questions import Question
from consensus_lab.grading.workbook import start
from consensus_lab.language.bad_input import BadInput
from consensus_lab.presentation.comparison import Action, CodePath, Comparison, Panel, PathLine
from consensus_lab.zookeeper.teaching.exercises.stories import ZNODES
from tests.course.work.students import found_in

CAUSE = "Increment.add fails: " + "c1 wrote twice. " * 12 + "Once is right."
TRACE = f"07_znodes/{'long-' * 20}name.trace"
RUN = Failure(
    CAUSE,
    setting="In this test's story, at line 5, 'fire caller AnswerOverdue', after these steps:",
    steps=("     ... 10 steps before ...", *(f"{number:>4}  sync zk  | hold" for number in range(11, 23))),
    printed=("It printed:", *(f"{number:>4}  my own words" for number in range(20))),
    difference=(
        "The first difference from the library: step 5 of 5, 'fire', in give_up.",
        "  here:    decide Failure(A1)",
        "  library: decide Unknown(A1)",
    ),
    run=SavedRun(TRACE, 22),
)


def failed(parts: Failure) -> Report:
    result = Result("id", "It counts", "4.2", "Increment", "Add", 2, 0, "", False, "fail", parts.message, parts=parts)
    return Report("07_znodes", "exercise.py", (result,))


@pytest.fixture
def session(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> LearnSession:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("LINES", "24")
    book = start(find_lesson("07"), Path("07_znodes"))
    return LearnSession(book, book.lesson.exercise(4), failed(RUN))


def test_a_long_failure_fits_the_terminal_and_leaves_its_steps_to_the_screen(session: LearnSession):
    rows = rows_of(list(session.lines()), 80)
    text = " ".join(unstyle(" ".join(rows)).split())
    assert len(rows) < 24
    assert CAUSE in text
    assert "my own words" in text
    assert "Press o to watch this run." in text
    assert not re.search("sync|at line|steps before|Unknown|Look at it", text)


def screens_after_v(session: LearnSession, panel_height: int, presses: int) -> list[str]:
    """The first screen of a failure with a picture and a path, and the screen after each press of v."""
    panel = Panel(actions=tuple(Action("does", f"deed {number}") for number in range(panel_height)))
    lines = tuple(PathLine("add()", number, "if old > new:", "condition false") for number in range(1, 9))
    picture = Comparison("c1", panel, panel, panel, path=CodePath("Your lines", lines))
    (result,) = failed(Failure(CAUSE)).results
    session.report = Report("07_znodes", "exercise.py", (replace(result, picture=picture),))
    screens = []
    for _ in range(presses + 1):
        screens.append(unstyle("\n".join(rows_of(list(session.lines()), 80))))
        session.press("v", bool)
    return screens


def test_the_path_is_the_first_to_go_and_the_key_v_shows_it(session: LearnSession):
    first, second, third = screens = screens_after_v(session, panel_height=12, presses=2)
    assert "deed 11" in first
    assert "Press v for the lines of your code that ran." in first
    assert ["if old > new:" in screen for screen in screens] == [False, True, False]
    assert third == first
    assert max(first.count("\n"), second.count("\n")) < 23


def test_high_panels_and_the_path_get_a_page_each(session: LearnSession):
    screens = screens_after_v(session, panel_height=17, presses=3)
    assert ["deed 16" in screen for screen in screens] == [False, True, False, False]
    assert ["if old > new:" in screen for screen in screens] == [False, False, True, False]


def test_a_high_terminal_shows_the_path_at_once(session: LearnSession, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setenv("LINES", "60")
    (screen,) = screens_after_v(session, panel_height=12, presses=0)
    assert "8  if old > new:  → condition false" in screen
    assert "Press v" not in screen


@pytest.mark.parametrize("steps", [RUN.steps, ()])
def test_a_rule_that_is_not_written_shows_no_script(steps: tuple[str, ...]):
    result = replace(failed(RUN._replace(steps=steps)).results[0], written=False)
    for lines in (short_failure(result, 80, 24), grade_report.failure_lines(result, at_length=True)):
        assert not re.search("sync|at line", "\n".join(lines))


def test_no_report_for_students_says_what_the_library_does(session: LearnSession):
    printed = "\n".join(grade_report.report_lines(session.book, failed(RUN), show_all=True))
    for text in (printed, *(FORMATS[form](failed(RUN)) for form in STRICT)):
        assert "Failure(A1)" in text
        assert "Unknown(A1)" not in text


def test_the_last_hint_says_what_the_library_does(session: LearnSession):
    session.book.remember_report(failed(RUN))
    told = []
    for _ in session.book.lesson.hints(session.exercise):
        session.press("h", bool)
        told.append("library: decide Unknown(A1)" in session.below)
    assert told[-1]
    assert not any(told[:-1])


def test_a_failure_without_a_run_is_not_denied(session: LearnSession):
    session.report = failed(Failure(CAUSE))
    session.press("o", bool)
    assert session.below[0].startswith("This failure has no run to open.")


def test_a_command_fits_the_terminal(session: LearnSession, monkeypatch: pytest.MonkeyPatch):
    Path(TRACE).write_text("the run", "utf-8")
    monkeypatch.setattr(grade_report, "terminal_width", lambda: 80)
    *_, command = grade_report.command_lines(failed(RUN).results[0])
    assert command == "consensus-lab play 07_znodes/4.2.trace --step 22"
    assert Path("07_znodes/4.2.trace").read_text("utf-8") == "the run"


def test_the_only_lesson_in_a_folder_is_taken_and_several_are_named(session: LearnSession):
    assert open_workbook(".").lesson == session.book.lesson
    start(find_lesson("watches"), Path("08_watches"))
    with pytest.raises(BadInput, match="name the lesson's folder instead: 07_znodes"):
        open_workbook(".")


def test_a_prediction_stops_where_its_outcome_is_seen():
    story = ZNODES["ephemeral, and c1 loses its connection for a second"]
    question = Question(story, story.outcome())
    assert question.whole.sentence(question.end) == "c2 finds /node."


@pytest.mark.parametrize("name", ["README.md", "README.zh.md"])
@pytest.mark.parametrize("lesson", lessons(), ids=lambda lesson: lesson.name)
def test_a_handout_says_what_its_commands_judge(lesson: Lesson, name: str):
    _, _, after = lesson.read(name).partition("\nconsensus-lab grade .")
    for command in re.findall(r"^consensus-lab (check|zk run) exercise", after, re.MULTILINE):
        assert f"`{command}`" in after


def test_of_a_told_run_that_lacks_room_the_end_is_shown():
    steps = [f"{number:>4}. s1 takes step {number}" for number in range(1, 30)]
    states = ["At the end:", *(f"   s{number} state=Commit" for number in range(1, 6))]
    (result,) = failed(Failure(CAUSE, account=(*steps, "  30. ✗ s4 crashes", *states), run=RUN.run)).results
    rows = [unstyle(row).strip() for row in short_failure(result, 80, 16)]
    assert len(rows) == 16
    assert rows[-8:] == ["30. ✗ s4 crashes", *map(str.strip, states), "Press o to watch this run."]
    assert "... 'consensus-lab grade' shows the rest." in rows


def test_a_file_without_its_first_lines_is_of_the_lesson_that_was_started_in_its_folder(tmp_path: Path):
    book = start(find_lesson("commit"), tmp_path / "mine")
    book.exercise.write_text("x = 1\n", "utf-8")
    assert open_workbook(str(tmp_path / "mine")).lesson == book.lesson
    (tmp_path / "bo.zip").write_bytes(pack(book, "Bo"))
    (tmp_path / "handed_in.py").write_text(found_in(tmp_path / "bo.zip").rows[0]["text"], "utf-8")
    assert open_workbook(str(tmp_path / "handed_in.py")).lesson == book.lesson
