"""A file of each format that 0.9.0 offered anew opens whole. That release's own code has written them all."""

import json
import shutil
import zipfile
from pathlib import Path

import pytest

from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.steps.units import unit_named
from consensus_lab.course.work.assignments import Assignment
from consensus_lab.course.work.reader import opened
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.tui.board.path_picture import BEGUN, DONE
from consensus_lab.tui.course import PREFIX
from consensus_lab.tui.course.entries import path_map
from consensus_lab.tui.course.progress import ENDING, Place, Progress
from tests.cli.test_commands import invoke

STORED = Path(__file__).parent / "0.9.0"
PACK = STORED / "pack.zip"
PATH = json.loads((STORED / "path.json").read_bytes())
"""The exercises that `--path` assigned, and the points that it gave to the pack."""


@pytest.mark.long
def test_the_runs_in_an_answer_key_go_as_they_say():
    runs = sorted(STORED.glob("sheets/key/runs/*.txt"))
    assert runs
    assert [file.name for file in runs if load_scenario(str(file)).perform().failure] == []


def test_a_pack_of_version_2_keeps_its_student_its_answers_and_its_progress():
    with opened(PACK) as work, zipfile.ZipFile(PACK) as stored:
        assert work.lessons == ["01_two_phase_commit", "03_paxos"]
        graded, untested = (work.answers_to(find_lesson(name)) for name in work.lessons)
        for answers in (graded, untested):
            assert answers.pack.about.student == "Zoë 张"
            assert answers.file.read_bytes() == stored.read(f"{answers.lesson}/exercise.py")
        assert set(graded.book.verdicts.values()) == {"passed"}
        assert set(untested.book.verdicts.values()) == {"untested"}


def test_the_path_assigns_the_same_exercises():
    assert Assignment.of([], with_path=True).exercises == PATH["exercises"]


@pytest.mark.long
def test_the_units_keep_their_points(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    invoke("grade", str(PACK), "--path", "--json", "report.json")
    assert json.loads(Path("report.json").read_bytes())["units"] == PATH["units"]


# -- someone who had finished Paxos before it got its step on livelock -------------------------------------------------

PAXOS = unit_named("paxos")


@pytest.fixture
def progress(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Progress:
    work = shutil.copytree(STORED / PAXOS.name, tmp_path / "last" / "term" / PAXOS.name)
    settings = json.loads((STORED / "screen.json").read_bytes())
    settings["work"][PAXOS.name] = str(work / "exercise.py")
    (tmp_path / "screen.json").write_text(json.dumps(settings), "utf-8")
    monkeypatch.chdir(tmp_path)
    return Progress(Preferences(tmp_path / "screen.json"))


def test_a_finished_unit_keeps_its_mark_and_shows_its_new_step_as_unread(progress: Progress):
    assert progress.statuses(PAXOS.main)[-2:] == ["written", "new"]
    assert path_map(progress).rows[PREFIX + PAXOS.name].mark == DONE


def test_every_way_to_continue_a_finished_unit_still_leads_to_its_ending(progress: Progress):
    (lesson,) = PAXOS.lessons
    ending = Place(lesson, ENDING)
    assert progress.next_place() == ending

    progress.visit(Place(find_lesson("election"), "a-missing-write"))
    assert progress.place_in(PAXOS) == progress.place_in_lesson(lesson) == ending

    progress.continue_in([progress.folders.open(lesson)], export=None)
    assert progress.next_place() == ending


def test_a_unit_is_open_again_when_a_rule_has_changed(progress: Progress):
    book = progress.folders.open(PAXOS.lessons[0])
    book.write(book.text.replace("ctx.force(accept)", "pass"))
    assert path_map(progress).rows[PREFIX + PAXOS.name].mark == BEGUN
    assert [step.name for _, step in progress.open_steps(PAXOS.main)] == ["keep-the-promise", "livelock"]
