"""Whether a mistake in a project fails in the stage in which it was made.

``python -m tests.tools.bench.projects audit [PROJECT [SELECTION ...]]`` prints a line for each mistake, and then a
table. A selection is a stage such as ``3``, a part such as ``2.1``, or the name of a mistake. If the report of a
mistake has a guess or a symptom, a second line names the clue in `narrator/clues` that it comes from, and
quotes it. Read that sentence beside the mistake to judge whether it is true of the code.

The folder `audit` has two files for each project.

- ``answer_NN.py`` follows the handout word by word. Its constant `REACHED` names the stage or part up to which it is
  written, and switches off all that the handout asks for later. Each of these unfinished answers must pass its stage.
- ``mistakes_NN.toml`` lists those stages and parts under `levels`. Each ``[[mistake]]`` has a `name` and a `level`,
  and replaces the text `old` of that level's answer by `new`. It either removes something that the stage's text asks
  for, or is an ordinary slip. It counts as caught if it fails its part, or a later part of the same stage. If the
  stage does not catch it, `survives` says why.

On Python 3.14, 307 of the 353 model-labelled mistakes in projects 20, 21, 22 and 24 failed in the stage in which they
were made. The tests were tuned on these mistakes, so the count overstates how good the grader is.
"""

import re
import sys
import tempfile
import tomllib
from collections import Counter
from contextlib import chdir
from pathlib import Path
from typing import Any, NamedTuple
from unittest.mock import patch

from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.projects.bank import Answer, hand_in
from consensus_lab.grading.reports import Result
from consensus_lab.grading.runner.child_process import Start, started
from consensus_lab.grading.runner.warm_process import warm_start
from consensus_lab.grading.still_fails import rerun, suspect_of
from consensus_lab.narrator.suspects import Suspect
from consensus_lab.scenarios.replay import load_trace

FOLDER = Path(__file__).parent / "audit"
PROJECTS = sorted(file.stem.removeprefix("mistakes_") for file in FOLDER.glob("mistakes_*.toml"))
HONEST = "honest"
WITHOUT_CLUES = "24"  # Its code runs in clients, and the clues look only at servers.


class Attempt(NamedTuple):
    """An answer that is written up to a stage or a part, with at most one mistake."""

    project: str
    level: str
    name: str = HONEST
    old: str = ""
    new: str = ""
    survives: str = ""

    @property
    def label(self) -> str:
        return f"{self.project}-{self.level}-{self.name}"

    @property
    def stage(self) -> str:
        return self.level.partition(".")[0]

    @property
    def must_pass(self) -> bool:
        return self.name == HONEST or bool(self.survives)

    def text(self) -> str:
        whole = (FOLDER / f"answer_{self.project}.py").read_text("utf-8")
        text = re.sub(r"(?m)^REACHED = .*", f"REACHED = {self.level}", whole)
        if self.name == HONEST:
            return text
        assert text.count(self.old) == 1, f"the old text of {self.label} occurs {text.count(self.old)} times"
        return text.replace(self.old, self.new)

    def failure(self, folder: Path, start: Start = started) -> Result | None:
        """The first test of the stage that fails. The tests of later parts do not count."""
        book = hand_in(find_lesson(self.project), Answer("solution"), folder)
        book.exercise.write_text(self.text(), "utf-8")
        stage = book.lesson.exercise(int(self.stage))
        report = grade(book, only=stage.name, briefly=True, explain=False, start=start)
        assert not report.errors, report.errors
        part = self.level.partition(".")[2]
        results = report.results[: int(part)] if part else report.results
        return next((result for result in results if result.status != "pass"), None)


def attempts_at(project: str) -> list[Attempt]:
    table = tomllib.loads((FOLDER / f"mistakes_{project}.toml").read_text("utf-8"))
    honest = [Attempt(project, level) for level in table["levels"]]
    mistaken = [Attempt(project, **mistake) for mistake in table["mistake"]]
    return sorted([*honest, *mistaken], key=lambda attempt: attempt.level)


def first_failure(attempt: Attempt, passable_levels: list[str], start: Start) -> Result | None:
    """Keep a mistake while the answer grows to the end of its stage, and return the first failure on the way.

    The answer and the trace of its failure are left in the current folder.
    """
    for level in passable_levels:
        grown = attempt._replace(level=level)
        if grown.stage != attempt.stage or level < attempt.level:
            continue
        failure = grown.failure(Path.cwd(), start)
        if failure:
            return failure
    return None


def clue_in(trace: Path) -> tuple[str, Suspect] | None:
    """The suspect of a failing run, and the name of the function that has found it."""
    finders: dict[str, str] = {}  # by the reason that they give
    make = Suspect.__new__

    def note_finder(*arguments: Any, **options: Any) -> Suspect:
        suspect = make(*arguments, **options)
        finders[suspect.reason] = sys._getframe(1).f_code.co_name.lstrip("_")
        return suspect

    run = rerun(*load_trace(trace))
    with patch.object(Suspect, "__new__", note_finder):
        suspect = suspect_of(run)
    return (finders[suspect.reason], suspect) if suspect else None


def judged(attempt: Attempt, levels: list[str], start: Start, clues: Counter[str]) -> Result | None:
    """Grade an attempt, print the outcome, and count its clue. An unexpected outcome gets an exclamation mark."""
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        failure = first_failure(attempt, levels, start)
        run = failure.failure.run if failure else None
        found = clue_in(Path(run.trace)) if run and attempt.project != WITHOUT_CLUES else None
    outcome = f"fails {failure.number}: {failure.failure.reason[:90]}" if failure else "passes"
    sign = " " if attempt.must_pass == (failure is None) else "!"
    print(f"{sign} {attempt.label} {outcome}", flush=True)
    if found:
        clue, suspect = found
        clues[clue] += 1
        print(f"      {clue}: {suspect.heading} {suspect.reason}", flush=True)
    return failure


def audit(project: str, selection: set[str]) -> None:
    attempts = attempts_at(project)
    chosen = [each for each in attempts if not selection or selection & {each.stage, each.level, each.name}]
    stages = {attempt.stage for attempt in chosen}
    planted: Counter[str] = Counter()
    caught: Counter[str] = Counter()
    clues: Counter[str] = Counter()
    with warm_start(find_lesson(project).folder / "test_exercise.py", 1) as start:
        # A level at which even the honest answer fails, as in a release without parts, says nothing about a mistake.
        honest = [attempt for attempt in attempts if attempt.name == HONEST and attempt.stage in stages]
        passable_levels = [attempt.level for attempt in honest if not judged(attempt, [attempt.level], start, clues)]
        for attempt in chosen:
            if attempt.name != HONEST:
                planted[attempt.stage] += 1
                caught[attempt.stage] += judged(attempt, passable_levels, start, clues) is not None
    for stage, count in planted.items():
        print(f"project {project}, stage {stage}: {caught[stage]} of {count} mistakes fail there")
    for clue, count in clues.most_common():
        print(f"project {project}, clue {clue}: {count}")


def main(project: str = "", *selection: str) -> None:
    for number in [project[:2]] if project else PROJECTS:
        audit(number, set(selection))


if __name__ == "__main__":
    main(*sys.argv[1:])  # As a script, it can audit another installed release.
