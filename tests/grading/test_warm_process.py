"""A copy of the warm process grades like a new interpreter, and what one file does is gone for the next."""

import subprocess
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from consensus_lab.grading.grade import grade, grade_text
from consensus_lab.grading.lessons import SOLUTIONS, Lesson, find_lesson
from consensus_lab.grading.runner import warm_process
from consensus_lab.grading.runner.child_process import EXITED, Start
from consensus_lab.grading.runner.launcher import start_early, start_warm_process
from consensus_lab.grading.runner.warm_process import early_start, warm_start
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.catalogue import CHOSEN
from tests.grading.warm import cold
from tests.shipped_lessons import copy_lesson

pytestmark = pytest.mark.long

LESSON = find_lesson("00")
RIGHT = LESSON.read(SOLUTIONS)


@pytest.fixture(scope="module")
def warm() -> Iterator[Start]:
    with warm_start(LESSON.folder / "test_exercise.py", 1) as start:
        yield start


def results(folder: Path, text: str, **how: object) -> list[tuple[str, str]]:
    (folder / "exercise.py").write_text(text, "utf-8")
    report = grade(Workbook(LESSON, folder / "exercise.py"), **how)
    return [(result.status, result.message) for result in report.results]


def test_the_results_are_those_of_a_new_interpreter(tmp_path: Path, warm: Start):
    shipped = LESSON.read("exercise.py")
    assert results(tmp_path, shipped, start=warm) == results(tmp_path, shipped, start=cold)


def test_a_copy_runs_in_the_folder_of_the_moment(tmp_path: Path, warm: Start, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    assert set(results(Path(), RIGHT, start=warm)) == {("pass", "")}


def test_a_file_that_spoils_the_library_or_ends_its_process_does_not_harm_the_next(tmp_path: Path, warm: Start):
    spoiling = f"{RIGHT}\nimport consensus_lab.kernel\nconsensus_lab.kernel.Context.send = None\n"
    assert "fail" in dict(results(tmp_path, spoiling, start=warm))
    assert results(tmp_path, f"{RIGHT}\nimport os\nos._exit(0)\n", start=warm)[0] == ("fail", EXITED)
    assert set(results(tmp_path, RIGHT, start=warm)) == {("pass", "")}


def test_without_fork_each_spare_reads_the_file_anew_and_none_is_left(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    spares, warming = [], warm_process._start_warm_process
    monkeypatch.setattr(warm_process, "can_fork", lambda: False)
    monkeypatch.setattr(warm_process, "_start_warm_process", lambda *how: spares.append(warming(*how)) or spares[-1])
    with warm_start(LESSON.folder / "test_exercise.py", 1) as start:
        assert set(dict(results(tmp_path, LESSON.read("exercise.py"), start=start))) == {"fail"}
        assert set(results(tmp_path, RIGHT, start=start)) == {("pass", "")}
    assert [spare.returncode for spare in spares] == [1, 0, warm_process.KILLED]


# -- what is done before a grade is asked for --------------------------------------------------------------------------

NAMES_ITS_CALLERS = "import traceback\nraise ValueError([frame.name for frame in traceback.extract_stack()])"
"""A student's file whose error shows how pytest was started."""
WHOLE_RUN = "pytest_cmdline_main"  # a hook that only a run from pytest's beginning calls


def test_a_grading_for_practice_uses_the_tests_that_were_collected_ahead(tmp_path: Path, warm: Start):
    """This fails if pytest changes the private functions that `ready_session` calls. Grading is then only slower."""
    _, message = results(tmp_path, NAMES_ITS_CALLERS, start=warm)[0]
    assert "run_pytest" in message
    assert WHOLE_RUN not in message


def test_a_strict_grading_collects_the_tests_anew(tmp_path: Path, warm: Start):
    _, message = results(tmp_path, NAMES_ITS_CALLERS, start=warm, strict=True)[0]
    assert WHOLE_RUN in message


def test_tests_that_have_changed_are_collected_anew(tmp_path: Path, warm: Start):
    lesson = Lesson(copy_lesson(LESSON, tmp_path / LESSON.name))
    tests = "import pytest\n@pytest.mark.points(1)\ndef test_something_new(): pass"
    (lesson.folder / "test_exercise.py").write_text(tests, "utf-8")
    assert [result.name for result in grade_text(lesson, RIGHT, start=warm).results] == ["Something new"]


@pytest.mark.soak_only(ci_runs="test_the_results_are_those_of_a_new_interpreter")
def test_a_rule_may_print_and_interrupt_as_in_a_new_interpreter(tmp_path: Path, warm: Start):
    (tmp_path / "exercise.py").write_text(f"{RIGHT}\nprint('loaded')\nraise KeyboardInterrupt", "utf-8")
    book = Workbook(LESSON, tmp_path / "exercise.py")
    warm_results, cold_results = (
        grade(book, start=start, only=LESSON.exercises[0].name).results for start in (warm, cold)
    )
    assert [replace(result, duration=0) for result in warm_results] == [
        replace(result, duration=0) for result in cold_results
    ]


def test_a_warm_process_removes_its_folder_when_the_grader_has_gone(tmp_path: Path):
    folder = tmp_path / "copy"
    folder.mkdir()
    start_warm_process(str(LESSON.folder / "test_exercise.py"), str(folder)).communicate()
    assert not folder.exists()


def test_a_process_that_was_started_early_serves_only_the_first_run(tmp_path: Path):
    with start_early() as early:
        start = early_start(early)
        assert set(results(tmp_path, RIGHT, start=start)) == {("pass", "")}
        assert early.process.returncode == 0
        assert set(dict(results(tmp_path, LESSON.read("exercise.py"), start=start))) == {"fail"}


@pytest.mark.soak_only(ci_runs="test_a_process_that_was_started_early_serves_only_the_first_run")
def test_a_process_that_was_started_early_is_not_used_in_another_language(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
):
    with start_early() as early:
        monkeypatch.setenv(CHOSEN, "zh")
        _, message = results(tmp_path, LESSON.read("exercise.py"), start=early_start(early))[0]
        assert not message.isascii()
        assert early.process.returncode == warm_process.KILLED


def test_the_command_runs_its_tests_in_the_process_that_it_has_started_early(tmp_path: Path):
    file = tmp_path / LESSON.name / "exercise.py"
    file.parent.mkdir()
    file.write_text(NAMES_ITS_CALLERS, "utf-8")
    command = [sys.executable, "-m", "consensus_lab", "grade", str(file), "1", "--json", "-"]
    assert "run_pytest" in subprocess.run(command, capture_output=True, encoding="utf-8", check=False).stdout
