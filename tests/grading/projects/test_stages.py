"""Stages in `learn`, `grade`, packs, kits and `lesson check`, tried on the project that `new project` writes."""

import json
import shutil
import zipfile
from contextlib import nullcontext
from importlib import import_module
from pathlib import Path
from types import SimpleNamespace

import pytest
from click import unstyle
from click.testing import CliRunner, Result

from consensus_lab.cli import grade_report, main
from consensus_lab.cli.learn import present_workbook
from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.course.classroom.autograder import results
from consensus_lab.course.sweep.kinds import grade_submission
from consensus_lab.grading.grade import grade, grade_stages
from consensus_lab.grading.lessons import Lesson, find_lesson, lessons
from consensus_lab.grading.projects import project_check
from consensus_lab.grading.reports import gradescope, junit
from consensus_lab.grading.runner.child_process import started
from consensus_lab.grading.workbook import Workbook, start
from tests.course.work.students import found_in

long = pytest.mark.long
SMALL = '''
import pytest
from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.projects import stage

USES = ("01_tickets",)

@stage
class TestFirst:
    """Is it one?"""

    @pytest.mark.points(2)
    def test_it(self, exercise):
        assert exercise.first() == 1

@stage
class TestSecond:
    """Is the other file there?"""

    @pytest.mark.points(3)
    def test_it(self, exercise):
        assert exercise.of_lesson("01_tickets").Server

@stage(extra=True)
class TestThird:
    """Is there more?"""

    @pytest.mark.points(4)
    def test_it(self, exercise):
        raise Refuted("There is no more.")
'''
ANSWER = '"""Lesson 02_small: it uses another."""\nfrom helper import ONE\ndef first():\n    return ONE\n'


def invoke(*arguments: object) -> Result:
    return CliRunner().invoke(main, list(map(str, arguments)))


@pytest.fixture
def tickets(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Lesson:
    monkeypatch.chdir(tmp_path)
    made = invoke("new", "project", "tickets")
    assert made.exit_code == 0, made.output
    assert all(f"  {file.name}  " in made.output for file in Path("01_tickets").glob("[!c]*")), "it says what to edit"
    return find_lesson("01_tickets")


@pytest.fixture
def small(tickets: Lesson) -> Workbook:
    """A student's answer to a project whose stages take no time. It has two files, and uses a third."""
    folder = Path(shutil.copytree(tickets.folder, "02_small"))
    (folder / "test_exercise.py").write_text(SMALL, "utf-8")
    (folder / "exercise.py").write_text('"""Lesson 02_small: it uses another."""\n', "utf-8")
    book = start(find_lesson("02_small"), Path("class/ada/02_small").absolute())
    book.exercise.write_text(ANSWER, "utf-8")
    book.exercise.with_name("helper.py").write_text("ONE = 1\n", "utf-8")
    start(tickets, Path("class/ada/01_tickets"))
    return book


@pytest.mark.soak_only(ci_runs="test_its_authors_check_finds_nothing_wrong", in_file="tests/grading/test_lessons.py")
@long
def test_a_new_project_passes_its_check_until_a_bug_is_no_bug(tickets: Lesson, monkeypatch: pytest.MonkeyPatch):
    checked = invoke("lesson", "check", "01_tickets", "--workers", "1")
    assert checked.exit_code == 0, checked.output
    assert "✓ 2 Retries: 2 wrong answers refuted" in checked.output
    bank = tickets.folder / "wrong_answers.py"
    bank.write_text(bank.read_text("utf-8").replace("ctx.append(", "ctx.force("), "utf-8")
    monkeypatch.setattr(project_check, "warm_start", lambda *_: nullcontext(started))  # the one that all tests share
    checked = invoke("lesson", "check", "01_tickets", "Crashes", "--workers", "1")
    assert checked.exit_code == 1
    assert "this known bug passes the stage: RepliesBeforeItWrites does not wait for its disk" in checked.output


@long
def test_a_loop_costs_its_stage_only(tickets: Lesson):
    book = start(tickets, Path("student"))
    looping = "\n    @upon(Recovered)\n    def resume(self, recovered, ctx):\n        while True: pass\n"
    book.exercise.write_text(tickets.read("solution.py").replace("upon\n", "upon, Recovered\n", 1) + looping, "utf-8")
    shown = invoke("grade", "student")
    line = len(book.text.splitlines())
    assert shown.exit_code == 1
    assert f"Server.resume does not return (exercise.py, line {line})" in shown.output
    assert "6 of 10 points, and 2 extra" in shown.output
    assert "Next is stage 3: " in shown.output
    assert shown.output.count("consensus-lab ") == shown.output.splitlines()[-1].count("consensus-lab ") == 1


@long
def test_a_stage_that_was_graded_alone_is_not_suggested_again(tickets: Lesson):
    start(tickets, Path("student"))
    told = invoke("grade", "student", "1").output
    assert "To grade only this one" not in told
    assert "consensus-lab " in told.splitlines()[-1]


@long
def test_an_extra_stage_that_is_still_open_does_not_read_as_failed(tickets: Lesson):
    book = start(tickets, Path("student"))
    book.exercise.write_text(tickets.read("solution.py"), "utf-8")
    tests = tickets.folder / "test_exercise.py"
    tests.write_text(tests.read_text("utf-8").replace("costs.forced >= costs.requests", "True"), "utf-8")
    told = invoke("grade", "student").output
    assert "still open" in told
    assert "failed" not in told


@long
def test_a_verdict_is_printed_before_the_next_stage_begins(small: Workbook, monkeypatch: pytest.MonkeyPatch):
    events = []
    import_module("consensus_lab.cli.grade")  # If it were first imported below, it would keep the stand-in for good.
    monkeypatch.setattr(grade_report, "print_lines", lambda *lines: events.extend(map(unstyle, lines)))
    monkeypatch.setattr(grade_report.StagePrinter, "still_running", lambda _, stages: events.extend(stages))
    assert invoke("grade", small.exercise.parent, "--workers", "1").exit_code == 0
    (first_verdict,) = (event for event in events if "1 First" in event)
    assert events.index("First") < events.index(first_verdict) < events.index("Second")


@long
def test_stages_side_by_side_get_the_verdicts_of_one_process(tickets: Lesson):
    book = start(tickets, Path("student"))
    book.exercise.write_text(tickets.read("solution.py").replace("ctx.force(", "ctx.append("), "utf-8")
    ended = []
    listener = SimpleNamespace(stage_has_ended=ended.append, still_running=lambda stages: None)
    side_by_side = grade_stages(book, listener, workers=3)

    def without_times(results):
        return sorted((result.number, result.status, result.earned, result.message) for result in results)

    assert side_by_side.status == "fail"
    assert without_times(side_by_side.results) == without_times(grade(book).results)
    assert without_times(result for report in ended for result in report.results) == without_times(side_by_side.results)


@long
def test_a_project_is_not_done_if_the_process_of_its_extra_stage_dies(small: Workbook):
    tests = small.lesson.folder / "test_exercise.py"
    tests.write_text(SMALL.replace('raise Refuted("There is no more.")', "exercise.leave()"), "utf-8")
    small.exercise.write_text(ANSWER + "def leave():\n    import os\n    os._exit(0)\n", "utf-8")
    told = invoke("grade", small.exercise.parent)
    assert told.exit_code == 1
    assert "The extra stage 3 was cut short" in told.output
    assert "The project is done" not in told.output
    assert not small.is_finished


def shown(session: LearnSession) -> str:
    return " ".join(unstyle("\n".join(session.lines())).split())


def press(session: LearnSession, key: str) -> str:
    if session.press(key, lambda question: True):
        session.grade()
    return shown(session)


@long
def test_learn_grades_one_stage_at_a_time_and_all_of_them_at_the_end(small: Workbook):
    session = LearnSession(small, small.next)
    assert "Passed. Press n for stage 2: Is the other file there?" in press(session, "\n")
    assert list(session.report.exercises) == ["First"]
    assert "You can see our solution when all stages have passed." in press(session, "s")
    small.exercise.with_name("helper.py").write_text("ONE = 2\n", "utf-8")
    assert session.is_saved
    assert "Your code has changed since the other stages passed." in press(session, "n")
    assert "stage 1 of 3" in press(session, "n")
    assert small.passed == {"Second"}
    small.exercise.with_name("helper.py").write_text("ONE = 1\n", "utf-8")
    assert "Your code has changed" in press(session, "\n")
    assert "Press 3 for an extra stage: Is there more?" in press(session, "n")
    assert small.is_finished


@long
def test_learn_offers_the_failing_run(tickets: Lesson):
    book = start(tickets, Path("student"))
    book.exercise.write_text(tickets.read("solution.py").replace("ctx.force(", "ctx.append("), "utf-8")
    session = LearnSession.of(book)
    screen = press(session, "3")
    assert "o open the screen where it fails" in screen
    assert "b watch this whole run" in screen
    assert len(unstyle("\n".join(session.lines())).splitlines()) <= 24


@long
def test_an_extra_stage_is_not_missed_and_a_used_file_is(small: Workbook):
    report = grade(small)
    assert (report.status, report.score, report.max_score) == ("pass", 5, 5)
    assert sum(test["max_score"] for test in json.loads(gradescope(report))["tests"]) == 5
    assert 'failures="0"' in junit(report)
    shutil.rmtree("class/ada/01_tickets")
    (second,) = grade(small, only="Second").results
    assert second.message.startswith("This stage needs your file from lesson 01_tickets.")


@long
def test_all_files_reach_the_grader_in_a_pack_in_a_folder_and_on_gradescope(small: Workbook):
    assert invoke("learn", "pack", small.exercise.parent, "bob").exit_code == 0
    pack = Path(shutil.move("bob-02_small.zip", "class"))
    ada, bob = found_in(Path("class")).rows
    assert ada["beside"] == bob["beside"]
    assert set(bob["beside"]) == {"helper.py", "lesson_01_tickets.py"}
    (row,) = grade_submission({"patience": 60, "strict": True}, bob).rows
    assert (row["status"], row["score"]) == ("pass", 5)
    with zipfile.ZipFile(pack) as files:
        files.extractall("autograder/submission")
    assert json.loads(results(Path("autograder"), "02_small"))["score"] == 5


@long
def test_a_stage_that_the_machine_has_kept_from_its_end_is_not_judged(small: Workbook):
    tests = small.lesson.folder / "test_exercise.py"
    tests.write_text(SMALL.replace("Refuted", "NotJudged"), "utf-8")
    assert grade(small, only="Third").status == "unjudged"


def test_a_project_is_put_back_and_solved_only_as_a_whole(tickets: Lesson):
    book = start(tickets, Path("student"))
    assert "only the whole file can be reset" in invoke("learn", "reset", "student", "1", "--yes").stderr
    book.remember(passed=["NoFaults"])
    assert invoke("learn", "solution", "student", "1").exit_code == 1
    book.remember(passed=["NoFaults", "Retries", "Crashes"])
    assert "def is_new(self" in invoke("learn", "solution", "student").output


def test_a_student_who_has_finished_the_lessons_goes_on_to_the_projects(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.chdir(tmp_path)
    last = next(lesson for lesson in lessons() if lesson.short == "ensemble")  # the last side trip
    book = start(last, Path(last.name))
    book.remember(passed=[exercise.name for exercise in last.exercises])
    progress = book.progress_file.path.read_bytes()
    assert present_workbook().lesson.name == "21_log"  # Project 20 would lead back to the path's beginning.
    session = LearnSession.of(book)
    session.press("n", lambda question: True)
    assert (session.book.exercise, session.exercise.name) == (Path("21_log/exercise.py"), "NoFaults")
    assert book.progress_file.path.read_bytes() == progress
