"""ZooKeeper's client on real sockets: ``async with connect("127.0.0.1:2181") as zk:``."""

from consensus_lab.zookeeper.connect.connection import NoServer, connect

__all__ = ["NoServer", "connect"]
