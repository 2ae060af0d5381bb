"""Watches a user's claims from the inside, to tell whether a search or a campaign came near to refuting them.

A claim gathers something and then tests it. In a right model the last test never comes true, so its outcome tells
nothing, and neither does a filter that finds the culprits. But the way there does. If a test was never reached, or a
count could not have reached its limit, the claim would hold for a wrong model, too. So the function and its helpers run
for a while as copies that report their tests and counts. A right claim can look alike, so this only warns.

A count is compared with a whole number, as in ``len(leaders) > 1``. It is in reach of that limit if it has come within
one of it, and, for a set, if all states together had enough different members. A comparison of two values,
as in ``one.value != other.value``, is watched by `watched_comparisons`.
"""

from __future__ import annotations

import ast
import inspect
import linecache
import mmap
import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Set
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from functools import lru_cache
from types import CodeType, FunctionType
from typing import Any, NamedTuple

from consensus_lab.check.idle_claims import CLASS, Doubt
from consensus_lab.check.watched_comparisons import Compared, Comparison, comparisons_in, doubtful
from consensus_lab.kernel import Invariant
from consensus_lab.kernel.failure import is_users_file
from consensus_lab.language.escaping import shortened
from consensus_lab.sim.names_used import names_used

ADDRESSES = r"(sorted\()?[\[(](?P<me>\w+) for \(?(?P=me)\b[\w, )]* in \w+\.processes\b(?!\.values|.* for )"
DISTINCT = re.compile(rf"sorted\((\{{|set\()|{ADDRESSES}")
"""The beginning of a list that has no member twice: a sorted set, or some of the nodes' addresses."""


@dataclass(eq=False)
class Spot:
    """A test in a claim, and how near it has come to failing."""

    code: str
    line: int
    limit: int  # the count from which on it has another outcome; 0 if it compares no count
    is_distinct_list: bool
    unites: bool  # whether the members of a set matter
    most: int = -1
    members: set[str] = field(default_factory=set)
    passed: mmap.mmap = field(default_factory=lambda: mmap.mmap(-1, 1))  # shared with a large search's forked helpers

    def note(self, value: Any) -> Any:
        if not self.passed[0]:
            size = len(value) if self.limit and isinstance(value, Collection) else value
            self.most = max(self.most, size if type(size) is int and size >= 0 else self.limit)
            reach = self.most + 1
            if self.limit and self.unites and isinstance(value, list if self.is_distinct_list else Set | Mapping):
                self.members.update(map(repr, value if len(self.members) < self.limit else ()))
                reach = min(reach, len(self.members))
            self.passed[0] = not self.limit or reach >= self.limit
        return value

    def __str__(self) -> str:
        if self.most < 0:
            return f"the test `{self.code}` in line {self.line} was never reached"
        if self.most + 1 < self.limit:
            return f"the count in `{self.code}` in line {self.line} was never above {self.most}"
        members = CLASS.sub(r"class \1", shortened(", ".join(sorted(self.members))))
        return f"`{self.code}` in line {self.line} never had more to count than {members}"


def _tests(node: ast.AST) -> Iterator[ast.expr]:
    """The tests in this code, without those that only put a violation into words."""
    parts = list(ast.iter_child_nodes(node))
    match node:
        case ast.JoinedStr() | ast.ExceptHandler():
            return
        case ast.IfExp(test) | ast.Assert(test):
            yield from _tests(test)
            yield from _operands(test)
            return
        case ast.If(test, [*_, ast.Raise() | ast.Return(ast.JoinedStr() | ast.Constant(str()) | ast.BinOp())]):
            parts = [test, *node.orelse]
        case ast.Call(ast.Name("any" | "all"), [ast.GeneratorExp(ast.BoolOp() as test)]):
            yield from _operands(test)
        case ast.Return(ast.Compare() as test):
            yield from _operands(test)
    for part in parts:
        yield from _tests(part)
        if part is getattr(node, "test", None) or part in getattr(node, "ifs", ()):
            yield from _operands(part)


def _operands(test: Any) -> list[ast.expr]:
    match test:
        case ast.BoolOp(_, values):
            return [operand for value in values for operand in _operands(value)]
        case ast.UnaryOp(ast.Not(), value):
            return _operands(value)
    return [] if isinstance(test, ast.Constant) else [test]


class Reporting(ast.NodeTransformer):
    """Makes a function report its tests and its comparisons.

    `spots` has the parts of each `Spot`, and `compared` those of each `Comparison`, by the constant that stands for it.
    """

    def __init__(self, function: ast.AST) -> None:
        assigned = (node for node in ast.walk(function) if isinstance(node, ast.Assign))
        sets = {ast.unparse(node.targets[0]) for node in assigned if DISTINCT.match(ast.unparse(node.value))}
        self.spots: dict[str, tuple[str, int, int, bool]] = {}
        for test in _tests(function):
            match test:
                case ast.Compare(
                    ast.Call(ast.Name("len"), [counted]) | (ast.Call(ast.Name("sum")) | ast.Name() as counted),
                    [sign],
                    [ast.Constant(int(number))],
                ) if (limit := number + isinstance(sign, ast.Gt | ast.LtE)) > 1:
                    is_distinct = (text := ast.unparse(counted)) in sets or bool(DISTINCT.match(text))
                    self.spots[f"<{id(counted)}>"] = ast.unparse(test), test.lineno, limit, is_distinct
                case _:
                    self.spots[f"<{id(test)}>"] = ast.unparse(test), test.lineno, 0, False
        self.compared = {f"<compare {id(node)}>": source for node, source in comparisons_in(function).items()}
        self.visit(function)

    def visit(self, node: ast.AST) -> ast.AST:
        self.generic_visit(node)
        if not isinstance(node, ast.expr):
            return node
        comparison, spot = f"<compare {id(node)}>", f"<{id(node)}>"
        reporting = node
        if isinstance(node, ast.Compare) and comparison in self.compared:
            reporting = _call(comparison, "compare", [node.left, *node.comparators], node)
        if spot in self.spots:
            reporting = _call(spot, "note", [reporting], node)
        return reporting


def _call(constant: str, method: str, arguments: list[ast.expr], place: ast.expr) -> ast.expr:
    """A call of a method of the object that will replace this constant."""
    function = ast.Attribute(ast.Constant(constant), method, ast.Load())
    return ast.copy_location(ast.Call(function, arguments, []), place)


class Copy(NamedTuple):
    """The code of a function that reports, with the `spots` and `compared` of `Reporting`."""

    code: CodeType
    spots: dict[str, tuple[str, int, int, bool]]
    compared: dict[str, Compared]


def _compiled(tree: ast.Module, like: CodeType) -> CodeType:
    """The function of this file that stands where the other does. Raises StopIteration."""
    found = [compile(ast.fix_missing_locations(tree), like.co_filename, "exec", dont_inherit=True)]
    for code in found:
        found += [inner for inner in code.co_consts if isinstance(inner, CodeType)]
    return next(code for code in found if (code.co_name, code.co_firstlineno) == (like.co_name, like.co_firstlineno))


@lru_cache(maxsize=100)
def _copy_of(code: CodeType, file: str) -> Copy:
    """The copy that reports. It reports nothing if the file has changed since it ran."""
    with suppress(SyntaxError, StopIteration, ValueError):
        tree = ast.parse("".join(linecache.getlines(file)))
        functions = (node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef | ast.Lambda))
        own = min((node for node in functions if node.lineno >= code.co_firstlineno), key=lambda node: node.lineno)
        if getattr(own, "name", "<lambda>") == code.co_name and _compiled(tree, code) == code:
            reporting = Reporting(own)
            return Copy(_compiled(tree, code), reporting.spots, reporting.compared)
    return Copy(code, {}, {})


def _filled(value: Any, spots: Mapping[str, Spot | Comparison]) -> Any:
    if isinstance(value, CodeType):
        return value.replace(co_consts=tuple(_filled(each, spots) for each in value.co_consts))
    return spots.get(value, value) if isinstance(value, str) else value


@contextmanager
def watched(
    claims: Iterable[Invariant], *, unites: bool = True, goals: Collection[Invariant] = ()
) -> Iterator[Callable[[], list[Doubt]]]:
    """A function that gives the first doubt about each of these claims so far.

    `unites` is False for a search by symmetry, whose states may all have the same one of several equal nodes.
    `goals` are the claims that are asked only at the end of a run, where one value is often the only right one.
    """
    functions = [(claim, _functions_of(claim.check)) for claim in claims]
    spots: dict[FunctionType, dict[str, Spot]] = {}
    comparisons: dict[FunctionType, dict[str, Comparison]] = {}

    def doubts() -> Iterator[Doubt]:
        for claim, own in functions:
            # Of a helper only the counts matter: its other tests may be meant for a violation, or for another caller.
            mine = (spot for each in own for spot in spots[each].values() if each is claim.check or spot.most >= 0)
            compared = [comparison for each in own for comparison in comparisons[each].values()]
            signs: list[Spot | Comparison] = [spot for spot in mine if not spot.passed[0]]
            has_count = any(spot.limit for each in own for spot in spots[each].values())
            signs += doubtful(compared, expects_variety=unites and claim not in goals, has_count=has_count)
            if signs:
                yield Doubt(claim, str(signs[0]), is_idle=False)

    with ExitStack() as undo:
        for function in dict.fromkeys(each for _, own in functions for each in own):
            code = function.__code__
            copy = _copy_of(code, code.co_filename)
            spots[function] = {name: Spot(*each, unites) for name, each in copy.spots.items()}
            comparisons[function] = {name: Comparison(source) for name, source in copy.compared.items()}
            undo.callback(setattr, function, "__code__", code)
            function.__code__ = _filled(copy.code, {**spots[function], **comparisons[function]})
        yield lambda: list(doubts())


def _functions_of(check: object) -> list[FunctionType]:
    """A user's function, and the helpers in its file that it names, directly or through others."""
    if not isinstance(check, FunctionType) or not is_users_file(check.__code__.co_filename):
        return []
    named = map(check.__globals__.get, sorted(names_used(check)))
    return [check, *(each for each in named if inspect.isfunction(each) and each.__globals__ is check.__globals__)]
