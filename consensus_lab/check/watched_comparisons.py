"""Watches the comparisons in a user's claim, to tell whether they ever had two different values to compare.

In a correct protocol, the two sides of ``one.value != other.value`` are equal in every state, so that alone is no
reason for doubt. But in some runs both are `a`, and in others both are `b`. If all states together had just one value,
as with a single candidate, then a protocol that mixes values up would pass, too.

Many correct claims compare one value for ever. So these comparisons are not watched:

- one with a fixed value, as in ``total != INITIAL_TOTAL``;
- one of sizes, as in ``len(answers) != len(requests)``;
- a filter that equal values pass, as in ``one.term == other.term and ...``.

A comparison with the same expression on both sides is always watched, because it is a typo.
"""

from __future__ import annotations

import ast
import copy
import hashlib
import mmap
import operator
from collections import Counter
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from consensus_lab.kernel import Process
from consensus_lab.kernel.notation import render
from consensus_lab.language.escaping import shortened

OPERATORS: dict[type[ast.cmpop], Callable[[Any, Any], Any]] = {
    ast.Eq: operator.eq,
    ast.NotEq: operator.ne,
    ast.Is: operator.is_,
    ast.IsNot: operator.is_not,
    ast.Lt: operator.lt,
    ast.LtE: operator.le,
    ast.Gt: operator.gt,
    ast.GtE: operator.ge,
}
TRUE_OF_EQUALS = (ast.Eq, ast.Is, ast.LtE, ast.GtE)
CONSUMING = frozenset({"next", "pop", "popleft", "popitem"})
"""Functions that return another value each time, so two equal calls are no typo."""

# The bytes that a comparison shares with the forked helpers of a large search, each of which sees only some states.
PASSED = 0
REACHED = 1
DIGEST = slice(2, 18)
TEXT = slice(18, 1024)


class Compared(NamedTuple):
    """A comparison in the source of a claim."""

    code: str
    line: int
    sign: type[ast.cmpop]
    has_equal_sides: bool
    is_decisive: bool  # whether it is known that only different values lead on to a violation


class Comparison:
    """Takes the place of a comparison, and notes whether it has seen two different values."""

    def __init__(self, source: Compared) -> None:
        self.source = source
        self._operator = OPERATORS[source.sign]
        self._shared = mmap.mmap(-1, TEXT.stop)
        self._first: Any = None
        self._digest = b""  # of the first value that this process has seen

    def compare(self, left: Any, right: Any) -> Any:
        """The result of the comparison."""
        if not self._shared[PASSED]:
            try:
                has_seen_two = self._note(left, right)
            except Exception:  # values that cannot be copied or compared: nothing is known, so nothing is said
                has_seen_two = True
            if has_seen_two:
                self._shared[PASSED] = True
        return self._operator(left, right)

    def _note(self, left: Any, right: Any) -> bool:
        """Whether two different values are known now."""
        if self.source.has_equal_sides:
            self._shared[REACHED] = True
            return bool(left != right)  # as in `x != x`, the test for NaN
        if isinstance(left, Process) or left != right:  # a search shows processes through objects that note each read
            return True
        if not self._digest:
            self._remember(left)
        return bool(left != self._first) or self._digest != self._shared[DIGEST]

    def _remember(self, value: Any) -> None:
        self._first = copy.deepcopy(value)  # the claim may go on to change a list or a set of its own
        text = render(self._first)
        self._digest = hashlib.sha256(text.encode(errors="replace")).digest()[: DIGEST.stop - DIGEST.start]
        if not self._shared[REACHED]:
            room = TEXT.stop - TEXT.start
            self._shared[DIGEST] = self._digest
            self._shared[TEXT] = shortened(text).encode(errors="replace")[:room].ljust(room)
            self._shared[REACHED] = True

    @property
    def has_passed(self) -> bool:
        """Whether it has seen two different values."""
        return bool(self._shared[PASSED])

    @property
    def is_doubtful(self) -> bool:
        """Whether it has run, but never on two different values."""
        return bool(self._shared[REACHED]) and not self.has_passed

    def __str__(self) -> str:
        place = f"`{self.source.code}` in line {self.source.line}"
        if self.source.has_equal_sides:
            return f"{place} has the same expression on both sides"
        value = self._shared[TEXT].decode(errors="ignore").rstrip()
        return f"{place} never saw two different values, only {value}"


def doubtful(comparisons: list[Comparison], *, expects_variety: bool, has_count: bool) -> Iterator[Comparison]:
    """The comparisons of one claim that deserve a warning, the surest first.

    Without `expects_variety`, a single value is no reason for doubt, and only typos are. `has_count` says
    whether the claim also compares a count with a limit.
    """
    suspects = [each for each in comparisons if each.is_doubtful]
    yield from (each for each in suspects if each.source.has_equal_sides)
    if expects_variety:
        yield from (each for each in suspects if each.source.is_decisive)
        # A comparison whose purpose is unknown may be a mere filter for a count, or for another comparison.
        if not has_count and not any(each.has_passed for each in comparisons):
            yield from suspects


# -- which comparisons are watched -------------------------------------------------------------------------------------


def comparisons_in(function: ast.AST) -> dict[ast.Compare, Compared]:
    """The comparisons of this function that are worth watching."""
    varying = _varying_names(function)
    found = {}
    for node, alarming in _with_alarming_outcomes(function, None):
        sign = type(node.ops[0])
        if len(node.ops) > 1 or sign not in OPERATORS:
            continue
        left, right = node.left, node.comparators[0]
        if not (_varies(left, varying) and _varies(right, varying)):
            continue
        has_equal_sides = ast.dump(left) == ast.dump(right) and not _consumes(left)
        outcome_for_equals = issubclass(sign, TRUE_OF_EQUALS)
        is_filter = alarming == outcome_for_equals
        if has_equal_sides or not (is_filter or _is_size(left) or _is_size(right)):
            found[node] = Compared(ast.unparse(node), node.lineno, sign, has_equal_sides, alarming is not None)
    return found


def _with_alarming_outcomes(node: ast.AST, alarming: bool | None) -> Iterator[tuple[ast.Compare, bool | None]]:
    """Each comparison in this code, with the outcome that leads toward a violation. None means that it is unknown."""
    if isinstance(node, ast.Compare):
        yield node, alarming
    if isinstance(node, ast.JoinedStr):  # it only puts a violation into words
        return
    for part in ast.iter_child_nodes(node):
        yield from _with_alarming_outcomes(part, _alarming_outcome(part, node, alarming))


def _alarming_outcome(part: ast.AST, whole: ast.AST, of_whole: bool | None) -> bool | None:
    match whole:
        case ast.If(test, body, orelse) if part is test:
            if _accuses(body[-1]) or _accuses(orelse[-1] if orelse else None):
                return _accuses(body[-1])
            return not all(map(_skips, body))
        case ast.IfExp(test, body, orelse) if part is test and _is_none(body) != _is_none(orelse):
            return _is_none(orelse)
        case ast.Assert(test) if part is test:
            return False
        case ast.comprehension(ifs=filters) if part in filters:
            return True
        case ast.UnaryOp(ast.Not()) if of_whole is not None:
            return not of_whole
        case ast.BoolOp() | ast.Call(ast.Name("any" | "all")) | ast.GeneratorExp() | ast.ListComp():
            return of_whole
    return None


def _accuses(statement: ast.stmt | None) -> bool:
    """Whether this statement reports a violation."""
    match statement:
        case ast.Raise() | ast.Return(ast.JoinedStr() | ast.Constant(str()) | ast.BinOp()):
            return True
    return False


def _skips(statement: ast.stmt) -> bool:
    if isinstance(statement, ast.Return):
        return statement.value is None or _is_none(statement.value)
    return isinstance(statement, ast.Continue | ast.Break | ast.Pass)


def _is_none(value: ast.expr) -> bool:
    return isinstance(value, ast.Constant) and value.value is None


def _is_size(value: ast.expr) -> bool:
    match value:
        case ast.Call(ast.Name("len" | "sum")):
            return True
    return False


def _consumes(value: ast.expr) -> bool:
    called = (node.func for node in ast.walk(value) if isinstance(node, ast.Call))
    return any(ast.unparse(function).rpartition(".")[2] in CONSUMING for function in called)


def _varying_names(function: ast.AST) -> set[str]:
    """The local names of a function, without those that only name a size or a fixed value."""
    nodes = list(ast.walk(function))
    bindings = Counter(node.id for node in nodes if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store))
    bindings.update(node.arg for node in nodes if isinstance(node, ast.arg))
    varying = set(bindings)
    for node in nodes:
        match node:
            case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), _, ast.expr() as value):
                is_fixed = not _varies(value, varying) and not _is_filled_later(value)
                if bindings[name] == 1 and (is_fixed or _is_size(value)):
                    varying.discard(name)
    return varying


def _is_filled_later(value: ast.expr) -> bool:
    match value:
        case ast.Dict() | ast.List() | ast.DictComp() | ast.Call(ast.Name("set" | "dict" | "list" | "defaultdict")):
            return True
    return False


def _varies(value: ast.AST, varying: set[str]) -> bool:
    """Whether this expression may depend on the state. The cast does not."""
    match value:
        case ast.Attribute(attr="cast"):
            return False
        case ast.Name(name):
            return name in varying
    return any(_varies(part, varying) for part in ast.iter_child_nodes(value))
