"""The shell at a real terminal: completion, history, and a watch that fires while a line is being typed."""

import shlex
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from tests.conftest import needs
from tests.patience import until
from tests.tui.terminal import Terminal
from tests.zookeeper.serve.serving import serving

pytestmark = pytest.mark.long


@contextmanager
def prompt(folder: Path, servers: str) -> Iterator[Terminal]:
    """`zk shell` in a terminal of its own, with its history beside `folder`."""
    folder.mkdir()
    command = shlex.join(["env", f"XDG_STATE_HOME={folder.parent}", sys.executable, "-m", "consensus_lab"])
    opened = Terminal(needs("tmux"), folder, 100, 30, f"{command} zk shell {servers}")
    try:
        opened.wait(lambda text: f"zk {servers}>" in text)
        yield opened
    finally:
        opened.close()


def test_it_completes_remembers_and_prints_events_above_the_line(tmp_path: Path) -> None:
    with serving(tmp_path / "server") as server:
        servers = f"127.0.0.1:{server.port}"
        with prompt(tmp_path / "one", servers) as one, prompt(tmp_path / "two", servers) as two:
            one.keys("create /path data", "Enter")
            one.wait(lambda text: "Created /path" in text)
            one.keys("get -w /pa", "Tab", "Enter")
            one.wait(lambda text: "\ndata\n" in text)
            one.keys("half a li")
            two.keys("set /path new", "Enter")
            glass = one.wait(lambda text: "NodeDataChanged path:/path" in text and text.rstrip().endswith("half a li"))
            assert glass.count("half a li") == 1
            one.keys("C-u", "quit", "Enter")
            until(lambda: (tmp_path / "consensus-lab" / "zk_history").read_text().endswith("quit\n"))
        with prompt(tmp_path / "again", servers) as again:
            again.keys("Up", "Up", "Up")
            again.wait(lambda text: "get -w /path" in text)
