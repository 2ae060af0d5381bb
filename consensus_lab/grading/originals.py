"""Keeps a built-in lesson whole when somebody writes into lessons/NAME/exercise.py.

A student may answer in that file, and a teacher may adapt it. So lessons/.originals/NAME.py has a whole copy, which
only `lesson adopt` changes. **A lesson's template is its exercise.py as long as that differs from the original in
nothing but its wording. Otherwise it is the original, and the difference counts as somebody's answer.** The exception
is a teacher who has added or removed an exercise along with its tests. The original no longer fits her lesson, so her
file is the template.
"""

import ast
import io
import os
import re
import textwrap
import tokenize
from functools import lru_cache
from pathlib import Path

from consensus_lab.grading.exercise_text import Function, parse
from consensus_lab.migrations.moved_modules import with_present_imports

ORIGINALS = ".originals"
"""The folder beside the built-in lessons that has the original of each exercise.py."""
AS_SHIPPED = "CONSENSUS_LAB_AS_SHIPPED"
"""The variable in which this project's own tests name their lessons/, so that no change in that folder counts."""

CLASS = re.compile(r"^class (\w+)", re.MULTILINE)
LINK = re.compile(r"https?://\S+")
ASSIGNMENT_OR_CALL = re.compile(r"[\w\])] *(?:[-+*/|&^%:]|//|<<|>>)?=(?!=)|\w\((?!s\))")
"""Matches ``votes |= ...`` and ``send(``, but neither ``a == b`` nor "see (1)" nor "your rule(s)"."""
RETURN = re.compile(r"(?P<at_start>(?:^#|:|;)[#\s]*)?\b(?P<statement>return\b.*)")
UNPARSABLE = (SyntaxError, ValueError, RecursionError, MemoryError, tokenize.TokenError)


def original_file(lesson_folder: Path) -> Path:
    """Where the original of a built-in lesson's exercise.py belongs."""
    return lesson_folder.parent / ORIGINALS / f"{lesson_folder.name}.py"


def is_taken_as_shipped(lesson_folder: Path) -> bool:
    """Whether we are to act as if nobody had changed this lesson's exercise.py."""
    lessons_of_tests = os.environ.get(AS_SHIPPED)
    return bool(lessons_of_tests) and os.path.realpath(lesson_folder.parent) == lessons_of_tests


def has_other_exercises(text: str, original: str, tests: str) -> bool:
    """Whether an exercise was added or removed in both the file and its tests. No answer changes the tests."""
    tested = {name.removeprefix("Test") for name in CLASS.findall(tests)}
    classes = set(CLASS.findall(text))
    original_classes = set(CLASS.findall(original))
    added = (classes - original_classes) & tested
    removed = (original_classes - classes) - tested
    return bool(added or removed)


def is_only_reworded(text: str, original: str) -> bool:
    """Whether two texts differ at most in their comments, docstrings, questions and layout."""
    return text == original or code_put_aside(text, original) == ()


@lru_cache(maxsize=256)
def code_put_aside(text: str, original: str) -> tuple[str, ...] | None:
    """The new comments and docstrings that may hold a solution. None if the two texts differ in their code, too."""
    try:
        code, docstrings = _without_wording(text)
        original_code, original_docstrings = _without_wording(original)
        new_comments = _comments_in(text) - _comments_in(original)
    except UNPARSABLE:
        return None
    if code != original_code:
        return None
    new_docstrings = docstrings - original_docstrings
    return (*sorted(filter(_may_be_code, new_comments)), *sorted(filter(_is_code, new_docstrings)))


def _without_wording(text: str) -> tuple[str, set[str]]:
    """Return a dump of the syntax tree without docstrings and questions, and the docstrings that were left out."""
    module = parse(with_present_imports(text))  # An old copy may have imported the same names by other paths.
    docstrings = set()
    for node in ast.walk(module):
        if isinstance(node, ast.Module | ast.ClassDef | Function):
            docstring = ast.get_docstring(node)
            if docstring is not None:
                docstrings.add(docstring)
                del node.body[0]
        elif isinstance(node, ast.Raise) and _is_question(node.exc):
            node.exc = None
            node.cause = ast.Constant("a question")  # This keeps it apart from a bare `raise`.
    return ast.dump(module), docstrings


def _is_question(error: ast.expr | None) -> bool:
    """Whether this is NotImplementedError, with nothing but text as its arguments."""
    match error:
        case ast.Name(id="NotImplementedError"):
            return True
        case ast.Call(func=ast.Name(id="NotImplementedError"), args=arguments, keywords=[]):
            return all(isinstance(argument, ast.Constant | ast.JoinedStr) for argument in arguments)
    return False


def _comments_in(text: str) -> set[str]:
    tokens = tokenize.generate_tokens(io.StringIO(text).readline)
    return {token.string.strip() for token in tokens if token.type == tokenize.COMMENT}


def _may_be_code(comment: str) -> bool:
    """Whether a comment holds an assignment, a call or a return. It may have only one line of a longer statement."""
    without_links = LINK.sub("", comment)
    if ASSIGNMENT_OR_CALL.search(without_links):
        return True
    # "Return" is also a word, as in "Please return this by Friday".
    returning = RETURN.search(without_links)
    return returning is not None and (bool(returning["at_start"]) or _is_code(returning["statement"]))


def _is_code(text: str) -> bool:
    """Whether a whole text is Python with an assignment, a call or a return. A sentence of prose never parses."""
    try:
        module = parse(textwrap.dedent(text))
    except UNPARSABLE:
        return False
    return any(isinstance(node, ast.Assign | ast.AugAssign | ast.Call | ast.Return) for node in ast.walk(module))
