"""The stories on which CI runs the tests that are too slow for all of them."""

OF_EACH_SUBJECT = (
    "ping/message-twice",  # a duplicate
    "copies/partition-consistent",  # a partition
    "clocks/by-stamp",
    "transactions/deadlock",
    "two-phase-commit/ack-lost",  # a lost message
    "three-phase-commit/partition-splits",  # a violated invariant
    "voting/ballots",
    "paxos/promise-forgotten",  # a faulty rule, and a restart
    "multi-paxos/hole",
    "election/leader-lost",  # a crash
    "zab/one-write",
    "raft/split-vote",
    "replicated-commit/commits",  # groups of servers
    "zookeeper/late-write",  # a tree, and a pause
)
OF_EACH_FAMILY = (
    "copies/partition-consistent",
    "two-phase-commit/ack-lost",
    "paxos/promise-forgotten",
    "zab/one-write",
    "zookeeper/late-write",
)
FAMILIES = "copies, a commit, one value, a log and a tree, with a partition, a loss, a restart and a pause"
