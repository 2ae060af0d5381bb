"""The checks that the tests of a lesson run on a student's class: a script, random runs, and a crash at every point.

A `Cast` is the set of nodes in a run, with their invariants, which must hold after every step. If one is violated, or
if the class raises an error, the test fails with a `Finding`, which shows the shortest failing run. This module knows
no protocol and no test framework.

Many functions here set ``__tracebackhide__``, which tells pytest to leave them out of the traceback of a failed test.
"""

# Plain pytest's own process only collects the tests, and plays no run.
__lazy_modules__ = [
    "consensus_lab.check.fuzz.shortening",
    "consensus_lab.check.fuzz.storms",
]

import textwrap
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, replace

from consensus_lab.check.engine.local_states import RuleRaised
from consensus_lab.check.fuzz.shortening import Player, Shortener, failing_prefix, raising, refuting
from consensus_lab.check.fuzz.storms import FailedRun, RandomRuns
from consensus_lab.check.incremental import InvariantViolated
from consensus_lab.grading.findings import Finding, NeverEnds, NotWritten, Refuted, in_its_story
from consensus_lab.grading.judged import tally
from consensus_lab.grading.promises.common_errors import what_raised
from consensus_lab.kernel import Cast, Invariant, Violation
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.python_errors import followed
from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.sentences import tr, translated
from consensus_lab.plugins.catalogue import words_of
from consensus_lab.scenarios.script import Beat, ScriptError, TextScript, read_beats
from consensus_lab.scenarios.script_runner import CannotStart, Stage, Unmet
from consensus_lab.sim import Choice, Crash, Drop, Impossible, Pick, RuleFailed, Sync, World, WorldStep, WorldTrace
from consensus_lab.sim.conditions import CALM, STORMY, Conditions
from consensus_lab.sim.coverage import watched, watcher
from consensus_lab.sim.faults import every_crash
from consensus_lab.sim.invariant_checker import InvariantChecker
from consensus_lab.sim.names_used import names_used_by
from consensus_lab.sim.pickers import Picker, Seeded, steps_of
from consensus_lab.sim.printing import Printed
from consensus_lab.user_code.breakpoints import breakpoints

__all__ = ["Finding", "NeverEnds", "NotWritten", "Refuted", "crash_at_every_point", "script", "storm", "trace_of"]

PATIENCE = 120 * SECOND
"""The virtual time after which an undecided node counts as blocked. It is ten times what the slowest seed needs."""
MOST_STEPS = 2_000
MOST_IN_FLIGHT = 1_000
REPAIRED = replace(CALM, outage=STORMY.outage)
"""Conditions without random faults, in which a node that the test crashes is restarted after a while."""


# -- one script --------------------------------------------------------------------------------------------------------


def script(cast: Cast, beats: str, *, seed: int = 1) -> World:
    """Play a script, and return the last world. `beats` has one beat on each line; see `scenarios.script`.

    A beat is one line of a script, such as ``crash p1`` or ``expect p2 committed``. The `cast` has the nodes and their
    invariants. Raises Refuted at the first violated invariant, unmet expectation or impossible beat.
    """
    __tracebackhide__ = True
    return _performed(cast, beats, seed).world


def trace_of(cast: Cast, beats: str, *, seed: int = 1) -> WorldTrace:
    """Play the script `beats` as `script` does, but return all its steps. Raises Refuted.

    The model checker can continue from the end of those steps: see `Exploration.after`.
    """
    __tracebackhide__ = True
    return _performed(cast, beats, seed).trace


class UntilViolated(Stage):
    """A simulation of a script that stops at the first violated invariant.

    Only that violation is reported anyway, and after it a wrong rule may go on sending messages until the time is up.
    """

    def _took(self, step: WorldStep) -> None:
        super()._took(step)
        if self.violations:
            _, violation = self.violations[0]
            raise Unmet(violation.witness)


def _performed(cast: Cast, beats: str, seed: int) -> Stage:
    """Play the script `beats`, and return the simulation in its final state. Raises Refuted if the script fails."""
    __tracebackhide__ = True
    stage, printed, finding = judged_script(cast, beats, seed)
    if finding:
        finding.refute(case=(cast, beats, seed))  # raises Refuted; `grade --again` repeats the `case`
    printed.show()
    # Count the script and its faults for the sentence that tells a student what the answer has survived.
    choice_types = [type(step.choice) for step in stage.steps]
    tally.update(scripts=1, crashes=choice_types.count(Crash), messages=choice_types.count(Drop))
    return stage


def judged_script(cast: Cast, beats: str, seed: int) -> tuple[Stage, Printed, Finding | None]:
    """Play the script `beats` as far as it goes, without raising Refuted for a step that fails.

    Returns the simulation in its final state, what the rules printed, and the failure if there was one.
    """
    __tracebackhide__ = True
    picker = Seeded(seed)
    stage = begin(cast, picker, UntilViolated)
    printed = Printed(lambda: len(stage.steps) + 1)  # Output is filed under the number of the step that is running.
    stopped_by: BaseException | None = None
    try:
        with printed:
            perform(stage, beats)
    except (ScriptError, TimeLimit, MemoryError) as error:
        stopped_by = error

    if stage.violations:
        index, violation = stage.violations[0]
        how = tr("In this test's story, after step {index}:", index=index + 1)
        steps = tuple(stage.steps[: index + 1])
        finding = Finding(claim="", how=how, cast=cast, picker=picker, steps=steps, printed=printed.text)
        return stage, printed, _of_violation(violation, finding)
    if not stopped_by:
        return stage, printed, None
    how = tr("In this test's story:")
    finding = Finding(claim="", how=how, cast=cast, picker=picker, steps=tuple(stage.steps), printed=printed.text)
    if isinstance(stopped_by, ScriptError):
        return stage, printed, _unplayable(stopped_by, beats, finding)
    return stage, printed, outgrown(stopped_by, finding)  # it has run out of time or memory


def perform(stage: Stage, beats: str) -> None:
    """Play the lines of the script `beats`. Raises ScriptError at the first that cannot happen or does not hold."""
    TextScript("the script", "", stage.cast, beats=lines_of(beats)).perform(stage)


def lines_of(beats: str) -> tuple[Beat, ...]:
    """Parse a script, which may be indented because it is written inside a test."""
    return tuple(read_beats(textwrap.dedent(beats).strip()))


def begin(cast: Cast, picker: Picker, kind: type[Stage] = Stage) -> Stage:
    """Start a simulation (a `Stage`) of a cast's nodes. Raises Refuted if a student's rule fails in the start."""
    __tracebackhide__ = True
    try:
        # `words_of` lists the messages that a script may name.
        return kind(cast, picker, words_of(cast), most_in_flight=MOST_IN_FLIGHT)
    except CannotStart as error:
        reason = translated(str(error))
        how = tr("Before the first step.")
        # "expect" marks a failed expectation of the test, as opposed to a violated invariant.
        finding = Finding(claim=reason, how=how, cast=cast, picker=picker, steps=(), refutes="expect")
        if isinstance(error.__cause__, RuleFailed):
            finding = raised(error.__cause__, finding)
        finding.refute()


def _unplayable(error: ScriptError, beats: str, finding: Finding) -> Finding:
    """Add the reason to a `finding` whose script could not go on: the line that failed, and what happened instead."""
    beat_texts = [beat.text for beat in lines_of(beats) if beat.number == error.line]
    text = beat_texts[0]
    how = tr("In this test's story, at line {line}, '{text}', after these steps:", line=error.line, text=text)
    finding = replace(finding, how=how)
    cause = error.__cause__
    if isinstance(cause, RuleFailed):
        return raised(cause, finding)
    line_with_comment = beats.strip().splitlines()[error.line - 1]
    if isinstance(cause, Impossible):  # Its list of all other possible steps helps only the author of a script.
        wanted, _, _ = str(cause).removeprefix("cannot ").partition(f": {cause.reason}")
        mistake = tr("This test's story does not go as written.")
        obstacle = tr("Cannot {choice}: {reason}.", choice=wanted, reason=translated(cause.reason))
        finding = replace(finding, plain_claim=followed(mistake, obstacle))
    return finding.because(in_its_story(cause, line_with_comment))


# -- what failed -------------------------------------------------------------------------------------------------------


def _of_violation(violation: Violation, finding: Finding) -> Finding:
    """Add the reason to a `finding` whose run violates an invariant or misses a liveness goal."""
    return finding.because(violation.in_words, violation.invariant.name)


def raised(error: RuleFailed, finding: Finding) -> Finding:
    """Add the reason to a `finding` in whose run a student's method raised an error.

    The error shows that the method is not written yet, has run out of time or memory, or has an ordinary bug.
    """
    cause = error.__cause__  # what the method itself has raised
    assert cause is not None
    if isinstance(cause, NotImplementedError):
        return finding.unwritten(cause)
    if isinstance(cause, MemoryError):
        return outgrown(cause, finding)  # says that the run has filled the memory
    failure_type = NeverEnds if error.never_ends else finding.kind
    # The step that raised (`error.pick`) was never completed, so it is the one after `finding.steps`. If there is no
    # step at all, the error came while the nodes were starting.
    failed_step = None
    if finding.steps or error.pick:
        failed_step = len(finding.steps) + 1
    if error.pick and not finding.steps:
        finding = replace(finding, how=tr("That step was: {choice}", choice=error.pick.choice))
    finding = finding.because(what_raised(error))
    return replace(finding, kind=failure_type, step=failed_step, raised=error)


def outgrown(error: BaseException, finding: Finding) -> Finding:
    """Add the reason to a `finding` whose run as a whole took too much time or memory."""
    if isinstance(error, TimeLimit):
        why = translated(str(error)).rstrip("?？")  # The error ends in a question, which is continued below.
    else:
        why = tr("it ran out of memory; is there a loop that never ends")
    claim = tr("{why}, or a field that grows at every step?", why=why)
    return replace(finding.because(claim), kind=NeverEnds)


# -- many runs ---------------------------------------------------------------------------------------------------------
# `storm` and `crash_at_every_point` first try the fast engine of the fuzzer. If that raises NeedsSimulator, they play
# the same runs in the slower simulator. The last section of this module says when that is necessary.


def storm(
    cast: Cast,
    *,
    seeds: int = 200,
    conditions: Conditions = STORMY,
    eventually: Iterable[Invariant] = (),
    steps: int = MOST_STEPS,
) -> None:
    """Play one run with random faults for each seed from 1 to `seeds`. `eventually` must hold at the end of each run.

    A run ends when it is quiet again. One that never becomes quiet, for example because a leader sends heartbeats, ends
    after `steps` steps. Raises Refuted with the shortest run that fails.
    """
    __tracebackhide__ = True
    goals = tuple(eventually)
    all_seeds = range(1, seeds + 1)
    tally.update(seeds=seeds)

    def run_with(seed: int) -> SimulatedRun:
        how = tr("Seed {seed} of 1 to {seeds}, with random faults:", seed=seed, seeds=seeds)
        return SimulatedRun(cast, Seeded(seed, conditions), how)

    # Try the fuzzer's fast engine first. If it raises NeedsSimulator, the last line repeats the runs in the simulator.
    with suppress(NeedsSimulator):
        with _on_fuzzers_engine(cast):
            random_runs = RandomRuns(cast, conditions, goals, PATIENCE)
            # A run is a seed with an optional planned crash.
            without_crash_points = ((seed, None) for seed in all_seeds)
            failed = random_runs.shortest_failure(without_crash_points, steps)
            if failed is not None:
                failed = shortened(cast, failed, conditions)
        if failed is not None:
            finding = run_with(failed.seed).repeat_failure(failed, goals)
            finding.refute(case=replace(cast, eventually=goals))  # raises Refuted; `grade --again` repeats the `case`
        return
    _check_in_simulator(map(run_with, all_seeds), goals, steps)


def crash_at_every_point(cast: Cast, *, seed: int = 1, eventually: Iterable[Invariant] = ()) -> None:
    """Crash each node after each step of a calm run, in every way its disk allows, and let it recover.

    Raises Refuted with the shortest run that fails.
    """
    __tracebackhide__ = True
    goals = tuple(eventually)
    # Under the conditions REPAIRED, nothing fails by itself, and a node that we crash is restarted.
    calm_run = SimulatedRun(cast, Seeded(seed, REPAIRED), tr("Seed {seed}, with no faults at all:", seed=seed))
    # Try the fuzzer's fast engine first. If it raises NeedsSimulator, the last lines repeat the runs in the simulator.
    with suppress(NeedsSimulator):
        with _on_fuzzers_engine(cast):
            random_runs = RandomRuns(cast, REPAIRED, goals, PATIENCE)
            failed = random_runs.shortest_failure([(seed, None)], MOST_STEPS)  # the run without any crash
            crash_points = random_runs.crash_points(seed, MOST_STEPS)
            if failed is None:
                runs_with_a_crash = ((seed, crash_point) for crash_point in crash_points)
                failed = random_runs.shortest_failure(runs_with_a_crash, MOST_STEPS)
            # After a failure the simulator may try all crash points again, and they must not be counted twice.
            tally["crash points"] += 0 if failed else len(crash_points)
        if failed is not None:
            run = calm_run
            if failed.crash is not None:
                steps_before_crash = failed.crash.after
                fault = failed.picks[steps_before_crash].choice
                run = calm_run.described_with(fault, steps_before_crash)
            finding = run.repeat_failure(failed, goals)
            finding.refute(case=replace(cast, eventually=goals))  # raises Refuted; `grade --again` repeats the `case`
        return
    _check_in_simulator([calm_run], goals)
    _check_in_simulator(calm_run.with_each_crash(), goals)


@dataclass(frozen=True)
class SimulatedRun:
    """The plan of one run in the simulator.

    The run begins with the steps in `prefix`, then injects the `faults`, and then lets the `picker` choose the steps.
    To repeat a known run, give all its choices as `picks` instead. The picker is then not used.
    """

    cast: Cast
    picker: Picker
    how: str  # the sentence that introduces this run in a report
    prefix: tuple[WorldStep, ...] = ()  # These are known to be correct, so they are not checked again.
    faults: tuple[Choice, ...] = ()
    picks: tuple[Pick, ...] | None = None

    def steps(self) -> Iterator[WorldStep]:
        """Play the run step by step, until nothing more can happen or PATIENCE has passed in simulated time."""
        yield from self.prefix
        world = self.prefix[-1].world if self.prefix else World.of(self.cast)
        fixed_picks = self.picks
        if fixed_picks is None:
            fixed_picks = tuple(Pick(fault) for fault in self.faults)
        for pick in fixed_picks:
            step = world.step(*pick)
            yield step
            world = step.world
        if self.picks is None:
            deadline = world.now + PATIENCE
            yield from steps_of(world, self.picker, steps=MOST_STEPS, until=lambda world: world.now > deadline)

    def refuted_by(self, eventually: Sequence[Invariant], within: int = MOST_STEPS) -> Finding | None:
        """Play the run, and return its first failure, or None if it passes.

        A failure is a violated invariant, an error, or a goal in `eventually` that does not hold at the end. The run is
        also abandoned with None after `within` steps. A caller that already knows a failure uses that to look for
        shorter ones only.
        """
        steps: list[WorldStep] = []
        with Printed(lambda: len(steps) + 1) as printed:  # it files the rules' output by the running step
            try:
                violation = self._first_violation(steps, eventually, within)
                if violation is None:
                    return None
                finding = _of_violation(violation, self._finding(steps))
            except RuleFailed as error:
                finding = raised(error, self._finding(steps))
            except (TimeLimit, MemoryError) as error:
                finding = outgrown(error, self._finding(steps))  # blames an endless loop or a growing field
        return replace(finding, printed=printed.text)

    def _first_violation(self, steps: list[WorldStep], goals: Sequence[Invariant], within: int) -> Violation | None:
        """Play the run until an invariant is violated, or else check the `goals` at its end.

        Each step is appended to the caller's list `steps`, so that the caller has them even if a rule raises an error.
        """
        checker = InvariantChecker(self.cast)
        for step in watched(World.of(self.cast), self.steps()):  # `watched` records the coverage, if that is on
            steps.append(step)
            if len(steps) >= within:
                return None
            if len(steps) > len(self.prefix):  # The prefix was checked in an earlier run.
                violations = checker.violations(step.world)
                if violations:
                    return violations[0]
        last_world = steps[-1].world if steps else World.of(self.cast)
        missed_goals = last_world.violations(tuple(goals))
        return missed_goals[0] if missed_goals else None

    @breakpoints()
    def repeat_failure(self, failed: FailedRun, eventually: Sequence[Invariant]) -> Finding:
        """Repeat in the simulator a failure that the fuzzer's engine has found, and return its finding.

        Raises NeedsSimulator if the same choices do not fail in the simulator.
        """
        if failed.is_endless:
            return self._before_endless_step(failed)
        with suppress(Impossible):
            # Play exactly the choices of the failed run.
            repeated = replace(self, picks=failed.picks).refuted_by(eventually)
            if repeated:
                return repeated
        raise NeedsSimulator  # The failure has not happened again, so the simulator must play all runs itself.

    def _before_endless_step(self, failed: FailedRun) -> Finding:
        """Repeat a run without its last step, which ran out of time or memory and would do so again."""
        error = failed.error
        cause = error.failure.__cause__ if isinstance(error, RuleRaised) else None
        steps: list[WorldStep] = []
        try:
            steps.extend(replace(self, picks=failed.picks[:-1]).steps())  # keeps the steps that precede an error
        except TimeLimit, MemoryError, RuleFailed:
            # A growing field makes the earlier steps slow, too, and a class that was stopped once gets less time.
            return outgrown(cause or error, self._finding(steps))
        if not isinstance(error, RuleRaised):
            return outgrown(error, self._finding(steps))
        error.failure.pick = failed.picks[-1]  # the choice during which the rule raised
        return raised(error.failure, self._finding(steps))

    def _finding(self, steps: Sequence[WorldStep]) -> Finding:
        """Begin the description of a failure, with these steps of the run. The caller adds what has failed."""
        return Finding(claim="", how=self.how, cast=self.cast, picker=self.picker, steps=tuple(steps))

    def with_each_crash(self) -> Iterator[SimulatedRun]:
        """Yield a variant of this run for each way to crash a node after each of its steps."""
        steps = tuple(self.steps())
        for count, step in enumerate(steps, 1):
            for faults in _ways_to_crash(step.world):
                tally["crash points"] += 1
                yield replace(self.described_with(faults[0], count), prefix=steps[:count], faults=faults)

    def described_with(self, fault: Choice, count: int) -> SimulatedRun:
        """The same run, with a description that says that this fault strikes after `count` steps."""
        how = tr("{picker}, and then '{fault}' as step {count}:", picker=self.picker, fault=fault, count=count + 1)
        return replace(self, how=how[0].upper() + how[1:])


def _ways_to_crash(world: World) -> list[tuple[Choice, ...]]:
    """Every way to crash one node in this world, each as a sequence of faults."""
    ways: list[tuple[Choice, ...]] = [(crash,) for crash in every_crash(world)]
    # A node can also crash in the middle of a forced write: the first records reach the disk, the messages that waited
    # for them are sent, and the remaining records are lost.
    for node, machine in world.machines.items():
        if machine.running:
            for records_kept in range(1, len(machine.unwritten)):
                ways.append((Sync(node, records_kept), Crash(node)))
    return ways


def _check_in_simulator(runs: Iterable[SimulatedRun], goals: Sequence[Invariant], most_steps: int = MOST_STEPS) -> None:
    """Play these runs, and raise Refuted with the shortest one that fails."""
    __tracebackhide__ = True
    shortest: Finding | None = None
    for run in runs:
        # Give up a run as soon as it is no shorter than the best failure.
        within = len(shortest.steps) if shortest else most_steps
        finding = run.refuted_by(goals, within)
        if finding is None:
            continue
        if finding.kind in (NotWritten, NeverEnds):
            # Further runs would only meet the same unwritten or endless method, so stop. If an earlier run has failed
            # in another way, report that run, because it tells the student more.
            shortest = shortest or finding
            break
        shortest = finding
    if shortest is not None:
        shortest.refute(case=replace(shortest.cast, eventually=tuple(goals)))  # raises Refuted


# -- many runs on the fuzzer's engine ----------------------------------------------------------------------------------
# That engine plays several times as many runs a second as a `World`, and returns a failing run as a list of choices.
# `SimulatedRun.repeat_failure` plays those choices in a `World`, so that the failure is described in the same way as
# that of a script. The simulator must play all the runs itself if the engine cannot judge them:
#
# - the coverage of the runs is measured;
# - a student's class holds something that cannot be compared by value, such as an open file;
# - a rule uses random numbers, so that its run does not fail when it is repeated;
# - a rule may read the time, `Context.now`, which stands still in the engine.

MOST_STEPS_PLAYED = 10_000
"""How many steps may be played to shorten a failing run. They take half a second, even for the long runs of ZAB."""


class NeedsSimulator(Exception):
    """The fuzzer's engine cannot judge these runs, so the simulator must play them."""


@contextmanager
def _on_fuzzers_engine(cast: Cast) -> Iterator[None]:
    """Wrap a search on the fuzzer's engine. Raises NeedsSimulator if the engine is unsuitable, or if the search raises.

    What the rules print during the search is discarded, because the report shows the output of only one run.
    """
    process_classes = {type(process) for process in cast.processes.values()}
    measures_coverage = watcher.get() is not None  # `watcher` holds the coverage while it is measured
    # Time stands still in that engine, so it cannot run a class that reads `ctx.now`.
    if measures_coverage or any("now" in names_used_by(process_class) for process_class in process_classes):
        raise NeedsSimulator
    try:
        with Printed(lambda: 0):  # discards the output
            yield
    except Exception as error:  # A student's class can hold anything, so the engine can fail in any way.
        raise NeedsSimulator from error


@breakpoints()
def shortened(cast: Cast, failed: FailedRun, conditions: Conditions) -> FailedRun:
    """Shrink a failing run, by removing the steps that the failure does not need.

    A run that misses a liveness goal is left as it is. With fewer steps, it might miss the goal only because it has not
    finished yet.
    """
    player = Player(cast, conditions.clocks)
    error = failed.error
    # `fails` is a function that tells whether a list of moves still ends in the same failure.
    if isinstance(error, RuleRaised) and not failed.is_endless:
        fails = raising(error.failure.rule)
    elif isinstance(error, InvariantViolated) and error.violation.invariant in cast.invariants:
        fails = refuting(error.violation.invariant, player)
    else:
        return failed
    replayed_moves = player.exactly(failed.picks)
    moves = failing_prefix(replayed_moves, fails)
    if not fails(moves):
        raise NeedsSimulator  # The failure does not happen again.
    fewer_moves = Shortener(player, moves, fails, MOST_STEPS_PLAYED).shorten()
    moves = failing_prefix(fewer_moves, fails)
    return failed._replace(picks=tuple(move.pick for move in moves))
