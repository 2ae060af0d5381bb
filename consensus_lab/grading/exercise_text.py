"""Works on the text of an exercise file, even one that does not run: finds a class in it, or restores a class.

The other modules of the grader use `parse` from here too, because it is safe to call from several threads.
"""

from __future__ import annotations

import ast
import re
import textwrap
import threading
from collections.abc import Sequence
from dataclasses import dataclass

from consensus_lab.language.sentences import in_paragraphs

Function = ast.FunctionDef | ast.AsyncFunctionDef
"""The syntax tree of a rule. It may be `async`, as the recipes for ZooKeeper are."""
IMPORT = re.compile(r"^(?:from (?P<module>[\w.]+) )?import (?P<names>\([^)]*\)|[\w., *]+(?=#|\r?$))", re.MULTILINE)
"""Matches an unindented ``import NAMES`` or ``from MODULE import NAMES``. The names may be in parentheses."""
TOP_LEVEL_LINE = re.compile(r"^(?:[A-Za-z_@]|# )", re.MULTILINE)
"""Matches the start of an unindented statement, decorator or comment, which ends the class above it."""


@dataclass(frozen=True)
class Solution:
    """The solution of an exercise: an explanation, and the source code of its rule or rules."""

    reasons: str  # the explanation
    rule: str  # the source code


def class_block(text: str, name: str) -> tuple[int, int] | None:
    """The offsets in `text` at which a class begins and ends, including its decorators. None if it is not there."""
    header = re.search(rf"^(?:@.*\n)*class {re.escape(name)}\b", text, re.MULTILINE)
    if header is None:
        return None
    following = TOP_LEVEL_LINE.search(text, header.end())
    end = following.start() if following else len(text)
    return header.start(), end


def with_exercise_of(text: str, original: str, name: str) -> str:
    """Reset the class `name` in a student's `text` to its version in the `original` file. Returns the new text.

    A missing class is added at the end. The text also gets the imports, constants and helpers that the class needs from
    the original. New imports go above the student's own, so if both bind the same name, the student's import wins.
    """
    imports = _missing_imports(original, text)
    text, class_start = _with_class_of(text, original, name)
    helpers = "".join(f"{source}\n\n\n" for source in _missing_helpers(original, name, text))
    imports_start = _place_for_imports(text, class_start)
    if imports_start is None:
        imports_start = class_start
        if imports:
            imports += "\n\n"  # They stand directly above the class or its helpers, so add blank lines.
    return text[:imports_start] + imports + text[imports_start:class_start] + helpers + text[class_start:]


def _with_class_of(text: str, original: str, name: str) -> tuple[str, int]:
    """Copy a class from the `original` into `text`. Returns the new text, and the offset of the class in it."""
    original_block = class_block(original, name)
    assert original_block is not None, f"the original has no class {name}"
    original_start, original_end = original_block
    source = original[original_start:original_end].rstrip() + "\n"

    block = class_block(text, name)
    if block is None:
        before = f"{text.rstrip()}\n\n\n"
        return before + source, len(before)
    start, end = block
    after = text[end:]
    if after:
        source += "\n\n"
    return text[:start] + source + after, start


def _place_for_imports(text: str, class_start: int) -> int | None:
    """The offset at which to insert new imports, or None if there is no import above the class at `class_start`.

    That is at the first import from consensus_lab, or else at the first import of any kind. An import from `__future__`
    is skipped, because it must stay the first statement.
    """
    imports = [match for match in IMPORT.finditer(text, 0, class_start) if match["module"] != "__future__"]
    for match in imports:
        if match[0].startswith("from consensus_lab"):
            return match.start()
    return imports[0].start() if imports else None


def _missing_imports(original: str, text: str) -> str:
    """The import statements of the `original`, reduced to the names that `text` does not import."""
    imported: set[str] = set()
    for match in IMPORT.finditer(text):  # The student's text may not parse, so it is searched instead.
        imported.update(re.findall(r"\w+", match["names"]))

    statements = ""
    for node in parse(original).body:
        if not isinstance(node, ast.Import | ast.ImportFrom):
            continue
        if isinstance(node, ast.ImportFrom) and node.module == "__future__":
            continue
        node.names = [alias for alias in node.names if _bound_name(alias) not in imported]
        if node.names:
            statements += f"{ast.unparse(node)}\n"
    return statements


def _missing_helpers(original: str, class_name: str, text: str) -> list[str]:
    """The source of each helper that a class of the `original` needs and the student's `text` lacks.

    A helper is a constant, function or class above it that it uses, directly or through another helper.
    """
    lines = original.split("\n")
    needed = {class_name}
    sources: list[str] = []
    # A helper is defined above its users. So going from the bottom up, we know whether it is needed when we reach it.
    for node in reversed(parse(original).body):
        defined = _defined_names(node) & needed
        is_missing = not all(_has_definition(text, name) for name in defined)
        if is_missing and isinstance(node, ast.Try):
            # This is an import with a fallback for older kits, so the name is assigned in an indented line.
            is_missing = not all(_has_fallback(text, name) for name in defined)
        if is_missing or class_name in defined:
            needed |= _used_names(node)
        if is_missing:
            sources.insert(0, "\n".join(lines[first_line_of(node) - 1 : node.end_lineno]))
    return sources


def _has_definition(text: str, name: str) -> bool:
    """Whether an unindented line of `text` begins a class, a function or an assignment of this name."""
    return re.search(rf"^(class |(async )?def )?{name}\b", text, re.MULTILINE) is not None


def _has_fallback(text: str, name: str) -> bool:
    """Whether `text` assigns this name in the first line of an unindented `except` clause."""
    return re.search(rf"^except\b.*\n\s+{name} =", text, re.MULTILINE) is not None


def first_line_of(node: ast.stmt) -> int:
    """The number of the line on which a statement begins, counting its decorators."""
    if isinstance(node, ast.ClassDef | Function):
        return min([node.lineno, *(decorator.lineno for decorator in node.decorator_list)])
    return node.lineno


def definitions_of(module: ast.Module, names: set[str]) -> ast.Module:
    """Reduce a module to the statements that define or import these names, and whatever those use in turn."""
    needed = set(names)
    kept: list[ast.stmt] = []
    # A name is defined above its users. So going from the bottom up, we know whether it is needed when we reach it.
    for node in reversed(module.body):
        if isinstance(node, ast.Import | ast.ImportFrom):
            provided = {_bound_name(alias) for alias in node.names}
        else:
            provided = _defined_names(node)
        if provided & needed:
            needed |= _used_names(node)
            kept.insert(0, node)
    return ast.Module(kept, [])


def _bound_name(alias: ast.alias) -> str:
    """The name that an import binds: ``os`` for ``import os.path``, and ``m`` for ``import messages as m``."""
    return (alias.asname or alias.name).partition(".")[0]


def _used_names(node: ast.stmt) -> set[str]:
    return {part.id for part in ast.walk(node) if isinstance(part, ast.Name)}


def _defined_names(node: ast.stmt) -> set[str]:
    """The name of a class or a function, or the variables that any other statement assigns."""
    if isinstance(node, ast.ClassDef | Function):
        return {node.name}
    return {part.id for part in ast.walk(node) if isinstance(part, ast.Name) and isinstance(part.ctx, ast.Store)}


def solution_in(text: str, name: str, rules: Sequence[str]) -> Solution | None:
    """Extract the solution of the exercise `name` from the text of a file of solutions. None if it is not there.

    The explanation is the docstring of the class, in the reader's language. The code is that of the `rules`, and of the
    helper methods that the class calls.
    """
    lines = text.splitlines()
    for node in parse(text).body:
        if isinstance(node, ast.ClassDef) and node.name == name:
            called_helpers = re.findall(r"\bself\.(\w+)\(", ast.unparse(node))
            shown = {*rules, *called_helpers}
            methods = [part for part in node.body if isinstance(part, Function) and part.name in shown]
            sources = ["\n".join(lines[method.lineno - 1 : method.end_lineno]) for method in methods]
            reasons = in_paragraphs(ast.get_docstring(node) or "")
            return Solution(reasons, textwrap.dedent("\n\n".join(sources)))
    return None


# -- parsing in one thread at a time -----------------------------------------------------------------------------------
# `lesson check` grades in several threads. CPython 3.11 has one counter for the depth of all syntax trees that are
# being built. If the garbage collector lets another thread run and parse meanwhile, `ast.parse` raises SystemError.

_ONE_AT_A_TIME = threading.RLock()


def parse(source: str | bytes) -> ast.Module:
    """Like `ast.parse`, but safe to call from several threads."""
    with _ONE_AT_A_TIME:
        return ast.parse(source)


def parse_expression(source: str) -> ast.expr:
    with _ONE_AT_A_TIME:
        return ast.parse(source, mode="eval").body
