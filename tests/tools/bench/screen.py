"""Times the stepping screen as a terminal sees it: through a pty, from a key to the last byte that answers it.

A trace of 10,000 events is opened, in a process of its own, at three sizes. Printed, never asserted: a busy machine is
no bug. The targets, at 120x40: median under 20 ms, p95 under 60 ms, first paint under 1 s, memory under 120 MiB.
On the board, a round of that trace and of every story is to be drawn in under 20 ms.
A trace of 100,000 events must open in under 3 s; the processor time beside it does not depend on what else runs.
"""

import fcntl
import gc
import os
import pty
import select
import signal
import statistics
import struct
import sys
import tempfile
import termios
import time
from pathlib import Path

from consensus_lab.kernel.notation import vocabulary
from consensus_lab.kernel.trace import Header, read
from consensus_lab.sim import World
from consensus_lab.sim.pickers import Seeded, play
from tests.tui.toy import toy

EVENTS = 10_000
MANY_EVENTS = 100_000
SIZES = ((80, 24), (120, 40), (200, 60))
KEYS = {"→ step": b"\x1b[C", "← back": b"\x1b[D", "ten on": b"\x1b[1;2C"}
ROUND_KEYS = {"→ round": b"\x1b[C", "← back": b"\x1b[D"}
TO_THE_BOARD = b"e"
TO_THE_DIAGRAM = b"l"
PRESSES = 60
STARTS = 5
EMPTY_APP = [str(Path(__file__).with_name("empty_app.py"))]
"""Python's arguments for a Textual app that shows a line, so that the first paint can be told as a ratio."""


class Terminal:
    """The screen in a child process, seen through a pty."""

    def __init__(self, arguments: list[str], columns: int, rows: int, python: str = sys.executable) -> None:
        """`arguments` are those of the child's Python."""
        self.begun = time.perf_counter()
        self.pid, self.fd = pty.fork()
        if self.pid == 0:
            os.environ.update(TERM="xterm-256color", COLORTERM="truecolor", COLUMNS=str(columns), LINES=str(rows))
            os.environ.pop("NO_COLOR", None)
            os.environ.pop("PYTHONDONTWRITEBYTECODE", None)  # An installation keeps its modules compiled.
            os.execv(python, [python, *arguments])
        fcntl.ioctl(self.fd, termios.TIOCSWINSZ, struct.pack("HHHH", rows, columns, 0, 0))

    def answer(self, quiet: float, limit: float) -> tuple[float | None, bytes]:
        """Everything until it says nothing for `quiet` seconds, and when its last byte came."""
        data, last, end = b"", None, time.perf_counter() + limit
        while time.perf_counter() < end:
            if not select.select([self.fd], [], [], quiet)[0]:
                if last is not None:
                    break
                continue
            try:
                data += os.read(self.fd, 1 << 16)
            except OSError:  # the child has closed its end
                break
            last = time.perf_counter()
        return last, data

    def first_paint(self) -> float:
        """Seconds from the start until the diagram is there."""
        return self.wait_for("n1", "│") - self.begun

    def wait_for(self, *texts: str) -> float:
        """Read until all these texts have been drawn, and return the time."""
        seen = b""
        while not all(text.encode() in seen for text in texts):
            if not select.select([self.fd], [], [], 60)[0]:
                raise TimeoutError(f"the screen does not show {texts}")
            seen += os.read(self.fd, 1 << 16)
        return time.perf_counter()

    def press(self, key: bytes) -> tuple[float, int]:
        """Seconds from the key to the last byte, and how many bytes."""
        pressed = time.perf_counter()
        os.write(self.fd, key)
        last, data = self.answer(quiet=0.06, limit=2.0)
        return (last or pressed) - pressed, len(data)

    def memory(self) -> float:
        """Resident memory, in MiB."""
        lines = Path(f"/proc/{self.pid}/status").read_text().splitlines()
        return next(int(line.split()[1]) for line in lines if line.startswith("VmRSS")) / 1024

    def processor_time(self) -> float:
        """Seconds that the process has computed."""
        return int(Path(f"/proc/{self.pid}/schedstat").read_text().split()[0]) / 1e9

    def close(self) -> None:
        os.write(self.fd, b"q")
        self.answer(quiet=0.5, limit=5.0)
        if os.waitpid(self.pid, os.WNOHANG)[0] == 0:
            os.kill(self.pid, signal.SIGKILL)
            os.waitpid(self.pid, 0)
        os.close(self.fd)


def playing(trace: Path) -> list[str]:
    """Python's arguments for the screen with this trace."""
    return ["-m", "tests.tools.bench.screen", str(trace)]


def first_paint(arguments: list[str], columns: int, rows: int) -> float:
    """Seconds to the first paint, the terminal closed again."""
    terminal = Terminal(arguments, columns, rows)
    try:
        return terminal.first_paint()
    finally:
        terminal.answer(quiet=0.5, limit=20.0)
        terminal.close()


def measure_starts(trace: Path, columns: int, rows: int) -> None:
    """Print the first paint beside that of a bare app, taken in turn, so that both meet the same load."""
    pairs = [[first_paint(each, columns, rows) for each in (EMPTY_APP, playing(trace))] for _ in range(STARTS)]
    bare, lab = (statistics.median(times) * 1000 for times in zip(*pairs, strict=True))
    print(
        f"{columns}x{rows}, {EVENTS} events: first paint {lab:.0f} ms, "
        f"{lab / bare:.1f} times that of a bare Textual app ({bare:.0f} ms)"
    )


def measure(trace: Path, columns: int, rows: int) -> None:
    """One size: print its figures."""
    measure_starts(trace, columns, rows)
    terminal = Terminal(playing(trace), columns, rows)
    try:
        terminal.first_paint()
        terminal.answer(quiet=1.0, limit=20.0)  # until the whole trace is read
        terminal.press(b"\x1b[F")  # to its end, so that all of it has been looked at
        terminal.answer(quiet=1.0, limit=5.0)
        for _ in range(PRESSES // 2):
            terminal.press(b"\x1b[1;2D")
        measure_keys(terminal, KEYS)
        terminal.press(b"\x1b[1;2D" * PRESSES)
        terminal.answer(quiet=1.0, limit=20.0)
        terminal.press(TO_THE_BOARD)
        terminal.answer(quiet=1.0, limit=20.0)
        on_board = measure_keys(terminal, ROUND_KEYS)
        terminal.press(b"\x1b[H")  # to the first rounds, of which nothing has been drawn or cached yet
        terminal.press(TO_THE_DIAGRAM)
        terminal.answer(quiet=1.0, limit=20.0)
        in_diagram = measure_keys(terminal, ROUND_KEYS)
        print(f"  a key in the sequence diagram takes {in_diagram / on_board:.2f} times the board's processor time")
        print(f"  memory {terminal.memory():.0f} MiB")
    finally:
        terminal.close()


def measure_keys(terminal: Terminal, keys: dict[str, bytes]) -> float:
    """Print how long each key takes, and how much of that the process computes. Return all its processor time."""
    at_first = terminal.processor_time()
    for name, key in keys.items():
        before = terminal.processor_time()
        times, sizes = zip(*(terminal.press(key) for _ in range(PRESSES)), strict=True)
        computed = (terminal.processor_time() - before) / PRESSES
        p95 = sorted(times)[int(len(times) * 0.95)]
        print(
            f"  {name:<7} key to last byte: median {statistics.median(times) * 1000:5.1f} ms, p95 {p95 * 1000:5.1f} ms"
            f" ({computed * 1000:.1f} ms of processor time), {statistics.median(sizes):.0f} bytes"
        )
    return terminal.processor_time() - at_first


def measure_stories(shows_diagram: bool) -> float:
    """Print the processor time for a round of the stories, from the key's action to the lines. Return its median."""
    from consensus_lab.plugins.catalogue import scenario_files
    from consensus_lab.tui.board.model import BoardModel
    from consensus_lab.tui.board.page import page
    from consensus_lab.tui.opening import open_session

    first, times = [], []
    for name in scenario_files():
        model = BoardModel(open_session(name))
        model.session.polls.clear()
        model.shows_diagram = shows_diagram
        gc.freeze()  # as `play` does when it has read a story; else a round pays for scanning all modules and stories
        for at in range(model.deck.last + 1):
            begun = time.process_time()
            model.go(at)
            page(model, None, 80, 24)
            (times if at else first).append((time.process_time() - begun) * 1000)
    for what, found in ((f"{len(times)} rounds of all stories", times), ("a story's first picture", first)):
        p95 = sorted(found)[int(len(found) * 0.95)]
        print(f"80x24, {what}: median {statistics.median(found):.1f} ms, p95 {p95:.1f} ms, most {max(found):.1f} ms")
    return statistics.median(times)


def measure_opening(trace: Path) -> None:
    """Print how long a long trace takes until it is on the screen."""
    terminal = Terminal(playing(trace), 120, 40)
    try:
        opened, computed = terminal.first_paint(), terminal.processor_time()
        print(f"120x40, {MANY_EVENTS} events: open after {opened:.2f} s ({computed:.2f} s of processor time)")
    finally:
        terminal.answer(quiet=2.0, limit=60.0)
        terminal.close()


def record(folder: str, events: int) -> Path:
    """A trace of so many events."""
    trace = Path(folder) / f"rally-{events}.trace"
    trace.write_text(play(World.of(toy()), Seeded(1), steps=events).text(Header("table-tennis")), encoding="utf-8")
    return trace


def main() -> None:
    """Every size."""
    with tempfile.TemporaryDirectory() as folder:
        trace = record(folder, EVENTS)
        for columns, rows in SIZES:
            measure(trace, columns, rows)
        measure_opening(record(folder, MANY_EVENTS))
    on_board = measure_stories(shows_diagram=False)
    in_diagram = measure_stories(shows_diagram=True)
    print(f"a round of a story in the sequence diagram takes {in_diagram / on_board:.2f} times as long as on the board")


def show(trace: Path) -> None:
    """What the child does: open the trace, as `consensus-lab play FILE.trace` does for a protocol that is shipped."""
    from consensus_lab.tui.app import SteppingApp
    from consensus_lab.tui.opening import of_record

    record = read(trace.read_text(encoding="utf-8"))
    session = of_record(record, toy(), words=vocabulary(sys.modules[toy.__module__]), name=trace.name)
    SteppingApp(session, when_read=gc.freeze).run()


if __name__ == "__main__":
    match sys.argv[1:]:
        case [file]:
            show(Path(file))
        case _:
            main()
