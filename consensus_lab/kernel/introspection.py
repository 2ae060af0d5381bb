"""Reads the names and the signature of a function, in a way that holds on every version of Python."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from functools import cache
from importlib import import_module
from types import CodeType
from typing import Any

PROBE = """
def probe(self):
    self.stored = type(self), vars(self), self.__class__, self.__dict__, super().inherited(), helper()
    return self.called(self.read), [each.in_loop for each in self], lambda: self.in_lambda
"""
"""A function with each kind of name that `names_in` must find."""
IN_PROBE = "stored type vars __class__ __dict__ inherited helper called read in_loop in_lambda"


def names_in(code: CodeType) -> set[str]:
    """The attributes and global names that code uses, with the functions inside it. See `names_are_listed`."""
    return set(code.co_names).union(*(names_in(inner) for inner in code.co_consts if isinstance(inner, CodeType)))


@cache
def names_are_listed() -> bool:
    """Whether `names_in` is complete here. A compiler is free to give a name such as `type` its own instruction."""
    return names_in(compile(PROBE, "<probe>", "exec")).issuperset(IN_PROBE.split())


def signature_of(function: Callable[..., Any]) -> inspect.Signature:
    """Like `inspect.signature`. Since Python 3.14 an annotation may name what does not exist; then all are text."""
    try:
        return inspect.signature(function)
    except NameError:
        as_text: dict[str, Any] = {"annotation_format": import_module("annotationlib").Format.STRING}
        return inspect.signature(function, **as_text)
