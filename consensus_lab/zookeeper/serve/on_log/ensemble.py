"""Starts servers on a replicated log on this machine, each as a process that takes orders (see `faults`)."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, ClassVar

from consensus_lab.installation import python_command
from consensus_lab.zookeeper.serve.event_files import Reader
from consensus_lab.zookeeper.serve.local_ensemble import LIMITS, LocalEnsemble, ServerProcess

TIMES = ("tickTime=250", "minSessionTimeout=4000", "maxSessionTimeout=40000")
"""A short tick lets sessions expire promptly. See `member.PATIENCE` for why a session timeout must be at least 4 s."""
SNAPSHOTS = "snapSizeLimitInKb=4096"
"""A server offers its log a snapshot after 2 to 4 MB of entries. With a large tree it waits longer."""
JOURNAL = "journal"
FIRST_START = "first-start"
"""A file beside the journal, until a server of a new ensemble starts. Without it, a missing journal has been lost."""
PROGRAM = "consensus_lab.zookeeper.serve.on_log.main"
"""The module that runs one server. It is named and not imported, because it depends on higher layers of the package."""
BY_THE_LOG = (
    "{word} does not work with --log: there only the log's own clock ends a session.\n"
    "To see that, keep a client out with `cut SESSION` until its timeout is over"
)
"""The error message for a command that would end a session from outside."""


class LogProcess(ServerProcess):
    """One server on a replicated log. Its `options` name the class of the log."""

    others: Sequence[int] = ()  # the numbers of the other servers

    def program(self, config: str) -> list[str]:
        return python_command("-m", PROGRAM, config, with_working_folder=True)

    @property
    def is_cut(self) -> bool:
        """Whether any link to another server is cut."""
        return bool(self.switches.unreachable)

    def switch(self, **changes: Any) -> None:
        """Change some of the server's lasting faults, without waiting for it. They also hold after a restart."""
        self.switches = self.switches._replace(**changes)
        self.tell("switch", *self.switches)  # sends this order to the server's process

    def cut(self, is_cut: bool = True) -> None:
        """Cut all links to the other servers, or heal them."""
        self.switch(unreachable=self.others if is_cut else ())


class LogEnsemble(LocalEnsemble):
    """An ensemble of servers on a replicated log. Its `options` name the class of the log, as ``FILE.py:CLASS``."""

    settings: ClassVar[Sequence[str]] = (*TIMES, SNAPSHOTS, *LIMITS)
    process_class: ClassVar[type[ServerProcess]] = LogProcess
    own_files: ClassVar[str] = f"data/{JOURNAL}"
    # The files that only an ensemble with ZAB writes, and how such an ensemble is started.
    foreign_files: ClassVar[str] = "server*/data/version-2/log.*"
    foreign_option: ClassVar[str] = "without --log"
    # The commands that do not work here, each with its error message.
    unsupported: ClassVar[dict[str, str]] = {word: BY_THE_LOG.format(word=word) for word in ("expire", "advance")}
    notices: ClassVar[str] = "The servers notice it only by their timeouts"  # printed when the network is cut

    def prepare(self) -> None:
        """Write the servers' configurations, and choose the file from which each server's warnings are read."""
        super().prepare()
        data_folders = [server.folder / "data" for server in self.members]
        is_new = not any((folder / JOURNAL).exists() for folder in data_folders)
        if is_new:
            for folder in data_folders:
                (folder / FIRST_START).touch()
        self._warning_readers = []
        for server in self.members:
            server.others = [sid for sid in self.servers if sid != server.sid]
            # A server writes its warnings into its recording. Without a recording, they need a file of their own.
            if self.records:  # whether the servers record their messages
                warnings_file = server.recording
            else:
                warnings_file = server.folder / "warnings.jsonl"
                warnings_file.unlink(missing_ok=True)
                server.command = [*server.command, "--warnings", str(warnings_file)]
            self._warning_readers.append(Reader(warnings_file))

    def _has_lost_disk(self, home: Path) -> bool:
        has_never_started = (home / "data" / FIRST_START).exists()
        return not self._has_data(home) and not has_never_started

    def _must_stay_down(self, home: Path) -> bool:
        # The library's Raft can take such a server back, and a user's own log may be able to.
        return "multi-paxos" in self.options and self._has_lost_disk(home)

    def _effect_of_lost_disk(self) -> str:
        if "raft" in self.options:
            return (
                "It waits until all other servers answer, and then catches up. That is safe unless a second disk is "
                "lost before it has caught up"
            )
        return (
            "It has forgotten its promises. Unless the log guards against that, as --log raft does, committed writes "
            "may be lost"
        )

    @property
    def members(self) -> list[LogProcess]:
        """The servers, in the order of their numbers."""
        return [server for server in self.servers.values() if isinstance(server, LogProcess)]

    def warnings(self) -> Iterator[str]:
        """Yield the warnings that the servers have written since the last call."""
        for reader in self._warning_readers:
            with suppress(OSError, ValueError):  # the server has not started yet
                for event in reader.news():
                    # A warning has the form [time, "warns", text].
                    if event[1] == "warns":
                        yield event[2]

    async def news(self) -> list[str]:
        lines = await super().news()
        return lines + [f"warning: {warning}" for warning in self.warnings()]
