"""Leaders that answer reads too early, and servers that break the lease that they have granted."""

from __future__ import annotations

from consensus_lab.kernel import Context, Recovered
from consensus_lab.mutants import Search, up_to, wrong
from consensus_lab.mutants.multi_paxos.claims import nobody_else_may_lead
from consensus_lab.mutants.multi_paxos.stories import LED_BY_S1, S2_TAKES_OVER
from consensus_lab.protocols.multi_paxos.lease import LeaseServer
from consensus_lab.protocols.multi_paxos.messages import Request
from consensus_lab.protocols.multi_paxos.read_index import ReadIndexServer, Reading
from consensus_lab.protocols.multi_paxos.server import Server

# -- by read index -----------------------------------------------------------------------------------------------------


RED_IS_READ = f"""
    {LED_BY_S1}
    submit c1 Call(Put(key=x, value=red))
    run until c1.request = nothing
    submit c2 Call(Get(x))
    run until c2.request = nothing
"""
DEPOSED_AND_ASKED = f"""
    {RED_IS_READ}
    partition s1 c2 | s2 s3 c1
    submit c1 Call(Put(key=x, value=blue))
    run until c1.request = nothing
    expect s1.state = LEADING
    submit c2 Call(Get(x))
    run for 0.3 s
    heal all
    run until c2.request = nothing
"""
DEPOSED = f"""
    {RED_IS_READ}
    {S2_TAKES_OVER}
    submit c1 Call(Put(key=x, value=blue))
    sync c1
    fire c1 Unanswered
    deliver c1 -> s2 Request
    submit c2 Call(Get(x))
"""


@wrong(
    "a deposed leader answers reads from its old store",
    refutes="Linearizable",
    story=DEPOSED_AND_ASKED,
    cast={"wishes": (), "reads": "index"},
    search=Search(9, {"timeouts": 0}, after=DEPOSED),
)
class AnswersFromItsStore(ReadIndexServer):
    def read(self, request: Request, ctx: Context) -> None:
        self.answer_read(request, ctx.sender, ctx)


A_NEW_LEADER_IS_ASKED_AT_ONCE = f"""
    {LED_BY_S1}
    submit c1 Call(Put(key=x, value=red))
    cut s1 -> s2
    cut s1 -> s3
    run until s1.next_slot = 2
    heal all
    deliver s1 -> s2 Accept
    sync s2
    sync s1
    deliver s1 -> s1 Accepted
    deliver s2 -> s1 Accepted
    deliver s1 -> c1 Reply
    crash s1
    {S2_TAKES_OVER}
    submit c2 Call(Get(x))
    sync c2
    fire c2 Unanswered
    deliver c2 -> s2 Request
    sync s2
    deliver s2 -> s3 Confirm
    deliver s3 -> s2 Confirmed
    run until c2.request = nothing
"""


@wrong(
    "a new leader answers reads before it has applied what earlier leaders committed",
    refutes="Linearizable",
    story=A_NEW_LEADER_IS_ASKED_AT_ONCE,
    cast={"wishes": (), "reads": "index"},
    search=Search(
        7,
        {"timeouts": 1},
        after=up_to(A_NEW_LEADER_IS_ASKED_AT_ONCE, "submit c2 Call(Get(x))"),
    ),
)
class ForgetsEarlierLeaders(ReadIndexServer):
    def read(self, request: Request, ctx: Context) -> None:
        self.begin_round(ctx)
        self.reads[request] = Reading(ctx.sender, self.round, self.applied)
        self.answer_reads(ctx)


@wrong(
    "the leader answers reads by a confirmation of long ago",
    refutes="Linearizable",
    story=DEPOSED_AND_ASKED,
    cast={"wishes": (), "reads": "index"},
    search=Search(9, {"timeouts": 0}, after=DEPOSED),
)
class ReliesOnAnOldRound(ReadIndexServer):
    def read(self, request: Request, ctx: Context) -> None:
        if not self.round:
            self.begin_round(ctx)
        self.reads[request] = Reading(ctx.sender, self.round, max(self.applied, self.recovered))
        self.answer_reads(ctx)


# -- by lease ----------------------------------------------------------------------------------------------------------


ONE_SERVER_DOES_NOT_HEAR_THE_LEADER = f"""
    {LED_BY_S1}
    run for 0.2 s
    cut s1 -> s2
    cut s2 -> s1
    run for 2 s
    expect s3.promised = Ballot(1, s1)
    expect s1.state = LEADING
"""


@wrong(
    "a server grants a lease, and still promises a ballot to another",
    refutes="expect",
    story=ONE_SERVER_DOES_NOT_HEAR_THE_LEADER,
    cast={"wishes": (), "reads": "lease"},
    search=Search(5, {"timeouts": 1, "crashes": 1}, claim=nobody_else_may_lead, after=LED_BY_S1),
)
class GrantsNothing(LeaseServer):
    def grant(self, ctx: Context) -> None:
        pass


A_GRANTOR_IS_RESTARTED = f"""
    {LED_BY_S1}
    run for 0.2 s
    crash s3
    recover s3
    expect s3.granted = True
"""


@wrong(
    "a server forgets in a crash that it has granted a lease",
    refutes="expect",
    story=A_GRANTOR_IS_RESTARTED,
    cast={"wishes": (), "reads": "lease"},
    search=Search(7, {"timeouts": 1, "crashes": 1}, claim=nobody_else_may_lead, after=LED_BY_S1),
)
class ForgetsItsGrantInACrash(LeaseServer):
    def begin_again(self, recovered: Recovered, ctx: Context) -> None:
        Server.begin_again(self, recovered, ctx)
