"""The grader in Chromium: the download, the processor time of verdicts beside the command line's, and the memory.

Chromium optimises WebAssembly in other threads while Python runs. Nobody waits for those, so both times are given.
"""

import os
import subprocess
import sys
import tempfile
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

import psutil

from consensus_lab.grading.lessons import Lesson, find_lesson
from tests.site.grader.tab import Tab, bare_site, tab_on

LESSONS, RUNS = ("00", "03", "12", "20"), 50


def renderers(tab: Tab) -> list[psutil.Process]:
    found = []
    for process in psutil.Process(tab.driver.service.process.pid).children(recursive=True):
        with suppress(psutil.Error):
            found += [process] * ("--type=renderer" in " ".join(process.cmdline()))
    return found


def spent(tab: Tab, work: Callable[[], object]) -> tuple[float, float]:
    """Processor seconds of the busiest thread, which is Python's, and of all threads of the tab."""

    def threads() -> dict[int, float]:
        return {each.id: each.user_time + each.system_time for process in renderers(tab) for each in process.threads()}

    before = threads()
    work()
    times = [seconds - before.get(thread, 0) for thread, seconds in threads().items()]
    return max(times), sum(times)


def on_command_line(lesson: Lesson) -> float:
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "exercise.py").write_text(lesson.read("solution.py"), encoding="utf-8")
        before = sum(os.times()[2:4])
        subprocess.run(
            [sys.executable, "-m", "consensus_lab", "grade", "."], cwd=folder, capture_output=True, check=True
        )
        return sum(os.times()[2:4]) - before


def measure(tab: Tab, lesson: Lesson) -> None:
    solution, first = lesson.read("solution.py"), lesson.exercises[0].name
    for visit in ("first", "later"):
        own, whole = spent(tab.visit(lesson.name), lambda: tab.grade(solution, only=first))
        print(f"{lesson.name:10} {visit} visit, start and first verdict {own:5.1f} s, all threads {whole:5.1f} s")
    (own, whole), native = spent(tab, lambda: tab.grade(solution)), on_command_line(lesson)
    print(
        f"{lesson.name:10} {'all exercises':36} {own:5.1f} s, all threads {whole:5.1f} s, command line {native:.1f} s"
    )


def main() -> None:
    with tempfile.TemporaryDirectory() as folder, tab_on(bare_site(Path(folder)), "chromium") as tab:
        for lesson in map(find_lesson, LESSONS):
            measure(tab, lesson)
            if lesson.name.startswith(LESSONS[0]):
                print(f"download, from a server that compresses nothing: {sum(dict(tab.sent).values()) / 1e6:.1f} MB")
        for run in range(RUNS):
            tab.grade(lesson.read("exercise.py" if run % 5 else "solution.py"), only=lesson.exercises[0].name)
        print(f"the tab after {RUNS} runs: {max(each.memory_info().rss for each in renderers(tab)) / 1e6:.0f} MB")
