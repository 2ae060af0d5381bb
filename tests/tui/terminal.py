"""A real terminal for the tests of the screen: tmux runs it, sends keys, and reads what is on it."""

import os
import select
import shlex
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.conftest import needs
from tests.cpu_time import meter
from tests.patience import PATIENCE

PLAY = (
    "import sys; from consensus_lab import tui; from consensus_lab.tui.opening import open_session; "
    "session = open_session(sys.argv[1], step=int(sys.argv[2])); session.polls.clear(); tui.show(session, view='steps')"
)
"""The step view, without the questions of the story."""
CAPTURE = ("capture-pane", "-p", "-t", "lab")


class Terminal:
    """One tmux server of our own, with one window. A pipe from it says when something was written."""

    def __init__(self, tmux: str, folder: Path, columns: int, rows: int, command: str) -> None:
        self.tmux = [tmux, "-S", str(folder / "tmux"), "-f", os.devnull]
        pipe = folder / "written"
        os.mkfifo(pipe)
        self.written = os.open(pipe, os.O_RDWR)  # for writing too, so that opening waits for nobody
        size = ("-x", str(columns), "-y", str(rows))
        self.server_pid = int(self.run("new-session", "-d", "-P", "-F", "#{pid}", "-s", "lab", *size, command))
        self.run("pipe-pane", "-t", "lab", "-O", f"exec cat > {shlex.quote(str(pipe))}")

    def run(self, *words: str) -> str:
        return subprocess.run([*self.tmux, *words], check=True, capture_output=True, text=True, timeout=PATIENCE).stdout

    def keys(self, *keys: str) -> None:
        self.run("send-keys", "-t", "lab", *keys)

    def glass(self) -> str:
        """What can be read on it now."""
        return self.run(*CAPTURE)

    def wait(self, shows: Callable[[str], bool]) -> str:
        """What is on it as soon as it shows this; whatever is written meanwhile makes us look again.

        The rest of the screen may be half drawn. A test that reads more than it has waited for needs `wait_for_frame`.
        """
        while not shows(text := self.glass()):
            self._wait_for_output(text)
        return text

    def wait_for_frame(self, shows: Callable[[str], bool]) -> str:
        """Like `wait`, but look only between two of Textual's frames, since tmux reads a long frame in pieces.

        Each frame ends by moving the cursor to the top left corner, unless an input field or an editor has had it.
        """
        cursor_and_glass = ("display-message", "-p", "-t", "lab", "#{cursor_x},#{cursor_y}", ";", *CAPTURE)
        while True:
            cursor, _, text = self.run(*cursor_and_glass).partition("\n")
            if cursor == "0,0" and shows(text):
                return text
            self._wait_for_output(text)

    def _wait_for_output(self, text: str) -> None:
        ready, _, _ = select.select([self.written], [], [], PATIENCE)
        assert ready, f"nothing was written any more, and this is on the screen:\n{text}"
        os.read(self.written, 1 << 16)

    def takes_single_keys(self) -> bool:
        """Whether it is in raw mode. click switches to that after its prompt, and drops what was typed in between."""
        import termios  # Windows has none

        tty = os.open(self.run("display-message", "-p", "-t", "lab", "#{pane_tty}").strip(), os.O_RDONLY | os.O_NOCTTY)
        try:
            return not termios.tcgetattr(tty)[3] & termios.ICANON
        finally:
            os.close(tty)

    def close(self) -> None:
        meter.charge_daemon(self.server_pid)
        subprocess.run([*self.tmux, "kill-server"], check=False, capture_output=True, timeout=PATIENCE)
        os.close(self.written)


@contextmanager
def terminal(
    folder: Path, size: tuple[int, int], scenario: str, step: int = 0, env: str = "", play: str = PLAY
) -> Iterator[Terminal]:
    command = f"env -u COLUMNS -u LINES {env} {shlex.join([sys.executable, '-c', play, scenario, str(step)])}".strip()
    opened = Terminal(needs("tmux"), folder, *size, command)
    try:
        yield opened
    finally:
        opened.close()
