"""`consensus-lab zk ensemble`, as a teacher uses it: real processes, ended and started by what is typed."""

import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from threading import Timer

import pytest
from kazoo.client import KazooClient

from consensus_lab.scenarios.replay import load_trace, replay
from tests.patience import PATIENCE
from tests.ports import first_of_free_ports

pytestmark = pytest.mark.long

RULES = """
from consensus_lab.protocols.zab.peer import Peer

class Committing(Peer):
    def may_commit(self, zxid):
        if zxid.counter > 3:
            raise ValueError("what now?")
        return super().may_commit(zxid)
"""


class Typed:
    """The command, with somebody who reads and types."""

    def __init__(self, *options: str) -> None:
        command = [sys.executable, "-m", "consensus_lab", "zk", "ensemble", *options]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        self.limit = Timer(PATIENCE, self.process.terminate)  # else a line that never comes is awaited for ever

    def type(self, line: str) -> None:
        assert self.process.stdin is not None
        self.process.stdin.write(f"{line}\n")
        self.process.stdin.flush()

    def until(self, pattern: str) -> re.Match[str]:
        """Read until a line says so."""
        assert self.process.stdout is not None
        self.limit.cancel()  # each line has the whole time
        self.limit = Timer(PATIENCE, self.process.terminate)
        self.limit.start()
        for line in self.process.stdout:
            if found := re.search(pattern, line):
                return found
        raise AssertionError(f"it ended, and never said {pattern}")


@contextmanager
def ensemble(*options: str) -> Iterator[Typed]:
    typed = Typed("--port", str(first_of_free_ports(3)), *options)
    with typed.process:  # which closes both pipes and waits
        try:
            yield typed
        finally:
            typed.limit.cancel()
            typed.process.terminate()
    assert typed.process.returncode == 0


@contextmanager
def client(hosts: str) -> Iterator[KazooClient]:
    with ExitStack() as ending:
        found = KazooClient(hosts, timeout=20)
        ending.callback(found.close)
        ending.callback(found.stop)
        found.start(timeout=60)
        yield found


def test_a_leader_is_killed_and_everything_goes_on():
    with ensemble() as typed:
        hosts = typed.until(r"connect to +(\S+)")[1]
        leader = typed.until(r"server (\d): leader")[1]
        with client(hosts) as writer:
            writer.create("/before", b"1")
            typed.type("kill leader")
            typed.until(rf"server {leader}: down")
            typed.type("status")  # the line that says so may name the next leader, too
            typed.until(r"server \d: leader")
            typed.type(f"start {leader}")
            typed.until(rf"server {leader}: follower")
        with client(hosts.split(",")[int(leader) - 1]) as reader:
            reader.sync("/")
            assert reader.get("/before")[0] == b"1"


@pytest.mark.soak_only(
    ci_runs="test_a_rule_that_loops_and_one_that_raises_are_named",
    in_file="tests/zookeeper/serve/on_log/test_ensemble_on_a_log.py",
    cases=["never ends"],
)
@pytest.mark.parametrize(
    ("body", "told"),
    [('raise ValueError("what now?")', r"raised ValueError: what now\?"), ("while True: pass", "was stopped")],
    ids=["raises", "never ends"],
)
def test_a_rule_that_raises_or_never_ends_stops_its_server_with_a_sentence(body: str, told: str, tmp_path: Path):
    rules = tmp_path / "mine.py"
    rules.write_text(RULES.replace('raise ValueError("what now?")', body))
    with ensemble("--peer", f"{rules}:Committing") as typed:
        hosts = typed.until(r"connect to +(\S+)")[1]
        typed.until(r"server \d: leader")
        with client(hosts) as writer:
            for number in range(5):
                writer.create_async(f"/{number}")
            typed.until(rf"down: rule may_commit {told}.* \(.*mine\.py, line 7\)")


def test_what_happened_becomes_a_trace(tmp_path: Path):
    trace = tmp_path / "class.trace"
    with ensemble("--trace", str(trace)) as typed:
        hosts = typed.until(r"connect to +(\S+)")[1]
        leader = typed.until(r"server (\d): leader")[1]
        with client(hosts) as writer:
            writer.create("/before", b"1")
            typed.type("kill leader")
            typed.until(rf"server {leader}: down")
            writer.retry(writer.create, "/after")
        typed.type("quit")
        typed.until("open it with: consensus-lab play")
        typed.process.wait(PATIENCE)
    replayed = replay(*load_trace(trace))
    assert replayed.diverged is None
    assert not list(replayed.violations())
    text = trace.read_text()
    assert f"n{leader} ends" in text
    assert text.index("creates /before") < text.index("creates /after")
