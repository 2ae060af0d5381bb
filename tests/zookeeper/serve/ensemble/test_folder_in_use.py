"""A folder of `zk ensemble --data` belongs to one ensemble at a time."""

import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

from consensus_lab.zookeeper.serve.errors import DataDirError
from consensus_lab.zookeeper.serve.storage import data_dir
from consensus_lab.zookeeper.serve.storage.data_dir import DataDir
from tests.patience import PATIENCE
from tests.ports import first_of_free_ports
from tests.zookeeper.serve.ensemble.test_local_ensemble import Typed


def files_in(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file()}


def running_server(folder: Path, ending: ExitStack) -> None:
    """Hold the lock that server 2 holds while it runs."""
    data = DataDir(*[folder / "server2" / "data" / "version-2"] * 2)
    data.open()
    ending.enter_context(data.locked())


@pytest.mark.long
def test_a_second_ensemble_changes_nothing_even_while_all_servers_are_down(tmp_path: Path) -> None:
    options = "--size", "1", "--data", str(tmp_path), "--port"
    first = Typed(*options, str(first_of_free_ports(1)))
    with first.process:
        try:
            first.type("kill 1")
            first.until("server 1: down")
            (tmp_path / "server1" / "heard.jsonl").write_text("[]\n")  # a single server records nothing
            before = files_in(tmp_path)
            command = [sys.executable, "-m", "consensus_lab", "zk", "ensemble", *options, str(first_of_free_ports(1))]
            second = subprocess.run(command, input="quit\n", capture_output=True, text=True, timeout=PATIENCE)
            assert files_in(tmp_path) == before
            assert (second.returncode, second.stdout) == (1, "")
            assert f"{tmp_path}: another `zk ensemble` is using this folder" in second.stderr
        finally:
            first.limit.cancel()
            first.process.kill()
    said: list[str] = []
    with data_dir.locked(tmp_path, said.append):  # kill -9 leaves no lock behind
        assert not said


def test_a_server_that_is_still_ending_is_waited_for(tmp_path: Path) -> None:
    said: list[str] = []
    with ExitStack() as ending:
        running_server(tmp_path, ending)

        def say(line: str) -> None:
            said.append(line)
            ending.close()

        with data_dir.locked(tmp_path, say):
            assert said == [f"waiting for the server that still uses {tmp_path / 'server2'}"]


def test_a_server_that_goes_on_keeps_its_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """It was started with `zk serve`, or by the `zk ensemble` of 0.2.0, which locks nothing itself."""
    monkeypatch.setattr(data_dir, "SERVER_ENDS_WITHIN", 0.0)
    with ExitStack() as ending:
        running_server(tmp_path, ending)
        with pytest.raises(DataDirError, match="server2: a server is still using this folder"):
            ending.enter_context(data_dir.locked(tmp_path, print))
