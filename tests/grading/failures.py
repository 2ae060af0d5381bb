"""Runs a lesson's tests on a wrong answer in this process, which is many times quicker than a grading."""

import inspect
import re
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from types import SimpleNamespace
from typing import NamedTuple

from consensus_lab.grading.authoring.lesson_check import with_answers
from consensus_lab.grading.authoring.wrong_answers import WrongAnswer, equivalent, wrong_answers
from consensus_lab.grading.difference_from_library import taught
from consensus_lab.grading.findings import NotWritten, Refuted, is_requirement, title
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.pictures.failures import names_in, picture_of, taught_in
from consensus_lab.grading.promises.missing_calls import add_advice
from consensus_lab.grading.pytest_plugin.items import first_line, sentence_of
from consensus_lab.presentation.comparison import Comparison
from consensus_lab.sim.trace_files import Filing, filing
from consensus_lab.user_code.time_limit import rule_limit
from consensus_lab.user_code.user_modules import load_module

CODE_NAMES = (
    r"\bctx\.\w+",
    r"(?<=\bself\.)\w+",
    r"(?<=\bzk\.)\w+",
    r"\b[A-Z]\w+(?=\()",  # a class that is called
    r"\b[A-Z][a-z]+[A-Z]\w*",  # a word in camel case
    r"\b[A-Z][A-Z_]{2,}\d*\b",  # a state, an error code or an invariant
    r"\b[a-z]+_[a-z_]+\b(?!=)",  # a name with an underscore that is no label of an argument
)
CODE_NAME = re.compile("|".join(CODE_NAMES))
PATIENCE = 4
"""The seconds of CPU time for one test. Some wrong answers never end."""


class Failure(NamedTuple):
    error: Refuted
    picture: Comparison | None


def exercises_with_code(lesson: Lesson) -> list[str]:
    return [exercise.name for exercise in lesson.exercises if exercise.base not in ("Prediction", "Adversary")]


@cache
def wrong_rules(lesson: Lesson) -> list[WrongAnswer]:
    """The wrong answers to the exercises in which a student writes code."""
    with_code = exercises_with_code(lesson)
    harmless = equivalent(lesson)
    answers = [answer for answer in wrong_answers(lesson) if answer.exercise in with_code]
    return [answer for answer in answers if (answer.exercise, answer.what) not in harmless]


def simulated_tests(lesson: Lesson, exercise: str) -> Iterator:
    """The tests of an exercise that need neither parameters nor real servers."""
    tests = getattr(load_module(lesson.folder / "test_exercise.py"), f"Test{exercise}")()
    for name in vars(type(tests)):
        test = getattr(tests, name)
        is_test = name.startswith("test_") and list(inspect.signature(test).parameters) == ["exercise"]
        if is_test and not any(mark.kwargs.get("server") for mark in getattr(test, "pytestmark", ())):
            yield test


def has_other_tests(lesson: Lesson, exercise: str) -> bool:
    """Whether the exercise has tests that `simulated_tests` leaves out."""
    tests = getattr(load_module(lesson.folder / "test_exercise.py"), f"Test{exercise}")
    count = sum(name.startswith("test_") for name in dir(tests))
    return count > len(list(simulated_tests(lesson, exercise)))


def _is_requirement(test) -> bool:
    return is_requirement(SimpleNamespace(function=test))


def requirement_tests(lesson: Lesson, exercise: str) -> list:
    """The tests of an exercise that judge generated cases. Their failures are the ones that a student reads first."""
    return list(filter(_is_requirement, simulated_tests(lesson, exercise)))


def first_failure(lesson: Lesson, answer: WrongAnswer, folder: Path) -> Failure | None:
    """The failure that a student reads first, with its picture. None if only other tests refute this answer."""
    return first_failure_of(lesson, answer.exercise, with_answers(lesson, [answer]), folder)


def first_failure_of(lesson: Lesson, exercise: str, text: str, folder: Path) -> Failure | None:
    """The same for an exercise of a file with this text."""
    file = folder / "exercise.py"
    file.write_text(text, encoding="utf-8")
    module = load_module(file)
    rules = lesson.exercise_named(exercise).rules
    token = filing.set(Filing(folder))
    taught_token = taught.set(taught_in(lesson))
    try:
        for test in sorted(simulated_tests(lesson, exercise), key=_is_requirement, reverse=True):
            promise = first_line(test) or sentence_of(test.__name__)
            title_token = title.set(promise)
            try:
                with rule_limit(in_all=PATIENCE):
                    test(module)
            except Refuted as error:
                if type(error) in (Refuted, NotWritten):
                    with rule_limit(in_all=PATIENCE):
                        add_advice(error, file, exercise, module, str(lesson.folder))
                return Failure(error, picture_of(error, promise, rules, lesson, file))
            finally:
                title.reset(title_token)
    finally:
        filing.reset(token)
        taught.reset(taught_token)
    return None


def untaught_names(lesson: Lesson, failure: Failure) -> set[str]:
    """The names of code in the verdict, its advice and its picture that the lesson never mentions."""
    parts = failure.error.failure
    verdict = "\n".join([parts.reason, parts.headline, *parts.details])
    text = f"{verdict} {failure.picture.in_words() if failure.picture else ''}"
    names = set(CODE_NAME.findall(text)) - taught_in(lesson)
    if failure.picture:  # A student knows the names in their own code.
        own_code = " ".join(f"{line.function} {line.code}" for line in failure.picture.path.lines)
        names -= names_in(own_code)
    names -= {name for name in names if name.endswith("lock__")}  # These are names of znodes, which a case has drawn.
    # Python's own errors are explained where they occur.
    return {name for name in names if not name.endswith("Error") and name != "NoneType"}
