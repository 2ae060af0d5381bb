"""Mechanical mutation: every way to drop a condition, change a comparison, forget a write or leave a field stale."""

import ast
import copy
from collections.abc import Iterator
from typing import Any, NamedTuple

NEIGHBOURS: dict[type, tuple[type[ast.cmpop], ...]] = {
    ast.Lt: (ast.LtE, ast.NotEq),
    ast.LtE: (ast.Lt, ast.Eq),
    ast.Gt: (ast.GtE, ast.NotEq),
    ast.GtE: (ast.Gt, ast.Eq),
    ast.Eq: (ast.LtE, ast.GtE),
    ast.NotEq: (ast.Lt, ast.Gt),
}
CHANGES = ("add", "append", "clear", "discard", "pop", "remove", "update", "setdefault")
"""Methods of containers. A field is stale if such a call is left out."""
NOT_RULES = ("phase",)
"""Functions that only the board calls."""
FORGETFUL = '''
class _Forgetful:
    """A context on which a forced record is not waited for, or not written at all."""

    def __init__(self, ctx, writes):
        self._ctx, self.force = ctx, ctx.append if writes else lambda record: None

    def __getattr__(self, name):
        return getattr(self._ctx, name)
'''


class Mutant(NamedTuple):
    """The node at this `place` of `ast.walk` is replaced."""

    kind: str
    function: str
    line: int
    place: int
    old: ast.AST
    new: ast.AST

    def __str__(self) -> str:
        old, new = (ast.unparse(node).partition("\n")[0] for node in (self.old, self.new))
        return f"{self.function}, line {self.line}: {self.kind}: {old}  ->  {new}"

    def applied_to(self, text: str) -> str:
        tree = ast.parse(text)
        old, new = list(ast.walk(tree))[self.place], self.new

        class Replace(ast.NodeTransformer):
            def visit(self, node: ast.AST) -> Any:
                return new if node is old else self.generic_visit(node)

        return f"{ast.unparse(ast.fix_missing_locations(Replace().visit(tree)))}\n{FORGETFUL}"


def mutants_of(text: str) -> list[Mutant]:
    """All mutants of the functions in a file."""
    tree = ast.parse(text)
    places = {node: place for place, node in enumerate(ast.walk(tree))}
    bodies = (each.body if isinstance(each, ast.ClassDef) else [each] for each in tree.body)
    functions = [each for body in bodies for each in body if isinstance(each, ast.FunctionDef | ast.AsyncFunctionDef)]
    writers = {"force", *(each.name for each in functions if "ctx.force(record)" in ast.unparse(each))}
    return [
        Mutant(kind, function.name, getattr(old, "lineno", function.lineno), places[old], old, new)
        for function in functions
        if function.name not in NOT_RULES
        for node in ast.walk(function)
        for kind, old, new in (*_conditions(node), *_comparisons(node), *_writes(node, writers), *_fields(node))
    ]


Changes = Iterator[tuple[str, ast.AST, ast.AST]]


def _with(node: Any, **parts: Any) -> Any:
    twin = copy.copy(node)
    vars(twin).update(parts)
    return twin


def _conditions(node: ast.AST) -> Changes:
    kind = "dropped condition"
    if isinstance(node, ast.BoolOp):
        for left_out in node.values:
            yield kind, node, _with(node, values=[each for each in node.values if each is not left_out])
    elif isinstance(node, ast.If | ast.IfExp):
        yield from ((kind, node.test, ast.Constant(value)) for value in (True, False))
    elif isinstance(node, ast.comprehension):
        yield from ((kind, test, ast.Constant(True)) for test in node.ifs)
    elif isinstance(node, ast.Call) and any(each.arg in ("when", "version") for each in node.keywords):
        yield kind, node, _with(node, keywords=[each for each in node.keywords if each.arg not in ("when", "version")])


def _comparisons(node: ast.AST) -> Changes:
    kind = "changed comparison"
    if isinstance(node, ast.Compare):
        for place, operator in enumerate(node.ops):
            for other in NEIGHBOURS.get(type(operator), ()):
                yield kind, node, _with(node, ops=[*node.ops[:place], other(), *node.ops[place + 1 :]])
    elif isinstance(node, ast.Call) and ast.unparse(node.func) in ("min", "max") and len(node.args) == 2:
        yield from ((kind, node, each) for each in node.args if not isinstance(each, ast.Starred))


def _writes(node: ast.AST, writers: set[str]) -> Changes:
    """A record is not waited for or not written; or a request to ZooKeeper is left out."""
    kind = "forgotten write"
    if isinstance(node, ast.Call) and getattr(node.func, "attr", "") in writers:
        for context in (each for each in (node.func.value, *node.args) if ast.unparse(each) == "ctx"):
            yield from ((kind, context, ast.Name(f"_Forgetful(ctx, writes={writes})")) for writes in (True, False))
    elif isinstance(node, ast.Expr) and (isinstance(node.value, ast.Await) or _is_call(node, "ctx", ("append",))):
        yield kind, node, ast.Pass()


def _is_call(statement: ast.Expr, owner: str, methods: tuple[str, ...]) -> bool:
    method = getattr(statement.value, "func", None)
    return isinstance(method, ast.Attribute) and method.attr in methods and ast.unparse(method).startswith(owner)


def _fields(node: ast.AST) -> Changes:
    kind = "stale field"
    if isinstance(node, ast.Assign):
        for target in node.targets:
            for part in target.elts if isinstance(target, ast.Tuple) else [target]:
                if isinstance(part, ast.Attribute | ast.Subscript):
                    yield kind, part, ast.Name("_", ast.Store())
    is_update = isinstance(node, ast.AugAssign | ast.Delete) and "self." in ast.unparse(node).partition("=")[0]
    if is_update or (isinstance(node, ast.Expr) and _is_call(node, "", CHANGES) and not _is_call(node, "ctx", CHANGES)):
        yield kind, node, ast.Pass()
