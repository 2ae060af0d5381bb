"""The threads that a user's test has besides its own: where they are, and whether they will let Python exit."""

from __future__ import annotations

import sys
import sysconfig
import threading
import traceback
from collections.abc import Collection, Iterable
from pathlib import Path
from traceback import FrameSummary
from types import FrameType
from weakref import WeakSet

OURS = str(Path(__file__).parents[2])
PYTHONS = sysconfig.get_path("stdlib")
LIBRARIES = (PYTHONS, *(sysconfig.get_path(name) for name in ("purelib", "platlib")), OURS, "<frozen")
"""Where code lies that the user did not write."""

POOL = "concurrent.futures.thread"

_abandoned: WeakSet[threading.Thread] = WeakSet()
"""Left by earlier runs, and not to be blamed on a later one."""


def top_frames() -> dict[int, FrameType]:
    """The present frame of each thread, by its id. On a Python that cannot tell, reports name no thread's line."""
    return getattr(sys, "_current_frames", dict)()


def handled_by(thread: threading.Thread) -> BaseException | None:
    """The error that a thread is handling, if this Python can tell."""
    handled: dict[int, object] = getattr(sys, "_current_exceptions", dict)()
    found = handled.get(thread.ident or 0)
    error = found[1] if isinstance(found, tuple) else found  # a tuple before Python 3.12
    return error if isinstance(error, BaseException) else None


def of_user(frames: Iterable[FrameSummary]) -> list[FrameSummary]:
    return [f for f in frames if not f.filename.startswith(LIBRARIES) and "site-packages" not in f.filename]


def place_of(top: FrameType) -> FrameSummary:
    """The line that best says what a thread does: the user's last one, or else that of a library's recipe."""
    frames = traceback.extract_stack(top)
    packages = [frame for frame in frames if "-packages" in frame.filename]
    recipes = [frame for frame in packages if Path(frame.filename).parent.name == "recipe"]
    return (of_user(frames) or recipes or packages or frames)[-1]


def busy(older: Collection[threading.Thread]) -> dict[threading.Thread, FrameSummary]:
    """Where each thread is that works for a test. Of the `older` ones, only a pool's can have been given work."""
    tops, found = top_frames(), {}
    for thread in threading.enumerate():
        if thread not in _abandoned and (top := tops.get(thread.ident or 0)):
            calls = {(frame.f_globals.get("__name__"), frame.f_code.co_name) for frame, _ in traceback.walk_stack(top)}
            is_users = thread not in older and (POOL, "_worker") not in calls
            if (POOL, "run") in calls or (is_users and (not thread.daemon or of_user(traceback.extract_stack(top)))):
                found[thread] = place_of(top)
    return found


def abandon(older: Collection[threading.Thread]) -> None:
    """Let Python exit without the threads of the pools that a failed run has made.

    They are daemons, like the run's own thread, which has started them. Yet at its exit Python waits for each thread of
    each pool, so pytest would print its report and never end. There is no public way to say no: without the
    private table, the report is the same, and pytest ends only when those threads do.
    """
    awaited = getattr(sys.modules.get(POOL), "_threads_queues", {})
    for thread in threading.enumerate():
        if thread.daemon and thread not in older:
            awaited.pop(thread, None)
            _abandoned.add(thread)
