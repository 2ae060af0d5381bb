"""The lint of recipes: finds code that does not work in a simulated world, and mistakes that show on any server.

A recipe is an ``async def`` that ZooKeeper's clients run. It has calls that must be awaited, and a clock of its own.
"""

import ast
from collections.abc import Iterator, Sequence
from dataclasses import replace

from consensus_lab.check.lint.processes import changes_what_is_shared
from consensus_lab.check.lint.recipes import RecipeLint
from consensus_lab.check.lint.source import Finding, Place, functions_of, local_names, name_of

# The advice that a student gets for a mistake. NAME is for random numbers, SLEEP for clocks and asyncio, AWAIT for a
# missing `await`, and NARROW for an `except` that is too broad.
NAME = "`zk.me` is a name that no other client has; a recipe that draws another one cannot be run again."
SLEEP = "Write `await zk.sleep(seconds)`: it waits on a real server, and in a simulated run."
AWAIT = "Write `await` before it. Without it, the program does not wait for the answer and does not see an error."
NARROW = "Name the errors that you expect: after SessionExpiredError every call fails, until `await zk.restart()`."

FORBIDDEN_IN_RECIPES = {
    "asyncio": ("uses asyncio", SLEEP),
    "time": ("reads a clock", SLEEP),
    **dict.fromkeys(("random", "secrets", "uuid", "os.urandom"), ("uses random numbers", NAME)),
}
"""Modules and functions that a recipe must not use, each with the words of the finding, and the advice."""
AWAITED = frozenset({"enter", "leave", "again"})
"""The functions of `consensus_lab.zookeeper.client` that have to be awaited, like most calls of a client."""
AT_ONCE = frozenset({"transaction", "new_name", "in_background", "add_listener", "remove_listener", "state_change"})
"""The methods of a client that need no `await`."""
BROAD_ERRORS = ("Exception", "BaseException", "ZookeeperError")
"""An `except` with one of these classes also catches SessionExpiredError."""


def is_wrong_on_servers(finding: Finding) -> bool:
    """Whether this finding is a mistake on a real server, too: a missing `await`, or an `except` that is too broad."""
    return finding.remedy in (AWAIT, NARROW)


def _clocks_and_randomness(place: Place) -> Iterator[Finding]:
    """Find uses of asyncio, of the machine's clock and of random numbers. `place` holds the code under examination."""
    for function in functions_of(place.code):
        local_variables = local_names(function)
        for node in ast.walk(function):
            # The full name behind this expression, such as "time.monotonic". Empty if it comes from no other module.
            meaning = place.source.meaning(node, local_variables)
            if "." not in meaning:
                continue  # It is a local or built-in name, or only the name of a module.
            for forbidden, (what, remedy) in FORBIDDEN_IN_RECIPES.items():
                if meaning.startswith(forbidden):
                    finding = place.found(node, f"{what}: {meaning}", remedy)
                    is_random = remedy == NAME  # The advice NAME is given only for random numbers.
                    yield replace(finding, is_random=is_random)
                    break


def _missing_awaits(place: Place) -> Iterator[Finding]:
    """Report each call to ZooKeeper that lacks its `await`."""
    for call in calls_not_awaited(place.code):
        finding = place.found(call, f"does not wait for the answer: {ast.unparse(call.func)}(...)", AWAIT)
        yield replace(finding, lacks_await=True)


def calls_not_awaited(code: ast.AST, coroutines: Sequence[str] = ()) -> Iterator[ast.Call]:
    """Find the calls that lack an `await`: calls to ZooKeeper, and calls of the functions named in `coroutines`.

    We report a call that is a statement by itself, such as ``zk.create("/a")``, or is tested in a condition, such as
    ``if not zk.exists("/a")``. A call whose result is stored or passed on may be awaited later, so we skip it.
    """
    for node in ast.walk(code):
        # Any node with a field `test` has a condition: if, while, assert, and a conditional expression.
        expression = node.value if isinstance(node, ast.Expr) else getattr(node, "test", None)
        parts = [expression]
        for part in parts:  # The list grows during the loop, by the operands of `and`, `not`, `==` and the like.
            if isinstance(part, ast.BoolOp | ast.UnaryOp | ast.Compare):
                parts += ast.iter_child_nodes(part)
            elif isinstance(part, ast.Call) and (_must_be_awaited(part.func) or ast.unparse(part.func) in coroutines):
                yield part


def _must_be_awaited(function: ast.expr) -> bool:
    """Whether a call of this must be awaited, as for ``zk.create``, ``self.zk.get`` and ``enter``."""
    if isinstance(function, ast.Name):
        return function.id in AWAITED
    if not isinstance(function, ast.Attribute) or function.attr in AT_ONCE:  # These methods need no `await`.
        return False
    owner = function.value
    owner_name = owner.attr if isinstance(owner, ast.Attribute) else name_of(owner)
    return owner_name == "zk"


def _endless_retries(place: Place) -> Iterator[Finding]:
    """Find a loop that catches every error and tries again. After its session has expired, it never ends."""
    loops = (node for node in ast.walk(place.code) if isinstance(node, ast.While))
    for loop in loops:
        handlers = (node for node in ast.walk(loop) if isinstance(node, ast.ExceptHandler))
        for handler in handlers:
            is_broad = handler.type is None or name_of(handler.type) in BROAD_ERRORS
            leaves_the_loop = any(isinstance(node, ast.Raise | ast.Return | ast.Break) for node in ast.walk(handler))
            if is_broad and not leaves_the_loop:
                yield place.found(handler, "catches every error and tries again", NARROW)


LINT = RecipeLint(
    rules=(_clocks_and_randomness, _missing_awaits, _endless_retries, changes_what_is_shared),
    calls_not_awaited=calls_not_awaited,
)
