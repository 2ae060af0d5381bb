"""State a requirement for a student's rule, and have the rule judged by it on generated cases.

This is property-based testing. A requirement (in public names, a promise) is a function that checks one property. It
gets a `Trial`, and one generated value for each of its other parameters. It describes the case in the words of the
handout, runs the student's class `trial.kind`, and requires what must be true::

    def ends_a_tick(trial, tick, time):
        trial.given("with a tick of {tick} ms and the time {time}", tick=tick, time=time)
        end = trial.kind(tick, 0).round_up(time)
        trial.returns(end, int)
        trial.require(end % tick == 0, "it returned {end}. No tick ends then, so the session never expires.", end=end)

    def test_a_session_expires_at_the_end_of_a_tick(self, exercise):
        keeps(exercise.Buckets, ends_a_tick, tick=pools.ticks, time=pools.times)

If a case fails, it is shrunk as far as possible. The test then fails with the reason, followed by the case:

    Buckets.round_up returned 1. No tick ends then, so the session never expires.
      Buckets.round_up fails with a tick of 1000 ms and the time 1.

How to write a requirement:

- Say in at most 15 words what happened, and then why that is bad. An "it" at the beginning becomes the rule's name.
- If that sentence lists raw values, also pass `plainly=tr("Your leader committed without a quorum.")` and `why`.
- Require only what the handout says, so that every right answer passes.
- Give each check what it demands (see `due`), so that the picture of a failure can show what must happen.
- For a sequence, draw as you go with `trial.draw(pool)`. Describe each step with `trial.step(...)` BEFORE you take it.
- A case costs more than a call of a rule. So ask several questions in each case, and call `trial.given` before each.
- If the case can be played as a story, give it to `trial.show`. The failure then has a command that opens it.
- A requirement may also call `script`, `storm` or another check on a generated cast. Their failures shrink, too.
- The sentences are templates as for `tr`, and are found for translation if the parameter is called `trial`.
- If the rule looks at a collection, chance may never draw the mixture that matters. So play all small collections as
  well, using `keeps_in_each` with `pools.mixtures`.
- If the rule works through a backlog, also give it one long case with `works_off`.
- A rule that is not written, raises an error or never ends is reported without any code in the requirement.

The same file always gets the same cases: they depend only on `seed`, the pools and the pinned version of hypothesis.
Nothing is written to disk, and no clock is read. A case costs about a millisecond more than the requirement itself,
unless it is among the `recorded_cases`.
"""

import random
import sys
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, nullcontext, suppress
from importlib.util import find_spec
from itertools import product
from typing import TYPE_CHECKING, Any, NamedTuple, NoReturn

from consensus_lab.grading.findings import NeverEnds, NotWritten, Refuted, overridden_by
from consensus_lab.grading.judged import tally
from consensus_lab.grading.promises.recorded_cases import Abandoned, NotRecorded, RecordedCase, recorded_cases
from consensus_lab.grading.promises.trial import Broken, Picked, Trial, indices
from consensus_lab.grading.reports import brief
from consensus_lab.grading.runner import probes
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.sentences import tr
from consensus_lab.sim.printing import Printed
from consensus_lab.user_code.breakpoints import breakpoints

if TYPE_CHECKING:
    from hypothesis.strategies import SearchStrategy

# A damaged installation must keep the tests from starting. An error in the middle of one would be taken for a failure.
if find_spec("hypothesis") is None:
    raise ModuleNotFoundError("No module named 'hypothesis'")

__all__ = ["Trial", "brief", "keeps", "keeps_in_each", "works_off"]

CASES = 100
"""The default number of cases for one requirement."""
MOST_SHRINKS = 300
"""After a failure, this many more cases are tried in search of a smaller one.

The limit is a count and not a time, so that a busy machine reports the same case.
"""

Requirement = Callable[..., object]
"""A function that takes a `Trial` and the values of a case, and raises an error if the student's rule fails."""
Plan = tuple[Picked, ...]
"""The random choices (picks) that one case has made, in order. A `Trial` with a plan repeats them."""


class FailedCase(NamedTuple):
    """A case that has failed, and the error that ended it."""

    trial: Trial
    error: BaseException


class ReplayedCase(NamedTuple):
    """A case that was played from a recording, and that hypothesis has not drawn yet."""

    counts: list[int]  # the number of options in each of its draws
    has_failed: bool


def keeps(
    kind: type,
    promise: Requirement,
    /,
    *,
    rule: str = "",
    cases: int = CASES,
    seed: int = 1,
    shrinks: int = MOST_SHRINKS,
    **pools: SearchStrategy[Any],
) -> None:
    """Judge `promise(trial, **values)` for the student's class on so many `cases`, with values from the `pools`.

    This is a property-based test. `kind` is the student's class, the promise is a function that checks one property,
    and each pool is a strategy of hypothesis for one of its parameters. `rule` names the tested method, if the class
    has several. Lower `cases` and `shrinks` if a case is a whole run.

    Raises Refuted with the smallest case that fails, or NotWritten if the student has not written the rule yet.
    """
    __tracebackhide__ = True
    rule_name = f"{kind.__name__}.{rule}" if rule else overridden_by(kind)
    search = _CaseSearch(kind, rule_name, promise, pools, shrinks)
    recording = [] if pools else recorded_cases(promise, seed, cases)

    with suppress(_StopSearch):
        is_complete = bool(recording) and search.replay(recording)
        if not is_complete:
            _draw_cases(search, seed, cases)

    failed = search.smallest_failure
    if failed is None:
        return
    if search.has_only_picks(failed):
        # All random choices of this case came from `pick`, so our own shrinker takes over. Its tries are cheaper than
        # those of hypothesis, so there can be more of them.
        with breakpoints():
            failed = shrink_picks(failed, search.play_plan, tries=3 * shrinks)
    raise failed.trial.failure(failed.error) from None


def keeps_in_each(kind: type, promise: Requirement, /, **values: Iterable[Any]) -> None:
    """Check the property `promise(trial, **values)` of the student's class for every combination of these values.

    List the simplest values first, because the first failure is reported. Nothing is left to chance, so the promise
    must not draw random values. Hypothesis is not involved and adds no cost.
    """
    __tracebackhide__ = True
    rule = overridden_by(kind)
    for combination in product(*values.values()):
        trial = Trial(kind, rule, _no_draw)
        arguments = dict(zip(values, combination, strict=True))
        if error := _play_case(promise, trial, arguments):
            raise trial.failure(error) from None


def _no_draw(pool: SearchStrategy[Any]) -> NoReturn:
    """Take the place of the draw function in a case that is played without hypothesis."""
    from hypothesis.errors import InvalidArgument

    raise InvalidArgument("a promise for keeps_in_each must draw nothing")


def _play_case(requirement: Requirement, trial: Trial, arguments: dict[str, Any]) -> BaseException | None:
    """Check a property (the requirement) on one case. Return the error with which the case has failed, or None."""
    scripts_before = tally["scripts"]  # `tally` counts what the student's code has survived, for the final summary.
    failure: BaseException | None = None
    trial.played = (requirement, arguments)  # so that the case can be played again
    # Capture what the student's code prints, by the number of the current step.
    with Printed(lambda: trial.clock() if trial.clock else 0) as printed:
        try:
            requirement(trial, **arguments)
        except _errors_of_hypothesis():
            raise  # this says nothing about the student's rule
        except (Exception, Broken, SystemExit, TimeLimit) as error:
            trial.printed = printed.text
            failure = error
    tally["cases"] += 1
    tally["scripts"] = scripts_before  # a case that plays a script must not be counted as a script, too
    return failure


# -- the search by hypothesis ------------------------------------------------------------------------------------------


class _StopSearch(BaseException):
    """Ends the search at once. Hypothesis lets it through, because it does not inherit from Exception."""


def _draw_cases(search: _CaseSearch, seed: int, cases: int) -> None:
    """Let hypothesis draw cases for this search, and shrink the first one that fails."""
    from consensus_lab.grading.promises.drawing import draw_cases  # Recorded cases don't wait for this slow import.

    draw_cases(search.judge, seed, cases)


def _errors_of_hypothesis() -> tuple[type[Exception], ...]:
    """The errors that hypothesis may have raised, for an `except` clause. There are none unless it is loaded."""
    errors = sys.modules.get("hypothesis.errors")
    return (errors.HypothesisException,) if errors else ()


class _CaseSearch:
    """Checks a property (the requirement) on each case that hypothesis draws, and keeps the smallest failure.

    After a failure, hypothesis tries only smaller cases. So the last case that has failed is also the smallest.
    """

    def __init__(
        self,
        student_class: type,
        rule: str,
        requirement: Requirement,
        pools: dict[str, SearchStrategy[Any]],
        shrinks: int,
    ) -> None:
        self.student_class = student_class
        self.rule = rule
        self.requirement = requirement
        self.pools = pools
        self.shrinks_left = shrinks  # how many more cases may be tried after the first failure
        self.smallest_failure: FailedCase | None = None
        self._replayed: deque[ReplayedCase] = deque()

    def replay(self, recording: list[RecordedCase]) -> bool:
        """Play the recorded cases. Return True if they were the whole search, and False if hypothesis must go on.

        Like `judge`, this raises _StopSearch after a failure that hypothesis need not shrink.
        """
        for recorded in recording:
            trial = Trial(self.student_class, self.rule, recorded.draw)
            trial.draw_index = recorded.draw_index
            try:
                with _seeded_random():
                    error = _play_case(self.requirement, trial, {})
            except Abandoned:
                error = None
            except NotRecorded:
                return False  # Hypothesis will draw this case, and it is then played from its beginning.
            except _errors_of_hypothesis():
                return False
            self._replayed.append(ReplayedCase(recorded.counts, has_failed=error is not None))
            if error is not None:
                self._keep_failure(FailedCase(trial, error))
                return False
            if not recorded.is_used_up:  # After a shorter case, hypothesis draws other cases than the recorded ones.
                return False
        return True

    def judge(self, draw: Callable[[SearchStrategy[Any]], Any]) -> bool:
        """Draw and play one case, and return whether it has failed. Raises _StopSearch if the search is over."""
        return self._catch_up(draw) if self._replayed else self._play_drawn_case(draw)

    def _play_drawn_case(self, draw: Callable[[SearchStrategy[Any]], Any]) -> bool:
        """Play a case with the values that hypothesis draws, and return whether it has failed."""
        is_shrinking = self.smallest_failure is not None
        if is_shrinking:
            self.shrinks_left -= 1
        trial = Trial(self.student_class, self.rule, draw)
        arguments = {name: draw(pool) for name, pool in self.pools.items()}
        with breakpoints() if is_shrinking else nullcontext():
            error = _play_case(self.requirement, trial, arguments)

        if error is None:
            if self.shrinks_left < 0 and not self._failure_has_trace():
                raise _StopSearch
            return False
        self._keep_failure(FailedCase(trial, error))
        return True

    def _catch_up(self, draw: Callable[[SearchStrategy[int]], int]) -> bool:
        """Let hypothesis draw a case that has already been played, and return whether it has failed."""
        counts, has_failed = self._replayed.popleft()
        for count in counts:
            draw(indices(count))
        return has_failed

    def _keep_failure(self, failed: FailedCase) -> None:
        """Note a failure as the smallest one so far. Raises _StopSearch unless hypothesis should shrink it."""
        self.smallest_failure = failed
        # Stop hypothesis if the budget is spent, if shrinking is pointless, or if our own shrinker can do it better.
        if self.shrinks_left < 0 or _is_not_worth_shrinking(failed.error) or self.has_only_picks(failed):
            raise _StopSearch

    def _failure_has_trace(self) -> bool:
        """Whether the smallest failure comes from a check such as `script`, which writes a trace file when it fails.

        The search must then stop right after a failing case, so that the file on disk is sure to belong to the case
        that is reported.
        """
        return self.smallest_failure is not None and isinstance(self.smallest_failure.error, Refuted)

    def has_only_picks(self, failed: FailedCase) -> bool:
        """Whether our own `shrink_picks` should shrink this failure, instead of hypothesis.

        It can if every random choice in the case came from `pick` or a similar function, and none from a pool.
        """
        # `drawn` has the values that the case took from pools, and `picked` the choices that it made with `pick`.
        if self.pools or failed.trial.drawn or not failed.trial.picked:
            return False
        return not isinstance(failed.error, Refuted) and not _is_not_worth_shrinking(failed.error)

    def play_plan(self, plan: Plan) -> FailedCase | None:
        """Play the case with these random choices. Return its failure, or None if it passes or cannot be shrunk."""
        if self.shrinks_left < 0:
            return None
        trial = Trial(self.student_class, self.rule, _no_draw, plan)
        try:
            error = _play_case(self.requirement, trial, {})
        except _errors_of_hypothesis():  # with other picks, the requirement may try to draw from a pool
            return None
        if error is None:
            return None
        if _is_not_worth_shrinking(error):
            self.shrinks_left = -1  # after an endless loop, for example, every further try could take as long
        failed = FailedCase(trial, error)
        return failed if self.has_only_picks(failed) else None


@contextmanager
def _seeded_random() -> Iterator[None]:
    """Seed the module `random` for one case as hypothesis does, so that a rule that uses it gets the same numbers."""
    state = random.getstate()
    random.seed(0)
    try:
        yield
    finally:
        random.setstate(state)


def _is_not_worth_shrinking(error: BaseException) -> bool:
    """Whether shrinking is pointless: the rule is not written yet, or every try could run into a limit again."""
    final_errors = (NotImplementedError, NotWritten, NeverEnds, TimeLimit, MemoryError)
    return isinstance(error, final_errors) or isinstance(error.__cause__, final_errors)


# -- one long case -----------------------------------------------------------------------------------------------------

LONG = 300
"""The number of items in a backlog, which is a long queue of work that a rule must handle in one call."""
THOUSANDS = 3_000
"""The number of items in a backlog if the handout speaks of thousands."""


def works_off(kind: type, promise: Requirement, /, *, rule: str = "", **values: object) -> None:
    """Check that a student's method handles a long backlog of work without deep recursion.

    `promise(trial, **values)` runs once. It must give the method `LONG` items, or `count` items if that is among the
    values. The items may be slots, proposals, requests, watches or nodes.

    A method that calls itself for each item passes every small case, but exceeds Python's recursion limit on a real
    backlog. A case of that length would be slow. So we lower the limit and use a shorter case. The lower limit still
    leaves room for any method whose depth does not grow with the backlog.
    """
    __tracebackhide__ = True
    probes.require(probes.RECURSION)  # raises NotJudged on a Python where a lower limit would not work

    def with_low_recursion_limit(trial: Trial) -> None:
        try:
            with probes.little_room():  # lowers the recursion limit
                promise(trial, **values)
        except Exception as error:
            is_too_deep = isinstance(error, RecursionError) or isinstance(error.__cause__, RecursionError)
            if not is_too_deep:
                raise
            # Report a new trial, because a list of the hundreds of steps in this one would not help.
            trial = Trial(kind, trial.rule, trial.draw)
            trial.given("with a backlog of {count} items", count=values.get("count", LONG))
            reason = tr("it uses recursion, which exceeds Python's limit on a long backlog. Use a loop.")
            raise trial.failure(Broken(reason)) from None

    keeps(kind, with_low_recursion_limit, rule=rule, cases=1, shrinks=0)  # `kind` is the student's class


# -- shrinking a case that consists of picks ---------------------------------------------------------------------------


def shrink_picks(failed: FailedCase, play: Callable[[Plan], FailedCase | None], tries: int) -> FailedCase:
    """Shrink a failing case whose random choices all come from `pick`. At most this many `tries` are played.

    Hypothesis shrinks one flat list of choices. But in a protocol's case the first choice, the number of nodes, decides
    how many choices follow. With fewer nodes all later choices change their meaning and the failure is lost, so nine
    acceptors would stay nine. Here each choice (a pick) is recorded with the line of the test that asked for it, so it
    keeps its meaning when other picks are removed.

    The search cycles through the picks, and tries to remove or simplify each. It ends when a whole cycle has brought no
    smaller failure.
    """
    # A plan is the list of a case's picks. `failed` is always the smallest failure so far.
    tried: set[Plan] = set()
    position = 0
    positions_without_progress = 0
    while positions_without_progress < len(failed.trial.picked):
        plan = tuple(failed.trial.picked)
        for candidate in _simpler_plans(plan, position % len(plan)):  # the plan may have become shorter
            if len(tried) >= tries:
                return failed
            if candidate in tried:
                continue
            tried.add(candidate)
            new_failure = play(candidate)
            if new_failure is not None and _size(new_failure.trial) < _size(failed.trial):
                failed = new_failure
                positions_without_progress = 0
                break
        else:  # no candidate was better, so move on to the next pick
            position = (position + 1) % len(plan)
            positions_without_progress += 1
    return failed


def _size(trial: Trial) -> tuple[int, ...]:
    """Return a key by which simpler cases sort first. Option 0 is always the simplest option of a pick."""
    options = [picked.option for picked in trial.picked]
    # The first pick usually chooses the number of nodes, and matters most. Its option 0, such as three nodes, is easier
    # to understand than an unusual cluster of one node, even if it takes more steps.
    first_option = options[0]
    # The last tie-breaker prefers cases whose nonzero picks come early, because removing a node drops the late ones.
    lateness = sum(position for position, option in enumerate(options) if option != 0)
    return first_option, trial.length, sum(options), len(options), lateness


def _simpler_plans(plan: Plan, position: int) -> Iterator[Plan]:
    """Yield variants of a list of random choices (picks) in which the pick at `position` is removed or simplified.

    Each pick has the index of its option, where 0 is the simplest, and the place in the test's code that made it. The
    boldest changes come first.
    """
    current = plan[position]
    before = plan[:position]
    after = plan[position + 1 :]

    # If the same place picks again later, it is in a loop, and each of its picks begins an iteration.
    later_iterations = [index for index in range(position + 1, len(plan)) if plan[index].place == current.place]
    # A missing pick is played as option 0, so removing picks changes nothing if all the remaining ones are 0.
    if later_iterations and any(picked.option != 0 for picked in plan[position:]):
        # Skip to the last iteration. Then try to skip only one iteration, or two.
        for resume_at in (later_iterations[-1], *later_iterations[:2]):
            yield before + plan[resume_at:]
        if any(plan[index].option != 0 for index in later_iterations):
            yield before + after  # Remove only this pick, so that the later ones at its place move up.

    for option in sorted({0, 1, 2, current.option - 1}):
        if not 0 <= option < current.option:
            continue
        simpler = Picked(current.place, option)
        # First change all equal picks together, because the failure may need them to stay equal.
        yield tuple(simpler if picked == current else picked for picked in plan)
        yield (*before, simpler, *after)
