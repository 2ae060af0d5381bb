"""Keys at the prompt, and the history that it keeps."""

import os
import stat
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from prompt_toolkit.application import create_app_session
from prompt_toolkit.input import create_pipe_input
from prompt_toolkit.output import DummyOutput

from consensus_lab.zookeeper.shell.prompt import MOST_LINES, LineHistory, Prompt, ShellCompleter
from consensus_lab.zookeeper.shell.shell import history_file

CTRL_C, CTRL_D = "\x03", "\x04"


@contextmanager
def prompt_with(keys: str, history: Path, write: Callable[[object], None] = print) -> Iterator[Prompt]:
    """A prompt at which these keys are pressed. Completing a path makes an event arrive."""

    def children(path: str) -> list[str]:
        prompt.print_above("event")
        return ["node"]

    with create_pipe_input() as keyboard, create_app_session(keyboard, DummyOutput()):
        keyboard.send_text(keys)
        prompt = Prompt("zk> ", history, ShellCompleter([], children), write)
        yield prompt


def typed(keys: str, history: Path) -> list[str]:
    with prompt_with(keys + CTRL_D, history) as prompt:
        return list(filter(None, prompt.lines()))


def remembered(history: Path) -> list[str]:
    return LineHistory(history).load_history_strings()[::-1]


def test_a_second_start_has_the_commands_of_the_first_and_nobody_else_can_read_them(tmp_path: Path) -> None:
    history = tmp_path / "new" / "history"
    assert typed("ls /\rget /é\r", history) == remembered(history) == ["ls /", "get /é"]
    assert stat.S_IMODE(history.stat().st_mode) == 0o600


def test_ctrl_c_discards_a_line_and_ends_the_shell_on_an_empty_one(tmp_path: Path) -> None:
    with prompt_with(f"deleteall /a{CTRL_C}ls /\r{CTRL_C}", tmp_path / "history") as prompt:
        lines = filter(None, prompt.lines())
        assert next(lines) == "ls /"
        with pytest.raises(KeyboardInterrupt):
            next(lines)
    assert remembered(tmp_path / "history") == ["ls /"]


def test_pasted_lines_are_separate_commands(tmp_path: Path) -> None:
    assert typed("\x1b[200~ls /\r\nget /a\r\x1b[201~\r", tmp_path / "history") == ["ls /", "get /a"]


def test_an_event_that_arrives_together_with_enter_is_printed_before_the_answer(tmp_path: Path) -> None:
    printed: list[object] = []
    with prompt_with(f"get /\t\r{CTRL_D}", tmp_path / "history", printed.append) as prompt:
        for line in prompt.lines():
            prompt.print_above(f"answer to {line}")
    assert printed == ["event", "answer to get /node"]


@pytest.mark.parametrize(
    "content",
    [
        pytest.param(b"ls /\nget /\xc3\xa9\n", id="readline"),
        pytest.param(b"_HiStOrY_V2_\nls\\040/\nget\\040/\\303\\251\n", id="editline"),
        pytest.param(b"\0\0\xff\nls /\n\nget /\xc3\xa9", id="damaged"),
    ],
)
def test_an_existing_history_is_read_and_continued(tmp_path: Path, content: bytes) -> None:
    (history := tmp_path / "history").write_bytes(content)
    assert remembered(history) == ["ls /", "get /é"]
    LineHistory(history).store_string("quit")
    assert remembered(history) == ["ls /", "get /é", "quit"]


def test_the_history_keeps_only_the_newest_lines(tmp_path: Path) -> None:
    lines = [f"get /{number}" for number in range(MOST_LINES + 5)]
    (history := tmp_path / "history").write_text("\n".join(lines))
    assert remembered(history) == history.read_text().splitlines() == lines[5:]


@pytest.mark.parametrize("spoil", [Path.mkdir, os.mkfifo, lambda path: path.symlink_to(path / "loop")])
def test_a_history_that_cannot_be_used_does_not_stop_the_prompt(tmp_path: Path, spoil: Callable[[Path], None]) -> None:
    spoil(tmp_path / "history")
    assert typed("ls /\r", tmp_path / "history") == ["ls /"]


def test_a_user_without_a_home_gets_a_prompt() -> None:
    assert typed("ls /\r", history_file({"XDG_STATE_HOME": "~no-such-user"})) == ["ls /"]
