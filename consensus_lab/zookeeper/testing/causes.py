"""Finds what lies behind the error of a user's test: a lost connection, or a session that has timed out."""

from collections.abc import Iterator

from consensus_lab.language.sentences import tr

CONNECTION_LOSS = ("ConnectionLoss", "ConnectionLossException")
"""The name of that error in kazoo and in our client, and its name in Java and in some other clients."""
TIMED_OUT = " has timed out: "  # the part of a line in a server's log that reports an expired session
MAX_TIMEOUTS_SHOWN = 5


def has_class_named(error: BaseException, *names: str) -> bool:
    """Work like `isinstance`, but with the names of classes, so that their packages need not be imported."""
    return any(error_class.__name__ in names for error_class in type(error).__mro__)


def is_wrong_result(error: BaseException) -> bool:
    """Return whether this error is a failed check: an assertion, or a call of `pytest.fail`."""
    # pytest's `Failed` is only a BaseException, which tells it apart from a user's class with that name.
    is_pytest_failure = has_class_named(error, "Failed") and not isinstance(error, Exception)
    return isinstance(error, AssertionError) or is_pytest_failure


def is_skip(error: BaseException) -> bool:
    """Return whether a test has ended itself on purpose, with a skip or an xfail of pytest or unittest."""
    return has_class_named(error, "Skipped", "XFailed", "SkipTest")


def most_informative(error: BaseException) -> BaseException:
    """Pick the most informative error out of a group, as a TaskGroup raises it. Any other error is returned as it is.

    A failed check says the most, and a lost connection says the least.
    """
    if not isinstance(error, BaseExceptionGroup):
        return error

    def rank(candidate: BaseException) -> tuple[bool, bool]:
        """Sort failed checks first and lost connections last. False sorts before True."""
        is_failed_check = is_wrong_result(candidate)
        is_connection_loss = connection_loss_behind(candidate) is not None
        return not is_failed_check, is_connection_loss

    candidates = [most_informative(member) for member in error.exceptions]
    return min(candidates, key=rank)


def causes(error: BaseException | None, *, implicit: bool = False) -> Iterator[BaseException]:
    """Yield an error, and then the errors that it wraps with `raise ... from`. A failed check ends the chain.

    With `implicit`, also follow an error that was merely being handled when the next one was raised. The later error
    may then be a wrapper, but it may also be a bug in the handler.
    """
    seen_ids = set()  # the chain may have a cycle
    while error is not None and id(error) not in seen_ids:
        seen_ids.add(id(error))
        yield error
        if is_wrong_result(error):
            return
        implicit_cause = error.__context__ if implicit else None
        error = error.__cause__ or implicit_cause


def connection_loss_behind(error: BaseException | None, *, implicit: bool = False) -> BaseException | None:
    """Return the first ConnectionLoss among the `causes` of an error, or None if there is none."""
    for cause in causes(error, implicit=implicit):
        if has_class_named(cause, *CONNECTION_LOSS):
            return cause
    return None


def timeouts_in(log: str) -> list[str]:
    """Return the lines of a report about the sessions that have timed out in this log, or [] if none has."""
    timeout_lines = [f"    {line}" for line in log.splitlines() if TIMED_OUT in line]
    if not timeout_lines:
        return []
    return [
        tr("A session has timed out by the real clock:"),
        *timeout_lines[:MAX_TIMEOUTS_SHOWN],
        tr("If the test did not mean that, give its client a longer session timeout, such as timeout=60."),
    ]
