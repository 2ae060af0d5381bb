"""Starts servers on a replicated log on this machine, each as a process that takes orders (see `faults`)."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import ClassVar

from consensus_lab.zookeeper.serve.faults.ensemble import ControlledProcess, FaultyEnsemble
from consensus_lab.zookeeper.serve.local_ensemble import SETTINGS, ServerProcess
from consensus_lab.zookeeper.serve.on_log.recording import Reader

TIMES = "tickTime=250\nminSessionTimeout=4000\nmaxSessionTimeout=40000"
"""Sessions expire in small steps of the log's clock. The shortest one depends on `member.PATIENCE`."""
PROGRAM = "consensus_lab.scenarios.on_tcp.log_server_main"
"""It stands in a higher layer, because it loads a user's file."""
BY_THE_LOG = (
    "{word} does not work with --log: there only the log's own clock ends a session.\n"
    "To see that, keep a client out with `cut SESSION` until its timeout is over"
)


@dataclass
class LogProcess(ControlledProcess):
    """One server. Its `options` are the class of the log and the path of its recording."""

    others: Sequence[int] = ()
    slowed: float = 1.0

    @property
    def command(self) -> list[str]:
        return [sys.executable, "-m", PROGRAM, str(self.folder / "zoo.cfg"), *self.options]

    @property
    def is_cut(self) -> bool:
        return bool(self.child.switches.unreachable)

    def start(self) -> None:
        if self.paused:
            self.record("resumed")
        super().start()

    def tell(self) -> None:
        """Tell the server how its switches stand, and do not wait."""
        self.child.switches = self.child.switches._replace(slowed=self.slowed)
        self.child.tell("switch", *self.child.switches)

    def cut(self, is_cut: bool = True) -> None:
        """Cut all links to the other servers, or heal them, and do not wait. That holds after a restart, too."""
        self.child.switches = self.child.switches._replace(unreachable=self.others if is_cut else ())
        self.tell()

    def pause(self) -> None:
        super().pause()
        if self.paused:
            self.record("paused")


@dataclass
class LogEnsemble(FaultyEnsemble):
    """`options` has the class of the log, as ``FILE.py:CLASS``."""

    settings: ClassVar[str] = SETTINGS.replace("tickTime=2000", TIMES)
    kind: ClassVar[type[ServerProcess]] = LogProcess
    foreign: ClassVar[tuple[str, str]] = "server*/data/version-2/log.*", "without --log"
    unfit: ClassVar[dict[str, str]] = {word: BY_THE_LOG.format(word=word) for word in ("expire", "advance")}
    notices: ClassVar[str] = "The servers notice it only by their timeouts"

    def prepare(self) -> None:
        super().prepare()
        self._readers = []
        for server in self.members:
            server.others = [sid for sid in self.servers if sid != server.sid]
            told = server.recording
            if not self.records:
                told = server.folder / "warnings.jsonl"
                told.unlink(missing_ok=True)
                server.options = [*self.options, "--warnings", str(told)]
            self._readers.append(Reader(told))

    @property
    def members(self) -> list[LogProcess]:
        """The servers, in the order of their numbers."""
        return [server for server in self.servers.values() if isinstance(server, LogProcess)]

    def warnings(self) -> Iterator[str]:
        """What the servers have warned of since the last call."""
        for reader in self._readers:
            with suppress(OSError, ValueError):  # the server has not begun yet
                yield from (line[2] for line in reader.news() if line[1] == "warns")

    async def news(self) -> list[str]:
        return [*await super().news(), *(f"warning: {warning}" for warning in self.warnings())]
