"""How often the step that a report marks runs the faulty rule, and how often any step that it shows does.

``python -m tests.tools.bench.projects marks [PROJECT [EVERY [PART]]]`` tries every EVERY-th known bug whose name or
file contains PART. The clues of `narrator/suspects.py` were tuned on these same banks, so a new bug is found less
often. And a rule that runs all the time counts in every step that runs it, also where its mistake does no harm.

With ``marks 21_log 6`` on Python 3.14, 12 of 23 reports marked a step, and 10 of those 12 steps ran the faulty rule.
"""

import re
import sys
import tempfile
from collections.abc import Callable
from contextlib import chdir
from pathlib import Path
from types import CodeType, SimpleNamespace
from typing import Any, NamedTuple
from unittest.mock import patch

from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.grading.projects.bank import Answer, hand_in, known_bugs
from consensus_lab.grading.projects.used_files import handed_in_as
from consensus_lab.grading.still_fails import Replayed, rerun, suspect_of
from consensus_lab.kernel import Cast
from consensus_lab.kernel.trace import read
from consensus_lab.language.command_lines import words_of
from consensus_lab.migrations.failure_messages import command_in
from consensus_lab.narrator.suspects import Suspect
from consensus_lab.sim import World
from consensus_lab.user_code.user_modules import load_module

FAULTY = ("wrong_answers", "wrong_variants")
RIGHT_CLASSES = ("Viewstamped", "RoundsStore")
"""These stand in the files of wrong answers, as the base classes of some bugs."""
STEP_LINE = re.compile(r"^ *►?(\d+)\. ", re.MULTILINE)


class Marked(NamedTuple):
    report: str
    suspect: Suspect | None  # where ``--debug`` stops
    is_right: bool  # whether that step runs the faulty rule
    shows_cause: bool  # whether any step in the report does


def tests_of(project: Lesson, stage: str) -> list[Callable[[Any], None]]:
    """Return the tests of a stage. Each takes the student's file."""
    with patch("pytest.mark", SimpleNamespace(points=lambda *_, **__: lambda test: test)):  # only the grader has it
        stage_class = getattr(load_module(project.folder / "test_exercise.py"), f"Test{stage}")
    return [getattr(stage_class(), name) for name in vars(stage_class) if name.startswith("test")]


def is_faulty(code: CodeType) -> bool:
    class_name = code.co_qualname.partition(".")[0]
    return any(word in code.co_filename for word in FAULTY) and class_name not in RIGHT_CLASSES


def runs_faulty_rule(run: Replayed, number: int) -> bool:
    return any(map(is_faulty, code_called_in(run, number)))


def code_called_in(run: Replayed, number: int) -> set[CodeType]:
    """All functions that this step of a run calls. The number 0 stands for the start of the nodes."""
    worlds = [run.start, *(step.world for step in run.trace)]
    called: set[CodeType] = set()
    sys.setprofile(lambda frame, *_: called.add(frame.f_code))
    try:
        if number:
            worlds[number - 1].step(run.trace[number - 1].choice)
        else:
            World.of(run.start.cast)
    finally:
        sys.setprofile(None)
    return called


def marked(project: Lesson, bug: Answer, edit: tuple[str, str] = ("", "")) -> Marked | None:
    """Play the stage of a bug, in the current folder. None if it does not fail with a recorded run.

    A test that plays a script has a report of another kind, which marks no step.
    The `edit` is a text of the bug's file, and what takes its place.
    """
    exercise = hand_in(project, bug, Path(bug.name).resolve()).exercise
    exercise.write_text(exercise.read_text(encoding="utf-8").replace(*edit), encoding="utf-8")
    used = {name: load_module(exercise.with_name(handed_in_as(name))) for name in project.uses}
    handed = SimpleNamespace(**vars(load_module(exercise)), of_lesson=used.get)
    try:
        for test in tests_of(project, bug.stage):
            test(handed)
    except Refuted as failure:
        report = str(failure)
        command = command_in(report)
        if not isinstance(failure.case, Cast) or not command:
            return None
        run = rerun(read(Path(words_of(command)[1]).read_text(encoding="utf-8")), failure.case)
        suspect = suspect_of(run)
        is_right = suspect is not None and runs_faulty_rule(run, suspect.number)
        shows_cause = is_right or any(runs_faulty_rule(run, int(number)) for number in STEP_LINE.findall(report))
        return Marked(report, suspect, is_right, shows_cause)
    return None


def main(name: str = "20_commit", every: str = "1", part: str = "") -> None:
    project = find_lesson(name)
    bugs = [bug for bug in known_bugs(project) if bug.stage and (part in bug.name or part in bug.module)]
    reports: list[Marked] = []
    with tempfile.TemporaryDirectory() as folder, chdir(folder):
        for bug in bugs[:: int(every)]:
            mark = marked(project, bug)
            if mark is None or mark.suspect is None:
                print(f"{bug.name:36} no report with a suspect", flush=True)
                continue
            reports.append(mark)
            kind = "symptom" if mark.suspect.is_symptom else "marked"
            verdict = "right" if mark.is_right else "shown" if mark.shows_cause else "hidden"
            print(f"{bug.name:36} {kind:8}{verdict:7}{mark.suspect.reason}", flush=True)
    with_mark = [mark for mark in reports if mark.suspect and not mark.suspect.is_symptom]
    print(
        f"of {len(reports)} reports, {len(with_mark)} mark a step, which runs the faulty rule in "
        f"{sum(mark.is_right for mark in with_mark)}; {sum(mark.shows_cause for mark in reports)} show a step that does"
    )
