"""``consensus-lab zk serve``: in the foreground, until it is told to end."""

import os
import resource
import signal
import subprocess
import sys
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path

import pytest

from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import CreateRequest
from tests.patience import PATIENCE
from tests.zookeeper.serve.apache import Apache, reserved_port, wait_until_it_serves
from tests.zookeeper.serve.serving import config_in, serving
from tests.zookeeper.serve.wire import OPEN, Closed, Wire

pytestmark = pytest.mark.long

COMMAND = [sys.executable, "-m", "consensus_lab", "zk", "serve"]
STEPS = (
    "configuration, configuration, purge task, statistics, data, network, session tracker, processors, metrics, serving"
)


def started(folder: Path, *lines: str, **environment: str) -> subprocess.Popen[str]:
    """A server in a process of its own, whose log is read line by line."""
    path = config_in(folder, *lines).path
    return subprocess.Popen([*COMMAND, str(path)], stderr=subprocess.PIPE, text=True, env=environment or None)


def steps_until(process: subprocess.Popen[str], last: str) -> list[str]:
    """What it says it does, up to this step."""
    assert process.stderr is not None
    said: list[str] = []
    for line in process.stderr:
        said.append(line.split(" INFO ", 1)[-1].rstrip("\n"))
        if said[-1].startswith(last):
            break
    return said


def port_in(said: list[str]) -> int:
    return next(int(line.split()[3]) for line in said if line.startswith("network: client port"))


@pytest.mark.parametrize("file", [os.devnull, __file__])
def test_an_ensemble_in_the_background_has_no_typed_lines(file: str) -> None:
    code = "import asyncio, consensus_lab.zookeeper.serve.local_ensemble as e; print(asyncio.run(e.typed_lines()))"
    with Path(file).open() as given:
        asked = subprocess.run([sys.executable, "-c", code], stdin=given, capture_output=True, text=True, check=True)
    assert (asked.stdout, asked.stderr) == ("None\n", "")


HANGS_UP = """
import asyncio, signal
from consensus_lab.zookeeper.serve.local_ensemble import play

class Ensemble:
    async def run(self, lines):
        try:
            signal.raise_signal(signal.SIGHUP)
            await asyncio.Event().wait()
        finally:
            signal.raise_signal(signal.SIGHUP)  # a shell and the system may both send it
            for _ in range(5):
                await asyncio.sleep(0)
            print("stopped")

signal.signal(signal.SIGHUP, signal.SIG_DFL)
asyncio.run(play(Ensemble()))
"""


def test_an_ensemble_ends_with_its_terminal() -> None:
    asked = subprocess.run([sys.executable, "-c", HANGS_UP], stdin=subprocess.DEVNULL, capture_output=True, text=True)
    assert (asked.returncode, asked.stdout, asked.stderr) == (0, "stopped\n", "")


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_it_starts_and_stops_normally_and_logs_each_step(tmp_path: Path, number: signal.Signals) -> None:
    with started(tmp_path) as process:
        said = steps_until(process, "serving")
        assert [line.split(":")[0] for line in said] == STEPS.split(", ")
        with Wire(port_in(said)) as client:
            client.connect()
            client.send(OpCode.create, CreateRequest("/a", b"", OPEN, 0))
            process.send_signal(number)
            said = steps_until(process, "ended")
            assert process.wait(PATIENCE) == 0
    assert said == ["network and log: closed", "ended"]


def test_a_failed_start_gives_the_reason_and_exits_with_1(tmp_path: Path) -> None:
    (tmp_path / "data").write_text("a file where a folder belongs")
    with started(tmp_path) as process:
        assert "cannot create this folder: Not a directory" in process.communicate(timeout=PATIENCE)[1]
        assert process.returncode == 1


@pytest.mark.parametrize(
    ("line", "sentence"),
    [
        ("tickTime=fast", "line 6: tickTime is 'fast'; allowed: a whole number of at least 1"),
        ("enforce.auth.enabled=true", "line 6: enforce.auth.enabled is true, but enforce.auth.schemes names no scheme"),
    ],
)
def test_a_wrong_value_is_reported_and_exits_with_2(tmp_path: Path, line: str, sentence: str) -> None:
    path = tmp_path / "zoo.cfg"
    path.write_text(f"dataDir={tmp_path}\nclientPort=2181\n\n# a comment\n\n{line}\nadmin.enableServer=false\n")
    ended = subprocess.run([*COMMAND, str(path)], capture_output=True, text=True, timeout=PATIENCE, check=False)
    assert ended.returncode == 2
    assert sentence in ended.stderr
    assert "Traceback" not in ended.stderr


def test_a_disk_that_is_full_ends_the_server_and_no_acknowledged_write_is_lost(tmp_path: Path) -> None:
    path = str(config_in(tmp_path, "preAllocSize=0").path)
    full = partial(resource.setrlimit, resource.RLIMIT_FSIZE, (50_000, 50_000))  # no file may grow beyond
    acknowledged = 0
    with subprocess.Popen([*COMMAND, path], stderr=subprocess.PIPE, text=True, preexec_fn=full) as process:
        with Wire(port_in(steps_until(process, "serving"))) as client, suppress(Closed):
            client.connect()
            while client.call(OpCode.create, CreateRequest(f"/{acknowledged}", bytes(1000), OPEN, 0))[0].err == 0:
                acknowledged += 1
        assert "cannot write the log: File too large" in process.communicate(timeout=PATIENCE)[1]
        assert process.returncode == 1
    assert acknowledged > 30
    with serving(tmp_path) as server:
        assert {f"/{number}" for number in range(acknowledged)} <= server.server.tree.nodes.keys()


def test_more_clients_are_served_than_a_process_may_open_files_at_first(tmp_path: Path) -> None:
    """Shells and systemd begin with 1,024, which a process may raise; a JVM does so, too."""
    path = str(config_in(tmp_path, "maxClientCnxns=0").path)
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    few = partial(resource.setrlimit, resource.RLIMIT_NOFILE, (64, most))
    with subprocess.Popen([*COMMAND, path], stderr=subprocess.PIPE, text=True, preexec_fn=few) as process:
        port = port_in(steps_until(process, "serving"))
        with ExitStack() as clients:
            clients.callback(process.terminate)
            for _ in range(100):
                assert clients.enter_context(Wire(port)).connect().session_id


def test_a_daemon_without_standard_output_serves_and_ends_in_order(tmp_path: Path) -> None:
    """Started with >&- 2>&-: what it opens next would have their numbers, and a socket would be taken for the log."""
    with reserved_port() as port:
        path = str(config_in(tmp_path, f"clientPort={port}").path)
        with subprocess.Popen([*COMMAND, path], preexec_fn=partial(os.closerange, 1, 3)) as process:
            wait_until_it_serves(Apache(port, process, Path(path)))
            process.terminate()
            assert process.wait(PATIENCE) == 0
