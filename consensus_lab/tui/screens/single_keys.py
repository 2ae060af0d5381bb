"""Reads single keys without Textual, and with a time limit, so that `learn` can watch a file in between."""

import os
import signal
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from functools import partial
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from prompt_toolkit.input import Input

ReadKey = Callable[[float], str]
"""Waits for a key for at most this number of seconds. Returns an empty text if no key was pressed."""

CTRL_C = "\x03"
CTRL_Z = "\x1a"
ESCAPE = "\x1b"

_typed_ahead: deque[str] = deque()
"""Keys that were read but not handled yet. The terminal delivers all waiting keys at once, but we take only one."""


@contextmanager
def single_keys() -> Iterator[ReadKey]:
    """Let the terminal pass on each key at once, without Enter. The block gets a function that reads one key."""
    from prompt_toolkit.input import create_input

    terminal = create_input()
    with terminal.raw_mode():
        yield partial(_read_key, terminal)


def _read_key(terminal: Input, seconds: float) -> str:
    """Return the next key, or an empty text if none is pressed in time. Raises EOFError after a hang-up."""
    if not _typed_ahead:
        _wait_for_input(terminal, seconds)
        _typed_ahead.extend(_waiting_keys(terminal))
    if terminal.closed:
        raise EOFError
    key = _typed_ahead.popleft() if _typed_ahead else ""
    # In raw mode these two arrive as keys, so we do what the terminal's signals would have done.
    if key == CTRL_C:
        raise KeyboardInterrupt
    if key == CTRL_Z and hasattr(signal, "SIGTSTP"):
        with terminal.cooked_mode():
            os.kill(0, signal.SIGTSTP)  # the whole process group, as the terminal does
    return key


def _wait_for_input(terminal: Input, seconds: float) -> None:
    """Wait until a key is pressed or the time is up. Only an event loop can wait for this input on every system."""
    import asyncio

    async def wait() -> None:
        ready = asyncio.Event()
        with terminal.attach(ready.set), suppress(TimeoutError):
            await asyncio.wait_for(ready.wait(), seconds)

    asyncio.run(wait())


def _waiting_keys(terminal: Input) -> list[str]:
    """Return the text that each waiting key has sent.

    prompt_toolkit divides Alt-Q, and any sequence that it does not know, into Escape and plain characters. We join
    those again, or the characters would act as if they had been typed.
    """
    presses = terminal.read_keys() + terminal.flush_keys()
    keys = [press.data for press in presses if press.data]
    if ESCAPE not in keys:
        return keys
    escape_index = keys.index(ESCAPE)
    escape_sequence = "".join(keys[escape_index:])
    return [*keys[:escape_index], escape_sequence]
