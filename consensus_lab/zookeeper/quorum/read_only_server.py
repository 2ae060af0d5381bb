"""The server that clients connect to while there is no quorum. It only answers reads.

A client must say that it accepts such a server. Its session is local: no other server
knows it, and it ends when a leader is found, because all clients are disconnected then.
Answers may be stale, because they show the state of the last contact with a leader.
(Apache: ReadOnlyZooKeeperServer.java, ReadOnlyRequestProcessor.java.)
"""

from dataclasses import replace

from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.processors.hot_writes import TakeBatch
from consensus_lab.zookeeper.core.session_opening import Admit
from consensus_lab.zookeeper.core.settings import Now, Settings
from consensus_lab.zookeeper.quorum.learning_server import (
    LearningServer,
    ReturningClients,
)
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.records import ConnectRequest


class ReadingClients(ReturningClients):
    """Opens sessions only for clients that accept a read-only server."""

    def _open(self, connection: Connection, request: ConnectRequest, now: Now) -> None:
        if request.read_only:
            super()._open(connection, request, now)
        else:
            self._turn_away(connection, "read-only", by=self._open)

    def _reopen(
        self, connection: Connection, request: ConnectRequest, now: Now
    ) -> None:
        """Resume only a session that began here. Any other needs a leader's answer."""
        session = self._sessions.sessions.get(request.session_id)
        if session is not None and session.local:
            super()._reopen(connection, request, now)
        else:
            self._turn_away(connection, "read-only", by=self._reopen)


class ReadOnlyServer(LearningServer):
    """Serves reads without a leader."""

    _opening_class = ReadingClients

    def __init__(
        self, database: Database, settings: Settings, now: Now, admit: Admit
    ) -> None:
        super().__init__(database, replace(settings, local_sessions=True), now, admit)
        self._chain.final.read_only = True

    def _make_fast_paths(self) -> dict[int, TakeBatch]:
        return {}

    def take_write(
        self,
        type: int,
        connection: Connection,
        xid: int,
        data: bytes,
        at: int,
        end: int,
    ) -> None:
        """Refuse a write. Refuse a sync, too: only a leader knows the latest state."""
        self._refuse(connection, xid, Code.NOTREADONLY)
