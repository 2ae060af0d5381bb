"""Finds fair cycles in the graph of a liveness search, and shows them as a run: the steps to the cycle, then the cycle.

A cycle stands for an endless run. It is repeated in a `World` three times before it is reported, and is refused if the
`World` does not show the same.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING

from consensus_lab.check.engine.bounds import Bound
from consensus_lab.check.liveness.fairness import Fairness, Obligation, fulfilled_by, obligations, strong_obligations
from consensus_lab.check.liveness.graph import Edge, Graph, TakenStep
from consensus_lab.check.story import Disagreement, Story
from consensus_lab.kernel import Cast
from consensus_lab.sim import Deliver, Duplicate, Impossible, World, WorldStep, WorldTrace

if TYPE_CHECKING:
    from consensus_lab.check.liveness.eventually import BadRun, Eventually

LAPS = 3
"""How often a cycle is played before it is reported. Two times are shown."""
STARTS = 50
"""The number of states of a component from which a cycle is tried.

The state that is reached soonest need not have the shortest one.
"""


class FairCycleSearch:
    """Looks for fair cycles among the states that are known so far."""

    def __init__(self, graph: Graph, fairness: Fairness) -> None:
        self.graph = graph
        self.fairness = fairness

    def find(self) -> tuple[Edge, ...] | None:
        """A fair cycle, or None. It is reached soon and is short, but need not be the shortest."""
        fair = [part for component in self.graph.components() for part in self._fair_parts(component)]
        if not fair:
            return None
        component = min(fair, key=min)
        return min((self._cycle_from(component, start) for start in sorted(component)[:STARTS]), key=len)

    # -- which components are fair ------------------------------------------------------------------------------------

    def _fair_parts(self, component: frozenset[int]) -> Iterator[frozenset[int]]:
        """The component, if a cycle through all of it is fair; else those of its parts for which that is true."""
        if self._neglected(component):
            return
        undone = self._strong_obligations(component)
        if undone:
            undone -= {obligation for edge in self._inside(component) for obligation in self._done(edge)}
        if not undone:
            yield component
            return
        without = [number for number in component if undone.isdisjoint(self._strong_obligations([number]))]
        for part in self.graph.components(without):
            yield from self._fair_parts(part)

    def _neglected(self, component: frozenset[int]) -> set[Obligation]:
        """The obligations that could be met in every state of the component, and that no step in it meets."""
        pending = self._obligations(min(component))
        for number in sorted(component):
            if not pending:
                break
            pending &= self._obligations(number)
            for edge in self._inside(component, number) if pending else ():
                pending -= self._done(edge)
        return pending

    def _inside(self, component: frozenset[int], *of: int) -> Iterator[Edge]:
        """The steps inside the component, or only those out of the given states."""
        return (edge for number in of or component for edge in self.graph.edges(number) if edge.to in component)

    def _obligations(self, number: int) -> set[Obligation]:
        return obligations(self.graph.moves(self.graph.states[number]), self.fairness)

    def _strong_obligations(self, numbers: Iterable[int]) -> set[Obligation]:
        moves = (self.graph.moves(self.graph.states[number]) for number in numbers)
        return set[Obligation]().union(*(strong_obligations(m, self.fairness, self.graph.space.bound) for m in moves))

    def _done(self, edge: Edge) -> set[Obligation]:
        return set(fulfilled_by(edge.move, self.fairness))

    # -- a way round --------------------------------------------------------------------------------------------------

    def _cycle_from(self, component: frozenset[int], start: int) -> tuple[Edge, ...]:
        """A cycle from this state, on which every obligation is met, or cannot be met at some moment."""
        strong = self._strong_obligations(component)
        pending = self._obligations(start) | strong
        steps: list[Edge] = []
        while pending:
            here = steps[-1].to if steps else start
            for edge in self.graph.way(here, component, partial(self._helps, pending, strong)):
                pending -= self._met_by(pending, strong, edge)
                steps.append(edge)
        here = steps[-1].to if steps else start
        if not steps or here != start:
            steps += self.graph.way(here, component, lambda edge: edge.to == start)
        return tuple(steps)

    def _met_by(self, pending: set[Obligation], strong: set[Obligation], edge: Edge) -> set[Obligation]:
        """The obligations that this step meets, and the weak ones that cannot be met after it."""
        return self._done(edge) | (pending - strong - self._obligations(edge.to))

    def _helps(self, pending: set[Obligation], strong: set[Obligation], edge: Edge) -> bool:
        return not pending.isdisjoint(self._met_by(pending, strong, edge))


# -- told ------------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class LoopStory(Story):
    """A run that leads to a cycle, with the cycle shown twice."""

    before: int = 0  # steps before the cycle
    around: int = 1  # steps of the cycle
    higher: str = ""  # the numbers that grow each time

    def captions(self) -> dict[int, list[str]]:
        """A sentence for each step, and where the cycle begins and repeats."""
        captions = super().captions()
        again = f"This is the state of {self.around} steps ago{self.higher}. The cycle repeats."
        for number, caption in ((0, "The cycle begins here."), (1, again)):
            captions.setdefault(self.before + number * self.around, []).insert(0, caption)
        captions[len(self.trace)] = [again, *captions[len(self.trace)]]
        return captions

    @property
    def length(self) -> str:
        steps = f"{self.before} step{'' if self.before == 1 else 's'}"
        return f"After {steps} a cycle of {self.around} begins, which repeats for ever{self.higher}:"

    def __str__(self) -> str:
        lines = [f"{number:>4}. {text}" for number, text in enumerate(self.sentences, 1)]
        end = self.before + self.around
        return "\n".join([*lines[: self.before], "      repeated for ever:", *lines[self.before : end]])


def tell_run(cast: Cast, claim: Eventually, bad_run: BadRun, bound: Bound, *, native: bool) -> Story:
    """Play a run that never reaches the goal. Raises Disagreement if a World does not show the same."""
    if bound.network == "set":
        bad_run = replace(bad_run, steps=_kept(bad_run.steps), loop=_kept(bad_run.loop))
    try:
        way, high = _play(cast, World.of(cast), bad_run.steps, 0)
        laps, _ = _play(cast, way[-1].world if way else World.of(cast), bad_run.loop * LAPS, high)
    except Impossible as error:
        raise Disagreement(f"the search found a run that a World cannot repeat: {error}") from None
    shown = WorldTrace((*way, *laps[: 2 * len(bad_run.loop)]))
    if bad_run.broken:
        ending = f"{bad_run.broken.failure} (on '{bad_run.broken.choice}', the next step)"
        return Story(cast, shown, ending, native)
    missed = [claim.missed_by(world) for world in (World.of(cast), *(step.world for step in (*way, *laps)))]
    if None in missed:
        raise Disagreement(f"the search found a run that never reaches the goal, but a World reaches it: {claim.goal}")
    ending = f"never {claim.goal}: {missed[-1]}, and "
    if not bad_run.loop:
        return Story(cast, shown, f"{ending}no node can make progress any more", native)
    ending += f"{len(bad_run.loop)} steps repeat for ever"
    higher = _higher(cast, bad_run)
    return LoopStory(cast, shown, ending, native, before=len(way), around=len(bad_run.loop), higher=higher)


def _kept(run: Iterable[TakenStep]) -> tuple[TakenStep, ...]:
    """A run on a set network as one on a bag network: a message stays in flight when it arrives."""
    whole: list[TakenStep] = []
    for taken in run:
        if isinstance(taken.choice, Deliver):
            whole.append(TakenStep(Duplicate(taken.choice.sender, taken.choice.to, taken.choice.message), 0))
        whole.append(taken)
    return tuple(whole)


def _play(cast: Cast, world: World, run: Iterable[TakenStep], high: int) -> tuple[list[WorldStep], int]:
    """These steps in a World whose counted numbers are higher by `high`.

    Also returns by how much they are higher at the end.
    """
    steps: list[WorldStep] = []
    for choice, raised in run:
        steps.append(world.step(cast.recurrence.raised(choice, high)))
        world = steps[-1].world
        high += raised
    return steps, high


def _higher(cast: Cast, bad_run: BadRun) -> str:
    """The numbers that grow in each repetition."""
    by = sum(taken.raised for taken in bad_run.loop)
    kinds = " and ".join(f"every {kind.__name__}" for kind in cast.recurrence.counted)
    return f", with {kinds} {by} higher" if by else ""
