"""The operating-system process of one node: starts it, reads its output, and stops or kills it by its process id."""

from __future__ import annotations

import queue
import subprocess
import threading
from collections.abc import Sequence
from pathlib import Path

from consensus_lab.kernel import Address
from consensus_lab.net.platforms.processes import start_apart

LEAVE_WITHIN = 10.0  # seconds that a node may take to stop before it is killed

Heard = queue.SimpleQueue["tuple[Role, bytes | None]"]
"""The output of all nodes, line by line; None means that a node has ended."""


class Role:
    """The process of one address, from its start to its end."""

    def __init__(self, address: Address, command: Sequence[str], log: Path, heard: Heard) -> None:
        self.address = address
        self._log = log
        with log.open("wb") as complaints:
            self.process = start_apart(
                command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=complaints, own_session=True
            )
        self._follower = threading.Thread(target=self._follow, args=(heard,), name=f"follows {address}", daemon=True)
        self._follower.start()

    def _follow(self, heard: Heard) -> None:
        assert self.process.stdout is not None
        for line in self.process.stdout:
            if line.endswith(b"\n"):  # a line without its end was cut off by a kill
                heard.put((self, line))
        heard.put((self, None))

    @property
    def running(self) -> bool:
        return self.process.poll() is None

    def complaint(self) -> str:
        """The last line that it wrote to standard error."""
        lines = self._log.read_text("utf-8", "replace").strip().splitlines()
        return lines[-1] if lines else "no error message"

    def ask_to_stop(self) -> None:
        assert self.process.stdin is not None
        self.process.stdin.close()

    def kill(self) -> None:
        """kill -9."""
        self.process.kill()

    def wait(self) -> int:
        """Wait for its end and return the exit code. Kills it if it takes too long. All its output is read then."""
        try:
            self.process.wait(LEAVE_WITHIN)
        except subprocess.TimeoutExpired:
            self.process.kill()
        code = self.process.wait()
        self._follower.join()
        for pipe in (self.process.stdin, self.process.stdout):
            if pipe is not None:
                pipe.close()
        return code
