"""Reads the text of a module without running it, and applies the lint's rules to its classes and functions.

A name is resolved through the module's imports: after ``from time import monotonic as clock``, a call of ``clock()`` is
a call of ``time.monotonic``.
"""

import ast
import builtins
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property

from consensus_lab.user_code import syntax_trees

Function = ast.FunctionDef | ast.AsyncFunctionDef
Definition = ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef
MUTABLE_CALLS = frozenset(
    ("list", "dict", "set", "bytearray", "collections.defaultdict", "collections.deque", "collections.Counter")
)


@dataclass(frozen=True)
class Source:
    """The text of a module. Its properties raise SyntaxError or ValueError if it is not Python."""

    file: str
    text: str
    shared: frozenset[str] = frozenset()
    """The variables of the user's other files, such as ``helpers.COUNTER``."""

    @cached_property
    def tree(self) -> ast.Module:
        return syntax_trees.parse(self.text, self.file)

    @cached_property
    def imported(self) -> dict[str, str]:
        """What each imported name stands for: ``{"clock": "time.monotonic"}``."""
        meanings: dict[str, str] = {}
        for node in ast.walk(self.tree):
            if isinstance(node, ast.Import):
                for alias in node.names:
                    # `import a.b` binds the module a, but `import a.b as c` binds a.b.
                    module = alias.name if alias.asname else alias.name.partition(".")[0]
                    meanings[alias.asname or module] = module
            elif isinstance(node, ast.ImportFrom) and node.module and not node.level:
                for alias in node.names:
                    meanings[alias.asname or alias.name] = f"{node.module}.{alias.name}"
        return meanings

    @cached_property
    def defined(self) -> dict[str, Definition]:
        """The functions and classes at the top level, by name."""
        return {node.name: node for node in self.tree.body if isinstance(node, Definition)}

    @property
    def classes(self) -> tuple[str, ...]:
        return tuple(name for name, node in self.defined.items() if isinstance(node, ast.ClassDef))

    @property
    def recipes(self) -> tuple[str, ...]:
        """The names of the top-level ``async def`` functions. A client can run such a function as its *recipe*."""
        return tuple(name for name, node in self.defined.items() if isinstance(node, ast.AsyncFunctionDef))

    @cached_property
    def variables(self) -> dict[str, ast.expr]:
        """The variables at the top level, with their values."""
        return dict(assignments(self.tree.body))

    def reachable(self, *names: str) -> dict[str, Definition]:
        """These classes and functions, with all others in the module that they use, directly or indirectly."""
        reached: dict[str, Definition] = {}
        waiting = list(names)
        while waiting:
            name = waiting.pop()
            if name in self.defined and name not in reached:
                reached[name] = self.defined[name]
                waiting += [node.id for node in ast.walk(reached[name]) if isinstance(node, ast.Name)]
        return reached

    def used_of(self, module: str, *names: str) -> frozenset[str]:
        """Return the names of another module that these classes and functions use, directly or through helpers.

        If one of them calls ``helpers.coin()``, the result for the module "helpers" is ``{"coin"}``.
        """
        used = set()
        for definition in self.reachable(*names).values():
            for node in ast.walk(definition):
                full_name = self.meaning(node)  # such as "helpers.coin"; empty for most nodes
                top_module, *attributes = full_name.split(".")
                if top_module == module and attributes:
                    used.add(attributes[0])
        return frozenset(used)

    def meaning(self, node: ast.AST, local: frozenset[str] = frozenset()) -> str:
        """The full name that an expression stands for, such as ``time.monotonic``.

        It is empty unless the expression comes from another module or is built in. `local` has the local names of the
        function around it, which hide those of the module.
        """
        if isinstance(node, ast.Attribute):
            owner = self.meaning(node.value, local)
            return f"{owner}.{node.attr}" if owner else ""
        if not isinstance(node, ast.Name):
            return ""
        if node.id in local or node.id in self.defined or node.id in self.variables:
            return ""
        if node.id in self.imported:
            return self.imported[node.id]
        return node.id if hasattr(builtins, node.id) else ""


# -- pieces of syntax --------------------------------------------------------------------------------------------------


def name_of(node: ast.AST) -> str:
    """The identifier, if this node is a plain name. Otherwise empty."""
    return node.id if isinstance(node, ast.Name) else ""


def root_name(node: ast.AST) -> str:
    """The name with which an expression begins: ``yes`` for ``yes.votes[0]``."""
    while isinstance(node, ast.Attribute | ast.Subscript):
        node = node.value
    return name_of(node)


def assignments(statements: Iterable[ast.stmt]) -> Iterator[tuple[str, ast.expr]]:
    """Each name that these statements assign, with its value."""
    for node in statements:
        if isinstance(node, ast.Assign):
            yield from ((target.id, node.value) for target in node.targets if isinstance(target, ast.Name))
        elif isinstance(node, ast.AnnAssign) and node.value is not None and isinstance(node.target, ast.Name):
            yield node.target.id, node.value


def assignment_counts(function: ast.AST) -> Counter[str]:
    """How often the function assigns each name."""
    names = (node for node in ast.walk(function) if isinstance(node, ast.Name))
    return Counter(node.id for node in names if isinstance(node.ctx, ast.Store))


def local_names(function: ast.AST) -> frozenset[str]:
    """The names that a function binds itself: its parameters, and what it assigns without declaring it global."""
    bound = set(assignment_counts(function))
    declared_global: set[str] = set()
    for node in ast.walk(function):
        if isinstance(node, ast.arg):
            bound.add(node.arg)
        elif isinstance(node, ast.Global):
            declared_global.update(node.names)
    return frozenset(bound - declared_global)


def functions_of(definition: Definition) -> list[Function]:
    """The function itself, or every method of a class."""
    if isinstance(definition, ast.ClassDef):
        return [node for node in definition.body if isinstance(node, Function)]
    return [definition]


def without_annotations(code: ast.AST) -> Iterator[ast.AST]:
    """Every syntax node in this code that is executed. Type annotations are not."""
    yield code
    for field_name, value in ast.iter_fields(code):
        if field_name in ("annotation", "returns", "type_comment"):
            continue
        children = value if isinstance(value, list) else [value]
        for child in children:
            if isinstance(child, ast.AST):
                yield from without_annotations(child)


# -- findings ----------------------------------------------------------------------------------------------------------


@dataclass(frozen=True, order=True)
class Finding:
    """A problem that the lint has found: where it is, `what` is wrong, and what to do instead (`remedy`)."""

    file: str
    line: int
    what: str
    remedy: str
    # Callers usually recognize the kind of a finding by its `remedy`. The rules for clients' coroutines live in another
    # package and have their own remedies, so they mark the two kinds that callers look for with these flags.
    is_random: bool = field(default=False, compare=False)
    lacks_await: bool = field(default=False, compare=False)

    def __str__(self) -> str:
        return f"{self.file}:{self.line}: {self.what}\n    {self.remedy}"


def is_not_awaited(finding: Finding) -> bool:
    """Whether this finding is a forgotten `await`. Python also warns about that when the line runs."""
    return finding.lacks_await


def sorted_findings(findings: Iterable[Finding]) -> list[Finding]:
    """The findings in the order of their files and lines, without duplicates."""
    return sorted(set(findings))


@dataclass(frozen=True)
class Place:
    """What a rule of the lint looks at: one function or class at the top level of a module."""

    source: Source
    code: Definition

    def found(self, node: ast.AST, what: str, remedy: str) -> Finding:
        """A finding at the line of this node."""
        return Finding(self.source.file, getattr(node, "lineno", 1), what, remedy)

    def is_mutable(self, value: ast.expr) -> bool:
        """Whether this expression creates a mutable container, such as ``[]`` or ``set()``."""
        if isinstance(value, ast.Call):
            return self.source.meaning(value.func) in MUTABLE_CALLS
        return isinstance(value, ast.List | ast.Dict | ast.Set | ast.ListComp | ast.DictComp | ast.SetComp)


Rule = Callable[[Place], Iterator[Finding]]


def findings_of(rules: Sequence[Rule], source: Source, names: Sequence[str]) -> list[Finding]:
    """Apply the lint rules to the classes or functions with these names, and to all others that these use."""
    findings: list[Finding] = []
    for definition in source.reachable(*names).values():
        for rule in rules:
            findings += rule(Place(source, definition))
    return sorted_findings(findings)
