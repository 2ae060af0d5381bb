"""Replicas that learn, apply or save wrongly, and a client that forgets its numbers."""

from __future__ import annotations

from consensus_lab.kernel import Context
from consensus_lab.mutants import Search, up_to, wrong
from consensus_lab.mutants.multi_paxos.claims import nobody_is_ahead, nothing_waits_for_nothing
from consensus_lab.mutants.multi_paxos.stories import (
    LED_BY_S1,
    LOST,
    ONE_VOTE_OF_FIVE_BESIDE_ITS_OWN,
    RED,
    RED_IS_PROPOSED,
    S2_TAKES_OVER,
)
from consensus_lab.protocols.multi_paxos.client import Client
from consensus_lab.protocols.multi_paxos.key_value import execute
from consensus_lab.protocols.multi_paxos.messages import NOOP, Accept, Commit, Invoked, Reply, Request, Snapshot
from consensus_lab.protocols.multi_paxos.server import Server

# -- learning ----------------------------------------------------------------------------------------------------------


CUT_OFF_WITH_A_VOTE_OF_ITS_OWN = f"""
    {LED_BY_S1}
    partition s1 c1 | s2 s3 c2
    submit c1 Call(Put(key=x, value=red))
    submit c2 Call(Put(key=x, value=blue))
    run until c2.request = nothing
    heal all
    run for 2 s
    expect s1.store = {{x: red}}
    expect s1.applied = 2
"""
S2_IS_ASKED_FOR_BLUE = f"""
    {LOST}
    {S2_TAKES_OVER}
    submit c2 Call(Put(key=x, value=blue))
    sync c2
    fire c2 Unanswered
    deliver c2 -> s2 Request
"""


@wrong(
    "the replica applies its vote of an old ballot where another command was committed",
    refutes="Agreement",
    story=CUT_OFF_WITH_A_VOTE_OF_ITS_OWN,
    cast={"wishes": ()},
    search=Search(6, {"timeouts": 0}, after=S2_IS_ASKED_FOR_BLUE),
)
class IgnoresBallots(Server):
    def learn_own_votes(self, news: Commit | Accept, ctx: Context) -> None:
        for slot in range(self.applied + 1, news.committed + 1):
            if slot in self.votes:
                self.decisions[slot] = self.votes[slot].command
        self.apply_decisions(ctx)


SLOT_1_NEVER_REACHES_S3 = f"""
    {RED_IS_PROPOSED}
    drop s1 -> s3 Accept
    run until s2.applied = 1
    submit c2 Call(Put(key=y, value=blue))
    cut s1 -> s3
    run until s1.next_slot = 3
    heal s1 -> s3
    deliver s1 -> s3 Accept
    sync s3
    run until s1.applied = 2
    deliver s1 -> s3 Commit(ballot=Ballot(1, s1), committed=2)
    expect s3.applied = 0
    deliver s3 -> s1 CatchUp
    deliver s1 -> s3 Decisions
    expect s3.applied = 2
    expect s3.store = {{x: red, y: blue}}
"""
RED_AND_BLUE = f"{RED}\n submit c2 Call(Put(key=y, value=blue))"


@wrong(
    "the replica takes a committed command that it does not have for a no-op",
    refutes="Prefix",
    story=SLOT_1_NEVER_REACHES_S3,
    cast={"wishes": ()},
    search=Search(8, {"timeouts": 0}, after=RED_AND_BLUE),
)
class RunsAheadOfItsEntries(Server):
    def learn_own_votes(self, news: Commit | Accept, ctx: Context) -> None:
        super().learn_own_votes(news, ctx)
        for slot in range(self.applied + 1, news.committed + 1):
            self.decisions.setdefault(slot, NOOP)
        self.apply_decisions(ctx)


@wrong(
    "the replica applies a command that it has voted for before the command is chosen",
    refutes="Chosen",
    story=ONE_VOTE_OF_FIVE_BESIDE_ITS_OWN,
    cast={"wishes": (), "servers": 5},
    search=Search(4, {"timeouts": 1, "crashes": 1}, after=RED),
)
class TakesVotesForDecisions(Server):
    def learn_own_votes(self, news: Commit | Accept, ctx: Context) -> None:
        for slot, vote in self.votes.items():
            if slot > self.applied and vote.ballot == news.ballot:
                self.decisions[slot] = vote.command
        self.apply_decisions(ctx)


# -- applying ----------------------------------------------------------------------------------------------------------


@wrong(
    "the replica applies slot 2 in place of a missing slot 1",
    refutes="Agreement",
    story=SLOT_1_NEVER_REACHES_S3,
    cast={"wishes": ()},
    search=Search(9, {"timeouts": 0}, after=RED_AND_BLUE),
)
class AppliesWhatItHas(Server):
    def apply_decisions(self, ctx: Context) -> None:
        for slot in sorted(self.decisions):
            if slot > self.applied:
                self.apply(self.decisions[slot], ctx)


@wrong(
    "the replica applies slot 2 and never slot 1",
    refutes="Prefix",
    story=SLOT_1_NEVER_REACHES_S3,
    cast={"wishes": ()},
    search=Search(9, {"timeouts": 0}, after=RED_AND_BLUE),
)
class SkipsTheHole(Server):
    def apply_decisions(self, ctx: Context) -> None:
        for slot in sorted(self.decisions):
            if slot > self.applied:
                self.applied = slot - 1
                self.apply(self.decisions[slot], ctx)


@wrong(
    "the replica applies one command at a time, and forgets later ones that waited for it",
    refutes="expect",
    story=SLOT_1_NEVER_REACHES_S3,
    cast={"wishes": ()},
    search=Search(12, {"timeouts": 0}, claim=nothing_waits_for_nothing, after=RED_AND_BLUE),
)
class AppliesOneAtATime(Server):
    def apply_decisions(self, ctx: Context) -> None:
        if self.applied + 1 in self.decisions:
            self.apply(self.decisions[self.applied + 1], ctx)


THE_SAME_REQUEST_IN_TWO_SLOTS = f"""
    {LED_BY_S1}
    submit c1 Call(Add(key=x, amount=1))
    sync c1
    deliver c1 -> s1 Request
    deliver s1 -> s2 Accept
    drop s1 -> s3 Accept
    sync s2
    crash s1
    {S2_TAKES_OVER}
    fire c1 Unanswered
    deliver c1 -> s2 Request
    expect s2.next_slot = 3
    run for 0.2 s
    expect s3.applied = 2
    expect s3.store = {{x: 1}}
"""


@wrong(
    "a request that is in two slots is performed twice",
    refutes="ExactlyOnce",
    story=THE_SAME_REQUEST_IN_TWO_SLOTS,
    cast={"wishes": ()},
    search=Search(16, {"timeouts": 2}, after=up_to(THE_SAME_REQUEST_IN_TWO_SLOTS, "crash s1")),
)
class PerformsAgain(Server):
    def perform(self, request: Request) -> Reply:
        result = execute(self.store, request.operation)
        self.client_table[request.client] = Reply(request.client, request.number, result, self.applied)
        return self.client_table[request.client]


TWO_CLIENTS_ADD = f"""
    {LED_BY_S1}
    submit c1 Call(Add(key=x, amount=1))
    submit c2 Call(Add(key=x, amount=1))
    run for 0.2 s
    expect s3.store = {{x: 2}}
"""
ADD = f"{LED_BY_S1} submit c1 Call(Add(key=x, amount=1))"
TWO_ADD = f"{ADD}\n submit c2 Call(Add(key=x, amount=1))"


@wrong(
    "another client's request with the same number is taken for a repetition",
    refutes="ExactlyOnce",
    story=TWO_CLIENTS_ADD,
    cast={"wishes": ()},
    search=Search(12, {"timeouts": 0}, after=TWO_ADD),
)
class OneNumberForAllClients(Server):
    def perform(self, request: Request) -> Reply:
        if any(last.number >= request.number for last in self.client_table.values()):
            return next(last for last in self.client_table.values() if last.number >= request.number)
        return super().perform(request)


THE_ANSWER_IS_LOST = f"""
    {LED_BY_S1}
    cut s1 -> c1
    submit c1 Call(Add(key=x, amount=1))
    run until s2.applied = 1
    crash s1
    run until c1.request = nothing
    expect s2.store = {{x: 1}}
"""


@wrong(
    "the client table has no result, so a repeated request gets an empty answer",
    refutes="ExactlyOnce",
    story=THE_ANSWER_IS_LOST,
    cast={"wishes": ()},
    search=Search(7, {"timeouts": 1, "crashes": 1}, after=ADD),
)
class KeepsNoResult(Server):
    def perform(self, request: Request) -> Reply:
        if self.is_done(request):
            return self.client_table[request.client]
        reply = super().perform(request)
        self.client_table[request.client] = Reply(request.client, request.number, None, self.applied)
        return reply


# -- snapshots ---------------------------------------------------------------------------------------------------------


ALL_ARE_RESTARTED_WITH_A_SNAPSHOT = f"""
    {LED_BY_S1}
    cut s1 -> c1
    submit c1 Call(Add(key=x, amount=1))
    run until s2.applied = 1
    run until s3.applied = 1
    run for 0.01 s
    crash s1
    crash s2
    crash s3
    recover s1
    heal s1 -> c1
    recover s2
    recover s3
    expect s2.applied = 1
    run until c1.request = nothing
    expect s2.store = {{x: 1}}
"""


@wrong(
    "the snapshot lacks the client table, so old requests can be performed again",
    refutes="State",
    story=ALL_ARE_RESTARTED_WITH_A_SNAPSHOT,
    cast={"wishes": (), "snapshot_every": 1},
    search=Search(7, {"timeouts": 1, "crashes": 1}, after=ADD),
)
class LeavesTheTableOut(Server):
    def make_snapshot(self) -> Snapshot:
        return Snapshot(self.applied, tuple(sorted(self.store.items())), ())


@wrong(
    "the snapshot lacks the store",
    refutes="State",
    story=ALL_ARE_RESTARTED_WITH_A_SNAPSHOT,
    cast={"wishes": (), "snapshot_every": 1},
    search=Search(7, {"timeouts": 1, "crashes": 1}, after=ADD),
)
class LeavesTheStoreOut(Server):
    def make_snapshot(self) -> Snapshot:
        return Snapshot(self.applied, (), super().make_snapshot().replies)


@wrong(
    "the snapshot claims one slot more than it contains",
    refutes="expect",
    story=ALL_ARE_RESTARTED_WITH_A_SNAPSHOT,
    cast={"wishes": (), "snapshot_every": 1},
    search=Search(9, {"timeouts": 1, "crashes": 1}, claim=nobody_is_ahead, after=ADD),
)
class NamesTheNextSlot(Server):
    def make_snapshot(self) -> Snapshot:
        made = super().make_snapshot()
        return Snapshot(made.slot + 1, made.store, made.replies)


# -- the client --------------------------------------------------------------------------------------------------------


A_CLIENT_IS_RESTARTED = f"""
    {LED_BY_S1}
    submit c1 Call(Put(key=x, value=red))
    run until c1.request = nothing
    run until s3.applied = 1
    crash c1
    recover c1
    submit c1 Call(Put(key=x, value=blue))
    run for 0.3 s
    expect s3.store = {{x: blue}}
"""


@wrong(
    "after a crash the client gives a new request an old number",
    refutes="Linearizable",
    story=A_CLIENT_IS_RESTARTED,
    cast={"wishes": ()},
    search=Search(
        2,
        {"timeouts": 0},
        after=up_to(A_CLIENT_IS_RESTARTED, "submit c1 Call(Put(key=x, value=blue))"),
    ),
)
class ForgetsItsNumbers(Client):
    def invoke(self, ctx: Context) -> None:
        operation, *later = self.calls
        self.calls = tuple(later)
        self.request = Request(ctx.me, self.number + 1, operation)
        self.restore(self.request)
        ctx.decide(Invoked(self.request))
        self.ask(ctx)
