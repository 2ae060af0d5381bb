"""Which of the fuzzer's strategies the banks of known bugs need.

``python -m tests.tools.bench.projects switch_off [PROJECT [PART]]`` tries each known bug whose name or file contains
PART.

A strategy is needed if switching it off would let some bug keep full points. Grading the bank once for each strategy
would take a day. So each bug plays all strategies once, and a strategy that refutes it does not end the stage. The bug
needs a strategy if no other strategy refutes it, and no other check of the project does.

On Python 3.14, the grader found 141 of the 143 known bugs of `21_log`, and all 47 of `22_store`. Its searches and tests
were tuned on these bugs, so the counts overstate how good it is. The part `unseen` has bugs on which they were not
tuned.
"""

import sys
import tempfile
from collections import defaultdict
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any, NoReturn
from unittest.mock import patch

from consensus_lab.check.fuzz.campaign import Campaign, Failure
from consensus_lab.check.fuzz.strategies import Strategy
from consensus_lab.grading.findings import NotWritten, Refuted
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.grading.projects import runs
from consensus_lab.grading.projects.bank import Answer, hand_in, known_bugs
from consensus_lab.grading.projects.guards import guarding
from consensus_lab.grading.pytest_plugin.ledger import STAGE_LIMIT
from consensus_lab.grading.pytest_plugin.submission import Submission
from consensus_lab.kernel import Cast
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.sim.trace_files import Filing, filing
from consensus_lab.user_code.time_limit import time_limit
from consensus_lab.user_code.user_modules import load_module
from tests.tools.bench.projects_marks import tests_of

OTHER_CHECK = "another check"
"""Stands for all that is no strategy, such as a script, a guard or a limit on costs."""


class Decided(BaseException):
    """The bug is known to need no single strategy, so its other runs can be left out."""


class Recorder:
    """Plays strategies in the grader's place, and notes those that refute the bug."""

    def __init__(self) -> None:
        self.played: set[str] = set()
        self.refuting: set[str] = set()
        self._play = runs.play_strategy

    def play_strategy(self, casts: Sequence[Cast], strategy: Strategy, *, shrinks: bool) -> None:
        self.played.add(strategy.name)
        if strategy.name in self.refuting:
            return
        try:
            self._play(casts, strategy, shrinks=shrinks)
        except Refuted:
            self.refuting.add(strategy.name)
        if len(self.refuting) > 1:
            raise Decided


def refute_at_once(campaign: Campaign, failure: Failure, *_: Any, **__: Any) -> NoReturn:
    """Stands in for the function that shortens a failing run and writes its report."""
    raise Refuted(str(failure.error))


def try_strategies(project: Lesson, bug: Answer) -> Recorder:
    """Play the stages on a bug, its own stage first, until it is clear whether it needs one strategy."""
    recorder = Recorder()
    stages = sorted((stage.name for stage in project.exercises), key=lambda stage: stage != bug.stage)
    with ExitStack() as stack, suppress(Decided):
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory()))
        stack.enter_context(patch.object(runs, "play_strategy", recorder.play_strategy))
        stack.enter_context(patch.object(runs, "refute", refute_at_once))
        stack.enter_context(patch.object(runs.ExtraStage, "postpones", return_value=False))
        stack.callback(filing.reset, filing.set(Filing(folder, bug.name)))
        path = hand_in(project, bug, folder).exercise
        exercise = Submission(path, load_module(path))
        try:
            for stage in stages:
                for test in tests_of(project, stage):
                    with suppress(NotWritten), guarding(exercise.module, STAGE_LIMIT), time_limit(STAGE_LIMIT):
                        test(exercise)
        except Refuted, TimeLimit:
            recorder.refuting.add(OTHER_CHECK)
    return recorder


def main(name: str = "21_log", part: str = "") -> None:
    project = find_lesson(name)
    sys.path.insert(0, str(project.folder))  # for the project's plots
    played: set[str] = set()
    needed_by: dict[str, list[str]] = defaultdict(list)
    for bug in known_bugs(project):
        if bug.unseen or not (part in bug.name or part in bug.module):
            continue
        recorder = try_strategies(project, bug)
        played |= recorder.played
        print(f"{bug.name:36} {', '.join(sorted(recorder.refuting)) or 'MISSED'}", flush=True)
        if len(recorder.refuting) == 1:
            needed_by[min(recorder.refuting)].append(bug.name)
    for strategy in sorted(played):
        print(f"without {strategy}, these bugs would pass: {', '.join(needed_by[strategy]) or 'none'}")
