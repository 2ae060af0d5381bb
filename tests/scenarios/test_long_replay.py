"""A replay checks an invariant again only after a step that concerns it, and finds the same violations."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.protocols.paxos import invariants
from consensus_lab.scenarios.replay import load_trace, replay


def replayed(folder: Path, *arguments: str):
    CliRunner().invoke(main, ["run", *arguments, "--quiet", "--trace", str(folder / "run.trace")])
    return replay(*load_trace(folder / "run.trace"))


def test_the_votes_are_not_read_again_in_every_step(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    run = replayed(tmp_path, "paxos/duel", "--picker", "flp", "--steps", "100")
    votes_by_acceptor = invariants.votes_by_acceptor
    readings = []

    def counted(view):
        readings.append(view)
        return votes_by_acceptor(view)

    monkeypatch.setattr(invariants, "votes_by_acceptor", counted)
    assert list(run.violations()) == []
    assert 0 < len(readings) < len(run.trace) / 3


def test_it_reports_what_each_world_reports(tmp_path: Path):
    run = replayed(tmp_path, "three-phase-commit/two-backups")
    worlds = [run.start, *(step.world for step in run.trace)]
    expected = [str(violation) for world in worlds for violation in world.violations()]
    assert expected
    assert [str(violation) for violation in run.violations()] == expected
