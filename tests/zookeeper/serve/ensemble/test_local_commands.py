"""What `zk ensemble` says when a command has nothing to do. No server is started."""

import asyncio
from pathlib import Path

import pytest

from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble, ServerProcess
from tests.zookeeper.serve.ensemble.test_local_ensemble import first_of_free_ports


def prepared(folder: Path, size: int, said: list[str]) -> LocalEnsemble:
    ensemble = LocalEnsemble(folder, size, 0, first_of_free_ports(size), (), said.append)
    ensemble.prepare()
    return ensemble


@pytest.mark.parametrize(
    ("word", "runs", "paused", "state"),
    [
        ("stop", False, False, "down"),
        ("kill", False, False, "down"),
        ("pause", False, False, "down"),
        ("pause", True, True, "paused already"),
        ("start", True, False, "running already"),
    ],
)
def test_a_command_without_effect_says_why(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, word: str, runs: bool, paused: bool, state: str
) -> None:
    said: list[str] = []
    ensemble = prepared(tmp_path, 3, said)
    monkeypatch.setattr(ServerProcess, "runs", runs)
    ensemble.servers[3].paused = paused
    asyncio.run(ensemble.obey([word, "3"]))
    assert said == [f"server 3 is {state}: nothing to {word}"]


def test_another_size_on_the_same_folder_gets_a_warning(tmp_path: Path) -> None:
    said: list[str] = []
    prepared(tmp_path, 3, said)
    prepared(tmp_path, 3, said)
    assert not said
    prepared(tmp_path, 1, said)
    assert len(said) == 1
    assert "holds the data of 3 servers, and this ensemble has 1" in said[0]
