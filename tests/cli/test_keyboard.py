"""Each key that is pressed in a real terminal is read once, also after a key that sends several bytes."""

import os
import pty
import signal
import termios
from collections.abc import Iterator
from typing import BinaryIO

import pytest

from consensus_lab.cli.learn_session import single_keys
from tests.patience import PATIENCE


@pytest.fixture
def keyboard(monkeypatch: pytest.MonkeyPatch) -> Iterator[BinaryIO]:
    """What is written to it arrives at standard input, through a terminal."""
    outside, inside = pty.openpty()
    with open(outside, "wb", buffering=0) as keys, open(inside, encoding="utf-8") as stdin:
        monkeypatch.setattr("sys.stdin", stdin)
        yield keys


def press(keyboard: BinaryIO, typed: str) -> str:
    """Open the keyboard anew, as `learn` does for each key, type this, and read one key."""
    with single_keys() as read:
        keyboard.write(typed.encode())
        return read(PATIENCE if typed else 0)


@pytest.mark.parametrize(
    "first", ["x", "\r", "\x1b", "\x1b[A", "\x1bOP", "\x1b[1;5C", "\x1b[1;3A", "\x1bq", "\x1b[99~", "é", "提", "🙂"]
)
def test_keys_are_read_one_by_one(first: str, keyboard: BinaryIO):
    assert [press(keyboard, typed) for typed in (first, "hl", "", "")] == [first, "h", "l", ""]


def test_a_key_that_was_pressed_during_the_grading_is_kept(keyboard: BinaryIO):
    keyboard.write(b"n")
    with single_keys() as read:
        assert read(PATIENCE) == "n"


def test_ctrl_c_interrupts_and_leaves_the_terminal_as_it_was(keyboard: BinaryIO):
    before = termios.tcgetattr(keyboard)
    with pytest.raises(KeyboardInterrupt):
        press(keyboard, "\x03")
    assert termios.tcgetattr(keyboard) == before


def test_ctrl_z_suspends_with_a_terminal_that_echoes(keyboard: BinaryIO, monkeypatch: pytest.MonkeyPatch):
    sent = []
    monkeypatch.setattr(os, "kill", lambda _, number: sent.append((number, termios.tcgetattr(keyboard)[3])))
    press(keyboard, "\x1a")
    assert [(number, bool(flags & termios.ECHO)) for number, flags in sent] == [(signal.SIGTSTP, True)]


def test_a_terminal_that_hangs_up_ends_the_wait(keyboard: BinaryIO):
    with single_keys() as read:
        keyboard.close()
        with pytest.raises(EOFError):
            read(PATIENCE)
