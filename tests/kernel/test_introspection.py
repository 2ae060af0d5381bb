"""Where the interpreter does not say what a function uses, the library assumes the worst."""

import sys
from collections.abc import Iterator
from typing import Any

import pytest

from consensus_lab.kernel import introspection
from consensus_lab.kernel.introspection import names_are_listed, signature_of
from consensus_lab.sim.names_used import REVEALING, names_used


@pytest.fixture
def unlisted_name(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    """An interpreter that compiles `type(...)` without the name."""
    names_in = introspection.names_in
    monkeypatch.setattr(introspection, "names_in", lambda code: names_in(code) - {"type"})
    names_are_listed.cache_clear()
    yield
    names_are_listed.cache_clear()


def harmless(process: Any) -> object:
    return process.votes


def test_this_python_lists_the_names() -> None:
    assert names_used(harmless) == {"votes"}


def test_a_function_may_use_anything_if_a_name_is_not_listed(unlisted_name: None) -> None:
    assert REVEALING & names_used(harmless)
    assert "now" in names_used(harmless)


def defined(text: str) -> Any:
    names: dict[str, Any] = {"__name__": "mine"}
    exec(compile(text, "mine.py", "exec", dont_inherit=True), names)
    return names["rule"]


@pytest.mark.skipif(sys.version_info < (3, 15), reason="lazy imports came with Python 3.15")
def test_a_function_that_is_not_imported_yet_may_use_anything() -> None:
    assert REVEALING & names_used(defined("lazy from elsewhere import helper\ndef rule(self): helper(self)"))


def test_an_annotation_may_name_what_does_not_exist() -> None:
    assert signature_of(defined("def rule(vote: Vote) -> Reply: ...")).return_annotation == "Reply"
