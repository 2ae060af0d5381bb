"""A file of each format that 0.10.0 offered anew opens whole. That release's own code has written them all."""

import re
import zipfile
from pathlib import Path

import pytest

from consensus_lab.course.work.reader import opened
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.scenarios.scenario import load_scenario
from tests.cli.test_commands import invoke

STORED = Path(__file__).parent / "0.10.0"
KEY = STORED / "sheets" / "key"
LESSON = "01_two_phase_commit"
"""In both packs, the coordinator of this lesson counts its votes with the student's module helpers.py."""


@pytest.mark.long
def test_a_sheet_of_edition_7_is_made_again(tmp_path: Path):
    kinds = ("three-outcomes", "break-the-rule")
    assert invoke("problems", *kinds, "--seed", "kept", "--edition", "7", "--out", str(tmp_path)).exit_code == 0
    for name in ("sheets/sheet.md", "key/sheet.md"):
        assert (tmp_path / name).read_text("utf-8") == (STORED / "sheets" / name).read_text("utf-8")


@pytest.mark.long
def test_the_runs_in_an_answer_key_go_as_they_say():
    runs = sorted(KEY.glob("runs/*.txt"))
    assert runs
    assert [file.name for file in runs if load_scenario(str(file)).perform().failure] == []


def test_the_command_in_a_key_still_grades_a_schedule():
    ((file, schedule),) = re.findall(r"--grade (\S+) ([^`]+)`", (KEY / "sheet.md").read_text("utf-8"))
    assert invoke("problems", "--grade", str(KEY / file), schedule).exit_code == 0
    assert invoke("problems", "--grade", str(KEY / file), schedule[0]).exit_code == 1


@pytest.mark.parametrize(("name", "folder"), [("one-lesson.zip", ""), ("all-lessons.zip", f"{LESSON}/")])
def test_a_pack_keeps_its_student_its_module_and_its_progress(name: str, folder: str):
    with opened(STORED / name) as work, zipfile.ZipFile(STORED / name) as stored:
        assert work.lessons == [LESSON]
        answers = work.answers_to(find_lesson(LESSON))
        assert answers.pack.about.student == "Zoë 张"
        for file in ("exercise.py", "helpers.py"):
            assert answers.file.with_name(file).read_bytes() == stored.read(folder + file)
        assert set(answers.book.verdicts.values()) == {"passed"}


@pytest.mark.soak(in_ci=["all-lessons.zip"], covering="one version of the format; a quick test opens both")
@pytest.mark.parametrize("name", ["one-lesson.zip", "all-lessons.zip"])
def test_answers_that_import_a_module_keep_their_points(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    graded = invoke("grade", str(STORED / name))
    assert (graded.exit_code, "35 of 35" in graded.output) == (0, True), graded.output
