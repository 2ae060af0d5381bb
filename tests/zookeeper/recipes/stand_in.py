"""A pytest plugin that puts a lesson's recipe in the place of the library's, so that the library's tests judge it.

    python -m pytest -p tests.zookeeper.recipes.stand_in --stand-in=Increment tests/zookeeper/connect/test_long_use.py

The tests name the library's classes in many ways, so the plugin replaces methods of those classes instead of names.
It leaves out the tests of features that the recipe's task never asked for, which `taught.TAUGHT` lists.
"""

import inspect
from collections.abc import Awaitable, Callable
from functools import partial, wraps
from typing import Any

import pytest

from consensus_lab.zookeeper.client import again
from consensus_lab.zookeeper.recipes.coordination import Worker
from tests.zookeeper.recipes.taught import TAUGHT, WRONG, Taught


class StandIn:
    """Replaces the methods, and notes which tests have called them."""

    def __init__(self, recipe: Taught) -> None:
        self.recipe = recipe
        self.current_test = ""
        self.callers: set[str] = set()
        for library_class in recipe.replaces:
            for name, method in own_methods(recipe.kind).items():
                setattr(library_class, name, self._replacement(library_class, name, method))

    def _replacement(self, library_class: type, name: str, method: Callable[..., Any]) -> Callable[..., Any]:
        """Subclasses keep the library's method, because they are other recipes, such as a ReadLock."""
        original = getattr(library_class, name, method)  # The library lacks a solution's own helpers.

        @wraps(method)
        def replacement(recipe: object, *given: Any, **named: Any) -> Any:
            if type(recipe) is not library_class:
                return original(recipe, *given, **named)
            self.callers.add(self.current_test)
            if self.recipe.needs_its_nodes and inspect.iscoroutinefunction(method):
                return with_its_nodes(recipe, partial(method, recipe, *given, **named))
            return method(recipe, *given, **named)

        return replacement

    @pytest.hookimpl(tryfirst=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Function]) -> None:
        left_out = self.recipe.left_out
        items[:] = [item for item in items if item.originalname not in left_out]

    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        self.current_test = item.nodeid

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        terminalreporter.write_line(f"{len(self.callers)} tests have called the lesson's recipe")


async def with_its_nodes(recipe: Any, call: Callable[[], Awaitable[Any]]) -> Any:
    """Create the nodes that a task takes for granted, because most of the library's tests begin with an empty tree."""
    paths = [recipe.commands, recipe.mine.rpartition("/")[0]] if isinstance(recipe, Worker) else [recipe.path]
    for path in paths:
        if not await again(recipe.zk.exists, path):
            await again(recipe.zk.ensure_path, path)
    return await call()


def own_methods(kind: type) -> dict[str, Callable[..., Any]]:
    """The methods that this class, or a base class outside the library, defines."""
    methods = {}
    for base in reversed(kind.__mro__):
        if not base.__module__.startswith("consensus_lab.zookeeper."):
            methods |= {name: member for name, member in vars(base).items() if inspect.isfunction(member)}
    return methods


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--stand-in", required=True, choices=[*TAUGHT, *WRONG], help="the lesson's recipe to test")


def pytest_configure(config: pytest.Config) -> None:
    recipe = (TAUGHT | WRONG)[config.getoption("--stand-in")]
    config.pluginmanager.register(StandIn(recipe))
