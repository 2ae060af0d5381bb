"""ZooKeeper's client without a socket or a clock, and what a recipe imports.

    from consensus_lab.zookeeper.client import Watcher, ZooKeeper, enter, leave

    async def recipe(zk: ZooKeeper) -> None:
        mine = await zk.create("/lock/", ephemeral=True, sequence=True)

The same recipe runs on a real server (`consensus-lab zk run FILE.py:recipe`), on the
screen and in the checker. The parts have Apache's names: ConnectStringParser,
HostProvider, ClientCnxn with its two queues of packets, SendThread, EventThread,
ClientWatchManager.

Begin with `api`, which has the calls, and then read `cnxn`.
"""

from consensus_lab.zookeeper.client.api import Transaction, ZooKeeper, again
from consensus_lab.zookeeper.client.critical_section import enter, leave, write
from consensus_lab.zookeeper.client.errors import (
    AuthFailedError,
    BadArgumentsError,
    BadVersionError,
    ConnectionClosedError,
    ConnectionLoss,
    InvalidACLError,
    MarshallingError,
    NoAuthError,
    NoChildrenForEphemeralsError,
    NodeExistsError,
    NoNodeError,
    NotEmptyError,
    NoWatcherError,
    RolledBackError,
    RuntimeInconsistency,
    SessionExpiredError,
    ZookeeperError,
)
from consensus_lab.zookeeper.client.security import (
    ANYONE_ID_UNSAFE,
    AUTH_IDS,
    CREATOR_ALL_ACL,
    Permissions,
    make_acl,
    make_digest_acl,
    make_digest_acl_credential,
)
from consensus_lab.zookeeper.client.states import (
    EventType,
    KazooState,
    KeeperState,
    WatchedEvent,
    ZnodeStat,
)
from consensus_lab.zookeeper.client.watcher import Watcher
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE, READ_ACL_UNSAFE
from consensus_lab.zookeeper.wire.opcodes import (
    AddWatchMode,
    CreateMode,
    Perms,
    WatcherType,
)
from consensus_lab.zookeeper.wire.records import ACL, Id

__all__ = [
    "ACL",
    "ANYONE_ID_UNSAFE",
    "AUTH_IDS",
    "CREATOR_ALL_ACL",
    "OPEN_ACL_UNSAFE",
    "READ_ACL_UNSAFE",
    "AddWatchMode",
    "AuthFailedError",
    "BadArgumentsError",
    "BadVersionError",
    "ConnectionClosedError",
    "ConnectionLoss",
    "CreateMode",
    "EventType",
    "Id",
    "InvalidACLError",
    "KazooState",
    "KeeperState",
    "MarshallingError",
    "NoAuthError",
    "NoChildrenForEphemeralsError",
    "NoNodeError",
    "NoWatcherError",
    "NodeExistsError",
    "NotEmptyError",
    "Permissions",
    "Perms",
    "RolledBackError",
    "RuntimeInconsistency",
    "SessionExpiredError",
    "Transaction",
    "WatchedEvent",
    "Watcher",
    "WatcherType",
    "ZnodeStat",
    "ZooKeeper",
    "ZookeeperError",
    "again",
    "enter",
    "leave",
    "make_acl",
    "make_digest_acl",
    "make_digest_acl_credential",
    "write",
]
