"""Watches a user's claims from the inside, to tell whether a search or a campaign came near to refuting them.

A claim gathers something, such as the set of leaders, and then tests it. In a correct model that test never comes true,
so its outcome tells us nothing. But it does matter whether the test was reached, and how large the set has been. If no
state ever had a leader, the claim would hold for a wrong model, too. A correct claim can look the same, so this only
warns.

While they are watched, the claim's function and its helpers run with code that reports each test and count:

    if len(leaders) > 1:        becomes        if len(watched_test.note(leaders)) > 1:

That test comes true at a count of 2, which is its *limit*. We warn unless the count has come within one of the limit,
and all states together had enough different members to reach it. A comparison of two values, as in
``one.value != other.value``, is watched by `watched_comparisons`.
"""

import ast
import inspect
import linecache
import mmap
import re
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Set
from contextlib import ExitStack, contextmanager
from functools import lru_cache
from types import CodeType, FunctionType
from typing import Any, NamedTuple

from consensus_lab.check.vacuity.idle_claims import Doubt, with_short_class_names
from consensus_lab.check.vacuity.watched_comparisons import (
    Compared,
    Comparison,
    comparisons_in,
    doubtful,
    reports_violation,
)
from consensus_lab.kernel import Invariant
from consensus_lab.kernel.failure import is_users_file
from consensus_lab.language.escaping import shortened
from consensus_lab.sim.names_used import names_used

SORTED_SET = r"sorted\((\{|set\()"
"""Matches the beginning of ``sorted({...})`` or ``sorted(set(...))``."""
ADDRESSES = r"(sorted\()?[\[(](?P<me>\w+) for \(?(?P=me)\b[\w, )]* in \w+\.processes\b(?!\.values|.* for )"
"""Matches the beginning of a list of addresses, such as ``[me for me, process in view.processes.items() if ...]``."""
LIST_WITHOUT_DUPLICATES = re.compile(f"{SORTED_SET}|{ADDRESSES}")


class SourceTest(NamedTuple):
    """A condition in the source code of a claim, such as ``len(leaders) > 1``."""

    code: str
    line: int
    limit: int = 0  # the lowest count that changes its outcome, such as 2 for `> 1`; 0 if it compares no count
    counts_distinct_list: bool = False  # whether it counts a list that has no duplicates, and so is like a set


class WatchedTest:
    """Records how near one condition of a claim, such as ``len(leaders) > 1``, has come to finding a violation.

    For that condition the limit is 2. It was tested well enough if `leaders` once had one member, which is within one
    of the limit, and if two different nodes were in it over all states.
    """

    def __init__(self, source: SourceTest, checks_members: bool) -> None:
        self.source = source
        self.checks_members = checks_members  # whether a counted set must have had enough different members
        self.highest_count = -1  # -1 until the test is reached
        self.members: set[str] = set()  # of the counted sets of all states together
        # A flag in shared memory, so that the forked processes of a large search can set it, too.
        self._is_exercised = mmap.mmap(-1, 1)

    @property
    def was_reached(self) -> bool:
        return self.highest_count >= 0

    @property
    def is_exercised(self) -> bool:
        """Whether the condition was reached and, if it compares a count with a limit, the count came near enough."""
        return bool(self._is_exercised[0])

    def note(self, value: Any) -> Any:
        """Record the value that the claim is about to test or count, and return it unchanged."""
        if not self._is_exercised[0]:
            self._is_exercised[0] = self._record(value)
        return value

    def _record(self, value: Any) -> bool:
        """Record one value, and return whether the condition has now been exercised well enough to need no warning."""
        limit = self.source.limit  # 2 for ``len(leaders) > 1``; 0 if the condition counts nothing
        count = len(value) if limit and isinstance(value, Collection) else value
        if type(count) is not int or count < 0:
            count = limit  # this is no count after all, so give it the benefit of the doubt
        self.highest_count = max(self.highest_count, count)
        if not limit:
            return True  # for a condition without a count, it is enough that it was reached

        # A bug could plausibly add one to the highest count. But a set cannot outgrow the members that ever occur.
        attainable_count = self.highest_count + 1
        is_like_a_set = isinstance(value, list if self.source.counts_distinct_list else Set | Mapping)
        if self.checks_members and is_like_a_set:
            if len(self.members) < limit:
                self.members.update(repr(member) for member in value)
            attainable_count = min(attainable_count, len(self.members))
        return attainable_count >= limit

    def __str__(self) -> str:
        """The warning for a condition that was not exercised well enough."""
        place = f"`{self.source.code}` in line {self.source.line}"
        if not self.was_reached:
            return f"the test {place} was never reached"
        if self.highest_count + 1 < self.source.limit:
            return f"the count in {place} was never above {self.highest_count}"
        members = shortened(", ".join(sorted(self.members)))
        return f"{place} never counted anything but these values: {with_short_class_names(members)}"


# -- finding the tests in a function -----------------------------------------------------------------------------------


def _tests_in(node: ast.AST) -> Iterator[ast.expr]:
    """Yield the single conditions in this code, such as each operand of an `and` in an `if`.

    Code that runs only after a violation, to put it into words, is left out: a correct model never reaches it.
    """
    children = list(ast.iter_child_nodes(node))
    match node:
        case ast.JoinedStr() | ast.ExceptHandler():  # an f-string, or an `except` clause
            return
        case ast.IfExp(test=test) | ast.Assert(test=test):  # their other parts give the result, and test nothing
            children = [test]
        case ast.If(test=test, body=body) if reports_violation(body[-1]):  # skip the body that words the violation
            children = [test, *node.orelse]
        # ``any(a and b for ...)``
        case ast.Call(func=ast.Name("any" | "all"), args=[ast.GeneratorExp(elt=ast.BoolOp() as test)]):
            yield from _operands(test)
        case ast.Return(value=ast.Compare() as test):  # ``return a < b``
            yield from _operands(test)
    for child in children:
        yield from _tests_in(child)
        if _is_condition_of(child, node):
            yield from _operands(child)


def _is_condition_of(child: ast.AST, parent: ast.AST) -> bool:
    """Return whether `child` is the test of an `if`, `while` or `assert`, or a filter of a comprehension."""
    if isinstance(parent, ast.If | ast.IfExp | ast.While | ast.Assert):
        return child is parent.test
    return isinstance(parent, ast.comprehension) and child in parent.ifs


def _operands(test: ast.AST) -> list[ast.expr]:
    """Split a condition at `and`, `or` and `not` into its single tests. Constants are no tests."""
    match test:
        case ast.BoolOp(values=values):
            operands = []
            for value in values:
                operands += _operands(value)
            return operands
        case ast.UnaryOp(op=ast.Not(), operand=operand):
            return _operands(operand)
        case ast.Constant():
            return []
    assert isinstance(test, ast.expr)
    return [test]


def _count_and_limit(test: ast.expr) -> tuple[ast.expr, int] | None:
    """For a test such as ``len(leaders) > 1``, return `leaders` and the limit 2. Return None for other tests."""
    match test:
        case ast.Compare(left=left, ops=[operator], comparators=[ast.Constant(int(number))]):
            # The result of `> 1` and `<= 1` changes at 2. That of `>= 2`, `< 2` and `== 2` changes at the number
            # itself.
            limit = number + 1 if isinstance(operator, ast.Gt | ast.LtE) else number
        case _:
            return None
    if limit <= 1:
        return None  # a count needs only to come within one of its limit, and here even 0 does
    match left:
        case ast.Call(func=ast.Name("len"), args=[collection]):
            return collection, limit
        case ast.Call(func=ast.Name("sum")) | ast.Name():
            return left, limit
    return None


# -- code that reports -------------------------------------------------------------------------------------------------
# A *watcher* is the object that records the values of one condition or comparison. A syntax tree can contain only
# simple constants, so a watcher cannot be put into it. A string, its *marker*, stands in for each watcher instead, as
# in `"<4711>".note(leaders)`. In the compiled code, the markers are replaced by the watchers.


class AddReporting(ast.NodeTransformer):
    """Changes the syntax tree of a function in place, so that it reports the values in its conditions and comparisons.

    ``len(leaders) > 1`` becomes ``len("<4711>".note(leaders)) > 1``. The string is a marker, which is later replaced by
    a recording object. `tests` and `comparisons` describe what each marker stands for.
    """

    def __init__(self, function: ast.AST) -> None:
        distinct_lists = set()  # the variables that are assigned a list without duplicates
        for node in ast.walk(function):
            if isinstance(node, ast.Assign) and LIST_WITHOUT_DUPLICATES.match(ast.unparse(node.value)):
                distinct_lists.add(ast.unparse(node.targets[0]))

        self.tests: dict[str, SourceTest] = {}
        for test in _tests_in(function):
            count_and_limit = _count_and_limit(test)
            if count_and_limit is None:
                self.tests[_test_marker(test)] = SourceTest(ast.unparse(test), test.lineno)
                continue
            counted, limit = count_and_limit
            counted_text = ast.unparse(counted)
            is_distinct = counted_text in distinct_lists or bool(LIST_WITHOUT_DUPLICATES.match(counted_text))
            self.tests[_test_marker(counted)] = SourceTest(ast.unparse(test), test.lineno, limit, is_distinct)

        self.comparisons = {_comparison_marker(node): source for node, source in comparisons_in(function).items()}
        self.visit(function)

    def visit(self, node: ast.AST) -> ast.AST:
        """Return the node, wrapped in a recording call if it is watched as a comparison, a condition, or both."""
        self.generic_visit(node)
        if not isinstance(node, ast.expr):
            return node
        replacement = node
        if isinstance(node, ast.Compare) and _comparison_marker(node) in self.comparisons:
            replacement = _method_call(_comparison_marker(node), "compare", [node.left, *node.comparators], node)
        if _test_marker(node) in self.tests:
            replacement = _method_call(_test_marker(node), "note", [replacement], node)
        return replacement


def _test_marker(node: ast.expr) -> str:
    """Return the string that stands for the watcher of this condition until the syntax tree is compiled."""
    return f"<{id(node)}>"


def _comparison_marker(node: ast.Compare) -> str:
    return f"<compare {id(node)}>"


def _method_call(marker: str, method: str, arguments: list[ast.expr], original: ast.expr) -> ast.expr:
    """Build the syntax tree of ``"<4711>".method(*arguments)``, at the position of the `original` expression.

    The string is the `marker`. In the compiled code it is replaced by an object that has this method.
    """
    function = ast.Attribute(ast.Constant(marker), method, ast.Load())
    return ast.copy_location(ast.Call(function, arguments, []), original)


class ReportingCode(NamedTuple):
    """The code of a function that reports the values in its conditions, with those conditions by their markers."""

    code: CodeType
    tests: dict[str, SourceTest]
    comparisons: dict[str, Compared]


@lru_cache(maxsize=100)
def _reporting_code(code: CodeType, file: str) -> ReportingCode:
    """Compile a function again from its file, with calls that report the values in its conditions.

    If the file has changed since it was imported, the code stays as it is.
    """
    unchanged = ReportingCode(code, {}, {})
    try:
        tree = ast.parse("".join(linecache.getlines(file)))
        functions = [node for node in ast.walk(tree) if isinstance(node, ast.FunctionDef | ast.Lambda)]
        # The first line of a code object is that of its first decorator, so the `def` may come later.
        candidates = [function for function in functions if function.lineno >= code.co_firstlineno]
        function = min(candidates, key=lambda candidate: candidate.lineno)
        name = function.name if isinstance(function, ast.FunctionDef) else "<lambda>"
        source_has_changed = name != code.co_name or _compile_function(tree, code) != code
        if source_has_changed:
            return unchanged
        reporting = AddReporting(function)  # changes `tree` in place
        return ReportingCode(_compile_function(tree, code), reporting.tests, reporting.comparisons)
    except SyntaxError, ValueError:
        return unchanged


def _compile_function(tree: ast.Module, original: CodeType) -> CodeType:
    """Compile a whole file, and return the code with the name and the line of `original`. Raises ValueError."""
    module_code = compile(ast.fix_missing_locations(tree), original.co_filename, "exec", dont_inherit=True)
    all_code = [module_code]
    for code in all_code:  # the list grows during the loop, so nested functions are reached, too
        if code.co_name == original.co_name and code.co_firstlineno == original.co_firstlineno:
            return code
        all_code += [constant for constant in code.co_consts if isinstance(constant, CodeType)]
    raise ValueError(f"{original.co_name} is no longer in its file")


def _with_watchers(code: CodeType, watchers: Mapping[str, WatchedTest | Comparison]) -> CodeType:
    """Return a copy of the code in which each string constant that is a key of `watchers` is replaced by its value.

    The code of nested functions and comprehensions is changed, too.
    """
    constants: list[object] = []
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            constants.append(_with_watchers(constant, watchers))
        elif isinstance(constant, str) and constant in watchers:
            constants.append(watchers[constant])
        else:
            constants.append(constant)
    return code.replace(co_consts=tuple(constants))


# -- watching ----------------------------------------------------------------------------------------------------------


class Watchers(NamedTuple):
    """The objects that record the values in the conditions and in the comparisons of one function."""

    tests: list[WatchedTest]
    comparisons: list[Comparison]


@contextmanager
def watched(
    claims: Iterable[Invariant], *, expects_variety: bool = True, goals: Collection[Invariant] = ()
) -> Iterator[Callable[[], list[Doubt]]]:
    """During a ``with`` block, record how near these claims come to failing, to warn about those that test little.

    The block gets a function that returns at most one warning (a `Doubt`) for each claim.

    With `expects_variety`, a claim that only ever sees one value, such as one leader, gets a warning. Pass False for a
    search by symmetry, which may rename every leader to the same node. `goals` are the claims that are checked only at
    the end of a run, where often only one value is right.
    """
    functions_by_claim = [(claim, _functions_of(claim.check)) for claim in claims]
    watchers: dict[FunctionType, Watchers] = {}

    def doubts() -> list[Doubt]:
        first_doubts = []
        for claim, functions in functions_by_claim:
            own_watchers = [(function, watchers[function]) for function in functions]
            weak_spots = _weak_spots(claim, own_watchers, expects_variety and claim not in goals)
            if weak_spots:
                # `is_idle` would say that the claim could not fail at all.
                first_doubts.append(Doubt(claim, str(weak_spots[0]), is_idle=False))
        return first_doubts

    with ExitStack() as undo:
        for _, functions in functions_by_claim:
            for function in functions:
                if function not in watchers:  # several claims may share a helper
                    # The original code is put back at the end of the block.
                    undo.callback(setattr, function, "__code__", function.__code__)
                    watchers[function] = _start_watching(function, checks_members=expects_variety)
        yield doubts


def _start_watching(function: FunctionType, checks_members: bool) -> Watchers:
    """Replace the function's code by code that records the values in its conditions. Return the recording objects.

    With `checks_members`, a counted set must also have had enough different members over all states.
    """
    reporting = _reporting_code(function.__code__, function.__code__.co_filename)
    tests = {marker: WatchedTest(source, checks_members) for marker, source in reporting.tests.items()}
    comparisons = {marker: Comparison(source) for marker, source in reporting.comparisons.items()}
    function.__code__ = _with_watchers(reporting.code, {**tests, **comparisons})
    return Watchers(list(tests.values()), list(comparisons.values()))


def _weak_spots(
    claim: Invariant, watchers: list[tuple[FunctionType, Watchers]], expects_variety: bool
) -> list[WatchedTest | Comparison]:
    """Return the conditions of a claim and its helpers that were barely exercised, and then such comparisons.

    `str` of each is the warning for the user.
    """
    weak_spots: list[WatchedTest | Comparison] = []
    all_comparisons: list[Comparison] = []
    has_count = False
    for function, (tests, comparisons) in watchers:
        all_comparisons += comparisons
        for test in tests:
            if test.source.limit:
                has_count = True
            # In a helper, a test that was never reached may be meant for a violation, or for another caller.
            is_relevant = function is claim.check or test.was_reached
            if is_relevant and not test.is_exercised:
                weak_spots.append(test)
    # Add the comparisons, such as ``a != b``, that have never seen two different values.
    weak_spots += doubtful(all_comparisons, expects_variety=expects_variety, has_count=has_count)
    return weak_spots


def _functions_of(check: object) -> list[FunctionType]:
    """Return a user's function, and the helpers in its file that it names directly or through other helpers."""
    if not isinstance(check, FunctionType) or not is_users_file(check.__code__.co_filename):
        return []
    functions = [check]
    for name in sorted(names_used(check)):
        value = check.__globals__.get(name)
        if inspect.isfunction(value) and value.__globals__ is check.__globals__:
            functions.append(value)
    return functions
