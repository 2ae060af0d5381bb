"""Coordinators that count, decide or recover wrongly."""

from __future__ import annotations

from consensus_lab.kernel import Context, Recovered
from consensus_lab.mutants import Search, up_to, wrong
from consensus_lab.mutants.two_phase_commit.claims import everyone_decides
from consensus_lab.mutants.two_phase_commit.stories import PROMISED
from consensus_lab.protocols.paxos.messages import Promise
from consensus_lab.protocols.two_phase_commit.coordinator import Coordinator
from consensus_lab.protocols.two_phase_commit.messages import (
    Abort,
    Begin,
    Commit,
    State,
    VoteRequest,
    VotesOverdue,
    Yes,
)
from consensus_lab.protocols.two_phase_commit.paxos_commit import PaxosCommitCoordinator
from consensus_lab.protocols.two_phase_commit.presumed_commit import PresumedCommitCoordinator

# -- the coordinator counts votes --------------------------------------------------------------------------------------


ONE_DOES_NOT_ANSWER = """
    submit coordinator Begin
    pause p3
    run for 10 s
    expect coordinator decided Abort(T1)
"""


@wrong(
    "the coordinator commits at the first yes",
    refutes="AC3",
    story=ONE_DOES_NOT_ANSWER,
    cast={"participants": 3},
    search=Search(5, {"crashes": 1, "duplicates": 1}),
)
class CommitsAtTheFirstYes(Coordinator):
    def count_vote(self, yes: Yes, ctx: Context) -> None:
        self.conclude(Commit(yes.tx), ctx)


@wrong(
    "the coordinator commits as soon as a majority has voted yes",
    refutes="AC3",
    story=ONE_DOES_NOT_ANSWER,
    cast={"participants": 3},
    search=Search(8, {"crashes": 1, "duplicates": 1}),
)
class CommitsWithAMajority(Coordinator):
    def count_vote(self, yes: Yes, ctx: Context) -> None:
        self.votes |= {ctx.sender}
        if 2 * len(self.votes) > len(self.participants):
            self.conclude(Commit(yes.tx), ctx)


A_VOTE_TWICE = """
    submit coordinator Begin
    pause p2
    deliver coordinator -> p1 VoteRequest
    sync p1
    duplicate p1 -> coordinator Yes
    run for 10 s
    expect coordinator decided Abort(T1)
"""


@wrong(
    "a yes that arrives twice counts twice",
    refutes="AC3",
    story=A_VOTE_TWICE,
    search=Search(7, {"crashes": 1, "duplicates": 1}),
)
class CountsMessagesInsteadOfVoters(Coordinator):
    tally: int = 0

    def count_vote(self, yes: Yes, ctx: Context) -> None:
        self.tally += 1
        if self.tally == len(self.participants):
            self.conclude(Commit(yes.tx), ctx)


ALL_SAY_YES = """
    submit coordinator Begin
    run for 10 s
    expect coordinator decided Commit(T1)
"""


@wrong(
    "the coordinator does nothing after the last yes",
    refutes="AC4",
    story=ALL_SAY_YES,
    search=Search(7, {"crashes": 1, "duplicates": 1}),
)
class CountsAndForgetsToCommit(Coordinator):
    def count_vote(self, yes: Yes, ctx: Context) -> None:
        self.votes |= {ctx.sender}


CRASH_BEFORE_THE_COMMIT_POINT = """
    submit coordinator Begin
    run until coordinator.state = COMMIT
    crash coordinator
    run for 10 s
    recover coordinator
    run for 10 s
    expect p1 decided Abort(T1)
"""


@wrong(
    "participants hear of a commit that is not on the coordinator's disk yet",
    refutes="expect",
    story=CRASH_BEFORE_THE_COMMIT_POINT,
    search=Search(18, {"crashes": 1, "losses": 1}, quiescent=everyone_decides),
)
class TellsBeforeTheCommitPoint(Coordinator):
    def count_vote(self, yes: Yes, ctx: Context) -> None:
        self.votes |= {ctx.sender}
        if self.votes == self.participants:
            ctx.broadcast(self.participants, Commit(yes.tx))
            self.conclude(Commit(yes.tx), ctx)


# -- the coordinator recovers ------------------------------------------------------------------------------------------


CRASH_AFTER_THE_COMMIT_POINT = """
    submit coordinator Begin
    run until coordinator decided Commit(T1)
    deliver coordinator -> p1 Commit
    deliver coordinator -> p2 Commit
    sync p1
    sync p2
    crash coordinator
    drop p1 -> coordinator Ack
    drop p2 -> coordinator Ack
    recover coordinator
    run for 10 s
    expect coordinator.state = DONE
"""


@wrong(
    "after a crash the coordinator does not send its decision again",
    refutes="expect",
    story=CRASH_AFTER_THE_COMMIT_POINT,
    search=Search(10, {"crashes": 1, "losses": 1}, quiescent=everyone_decides),
)
class SaysNothingAfterACrash(Coordinator):
    def resume(self, recovered: Recovered, ctx: Context) -> None:
        pass


@wrong(
    "after a crash the coordinator aborts a transaction that it had committed",
    refutes="AC2",
    story=CRASH_AFTER_THE_COMMIT_POINT,
    search=Search(11, {"crashes": 1, "duplicates": 1}),
)
class AbortsAfterACrash(Coordinator):
    def resume(self, recovered: Recovered, ctx: Context) -> None:
        self.conclude(Abort("T1"), ctx)


@wrong(
    "after a crash the coordinator asks for votes again, although it has decided",
    refutes="AC2",
    story=CRASH_AFTER_THE_COMMIT_POINT,
    search=Search(12, {"crashes": 1, "duplicates": 1}),
)
class VotesAnew(Coordinator):
    def resume(self, recovered: Recovered, ctx: Context) -> None:
        ctx.broadcast(self.participants, VoteRequest("T1"))
        ctx.set_timer(VotesOverdue("T1"), 2.0)
        self.state = State.WAIT


RESENT_COMMIT_LOST = CRASH_AFTER_THE_COMMIT_POINT.replace(
    "recover coordinator", "recover coordinator\n    drop coordinator -> p1 Commit"
)


@wrong(
    "after a crash the coordinator sends its decision only once, and the message may be lost",
    refutes="expect",
    story=RESENT_COMMIT_LOST,
    search=Search(12, {"crashes": 1, "losses": 1}, quiescent=everyone_decides),
)
class TellsOnceAfterACrash(Coordinator):
    def resume(self, recovered: Recovered, ctx: Context) -> None:
        ctx.decide(self.verdict)
        ctx.broadcast(self.participants, self.verdict)


CRASH_AFTER_AN_ABORT = f"""
    {PROMISED}
    run until coordinator decided Abort(T1)
    drop coordinator -> p1 Abort
    crash coordinator
    recover coordinator
    run for 1 s
    expect p1 decided Abort(T1)
"""


@wrong(
    "after a crash the coordinator sends a commit again, but not an abort",
    refutes="expect",
    story=CRASH_AFTER_AN_ABORT,
    cast={"unwilling": ("p2",)},
    search=Search(9, {"crashes": 1, "losses": 1}, quiescent=everyone_decides),
)
class TellsOnlyCommits(Coordinator):
    def resume(self, recovered: Recovered, ctx: Context) -> None:
        if self.state is State.COMMIT:
            super().resume(recovered, ctx)


# -- presumed commit ---------------------------------------------------------------------------------------------------


ONE_ABORTS_AND_THE_COORDINATOR_FORGETS = """
    submit coordinator Begin
    cut p1 -> coordinator
    run until p1 decided Abort(T1)
    run until p2.state = READY
    crash coordinator
    recover coordinator
    heal all
    run for 60 s
    expect p2 decided Abort(T1)
"""


@wrong(
    "the list of participants is not on disk, so after a crash they are presumed to have committed",
    refutes="AC1",
    story=ONE_ABORTS_AND_THE_COORDINATOR_FORGETS,
    cast={"variant": "presumed-commit", "unwilling": ("p1",)},
    search=Search(8, {"crashes": 1, "duplicates": 1}),
)
class CollectsAndWritesNothing(PresumedCommitCoordinator):
    def request_votes(self, begin: Begin, ctx: Context) -> None:
        Coordinator.request_votes(self, begin, ctx)


# -- Paxos Commit ------------------------------------------------------------------------------------------------------


THE_OTHERS_HEARD_BOTH = """
    submit coordinator Begin
    deliver coordinator -> p1 VoteRequest
    deliver coordinator -> p2 VoteRequest
    sync p1
    sync p2
    drop p1 -> coordinator Yes
    drop p2 -> coordinator Yes
    deliver p1 -> b1 Yes
    deliver p2 -> b1 Yes
    deliver p1 -> b2 Yes
    deliver p2 -> b2 Yes
    sync b1
    sync b2
    drop b1 -> coordinator Accepted
    drop b2 -> coordinator Accepted
    run for 10 s
    expect coordinator decided Commit(T1)
"""
B1_KNOWS = f"""
    {up_to(THE_OTHERS_HEARD_BOTH, "drop b2 -> coordinator Accepted")}
    deliver b1 -> b1 Accepted
    deliver b2 -> b1 Accepted
"""


@wrong(
    "the coordinator aborts although the other acceptors may have all the votes",
    refutes="AC1",
    story=THE_OTHERS_HEARD_BOTH,
    cast={"variant": "paxos-commit"},
    search=Search(1, {"timeouts": 1}, after=B1_KNOWS),
)
class AbortsWithoutTheOthers(PaxosCommitCoordinator):
    def give_up(self, overdue: VotesOverdue, ctx: Context) -> None:
        self.conclude(Abort(overdue.tx), ctx)


B1_IS_ASKED = f"""
    {B1_KNOWS}
    fire coordinator VotesOverdue
    sync coordinator
    deliver coordinator -> b1 Prepare
    sync b1
"""


@wrong(
    "the coordinator asks the acceptors for their votes, and ignores the answers",
    refutes="AC1",
    story=THE_OTHERS_HEARD_BOTH,
    cast={"variant": "paxos-commit"},
    search=Search(7, {"timeouts": 0}, after=B1_IS_ASKED),
)
class ProposesWhatItHeardItself(PaxosCommitCoordinator):
    def count_promise(self, promise: Promise, ctx: Context) -> None:
        super().count_promise(Promise(promise.ballot, None), ctx)
