"""Encodes and decodes the messages on the election port.

A connection begins with a greeting, which says which server is calling. Then come
notifications, each after its length, which carry the votes. A notification has three
formats: before 3.4.6 it ended after the election epoch or after the peer epoch.
(Apache: QuorumCnxManager.java, FastLeaderElection.java.)
"""

import re
import struct
from typing import NamedTuple

from consensus_lab.protocols.election.messages import (
    NOBODY,
    Notification,
    State,
    Vote,
    Zxid,
)
from consensus_lab.zookeeper.quorum.messages import PeerError

# The two versions of a greeting.
ONE_ADDRESS = -65536
SEVERAL_ADDRESSES = -65535

FIRST_PACKETS = (11, 16)
"""The types FOLLOWERINFO and OBSERVERINFO, which begin a quorum port's connection."""

SWAPPED_PORTS_HINT = (
    "are the two ports in a line server.N swapped? The quorum port comes first"
)

# Apache's servers have the same limits, in bytes.
LONGEST_GREETING = 2048
LONGEST_NOTIFICATION = 512 * 1024

NO_VOTE = -(1 << 63)
"""An observer has no vote, so it sends this in place of each number of a vote."""

LAST_ROUND = (1 << 63) - 1
"""The latest round that fits into a notification."""

STATES = (State.LOOKING, State.FOLLOWING, State.LEADING, State.OBSERVING)
"""A state is sent as its position in this tuple."""
VERSION = 2  # of the format of a notification

GREETING = struct.Struct(">qqi")
"""The fixed part of a greeting: version, sid of the caller, length of the addresses."""

_OLDEST_FORMAT = struct.Struct(">iqqq")  # state, leader, zxid, election epoch
# The same, followed by the peer epoch, VERSION, and the length of the configuration.
_CURRENT_FORMAT = struct.Struct(">iqqqqii")
_PEER_EPOCH = struct.Struct(">q")
_HOST_AND_PORT = re.compile(r"(\[[^\]]+\]|[^\[\]:|]+):([0-9]{1,5})")


class Greeting(NamedTuple):
    """The sid of the calling server, and the addresses of its election port."""

    sid: int
    addresses: tuple[tuple[str, int], ...]


def encode_greeting(greeting: Greeting) -> bytes:
    """Return the first bytes of a connection to an election port."""
    addresses = []
    for host, port in greeting.addresses:
        is_ipv6 = ":" in host
        addresses.append(f"[{host}]:{port}" if is_ipv6 else f"{host}:{port}")
    text = "|".join(addresses).encode()
    version = ONE_ADDRESS if len(addresses) == 1 else SEVERAL_ADDRESSES
    return GREETING.pack(version, greeting.sid, len(text)) + text


def refuse_greeting(data: bytes) -> None:
    """Raise PeerError if the first bytes on a quorum port are an election greeting."""
    if len(data) < GREETING.size:
        return
    version, sid, _ = GREETING.unpack_from(data)
    if version in (ONE_ADDRESS, SEVERAL_ADDRESSES):
        raise PeerError(
            f"server {sid} sends an election greeting to the quorum port; "
            f"{SWAPPED_PORTS_HINT}"
        )


def greeting_length(head: bytes) -> int:
    """Check the fixed part of a greeting, and return how many bytes follow it.

    Raises PeerError.
    """
    version, _, length = GREETING.unpack(head)
    # A packet for the quorum port would have its type in the first four bytes.
    first_int = version >> 32
    if first_int in FIRST_PACKETS:
        raise PeerError(
            "it sends a learner's first packet to the election port; "
            f"{SWAPPED_PORTS_HINT}"
        )
    if version not in (ONE_ADDRESS, SEVERAL_ADDRESSES):
        raise PeerError(f"its greeting has the unknown version {version}")
    if not 0 < length <= LONGEST_GREETING:
        raise PeerError(
            f"its greeting announces {length} bytes of addresses; "
            f"1 to {LONGEST_GREETING} are allowed"
        )
    return int(length)


def decode_greeting(head: bytes, text: bytes) -> Greeting:
    """Parse a greeting from its fixed part and the text after it. Raises PeerError."""
    _, sid, _ = GREETING.unpack(head)
    decoded = text.decode("utf-8", "replace")
    addresses = []
    for address in decoded.split("|"):
        match = _HOST_AND_PORT.fullmatch(address)
        if match is None or int(match[2]) > 65535 or not address.isprintable():
            raise PeerError(
                f"its greeting contains {decoded[:100]!r}, which is not an address"
            )
        host, port = match.groups()
        addresses.append((host.strip("[]"), int(port)))
    return Greeting(sid, tuple(addresses))


class ReceivedVote(NamedTuple):
    """A notification and the configuration that was sent with it."""

    notification: Notification
    config: str


def encode_notification(notification: Notification, config: str) -> bytes:
    """Encode a notification after its length. `config` is the membership as text."""
    vote = notification.vote
    if vote == NOBODY:
        leader = zxid = peer_epoch = NO_VOTE
    else:
        leader = vote.sid
        zxid = long_of(vote.zxid)
        peer_epoch = vote.peer_epoch
    state = STATES.index(notification.state)
    text = config.encode()
    fixed_part = _CURRENT_FORMAT.pack(
        state, leader, zxid, notification.election_epoch, peer_epoch, VERSION, len(text)
    )
    body = fixed_part + text
    return struct.pack(">i", len(body)) + body


def notification_length(head: bytes) -> int:
    """Decode and check the four bytes before a notification. Raises PeerError."""
    length: int = struct.unpack(">i", head)[0]
    if not _OLDEST_FORMAT.size <= length <= LONGEST_NOTIFICATION:
        raise PeerError(
            f"it announces a notification of {length} bytes; "
            f"{_OLDEST_FORMAT.size} to {LONGEST_NOTIFICATION} are allowed"
        )
    return length


def decode_notification(body: bytes) -> ReceivedVote:
    """Parse a notification without its length. Raises PeerError."""
    state, leader, zxid, election_epoch = _OLDEST_FORMAT.unpack_from(body)
    if not 0 <= state < len(STATES):
        raise PeerError(f"its notification has the unknown state {state}")
    if len(body) >= _OLDEST_FORMAT.size + _PEER_EPOCH.size:
        (peer_epoch,) = _PEER_EPOCH.unpack_from(body, _OLDEST_FORMAT.size)
    else:
        peer_epoch = zxid >> 32  # the oldest format has only the epoch in the zxid
    vote = NOBODY if leader == NO_VOTE else Vote(peer_epoch, zxid_of(zxid), leader)

    config = body[_CURRENT_FORMAT.size :]  # empty in the older formats
    if config:
        announced_length = _CURRENT_FORMAT.unpack_from(body)[-1]
        if announced_length != len(config):
            raise PeerError(
                f"its notification announces a configuration of {announced_length} "
                "bytes, but has a different length"
            )
    notification = Notification(STATES[state], vote, election_epoch)
    return ReceivedVote(notification, config.decode("utf-8", "replace"))


def long_of(zxid: Zxid) -> int:
    """Return a zxid as the 64-bit number that is sent."""
    return (zxid.epoch << 32) | zxid.counter


_new_tuple = tuple.__new__  # makes a NamedTuple in half the time of its class


def zxid_of(number: int) -> Zxid:
    """Split a 64-bit zxid into its epoch (the upper half) and its counter."""
    return _new_tuple(Zxid, (number >> 32, number & 0xFFFFFFFF))
