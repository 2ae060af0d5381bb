"""Finds an `await` that a student has forgotten, from the way in which the code uses the result of a call.

Without `await`, a call returns an object that stands for the unfinished request. It is right to keep that object and
await it later. So we follow the result, and report the call only if nothing can ever await it.
"""

import ast
import builtins
from collections.abc import Iterator, Sequence
from inspect import getmembers_static, iscoroutinefunction
from types import ModuleType

from consensus_lab.check.lint.recipes import recipe_lint

METHODS_OF_REQUESTS = frozenset({"add_done_callback", "cancel", "close", "done", "exception", "result"})
"""What code may call on a request that it has not awaited."""
NEED_A_RESULT = (ast.FormattedValue, ast.BinOp, ast.For, ast.comprehension)
"""Code that makes sense only for the result of a request, and not for the request itself."""
CONTAINERS = (ast.List, ast.Tuple, ast.Set, ast.Dict, ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)


def missing_awaits(code: ast.AST, loaded: ModuleType) -> Iterator[ast.Call | ast.Name]:
    """Yield the calls and variables in `code` that lack an `await`. `loaded` is the module that contains that code.

    Only coroutines are searched, because a callback cannot wait.
    """
    coroutines = [node for node in ast.walk(code) if isinstance(node, ast.AsyncFunctionDef)]
    if not coroutines:
        return
    results = _Results(code, _coroutine_names(code, loaded))
    for coroutine in coroutines:
        for node in _own_nodes(coroutine):
            match node:
                case ast.Call() if results.needs_await(node) and not results.may_be_awaited(node, coroutine):
                    yield node
                case ast.Expr(value=ast.Name() as variable) if variable.id in _watchers_in(coroutine):
                    yield variable  # A line with only a name does nothing. It was meant to be ``await changed``.


def _watchers_in(coroutine: ast.AST) -> Iterator[str]:
    """The variables to which a coroutine assigns a `Watcher`."""
    for node in ast.walk(coroutine):
        match node:
            case ast.Assign(targets=[ast.Name(id=name)], value=ast.Call(func=ast.Name(id="Watcher"))):
                yield name


def _coroutine_names(code: ast.AST, loaded: ModuleType) -> list[str]:
    """The names of the coroutines that this code can call: its module's functions, its methods, and its callbacks."""
    names = [name for name, value in vars(loaded).items() if iscoroutinefunction(value)]
    for node in ast.walk(code):
        if isinstance(node, ast.ClassDef) and hasattr(loaded, node.name):
            members = getmembers_static(getattr(loaded, node.name))
            names += [f"self.{name}" for name, value in members if iscoroutinefunction(value)]
        elif isinstance(node, ast.arg) and node.annotation:
            # The parameter's type may be an alias, such as ``Do = Callable[[bytes], Awaitable[object]]``.
            annotation = ast.unparse(node.annotation)
            if "Awaitable[" in str(getattr(loaded, annotation, annotation)):
                names.append(node.arg)
    return names


def _own_nodes(node: ast.AST) -> Iterator[ast.AST]:
    """Yield all nodes inside a function, except those of the functions that it defines."""
    for child in ast.iter_child_nodes(node):
        if not isinstance(child, ast.Lambda | ast.FunctionDef | ast.AsyncFunctionDef):
            yield child
            yield from _own_nodes(child)


class _Results:
    """Follows the results of the calls in some code."""

    def __init__(self, code: ast.AST, coroutine_names: list[str]) -> None:
        self._code = code
        self._coroutine_names = coroutine_names
        self._parents = {child: node for node in ast.walk(code) for child in ast.iter_child_nodes(node)}
        self._lint = recipe_lint()
        self._parameters = {node.arg for node in ast.walk(code) if isinstance(node, ast.arg)}

    def needs_await(self, call: ast.Call) -> bool:
        """Whether this is a request to a server, or a call of a coroutine."""
        ends_a_transaction = isinstance(call.func, ast.Attribute) and call.func.attr == "commit"
        return ends_a_transaction or self._is_request(call, self._coroutine_names)

    def _is_request(self, call: ast.Call, coroutine_names: Sequence[str]) -> bool:
        """The lint rules for recipes know the requests, and report one if it is a statement by itself."""
        as_statement = ast.Expr(ast.Call(call.func, args=[], keywords=[]))
        return any(self._lint.calls_not_awaited(as_statement, coroutine_names))

    def may_be_awaited(self, value: ast.AST, function: ast.AST) -> bool:
        """Whether the value of this expression in `function` is awaited, or goes where it may be awaited later."""
        parent = self._parents[value]
        match parent:
            case ast.Assign(targets=[ast.Name() | ast.Attribute() as target]) | ast.AnnAssign(target=target):
                return self._variable_may_be_awaited(target, function)
            case ast.Assign(targets=[ast.Tuple() | ast.List()]):  # as in ``data, stat = zk.get(path)``
                return False
            case ast.IfExp(test=test) if value is not test:
                return self.may_be_awaited(parent, function)
        return self._keeps_request(value)

    def _variable_may_be_awaited(self, target: ast.expr, function: ast.AST) -> bool:
        scope = function if isinstance(target, ast.Name) else self._code  # Another method may await an attribute.
        name = ast.unparse(target)
        variables = [node for node in ast.walk(scope) if isinstance(node, ast.Name | ast.Attribute)]
        reads = [node for node in variables if isinstance(node.ctx, ast.Load) and ast.unparse(node) == name]
        uses = [self._parents[read] for read in reads]
        if any(isinstance(use, ast.Await) for use in uses):
            return True
        is_used_as_result = any(isinstance(use, NEED_A_RESULT) for use in uses)
        return not is_used_as_result and any(self._keeps_request(read) for read in reads)

    def _keeps_request(self, value: ast.AST) -> bool:
        """Whether the code around this expression awaits its value, or stores it or passes it on as it is."""
        parent = self._parents[value]
        if isinstance(parent, ast.keyword | ast.Starred):
            parent = self._parents[parent]
        match parent:
            case ast.Call():
                return self._may_await_arguments(parent)
            case ast.Attribute(attr=attribute):
                return attribute in METHODS_OF_REQUESTS
            case ast.Assign(targets=targets):
                return not isinstance(targets[0], ast.Tuple | ast.List)
        return isinstance(parent, (ast.Await, ast.NamedExpr, ast.withitem, *CONTAINERS))

    def _may_await_arguments(self, call: ast.Call) -> bool:
        """Whether this call may have a use for an unfinished request. Neither `sorted` nor `zk.delete` has one."""
        name = ast.unparse(call.func)
        if hasattr(builtins, name) or name in self._parameters:  # A parameter that is called is the caller's work.
            return False
        # Any other function may await its argument, for example under a time limit, unless it is a request itself.
        return not self._is_request(call, coroutine_names=())
