"""Access control: who a client is, and what it may do with a node.

An id consists of a scheme and a name, such as ``ip:10.0.0.1`` or ``digest:alice:HASH``.
Each scheme has a `Provider`, which decides how clients prove its ids. A node's access
control list (ACL) pairs ids with permissions.

(Apache: server/auth/*.java, PrepRequestProcessor.fixupACL, ZooKeeperServer.checkACL.)
"""

import hashlib
import ipaddress
import re
from base64 import b64encode
from collections import Counter
from collections.abc import Iterable, Mapping
from functools import lru_cache

from consensus_lab.language.bad_input import BadInput, cited
from consensus_lab.zookeeper.core.acl_cache import ANYONE, OPEN_ACL_UNSAFE, AccessList
from consensus_lab.zookeeper.wire.errors import Code, KeeperError
from consensus_lab.zookeeper.wire.opcodes import Perms
from consensus_lab.zookeeper.wire.records import ACL, Id

SUPER = Id("super", "")
"""A client with this id may do everything."""

Ids = tuple[Id, ...]
"""The ids of a connection: its address, followed by all ids that the client proved."""


class Provider:
    """One scheme for ids. Each scheme decides how a client proves an id."""

    authenticated = True
    """Whether clients prove the ids of this scheme.

    The scheme "auth" in a new ACL stands for all proven ids of the client.
    """

    def authenticate(self, ids: Ids, token: bytes | None) -> Iterable[Id]:
        """Return the ids that the token of an auth packet proves, or none if it fails.

        `ids` are the ids that the connection already has.
        """
        return ()

    def is_valid(self, id: str) -> bool:
        """Return whether an ACL may contain this id."""
        return False

    def matches(self, id: str, expression: str) -> bool:
        """Return whether `expression`, from an ACL entry, covers the client's `id`."""
        return id == expression


class IpProvider(Provider):
    """The scheme of client addresses. An ACL names an address or ``address/bits``."""

    authenticated = False  # An address is not proven, so "auth" does not stand for it.

    def authenticate(self, ids: Ids, token: bytes | None) -> Iterable[Id]:
        """Ignore the token, and confirm the address that the connection already has."""
        addresses = [id for id in ids if id.scheme == "ip"]
        return addresses[:1]

    def is_valid(self, id: str) -> bool:
        return self._network(id) is not None

    def matches(self, id: str, expression: str) -> bool:
        allowed = self._network(expression)
        client = self._network(id)  # a network with just one address
        if allowed is None or client is None:
            return False
        return client.network_address in allowed

    @staticmethod
    @lru_cache(1024)
    def _network(text: str) -> ipaddress.IPv4Network | ipaddress.IPv6Network | None:
        """Parse an address or ``address/bits``. Return None if the text is neither."""
        _, slash, bits = text.partition("/")
        if slash and not bits.isdecimal():  # Python would accept a netmask, too
            return None
        try:
            return ipaddress.ip_network(text, strict=False)
        except ValueError:
            return None


class DigestProvider(Provider):
    """The scheme of ``user:password`` pairs. The server and its ACLs store only a hash.

    `super_digest` is the id of the superuser
    (DigestAuthenticationProvider.superDigest); `algorithm` is a name in hashlib.
    """

    def __init__(
        self, super_digest: str | None = None, algorithm: str = "sha1"
    ) -> None:
        self._super_digest = super_digest
        self._algorithm = algorithm

    def authenticate(self, ids: Ids, token: bytes | None) -> Iterable[Id]:
        if token is None:
            return []
        digest = self.digest(token.decode("utf-8", "replace"))
        if digest == self._super_digest:
            return [SUPER, Id("digest", digest)]
        return [Id("digest", digest)]

    def digest(self, user_and_password: str) -> str:
        """Return the id of a user: ``user:base64(hash(user:password))``."""
        user, _, _ = user_and_password.partition(":")
        hashed = hashlib.new(self._algorithm, user_and_password.encode()).digest()
        return f"{user}:{b64encode(hashed).decode()}"

    def is_valid(self, id: str) -> bool:
        """Accept ``user:hash``. Like Java's `split`, ignore colons at the end."""
        parts = id.rstrip(":").split(":")
        return len(parts) == 2


class X509Provider(Provider):
    """The scheme of certificate subjects, which the TLS handshake has proven."""

    # A distinguished name, such as ``CN=alice, O=Example``.
    _NAME = re.compile(
        r"\s*[A-Za-z][\w.-]*\s*=\s*[^,=+]*([,+;]\s*[A-Za-z][\w.-]*\s*=\s*[^,=+]*)*"
    )

    def __init__(self, super_user: str | None = None) -> None:
        self._super_user = super_user

    def identify(self, subject: str) -> Ids:
        """Return the ids of a client with this certificate subject."""
        if subject == self._super_user:
            return (Id("x509", subject), SUPER)
        return (Id("x509", subject),)

    def authenticate(self, ids: Ids, token: bytes | None) -> Iterable[Id]:
        return [id for id in ids if id.scheme == "x509"]

    def is_valid(self, id: str) -> bool:
        return self._NAME.fullmatch(id) is not None


class SaslProvider(Provider):
    """The scheme of SASL users.

    SASL has its own requests, so an auth packet proves nothing in this scheme. In an
    ACL, the name `public_user` stands for every client that has passed SASL.
    """

    # A Kerberos principal: ``user@REALM`` or ``user/host@REALM``.
    _PRINCIPAL = re.compile(r"[^/@]*(/[^/@]*)?@[^/@]*")

    def __init__(
        self, super_users: Iterable[str] = (), public_user: str | None = None
    ) -> None:
        self._super_users = frozenset(super_users)
        self._public_user = public_user

    def identify(self, authorization_id: str) -> Ids:
        """Return the ids of a client after a successful SASL exchange."""
        if authorization_id in self._super_users:
            return (Id("sasl", authorization_id), SUPER)
        return (Id("sasl", authorization_id),)

    def is_valid(self, id: str) -> bool:
        return "@" not in id or self._PRINCIPAL.fullmatch(id) is not None

    def matches(self, id: str, expression: str) -> bool:
        # The user "super" matches every SASL entry, and an entry for the public user
        # matches every client.
        return id in ("super", expression) or expression == self._public_user


class WrongServer(Exception):
    """The client wants to connect to a different ensemble."""


class EnsembleProvider(Provider):
    """Lets a client name the ensemble that it wants, with an auth packet.

    This scheme proves no id. If the client names a different ensemble, `authenticate`
    raises WrongServer. The server then closes the connection without a reply, so that
    the client tries its next server; an error code would make the client give up.

    A server without `names` does not check. `verdicts` counts how often the result was
    "success", "fail" or "skip".
    """

    authenticated = False

    def __init__(self, names: Iterable[str] | None) -> None:
        self._names = None if names is None else frozenset(names)
        self.verdicts: Counter[str] = Counter()

    def authenticate(self, ids: Ids, token: bytes | None) -> Iterable[Id]:
        if not token or self._names is None:
            self.verdicts["skip"] += 1
        elif token.decode("utf-8", "replace") in self._names:
            self.verdicts["success"] += 1
        else:
            self.verdicts["fail"] += 1
            raise WrongServer
        # An empty result would mean that authentication has failed. So return an id
        # that the client already has.
        return ids[:1]


Providers = Mapping[str, Provider]
"""The configured providers, by the name of their scheme."""


def user_of(id: Id, providers: Providers) -> str:
    """Return the user name in an id, without the hash of a password.

    The name is empty if this server has no provider for the id's scheme.
    """
    if id.scheme not in providers:
        return ""
    name = id.id or ""
    if id.scheme == "digest":
        name, _, _ = name.partition(":")
    return name


# -- storing and checking an ACL -------------------------------------------------------


def fix_up(acl: AccessList | None, ids: Ids, providers: Providers) -> AccessList:
    """Validate an ACL from a client with these `ids`, and return the form to store.

    Duplicates are removed, and the scheme "auth" is replaced by the client's proven
    ids. Raises KeeperError INVALIDACL for an empty ACL, an unknown scheme or an id that
    its scheme does not allow, and MARSHALLINGERROR for an id that is null.
    """
    if acl == OPEN_ACL_UNSAFE:
        # Return the constant itself, because other code recognizes it with `is`.
        return OPEN_ACL_UNSAFE
    unique_entries = dict.fromkeys(acl or ())
    stored: list[ACL] = []
    for entry in unique_entries:
        if entry.id.scheme == "auth":
            stored += [ACL(entry.perms, id) for id in _proven_ids(ids, providers)]
        else:
            _validate_id(entry.id, providers)
            stored.append(entry)
    if not stored:
        raise KeeperError(Code.INVALIDACL)
    return tuple(stored)


def _proven_ids(ids: Ids, providers: Providers) -> list[Id]:
    """Return the ids for which "auth" stands. Raises KeeperError if there are none."""
    proven = []
    for id in ids:
        provider = providers.get(id.scheme or "")
        if provider is not None and provider.authenticated:
            proven.append(id)
    if not proven:
        raise KeeperError(Code.INVALIDACL)
    return proven


def _validate_id(id: Id, providers: Providers) -> None:
    """Raise KeeperError unless an ACL may contain this id."""
    if id == ANYONE:
        return
    provider = None if id.scheme is None else providers.get(id.scheme)
    # The order of the checks decides the error code: first an unknown scheme, then a
    # null id, then an invalid id. "world" has no provider, and no id but "anyone".
    if provider is None and id.scheme != ANYONE.scheme:
        raise KeeperError(Code.INVALIDACL)
    if id.id is None:
        raise KeeperError(Code.MARSHALLINGERROR)
    if provider is None or not provider.is_valid(id.id):
        raise KeeperError(Code.INVALIDACL)


def needs_no_entry(acl: AccessList, ids: Ids) -> bool:
    """Return whether all is allowed, as it is for a superuser or with an empty ACL."""
    # With a student's rules, each read comes here, and a loop is faster than `any`.
    for id in ids:
        if id.scheme == SUPER.scheme:
            return True
    return not acl


def allows(acl: AccessList, perms: int, ids: Ids, providers: Providers) -> bool:
    """Return whether a client with these ids has one of these permissions."""
    if needs_no_entry(acl, ids):
        return True
    for entry in acl:
        if entry.perms & perms and covers(entry.id, ids, providers):
            return True
    return False


def covers(acl_id: Id, ids: Ids, providers: Providers) -> bool:
    """Return whether the id in an ACL entry applies to a client with these `ids`."""
    if acl_id == ANYONE:
        return True
    provider = providers.get(acl_id.scheme or "")
    if provider is None:
        return False
    expression = acl_id.id or ""
    for id in ids:
        if id.scheme == acl_id.scheme and provider.matches(id.id or "", expression):
            return True
    return False


# -- zkCli's notation: ``world:anyone:r,auth:alice:secret:cdrwa`` ----------------------

LETTERS = {
    "c": Perms.CREATE,
    "d": Perms.DELETE,
    "r": Perms.READ,
    "w": Perms.WRITE,
    "a": Perms.ADMIN,
}
"""The letters of the permissions, in the order in which they are written."""


def rights_text(perms: int) -> str:
    """Format permissions as letters: ``cdrwa`` or fewer."""
    return "".join(letter for letter, right in LETTERS.items() if perms & right)


def acl_text(acl: Iterable[ACL]) -> str:
    """Format an ACL as a user types it."""
    return ",".join(
        f"{entry.id.scheme}:{entry.id.id}:{rights_text(entry.perms)}" for entry in acl
    )


def read_acl(text: str) -> AccessList:
    """Parse an ACL. Raises BadInput with the entry that cannot be read."""
    entries = []
    for entry in text.split(","):
        # The id itself may contain colons, so split at the first and at the last one.
        scheme, first_colon, rest = entry.partition(":")
        id, last_colon, letters = rest.rpartition(":")
        if not first_colon or not last_colon:
            raise BadInput(
                f"{cited(entry)} does not have the form scheme:id:perm, "
                "such as world:anyone:cdrwa"
            )
        unknown = [letter for letter in letters if letter not in LETTERS]
        if unknown:
            raise BadInput(
                f"{cited(entry)} has an unknown permission, {cited(unknown[0])}: "
                "use c (create), d (delete), r (read), w (write) and a (admin)"
            )
        perms = sum(LETTERS[letter] for letter in set(letters))
        entries.append(ACL(perms, Id(scheme, id)))
    return tuple(entries)
