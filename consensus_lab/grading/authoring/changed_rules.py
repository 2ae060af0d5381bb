"""Wrong answers made by machine: one small change in the solution of an exercise.

Students make these mistakes again and again: they compare with `>` where it must be `>=`, take the first or the last
vote for the highest, write a record without a force or after the message that needs it, or forget a condition or a
line. The tests of a lesson must refute each of them, unless the change makes no difference.
"""

from __future__ import annotations

import ast
import copy
from collections import Counter
from collections.abc import Callable, Iterator
from typing import NamedTuple

from consensus_lab.grading.exercise_text import Function
from consensus_lab.grading.parsing import parse_expression

BOUNDARY: dict[type[ast.cmpop], tuple[type[ast.cmpop], ...]] = {
    ast.Gt: (ast.GtE, ast.NotEq),
    ast.GtE: (ast.Gt, ast.Eq),
    ast.Lt: (ast.LtE, ast.NotEq),
    ast.LtE: (ast.Lt, ast.Eq),
}
"""The comparison that takes the place of another."""
MESSAGES = ("send", "reply", "broadcast", "decide")
"""The methods of a Context whose effects others rely on."""


class Change(NamedTuple):
    """A rule with one change, and the sentence that names the change."""

    what: str
    rule: Function


def changes(rule: Function) -> Iterator[Change]:
    """Every wrong answer of these kinds that can be made from a rule, each once."""
    seen = {ast.unparse(rule)}
    named: Counter[str] = Counter()
    for make in (comparisons, highest, writes, conditions, lines):
        for what, changed in make(rule):
            text = ast.unparse(changed)
            if text not in seen:
                seen.add(text)
                named[what] += 1
                yield Change(what if named[what] == 1 else f"{what} ({named[what]})", changed)


# -- kinds of mistakes -----------------------------------------------------------------------------------------------


def comparisons(rule: Function) -> Iterator[Change]:
    """A comparison that is wrong when both sides are equal, or right only then."""
    for index, node in enumerate(ast.walk(rule)):
        if isinstance(node, ast.Compare) and len(node.ops) == 1:
            for operator in BOUNDARY.get(type(node.ops[0]), ()):
                other = ast.Compare(node.left, [operator()], node.comparators)
                yield Change(f"{ast.unparse(other)} instead of {ast.unparse(node)}", replaced(rule, index, other))


def highest(rule: Function) -> Iterator[Change]:
    """The first or the last instead of the highest or the lowest."""
    for index, node in enumerate(ast.walk(rule)):
        if not (isinstance(node, ast.Call) and isinstance(node.func, ast.Name) and node.func.id in ("max", "min")):
            continue
        for which, other in _first_and_last(node):
            yield Change(f"the {which} instead of {ast.unparse(node)}", replaced(rule, index, other))


def _first_and_last(call: ast.Call) -> Iterator[tuple[str, ast.expr]]:
    if len(call.args) > 1:
        yield from (("first", call.args[0]), ("last", call.args[-1]))
        return
    given = ast.unparse(call.args[0])
    default = next((ast.unparse(word.value) for word in call.keywords if word.arg == "default"), None)
    items = f"list({given})" if default is None else f"(list({given}) or [{default}])"
    for which, place in (("first", "0"), ("last", "-1")):
        yield which, parse_expression(f"{items}[{place}]")


def writes(rule: Function) -> Iterator[Change]:
    """A record that is not forced, or written after the message that depends on it."""
    for block, position in statements(rule):
        statement = block(rule)[position]
        if _is_write(statement):
            text = ast.unparse(statement)
            if _calls(statement, ("force",)):
                yield Change(f"append instead of force in {text}", _with_append(rule, block, position))
            later = next((p for p, other in enumerate(block(rule)) if p > position and _may_speak(other)), None)
            if later is not None:
                after = ast.unparse(block(rule)[later]).partition("\n")[0]
                yield Change(f"{text} after {after}", _moved(rule, block, position, later))


def conditions(rule: Function) -> Iterator[Change]:
    """A condition that is left out."""
    for block, position in statements(rule):
        statement = block(rule)[position]
        if isinstance(statement, ast.If):
            yield Change(f"without the condition {ast.unparse(statement.test)}", _without_test(rule, block, position))
    for index, node in enumerate(ast.walk(rule)):
        for what, other in _without_part(node):
            yield Change(f"without the condition {what}", replaced(rule, index, other))
        if isinstance(node, ast.IfExp):
            for part in (node.body, node.orelse):
                yield Change(f"always {ast.unparse(part)} instead of {ast.unparse(node)}", replaced(rule, index, part))


def lines(rule: Function) -> Iterator[Change]:
    """A line that is left out."""
    for block, position in statements(rule):
        statement = block(rule)[position]
        if isinstance(statement, ast.Expr | ast.Assign | ast.AugAssign) and not _names_only(statement):
            yield Change(f"without {ast.unparse(statement)}", _without(rule, block, position))


def _without_part(node: ast.AST) -> Iterator[tuple[str, ast.AST]]:
    if isinstance(node, ast.BoolOp):
        for value in node.values:
            rest = [other for other in node.values if other is not value]
            yield ast.unparse(value), ast.BoolOp(node.op, rest) if len(rest) > 1 else rest[0]
    elif isinstance(node, ast.comprehension):
        for test in node.ifs:
            rest = [other for other in node.ifs if other is not test]
            yield ast.unparse(test), ast.comprehension(node.target, node.iter, rest, node.is_async)


# -- changing a rule -------------------------------------------------------------------------------------------------

Block = Callable[[Function], list[ast.stmt]]
"""Finds a list of statements in a rule, or the same list in a copy of the rule."""


def statements(rule: Function) -> Iterator[tuple[Block, int]]:
    """Every statement of a rule, as a block and a position in it."""
    for index, node in enumerate(ast.walk(rule)):
        for field in ("body", "orelse", "finalbody"):
            found = getattr(node, field, None)
            if isinstance(found, list):
                yield from ((_block(index, field), position) for position in range(len(found)))


def _block(index: int, field: str) -> Block:
    return lambda rule: getattr(list(ast.walk(rule))[index], field)


def replaced(rule: Function, index: int, other: ast.AST) -> Function:
    """A copy of the rule in which the node at this index of `ast.walk` is replaced."""
    changed = copy.deepcopy(rule)
    old = list(ast.walk(changed))[index]

    class Replace(ast.NodeTransformer):
        def visit(self, node: ast.AST) -> ast.AST:
            return copy.deepcopy(other) if node is old else self.generic_visit(node)

    result = Replace().visit(changed)
    assert isinstance(result, Function)
    return ast.fix_missing_locations(result)


def _edited(rule: Function, block: Block, edit: Callable[[list[ast.stmt]], None]) -> Function:
    changed = copy.deepcopy(rule)
    found = block(changed)
    edit(found)
    if not found:
        found.append(ast.Pass())
    return ast.fix_missing_locations(changed)


def _without(rule: Function, block: Block, position: int) -> Function:
    return _edited(rule, block, lambda found: found.__delitem__(position))


def _moved(rule: Function, block: Block, position: int, later: int) -> Function:
    return _edited(rule, block, lambda found: found.insert(later, found.pop(position)))


def _with_append(rule: Function, block: Block, position: int) -> Function:
    def edit(found: list[ast.stmt]) -> None:
        for node in ast.walk(found[position]):
            if isinstance(node, ast.Attribute) and node.attr == "force":
                node.attr = "append"

    return _edited(rule, block, edit)


def _without_test(rule: Function, block: Block, position: int) -> Function:
    """The body always happens. If it only leaves the rule, as in ``if ...: return``, it never does."""

    def edit(found: list[ast.stmt]) -> None:
        test = found[position]
        assert isinstance(test, ast.If)
        leaves = isinstance(test.body[0], ast.Return | ast.Raise | ast.Continue | ast.Break)
        found[position : position + 1] = test.orelse if leaves else test.body

    return _edited(rule, block, edit)


# -- what a statement does -------------------------------------------------------------------------------------------


def _names_only(statement: ast.stmt) -> bool:
    """Whether it is a docstring, or sets a local name. Without the name the rule would not run at all."""
    if isinstance(statement, ast.Assign):
        return all(isinstance(target, ast.Name) for target in statement.targets)
    return isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)


def _calls(statement: ast.AST, methods: tuple[str, ...]) -> bool:
    """Whether it calls one of these methods of the context."""
    return any(
        isinstance(node, ast.Attribute) and node.attr in methods and _is_context(node.value)
        for node in ast.walk(statement)
    )


def _is_context(node: ast.AST) -> bool:
    return isinstance(node, ast.Name) and node.id == "ctx"


def _passes_context(statement: ast.AST) -> bool:
    calls = (node for node in ast.walk(statement) if isinstance(node, ast.Call))
    return any(_is_context(argument) for call in calls for argument in call.args)


def _is_write(statement: ast.stmt) -> bool:
    """Whether it writes a record, or may do so in a method that gets the context. It sends nothing itself."""
    if not isinstance(statement, ast.Expr) or _calls(statement, MESSAGES):
        return False
    return _calls(statement, ("force", "append")) or _passes_context(statement)


def _may_speak(statement: ast.stmt) -> bool:
    """Whether it sends a message or decides, or may do so in a method that gets the context."""
    return _calls(statement, MESSAGES) or _passes_context(statement)
