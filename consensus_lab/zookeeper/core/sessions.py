"""Sessions: their ids, their passwords and their expiry.

Sessions expire in buckets, one for each tick. A message from a client moves its session
to a later bucket, but only once per tick. All times here are in ms on a monotonic
clock. (Apache: SessionTrackerImpl.java, ExpiryQueue.java.)
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass

from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.data_node import CONTAINER_OWNER
from consensus_lab.zookeeper.wire.errors import Code, KeeperError
from consensus_lab.zookeeper.wire.numbers import int64

NO_PASSWORD = bytes(16)
"""The password in the answer to a client whose session has expired."""

_SUPER_SECRET = 0xB3415C00  # the constant from which Apache's server derives passwords
# These are the constants of the generator in java.util.Random.
_MULTIPLIER = 0x5DEECE66D
_INCREMENT = 0xB
_MODULUS = 2**48


@dataclass(slots=True, eq=False)
class Session:
    """A client's session, which can outlive its connections."""

    id: int
    timeout: int  # ms
    local: bool = False  # only this server knows it; it is not in the log
    closing: bool = False  # its end has begun, but may not be committed yet
    # The server that the client is connected to, or None before its first write.
    owner: object = None
    expiry: int = 0  # the time at which it expires, which is the key of its bucket


class ExpiryQueue:
    """Sessions in buckets of one tick."""

    def __init__(self, tick: int, now: int) -> None:
        self.tick = tick
        # The sessions by their time of expiry. Each inner dict is an ordered set.
        self._buckets: dict[int, dict[Session, None]] = {}
        self._next_expiry = self.round_up(now)  # the time of the next bucket to expire

    def update(self, session: Session, timeout: int, now: int) -> None:
        """Set the expiry to `timeout` ms from now, rounded up to the next tick."""
        expiry = self.round_up(now + timeout)
        if expiry != session.expiry:
            self.remove(session)
            session.expiry = expiry
            self._buckets.setdefault(expiry, {})[session] = None

    def remove(self, session: Session) -> None:
        """Remove a session from its bucket. An empty bucket stays until it is due."""
        self._buckets.get(session.expiry, {}).pop(session, None)

    def poll(self, now: int) -> Iterator[Session]:
        """Remove and yield every expired session, the earliest bucket first."""
        while self._next_expiry <= now:
            bucket = self._buckets.pop(self._next_expiry, {})
            yield from list(bucket)
            self._next_expiry += self.tick

    def buckets(self) -> Mapping[int, Mapping[Session, None]]:
        """Return the sessions, grouped by the time at which they expire."""
        return self._buckets

    def round_up(self, time: int) -> int:
        """Return the end of the tick in which this time falls."""
        return (time // self.tick + 1) * self.tick


class SessionTracker:
    """All live sessions, of this server and from the log. New session ids contain
    `server_id`.
    """

    def __init__(self, tick: int, server_id: int, now: int) -> None:
        self.sessions: dict[int, Session] = {}
        self.expiry = ExpiryQueue(tick, now)
        self._server_id = server_id
        self._start_time = now
        self._next_id: int | None = None  # None until the first session is created

    def create(self, timeout: int, now: int, *, local: bool = False) -> Session:
        """Create a session with a new id."""
        id = self._next_id
        if id is None:
            # An id has room for only the lowest byte of the server's number.
            id = self.first_id(self._server_id & 0xFF, self._start_time)
        # Ids come from a clock that restarts with the machine, so a session from before
        # a reboot may already have this one. And one id is taken, to mark containers.
        while id in self.sessions or id == CONTAINER_OWNER:
            id += 1
        self._next_id = id + 1
        return self.track(id, timeout, now, local=local)

    def first_id(self, server_id: int, now: int) -> int:
        """Return the first session id of a server that started at the time `now`.

        This is a method so that a subclass can choose its ids in another way.
        """
        return first_id(server_id, now)

    def track(self, id: int, timeout: int, now: int, *, local: bool = False) -> Session:
        """Add the session with this id unless it is known, and restart its timeout."""
        session = self.sessions.get(id)
        if session is None:
            session = Session(id, timeout, local)
            self.sessions[id] = session
        self.expiry.update(session, timeout, now)
        return session

    def touch(self, id: int, timeout: int, now: int) -> bool:
        """Restart the timeout after a sign of life. Returns False if the session has
        ended.
        """
        session = self.sessions.get(id)
        if session is None or session.closing:
            return False
        self.expiry.update(session, timeout, now)
        return True

    def check(self, id: int, owner: object) -> Session:
        """Return an open session that belongs to the server `owner`.

        A session without an owner gets this one. Raises KeeperError SESSIONEXPIRED if
        the session does not exist or is closing, and SESSIONMOVED if another server
        owns it.
        """
        session = self.sessions.get(id)
        result = Code.OK
        if session is None or session.closing:
            result = Code.SESSIONEXPIRED
        elif session.owner is None:
            session.owner = owner
        elif session.owner != owner:
            result = Code.SESSIONMOVED
        if recording.recorder:
            recording.recorder.owner_checked(result, by=SessionTracker.check)
        if session is None or result != Code.OK:
            raise KeeperError(result)
        return session

    def check_global(self, id: int, owner: object) -> Session:
        """Like `check`, for a session that must be global to own an ephemeral node.

        Here the two are the same. They differ in a leader whose learners have local
        sessions.
        """
        return self.check(id, owner)

    def close(self, id: int) -> None:
        """Refuse further requests of a session, until its end is committed."""
        if id in self.sessions:
            self.sessions[id].closing = True

    def remove(self, id: int) -> None:
        """Remove a session whose end is committed."""
        session = self.sessions.pop(id, None)
        if session is not None:
            self.expiry.remove(session)

    def expired(self, now: int) -> Iterator[Session]:
        """Yield every session that has expired, and mark it as closing."""
        for session in self.expiry.poll(now):
            session.closing = True
            yield session


def first_id(server_id: int, now: int) -> int:
    """The first session id of a server: its number in the top byte, then 40 bits of its
    start time.
    """
    start_time = now % 2**40
    id = int64((server_id << 56) | (start_time << 16))
    return id + 1 if id == CONTAINER_OWNER else id


def password(id: int) -> bytes:
    """Return the 16 bytes of a session's password.

    Every server can compute them from the id, so none has to store them. Apache's
    servers must get the same bytes, so this imitates their call of ``new Random(id ^
    superSecret).nextBytes``.
    """
    seed = id ^ _SUPER_SECRET
    state = seed ^ _MULTIPLIER  # Java scrambles the seed like this
    result = b""
    for _ in range(4):
        state = (state * _MULTIPLIER + _INCREMENT) % _MODULUS
        top_32_bits = state >> 16
        result += top_32_bits.to_bytes(4, "little")
    return result
