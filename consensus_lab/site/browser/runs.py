"""One run of a figure that was taken over: its steps, its rounds, and the narration that is still true of it."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from consensus_lab.board.deck import Deck, Telling
from consensus_lab.kernel import Violation
from consensus_lab.scenarios.export import export
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.sim import World, WorldStep, WorldTrace
from consensus_lab.sim.step_sentences import sentence

Place = Mapping[str, int]
"""What the reader sees: ``{"round": 3}`` on the board, or ``{"step": 12}`` in the diagram of steps."""


class Run:
    """It only grows at its end. Any other choice makes a new run, so the reader loses none."""

    def __init__(self, start: World, steps: Sequence[WorldStep], telling: Telling, narrated: int) -> None:
        """The first `narrated` steps are the story's own, and `telling` narrates no others."""
        self.start = start
        self.steps = list(steps)
        self.telling = telling
        self.narrated = narrated
        self.deck = Deck(start, steps, telling)
        self._fallen: dict[str, tuple[int, Violation]] = {}  # the first violation of each invariant
        self._judged = 0

    def ends_at(self, place: Place) -> bool:
        return place["round"] >= self.deck.last if "round" in place else place["step"] >= len(self.steps)

    def way_to(self, place: Place) -> list[WorldStep]:
        """The steps that lead to what is shown. Rounds sort the steps, so these need not be the first of the run."""
        if self.ends_at(place):
            return list(self.steps)
        kept, picks = self.deck.path_to(place["round"]) if "round" in place else (place["step"], [])
        way = self.steps[:kept]
        for pick in picks:
            way.append(self.after(way).step(*pick))
        return way

    def after(self, way: Sequence[WorldStep]) -> World:
        """The world at the end of these steps."""
        return way[-1].world if way else self.start

    def branch(self, way: Sequence[WorldStep]) -> Run:
        """A run of these steps, with the narration of those that it shares with this one."""
        shared = next((index for index, step in enumerate(way) if step is not self.steps[index]), len(way))
        narrated = min(shared, self.narrated)
        return Run(self.start, way, self.telling.up_to(narrated), narrated)

    def extend(self, steps: Sequence[WorldStep]) -> None:
        self.steps += steps
        self.deck.extend(steps)

    def frames(self, story: Performance) -> dict[str, Any]:
        """The steps in the format of the site's figures. One without narration gets a sentence of what it does."""
        for index in range(self._judged, len(self.steps)):
            for violation in self.steps[index].world.violations():
                self._fallen.setdefault(violation.invariant.name, (index, violation))
        self._judged = len(self.steps)
        own = {index: [sentence(self.steps[index])] for index in range(self.narrated, len(self.steps))}
        captions, fallen = {**self.telling.captions, **own}, tuple(self._fallen.values())
        trace = WorldTrace(self.steps)
        return export(replace(story, start=self.start, trace=trace, captions=captions, violations=fallen, polls={}))
