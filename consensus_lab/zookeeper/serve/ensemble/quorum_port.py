"""One connection on the quorum port, for both ends: it carries packets between a learner and its leader.

Packets that arrive together become as few messages as possible, and all messages of one turn leave in one write. While
a leader sends a tree, or the other server reads too slowly, later packets wait in order in a `Backlog`.
"""

from __future__ import annotations

import asyncio
import errno
import shutil
import time
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Sequence
from contextlib import aclosing, asynccontextmanager, suppress
from pathlib import Path
from tempfile import SpooledTemporaryFile, gettempdir
from typing import TYPE_CHECKING, Any, Protocol, cast

from consensus_lab.kernel import Address
from consensus_lab.protocols.election.messages import address_of
from consensus_lab.protocols.zab.messages import (
    ACK,
    ACKEPOCH,
    COMMIT,
    COMMITANDACTIVATE,
    DIFF,
    FOLLOWERINFO,
    INFORM,
    INFORMANDACTIVATE,
    LEADERINFO,
    NEWLEADER,
    OBSERVERINFO,
    PING,
    PROPOSAL,
    REQUEST,
    REVALIDATE,
    SNAP,
    SYNC,
    TRUNC,
    UPTODATE,
    Connect,
    Connected,
    Proposed,
    Txn,
    Zxid,
)
from consensus_lab.zookeeper.quorum.batches import Acks, Commits, Informs, Missed, Proposals
from consensus_lab.zookeeper.quorum.messages import PeerError, Requests, StillComing, WriteSoFar
from consensus_lab.zookeeper.quorum.notifications import refuse_greeting
from consensus_lab.zookeeper.quorum.observer_master import OfObserver
from consensus_lab.zookeeper.quorum.packets import PacketReader, encode_packet
from consensus_lab.zookeeper.quorum.snapshots import SIGNATURE
from consensus_lab.zookeeper.serve.ensemble.snapshots import Received
from consensus_lab.zookeeper.serve.errors import DamagedError
from consensus_lab.zookeeper.serve.log import LOG

if TYPE_CHECKING:
    from consensus_lab.zookeeper.serve.ensemble.bus import QuorumBus

MOST_UNSENT = 4 * 1024 * 1024  # bytes in the send buffer; more wait
MOST_UNWRITTEN = 8 * 1024 * 1024  # bytes that a learner reads before it waits for its disk
MOST_READ = 32 * 1024  # bytes that a learner processes in one turn, while it is brought up to date
MOST_EARLY = 4096  # bytes of a caller's first packet, and before this server leads: it only says who it is
MOST_GUESTS = 64  # learners that are not in the configuration, such as servers that want to join
TELL_EVERY = 1.0  # seconds between reports to the process, while a learner is brought up to date
LAST_EPOCH = (1 << 31) - 1  # it fits into a zxid, and no epoch can come after it

OF_LEARNERS = frozenset({ACKEPOCH, ACK, Acks, REQUEST, Requests, PING, REVALIDATE})
"""What a learner sends after it has said who it is."""

OF_LEADERS = frozenset({
    LEADERINFO, DIFF, TRUNC, SNAP, Missed, Proposed, NEWLEADER, UPTODATE, PROPOSAL, Proposals, COMMIT, Commits, INFORM,
    Informs, COMMITANDACTIVATE, INFORMANDACTIVATE, PING, REVALIDATE, SYNC,
})  # fmt: skip


class Connection(asyncio.Protocol):
    """A connection between two servers.

    A learner that connects passes its `leader`, and the `number` of the attempt. `of_observer` is True for connections
    to the port where followers accept observers.
    """

    def __init__(
        self, bus: QuorumBus, leader: Address | None = None, number: int = 0, *, of_observer: bool = False
    ) -> None:
        self.peer = leader
        self.learns = leader is not None
        self.number = number
        self.transport: asyncio.Transport | None = None
        self.since = time.time()
        self.is_accepted = self.learns  # whether the process sends on this connection, and not on an earlier one
        self.introduction = asyncio.get_running_loop().create_future()  # ends when a caller is known, or is refused
        self._is_up_to_date = False  # whether this learner has been brought up to date
        self._is_in_epoch = False  # whether this learner has received NEWLEADER
        self._unread = b""  # data for a later turn of the event loop
        self._unwritten = 0  # bytes that this learner has read since it last waited for its disk
        self._backlog = Backlog(bus.history.folder if bus.history else None)
        self._has_begun = False  # whether the other server has sent its first packet
        self._bus = bus
        self._of_observer = of_observer
        self._reader = PacketReader(bus.longest)
        self._early = b""  # a caller's data, until its first packet is whole and this server knows that it leads
        self._waits = False  # whether it waits for the latter
        self._out: list[bytes] = []
        self._received: Received | None = None
        self._snap: SNAP | None = None
        self._reported_at = 0.0  # the time of the last report
        self._given = 0  # bytes that were given to the transport
        self._sending: asyncio.Task[None] | None = None
        self._reading: asyncio.Task[None] | None = None
        self._writable = asyncio.Event()
        self._writable.set()
        self._stalling: asyncio.TimerHandle | None = None

    # -- called by asyncio ---------------------------------------------------------------------------------------------

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        self._reported_at = asyncio.get_running_loop().time()
        self._bus.opened(self)
        if self.peer is not None:
            self._bus.adopt(self.peer, self)
            self._bus.deliver(self.peer, Connected(self.number))

    def data_received(self, data: bytes) -> None:
        if self.transport is None or self.transport.is_closing():
            return  # TLS may still deliver what arrived before
        if self._unread:
            self._unread += data
            return
        if data and self._unwritten > MOST_UNWRITTEN:
            self.transport.pause_reading()
            self._unread, self._unwritten = data, 0
            if not self._is_up_to_date:
                self.tell(WriteSoFar(self._is_in_epoch))
            self._bus.when_written(self._read_on)
            return
        if self.learns and not self._is_up_to_date and len(data) > MOST_READ:
            self.transport.pause_reading()
            self._unread = data[MOST_READ:]
            asyncio.get_running_loop().call_soon(self._read_on)
            data = data[:MOST_READ]
        if self.learns:
            self._unwritten += len(data)
        self._take_in(data)

    def _read_on(self) -> None:
        """Process the rest of the data in a later turn: a leader may send 20,000 transactions at once."""
        unread, self._unread = self._unread, b""
        if self.transport is not None and not self.transport.is_closing():
            self.transport.resume_reading()
            self.data_received(unread)

    def _take_in(self, data: bytes) -> None:
        if self.learns and not self._is_up_to_date:
            self._tell_of_more()
        try:
            if self.peer is None:
                data = self._gather(data)
            while data:
                data = self._take(data)
        except PeerError as error:
            if self.introduction.done() or self.learns:
                self._bus.refuse(self, error)
            else:
                self.introduction.set_exception(error)  # the port logs it, unless strangers have made it log too much
            self.hang_up()
        except OSError as error:
            self._bus.failed(error)

    def _gather(self, data: bytes) -> bytes:
        """Return a caller's data once it has a whole first packet, and this server can take it. Raises PeerError."""
        if self._of_observer and not self._bus.follows():
            self.hang_up()  # the observer can try another follower
            return b""
        self._early += data
        self._waits = not self._of_observer and not self._bus.leads()  # if refused, it would start another election
        beginning = self._early[:MOST_EARLY]
        refuse_greeting(beginning)
        if len(beginning) >= 16 and (length := int.from_bytes(beginning[12:16], signed=True)) > MOST_EARLY:
            raise PeerError(f"it announces a packet of {length} bytes; {MOST_EARLY} are allowed for the first one")
        if not self._waits and next(PacketReader(MOST_EARLY).feed(beginning), None) is not None:
            data, self._early = self._early, b""
            return data
        if len(self._early) > MOST_EARLY:
            raise PeerError(f"it sends more than {MOST_EARLY} bytes before it has been accepted as a learner")
        return b""

    def stop_waiting(self) -> None:
        """Close this connection if a learner has introduced itself at the moment at which this server lost its role."""
        if self.peer is not None and not self.is_accepted and not (self._of_observer and self._bus.follows()):
            self.hang_up()

    def go_on(self) -> None:
        """Process the data that arrived before this server knew that it leads."""
        if self._waits:
            self._waits = False
            self.data_received(b"")

    def connection_lost(self, error: Exception | None) -> None:
        for task in self._sending, self._reading:
            if task is not None:
                task.cancel()
        self._sending = self._reading = None  # a cancelled task refers to the tree that it was to send
        if self._received is not None:
            self._received.drop()
        self._backlog.close()
        self.resume_writing()
        self._end_introduction()
        self._bus.lost(self)

    def _end_introduction(self) -> None:
        if not self.introduction.done():
            self.introduction.set_result(None)

    def pause_writing(self) -> None:
        """Wait until the other server has read most of what waits for it."""
        self._writable.clear()
        self._expect_reading()

    def resume_writing(self) -> None:
        self._writable.set()
        if self._stalling is not None:
            self._stalling.cancel()

    def _expect_reading(self) -> None:
        """Close the connection if the other server reads nothing for a while.

        If it was stopped or cut off, its kernel may keep the connection open, and all that it is sent would fill the
        memory. A slow one may always have something left to read, and stays.
        """
        self._stalling = asyncio.get_running_loop().call_later(
            self._bus.patience, self._look_for_progress, self._sent()
        )

    def _look_for_progress(self, before: int) -> None:
        if self._sent() > before:
            self._expect_reading()
        elif self.transport is not None:
            self.transport.abort()

    def _sent(self) -> int:
        """Return the number of bytes that have left this server."""
        assert self.transport is not None
        return self._given - self.transport.get_write_buffer_size()

    # -- receiving -----------------------------------------------------------------------------------------------------

    def _take(self, data: bytes) -> bytes:
        """Process packets, or a piece of a tree. Return the rest where the other kind of data begins."""
        if self._received is not None:
            return self._take_tree(data, self._received)
        for word in self._reader.feed(data):
            if self.peer is None:
                self.peer = self._introduced(word)
                self._end_introduction()
                self.number = self._bus.next_number()
                self._bus.adopt(self.peer, self)
                self.tell(Connect(self.number))
            elif self.learns and not self._has_begun and type(word) is not LEADERINFO:
                raise PeerError(f"it begins with {type(word).__name__}, and must name its epoch first")
            elif type(word) not in (OF_LEADERS if self.learns else OF_LEARNERS):
                role = "leader" if self.learns else "learner"
                raise PeerError(f"it sends {type(word).__name__}, which is unexpected from a {role}")
            self._has_begun = True
            self._is_in_epoch |= type(word) is NEWLEADER
            self._is_up_to_date |= type(word) is UPTODATE
            if type(word) is SNAP:
                self._snap, self._received = word, self._bus.receive_snapshot()
            else:
                self.tell(word)
        rest = self._reader.rest if self._reader.in_snapshot else b""
        if self._reader.in_snapshot:
            self._reader.go_on(b"")
        return rest

    def tell(self, word: Any) -> None:
        """Pass a message from the other server to the process."""
        assert self.peer is not None
        history = self._bus.history
        if type(word) is ACKEPOCH and not self._of_observer and history is not None and history.needs_files(word.zxid):
            self._reading = asyncio.create_task(self._tell_when_read(word, history))
        else:
            self._bus.deliver(self.peer, OfObserver(word) if self._of_observer else word)

    async def _tell_when_read(self, ack: ACKEPOCH, history: Readable) -> None:
        """Read what a learner lacks from the files, then deliver its ACKEPOCH. The learner waits for the answer."""
        assert self.peer is not None
        async with read_ahead(history, ack.zxid):
            if self._bus.is_current(self):
                self._bus.deliver(self.peer, ack)
                await asyncio.sleep(0)  # the process handles the message before this task goes on

    def _introduced(self, word: Any) -> Address:
        """Return the address of the calling server. Raises PeerError if the first packet does not name it."""
        if not isinstance(word, FOLLOWERINFO | OBSERVERINFO):
            raise PeerError(f"it begins with {type(word).__name__}, and must say who it is first")
        if word.sid < 0 or address_of(word.sid) == self._bus.me:
            raise PeerError(f"it says that it is server {word.sid}")
        if not -1 <= word.zxid.epoch < LAST_EPOCH:  # -1: it has lost its data
            raise PeerError(f"it says that it has accepted epoch {word.zxid.epoch}")
        if word.sid not in self._bus.known.members and len(self._bus.guests() - {address_of(word.sid)}) >= MOST_GUESTS:
            raise PeerError(f"it is not in the configuration, and {MOST_GUESTS} such servers are connected already")
        return address_of(word.sid)

    def _take_tree(self, data: bytes, received: Received) -> bytes:
        rest = received.feed(data)
        assert self.peer is not None
        assert self._snap is not None
        if rest is not None:
            self._bus.deliver(self.peer, SNAP(self._snap.zxid, received))
            self._received = None
            return rest
        return b""

    def _tell_of_more(self) -> None:
        """Tell the process from time to time that its leader is not silent: a long history may take minutes."""
        now = asyncio.get_running_loop().time()
        if now - self._reported_at > TELL_EVERY:
            self._reported_at = now
            self._bus.deliver(self._bus.me, StillComing())

    # -- sending -------------------------------------------------------------------------------------------------------

    def say(self, word: Any, encode: Callable[[Any], bytes] = encode_packet) -> None:
        """Add a message to the output. It is sent after all earlier ones."""
        if type(word) is Missed and self._sending is None:
            self._begin_to_send(in_pieces(word.txns))
            return
        self._out.append(encode(word))
        if type(word) is SNAP:
            self._begin_to_send(word.state.pieces(), SIGNATURE)

    def _begin_to_send(self, pieces: AsyncGenerator[bytes], end: bytes = b"") -> None:
        """Send the output, and then a tree or a long history in pieces, so that clients are served between them."""
        out, self._out = self._out, []
        self._give(b"".join(out))
        self._sending = asyncio.create_task(self._send_pieces(pieces, end))

    def write(self) -> None:
        """Send the output. It waits in the backlog if pieces are being sent, or if the send buffer is full."""
        out, self._out = self._out, []
        if not out or self.transport is None or self.transport.is_closing():
            return
        if self._sending is None and self.transport.get_write_buffer_size() <= MOST_UNSENT:
            self._give(b"".join(out))
            return
        try:
            self._backlog.add(out)
        except OSError as error:
            self._fail_to_send(error)
        if self._sending is None:
            self._sending = asyncio.create_task(self._send_pieces(self._backlog.pieces(), b""))

    def _fail_to_send(self, error: OSError) -> None:
        assert self.transport is not None
        LOG.warning("quorum: the tree or the packets for %s could not be written: %s", self.peer, error)
        self.transport.close()

    def _give(self, data: bytes) -> None:
        assert self.transport is not None
        if not self.transport.is_closing():
            self._given += len(data)
            self.transport.write(data)

    async def _send_pieces(self, pieces: AsyncGenerator[bytes], end: bytes) -> None:
        assert self.transport is not None
        self.transport.set_write_buffer_limits(MOST_UNSENT)
        try:
            async with aclosing(pieces):  # the child that writes a tree ends with this task
                async for piece in pieces:
                    await self._writable.wait()
                    if self.transport.is_closing():
                        return
                    self._give(piece)
        except OSError as error:
            self._fail_to_send(error)
            return
        self._give(end)
        self._sending = asyncio.create_task(self._send_pieces(self._backlog.pieces(), b"")) if self._backlog else None

    def hang_up(self) -> None:
        """Send the output, then close the connection."""
        self.write()
        if self.transport is not None:
            self.transport.close()


# -- backlog -----------------------------------------------------------------------------------------------------------
# The packets that wait for a learner that reads slowly, or that is still being sent a tree.
#
# A leader commits as fast as its quickest followers write, so a slow one may fall behind by hundreds of megabytes
# before its time is over. Apache's leader keeps them in memory. To drop the learner would save that, but then a large
# tree could never be sent while clients write much. So all but the first megabytes wait in a file that has no name, and
# that is gone when it is closed or the server is killed.
#
# An observer that is always too slow, but answers each ping when it gets to it, is never dropped for silence. Its file
# would fill the disk, and a leader that cannot write its log or its snapshots stops. So the file has a limit.

IN_MEMORY = 8 * 1024 * 1024  # bytes; more wait in a file
PIECE = 256 * 1024  # bytes that are sent at a time
AT_ONCE = 500  # transactions that a learner lacks and that are written in one turn of the event loop


async def in_pieces(txns: Sequence[Txn]) -> AsyncGenerator[bytes]:
    """Yield the packets of committed transactions. The event loop turns between the pieces."""
    start = size = 0
    for end, txn in enumerate(txns, 1):
        size += len(txn.body)
        if end in (start + AT_ONCE, len(txns)) or size >= PIECE:
            yield encode_packet(Missed(tuple(txns[start:end])))
            start, size = end, 0
            await asyncio.sleep(0)


class Backlog:
    """Bytes that wait in order. A file for them is made in `folder`: the system's own may be in memory."""

    def __init__(self, folder: Path | None) -> None:
        self._folder = str(folder or gettempdir())
        self._file: SpooledTemporaryFile[bytes] | None = None

    def __bool__(self) -> bool:
        """Whether bytes were added since `pieces` has begun."""
        return self._file is not None

    def add(self, packets: list[bytes]) -> None:
        """Keep these packets behind all others. Raises OSError, also if the file outgrows the disk's free space."""
        if self._file is None:
            self._file = SpooledTemporaryFile(IN_MEMORY, dir=self._folder)  # noqa: SIM115
        before = self._file.tell()
        for packet in packets:
            self._file.write(packet)
        size = self._file.tell()
        if size // IN_MEMORY > before // IN_MEMORY and size >= shutil.disk_usage(self._folder).free:
            raise OSError(errno.ENOSPC, f"it reads too slowly: {size:,} bytes wait, more than is free on the disk")

    async def pieces(self) -> AsyncGenerator[bytes]:
        """Yield what waits now. Raises OSError.

        What is added meanwhile goes into a new file, so the disk never holds much that has been sent already.
        """
        file, self._file = self._file, None
        if file is not None:
            with file:
                file.seek(0)
                while piece := file.read(PIECE):
                    yield piece
                    await asyncio.sleep(0)

    def close(self) -> None:
        """Forget what waits."""
        file, self._file = self._file, None
        if file is not None:
            with suppress(OSError):  # closing writes the last bytes, which nobody needs
                file.close()


# -- read ahead --------------------------------------------------------------------------------------------------------
# Reads the log files for a learner in a thread, before the leader brings it up to date.
#
# A learner may lack up to 20,000 transactions that are no longer in the leader's memory. Reading them takes a good part
# of a second, and a rule that did it would stop the whole server for so long. So they are read as soon as the learner
# has said what it has, and the process hears of it only then. The history keeps them until the process has handled that
# message.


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
