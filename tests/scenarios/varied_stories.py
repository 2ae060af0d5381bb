"""The stories that CI gives to those tests of this folder which take too long for all stories."""

VARIED_STORIES = [
    "ping/many-faults",
    "copies/partition-available",
    "clocks/by-stamp",
    "transactions/crashes",
    "two-phase-commit/slow-participant",
    "two-phase-commit/aborts-alone",
    "three-phase-commit/partition-splits",
    "voting/stale-report",
    "paxos/duel",
    "paxos/storm",
    "multi-paxos/snapshot-install",
    "election/connection-lost",
    "zab/crash-in-synchronization",
    "zab/reconfiguration",
    "raft/membership-bug",
    "replicated-commit/votes-too-soon",
    "zookeeper/cut-and-expired",
    "zookeeper/holder-paused",
]
"""There is at least one of each protocol. Some are written in Python, and some have random faults or wrong rules."""
