"""The time from asking for the verdict on one core rule until it is there, in this version and in release 0.7.0.

There are three ways to ask: the command `grade`, a warm process as the terminal uses it, and the browser. Each gets
solutions and known wrong answers to the core rules. The warm process is the kind that macOS and Windows have, which
does not fork. It and the browser have finished warming up when the time begins.

The versions take turns, so a machine whose speed changes slows both alike. Each version grades the answers with its
own tests. The time by the clock is what a user waits, but it means little unless the machine is idle.
"""

import json
import os
import resource
import shutil
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from statistics import mean
from typing import NamedTuple

from consensus_lab.grading.lessons import find_lesson
from tests.project.released.history import COMMITS, REPO, source_of
from tests.site.grader.tab import Tab, bare_site, tab_on
from tests.tools.bench.browser import spent

RELEASE = "0.7.0"
WRONG_ANSWERS = """
import json, sys
from consensus_lab.grading.authoring.lesson_check import with_answers
from consensus_lab.grading.authoring.wrong_answers import wrong_answers
from consensus_lab.grading.lessons import find_lesson

lesson = find_lesson(sys.argv[1])
answers = list(wrong_answers(lesson))
print(with_answers(lesson, [[each for each in answers if each.exercise == name][1] for name in sys.argv[2:]]))
"""
"""Prints a file with the second known wrong answer to each exercise. The first one is right for some of them."""
CORE_RULES = {
    "01_two_phase_commit": "CountingCoordinator PromisingParticipant DoubtfulParticipant RecoveringCoordinator",
    "03_paxos": "PromisingAcceptor VotingAcceptor ListeningProposer CountingLearner RestartedProposer",
}
BUILD_SITE = """
import sys
from pathlib import Path
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.site.laboratory import add_laboratory

add_laboratory(Path(sys.argv[1]), [find_lesson(name) for name in sys.argv[2:]])
"""


class Answer(NamedTuple):
    lesson: str
    exercise: str
    text: str
    is_right: bool


class Seconds(NamedTuple):
    clock: float
    processor: float


class Version(NamedTuple):
    name: str
    source: Path

    def python(self, *arguments: object, **options) -> subprocess.Popen[str]:
        """Start a Python that imports this version, and that keeps its modules compiled, as an installation does."""
        environment = os.environ | {"PYTHONPATH": str(self.source), "PYTHONDONTWRITEBYTECODE": ""}
        command = [sys.executable, "-P", *map(str, arguments)]
        return subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, text=True, **options)


def answers_from(version: Version) -> list[Answer]:
    """A right and a wrong answer to each core rule."""
    answers = []
    for lesson, names in CORE_RULES.items():
        right = (version.source / "lessons" / lesson / "solution.py").read_text(encoding="utf-8")
        wrong, _ = version.python("-c", WRONG_ANSWERS, lesson, *names.split()).communicate()
        for name in names.split():
            answers += [Answer(lesson, name, right, is_right=True), Answer(lesson, name, wrong, is_right=False)]
    return answers


@contextmanager
def saved(answer: Answer) -> Iterator[Path]:
    """A student's folder with this answer."""
    with tempfile.TemporaryDirectory() as parent:
        folder = Path(parent, answer.lesson)
        folder.mkdir()
        (folder / "exercise.py").write_text(answer.text, encoding="utf-8")
        yield folder


def by_command(version: Version, answer: Answer) -> Seconds:
    with saved(answer) as folder:
        used_before = sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])
        began = time.perf_counter()
        process = version.python("-m", "consensus_lab", "grade", folder, answer.exercise)
        process.communicate()
        waited = time.perf_counter() - began
        assert process.returncode == (0 if answer.is_right else 1), answer.exercise
        return Seconds(waited, sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2]) - used_before)


def by_warm_process(version: Version, answer: Answer) -> Seconds:
    with saved(answer) as folder:
        printed, _ = version.python(Path(__file__).with_name("warm_verdict.py"), folder, answer.exercise).communicate()
    status, *seconds = json.loads(printed)
    assert (status == "pass") == answer.is_right, answer.exercise
    return Seconds(*seconds)


def in_browser(tab: Tab, answer: Answer) -> Seconds:
    """The processor time is that of Python's thread."""
    script = """
        const began = performance.now(), verdict = await grader.grade({ "exercise.py": text }, { only });
        return [verdict.exercises[only].passed, (performance.now() - began) / 1000];
    """
    results = []
    processor, _ = spent(tab, lambda: results.extend(tab.run(script, text=answer.text, only=answer.exercise)))
    has_passed, waited = results
    assert has_passed == answer.is_right, answer.exercise
    return Seconds(waited, processor)


def site_of(version: Version, folder: Path) -> Path:
    """A site with nothing but this version's grader."""
    site = bare_site(folder, [find_lesson(name) for name in CORE_RULES])
    if version.source != REPO:
        shutil.copytree(version.source / "site" / "pages" / "player", site / "player", dirs_exist_ok=True)
        version.python("-c", BUILD_SITE, site, *CORE_RULES).communicate()
    return site


class Table:
    """Collects the times by case and version."""

    def __init__(self) -> None:
        self._times: dict[str, dict[Version, list[Seconds]]] = defaultdict(lambda: defaultdict(list))

    def add(self, case: str, answer: Answer, ways: dict[Version, Callable[[Answer], Seconds]]) -> None:
        for version, grade in ways.items():
            self._times[f"{case}, {'right' if answer.is_right else 'wrong'}"][version].append(grade(answer))

    def print(self) -> None:
        """Print the means that have been collected since the last call."""
        for case, by_version in sorted(self._times.items()):
            line = f"{case:<40}"
            for kind in Seconds._fields:
                before, now = (mean(getattr(each, kind) for each in times) for times in by_version.values())
                line += f"{before:>10.2f}{now:>7.2f}{now / before:>7.2f}"
            print(line, flush=True)
        self._times.clear()


def measure_browser(versions: list[Version], answers: list[Answer], table: Table) -> None:
    """The first verdict after a visit is for a wrong answer in one lesson, and for a right one in the other."""
    with ExitStack() as stack:
        tabs = {}
        for version in versions:
            folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
            tabs[version] = stack.enter_context(tab_on(site_of(version, folder), "chromium"))
        ways = {version: partial(in_browser, tab) for version, tab in tabs.items()}
        for number, lesson in enumerate(CORE_RULES):
            of_lesson = [answer for answer in answers if answer.lesson == lesson]
            for tab in tabs.values():
                tab.visit(lesson).run("await (grader.warmUp ?? grader.start).call(grader)")
            table.add("browser, first verdict", of_lesson[1 - number], ways)
            for answer in of_lesson:
                table.add("browser, later verdicts", answer, ways)


def main() -> None:
    """Print a line for each way to ask, and for right and wrong answers."""
    try:
        released = Version(RELEASE, Path(source_of(COMMITS[RELEASE]).name))
    except LookupError as error:
        print(f"verdicts: {error}")
        return
    versions = [released, Version("now", REPO)]
    answers = answers_from(released)
    for version in versions:  # This compiles the modules.
        by_command(version, answers[1])
        by_warm_process(version, answers[1])
    print(f"{'mean seconds':<40}{'by the clock':>24}{'of processor time':>24}")
    print(" " * 40 + f"{RELEASE:>10}{'now':>7}{'ratio':>7}" * 2)
    table = Table()
    for case, grade in (("the command", by_command), ("a warm process", by_warm_process)):
        for answer in answers[::4] + answers[3::4]:  # one answer to each rule, in turn right and wrong
            table.add(case, answer, {version: partial(grade, version) for version in versions})
        table.print()
    measure_browser(versions, answers, table)
    table.print()


if __name__ == "__main__":
    main()
