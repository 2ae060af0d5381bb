"""The screen in a real terminal: tmux runs it, sends keys, and reads what is on the glass."""

import os
import pty
import select
import shlex
import subprocess
import sys
from contextlib import closing, suppress
from pathlib import Path

import psutil
import pytest

from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.tui.opening import open_session
from tests.conftest import needs
from tests.patience import PATIENCE, until
from tests.site.local_server import is_alive
from tests.tui.screens import size_id
from tests.tui.terminal import PLAY, Terminal, terminal

pytestmark = pytest.mark.long


@pytest.mark.soak(in_ci=["80x24"], covering="the window with the least room")
@pytest.mark.parametrize("size", [(80, 24), (120, 40), (200, 60)], ids=size_id)
def test_a_viewer_steps_forward_back_and_into_a_fault(size: tuple[int, int], tmp_path: Path) -> None:
    with terminal(tmp_path, size, "two-phase-commit/commits") as lab:
        lab.wait(lambda text: "step 0/15" in text and "? help" in text)
        lab.keys("Right", "Right", "Right")
        lab.wait(lambda text: "step 3/15" in text and "╰▶○ VoteRequest" in text)
        lab.keys("Left")
        lab.wait(lambda text: "step 2/15" in text)
        lab.keys("c")
        crashed = lab.wait_for_frame(
            lambda text: "step 3/3" in text and "Started a new branch here" in " ".join(text.split())
        )
        assert "✗" in crashed
        assert max(map(len, crashed.splitlines())) >= size[0] - 1
        lab.keys("<")
        lab.wait(lambda text: "Now in branch 'main'" in text and "/15" in text)


def test_uppercase_keys_and_dialogs_work_in_a_real_terminal(tmp_path: Path) -> None:
    with terminal(tmp_path, (120, 40), "two-phase-commit/commits", step=1) as lab:
        lab.wait(lambda text: "step 1/15" in text)
        lab.keys("P")
        lab.wait(lambda text: "⏎ splits" in text)
        lab.keys("Enter")
        lab.wait(lambda text: "partition p1 p2 | coordinator" in text)
        lab.keys("H")
        lab.wait(lambda text: "heal all links" in text)
        lab.keys("?")
        lab.wait(lambda text: "complete the chosen node's disk write" in text)
        lab.keys("Escape")
        lab.wait(lambda text: "complete the chosen node's disk write" not in text)


THEN_WAIT = "sh -c '\"$@\"; echo left with $?; cat' sh"


def test_q_gives_the_terminal_back(tmp_path: Path) -> None:
    with terminal(tmp_path, (80, 24), "two-phase-commit/commits", env=THEN_WAIT) as lab:
        lab.wait(lambda text: "step 0/15" in text)
        lab.keys("q")
        text = lab.wait(lambda text: "left with 0" in text)
        assert "step" not in text, "the screen is as it was before"


def test_a_terminal_without_colours_can_read_it(tmp_path: Path) -> None:
    with terminal(tmp_path, (80, 24), "two-phase-commit/storm", step=12, env="env NO_COLOR=1") as lab:
        text = lab.wait_for_frame(lambda text: "step 12/34" in text and "drop Yes" in text)
        assert "✗ drop Yes" in text
        coloured = lab.run("capture-pane", "-p", "-e", "-t", "lab")
        assert "\x1b[38;2;255;122;69m" not in coloured, "the colour of faults"


THEN_FG = shlex.quote('"$@"; read -r; fg')
WAITING_PARENT = shlex.join(["sh", "-c", '"$@"; exit', "sh"])


@pytest.mark.parametrize("parent", ["", WAITING_PARENT], ids=["alone", "as under make"])
def test_ctrl_z_returns_to_the_shell_and_fg_to_the_screen(tmp_path: Path, parent: str) -> None:
    shell = f"bash --norc -ic {THEN_FG} bash {parent}"
    with terminal(tmp_path, (100, 30), "two-phase-commit/commits", env=shell) as lab:
        lab.wait(lambda text: "step 0/15" in text)
        lab.keys("Right")
        lab.wait(lambda text: "step 1/15" in text and "? help" in text)
        lab.keys("C-z")
        lab.wait(lambda text: "Stopped" in text and "step" not in text)
        lab.keys("Enter")
        lab.wait(lambda text: "step 1/15" in text and "[coordinator]" in text and "? help" in text)


def servers_below(process: psutil.Process) -> list[psutil.Process]:
    """A server's own children don't count: it forks to write a snapshot, and the fork has the same command line."""
    servers = []
    for child in process.children():
        with suppress(psutil.NoSuchProcess):
            servers += [child] if "serve" in child.cmdline() else servers_below(child)
    return servers


def test_a_suspended_visit_can_be_killed_with_its_servers(tmp_path: Path) -> None:
    visit = [sys.executable, "-m", "consensus_lab", "zk", "show", "--guided"]
    script = '"$@"; read -r; kill %1; read -r'
    command = shlex.join(["env", f"XDG_CONFIG_HOME={tmp_path}", "bash", "--norc", "-ic", script, "bash", *visit])
    with closing(Terminal(needs("tmux"), tmp_path, 100, 30, command)) as lab:
        lab.wait(lambda text: "Enter: visit" in text)
        servers = servers_below(psutil.Process(lab.server_pid))
        assert len(servers) == 3
        lab.keys("C-z")
        lab.wait(lambda text: "Stopped" in text)
        lab.keys("Enter")
        until(lambda: not any(map(is_alive, servers)))


FAILS = f"from consensus_lab.tui.step_view.view_model import ViewModel as M; M.heal_all = lambda self: 1 / 0; {PLAY}"


def test_a_bug_ends_the_screen_with_a_code_after_every_branch_was_saved(tmp_path: Path, monkeypatch) -> None:
    """Nobody sees a traceback: it lies in a file beside the branches."""
    monkeypatch.chdir(tmp_path)
    with terminal(tmp_path, (100, 30), "two-phase-commit/commits", step=3, env=THEN_WAIT, play=FAILS) as lab:
        lab.wait(lambda text: "step 3/15" in text)
        lab.keys("c")
        lab.wait(lambda text: "step 4/4" in text)
        lab.keys("H")
        text = lab.wait(lambda text: "left with 1" in text)
        assert "ZeroDivisionError" in text
        assert "Traceback" not in text
    assert "ZeroDivisionError" in Path("commits-1.crash.txt").read_text()
    assert "crash coordinator" in Path("commits-2.trace").read_text()
    assert len(open_session("commits-1.trace", step=15).steps) == 15


def test_the_chosen_theme_is_remembered(tmp_path: Path) -> None:
    settings = f"env XDG_CONFIG_HOME={tmp_path}"
    with terminal(tmp_path, (100, 30), "two-phase-commit/commits", env=f"{settings} {THEN_WAIT}") as lab:
        lab.wait(lambda text: "step 0/15" in text)
        lab.keys("T", "q")
        lab.wait(lambda text: "left with 0" in text)
    assert Preferences(tmp_path / "consensus-lab" / "screen.json").get("theme") == "textual-light"


IGNORING_THE_HANG_UP = f"import signal; signal.signal(signal.SIGHUP, signal.SIG_IGN); {PLAY}"


def test_the_screen_ends_when_its_terminal_is_closed() -> None:
    """Also when the hang-up does not reach it, as under nohup."""
    glass, terminal = pty.openpty()
    command = [sys.executable, "-c", IGNORING_THE_HANG_UP, "two-phase-commit/commits", "0"]
    environment = {**os.environ, "TERM": "xterm-256color", "COLUMNS": "100", "LINES": "30"}
    screen = subprocess.Popen(
        command, stdin=terminal, stdout=terminal, stderr=terminal, env=environment, start_new_session=True
    )
    os.close(terminal)
    try:
        seen = b""
        while b"coordinator" not in seen:
            assert select.select([glass], [], [], PATIENCE)[0]
            seen += os.read(glass, 1 << 16)
        os.close(glass)
        assert screen.wait(PATIENCE) == 1
    finally:
        screen.kill()
        screen.wait()
