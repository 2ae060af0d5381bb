"""Access control lists in zkCli's notation: ``world:anyone:r,auth:alice:secret:cdrwa``."""

from __future__ import annotations

from collections.abc import Iterable

from consensus_lab.kernel.bad_input import BadInput, cited
from consensus_lab.zookeeper.core.acl_cache import AccessList
from consensus_lab.zookeeper.wire.opcodes import Perms
from consensus_lab.zookeeper.wire.records import ACL, Id

LETTERS = {"c": Perms.CREATE, "d": Perms.DELETE, "r": Perms.READ, "w": Perms.WRITE, "a": Perms.ADMIN}
"""The letters of the permissions, in the order in which they are written."""


def rights_text(perms: int) -> str:
    """Format permissions as letters: ``cdrwa`` or fewer."""
    return "".join(letter for letter, right in LETTERS.items() if perms & right)


def acl_text(acl: Iterable[ACL]) -> str:
    """Format an ACL as a user types it."""
    return ",".join(f"{entry.id.scheme}:{entry.id.id}:{rights_text(entry.perms)}" for entry in acl)


def read_acl(text: str) -> AccessList:
    """Parse an ACL. Raises BadInput with the entry that cannot be read."""
    return tuple(map(_entry, text.split(",")))


def _entry(text: str) -> ACL:
    scheme, colon, rest = text.partition(":")
    id, second, rights = rest.rpartition(":")
    if not colon or not second or not set(rights) <= LETTERS.keys():
        raise BadInput(f"{cited(text)} does not have the form scheme:id:perm, such as world:anyone:cdrwa")
    return ACL(sum(LETTERS[letter] for letter in set(rights)), Id(scheme, id))
