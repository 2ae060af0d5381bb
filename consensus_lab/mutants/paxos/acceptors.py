"""Acceptors that promise, accept or predict wrongly."""

from __future__ import annotations

from consensus_lab.kernel import Context
from consensus_lab.mutants import Search, wrong
from consensus_lab.mutants.paxos.claims import nobody_is_left_asking, nobody_is_surprised
from consensus_lab.mutants.paxos.stories import ONE_VOTE_FOR_THE_FIRST, P1_PROPOSES, RED_IS_CHOSEN
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.foresight import Answer, ForesightedAcceptor
from consensus_lab.protocols.paxos.messages import Accept, Accepted, Prepare, Promise

# -- the acceptor promises ---------------------------------------------------------------------------------------------


UNHEARD = """
    drop p1 -> a1 Accept
    drop p1 -> a2 Accept
    drop p1 -> a3 Accept
"""
LATE = UNHEARD.replace("drop", "delay")
CRASHES = """
    crash a1
    recover a1
    crash a2
    recover a2
    crash a3
    recover a3
"""
ARRIVES_AFTER_ALL = """
    deliver p1 -> a1 Accept
    deliver p1 -> a2 Accept
    deliver p1 -> a3 Accept
    run for 1 s
    expect l1 decided blue
"""
A_HIGHER_PROMISE = f"""
    {P1_PROPOSES}
    crash p1
    {LATE}
    resume p2
    run until p2.state = PROPOSING
    pause p2
"""
AN_OLD_PROPOSAL_AFTER_A_CRASH = f"{A_HIGHER_PROMISE}{CRASHES}{ARRIVES_AFTER_ALL}"


@wrong(
    "the promise is not written to disk",
    refutes="VotesSafe",
    story=AN_OLD_PROPOSAL_AFTER_A_CRASH,
    search=Search(15, {"timeouts": 1}, cast={"proposers": 1, "learners": 1}),
)
class ForgetPromise(Acceptor):
    def promise(self, prepare: Prepare, ctx: Context) -> None:
        if prepare.ballot > self.promised:
            ctx.reply(Promise(prepare.ballot, self.accepted))
            self.restore(prepare)


CRASH_BEFORE_THE_PROMISE = """
    pause p2
    submit p1 Propose
    sync p1
    deliver p1 -> a1 Prepare
    crash a1
    recover a1
    deliver p1 -> a2 Prepare
    crash a2
    recover a2
    drop p1 -> a3 Prepare
    run for 0.3 s
    expect p1.state = PREPARING
"""


@wrong(
    "the promise is sent before it is on disk",
    refutes="expect",
    story=CRASH_BEFORE_THE_PROMISE,
    search=Search(16, {"timeouts": 1}, cast={"proposers": 1, "learners": 1}),
)
class PromiseBeforeTheDisk(Acceptor):
    def promise(self, prepare: Prepare, ctx: Context) -> None:
        if prepare.ballot > self.promised:
            ctx.reply(Promise(prepare.ballot, self.accepted))
            ctx.force(prepare)
            self.restore(prepare)


A_LOWER_BALLOT_COMES_LATE = """
    pause p1
    submit p2 Propose
    run until p2.state = PROPOSING
    resume p1
    run for 20 s
    expect l1 decided
"""


@wrong(
    "the acceptor promises a ballot lower than the one it has promised",
    refutes="Memory",
    story=A_LOWER_BALLOT_COMES_LATE,
    search=Search(6, {"timeouts": 1}, cast={"proposers": 1, "learners": 1}),
)
class PromiseEveryone(Acceptor):
    def promise(self, prepare: Prepare, ctx: Context) -> None:
        ctx.force(prepare)
        ctx.reply(Promise(prepare.ballot, self.accepted))
        self.restore(prepare)


@wrong(
    "the promise does not report the acceptor's last vote",
    refutes="P2b",
    story=RED_IS_CHOSEN,
    search=Search(18, {"timeouts": 0}, cast={"proposers": 2, "learners": 1}),
)
class KeepTheVoteSecret(Acceptor):
    def promise(self, prepare: Prepare, ctx: Context) -> None:
        if prepare.ballot > self.promised:
            ctx.force(prepare)
            ctx.reply(Promise(prepare.ballot, None))
            self.restore(prepare)


ITS_PROPOSER_IS_LOST = f"""
    {P1_PROPOSES}
    {UNHEARD}
    crash p1
    resume p2
    run for 30 s
    expect l1 decided blue
"""


@wrong(
    "the acceptor makes one promise, and never one for a higher ballot",
    refutes="expect",
    story=ITS_PROPOSER_IS_LOST,
    search=Search(
        7, {"timeouts": 1}, cast={"proposers": 1, "acceptors": 1, "learners": 1}, claim=nobody_is_left_asking
    ),
)
class PromiseOnlyOnce(Acceptor):
    def promise(self, prepare: Prepare, ctx: Context) -> None:
        if not self.promised.number:
            super().promise(prepare, ctx)


# -- the acceptor accepts ----------------------------------------------------------------------------------------------


AN_OLD_PROPOSAL = f"{A_HIGHER_PROMISE}{ARRIVES_AFTER_ALL}"


@wrong(
    "the acceptor accepts proposals that its promise forbids",
    refutes="Memory",
    story=AN_OLD_PROPOSAL,
    search=Search(13, {"timeouts": 1}, cast={"proposers": 1, "learners": 1}),
)
class NoPromiseCheck(Acceptor):
    def accept(self, accept: Accept, ctx: Context) -> None:
        ctx.force(accept)
        ctx.broadcast(self.learners, Accepted(accept.ballot, accept.value))
        self.restore(accept)


@wrong(
    "the vote is not written to disk",
    refutes="Learned",
    story=RED_IS_CHOSEN,
    search=Search(12, {"timeouts": 0}, cast={"proposers": 1, "learners": 1}),
)
class ForgetAccepted(Acceptor):
    def accept(self, accept: Accept, ctx: Context) -> None:
        if accept.ballot >= self.promised:
            ctx.broadcast(self.learners, Accepted(accept.ballot, accept.value))
            self.restore(accept)


CRASH_BEFORE_THE_VOTE = f"""
    {P1_PROPOSES}
    deliver p1 -> a1 Accept
    crash a1
    recover a1
    deliver p1 -> a2 Accept
    crash a2
    recover a2
    drop p1 -> a3 Accept
    run for 0.3 s
    expect l1 undecided
"""


@wrong(
    "the vote is sent before it is on disk",
    refutes="Learned",
    story=CRASH_BEFORE_THE_VOTE,
    search=Search(12, {"timeouts": 0}, cast={"proposers": 1, "learners": 1}),
)
class AcceptBeforeTheDisk(Acceptor):
    def accept(self, accept: Accept, ctx: Context) -> None:
        if accept.ballot >= self.promised:
            ctx.broadcast(self.learners, Accepted(accept.ballot, accept.value))
            ctx.force(accept)
            self.restore(accept)


ALONE = """
    submit p1 Propose
    run for 30 s
    expect l1 decided red
"""


@wrong(
    "the acceptor refuses the very ballot that it has promised",
    refutes="P1",
    story=ALONE,
    cast={"proposers": 1},
    search=Search(14, {"timeouts": 0}, cast={"proposers": 1, "learners": 1}),
)
class AcceptOnlyAbove(Acceptor):
    """Without P1, no value is ever chosen."""

    def accept(self, accept: Accept, ctx: Context) -> None:
        if accept.ballot > self.promised:
            super().accept(accept, ctx)


VOTES_ARE_SPLIT = f"""
    {ONE_VOTE_FOR_THE_FIRST}
    run until p2.state = PROPOSING
    deliver p2 -> a2 Accept
    drop p2 -> a3 Accept
    drop p2 -> a1 Accept
    resume a1
    run for 60 s
    expect l1 decided
"""
ONE_VOTE_IS_LOST = """
    submit p1 Propose(red)
    run until p1.state = PROPOSING
    deliver p1 -> a1 Accept
    sync a1
    drop a1 -> l1 Accepted
    fire p1 Overdue
"""


@wrong(
    "the acceptor votes once, and never for a later proposal",
    refutes="expect",
    story=VOTES_ARE_SPLIT,
    search=Search(
        5,
        {"timeouts": 0},
        cast={"proposers": 1, "acceptors": 1, "learners": 1},
        claim=nobody_is_left_asking,
        after=ONE_VOTE_IS_LOST,
    ),
)
class VoteOnlyOnce(Acceptor):
    def accept(self, accept: Accept, ctx: Context) -> None:
        if self.accepted is None:
            super().accept(accept, ctx)


# -- the acceptor predicts its answers ---------------------------------------------------------------------------------


TWO_PROPOSERS_ASK = """
    pause p1
    submit p2 Propose
    run until p2.state = PROPOSING
    delay p2 -> a1 Accept
    delay p2 -> a2 Accept
    delay p2 -> a3 Accept
    resume p1
    submit p1 Propose
    run for 0.2 s
    fire p1 Overdue
    run for 30 s
    expect a1.surprises = ()
    expect a2.surprises = ()
    expect a3.surprises = ()
"""


@wrong(
    "it expects a promise also for a ballot that is too low",
    refutes="expect",
    story=TWO_PROPOSERS_ASK,
    cast={"foresight": True},
    search=Search(5, {"timeouts": 1}, cast={"proposers": 1, "learners": 1}, claim=nobody_is_surprised),
)
class ForeseeAPromiseForEveryone(ForesightedAcceptor):
    def foresee(self, request: Prepare | Accept) -> Answer:
        return Promise(request.ballot, self.accepted) if isinstance(request, Prepare) else super().foresee(request)


@wrong(
    "it expects promises without the vote that they report",
    refutes="expect",
    story=TWO_PROPOSERS_ASK,
    cast={"foresight": True},
    search=Search(12, {"timeouts": 1}, cast={"proposers": 1, "learners": 1}, claim=nobody_is_surprised),
)
class ForeseeNoVoteInAPromise(ForesightedAcceptor):
    def foresee(self, request: Prepare | Accept) -> Answer:
        answer = super().foresee(request)
        return Promise(answer.ballot, None) if isinstance(answer, Promise) else answer


@wrong(
    "it expects that the promised ballot itself is refused",
    refutes="expect",
    story=TWO_PROPOSERS_ASK,
    cast={"foresight": True},
    search=Search(9, {"timeouts": 1}, cast={"proposers": 1, "learners": 1}, claim=nobody_is_surprised),
)
class ForeseeRefusalOfThePromisedBallot(ForesightedAcceptor):
    def foresee(self, request: Prepare | Accept) -> Answer:
        if isinstance(request, Accept) and request.ballot == self.promised:
            return None
        return super().foresee(request)


AN_OLD_PROPOSAL_FORESEEN = f"{AN_OLD_PROPOSAL}    expect a2.surprises = ()\n"


@wrong(
    "it expects that acceptors accept every proposal",
    refutes="expect",
    story=AN_OLD_PROPOSAL_FORESEEN,
    cast={"foresight": True},
    search=Search(12, {"timeouts": 1}, cast={"proposers": 1, "learners": 1}, claim=nobody_is_surprised),
)
class ForeseeAVoteForEveryProposal(ForesightedAcceptor):
    def foresee(self, request: Prepare | Accept) -> Answer:
        return Accepted(request.ballot, request.value) if isinstance(request, Accept) else super().foresee(request)
