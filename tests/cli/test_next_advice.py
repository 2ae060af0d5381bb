"""`grade` and pytest lead through a lesson in the order of its steps, and agree on when it is done."""

from pathlib import Path

import click
import pytest

from consensus_lab.cli import learn
from consensus_lab.cli.grade_report import advice, end_of_lesson, main_steps_lines, report_lines
from consensus_lab.cli.next_failure import failure_to_show, lines_after_a_pass
from consensus_lab.cli.points_table import PointsTable
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.pytest_plugin import plain_run
from consensus_lab.grading.reports import Report, Result
from consensus_lab.grading.workbook import Workbook, start
from tests.shipped_lessons import copy_lessons

PAXOS_MAIN = (2, 3, 4, 5, 6)
EARNS_NOTHING = {"ForeseeingAcceptor": 0, "PromisingAcceptor": 0}


@pytest.fixture(autouse=True)
def elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def copy_of(name):
    lesson = find_lesson(name)
    return start(lesson, Path(lesson.name))


def graded(book, passed=(), wrong=(), only=()):
    """Store and return a report in which each exercise has one test of two points. The others are not written."""
    results = []
    for each in book.lesson.exercises:
        if only and each.number not in only:
            continue
        has_passed = each.number in passed
        result = Result(
            id=each.name,
            name="a test",
            number=f"{each.number}.1",
            exercise=each.name,
            title=each.question,
            points=2,
            earned=2 if has_passed else 0,
            rubric="",
            hidden=False,
            status="pass" if has_passed else "fail",
            message="" if has_passed else f"the reason\n  the details of {each.number}\n  the end",
            written=has_passed or each.number in wrong,
            extra=each.extra,
        )
        results.append(result)
    report = Report(book.lesson.name, str(book.exercise), tuple(results), versions=book.versions)
    book.remember_report(report)
    return report


def as_pytest_sees(book, report):
    tested = plain_run.TestedLesson(book, uses_grader=True, report=report)
    for result in report.results:
        tested.offered[result.id] = result.exercise
        tested.tests.append({key: getattr(result, key) for key in ("id", "exercise", "title", "points", "extra")})
        if_not_passed = "skipped" if result.extra else "failed"
        outcome = "passed" if result.status == "pass" else if_not_passed
        tested.outcomes[result.id] = pytest.TestReport(result.id, ("", 0, ""), {}, outcome, None, "call")
    return tested


def text_of(lines):
    return click.unstyle("\n".join(line.strip() for line in lines))


@pytest.mark.parametrize(
    ("name", "passed", "wrong", "next_number"),
    [
        ("paxos", (), (), 4),
        ("paxos", (4,), (), 3),
        ("paxos", (), (1,), 1),
        ("paxos", (), (2, 3), 3),
        ("zab", (2, 3, 4), (), 9),
        ("zab", range(1, 9), (), 9),
        ("ping", (), (), 1),
    ],
    ids=["blank", "one step", "wrong first", "two wrong", "an extra main step", "only that is left", "no steps"],
)
def test_both_name_the_same_next_exercise(name, passed, wrong, next_number):
    book = copy_of(name)
    report = graded(book, passed, wrong)
    said = text_of(report_lines(book, report, show_all=False))
    assert f"exercise {next_number}: " in said
    assert f"the details of {next_number}" in said
    assert "is done" not in said
    assert failure_to_show([as_pytest_sees(book, report)]).result.number == f"{next_number}.1"


@pytest.mark.parametrize("wrong", [(), (7,)], ids=["the rest is blank", "a further exercise is wrong"])
def test_after_the_main_steps_the_last_lines_say_so_first(wrong):
    book = copy_of("paxos")
    report = graded(book, PAXOS_MAIN, wrong)
    shown = failure_to_show([as_pytest_sees(book, report)])
    assert shown.is_only_an_offer == (not wrong)
    for said in (text_of(advice(book, report)), text_of(shown.advice(is_abridged=False))):
        assert said.startswith("The main steps are done: 5 of 5 exercises have passed. The rest count only if")
        assert "learn start 05_election" in said
        assert "Next is" not in said
    assert ("all belong to further exercises" in text_of(shown.advice(is_abridged=False))) == (not wrong)


def test_after_the_last_lesson_of_the_path_the_next_one_is_called_a_side_trip():
    book = copy_of("locks")
    report = graded(book, passed=range(1, 20))
    for lines in (end_of_lesson(book, report), main_steps_lines(book, report)):
        assert text_of(lines).endswith("on the path. A side trip: consensus-lab learn start 13_cluster")


def test_the_last_main_step_alone_finishes_them_unless_another_has_changed_since():
    book = copy_of("paxos")
    graded(book, PAXOS_MAIN)
    report = graded(book, passed=(5,), only=(5,))
    assert text_of(lines_after_a_pass(book, report)).startswith("The main steps are done")
    book.write(book.text.replace("def promise(self,", "def promise(self, /,"))
    assert text_of(lines_after_a_pass(book, report)).startswith("Next is exercise 2: ")


def test_a_lesson_with_an_open_main_step_is_not_done_even_if_that_step_is_extra():
    book = copy_of("zab")
    report = graded(book, passed=range(1, 9), only=range(1, 9))
    assert text_of(lines_after_a_pass(book, report)).startswith("Next is exercise 9: ")


def test_a_lesson_of_several_units_names_those_that_have_passed():
    book = copy_of("znodes")
    report = graded(book, passed=(9,))
    shown = failure_to_show([as_pytest_sees(book, report)])
    for lines in (advice(book, report), shown.advice(is_abridged=False)):
        assert "have passed for tree, but not for tree-server." in text_of(lines)


@pytest.mark.parametrize(("passed", "first_line"), [((), "For a hint"), ((1,), "Stage 1 has passed.")])
def test_a_projects_failure_says_that_the_stage_before_it_has_passed(passed, first_line):
    book = copy_of("20_commit")
    shown = failure_to_show([as_pytest_sees(book, graded(book, passed, wrong=range(1, 7)))])
    assert text_of(shown.advice(is_abridged=False)).startswith(first_line)


def test_among_several_lessons_the_path_comes_before_side_trips_and_further_exercises():
    ping, commit, paxos = map(copy_of, ("ping", "two-phase-commit", "paxos"))
    reports = [(ping, graded(ping)), (commit, graded(commit, passed=(1, 2, 3, 4))), (paxos, graded(paxos))]
    assert failure_to_show([as_pytest_sees(*each) for each in reports]).book == paxos


@pytest.mark.parametrize(
    ("working_folder", "file", "way"),
    [
        (".", "lessons/03_paxos/exercise.py", Path("lessons/05_election")),
        ("lessons/03_paxos", "exercise.py", Path("../05_election")),
        (".", "03_paxos/exercise.py", "consensus-lab learn start 05_election"),
        ("03_paxos", "exercise.py", f"consensus-lab learn start 05_election {Path('../05_election')}"),
    ],
)
def test_the_next_lesson_is_offered_where_the_student_works(monkeypatch, working_folder, file, way):
    copy_lessons(Path("lessons"))
    lesson = copy_of("paxos").lesson
    monkeypatch.chdir(working_folder)
    (line,) = end_of_lesson(Workbook(lesson, Path(file)), Report(lesson.name, file, ()))
    assert line.replace('"', "") == f"The lesson is done. The next one: {way}"


def test_the_table_marks_its_rows_as_grade_does_and_accounts_for_every_point():
    book = copy_of("three-phase-commit")
    report = graded(book, passed=range(1, 8))
    table = PointsTable({"folder": as_pytest_sees(book, report)}, {each.id: each.earned for each in report.results})
    labels = [row.split(maxsplit=3)[3] for row in table.rows(width=200)]
    by_grade = text_of(report_lines(book, report, show_all=False))
    assert all(label in by_grade for label in labels)
    assert [label[0] for label in labels if "(further)" in label] == ["1"]
    assert [label[0] for label in labels if "(extra)" in label] == ["7"]
    assert "12 of 12 points, and 2 extra" in by_grade
    assert table.total() == "  12 of 12   in all, and 2 extra (10 of 10 if only the main steps count)"


def test_some_of_the_main_steps_get_no_total_of_the_main_steps():
    book = copy_of("paxos")
    table = PointsTable({"folder": as_pytest_sees(book, graded(book, only=(1, 2)))}, EARNS_NOTHING)
    assert table.total().endswith("in all")


def test_learn_never_starts_a_copy_inside_the_folder_lessons(monkeypatch, tmp_path):
    copy_lessons(Path("lessons"))
    monkeypatch.setattr(Path, "home", lambda: tmp_path / "home")
    monkeypatch.setattr(click, "confirm", lambda *words, **options: True)
    monkeypatch.chdir("lessons/00_ping")
    started = learn.ask_to_start(Workbook(find_lesson("ping"), Path("exercise.py")))
    assert started.exercise == tmp_path / "home/consensus-lab/00_ping/exercise.py"


def test_a_run_that_stops_at_its_first_failure_follows_the_steps_and_claims_no_points_for_them():
    """With -x, pytest hears only of exercise 1, although the grader has judged them all."""
    book = copy_of("paxos")
    tested = as_pytest_sees(book, graded(book, passed=(4,), wrong=(2,)))
    first_test = next(iter(tested.outcomes))
    tested.outcomes = {first_test: tested.outcomes[first_test]}
    assert failure_to_show([tested]).result.number == "2.1"
    assert PointsTable({"folder": tested}, {first_test: 0}).total().endswith("in all")
