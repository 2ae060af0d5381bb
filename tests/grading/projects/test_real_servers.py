"""After each stage of project 21, one sentence says what to try on real servers. These tests try it."""

import re
import shlex
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.tasks import experiment_after
from consensus_lab.grading.workbook import start
from consensus_lab.protocols.replicated_log import Compact
from consensus_lab.user_code.user_modules import load_module
from tests.conftest import needs
from tests.patience import until
from tests.ports import first_of_free_ports
from tests.tools.bench.projects_audit import Attempt
from tests.tui.terminal import Terminal
from tests.zookeeper.serve.ensemble.test_local_ensemble import client
from tests.zookeeper.shell.test_show import listens, sees, show

LOG = find_lesson("21_log")
LAST_PARTS = {2: "2.4", 3: "3.3"}
NO_ANSWER = re.compile("ConnectionLoss|session has expired")
NEVER_SHORTER = "without stage 8 the log never gets shorter"


def sentence_after(stage: int, file: str = "README.md") -> str:
    return experiment_after(LOG.exercise(stage), LOG.read(file))


def answer_to(stage: int) -> str:
    """An answer with only what the handout has asked for up to the end of this stage."""
    return Attempt("21", LAST_PARTS.get(stage, str(stage))).text()


class Board:
    """The live board, at whose prompt a learner follows the sentence for a stage."""

    def __init__(self, terminal: Terminal, stage: int) -> None:
        self.terminal = terminal
        self.untried = set(re.findall(r"`(.*?)`", sentence_after(stage)))

    def type(self, command: str, *answer: str) -> None:
        self.untried.discard(command)
        self.terminal.keys(command, "Enter")
        sees(self.terminal, *answer)

    def roles(self, pattern: str) -> re.Match[str]:
        """Wait until the line with the servers' present roles matches this pattern."""
        line = re.compile(f"now: .*{pattern}")
        return line.search(self.terminal.wait(line.search))

    def leader(self) -> str:
        """Wait until all three servers serve, and return the number of their leader."""
        return self.roles(r"(?<=now: )(?=(?:s\d (?:leader|follower)(?:; |\n)){3}).*s(\d) leader")[1]

    def write(self, node: str = "/pizza hot") -> None:
        """Create a node. On a busy machine a server may drop its client, who then tries again, as a learner would."""
        path = node.split()[0]
        done = re.compile(f"Created {path}|already exists: {path}")
        for _ in range(5):
            self.type(f"create {node}")
            if done.search(self.terminal.wait(lambda text: done.search(text) or NO_ANSWER.search(text))):
                return
            self.type("status")  # Its lines take the place of the failure.
            self.terminal.wait(lambda text: not NO_ANSWER.search(text))
        pytest.fail(f"the servers never accepted the write:\n{self.terminal.glass()}")

    def start_in_vain(self, server: str) -> None:
        """Start a server, and see that it still doesn't serve after the others have committed another write."""
        self.type(f"start {server}")
        self.roles(f"s{server} looking")
        self.write("/pasta cold")
        assert re.search(f"now: .*s{server} looking", self.terminal.glass())

    def hosts(self) -> list[str]:
        return re.findall(r"127\.0\.0\.1:\d+", self.terminal.glass())[:3]

    def has_pizza_at(self, server: str) -> bool:
        with client(self.hosts()[int(server) - 1]) as reader:
            reader.retry(reader.sync, "/")
            return reader.retry(reader.exists, "/pizza") is not None


def another_server_takes_over(board: Board) -> None:
    board.write()
    old = board.leader()
    board.type("kill leader")
    board.roles(rf"s[^{old}] leader")
    board.type("get /pizza")
    board.terminal.wait(lambda text: re.search(r"› get /pizza\n hot\n", text))
    board.start_in_vain(old)


def a_server_catches_up(board: Board) -> None:
    board.type("cut 1")
    board.roles("s1 looking")
    board.write()
    board.type("heal")
    board.leader()
    assert board.has_pizza_at("1")
    board.type("kill 1")
    board.roles("s1 down")
    board.start_in_vain("1")


def the_data_survives(board: Board) -> None:
    board.write()
    board.type("kill 1 2 3", "at most 0 of 3", "now: s1 down; s2 down; s3 down")
    board.type("start 1 2 3")
    board.leader()
    board.terminal.wait(lambda text: "● live" in text and "✗ down" not in text)  # The picture has not ended.
    assert board.has_pizza_at("1")


def an_isolated_leader_catches_up(board: Board) -> None:
    old = board.leader()
    board.type("cut leader")
    board.roles(f"s{old} looking")
    board.write()
    board.type("heal")
    board.leader()
    assert board.has_pizza_at(old)


def a_paused_leader_steps_down(board: Board) -> None:
    old = board.leader()
    board.type("pause leader")
    board.roles(rf"s[^{old}] leader")
    board.type(f"resume {old}")
    board.roles(f"s{old} follower")


def kazoo_writes(board: Board) -> None:
    with client(",".join(board.hosts())) as writer:
        for number in range(200):
            writer.retry(writer.ensure_path, f"/slice{number}")
        assert writer.exists("/slice199")


def a_majority_is_needed(board: Board) -> None:
    board.type("kill 1")
    board.roles("s1 down")
    board.write()
    board.type("kill 2")
    board.roles("s2 down; s3 looking")


EXPERIMENTS = {
    2: another_server_takes_over,
    3: a_server_catches_up,
    4: the_data_survives,
    5: an_isolated_leader_catches_up,
    6: a_paused_leader_steps_down,
    7: kazoo_writes,
    8: a_majority_is_needed,
}


@contextmanager
def learning(folder: Path) -> Iterator[Terminal]:
    """`learn` in a real terminal, on an answer to stage 1."""
    book = start(LOG, folder / "21_log")
    book.write(answer_to(1))
    words = [sys.executable, "-m", "consensus_lab", "learn", "continue", str(book.exercise)]
    terminal = Terminal(needs("tmux"), folder, 80, 24, f"env -u COLUMNS -u LINES {shlex.join(words)}")
    try:
        yield terminal
    finally:
        terminal.close()


@pytest.mark.long
def test_after_stage_1_a_key_starts_real_servers_that_stop_without_their_leader(tmp_path: Path):
    with learning(tmp_path) as terminal:
        sees(terminal, "press z", sentence_after(1).replace("`", ""))
        until(terminal.takes_single_keys)
        terminal.keys("z")
        board = Board(terminal, 1)
        assert board.leader() == "1"
        ports = [int(host.partition(":")[2]) for host in board.hosts()]
        board.write()
        board.type("kill leader")
        board.roles("s1 down; s2 looking; s3 looking")
        assert not board.untried
        terminal.keys("C-c")
        sees(terminal, "Press n for stage 2")
        until(lambda: not any(map(listens, ports)))


@pytest.mark.soak(in_ci=["4"], covering="elections, and a restart of all servers; stage 1 has a test of its own")
@pytest.mark.parametrize("stage", EXPERIMENTS)
def test_real_servers_do_what_the_sentence_says(stage: int, tmp_path: Path):
    answer = tmp_path / "exercise.py"
    answer.write_text(answer_to(stage), "utf-8")
    if NEVER_SHORTER in sentence_after(stage):
        assert not load_module(answer).Server.hears(Compact)
    with show(tmp_path, first_of_free_ports(3), "--log", f"{answer}:Server") as terminal:
        board = Board(terminal, stage)
        board.leader()
        EXPERIMENTS[stage](board)
        assert not board.untried


@pytest.mark.parametrize("stage", [stage.number for stage in LOG.exercises])
def test_both_languages_name_the_same_commands(stage: int):
    english = sentence_after(stage)
    chinese = sentence_after(stage, "README.zh.md")
    assert english
    assert chinese
    assert re.findall(r"`.*?`", english) == re.findall(r"`.*?`", chinese)
