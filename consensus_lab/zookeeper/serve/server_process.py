"""One server of a `LocalEnsemble`: a `Child` that runs `zk serve`, with its folder, its recording and its role."""

from __future__ import annotations

import asyncio
import json
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

from consensus_lab.net.platforms.disk import open_to_append
from consensus_lab.net.ports import HOST
from consensus_lab.zookeeper.serve.faults.child import Child, Down

ANSWER_WITHIN = 0.5  # seconds
WITHOUT_REASON = (0, -9, -15)  # exit codes: a clean shutdown, or somebody has used `kill`


class ServerProcess(Child):
    """The server whose zoo.cfg is in `folder`. `port` is for clients, and `options` are for `zk serve`."""

    def __init__(self, sid: int, port: int, folder: Path, options: Sequence[str]) -> None:
        self.sid, self.port, self.folder = sid, port, folder
        self.recording = folder / "heard.jsonl"  # of the messages that it receives, for a trace
        self.role = "down"  # the last result of `look`, if the ensemble is being watched
        super().__init__([*self.program(str(folder / "zoo.cfg")), *options], folder / "log.txt")

    def program(self, config: str) -> list[str]:
        """The command that runs the server with this zoo.cfg."""
        return [sys.executable, "-m", "consensus_lab", "zk", "serve", config, "--controlled"]

    def record(self, *facts: object) -> None:
        """Add what the server cannot write itself to its recording, if it has one."""
        if self.recording.exists():
            with open_to_append(self.recording) as file:
                file.write(f"{json.dumps([time.time_ns() // 1000, *facts], separators=(',', ':'))}\n".encode())

    def kill(self) -> None:
        ran = self.runs
        super().kill()
        if ran:
            self.record("killed")

    def freeze(self) -> None:
        """Pause the server, and wait until it has read that order: from then on it handles no message."""
        self.pause()
        with suppress(Down):
            self.ask("state")

    @property
    def has_failed(self) -> bool:
        """Whether the server has ended without being killed from here."""
        return self.process is not None and not self.runs and not self.killed

    async def look(self) -> str:
        """Return the server's role, as it reports it to a client, or its state if it does not answer."""
        if self.paused:
            return "paused"
        if not self.runs:
            has_reason = self.process is not None and self.has_failed and self.process.returncode not in WITHOUT_REASON
            reason = self.last_line().removeprefix("consensus-lab: ") if has_reason else ""
            return f"down: {reason}" if reason else "down"
        try:
            async with asyncio.timeout(ANSWER_WITHIN):
                reader, writer = await asyncio.open_connection(HOST, self.port)
                writer.write(b"srvr")
                reply = (await reader.read()).decode()
                writer.close()
        except (OSError, TimeoutError):
            return self.role if self.role in ("leader", "follower", "observer") else "starting"
        return next((line.removeprefix("Mode: ") for line in reply.splitlines() if "Mode: " in line), "looking")
