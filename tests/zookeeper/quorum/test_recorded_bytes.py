"""Bytes that Apache's servers 3.8 and 3.9 said to each other are read, and written again as they were.

`record_apache.py` records them.
"""

import json
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from consensus_lab.protocols.zab.messages import NEWLEADER, PING, REQUEST, Proposed
from consensus_lab.zookeeper.quorum import packets
from consensus_lab.zookeeper.quorum.batches import Missed
from consensus_lab.zookeeper.quorum.messages import PeerError, Requests
from consensus_lab.zookeeper.quorum.notifications import (
    GREETING,
    decode_greeting,
    decode_notification,
    encode_greeting,
    encode_notification,
    greeting_length,
    notification_length,
)
from consensus_lab.zookeeper.quorum.packets import encode_newleader, encode_packet
from consensus_lab.zookeeper.quorum.snapshots import SIGNATURE
from consensus_lab.zookeeper.serve.ensemble.snapshots import body_of
from consensus_lab.zookeeper.wire.jute import NULL
from tests.zookeeper.quorum.packet_stream import PacketStream

VERSIONS = ["3.8", "3.9"]
KINDS = set(packets.READERS) | set(packets.BATCHABLE)
OPTIONAL = PING, REQUEST, Requests


def recorded(version: str, port: str) -> list[tuple[bool, bytes]]:
    """What went over this port: whether the caller said it, and its bytes."""
    lines = (Path(__file__).parent / "recorded" / f"apache-{version}.jsonl").read_text().splitlines()
    return [(said["caller"], bytes.fromhex(said["bytes"])) for said in map(json.loads, lines) if said["port"] == port]


def written(words: list[Any]) -> Iterator[tuple[Any, bytes]]:
    """The bytes of each message. The configuration, which comes before NEWLEADER, is a part of it."""
    config = ""
    for word in words:
        if isinstance(word, Proposed):
            config = str(word.configuration)
        elif isinstance(word, NEWLEADER):
            yield word, encode_newleader(word, config)
        else:
            yield word, encode_packet(word) if type(word) in packets.WRITERS else b"".join(body_of(word)) + SIGNATURE


def without_null(data: bytes) -> bytes:
    return data.replace(NULL, bytes(4))


@pytest.mark.parametrize("version", VERSIONS)
def test_packets_are_written_as_apache_writes_them(version: str) -> None:
    """Only an empty list may differ. Apache writes null for some, and its receivers take an empty one as well."""
    seen = set()
    for _, stream in recorded(version, "quorum"):
        at = 0
        for word, ours in written(list(PacketStream().feed(stream))):
            apaches = stream[at : at + len(ours)]
            if isinstance(word, OPTIONAL):
                assert without_null(ours) == without_null(apaches), word
            else:
                assert ours == apaches, word
            if type(word) in packets.WRITERS or isinstance(word, NEWLEADER):
                seen.add(int.from_bytes(ours[:4], "big"))
            if isinstance(word, Missed):
                seen.add(packets.COMMIT)
            at += len(ours)
        assert at == len(stream)
    assert seen == KINDS


@pytest.mark.long
@pytest.mark.parametrize("version", VERSIONS)
def test_packets_that_are_cut_anywhere_are_waited_for(version: str) -> None:
    for _, stream in recorded(version, "quorum"):
        whole = b"".join(data for _, data in written(list(PacketStream().feed(stream))))
        for cut in range(1, len(stream), 1 + len(stream) // 200):
            reader = PacketStream()
            words = [*reader.feed(stream[:cut]), *reader.feed(stream[cut:])]
            assert b"".join(data for _, data in written(words)) == whole


@pytest.mark.parametrize("version", VERSIONS)
def test_packets_with_a_gap_are_read_or_refused(version: str) -> None:
    """Nothing else is raised, wherever bytes are missing."""
    refused = 0
    for _, stream in recorded(version, "quorum"):
        for cut in range(0, len(stream), 1 + len(stream) // 200):
            try:
                list(PacketStream().feed(stream[:cut] + stream[cut + 1 + cut % 9 :]))
            except PeerError:
                refused += 1
    assert refused > 100


# -- votes -------------------------------------------------------------------------------------------------------------


def votes(stream: bytes, *, greets: bool) -> Iterator[bytes]:
    """Read one direction of the election port. Yield what we write for the same. Raises PeerError."""
    at = 0
    if greets:
        if len(stream) < GREETING.size:
            return
        at = GREETING.size + greeting_length(stream[: GREETING.size])
        if len(stream) < at:
            return
        yield encode_greeting(decode_greeting(stream[: GREETING.size], stream[GREETING.size : at]))
    while len(stream) >= at + 4:
        end = at + 4 + notification_length(stream[at : at + 4])
        if len(stream) < end:
            return
        yield encode_notification(*decode_notification(stream[at + 4 : end]))
        at = end


@pytest.mark.parametrize("version", VERSIONS)
def test_votes_are_written_as_apache_writes_them(version: str) -> None:
    streams = recorded(version, "election")
    assert len(streams) > 5
    for greets, stream in streams:
        assert b"".join(votes(stream, greets=greets)) == stream
        for cut in range(len(stream)):
            assert stream.startswith(b"".join(votes(stream[:cut], greets=greets)))
            with suppress(PeerError):  # and nothing else is raised
                list(votes(stream[:cut] + stream[cut + 1 + cut % 9 :], greets=greets))
