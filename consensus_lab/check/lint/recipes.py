"""Lints recipes: the ``async def`` functions that clients run. Their subject supplies the rules."""

import ast
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from consensus_lab.check.lint.source import Finding, Rule, Source, findings_of
from consensus_lab.plugins.descriptor import first_with


@dataclass(frozen=True)
class RecipeLint:
    """The lint rules for recipes, which are clients' coroutines, such as a lock on top of ZooKeeper.

    A protocol names such an object under `recipes.lint` in its protocol.toml.
    """

    rules: Sequence[Rule]
    calls_not_awaited: Callable[[ast.AST, Sequence[str]], Iterator[ast.Call]]
    """Finds the calls in some code that lack an `await`: those of the client, and those of the named coroutines."""


def recipe_lint() -> RecipeLint:
    """Import the lint rules of the first built-in protocol whose clients run recipes. Raises BadInput."""
    subject = first_with(lambda subject: subject.recipes, "clients that run recipes")
    assert subject.recipes is not None
    return subject.code_of_type(subject.recipes.lint, RecipeLint)


def lint_recipes(source: Source, *names: str) -> list[Finding]:
    """The problems in these recipes and the functions that they use, or in all of the module. Raises SyntaxError."""
    return findings_of(recipe_lint().rules, source, names or source.recipes)
