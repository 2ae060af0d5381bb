"""Stop a user's own code if it never ends.

The limits count processor time: a rule that takes microseconds is not stopped because the machine is busy. Code that
sleeps or waits for input uses no processor time, so it is stopped after IDLE seconds in which it used none.

A timer interrupts the main thread several times a second, and we check what runs there. We call one such check a
*look*, and the time between two looks a *pause*. Outside the main thread, only `call_with_limit` has an effect. A
single call into C, such as ``10**10**10``, cannot be interrupted.

Nor can Python's garbage collector, which may take seconds in a large process and begin in any rule. So we count at most
two pauses for the time between two looks, and code is stopped only if several looks have found it running.

`except Exception` does not catch TimeLimit, but a bare `except:` catches every exception. If the next look finds
that a user's function has caught it and still runs, `_unwind` forces that function to end.
"""

import _thread
import dis
import gc
import math
import signal
import sys
import threading
import time
import traceback
import weakref
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from functools import partial
from types import FrameType
from typing import Any, NoReturn, Protocol

from consensus_lab.kernel import Process
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import is_users_file

PATIENCE = 1.0
"""Seconds of processor time that one rule may take. It should take microseconds."""
LOOKS = 10
"""How often a timer interrupts the running code during that time, so that we can look at it."""
IDLE = 5.0
"""Seconds that code may sleep or wait."""
LONGEST_TRACED_CALL = 30.0
"""The same outside the main thread, where we cannot tell waiting from a busy machine."""
PRINTING_FUNCTIONS = frozenset({"print", "pprint"})
LOOKS_FOR_PRINTING = 3
"""Printing is slow, so even a loop that ends can run out of time. We say so if one of this many last looks saw it."""

_INNERMOST: ContextVar[_Watch | None] = ContextVar("innermost", default=None)
"""Limits can be nested. This is the `_Watch` that keeps the time for the innermost one."""


class WebWorker(Protocol):
    """What a browser's worker offers in place of an operating system. See player/worker.js."""

    def clock(self) -> float:
        """Seconds of processor time. Pyodide's own `time.process_time` follows the wall clock, and soon overflows."""

    def timer(self, number: int, pause: float) -> float:
        """Send the signal with this `number` every `pause` seconds, or never if that is 0. Returns the previous pause.

        A timer that is running is not restarted. Otherwise many short limits in a row would keep postponing its signal.
        """

    def tell(self, progress: str) -> None:
        """Send JSON to the page at once."""

    def abort(self, stack: str) -> None:
        """Ask the page to end this worker, which is stuck at this place."""


web_worker: WebWorker | None = None
"""The worker that this Python runs in, if it runs in a browser."""


in_debugger = False
"""While this is set, nothing is limited."""


def enter_browser(worker: WebWorker) -> None:
    """Use this worker's clock and timers from now on."""
    global web_worker
    web_worker = worker


def in_browser() -> bool:
    return web_worker is not None


def processor_time() -> float:
    return time.process_time() if web_worker is None else web_worker.clock()


def sleep_in_browser(seconds: float) -> None:
    """Replaces `time.sleep` in a browser, where a worker gets no timer signals while it sleeps.

    We do not wait. Instead we raise at once all signals that the time limit would have got in that time, so that a rule
    which sleeps for too long is still stopped.
    """
    watch = _INNERMOST.get()
    if watch is None:
        return
    missed_signals = math.ceil(seconds / watch.pause - 0.5)  # one every `pause` seconds, rounded to the nearest
    for _ in range(missed_signals):
        signal.raise_signal(signal.SIGALRM)


def time_limit(seconds: float) -> AbstractContextManager[None]:
    """Raise TimeLimit in this block after this much processor time."""
    return rule_limit(in_all=seconds, roles=())  # without roles, no method counts as a rule with its own limit


@contextmanager
def rule_limit(
    endless: set[str] | None = None,
    in_all: float = math.inf,
    roles: tuple[type, ...] = (Process,),
    ticked: Callable[[], None] | None = None,
) -> Iterator[None]:
    """In this block, raise TimeLimit in any call of a rule that uses more than PATIENCE seconds of processor time.

    - `endless` collects the names of the classes in which a rule was stopped. Their later calls get less time.
    - `in_all` is a limit in seconds for the whole block.
    - `roles` are the classes whose methods count as rules.
    - `ticked` is called at each periodic check, until something has been stopped. A nested limit takes over the timer
      of the outer one, and so by default also its `ticked`.
    """
    outer = _INNERMOST.get()
    if ticked is None and outer is not None:
        ticked = outer.ticked
    watch = _Watch(set() if endless is None else endless, in_all, roles, ticked)
    token = _INNERMOST.set(watch)
    try:
        with ticking(watch.look, watch.pause):
            yield
    finally:
        _INNERMOST.reset(token)
        watch.raised = None  # its traceback holds all that the rule has allocated
        watch.first_seen.clear()


@dataclass
class _Watch:
    """Keeps the time for one limit, and stops the code that exceeds it.

    A timer calls `look` every `pause` seconds, with the frame that it has interrupted.
    """

    endless: set[str]  # the names of the classes in which a rule has been stopped
    in_all: float  # the limit for the whole block, in seconds
    roles: tuple[type, ...]  # the classes whose methods count as rules
    ticked: Callable[[], None] | None  # a callback for each look

    def __post_init__(self) -> None:
        self.pause = min(PATIENCE, self.in_all) / LOOKS  # the seconds between two looks
        self.last_reading = processor_time()
        self.now = 0.0  # the processor time that counts, which leaves out long gaps between two looks
        self.began = 0.0  # the value of `now` from which `in_all` is measured
        self.rule: FrameType | None = None  # the call of a rule that ran at the last look
        self.rule_began = 0.0  # the value of `now` when that call began
        self.idle = 0.0  # the seconds in a row in which almost no processor time was used
        self.raised: TimeLimit | None = None  # the error that the last look has raised
        self.first_seen: dict[FrameType, float] = {}  # the calls at the last look, each with `now` at its first look
        self.was_printing: deque[bool] = deque(maxlen=LOOKS_FOR_PRINTING)  # at each of the last looks

    def look(self, frame: FrameType | None) -> None:
        """Raise TimeLimit if the code that runs in this frame has run or waited for too long. A timer calls this."""
        if in_debugger or _is_collecting(frame) or _is_unwinding(frame):
            return
        self._raise_again_if_caught(frame)
        previous_look = self.now
        self._advance_clock()
        self._note_calls(frame)
        self.was_printing.append(_is_printing(frame))
        if self.ticked is not None:
            self.ticked()

        rule = call_of(frame, self.roles)  # the frame of the rule that is running, if any
        class_name = "" if rule is None else type(rule.f_locals["self"]).__qualname__
        # `endless` has the classes in which a rule was stopped before. They get only a fraction of the usual time.
        divisor = LOOKS if class_name in self.endless else 1
        allowed_time = PATIENCE / divisor
        if rule is not self.rule:  # another call is running than at the last look
            self.rule = rule
            self.rule_began = previous_look
        elif rule is not None and self.now - self.rule_began >= allowed_time * 0.9:
            # The factor 0.9 allows for the timer, which follows the wall clock and so runs ahead of processor time.
            self.endless.add(class_name)
            self._stop(too_long(allowed_time, while_printing=any(self.was_printing)))

        # Waiting is limited only inside a rule or under a limit for the whole block, because a command may rightly wait
        # for other processes. It is never limited under a tracer, which may be a debugger that waits for its user.
        is_limited = rule is not None or self.in_all < math.inf
        if not is_limited:
            self.idle = 0.0  # Otherwise a quiet server's wait for messages would be charged to its next rule.
        elif self.idle >= IDLE / divisor and sys.gettrace() is None:
            if class_name:
                self.endless.add(class_name)
            self._stop(f"it waited for {self.idle:g} seconds; does it sleep, or wait for input?")
        if self.now - self.began >= self.in_all:  # the limit for the whole block
            self.began = self.now  # start again, because the code that reports the error needs time, too
            self._stop(too_long(self.in_all, while_printing=any(self.was_printing)))

    def _raise_again_if_caught(self, frame: FrameType | None) -> None:
        """If a user's bare ``except:`` has swallowed the TimeLimit from our last check, force that function to end."""
        error = self.raised
        self.raised = None
        if error is None or sys.gettrace() is not None:  # `_unwind` would displace another tracer
            return
        frames = _up_to_handler(frame, error)
        if frames:
            self.raised = error  # a function further out may catch it, too
            _unwind(frames, error)

    def _advance_clock(self) -> None:
        """Count the processor time since the last check, and note whether the code was idle.

        We count at most two intervals of the timer, so that a long garbage collection is not charged to a rule.
        """
        reading = processor_time()
        elapsed = min(reading - self.last_reading, 2 * self.pause)
        self.last_reading = reading
        self.now += elapsed
        # Even idle code uses a little time, for our check. Busy code gets more than 1%, even on a crowded machine.
        was_idle = elapsed < self.pause / 100
        self.idle = self.idle + self.pause if was_idle else 0.0

    def _note_calls(self, frame: FrameType | None) -> None:
        """Remember which calls are running, the innermost first, and since when."""
        running = {}
        while frame is not None:
            running[frame] = self.first_seen.get(frame, self.now)
            frame = frame.f_back
        self.first_seen = running

    def _stuck_lines(self) -> Iterator[tuple[str, int, str]]:
        """Yield the file, the current line and the function of each call that does not return, the innermost first.

        An endless loop spends most of its time in the functions that it calls, so a look usually interrupts one of
        those. Such a call is not to blame, and we recognize it because it has only just begun.
        """
        is_waiting = self.idle > self.pause  # Processor time says nothing about the age of a call that waits.
        for frame, first_seen in self.first_seen.items():
            has_lasted = self.now - first_seen >= self.pause / 10
            if (has_lasted or is_waiting) and frame.f_lineno is not None:
                yield frame.f_code.co_filename, frame.f_lineno, frame.f_code.co_name

    def _stop(self, reason: str) -> NoReturn:
        """Interrupt the running code by raising TimeLimit."""
        self.ticked = None  # the periodic callback ends with the first stop
        self.raised = TimeLimit(reason)  # kept, so that the next look can tell whether a user's code has caught it
        self.raised.stuck_at = tuple(self._stuck_lines())
        self.idle = 0.0
        raise self.raised


def call_with_limit[T](function: Callable[[], T]) -> T:
    """Call a function on any thread, and raise TimeLimit in it after PATIENCE seconds of processor time.

    No signal reaches a thread other than the main one, so there we trace the call. That suits only short calls.
    """
    if threading.current_thread() is threading.main_thread():
        with time_limit(PATIENCE):
            return function()
    if sys.gettrace() is not None:  # An outer call already has a limit, or a debugger is at work.
        return function()
    watch = _TracingWatch()
    sys.settrace(watch.enter)
    try:
        return function()
    finally:
        watch.stopped_frames.clear()
        sys.settrace(None)


class _TracingWatch:
    """Keeps the time for one call, by a look before each instruction of a user's code."""

    def __init__(self) -> None:
        self.stopped_frames: list[FrameType] = []
        self._readings = (time.thread_time(), time.monotonic())
        self._used = 0.0  # seconds of processor time
        self._waited = 0.0  # seconds on the wall clock

    def enter(self, frame: FrameType, event: str, _: object) -> Any:
        if not is_users_file(frame.f_code.co_filename):
            return None
        frame.f_trace_opcodes = True  # A loop within one line may never begin a new line.
        return self._look

    def _look(self, frame: FrameType, event: str, _: object) -> Any:
        processor_before, wall_before = self._readings
        processor, wall = self._readings = (time.thread_time(), time.monotonic())
        # One long gap proves nothing. It may be a garbage collection, or the machine was asleep.
        self._used += min(processor - processor_before, PATIENCE / LOOKS)
        self._waited += min(wall - wall_before, IDLE)
        if self._used >= PATIENCE:
            self._stop(frame, too_long(PATIENCE, while_printing=_is_printing(frame)))
        if self._waited >= LONGEST_TRACED_CALL:
            self._stop(frame, f"it waited for {LONGEST_TRACED_CALL:g} seconds; does it sleep, or wait for input?")
        return self._look

    def _stop(self, innermost: FrameType, reason: str) -> NoReturn:
        for frame, _ in traceback.walk_stack(innermost):
            if frame.f_trace == self._look:
                self.stopped_frames.append(frame)
        _unwind(self.stopped_frames, TimeLimit(reason))


def _up_to_handler(frame: FrameType | None, error: TimeLimit) -> list[FrameType]:
    """The user's frames from this one up to the one that has caught the error.

    The list is empty if our own code has caught the error, or if the function that caught it has ended.
    """
    # A traceback begins at the frame in which its error was caught.
    catcher = error.__traceback__.tb_frame if error.__traceback__ else None
    users_frames = []
    while frame is not None and frame.f_code.co_name != "__exit__":  # there the error is still on its way out
        if is_users_file(frame.f_code.co_filename):
            users_frames.append(frame)
            if frame is catcher:
                return users_frames
        frame = frame.f_back
    return []


def _unwind(frames: list[FrameType], error: TimeLimit) -> NoReturn:
    """Force these frames to end, although their code catches every exception.

    We raise the error now, and install a trace function that raises it again before each further line. The lines of an
    ``except:`` block are outside of its ``try``, so the error gets past one handler each time.

    Python removes a trace function that has raised. So we attach a finalizer to it, which installs a new one. On an
    interpreter where that does not work, the error still gets past one handler.
    """

    def trace(frame: FrameType, event: str, _: object) -> None:
        if not frames:
            return
        if event == "return" and frame is frames[-1]:  # the function that caught the error has ended
            frames.clear()
            sys.settrace(None)
        elif event == "line":
            next_instruction = dis.opname[frame.f_code.co_code[frame.f_lasti]]
            # Before this instruction of a `with` we must not raise, or the error would count as handled for ever.
            if next_instruction != "PUSH_EXC_INFO":
                raise error

    def install(frame: FrameType) -> None:
        if not frames:
            return
        tracer = partial(trace)  # a new object that only the frame will hold, so it dies when Python drops it
        frame.f_trace = tracer
        finalizer = weakref.finalize(tracer, install, frame)
        finalizer.atexit = False
        sys.settrace(lambda *_: None)  # a frame's tracer is called only while some global tracer is set

    for frame in frames:
        install(frame)
    raise error


def _is_unwinding(frame: FrameType | None) -> bool:
    """Whether this frame runs one of the functions inside `_unwind`.

    We must not raise TimeLimit there. The tracer could miss the end of the last frame, and would never be removed.
    """
    return frame is not None and frame.f_globals is globals() and frame.f_code.co_qualname.startswith("_unwind.")


def stopped_at(error: BaseException) -> str | None:
    """The sentence for a TimeLimit that has struck outside of a step, with the user's line. None for other errors."""
    if not isinstance(error, TimeLimit):
        return None
    place = ""
    for frame in traceback.extract_tb(error.__traceback__):  # the innermost frame of the user's wins
        if is_users_file(frame.filename):
            place = f"{frame.filename}, line {frame.lineno}: "
    return f"{place}TimeLimit: {error}"


def _is_collecting(frame: FrameType | None) -> bool:
    """Whether this frame runs inside a finalizer or a callback of the garbage collector.

    We must not raise TimeLimit there, because Python would only print it and go on.
    """
    callbacks = {getattr(callback, "__code__", None) for callback in (*gc.callbacks, weakref.finalize.__call__)}
    while frame is not None and frame.f_code not in callbacks:
        frame = frame.f_back
    return frame is not None


def _is_printing(frame: FrameType | None) -> bool:
    """Whether this frame, or one that has called it, is at a line that prints."""
    while frame is not None:
        if not PRINTING_FUNCTIONS.isdisjoint(frame.f_code.co_names):
            for instruction in dis.get_instructions(frame.f_code):
                is_on_line = instruction.line_number == frame.f_lineno
                if is_on_line and instruction.opcode in dis.hasname and instruction.argval in PRINTING_FUNCTIONS:
                    return True
        frame = frame.f_back
    return False


def too_long(seconds: float, *, while_printing: bool = False) -> str:
    # These are whole sentences, so that each has its translation.
    if while_printing and seconds == 1:
        return "it ran for 1 second; does it print too much, or is there a loop that never ends?"
    if while_printing:
        return f"it ran for {seconds:g} seconds; does it print too much, or is there a loop that never ends?"
    if seconds == 1:
        return "it ran for 1 second; is there a loop that never ends?"
    return f"it ran for {seconds:g} seconds; is there a loop that never ends?"


def was_stopped_while_printing(error: BaseException) -> bool:
    """Only the question at the end of the error's text tells."""
    _, _, question = too_long(PATIENCE, while_printing=True).partition(";")
    return isinstance(error, TimeLimit) and str(error).endswith(question)


def call_of(frame: FrameType | None, roles: tuple[type, ...]) -> FrameType | None:
    """The frame of the rule in which this frame runs, or None. A rule is a method of one of the classes in `roles`.

    We take the outermost such frame, because an endless rule may keep calling short methods of its own class.
    """
    outermost = None
    while frame is not None and roles:
        if isinstance(frame.f_locals.get("self"), roles):
            outermost = frame
        frame = frame.f_back
    return outermost


Look = Callable[[FrameType | None], None]
"""A function that a timer calls regularly, with the frame that it has interrupted."""


@contextmanager
def ticking(look: Look, pause: float) -> Iterator[None]:
    """Call `look` with the present frame of the main thread, every `pause` seconds."""
    if web_worker is not None:
        with _handling(signal.SIGALRM, look):
            outer_pause = web_worker.timer(signal.SIGALRM.value, pause)
            try:
                yield
            finally:
                web_worker.timer(signal.SIGALRM.value, outer_pause)
    elif threading.current_thread() is not threading.main_thread() or sys.platform == "emscripten":
        yield  # WebAssembly by itself has neither timers nor threads
    elif hasattr(signal, "setitimer"):
        with _handling(signal.SIGALRM, look):
            outer = signal.setitimer(signal.ITIMER_REAL, pause, pause)
            try:
                yield
            finally:
                signal.setitimer(signal.ITIMER_REAL, *outer)  # a limit around this one goes on
    else:
        with ticking_by_thread(look, pause):
            yield


@contextmanager
def ticking_by_thread(look: Look, pause: float) -> Iterator[None]:
    """Like `ticking`, for systems without an interval timer, such as Windows. A thread simulates the signal."""
    block_has_ended = threading.Event()

    def tick() -> None:
        while not block_has_ended.wait(pause):
            _thread.interrupt_main(signal.SIGTERM)

    usual_sleep = time.sleep

    def sleep_in_parts(seconds: float) -> None:
        """A simulated signal does not wake a sleeping thread, so it must wake by itself to be looked at."""
        while seconds > pause:
            usual_sleep(pause)
            seconds -= pause
        usual_sleep(seconds)

    with _handling(signal.SIGTERM, look):
        timer_thread = threading.Thread(target=tick, daemon=True)
        timer_thread.start()
        try:
            time.sleep = sleep_in_parts  # type: ignore[assignment]
            yield
        finally:
            time.sleep = usual_sleep
            block_has_ended.set()
            timer_thread.join()


@contextmanager
def _handling(number: signal.Signals, look: Look) -> Iterator[None]:
    """In this block the signal calls `look` with the frame that it has interrupted."""
    has_ended = False
    is_looking = False

    def handle(_: int, frame: FrameType | None) -> None:
        nonlocal is_looking
        # On a busy machine, the next signal may interrupt this handler. If it raised there, `_unwind` would be left
        # half done, with a tracer that keeps every later look from trying again.
        if has_ended or is_looking:
            return
        is_looking = True
        try:
            look(frame)
        finally:
            is_looking = False

    previous_handler = signal.signal(number, handle)
    try:
        yield
    finally:
        has_ended = True  # a signal may still be pending, and must not raise anything here
        signal.signal(number, previous_handler)
