"""Reads single keys from the terminal, with a time limit, so that the program can do other things in between."""

from __future__ import annotations

import os
import signal
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from prompt_toolkit.input import Input

Read = Callable[[float], str]
"""Waits for a key for at most this number of seconds. Returns an empty text if no key was pressed."""

CTRL_C, CTRL_Z, ESCAPE = "\x03", "\x1a", "\x1b"

_typed_ahead: deque[str] = deque()
"""The terminal gives all waiting keys at once. They wait here for their turn, also for a later `single_keys`."""


@contextmanager
def single_keys() -> Iterator[Read]:
    """Let the terminal give each key at once, without Enter. Ctrl-C and Ctrl-Z work as usual."""
    from prompt_toolkit.input import create_input

    terminal = create_input()
    with terminal.raw_mode():
        yield partial(_read, terminal)


def _read(terminal: Input, seconds: float) -> str:
    """The next key. In raw mode Ctrl-C and Ctrl-Z arrive as keys, not as signals. Raises EOFError after a hang-up."""
    if not _typed_ahead:
        _wait_for_input(terminal, seconds)
        _typed_ahead.extend(_waiting_keys(terminal))
    if terminal.closed:
        raise EOFError
    key = _typed_ahead.popleft() if _typed_ahead else ""
    if key == CTRL_C:
        raise KeyboardInterrupt
    if key == CTRL_Z and hasattr(signal, "SIGTSTP"):
        with terminal.cooked_mode():
            os.kill(0, signal.SIGTSTP)  # the whole process group, as the terminal does
    return key


def _wait_for_input(terminal: Input, seconds: float) -> None:
    """Only an event loop can wait for prompt_toolkit's input on every system."""
    import asyncio

    async def wait() -> None:
        ready = asyncio.Event()
        with terminal.attach(ready.set), suppress(TimeoutError):
            await asyncio.wait_for(ready.wait(), seconds)

    asyncio.run(wait())


def _waiting_keys(terminal: Input) -> list[str]:
    """The text that each waiting key has sent.

    prompt_toolkit divides Alt-Q, and any sequence that it does not know, into Escape and plain characters. Those stay
    together here, or they would act as if they had been typed.
    """
    keys = [press.data for press in terminal.read_keys() + terminal.flush_keys() if press.data]
    if ESCAPE in keys:
        first = keys.index(ESCAPE)
        keys[first:] = ["".join(keys[first:])]
    return keys
