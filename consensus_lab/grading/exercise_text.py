"""The classes of an exercise file as text, also while the file does not run: find one, or put it back as it was."""

from __future__ import annotations

import ast
import re
import textwrap
from collections.abc import Sequence
from dataclasses import dataclass

from consensus_lab.grading.parsing import parse
from consensus_lab.language.sentences import in_paragraphs

Function = ast.FunctionDef | ast.AsyncFunctionDef
"""A rule: recipes for ZooKeeper are `async`."""


@dataclass(frozen=True)
class Solution:
    """How an exercise can be solved: the reasons, and the whole rule, or all of them."""

    reasons: str
    rule: str


def class_block(text: str, name: str) -> tuple[int, int] | None:
    """Where a class begins and ends in a file, decorators included; None if it is not there."""
    found = re.search(rf"^(?:@.*\n)*class {re.escape(name)}\b", text, re.MULTILINE)
    if found is None:
        return None
    after = re.compile(r"^(?:[A-Za-z_@]|# )", re.MULTILINE).search(text, found.end())
    return found.start(), after.start() if after else len(text)


def with_class_of(text: str, original: str, name: str) -> str:
    """A file in which one class is replaced by that of the original. It is added at the end if it is missing."""
    there = class_block(original, name)
    assert there is not None, f"the original has no class {name}"
    shipped = original[there[0] : there[1]].rstrip() + "\n"
    here = class_block(text, name)
    if here is None:
        return f"{text.rstrip()}\n\n\n{shipped}"
    rest = text[here[1] :]
    return text[: here[0]] + shipped + (f"\n\n{rest}" if rest else "")


def solution_in(text: str, name: str, rules: Sequence[str]) -> Solution | None:
    """The solution of an exercise: the docstring of its class, in the reader's language, and its methods."""
    for node in parse(text).body:
        if isinstance(node, ast.ClassDef) and node.name == name:
            methods = [part for part in node.body if isinstance(part, Function) and part.name in rules]
            texts = ["\n".join(text.splitlines()[each.lineno - 1 : each.end_lineno]) for each in methods]
            return Solution(in_paragraphs(ast.get_docstring(node) or ""), textwrap.dedent("\n\n".join(texts)))
    return None
