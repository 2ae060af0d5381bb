"""Times how `consensus-lab play` opens, as a terminal sees it: its first frame, and the frame of its first key.

Each start follows one of an empty Textual app, so that both meet the same load. The start page should take at most
2 times as long as that app, and a story at most 2.5 times. Every start has empty settings, like a new user's.
It needs uv.
"""

import os
import tempfile
import time
from pathlib import Path
from statistics import median
from typing import NamedTuple
from unittest.mock import patch

import psutil

from tests.tools.bench.installations import INSTALLERS, Seconds, installed_by, median_of, users_environment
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

    empty_app: Seconds
    first_frame: Seconds
    first_key: float


FIRST_KEYS = {
    "play": (
        Key("Enter (the tour)", b"\r", "esc start page"),
        Key("2 and Enter (the first step)", b"2\r", "watch the run"),
        Key("→ (the stories)", b"\x1b[C", "f free board"),
    ),
    "play paxos/duel": (Key("→", b"\x1b[C", "1/13"), Key("l", b"l", "l board"), Key("e", b"e", "space-time")),
}


def cpu_time_of(terminal: Terminal) -> float:
    """The seconds that all the threads of the screen have computed so far."""
    times = psutil.Process(terminal.pid).cpu_times()
    return times.user + times.system


def time_empty_app(python: Path) -> Seconds:
    terminal = Terminal(EMPTY_APP, *SIZE, python=str(python))
    try:
        return Seconds(terminal.first_paint(), cpu_time_of(terminal))
    finally:
        terminal.close()


def time_start(python: Path, command: str, key: Key) -> Start:
    with tempfile.TemporaryDirectory() as home, patch.dict(os.environ, users_environment(Path(home)), clear=True):
        empty_app = time_empty_app(python)
        program = str(python.with_name("consensus-lab"))
        terminal = Terminal([program, *command.split(), "--lang", "en"], *SIZE, python=str(python))
        try:
            first_frame = Seconds(terminal.wait_for(IN_FIRST_FRAME) - terminal.begun, cpu_time_of(terminal))
            terminal.answer(quiet=READING_SECONDS, limit=READING_SECONDS)
            pressed = time.perf_counter()
            os.write(terminal.fd, key.typed)
            first_key = terminal.wait_for(key.in_its_frame) - pressed
        finally:
            terminal.close()
    return Start(empty_app, first_frame, first_key)


def print_first_frame(command: str, starts: list[Start]) -> None:
    first_frame = median_of([start.first_frame for start in starts])
    empty_app = median_of([start.empty_app for start in starts])
    clock_ratio = median(start.first_frame.clock / start.empty_app.clock for start in starts)
    cpu_ratio = median(start.first_frame.cpu / start.empty_app.cpu for start in starts)
    by_clock = f"{first_frame.clock:.2f} s, {clock_ratio:.2f} times an empty Textual app ({empty_app.clock:.2f} s)"
    by_cpu = f"CPU time {first_frame.cpu:.2f} s, {cpu_ratio:.2f} times"
    print(f"{command}: first frame {by_clock}; {by_cpu}")


def time_installation(python: Path) -> None:
    for command, keys in FIRST_KEYS.items():
        for key in keys:
            time_start(python, command, key)  # This compiles the modules.
        starts_by_key = {key: [time_start(python, command, key) for _ in range(STARTS)] for key in keys}
        print_first_frame(command, [start for of_one_key in starts_by_key.values() for start in of_one_key])
        for key, of_one_key in starts_by_key.items():
            print(f"  {key.name}: {median(start.first_key for start in of_one_key) * 1000:.0f} ms", flush=True)


def main() -> None:
    for installer in INSTALLERS:
        print(f"installed by {installer}")
        with installed_by(installer) as python:
            time_installation(python)
