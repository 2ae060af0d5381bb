"""Recognizes the blanks of earlier releases that differ from today's, mostly by a first attempt in a comment.

The untouched starting code of an earlier step counts as such a blank, so that today's step opens with its own.
A step replaces a blank with its starting code. It must not simply ignore comments, which may be the learner's notes.
"""

from zlib import crc32

from consensus_lab.migrations.starts import STARTS

OF_BLANKS: dict[str, tuple[int, ...]] = {
    "RecoveringCoordinator": (1212597476, 2980538054, 3022459124, 3133296801),
    "Forecast": (1560736895, 2490921185, 2522834152, 3008829250, 3895987834),
    "RepairedCoordinator": (175939859, 1547703448, 2609305924),
    "RestartedProposer": (1655883335, 3799844512),
    "SnapshottingReplica": (383365917, 803776701, 989768624),
    "CheckingPeer": (301813363, 582497882, 879684495, 1864560389),
    "LoggingFollower": (524521308,),
    "EnteringFollower": (2928275928, 3790104800, 4099060419),
    "SynchronisingLeader": (3307990301,),
    "VersionProcessor": (1148102991, 1222638264),
    "Increment": (1402183144, 1476696760),
    "AtomicProcessor": (3108200885, 3238687484),
    "WatchTable": (952139059,),
    "NewestFollower": (1563548724, 2786212741),
    "SubtreeTable": (490573160, 2098312479, 3173395858),
    "Buckets": (567277537, 2151242760),
    "PendingRequests": (1148443754, 1682834066),
    "LastingInstance": (394753318, 1610864263),
    "CarefulReader": (1597795125, 2992281723),
    "ExclusiveLock": (2064499950, 3117211261),
    "AttentiveParty": (1316554470,),
    "DiligentWorker": (1423391518, 1621325107),
    "RelievedWorker": (518691878, 3153690202),
    "SafeQueue": (1132059171, 1889603531),
    "StartLine": (3335081369, 3777442966),
    "PatientProcessor": (226313315, 635773260, 1340465810),
    "RecoveryLogs": (1327048472, 4097778288),
    "MyPeer": (767908033, 2346694194),
    "AnyServer": (2321748882,),
    "Follower": (262895401, 2971790426),
}
"""By the name of the exercise."""


def checksum(method: str) -> int:
    """`method` is what a step's editor would show, without the statements that raise NotImplementedError."""
    return crc32(" ".join(method.split()).encode("utf-8", "replace"))


def _with_starts() -> dict[str, tuple[int, ...]]:
    checksums = dict(OF_BLANKS)
    for (_lesson, exercise), starts in STARTS.items():
        checksums[exercise] = (*checksums.get(exercise, ()), *map(checksum, starts))
    return checksums


CHECKSUMS = _with_starts()


def is_released_blank(exercise: str, method: str) -> bool:
    return checksum(method) in CHECKSUMS.get(exercise, ())
