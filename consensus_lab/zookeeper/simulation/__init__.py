"""ZooKeeper in a simulated world: the real server and the real client, with recipes above it."""

from consensus_lab.zookeeper.simulation import messages
from consensus_lab.zookeeper.simulation.cast import LOAD, SEARCH, cast
from consensus_lab.zookeeper.simulation.invariants import INVARIANTS

__all__ = ["INVARIANTS", "LOAD", "SEARCH", "cast", "messages"]
