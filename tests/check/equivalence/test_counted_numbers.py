"""A search for cycles lowers all ballots by one amount, so that states can repeat. That must not hide a run."""

from dataclasses import dataclass
from typing import NamedTuple

import pytest

from consensus_lab.check.claims import as_invariant
from consensus_lab.check.liveness import Eventually
from consensus_lab.kernel import Cast, Context, Process, Recurrence, View, message, upon
from tests.check.equivalence.searches import assert_is_a_story, exploration_of, finished
from tests.check.equivalence.story_steps import Limits
from tests.check.equivalence.walk import reachable, walk


class Ballot(NamedTuple):
    number: int


NO_BALLOT = Ballot(0)


@message
class Count:
    pass


@message
class Wake:
    pass


@message
class Bid:
    ballot: Ballot


@dataclass
class Holder(Process):
    """Counts its ballot up a few times, wakes the latecomer, and accepts its bid unless that is too far behind."""

    rounds: int
    tolerance: int
    counted: int = 0
    ballot: Ballot = NO_BALLOT

    @upon(Count)
    def count(self, count: Count, ctx: Context) -> None:
        self.ballot = Ballot(self.ballot.number + 1)
        self.counted += 1
        if self.counted == self.rounds:
            ctx.send("latecomer", Wake())
        else:
            ctx.send(ctx.me, Count())

    @upon(Bid)
    def weigh(self, bid: Bid, ctx: Context) -> None:
        if bid.ballot.number + self.tolerance >= self.ballot.number:
            ctx.decide("accepted")


@dataclass
class Latecomer(Process):
    """Has heard of no ballot, so it begins at 1, however far the others have counted."""

    @upon(Wake)
    def bid(self, wake: Wake, ctx: Context) -> None:
        ctx.reply(Bid(Ballot(1)))


def has_decided(view: View) -> bool:
    return bool(view.decisions)


@pytest.mark.parametrize("tolerance", [0, 1, 2])
@pytest.mark.parametrize("rounds", [1, 2, 3])
def test_a_first_ballot_stays_behind_the_others(rounds: int, tolerance: int):
    processes = {"holder": Holder(rounds, tolerance), "latecomer": Latecomer()}
    cast = Cast("latecomer", processes, (("holder", Count()),), recurrence=Recurrence((Ballot,)))
    undecided = reachable(walk(cast, Limits())[0], lambda _, end: not has_decided(end.world))
    gets_stuck = any(visit.is_blocked for visit in undecided)
    assert gets_stuck == (rounds > 1 + tolerance)

    verdict = finished(exploration_of(cast, Limits()), Eventually(as_invariant(has_decided), apart=2))
    assert verdict.proved != gets_stuck
    if gets_stuck:
        assert_is_a_story(verdict, cast, Limits())
