"""Plays a stored case in this process, where a terminal or an editor's debugger can reach it."""

from __future__ import annotations

import os
import pickle
from contextlib import suppress
from functools import cache, partial
from typing import Any

from consensus_lab.exit_codes import ExitCode
from consensus_lab.grading.again.cases import Case, Played
from consensus_lab.grading.again.stored import Stored, classes_in, stored
from consensus_lab.grading.findings import Refuted, command_in
from consensus_lab.grading.grade import PLUGIN, grade, modules_for
from consensus_lab.grading.projects.used_files import companions
from consensus_lab.grading.rerun import Verdict, no_longer_fails, still_fails
from consensus_lab.grading.same_marks.imports import import_from_source
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.debugging import debugged
from consensus_lab.scenarios.script_runner import CannotStart
from consensus_lab.scenarios.time_limit import rule_limit
from consensus_lab.scenarios.user_modules import files_of
from consensus_lab.sim.printing import Printed

PATIENCE = 10.0  # seconds of processor time for one case


def play_again(book: Workbook, exercise: str, debug: bool, step: int | None) -> Played:
    """The exercise is graded first if no case is stored. Raises BadInput if the file does not load."""
    path = book.traces / f"{exercise}.case"
    if (found := stored(path, book.exercise)) is None:
        wrong = [each for each in grade(book, only=exercise, briefly=True).results if each.status != "pass"]
        if (found := stored(path, book.exercise)) is None:
            passed = Verdict(ExitCode.SUCCESS, tr("There is no failure to show."))
            return Played(Verdict(ExitCode.FAILED, wrong[0].message) if wrong else passed, {})
    if book.lesson.modules:
        import_from_source(str(modules_for(book)))
    with rule_limit(in_all=PATIENCE):
        files = [*files_of(book.exercise), *companions(book.lesson, book.exercise).values()]
    own = {os.path.realpath(file) for file in files if file.name not in book.lesson.modules}
    if debug:
        print(found.message.partition("\n")[0], end="\n\n")
    end = int(look.rpartition(" ")[2]) if not found.raised and (look := command_in(found.message)) else None
    copies = [_case(book, found) for _ in range(1 + debug)]  # a rule may change the values that it is given
    is_own = cache(lambda file: os.path.realpath(file) in own)
    try:
        with rule_limit(in_all=PATIENCE):
            return debugged(lambda: copies.pop()(), is_own if debug else None, step, end, lambda run: run.waiting)
    except (Refuted, CannotStart) as error:
        return Played(still_fails(str(error)), {})


def _case(book: Workbook, found: Stored) -> Case:
    with suppress(Exception):  # there is none, or it names something that the file no longer has
        case: Case = pickle.loads(found.case)
        if all(found.classes.get(name, kind) == kind for name, kind in classes_in(book.exercise).items()):
            return case
    return partial(_whole_test, book, found.test)


def _whole_test(book: Workbook, test: str) -> Played:
    """For a test that judges by itself, as one that counts messages or starts real servers."""
    import pytest

    verdicts = [Verdict(ExitCode.INCONCLUSIVE, tr("There is no failure to show."))]

    class Listener:
        def pytest_runtest_logreport(self, report: Any) -> None:
            if report.failed or (report.passed and report.when == "call"):
                verdicts.append(still_fails(report.headline) if report.failed else no_longer_fails())

    os.environ.update(PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", PYTEST_ADDOPTS="")
    words = ["-s", "--noconftest", "-c", os.devnull, f"--rootdir={book.lesson.folder}", "--import-mode=importlib"]
    words += [f"-p{name}" for name in (PLUGIN, "no:terminal", "no:cacheprovider", "no:faulthandler")]
    words += [f"--lab-exercise={book.exercise}", f"--lab-traces={book.traces}", f"{book.lesson.folder}{os.sep}{test}"]
    with Printed(lambda: 0) as printed:
        pytest.main(words, [Listener()])
    return Played(verdicts[-1], printed.text)
