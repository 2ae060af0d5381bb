"""The seven parts of a ZooKeeper server, and the rules of each that the lessons ask for. This is only data."""

from typing import NamedTuple


class ServerRule(NamedTuple):
    """A method of a real server that a learner can write."""

    name: str  # the method's name, which no other rule has
    lesson: str
    exercise: str  # its class in the lesson's exercise.py


class ServerPart(NamedTuple):
    """A part of the server. Show `title` and `job` through `translated`."""

    name: str
    title: str
    job: str
    rules: tuple[ServerRule, ...]


PARTS = (
    ServerPart(
        "election",
        "Election",
        "chooses the leader",
        (
            ServerRule("succeeds", "05_election", "JudgingPeer"),
            ServerRule("compare", "05_election", "ComparingPeer"),
            ServerRule("answer", "05_election", "AnsweringPeer"),
            ServerRule("check_leader", "05_election", "CheckingPeer"),
            ServerRule("join", "05_election", "JoiningPeer"),
        ),
    ),
    ServerPart(
        "broadcast",
        "Broadcast",
        "replicates each write",
        (
            ServerRule("log_proposal", "06_zab", "LoggingFollower"),
            ServerRule("may_commit", "06_zab", "CommittingLeader"),
            ServerRule("next_epoch", "06_zab", "NumberingLeader"),
            ServerRule("is_ahead", "06_zab", "ComparingLeader"),
            ServerRule("truncate", "06_zab", "TruncatingFollower"),
            ServerRule("enter_epoch", "06_zab", "EnteringFollower"),
            ServerRule("synchronise", "06_zab", "SynchronisingLeader"),
        ),
    ),
    ServerPart(
        "request-path",
        "Request path",
        "keeps requests in order",
        (
            ServerRule("find", "15_server", "Foresight"),
            ServerRule("answer_in_turn", "15_server", "OrderlyConnection"),
            ServerRule("forward", "16_ensemble", "AnyServer"),
        ),
    ),
    ServerPart(
        "tree",
        "Tree",
        "holds the znodes",
        (
            ServerRule("numbered", "07_znodes", "NumberingProcessor"),
            ServerRule("next_version", "07_znodes", "VersionProcessor"),
            ServerRule("grants", "07_znodes", "Guard"),
            ServerRule("all_or_nothing", "07_znodes", "AtomicProcessor"),
            ServerRule("is_abandoned", "07_znodes", "Sweeper"),
        ),
    ),
    ServerPart(
        "sessions",
        "Sessions",
        "track the live clients",
        (
            ServerRule("first_id", "09_sessions", "SessionList"),
            ServerRule("touch", "09_sessions", "SessionList"),
            ServerRule("round_up", "09_sessions", "Buckets"),
            ServerRule("close_session", "09_sessions", "ForgettingTree"),
            ServerRule("revalidate", "16_ensemble", "AnyServer"),
            ServerRule("is_older_than", "16_ensemble", "HonestTree"),
        ),
    ),
    ServerPart(
        "watches",
        "Watches",
        "tell clients of changes",
        (
            ServerRule("concerned", "08_watches", "WatchTable"),
            ServerRule("missed", "08_watches", "RememberingTree"),
            ServerRule("concerned_from_above", "08_watches", "SubtreeTable"),
        ),
    ),
    ServerPart(
        "disk",
        "Disk",
        "makes writes durable",
        (
            ServerRule("write_buffer", "15_server", "Writer"),
            ServerRule("durable", "15_server", "PatientProcessor"),
            ServerRule("after", "15_server", "RecoveryLogs"),
        ),
    ),
)

RULES = tuple(rule for part in PARTS for rule in part.rules)

REPEATED = (ServerRule("succeeds", "16_ensemble", "MyPeer"), ServerRule("may_commit", "16_ensemble", "MyPeer"))
"""Lesson 16 has these rules again. Its version runs only if the learner has not written the one in `RULES`."""

LESSONS = tuple(sorted({rule.lesson for rule in RULES}))
"""The names of the lessons that have server rules."""

LOCK_PARTS = (
    ServerPart(
        "joining", "Joining the line", "survives a lost reply", (ServerRule("stand_in_line", "12_locks", "SturdyLock"),)
    ),
    ServerPart(
        "waiting",
        "Waiting in line",
        "lets one client in at a time",
        (ServerRule("before", "12_locks", "ExclusiveLock"),),
    ),
    ServerPart("store", "The store", "rejects a former holder", (ServerRule("takes", "12_locks", "FencedStore"),)),
)
"""The parts of "Run my lock". They are described like a server's, but run in the clients and in their store."""

LOCK = ServerPart(
    "lock", "Lock", "lets one client in at a time", tuple(rule for part in LOCK_PARTS for rule in part.rules)
)
"""The same rules as one part, which the picture of the whole ZooKeeper has above the server."""

GIVEN_LOCK_RULE = ServerRule("wait_until_gone", "12_locks", "ExclusiveLock")
"""Its step supplies this rule, so it is never listed as missing. A learner's own version still runs."""

LOCK_RULES = (*LOCK.rules, GIVEN_LOCK_RULE)
