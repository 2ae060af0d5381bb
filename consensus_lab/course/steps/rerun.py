"""Lets the faults of a story happen again under other rules.

A plain replay ends at the first step that the new rules make impossible, which is usually long before the faults. So
this one follows the story as closely as the rules allow, and then lets the run go on by itself.
"""

from dataclasses import dataclass, field, replace

from consensus_lab.board.branches import next_round
from consensus_lab.board.deck import Deck, StoryNarration
from consensus_lab.course.steps import pacing
from consensus_lab.kernel import Address, Cast, Violation
from consensus_lab.plugins.descriptor import descriptor_of
from consensus_lab.scenarios.free.typed import picker_after
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.scenarios.script_runner import switched_on
from consensus_lab.sim import Choice, Deliver, Fire, Pick, RuleFailed, World, WorldStep
from consensus_lab.sim.faults import Crash, Drop, similar_crash
from consensus_lab.sim.invariant_checker import InvariantChecker
from consensus_lab.sim.moves import OfEnvelope, Sync

FURTHER_ROUNDS = 12
"""After the story's last step, the run goes on for at most this many rounds, in case the harm only comes later."""
ROUNDS_FOR_WAITING = 24
"""The same limit while a client's recipe has not ended."""
MOST_ADDITIONAL_STEPS = 40
"""A recipe may poll forever, so it gets only this many steps of its own between two steps of the story."""


@dataclass
class Rerun:
    """A story's run under other rules."""

    start: World
    steps: list[WorldStep] = field(default_factory=list)
    guided_count: int = 0  # the number of steps at the beginning that follow the story
    cursors: list[int] = field(default_factory=lambda: [0])  # its length after 0, 1, 2 ... of the story's steps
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
    has_programs = bool(descriptor_of(cast).inner_roles)
    try:
        for index, story_step in enumerate(story.trace):
            if has_programs:
                _repeat_with_programs(story_step, story_world, run, pacing.pauses_in(story.trace[index:]))
            else:
                _repeat(story_step, story_world, run)
            run.cursors.append(len(run.steps))
            run.guided_count = len(run.steps)
            story_world = story_step.world
        has_shown_harm = first_violation(run) is not None
        if not has_shown_harm:
            _go_on(run, story)
    except RuleFailed as failure:
        run.failure = failure
    return run


def _repeat_with_programs(story_step: WorldStep, story_world: World, run: Rerun, pauses: set[pacing.Pause]) -> None:
    """The same as `_repeat`, for clients whose programs may make other requests than in the story."""
    original = story_step.choice
    _take_additional_steps(story_world, story_step.now, run, pauses)
    if isinstance(original, Deliver):
        for choice in pacing.way_to(original, story_world, run.world):
            run.steps.append(run.world.step(choice, story_step.now))
    elif not isinstance(original, Fire) or _is_due(original, story_step.now, story_world, run.world):
        _repeat(story_step, story_world, run)
    _take_additional_steps(story_step.world, story_step.now, run, pauses)


def _take_additional_steps(story_world: World, until: int, run: Rerun, pauses: set[pacing.Pause]) -> None:
    """Take the steps that only the new programs have. One that never rests soon gets just one at a time."""
    is_running_away = len(run.steps) > len(run.cursors) + MOST_ADDITIONAL_STEPS
    for _ in range(1 if is_running_away else MOST_ADDITIONAL_STEPS):
        additional = next(pacing.additional_choices(story_world, run.world, until, pauses), None)
        if additional is None:
            return
        run.steps.append(run.world.step(additional, additional.earliest(run.world)))


def _is_due(fire: Fire, time: int, story_world: World, world: World) -> bool:
    """Whether a timer of the story runs out in this world, too. A session that is still pinged must not expire."""
    if world.refusal(fire) is not None:
        return False
    return fire.earliest(world) <= max(time, fire.earliest(story_world)) + pacing.SIMULTANEOUS


def _deliver_new_answers(client: Address, story_world: World, run: Rerun) -> None:
    """Before a client times out, let it have the answers that only the new rules have sent."""
    for envelope in run.world.network.flight:
        is_new = not list(story_world.network.on(envelope.link))
        delivery = Deliver(envelope.sender, envelope.to, envelope.message)
        if envelope.to == client and is_new and run.world.refusal(delivery) is None:
            run.steps.append(run.world.step(delivery, story_world.now))


def _repeat(story_step: WorldStep, story_world: World, run: Rerun) -> None:
    """Take the counterpart of a step that the story has taken in `story_world`, if the run has one."""
    original = story_step.choice
    if isinstance(original, Fire) and run.start.cast.processes[original.node].role == "client":
        _deliver_new_answers(original.node, story_world, run)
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
        candidates.append(similar_crash(original, world))
    return next((choice for choice in candidates if world.refusal(choice) is None), None)


def _go_on(run: Rerun, story: Performance) -> None:
    """Let the run continue without faults, until nothing new happens or FURTHER_ROUNDS have passed."""
    narration = StoryNarration(picker=picker_after(story)).up_to(len(run.steps))
    deck = Deck(run.start, run.steps, narration)
    has_programs = bool(descriptor_of(run.start.cast).inner_roles)
    idle_steps: list[WorldStep] = []  # They are kept only if something happens after them.
    for round_count in range(ROUNDS_FOR_WAITING):
        is_waiting = has_programs and bool(unmet_goals(run.world))
        if round_count >= FURTHER_ROUNDS and not is_waiting:
            return
        steps = next_round(deck)
        if not steps:
            return
        deck.extend(steps)
        has_only_heartbeats = deck.rounds[-1].opener == "idle"
        if not has_only_heartbeats:
            run.steps += [*idle_steps, *steps]
            idle_steps = []
        elif is_waiting and not idle_steps:  # A recipe may be asleep, or wait for a session's end.
            idle_steps = steps
        else:
            return


def unmet_goals(world: World) -> tuple[Violation, ...]:
    """What the cast should eventually achieve, but has not achieved in this world."""
    return world.violations(world.cast.eventually) if world.cast.eventually else ()


def first_violation(run: Rerun) -> tuple[int, Violation] | None:
    """The first violation of an invariant, with the number of steps that lead to it."""
    checker = InvariantChecker(run.start.cast)
    worlds = [run.start, *(step.world for step in run.steps)]
    for step_count, world in enumerate(worlds):
        for violation in checker.violations(world):
            return step_count, violation
    return None
