"""Messages between servers as bytes and back, however the stream is cut; and what is refused."""

import struct
from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from consensus_lab.protocols.election.messages import NOBODY, Notification, State, Vote, Zxid
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.messages import COMMITANDACTIVATE, INFORMANDACTIVATE, Proposed, Txn
from consensus_lab.zookeeper.core.txns import encode_txn
from consensus_lab.zookeeper.quorum.batches import Acks, Commits, Informs, Missed, Proposals
from consensus_lab.zookeeper.quorum.membership import read_membership
from consensus_lab.zookeeper.quorum.messages import PeerError, Requests
from consensus_lab.zookeeper.quorum.notifications import (
    GREETING,
    Greeting,
    decode_greeting,
    decode_notification,
    encode_greeting,
    encode_notification,
    greeting_length,
    notification_length,
)
from consensus_lab.zookeeper.quorum.packets import PacketReader, encode_newleader, encode_packet
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import SetDataTxn

ZXIDS = st.builds(Zxid, st.integers(0, 2**31 - 1), st.integers(1, 2**32 - 100))
LONGS = st.integers(-(2**63), 2**63 - 1)
INTS = st.integers(-(2**31), 2**31 - 1)
IDS = st.lists(st.tuples(st.text(max_size=5), st.text(max_size=9)), max_size=3).map(tuple)


@st.composite
def txns(draw, least: int = 1) -> tuple[Txn, ...]:
    """Transactions in a row, each beginning as every transaction's bytes do."""
    first = draw(ZXIDS)
    found = []
    for counter in range(first.counter, first.counter + draw(st.integers(least, 4))):
        session, cxid, change = draw(LONGS), draw(INTS), SetDataTxn("/a", draw(st.binary(max_size=30)), 1)
        body = encode_txn(session, cxid, first.epoch << 32 | counter, 0, OpCode.set_data, change, None)
        found.append(Txn(Zxid(first.epoch, counter), session, cxid, body))
    return tuple(found)


REQUESTS = st.builds(m.REQUEST, LONGS, INTS, INTS, st.binary(max_size=30), IDS)
SPANS = st.builds(lambda zxid, more: (zxid, Zxid(zxid.epoch, zxid.counter + more)), ZXIDS, st.integers(1, 9))
WORDS = st.one_of(
    st.builds(m.FOLLOWERINFO, ZXIDS, LONGS, LONGS),
    st.builds(m.OBSERVERINFO, ZXIDS, LONGS, LONGS),
    st.builds(m.LEADERINFO, ZXIDS),
    st.builds(m.ACKEPOCH, ZXIDS, INTS),
    st.builds(m.DIFF, ZXIDS),
    st.builds(m.TRUNC, ZXIDS),
    st.just(m.UPTODATE()),
    st.just(m.SYNC()),
    st.builds(m.REVALIDATE, LONGS, INTS),
    st.builds(m.REVALIDATE, LONGS, st.just(0), st.booleans()),
    st.builds(m.PING, ZXIDS, st.lists(st.tuples(LONGS, INTS), max_size=3).map(tuple)),
    txns().map(lambda batch: m.PROPOSAL(batch[0]) if len(batch) == 1 else Proposals(batch)),
    txns().map(Missed),
    txns().map(lambda batch: m.INFORM(batch[0]) if len(batch) == 1 else Informs(batch)),
    ZXIDS.map(m.ACK),
    ZXIDS.map(m.COMMIT),
    st.builds(COMMITANDACTIVATE, ZXIDS, LONGS),
    st.builds(INFORMANDACTIVATE, txns().map(lambda batch: batch[0]), LONGS),
    SPANS.map(lambda span: Acks(*span)),
    SPANS.map(lambda span: Commits(*span)),
    REQUESTS,
    st.lists(REQUESTS, min_size=2, max_size=4).map(lambda some: Requests(tuple(some))),
)


@pytest.mark.long
@given(st.lists(WORDS, max_size=8), st.data())
def test_what_is_written_is_read_however_it_is_cut(words, data):
    """A SYNC between two messages keeps neighbours apart, which else would come as one batch."""
    stream = b"".join(encode_packet(word) + encode_packet(m.SYNC()) for word in words)
    reader, read, at = PacketReader(1 << 20), [], 0
    while at < len(stream):
        size = data.draw(st.sampled_from([1, 7, 20, 21, 64, 4096]))
        read += reader.feed(stream[at : at + size])
        at += size
    assert reader.rest == b""
    assert taken_apart(read) == taken_apart([each for word in words for each in (word, m.SYNC())])


def taken_apart(words) -> bytes:
    """Packet by packet: a batch that was cut comes in two."""
    return b"".join(map(encode_packet, words))


@given(st.lists(WORDS, min_size=1, max_size=3), st.binary(min_size=1, max_size=3), st.integers(0, 400))
def test_bytes_that_were_changed_are_read_or_refused_in_a_sentence(words, junk, at):
    stream = bytearray(b"".join(map(encode_packet, words)))
    at %= len(stream)
    stream[at : at + len(junk)] = junk
    reader = PacketReader(1 << 20)
    with suppress(PeerError):  # and nothing else is raised
        for _ in reader.feed(bytes(stream)):
            pass


@pytest.mark.parametrize(
    ("packet", "sentence"),
    [
        (struct.pack(">iqii", 99, 0, -1, -1), "unknown type 99"),
        (struct.pack(">iqii", 2, 1, 1 << 30, -1), "a packet of 1073741824 bytes"),
        (struct.pack(">iqii", 2, 1, -2, -1), "a packet of -2 bytes"),
        (struct.pack(">iqii", 2, 1, -1, -1), "the transaction 0x1 in 0 bytes"),
        (struct.pack(">iqiqiqi", 2, 7, 20, 1, 1, 8, -1), "the transaction 0x7, and in it stands 0x8"),
        (
            struct.pack(">iqiqiqqii", 2, 7, 32, 1, 1, 7, 0, 777, -1),
            "0x7, which cannot be read: its type is unknown: 00000309",
        ),
        (struct.pack(">iqii", 1, 1, -1, -1), "a request of 0 bytes"),
        (struct.pack(">iqii", 18, 1, -1, -1), "a packet of type 18 with 0 bytes"),
        (struct.pack(">iqii", 5, 1, -1, 5000), "5000 identities"),
    ],
)
def test_what_no_server_says_is_refused(packet: bytes, sentence: str) -> None:
    with pytest.raises(PeerError, match=sentence):
        list(PacketReader(1 << 20).feed(packet))


def test_after_snap_comes_a_tree_that_is_not_read_here():
    reader = PacketReader(1 << 20)
    (snap,) = reader.feed(encode_packet(m.SNAP(Zxid(1, 2), None)) + b"a tree")
    assert snap == m.SNAP(Zxid(1, 2), None)
    assert (reader.in_snapshot, reader.rest) == (True, b"a tree")
    reader.go_on(b"")
    assert list(reader.feed(encode_newleader(m.NEWLEADER(Zxid(2, 0)), "version=0"))) == [m.NEWLEADER(Zxid(2, 0))]


def test_newleader_brings_the_members_if_it_names_any() -> None:
    membership = read_membership([("server.1", "a:1:2"), ("server.2", "b:1:2"), ("version", "100000000")])
    newleader = m.NEWLEADER(Zxid(2, 0))
    found = list(PacketReader(1 << 20).feed(encode_newleader(newleader, str(membership))))
    assert found == [Proposed(membership), newleader]


# -- votes -------------------------------------------------------------------------------------------------------------

VOTES = st.one_of(st.just(NOBODY), st.builds(Vote, st.integers(0, 2**40), ZXIDS, st.integers(0, 255)))


@given(st.sampled_from(State), VOTES, st.integers(0, 2**40), st.text(max_size=30))
def test_a_notification_is_read_as_it_was_written(state, vote, election_epoch, config):
    notification = Notification(state, vote, election_epoch)
    data = encode_notification(notification, config)
    assert notification_length(data[:4]) == len(data) - 4
    assert decode_notification(data[4:]) == (notification, config)


def test_older_servers_say_less():
    body = struct.pack(">iqqq", 0, 3, 5 << 32 | 1, 7)
    assert decode_notification(body).notification == Notification(State.LOOKING, Vote(5, Zxid(5, 1), 3), 7)
    assert decode_notification(body + struct.pack(">q", 6)).notification.vote.peer_epoch == 6


@pytest.mark.parametrize("addresses", [(("a", 1),), (("::1", 65535), ("b", 2))])
def test_a_greeting_is_read_as_it_was_written(addresses):
    data = encode_greeting(Greeting(7, addresses))
    head, text = data[: GREETING.size], data[GREETING.size :]
    assert greeting_length(head) == len(text)
    assert decode_greeting(head, text) == Greeting(7, addresses)


@pytest.mark.parametrize(
    ("head", "sentence"),
    [((-1, 1, 5), "unknown version -1"), ((-65536, 1, 0), "0 bytes"), ((-65536, 1, 1 << 20), "1048576 bytes")],
)
def test_a_wrong_greeting_is_refused(head, sentence):
    with pytest.raises(PeerError, match=sentence):
        greeting_length(GREETING.pack(*head))


def test_a_wrong_notification_is_refused():
    with pytest.raises(PeerError, match="unknown state 9"):
        decode_notification(struct.pack(">iqqq", 9, 3, 1, 7))
    with pytest.raises(PeerError, match="announces a notification of 5 bytes"):
        notification_length(struct.pack(">i", 5))
