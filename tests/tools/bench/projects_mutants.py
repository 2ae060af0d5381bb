"""Which mechanical mutants of right answers keep full points, and whether those do harm.

``python -m tests.tools.bench.projects mutants [PROJECT [COUNT [ROUNDS [PART]]]]`` grades the first COUNT mutants of
each design, in a seeded order, so any COUNT is a fair sample (``all``: every one). A mutant that passes is played
ROUNDS more times through all stages, each time with other seeds. If that refutes it, it is a harmful survivor: the
grader should have found it. Otherwise it counts as harmless, which is no proof. PART selects mutants by their text.

Results are kept in build/mutants.json, so the command can be stopped, and goes on where it was. Delete that file after
a change to the grader. A mutant stops at its first refutation, which is not shortened. Stages with real servers are
left out.
"""

import json
import multiprocessing
import os
import random
import resource
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from itertools import chain, zip_longest
from pathlib import Path
from typing import Any, NamedTuple, NoReturn

from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.grading.projects import runs
from consensus_lab.grading.projects.bank import Answer, hand_in
from consensus_lab.grading.projects.guards import guarding
from consensus_lab.grading.pytest_plugin.submission import Submission
from consensus_lab.sim.trace_files import Filing, filing
from consensus_lab.user_code.time_limit import time_limit
from consensus_lab.user_code.user_modules import load_module
from tests.tools.bench.mutation import Mutant, mutants_of

RESULTS = Path(__file__).parents[3] / "build" / "mutants.json"
FURTHER_LOGS = sorted((Path(__file__).parent / "right_logs").glob("*.py"))
SECONDS, MEMORY = 60, 3 << 30
"""The limits of one test. A mutant that exceeds one is refuted, as a student's file would be."""
PASSES = ""


class Design(NamedTuple):
    """A right answer, with the stages that it passes."""

    project: Lesson
    file: Path
    stages: list[str]


def designs_of(project: Lesson) -> list[Design]:
    """A design has a project's extra stage if its file names what that stage is about."""
    files = [*sorted(project.folder.glob("solution*.py")), *(FURTHER_LOGS if project.name == "21_log" else ())]
    files = [file for file in files if mutants_of(file.read_text("utf-8"))]  # a solution may only import its rules
    word = {"21_log": "Compact"}.get(project.name)
    has_extra = {file: word in file.read_text("utf-8") if word else file.stem == "solution" for file in files}
    return [
        Design(project, file, [s.name for s in project.exercises if not s.extra or has_extra[file]]) for file in files
    ]


def refuted_by(design: Design, text: str, stages: list[str], seeds: int = 0) -> str:
    """The first of these stages that refutes a text, and why; PASSES if none does. It runs in a process of its own."""
    context = multiprocessing.get_context("fork")
    reader, writer = context.Pipe(duplex=False)
    child = context.Process(target=lambda: writer.send(_grade(design, text, stages, seeds)))
    child.start()
    writer.close()
    try:
        return str(reader.recv())
    finally:
        child.join()


def _grade(design: Design, text: str, stages: list[str], seeds: int) -> str:
    def at_once(campaign: Any, failure: Any, *_: Any, **__: Any) -> NoReturn:
        raise Refuted(str(failure.error))

    runs.refute, os.environ[runs.OTHER_SEEDS] = at_once, str(seeds)
    resource.setrlimit(resource.RLIMIT_DATA, (MEMORY, MEMORY))
    sys.path.insert(0, str(design.project.folder))
    tests = load_module(design.project.folder / "test_exercise.py")
    with tempfile.TemporaryDirectory() as folder:
        path = hand_in(design.project, Answer("solution"), Path(folder)).exercise
        path.write_text(text.replace("from solution import", "from bank_solution import"), "utf-8")
        filing.set(Filing(Path(folder), "mutant"))
        exercise = Submission(path, load_module(path))
        for stage in stages:
            for test in _tests_of(getattr(tests, f"Test{stage}")()):
                try:
                    with guarding(exercise.module, SECONDS), time_limit(SECONDS):
                        test(exercise)
                except BaseException as error:  # also a limit of time or memory
                    return f"{stage}: {type(error).__name__}: {str(error)[:120]}".partition("\n")[0]
    return PASSES


def _tests_of(stage: Any) -> Iterator[Any]:
    for name, test in vars(type(stage)).items():
        if name.startswith("test_") and not any(mark.kwargs.get("programs") for mark in test.pytestmark):
            yield getattr(stage, name)


class Trials:
    """The results so far: for each mutant, that of the grader, and then those of the further rounds."""

    def __init__(self) -> None:
        self.results: dict[str, list[str]] = json.loads(RESULTS.read_text("utf-8")) if RESULTS.exists() else {}

    def of(self, design: Design, mutant: Mutant, rounds: int) -> list[str]:
        """The results of a mutant, up to its first refutation. Plays those that are missing."""
        prefix = f"{design.project.name} {design.file.stem} {mutant.function},"
        key = f"{design.project.name} {design.file.stem} {mutant} #{mutant.place}"
        found = self.results.get(key, [])
        alike = [each[-1] for name, each in self.results.items() if name.startswith(prefix)]
        hits = Counter(each.partition(":")[0] for each in alike)
        stages = design.stages[:1] + sorted(design.stages[1:], key=lambda stage: (-hits[stage], stage != "Costs"))
        while len(found) <= rounds and not any(found):
            found = [*found, refuted_by(design, mutant.applied_to(design.file.read_text("utf-8")), stages, len(found))]
            self.results = Trials().results | {key: found}
            RESULTS.parent.mkdir(exist_ok=True)
            RESULTS.write_text(json.dumps(self.results, indent=1), "utf-8")
        return found


def main(name: str = "21_log", count: str = "10", rounds: str = "1", part: str = "") -> None:
    trials, samples, total = Trials(), [], 0
    for design in designs_of(find_lesson(name)):
        mutants = [each for each in mutants_of(design.file.read_text("utf-8")) if part in f"{design.file.stem} {each}"]
        random.Random(1).shuffle(mutants)
        samples.append([(design, each) for each in mutants[: None if count == "all" else int(count)]])
        total += len(mutants)
    verdicts: Counter[str] = Counter()
    for design, mutant in filter(None, chain.from_iterable(zip_longest(*samples))):
        first, *later = trials.of(design, mutant, int(rounds))
        verdict = "refuted" if first else "harmful" if any(later) else "harmless"
        verdicts[verdict] += 1
        if not first:
            print(f"{verdict:9}{design.file.stem} {mutant}", *filter(None, later), sep="\n         ", flush=True)
    print(
        f"{name}: {verdicts.total()} of {total} mutants of {len(samples)} designs: {verdicts['refuted']} refuted, "
        f"{verdicts['harmful']} harmful survivors, {verdicts['harmless']} harmless in {rounds} more rounds"
    )
