"""Lets one page or one listing read the course's files once, although it asks for them in many places.

A teacher may edit a lesson or a lecture while the program runs, so we keep nothing beyond such a block:

    >>> @once_per_reading
    ... def chapters() -> tuple[str, ...]:
    ...     print("reading")
    ...     return ("Paxos", "Raft")
    >>> with reading_once():
    ...     chapters() == chapters()
    reading
    True
    >>> chapters()
    reading
    ('Paxos', 'Raft')
"""

import threading
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager
from functools import wraps
from typing import Any

from consensus_lab.language.sentences import language


class _Reading(threading.local):
    """A `ContextVar` would not do, because a task that is started in a block would keep its results forever."""

    results: dict[Hashable, Any] | None = None


_reading = _Reading()


@contextmanager
def reading_once() -> Iterator[None]:
    """The block must not write a lesson or change the working folder, and must not wait for the user or a process."""
    if _reading.results is not None:
        yield  # The enclosing block goes on.
        return
    _reading.results = {}
    try:
        yield
    finally:
        _reading.results = None


def once_per_reading[**Arguments, Result](read: Callable[Arguments, Result]) -> Callable[Arguments, Result]:
    """Mark a function that reads files. Within `reading_once`, its callers share a result, so none may change it."""

    @wraps(read)
    def shared(*arguments: Arguments.args, **named: Arguments.kwargs) -> Result:
        results = _reading.results
        if results is None:
            return read(*arguments, **named)
        key = (read, language(), arguments, *named.items())
        if key not in results:
            results[key] = read(*arguments, **named)
        result: Result = results[key]
        return result

    return shared
