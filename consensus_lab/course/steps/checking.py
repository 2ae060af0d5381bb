"""Tests the parts that a step has. `consensus-lab lesson check` and this project's tests use it."""

import ast
import shutil
import tempfile
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from pathlib import Path

from consensus_lab.course.steps.files import CourseStep, steps_of
from consensus_lab.course.steps.handed_out import missing_for_students
from consensus_lab.course.steps.methods import starting_method, with_method
from consensus_lab.course.steps.pacing import READ, WRITE, family_of
from consensus_lab.course.steps.replay import Replay, cast_with, replay, story_of
from consensus_lab.course.steps.units import rules_on
from consensus_lab.course.turns.checking import problems_of as problems_of_turn
from consensus_lab.course.turns.files import load_turn
from consensus_lab.course.turns.stalls import misses_goal
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import SOLUTIONS, STEPS, Lesson
from consensus_lab.grading.reports import Report, Result
from consensus_lab.grading.runner.control import NO_SUCH_NAME, is_crash
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.kernel import Address
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.catalogue import RECIPE
from consensus_lab.plugins.descriptor import descriptor_of
from consensus_lab.sim import Submit
from consensus_lab.sim.conditions import Conditions
from consensus_lab.user_code.time_limit import rule_limit


def problems_of(
    lesson: Lesson, step: CourseStep, grader: Callable[..., Report] = grade, *, searches: bool = True
) -> Iterator[str]:
    """Yield a sentence for each way in which a step would mislead a learner.

    Without `searches`, the costly search for harm after a turn's moves is left out.
    """
    try:
        with rule_limit():
            problems = list(_problems_of_runs(lesson, step, searches=searches))
        yield from problems
        if step.exercise:
            with tempfile.TemporaryDirectory() as folder:
                yield from _problems_of_exercise(lesson, step, Path(folder) / lesson.name, grader)
    except BadInput as error:
        yield str(error)


def problems_of_diagram(lesson: Lesson) -> Iterator[str]:
    """Yield a sentence for each rule that the diagram of a lesson's ending names, but cannot show."""
    diagram = steps_of(lesson).diagram
    for arrow in diagram.arrow if diagram else ():
        for key in arrow.rules:
            try:
                is_shown = bool(rules_on(replace(arrow, rules=(key,))))
            except BadInput:  # The lesson exists, but it has no such step.
                is_shown = False
            if not is_shown:
                yield f"{key!r} is not a step with an exercise in an installed lesson, such as '06_zab/truncate'"


def _problems_of_runs(lesson: Lesson, step: CourseStep, *, searches: bool) -> Iterator[str]:
    for file in missing_for_students(lesson, step):
        advice = "keep a step's files in the lesson's folder itself, and apart from its solutions and wrong answers"
        yield f"the step needs {file}, which students do not get; {advice}"
    if step.story:
        yield from _problems_of_story(step)
    if step.turn:
        yield from problems_of_turn(load_turn(step.turn), searches=searches)


def _problems_of_story(step: CourseStep) -> Iterator[str]:
    story = story_of(step.story)
    # A livelock lasts only as long as the story's timing does. Its random faults must not go on, however.
    timing = Conditions(latency=story.scenario.conditions.latency, disk=story.scenario.conditions.disk)
    does_harm = bool(story.violations) or misses_goal(story.end, step.goal, timing)
    if step.harmless and does_harm:
        yield f"the story {step.story} does harm, although the step says harmless = true"
    if not step.harmless and not does_harm:
        advice = "if its harm is a stall, name what never happens in the key goal"
        yield f"the story {step.story} does no harm; {advice}"


def _problems_of_exercise(
    lesson: Lesson, step: CourseStep, folder: Path, grader: Callable[..., Report]
) -> Iterator[str]:
    try:
        ast.parse(step.start)
    except SyntaxError as error:
        yield f"{STEPS}, line {error.lineno} of the key start: {error.msg}"
        return
    book = start(lesson, folder)
    book.write(with_method(book.text, lesson, step.exercise, starting_method(lesson, step)))
    if step.replayed_story and (mixed := _commanded_recipes(step, book.exercise)):
        advice = "run the story on a faulty recipe, and give commands only to clients without a job in its workload"
        yield f"the story gives commands to {', '.join(mixed)}, which would also run {step.exercise}; {advice}"
        return
    yield from _problems_of_starting_code(step, book, grader)

    if (lesson.folder / SOLUTIONS).is_file():
        # The copy stands beside the learner's file, so that it imports the same copies of the lesson's modules.
        solution = Path(shutil.copy(lesson.folder / SOLUTIONS, folder))
        solved = replay(lesson, step, solution)
        if solved and (solved.error or _harm_in(solved, step)):
            yield f"the solution fails in the story: {solved.error or _harm_in(solved, step)}"


def _problems_of_starting_code(step: CourseStep, book: Workbook, grader: Callable[..., Report]) -> Iterator[str]:
    # A blank fails its first test. A faulty rule takes all of them, because only a later one may reach a typo.
    results = grader(book, only=step.exercise, briefly=not step.start, explain=False).results
    if all(result.status == "pass" for result in results):
        yield f"the starting code passes the tests of {step.exercise}"
    if not step.start:
        return

    is_same_story = step.story and not step.replay
    if is_same_story:
        faulty = replay(book.lesson, step, book.exercise)
        assert faulty is not None
        if faulty.error:
            yield f"the starting code fails in the story: {faulty.error}"
            return
        if not step.harmless and not _harm_in(faulty, step):
            yield "the starting code does no harm in the story, so it is not the rule that the learner has seen fail"

    crash = _unintended_crash(results)
    if crash:
        yield f"the starting code crashes instead of showing its mistake: {crash}"


def _unintended_crash(results: Iterable[Result]) -> str:
    """The first line of a failure that no author can have meant, or an empty text.

    A name that does not exist is always a slip. Another error may follow from the intended mistake, as long as some
    test also reports that mistake properly.
    """
    failures = [result.message.partition("\n")[0] for result in results if result.status in ("fail", "error")]
    crashes = [failure for failure in failures if is_crash(failure)]
    if crashes != failures:
        crashes = [crash for crash in crashes if NO_SUCH_NAME.search(crash)]
    return crashes[0] if crashes else ""


def _commanded_recipes(step: CourseStep, file: Path) -> list[Address]:
    """The clients that would obey the story's commands while they run the recipe in `file`, so that the two mix."""
    story = story_of(step.replayed_story)
    if not descriptor_of(story.scenario.cast).inner_roles:
        return []
    cast = cast_with(step, story.scenario.cast, file)
    if cast.parameters.get(RECIPE) is story.scenario.cast.parameters.get(RECIPE):
        return []
    commands = [taken.choice for taken in story.trace if isinstance(taken.choice, Submit)]
    # Other commands only start a client, or call a method of its recipe.
    clients = {command.to for command in commands if family_of(command.request) in (READ, WRITE)}
    return sorted(client for client in clients if getattr(cast.processes[client], RECIPE, None))


def _harm_in(run: Replay, step: CourseStep) -> str:
    if run.harm:
        return run.harm
    is_stalled = not step.replay and misses_goal(run.deck.world(run.deck.last), step.goal)
    return f"this never happens: {step.goal}" if is_stalled else ""
