"""Grades a schedule that a student has written, for ``consensus-lab problems --grade``.

Every schedule that a problem allows is tried when the problem is generated. The answer key keeps the results in a file
for each problem, so grading needs neither the seed nor the class list.
"""

import json
import re
import unicodedata
from pathlib import Path
from typing import NamedTuple

from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.problems.problem import Problem
from consensus_lab.user_code.user_files import read_text

FORMAT = 1
"""The version of the file's format."""
SEPARATORS = re.compile(r"[\s,.。、;!>→-]")
"""What a student may write between the letters of a schedule, or after them. The site's practise.js allows the same."""


class Marking(NamedTuple):
    is_correct: bool
    text: str


def text_of_results(problem: Problem) -> str:
    """Return the text of the file from which `grade` judges the answers to this problem."""
    results = {"format": FORMAT, "right": list(problem.right), "outcomes": dict(problem.outcomes)}
    return json.dumps(results, indent=1) + "\n"


def grade(file: Path, answer: str) -> Marking:
    """Judge an answer such as "BCA" or "b, c, a", and say what a wrong one leads to. Raises BadInput."""
    right, outcomes = _read_results(file)
    in_plain_letters = unicodedata.normalize("NFKC", answer)  # A Chinese keyboard may produce wide letters.
    schedule = SEPARATORS.sub("", in_plain_letters).upper()
    if not schedule:
        raise BadInput(tr("Write the letters of the schedule after the name of the file."))
    if schedule in right:
        return Marking(True, tr("{schedule} is correct.", schedule=schedule))
    if_not_listed = outcomes.get("", "")
    outcome = outcomes.get(schedule, if_not_listed)
    return Marking(False, tr("{schedule} is not correct. {outcome}", schedule=schedule, outcome=outcome))


def _read_results(file: Path) -> tuple[list[str], dict[str, str]]:
    """Return a problem's `right` and `outcomes`. Raises BadInput if `text_of_results` has not written this file."""
    text = read_text(file)
    try:
        results = json.loads(text)
    except ValueError, RecursionError:
        results = None
    match results:
        case {"format": version, "right": list(right), "outcomes": dict(outcomes)} if version == FORMAT:
            return right, outcomes
    raise BadInput(tr("--grade needs a file from the folder key/schedules, and {file} is not one.", file=file))
