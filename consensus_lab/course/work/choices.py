"""Combines the separate answers inside one exercise: the stories of a prediction, or the games of an adversary.

A student answers these one by one, so two copies may each have answers that the other lacks.
`grading.stories.questions` explains how the file stores them.
"""

from typing import NamedTuple

from consensus_lab.grading.lessons import Exercise
from consensus_lab.grading.stories.questions import ASKED, choices_in, with_choices


class CombinedText(NamedTuple):
    text: str  # of the whole file
    has_conflict: bool  # whether the other file has a different answer to some story or game, which was not taken


def combination(exercise: Exercise, preferred_text: str, other_text: str) -> CombinedText | None:
    """Add to the preferred file the answers that only the other has. None if either has the student's own code.

    A game that the other file has played further from the same beginning is taken, too.
    """
    preferred = _choices(exercise, preferred_text)
    other = _choices(exercise, other_text)
    if preferred is None or other is None:
        return None
    # The other file's order comes first. If it has all of the answers, the result is its code, and its verdict holds.
    choices = other | preferred
    has_conflict = False
    for name, other_choice in other.items():
        preferred_choice = preferred.get(name, "")
        if _begins_with(preferred_choice, other_choice):
            continue
        if _begins_with(other_choice, preferred_choice):
            choices[name] = other_choice
        else:
            has_conflict = True
    text = preferred_text if choices == preferred else with_choices(preferred_text, exercise, choices)
    return CombinedText(text, has_conflict)


def lacks_choice_of(exercise: Exercise, text: str, other_text: str) -> bool:
    """Whether a file leaves a story or a game open that the other file has answered."""
    choices = _choices(exercise, text)
    other = _choices(exercise, other_text)
    if choices is None or other is None:
        return False
    return any(choice.strip() and not choices.get(name, "").strip() for name, choice in other.items())


def _choices(exercise: Exercise, text: str) -> dict[str, str] | None:
    return choices_in(text, exercise) if exercise.base in ASKED else None


def _begins_with(choice: str, beginning: str) -> bool:
    """Compare two answers line by line. A schedule has a line for each step, and an open game has none."""
    first_lines = _lines_of(beginning)
    return _lines_of(choice)[: len(first_lines)] == first_lines


def _lines_of(choice: str) -> list[str]:
    return [line.strip() for line in choice.splitlines() if line.strip()]
