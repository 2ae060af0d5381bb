"""Proposers that choose a value or a ballot wrongly, or do not wait for promises."""

from __future__ import annotations

from typing import Any

from consensus_lab.kernel import Context
from consensus_lab.mutants import Search, equivalent, up_to, wrong
from consensus_lab.mutants.paxos.claims import nobody_is_left_asking
from consensus_lab.mutants.paxos.stories import ONE_VOTE_FOR_THE_FIRST, RED_IS_CHOSEN
from consensus_lab.protocols.paxos.messages import BOTTOM, Accept, Ballot, Promise, Round
from consensus_lab.protocols.paxos.proposer import Proposer

# -- the proposer chooses a value --------------------------------------------------------------------------------------


@wrong(
    "the proposer always proposes its own value, and ignores the votes in the promises",
    refutes="P2b",
    story=RED_IS_CHOSEN,
    search=Search(16, {"timeouts": 0}, cast={"proposers": 2, "learners": 1}),
)
class OwnValue(Proposer):
    def choose_value(self, told: list[Accept]) -> Any:
        return self.value


THE_HIGHER_OF_TWO_VOTES = f"""
    {ONE_VOTE_FOR_THE_FIRST}
    run until l1 decided
    drop p2 -> a1 Accept
    resume a1
    pause a3
    recover p1
    submit p1 Propose(green)
    run for 30 s
    expect p1.state = DONE
    expect p1.value = green
"""
TWO_VOTES = f"""
    {up_to(THE_HIGHER_OF_TWO_VOTES, "resume a1")}
    recover p1
    submit p1 Propose(green)
"""


@wrong(
    "the proposer takes the value of the lowest vote reported, not of the highest",
    refutes="P2b",
    story=THE_HIGHER_OF_TWO_VOTES,
    search=Search(7, {"timeouts": 0}, after=TWO_VOTES),
)
class FirstNotHighest(Proposer):
    def choose_value(self, told: list[Accept]) -> Any:
        return min(told, key=lambda vote: vote.ballot).value if told else self.value


@wrong(
    "the proposer takes the value reported most often, not that of the highest ballot",
    refutes="P2b",
    story=THE_HIGHER_OF_TWO_VOTES,
    cast={"values": ("blue", "red")},
    search=Search(7, {"timeouts": 0}, after=TWO_VOTES),
)
class MostFrequentValue(Proposer):
    def choose_value(self, told: list[Accept]) -> Any:
        values = sorted(vote.value for vote in told)
        return max(values, key=values.count) if values else self.value


# -- the proposer counts promises --------------------------------------------------------------------------------------


@wrong("the proposer proposes before it has any promise", refutes="ShowsSafeAt", story=RED_IS_CHOSEN)
class NoPrepare(Proposer):
    """The promises come too late to have an effect on the value."""

    def prepare(self, ctx: Context) -> None:
        super().prepare(ctx)
        self.ask_acceptance(ctx)


THE_ONE_THAT_SLEPT_IS_ASKED_FIRST = """
    pause p2
    pause a3
    submit p1 Propose
    run until l1 decided red
    drop p1 -> a3 Prepare
    drop p1 -> a3 Accept
    pause a1
    pause a2
    resume a3
    resume p2
    run for 0.3 s
    resume a1
    resume a2
    run for 30 s
    expect p2.chosen = red
"""


@wrong("the proposer takes one promise of three for a majority", refutes="ShowsSafeAt", story=RED_IS_CHOSEN)
@equivalent(
    "of four acceptors, any two that promise include one of any three that accept",
    name="SmallPromiseQuorum of four",
    cast={"acceptors": 4},
    story=THE_ONE_THAT_SLEPT_IS_ASKED_FIRST,
    steps=5,
)
class SmallPromiseQuorum(Proposer):
    def count_promise(self, promise: Promise, ctx: Context) -> None:
        if promise.ballot == self.ballot:
            self.promises[ctx.sender] = promise.accepted
            if len(self.promises) >= len(self.promise_quorum.members) // 2:
                self.ask_acceptance(ctx)


# -- the proposer takes a ballot ---------------------------------------------------------------------------------------


AN_OLD_PROMISE_COMES_TWICE = """
    submit p1 Propose(red)
    pause a3
    run until a1.promised = Ballot(1, p1)
    sync a1
    duplicate a1 -> p1 Promise
    deliver a1 -> p1 Promise
    delay a1 -> p1 Promise
    run until l1 decided red
    crash p1
    run for 0.1 s
    drop p1 -> a3 Prepare
    drop p1 -> a3 Accept
    resume a3
    recover p1
    submit p1 Propose(blue)
    run for 0.1 s
    deliver a1 -> p1 Promise(ballot=Ballot(1, p1), accepted=None)
    run for 30 s
    expect p1.chosen = red
"""


@wrong(
    "the ballot is not on disk, so after a crash the proposer uses it again",
    refutes="OneValuePerBallot",
    story=AN_OLD_PROMISE_COMES_TWICE,
    cast={"proposers": 1},
    search=Search(4, {"timeouts": 0}, after=up_to(AN_OLD_PROMISE_COMES_TWICE, "submit p1 Propose(blue)")),
)
class BallotReuse(Proposer):
    def next_ballot(self, ctx: Context) -> Ballot:
        return max(self.ballot, self.seen).next(ctx.me)


A_SECOND_BALLOT = """
    submit p1 Propose(red)
    sync p1
    crash a1
    crash a2
    run for 0.1 s
    recover a1
    run for 30 s
    expect l1 decided red
"""


@wrong(
    "the proposer's second ballot has the number of its first",
    refutes="expect",
    story=A_SECOND_BALLOT,
    cast={"proposers": 1},
    search=Search(17, {"timeouts": 1}, cast={"proposers": 1, "learners": 1}, claim=nobody_is_left_asking),
)
class AlwaysTheFirst(Proposer):
    def next_ballot(self, ctx: Context) -> Ballot:
        ballot = BOTTOM.next(ctx.me)
        ctx.force(Round(ballot))
        return ballot


REFUSED = """
    pause p1
    submit p2 Propose
    sync p2
    fire p2 Overdue
    sync p2
    fire p2 Overdue
    run until l1 decided blue
    resume p1
    submit p1 Propose
    run until p1.seen = Ballot(3, p2)
    fire p1 Overdue
    expect p1.ballot = Ballot(4, p1)
"""


@wrong(
    "the proposer ignores the higher ballots that refusals report",
    refutes="expect",
    story=REFUSED,
    cast={"nack": True},
    search=Search(
        5,
        {"timeouts": 1},
        cast={"acceptors": 1, "learners": 1},
        reaches="p1.ballot = Ballot(4, p1)",
        after=up_to(REFUSED, "resume p1"),
    ),
)
class DeafToNacks(Proposer):
    def next_ballot(self, ctx: Context) -> Ballot:
        ballot = self.ballot.next(ctx.me)
        ctx.force(Round(ballot))
        return ballot


TWO_WITH_A_PROMISE_EACH = """
    submit p1 Propose
    sync p1
    deliver p1 -> a1 Prepare
    sync a1
    deliver a1 -> p1 Promise
    submit p2 Propose
    sync p2
    deliver p2 -> a2 Prepare
    sync a2
    deliver a2 -> p2 Promise
    deliver p1 -> a1 Accept
    deliver p1 -> a2 Accept
    deliver p1 -> a3 Accept
    deliver p2 -> a1 Accept
    deliver p2 -> a2 Accept
    deliver p2 -> a3 Accept
    run for 30 s
    expect l1 decided blue
"""


@equivalent(
    "no acceptor promises one ballot twice, so only one proposer gets a majority of promises for it",
    killed_in={"promise_quorum": 1, "accept_quorum": 3},
    story=TWO_WITH_A_PROMISE_EACH,
    steps=10,
)
class SharedBallot(Proposer):
    """Two proposers may use the same ballot."""

    def next_ballot(self, ctx: Context) -> Ballot:
        ballot = max(self.ballot, self.seen).next("p1")
        ctx.force(Round(ballot))
        return ballot
