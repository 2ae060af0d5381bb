"""A half-written exercise loses only its own points, and progress describes the file as it is now."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from consensus_lab.course.classroom.autograder import results
from consensus_lab.course.steps.methods import method_in, with_method
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import Workbook, start
from tests.cli.test_commands import invoke

PING = find_lesson("ping")
FIRST, SECOND, THIRD = (exercise.name for exercise in PING.exercises)
SLIPS = {
    "an open bracket": ("def more(self):\n    return min(\n", "SyntaxError: '(' was never closed"),
    "an unknown name": ("KIND = Reqest\n", "Did you mean Request?"),
    "an error on loading": ("LIMIT = int('many')\n", "ValueError: invalid literal"),
}


def solved(folder: Path, slip: str = "", lesson=PING, exercise: str = SECOND) -> Workbook:
    book = start(lesson, folder / lesson.name)
    text = lesson.read("solution.py")
    book.write(with_method(text, lesson, exercise, f"{method_in(text, exercise)}\n{slip}"))
    return book


@pytest.mark.long
@pytest.mark.parametrize("slip", SLIPS)
def test_the_other_exercises_keep_their_points(tmp_path, slip):
    code, explanation = SLIPS[slip]
    book = solved(tmp_path, code)
    before = book.exercise.read_bytes()
    report = grade(book)
    assert report.passed == (FIRST, THIRD)
    assert {result.status for result in report.exercises[SECOND]} == {"error"}
    (error,) = report.errors
    assert error.startswith(f"{book.exercise}, line ")
    assert explanation in error
    assert (report.borrowed, report.absent) == ((), ())
    assert book.exercise.read_bytes() == before


@pytest.mark.soak_only(
    ci_runs="test_the_kits_grade_the_assigned_units", in_file="tests/course/work/test_assignments.py"
)
def test_plain_pytest_and_a_kit_give_the_same_points(tmp_path):
    book = solved(tmp_path / "submission", SLIPS["an open bracket"][0])
    kit = json.loads(results(tmp_path, PING.name))
    command = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider"]
    assert 0 < kit["score"] < 9
    for options in ([], ["-s"]):  # With -s, the tests run in pytest's own process.
        plain = subprocess.run([*command, *options], cwd=book.exercise.parent, capture_output=True, check=False)
        assert f"{kit['score']:>4g} of 9    in all" in plain.stdout.decode()


@pytest.mark.long
def test_a_failure_beside_a_half_written_exercise_names_the_students_file_and_can_be_repeated(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    book = solved(Path(), SLIPS["an open bracket"][0])
    book.write(book.text.replace("Request(seat))", "Request(sead))", 1))
    shown = invoke("grade", PING.name, "1")
    assert "name 'sead' is not defined" in shown.output
    assert "runnable" not in shown.output
    assert SECOND in shown.output, "a note names the exercise that was set aside"
    assert "sead" in invoke("grade", PING.name, "1", "--again").output


def test_hidden_tests_are_not_copied_beside_the_code_that_runs(tmp_path):
    book = solved(tmp_path, SLIPS["an open bracket"][0])
    hidden = book.exercise.with_name("hidden.py")
    hidden.touch()
    assert book.runnable().exercise.with_name("hidden.py").exists()
    assert not book.runnable(secret_files=[hidden]).exercise.with_name("hidden.py").exists()


def test_a_rule_that_has_changed_since_it_passed_is_untested(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    book = solved(Path())
    book.remember(passed=[FIRST, SECOND, THIRD], versions=book.versions)
    book.write(book.text.replace("Request(seat))", "Request('Z'))", 1))
    assert book.passed == {SECOND, THIRD}
    assert "2/3 passed" in invoke("learn", "list").output
    assert json.loads(invoke("learn", "list", "--json").output)[0]["passed"] == sorted([SECOND, THIRD])
    assert "2 of 3 exercises" in invoke("learn", "pack", PING.name, "Ada").output


def test_a_helper_counts_as_a_part_of_its_rule_even_below_the_class(tmp_path):
    book = solved(tmp_path, "def more(self):\n    return helper()\n")
    book.write(book.text + "\n\ndef helper():\n    return 1\n")
    book.remember(passed=[FIRST, SECOND], versions=book.versions)
    book.write(book.text.replace("return 1\n", "return 2\n"))
    assert book.passed == {FIRST}


def test_an_extra_exercise_does_not_count_in_place_of_a_required_one(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    lesson = find_lesson("sessions")
    book = solved(Path(), lesson=lesson, exercise="Buckets")
    book.remember(passed=[exercise.name for exercise in lesson.exercises if exercise != lesson.required[0]])
    count = len(lesson.required)
    assert f"{count - 1}/{count} passed" in invoke("learn", "list").output
    assert "sessions: 1 of 1 exercises in the main steps" in invoke("learn", "pack", lesson.name, "Ada").output


def test_an_exercise_is_untested_once_a_class_that_its_tests_need_has_changed(tmp_path):
    lesson = find_lesson("ensemble")
    book = solved(tmp_path, lesson=lesson, exercise="MyPeer")
    book.remember(passed=[exercise.name for exercise in lesson.exercises], versions=book.versions)
    solved_text = book.text
    book.write(with_method(solved_text, lesson, "MyPeer", "def more(self):\n    return min(\n"))
    assert not {"MyPeer", "MyEnsemble"} & book.passed
    assert "AnyServer" in book.passed
