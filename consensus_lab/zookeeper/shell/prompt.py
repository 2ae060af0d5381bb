"""The prompt of `zk shell` and `zk ensemble`: lines with history and completion, and events that are printed above what
is being typed.
"""

from __future__ import annotations

import asyncio
import os
import re
import shutil
import sys
import textwrap
import threading
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from prompt_toolkit import PromptSession
from prompt_toolkit.application import run_in_terminal
from prompt_toolkit.completion import CompleteEvent, Completer, Completion, WordCompleter
from prompt_toolkit.document import Document
from prompt_toolkit.history import History
from prompt_toolkit.key_binding import KeyBindings, KeyPressEvent
from prompt_toolkit.shortcuts import CompleteStyle

from consensus_lab.language.escaping import one_line
from consensus_lab.net.platforms.processes import is_in_foreground
from consensus_lab.zookeeper.shell.commands import COMMANDS

if TYPE_CHECKING:
    from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble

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


# -- the file with the commands of earlier shells ----------------------------------------------------------------------

MOST_LINES = 1000
"""A shell that starts cuts the file to this length."""
EDITLINE = b"_HiStOrY_V2_\n"
"""The first line of a file that editline wrote, which takes the place of readline on macOS."""


class LineHistory(History):
    """One command a line, as readline writes it. If the file cannot be used, the history lasts as long as the shell.

    prompt_toolkit's `FileHistory` has another format, grows without limit, and lets everybody read the file, which
    holds the passwords of `addauth`.
    """

    def __init__(self, path: Path) -> None:
        super().__init__()
        self._path = path

    def load_history_strings(self) -> list[str]:
        """The newest command first. The file is written anew if it was too long, damaged or in editline's format."""
        lines: list[str] = []
        with suppress(OSError):
            found = self._path.read_bytes() if self._path.is_file() else b""
            lines = _commands(found)[-MOST_LINES:]
            if (tidy := _encoded(lines)) != found:
                self._path.write_bytes(tidy)
        return lines[::-1]

    def store_string(self, string: str) -> None:
        """Append at once, so that shells that run side by side keep each other's commands."""
        with suppress(OSError):
            if self._path.is_file() or not self._path.exists():
                self._path.parent.mkdir(parents=True, exist_ok=True)
                with open(self._path, "ab", opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
                    file.write(_encoded([string]))


def _commands(content: bytes) -> list[str]:
    if content.startswith(EDITLINE):  # it writes a space as \040
        content = re.sub(rb"\\([0-3][0-7][0-7])", lambda octal: bytes([int(octal[1], 8)]), content[len(EDITLINE) :])
    return [line.decode("utf-8", "replace") for line in content.splitlines() if line.strip() and b"\0" not in line]


def _encoded(lines: list[str]) -> bytes:
    return "".join(f"{line}\n" for line in lines).encode("utf-8", "replace")


# -- `zk ensemble` at a terminal ---------------------------------------------------------------------------------------
# It has the shell's prompt, with the ensemble's news printed above what is being typed.


class EnsemblePrompt:
    """The lines that a person types to this ensemble. From now on the ensemble prints through it."""

    def __init__(self, ensemble: LocalEnsemble, history: Path) -> None:
        from consensus_lab.zookeeper.serve.local_ensemble import WORDS  # `zk shell` starts sooner without it

        write = ensemble.say
        words = WordCompleter([*WORDS, "leader", "clients"])
        self._prompt = Prompt("ensemble> ", history, words, lambda text: write(wrapped(str(text))))
        self._waiting: deque[str] = deque()  # what was pasted may be several lines
        ensemble.say, ensemble.at_terminal = self._prompt.print_above, True

    async def readline(self) -> bytes:
        """The next line. Ctrl-D, and Ctrl-C on an empty line, stand for quit."""
        if not self._waiting:
            typed = None
            with suppress(KeyboardInterrupt):
                typed = await self._prompt.typed(handle_sigint=False)
            self._waiting += ["quit"] if typed is None else typed.split("\n")
        return f"{self._waiting.popleft()}\n".encode(errors="replace")


def can_prompt() -> bool:
    """Whether a person types and reads here. A job in the background would be stopped if it set up the terminal."""
    with suppress(OSError, ValueError, AttributeError):
        is_terminal = sys.stdin.isatty() and sys.stdout.isatty() and os.environ.get("TERM") != "dumb"
        return is_terminal and is_in_foreground()
    return False


def wrapped(text: str) -> str:
    """Break the lines that are too long for the terminal between words."""
    width = shutil.get_terminal_size().columns
    wrapper = textwrap.TextWrapper(width, subsequent_indent="  ", break_long_words=False, break_on_hyphens=False)
    return "\n".join(wrapper.fill(line) for line in text.split("\n"))
