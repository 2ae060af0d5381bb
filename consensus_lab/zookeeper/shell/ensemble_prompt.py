"""`zk ensemble` at a terminal: the shell's prompt, with the ensemble's news printed above what is being typed."""

from __future__ import annotations

import os
import shutil
import sys
import textwrap
from collections import deque
from contextlib import suppress
from pathlib import Path

from prompt_toolkit.completion import WordCompleter

from consensus_lab.net.platforms.processes import is_in_foreground
from consensus_lab.zookeeper.serve.local_ensemble import WORDS, LocalEnsemble
from consensus_lab.zookeeper.shell.prompt import Prompt


class EnsemblePrompt:
    """The lines that a person types to this ensemble. From now on the ensemble prints through it."""

    def __init__(self, ensemble: LocalEnsemble, history: Path) -> None:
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
