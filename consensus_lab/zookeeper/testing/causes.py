"""What lies behind the error of a user's test: a lost connection, or a session that has timed out."""

from __future__ import annotations

from collections.abc import Iterator

from consensus_lab.language.sentences import tr

CONNECTION_LOSS = ("ConnectionLoss", "ConnectionLossException")
"""The names of the error in kazoo and our client; in Java and some others."""
TIMED_OUT = " has timed out: "  # in a server's log
MOST_TIMEOUTS = 5  # in a report


def is_named(error: BaseException, *names: str) -> bool:
    """`isinstance` for the classes of packages that need not be imported."""
    return any(kind.__name__ in names for kind in type(error).__mro__)


def is_wrong_result(error: BaseException) -> bool:
    """Whether a check has failed: an assertion, or `pytest.fail`."""
    return isinstance(error, AssertionError) or (is_named(error, "Failed") and not isinstance(error, Exception))


def is_skip(error: BaseException) -> bool:
    """Whether a test has ended itself on purpose, by the means of pytest or unittest."""
    return is_named(error, "Skipped", "XFailed", "SkipTest")


def innermost(error: BaseException) -> BaseException:
    """The error that says most in a group, as a TaskGroup raises it: a failed check first, a lost connection last."""
    if not isinstance(error, BaseExceptionGroup):
        return error
    return min(map(innermost, error.exceptions), key=lambda it: (not is_wrong_result(it), loss_behind(it) is not None))


def causes(error: BaseException | None, *, implied: bool = False) -> Iterator[BaseException]:
    """An error, and those that it wraps with `raise ... from`. A failed check wraps nothing.

    With `implied`, also those that were being handled when it was raised. That may be a wrapper, or the handler's bug.
    """
    seen = set()
    while error is not None and id(error) not in seen:
        seen.add(id(error))
        yield error
        error = None if is_wrong_result(error) else error.__cause__ or (error.__context__ if implied else None)


def loss_behind(error: BaseException | None, *, implied: bool = False) -> BaseException | None:
    """The ConnectionLoss among the `causes` of an error."""
    return next((each for each in causes(error, implied=implied) if is_named(each, *CONNECTION_LOSS)), None)


def timeouts_in(log: str) -> list[str]:
    """What a report says of the sessions that have timed out in this log."""
    found = [f"    {line}" for line in log.splitlines() if TIMED_OUT in line]
    if not found:
        return []
    return [
        tr("A session has timed out by the real clock:"),
        *found[:MOST_TIMEOUTS],
        tr("If the test did not mean that, give its client a longer session timeout, such as timeout=60."),
    ]
