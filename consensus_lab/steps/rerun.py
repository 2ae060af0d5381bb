"""Lets the faults of a story happen again under other rules.

A plain replay ends at the first step that the new rules make impossible, which is usually long before the faults. So
this one follows the story as closely as the rules allow, and then lets the run go on by itself.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace

from consensus_lab.board.branches import next_round
from consensus_lab.board.deck import Deck, StoryNarration
from consensus_lab.kernel import Address, Cast, Violation
from consensus_lab.scenarios.free.typed import picker_after
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.scenarios.script_runner import switched_on
from consensus_lab.sim import Choice, Fire, Pick, RuleFailed, World, WorldStep
from consensus_lab.sim.faults import Crash, CrashWhileSending, Drop, receivers_of
from consensus_lab.sim.invariant_checker import InvariantChecker
from consensus_lab.sim.moves import OfEnvelope, Sync

FURTHER_ROUNDS = 12
"""After the story's last step, the run goes on for at most this many rounds, in case the harm only comes later."""


@dataclass
class Rerun:
    """A story's run under other rules."""

    start: World
    steps: list[WorldStep] = field(default_factory=list)
    guided_count: int = 0  # the number of steps at the beginning that follow the story
    fault_count: int = 0  # the number of the story's faults so far
    missed_faults: list[Choice] = field(default_factory=list)  # the story's faults that were not possible
    failure: RuleFailed | None = None  # the error that a rule has raised in the step after `steps`, if one did

    @property
    def failed_pick(self) -> Pick | None:
        return self.failure.pick if self.failure else None

    @property
    def world(self) -> World:
        return self.steps[-1].world if self.steps else self.start


def rerun(story: Performance, cast: Cast) -> Rerun:
    """Run a story with the rules that are in force. `cast` is the story's cast with those rules."""
    run = Rerun(switched_on(cast))
    story_world = story.start
    try:
        for story_step in story.trace:
            _repeat(story_step, story_world, run)
            run.guided_count = len(run.steps)
            story_world = story_step.world
        has_shown_harm = first_violation(run) is not None
        if not has_shown_harm:
            _go_on(run, story)
    except RuleFailed as failure:
        run.failure = failure
    return run


def _repeat(story_step: WorldStep, story_world: World, run: Rerun) -> None:
    """Take the counterpart of a step that the story has taken in `story_world`, if the run has one."""
    original = story_step.choice
    choice = _counterpart(original, story_world, run.world)
    if choice is None and isinstance(original, OfEnvelope):
        # A repair often forces a record, so the message waits for a write to disk that the story does not have.
        _sync(original.sender, story_world.now, run)
        choice = _counterpart(original, story_world, run.world)
    is_injected = _is_injected_fault(original, story_world)
    if is_injected:
        run.fault_count += 1
    if choice is None:
        if is_injected:
            run.missed_faults.append(original)
        return

    time = story_step.now
    if isinstance(choice, Fire) and time >= original.earliest(story_world):
        time = max(time, choice.earliest(run.world))  # the new rules may have set the timer later, or for longer
    run.steps.append(run.world.step(choice, time))


def _is_injected_fault(choice: Choice, world: World) -> bool:
    """Whether a choice is a fault of its own. A message that is lost at a cut link or a crashed node is not."""
    if isinstance(choice, Drop):
        return world.machines[choice.to].up and not world.network.is_cut((choice.sender, choice.to))
    return choice.fault


def _sync(node: Address, time: int, run: Rerun) -> None:
    if run.world.refusal(Sync(node)) is None:
        run.steps.append(run.world.step(Sync(node), time))


def _counterpart(original: Choice, story_world: World, world: World) -> Choice | None:
    """The story's choice itself if it is possible in `world`, or else the most similar one. None if there is none."""
    candidates = [original]
    if isinstance(original, OfEnvelope):
        link = (original.sender, original.to)
        # A message that is also in flight in the story is not a counterpart: the story holds it back on purpose.
        held_back = [envelope.message for envelope in story_world.network.on(link)]
        for envelope in world.network.on(link):
            if type(envelope.message) is type(original.message) and envelope.message not in held_back:
                candidates.append(replace(original, message=envelope.message))
    elif isinstance(original, Fire):
        for armed in world.machines[original.node].timers:
            if type(armed.timer) is type(original.timer):
                candidates.append(replace(original, timer=armed.timer))
    elif isinstance(original, Crash):
        candidates.append(_similar_crash(original, world))
    return next((choice for choice in candidates if world.refusal(choice) is None), None)


def _similar_crash(crash: Crash, world: World) -> Crash:
    """The same crash, limited to the records and the messages that the node has in this world."""
    unwritten_count = len(world.machines[crash.node].unwritten)
    similar = replace(crash, kept=min(crash.kept, unwritten_count), torn=crash.torn and crash.kept < unwritten_count)
    if isinstance(similar, CrashWhileSending):
        receivers = receivers_of(world, crash.node)
        return replace(similar, reached=tuple(node for node in similar.reached if node in receivers))
    return similar


def _go_on(run: Rerun, story: Performance) -> None:
    """Let the run continue without faults, until nothing new happens or FURTHER_ROUNDS have passed."""
    narration = StoryNarration(picker=picker_after(story)).up_to(len(run.steps))
    deck = Deck(run.start, run.steps, narration)
    for _ in range(FURTHER_ROUNDS):
        steps = next_round(deck)
        if not steps:
            return
        deck.extend(steps)
        has_only_heartbeats = deck.rounds[-1].opener == "idle"
        if has_only_heartbeats:
            return
        run.steps += steps


def first_violation(run: Rerun) -> tuple[int, Violation] | None:
    """The first violation of an invariant, with the number of steps that lead to it."""
    checker = InvariantChecker(run.start.cast)
    worlds = [run.start, *(step.world for step in run.steps)]
    for step_count, world in enumerate(worlds):
        for violation in checker.violations(world):
            return step_count, violation
    return None
