"""The errors of a client, with kazoo's names.

Every recipe must think of three of them: ConnectionLoss (the call was sent, but the
client does not know whether it was done), SessionExpiredError (every ephemeral node of
this client is deleted), and OperationTimeoutError.

The `code` of an error is the number by which the server reports it. Most classes get
the code of their own name at the end of this file, so NoNodeError has `Code.NONODE`.
"""

from functools import cache
from types import ModuleType
from typing import ClassVar

from consensus_lab.zookeeper.wire.errors import Code


class ZookeeperError(Exception):
    """The server refused a call, or there was no answer to it.

    The error's text begins with its subject, which is usually the path of the call. On
    real sockets, some errors add their `cause`, and `advice` on what to do.
    """

    code: ClassVar[Code]
    cause = ""
    advice = ""

    @property
    def subject(self) -> str:
        """The text without cause and advice."""
        return super().__str__()

    def __str__(self) -> str:
        parts = (self.subject, self.cause, self.advice)
        return ": ".join(part for part in parts if part)


class RolledBackError(ZookeeperError):
    """This part of a transaction was valid, but a later part was rejected."""

    # The server reports such a part with the code for success: it was not at fault.
    code = Code.OK


class SystemZookeeperError(ZookeeperError):
    """The server failed."""

    code = Code.SYSTEMERROR


class RuntimeInconsistency(ZookeeperError):
    """This part of a transaction was not attempted, because an earlier part was
    rejected.
    """


class DataInconsistency(ZookeeperError):
    """The server's data is inconsistent."""


class ConnectionLoss(ZookeeperError):
    """The connection was lost before the reply arrived, so the call may or may not have
    taken effect.
    """


class MarshallingError(ZookeeperError):
    """The server could not parse the request."""

    code = Code.MARSHALLINGERROR


class UnimplementedError(ZookeeperError):
    """The server does not support this operation."""


class OperationTimeoutError(ZookeeperError):
    """The operation timed out."""


class BadArgumentsError(ZookeeperError):
    """The path or an argument is invalid."""


class UnknownSessionError(ZookeeperError):
    """Used only between servers: no server knows this session."""


class NewConfigNoQuorumError(ZookeeperError):
    """No quorum of the new configuration is connected and up to date."""


class ReconfigInProcessError(ZookeeperError):
    """Another reconfiguration is in progress."""

    code = Code.RECONFIGINPROGRESS


class APIError(ZookeeperError):
    """The first code in the range of errors that a request can cause."""

    # In Apache's list of codes, this one only marks where those errors begin.
    code = Code.APIERROR


class NoNodeError(ZookeeperError):
    """The node does not exist."""


class NoAuthError(ZookeeperError):
    """The node's access control list does not allow this operation."""


class BadVersionError(ZookeeperError):
    """The node's version does not match the expected version."""


class NoChildrenForEphemeralsError(ZookeeperError):
    """An ephemeral node cannot have children."""


class NodeExistsError(ZookeeperError):
    """The node already exists."""


class NotEmptyError(ZookeeperError):
    """The node has children."""


class SessionExpiredError(ZookeeperError):
    """The session has expired, and its ephemeral nodes have been deleted.
    `ZooKeeper.restart` begins a new one.
    """


class ConnectionClosedError(SessionExpiredError):
    """The client was closed."""


class InvalidCallbackError(ZookeeperError):
    """The callback is not valid."""


class InvalidACLError(ZookeeperError):
    """The access control list is empty, or contains an invalid identity."""


class AuthFailedError(ZookeeperError):
    """The server did not accept the client's authentication."""


class SessionMovedError(ZookeeperError):
    """The session was taken over by another connection."""


class NotReadOnlyCallError(ZookeeperError):
    """This server is currently read-only."""

    code = Code.NOTREADONLY


class EphemeralOnLocalSessionError(ZookeeperError):
    """A local session cannot own nodes here."""


class NoWatcherError(ZookeeperError):
    """There is no such watch to remove."""


class RequestTimeoutError(ZookeeperError):
    """The request was not completed in time."""


class ReconfigDisabledError(ZookeeperError):
    """The servers do not allow reconfiguration."""


class SessionClosedRequireSaslError(ZookeeperError):
    """The server requires authentication before the first request."""

    code = Code.SESSIONCLOSEDREQUIRESASLAUTH


class QuotaExceededError(ZookeeperError):
    """The write would exceed the quota of a parent node."""


class ThrottledOpError(ZookeeperError):
    """The server was overloaded, and did not perform this request."""


# A class that names no code gets the one of its own name: NoNodeError gets NONODE.
for _error_class in ZookeeperError.__subclasses__():
    if not hasattr(_error_class, "code"):
        _code_name = _error_class.__name__.removesuffix("Error").upper()
        _error_class.code = Code[_code_name]

EXCEPTIONS: dict[int, type[ZookeeperError]] = {
    error_class.code: error_class for error_class in ZookeeperError.__subclasses__()
}
"""The error class for each code that a server may send."""


@cache
def extend_kazoo_errors(kazoo_exceptions: ModuleType) -> None:
    """Let `except kazoo.exceptions.NoNodeError` catch ours, and so on.

    The caller passes that module in, because the pure client must not import kazoo.
    """
    for error_class in (*EXCEPTIONS.values(), ConnectionClosedError):
        extend_kazoo_error(error_class, kazoo_exceptions)


def extend_kazoo_error(
    error_class: type[Exception], kazoo_exceptions: ModuleType
) -> None:
    """Give one of our errors kazoo's error of the same name as a second base class."""
    # Older versions of kazoo lack some of these errors. Those get kazoo's base class.
    base = getattr(
        kazoo_exceptions, error_class.__name__, kazoo_exceptions.ZookeeperError
    )
    if not issubclass(error_class, base):
        error_class.__bases__ = (*error_class.__bases__, base)


def error_for(code: int, path: str) -> ZookeeperError:
    """Return the error that a server means by this code, for a call on this path."""
    if code not in EXCEPTIONS:
        return SystemZookeeperError(f"{path}: error {code}")
    error_class = EXCEPTIONS[code]
    return error_class(path)
