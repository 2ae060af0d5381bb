"""Reads the text of a module without running it: its classes, what they use, and what each name means.

A name is resolved through the module's imports: after ``from time import monotonic as clock`` a call of ``clock()`` is
a call of ``time.monotonic``.
"""

from __future__ import annotations

import ast
import builtins
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from functools import cached_property

Code = ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef
FUNCTIONS = (ast.FunctionDef, ast.AsyncFunctionDef)


@dataclass(frozen=True)
class Source:
    """The text of a module. Its properties raise SyntaxError or ValueError if it is not Python."""

    file: str
    text: str
    shared: frozenset[str] = frozenset()
    """The variables of the user's other files, such as ``helpers.COUNTER``."""

    @cached_property
    def tree(self) -> ast.Module:
        return ast.parse(self.text, self.file)

    @cached_property
    def imported(self) -> dict[str, str]:
        """What each imported name stands for: ``{"clock": "time.monotonic"}``."""
        meanings: dict[str, str] = {}
        for node in ast.walk(self.tree):
            if isinstance(node, ast.Import):
                for name in node.names:  # `import a.b` binds a, and `import a.b as c` binds a.b
                    whole = name.name if name.asname else name.name.partition(".")[0]
                    meanings[name.asname or whole] = whole
            elif isinstance(node, ast.ImportFrom) and node.module and not node.level:
                meanings |= {name.asname or name.name: f"{node.module}.{name.name}" for name in node.names}
        return meanings

    @cached_property
    def defined(self) -> dict[str, Code]:
        """The functions and classes at the top level, by name."""
        return {node.name: node for node in self.tree.body if isinstance(node, Code)}

    @property
    def classes(self) -> tuple[str, ...]:
        return tuple(name for name, node in self.defined.items() if isinstance(node, ast.ClassDef))

    @property
    def recipes(self) -> tuple[str, ...]:
        """The coroutine functions, which ZooKeeper's clients can run."""
        return tuple(name for name, node in self.defined.items() if isinstance(node, ast.AsyncFunctionDef))

    @cached_property
    def variables(self) -> dict[str, ast.expr]:
        """The variables at the top level, with their values."""
        return dict(assignments(self.tree.body))

    def reachable(self, *names: str) -> dict[str, Code]:
        """These classes and functions, with everything in the module that they use, directly or indirectly."""
        found: dict[str, Code] = {}
        waiting = list(names)
        while waiting:
            name = waiting.pop()
            if name in self.defined and name not in found:
                found[name] = self.defined[name]
                waiting += [node.id for node in ast.walk(found[name]) if isinstance(node, ast.Name)]
        return found

    def used_of(self, module: str, *names: str) -> frozenset[str]:
        """What these classes and functions use of another module: ``{"coin"}`` for ``helpers.coin()``."""
        nodes = (node for code in self.reachable(*names).values() for node in ast.walk(code))
        parts = (self.meaning(node).split(".") for node in nodes if isinstance(node, ast.Attribute | ast.Name))
        return frozenset(part[1] for part in parts if len(part) > 1 and part[0] == module)

    def meaning(self, node: ast.AST, local: frozenset[str] = frozenset()) -> str:
        """The full name that an expression stands for, such as ``time.monotonic``; empty if it is not from another
        module.
        """
        if isinstance(node, ast.Attribute):
            base = self.meaning(node.value, local)
            return f"{base}.{node.attr}" if base else ""
        if not isinstance(node, ast.Name) or node.id in local or node.id in self.defined or node.id in self.variables:
            return ""
        return self.imported.get(node.id, node.id if hasattr(builtins, node.id) else "")


def assignments(body: list[ast.stmt]) -> Iterator[tuple[str, ast.expr]]:
    """Each name that these statements assign, with its value."""
    for node in body:
        if isinstance(node, ast.Assign):
            yield from ((target.id, node.value) for target in node.targets if isinstance(target, ast.Name))
        elif isinstance(node, ast.AnnAssign) and node.value is not None and isinstance(node.target, ast.Name):
            yield node.target.id, node.value


def local_names(function: ast.AST) -> frozenset[str]:
    """The names that a function binds itself: its parameters, and what it assigns without declaring it global."""
    bound = {node.arg for node in ast.walk(function) if isinstance(node, ast.arg)}
    bound |= {node.id for node in ast.walk(function) if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store)}
    declared = {name for node in ast.walk(function) if isinstance(node, ast.Global) for name in node.names}
    return frozenset(bound - declared)


def functions_of(code: Code) -> Iterator[ast.FunctionDef | ast.AsyncFunctionDef]:
    """The function itself, or every method of a class."""
    if isinstance(code, FUNCTIONS):
        yield code
    else:
        yield from (node for node in code.body if isinstance(node, FUNCTIONS))


def without_annotations(code: ast.AST) -> Iterator[ast.AST]:
    """Every syntax node that is executed, without type annotations."""
    yield code
    for field, value in ast.iter_fields(code):
        if field in ("annotation", "returns", "type_comment"):
            continue
        for child in value if isinstance(value, list) else [value]:
            if isinstance(child, ast.AST):
                yield from without_annotations(child)


@dataclass(frozen=True, order=True)
class Finding:
    """`file` and `line` say where, `what` is wrong, and `remedy` is what to do instead."""

    file: str
    line: int
    what: str
    remedy: str

    def __str__(self) -> str:
        return f"{self.file}:{self.line}: {self.what}\n    {self.remedy}"


def sorted_findings(findings: Iterable[Finding]) -> list[Finding]:
    """Sorted by place, without duplicates."""
    return sorted(set(findings))


MUTABLE_CALLS = frozenset(
    ("list", "dict", "set", "bytearray", "collections.defaultdict", "collections.deque", "collections.Counter")
)


@dataclass(frozen=True)
class Place:
    """A function or class at the top level of a module."""

    source: Source
    code: Code

    def found(self, node: ast.AST, what: str, remedy: str) -> Finding:
        return Finding(self.source.file, getattr(node, "lineno", 1), what, remedy)

    def is_mutable(self, value: ast.expr) -> bool:
        """Whether this expression makes something that can change."""
        made = isinstance(value, ast.Call) and self.source.meaning(value.func) in MUTABLE_CALLS
        return made or isinstance(value, ast.List | ast.Dict | ast.Set | ast.ListComp | ast.DictComp | ast.SetComp)


def named(node: ast.AST) -> str:
    """The name, if this is one; else empty."""
    return node.id if isinstance(node, ast.Name) else ""
