"""Finds code in a recipe that does not work in a simulated world.

A recipe is an ``async def`` that ZooKeeper's clients run. It has calls that must be awaited, and a clock of its own.
"""

from __future__ import annotations

import ast
from collections.abc import Iterator

from consensus_lab.check.lint.finding import Finding
from consensus_lab.check.lint.place import Place
from consensus_lab.check.lint.rules import NAME, changes_what_is_shared, findings_of
from consensus_lab.check.lint.source import Source, functions_of, local_names

SLEEP = "Write `await zk.sleep(seconds)`: it waits on a real server, and in a simulated run."
AWAIT = "Write `await` before it. Without it, the program does not wait for the answer and does not see an error."
NARROW = "Name the errors that you expect: after SessionExpiredError every call fails, until `await zk.restart()`."

FORBIDDEN = {
    "asyncio": ("uses asyncio", SLEEP),
    "time": ("reads a clock", SLEEP),
    **dict.fromkeys(("random", "secrets", "uuid", "os.urandom"), ("uses random numbers", NAME)),
}
AWAITED = frozenset({"enter", "leave", "again"})
"""Functions of `consensus_lab.zookeeper.client` that have to be awaited, like every call of a client."""


def lint_recipes(source: Source, *names: str) -> list[Finding]:
    """The problems in these recipes and the functions that they use, or in all of the module. Raises SyntaxError."""
    return findings_of(RULES, source, names or source.recipes)


def is_wrong_on_servers(finding: Finding) -> bool:
    """Whether this is a mistake on a real server, too, and not only in a simulated run."""
    return finding.remedy in (AWAIT, NARROW)


def is_not_awaited(finding: Finding) -> bool:
    """Whether Python warns about the same line when it runs."""
    return finding.remedy == AWAIT


def _forbidden(place: Place) -> Iterator[Finding]:
    """Clocks and dice of the machine."""
    for function in functions_of(place.code):
        local = local_names(function)
        for node in ast.walk(function):
            meaning = place.source.meaning(node, local) if isinstance(node, ast.Attribute | ast.Name) else ""
            begun = next((name for name in FORBIDDEN if meaning.startswith((f"{name}.", name))), None)
            if begun and "." in meaning:
                what, remedy = FORBIDDEN[begun]
                yield place.found(node, f"{what}: {meaning}", remedy)


def _not_awaited(place: Place) -> Iterator[Finding]:
    """A call to ZooKeeper that stands alone on its line, or in a condition."""
    for node in ast.walk(place.code):
        call = node.value if isinstance(node, ast.Expr) else getattr(node, "test", None)
        if isinstance(call, ast.Call) and _asks(call.func):
            yield place.found(call, f"does not wait for the answer: {ast.unparse(call.func)}(...)", AWAIT)


def _asks(function: ast.expr) -> bool:
    """``zk.create``, ``self.zk.get``, ``enter``: whether a call of this has an answer."""
    if isinstance(function, ast.Name):
        return function.id in AWAITED
    if not isinstance(function, ast.Attribute) or function.attr == "transaction":
        return False
    return "zk" in (getattr(function.value, "id", ""), getattr(function.value, "attr", ""))


def _catches_all(place: Place) -> Iterator[Finding]:
    """A loop that catches every error, and so never ends."""
    for loop in ast.walk(place.code):
        for node in ast.walk(loop) if isinstance(loop, ast.While) else ():
            if isinstance(node, ast.ExceptHandler) and _is_broad(node.type) and not _leaves(node):
                yield place.found(node, "catches every error and tries again", NARROW)


def _is_broad(caught: ast.expr | None) -> bool:
    return caught is None or getattr(caught, "id", "") in ("Exception", "BaseException", "ZookeeperError")


def _leaves(handler: ast.ExceptHandler) -> bool:
    return any(isinstance(node, ast.Raise | ast.Return | ast.Break) for node in ast.walk(handler))


RULES = (_forbidden, _not_awaited, _catches_all, changes_what_is_shared)
