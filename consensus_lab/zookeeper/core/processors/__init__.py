"""The chain of processors that every write passes through.

Prep checks a write and makes a transaction of it. Sync waits until the transaction is
on disk. Final applies it and answers the client. A read needs no transaction: it is
answered at once, unless its own connection waits for a write. Begin with `prep`, and
then read `sync` and `final`.

(Apache: ZooKeeperServer.setupRequestProcessors.)
"""

from typing import NamedTuple

from consensus_lab.zookeeper.core.processors.final import FinalRequestProcessor
from consensus_lab.zookeeper.core.processors.prep import FirstProcessor
from consensus_lab.zookeeper.core.processors.sync import SyncRequestProcessor


class Chain(NamedTuple):
    """The processors, from the first to the last."""

    prep: FirstProcessor
    sync: SyncRequestProcessor
    final: FinalRequestProcessor
