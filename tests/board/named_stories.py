"""The stories on which CI runs the checks of the board and the screen that are too slow for all stories."""

import pytest

ONE_OF_EACH_PROTOCOL = [
    "ping/message-twice",
    "copies/partition-available",
    "clocks/by-stamp",
    "transactions/deadlock",
    "two-phase-commit/coordinator-crashes-undecided",
    "three-phase-commit/quorum-partition",
    "voting/stale-report",
    "paxos/highest-wins",
    "multi-paxos/hole",
    "election/leader-lost",
    "zab/commit-survives",
    "raft/stale-leader",
    "replicated-commit/coordinator-crashes",
    "zookeeper/holder-paused",
]
"""Together they have crashes, partitions, a pause, a duplicate and violations. Each of them also has a still."""

UNUSUAL_PICTURES = [
    "clocks/happens-before",
    "paxos/four-ballots",
    "election/two-leaders",
    "zab/four-ways",
    "raft/figure-7",
    "raft/snapshot",
    "zookeeper/herd-effect",
    "zookeeper/buckets",
    "zookeeper/processors",
    "zookeeper/bytes",
]
"""Many nodes or columns, a link that works one way, a snapshot, and boards of their own. These have stills, too."""

each_protocol_in_ci = pytest.mark.soak(in_ci=ONE_OF_EACH_PROTOCOL, covering="each protocol")
varied_pictures_in_ci = pytest.mark.soak(
    in_ci=[*ONE_OF_EACH_PROTOCOL, *UNUSUAL_PICTURES], covering="each protocol, and crowded or unusual pictures"
)
