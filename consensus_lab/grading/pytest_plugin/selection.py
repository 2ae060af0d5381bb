"""Lets ``pytest -k Leader`` select the exercise or stage Leader and nothing else, and tells what the user has named.

pytest looks for such a word anywhere in a test's name, so it would also select `test_rival_leaders_do_no_harm` of a
later stage. A word that is not the whole name of an exercise keeps its usual meaning, and so does any word for the
tests of other files.
"""

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

import pytest

from consensus_lab.grading.pytest_plugin.items import exercise_of

WORD = re.compile(r"[^\s()]+")
OPERATORS = ("and", "or", "not")
OPENING = ":["
CLOSING = "]:"
"""An exercise's tests get its name between these two as a further keyword. -k allows their characters in a word."""


@contextmanager
def with_exact_names(config: pytest.Config, lesson_tests: Sequence[pytest.Item]) -> Iterator[None]:
    """Rewrite the expression of -k while pytest applies it."""
    typed: str = config.option.keyword
    names = {exercise_of(item).lower() for item in lesson_tests}.difference(OPERATORS)
    for item in lesson_tests:
        item.extra_keyword_matches.add(f"{OPENING}{exercise_of(item)}{CLOSING}")

    def exact(match: re.Match[str]) -> str:
        word = match[0]
        if word.lower() not in names:
            return word
        return f"({OPENING}{word}{CLOSING} or ({word} and not {OPENING}))"

    config.option.keyword = WORD.sub(exact, typed)
    try:
        yield
    except pytest.UsageError as error:
        if config.option.keyword == typed:
            raise
        raise pytest.UsageError(f"Wrong expression passed to '-k': {typed}") from error  # the words of pytest
    finally:
        config.option.keyword = typed


def named_exercises(config: pytest.Config, selected: Sequence[pytest.Item], *, is_whole_lesson: bool) -> set[str]:
    """The exercises of these tests that the user has asked for, with a word of -k or with a test's id.

    An editor that runs all tests names each of them, so ids count only if a part of the lesson is selected.
    """
    words = [word.lower() for word in WORD.findall(config.option.keyword) if word not in OPERATORS]
    has_ids = not is_whole_lesson and any("::" in argument for argument in config.args)
    named = set()
    for item in selected:
        class_and_test = item.nodeid.partition("::")[2].lower()
        if has_ids or any(word in class_and_test for word in words):
            named.add(exercise_of(item))
    return named
