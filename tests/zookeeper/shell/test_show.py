"""`consensus-lab zk show` in a real terminal, with real servers."""

import asyncio
import os
import re
import shlex
import socket
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from tempfile import mkdtemp
from unittest.mock import Mock

import pytest
from click.testing import CliRunner

from consensus_lab.zookeeper.commands import command
from consensus_lab.zookeeper.serve.faults.child import Child
from consensus_lab.zookeeper.shell.show import Show
from tests.conftest import needs
from tests.patience import until
from tests.ports import first_of_free_ports
from tests.tui.terminal import Terminal

pytestmark = pytest.mark.long


def listens(port: int) -> bool:
    with socket.socket() as asked:
        return asked.connect_ex(("127.0.0.1", port)) == 0


@contextmanager
def show(folder: Path, port: int, *options: str) -> Iterator[Terminal]:
    """Leaving the block closes the terminal, and waits until no server is left."""
    words = [sys.executable, "-m", "consensus_lab", "zk", "show", "--port", str(port), *options]
    line = f"env -u COLUMNS -u LINES {shlex.join(words)}; echo exit code $?; cat"
    lab = Terminal(needs("tmux"), Path(mkdtemp(dir=folder, prefix="")), 80, 24, line)
    try:
        sees(lab, f"ZooKeeper at 127.0.0.1:{port},")
        yield lab
    finally:
        lab.close()
        until(lambda: not any(map(listens, range(port, port + 3))))


def sees(lab: Terminal, *words: str) -> None:
    lab.wait(lambda text: all(each in " ".join(text.split()) for each in words))


def shows_a_stat_both_ways(lab: Terminal) -> None:
    lab.keys("stat /pizza", "Enter")
    sees(lab, "cZxid = 1.2 = 0x100000002", "esc closes")
    lab.keys("Enter")
    sees(lab, "cZxid = 1.2 = 0x100000002 …")


def has_one_name_for_a_session(lab: Terminal) -> None:
    text = lab.wait_for_frame(lambda text: "● live" in text)
    last_round = int(re.findall(r" \d+/(\d+)", text)[0])
    for earlier_round in reversed(range(last_round)):  # The round in which a write starts names its session.
        lab.keys("Left")
        text = lab.wait_for_frame(re.compile(f" {earlier_round}/{last_round}").search)
        if "Session 0x" in text:
            break
    (session,) = re.findall(r"Session (0x\w+) creates /pizza", text)
    lab.keys("End")
    sees(lab, "● live")
    lab.keys("f")
    sees(lab, "⏎ follow it", "/pizza")
    lab.keys("Escape")
    sees(lab, "c crash")
    lab.keys("Enter", "sessions", "Enter")
    sees(lab, f"{session} at server")
    lab.keys(f"drop {session}", "Enter")
    sees(lab, "closed 1 connection")
    lab.keys("Escape")
    sees(lab, "c crash")


def test_a_class_writes_breaks_real_servers_and_finds_its_data_the_next_time(tmp_path: Path) -> None:
    port, data = first_of_free_ports(3), ("--data", str(tmp_path / "data"))
    with show(tmp_path, port, *data) as lab:
        lab.keys("create /pizza [red]hot", "Enter")
        sees(lab, "Created /pizza")
        lab.keys("Escape")
        sees(lab, "c crash")
        lab.keys(*"+++")
        sees(lab, "● live", "pizza '[red]hot'", "that 1.2 is committed")
        has_one_name_for_a_session(lab)
        lab.keys("c", "1")
        sees(lab, "n1 down", "✗ down")
        assert not listens(port)
        lab.keys("P", "2", "Enter")
        sees(lab, "NETWORK SPLIT", "h heal")
        lab.keys("Enter", "set /pizza cold", "Enter")
        sees(lab, "waits for the answer to: set /pizza cold")
        lab.keys("C-c")
        sees(lab, "exit code 0")
        assert not any(map(listens, range(port, port + 3)))
    with show(tmp_path, port, *data) as lab:
        lab.keys("ls /", "Enter")
        sees(lab, "[pizza, zookeeper]", "│ pizza '")
        shows_a_stat_both_ways(lab)
        lab.keys("Escape")
        sees(lab, "p pause")
        lab.keys("p", "3")
        sees(lab, "n3 paused")  # and so it must end when the terminal is closed


@pytest.mark.soak_only(ci_runs="test_a_class_writes_breaks_real_servers_and_finds_its_data_the_next_time")
def test_a_leader_that_is_cut_off_logs_a_write_and_drops_it_after_the_partition(tmp_path: Path) -> None:
    with show(tmp_path, first_of_free_ports(3)) as lab:
        lab.keys("create /pizza hot", "Enter")
        sees(lab, "Created /pizza", "pizza 'hot'", "● live")
        leader = re.findall(r"n(\d) leader", lab.wait(lambda text: re.search(r"n\d leader", text)))[-1]
        lab.keys(f"connect {leader}", "Enter")
        sees(lab, "begins")
        lab.keys(f"partition {leader}", "Enter")
        sees(lab, "split")
        lab.keys("set /pizza cold", "Enter")
        sees(lab, "waits for the answer to: set /pizza cold", "pizza 'hot'")
        lab.wait(lambda text: re.search(rf"n[^{leader}] leader", text) and "waits for the answer" not in text)
        lab.keys("heal", "Enter")
        sees(lab, f"n{leader} follower", "● live", "pizza 'hot'")


@pytest.mark.soak_only(ci_runs="test_a_class_writes_breaks_real_servers_and_finds_its_data_the_next_time")
def test_the_board_and_the_shell_say_that_a_session_has_expired(tmp_path: Path) -> None:
    with show(tmp_path, first_of_free_ports(3)) as lab:
        lab.keys("create -e /mine", "Enter")
        sees(lab, "Created /mine")
        lab.keys("expire /mine", "Enter")
        sees(lab, "expires, which deletes /mine")
        lab.keys("ls /", "Enter")
        sees(lab, "the session has expired")


@pytest.mark.soak_only(ci_runs="test_a_class_writes_breaks_real_servers_and_finds_its_data_the_next_time")
def test_it_runs_on_a_log(tmp_path: Path) -> None:
    with show(tmp_path, first_of_free_ports(3), "--log", "multi-paxos") as lab:
        lab.keys("create /pizza hot", "Enter")
        sees(lab, "Created /pizza", "pizza 'hot'")
        lab.keys("quit", "Enter")
        sees(lab, "exit code 0")


def test_the_start_waits_for_a_recording_that_is_missing_for_a_moment() -> None:
    server = Mock(has_failed=False)
    server.recording.stat.side_effect = [FileNotFoundError, Mock(st_size=1)]
    real = Show(Mock(servers={1: server}))
    real._ensemble_thread = Mock()
    real._shell_thread = Mock()
    assert real.__enter__() is real
    assert server.recording.stat.call_count == 2


def test_a_request_waits_for_the_faults_that_were_typed_before_it() -> None:
    real = Show(Mock(servers={}))
    for line in ("partition 3", "set /pizza cold", "heal"):
        real.enter(line)
    assert (asyncio.run(real.readline()), real._requests.empty()) == (b"partition 3\n", True)
    assert (asyncio.run(real.readline()), real._requests.get_nowait()) == (b"heal \n", "set /pizza cold")


@pytest.mark.skipif(not hasattr(os, "getpriority"), reason="Windows has no niceness")
def test_the_servers_have_a_lower_priority_than_the_screen(tmp_path: Path) -> None:
    server = Child([sys.executable, "-c", "import sys; sys.stdin.read()"], tmp_path / "log")
    Show(Mock(servers={1: server}))
    server.start()
    try:
        own_niceness = os.getpriority(os.PRIO_PROCESS, 0)
        assert os.getpriority(os.PRIO_PROCESS, server.process.pid) >= min(own_niceness + 5, 19)
    finally:
        server.kill()


def test_a_session_at_a_dead_server_is_sent_to_the_leader_if_there_is_one() -> None:
    real = Show(Mock(servers={}))
    real.ensemble.describe.return_value = "server 1: down; server 2: leader, cut off; server 3: leader"
    assert real._way_out() == ". Server 3 leads, and `connect 3` begins a new session there"
    real.ensemble.describe.return_value = "server 1: down; server 2: looking; server 3: down"
    assert real._way_out() == ""


HASTY = """from consensus_lab.protocols.zab.primary import Primary

class Hasty(Primary):
    def may_commit(self, zxid):
        return next(iter(self.outstanding)) == zxid and len(self.outstanding[zxid]) >= 1
"""


@pytest.mark.soak_only(
    ci_runs="test_the_visit_tells_what_a_wrong_rule_really_does",
    in_file="tests/zookeeper/teaching/visit/test_guided_visit.py",
)
def test_a_write_that_hasty_rules_lose_is_told_and_its_client_finds_a_way_out(tmp_path: Path) -> None:
    (file := tmp_path / "mine.py").write_text(HASTY)
    with show(tmp_path, first_of_free_ports(3), "--peer", f"{file}:Hasty") as lab:
        leads = re.compile(r"now:.*n(\d) leader").search
        leader = leads(lab.wait(leads))[1]
        lab.keys("connect leader", "Enter", "create /a 1", "Enter")
        sees(lab, "Created /a")
        lab.keys(f"partition {leader}", "Enter", "create /solo x", "Enter")
        sees(lab, "Created /solo")
        sees(lab, f"A committed write is lost: n{leader} had committed 1.3", "solo LOST")
        sees(lab, f"n{leader} looking, cut off")
        lab.keys("heal", "Enter")
        lab.wait(re.compile(f"now:.*n{leader} follower").search)
        lab.keys("ls /", "Enter")
        sees(lab, "turns this client away")
        lab.keys("connect", "Enter", "ls /", "Enter")
        sees(lab, "[a, zookeeper]")


def test_without_a_terminal_it_names_the_command_that_needs_none() -> None:
    result = CliRunner().invoke(command, ["show"])
    assert (result.exit_code, "zk ensemble" in result.output) == (2, True)
