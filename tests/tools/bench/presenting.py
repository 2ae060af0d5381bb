"""Times a lecture that is given from two terminals, for the shortest and the longest lecture of the course.

A click in the speaker's terminal is compared with the same click on the projector, and a reload with opening the
lecture again. Each time ends when the projector draws the expected words.
"""

import os
import statistics
import tempfile
import time
from pathlib import Path

from consensus_lab.board.lectures import lecture_files
from tests.tools.bench.screen import Terminal

SIZE = (80, 24)
RIGHT, LEFT = b"\x1b[C", b"\x1b[D"
CLICKS = 15
SAVES = 5
CARDS = "\ncard Firstcard\n\ncard Secondcard\n"
"""These are put before a lecture's first slide, so that we know which words to wait for."""


def opened(file: Path, *options: str) -> Terminal:
    return Terminal(["-m", "consensus_lab", "play", str(file), *options], *SIZE)


def let_settle(*terminals: Terminal) -> None:
    for terminal in terminals:
        terminal.answer(quiet=0.1, limit=0.3)


def median_click(keyboard: Terminal, projector: Terminal) -> float:
    """The seconds from a key in one terminal to the next card on the projector."""
    times = []
    for _ in range(CLICKS):
        for key, words in ((RIGHT, "Secondcard"), (LEFT, "Firstcard")):
            let_settle(keyboard, projector)
            pressed = time.perf_counter()
            os.write(keyboard.fd, key)
            times.append(projector.wait_for(words) - pressed)
    return statistics.median(times)


def median_reload(file: Path, projector: Terminal) -> float:
    text = file.read_text("utf-8")
    times = []
    for number in range(SAVES):
        let_settle(projector)
        saved = time.perf_counter()
        file.write_text(text.replace("Firstcard", f"Edition{number}"), "utf-8")
        times.append(projector.wait_for(f"Edition{number}") - saved)
    return statistics.median(times)


def measure(original: Path, folder: Path) -> None:
    title_card, _, slides = original.read_text("utf-8").partition("\n\n")
    file = folder / original.name
    file.write_text(f"{title_card}\n{CARDS}\n{slides}", "utf-8")
    projector = opened(file, "--slide", "2")
    opening = projector.wait_for("Firstcard") - projector.begun
    speaker = opened(file, "--speaker")
    try:
        speaker.wait_for("Secondcard")
        remote = median_click(speaker, projector)
    finally:
        speaker.close()
    try:
        direct = median_click(projector, projector)
        reload = median_reload(file, projector)
    finally:
        projector.close()
    print(original.name)
    print(f"  a click from the speaker: {remote * 1000:.0f} ms, {remote / direct:.1f} times one on the projector")
    print(f"  a reload: {reload:.2f} s, {reload / opening:.1f} times as long as opening it")


def main() -> None:
    lectures = sorted(lecture_files().values(), key=lambda file: file.stat().st_size)
    with tempfile.TemporaryDirectory() as folder:
        os.environ["XDG_CONFIG_HOME"] = folder  # so that no bookmark stays behind
        for original in (lectures[0], lectures[-1]):
            measure(original, Path(folder))
