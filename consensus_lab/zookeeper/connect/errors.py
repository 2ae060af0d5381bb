"""The errors of a client on real sockets. This module also lets `except kazoo.exceptions.NoNodeError` catch ours.

The pure client must not import kazoo, because it also runs in the browser. So when this module is imported, each of the
pure client's errors gets kazoo's error of the same name as a second base class. The classes stay the same objects, so
this works wherever an error comes from: a call, a watcher, a recipe, or the results of a transaction.
"""

from kazoo import exceptions
from kazoo.handlers.threading import KazooTimeoutError

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.client.errors import (
    AuthFailedError,
    BadArgumentsError,
    ConnectionClosedError,
    InvalidACLError,
    NoAuthError,
    SessionExpiredError,
    ZookeeperError,
    extend_kazoo_error,
    extend_kazoo_errors,
)
from consensus_lab.zookeeper.recipes.locks import LockTimeout

extend_kazoo_errors(exceptions)
extend_kazoo_error(LockTimeout, exceptions)

ADVICE: dict[type[ZookeeperError], str] = {
    SessionExpiredError: "the session has expired, and its ephemeral nodes and watches are gone. "
    "`await zk.restart()` begins a new one; a KazooClient does that by itself",
    ConnectionClosedError: "the client is closed. `await zk.start()` starts it again",
    AuthFailedError: "a refused login has ended the session. A login is written add_auth('digest', 'alice:secret'), "
    "and `await zk.restart()` begins a new session",
    NoAuthError: "the ACL does not allow this (to create or delete, that of the parent). A wrong password shows only "
    "here: compare the login with `await zk.get_acls(path)`",
    InvalidACLError: "the ACL is empty, has an unknown scheme or a malformed identity, or uses the scheme 'auth', as "
    "CREATOR_ALL_ACL does, without `await zk.add_auth(...)` before",
}
"""What the user should do, for the errors whose name and path do not show that."""


class NoServer(ConnectionError, KazooTimeoutError):  # type: ignore[misc]
    """No server accepted the client in time."""


class ConfigurationError(BadInput, exceptions.ConfigurationError):  # type: ignore[misc]
    """An argument of a client cannot be used."""


class NotAFunction(TypeError, exceptions.ConfigurationError):  # type: ignore[misc]
    """A watcher or a listener cannot be called. kazoo raises a different error for each, so this class is both."""


class InvalidPath(ValueError, BadArgumentsError):
    """No node can have this path. kazoo's error depends on what is wrong with the path, so this class is both."""
