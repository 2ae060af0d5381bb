"""Searches for a whole run in which a student's rule does harm: "Run it until it breaks", and `learn harm`.

A requirement tests one node, and says what a wrong step could lead to. Here all nodes run the student's rule. The
search begins with the story of the exercise's step. It goes on with the trials that also judge an edited figure: the
runs that refute known mistakes, the protocol's stories, and random runs. If no invariant is violated there, the
exercise's own tests are played, as far as they consist of whole runs.

Harm is a violated invariant, a missed goal, or a broken requirement of a recipe. A run that merely leaves the script
of a test's story is none of these.
"""

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from itertools import chain
from pathlib import Path
from types import ModuleType
from typing import NamedTuple

from consensus_lab.board.deck import Deck, StoryNarration
from consensus_lab.check.trials import RAISES, EditTrial, ExhaustiveTrial, TrialOutcome
from consensus_lab.check.trials.plans import trials_for
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.own_rules import (
    PART,
    RunnableExercise,
    casts_of,
    class_in_role,
    further_casts_of,
    parts_of,
)
from consensus_lab.course.steps.replay import Replay, replay
from consensus_lab.course.steps.rerun import unmet_goals
from consensus_lab.course.steps.searchable import WHOLE_RUN_JUDGES
from consensus_lab.grading.difference_from_library import first_difference, own_classes
from consensus_lab.grading.findings import JUDGES, Finding, Refuted, title
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import Exercise, Lesson
from consensus_lab.grading.loading import loadable
from consensus_lab.grading.workbook import Workbook, writing
from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.cast import cast_words
from consensus_lab.kernel.introspection import signature_of
from consensus_lab.kernel.invariant import Violation
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.stuck import named_in
from consensus_lab.plugins.catalogue import NO_REQUESTS, RECIPE, make_cast, protocol, recast
from consensus_lab.presentation.facts import with_articles
from consensus_lab.presentation.picture import Thought
from consensus_lab.scenarios.free.boards import without_script
from consensus_lab.scenarios.scenario import Scenario
from consensus_lab.sim import World
from consensus_lab.sim.pickers import Seeded
from consensus_lab.sim.trace_files import Filing, filing
from consensus_lab.user_code.debugging import unnoticed
from consensus_lab.user_code.time_limit import rule_limit
from consensus_lab.user_code.user_modules import load_module

NO_RUNS = "The simulator has no place for {name}, so there is no whole run to search."
NONE_FOUND = (
    "The search found no run in which your code does harm. That does not show that the rule is right: it tried only "
    "some stories and random runs."
)
MOST_PLAYED_ROUNDS = 12
"""A screen plays at most so many rounds by itself. A run that never makes progress can be much longer."""


class Harm(NamedTuple):
    """The result of a search."""

    sentence: str
    trace: Path | None = None  # the run, which ends where the harm shows; None if the search found none
    run: Replay | None = None  # the same run for a screen; a project has only the trace
    error: str = ""  # the first error that has stopped a run, if no harm was found; too technical for a screen


def search_for_harm(book: Workbook, exercise: Exercise) -> Harm:
    """Search for a whole run that goes wrong with the student's answer, and save it. Raises BadInput."""
    if book.lesson.is_project:
        return _failure_of_stage(book, exercise)
    place = Filing(book.traces, f"{exercise.name}-harm")
    token = filing.set(place)
    try:
        with unnoticed(), rule_limit(), writing(place.path):
            return _Search(loadable(book, exercise.name), exercise).result()
    finally:
        filing.reset(token)


def _failure_of_stage(book: Workbook, stage: Exercise) -> Harm:
    """The tests of a project play nothing but whole runs, so its grading is the search."""
    report = grade(book, only=stage.name, briefly=True)
    failures = [result for result in report.results if result.status != "pass"]
    if not failures:
        return Harm(tr(NONE_FOUND))
    failure = failures[0].failure
    return Harm(failure.headline, Path(failure.run.trace) if failure.run and failures[0].written else None)


class _Search:
    """One search. It remembers what it has tried, so that it can say why it has found nothing."""

    def __init__(self, book: Workbook, exercise: Exercise) -> None:
        self._lesson = book.lesson
        self._exercise = exercise
        self._file = book.exercise
        self._module = load_module(book.exercise)
        student_class = getattr(self._module, exercise.name, None)
        if not isinstance(student_class, type):
            sentence = "{file} has no class {kind}. Was it renamed or deleted?"
            raise BadInput(tr(sentence, file=book.exercise, kind=exercise.name))
        self._student_class = student_class
        self._has_played = False  # whether any whole run has had the student's rule in it
        self._error = ""  # the first error that the rule has raised

    def result(self) -> Harm:
        if in_story := self._in_story():
            return in_story
        if finding := self._in_trials() or self._in_tests():
            return Harm(_missed_goal(finding) or finding.headline, finding.keep(), _run_of(finding))
        if self._error:
            sentence = tr("The search found no harm, but some runs with your rule stopped at an error.")
            return Harm(sentence, error=self._error)
        if self._has_played:
            return Harm(tr(NONE_FOUND))
        return Harm(tr(NO_RUNS, name=self._exercise.name))

    def _in_story(self) -> Harm | None:
        """Play the story of the exercise's step, in case it violates an invariant."""
        try:
            step = next((step for step in steps_of(self._lesson).all if step.exercise == self._exercise.name), None)
            run = replay(self._lesson, step, self._file) if step else None
        except BadInput:  # The rule is unrepeatable, or a teacher's step is faulty. The other runs need no step.
            return None
        if run is None or not (run.harm and run.shows_harm):
            return None
        cast = run.deck.start.cast
        violation, *_ = run.deck.world(run.deck.last).violations()
        steps = tuple(run.deck.steps)
        finding = Finding(run.harm, how="", cast=cast, picker=Seeded(1), steps=steps, refutes=violation.invariant.name)
        return Harm(finding.headline, finding.keep(), run)

    def _in_trials(self) -> Finding | None:
        """Search the protocol's stories and random runs for a violated invariant, or for a run without progress."""
        part = next((part for part in parts_of(self._lesson) if part.exercise == self._exercise), None)
        if part is None or part.role == RECIPE:  # The tests of a recipe search much harder than these trials.
            return None
        trials = _trials_of_inner_part if part.role == PART else _trials_of_node
        for trial, cast in trials(part, self._student_class):
            outcome = trial.outcome(cast, on_progress=lambda progress: None)
            if outcome.broken == RAISES:
                self._error = self._error or outcome.replayed(cast, shortened=False).headline
                continue
            self._has_played = True
            finding = _harm_in(trial, cast, outcome)
            if finding:
                return finding
        return None

    def _in_tests(self) -> Finding | None:
        """Run those tests of the exercise that play whole runs. They also know what should have come of each run."""
        for test in _tests_with_whole_runs(self._lesson, self._exercise):
            try:
                _play(test, self._module)
            except Refuted as failure:
                finding = failure.finding
                if failure.failure.has_raised or type(failure) is not Refuted:
                    self._error = self._error or failure.failure.headline
                elif finding and finding.steps and _is_harm(finding, test):
                    return finding
            self._has_played = True
        return None


def _is_harm(finding: Finding, test: Callable[[ModuleType], None]) -> bool:
    """Whether a test has failed on an invariant, a goal or a requirement, and not on a line of its script."""
    return finding.refutes not in ("", "expect") or not JUDGES.isdisjoint(test.__code__.co_names)


def _unmet_goal(finding: Finding) -> Violation | None:
    """The goal that the run has failed to reach, if that is its harm."""
    unmet = unmet_goals(finding.steps[-1].world)
    return next((violation for violation in unmet if violation.invariant.name == finding.refutes), None)


def _missed_goal(finding: Finding) -> str:
    """Say which goal a run has missed, if any. Its name is left out, because no step has introduced it."""
    unmet = _unmet_goal(finding)
    if unmet is None:
        return ""
    goal = translated(unmet.invariant.sentence)
    return tr("{headline}. The run misses this goal: {goal}.", headline=with_articles(unmet.headline), goal=goal)


def _stuck_node(finding: Finding) -> Address | None:
    """The node that a missed goal is about, unless it is down or paused."""
    unmet = _unmet_goal(finding)
    named = named_in(unmet.witness, finding.cast.addresses) if unmet else []
    return named[0] if named and finding.steps[-1].world.machines[named[0]].running else None


def _run_of(finding: Finding) -> Replay:
    """The run for a screen. It begins to play where the student's rule first acts differently from the library's."""
    steps = finding.steps
    has_banner = bool(steps[-1].world.violations())  # The board itself announces a violated invariant.
    ending = _missed_goal(finding) or finding.plain_claim or finding.headline
    captions = {} if has_banner else {len(steps): [f"✗ {ending}"]}
    # The last picture turns to the node that is stuck, although another one has usually acted last.
    stuck_node = _stuck_node(finding)
    thoughts = {len(steps): Thought(stuck_node, tr("I am still waiting."))} if stuck_node else {}
    deck = Deck(World.of(finding.cast), steps, StoryNarration(captions=captions, thoughts=thoughts))
    difference = first_difference(finding.cast, steps)
    first_different_round = deck.round_of(difference.step) if difference else 0
    return Replay(deck, max(first_different_round, deck.last - MOST_PLAYED_ROUNDS), harm=finding.headline)


def _tests_with_whole_runs(lesson: Lesson, exercise: Exercise) -> Iterator[Callable[[ModuleType], None]]:
    """Yield the tests of an exercise that play whole runs in the simulator, and need no help from pytest."""
    tests = getattr(load_module(lesson.folder / "test_exercise.py"), f"Test{exercise.name}", object)()
    for name in vars(type(tests)):  # in the order of the lesson, which begins with the simplest
        if not name.startswith("test_"):
            continue
        test = getattr(tests, name)
        needs_only_the_answer = list(signature_of(test).parameters) == ["exercise"]
        if needs_only_the_answer and not WHOLE_RUN_JUDGES.isdisjoint(test.__code__.co_names):
            yield test


def _play(test: Callable[[ModuleType], None], answer: ModuleType) -> None:
    """Run a test under its title, which the sentence about a failed story quotes. Raises Refuted."""
    from consensus_lab.grading.pytest_plugin.items import first_line, sentence_of  # Only the tests should load pytest.

    token = title.set(translated(first_line(test) or sentence_of(test.__name__)))
    try:
        test(answer)
    finally:
        title.reset(token)


def _quick_trials(figure: Scenario, part: RunnableExercise) -> Iterator[EditTrial]:
    """Yield the trials for a figure, but no search without a small bound, which would keep the student waiting."""
    for trial in trials_for(figure, part.exercise.rules):
        if not isinstance(trial, ExhaustiveTrial) or "states" in trial.bound:
            yield trial


def _trials_of_node(part: RunnableExercise, student_class: type) -> Iterator[tuple[EditTrial, Cast]]:
    """Yield the trials for the class of a node, each with its cast in which the student's rule runs."""
    casts = chain(casts_of(part.protocol), further_casts_of(part.protocol))
    usual = next((cast for cast in casts if class_in_role(cast, part.role) is part.base), None)
    if usual is None:
        return
    for trial in _quick_trials(without_script(usual), part):
        library_class = class_in_role(trial.cast, part.role)
        if library_class is None or not issubclass(library_class, part.base):
            continue
        with suppress(BadInput):
            cast = _with_class(trial.cast, part.role, student_class)
            nodes = [process for process in cast.processes.values() if isinstance(process, student_class)]
            # If the student's class has displaced a variant's class, more than the one rule has changed.
            if nodes and all(isinstance(node, library_class) for node in nodes):
                yield trial, cast


def _trials_of_inner_part(part: RunnableExercise, student_class: type) -> Iterator[tuple[EditTrial, Cast]]:
    """Yield the trials for an object inside a node. They have the protocol's usual load, which its invariants judge."""
    loaded = make_cast(part.protocol, getattr(protocol(part.protocol), "LOAD", ()))
    for trial in _quick_trials(without_script(loaded), part):
        with suppress(BadInput):
            yield trial, _with_class(trial.cast, PART, student_class)


def _with_class(cast: Cast, role: str, kind: type) -> Cast:
    """The cast with the student's class in this role, and with the same requests, invariants and goals."""
    changed = recast(cast, dict(cast_words({role: kind})))
    return replace(changed, requests=cast.requests, invariants=cast.invariants, eventually=cast.eventually)


def _harm_in(trial: EditTrial, cast: Cast, outcome: TrialOutcome) -> Finding | None:
    """The failure of a trial with the student's cast, if it has failed and the student's rule is to blame."""
    if not outcome.broken:
        return None
    # Some stories show a protocol's own limits, such as three-phase commit in a partition.
    if trial.outcome(trial.cast, on_progress=lambda progress: None).broken:
        return None
    outcome = outcome.replayed(cast, shortened=True)
    if not outcome.steps:
        return None
    # Only the classes of nodes can be compared with the library's, step by step.
    if own_classes(cast) and first_difference(cast, outcome.steps) is None:
        return None
    if cast.requests != recast(cast, {}).requests:
        # The trace would open with the protocol's usual requests still waiting. An invariant that is judged only when
        # nothing is left to do would then hold.
        cast = replace(cast, parameters={**cast.parameters, **dict([NO_REQUESTS])})
    sentence = with_articles(outcome.headline)
    return Finding(sentence, how="", cast=cast, picker=Seeded(1), steps=tuple(outcome.steps), refutes=outcome.broken)
