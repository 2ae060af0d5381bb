"""Consensus protocols to read, step, break and run: 2PC, 3PC, Paxos, leader election, ZAB, ZooKeeper.

This module holds the version and imports no layer, so each layer can be used without the ones above it. It is the first
code of ours in every command and in every child process, so it also keeps Ctrl-C from printing a traceback.

PYTEST_DONT_REWRITE: the package has a plugin for pytest, which would else warn if it was imported before pytest ran.
"""

import sys


def _is_interrupt(error: BaseException | None) -> bool:
    """Whether Ctrl-C has caused this error. Python wraps it in another one in some places, as in `__set_name__`."""
    return error is not None and (isinstance(error, KeyboardInterrupt) or _is_interrupt(error.__context__))


def _interrupt_quietly() -> None:
    """Hide Ctrl-C where no handler of a command can catch it: during the imports, in a finaliser, and at the exit."""
    uncaught, unraisable = sys.excepthook, sys.unraisablehook

    def end(kind: type[BaseException], error: BaseException, *where: object) -> None:
        if _is_interrupt(error):
            sys.exit(130)  # ExitCode.INTERRUPTED, whose import may be what was interrupted
        uncaught(kind, error, error.__traceback__)

    sys.excepthook = end
    sys.unraisablehook = lambda lost: None if _is_interrupt(lost.exc_value) else unraisable(lost)


def _is_the_program() -> bool:
    """Whether Python runs `consensus-lab` or one of our modules. A program that imports us keeps its tracebacks."""
    if sys.argv[:1] == ["-m"]:  # Python is still looking for the module
        return sys.orig_argv[-len(sys.argv)].removeprefix("-m").partition(".")[0] == __name__
    return "".join(sys.argv[:1]).removesuffix(".exe").endswith("consensus-lab")


if _is_the_program():
    _interrupt_quietly()

from consensus_lab.old_versions.import_paths import install  # noqa: E402 - its imports take milliseconds

__version__ = "0.6.0"

install()
