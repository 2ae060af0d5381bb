"""Watches the comparisons in a user's claim, to tell whether they ever had two different values to compare.

In a correct protocol, the two sides of ``one.value != other.value`` are equal in every state, so that alone is no
reason for doubt. But in some runs both are `a`, and in others both are `b`. If all states together had just one value,
as with a single candidate, then a protocol that mixes values up would pass, too.

Many correct claims compare the same value for ever. So these comparisons are not watched:

- one with a fixed value, as in ``total != INITIAL_TOTAL``;
- one of sizes, as in ``len(answers) != len(requests)``;
- a filter that equal values pass, as in ``one.term == other.term and ...``.

A comparison with the same expression on both sides is always watched, because it is a typo.
"""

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
"""The operators that give True for two equal values."""
CONSUMING = frozenset({"next", "pop", "popleft", "popitem"})
"""Functions that return another value each time, so that two equal calls are no typo."""

# A large search forks helpers, each of which sees only some of the states. So each comparison keeps its findings in
# shared memory, which has this layout:
SAW_TWO_VALUES = 0  # a flag: some process has seen two different values
REACHED = 1  # a flag: the comparison has run
DIGEST = slice(2, 18)  # a hash of the first value that any process has seen
TEXT = slice(18, 1024)  # that value as text, padded with spaces


class Compared(NamedTuple):
    """A comparison in the source of a claim."""

    code: str
    line: int
    sign: type[ast.cmpop]  # the operator, such as `ast.NotEq`
    has_equal_sides: bool  # whether both sides are the same expression, which is a typo
    is_decisive: bool  # whether it is known which outcome, True or False, leads toward a violation


class Comparison:
    """Takes the place of a comparison in a claim's code, and records whether it has seen two different values."""

    def __init__(self, source: Compared) -> None:
        self.source = source
        self._operator = OPERATORS[source.sign]
        self._shared = mmap.mmap(-1, TEXT.stop)  # -1: without a file. The forked helpers of a search share it.
        self._first_value: Any = None  # the first one that this process has seen
        self._first_digest = b""  # empty until there is a first value

    def compare(self, left: Any, right: Any) -> Any:
        """Record the two values, and return the result of the original comparison."""
        if not self._shared[SAW_TWO_VALUES]:
            try:
                has_seen_two = self._record(left, right)
            except Exception:  # the values cannot be copied or compared. Nothing is known, so there is no warning
                has_seen_two = True
            if has_seen_two:
                self._shared[SAW_TWO_VALUES] = True
        return self._operator(left, right)

    def _record(self, left: Any, right: Any) -> bool:
        """Record the two values, and return whether two different values are known now. True prevents a warning.

        A search may fork helper processes, which see different states. They pool their findings in the bytes `_shared`.
        """
        if self.source.has_equal_sides:
            self._shared[REACHED] = True
            return bool(left != right)  # this can be true for `x != x`, the test for NaN
        if isinstance(left, Process):
            # We must not copy a node's process: the search records which of its fields are read, and a copy would read
            # them all. So nothing is known, and there is no warning.
            return True
        if left != right:
            return True
        if not self._first_digest:
            self._remember(left)
        if left != self._first_value:
            return True
        return self._first_digest != self._shared[DIGEST]  # a forked helper may have seen another first value

    def _remember(self, value: Any) -> None:
        """Keep the first value that this operating-system process sees. The first one to get here also shares it.

        Shared memory gets a hash of the value, for comparing, and its text, for the warning.
        """
        self._first_value = copy.deepcopy(value)  # the claim may go on to change a list or a set of its own
        text = render(self._first_value)
        digest_size = DIGEST.stop - DIGEST.start
        self._first_digest = hashlib.sha256(text.encode(errors="replace")).digest()[:digest_size]
        if not self._shared[REACHED]:
            text_size = TEXT.stop - TEXT.start
            self._shared[DIGEST] = self._first_digest
            encoded = shortened(text).encode(errors="replace")
            self._shared[TEXT] = encoded[:text_size].ljust(text_size)
            self._shared[REACHED] = True

    @property
    def has_passed(self) -> bool:
        """Whether the comparison has seen two different values."""
        return bool(self._shared[SAW_TWO_VALUES])

    @property
    def is_doubtful(self) -> bool:
        """Whether the comparison has run, but has never seen two different values."""
        return bool(self._shared[REACHED]) and not self.has_passed

    def __str__(self) -> str:
        """The warning for a doubtful comparison."""
        place = f"`{self.source.code}` in line {self.source.line}"
        if self.source.has_equal_sides:
            return f"{place} has the same expression on both sides"
        value = self._shared[TEXT].decode(errors="ignore").rstrip()
        return f"{place} never saw two different values, only {value}"


def doubtful(comparisons: list[Comparison], *, expects_variety: bool, has_count: bool) -> Iterator[Comparison]:
    """Yield the comparisons of one claim that never saw two different values and deserve a warning, the surest first.

    Without `expects_variety`, a single value is no reason for doubt, and only typos such as ``a != a`` are. `has_count`
    says whether the claim also compares a count with a limit.
    """
    suspects = [comparison for comparison in comparisons if comparison.is_doubtful]
    yield from (suspect for suspect in suspects if suspect.source.has_equal_sides)
    if not expects_variety:
        return
    yield from (suspect for suspect in suspects if suspect.source.is_decisive)
    # The purpose of the remaining comparisons is unknown. They may only select what a count or another comparison then
    # tests. So they get a warning only if the claim has no count, and no comparison that saw two values.
    another_saw_two_values = any(comparison.has_passed for comparison in comparisons)
    if not has_count and not another_saw_two_values:
        yield from suspects


# -- which comparisons are watched -------------------------------------------------------------------------------------
# The *alarming outcome* of an expression is the truth value that leads toward a violation. It is True for `a != b` in
# `if a != b: return "they differ"`, and False for `a == b` in `assert a == b`. None means that it is unknown.


def comparisons_in(function: ast.AST) -> dict[ast.Compare, Compared]:
    """Return the comparisons of this function that should see different values in a meaningful search.

    The `alarming_outcome` of a comparison is the result that leads toward a violation, or None if that is unknown.
    """
    varying_names = _varying_names(function)
    watched = {}
    for node, alarming_outcome in _comparisons_with_alarming_outcomes(function, alarming_outcome=None):
        sign = type(node.ops[0])  # the operator, such as `ast.NotEq`
        if len(node.ops) > 1 or sign not in OPERATORS:
            continue  # a chain such as `a < b < c`, or an `in`
        left = node.left
        right = node.comparators[0]
        # A comparison with a fixed value is meant to see that one value.
        if not _varies(left, varying_names) or not _varies(right, varying_names):
            continue

        # `a != a` is a typo, but `queue.pop() != queue.pop()` is not.
        has_equal_sides = ast.dump(left) == ast.dump(right) and not _consumes(left)
        outcome_for_equal_values = issubclass(sign, TRUE_OF_EQUALS)
        # In `if a.term == b.term and ...`, equal values lead on to the real test, so the comparison is only a filter.
        is_filter = alarming_outcome == outcome_for_equal_values
        compares_sizes = _is_size(left) or _is_size(right)  # correct claims often compare the same size in all states
        if has_equal_sides or not (is_filter or compares_sizes):
            is_decisive = alarming_outcome is not None
            watched[node] = Compared(ast.unparse(node), node.lineno, sign, has_equal_sides, is_decisive)
    return watched


def _comparisons_with_alarming_outcomes(
    node: ast.AST, alarming_outcome: bool | None
) -> Iterator[tuple[ast.Compare, bool | None]]:
    """Yield each comparison in this code with its alarming outcome. `alarming_outcome` is that of `node` itself."""
    if isinstance(node, ast.Compare):
        yield node, alarming_outcome
    if isinstance(node, ast.JoinedStr):  # an f-string only puts a violation into words
        return
    for child in ast.iter_child_nodes(node):
        yield from _comparisons_with_alarming_outcomes(child, _alarming_outcome(child, node, alarming_outcome))


def _alarming_outcome(child: ast.AST, parent: ast.AST, parents_outcome: bool | None) -> bool | None:
    """Return which truth value of the expression `child` leads toward a violation, or None if that is unknown.

    That depends on its place in `parent`: it is False in ``assert child``. `parents_outcome` is the same for `parent`.
    """
    match parent:
        case ast.If(test=test) if child is test:
            return _alarming_outcome_of_if(parent)
        case ast.IfExp(test=test, body=if_true, orelse=if_false) if child is test:
            # In `"they differ" if a != b else None`, the branch that is not None is the violation.
            if _is_none(if_true) != _is_none(if_false):
                return _is_none(if_false)
        case ast.Assert(test=test) if child is test:
            return False
        case ast.comprehension(ifs=filters) if child in filters:  # we assume that it collects the offenders
            return True
        case ast.UnaryOp(op=ast.Not()) if parents_outcome is not None:
            return not parents_outcome
        case ast.BoolOp() | ast.Call(func=ast.Name("any" | "all")) | ast.GeneratorExp() | ast.ListComp():
            return parents_outcome  # `and`, `or`, `any` and `all` pass the truth of their parts on
    return None


def _alarming_outcome_of_if(statement: ast.If) -> bool:
    """Return which truth value of this `if` statement's condition leads toward a violation."""
    if reports_violation(statement.body[-1]):
        return True
    if statement.orelse and reports_violation(statement.orelse[-1]):
        return False
    # Neither branch reports a violation itself. Assume that the body leads to one, unless it is just `continue` or
    # such.
    body_only_skips = all(_skips(inner) for inner in statement.body)
    return not body_only_skips


def reports_violation(statement: ast.stmt) -> bool:
    """Return whether this statement raises, or returns a text: a literal, an f-string, or one built with `+`."""
    match statement:
        case ast.Raise() | ast.Return(value=ast.JoinedStr() | ast.Constant(str()) | ast.BinOp()):
            return True
    return False


def _skips(statement: ast.stmt) -> bool:
    """Return whether this is a `continue`, a `break`, a `pass`, or a `return` without a violation."""
    if isinstance(statement, ast.Return):
        return statement.value is None or _is_none(statement.value)
    return isinstance(statement, ast.Continue | ast.Break | ast.Pass)


def _is_none(value: ast.expr) -> bool:
    return isinstance(value, ast.Constant) and value.value is None


def _is_size(value: ast.expr) -> bool:
    match value:
        case ast.Call(func=ast.Name("len" | "sum")):
            return True
    return False


def _consumes(value: ast.expr) -> bool:
    """Return whether this expression calls a function such as `next` or `queue.pop`."""
    for node in ast.walk(value):
        if isinstance(node, ast.Call):
            _, _, function_name = ast.unparse(node.func).rpartition(".")
            if function_name in CONSUMING:
                return True
    return False


def _varying_names(function: ast.AST) -> set[str]:
    """Return the parameters and local variables of a function whose values may differ from state to state.

    A variable is left out if it is assigned only once, and to a fixed value or a size, as in ``total = len(votes)``.
    """
    nodes = list(ast.walk(function))
    times_bound: Counter[str] = Counter()
    for node in nodes:
        if isinstance(node, ast.Name) and isinstance(node.ctx, ast.Store):
            times_bound[node.id] += 1
        elif isinstance(node, ast.arg):
            times_bound[node.arg] += 1

    varying_names = set(times_bound)
    for node in nodes:
        match node:
            # `name = value`, or `name: annotation = value`
            case ast.Assign([ast.Name(name)], value) | ast.AnnAssign(ast.Name(name), _, ast.expr() as value):
                # `votes = []` mentions nothing that varies, but the list may be filled from the state later.
                is_fixed = not _varies(value, varying_names) and not _may_be_filled_later(value)
                if times_bound[name] == 1 and (is_fixed or _is_size(value)):
                    varying_names.discard(name)
    return varying_names


def _may_be_filled_later(value: ast.expr) -> bool:
    """Return whether this expression makes a mutable collection, such as `[]` or `set()`."""
    match value:
        case ast.Dict() | ast.List() | ast.DictComp():
            return True
        case ast.Call(func=ast.Name("set" | "dict" | "list" | "defaultdict")):
            return True
    return False


def _varies(value: ast.AST, varying_names: set[str]) -> bool:
    """Return whether this expression may depend on the state. Whatever is read from `view.cast` does not."""
    match value:
        case ast.Attribute(attr="cast"):
            return False
        case ast.Name(name):
            return name in varying_names
    return any(_varies(child, varying_names) for child in ast.iter_child_nodes(value))
