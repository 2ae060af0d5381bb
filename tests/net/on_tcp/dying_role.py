"""A role whose process is killed by SIGKILL once the commit record is on its disk, before anything leaves."""

import os
import signal
import sys
from collections.abc import Sequence
from typing import Any

from consensus_lab.net.journal import Journal
from consensus_lab.net.on_tcp import role_main
from consensus_lab.protocols.two_phase_commit.messages import Commit


class DyingJournal(Journal):
    def commit(self, records: Sequence[Any]) -> None:
        super().commit(records)
        if any(isinstance(record, Commit) for record in records):
            os.kill(os.getpid(), signal.SIGKILL)


if __name__ == "__main__":
    role_main.Journal = DyingJournal
    sys.exit(role_main.main())
