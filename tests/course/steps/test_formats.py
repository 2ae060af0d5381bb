"""Steps, turns and stored runs record their format and release, so they keep their meaning when a story changes."""

import re
import shutil
from dataclasses import fields
from pathlib import Path

import pytest

from consensus_lab.course.steps.files import CourseStep, Steps, steps_of
from consensus_lab.course.steps.replay import replay
from consensus_lab.course.turns.checking import store_missing_runs
from consensus_lab.course.turns.file_format import FORMAT, NEWEST_FORMAT
from consensus_lab.course.turns.files import Move, Turn, load_turn
from consensus_lab.course.turns.slides import TurnSlide
from consensus_lab.grading.lessons import Lesson, find_lesson, lesson_of
from consensus_lab.scenarios import scenario
from consensus_lab.scenarios.releases import current_release
from consensus_lab.site.laboratory import _archived_stories_for
from tests.course.steps.own_lesson import TURN, edit, invoke

OLD_COPY = Path(__file__).parents[2] / "project" / "released" / "0.7.0" / "01_two_phase_commit"
RUN = "second-request.switch.txt"
STORY = "two-phase-commit/aborts-alone"


@pytest.fixture
def without_todays_stories(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(scenario, "scenario_path", lambda name: pytest.fail(f"today's {name} was loaded"))


@pytest.mark.usefixtures("without_todays_stories")
@pytest.mark.parametrize(
    "head",
    [
        f'story = "{STORY}"',
        f'release = "v0.7"\nstory = "{STORY}"',
        f'format = 2\nrelease = "{current_release()}"\nstory = "{STORY}@0.7.0"',
    ],
)
def test_a_teachers_turn_plays_the_story_of_its_release(tmp_path: Path, head: str):
    for file in load_turn("two-phase-commit/in-doubt").path.parent.glob("in-doubt.*"):
        shutil.copy(file, tmp_path)
    copy = tmp_path / "in-doubt.toml"
    other_keys = re.sub(r"(?m)^(format|release|story) = .*", "", copy.read_text("utf-8"))
    copy.write_text(f"{head}\n{other_keys}", "utf-8")
    outcomes = TurnSlide(load_turn(str(copy))).outcomes
    assert [outcome.result for outcome in outcomes] == ["violation", "violation", "protocol"]


@pytest.mark.usefixtures("without_todays_stories")
def test_steps_without_a_release_replay_the_stories_of_0_7_which_a_browser_gets_with_the_lesson():
    old = Lesson(OLD_COPY, own=True)
    run = replay(old, steps_of(old).named("in-doubt"), find_lesson("two-phase-commit").folder / "solution.py")
    assert (run.harm, run.error) == ("", "")
    assert list(_archived_stories_for(old)) == ["consensus_lab/migrations/stories/0.7.0.json.gz"]
    assert _archived_stories_for(find_lesson("raft")) == {}


def test_a_students_old_copy_of_a_built_in_lesson_gets_todays_steps():
    assert lesson_of(OLD_COPY / "exercise.py") == find_lesson("two-phase-commit")


def test_new_files_record_their_format_and_release(lesson: Lesson):
    turn = load_turn(str(lesson.folder / TURN))
    for keys, number in ((steps_of(lesson), NEWEST_FORMAT), (turn, FORMAT)):
        assert (keys.format, keys.release) == (number, current_release())
    (lesson.folder / RUN).unlink()
    store_missing_runs(turn)
    for move in turn.moves:
        assert turn.run_file(move).read_text("utf-8").startswith(f"format: {FORMAT}\nrelease: {current_release()}\n")


@pytest.mark.parametrize(
    ("file", "old", "new", "message"),
    [
        ("steps.toml", "format = 3", "format = 4\nnew_key = 1", "has a newer format: update consensus-lab"),
        (TURN, "format = 2", "format = 4\nnew_key = 1", "has a newer format: update consensus-lab"),
        (RUN, "format: 2", "format: 4\nnew key: 1", "has a newer format: update consensus-lab"),
        *((file, current_release(), "99.0.0", "this needs release 99.0.0") for file in ("steps.toml", TURN, RUN)),
        (TURN, current_release(), "latest", "a release is written like"),
        (TURN, "\nrelease = ", "\n# release = ", "the key release is missing"),
        (RUN, "format: 2", "format: two", "the format must be a number"),
    ],
)
def test_a_file_that_this_release_cannot_read_says_why(lesson: Lesson, file: str, old: str, new: str, message: str):
    edit(lesson, file, old, new)
    refused = invoke("lesson", "turns", lesson.folder)
    assert refused.exit_code in (1, 2)
    assert file in refused.output
    assert message in refused.output


@pytest.mark.parametrize("folder", ["pages", "zh"])
def test_the_teachers_manual_has_every_key(folder: str):
    manual = (Path(__file__).parents[3] / "site" / folder / "own-lessons.md").read_text("utf-8")
    documented = re.findall(r"(?m)^\| `(\w+)`", manual) + re.findall(r"`\[\[(\w+)\]\]`", manual)
    keys = {field.name for cls in (Steps, CourseStep, Turn, Move) for field in fields(cls)}
    assert set(documented) == keys - {"file", "core"}  # `core` has no effect, and is only in files of 0.7.0.
