"""Builds the entries of access control lists (ACLs), as `kazoo.security` does.

The client's calls accept kazoo's own entries, too.
"""

import re
import warnings

from consensus_lab.zookeeper.core.acl import DigestProvider
from consensus_lab.zookeeper.core.acl_cache import ANYONE
from consensus_lab.zookeeper.wire.opcodes import Perms
from consensus_lab.zookeeper.wire.records import ACL, Id

RIGHTS = ("READ", "WRITE", "CREATE", "DELETE", "ADMIN")
HASHED = re.compile(r"[^:]*:([A-Za-z0-9+/]{27,}={0,2})?")
"""Matches ``user:hash``. The hash is in base64, and at least as long as a SHA-1."""

# These four have the names that `kazoo.security` gives them.
Permissions = Perms
ANYONE_ID_UNSAFE = ANYONE
AUTH_IDS = Id("auth", "")
"""Stands for all identities with which the client has logged in."""
CREATOR_ALL_ACL = (ACL(Perms.ALL.value, AUTH_IDS),)


class Entry(ACL):
    """An entry of an ACL, as `get_acls` returns it.

    It is equal to an entry of this client or of kazoo that has the same contents.
    """

    __slots__ = ()

    @property
    def acl_list(self) -> list[str]:
        """The names of the permissions that the entry grants, or ["ALL"]."""
        names = [name for name in RIGHTS if self.perms & Perms[name]]
        return ["ALL"] if len(names) == len(RIGHTS) else names

    def __eq__(self, other: object) -> bool:
        if isinstance(other, ACL):
            return (self.perms, self.id) == (other.perms, other.id)
        # kazoo's entries are nested named tuples.
        as_tuple = (self.perms, (self.id.scheme, self.id.id))
        return bool(as_tuple == other)

    def __hash__(self) -> int:
        return hash((self.perms, self.id))

    def __repr__(self) -> str:
        return repr(ACL(self.perms, self.id))


def make_acl(
    scheme: str,
    credential: str,
    read: bool = False,
    write: bool = False,
    create: bool = False,
    delete: bool = False,
    admin: bool = False,
    all: bool = False,
) -> Entry:
    """Return an ACL entry that grants permissions to one identity: `make_acl("ip",
    "10.0.0.0/8", read=True)`.
    """
    is_digest = scheme == "digest" and isinstance(credential, str)
    if is_digest and not HASHED.fullmatch(credential):
        warnings.warn(
            "no login fits this entry, because its password is not hashed: "
            "write make_digest_acl(user, password, ...)",
            stacklevel=2,
        )
    flags = (read, write, create, delete, admin)
    perms = 0
    for name, is_granted in zip(RIGHTS, flags, strict=True):
        if is_granted or all:
            perms |= Perms[name].value
    return Entry(perms, Id(scheme, credential))


def make_digest_acl(
    username: str,
    password: str,
    read: bool = False,
    write: bool = False,
    create: bool = False,
    delete: bool = False,
    admin: bool = False,
    all: bool = False,
) -> Entry:
    """Return an ACL entry that grants permissions to clients that log in with this user
    name and password.
    """
    credential = make_digest_acl_credential(username, password)
    return make_acl("digest", credential, read, write, create, delete, admin, all)


def make_digest_acl_credential(username: str, password: str) -> str:
    """Return a user's identity for an ACL, which consists of the name and a hash of the
    name and password.
    """
    return DigestProvider().digest(f"{username}:{password}")
