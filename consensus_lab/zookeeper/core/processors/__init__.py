"""The chain of processors that every write passes through. (Apache: ZooKeeperServer.setupRequestProcessors.)

Prep checks a write and makes a transaction, Sync waits until it is on disk, Final applies and answers it. A read needs
no transaction: it is answered at once, unless its own connection waits for a write.
"""

from __future__ import annotations

from typing import NamedTuple

from consensus_lab.zookeeper.core.authority import Authority
from consensus_lab.zookeeper.core.changes import OutstandingChanges
from consensus_lab.zookeeper.core.connection import Connection, Latency
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.processors.audit import Audit, AuditRequestProcessor
from consensus_lab.zookeeper.core.processors.final import FinalRequestProcessor
from consensus_lab.zookeeper.core.processors.prep import FirstProcessor, PrepRequestProcessor
from consensus_lab.zookeeper.core.processors.sync import SyncRequestProcessor
from consensus_lab.zookeeper.core.sessions import SessionTracker
from consensus_lab.zookeeper.core.settings import Settings


class Chain(NamedTuple):
    """The processors, from the first to the last."""

    prep: FirstProcessor
    sync: SyncRequestProcessor
    final: FinalRequestProcessor


def standalone_chain(
    settings: Settings,
    authority: Authority,
    database: Database,
    sessions: SessionTracker,
    connections: dict[int, Connection],
    latency: Latency,
    audit: Audit | None,
) -> Chain:
    """Create the chain of a standalone server: Prep, Sync, Final. The last one is created first."""
    changes = OutstandingChanges(database.tree)
    final = FinalRequestProcessor(database, changes, sessions, connections, latency)
    sync = SyncRequestProcessor(AuditRequestProcessor(final, settings.providers, audit) if audit else final)
    prep = PrepRequestProcessor(settings, authority, changes, sessions, sync)
    return Chain(prep, sync, final)
