"""The server that a leader's clients connect to. It also checks forwarded writes.

A write from a learner's client goes into the same Prep as those of the leader's own
clients, so all writes have one order. The leader also learns here which sessions of
other servers are alive, and which server each of them is connected to. (Apache:
LeaderZooKeeperServer.java, LeaderSessionTracker.java.)
"""

from collections.abc import Iterable, Sequence
from contextlib import suppress

from consensus_lab.kernel import Address
from consensus_lab.protocols.zab.messages import REQUEST
from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.database import Database
from consensus_lab.zookeeper.core.processors.audit import Audit
from consensus_lab.zookeeper.core.processors.prep import (
    PrepRequestProcessor,
    Reconfigurer,
)
from consensus_lab.zookeeper.core.requests import Request, decode_write
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.core.session_opening import Admit
from consensus_lab.zookeeper.core.sessions import Session, SessionTracker
from consensus_lab.zookeeper.core.settings import Now, Settings
from consensus_lab.zookeeper.wire.framing import framed_request
from consensus_lab.zookeeper.wire.jute import JuteError, decode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import CreateSessionTxn, Id


class LeadingServer(Server):
    """Serves the clients of a leader, and numbers writes from the start of `epoch`."""

    def __init__(
        self,
        database: Database,
        settings: Settings,
        now: Now,
        epoch: int,
        admit: Admit,
        audit: Audit | None = None,
    ) -> None:
        super().__init__(database, settings, now, admit, audit)
        start_of_epoch = epoch << 32  # the lower 32 bits of a zxid are its counter
        self._chain.prep.zxid = start_of_epoch
        self.database.tree.last_processed_zxid = start_of_epoch
        # The fast path needs a connection, so each session of a learner's client gets a
        # stand-in here.
        self._remote: dict[int, Connection] = {}

    def _make_tracker(self, now: Now) -> SessionTracker:
        tick_time = self.settings.tick_time
        server_id = self.settings.server_id
        if self.settings.local_sessions:
            return LeaderSessionTracker(tick_time, server_id, now.elapsed)
        return SessionTracker(tick_time, server_id, now.elapsed)

    def judge_changes(self, ensemble: Reconfigurer) -> None:
        """Let `ensemble` validate reconfigurations. Until then, all are refused."""
        assert isinstance(self._chain.prep, PrepRequestProcessor)
        self._chain.prep.ensemble = ensemble

    def tick(self, now: Now) -> None:
        """Also forget the stand-ins of sessions that have ended."""
        super().tick(now)
        ended_sessions = [id for id in self._remote if id not in self.sessions.sessions]
        for session_id in ended_sessions:
            del self._remote[session_id]

    def end(self) -> None:
        """Stop leading. Drop the outstanding changes, which may never be committed."""
        self._chain.prep.changes.end()

    def take_forwarded_writes(
        self, learner: Address, writes: Sequence[REQUEST], now: Now
    ) -> None:
        """Process writes that a learner has forwarded, on the fast path if possible."""
        self._set_time(now)
        position = 0
        while position < len(writes):
            position += self._take_forwarded_batch(learner, writes, position)
            if position < len(writes):
                # The general path takes one write, and then the fast path tries again.
                self._take_forwarded_write(learner, writes[position], now)
                position += 1

    def _take_forwarded_batch(
        self, learner: Address, writes: Sequence[REQUEST], start: int
    ) -> int:
        """Pass writes from the position `start` on to the fast path. Return how many.

        The consecutive writes with the same session and type are packed into frames, as
        if their client had sent them here. The fast path stops at the first unusual
        one.
        """
        session_id = writes[start].session
        type = writes[start].type
        session = self.sessions.sessions.get(session_id)
        if type not in self._fast_paths or session is None:
            return 0
        if session.owner != learner or session.closing:
            return 0  # Prep must check this session

        stand_in = self._remote.get(session_id)
        if stand_in is None or stand_in.session is not session:
            stand_in = self.connect("", self.now)
            stand_in.session = session
            # This discards its replies, because the learner answers the client.
            stand_in.closing = True
            self._remote[session_id] = stand_in

        frames = []
        # A slice of `writes` would copy all remaining writes, for each client anew.
        for position in range(start, len(writes)):
            write = writes[position]
            if write.session != session_id or write.type != type:
                break
            frames.append(framed_request(write.cxid, type, write.request))
        written_before = stand_in.written
        self._fast_paths[type](stand_in, b"".join(frames), 0)
        return stand_in.written - written_before

    def _take_forwarded_write(self, learner: Address, write: REQUEST, now: Now) -> None:
        """Process one forwarded write on the general path."""
        type, record = decode_write(write.type, write.request)
        if write.type == OpCode.create_session:
            # No client may send this type, so `decode_write` has made an error of it.
            # It stays one if the learner's record cannot be decoded.
            with suppress(JuteError):
                record = decode(CreateSessionTxn, write.request)
                type = write.type
                timeout = record.timeout
                session = self.sessions.track(write.session, timeout, now.elapsed)
                session.owner = learner
        ids = tuple(Id(scheme, name) for scheme, name in write.authinfo)
        self._chain.prep.process(
            Request(None, write.session, write.cxid, type, record, ids, now, learner)
        )

    def touch(self, sessions: Iterable[tuple[int, int]], now: Now) -> None:
        """Keep these sessions alive: a learner has heard from their clients."""
        for session_id, timeout in sessions:
            self.sessions.touch(session_id, timeout, now.elapsed)

    def revalidate(
        self, learner: Address, session: int, timeout: int, now: Now
    ) -> bool:
        """Return whether the session of a client that has moved to a learner is open.

        If so, the learner becomes its owner.
        """
        tracked = self.sessions.sessions.get(session)
        # A local session of the leader's own client is not valid at any other server.
        if tracked is None or tracked.local:
            return False
        if not self.sessions.touch(session, timeout, now.elapsed):
            return False
        tracked.owner = learner
        return True


class LeaderSessionTracker(SessionTracker):
    """Tracks sessions when learners have local ones, which the leader does not know."""

    def check(self, id: int, owner: object) -> Session:
        """Accept an unknown session as a local one, if another server created it."""
        if id not in self.sessions:
            creator = (id >> 56) & 0xFF  # the top byte of a session's id
            if creator != self._server_id & 0xFF:
                return Session(id, 0, local=True)
        return super().check(id, owner)

    def check_global(self, id: int, owner: object) -> Session:
        """Accept only a session that the leader knows."""
        return super().check(id, owner)
