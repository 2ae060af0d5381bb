"""The prompt of `zk shell` and `zk ensemble`.

It has history and completion, and it prints events above the line that is being typed.
"""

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
from consensus_lab.zookeeper.shell.usage import QUOTES

if TYPE_CHECKING:
    from consensus_lab.zookeeper.serve.local_ensemble import LocalEnsemble

PAUSE = 0.1
"""The seconds for which further events are collected, so that a flood of them does not get in the way of typing."""
WORD = re.compile(r"""'[^']*'?|"[^"]*"?|\S+""", re.ASCII)
"""Matches a typed word. One in quotes may contain spaces, and may still lack its closing quote."""

Children = Callable[[str], list[str]]
"""Returns the names of a node's children, or an empty list if the node cannot be read."""


class ShellCompleter(Completer):
    """Completes a command, an option, or a path. `built_in` names the commands that are not in COMMANDS, like quit."""

    def __init__(self, built_in: Iterable[str], children: Children) -> None:
        self._command_names = sorted({*COMMANDS, *built_in})
        self._children = children

    def get_completions(self, document: Document, complete_event: CompleteEvent) -> Iterator[Completion]:
        line = document.text_before_cursor
        words = WORD.findall(line)
        # If the line ends with a space, the user has not begun the next word yet.
        is_inside_word = bool(words) and line.endswith(words[-1])
        current_word = words.pop() if is_inside_word else ""
        command = words[0] if words else ""
        quote = current_word[0] if current_word.startswith(QUOTES) else ""
        prefix = current_word.removeprefix(quote).removesuffix(quote)
        for candidate in self._candidates(command, prefix):
            if candidate.startswith(prefix):
                # A path gets no space at its end, because a child's name may follow.
                text = _as_one_word(candidate) if candidate.startswith("/") else f"{candidate} "
                yield Completion(text, start_position=-len(current_word), display=one_line(candidate))

    def _candidates(self, command: str, word: str) -> list[str]:
        """List what may stand in the place of `word`. `command` is "" while the command itself is being typed."""
        if command in ("", "help"):
            return self._command_names
        if word.startswith("-") and command in COMMANDS:
            return [f"-{option}" for option in COMMANDS[command].usage.options]
        if word.startswith("/"):
            parent = word.rpartition("/")[0]
            return [f"{parent}/{child}" for child in self._children(parent or "/")]
        return []


def _as_one_word(path: str) -> str:
    """Put a path in quotes if it has a space."""
    if " " not in path:
        return path
    quote = "'" if '"' in path else '"'
    return f"{quote}{path}{quote}"


class Prompt:
    """Reads lines from a terminal, and prints events above the line that is being typed, with the function `write`.

    prompt_toolkit has `patch_stdout` for this. But that prints from a thread of its own, into an event loop that ends
    with each line. An event that arrives together with Enter could be lost, or be printed after the next command's
    output.
    """

    def __init__(self, title: str, history: Path, completer: Completer, write: Callable[[object], None]) -> None:
        keys = KeyBindings()
        keys.add("c-c")(_on_ctrl_c)
        self._session: PromptSession[str] = PromptSession(
            one_line(title),
            history=LineHistory(history),
            completer=completer,
            complete_style=CompleteStyle.READLINE_LIKE,
            key_bindings=keys,
            enable_suspend=True,
        )
        self._write = write
        self._lock = threading.RLock()  # It guards the next two fields, which the client's thread uses, too.
        self._waiting: list[object] = []  # The output that has not been printed yet.
        # This function wakes the task that prints. It is None unless a line is being typed.
        self._wake: Callable[[], object] | None = None

    def lines(self) -> Iterator[str]:
        """Yield the typed lines until Ctrl-D."""
        while True:
            typed = asyncio.run(self.typed())
            if typed is None:
                return
            yield from typed.split("\n")  # Pasted text may have several lines.

    def print_above(self, output: object) -> None:
        """Print at once or, if a line is being typed, above it. Any thread may call this."""
        with self._lock:
            if self._wake is None:  # No line is being typed.
                self._write(output)
            else:
                self._waiting.append(output)
                self._wake()

    async def typed(self, *, handle_sigint: bool = True) -> str | None:
        """Return the next line, or None after Ctrl-D.

        A caller that has its own handler for SIGINT passes `handle_sigint=False`.
        """
        output_arrived = asyncio.Event()
        printing_task = asyncio.create_task(self._keep_printing(output_arrived))
        with self._lock:
            self._wake = partial(asyncio.get_running_loop().call_soon_threadsafe, output_arrived.set)
        try:
            return await self._session.prompt_async(handle_sigint=handle_sigint)
        except EOFError:
            return None
        finally:
            printing_task.cancel()
            with self._lock:
                self._wake = None
                self._print_waiting()

    async def _keep_printing(self, output_arrived: asyncio.Event) -> None:
        """Print the waiting output each time that `output_arrived` is set, until this task is cancelled."""
        while True:
            await output_arrived.wait()
            output_arrived.clear()
            await run_in_terminal(self._print_waiting)  # This hides the prompt, and then draws it again below.
            await asyncio.sleep(PAUSE)

    def _print_waiting(self) -> None:
        with self._lock:
            outputs = self._waiting
            self._waiting = []
            for output in outputs:
                self._write(output)


def _on_ctrl_c(event: KeyPressEvent) -> None:
    """Ctrl-C discards the line. On an empty line it ends the shell, as it ends every other command."""
    if event.current_buffer.text:
        event.app.exit(result="", style="class:aborting")
    else:
        event.app.exit(exception=KeyboardInterrupt)


# -- the history file --------------------------------------------------------------------------------------------------

MOST_LINES = 1000
"""When a shell starts, it shortens the history file to this number of lines."""
EDITLINE_HEADER = b"_HiStOrY_V2_\n"
"""The first line of a history file that was written by editline, which replaces readline on macOS."""


class LineHistory(History):
    """Keeps the history in a file with one command on each line, as readline does.

    If the file cannot be used, the history lasts only as long as the shell. prompt_toolkit's `FileHistory` would not
    do: it has another format, grows without limit, and lets everybody read the file, which holds the passwords of
    `addauth`.
    """

    def __init__(self, path: Path) -> None:
        super().__init__()
        self._path = path

    def load_history_strings(self) -> list[str]:
        """Return the commands, newest first. Rewrite the file if it is too long, damaged or in editline's format."""
        lines: list[str] = []
        with suppress(OSError):
            content = self._path.read_bytes() if self._path.is_file() else b""
            lines = _parse_history(content)[-MOST_LINES:]
            clean_content = _encode_history(lines)
            if clean_content != content:
                self._path.write_bytes(clean_content)
        return lines[::-1]

    def store_string(self, string: str) -> None:
        """Append a command at once, so that shells that run side by side keep each other's commands."""
        with suppress(OSError):
            # Leave anything alone that is not a regular file, such as /dev/null or a pipe.
            if self._path.is_file() or not self._path.exists():
                self._path.parent.mkdir(parents=True, exist_ok=True)
                with open(self._path, "ab", opener=_open_privately) as file:
                    file.write(_encode_history([string]))


def _open_privately(path: str, flags: int) -> int:
    """Open a file. If it is new, only its owner may read and write it."""
    return os.open(path, flags, 0o600)


def _parse_history(content: bytes) -> list[str]:
    """Return the commands in a history file, without empty and damaged lines."""
    if content.startswith(EDITLINE_HEADER):
        content = content.removeprefix(EDITLINE_HEADER)
        # editline escapes some bytes in octal. For example, it writes a space as \040.
        content = re.sub(rb"\\([0-3][0-7][0-7])", lambda match: bytes([int(match[1], 8)]), content)
    lines = [line for line in content.splitlines() if line.strip() and b"\0" not in line]
    return [line.decode("utf-8", "replace") for line in lines]


def _encode_history(lines: list[str]) -> bytes:
    return "".join(f"{line}\n" for line in lines).encode("utf-8", "replace")


# -- `zk ensemble` at a terminal ---------------------------------------------------------------------------------------


class EnsemblePrompt:
    """Reads the lines that a person types to an ensemble, and prints the ensemble's messages above the prompt."""

    def __init__(self, ensemble: LocalEnsemble, history: Path) -> None:
        # This import is delayed, so that `zk shell` starts faster.
        from consensus_lab.zookeeper.serve.local_ensemble import WORDS

        # The ensemble prints each message with its function `say`. It is replaced below, so that messages appear above
        # the prompt.
        print_line = ensemble.say

        def print_wrapped(message: object) -> None:
            print_line(wrapped(str(message)))

        completer = WordCompleter([*WORDS, "leader", "clients"])
        self._prompt = Prompt("ensemble> ", history, completer, print_wrapped)
        self._unread_lines: deque[str] = deque()  # Pasted text may have several lines.
        ensemble.say = self._prompt.print_above
        ensemble.at_terminal = True

    async def readline(self) -> bytes:
        """Return the next line. Ctrl-D, and Ctrl-C on an empty line, stand for `quit`."""
        if not self._unread_lines:
            try:
                typed = await self._prompt.typed(handle_sigint=False)
            except KeyboardInterrupt:
                typed = None
            if typed is None:
                typed = "quit"
            self._unread_lines.extend(typed.split("\n"))
        line = self._unread_lines.popleft()
        return f"{line}\n".encode(errors="replace")


def can_prompt() -> bool:
    """Return whether a person types and reads at a terminal that can show the prompt."""
    with suppress(OSError, ValueError, AttributeError):  # A standard stream may be closed or missing.
        is_terminal = sys.stdin.isatty() and sys.stdout.isatty() and os.environ.get("TERM") != "dumb"
        # The system would stop a background job that tries to set up the terminal.
        return is_terminal and is_in_foreground()
    return False


def wrapped(text: str) -> str:
    """Break each line that is too long for the terminal, but only between words."""
    width = shutil.get_terminal_size().columns
    wrapper = textwrap.TextWrapper(width, subsequent_indent="  ", break_long_words=False, break_on_hyphens=False)
    return "\n".join(wrapper.fill(line) for line in text.split("\n"))
