"""Converts the messages of ZAB to and from the packets that Apache's servers exchange.

    packet = int type, long zxid, buffer data, vector of ids

A packet has no total length, so its end is known only after its ids are read. A length
or count of -1 means that there is no data, or no list of ids.

Consecutive proposals, commits, acknowledgments or requests that arrive in one read
become one message, a batch (see `batches`). After SNAP comes a whole tree that is not
in a packet; `snapshots` reads it. (Apache: QuorumPacket, Leader.java,
LearnerHandler.java.)
"""

import struct
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import lru_cache
from typing import Any, NamedTuple

from consensus_lab.language.bad_input import BadInput
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.messages import Txn, Zxid
from consensus_lab.zookeeper.core.session_opening import MOST_IDS
from consensus_lab.zookeeper.quorum.batches import (
    Acks,
    Commits,
    Informs,
    Missed,
    Proposals,
)
from consensus_lab.zookeeper.quorum.membership import read_text
from consensus_lab.zookeeper.quorum.messages import PeerError, Requests
from consensus_lab.zookeeper.quorum.notifications import long_of, zxid_of
from consensus_lab.zookeeper.quorum.reconfig import RECONFIG, configuration_of
from consensus_lab.zookeeper.quorum.txn_check import TYPE, check_txn
from consensus_lab.zookeeper.wire.framing import Gathering
from consensus_lab.zookeeper.wire.jute import NULL, InputArchive, JuteError, buffer
from consensus_lab.zookeeper.wire.numbers import INT_MASK

PROTOCOL = 0x10000  # the version of the protocol between a leader and its learners

# The types of packets.
REQUEST = 1
PROPOSAL = 2
ACK = 3
COMMIT = 4
PING = 5
REVALIDATE = 6
SYNC = 7
INFORM = 8
COMMITANDACTIVATE = 9
NEWLEADER = 10
FOLLOWERINFO = 11
UPTODATE = 12
DIFF = 13
TRUNC = 14
SNAP = 15
OBSERVERINFO = 16
LEADERINFO = 17
ACKEPOCH = 18
INFORMANDACTIVATE = 19

_INT = struct.Struct(">i")
_HEAD = struct.Struct(">iqi")  # type, zxid, length of the data
_BARE_PACKET = struct.Struct(">iqii")  # type, zxid, -1 for no data, -1 for no ids

# These describe the data inside packets, or its beginning.
_TXN_START = struct.Struct(">qiq")  # session, cxid, zxid
_REQUEST_START = struct.Struct(">qii")  # session, cxid, type
_LEARNER_INFO = struct.Struct(">qiq")  # sid, protocol, version of the configuration
_SESSION_AND_TIMEOUT = struct.Struct(">qi")
_SESSION_AND_VALIDITY = struct.Struct(">q?")
_LEADER_SID = struct.Struct(">q")


# -- the list of ids at the end of a packet --------------------------------------------
# The list has the scheme and the name of each id that the client of a forwarded write
# has proven. Encoding and decoding are cached, because the same few lists occur again
# and again. (Apache: QuorumPacket.authinfo.)


@lru_cache(maxsize=1024)
def encoded_ids(authinfo: tuple[tuple[str, str], ...]) -> bytes:
    """Encode a list of ids."""
    parts = [_INT.pack(len(authinfo))]
    for scheme, name in authinfo:
        parts.append(buffer(scheme.encode()))
        parts.append(buffer(name.encode()))
    return b"".join(parts)


@lru_cache(maxsize=1024)
def decoded_ids(data: bytes) -> tuple[tuple[str, str], ...]:
    """Decode a complete list of ids."""
    archive = InputArchive(data)

    def read_string() -> str:
        return (archive.read_buffer() or b"").decode("utf-8", "replace")

    ids = []
    for _ in range(archive.read_int()):
        scheme = read_string()
        name = read_string()
        ids.append((scheme, name))
    return tuple(ids)


def end_of_ids(data: bytes, start: int, longest: int) -> int:
    """Return the offset after the list of ids that begins at `start`.

    If the list is incomplete, the result is beyond the end of `data`, and says how many
    bytes are needed at least. Raises PeerError for a list of more than `longest` bytes.
    """
    at = start + _INT.size
    if at > len(data):
        return at
    (count,) = _INT.unpack_from(data, start)  # -1 stands for no list
    if not -1 <= count <= MOST_IDS:
        raise PeerError(f"it announces {count} identities; {MOST_IDS} are allowed")
    for _ in range(2 * count):  # each id is two strings, each after its length
        if at + _INT.size > len(data):
            return at + _INT.size  # incomplete: at least the next length must come
        (length,) = _INT.unpack_from(data, at)
        size_so_far = at - start
        if not 0 <= length <= longest - size_so_far:
            raise PeerError(f"it announces an identity of {length} bytes")
        at += _INT.size + length
    return at


# -- messages to bytes -----------------------------------------------------------------


def encode_packet(message: object) -> bytes:
    """Return the packets of one message. For SNAP, the tree is not included."""
    write = WRITERS[type(message)]
    return write(message)


def encode_newleader(message: m.NEWLEADER, config: str) -> bytes:
    """Return the packet of NEWLEADER. `config` is the membership as text."""
    return packet(NEWLEADER, long_of(message.zxid), config.encode())


def packet(type: int, zxid: int, data: bytes | None = None) -> bytes:
    """Return one packet without ids."""
    if data is None:
        return _BARE_PACKET.pack(type, zxid, -1, -1)  # no data, and no ids
    return _HEAD.pack(type, zxid, len(data)) + data + NULL


def _write_txns(type: int, txns: tuple[Txn, ...], *, committed: bool = False) -> bytes:
    """Return a packet for each transaction. If `committed`, a COMMIT follows each."""
    parts: list[bytes] = []
    for txn in txns:
        zxid = (txn.zxid.epoch << 32) | txn.zxid.counter  # `long_of`, without the call
        parts += (_HEAD.pack(type, zxid, len(txn.body)), txn.body, NULL)
        if committed:
            parts.append(_BARE_PACKET.pack(COMMIT, zxid, -1, -1))
    return b"".join(parts)


def _write_zxid_range(type: int, first: Zxid, last: Zxid) -> bytes:
    """Return a packet without data for each zxid from `first` to `last`."""
    epoch_bits = last.epoch << 32
    pack = _BARE_PACKET.pack
    counters = range(first.counter, last.counter + 1)
    # The two -1 stand for no data and no ids.
    return b"".join([pack(type, epoch_bits | counter, -1, -1) for counter in counters])


def _write_requests(requests: tuple[m.REQUEST, ...]) -> bytes:
    """Return a packet for each forwarded request. Only these packets have ids."""
    parts: list[bytes] = []
    for request in requests:
        body = request.request
        head = _HEAD.pack(REQUEST, -1, _REQUEST_START.size + len(body))  # -1: no zxid
        start = _REQUEST_START.pack(request.session, request.cxid, request.type)
        parts += (head, start, body, encoded_ids(request.authinfo))
    return b"".join(parts)


def _write_learner_info(type: int, info: m.FOLLOWERINFO | m.OBSERVERINFO) -> bytes:
    data = _LEARNER_INFO.pack(info.sid, PROTOCOL, info.config_version)
    return packet(type, long_of(info.zxid), data)


def _write_leader_info(info: m.LEADERINFO) -> bytes:
    return packet(LEADERINFO, long_of(info.zxid), _INT.pack(PROTOCOL))


def _write_epoch_ack(ack: m.ACKEPOCH) -> bytes:
    return packet(ACKEPOCH, long_of(ack.zxid), _INT.pack(ack.current_epoch))


def _write_ping(ping: m.PING) -> bytes:
    """Encode a ping. A learner's answer lists the sessions that were active."""
    sessions = [_SESSION_AND_TIMEOUT.pack(id, timeout) for id, timeout in ping.sessions]
    return packet(PING, long_of(ping.zxid), b"".join(sessions))


def _write_revalidate(message: m.REVALIDATE) -> bytes:
    """Encode a learner's question about a session, or the leader's answer."""
    if message.valid is None:
        data = _SESSION_AND_TIMEOUT.pack(message.session, message.timeout)
    else:
        data = _SESSION_AND_VALIDITY.pack(message.session, message.valid)
    return packet(REVALIDATE, zxid=-1, data=data)


def _write_commit_and_activate(commit: m.COMMITANDACTIVATE) -> bytes:
    data = _LEADER_SID.pack(commit.leader)
    return packet(COMMITANDACTIVATE, long_of(commit.zxid), data)


def _write_inform_and_activate(inform: m.INFORMANDACTIVATE) -> bytes:
    data = _LEADER_SID.pack(inform.leader) + inform.txn.body
    return packet(INFORMANDACTIVATE, long_of(inform.txn.zxid), data)


WRITERS: dict[type, Callable[[Any], bytes]] = {
    # The handshake. `long_of` turns a Zxid into the 64-bit number in a packet.
    m.FOLLOWERINFO: lambda info: _write_learner_info(FOLLOWERINFO, info),
    m.OBSERVERINFO: lambda info: _write_learner_info(OBSERVERINFO, info),
    m.LEADERINFO: _write_leader_info,
    m.ACKEPOCH: _write_epoch_ack,
    m.DIFF: lambda diff: packet(DIFF, long_of(diff.zxid)),
    m.TRUNC: lambda trunc: packet(TRUNC, long_of(trunc.zxid)),
    m.SNAP: lambda snap: packet(SNAP, long_of(snap.zxid)),
    m.UPTODATE: lambda _: packet(UPTODATE, zxid=-1),
    # The broadcast.
    m.PROPOSAL: lambda proposal: _write_txns(PROPOSAL, (proposal.txn,)),
    m.INFORM: lambda inform: _write_txns(INFORM, (inform.txn,)),
    m.ACK: lambda ack: packet(ACK, long_of(ack.zxid)),
    m.COMMIT: lambda commit: packet(COMMIT, long_of(commit.zxid)),
    m.COMMITANDACTIVATE: _write_commit_and_activate,
    m.INFORMANDACTIVATE: _write_inform_and_activate,
    # Clients and their sessions.
    m.REQUEST: lambda request: _write_requests((request,)),
    m.SYNC: lambda _: packet(SYNC, zxid=0),
    m.REVALIDATE: _write_revalidate,
    m.PING: _write_ping,
    # Batches, each of which becomes several packets.
    Requests: lambda batch: _write_requests(batch.requests),
    Proposals: lambda batch: _write_txns(PROPOSAL, batch.txns),
    Informs: lambda batch: _write_txns(INFORM, batch.txns),
    Missed: lambda batch: _write_txns(PROPOSAL, batch.txns, committed=True),
    Acks: lambda batch: _write_zxid_range(ACK, batch.first, batch.last),
    Commits: lambda batch: _write_zxid_range(COMMIT, batch.first, batch.last),
}
"""The function that encodes each class of message. See also `encode_newleader`."""


# -- bytes to messages -----------------------------------------------------------------


class PacketReader:
    """Parses one direction of a connection. It accepts the bytes in pieces of any size.

    After SNAP it stops, and `rest` holds the beginning of the tree. The reader of the
    tree calls `go_on` with the bytes that follow it.
    """

    def __init__(self, longest: int) -> None:
        self.in_snapshot = False
        self._longest = longest  # the maximum size of a packet's data, in bytes
        self._rest = Gathering()  # buffers the beginning of an incomplete packet
        # The offset that the data must reach before its last packet can be complete.
        self._needed = 0
        self._last_ids = NULL  # the client identities in the previous packet, encoded

    @property
    def rest(self) -> bytes:
        """The bytes after the last complete packet."""
        return bytes(self._rest.kept)

    def go_on(self, rest: bytes) -> None:
        """Continue with packets after the tree. `rest` holds their first bytes."""
        self.in_snapshot = False
        self._rest = Gathering()
        self._rest.keep(rest, wanted=0)

    def feed(self, data: bytes) -> Iterator[Any]:
        """Yield every complete message. Raises PeerError when it reaches bad data."""
        data = self._rest.add(data)
        at = 0  # where the next packet begins
        self._needed = 0
        try:
            while not self.in_snapshot and len(data) - at >= _BARE_PACKET.size:
                type, zxid, length = _HEAD.unpack_from(data, at)
                # Consecutive ACKs or COMMITs become one message for a range of zxids.
                if type in ZXID_ONLY and (count := count_run(data, at, type, zxid)):
                    at += count * _BARE_PACKET.size
                    single_class, batch_class = ZXID_ONLY[type]
                    if count == 1:
                        yield single_class(zxid_of(zxid))
                    else:
                        yield batch_class(zxid_of(zxid), zxid_of(zxid + count - 1))
                elif type in BATCHABLE:  # requests, proposals and informs
                    message, at = self._read_batch(data, at, type, zxid)
                    if message is None:
                        break  # the next packet is incomplete
                    yield message
                else:
                    data_end, _, packet_end = self._measure(data, at, length)
                    if packet_end is None:
                        break  # the next packet is incomplete
                    packet_data = data[at + _HEAD.size : data_end]
                    at = packet_end
                    self.in_snapshot = type == SNAP
                    yield from read_single_packet(type, zxid, packet_data)
        finally:
            # Buffer the incomplete packet until it can have enough bytes.
            self._rest.keep(data[at:], wanted=self._needed - at)

    def _read_batch(
        self, data: bytes, at: int, type: int, first_zxid: int
    ) -> tuple[object | None, int]:
        """Parse consecutive packets of one type. Return their message, and their end.

        The message is None if even the first packet is incomplete.
        """
        read, make_single, make_batch = BATCHABLE[type]
        has_zxids = type != REQUEST  # if so, they must be consecutive within one epoch
        last_possible_start = len(data) - _BARE_PACKET.size
        expected_zxid = first_zxid
        items = []
        while at <= last_possible_start:
            packet_type, zxid, length = _HEAD.unpack_from(data, at)
            if packet_type != type or (has_zxids and zxid != expected_zxid):
                break
            data_end, ids, packet_end = self._measure(data, at, length)
            if packet_end is None:
                break
            items.append(read(zxid, data, at + _HEAD.size, data_end, ids))
            at = packet_end
            expected_zxid = zxid + 1
            if has_zxids and expected_zxid & INT_MASK == 0:
                break  # the lower 32 bits, the counter, have overflowed into the epoch
        if not items:
            return None, at
        if len(items) > 1:
            return make_batch(tuple(items)), at
        if type == PROPOSAL:
            # A proposal that is committed at once begins a run of missed transactions.
            commit = _BARE_PACKET.pack(COMMIT, first_zxid, -1, -1)  # no data, no ids
            if data.startswith(commit, at):
                further_txns, at = self._read_missed(data, at + len(commit))
                return Missed((items[0], *further_txns)), at
        return make_single(items[0]), at

    def _read_missed(self, data: bytes, at: int) -> tuple[list[Txn], int]:
        """Parse proposals that are each followed by their commit.

        A learner that is brought up to date gets thousands of them. Return their
        transactions, and the offset after them.
        """
        txns: list[Txn] = []
        last_possible_start = len(data) - _BARE_PACKET.size
        while at <= last_possible_start:
            type, zxid, length = _HEAD.unpack_from(data, at)
            if type != PROPOSAL:
                break
            data_end, _, packet_end = self._measure(data, at, length)
            commit = _BARE_PACKET.pack(COMMIT, zxid, -1, -1)  # no data, and no ids
            if packet_end is None or not data.startswith(commit, packet_end):
                break
            txns.append(_read_txn(zxid, data, at + _HEAD.size, data_end))
            at = packet_end + len(commit)
        return txns, at

    def _measure(
        self, data: bytes, at: int, length: int
    ) -> tuple[int, bytes, int | None]:
        """Find the parts of the packet at `at`, whose data has `length` bytes.

        Return the offset after its data, its encoded ids (the identities of a client),
        and the offset after the whole packet. That is None if the packet is incomplete.
        Raises PeerError.
        """
        if not -1 <= length <= self._longest:
            raise PeerError(
                f"it announces a packet of {length} bytes, and {self._longest} are "
                "allowed between members (twice jute.maxbuffer, at least 64 MiB); "
                "give all members the same jute.maxbuffer"
            )
        data_end = at + _HEAD.size
        if length > 0:
            data_end += length
        # Most packets have the same ids as the one before, so those need no parsing.
        if data.startswith(self._last_ids, data_end):
            return data_end, self._last_ids, data_end + len(self._last_ids)
        packet_end = end_of_ids(data, data_end, self._longest)
        if packet_end > len(data):
            self._needed = packet_end
            return data_end, b"", None
        self._last_ids = data[data_end:packet_end]
        return data_end, self._last_ids, packet_end


def count_run(data: bytes, at: int, type: int, first_zxid: int) -> int:
    """Count the packets from `at` on that have this type and consecutive zxids.

    Only packets without data and ids count, and the run ends with the zxid's epoch.
    """
    complete_packets = (len(data) - at) // _BARE_PACKET.size
    zxids_left_in_epoch = (1 << 32) - (first_zxid & INT_MASK)
    end = at + min(complete_packets, zxids_left_in_epoch) * _BARE_PACKET.size
    count = 0
    for fields in _BARE_PACKET.iter_unpack(memoryview(data)[at:end]):
        if fields != (type, first_zxid + count, -1, -1):  # -1: no data, and no ids
            break
        count += 1
    return count


def _read_txn(zxid: int, data: bytes, at: int, end: int, ids: bytes = NULL) -> Txn:
    """Parse and check the transaction in ``data[at:end]``. Raises PeerError."""
    if end - at < _TXN_START.size:
        raise PeerError(f"it proposes the transaction {zxid:#x} in {end - at} bytes")
    session, cxid, inner_zxid = _TXN_START.unpack_from(data, at)
    if inner_zxid != zxid:
        raise PeerError(
            f"it proposes the transaction {zxid:#x}, and in it stands {inner_zxid:#x}"
        )
    body = data[at:end]
    try:
        check_txn(body)
    except JuteError as error:
        raise PeerError(
            f"it proposes the transaction {zxid:#x}, which cannot be read: {error}"
        ) from None
    if body[TYPE] == RECONFIG:  # it proposes a new configuration
        try:
            configuration_of(body)
        except (BadInput, JuteError) as error:
            raise PeerError(
                f"it proposes a configuration that cannot be read: {error}"
            ) from None
    return Txn(zxid_of(zxid), session, cxid, body)  # `zxid_of` splits off the epoch


def _read_request(zxid: int, data: bytes, at: int, end: int, ids: bytes) -> m.REQUEST:
    """Parse the forwarded request in ``data[at:end]``. Raises PeerError.

    `ids` are the client's identities. `zxid` is unused, but all readers in BATCHABLE
    take the same arguments.
    """
    if end - at < _REQUEST_START.size:
        raise PeerError(f"it sends a request of {end - at} bytes")
    session, cxid, type = _REQUEST_START.unpack_from(data, at)
    body = data[at + _REQUEST_START.size : end]
    return m.REQUEST(session, cxid, type, body, decoded_ids(ids))


class BatchFormat(NamedTuple):
    """How consecutive packets of one type become a message."""

    # Parses one packet into an item: a Txn or a REQUEST. See `_read_txn`.
    read: Callable[[int, bytes, int, int, bytes], Any]
    make_single: Callable[[Any], object]  # makes the message for one item
    make_batch: Callable[[Any], object]  # makes the message for a tuple of items


BATCHABLE: dict[int, BatchFormat] = {
    REQUEST: BatchFormat(_read_request, lambda request: request, Requests),
    PROPOSAL: BatchFormat(_read_txn, m.PROPOSAL, Proposals),
    INFORM: BatchFormat(_read_txn, m.INFORM, Informs),
}
"""The types of packets with data that can form a batch."""

ZXID_ONLY: dict[int, tuple[type[m.ACK | m.COMMIT], type[Acks | Commits]]] = {
    ACK: (m.ACK, Acks),
    COMMIT: (m.COMMIT, Commits),
}
"""The types of packets without data that can form a batch.

Each has a class for a single zxid, and a class for a range of them.
"""


def read_single_packet(type: int, zxid: int, data: bytes) -> Iterator[Any]:
    """Yield the message of a packet that is not part of a batch. Raises PeerError.

    For NEWLEADER, yield the configuration that it carries first.
    """
    if type not in READERS:
        raise PeerError(f"it sends a packet of the unknown type {type}")
    if type == NEWLEADER:
        with suppress(BadInput):  # servers without reconfiguration may send any text
            membership = read_text(data.decode("utf-8", "replace"))
            if membership.members:
                yield m.Proposed(membership)
    read = READERS[type]
    try:
        yield read(zxid_of(zxid), data)
    except struct.error:
        raise PeerError(
            f"it sends a packet of type {type} with {len(data)} bytes of data"
        ) from None


def _read_learner_info(
    message_class: type[m.FOLLOWERINFO | m.OBSERVERINFO], zxid: Zxid, data: bytes
) -> m.FOLLOWERINFO | m.OBSERVERINFO:
    """Parse the packet with which a learner introduces itself."""
    # Old versions send only the sid (8 bytes), or the sid and the protocol (12).
    if len(data) in (8, 12):
        data = data.ljust(_LEARNER_INFO.size, b"\0")
    sid, _, config_version = _LEARNER_INFO.unpack(data)
    return message_class(zxid, sid, config_version)


def _read_epoch_ack(zxid: Zxid, data: bytes) -> m.ACKEPOCH:
    (current_epoch,) = _INT.unpack(data)
    return m.ACKEPOCH(zxid, current_epoch)


def _read_ping(zxid: Zxid, data: bytes) -> m.PING:
    sessions = tuple(_SESSION_AND_TIMEOUT.iter_unpack(data))
    return m.PING(zxid, sessions)


def _read_revalidate(zxid: Zxid, data: bytes) -> m.REVALIDATE:
    """Parse a learner's question or the leader's answer, which differ in length."""
    if len(data) == _SESSION_AND_VALIDITY.size:
        session, valid = _SESSION_AND_VALIDITY.unpack(data)
        return m.REVALIDATE(session, timeout=0, valid=valid)
    session, timeout = _SESSION_AND_TIMEOUT.unpack(data)
    return m.REVALIDATE(session, timeout)


def _read_commit_and_activate(zxid: Zxid, data: bytes) -> m.COMMITANDACTIVATE:
    (leader,) = _LEADER_SID.unpack(data)
    return m.COMMITANDACTIVATE(zxid, leader)


def _read_inform_and_activate(zxid: Zxid, data: bytes) -> m.INFORMANDACTIVATE:
    """Parse the new leader's sid, and the transaction that follows it."""
    txn = _read_txn(long_of(zxid), data, _LEADER_SID.size, len(data))
    (leader,) = _LEADER_SID.unpack_from(data)
    return m.INFORMANDACTIVATE(txn, leader)


READERS: dict[int, Callable[[Zxid, bytes], object]] = {
    # The handshake.
    FOLLOWERINFO: lambda zxid, data: _read_learner_info(m.FOLLOWERINFO, zxid, data),
    OBSERVERINFO: lambda zxid, data: _read_learner_info(m.OBSERVERINFO, zxid, data),
    LEADERINFO: lambda zxid, data: m.LEADERINFO(zxid),
    ACKEPOCH: _read_epoch_ack,
    DIFF: lambda zxid, data: m.DIFF(zxid),
    TRUNC: lambda zxid, data: m.TRUNC(zxid),
    SNAP: lambda zxid, data: m.SNAP(zxid, state=None),  # the tree follows the packet
    NEWLEADER: lambda zxid, data: m.NEWLEADER(zxid),
    UPTODATE: lambda zxid, data: m.UPTODATE(),
    # The broadcast. An ACK or a COMMIT comes here only if it has data or ids.
    ACK: lambda zxid, data: m.ACK(zxid),
    COMMIT: lambda zxid, data: m.COMMIT(zxid),
    COMMITANDACTIVATE: _read_commit_and_activate,
    INFORMANDACTIVATE: _read_inform_and_activate,
    # Clients and their sessions.
    SYNC: lambda zxid, data: m.SYNC(),
    REVALIDATE: _read_revalidate,
    PING: _read_ping,
}
"""The function that makes a message from the zxid and the data of a single packet."""
