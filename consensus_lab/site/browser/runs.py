"""One run of a figure that was taken over: its steps, its rounds, and the narration that is still true of it.

A run may grow to thousands of steps. So the page gets only the pictures and the steps around the place in sight, and
asks for others when the reader goes there.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace
from typing import Any

from consensus_lab.board.branches import next_pick
from consensus_lab.board.deck import Deck, Telling
from consensus_lab.board.slide import Frame
from consensus_lab.board.svg.export import export_round
from consensus_lab.kernel import Violation
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.trace import MICROSECOND
from consensus_lab.scenarios.export import export
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.sim import World, WorldStep, WorldTrace
from consensus_lab.sim.step_sentences import sentence
from consensus_lab.site.browser.origins import Origin

Json = dict[str, Any]
Place = Mapping[str, int]
"""What the reader sees: ``{"round": 3}`` on the board, or ``{"step": 12}`` in the diagram of steps."""
Taken = tuple[str, float | None] | None
"""A choice as text, and the time at which it was taken (s), if that is known.

None is the step that happens by itself. Only heartbeats and repeats are written so: they would fill most of a link.
"""


class Run:
    """It only grows at its end. Any other choice makes a new run, so the reader loses none."""

    def __init__(self, origin: Origin, start: World, telling: Telling, narrated: int, left: int) -> None:
        """The first `narrated` steps are the story's own. After `left` steps the run is a branch."""
        self.origin, self.start, self.narrated, self.left = origin, start, narrated, left
        highlighted = telling.highlighted if (telling.highlighted or 0) <= narrated else None
        self.telling = telling.up_to(narrated, left)._replace(highlighted=highlighted)
        self.deck = Deck(start, [], self.telling)
        self.steps = self.deck.steps
        self.taken: list[Taken] = []

    def extend(self, steps: Sequence[WorldStep], taken: Sequence[Taken] = ()) -> Run:
        """`taken`: how the first of these steps are written, where that is known already."""
        first = self.deck.last + 1
        self.deck.extend(steps)
        self.taken += taken
        routine = {number for one in self.deck.rounds[first:] for number in one.routine if number}
        if self.deck.picker.unasked:  # the picker that repeats a link would submit these
            routine = set()
        for number, step in enumerate(self.steps[len(self.taken) :], len(self.taken)):
            pick = number in routine and next_pick(self.steps[number - 1].world, self.deck.picker)
            self.taken.append(None if pick == (step.choice, step.now) else written(step))
        return self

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

    def up_to(self, place: Place) -> Run:
        """The run that ends at this place: this one, or a branch with the narration of the steps that they share."""
        if self.ends_at(place):
            return self
        way = self.way_to(place)
        shared = next((index for index, step in enumerate(way) if step is not self.steps[index]), len(way))
        other = Run(self.origin, self.start, self.telling, min(shared, self.narrated), min(len(way), self.left))
        return other.extend(way, self.taken[:shared])

    def saved(self, since: int = 0) -> Json:
        """All that makes this run again: for a link, for other rules, and for a Python that was started again."""
        origin = {name: value for name, value in self.origin._asdict().items() if value}
        return {"origin": origin, "left": self.left, "taken": self.taken[since:]}

    def pictures(self, first: int, last: int) -> Json:
        """These rounds in one layout. Nobody is asked here, but a question still ends its round, as in the figure."""
        deck = self.deck
        slides = [deck.slide(at) for at in range(first, last + 1)]
        frame = Frame(tuple(slide.scene for slide in slides))
        rounds = [
            export_round(slide._replace(frame=frame, question=None), deck.cursor_of(slide.at)) for slide in slides
        ]
        return {"first": first, "rounds": rounds, "last": deck.last}

    def frames(self, story: Performance, first: int, last: int) -> Json:
        """The steps between two positions, in the format of the site's figures.

        One without narration gets a sentence of what it does.
        """
        steps, start = self.steps[first:last], self.steps[first - 1].world if first else self.start
        fallen: dict[str, tuple[int, Violation]] = {}  # the first violation of each invariant
        for index, step in enumerate(steps):
            for violation in step.world.violations():
                fallen.setdefault(violation.invariant.name, (index, violation))
        captions = {at - first: lines for at, lines in self.telling.captions.items()}
        told = self.narrated if any(captions.values()) and not self.origin.claims else 0
        captions |= {at - first: [sentence(self.steps[at])] for at in range(max(first, told), last)}
        part = replace(story, start=start, trace=WorldTrace(steps), captions=captions, polls={})
        return export(replace(part, violations=tuple(fallen.values()))) | {
            "first": first,
            "total": len(self.steps),
            "round_of": [self.deck.round_of(cursor) for cursor in range(first, last + 1)],
            "decided": [{"node": each.node, "value": render(each.value)} for each in start.decisions if steps],
        }


def written(step: WorldStep) -> Taken:
    return str(step.choice), step.now / MICROSECOND
