"""ZooKeeper's client on real sockets: ``async with connect("127.0.0.1:2181") as zk:``.

Begin with `client`, which has the calls. `connection` adds the sockets and the clock.
"""

from kazoo.exceptions import CancelledError, KazooException
from kazoo.retry import ForceRetryError, RetryFailedError

from consensus_lab.zookeeper.connect.client import Client, KazooClient, connect
from consensus_lab.zookeeper.connect.errors import ConfigurationError, NoServer
from consensus_lab.zookeeper.connect.retry import KazooRetry
from consensus_lab.zookeeper.connect.watches import ChildrenWatch, DataWatch, PatientChildrenWatch
from consensus_lab.zookeeper.recipes.locks import LockTimeout

__all__ = [
    "CancelledError",
    "ChildrenWatch",
    "Client",
    "ConfigurationError",
    "DataWatch",
    "ForceRetryError",
    "KazooClient",
    "KazooException",
    "KazooRetry",
    "LockTimeout",
    "NoServer",
    "PatientChildrenWatch",
    "RetryFailedError",
    "connect",
]
