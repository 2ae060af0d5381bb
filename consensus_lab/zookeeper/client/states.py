"""The states of a connection, watch events and a node's stat, with kazoo's names."""

from enum import StrEnum
from typing import NamedTuple


class KeeperState(StrEnum):
    """The state of a client's connection. In the last three the session is over."""

    CONNECTING = "CONNECTING"
    CONNECTED = "CONNECTED"
    CONNECTED_RO = "CONNECTED_RO"
    CLOSED = "CLOSED"
    AUTH_FAILED = "AUTH_FAILED"
    EXPIRED_SESSION = "EXPIRED_SESSION"


class KazooState(StrEnum):
    """A simpler view of the connection's state, for recipes.

    SUSPENDED means that the client has no server, but its session may still be alive.
    LOST means that the session is over, so the servers delete its ephemeral nodes.
    """

    CONNECTED = "CONNECTED"
    SUSPENDED = "SUSPENDED"
    LOST = "LOST"


KAZOO_STATES = {
    KeeperState.CONNECTING: KazooState.SUSPENDED,
    KeeperState.CONNECTED: KazooState.CONNECTED,
    KeeperState.CONNECTED_RO: KazooState.CONNECTED,
}
"""What each state of the connection means for a recipe. All others mean LOST."""


class EventType(StrEnum):
    """What a watch event reports.

    NONE means that the connection has changed, and not a node. The last three are the
    final event of a watch that the client has removed.
    """

    NONE = "NONE"
    CREATED = "CREATED"
    DELETED = "DELETED"
    CHANGED = "CHANGED"
    CHILD = "CHILD"
    DATA_WATCH_REMOVED = "DATA_WATCH_REMOVED"
    CHILD_WATCH_REMOVED = "CHILD_WATCH_REMOVED"
    PERSISTENT_WATCH_REMOVED = "PERSISTENT_WATCH_REMOVED"


EVENT_TYPES = {
    1: EventType.CREATED,
    2: EventType.DELETED,
    3: EventType.CHANGED,
    4: EventType.CHILD,
}
"""The event type for each number that a server sends in a notification."""


class WatchedEvent(NamedTuple):
    """The event that a watcher gets. It does not contain the new data."""

    type: EventType
    state: KeeperState
    path: str | None


class ZnodeStat(NamedTuple):
    """The properties of a node besides its data.

    Times are in ms. Each zxid is the number of the write that made the change.
    """

    czxid: int  # The write that created the node.
    mzxid: int  # The write that last changed its data.
    ctime: int  # When the node was created.
    mtime: int  # When its data was last changed.
    version: int  # How often its data has changed.
    cversion: int  # How often a child was created or deleted.
    aversion: int  # How often its ACL has changed.
    ephemeralOwner: int  # noqa: N815 - kazoo's name
    dataLength: int  # noqa: N815
    numChildren: int  # noqa: N815
    pzxid: int  # The write that last created or deleted a child.

    # kazoo offers the fields under these longer names, too.

    @property
    def acl_version(self) -> int:
        return self.aversion

    @property
    def children_version(self) -> int:
        return self.cversion

    @property
    def created(self) -> float:
        """When the node was created, in seconds since 1970."""
        return self.ctime / 1000

    @property
    def last_modified(self) -> float:
        """When the node's data was last changed, in seconds since 1970."""
        return self.mtime / 1000

    @property
    def owner_session_id(self) -> int | None:
        """The session that owns an ephemeral node. It is None for any other node."""
        return self.ephemeralOwner or None

    @property
    def creation_transaction_id(self) -> int:
        return self.czxid

    @property
    def last_modified_transaction_id(self) -> int:
        return self.mzxid

    @property
    def data_length(self) -> int:
        return self.dataLength

    @property
    def children_count(self) -> int:
        return self.numChildren
