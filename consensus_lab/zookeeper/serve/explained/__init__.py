"""Explains ZooKeeper's bytes in English: transaction logs, snapshots, and the traffic between clients and servers.

`explain` takes any of them. For each piece it returns the offset, the length and the meaning.
"""

from consensus_lab.zookeeper.serve.explained.files import explain
from consensus_lab.zookeeper.serve.explained.sentences import Piece

__all__ = ["Piece", "explain"]
