"""What it costs to run a learner's rules in real servers. The learner has solved all 32. Needs tmux and gcc.

The part `start` measures the time from the key "Run my ZooKeeper" at the end of ZAB to the first confirmed write,
beside the time from entering `zk show` in a shell. Every key is pressed as soon as the screen asks for it.
The part `load` measures the throughput beside that of the library's rules, for this version and for the last release.
$RELEASE names another release, from 0.8.0 on. $PARTS chooses parts, as in PARTS=start, $CELLS chooses kinds of
requests, and $ROUNDS says how often the sides take turns.

On two shared cores of an AMD EPYC with Python 3.14, the start took 1.3 times as long as that of `zk show`. With
ROUNDS=1 WARM_UP=1, the learner's rules reached about 0.6 times the library's rate for single writes. Under load, that
ratio was 0.10 to 0.18 for writes and 0.22 to 0.31 for reads. Each read calls two of the learner's rules, which the
library's fast path skips.
"""

import os
import shlex
import shutil
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import closing, contextmanager
from pathlib import Path
from statistics import median

import psutil

from consensus_lab.grading.lessons import SOLUTIONS, find_lesson
from consensus_lab.grading.workbook import start
from consensus_lab.zookeeper.teaching.own_server.parts import LESSONS
from tests.patience import PATIENCE
from tests.project.released.history import COMMITS, LAST_RELEASE
from tests.tools.bench.ensemble_load import Figures, measure, median_of
from tests.tools.bench.zookeeper import ROUNDS
from tests.tui.terminal import Terminal
from tests.zookeeper.ensemble.servers import OURS, RELEASED, RELEASED_AND_SOLVED, SOLVED, ensemble

RELEASE = os.environ.get("RELEASE", LAST_RELEASE)
VERSIONS = {RELEASE: (RELEASED, RELEASED_AND_SOLVED), "now": (OURS, SOLVED)}
"""For each version, the kind of server that runs the library's rules, and the kind that runs the learner's."""
LAB = shlex.join([sys.executable, "-m", "consensus_lab"])
GO_TO_THE_ENDING = """
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.tui.course.progress import ENDING, Place, Progress
Progress(Preferences.of_user()).visit(Place(find_lesson("06_zab"), ENDING))
"""


@contextmanager
def learners_terminal(command: str) -> Iterator[Terminal]:
    """Run a command with a new profile, in a folder with the solved lessons."""
    with tempfile.TemporaryDirectory() as name:
        for lesson in map(find_lesson, LESSONS):
            book = start(lesson, Path(name, lesson.name))
            book.write(lesson.read(SOLUTIONS))
            book.remember(passed=list(book.versions), versions=book.versions)
        profile = "HOME=$PWD XDG_CONFIG_HOME=$PWD XDG_STATE_HOME=$PWD CONSENSUS_LAB_LANG=en TEXTUAL_ANIMATIONS=none"
        line = f"cd {shlex.quote(name)}; export {profile}; {command}; cat"
        with closing(Terminal("tmux", Path(name), 100, 30, line)) as terminal:
            yield terminal
            processes = psutil.Process(terminal.server_pid).children(recursive=True)
        psutil.wait_procs(processes, timeout=PATIENCE)


def sees(terminal: Terminal, words: str) -> None:
    terminal.wait(lambda text: words in text)


def write_at_the_prompt(terminal: Terminal) -> None:
    sees(terminal, "● live")
    terminal.keys("create /pizza hot", "Enter")
    sees(terminal, "Created /pizza")


def plain_start() -> float:
    with learners_terminal(f"echo ready; read line; {LAB} zk show --port 0") as terminal:
        sees(terminal, "ready")
        began = time.monotonic()
        terminal.keys("Enter")
        write_at_the_prompt(terminal)
        return time.monotonic() - began


def own_start() -> float:
    preparation = shlex.join([sys.executable, "-c", GO_TO_THE_ENDING])
    with learners_terminal(f"{preparation}; {LAB} learn steps zab") as terminal:
        sees(terminal, "Enter: Run my ZooKeeper")
        began = time.monotonic()
        terminal.keys("Enter")
        sees(terminal, "Enter: visit your servers")
        terminal.keys("Enter")
        sees(terminal, "Enter: write to them")
        terminal.keys("Enter")
        sees(terminal, "Created /pizza")
        return time.monotonic() - began


def compare_starts() -> None:
    rounds = [(plain_start(), own_start()) for _ in range(ROUNDS)]
    plain, own = map(median, zip(*rounds, strict=True))
    print(f"to the first confirmed write: zk show {plain:.2f} s, my ZooKeeper {own:.2f} s, ratio {own / plain:.2f}")


def compare_throughput() -> None:
    cells = tuple(os.environ.get("CELLS", "").split(","))
    rounds: dict[str, list[dict[str, Figures]]] = {kind: [] for kinds in VERSIONS.values() for kind in kinds}
    with tempfile.TemporaryDirectory() as name:
        zkload = Path(name, "zkload")
        subprocess.run(["gcc", "-O2", "-o", zkload, Path(__file__).with_name("zkload.c")], check=True)
        for kind in [*rounds] * ROUNDS:
            with ensemble(Path(name, kind), 3 * kind, release=COMMITS[RELEASE]) as servers:
                rounds[kind].append(dict(measure(servers, zkload, cells)))
            shutil.rmtree(servers.folder)
    print(f"{'requests per second':<28}{'version':<10}{'library':>10}{'32 rules':>10}{'ratio':>7}")
    for cell in rounds[OURS][0]:
        for version, kinds in VERSIONS.items():
            library, own = (median_of([each[cell] for each in rounds[kind]]).per_second for kind in kinds)
            print(f"{cell:<28}{version:<10}{library:>10,.0f}{own:>10,.0f}{own / library:>7.2f}")


def main() -> None:
    chosen = tuple(os.environ.get("PARTS", "").split(","))
    for name, program, part in (("start", "tmux", compare_starts), ("load", "gcc", compare_throughput)):
        if not name.startswith(chosen):
            continue
        if shutil.which(program):
            part()
        else:
            print(f"own_zookeeper: the part {name} needs {program}")


if __name__ == "__main__":
    main()
