"""A session becomes a file that `consensus-lab run` performs and pytest tests, also on somebody else's machine."""

import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import Crash
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.saving import save_as_test
from tests.tui.screens import do, on_screen, running, scenario

OWN_CLASS = """
from consensus_lab.protocols.two_phase_commit.participant import Participant

class Hasty(Participant):
    def refuse_late(self, request, ctx):
        pass
"""


@pytest.mark.parametrize(
    ("name", "step"), [("paxos/duel", 60), ("zab/commit-survives", 60), ("three-phase-commit/partition-splits", 15)]
)
def test_a_saved_session_runs_with_the_same_result(name: str, step: int, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    session = open_session(name, step=step)
    path = save_as_test(session)
    performance = load_scenario(str(path)).perform()
    assert performance.succeeded
    assert [str(step.choice) for step in performance.trace] == [str(step.choice) for step in session.steps[:step]]
    assert CliRunner().invoke(main, ["run", str(path), "--quiet"]).exit_code == 0


@pytest.mark.long
def test_it_names_no_path_of_this_machine_and_works_where_it_is_copied(tmp_path: Path, monkeypatch) -> None:
    here, there = tmp_path / "here", tmp_path / "there"
    here.mkdir()
    monkeypatch.chdir(here)
    Path("mine.py").write_text(OWN_CLASS)
    Path("story.txt").write_text(
        "title: Mine\nprotocol: two-phase-commit\ncast: participants=2, participant=mine.py:Hasty\n\nrun\n"
    )
    session = open_session("story.txt", step=5)
    assert session.take(Crash("coordinator"))
    path = save_as_test(session)
    assert str(tmp_path) not in path.read_text()
    here.rename(there)
    tested = subprocess.run(
        [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", str(there / path.name)],
        capture_output=True, text=True, check=False, cwd=tmp_path,
    )  # fmt: skip
    assert "1 passed" in tested.stdout, tested.stdout


@pytest.mark.long
@on_screen
async def test_one_key_saves_it(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    async with running(scenario()) as (app, pilot):
        await do(app, pilot, "travel(5)", "model('crash')")
        await pilot.press("E")
        await pilot.pause()
        assert "consensus-lab run test_commits_1.py" in app.session.notice
    assert files_in(tmp_path) == ["test_commits_1.py"]


def files_in(folder: Path) -> list[str]:
    return [path.name for path in folder.iterdir()]
