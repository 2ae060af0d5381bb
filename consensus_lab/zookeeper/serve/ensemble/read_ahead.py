"""Reads the log files for a learner in a thread, before the leader brings it up to date.

A learner may lack up to 20,000 transactions that are no longer in the leader's memory. Reading them takes a good part
of a second, and a rule that did it would stop the whole server for so long. So they are read as soon as the learner has
said what it has, and the process hears of it only then. The history keeps them until the process has handled that
message.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Protocol

from consensus_lab.protocols.zab.messages import Txn, Zxid
from consensus_lab.zookeeper.serve.errors import DamagedError

LOG = logging.getLogger("consensus_lab.serve")


class Readable(Protocol):
    """A history whose older part is in files."""

    ahead: dict[Zxid, Sequence[Txn]]

    @property
    def folder(self) -> Path:
        """The folder of the snapshots, where temporary files may be made."""

    def needs_files(self, known: Zxid) -> bool:
        """Return whether the files are needed for a learner whose last transaction is `known`."""

    def read_files(self, before: Zxid, known: Zxid) -> Sequence[Txn]:
        """Return the transactions from `known` on, up to `before`. Raises DamagedError or OSError."""

    def oldest_in_memory(self) -> Zxid:
        """Return the zxid of the first transaction that is in memory."""


@asynccontextmanager
async def read_ahead(history: Readable, known: Zxid) -> AsyncIterator[None]:
    """Read what a learner lacks. The history has it until the end of the `with` block."""
    before = history.oldest_in_memory()
    try:
        found = await asyncio.get_running_loop().run_in_executor(None, history.read_files, before, known)
        history.ahead[known] = found
    except (DamagedError, OSError) as error:
        LOG.warning("the log cannot be read for a learner: %s", error)
    try:
        yield
    finally:
        history.ahead.pop(known, None)
