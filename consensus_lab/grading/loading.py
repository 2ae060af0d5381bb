"""Loads a student's file in this process, without whatever keeps it from loading.

`grading.half_written` states the rule, and applies it for the grader, whose own process runs no code of a student's.
"""

import os
import traceback
from pathlib import Path
from types import ModuleType
from typing import NamedTuple

from consensus_lab.grading.exercise_text import Flaw, Remainder, flaw_on_loading, set_aside_broken
from consensus_lab.grading.workbook import RUNNABLE, Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.user_code.debugging import unnoticed
from consensus_lab.user_code.time_limit import time_limit
from consensus_lab.user_code.user_files import read_text
from consensus_lab.user_code.user_modules import MODULES

LOADING_SECONDS = 5.0
"""The CPU time for one attempt. The grader allows less, but it has already imported the lesson's libraries."""
MOST_FLAWS = 20
"""Each failing statement takes another attempt to load the file, so we give up after this many."""


class Loaded(NamedTuple):
    module: ModuleType  # It keeps the path of the file, so that a debugger finds its breakpoints.
    remainder: Remainder


def load_remainder(path: Path) -> Loaded:
    """Load as much of a file as possible. Raises BadInput if that is nothing."""
    text = read_text(path)
    flaws: list[Flaw] = []
    while True:
        remainder = set_aside_broken(text, tuple(flaws))
        try:
            with unnoticed(), time_limit(LOADING_SECONDS):
                return Loaded(MODULES.run_text(remainder.text, path, path.parent), remainder)
        except BadInput as error:
            flaw = flaw_on_loading(remainder.text, failed_line(error, path), str(error))
            if flaw is None or len(flaws) == MOST_FLAWS:
                raise
            flaws.append(flaw)


def loadable(book: Workbook, exercise: str = "", folder_name: str = RUNNABLE) -> Workbook:
    """The file or the copy that the grader runs. Raises BadInput.

    If the `exercise` itself does not load, this is the student's file, so that whoever loads it reports the error.
    """
    remainder = load_remainder(book.exercise).remainder
    if remainder.flaws and exercise not in remainder.lost and book.can_run(remainder):
        return book.copy_with(remainder.text, folder_name=folder_name)
    return book


def failed_line(error: BaseException | None, path: Path) -> int:
    """The line that the top level of a file was running when the loader's error arose, or else 0.

    The error's text may name another line, in a helper or a module that the other statements can still use.
    """
    while error is not None:
        for frame, line in traceback.walk_tb(error.__traceback__):
            is_in_file = os.path.abspath(frame.f_code.co_filename) == os.path.abspath(path)
            if is_in_file and frame.f_code.co_name == "<module>":
                return line
        if isinstance(error, SyntaxError) and error.filename == str(path):  # such as a late import from __future__
            return error.lineno or 0
        error = error.__cause__ if isinstance(error, BadInput) else None
    return 0
