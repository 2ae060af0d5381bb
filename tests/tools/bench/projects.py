"""The figures of the projects: how many known bugs the grader refutes, and what grading costs.

``make bench ARGS=projects`` runs all parts, which takes long. One alone: ``python -m tests.tools.bench.projects PART``.

==========================  ==========================================================================================
``right [PROJECT]``         the processor time of each stage, and the memory, for each solution
``bugs [PROJECT [NAME]]``   which known bugs are refuted, and how soon; NAME is part of a bug's or its file's name
``seeds [PROJECT [COUNT]]`` whether a right protocol is ever refused, with COUNT other seeds of the grader (20)
==========================  ==========================================================================================

Every module tests/tools/bench/projects_NAME.py is a further part NAME, with a function `main`.
"""

import importlib
import os
import resource
import sys
from collections.abc import Callable
from pathlib import Path

from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.grading.projects.bank import Answer, known_bugs, solutions
from consensus_lab.grading.projects.project_check import graded
from consensus_lab.grading.projects.runs import OTHER_SEEDS
from consensus_lab.grading.reports import Report

FURTHER_DESIGNS = {
    "21_log": [
        Answer("wrong_answers_multi_paxos", "MultiPaxos", replaces="Server", solution="solution"),
        Answer("wrong_answers_viewstamped", "Viewstamped", replaces="Server", solution="solution"),
    ],
    "22_store": [Answer("wrong_answers_rounds", "RoundsStore", replaces="Store", solution="solution")],
}
"""Right protocols that are no solution of their project."""
UNNOTICEABLE = "no client can notice it"
"""A bug whose `unseen` begins like this does not count. Any other that is `unseen` counts as missed."""
SOON = 10.0  # seconds


def timed(project: Lesson, answer: Answer, only: str = "") -> tuple[Report, float]:
    """A grading, and the processor time of the process that it starts."""
    before = os.times()
    report = graded(project, answer, only=only)
    after = os.times()
    return report, after.children_user + after.children_system - before.children_user - before.children_system


def designs(project: Lesson) -> list[Answer]:
    return [*solutions(project), *FURTHER_DESIGNS.get(project.name, ())]


def failures(report: Report, stages: set[str]) -> list[str]:
    """The first line of each failure in these stages."""
    failed = (each for each in report.results if each.status != "pass" and each.exercise in stages)
    return [*report.errors, *(f"{each.exercise}: {each.message.splitlines()[0]}" for each in failed)]


def required(project: Lesson) -> set[str]:
    return {stage.name for stage in project.exercises if not stage.extra}


def right(name: str = "21_log") -> None:
    project = find_lesson(name)
    for answer in designs(project):
        report, seconds = timed(project, answer)
        stages = ", ".join(f"{each.name} {timed(project, answer, each.name)[1]:.1f}" for each in project.exercises)
        peak = resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss / (2**20 if sys.platform == "darwin" else 2**10)
        print(f"{answer.name or answer.module}: {report.score:g} points in {seconds:.1f} s, at most {peak:.0f} MB")
        lines = failures(report, required(project))
        print(f"  each stage alone, in seconds: {stages}", *lines, sep="\n  ", flush=True)


def bugs(name: str = "21_log", part: str = "") -> None:
    project = find_lesson(name)
    bank = [bug for bug in known_bugs(project) if part in bug.name or part in bug.module]
    counted = [bug for bug in bank if not bug.unseen.startswith(UNNOTICEABLE)]
    times = []
    for bug in counted:
        report, seconds = timed(project, bug, bug.stage)
        causes = [each.message.splitlines()[0] for each in report.results if each.status == "fail"]
        times += [seconds] * bool(causes)
        print(f"{bug.name:36} {bug.stage:12} {seconds:4.1f} s  {causes[0][:70] if causes else 'MISSED'}", flush=True)
    soon = sum(seconds <= SOON for seconds in times)
    print(
        f"refuted {len(times)} of {len(counted)}, {soon} of them within {SOON:g} s of processor time "
        f"({soon / max(1, len(counted)):.1%}); the slowest took {max(times, default=0):.1f} s; "
        f"{len(bank) - len(counted)} more are bugs that no client can notice"
    )


def seeds(name: str = "21_log", count: str = "20") -> None:
    project = find_lesson(name)
    for answer in designs(project):
        os.environ.pop(OTHER_SEEDS, None)
        refused, owed = 0, required(project) | set(graded(project, answer).passed)  # with the extra stages that it has
        for seed in range(1, int(count) + 1):
            os.environ[OTHER_SEEDS] = str(seed)
            found = failures(graded(project, answer), owed)
            refused += bool(found)
            for line in found:
                print(f"  {OTHER_SEEDS}={seed}: {line}")
        print(f"{answer.name or answer.module}: refused with {refused} of {count} seeds of the grader", flush=True)
    os.environ.pop(OTHER_SEEDS, None)


def parts() -> dict[str, Callable[..., None]]:
    further = sorted(file.stem for file in Path(__file__).parent.glob("projects_*.py"))
    mains = {
        name.removeprefix("projects_"): importlib.import_module(f"tests.tools.bench.{name}").main for name in further
    }
    return {"right": right, "bugs": bugs, "seeds": seeds} | mains


def main() -> None:
    for name, part in parts().items():
        print(f"-- {name}", flush=True)
        part()


if __name__ == "__main__":
    if not sys.argv[1:]:
        main()
    elif sys.argv[1] in parts():
        parts()[sys.argv[1]](*sys.argv[2:])
    else:
        sys.exit(f"there is no part {sys.argv[1]}; there are {', '.join(parts())}")
