"""A child process that calls functions for us.

The site is made in such processes for two reasons. They use several cores, and a new one runs the code as it is on disk
now, whereas a server that has been running for a while still has the modules that it imported at its start.
"""

import gc
import os
import pickle
import subprocess
import sys
import threading
import traceback
from collections.abc import Callable
from contextlib import AbstractContextManager, suppress
from queue import SimpleQueue
from typing import IO, Any, cast

from consensus_lab.installation import python_command
from consensus_lab.language.bad_input import BadInput
from consensus_lab.net.platforms.processes import end_group, lower_priority, start_apart
from consensus_lab.plugins.descriptor import COURSE_FIRST
from consensus_lab.site.sources import BuildFailed

PROGRAM = "import sys; sys.path[:] = sys.argv[1:]; from consensus_lab.site.cache.workers import serve; serve()"
"""What a worker runs. It gets our module search path as its arguments, so that it imports the same packages."""
ENVIRONMENT = {
    COURSE_FIRST: "1",  # The chapters show the course's own protocols, whatever else is installed.
    "NO_MKDOCS_2_WARNING": "1",  # Otherwise the theme prints an advertisement whenever it is imported.
}
OBJECTS_BETWEEN_COLLECTIONS = 200_000
"""Look for reference cycles only rarely. A worker keeps millions of small objects, and few of them form cycles."""


class WorkerClosed(Exception):
    """The worker was closed before it could answer."""


class Worker(AbstractContextManager["Worker"]):
    """A process that starts at the first call, and handles one call at a time. It never outlives its parent."""

    def __init__(self, *, in_background: bool = False) -> None:
        self._in_background = in_background  # whether it gives way to other processes
        self._process: subprocess.Popen[bytes] | None = None
        self._is_closed = False
        self._calling = threading.Lock()
        self._starting = threading.Lock()  # guards `_process` and `_is_closed`

    def call[**Arguments, Result](
        self, function: Callable[Arguments, Result], *args: Arguments.args, **kwargs: Arguments.kwargs
    ) -> Result:
        """Call a module's function in the worker. Raises BuildFailed if it fails, or WorkerClosed."""
        request = pickle.dumps((function, args, kwargs))
        with self._calling:
            process = self._started()
            assert process.stdin is not None
            assert process.stdout is not None
            try:
                _send(request, process.stdin)
                failure, result = pickle.load(process.stdout)
            except OSError, EOFError, pickle.UnpicklingError:
                self._end_process()
                _close_pipes(process)
                if self._is_closed:
                    raise WorkerClosed from None
                raise BuildFailed("a process that makes parts of the site has ended unexpectedly") from None
        if failure:
            raise BuildFailed(failure)
        return cast("Result", result)

    def close(self) -> None:
        """End the process at once, even in the middle of a call from another thread."""
        with self._starting:
            self._is_closed = True
        process = self._end_process()
        if process is not None:
            with self._calling:  # A call that was under way has failed by now, and no longer uses the pipes.
                _close_pipes(process)

    def __exit__(self, *exception: object) -> None:
        self.close()

    def _started(self) -> subprocess.Popen[bytes]:
        with self._starting:
            if self._is_closed:
                raise WorkerClosed
            if self._process is None:
                command = python_command("-c", PROGRAM, *sys.path)
                pipes: dict[str, Any] = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
                # The worker gets a process group, but no session. Linux compares priorities only within a session.
                self._process = start_apart(command, env=os.environ | ENVIRONMENT, **pipes)
                if self._in_background:
                    lower_priority(self._process)
            return self._process

    def _end_process(self) -> subprocess.Popen[bytes] | None:
        with self._starting:
            process = self._process
            self._process = None
        if process is not None:
            end_group(process)
        return process


def _send(message: object, pipe: IO[bytes]) -> None:
    pipe.write(pickle.dumps(message))
    pipe.flush()


def _close_pipes(process: subprocess.Popen[bytes]) -> None:
    for pipe in filter(None, (process.stdin, process.stdout)):
        with suppress(OSError):
            pipe.close()


# -- inside the worker -------------------------------------------------------------------------------------------------


def serve() -> None:
    """Answer the parent's calls until it closes our standard input."""
    gc.set_threshold(OBJECTS_BETWEEN_COLLECTIONS)
    # Keep the two pipes for ourselves. A rule that prints or reads must not get in the way of calls and answers.
    from_parent = os.fdopen(os.dup(0), "rb")
    to_parent = os.fdopen(os.dup(1), "wb")
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(2, 1)

    requests: SimpleQueue[bytes] = SimpleQueue()
    threading.Thread(target=_read_requests, args=(from_parent, requests), daemon=True).start()
    while True:
        reply = _reply_to(requests.get())
        with suppress(OSError):  # If the parent is gone, the other thread ends this process.
            _send(reply, to_parent)


def _read_requests(from_parent: IO[bytes], requests: SimpleQueue[bytes]) -> None:
    """Pass on each request, and end the process when the parent has gone, even if a rule is in an endless loop."""
    try:
        while True:
            requests.put(pickle.load(from_parent))
    finally:
        os._exit(0)


def _reply_to(request: bytes) -> tuple[str, Any]:
    """Return a sentence on why the call has failed, or else "" and its result."""
    try:
        function, args, kwargs = pickle.loads(request)  # This imports the function's module, which may fail, too.
        return "", function(*args, **kwargs)
    except Exception as error:
        return explanation_of(error), None


def explanation_of(error: Exception) -> str:
    """Describe an error for an author. If code has raised it unexpectedly, name the place instead of a traceback."""
    if isinstance(error, BadInput):
        return str(error)
    if isinstance(error, SyntaxError):
        return f"{error.filename}, line {error.lineno}: {error.msg}"
    place = traceback.extract_tb(error.__traceback__)[-1]
    return f"{place.filename}, line {place.lineno}: {type(error).__name__}: {error}"
