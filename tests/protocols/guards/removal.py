"""Finds the guards in the rules of a protocol, and removes one of them for a while.

A guard is a condition that keeps a rule from doing something: the `when` of a rule, the test of an `if` or of a
comprehension, one part of an `and`, or the bound in a `min` or `max`. The rules of a protocol are the modules of the
classes that its rules card describes.
"""

import ast
import copy
import inspect
import sys
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from types import CodeType, ModuleType
from typing import Any, NamedTuple

from consensus_lab.kernel import Process
from consensus_lab.kernel.process import rules_upon
from consensus_lab.plugins.descriptor import descriptor
from tests.tools.bench.mutation import Mutant

END_OF_RULES = "# -- for screens and checks, not for the rules"
REFUSALS = ("refuse", "give_up", "drop", "sound_alarm")
"""A branch that calls one of these methods turns a message down."""

Change = tuple[ast.AST, ast.AST]
"""A node of a syntax tree, and what replaces it."""


class Guard(NamedTuple):
    """A guard, with the ways to remove it. A choice between two branches has two: always take one, or the other."""

    name: str  # such as "Acceptor.promise: prepare.ballot > self.promised"
    module: ModuleType
    function: str  # such as "Acceptor.promise"
    removals: tuple[Mutant, ...]


@cache
def guards_of(protocol: str) -> dict[str, Guard]:
    """All guards of a protocol, by name."""
    guards = {}
    for module in _rule_modules(protocol):
        for guard in guards_in(module, inspect.getsource(module)):
            guards[guard.name] = guard
    return guards


def _rule_modules(protocol: str) -> list[ModuleType]:
    """The protocol's own modules that define the classes on its card, their base classes, or their helpers."""
    subject = descriptor(protocol)
    card = subject.material("card.txt").read_text("utf-8")
    (line,) = (line for line in card.splitlines() if line.startswith("classes:"))
    names = set()
    for reference in line.split()[1:]:
        names |= {base.__module__ for base in subject.code(reference).__mro__}
    for name in sorted(names):
        functions = filter(inspect.isfunction, vars(sys.modules[name]).values())
        names |= {function.__module__ for function in functions}
    is_own = [name for name in sorted(names) if name.startswith(f"{subject.package}.")]
    return [sys.modules[name] for name in is_own if not name.endswith(".messages")]


def guards_in(module: ModuleType, source: str) -> Iterator[Guard]:
    """The guards in the source of one module."""
    tree = ast.parse(source)
    places = {node: place for place, node in enumerate(ast.walk(tree))}
    last_line = source.partition(END_OF_RULES)[0].count("\n")
    seen: Counter[str] = Counter()
    for function, definition in _functions(tree):
        if definition.lineno > last_line:
            continue
        for condition, changes in _conditions(definition):
            name = f"{function}: {ast.unparse(condition)}"
            seen[name] += 1
            if seen[name] > 1:
                name += f" #{seen[name]}"
            line = definition.lineno
            removals = tuple(Mutant("guard", function, line, places[old], old, new) for old, new in changes)
            yield Guard(name, module, function, removals)


def _functions(tree: ast.Module) -> Iterator[tuple[str, ast.FunctionDef]]:
    """The functions and methods of a module with their qualified names, except `restore`, which only replays."""
    for statement in tree.body:
        if isinstance(statement, ast.FunctionDef):
            yield statement.name, statement
        elif isinstance(statement, ast.ClassDef):
            for member in statement.body:
                if isinstance(member, ast.FunctionDef) and member.name != "restore":
                    yield f"{statement.name}.{member.name}", member


def _conditions(function: ast.FunctionDef) -> Iterator[tuple[ast.AST, list[Change]]]:
    """Each guard of a function, with the changes that remove it."""
    for node in ast.walk(function):
        if isinstance(node, ast.If | ast.IfExp):
            yield from _parts(node.test, _values_without_guard(node))
        elif isinstance(node, ast.comprehension):
            for test in node.ifs:
                yield from _parts(test, [True])
        elif isinstance(node, ast.Return | ast.Assign) and _is_conjunction(node.value):
            yield from _parts(node.value, [True])
        elif isinstance(node, ast.Call) and ast.unparse(node.func) in ("min", "max") and len(node.args) == 2:
            yield node, [(node, argument) for argument in node.args]
        elif isinstance(node, ast.Call) and ast.unparse(node.func) == "upon" and node.keywords:
            in_any_state = copy.copy(node)
            in_any_state.keywords = []
            yield node, [(node, in_any_state)]


def _is_conjunction(node: ast.AST | None) -> bool:
    return isinstance(node, ast.BoolOp) and isinstance(node.op, ast.And)


def _values_without_guard(choice: ast.If | ast.IfExp) -> list[bool]:
    """The constant values of a test with which it no longer holds anything back."""
    if isinstance(choice, ast.IfExp):
        return [True, False]
    last = choice.body[-1]
    only_leaves = isinstance(last, ast.Continue) or (isinstance(last, ast.Return) and len(choice.body) == 1)
    if _refuses(choice.body) or only_leaves:
        return [False]
    if (choice.orelse and not _refuses(choice.orelse)) or isinstance(last, ast.Return):
        return [True, False]
    return [True]


def _refuses(branch: list[ast.stmt]) -> bool:
    calls = [statement.value for statement in branch if isinstance(statement, ast.Expr)]
    return any(isinstance(call, ast.Call) and getattr(call.func, "attr", "") in REFUSALS for call in calls)


def _parts(test: Any, values: list[bool]) -> Iterator[tuple[ast.AST, list[Change]]]:
    """Split a test into guards. Each part of ``a and b`` that permits, or of ``a or b`` that forbids, is one."""
    if isinstance(test, ast.BoolOp) and values == [_is_conjunction(test)]:
        for part in test.values:
            yield from _parts(part, values)
    else:
        yield test, [(test, ast.Constant(value)) for value in values]


@contextmanager
def removed(guard: Guard, removal: Mutant) -> Iterator[None]:
    """Change the loaded classes, so that every cast and every story runs without this guard."""
    owner_name, _, method = guard.function.rpartition(".")
    owner = getattr(guard.module, owner_name) if owner_name else guard.module
    is_when = isinstance(removal.old, ast.Call) and ast.unparse(removal.old.func) == "upon"
    if is_when:
        kind = getattr(guard.module, ast.unparse(removal.old.args[0]))
        with _in_any_state(owner, method, kind):
            yield
        return
    member = vars(owner)[method]
    function = getattr(member, "fget", member)  # A property keeps its function in `fget`.
    original = function.__code__
    changed_module = compile(removal.applied_to(inspect.getsource(guard.module)), original.co_filename, "exec")
    function.__code__ = _code_of(guard.function, changed_module)
    try:
        yield
    finally:
        function.__code__ = original


def _code_of(function: str, code: CodeType) -> CodeType:
    """Find a function in a compiled module, by its qualified name."""
    for name in function.split("."):
        (code,) = (inner for inner in code.co_consts if isinstance(inner, CodeType) and inner.co_name == name)
    return code


@contextmanager
def _in_any_state(owner: type[Process], method: str, kind: type) -> Iterator[None]:
    """Let a rule run in every state for which no other rule handles its message."""
    (guarded,) = (rule for rule in owner.RULES if (rule.method, rule.kind) == (method, kind))
    # The rule stays first for its own states, and the additional rule comes last.
    unguarded = guarded._replace(when=())
    for heir in _heirs(owner):
        if guarded in heir.RULES:
            heir.RULES = (*heir.RULES, unguarded)
    rules_upon.cache_clear()
    try:
        yield
    finally:
        # A cast may have made further subclasses in the meantime, which have inherited the rule.
        for heir in _heirs(owner):
            if guarded in heir.RULES:
                heir.RULES = tuple(rule for rule in heir.RULES if rule is not unguarded)
        rules_upon.cache_clear()


def _heirs(owner: type[Process]) -> set[type[Process]]:
    """A class and all its subclasses."""
    return {owner}.union(*map(_heirs, owner.__subclasses__()))
