"""Real servers, started as a user starts them, with nothing that only one system has.

No command collects this folder by itself: `make test-windows`, the workflow for GitHub and the simulated Windows name
its files.
"""

import os
import shutil
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager, suppress
from itertools import count
from pathlib import Path

import psutil
import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException
from kazoo.handlers.threading import KazooTimeoutError

from consensus_lab.net.platforms.processes import allow_many_files, start_apart
from consensus_lab.net.ports import HOST, Ports
from consensus_lab.zookeeper.serve.layout import write_zoo_cfg
from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble
from consensus_lab.zookeeper.serve.on_log.ensemble import LogEnsemble
from tests.conftest import REPO

pytestmark = pytest.mark.long

LAB = [sys.executable, "-m", "consensus_lab"]
ALL_BYTES = bytes(range(256)) + b"\r\n"
PATIENCE = 180  # seconds


def until(condition: Callable[[], object]) -> None:
    for _ in range(PATIENCE * 10):
        if condition():
            return
        time.sleep(0.1)
    pytest.fail("it has not happened")


@contextmanager
def running(*words: object, **options: object) -> Iterator[subprocess.Popen]:
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with start_apart([*LAB, *map(str, words)], errors="replace", bufsize=1, **pipes, **options) as process:
        try:
            yield process
        finally:
            process.kill()


def line_with(process: subprocess.Popen, *parts: str) -> str:
    for line in process.stdout:
        print(ascii(line))
        if all(part in line for part in parts):
            return line
    pytest.fail(f"it has ended without {parts}")


@contextmanager
def client(hosts: str) -> Iterator[KazooClient]:
    retry = {"max_tries": -1, "max_delay": 0.5}
    zk = KazooClient(hosts, timeout=30, connection_retry=retry, command_retry=retry)
    try:
        zk.start(PATIENCE)
        yield zk
    finally:
        zk.stop()
        zk.close()


@pytest.fixture
def port() -> Iterator[int]:
    with Ports() as ports:
        yield ports.reserve()


def test_a_server_takes_over_a_folder_from_linux_locks_it_and_survives_a_kill(tmp_path: Path, port: int):
    home = tmp_path / "my 数据"
    shutil.copytree(REPO / "tests/project/released/0.1.0/zookeeper/version-2", home / "data/version-2")
    config = write_zoo_cfg(home, port, ["snapCount=4", "autopurge.purgeInterval=1"])
    with running("zk", "serve", config) as first, client(f"{HOST}:{port}") as zk:
        assert zk.get("/app")[0] == b"last"
        for number in range(12):
            zk.create(f"/{number}", ALL_BYTES)
        line_with(first, "snapshot", "written in")
        with running("zk", "serve", config) as second:
            line_with(second, "another server is using this folder")
    with running("zk", "serve", config), client(f"{HOST}:{port}") as zk:
        assert [zk.get(f"/{number}")[0] for number in range(12)] == [ALL_BYTES] * 12


def test_the_shell_stores_an_argument_exactly_as_it_was_given(tmp_path: Path, port: int):
    """On Windows, click would expand these."""
    with running("zk", "serve", write_zoo_cfg(tmp_path, port, [])), client(f"{HOST}:{port}") as zk:
        for path, data in {"/variables": "pa$$word ${PATH} %PATH%", "/pattern": "*.cfg"}.items():
            command = [*LAB, "--lang", "en", "zk", "shell", "-server", f"{HOST}:{port}", "create", path, data]
            subprocess.run(command, cwd=tmp_path, input=b"", capture_output=True, check=True)
            assert zk.get(path)[0] == data.encode()


def test_a_port_in_use_is_named_with_its_cause(tmp_path: Path):
    with socket.create_server((HOST, 0)) as taken:
        config = write_zoo_cfg(tmp_path, taken.getsockname()[1], [])
        with running("zk", "serve", config) as server:
            assert "Address already in use" in line_with(server, "cannot listen")


def test_a_server_answers_more_clients_than_select_takes_on_windows(tmp_path: Path, port: int):
    allow_many_files()
    config = write_zoo_cfg(tmp_path, port, ["maxClientCnxns=0", "nio.sessionlessCnxnTimeout=600000"])
    with running("zk", "serve", config), client(f"{HOST}:{port}") as zk, ExitStack() as stack:
        callers = []
        for _ in range(600):
            callers.append(stack.enter_context(socket.create_connection((HOST, port), PATIENCE)))
            zk.exists("/")  # so the server has accepted it
        for caller in reversed(callers):
            caller.sendall(b"ruok")
            assert caller.recv(4) == b"imok"


@pytest.mark.parametrize(
    "options",
    [(), ("--log", "multi-paxos"), ("--peer", f"{REPO}/lessons/16_ensemble/solution.py:MyPeer")],
    ids=["zab", "log", "peer"],
)
def test_an_ensemble_obeys_and_starts_a_second_time_with_its_data(tmp_path: Path, options: tuple[str, ...]):
    for turn in range(2):
        with running("zk", "ensemble", "--port", three_ports(), "--data", tmp_path, *options) as ensemble:
            with client(line_with(ensemble, "connect to").split()[-1]) as zk:
                zk.retry(zk.ensure_path, f"/turns/{turn}")
                ensemble.stdin.write("kill 3\n")
                line_with(ensemble, "server 3: down")
                zk.retry(zk.set, "/turns", ALL_BYTES)
                assert len(zk.retry(zk.get_children, "/turns")) == turn + 1
            rest, _ = ensemble.communicate("quit\n")
            assert ensemble.returncode == 0, rest


def three_ports() -> int:
    """The first of three free ports in a row."""
    with Ports() as ports:
        return next(first for first in iter(ports.reserve, 0) if ports.claim(first + 1) and ports.claim(first + 2))


@pytest.mark.parametrize(
    ("typed", "shown"), [("pause 3", "3: paused"), ("kill 1 2 3", "3: down")], ids=["paused", "down"]
)
def test_nothing_stays_behind_when_an_ensemble_is_killed(tmp_path: Path, typed: str, shown: str):
    with running("zk", "ensemble", "--port", three_ports(), env=os.environ | {"TMPDIR": str(tmp_path)}) as ensemble:
        line_with(ensemble, ": leader")
        children = psutil.Process(ensemble.pid).children()
        ensemble.stdin.write(f"{typed}\n")
        line_with(ensemble, shown)
        assert len(children) > 3
        assert list(tmp_path.iterdir())
    until(lambda: not list(tmp_path.iterdir()))
    until(lambda: not any(map(is_alive, children)))


def is_alive(process: psutil.Process) -> bool:
    with suppress(psutil.Error):
        return process.is_running() and (psutil.WINDOWS or process.status() != psutil.STATUS_ZOMBIE)
    return False


def test_a_story_runs_on_tcp(tmp_path: Path):
    with running("run", "multi-paxos/normal", "--on", "tcp", cwd=tmp_path) as story:
        output, _ = story.communicate()
    assert story.returncode == 0, output


def test_the_fixture_elects_again_and_its_log_has_every_server(zookeeper_ensemble):
    with client(zookeeper_ensemble.hosts) as zk:
        zk.create("/kept", ALL_BYTES)
    zookeeper_ensemble.kill(old := zookeeper_ensemble.leader)
    assert zookeeper_ensemble.leader != old
    zookeeper_ensemble.restart(old)
    with client(zookeeper_ensemble.host_of(old)) as zk:
        assert zk.get("/kept")[0] == ALL_BYTES
    assert all(f"server {sid}: " in zookeeper_ensemble.log for sid in (1, 2, 3))


@contextmanager
def started(kind: type, folder: Path, options: tuple[str, ...]) -> Iterator[LocalEnsemble]:
    """Three servers on new ports: on a busy machine, wineserver 8 may keep the ports of a killed process open."""
    ensemble = kind(folder, 3, options=options, records=False)
    ensemble.settings = (*kind.settings, "snapCount=100")
    ensemble.prepare()
    try:
        ensemble.start()
        yield ensemble
    finally:
        ensemble.kill()


@contextmanager
def writers(hosts: str, round: int) -> Iterator[set[str]]:
    """Three clients create nodes. The set has the names of those that were acknowledged."""
    acknowledged, over, numbers = set(), threading.Event(), count()

    def write(zk: KazooClient) -> None:
        while not over.wait(0.005):
            with suppress(KazooException, KazooTimeoutError):
                acknowledged.add(zk.create_async(f"/{round}-{next(numbers)}", ALL_BYTES).get(timeout=1)[1:])

    with ExitStack() as clients, ThreadPoolExecutor(3) as threads:
        for zk in [clients.enter_context(client(hosts)) for _ in range(3)]:
            threads.submit(write, zk)
        try:
            yield acknowledged
        finally:
            over.set()


def await_more(acknowledged: set[str]) -> None:
    enough = len(acknowledged) + 50
    until(lambda: len(acknowledged) >= enough)


@pytest.mark.parametrize(
    ("kind", "options"), [(LocalEnsemble, ()), (LogEnsemble, ("multi-paxos",))], ids=["zab", "log"]
)
def test_twenty_rounds_of_kills_under_writers_lose_nothing(tmp_path: Path, kind: type, options: tuple[str, ...]):
    """Each round kills one server, and after more writes the two others. Snapshots are frequent."""
    acknowledged = set()
    for round in range(20):
        with started(kind, tmp_path, options) as ensemble, writers(ensemble.connect_string, round) as written:
            await_more(written)
            ensemble.servers[round % 3 + 1].kill()
            await_more(written)
            assert not [server.last_line() for server in ensemble.servers.values() if server.has_failed]
            ensemble.kill()
        acknowledged |= written
    with started(kind, tmp_path, options) as ensemble:
        for server in ensemble.servers.values():
            with client(f"{HOST}:{server.port}") as zk:
                zk.retry(zk.sync, "/")
                assert acknowledged <= set(zk.retry(zk.get_children, "/"))
    print(f"{len(acknowledged)} acknowledged writes are on all three servers")
