"""The prompt: lines with history and completion, and watch events that are printed above what is being typed."""

from __future__ import annotations

import asyncio
import re
import threading
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from pathlib import Path

from prompt_toolkit import PromptSession
from prompt_toolkit.application import run_in_terminal
from prompt_toolkit.completion import CompleteEvent, Completer, Completion
from prompt_toolkit.document import Document
from prompt_toolkit.key_binding import KeyBindings, KeyPressEvent
from prompt_toolkit.shortcuts import CompleteStyle

from consensus_lab.kernel.harmless import one_line
from consensus_lab.zookeeper.shell.commands import COMMANDS
from consensus_lab.zookeeper.shell.history import LineHistory

PAUSE = 0.1
"""Seconds for which further events are collected, so that a flood of them does not get in the way of typing."""
WORD = re.compile(r"(?:\\.|\S)+")
NEEDS_BACKSLASH = re.compile(r"""[\s'"\\]""")

Children = Callable[[str], list[str]]
"""Returns the names of a node's children, or none if the node cannot be read."""


class ShellCompleter(Completer):
    """Completes a command, an option, or a path. `own` are the names of the shell's own commands."""

    def __init__(self, own: Iterable[str], children: Children) -> None:
        self._names = sorted({*COMMANDS, *own})
        self._children = children

    def get_completions(self, document: Document, complete_event: CompleteEvent) -> Iterator[Completion]:
        line = document.text_before_cursor
        words = WORD.findall(line)
        word = words.pop() if words and line.endswith(words[-1]) else ""
        for known in self._candidates(words[0] if words else "", word):
            if known.startswith(word):
                yield Completion(known, -len(word), display=one_line(known))

    def _candidates(self, command: str, word: str) -> list[str]:
        if command in ("", "help"):
            return [f"{name} " for name in self._names]
        if word.startswith("-") and command in COMMANDS:
            return [f"-{option} " for option in COMMANDS[command][0].options]
        if word.startswith("/"):
            parent = word.rpartition("/")[0]
            children = self._children(re.sub(r"\\(.)", r"\1", parent) or "/")
            return [parent + "/" + NEEDS_BACKSLASH.sub(r"\\\g<0>", child) for child in children]
        return []


class Prompt:
    """Reads lines from a terminal. `write` prints what is given to `print_above`.

    prompt_toolkit's `patch_stdout` would print from a thread of its own, into an event loop that ends with each line.
    An event that arrives together with Enter could then be lost, or be printed after the next command's answer.
    """

    def __init__(self, title: str, history: Path, completer: Completer, write: Callable[[object], None]) -> None:
        keys = KeyBindings()
        keys.add("c-c")(_discard_or_leave)
        self._session: PromptSession[str] = PromptSession(
            one_line(title),
            history=LineHistory(history),
            completer=completer,
            complete_style=CompleteStyle.READLINE_LIKE,
            key_bindings=keys,
            enable_suspend=True,
        )
        self._write = write
        self._lock = threading.RLock()  # for the next two, which the client's thread uses, too
        self._waiting: list[object] = []
        self._wake: Callable[[], object] | None = None  # None unless a line is being typed

    def lines(self) -> Iterator[str]:
        """Yield the typed lines, until Ctrl-D. What was pasted may be several."""
        while (typed := asyncio.run(self.typed())) is not None:
            yield from typed.split("\n")

    def print_above(self, what: object) -> None:
        """Print at once or, if a line is being typed, above it. Any thread may call this."""
        with self._lock:
            if self._wake is None:
                self._write(what)
            else:
                self._waiting.append(what)
                self._wake()

    async def typed(self, *, handle_sigint: bool = True) -> str | None:
        """The next line, or None after Ctrl-D. A caller with a handler of its own for SIGINT turns ours off."""
        arrived = asyncio.Event()
        printing = asyncio.create_task(self._keep_printing(arrived))
        with self._lock:
            self._wake = partial(asyncio.get_running_loop().call_soon_threadsafe, arrived.set)
        try:
            return await self._session.prompt_async(handle_sigint=handle_sigint)
        except EOFError:
            return None
        finally:
            printing.cancel()
            with self._lock:
                self._wake = None
                self._print_waiting()

    async def _keep_printing(self, arrived: asyncio.Event) -> None:
        while await arrived.wait():
            arrived.clear()
            await run_in_terminal(self._print_waiting)
            await asyncio.sleep(PAUSE)

    def _print_waiting(self) -> None:
        with self._lock:
            waiting, self._waiting = self._waiting, []
            for what in waiting:
                self._write(what)


def _discard_or_leave(event: KeyPressEvent) -> None:
    """Ctrl-C discards the line. On an empty line it ends the shell, as it ends every other command."""
    if event.current_buffer.text:
        event.app.exit(result="", style="class:aborting")
    else:
        event.app.exit(exception=KeyboardInterrupt)
