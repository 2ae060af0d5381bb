"""Loads a file that is about to be handed in, as the teacher's grader will.

Loading needs the simulator, so this is kept apart from `progress`, which the terminal's first screen imports.
"""

from pathlib import Path
from typing import NamedTuple

from consensus_lab.course.work.progress import half_written_notes
from consensus_lab.grading.exercise_text import Remainder
from consensus_lab.grading.loading import load_remainder
from consensus_lab.language.bad_input import BadInput
from consensus_lab.user_code.user_files import read_text


class LoadingCheck(NamedTuple):
    """What the teacher's grader will find when it loads a file."""

    notes: list[str]  # a sentence on each part that Python cannot run
    remainder: Remainder | None  # None if nothing can be loaded


def check_by_loading(lesson: str, file: Path) -> LoadingCheck:
    """Load the scratch copy of a file that is about to be handed in. The notes name its folder after the lesson."""
    try:
        remainder = load_remainder(file).remainder
        notes = half_written_notes(lesson, read_text(file), remainder)
    except BadInput as error:
        remainder = None
        notes = [str(error)]
    return LoadingCheck([note.replace(str(file.parent), lesson) for note in notes], remainder)
