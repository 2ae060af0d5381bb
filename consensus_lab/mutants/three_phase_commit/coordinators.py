"""Coordinators that prepare or decide wrongly."""

from __future__ import annotations

from consensus_lab.kernel import Context
from consensus_lab.mutants import Search, wrong
from consensus_lab.mutants.three_phase_commit.stories import ALL_COULD
from consensus_lab.protocols.three_phase_commit.coordinator import PREACKS_WITHIN, Coordinator
from consensus_lab.protocols.three_phase_commit.messages import (
    Abort,
    CanCommit,
    Commit,
    PreAck,
    PreAcksOverdue,
    PreCommit,
    State,
    VotesOverdue,
)

# -- the coordinator prepares ------------------------------------------------------------------------------------------


ONE_PRECOMMITTED = f"""
    {ALL_COULD}
    sync coordinator
    deliver coordinator -> p1 PreCommit
    sync p1
    delay coordinator -> p2 PreCommit
    run for 0.5 s
    expect p2.state = READY
    run for 10 s
    expect p2 decided Commit(T1)
"""


@wrong(
    "the coordinator commits while some participants are uncertain, as in two-phase commit",
    refutes="NB",
    story=ONE_PRECOMMITTED,
    search=Search(8, {"timers": "late", "crashes": 1}),
)
class CommitsInTwoPhases(Coordinator):
    def prepare(self, tx: str, ctx: Context) -> None:
        ctx.force(PreCommit(tx))
        ctx.broadcast(self.participants, PreCommit(tx))
        self.conclude(Commit(tx), ctx)


POWER_FAILS_BEFORE_PRECOMMIT_IS_WRITTEN = f"""
    {ALL_COULD}
    crash coordinator
    recover coordinator
    run for 10 s
    expect p1 decided Abort(T1)
    expect p2 decided Abort(T1)
"""


@wrong(
    "the coordinator sends PreCommit before it is on disk",
    refutes="expect",
    story=POWER_FAILS_BEFORE_PRECOMMIT_IS_WRITTEN,
    search=Search(17, {"timers": "late", "crashes": 2}),
)
class TellsBeforeItWrites(Coordinator):
    def prepare(self, tx: str, ctx: Context) -> None:
        ctx.broadcast(self.participants, PreCommit(tx))
        super().prepare(tx, ctx)


COORDINATOR_FORGOT = f"""
    {ALL_COULD}
    run until p1.state = PRECOMMIT
    run until p2.state = PRECOMMIT
    crash p2
    crash coordinator
    run until p1 decided Commit(T1)
    recover coordinator
    recover p2
    run for 10 s
    expect p2 decided Commit(T1)
"""


@wrong(
    "the coordinator keeps PreCommit in memory only",
    refutes="AC1",
    story=COORDINATOR_FORGOT,
    search=Search(17, {"timers": "late", "crashes": 2}),
)
class RemembersNothing(Coordinator):
    def prepare(self, tx: str, ctx: Context) -> None:
        ctx.cancel_timer(VotesOverdue(tx))
        ctx.broadcast(self.participants, PreCommit(tx))
        ctx.set_timer(PreAcksOverdue(tx), PREACKS_WITHIN)
        self.restore(PreCommit(tx))


PREACK_LOST = f"""
    {ALL_COULD}
    run until p1.state = PRECOMMIT
    run until p2.state = PRECOMMIT
    sync p1
    sync p2
    deliver p1 -> coordinator PreAck
    drop p2 -> coordinator PreAck
    run for 2.5 s
    expect coordinator decided Commit(T1)
    expect p1 decided Commit(T1)
"""


@wrong(
    "the coordinator waits for every acknowledgement, and one that is lost blocks it for ever",
    refutes="expect",
    story=PREACK_LOST,
    search=Search(14, {"timers": "late", "crashes": 1, "recover": False}, eventually=True),
)
class WaitsForEverForAcknowledgements(Coordinator):
    def prepare(self, tx: str, ctx: Context) -> None:
        super().prepare(tx, ctx)
        ctx.cancel_timer(PreAcksOverdue(tx))


# -- the coordinator counts acknowledgements ---------------------------------------------------------------------------


@wrong(
    "the coordinator commits at the first acknowledgement",
    refutes="NB",
    story=ONE_PRECOMMITTED,
    search=Search(12, {"timers": "late", "crashes": 1}),
)
class CommitsAtTheFirstPreAck(Coordinator):
    def count_preack(self, preack: PreAck, ctx: Context) -> None:
        self.conclude(Commit(preack.tx), ctx)


# -- the coordinator misses an acknowledgement -------------------------------------------------------------------------


PREACK_MISSING_AND_COORDINATOR_LOST = f"""
    {ALL_COULD}
    sync coordinator
    crash p2
    drop coordinator -> p2 PreCommit
    deliver coordinator -> p1 PreCommit
    sync p1
    deliver p1 -> coordinator PreAck
    fire coordinator PreAcksOverdue
    crash coordinator keeping 1
    run until p1 decided Commit(T1)
    recover coordinator
    run for 10 s
    expect coordinator decided Commit(T1)
"""


@wrong(
    "the coordinator aborts although a prepared participant may commit without it",
    refutes="AC1",
    story=PREACK_MISSING_AND_COORDINATOR_LOST,
    search=Search(16, {"timers": "late", "crashes": 1}),
)
class AbortsAsTheCourseDoes(Coordinator):
    def proceed(self, overdue: PreAcksOverdue, ctx: Context) -> None:
        self.conclude(Abort(overdue.tx), ctx)


@wrong(
    "the coordinator asks for votes again after it has sent PreCommit",
    refutes="expect",
    story=PREACK_LOST,
    search=Search(18, {"timers": "late", "crashes": 1}),
)
class AsksForVotesAgain(Coordinator):
    def proceed(self, overdue: PreAcksOverdue, ctx: Context) -> None:
        ctx.broadcast(self.participants, CanCommit(overdue.tx))
        ctx.set_timer(VotesOverdue(overdue.tx), PREACKS_WITHIN)
        self.state = State.WAIT


PARTICIPANT_LOST = f"""
    {ALL_COULD}
    sync coordinator
    crash p2
    run for 20 s
    expect coordinator decided Commit(T1)
    expect p1 decided Commit(T1)
"""


@wrong(
    "the coordinator sends PreCommit again and again to a participant that may never be back",
    refutes="expect",
    story=PARTICIPANT_LOST,
    search=Search(14, {"timers": "late", "crashes": 1, "recover": False}, eventually=True),
)
class PreparesAgainForEver(Coordinator):
    def proceed(self, overdue: PreAcksOverdue, ctx: Context) -> None:
        ctx.broadcast(self.participants - self.prepared, PreCommit(overdue.tx))
        ctx.set_timer(overdue, PREACKS_WITHIN)
