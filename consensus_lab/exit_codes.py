"""The exit codes of all commands. Scripts and autograders rely on these numbers, so none may change."""

from enum import IntEnum


class ExitCode(IntEnum):
    """How a command has ended."""

    SUCCESS = 0
    FAILED = 1
    """A check failed: an invariant is violated, or an exercise has not passed."""
    BAD_INPUT = 2
    INCONCLUSIVE = 3
    """Nothing failed, but not all was judged: a limit was reached, or the grader could not do its work."""
    INTERRUPTED = 130
    """Ctrl-C. A shell reports a signal as 128 plus its number."""
    CLOSED_PIPE = 141
