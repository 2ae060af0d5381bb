"""Wrong answers to Paxos: each class changes one rule, as a student might.

`@wrong` names a `story`, a scripted run in wrong_variants.txt that shows the mistake.
`refutes` is the invariant that fails there. The model checker finds the mistake, too:
within the limits of `search`, its shortest counterexample has `steps` steps.

One ballot takes about seven steps, with the writes to disk. If a mistake needs three
ballots, the first two are scripted (`after`), and the search begins where they end.
"""

from dataclasses import replace
from pathlib import Path

from consensus_lab.check.wrong_variants import CALM, TIMEOUT, RefutingSearch, wrong
from consensus_lab.check.wrong_variants.story_files import script_of
from consensus_lab.kernel import Context, View, invariant
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.foresight import Answer, ForesightedAcceptor
from consensus_lab.protocols.paxos.learner import Learner
from consensus_lab.protocols.paxos.messages import (
    BOTTOM,
    Accept,
    Accepted,
    Ballot,
    Decided,
    Prepare,
    Promise,
    Round,
    State,
)
from consensus_lab.protocols.paxos.proposer import Proposer

ONE_VOTE_FOR_THE_FIRST = script_of(
    Path(__file__).with_suffix(".txt"), "one vote for the first"
)
"""The script with which the tests of lesson 03 begin."""

# The usual casts of the searches.
ONE_PROPOSER = {"proposers": 1, "learners": 1}
ONE_OF_EACH = {"proposers": 1, "acceptors": 1, "learners": 1}

# -- invariants that the cast does not have, and that some wrong answers violate -------


@invariant("Foreseen", "an acceptor that predicts its answers predicts them correctly")
def nobody_is_surprised(view: View) -> str | None:
    for address, acceptor in view.processes.items():
        if isinstance(acceptor, ForesightedAcceptor) and acceptor.surprises:
            first = acceptor.surprises[0]
            return (
                f"{address} predicted {first.foreseen}, but answered {first.answered}"
            )
    return None


@invariant(
    "Served", "when no message is in flight, no proposer waits for promises or votes"
)
def nobody_is_left_asking(view: View) -> str | None:
    """This holds if there is only one proposer and no message is lost."""
    if not view.at_rest:
        return None
    waiting_states = (State.PREPARING, State.PROPOSING)
    for address, proposer in view.processes.items():
        if isinstance(proposer, Proposer) and proposer.state in waiting_states:
            return (
                f"{address} is {proposer.state.value} ballot {proposer.ballot.number}, "
                "and no acceptor answers"
            )
    return None


# The searches that several wrong answers share. CALM lets no timer fire, and TIMEOUT
# lets one fire, so that a proposer can begin a second ballot.
ONE_BALLOT = replace(CALM, cast=ONE_PROPOSER)
TWO_BALLOTS = replace(TIMEOUT, cast=ONE_PROPOSER)
FORESEEN = replace(TWO_BALLOTS, invariant=nobody_is_surprised)
SERVED = replace(TIMEOUT, cast=ONE_OF_EACH, invariant=nobody_is_left_asking)

# -- the acceptor promises -------------------------------------------------------------
# `@wrong` names a `story` that shows the mistake, and the invariant that it `refutes`.
# The model checker finds it, too, in a `search` with a counterexample of `steps` steps.


@wrong(
    story="an old proposal after a crash",
    search=TWO_BALLOTS,
    steps=15,
    refutes="VotesSafe",
)
class ForgetPromise(Acceptor):
    """the promise is not written to disk"""

    def promise(self, prepare: Prepare, ctx: Context) -> None:
        if prepare.ballot > self.promised:
            ctx.reply(Promise(prepare.ballot, self.accepted))
            self.restore(prepare)  # remembers the promise in memory


@wrong(story="crash before the promise", search=TWO_BALLOTS, steps=16)
class PromiseBeforeTheDisk(Acceptor):
    """the promise is sent before it is on disk"""

    def promise(self, prepare: Prepare, ctx: Context) -> None:
        if prepare.ballot > self.promised:
            ctx.reply(Promise(prepare.ballot, self.accepted))
            ctx.force(prepare)
            self.restore(prepare)  # remembers the promise in memory


@wrong(story="a lower ballot comes late", search=TWO_BALLOTS, steps=6, refutes="Memory")
class PromiseEveryone(Acceptor):
    """the acceptor promises a ballot lower than the one it has promised"""

    def promise(self, prepare: Prepare, ctx: Context) -> None:
        ctx.force(prepare)
        ctx.reply(Promise(prepare.ballot, self.accepted))
        self.restore(prepare)  # remembers the promise in memory


@wrong(
    story="red is chosen",
    search=CALM,
    steps=18,
    cast={"proposers": 2, "learners": 1},
    refutes="P2b",
)
class KeepTheVoteSecret(Acceptor):
    """the promise does not report the acceptor's last vote"""

    def promise(self, prepare: Prepare, ctx: Context) -> None:
        if prepare.ballot > self.promised:
            ctx.force(prepare)
            ctx.reply(Promise(prepare.ballot, None))
            self.restore(prepare)  # remembers the promise in memory


@wrong(story="the first proposer is lost", search=SERVED, steps=7)
class PromiseOnlyOnce(Acceptor):
    """the acceptor makes one promise, and never one for a higher ballot"""

    def promise(self, prepare: Prepare, ctx: Context) -> None:
        has_promised = self.promised.number != 0
        if not has_promised:
            super().promise(prepare, ctx)


# -- the acceptor accepts --------------------------------------------------------------
# `refutes` names the invariant that fails in the `story`. `steps` is the length of the
# shortest counterexample that the model checker finds in the `search`.


@wrong(story="an old proposal", search=TWO_BALLOTS, steps=13, refutes="Memory")
class NoPromiseCheck(Acceptor):
    """the acceptor accepts proposals that its promise forbids"""

    def accept(self, accept: Accept, ctx: Context) -> None:
        ctx.force(accept)
        ctx.broadcast(self.learners, Accepted(accept.ballot, accept.value))
        self.restore(accept)  # remembers the vote in memory


@wrong(
    story="an old proposal after a vote",
    search=TWO_BALLOTS,
    steps=10,
    refutes="Memory",
)
class VotesWithoutPromising(Acceptor):
    """a vote does not raise the promise, so an older proposal can replace that vote"""

    def accept(self, accept: Accept, ctx: Context) -> None:
        if accept.ballot >= self.promised:
            ctx.force(accept)
            ctx.broadcast(self.learners, Accepted(accept.ballot, accept.value))
            self.accepted = accept
        else:
            self.refuse(accept.ballot, ctx)


@wrong(story="red is chosen", search=ONE_BALLOT, steps=12, refutes="Learned")
class ForgetAccepted(Acceptor):
    """the vote is not written to disk"""

    def accept(self, accept: Accept, ctx: Context) -> None:
        if accept.ballot >= self.promised:
            ctx.broadcast(self.learners, Accepted(accept.ballot, accept.value))
            self.restore(accept)  # remembers the vote in memory


@wrong(story="crash before the vote", search=ONE_BALLOT, steps=12, refutes="Learned")
class AcceptBeforeTheDisk(Acceptor):
    """the vote is sent before it is on disk"""

    def accept(self, accept: Accept, ctx: Context) -> None:
        if accept.ballot >= self.promised:
            ctx.broadcast(self.learners, Accepted(accept.ballot, accept.value))
            ctx.force(accept)
            self.restore(accept)  # remembers the vote in memory


@wrong(
    story="one proposer alone",
    search=CALM,
    steps=14,
    cast={"learners": 1},
    refutes="P1",
)
class AcceptOnlyAbove(Acceptor):
    """the acceptor refuses the very ballot that it has promised

    Without P1, no value is ever chosen.
    """

    def accept(self, accept: Accept, ctx: Context) -> None:
        if accept.ballot > self.promised:
            super().accept(accept, ctx)
        else:
            self.refuse(accept.ballot, ctx)


@wrong(
    story="votes are split",
    search=CALM,
    steps=5,
    cast=ONE_OF_EACH,
    after="one vote is lost",
    invariant=nobody_is_left_asking,
)
class VoteOnlyOnce(Acceptor):
    """the acceptor votes once, and never for a later proposal"""

    def accept(self, accept: Accept, ctx: Context) -> None:
        if self.accepted is None:
            super().accept(accept, ctx)


# -- the acceptor predicts its answers -------------------------------------------------
# In this exercise, `foresee` says how the acceptor will answer a request. None means
# that it will not answer. The search FORESEEN compares that with the real answer.


@wrong(story="two proposers ask", search=FORESEEN, steps=5)
class ForeseeAPromiseForEveryone(ForesightedAcceptor):
    """it expects a promise also for a ballot that is too low"""

    def foresee(self, request: Prepare | Accept) -> Answer:
        if isinstance(request, Prepare):
            return Promise(request.ballot, self.accepted)
        return super().foresee(request)


@wrong(story="two proposers ask", search=FORESEEN, steps=12)
class ForeseeNoVoteInAPromise(ForesightedAcceptor):
    """it expects promises without the vote that they report"""

    def foresee(self, request: Prepare | Accept) -> Answer:
        answer = super().foresee(request)
        return Promise(answer.ballot, None) if isinstance(answer, Promise) else answer


@wrong(story="two proposers ask", search=FORESEEN, steps=9)
class ForeseeRefusalOfThePromisedBallot(ForesightedAcceptor):
    """it expects that the promised ballot itself is refused"""

    def foresee(self, request: Prepare | Accept) -> Answer:
        if isinstance(request, Accept) and request.ballot == self.promised:
            return None  # predicts that the acceptor will not answer
        return super().foresee(request)


@wrong(story="an old proposal is foreseen", search=FORESEEN, steps=12)
class ForeseeAVoteForEveryProposal(ForesightedAcceptor):
    """it expects that acceptors accept every proposal"""

    def foresee(self, request: Prepare | Accept) -> Answer:
        if isinstance(request, Accept):
            return Accepted(request.ballot, request.value)
        return super().foresee(request)


# -- the learner counts votes ----------------------------------------------------------
# `votes` has the acceptors that have voted for each proposal. `learn` decides a value,
# and `tell` passes it on to the ballot's proposer.


@wrong(
    story="half of four", search=CALM, steps=17, cast={"learners": 1}, refutes="Learned"
)
class SmallQuorum(Learner):
    """the learner takes two of four acceptors for a majority"""

    def count_vote(self, accepted: Accepted, ctx: Context) -> None:
        self.votes[accepted] = self.votes.get(accepted, frozenset()) | {ctx.sender}
        if len(self.votes[accepted]) == len(self.accept_quorum.members) // 2:
            self.learn(accepted.value, ctx)
            self.tell(accepted.ballot, Decided(accepted.value), ctx)


@wrong(
    story="half of four", search=CALM, steps=14, cast={"learners": 1}, refutes="Learned"
)
class LearnAtOnce(Learner):
    """the learner takes one vote for a majority"""

    def count_vote(self, accepted: Accepted, ctx: Context) -> None:
        self.learn(accepted.value, ctx)
        self.tell(accepted.ballot, Decided(accepted.value), ctx)


@wrong(
    story="a vote arrives twice",
    search=RefutingSearch({"timeouts": 0, "duplicates": 1}),
    steps=13,
    cast={"learners": 1},
    refutes="Learned",
)
class CountMessages(Learner):
    """a vote that arrives twice counts twice"""

    def count_vote(self, accepted: Accepted, ctx: Context) -> None:
        heard = self.votes.get(accepted, frozenset())
        # The number makes each message a new member of the set.
        self.votes[accepted] = heard | {f"{ctx.sender}, message {len(heard)}"}
        if len(self.votes[accepted]) == len(self.accept_quorum.members) // 2 + 1:
            self.learn(accepted.value, ctx)
            self.tell(accepted.ballot, Decided(accepted.value), ctx)


@wrong(
    story="two votes in two ballots",
    search=TIMEOUT,
    steps=21,
    cast={"learners": 1},
    refutes="Learned",
)
class MixBallots(Learner):
    """the learner adds up votes of two ballots"""

    def count_vote(self, accepted: Accepted, ctx: Context) -> None:
        self.votes[accepted] = self.votes.get(accepted, frozenset()) | {ctx.sender}
        voters: set[str] = set()
        for proposal, acceptors in self.votes.items():
            if proposal.value == accepted.value:
                voters |= acceptors
        if self.accept_quorum.reached(voters):
            self.learn(accepted.value, ctx)
            self.tell(accepted.ballot, Decided(accepted.value), ctx)


# -- the proposer chooses a value ------------------------------------------------------
# The search CALM lets no timer fire. It begins after the scripted steps named in
# `after`, if any. The invariant P2b says that a chosen value is in all later proposals.


@wrong(
    story="red is chosen",
    search=CALM,
    steps=16,
    cast={"proposers": 2, "learners": 1},
    refutes="P2b",
)
class OwnValue(Proposer):
    """the proposer always proposes its own value, and ignores the votes in the
    promises
    """

    def choose_value(self, told: list[Accept]) -> object:
        return self.value


@wrong(
    story="the higher of two votes",
    search=CALM,
    steps=7,
    after="p1 returns after two votes",
    refutes="P2b",
)
class FirstNotHighest(Proposer):
    """the proposer takes the value of the lowest vote reported, not of the highest"""

    def choose_value(self, told: list[Accept]) -> object:
        # `told` has the votes that the promises have reported.
        return min(told, key=lambda vote: vote.ballot).value if told else self.value


@wrong(
    story="the higher of two votes, with the values swapped",
    search=CALM,
    steps=7,
    after="p1 returns after two votes",
    refutes="P2b",
)
class MostFrequentValue(Proposer):
    """the proposer takes the value reported most often, not that of the highest
    ballot
    """

    def choose_value(self, told: list[Accept]) -> object:
        # `told` has the votes that the promises have reported.
        values = sorted(vote.value for vote in told)
        return max(values, key=values.count) if values else self.value


# -- the proposer counts promises ------------------------------------------------------


@wrong(story="red is chosen", refutes="ShowsSafeAt")
class NoPrepare(Proposer):
    """the proposer proposes before it has any promise

    The promises come too late to have an effect on the value.
    """

    def prepare(self, ctx: Context) -> None:
        super().prepare(ctx)
        self.ask_acceptance(ctx)


@wrong(story="red is chosen", refutes="ShowsSafeAt")
class SmallPromiseQuorum(Proposer):
    """the proposer takes one promise of three for a majority

    With four acceptors it is right, because any two that promise include one of any
    three that accept.
    """

    def count_promise(self, promise: Promise, ctx: Context) -> None:
        if promise.ballot == self.ballot:
            self.promises[ctx.sender] = promise.accepted
            if len(self.promises) >= len(self.promise_quorum.members) // 2:
                self.ask_acceptance(ctx)


# -- the proposer takes a ballot -------------------------------------------------------
# With `after="up to: STEP"`, the search begins at that step of the story. `reaches` is
# a state that a right proposer can reach, and the wrong one cannot.


@wrong(
    story="an old promise comes twice",
    search=CALM,
    steps=4,
    after="up to: submit p1 Propose(blue)",
    refutes="OneValuePerBallot",
)
class BallotReuse(Proposer):
    """the ballot is not on disk, so after a crash the proposer uses it again"""

    def next_ballot(self, ctx: Context) -> Ballot:
        # `seen` is the highest ballot that the proposer has heard of.
        return max(self.ballot, self.seen).next(ctx.me)


@wrong(story="a second ballot", search=SERVED, steps=17, cast={"learners": 1})
class AlwaysTheFirst(Proposer):
    """the proposer's second ballot has the number of its first"""

    def next_ballot(self, ctx: Context) -> Ballot:
        ballot = BOTTOM.next(ctx.me)
        ctx.force(Round(ballot))
        return ballot


@wrong(
    story="a refusal reports a higher ballot",
    search=TIMEOUT,
    steps=5,
    cast={"acceptors": 1, "learners": 1},
    after="up to: resume p1",
    reaches="p1.ballot = Ballot(4, p1)",
)
class DeafToNacks(Proposer):
    """the proposer ignores the higher ballots that refusals report"""

    def next_ballot(self, ctx: Context) -> Ballot:
        ballot = self.ballot.next(ctx.me)
        ctx.force(Round(ballot))
        return ballot


# This class has no `@wrong`, because it only looks like a mistake.
class SharedBallot(Proposer):
    """Two proposers may use the same ballot.

    With majorities that does no harm: no acceptor promises one ballot twice, so only
    one proposer gets a majority of promises for it.
    """

    def next_ballot(self, ctx: Context) -> Ballot:
        ballot = max(self.ballot, self.seen).next("p1")
        ctx.force(Round(ballot))
        return ballot
