"""An extra exercise changes neither the mark nor the total of a folder that was started without it."""

import json
import shutil
from pathlib import Path

import pytest

from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.grading.workbook import start
from consensus_lab.user_code.user_modules import load_module
from tests.cli.test_commands import invoke

LESSON = find_lesson("three-phase-commit")
EXTRA = "QuorumBackup"
TOTAL_OF_RELEASE_0_5 = 26


def test_the_label_of_an_exercise_and_its_tests_agree_on_whether_it_is_an_extra():
    assert [exercise.name for exercise in LESSON.exercises if exercise.extra] == [EXTRA]
    for lesson in lessons():
        extras = [exercise.name for exercise in lesson.exercises if exercise.extra]
        if extras and not lesson.is_project:
            tests = vars(load_module(lesson.folder / "test_exercise.py"))
            marked = [name for name, value in tests.items() if name.startswith("Test") and hasattr(value, "is_extra")]
            assert marked == [f"Test{name}" for name in extras]


@pytest.mark.soak(in_ci=["strict"], covering="the grading that counts for credit")
@pytest.mark.parametrize("options", [("--strict",), ()], ids=["strict", "plain"])
def test_a_finished_folder_without_the_extra_keeps_its_full_marks(tmp_path: Path, monkeypatch, options):
    monkeypatch.chdir(tmp_path)
    folder = tmp_path / LESSON.name
    start(LESSON, folder)
    shutil.copy(LESSON.folder / "solution.py", folder / "exercise.py")
    for file, heading in (("exercise.py", f"class {EXTRA}"), ("test_exercise.py", "ONLY_P1_HAS_HEARD =")):
        earlier_part, found, _ = (folder / file).read_text("utf-8").partition(heading)
        assert found
        (folder / file).write_text(earlier_part, "utf-8")

    done = invoke("grade", LESSON.name, "--json", "marks.json", *options)
    marks = json.loads(Path("marks.json").read_bytes())
    assert done.exit_code == 0, done.output
    assert (marks["status"], marks["score"], marks["max_score"]) == ("pass", TOTAL_OF_RELEASE_0_5, TOTAL_OF_RELEASE_0_5)
    assert "The lesson is done." in done.output
    assert "6/6 passed" in invoke("learn", "list").output
