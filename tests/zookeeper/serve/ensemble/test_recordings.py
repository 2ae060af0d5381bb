"""What servers have recorded becomes one trace: the same run, which the simulator can repeat."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from click.testing import CliRunner
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.cli import main
from consensus_lab.language.bad_input import BadInput
from consensus_lab.protocols.zab.messages import Elected, State, Txn
from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.zookeeper.serve.recordings import following
from consensus_lab.zookeeper.serve.recordings.following import Following, newest_ensemble
from consensus_lab.zookeeper.serve.recordings.merging import merge
from consensus_lab.zookeeper.serve.recordings.recording import Entry, read_line, read_recordings

RECORDED = sorted((Path(__file__).parent / "recorded").glob("server*.jsonl"))
"""Of three servers: n2 led, was killed, and came back when n3 led. A client wrote at n3, and then elsewhere."""


def test_a_recorded_run_is_repeated_with_its_leaders_writes_and_crashes(tmp_path: Path) -> None:
    merged = merge(read_recordings(RECORDED))
    end = merged.trace[-1].world
    assert merged.left_out == 0
    assert not any(step.world.violations() for step in merged.trace)
    elected = dict.fromkeys(d.value.leader for d in end.decisions if isinstance(d.value, Elected))
    assert list(elected) == ["n2", "n3"]
    done = {d.value.zxid: d.value.body.what for d in end.decisions if isinstance(d.value, Txn)}
    assert [deed for deed in done.values() if "creates" in deed] == [
        "creates the node /a0 with 'x'",
        "creates the node /a1 with 'x'",
        "creates the node /a2 with 'x'",
        "creates the node /after with no data",
    ]
    assert [sentence for sentences in merged.captions.values() for sentence in sentences] == [
        "n2 leads",
        "n2 ends",
        "n3 leads",
        "n2 starts again",
    ]
    assert end.processes["n2"].state is State.FOLLOWING


def test_the_trace_of_a_recording_can_be_replayed(tmp_path: Path) -> None:
    trace = tmp_path / "run.trace"
    told = CliRunner().invoke(main, ["zk", "merge", *map(str, RECORDED), "--trace", str(trace)])
    assert told.exit_code == 0, told.output
    assert f"consensus-lab play {trace}" in told.output
    replayed = replay(*load_trace(trace))
    assert replayed.diverged is None
    assert replayed.changed is None
    assert not list(replayed.violations())


def test_servers_may_have_any_numbers(tmp_path: Path) -> None:
    paths = []
    for path in RECORDED:
        text = path.read_text()
        for old, new in (("3", "30"), ("2", "20"), ("1", "7")):
            text = text.replace(f'"n{old}"', f'"n{new}"').replace(f",{old}],", f",{new}],")
        (tmp_path / path.name).write_text(text)
        paths.append(tmp_path / path.name)
    assert merge(read_recordings(paths)).left_out == 0


def test_a_running_ensemble_is_followed_while_its_servers_write(tmp_path: Path) -> None:
    files = {path: tmp_path / path.stem / "heard.jsonl" for path in RECORDED}
    later = []
    for path, file in files.items():
        first, *others = path.read_text().splitlines(keepends=True)
        file.parent.mkdir()
        file.write_text(first)
        later += [(line, file) for line in others]
    later.sort(key=lambda written: written[0])  # each line begins with its time
    followed = Following(tmp_path)
    steps = []
    for number, (line, file) in enumerate(later):
        with file.open("a") as server:
            server.write(line)
        if number % 10 == 0:
            steps += followed.news()
    steps += followed.news()
    end = steps[-1].world
    assert [d.value.leader for d in end.decisions if d.node == "n1" and isinstance(d.value, Elected)] == ["n2", "n3"]
    assert not any(step.world.violations() for step in steps)
    assert not followed.news()


def test_nobody_is_followed_where_no_ensemble_runs(tmp_path: Path) -> None:
    with pytest.raises(BadInput, match="no ensemble runs here"):
        Following(tmp_path)


def test_an_ensemble_is_found_once_all_its_servers_have_begun(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(following, "gettempdir", lambda: str(tmp_path))
    servers = [tmp_path / "consensus-lab-zk-a" / f"server{number}" for number in (1, 2)]
    for server in servers:
        server.mkdir(parents=True)
    (servers[0] / "heard.jsonl").touch()
    with pytest.raises(BadInput, match="wait for its leader"):
        newest_ensemble()
    (servers[1] / "heard.jsonl").touch()
    assert newest_ensemble() == servers[0].parent


def test_an_ensemble_with_a_data_folder_is_found_while_it_runs(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with following.ensemble_folder(tmp_path / "kept") as folder:
        (folder / "server1").mkdir(parents=True)
        (folder / "server1" / "heard.jsonl").touch()
        assert newest_ensemble() == tmp_path / "kept"
    with pytest.raises(BadInput, match="no ensemble runs"):
        newest_ensemble()


@pytest.mark.parametrize(
    ("paths", "sentence"),
    [
        (RECORDED[:2], "there is no recording of n3"),
        ([RECORDED[0], *RECORDED], "another recording of n1"),
        ([Path(__file__)], "line 1: this is no recorded event"),
    ],
)
def test_recordings_that_do_not_fit_are_refused(paths: list[Path], sentence: str) -> None:
    with pytest.raises(BadInput) as told:
        read_recordings(paths)
    assert sentence in str(told.value)


JSON = st.recursive(st.none() | st.integers() | st.text() | st.floats(), lambda inner: st.lists(inner, max_size=5))


@given(JSON.map(json.dumps) | st.text())
def test_a_line_is_an_event_or_is_refused(line: str) -> None:
    try:
        at, kind, facts = read_line(line, "a.jsonl, line 1")
    except BadInput:
        return
    assert Entry(at, "n1", kind, facts)


def emptied(sid: int, start: int, epoch: int) -> dict[str, list[Entry]]:
    """The recordings, in which this server has an empty disk at one of its starts. Its epoch is then -1 or 0."""
    recordings = read_recordings(RECORDED)
    heard = recordings[f"n{sid}"]
    at = [at for at, entry in enumerate(heard) if entry.kind == "up"][start]
    heard[at] = heard[at]._replace(facts=(*heard[at].facts[:3], epoch, epoch, ""))
    return recordings


@pytest.mark.parametrize("epoch", [-1, 0])
def test_the_trace_ends_where_a_server_returns_with_an_empty_disk(epoch: int) -> None:
    """The simulator's server would still have its data, and so show a run that never was."""
    merged = merge(emptied(2, 1, epoch))
    assert "n2 starts again with an empty disk" in merged.captions[len(merged.trace)][-1]
    assert merged.left_out > 0
    assert merged.trace[-1].world.processes.get("n2") is None


def test_a_recording_cannot_begin_with_a_server_that_has_lost_its_data() -> None:
    with pytest.raises(BadInput, match="n2 had lost its data"):
        merge(emptied(2, 0, -1))
