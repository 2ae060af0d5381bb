"""What a learner must see without scrolling when a rule fails in a window of 100x30."""

from consensus_lab.course.steps.path import path_units
from consensus_lab.grading.reports import Result
from consensus_lab.tui.course.writing import LOWEST_EDITOR

STARTING_RULES = {
    f"{lesson.short}/{step.name}": (lesson, step) for unit in path_units() for lesson, step in unit.main if step.start
}
OTHER_ROWS = 6
"""The heading, the tabs, the sign that more lines follow, the status, the name of the file, and the keys."""
ROWS_FOR_THE_CAUSE = 30 - OTHER_ROWS - LOWEST_EDITOR


def missing_on_screen(failure: Result, screen: str) -> list[str]:
    """Those parts of the sentence, the inputs and the lines that ran which a screen lacks."""
    picture = failure.picture
    assert picture is not None
    parts = [failure.shown.headline, *(action.text for action in picture.before.actions)]
    parts += [chip.text for row in picture.before.rows for chip in row.chips]
    if not picture.path.lines:  # In a run of several nodes, its events stand for the lines.
        assert picture.is_whole_run
        parts += [action.text for action in picture.yours.actions]
    for line in picture.path.lines:
        parts += [line.code, line.remark]
    return [part for part in parts if _without_spaces(part) not in _without_spaces(screen)]


def _without_spaces(text: str) -> str:
    return "".join(text.split())
