"""Times how `consensus-lab play` opens, as a terminal sees it: its first frame, and the frame of its first key.

Each start follows one of an empty Textual app, so that both meet the same load. The start page should take at most
2 times as long as that app, and a story at most 2.5 times. Every start has empty settings, like a new user's.
"""

from __future__ import annotations

import os
import tempfile
import time
from statistics import median
from typing import NamedTuple
from unittest.mock import patch

from tests.tools.bench.screen import EMPTY_APP, Terminal

SIZE = (120, 40)
STARTS = 7
READING_SECONDS = 1.0
"""How long the user looks at the first frame before pressing a key."""
IN_FIRST_FRAME = "q leave"
"""The end of the last row of the start page and of a board."""


class Key(NamedTuple):
    name: str
    typed: bytes
    in_its_frame: str


class Start(NamedTuple):
    """The seconds that one start took."""

    empty_app: float
    first_frame: float
    first_key: float


FIRST_KEYS = {
    "play": (
        Key("Enter (the tour)", b"\r", "esc start page"),
        Key("2 and Enter (the first step)", b"2\r", "watch the run"),
        Key("→ (the stories)", b"\x1b[C", "f free board"),
    ),
    "play paxos/duel": (Key("→", b"\x1b[C", "1/13"), Key("l", b"l", "l board"), Key("e", b"e", "space-time")),
}


def time_empty_app() -> float:
    terminal = Terminal(EMPTY_APP, *SIZE)
    try:
        return terminal.first_paint()
    finally:
        terminal.close()


def time_start(command: str, key: Key) -> Start:
    empty_app = time_empty_app()
    with tempfile.TemporaryDirectory() as settings, patch.dict(os.environ, XDG_CONFIG_HOME=settings):
        terminal = Terminal(["-m", "consensus_lab", *command.split(), "--lang", "en"], *SIZE)
        try:
            first_frame = terminal.wait_for(IN_FIRST_FRAME) - terminal.begun
            terminal.answer(quiet=READING_SECONDS, limit=READING_SECONDS)
            pressed = time.perf_counter()
            os.write(terminal.fd, key.typed)
            first_key = terminal.wait_for(key.in_its_frame) - pressed
        finally:
            terminal.close()
    return Start(empty_app, first_frame, first_key)


def main() -> None:
    for command, keys in FIRST_KEYS.items():
        for key in keys:
            time_start(command, key)  # This compiles the modules.
        starts_by_key = {key: [time_start(command, key) for _ in range(STARTS)] for key in keys}
        starts = [start for of_one_key in starts_by_key.values() for start in of_one_key]
        first_frame = median(start.first_frame for start in starts)
        empty_app = median(start.empty_app for start in starts)
        ratio = median(start.first_frame / start.empty_app for start in starts)
        print(f"{command}: first frame {first_frame:.2f} s, {ratio:.2f} times an empty Textual app ({empty_app:.2f} s)")
        for key, of_one_key in starts_by_key.items():
            print(f"  {key.name}: {median(start.first_key for start in of_one_key) * 1000:.0f} ms", flush=True)
