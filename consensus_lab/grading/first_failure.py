"""Makes the first failure that a student reads say why the rule is wrong.

A promise fails with the smallest case and a reason, so it is read before any story of the same exercise. A story's
`expect` only knows a claim about some field. Its reason is the title of its test, and the comment on its line.
"""

from __future__ import annotations

from collections.abc import Iterable
from contextvars import ContextVar
from itertools import groupby
from typing import Any

from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.script_runner import Unmet

JUDGES = frozenset({"keeps", "withstands"})

title: ContextVar[str] = ContextVar("title", default="")
"""The title of the test that is running, in the student's language. Empty outside the tests of a lesson."""


def is_promise(test: Any) -> bool:
    """Whether pytest's test calls a judge of promises. That must be known before it runs, so its code is asked."""
    code = getattr(getattr(test, "function", None), "__code__", None)
    return code is not None and not JUDGES.isdisjoint(code.co_names)


def promises_first(tests: Iterable[Any]) -> list[Any]:
    """Pytest's tests, with the promises of each class before its stories."""
    classes = groupby(tests, key=lambda test: test.parent)
    return [test for _, group in classes for test in sorted(group, key=lambda test: not is_promise(test))]


def in_its_story(error: BaseException | None, line: str) -> str:
    """What has happened instead of this `line` of a script, and which story that breaks."""
    reason, story = translated(str(error)), title.get()
    if not isinstance(error, Unmet):
        reason = tr("the story does not go as the script says: {reason}", reason=reason)
    if not story:
        return reason
    if not isinstance(error, Unmet) or not error.claim:
        return tr('{found}, so the story "{story}" does not come true.', found=reason, story=story)
    comment = line.partition("  # ")[2].strip()
    return tr(
        '{found}, so the story "{story}" does not come true. It needs {claim} here.',
        found=translated(error.found),
        story=story,
        claim=f"{error.claim} ({translated(comment)})" if comment else error.claim,
    )
