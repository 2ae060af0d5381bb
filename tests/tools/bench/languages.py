"""How much longer the terminal takes to show its first screen in Chinese than in English.

The languages take turns, so a machine whose speed changes slows both alike. The first Chinese start on a machine also
parses the catalogs, so it is reported by itself.

On two shared cores of an AMD EPYC with Python 3.14, both languages took equally long, and the first Chinese start took
half a second more.
"""

import os
import pty
import signal
import sys
import tempfile
from pathlib import Path
from statistics import median

import psutil

ROUNDS = 15
SCREENS = {"the first screen": ["play"], "a story": ["play", "paxos/duel"]}
WORDS_IN_FOOTER = {"en": "help", "zh": "帮助"}


def seconds_to_start(arguments: list[str], language: str, home: Path) -> float:
    """The processor time until the footer has been drawn in a terminal of 100x28."""
    environment = os.environ | {"TERM": "xterm-256color", "COLUMNS": "100", "LINES": "28"}
    environment |= {"XDG_CACHE_HOME": str(home / "cache"), "XDG_CONFIG_HOME": str(home / "settings")}
    environment["PYTHONDONTWRITEBYTECODE"] = ""  # An installation keeps its modules compiled.
    pid, terminal = pty.fork()
    if pid == 0:
        os.execve(sys.executable, [sys.executable, "-m", "consensus_lab", *arguments, "--lang", language], environment)
    try:
        shown = b""
        while WORDS_IN_FOOTER[language].encode() not in shown:
            shown += os.read(terminal, 1 << 16)
        return sum(psutil.Process(pid).cpu_times()[:2])
    finally:
        os.kill(pid, signal.SIGKILL)
        os.waitpid(pid, 0)
        os.close(terminal)


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        home = Path(folder)
        seconds_to_start(["play"], "en", home)  # This compiles the modules.
        print(f"the very first start in Chinese: {seconds_to_start(['play'], 'zh', home):.2f} s")
        for name, arguments in SCREENS.items():
            english, chinese = [], []
            for _ in range(ROUNDS):
                english.append(seconds_to_start(arguments, "en", home))
                chinese.append(seconds_to_start(arguments, "zh", home))
            ratio = median(zh / en for en, zh in zip(english, chinese, strict=True))
            print(f"{name}: English {median(english):.2f} s, Chinese {median(chinese):.2f} s, ratio {ratio:.2f}")
