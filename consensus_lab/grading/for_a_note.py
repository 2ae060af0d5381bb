"""Checks that cost no points.

An answer that followed the task of an earlier release keeps its points. If we later find a case that this task never
mentioned, a test tries that case last, and the student gets a note about what the answer lacks.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from consensus_lab.grading.findings import NotJudged, Refuted
from consensus_lab.grading.judged import notes, tally


@contextmanager
def for_a_note(sentence: str) -> Iterator[None]:
    """If the checks in this block fail, add `sentence` as a note, and let the test pass all the same.

    The sentence must be true of every answer that fails these checks, after it has passed the rest of the test.
    """
    survived_before = tally.copy()
    try:
        yield
    except Refuted as failure:
        # The answer has not survived these cases, so they must not be counted as if it had.
        tally.clear()
        tally.update(survived_before)
        if not isinstance(failure, NotJudged) and sentence not in notes.shortcomings:
            notes.shortcomings.append(sentence)
