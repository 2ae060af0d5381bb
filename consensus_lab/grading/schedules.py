"""Adversary exercises: the student programs nothing, but picks the schedule that blocks or breaks a protocol.

The right answer is never typed by hand: the test searches all schedules for a shortest one. A longer schedule is right,
too, and earns fewer points.
"""

from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property
from inspect import unwrap
from typing import NamedTuple, NoReturn

from consensus_lab.check import Exploration
from consensus_lab.check.claims import Always, Quiescent
from consensus_lab.check.engine.packed_state import LimitReached
from consensus_lab.check.engine.state_space import Space
from consensus_lab.grading.exercise_checks import begin, raised
from consensus_lab.grading.findings import Finding
from consensus_lab.grading.predictions import answer_to
from consensus_lab.grading.schedule_lines import schedule_lines
from consensus_lab.language.sentences import in_clauses, tr, translated
from consensus_lab.narrator.rounds import joined
from consensus_lab.plugins.catalogue import words_of
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import Choice, Impossible, RuleFailed, World
from consensus_lab.sim.pickers import Human
from consensus_lab.sim.reading import BadChoice, read_choice

LEAST = 0.25
"""The smallest share of the points that a winning schedule earns, however long it is."""
BOUNDED = {
    "crash": "crashes",
    "drop": "losses",
    "duplicate": "duplicates",
    "cut": "cuts",
    "reset": "resets",
    "fire": "timeouts",
}
"""For the first word of a step, such as "crash", the field of the checker's bound that says how often it is allowed."""
NOBODY = Human(lambda world: None)
"""A picker that never chooses, because in a game all choices come from the student's schedule."""


@dataclass(frozen=True)
class Game:
    """A cast within a bound, and the claim that a schedule must refute.

    In plain terms, this is a puzzle. The student gets a protocol's nodes (the cast) and a limit on faults (the bound),
    and must find an order of steps that violates the claim.
    """

    name: str
    exploration: Exploration  # the model checker's setup: the nodes, the limit on faults, and the setup steps
    claim: Always | Quiescent  # invariants that should hold in every state, or else when nothing more can happen
    # True in the copy for a student, in which the game is still unsolved, so `shortest` refuses to answer.
    open: bool = False
    # Says in a sentence what a state that has not won the game looks like, in the words of the protocol.
    describe: Callable[[World], str] | None = None

    @cached_property
    def shortest(self) -> tuple[str, ...]:
        """A schedule that is as short as any, found by search. Raises ValueError for a game as a student gets it."""
        if self.open:
            raise ValueError("return a schedule, with one choice on each line")
        counterexample = self.exploration.judge(self.claim).story
        assert counterexample is not None, tr("no schedule wins the game '{name}'", name=self.name)
        # The steps that set the game up are not part of a schedule. They may be anywhere in the counterexample.
        setup_choices = Counter(self.exploration.beginning.choices)
        schedule = []
        world = World.of(self.exploration.cast)
        for step in counterexample.trace:
            if setup_choices[step.choice]:
                setup_choices[step.choice] -= 1
            elif not self.is_futile(world, step.choice):
                schedule.append(str(step.choice))
            world = step.world
        return tuple(schedule)

    @property
    def given(self) -> int:
        """The number of setup steps, which are played before the student's schedule."""
        return len(self.exploration.beginning.choices)

    def begin(self) -> Stage:
        """Start a simulation and play the setup steps. From then on, only the student chooses steps."""
        stage = begin(self.exploration.cast, NOBODY)
        for choice in self.exploration.beginning.choices:
            stage.take(choice)
        return stage

    @cached_property
    def _space(self) -> Space:
        return Space(self.exploration.cast, self.exploration.bound)

    def is_won(self, stage: Stage) -> bool:
        """Whether the student has won, because the current state of this simulation violates the game's claim."""
        world = stage.world
        violation = self.claim.settled_by(world)  # a sentence, or None if the claim holds
        if violation is None:
            return False
        if not self.claim.when_quiescent:
            return True
        # This kind of claim is about the end of a run, so the game is won only if nothing useful can happen any more.
        if all(self.is_futile(world, choice) for choice in world.moves()):
            return True
        with suppress(LimitReached):  # A timer has fired twice, so the checker has no such state.
            return self._space.quiescent(self._space.encode(world))
        return False

    def is_futile(self, world: World, choice: Choice) -> bool:
        """Whether this step is a timeout that only makes a node send messages to nodes that are down.

        The model checker calls a run blocked only after such timers have fired. A student can see that they cannot
        help. So a schedule need not fire them, and if it does, they do not count toward its length.
        """
        if not self.claim.when_quiescent or choice.verb != "fire":
            return False
        after = world.step(choice).world
        receivers_before = Counter(envelope.to for envelope in world.network.flight)
        receivers_after = Counter(envelope.to for envelope in after.network.flight)
        new_receivers = receivers_after - receivers_before
        if not new_receivers or after.processes != world.processes:
            return False
        return not any(world.machines[receiver].running for receiver in new_receivers)

    def refusal(self, choice: Choice, taken: Counter[str]) -> str | None:
        """Why the game's limit on faults forbids this step, or None. `taken` counts earlier steps, as {"crash": 1}."""
        limit: int | None = None
        if choice.verb in BOUNDED:  # such as "crash", whose limit is the field "crashes" of the bound
            limit = getattr(self.exploration.bound, BOUNDED[choice.verb])
        elif choice.fault:
            limit = 0  # The game allows no other kind of fault.
        if limit is None or taken[choice.verb] < limit:
            return None
        # These words complete the sentence "cannot crash p1: ... allowed here".
        if limit == 0:
            allowed = tr("it is not")
        elif limit == 1:
            allowed = tr("no more than {most} of them is", most=limit)
        else:
            allowed = tr("no more than {most} of them are", most=limit)
        bound = in_clauses(str(self.exploration.bound))
        return tr("cannot {choice}: {allowed} allowed here ({bound})", choice=choice, allowed=allowed, bound=bound)


class Adversary:
    """In which order must things happen? An exercise overrides `schedule`."""

    def schedule(self, game: Game) -> str:
        """The choices, one a line. The library searches all schedules and takes a shortest one."""
        return "\n".join(game.shortest)


class Played(NamedTuple):
    """The result of a schedule that wins the game."""

    steps: int  # the length of the student's schedule, without futile timeouts
    shortest: int  # the length of a shortest winning schedule

    @property
    def share(self) -> float:
        """The share of the points that the schedule earns, from LEAST to 1."""
        return max(LEAST, min(1.0, self.shortest / self.steps))

    @property
    def remark(self) -> str:
        """A sentence that says how much shorter the schedule could be. Empty if it is a shortest one."""
        if self.steps <= self.shortest:
            return ""
        return tr("It takes {steps} steps, but {shortest} would be enough.", steps=self.steps, shortest=self.shortest)

    def award(self, record: Callable[[str, object], None], points: float) -> None:
        """Report the earned share of the `points`. `record` is pytest's fixture `record_property`."""
        record("earned", round(points * self.share, 2))
        record("remark", self.remark)


def played(adversary: Adversary, game: Game) -> Played:
    """Ask the student's class for a schedule, and play it until the game's claim is violated, which wins the game.

    Raises Refuted, with the trace so far, if a line cannot be played or if the claim still holds at the end. Raises
    NotWritten if there is no schedule yet.
    """
    __tracebackhide__ = True
    match = Match(game, rule=f"{type(adversary).__name__}.schedule", stage=game.begin())
    # A student's method gets the game as an open problem, without its solution. The library's own method needs that.
    is_students_method = unwrap(type(adversary).schedule) is not Adversary.schedule
    game_to_show = replace(game, open=is_students_method)
    schedule = answer_to(adversary.schedule, game_to_show, match.finding(where=""))
    lines = schedule_lines(schedule, unwrap(type(adversary).schedule))
    for line in lines:
        if not game.is_won(match.stage):
            match.take(line.choice, tr("at '{choice}' ({place})", choice=line.choice, place=line.place))

    steps = len(match.stage.steps) - game.given  # how many steps the student's schedule has added to the setup
    if not game.is_won(match.stage):
        if not steps:
            unplayed = tr('you have not played the game "{name}" yet', name=translated(game.name))
            match.fail("", unplayed)
        when = tr("after its last choice, '{choice}' ({place})", choice=lines[-1].choice, place=lines[-1].place)
        match.fail(when, _why_not_won(game, match.stage))
    # Timeouts that could not help are not counted.
    return Played(steps=steps - match.futile, shortest=len(game.shortest))


@dataclass
class Match:
    """A game in progress, in which a student's schedule makes the choices."""

    game: Game
    rule: str  # Class.schedule
    stage: Stage  # the running simulation
    taken: Counter[str] = field(default_factory=Counter)  # the steps so far, such as {"deliver": 4, "crash": 1}
    futile: int = 0  # how many of them were timeouts that only sent messages to crashed nodes

    def take(self, line: str, where: str) -> None:
        """Take the step on one line of the schedule, such as "crash p1".

        Raises Refuted if the line cannot be read, or if the step is impossible or exceeds the limit on faults. `where`
        describes the place in the schedule, for the message.
        """
        __tracebackhide__ = True
        try:
            choice = read_choice(line, self.stage.world, words_of(self.stage.cast))
        except (Impossible, BadChoice) as error:
            self.fail(where, translated(str(error)))
        refusal = self.game.refusal(choice, self.taken)
        if refusal:
            self.fail(where, refusal)
        self.taken[choice.verb] += 1
        try:
            if self.game.is_futile(self.stage.world, choice):
                self.futile += 1
            self.stage.take(choice)
        except RuleFailed as error:
            finding = raised(error, self.finding(where))
            finding.refute()

    def finding(self, where: str) -> Finding:
        """Begin the description of a failure, with the steps so far. The caller adds what has failed.

        `where` names the student's line. The number of a step would not help, because it counts the setup steps, too.
        """
        steps = tuple(self.stage.steps)
        given = self.game.given  # the number of setup steps, which come before the student's
        if len(steps) > given:
            how = tr("In the schedule for '{name}', these steps were played:", name=self.game.name)
        else:
            possible_moves = "; ".join(map(str, self.stage.world.moves()))
            how = tr("In the game '{name}', you could begin with: {steps}", name=self.game.name, steps=possible_moves)
        return Finding("", how, self.stage.cast, self.stage.picker, steps, rule=self.rule, given=given, when=where)

    def fail(self, where: str, claim: str) -> NoReturn:
        """Fail the test, by raising Refuted with the reason `claim` and the steps so far."""
        __tracebackhide__ = True
        self.finding(where).because(claim).refute()


def _why_not_won(game: Game, stage: Stage) -> str:
    """Say why a schedule has not won: a choice is still possible, or the claim still holds."""
    # A claim about the end of a run is not refuted by a bad state from which the run can still go on.
    # `settled_by` returns the violation in that state, if there is one.
    is_violated_too_early = game.claim.when_quiescent and game.claim.settled_by(stage.world)
    if is_violated_too_early:
        # False sorts before True, so this is the first choice that is not futile.
        step = min(stage.world.moves(), key=lambda choice: game.is_futile(stage.world, choice))
        return tr("the run is not over: {step} could still happen, and may help", step=step)
    claims = tr(" or ").join(claim.in_words for claim in game.claim.invariants)
    if game.claim.when_quiescent:
        reason = tr("You have not won: the run must end in a state that violates {claim}.", claim=claims)
    else:
        reason = tr("You have not won: one of your steps must violate {claim}, and none does.", claim=claims)
    return joined([reason, game.describe(stage.world)]) if game.describe else reason
