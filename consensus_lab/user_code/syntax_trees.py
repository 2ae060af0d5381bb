"""Parses a user's Python code, and refuses code that is nested too deeply to work with.

Python runs a sum of a thousand terms, but its syntax tree is a thousand levels deep. `ast.unparse`, `ast.dump` and our
own visitors call themselves for each level, and would exhaust the stack. So such code counts as a syntax error, which
every reader of a user's code has to expect anyway.
"""

import ast
from collections import deque

from consensus_lab.language.sentences import tr

DEEPEST = 100
"""The levels that a syntax tree may have. Python has the same limit for indentation, and a lesson needs about 15."""
TOO_DEEP = "this code is nested more than {levels} levels deep, so split it into shorter statements"

_shallow_sources: deque[str | bytes] = deque(maxlen=64)
"""The same texts are parsed again and again, and measuring a tree takes longer than building it."""


class NestingError(SyntaxError):
    """Code that is nested too deeply for us, although Python itself may be able to run it."""


def parse(source: str | bytes, file: str = "<unknown>") -> ast.Module:
    """Like `ast.parse`. Raises SyntaxError, or ValueError if the source is no text."""
    tree = parse_at_any_depth(source, file)
    if source not in _shallow_sources:
        line = _too_deep_line(tree)
        if line:
            raise _too_deep(file, line)
        _shallow_sources.append(source)
    return tree


def parse_at_any_depth(source: str | bytes, file: str = "<unknown>") -> ast.Module:
    """For code that only uses `ast.walk` on the tree, and must see all that Python would run."""
    try:
        return ast.parse(source, file)
    except RecursionError, MemoryError:  # The parser's own stack has overflowed, and it doesn't say where.
        lengths = [len(line) for line in source.splitlines()]
        raise _too_deep(file, line=lengths.index(max(lengths)) + 1) from None


def _too_deep(file: str, line: int) -> NestingError:
    return NestingError(tr(TOO_DEEP, levels=DEEPEST), (file, line, None, None))


def _too_deep_line(tree: ast.Module) -> int:
    """The number of a line whose code lies below the deepest allowed level, or else 0."""
    level: list[ast.AST] = [tree]
    for _ in range(DEEPEST):
        level = [child for node in level for child in ast.iter_child_nodes(node)]
        if not level:
            return 0
    lines = (part.lineno for node in level for part in ast.walk(node) if isinstance(part, ast.stmt | ast.expr))
    return next(lines, 0)
