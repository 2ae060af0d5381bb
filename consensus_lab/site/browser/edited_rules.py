"""Rules that a reader has edited: text becomes methods of a subclass, which then plays in the place of the original."""

from __future__ import annotations

import ast
import inspect
import linecache
import sys
import textwrap
import traceback
from collections.abc import Iterator, Mapping
from dataclasses import replace

from consensus_lab.kernel import Cast, Process
from consensus_lab.scenarios.catalogue import protocol
from consensus_lab.scenarios.targets import part_of
from consensus_lab.site.browser.loop_limit import limit_loops

FILE = "your rule"
"""The name of the reader's text, in tracebacks."""
ORIGINAL = "Original"
"""The name of the base class in the edited source."""


class BadRule(Exception):
    """A rule that cannot be read: a sentence, and the line that it is about."""

    def __init__(self, line: int | None, sentence: str) -> None:
        super().__init__(sentence)
        self.line = line


def rules_of(cast: Cast) -> Iterator[tuple[str, str]]:
    """Each rule of this cast, as ("Acceptor.promise", its source), and the methods that it calls."""
    for kind in dict.fromkeys(type(process) for process in cast.processes.values()):
        methods = dict.fromkeys(rule.method for rule in kind.RULES)
        helpers = (
            name for name, value in vars(kind).items() if inspect.isfunction(value) and not name.startswith("__")
        )
        for name in dict.fromkeys((*methods, *helpers)):
            yield f"{kind.__name__}.{name}", textwrap.dedent(inspect.getsource(getattr(kind, name))).rstrip()


def with_rules(cast: Cast, edits: Mapping[str, str]) -> Cast:
    """The cast with these rules instead of its own: ``{"Acceptor.promise": source}``. Raises BadRule."""
    if not edits:
        return cast
    kinds = {kind.__name__: kind for kind in map(type, cast.processes.values())}
    parameters = dict(cast.parameters)
    for name in dict.fromkeys(rule.partition(".")[0] for rule in edits):
        if name not in kinds:
            raise BadRule(None, f"this cast has no {name}; it has {', '.join(kinds)}")
        own = {rule.partition(".")[2]: text for rule, text in edits.items() if rule.startswith(f"{name}.")}
        parameters[part_of(kinds[name])[1]] = edited(kinds[name], own)
    changed: Cast = protocol(cast.protocol).cast(**parameters)
    return replace(changed, invariants=cast.invariants)


def edited(kind: type[Process], rules: Mapping[str, str]) -> type[Process]:
    """A subclass with these methods. Each may use every name that the module of the original method knows."""
    made = kind
    for method, text in rules.items():
        if not hasattr(kind, method):
            raise BadRule(None, f"{kind.__name__} has no method {method}")
        known = vars(sys.modules[_home(kind, method)]) | {ORIGINAL: made}
        body = textwrap.indent(textwrap.dedent(text).strip("\n"), "    ")
        linecache.cache[FILE] = (len(text), None, text.splitlines(keepends=True), FILE)
        try:
            tree = ast.parse(f"class {kind.__name__}({ORIGINAL}):\n{body}\n", FILE)
            code = compile(ast.increment_lineno(tree, -1), FILE, "exec")
            exec(code, known)
        except SyntaxError as error:
            raise BadRule(error.lineno and error.lineno - 1, f"{type(error).__name__}: {error.msg}") from None
        except Exception as error:
            raise BadRule(line_in_rule(error), f"{type(error).__name__}: {error}") from None
        made = known[kind.__name__]
        if method not in vars(made):
            raise BadRule(1, f"there is no method {method} any more; keep its name")
        limit_loops(code)
    return made


def _home(kind: type[Process], method: str) -> str:
    """The module in which a method was written."""
    return next(base.__module__ for base in kind.__mro__ if method in vars(base))


def line_in_rule(error: BaseException | None) -> int | None:
    """The last line of the reader's text that an error, or one of its causes, passed through."""
    while error is not None:
        lines = [frame.lineno for frame in traceback.extract_tb(error.__traceback__) if frame.filename == FILE]
        if lines:
            return lines[-1]
        error = error.__cause__
    return None
