"""Lets a debugger stop in a user's rules: pdb, or the debugger of an editor, if it has started this process."""

import itertools
import sys
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager, redirect_stdout
from contextvars import ContextVar
from types import FrameType
from typing import Any, NamedTuple, TextIO

from consensus_lab.exit_codes import ExitCode
from consensus_lab.language.sentences import tr
from consensus_lab.sim import World
from consensus_lab.sim.printing import Printed, node_of
from consensus_lab.user_code import time_limit
from consensus_lab.user_code.breakpoints import breakpoints

MOST_EARLIER = 6
"""At most this many earlier steps are suggested as other places to stop."""
own_steps: ContextVar[Callable[[], tuple[int, str] | None]] = ContextVar("own_steps", default=lambda: None)
"""A test case that runs one node without a `World` puts a function here that returns the number and the text of its
current step. Such a case ends where it fails."""


class Quit(KeyboardInterrupt):
    """The user has left the debugger. pdb's own BdbQuit would be reported as a mistake of the rule."""


class RuleCall(NamedTuple):
    """One call of the user's code."""

    node: str  # empty if the code is no rule of a node, such as an invariant
    step: int  # 0 if nobody counts steps
    rule: str


@contextmanager
def unnoticed() -> Iterator[None]:
    """In this block, rules neither print nor stop at a breakpoint. Use it for extra runs that a user should not see."""
    previous_echo = Printed.echo  # a stream to which captured output is copied at once
    Printed.echo = None
    try:
        # `Printed` captures all output by step. Nobody reads it here, so all of it counts as step 0.
        with breakpoints(), Printed(lambda: 0):
            yield
    finally:
        Printed.echo = previous_echo


def debugged[T](
    play: Callable[[], T],
    is_own: Callable[[str], bool] | None = None,
    step: int | None = None,
    end: int | None = None,
    suspect: Callable[[T], Any] = lambda _: None,
) -> T:
    """Call `play` so that `breakpoint()` works in the user's rules, and return its result.

    If `is_own` is given, it tells which files are the user's, and the debugger also stops without a breakpoint. It
    stops at the last call of the user's code up to a certain step. That is the `step` that the user has asked for, or
    else the step that `suspect` blames in the result of the run, or else the step `end`.
    """
    terminal = sys.stdout
    own_steps.set(lambda: None)  # forget the step counter of an earlier test case
    time_limit.in_debugger = "pydevd" in sys.modules  # an editor's debugger may stop anywhere, so limit nothing
    try:
        with breakpoints(lambda frame: _stop(frame, terminal)):
            if is_own is None:
                return play()
            stop_index = _choose_call(play, is_own, step, end, suspect)
            if stop_index is None:
                print(tr("Your code is not called before that point, so the debugger has nowhere to stop."))
                return play()
            call_indexes = itertools.count()

            def stop_at_chosen_call(frame: FrameType) -> None:
                if next(call_indexes) >= stop_index:
                    sys.setprofile(None)  # later calls need no watching
                    _stop(frame, terminal)

            return _play_and_report_calls(play, is_own, stop_at_chosen_call)
    except Quit:
        sys.exit(ExitCode.INTERRUPTED)
    finally:
        time_limit.in_debugger = False
        Printed.echo = None


def _choose_call[T](
    play: Callable[[], T],
    is_own: Callable[[str], bool],
    step: int | None,
    end: int | None,
    suspect: Callable[[T], Any],
) -> int | None:
    """Choose the call of the user's code at which the debugger stops. Returns its index among all such calls, or None.

    It is the last call up to the wanted `step`, or else up to the step that `suspect` blames, or else up to `end`. We
    can know which call is the last only afterwards. So we first play the whole run silently, and record the calls.
    """
    calls: list[RuleCall] = []

    def record(frame: FrameType) -> None:
        step_number, _ = _step_of(frame)
        calls.append(RuleCall(node_of(frame), step_number, frame.f_code.co_name))

    last_step = step  # the latest step in which the debugger may stop; None means any step
    blamed = None  # a `narrator.clues.Suspect`, which this layer cannot import
    with unnoticed():
        result = _play_and_report_calls(play, is_own, record)
        if step is None:
            # A test case that runs one node without a `World` counts its steps itself. It stops at its failure, so
            # all of its calls are candidates.
            current_step_of_case = own_steps.get()
            ends_where_it_fails = current_step_of_case() is not None
            last_step = None if ends_where_it_fails else end
            blamed = suspect(result)
    blamed_node = ""
    if blamed:
        print(blamed.heading, blamed.reason)
        blamed_node = blamed.node
        last_step = blamed.number

    def preference(index: int) -> tuple[bool, bool, int]:
        """Prefer a node's rule to an invariant, then a rule of the blamed node, and then the latest call."""
        node = calls[index].node
        return bool(node), node == blamed_node, index

    candidates = [index for index, call in enumerate(calls) if last_step is None or call.step <= last_step]
    if not candidates:
        return None
    chosen = max(candidates, key=preference)
    _explain_stop(calls, calls[chosen], step)
    return chosen


def _explain_stop(calls: list[RuleCall], stop: RuleCall, wanted_step: int | None) -> None:
    """Tell the user why the debugger does not stop in the `wanted_step`.

    If the user has named no step, list the node's earlier steps instead, because the bug is often not in its last rule.
    """
    earlier_rules: dict[int, str] = {}  # the first rule in each earlier step of the same node
    for call in calls:
        if call.node and call.node == stop.node and 0 < call.step < stop.step:
            earlier_rules.setdefault(call.step, call.rule)
    if wanted_step is None and earlier_rules:
        latest_steps = sorted(earlier_rules)[-MOST_EARLIER:]
        steps = ", ".join(f"{step} ({earlier_rules[step]})" for step in latest_steps)
        print(tr("To stop earlier at {node}, give --step one of these: {steps}", node=stop.node, steps=steps))
    elif wanted_step and not any(call.step for call in calls):
        print(tr("This case has no step numbers, so the debugger stops where your code runs last."))
    elif wanted_step and wanted_step != stop.step:
        print(tr("Your code does not run in step {step}, so the debugger stops earlier.", step=wanted_step))


def _play_and_report_calls[T](
    play: Callable[[], T], is_own: Callable[[str], bool], report: Callable[[FrameType], object]
) -> T:
    """Call `play`, and call `report` whenever the library calls a function in a file for which `is_own` is true.

    Python's profiler tells us of each call. It also reports a coroutine each time that it resumes.
    """

    def profile(frame: FrameType, event: str, _: object) -> None:
        if event != "call" or not is_own(frame.f_code.co_filename):
            return
        for caller, _line in traceback.walk_stack(frame.f_back):
            if is_own(caller.f_code.co_filename) and caller.f_code.co_name != "<module>":
                return  # another function of the user's has made this call
        report(frame)

    sys.setprofile(profile)
    try:
        return play()
    finally:
        sys.setprofile(None)


def _step_of(frame: FrameType) -> tuple[int, str]:
    """The number and the choice of the step in which this frame runs. The number is 0 if nobody counts steps."""
    current_step_of_case = own_steps.get()  # set by a test case that runs a node without a `World`
    step_of_case = current_step_of_case()
    if step_of_case:
        return step_of_case
    # Otherwise we look for the call of `World.step` on the stack, and read its arguments.
    for caller, _ in traceback.walk_stack(frame):
        if caller.f_code is World.step.__code__:
            world = caller.f_locals["self"]
            return world.steps + 1, str(caller.f_locals["choice"])
    return 0, ""


def _stop(frame: FrameType, terminal: TextIO) -> None:
    """Hand this frame to the debugger of an editor, if one has started this process, or else to pdb."""
    time_limit.in_debugger = True
    Printed.echo = terminal  # from now on, what rules print appears at once
    number, choice = _step_of(frame)
    if number:
        print(tr("Step {number}: {choice}", number=number, choice=choice), file=terminal)
    pydevd = sys.modules.get("pydevd")  # the engine of debugpy, whose own `breakpoint` takes no frame
    if pydevd:
        pydevd.settrace(suspend=True, trace_only_current_thread=True, stop_at_frame=frame)
        return
    import pdb

    class Debugger(pdb.Pdb):
        """pdb, but it talks to the terminal even while the output of rules is captured, and it quits with `Quit`."""

        has_quit = False

        def interaction(self, *where: Any) -> None:
            with redirect_stdout(terminal):
                super().interaction(*where)
            if self.has_quit:
                raise Quit

        def set_quit(self) -> None:
            self.has_quit = True  # pdb's loop would catch an exception here, and prompt again

    with redirect_stdout(terminal):
        print(tr("p NAME shows a value, n runs a line, s enters a call, ll lists the rule, c continues, q quits."))
        debugger = Debugger(nosigint=True)
    debugger.set_trace(frame)
