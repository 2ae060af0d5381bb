"""Tells a student who has written a rule to delete the `raise NotImplementedError` that is still below it.

Such a rule fails just as a blank one does. We cannot know whether it is finished, so the sentence fits either way.
"""

import ast
from collections.abc import Collection
from pathlib import Path

from consensus_lab.grading.exercise_text import Function, parse
from consensus_lab.grading.failure import Failure
from consensus_lab.grading.findings import NotWritten
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.user_files import read_text

LEFTOVER = (
    "{rule} has your code, but still raises NotImplementedError. Once the rule is complete, delete that raise "
    "({place})."
)
DEBUGGING_CALLS = frozenset({"print", "pprint", "breakpoint", "set_trace"})


def given_statements(template: ast.Module) -> list[str]:
    """The statements that a template itself has above the raise in its blank rules."""
    given: list[str] = []
    for node in ast.walk(template):
        if isinstance(node, Function) and any(map(_is_question, node.body)):
            given += [ast.unparse(statement) for statement in node.body if _does_something(statement)]
    return given


def explain_leftover_raise(error: NotWritten, file: Path, given: Collection[str]) -> None:
    """Reword the error if its rule has code of the student's above the raise. `given` has the template's statements."""
    failure = error.failure
    rule = _function_in(file, failure.unwritten_rule)
    if rule is None:
        return
    questions = [node for node in ast.walk(rule) if _is_question(node)]
    # A raise inside a branch is the student's own note that this branch is still to be written.
    if len(questions) != 1 or questions[0] not in rule.body:
        return
    position = rule.body.index(questions[0])
    code_above = [ast.unparse(statement) for statement in rule.body[:position] if _does_something(statement)]
    if all(statement in given for statement in code_above):
        return
    sentence = tr(LEFTOVER, rule=failure.unwritten_rule, place=_place_of(rule.body[position], file))
    error.describe(Failure(sentence, has_raised=True, case=failure.case, unwritten_rule=failure.unwritten_rule))
    error.is_begun = True


def _function_in(file: Path, qualified_name: str) -> Function | None:
    """Find a function such as ``Voter.vote``. As in Python, the last definition of a name counts."""
    try:
        statements = parse(read_text(file)).body
    except BadInput, SyntaxError, ValueError:
        return None
    found = None
    for name in qualified_name.split("."):
        definitions = {node.name: node for node in statements if isinstance(node, ast.ClassDef | Function)}
        found = definitions.get(name)
        if found is None:
            return None
        statements = found.body
    return found if isinstance(found, Function) else None


def _is_question(node: ast.AST) -> bool:
    return isinstance(node, ast.Raise) and ast.unparse(node).startswith("raise NotImplementedError")


def _does_something(statement: ast.stmt) -> bool:
    """Whether a statement could be part of an answer, unlike a docstring, an assertion or a print."""
    match statement:
        case ast.Pass() | ast.Assert() | ast.Import() | ast.ImportFrom() | ast.Expr(ast.Constant()):
            return False
        case ast.Expr(ast.Call(func=ast.Name(id=name) | ast.Attribute(attr=name))):
            return name not in DEBUGGING_CALLS
        case ast.If() | ast.For():
            return any(map(_does_something, statement.body + statement.orelse))
    return not _is_question(statement)


def _place_of(statement: ast.stmt, file: Path) -> str:
    if statement.end_lineno == statement.lineno:
        return tr("{file}, line {number}", file=file.name, number=statement.lineno)
    return tr("{file}, lines {first} to {last}", file=file.name, first=statement.lineno, last=statement.end_lineno)
