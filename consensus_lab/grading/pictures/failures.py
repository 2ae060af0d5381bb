"""Chooses the picture for a failed test."""

import re
from collections.abc import Sequence
from contextlib import suppress
from functools import cache
from inspect import iscoroutinefunction
from pathlib import Path

from consensus_lab.grading.failure import Failure
from consensus_lab.grading.findings import NeverEnds, NotJudged, NotWritten, Refuted, SubjectCase
from consensus_lab.grading.lessons import STEPS, Lesson
from consensus_lab.grading.projects.used_files import companions
from consensus_lab.grading.tasks import CARD, task_of
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.presentation.comparison import Comparison
from consensus_lab.user_code.debugging import unnoticed
from consensus_lab.user_code.time_limit import time_limit

PATIENCE = 2.0  # seconds of CPU time for one picture, which usually takes a hundredth of that


@cache
def taught_in(lesson: Lesson) -> frozenset[str]:
    """The words and names that a lesson's handout and its exercise.py use. Its rules card is only for looking up."""
    return names_in(CARD.sub("", lesson.read("README.md")) + lesson.read("exercise.py"))


def introduced_for(lesson: Lesson, exercise_name: str) -> frozenset[str]:
    """The names that a student has met in this exercise. A step shows only its task, and not the whole handout."""
    if (lesson.folder / STEPS).is_file():
        for exercise in lesson.exercises:
            if exercise.name == exercise_name:
                return names_in(task_of(exercise, lesson.read("README.md"))) or taught_in(lesson)
    return taught_in(lesson)


def names_in(text: str) -> frozenset[str]:
    """The words of a text. A method of `ctx` is also listed in full, because a name like "force" is a common word."""
    return frozenset(re.findall(r"\w+", text) + re.findall(r"\bctx\.\w+", text))


def picture_of(failure: Refuted, promise: str, rules: Sequence[str], lesson: Lesson, file: Path) -> Comparison | None:
    """Draw a failure. None if no code of the student's has failed, as in a prediction or an unwritten rule.

    `promise` is the title of the test, and `rules` are the methods that the student must write in the `file`.
    """
    if isinstance(failure, NotWritten | NotJudged):
        return None
    # The student's code runs again, and may do anything. If that goes wrong, the failure has only its message.
    with suppress(Exception, SystemExit, TimeLimit), unnoticed(), time_limit(PATIENCE):
        files = [file, *companions(lesson, file).values()]  # No line of any other file is shown.
        if failure.counterexample is not None:
            from consensus_lab.grading.pictures.counterexamples import picture_of_counterexample

            picture: Comparison | None = picture_of_counterexample(failure.counterexample, files)
        elif failure.finding is None:
            picture = _picture_of_trial(failure, promise, rules, lesson, files)
        elif lesson.is_project:
            picture = _picture_in_project(failure, promise, files)
        else:
            picture = _picture_of_finding(failure, promise, files)
        # Every report has the verdict above the picture, so the picture must not give it again.
        return picture._replace(reason="") if picture else None
    return None


def details_beside(failure: Failure, picture: Comparison | None) -> list[str]:
    """The details to show with this picture. A project's picture tells the run itself, so they leave that out."""
    if picture and picture.sections:
        return failure._replace(setting="", steps=(), account=()).details
    return failure.details


def _picture_of_trial(
    failure: Refuted, promise: str, rules: Sequence[str], lesson: Lesson, files: Sequence[Path]
) -> Comparison | None:
    # Only a generated case has `played`. Its class is not imported before that, because that would load hypothesis.
    if not hasattr(failure.case, "played"):
        return None
    from consensus_lab.grading.pictures.cases import path_of_whole_case, picture_in_words, picture_of_case

    trial = failure.case.earlier_failure or failure.case
    picture = None
    never_ends = isinstance(failure, NeverEnds)
    if trial.played and not never_ends:
        introduced = introduced_for(lesson, trial.kind.__name__)
        picture = picture_of_case(trial, promise, rules, taught_in(lesson), introduced, files)
    if picture is not None:
        return picture
    picture = picture_in_words(trial, promise, never_ends=never_ends)
    is_recipe = any(iscoroutinefunction(getattr(trial.kind, rule, None)) for rule in rules)
    if is_recipe and trial.played and not never_ends:
        return picture._replace(path=path_of_whole_case(trial, files))
    return picture


def _picture_in_project(failure: Refuted, promise: str, files: Sequence[Path]) -> Comparison | None:
    """Draw a project's run that a script or a subject's own judge has played, and not the fuzzer."""
    from consensus_lab.check.fuzz.counterexample import Counterexample
    from consensus_lab.grading.pictures.counterexamples import picture_of_counterexample

    finding = failure.finding
    assert finding is not None
    if isinstance(failure.case, SubjectCase):
        return _picture_of_finding(failure, promise, files)
    raising = finding.raised.pick if finding.raised and not finding.raised.never_ends else None
    run = Counterexample(finding.cast, finding.steps, finding.headline, origin="", raising=raising)
    return picture_of_counterexample(run, files)


def _picture_of_finding(failure: Refuted, promise: str, files: Sequence[Path]) -> Comparison | None:
    from consensus_lab.grading.pictures.runs import picture_of_run

    finding = failure.finding
    assert finding is not None
    if finding.given is not None:  # The student has given a schedule or a guess, which has a board of its own.
        return None
    if isinstance(failure.case, SubjectCase):
        picture = failure.case.picture(finding, promise, files)
        if picture:
            return picture
    run = failure.failure.run
    opening_step = run.step if run else len(finding.steps)
    return picture_of_run(finding, opening_step, promise)
