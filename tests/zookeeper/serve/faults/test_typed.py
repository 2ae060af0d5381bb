"""Faults that are typed into `consensus-lab zk ensemble`, on real processes."""

from __future__ import annotations

import socket
import time
from pathlib import Path

import pytest
from click.testing import CliRunner
from kazoo.exceptions import ConnectionLoss

from consensus_lab.cli import main
from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.zookeeper.serve.recordings.following import Following
from tests.patience import PATIENCE, until
from tests.zookeeper.serve.ensemble.test_local_ensemble import Typed, client, ensemble, first_of_free_ports

ALL_SERVE = r"^(server \d: (leader|follower)(; |$)){3}$"


def await_caption(followed: Following, caption: str) -> None:
    def is_shown() -> bool:
        time.sleep(0.05)  # asking takes no time here
        followed.news()
        return any(caption in told for told in followed.captions.values())

    until(is_shown)


@pytest.mark.long
def test_each_fault_is_answered_and_the_board_and_the_trace_follow(tmp_path: Path) -> None:
    trace, data = tmp_path / "class.trace", tmp_path / "data"
    with ensemble("--trace", str(trace), "--data", str(data)) as typed:

        def answer(line: str, pattern: str) -> str:
            typed.type(line)
            return typed.until(pattern)[1]

        hosts = typed.until(r"connect to +(\S+)")[1]
        typed.until(ALL_SERVE)
        with client(hosts) as zk:
            zk.create("/mine", ephemeral=True)
            id = answer("sessions", r"^(0x\w+)  at server \d, timeout 20 s, owns /mine$")
            answer("lose create /once", "(the next create on /once)")
            with pytest.raises(ConnectionLoss):
                zk.create("/once")
            typed.until(f"lost the answer to `create /once` of session {id}")
            assert answer("expire /mine", r"session (\w+) has expired; deleted: /mine") == id
        old = answer("partition leader", r"the network is split: (\d) \| \d \d")
        answer("advance 10", "(time has moved on by 10 s)")
        answer("status", rf"server ([^{old}]): leader")
        answer("heal", "(all servers reach each other again)")
        typed.until(ALL_SERVE)
        await_caption(Following(data), "The network is whole again.")
        answer("quit", "(open it with)")
        typed.process.wait(PATIENCE)
    replayed = replay(*load_trace(trace))
    assert replayed.diverged is None
    assert not list(replayed.violations())
    _, during = trace.read_text().split(f"The network is split: n{old} | ")
    assert " leads\n" in during.split("The network is whole again.")[0]


@pytest.mark.long
def test_without_a_recording_and_after_kill_9_nothing_is_left_not_even_a_paused_server() -> None:
    port = first_of_free_ports(2)
    typed = Typed("--port", str(port), "--size", "2", "--no-record")
    with typed.process:
        try:
            folder = Path(typed.until(r"logs +(\S+)/server\*")[1])
            typed.until(r"server \d: leader")
            assert not list(folder.glob("server*/heard.jsonl"))
            typed.type("pause 1")
            typed.until("server 1: paused")
        finally:
            typed.limit.cancel()
            typed.process.kill()
    until(lambda: time.sleep(0.05) or not (folder.exists() or listens(port) or listens(port + 1)))


def listens(port: int) -> bool:
    with socket.socket() as asking:
        return asking.connect_ex(("127.0.0.1", port)) == 0


def test_a_trace_needs_the_recording(tmp_path: Path) -> None:
    result = CliRunner().invoke(main, ["zk", "ensemble", "--no-record", "--trace", str(tmp_path / "a.trace")])
    assert (result.exit_code, "leave out --no-record or --trace" in result.output) == (2, True)
