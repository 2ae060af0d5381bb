"""Code that is nested too deeply costs only the exercises that need it, and never ends a command in a traceback."""

import ast
import copy
import csv
from pathlib import Path

import pytest

from consensus_lab.grading.credit.internals import reaches_in
from consensus_lab.grading.exercise_text import set_aside_broken
from consensus_lab.grading.grade import grade
from consensus_lab.user_code.syntax_trees import DEEPEST, NestingError, parse
from tests.cli.test_commands import invoke
from tests.grading.test_half_written import PING, solved

SHAPES = {
    "sum": lambda depth: "X = 1" + " + 1" * depth,
    "signs": lambda depth: "X = " + "-" * depth + "1",
    "attributes": lambda depth: "X = (1)" + ".real" * depth,
    "conditions": lambda depth: "X = " + "1 if 0 else " * depth + "1",
    "lambdas": lambda depth: "X = " + "lambda: " * depth + "1",
}
LONG_SUM = SHAPES["sum"](1_200)
MANY_SIGNS = SHAPES["signs"](20_000)


@pytest.fixture(autouse=True)
def elsewhere(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize("depth", [DEEPEST, 1_200, 20_000])
def test_only_the_deep_statement_is_set_aside(shape, depth):
    remainder = set_aside_broken(f"class A:\n    pass\n{SHAPES[shape](depth)}\nB = 2\n")
    (flaw,) = remainder.flaws
    assert (flaw.line, type(flaw.error), remainder.text) == (3, NestingError, "class A:\n    pass\n\nB = 2\n")


@pytest.mark.parametrize("shape", SHAPES)
def test_code_just_within_the_limit_can_be_printed_and_copied(shape):
    tree = parse(SHAPES[shape](DEEPEST - 4))
    assert ast.dump(parse(ast.unparse(copy.deepcopy(tree)))) == ast.dump(tree)


def test_deep_code_does_not_hide_a_use_of_the_graders_internals():
    assert reaches_in(f"import gc\n{LONG_SUM}\n") == ["line 1 uses gc"]


@pytest.mark.long
def test_a_deep_statement_in_every_class_earns_nothing(tmp_path):
    book = solved(tmp_path)
    classes = [f"class {exercise.name}({exercise.base}):\n    {LONG_SUM}\n" for exercise in PING.exercises]
    book.write(book.text[: book.text.index("\nclass ")] + "\n".join(classes))
    assert grade(book).score == 0


@pytest.mark.long
def test_the_pack_and_the_teachers_table_have_the_other_points(tmp_path):
    book = solved(tmp_path, MANY_SIGNS)
    book.write(f"{book.text}\n{LONG_SUM}\n")
    assert "Python cannot run" in invoke("learn", "pack", "--all", "Ada").output
    invoke("sweep", "submissions", "Ada-consensus-lab.zip", "--workers=1", "--csv=grades.csv")
    (row,) = csv.DictReader(Path("grades.csv").read_text("utf-8-sig").splitlines())
    assert float(row["score"]) == 6
