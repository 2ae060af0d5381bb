"""Plain pytest gives a folder the points and the exit code of `grade`, whatever its copy of the tests says."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from consensus_lab.course.work.opening import open_workbook
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import SOLUTIONS, find_lesson
from consensus_lab.grading.pytest_plugin.plain_run import DIFFERS, IN_THIS_PROCESS, NOT_IN_THE_LESSON, STOPPED
from consensus_lab.grading.reports import own
from consensus_lab.grading.workbook import Workbook, start

pytestmark = pytest.mark.long

STORED = Path(__file__).parent / "0.2.0" / "lesson_11"
OWN = """
class TestSendingCaller:
    @pytest.mark.points(50)
    def test_with_points(self, exercise):
        assert exercise.SendingCaller is None, "it is a class"

def test_without_points(exercise):
    assert exercise.SendingCaller
"""


def plain(folder: Path, *words: str) -> tuple[int, str]:
    command = [sys.executable, "-P", "-m", "pytest", "-p", "no:cacheprovider", "-rA", *words]
    environment = os.environ | {"PYTHONHASHSEED": "1", "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    ran = subprocess.run(command, cwd=folder, env=environment, capture_output=True, encoding="utf-8", check=False)
    return ran.returncode, " ".join(ran.stdout.split())


@pytest.fixture
def solved(tmp_path: Path) -> Workbook:
    book = start(find_lesson("00"), tmp_path / "mine")
    book.exercise.write_text(book.lesson.read(SOLUTIONS), "utf-8")
    return book


@pytest.mark.soak_only(ci_runs="test_an_exercise_that_the_folder_never_had_earns_nothing_and_does_not_fail")
def test_a_folder_of_0_2_0_fails_the_tests_that_its_copy_lacks(tmp_path: Path):
    """Its answers are the solutions of 0.2.0, which pass all tests of their time."""
    folder = Path(shutil.copytree(STORED, tmp_path / "lesson"))
    report = grade(open_workbook(str(folder)), only="FairBalancer")
    code, output = plain(folder, "test_exercise.py::TestFairBalancer")
    assert (code, report.status) == (1, "fail")
    assert f"{report.score:g} of {report.max_score:g} in all" in output
    assert DIFFERS in output


def test_an_exercise_that_the_folder_never_had_earns_nothing_and_does_not_fail(tmp_path: Path):
    code, output = plain(Path(shutil.copytree(STORED, tmp_path / "lesson")), "-k", "CarefulReader")
    assert (code, "0 of 4 in all" in output, "has no exercise CarefulReader" in output) == (0, True, True)


def test_a_reworded_copy_from_windows_is_the_same_copy_and_gets_the_graders_hash_seed(solved: Workbook):
    copy = solved.exercise.with_name("test_exercise.py")
    reworded = copy.read_text("utf-8").replace('    """', '    """An earlier title. ', 1)
    copy.write_text(reworded, "utf-8-sig", newline="\r\n")
    solved.write(f"{solved.text}\nimport sys\nassert not sys.flags.hash_randomization\n")
    code, output = plain(copy.parent, "-k", "SendingCaller")
    assert (code, "2 of 2 in all" in output, DIFFERS in output) == (0, True, False)


@pytest.mark.parametrize("debugged", [[], ["-s"]])
def test_the_students_own_tests_run_and_earn_nothing(solved: Workbook, debugged: list[str]):
    copy = solved.exercise.with_name("test_exercise.py")
    copy.write_text(copy.read_text("utf-8") + OWN, "utf-8")
    code, output = plain(copy.parent, "-k", "SendingCaller or without_points", *debugged)
    assert (code, "2 of 2 in all" in output, IN_THIS_PROCESS in output) == (0, True, bool(debugged))
    assert "PASSED test_exercise.py::test_without_points" in output
    assert "test_with_points - it is a class" in output
    assert NOT_IN_THE_LESSON in output


def test_a_copy_that_does_not_load_costs_no_points(solved: Workbook):
    solved.exercise.with_name("test_exercise.py").write_text("def (", "utf-8")
    code, output = plain(solved.exercise.parent, "-k", "SendingCaller")
    assert (code, "2 of 2 in all" in output, "test_exercise.py: SyntaxError" in output) == (0, True, True)


def test_a_folder_without_answers_is_bad_input(solved: Workbook):
    solved.exercise.unlink()
    code, output = plain(solved.exercise.parent)
    assert (code, output.count("cannot read")) == (2, 1)


def test_an_error_in_a_helper_is_reported_at_the_helpers_line(solved: Workbook):
    solved.exercise.with_name("helper.py").write_text("def send():\n    return misspelt\n", "utf-8")
    rule = "class SendingCaller(SendingCaller):\n    def send_request(self, *given):\n        helper.send()\n"
    solved.write(f"{solved.text}\nimport helper\n{rule}")
    messages = [result.message for result in grade(solved, only="SendingCaller").results]
    assert all("helper.py, line 2" in message for message in messages), messages


def test_a_run_that_stops_at_a_failure_says_that_points_are_missing_and_how_to_repeat_it(solved: Workbook):
    solved.write(solved.text.replace("ctx.send(", "print("))
    code, output = plain(solved.exercise.parent, "-x", "-k", "SendingCaller")
    assert (code, STOPPED in output) == (1, True)
    assert output.split()[-7:-3] == ["at", "it:", "consensus-lab", "play"]
    report = json.loads(own(grade(solved, only="SendingCaller", briefly=True)))
    assert report["again"] == {"SendingCaller": f"consensus-lab grade {solved.typed} 1 --again"}
