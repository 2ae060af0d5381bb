"""The owner of a node, stored in one long: none, a session, or the mark of a container or a TTL.

Clients see it only if it is a session. (Apache: EphemeralType.java.)
"""

from __future__ import annotations

from enum import Enum

from consensus_lab.zookeeper.wire.numbers import LONG_MASK, int64

CONTAINER_OWNER = -(2**63)
_EXTENDED = 0xFF00000000000000
_RESERVED = 0x00FFFF0000000000
MAX_TTL = 2**40 - 1
"""In milliseconds: about 34 years."""

MAX_EXTENDED_SERVER_ID = 254
"""With extended types on, a session id with the top byte 255 would look like a TTL."""


class EphemeralType(Enum):
    """What deletes a node automatically: nothing, its session's end, the loss of its last child, or its TTL."""

    VOID = "persistent"
    NORMAL = "ephemeral"
    CONTAINER = "container"
    TTL = "ttl"


def type_of(owner: int, *, extended: bool) -> EphemeralType:
    """Return the type of an ephemeral owner.

    Without `extended` (zookeeper.extendedTypesEnabled) there is no TTL. Raises ValueError for an unknown extended type.
    """
    if owner == 0:
        return EphemeralType.VOID
    if extended and owner & _EXTENDED == _EXTENDED:
        if owner & _RESERVED:
            raise ValueError(f"Invalid ephemeralOwner. [{owner & LONG_MASK:x}]")
        return EphemeralType.TTL
    return EphemeralType.CONTAINER if owner == CONTAINER_OWNER else EphemeralType.NORMAL


def ttl_owner(ttl: int) -> int:
    """The owner for a time to live in ms. Raises ValueError unless 1 <= ttl <= MAX_TTL."""
    if not 1 <= ttl <= MAX_TTL:
        raise ValueError(f"ttl must be positive and cannot be larger than: {MAX_TTL}")
    return int64(_EXTENDED | ttl)


def ttl_of(owner: int) -> int:
    """The time to live, in ms, in an owner of type TTL."""
    return owner & MAX_TTL
