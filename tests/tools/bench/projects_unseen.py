"""How the grader does on right answers and bugs that its searches were not tuned on: those of `unseen_bugs`.

``python -m tests.tools.bench.projects unseen [PART]`` grades each in all stages, on all cores. With PART, it grades
only the bugs whose name or file contains that text, and their right answers.

Each result is kept in build/unseen, with the grader's report. So the command goes on where it was interrupted, unless
the package or one of the two projects has changed since.

A bug's report is that of its first failed test. Its mark is right if the marked step runs a method that the bug has
changed. As in the part `marks`, a method that runs all the time counts also where its mistake does no harm.
"""

import hashlib
import json
import os
import re
import time
from collections.abc import Sequence
from contextlib import chdir
from dataclasses import asdict, dataclass
from pathlib import Path
from types import CodeType

from consensus_lab.check.engine.select_engine import available_cores
from consensus_lab.grading.grade import grade_stages
from consensus_lab.grading.lessons import PACKAGE, find_lesson
from consensus_lab.grading.projects.runs import OTHER_SEEDS
from consensus_lab.grading.reports import Report
from consensus_lab.grading.still_fails import rerun
from consensus_lab.kernel.trace import read
from consensus_lab.language.command_lines import words_of
from consensus_lab.migrations.failure_messages import command_in
from consensus_lab.scenarios.targets import cast_of
from tests.tools.bench import unseen_bugs
from tests.tools.bench.projects_marks import code_called_in
from tests.tools.bench.unseen_bugs import Submission

RESULTS = Path(__file__).parents[3] / "build" / "unseen"
MARKED_STEP = re.compile(r"► Most likely at fault \(a guess\): (?:\S+ in step (\d+)|the start of)")


@dataclass(frozen=True)
class Outcome:
    status: str  # as in `Report`: "pass" means that the project is done
    score: float  # with the points of the extra stage
    failed_stages: list[str]
    seconds: float
    has_mark: bool = False
    is_mark_right: bool = False


class Silent:
    """A listener for `grade_stages` that prints nothing."""

    def stage_has_ended(self, report: Report) -> None:
        pass

    def still_running(self, stages: Sequence[str]) -> None:
        pass


def version_of_grader() -> str:
    """A checksum of all on which a result depends."""
    checksum = hashlib.sha256(os.environ.get(OTHER_SEEDS, "").encode())
    for folder in (Path(PACKAGE), find_lesson("21_log").folder, find_lesson("22_store").folder):
        for file in sorted([*folder.rglob("*.py"), *folder.rglob("*.toml")]):
            checksum.update(file.read_bytes())
    return checksum.hexdigest()[:12]


def is_mark_right(bug: Submission, exercise: Path, message: str, number: int) -> bool:
    """Replay the run of a report, and say whether the step with this number runs a method that the bug has changed."""
    trace = Path(words_of(command_in(message))[1])
    run = rerun(read(trace.read_text(encoding="utf-8")), cast_of(str(trace)))
    faulty_methods = bug.faulty_methods

    def is_faulty(code: CodeType) -> bool:
        return code.co_qualname in faulty_methods and Path(code.co_filename).resolve() == exercise.resolve()

    return any(map(is_faulty, code_called_in(run, number)))


def graded(submission: Submission, folder: Path, only: str = "") -> Outcome:
    """Grade a submission in this folder, in all stages or `only` in one, and leave the messages in report.txt."""
    book = submission.hand_in(folder)
    began = time.monotonic()
    with chdir(folder):
        report = grade_stages(book, Silent(), workers=available_cores(), only=only).own_work()
        seconds = time.monotonic() - began
        failures = [result for result in report.results if result.status != "pass"]
        messages = [*report.errors, *(f"{failure.number} {failure.name}\n{failure.message}" for failure in failures)]
        Path("report.txt").write_text("\n\n".join(messages), encoding="utf-8")

        mark = MARKED_STEP.search(failures[0].message) if failures and submission.edits else None
        is_right = mark is not None and is_mark_right(submission, book.exercise, failures[0].message, int(mark[1] or 0))
    failed_stages = list(dict.fromkeys(failure.exercise_number for failure in failures))
    return Outcome(report.status, report.score, failed_stages, seconds, mark is not None, is_right)


def outcome_of(submission: Submission, folder: Path) -> Outcome:
    """Return the outcome that this folder has from an earlier run, or else grade the submission."""
    file = folder / "outcome.json"
    if file.exists():
        return Outcome(**json.loads(file.read_text(encoding="utf-8")))
    outcome = graded(submission, folder)
    if outcome.status != "unjudged":  # Otherwise the machine was at fault, and the next run tries again.
        unfinished = file.with_suffix(".new")
        unfinished.write_text(json.dumps(asdict(outcome)), encoding="utf-8")
        unfinished.replace(file)
    return outcome


def line_of(submission: Submission, outcome: Outcome) -> str:
    failed = f"fails stage {', '.join(outcome.failed_stages)}" if outcome.failed_stages else ""
    mark = ""
    if outcome.has_mark:
        mark = "marks a right step" if outcome.is_mark_right else "marks a wrong step"
    verdict = f"{outcome.status:8} {outcome.score:5g} points {outcome.seconds:4.0f} s"
    return f"{submission.name:30} {verdict}  {failed:32} {mark}".rstrip()


def passes_required_stages(submission: Submission, outcome: Outcome) -> bool:
    stages = find_lesson(submission.design.project).exercises
    return all(stage.extra for stage in stages if str(stage.number) in outcome.failed_stages)


def summary(outcomes: dict[Submission, Outcome]) -> list[str]:
    """The figures. A bug keeps full points if it gets as many as its right answer, the extra stage included."""
    unjudged = [submission.name for submission, outcome in outcomes.items() if outcome.status == "unjudged"]
    if unjudged:
        return [f"no figures, because these got no verdict: {', '.join(unjudged)}. Run the command again."]
    right = {submission.design: outcome for submission, outcome in outcomes.items() if not submission.edits}
    bugs = {submission: outcome for submission, outcome in outcomes.items() if submission.edits}
    refused = [design.module for design, outcome in right.items() if outcome.status != "pass"]
    survivors = [bug.name for bug, outcome in bugs.items() if outcome.score >= right[bug.design].score]
    lose_only_extra = [
        bug.name for bug, outcome in bugs.items() if bug.name not in survivors and passes_required_stages(bug, outcome)
    ]
    refuted = [outcome for bug, outcome in bugs.items() if bug.name not in survivors]
    marked = [outcome for outcome in refuted if outcome.has_mark]

    def counted(names: list[str], total: int) -> str:
        return f"{len(names)} of {total}" + (f" ({', '.join(names)})" if names else "")

    return [
        f"bugs that keep full points: {counted(survivors, len(bugs))}",
        f"bugs that lose only the points of the extra stage: {counted(lose_only_extra, len(bugs))}",
        f"right answers refused: {counted(refused, len(right))}",
        f"reports that mark a step: {len(marked)} of {len(refuted)}",
        f"marks that are right: {sum(outcome.is_mark_right for outcome in marked)} of {len(marked)}",
    ]


def main(part: str = "") -> None:
    bugs = [bug for bug in unseen_bugs.bugs() if part in bug.name or part in bug.design.module]
    designs = {bug.design for bug in bugs}
    right_answers = [answer for answer in unseen_bugs.right_answers() if answer.design in designs]
    results = RESULTS / version_of_grader()
    print(f"the reports are in {results}", flush=True)
    outcomes = {}
    for submission in (*right_answers, *bugs):
        outcomes[submission] = outcome_of(submission, results / submission.name)
        print(line_of(submission, outcomes[submission]), flush=True)
    print(*summary(outcomes), sep="\n")
