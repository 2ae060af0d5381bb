"""What `zk ensemble` says when a command has nothing to do. No server is started."""

import asyncio
import shutil
from pathlib import Path

import pytest

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble, ServerProcess
from consensus_lab.zookeeper.serve.on_log.ensemble import FIRST_START, JOURNAL, LogEnsemble
from tests.zookeeper.serve.reserved_ports import release_ports  # noqa: F401


def prepared(folder: Path, size: int, output: list[str]) -> LocalEnsemble:
    ensemble = LocalEnsemble(folder, size, say=output.append)
    ensemble.prepare()
    return ensemble


@pytest.mark.parametrize(
    ("word", "runs", "paused", "state"),
    [
        ("stop", False, False, "down"),
        ("kill", False, False, "down"),
        ("pause", False, False, "down"),
        ("pause", True, True, "already paused"),
        ("start", True, False, "already running"),
    ],
)
def test_a_command_without_effect_says_why(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, word: str, runs: bool, paused: bool, state: str
) -> None:
    output: list[str] = []
    ensemble = prepared(tmp_path, 3, output)
    monkeypatch.setattr(ServerProcess, "runs", runs)
    ensemble.servers[3].paused = paused
    asyncio.run(ensemble.obey([word, "3"]))
    assert output == [f"server 3 is {state}: nothing to {word}"]


def test_another_size_on_the_same_folder_is_refused(tmp_path: Path) -> None:
    output: list[str] = []
    prepared(tmp_path, 3, output)
    prepared(tmp_path, 3, output)
    assert not output
    before = (tmp_path / "server1" / "zoo.cfg").read_bytes()
    with pytest.raises(BadInput, match="holds the data of 3 servers, and this ensemble has 1"):
        prepared(tmp_path, 1, output)
    assert (tmp_path / "server1" / "zoo.cfg").read_bytes() == before


def test_the_users_own_files_in_the_folder_are_kept(tmp_path: Path) -> None:
    (tmp_path / "server1").mkdir()
    files = [tmp_path / name for name in ("server1/requests-monday.jsonl", "rules.json", "server1/zoo.cfg")]
    for file in files:
        file.write_text("mine")
    ensemble = LocalEnsemble(tmp_path, 1)
    with pytest.raises(BadInput, match=r"rules\.json was not written by this command"):
        ensemble.use_rules([])
    with pytest.raises(BadInput, match=r"zoo\.cfg was not written by this command"):
        ensemble.prepare()
    files.pop().rename(tmp_path / "zoo.cfg")
    ensemble.prepare()
    assert [file.read_text() for file in (*files, tmp_path / "zoo.cfg")] == ["mine"] * 3


def test_a_server_of_multi_paxos_that_has_lost_its_journal_stays_down(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    started: list[int] = []
    monkeypatch.setattr(ServerProcess, "start", lambda server: started.append(server.sid))
    for sid in (1, 3):
        (tmp_path / f"server{sid}" / "data").mkdir(parents=True)
        (tmp_path / f"server{sid}" / "data" / JOURNAL).touch()
    output: list[str] = []
    ensemble = LogEnsemble(tmp_path, 3, options=["multi-paxos"], say=output.append)
    ensemble.prepare()
    ensemble.start()
    asyncio.run(ensemble.obey(["start", "2"]))
    assert started == [1, 3]
    assert "so server 2 stays down" in output[-1]


@pytest.mark.parametrize("deleted", ["server2", "server2/data"])
@pytest.mark.parametrize(
    ("kind", "options", "file", "consequence"),
    [
        (LocalEnsemble, [], "version-2/snapshot.0", "from the leader"),
        (LogEnsemble, ["raft"], JOURNAL, "It waits until all other servers answer"),
        (LogEnsemble, ["mine.py:Log"], JOURNAL, "committed writes may be lost"),
    ],
)
def test_a_lost_disk_is_not_taken_for_another_size(
    tmp_path: Path, deleted: str, kind: type[LocalEnsemble], options: list[str], file: str, consequence: str
) -> None:
    output: list[str] = []
    kind(tmp_path, 3, options=options, say=output.append).prepare()
    for data in tmp_path.glob("server*/data"):
        (data / FIRST_START).unlink(missing_ok=True)
        (data / file).parent.mkdir(exist_ok=True)
        (data / file).touch()
    kind(tmp_path, 3, options=options, say=output.append).prepare()
    assert not output

    shutil.rmtree(tmp_path / deleted)
    kind(tmp_path, 3, options=options, say=output.append).prepare()
    (warning,) = output
    assert warning.startswith(f"warning: {tmp_path / deleted} is missing, so server 2 starts with an empty disk. ")
    assert consequence in warning


def test_a_server_that_has_never_started_has_lost_nothing(tmp_path: Path) -> None:
    output: list[str] = []
    LogEnsemble(tmp_path, 3).prepare()
    (tmp_path / "server1" / "data" / JOURNAL).touch()
    LogEnsemble(tmp_path, 3, say=output.append).prepare()
    assert not output
