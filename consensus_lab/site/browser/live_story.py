"""A story that continues as the reader chooses. A World is a value, so every state that was shown is kept with its
number. The reader can go back to each of them and choose again, and no run is lost. The frames have the format that
`scenarios.export` writes when the site is built.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from consensus_lab.check import Ruling, explore
from consensus_lab.check.claims import Always, as_invariant
from consensus_lab.kernel.trace import MICROSECOND, header_for
from consensus_lab.scenarios.catalogue import words_of
from consensus_lab.scenarios.export import export, frame_of
from consensus_lab.scenarios.scenario import Performance, load_scenario
from consensus_lab.scenarios.script_runner import switched_on
from consensus_lab.scenarios.spacetime import SpaceTime
from consensus_lab.sim import Choice, Impossible, RuleFailed, World, WorldStep, WorldTrace
from consensus_lab.sim.moves import OfEnvelope
from consensus_lab.sim.reading import BadChoice, read_choice
from consensus_lab.sim.step_sentences import sentence
from consensus_lab.sim.world import Pick
from consensus_lab.site.browser.edited_rules import line_in_rule, rules_of, with_rules

Json = dict[str, Any]
Taken = tuple[str, float | None]
"""A choice as text, and the time at which it was taken (s), if that is known."""
MOST_STATES = 100_000
LONGEST_SEARCH = 20.0  # seconds


class LiveStory:
    """One story of the catalogue, with the rules that the reader has edited."""

    def __init__(self, name: str, edits: Mapping[str, str] | None = None) -> None:
        """Raises BadInput for an unknown story, and BadRule for a rule that cannot be read."""
        self.scenario = load_scenario(name)
        self.words = words_of(self.scenario.cast.protocol)
        self.cast = with_rules(self.scenario.cast, edits or {})
        self.worlds: list[World] = [switched_on(self.cast)]
        self._refuted: list[frozenset[str]] = [_refuted(self.worlds[0])]  # the invariants that fell until then
        self._came: list[tuple[int, WorldStep] | None] = [None]  # the moment before, and the step from there

    def follow(self, taken: Sequence[Taken]) -> Json:
        """Repeat these choices as far as they are possible, and return the reason if one is not."""
        steps: list[WorldStep] = []
        moments, stopped, world = [0], None, self.worlds[0]
        for text, seconds in taken:
            at = None if seconds is None else round(seconds * MICROSECOND)
            try:
                step = world.step(read_choice(text, world, self.words, by_name=True), at)
            except (Impossible, BadChoice, RuleFailed) as error:
                reason = error.reason if isinstance(error, Impossible) else str(error)
                stopped = {"choice": text, "why": reason, "line": line_in_rule(error)}
                break
            steps.append(step)
            world = step.world
            moments.append(self._keep(step, moments[-1]))
        return {"data": self._data(steps), "moments": moments, "stopped": stopped, "offers": self.offers(moments[-1])}

    def take(self, moment: int, text: str | None) -> Json | None:
        """Take one choice in this state. Without a text, take the choice that would happen next by itself. None if
        there is none.
        """
        before = self.worlds[moment]
        pick = self.scenario.picker().pick(before) if text is None else Pick(read_choice(text, before, self.words))
        if pick is None:
            return None
        step = before.step(*pick)
        number = self._keep(step, moment)
        return {"frame": self._frame(step, moment), "moment": number, "offers": self.offers(number)}

    def offers(self, moment: int) -> list[Json]:
        """The possible choices in this state, each with the part of the drawing that it belongs to."""
        world = self.worlds[moment]
        return [{"choice": str(c), "verb": c.verb, "fault": c.fault, **_place(c, world)} for c in world.choices()]

    def rules(self) -> list[Json]:
        """The rules that the reader may edit."""
        return [{"rule": name, "source": source} for name, source in rules_of(self.scenario.cast)]

    def search(self, bound: Mapping[str, Any], tell: Callable[[Json], None], moment: int = 0) -> Json:
        """Search every schedule within a bound from this state on. A counterexample is returned as a new story."""
        searched = explore(self.cast, **{"states": MOST_STATES, "seconds": LONGEST_SEARCH, **bound})
        if moment:
            searched = searched.after(self._way(moment))
        claim = Always(tuple(map(as_invariant, self.cast.invariants)))
        verdict = searched.judge(claim, lambda p: tell({"states": p.distinct, "depth": p.depth}))
        answer: Json = {"ruling": verdict.ruling.value, "finding": verdict.finding, "details": list(verdict.details)}
        answer["states"] = verdict.progress.distinct
        answer["bound"] = next((line for line in verdict.details if line.startswith("bound")), "")
        if verdict.ruling is Ruling.FALSIFIED and verdict.story:
            steps = list(verdict.story.trace)
            moments = [0]
            for step in steps:
                moments.append(self._keep(step, moments[-1]))
            data = self._data(steps, verdict.story.captions())
            answer |= {"data": data, "moments": moments, "offers": self.offers(moments[-1])}
        return answer

    def _way(self, moment: int) -> list[WorldStep]:
        """The steps that lead to a moment."""
        steps = []
        while came := self._came[moment]:
            moment, step = came
            steps.append(step)
        return steps[::-1]

    def _keep(self, step: WorldStep, before: int) -> int:
        """Number the moment after a step."""
        self.worlds.append(step.world)
        self._refuted.append(self._refuted[before] | _refuted(step.world))
        self._came.append((before, step))
        return len(self.worlds) - 1

    def _frame(self, step: WorldStep, moment: int) -> Json:
        """The frame of a single step. Messages are numbered by the world, so no other step is needed."""
        before = self.worlds[moment]
        diagram = SpaceTime(before.cast.addresses, before)
        diagram.add(step)
        fallen = [str(v) for v in step.world.violations() if v.invariant.name not in self._refuted[moment]]
        return frame_of(step, before, diagram) | {"captions": [sentence(step)], "violations": fallen}

    def _data(self, steps: list[WorldStep], captions: Mapping[int, list[str]] | None = None) -> Json:
        """A whole run, in the format of the site's figures."""
        first: dict[str, tuple[int, Any]] = {}
        for index, step in enumerate(steps):
            for violation in step.world.violations():
                first.setdefault(violation.invariant.name, (index, violation))
        header = header_for(self.scenario.cast, self.scenario.name, self.scenario.picker())
        trace = WorldTrace(steps)
        fallen = tuple(first.values())
        return export(Performance(self.scenario, self.worlds[0], trace, captions or {}, fallen, frozenset(), header))


def _refuted(world: World) -> frozenset[str]:
    return frozenset(violation.invariant.name for violation in world.violations())


def _place(choice: Choice, world: World) -> Json:
    """The message, the node or the link of the drawing at which a choice is offered."""
    if isinstance(choice, OfEnvelope):
        return {"message": choice.envelope(world).serial}
    if choice.actor is not None:
        return {"node": choice.actor}
    return {"link": [choice.sender, choice.to]} if hasattr(choice, "sender") and hasattr(choice, "to") else {}
