"""Makes pytest's debugger work in a lesson's test as it does in any other.

The checks would get in its way. They capture what a rule prints, limit its time, report whatever it raises as its
mistake, and run it again to explain a failure. So we adapt each debugger that pytest starts during such a test. Only
what a user types at its prompt ends the run: a rule that calls `pytest.exit` itself fails as with any other error.

Code that repeats a run must do so under `breakpoints()` or `unnoticed()`, where the debugger never stops.
"""

import pdb
import signal
import sys
import threading
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stdout
from types import FrameType
from typing import Any, NoReturn

import pytest

from consensus_lab.sim.printing import Printed
from consensus_lab.user_code import time_limit
from consensus_lab.user_code.debugging import Quit

QUITTING = "Quitting debugger"  # the words of pytest


class DebuggerHooks:
    """The hooks of a plain run of pytest that concern `breakpoint()`, `pdb.set_trace()` and ``--trace``."""

    def __init__(self) -> None:
        self._pytests_set_trace = pdb.set_trace
        self._usual_hook = sys.breakpointhook  # what `breakpoint()` calls, unless a run is being repeated
        self._is_in_test = False
        self._has_quit = False
        # The frame and the standard output of the rule whose breakpoint is starting a debugger.
        self._breakpoint: tuple[FrameType, object] | None = None

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> Iterator[None]:
        """The student's file is loaded in this phase, and may have a breakpoint outside of its rules."""
        with self._debuggable(item):
            return (yield)

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Iterator[None]:
        with self._debuggable(item):
            return (yield)

    @contextmanager
    def _debuggable(self, item: pytest.Item) -> Iterator[None]:
        """Run a phase of a test. If the user quits the debugger, end pytest, even if some code has caught `Quit`."""
        __tracebackhide__ = True
        if "exercise" not in getattr(item, "fixturenames", ()):
            yield
            return
        self._pytests_set_trace = pdb.set_trace
        self._usual_hook = sys.breakpointhook
        self._is_in_test = True
        try:
            with pytest.MonkeyPatch.context() as patch:
                patch.setattr(pdb, "set_trace", self._set_trace)  # `breakpoint()` calls this, too
                yield
        finally:
            self._is_in_test = False
            time_limit.in_debugger = False
            Printed.echo = None
            if self._has_quit:
                pytest.exit(QUITTING)

    @property
    def _is_repeating(self) -> bool:
        return sys.breakpointhook is not self._usual_hook

    def _set_trace(self, *arguments: Any, **options: Any) -> None:
        """Replaces `pdb.set_trace`."""
        if self._has_quit:
            self._quit()
        if not self._is_repeating:
            self._breakpoint = (sys._getframe(1), sys.stdout)
            self._pytests_set_trace(*arguments, **options)

    def pytest_enter_pdb(self, pdb: Any) -> None:
        """Adapt a new debugger. That of ``--pdb`` starts after the test has ended, so nothing is in its way."""
        if self._is_in_test:
            self._adapt_start(pdb)
            self._adapt_prompt(pdb)

    def _adapt_start(self, debugger: Any) -> None:
        """Stop in the rule, and not in `_set_trace`."""
        if self._breakpoint is None:
            return
        frame, rules_output = self._breakpoint
        self._breakpoint = None
        set_trace = debugger.set_trace
        debugger.set_trace = lambda _: set_trace(frame)
        if isinstance(rules_output, Printed):
            sys.stdout = rules_output  # pytest has just replaced it

    def _adapt_prompt(self, debugger: Any) -> None:
        """Talk to the terminal, limit no time while the user is there, and notice when the user quits."""
        terminal = sys.__stdout__
        interaction = debugger.interaction
        read_commands = debugger.cmdloop

        def interact(*where: Any) -> None:
            if self._is_repeating:  # The user is stepping, or has set a breakpoint with the command `b`.
                return
            time_limit.in_debugger = True
            try:
                with redirect_stdout(terminal):
                    interaction(*where)
            finally:
                # Code that the debugger follows is too slow for its limits, and the user wants its output at once.
                is_following = sys.gettrace() is not None and not debugger.quitting
                time_limit.in_debugger = is_following
                Printed.echo = terminal if is_following else None
                # Ctrl-D quits like `q`. But if an input that is no terminal has ended, only this test fails.
                # pdb remembers no last command at the end of its input.
                is_users_wish = bool(debugger.lastcmd) or sys.stdin.isatty()
                if debugger.quitting and is_users_wish:
                    self._quit()

        def read_until_interrupted(*arguments: Any) -> None:
            try:
                with _usual_ctrl_c():
                    read_commands(*arguments)
            except KeyboardInterrupt:  # pdb would catch this, and prompt again
                debugger.onecmd("quit")

        debugger.stdout = terminal
        debugger.nosigint = True  # Otherwise Ctrl-C after `c` would lead back to the prompt.
        debugger.interaction = interact
        debugger.cmdloop = read_until_interrupted

    def _quit(self) -> NoReturn:
        """End the test, after which `_debuggable` ends pytest.

        No check catches `Quit`. But it would stop an event loop or a thread before its clients have been closed, so
        there the rule fails with pytest's `Exit`, which is an ordinary exception.
        """
        self._has_quit = True
        if _is_in_event_loop() or threading.current_thread() is not threading.main_thread():
            pytest.exit(QUITTING)
        raise Quit


def _is_in_event_loop() -> bool:
    import asyncio  # It is slow to import, and most lessons don't need it.

    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return False
    return True


@contextmanager
def _usual_ctrl_c() -> Iterator[None]:
    """Let Ctrl-C raise KeyboardInterrupt. Under `asyncio.run` it would only cancel a task, which cannot run now."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    previous_handler = signal.signal(signal.SIGINT, signal.default_int_handler)
    try:
        yield
    finally:
        signal.signal(signal.SIGINT, previous_handler)
