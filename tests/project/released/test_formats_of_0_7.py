"""A file of each format that 0.7.0 offered anew opens whole. That release's own code has written them all.

tests/site/steps/test_released_work.py opens the work that a browser has stored.
"""

import json
import shutil
import tomllib
from pathlib import Path

import pytest

from consensus_lab.board.lectures.reading import load_lecture
from consensus_lab.course.steps.checking import problems_of
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.steps.units import LessonStep
from consensus_lab.course.turns.files import load_turn
from consensus_lab.course.turns.slides import TurnSlide, turns_in
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.tui.course.draft import Draft
from consensus_lab.tui.course.progress import Place, Progress
from tests.cli.test_commands import invoke

RELEASE = "0.7.0"
STORED = Path(__file__).parent / RELEASE
LESSON = find_lesson("two-phase-commit")


@pytest.mark.long
def test_a_lecture_of_format_4_is_played_with_its_turn():
    file = str(STORED / "my.lecture")
    lecture = load_lecture(file)
    assert (lecture.format, lecture.release) == (4, RELEASE)
    kinds = [part.kind for part in lecture.parts[1:]]
    assert kinds == ["card", "story", "beside", "ask", "turn", "free", "flow", "rules", "costs", "table"]
    (turn,) = turns_in(lecture).values()
    assert [outcome.is_harmful for outcome in turn.outcomes] == [True, True, False]
    shown = invoke("play", file, "--notes")
    assert shown.exit_code == 0
    assert "What silence can mean" in shown.output


@pytest.mark.long
def test_the_runs_in_an_answer_key_go_as_they_say():
    files = sorted(STORED.glob("sheets/key/runs/*.txt"))
    assert files
    assert [file.name for file in files if load_scenario(str(file)).perform().failure] == []


@pytest.mark.parametrize("name", ["01_mine", LESSON.name])
def test_every_key_of_the_steps_is_read(name: str):
    folder = STORED / name
    written = tomllib.loads((folder / "steps.toml").read_text("utf-8"))
    steps = steps_of(Lesson(folder, own=True))
    assert (steps.ending, steps.core) == (written["ending"], written.get("core", False))
    for step, table in zip(steps.all, written["step"], strict=True):
        for key, value in table.items():
            if str(value).endswith((".txt", ".toml")):
                assert getattr(step, key) == str(folder / value)
            elif key in ("story", "replay"):
                assert getattr(step, key) == f"{value}@{RELEASE}"
            else:
                assert getattr(step, key) == value


@pytest.mark.long
def test_a_teachers_step_passes_its_checks_and_its_moves_keep_their_verdicts(tmp_path: Path):
    lesson = Lesson(shutil.copytree(STORED / "01_mine", tmp_path / "01_mine"), own=True)
    (step,) = steps_of(lesson).all
    assert list(problems_of(lesson, step)) == []
    results = {outcome.move.name: outcome.result for outcome in TurnSlide(load_turn(step.turn)).outcomes}
    assert results == {"switch": "violation", "refuse": "protocol", "announce": "no harm found"}


@pytest.fixture
def progress(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Progress:
    """A learner comes back in another working folder, so only the settings can tell where the work is."""
    work = shutil.copytree(STORED / LESSON.name, tmp_path / "last" / "term" / LESSON.name)
    settings = json.loads((STORED / "screen.json").read_bytes())
    settings["work"][LESSON.name] = str(work / "exercise.py")
    (tmp_path / "screen.json").write_text(json.dumps(settings), "utf-8")
    monkeypatch.chdir(tmp_path)
    return Progress(Preferences(tmp_path / "screen.json"))


def test_the_terminal_knows_what_was_read_and_written_and_where_to_continue(progress: Progress):
    names = ("just-tell-them", "count-the-votes", "a-vote-is-missing", "in-doubt")
    steps = [LessonStep(LESSON, steps_of(LESSON).named(name)) for name in names]
    assert progress.statuses(steps) == ["read", "written", "read", "new"]
    assert progress.next_place() == Place(LESSON, "in-doubt", is_writing=True)


def test_a_draft_that_was_left_in_a_conflict_still_has_both_versions(progress: Progress):
    draft = Draft(LESSON, steps_of(LESSON).named("in-doubt"), progress.folders)
    assert draft.has_conflict
    assert draft.text == "def inquire(self, reason, ctx):\n    pass  # 还没写完\n"
    assert draft.in_file == "def inquire(self, reason, ctx):\n    pass  # from another editor\n"
