"""The stories of the lessons' predictions: where each breaks off, and how it may end.

How it really ends is found by playing it.
"""

from __future__ import annotations

from typing import Any

from consensus_lab.grading.predictions import Story
from consensus_lab.grading.stories import prediction_wording as wording
from consensus_lab.mutants.multi_paxos.stories import (
    LED_BY_S1,
    RED_IS_PROPOSED,
    S2_TAKES_OVER,
    SLOT_2_REACHES_NO_SERVER,
)
from consensus_lab.protocols import multi_paxos, three_phase_commit, two_phase_commit, zab

BOTH_VOTED_YES = """
    submit coordinator Begin
    cut p2 -> coordinator
    run until p1.state = READY
    run until p2.state = READY
    crash coordinator
    heal all
"""
WHAT_P1_KNOWS = ("p1 undecided", "p1 decided Commit(T1)", "p1 decided Abort(T1)")


def _doubtful(name: str, beginning: str, variant: str = "cooperative", then: str = "") -> Story:
    """p1 has said yes, and something has failed."""
    return Story(name, two_phase_commit.cast(2, variant=variant), beginning, f"{then}\nrun for 60 s", WHAT_P1_KNOWS)


TWO_PHASE_COMMIT = wording.TWO_PHASE_COMMIT.of(
    _doubtful("the coordinator stays down", BOTH_VOTED_YES, variant="presumed-nothing"),
    _doubtful("it is back", BOTH_VOTED_YES, variant="presumed-nothing", then="recover coordinator"),
    _doubtful(
        "it is back with a record",
        """
        submit coordinator Begin
        run until coordinator.state = COMMIT
        crash coordinator keeping 1
        """,
        variant="presumed-nothing",
        then="recover coordinator",
    ),
    _doubtful(
        "a peer was never asked",
        """
        submit coordinator Begin
        drop coordinator -> p2 VoteRequest
        run until p1.state = READY
        crash coordinator
        """,
    ),
    _doubtful(
        "a peer knows",
        """
        submit coordinator Begin
        run until coordinator decided Commit(T1)
        drop coordinator -> p1 Commit
        run until p2 decided Commit(T1)
        crash coordinator
        """,
    ),
    _doubtful("a peer does not know either", BOTH_VOTED_YES),
)

ALL_SAY_YES = """
    submit coordinator Begin
    deliver coordinator -> p1 {question}
    deliver coordinator -> p2 {question}
    sync p1
    sync p2
    deliver p1 -> coordinator Yes
"""
P1_HAS_HEARD = "deliver p2 -> coordinator Yes\nsync coordinator\ndeliver coordinator -> p1 PreCommit\nsync p1"
WHAT_BOTH_DO = ("p1 undecided", "p1 decided Abort(T1)", "p2 decided Commit(T1)", "violated AC1")


def _orphaned(name: str, more: str = "", protocol: Any = three_phase_commit, question: str = "CanCommit") -> Story:
    """Both have said yes, and the coordinator crashes for good."""
    beginning = f"{ALL_SAY_YES.format(question=question)}\n{more}\ncrash coordinator"
    return Story(name, protocol.cast(2), beginning, "run for 60 s", WHAT_BOTH_DO)


THREE_PHASE_COMMIT = wording.THREE_PHASE_COMMIT.of(
    _orphaned("two-phase commit", protocol=two_phase_commit, question="VoteRequest"),
    _orphaned("nobody has heard"),
    _orphaned("both have heard", f"{P1_HAS_HEARD}\ndeliver coordinator -> p2 PreCommit\nsync p2"),
    _orphaned("only p1 has heard", f"{P1_HAS_HEARD}\ndrop coordinator -> p2 PreCommit"),
)

SLOTS_1_AND_3_ARE_CHOSEN = f"""
    {SLOT_2_REACHES_NO_SERVER}
    sync s2
"""


def _lost_leader(name: str, beginning: str, ending: str, *claims: str) -> Story:
    """A leader crashes or is cut off in the middle of its work, and no client sends another request."""
    players = multi_paxos.cast(clients=3, wishes=())
    return Story(name, players, f"{beginning}\npause c1\npause c2\npause c3", ending, claims)


MULTI_PAXOS = wording.MULTI_PAXOS.of(
    _lost_leader(
        "on two disks",
        f"{RED_IS_PROPOSED}\ndeliver s1 -> s2 Accept\ndrop s1 -> s3 Accept\nsync s1\nsync s2\ncrash s1",
        "run for 2 s",
        "s3.store = dict()",
        "s3.store = {x: red}",
    ),
    _lost_leader(
        "on one disk, which is away",
        f"{RED_IS_PROPOSED}\ndrop s1 -> s2 Accept\ndrop s1 -> s3 Accept\nsync s1\ncrash s1\n{S2_TAKES_OVER}",
        "run for 1 s\nresume c2\nsubmit c2 Call(Put(key=x, value=blue))\nrun for 2 s\nrecover s1\nrun for 1 s",
        "s1.store = {x: red}",
        "s1.store = {x: blue}",
    ),
    _lost_leader(
        "a hole",
        f"{SLOTS_1_AND_3_ARE_CHOSEN}\ncrash s1",
        "run for 2 s",
        "s3.applied = 1",
        "s3.applied = 3",
    ),
    _lost_leader(
        "cut off",
        f"{LED_BY_S1}\npartition s1 c1 | s2 s3 c2 c3\nsubmit c1 Call(Put(key=x, value=red))\nrun for 0.2 s",
        "run for 2 s",
        "s1.applied = 0",
        "s1.applied = 1",
    ),
    _lost_leader(
        "the answer is lost",
        f"{LED_BY_S1}\ncut s1 -> c1\nsubmit c1 Call(Add(key=x, amount=1))\nrun until s2.applied = 1\ncrash s1",
        "resume c1\nrun until c1.request = nothing\nrun for 0.2 s",
        "s2.store = {x: 2}",
        "s2.store = {x: 1}",
    ),
)

PAXOS_QUESTIONS = {
    "a ballot too low": """
        pause p1
        submit p2 Propose
        run until p2.state = PROPOSING
        resume p1                       # 1.p1 is below 1.p2
        submit p1 Propose
    """,
    "a proposal without a question": """
        pause p2
        submit p1 Propose
        sync p1
        drop p1 -> a3 Prepare
        run until p1.state = PROPOSING
        deliver p1 -> a3 Accept         # a3 has promised nothing
    """,
    "a question that comes twice": """
        pause p2
        submit p1 Propose
        sync p1
        duplicate p1 -> a1 Prepare      # the same question arrives twice
    """,
}
"""Stories in which an acceptor of Paxos gets messages that it may not expect."""

N1_COMES_BACK = """
    run for 3 s
    submit n3 WriteRequest(session=3, cxid=1, operation=Increment(1))
    cut n3 -> n2
    deliver n3 -> n1 PROPOSAL
    sync n1
    deliver n1 -> n3 ACK              # n1 has acknowledged (1,1); n3's own disk is busy
    reset n1 -> n3
    deliver n1 -> n3 Disconnected
    deliver n3 -> n1 Disconnected
    deliver n1 -> n3 Notification     # n1 looks for a leader, and finds n3 again
    deliver n1 -> n2 Notification
    deliver n2 -> n1 Notification
    sync n3
    deliver n3 -> n1 Notification
    deliver n1 -> n3 Connect
    deliver n3 -> n1 Connected
    deliver n1 -> n3 FOLLOWERINFO
    deliver n3 -> n1 LEADERINFO
    deliver n1 -> n3 ACKEPOCH
"""
PACKETS = ("n1.sync_mode = DIFF", "n1.sync_mode = TRUNC", "n1.sync_mode = SNAP")
LAST_WORD = "deliver n1 -> n3 ACKEPOCH"


def _meeting(name: str, beginning: str = "run until n3.state = LEADING", then: str = "", **disks: Any) -> Story:
    """n1 comes to n3. The story breaks off before the leader sends its first packet, and ends when that has arrived."""
    ending = f"{then}\nrun until not n1.sync_mode = NONE"
    return Story(name, zab.cast(ticking=False, **disks), beginning, ending, PACKETS)


ZAB = wording.ZAB.of(
    _meeting("two behind", logs=("1.1", "1.3", "1.3")),
    _meeting("three too many", epochs=("2", "3", "3"), logs=("2.4", "2.1", "2.1")),
    _meeting("long ago", window=2, logs=("1.1", "1.4", "1.4")),
    _meeting("another epoch", logs=("2.4", "2.2/3.1", "2.2/3.1")),
    _meeting("still outstanding", N1_COMES_BACK.replace(LAST_WORD, ""), then=LAST_WORD),
)
