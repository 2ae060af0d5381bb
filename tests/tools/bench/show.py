"""`zk show` under the load of a real client: how soon a key is answered, how far the board lags, and its memory.

``python -m tests.tools.bench.show 3600`` runs for an hour, and ``make bench ARGS=show`` for a minute. Further arguments
go to `zk show`, such as ``--log raft``. The targets: every key within 100 ms, and memory that stays flat. They are
printed, never asserted: a line at least every three minutes, and a summary at the end, also after Ctrl-C or SIGTERM. It
needs Linux.
"""

import fcntl
import os
import pty
import re
import select
import signal
import statistics
import struct
import subprocess
import sys
import termios
import time
from collections.abc import Iterator, Sequence
from contextlib import closing, contextmanager, suppress
from functools import partial
from itertools import cycle
from math import ceil
from multiprocessing import RawValue, get_context
from pathlib import Path
from tempfile import TemporaryDirectory

import psutil
from kazoo.client import KazooClient
from kazoo.interfaces import IAsyncResult

from consensus_lab.zookeeper.teaching.recordings.following import RECORDINGS
from tests.ports import first_of_free_ports

RATE = 200  # writes a second
COLUMNS = 120
ROWS = 36
KEY_EVERY = 0.3  # seconds; it is no multiple of the screen's own beat, so the keys meet each part of that
FEWEST_REPORTS = 6
LONGEST_PERIOD = 180  # seconds between two reports
TARGET = 0.1  # seconds for a key
PATIENCE = 60.0
CLEAR_LINE = b"\x15"
ESCAPE_SEQUENCE = re.compile(r"\x1b\[[0-9;?<>$]*[A-Za-z]")
SHOWN_WRITE = re.compile(r"counter '(\d+)'")


class Screen:
    """`zk show` in a terminal of its own."""

    def __init__(self, folder: str, options: Sequence[str]) -> None:
        self._terminal, child_end = pty.openpty()
        fcntl.ioctl(child_end, termios.TIOCSWINSZ, struct.pack("HHHH", ROWS, COLUMNS, 0, 0))
        environment = {**os.environ, "TERM": "xterm-256color", "XDG_CONFIG_HOME": folder, "TMPDIR": folder}
        command = [sys.executable, "-m", "consensus_lab", "zk", "show", *options]
        self.process = subprocess.Popen(command, env=environment, stdin=child_end, stdout=child_end, stderr=child_end)
        os.close(child_end)
        self.shown_write = 0  # the number of the latest write that the board's tree has shown
        self._folder = Path(folder)

    def largest_recording(self) -> int:
        """Return the bytes of the largest file that a server has recorded for the board."""
        return max(path.stat().st_size for path in self._folder.glob(f"*/{RECORDINGS}"))

    def read(self, seconds: float, until: str = "") -> str:
        """Return what it draws within this time, or up to a text."""
        deadline = time.perf_counter() + seconds
        drawn = b""
        text = ""
        while not (until and until in text):
            time_left = deadline - time.perf_counter()
            if time_left <= 0 or not select.select([self._terminal], [], [], time_left)[0]:
                break
            drawn += os.read(self._terminal, 1 << 16)
            text = ESCAPE_SEQUENCE.sub("", drawn.decode(errors="replace"))
        self.shown_write = max([self.shown_write, *map(int, SHOWN_WRITE.findall(text))])
        return text

    def seconds_without_core(self) -> float:
        """Return how long the screen's thread has been ready to run so far, while others had all cores."""
        _, nanoseconds, _ = Path(f"/proc/{self.process.pid}/schedstat").read_text().split()
        return int(nanoseconds) / 1e9

    def type(self, keys: bytes) -> None:
        os.write(self._terminal, keys)

    def time_key(self, letter: str) -> float:
        """Type a letter at the prompt, and return the seconds until it is drawn."""
        pressed = time.perf_counter()
        self.type(letter.encode())
        self.read(PATIENCE, until=f"{letter}█")
        seconds = time.perf_counter() - pressed
        self.type(CLEAR_LINE)
        return seconds

    def close(self) -> None:
        self.process.terminate()
        deadline = time.perf_counter() + PATIENCE
        while self.process.poll() is None and time.perf_counter() < deadline:
            try:
                self.read(0.2)
            except OSError:  # It has closed its end of the terminal.
                break
        try:
            self.process.wait(PATIENCE)
        finally:
            self.process.kill()
            os.close(self._terminal)


class Load:
    """A client that sets one node at a fixed rate, without waiting for the answers.

    It runs in a process of its own. As a thread, it would delay the one that times the keys.
    """

    def __init__(self, port: int) -> None:
        self.answered = RawValue("q", 0)  # the number of the latest write that has succeeded
        self._port = port

    def run(self) -> None:
        signal.signal(signal.SIGINT, signal.SIG_IGN)
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
        parent = os.getppid()
        client = KazooClient(f"127.0.0.1:{self._port}", timeout=30)
        client.start(PATIENCE)
        client.create("/counter")
        began = time.perf_counter()
        sent = 0
        while os.getppid() == parent:
            time.sleep(max(began + sent / RATE - time.perf_counter(), 0))
            sent += 1
            client.set_async("/counter", b"%d" % sent).rawlink(partial(self._note_answer, sent))

    def _note_answer(self, number: int, answer: IAsyncResult) -> None:
        if answer.successful():
            self.answered.value = number


@contextmanager
def under_load(port: int, screen: Screen) -> Iterator[Load]:
    """The block begins with the first answer."""
    load = Load(port)
    writer = get_context("fork").Process(target=load.run)
    writer.start()
    try:
        while not load.answered.value:
            if not writer.is_alive():
                raise SystemExit("the client cannot write")
            screen.read(KEY_EVERY)
        yield load
    finally:
        writer.kill()
        writer.join()


def about_keys(delays: Sequence[float]) -> str:
    ordered = sorted(delays)
    median = statistics.median(ordered) * 1000
    percentile = ordered[len(ordered) * 99 // 100] * 1000
    late_count = sum(delay > TARGET for delay in ordered)
    return (
        f"key {median:.0f} ms, 99% within {percentile:.0f}, at most {ordered[-1] * 1000:.0f}, "
        f"{late_count} of {len(ordered):,} late"
    )


class Measurement:
    """Presses keys, and prints a line for each period."""

    def __init__(self, screen: Screen, load: Load) -> None:
        self._screen = screen
        self._load = load
        self._process = psutil.Process(screen.process.pid)
        self._letters = cycle("abcdefghijklmnopqrstuvwxyz")
        self._began = time.perf_counter()
        self._delays: list[float] = []  # in seconds, one for each key
        self._memory: list[float] = []  # in MiB, after each key

    def run_until(self, seconds: float) -> None:
        """Measure one period, which ends so long after the first has begun."""
        began = time.perf_counter()
        cpu_before = sum(self._process.cpu_times()[:2])
        writes_before = self._load.answered.value
        waited_before = self._screen.seconds_without_core()
        first_key = len(self._delays)
        while len(self._delays) == first_key or time.perf_counter() < self._began + seconds:
            self._delays.append(self._screen.time_key(next(self._letters)))
            self._memory.append(self._process.memory_info().rss / 2**20)
            self._screen.read(KEY_EVERY)

        duration = time.perf_counter() - began
        writes = self._load.answered.value
        rate = (writes - writes_before) / duration
        cpu_share = (sum(self._process.cpu_times()[:2]) - cpu_before) / duration
        waiting_share = (self._screen.seconds_without_core() - waited_before) / duration
        lag = max(writes - self._screen.shown_write, 0) / RATE
        print(
            f"{seconds:>5.0f} s, {writes:>7,} writes ({rate:.0f}/s): {about_keys(self._delays[first_key:])}; "
            f"board {lag:.1f} s behind; CPU {cpu_share:.0%}, and the screen waits {waiting_share:.0%} for a core; "
            f"memory {max(self._memory[first_key:]):.1f} MiB; "
            f"recording {self._screen.largest_recording() / 1e6:.1f} MB; load average {os.getloadavg()[0]:.1f}",
            flush=True,
        )

    def print_summary(self) -> None:
        half = len(self._memory) // 2
        if half:
            print(
                f"all {time.perf_counter() - self._began:.0f} s: {about_keys(self._delays)}; memory at most "
                f"{max(self._memory[:half]):.1f} MiB in the first half, {max(self._memory[half:]):.1f} in the second",
                flush=True,
            )


def main(seconds: str = "60", *options: str) -> None:
    """Run the load for so long, with these options of `zk show`."""
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    periods = max(FEWEST_REPORTS, ceil(float(seconds) / LONGEST_PERIOD))
    port = first_of_free_ports(3)
    with TemporaryDirectory() as folder, closing(Screen(folder, ["--port", str(port), *options])) as screen:
        screen.read(PATIENCE, until="now:")
        with under_load(port, screen) as load, suppress(KeyboardInterrupt):
            measurement = Measurement(screen, load)
            try:
                for period in range(1, periods + 1):
                    measurement.run_until(float(seconds) * period / periods)
            finally:
                measurement.print_summary()


if __name__ == "__main__":
    main(*sys.argv[1:])
