"""A name without its owner, such as `ballot` for `accept.ballot`, gets advice that restores the owner, or none.

Each solution on the path loses one prefix at a time, and its real tests run.
"""

import ast
import re
from collections.abc import Iterator
from copy import deepcopy
from pathlib import Path

import pytest

from consensus_lab.course.steps.path import path_units
from consensus_lab.grading.authoring.lesson_check import with_answers
from consensus_lab.grading.authoring.wrong_answers import WrongAnswer
from consensus_lab.grading.lessons import SOLUTIONS
from tests.grading.failures import exercises_with_code, first_failure_of

STEPS = {
    f"{lesson.short}/{step.name}": (lesson, step)
    for unit in path_units()
    for lesson, step in unit.all
    if step.exercise in exercises_with_code(lesson)
}
DOTTED_NAME = re.compile(r"\w+(\.\w+)+")
GUESS = re.compile(r"Did you mean (.+?)\?|([Aa]dd the line `.+?`|put it in quotes)")


class WithoutPrefix(ast.NodeTransformer):
    def __init__(self, target: ast.Attribute) -> None:
        self.target = target

    def visit_Attribute(self, node: ast.Attribute) -> ast.AST:
        return ast.Name(node.attr, node.ctx) if node is self.target else self.generic_visit(node)


def slips(solution: ast.ClassDef) -> Iterator[tuple[str, ast.ClassDef]]:
    """Each dotted name in a class, with a copy of the class that has only the name's last part in that place."""
    for index, node in enumerate(ast.walk(solution)):
        if isinstance(node, ast.Attribute) and DOTTED_NAME.fullmatch(ast.unparse(node)):
            copy = deepcopy(solution)
            target = list(ast.walk(copy))[index]
            yield ast.unparse(node), WithoutPrefix(target).visit(copy)


def verdicts(step_name: str, folder: Path) -> Iterator[tuple[str, str]]:
    """For each slip, the name that was meant and the sentence that the learner reads."""
    lesson, step = STEPS[step_name]
    solution = next(node for node in lesson.parsed(SOLUTIONS).body if getattr(node, "name", "") == step.exercise)
    for meant, answer in slips(solution):
        text = with_answers(lesson, [WrongAnswer(step.exercise, meant, answer)])
        failure = first_failure_of(lesson, step.exercise, text, folder)
        yield meant, failure.error.failure.headline if failure else ""


def guess_in(verdict: str) -> str:
    guess = GUESS.search(verdict)
    return guess[1] or guess[2] if guess else ""


@pytest.mark.soak(
    in_ci=["paxos/keep-the-promise", "election/whom-to-believe", "zab/truncate"],
    covering="the fields of self, of ctx, of a message and of its fields, an enum, and a name with several owners",
)
@pytest.mark.parametrize("step_name", STEPS)
def test_advice_on_a_forgotten_prefix_restores_it(step_name: str, tmp_path: Path):
    wrong = [(meant, said) for meant, said in verdicts(step_name, tmp_path) if guess_in(said) not in (meant, "")]
    assert wrong == []
