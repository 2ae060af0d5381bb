"""A file of each format that 0.8.0 offered anew opens whole. That release's own code has written them all."""

import json
import shutil
import tomllib
from pathlib import Path

import pytest

from consensus_lab.course.steps.checking import problems_of
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.steps.units import unit_named
from consensus_lab.course.turns.files import load_turn
from consensus_lab.course.turns.slides import TurnSlide
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.tui.course.draft import Draft
from consensus_lab.tui.course.progress import ENDING, Place, Progress
from consensus_lab.zookeeper.teaching.recordings.merging import merge
from consensus_lab.zookeeper.teaching.recordings.recording import read_recordings

RELEASE = "0.8.0"
STORED = Path(__file__).parent / RELEASE
LESSON = find_lesson("two-phase-commit")


@pytest.mark.long
def test_the_runs_in_an_answer_key_go_as_they_say():
    runs = sorted(STORED.glob("sheets/key/runs/*.txt"))
    assert runs
    assert [file.name for file in runs if load_scenario(str(file)).perform().failure] == []


def test_steps_of_format_2_play_the_stories_of_their_release():
    folder = STORED / LESSON.name
    written = tomllib.loads((folder / "steps.toml").read_text("utf-8"))
    assert (written["format"], written["release"]) == (2, RELEASE)
    for step, table in zip(steps_of(Lesson(folder, own=True)).all, written["step"], strict=True):
        for key, value in table.items():
            expected = f"{value}@{RELEASE}" if key in ("story", "replay") else value
            assert getattr(step, key) == expected


@pytest.mark.long
def test_a_teachers_step_passes_its_checks_and_its_moves_keep_their_verdicts(tmp_path: Path):
    lesson = Lesson(shutil.copytree(STORED / "01_mine", tmp_path / "01_mine"), own=True)
    (step,) = steps_of(lesson).all
    assert list(problems_of(lesson, step)) == []
    results = {outcome.move.name: outcome.result for outcome in TurnSlide(load_turn(step.turn)).outcomes}
    assert results == {"switch": "violation", "refuse": "protocol", "announce": "no harm found"}


def test_recordings_of_format_3_become_the_run_that_they_were():
    files = sorted(STORED.glob("ensemble/server*/heard.jsonl"))
    assert [b'"znodes"' in file.read_bytes() for file in files] == [True] * 3
    merged = merge(read_recordings(files))
    stored = replay(*load_trace(STORED / "ensemble.trace")).trace
    assert merged.left_out == 0
    assert [str(step.choice) for step in merged.trace] == [str(step.choice) for step in stored]


def test_a_learner_finds_the_unit_the_rule_and_its_backup_again(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    work = shutil.copytree(STORED / LESSON.name, tmp_path / "last term" / LESSON.name)
    settings = json.loads((STORED / "screen.json").read_bytes())
    settings["work"][LESSON.name] = str(work / "exercise.py")
    (tmp_path / "screen.json").write_text(json.dumps(settings), "utf-8")
    monkeypatch.chdir(tmp_path)

    progress = Progress(Preferences(tmp_path / "screen.json"))
    assert progress.next_place() == Place.of_unit(unit_named("locks"), ENDING)
    draft = Draft(LESSON, steps_of(LESSON).named("in-doubt"), progress.folders)
    assert draft.text == "def inquire(self, reason, ctx):\n    pass  # the second attempt\n"
    assert draft.earlier_versions() == ["def inquire(self, reason, ctx):\n    pass  # 第一次尝试\n"]
