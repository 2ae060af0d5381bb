"""The work by which two versions of consensus_lab are compared, see `released`. Runs with the version on PYTHONPATH.

Prints the work done in a second of processor time, other processes included. So it imports by the names that the
released version has.
"""

import os
import sys
import tempfile
from collections.abc import Callable
from functools import partial
from pathlib import Path

from consensus_lab.check import explore
from consensus_lab.check.claims import Always
from consensus_lab.kernel import Cast
from consensus_lab.protocols import election, paxos, two_phase_commit, zab
from consensus_lab.sim import World
from consensus_lab.sim.conditions import NAMES
from consensus_lab.sim.pickers import Rounds, Seeded, play


def simulated(cast: Callable[[], Cast], seeds: int) -> int:
    """Steps of random runs and of rounds."""
    pickers = [lambda seed: Rounds(), *(partial(Seeded, conditions=conditions) for conditions in NAMES.values())]
    return sum(len(play(World.of(cast()), pick(seed), steps=300)) for pick in pickers for seed in range(seeds))


def searched(cast: Cast, states: int, **bound: int) -> int:
    """States in which every claim of the protocol is checked.

    A search needs enough of them to take a second or more: the import of numpy alone takes a quarter of a second.
    """
    return explore(cast, states=states, **bound).judge(Always(cast.invariants)).progress.distinct


def graded(name: str) -> int:
    """One lesson, with the library's own rules as answers."""
    from consensus_lab.grading.grade import grade
    from consensus_lab.grading.lessons import find_lesson
    from consensus_lab.grading.workbook import Workbook

    lesson = find_lesson(name)
    solution = lesson.folder / "solution.py"
    with tempfile.TemporaryDirectory() as folder:
        answers = Path(folder) / "exercise.py"
        answers.write_text(solution.read_text("utf-8") if solution.exists() else without_rules(lesson.folder), "utf-8")
        assert {result.status for result in grade(Workbook(lesson, answers)).results} == {"pass"}
    return 1


def without_rules(folder: Path) -> str:
    """The exercises without the rules to write, so that each class has those of its base. These earned all points."""
    import ast

    module = ast.parse((folder / "exercise.py").read_text("utf-8"))
    for node in module.body:
        if isinstance(node, ast.ClassDef):
            node.body = [part for part in node.body if not isinstance(part, ast.FunctionDef)]
    return ast.unparse(module)


WORK: dict[str, Callable[[], int]] = {
    "simulator, two-phase commit": lambda: simulated(lambda: two_phase_commit.cast(3), 600),
    "simulator, Paxos": lambda: simulated(lambda: paxos.cast(2), 300),
    "simulator, ZAB": lambda: simulated(zab.cast, 60),
    "check, Paxos with its claims": lambda: searched(paxos.cast(2), 200_000, timeouts=0),
    "check, ZAB with its claims": lambda: searched(zab.cast(), 300_000, crashes=1),
    "check, election with its claims": lambda: searched(election.cast(), 300_000, crashes=1),
    "check, two-phase commit": lambda: searched(two_phase_commit.cast(3), 2_000_000, crashes=1, duplicates=1),
    "grade, two-phase commit": lambda: graded("two-phase-commit"),
    "grade, Paxos": lambda: graded("paxos"),
}


def main() -> None:
    """Print how much of one kind of work a second of processor time does."""
    if hasattr(os, "sched_setaffinity"):
        os.sched_setaffinity(0, {min(os.sched_getaffinity(0))})
    before = sum(os.times()[:4])
    done = WORK[sys.argv[1]]()
    print(done / (sum(os.times()[:4]) - before))


if __name__ == "__main__":
    main()
