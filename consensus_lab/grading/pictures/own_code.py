"""Reads a student's file for `paths`: which statement stands in which line, and how it is written."""

import ast
import io
import tokenize
import warnings
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache
from types import CodeType

BRANCHES = (ast.If, ast.While, ast.For, ast.match_case)
"""The statements that either enter their body or skip it."""
UNSHOWN = (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef, ast.Try, ast.TryStar, ast.With, ast.AsyncWith)
"""The first lines of these statements decide nothing. Their bodies are shown like any other code."""


@dataclass(frozen=True, eq=False)
class Statement:
    """A simple statement, or the head of a compound one such as ``if``."""

    node: ast.AST
    lines: range
    code: str  # its text as one line, without comments
    body: range | None = None  # of a branch; None if the body begins in the line of the head

    @property
    def is_branch(self) -> bool:
        return isinstance(self.node, BRANCHES)

    @property
    def await_count(self) -> int:
        return sum(isinstance(node, ast.Await) for read in self.inputs for node in ast.walk(read))

    @property
    def inputs(self) -> list[ast.expr]:
        """The expressions whose values explain what the statement does. The panels show the effects of the others."""
        match self.node:
            case ast.If(test=read) | ast.While(test=read) | ast.Assert(test=read):
                return [read]
            case ast.For(iter=read) | ast.Match(subject=read) | ast.match_case(guard=ast.expr() as read):
                return [read]
            case ast.Return(value=ast.expr() as read) | ast.Assign(value=read):
                return [read]
            case ast.Expr(value=ast.Await() as read):
                return [read]
            case ast.AugAssign(target=target, value=read):
                return [target, read]
        return []


class OwnCode:
    """The statements of one file, by the numbers of their lines."""

    def __init__(self, text: str) -> None:
        with warnings.catch_warnings(action="ignore"):  # Python has given its warnings when it loaded the file.
            tree = ast.parse(text)
            module = compile(tree, "", "exec", dont_inherit=True)
        self._functions = set(_code_objects(module))
        self.statements: dict[int, Statement] = {}
        lines = _without_comments(text)
        for node in ast.walk(tree):  # It yields an outer statement first, which keeps a line that it shares.
            if isinstance(node, ast.stmt | ast.match_case) and not isinstance(node, UNSHOWN):
                statement = _statement(node, lines)
                for number in statement.lines:
                    self.statements.setdefault(number, statement)

    def defines(self, function: CodeType) -> bool:
        """Whether this text is the source of a running function. The student may have saved the file again."""
        return function in self._functions


@lru_cache(maxsize=8)
def own_code(text: str) -> OwnCode:
    return OwnCode(text)


def _code_objects(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _code_objects(constant)


def _without_comments(text: str) -> list[str]:
    lines = text.split("\n")
    for token in tokenize.generate_tokens(io.StringIO(text).readline):
        if token.type == tokenize.COMMENT:
            number, column = token.start
            lines[number - 1] = lines[number - 1][:column]
    return lines


def _statement(node: ast.stmt | ast.match_case, lines: Sequence[str]) -> Statement:
    first = node.pattern.lineno if isinstance(node, ast.match_case) else node.lineno
    body = None
    if isinstance(node, BRANCHES):
        opening = node.body[0]
        shares_line = bool(lines[opening.lineno - 1][: opening.col_offset].strip())
        last = _last_line(node.body[-1]) if shares_line else opening.lineno - 1
        if not shares_line:
            body = range(opening.lineno, _last_line(node.body[-1]) + 1)
    elif isinstance(node, ast.Match):
        last = node.cases[0].pattern.lineno - 1
    else:
        last = _last_line(node)
    return Statement(node, range(first, last + 1), _joined(lines[first - 1 : last]), body)


def _last_line(node: ast.stmt) -> int:
    return node.end_lineno or node.lineno


def _joined(lines: Sequence[str]) -> str:
    text = ""
    for line in filter(None, map(str.strip, lines)):
        touches_bracket = text.endswith(("(", "[", "{")) or line.startswith((")", "]", "}"))
        text += line if touches_bracket or not text else f" {line}"
    return text
