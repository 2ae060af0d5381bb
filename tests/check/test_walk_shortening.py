"""The run that a random walk finds is shortened, but only to a run that the search itself could have taken."""

from dataclasses import dataclass
from typing import Any

import pytest

from consensus_lab.check import Exploration, Ruling, Verdict, explore
from consensus_lab.check.claims import Always, Claim, Quiescent, Sometimes
from consensus_lab.check.engine.search import Progress
from consensus_lab.check.fuzz import shortening
from consensus_lab.check.story import play
from consensus_lab.check.trials import ExhaustiveTrial
from consensus_lab.check.walks import judge_with_walks
from consensus_lab.kernel import Cast, Context, Process, Start, View, invariant, message, upon
from consensus_lab.sim import Choice, Deliver, Fire, World

TOP = 4


@message
class Climb:
    pass


@message
class Shout:
    height: int


@dataclass
class Climber(Process):
    """Climbs at each timeout, and tells the others, who don't need to know."""

    others: tuple[str, ...]
    falls: bool = False
    height: int = 0
    heard: int = 0

    @upon(Start)
    def begin(self, event: Start, ctx: Context) -> None:
        ctx.set_timer(Climb(), 1.0)

    @upon(Climb)
    def climb(self, timeout: Climb, ctx: Context) -> None:
        self.height += 1
        if self.falls and self.height == TOP:
            raise ValueError("it falls")
        ctx.broadcast(self.others, Shout(self.height))
        if self.height < TOP:
            ctx.set_timer(Climb(), 1.0)

    @upon(Shout)
    def listen(self, shout: Shout, ctx: Context) -> None:
        self.heard += 1


def a_is_on_top(view: View) -> bool:
    return bool(view.processes["a"].height == TOP)


@invariant("LOW", "a stays below the top")
def low(view: View) -> str | None:
    return "a is on top" if a_is_on_top(view) else None


def climbers(*, falls: bool = False) -> Cast:
    nodes = {"a": Climber(("b", "c"), falls), "b": Climber(("a", "c")), "c": Climber(("a", "b"))}
    return Cast("climbers", nodes, invariants=(low,))


LOW = Always((low,))
CLIMB_OF_A = Fire("a", Climb())


def choices_of(verdict: Verdict) -> list[Choice]:
    assert verdict.story
    return [step.choice for step in verdict.story.trace]


def walked(exploration: Exploration, claim: Claim = LOW) -> list[Choice]:
    return choices_of(exploration.walking().judge(claim))


@pytest.mark.parametrize(
    "bound", [{}, {"losses": 2, "duplicates": 1}, {"network": "fifo"}, {"network": "set"}], ids=str
)
def test_only_the_steps_that_the_violation_needs_are_left(bound: dict[str, Any]) -> None:
    assert walked(explore(climbers(), **bound)) == [CLIMB_OF_A] * TOP


def test_a_repeated_delivery_on_a_set_network_stays_if_it_is_needed() -> None:
    echo = Sometimes(lambda view: view.processes["b"].heard > view.processes["a"].height + view.processes["c"].height)
    verbs = [choice.verb for choice in walked(explore(climbers(), network="set"), echo)]
    assert verbs == ["fire", "duplicate", "deliver", "deliver"]


def test_the_walks_after_an_unfinished_search_are_shortened_also_in_the_browser() -> None:
    cast = climbers()
    verdict = judge_with_walks(explore(cast, states=3), LOW)
    assert verdict.walks
    assert choices_of(verdict) == [CLIMB_OF_A] * TOP
    outcome = ExhaustiveTrial(name="", cast=cast, bound={"states": 3}).outcome(cast, lambda progress: None)
    assert len(outcome.steps) == TOP


def test_a_run_that_ends_in_an_exception_is_shortened() -> None:
    verdict = explore(climbers(falls=True)).walking().judge(LOW)
    assert "it falls" in verdict.finding
    assert choices_of(verdict) == [CLIMB_OF_A] * (TOP - 1)


def test_a_late_timer_still_waits_for_every_message() -> None:
    cast = climbers()
    world = World.of(cast)
    for choice in walked(explore(cast, timers="late")):
        assert not (isinstance(choice, Fire) and world.network.flight)
        world = world.take(choice)
    assert world.violations()


def test_the_given_steps_stay_at_the_beginning_in_their_order() -> None:
    cast = climbers()
    given = [Fire("b", Climb()), Fire("c", Climb()), Deliver("b", "a", Shout(1))]
    assert walked(explore(cast).after(play(cast, given))) == [*given, *[CLIMB_OF_A] * TOP]


def test_a_blocked_run_still_ends_where_nothing_can_happen() -> None:
    cast = climbers()
    last_world = play(cast, walked(explore(cast), Quiescent((low,))))[-1].world
    assert not last_world.network.flight
    assert last_world.timeouts == 3 * TOP


def test_the_shorter_run_avoids_the_pruned_states() -> None:
    def a_is_far_ahead(view: View) -> bool:
        return bool(view.processes["a"].height > view.processes["b"].height + 1)

    cast = climbers()
    steps = play(cast, walked(explore(cast, prune=a_is_far_ahead)))
    assert not any(a_is_far_ahead(step.world) for step in steps[:-1])


def test_ctrl_c_ends_the_shortening_and_keeps_the_counterexample(monkeypatch: pytest.MonkeyPatch) -> None:
    def interrupt_shortening(progress: Progress) -> None:
        if progress.replayed:
            raise KeyboardInterrupt

    monkeypatch.setattr(shortening, "REPORT_INTERVAL", 1)
    verdict = explore(climbers()).walking().judge(LOW, interrupt_shortening)
    assert verdict.ruling is Ruling.FALSIFIED
    assert len(choices_of(verdict)) > TOP
