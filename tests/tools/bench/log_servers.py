"""Servers on a replicated log, of this version or of the last release, as `ensemble_load` needs them."""

import json
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from consensus_lab.zookeeper.serve.faults.child import NO_ANSWER_NEEDED
from consensus_lab.zookeeper.serve.on_log.ensemble import FIRST_START, PROGRAM, LogEnsemble
from tests.zookeeper.ensemble.servers import RELEASED, Ensemble, released_python


@dataclass
class OnLog(Ensemble):
    """Its servers run as those of `zk ensemble --log LOG --no-record` do."""

    log: str = "raft"

    def start(self, sid: int) -> None:
        home = self.folder / str(sid)
        if sid not in self.running:
            (home / "data" / FIRST_START).touch()
        python = released_python() if self.kinds[sid - 1] == RELEASED else [sys.executable]
        command = [*python, "-m", PROGRAM, str(home / "zoo.cfg"), self.log, "--warnings", str(home / "warnings")]
        with (home / "log").open("ab") as output:
            process = subprocess.Popen(command, bufsize=0, stdin=subprocess.PIPE, stdout=output, stderr=output)
        self.running[sid] = process
        # A server waits for its first order, and stops when its standard input is closed.
        no_faults: list[object] = []  # Each release has its own fields for faults, and fills in their defaults.
        first_order = json.dumps([NO_ANSWER_NEEDED, "switch", no_faults])
        assert process.stdin is not None
        process.stdin.write(f"{first_order}\n".encode())


@contextmanager
def on_log(folder: Path, kinds: str, log: str) -> Iterator[Ensemble]:
    """An ensemble on this log, which is ended afterwards."""
    servers = OnLog(folder, kinds, more="\n".join(LogEnsemble.settings), log=log)
    try:
        yield servers
    finally:
        servers.stop()
