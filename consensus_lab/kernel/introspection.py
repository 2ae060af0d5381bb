"""Reads the names and the signature of a function, in a way that holds on every version of Python."""

import inspect
from annotationlib import Format
from collections.abc import Callable
from functools import cache
from types import CodeType
from typing import Any

PROBE = """
def probe(self):
    self.stored = type(self), vars(self), self.__class__, self.__dict__, super().inherited(), helper()
    return self.called(self.read), [each.in_loop for each in self], lambda: self.in_lambda
"""
"""A function with each kind of name that `names_in` must find."""
IN_PROBE = "stored type vars __class__ __dict__ inherited helper called read in_loop in_lambda"
"""The names that PROBE uses."""


def names_in(code: CodeType) -> set[str]:
    """The attributes and global names that this code uses, including those of the functions defined inside it.

    The result is complete only if `names_are_listed`.
    """
    names = set(code.co_names)
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            names |= names_in(constant)
    return names


@cache
def names_are_listed() -> bool:
    """Whether `names_in` finds every name on this version of Python.

    A future compiler may give a name such as `type` an instruction of its own, and leave it out of `co_names`.
    """
    probe = compile(PROBE, "<probe>", "exec")
    return names_in(probe).issuperset(IN_PROBE.split())


def signature_of(function: Callable[..., Any]) -> inspect.Signature:
    """Like `inspect.signature`, but it never evaluates an annotation, and returns each as text.

    An annotation may name something that is imported only for the type checker, and in a user's file anything at all.
    """
    return inspect.signature(function, annotation_format=Format.STRING)
