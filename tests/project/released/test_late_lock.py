"""Up to 0.4.0, three-phase commit locked only at PreCommit. Files of that time still run, or say what to do."""

from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from consensus_lab import __version__
from consensus_lab.cli import main
from consensus_lab.protocols.three_phase_commit import cast
from consensus_lab.scenarios.released_stories import released_scenario
from consensus_lab.scenarios.releases import archive_of
from consensus_lab.scenarios.replay import load_trace, recorded_scenario, replay
from consensus_lab.scenarios.saved_scenario import scenario_text, story
from consensus_lab.scenarios.scenario import Performance, load_scenario, scenario
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.tui.opening import open_session
from tests.tui.screens import on_screen, running, screen_text

STORED = Path(__file__).parent / "0.4.0" / "three_phase_commit"
STORY = (STORED / "one_votes_no.txt").read_text("utf-8")
WITHOUT_NARRATION = "\n".join(line for line in STORY.splitlines() if not line.startswith((">", "summary:")))
GUESSED = "names no release and seems to be written for 0.4.0"


def run(folder: Path, text: str) -> Result:
    (folder / "story.txt").write_text(text, "utf-8")
    return CliRunner().invoke(main, ["run", str(folder / "story.txt"), "--quiet"])


def performed(folder: Path, text: str) -> Performance:
    (folder / "story.txt").write_text(text, "utf-8")
    return load_scenario(str(folder / "story.txt")).perform()


@pytest.mark.parametrize("name", ["backup.trace", "hasty.trace"])
def test_a_trace_of_a_students_participant_is_repeated_and_can_be_saved_again(name: str, tmp_path: Path):
    (tmp_path / name).write_text(recorded_scenario(STORED / name).perform().text(), "utf-8")
    for path in (STORED / name, tmp_path / name):
        replayed = replay(*load_trace(path))
        assert (replayed.diverged, replayed.changed) == (None, None)


@pytest.mark.parametrize(("head", "calls"), [("", 2), ("release: 0.12.0\n", 2), ("release: 0.13.0\n", 0)])
def test_a_rule_that_overrides_execute_runs_at_precommit_in_an_older_story(head: str, calls: int, tmp_path: Path):
    (tmp_path / "exercise.py").write_bytes((STORED / "exercise.py").read_bytes())
    performance = performed(tmp_path, head + (STORED / "hasty.txt").read_text("utf-8"))
    assert performance.succeeded
    assert sum("append Prepared" in step.outcome for step in performance.trace) == calls


def test_a_script_that_expects_free_data_fails_in_python_and_is_told_a_fix_that_works(tmp_path: Path):
    assert "only at PreCommit: add late_lock=yes" in performed(tmp_path, WITHOUT_NARRATION).failure
    assert performed(tmp_path, WITHOUT_NARRATION.replace("cast: ", "cast: late_lock=yes, ")).succeeded


def test_a_scenario_that_fails_for_another_reason_gets_no_such_advice(tmp_path: Path):
    failure = performed(tmp_path, WITHOUT_NARRATION.replace("p1.value = old", "p1.value = new")).failure
    assert failure.endswith("p1.value is T1")


@pytest.mark.parametrize("text", [STORY, WITHOUT_NARRATION], ids=["by its narration", "by its claims"])
def test_run_and_play_guess_that_a_file_is_old_and_say_so(text: str, tmp_path: Path):
    result = run(tmp_path, text)
    assert result.exit_code == 0
    assert GUESSED in result.stderr
    session = open_session(str(tmp_path / "story.txt"))
    assert (session.failure, GUESSED in session.notice) == (None, True)


@pytest.mark.long
@pytest.mark.parametrize("view", ["board", "steps"])
@on_screen
async def test_the_screen_opens_with_that_warning(view: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "story.txt").write_text(STORY, "utf-8")
    async with running(open_session("story.txt"), view=view) as (app, _):
        assert "story.txt names no release" in screen_text(app)


@pytest.mark.parametrize(("release", "code"), [("0.3.0", 0), ("0.4.0", 0), ("0.5.0", 1), (__version__, 1), ("99.0", 2)])
def test_nothing_is_guessed_of_a_file_that_names_its_release(release: str, code: int, tmp_path: Path):
    result = run(tmp_path, f"release: {release}\n{STORY}")
    assert (result.exit_code, GUESSED in result.output) == (code, False)


def test_a_file_that_refuses_the_late_lock_does_not_get_it(tmp_path: Path):
    assert run(tmp_path, STORY.replace("cast: ", "cast: late_lock=no, ")).exit_code == 1


def test_an_old_file_that_was_adapted_to_the_lock_at_the_vote_keeps_it(tmp_path: Path):
    adapted = STORY.replace("p1.value = old", "p1.value = T1").replace("p1.lock = nothing", "p1.lock = T1")
    result = run(tmp_path, adapted)
    assert (result.exit_code, result.stderr) == (0, "")


def test_a_python_story_can_name_its_release():
    def script(stage: Stage) -> None:
        stage.run(until="p1.state = READY")
        stage.expect("p1.lock = nothing")

    assert scenario("Old", cast(), release="0.4.0")(script).perform().succeeded
    assert not scenario("New", cast(), release=__version__)(script).perform(may_guess=True).succeeded


def stories_of(release: str) -> dict[str, str]:
    stories = archive_of(release)["stories"]
    return {name: story["text"] for name, story in stories.items() if name.startswith("three-phase-commit/")}


def outcomes(performance: Performance) -> list[str]:
    return [step.outcome for step in performance.trace]


@pytest.mark.long
@pytest.mark.parametrize("release", ["0.4.0", "0.5.0"])
def test_a_copy_of_a_shipped_story_runs_as_it_did(release: str, tmp_path: Path):
    for name, text in stories_of(release).items():
        # Some stories are the same in both releases, and their narration is true with either lock.
        meant = "0.5.0" if text in stories_of("0.5.0").values() else release
        copy = performed(tmp_path, text)
        assert copy.succeeded, name
        assert outcomes(copy) == outcomes(released_scenario(name, meant).perform()), name


def test_a_saved_run_names_its_release_and_one_of_0_4_0_is_known_by_its_invariants():
    late = released_scenario("three-phase-commit/commits", "0.4.0").perform()
    assert f"release: {__version__}" in scenario_text("Saved", late.start, late.trace).splitlines()
    saved_then = story("title: Saved\nprotocol: three-phase-commit\ninvariants: AC1, NB\n\nrun", "test_saved.py")
    assert saved_then.cast.parameters["late_lock"]
