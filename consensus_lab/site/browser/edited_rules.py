"""Compiles the rules that a reader has edited, and patches them over the originals during a request of the page.

A subclass would not be enough. Rules call helpers by their class, as in ``Leader.submit(self, ...)``, some rules are
plain functions, and a recipe makes its own objects. All figures of a page share one Python, so the originals are put
back after each request.
"""

import ast
import linecache
import sys
import textwrap
import traceback
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from difflib import SequenceMatcher
from typing import Any, NamedTuple

from consensus_lab.check.shared_state import RAN
from consensus_lab.kernel import Cast, Process
from consensus_lab.kernel.context import Rule, TimeLimit
from consensus_lab.kernel.process import arrange_rules
from consensus_lab.kernel.python_errors import explained
from consensus_lab.language.sentences import in_clauses, tr
from consensus_lab.migrations.moved_modules import with_present_imports
from consensus_lab.site.browser.editable_rules import Editable, function_in
from consensus_lab.user_code.joining import join

FILE = "your rule"
"""The file name that the reader's text has in tracebacks."""


class BadRule(Exception):
    """The reader's text cannot be used as a rule. `line` is the line of that text which the sentence is about."""

    def __init__(self, line: int | None, sentence: str) -> None:
        super().__init__(sentence)
        self.line = line


class _Patch(NamedTuple):
    """One attribute that an edit replaces. The target is a class, or a function whose code is replaced."""

    target: object
    attribute: str
    value: object


class Edits:
    """The rules that the reader has rewritten in one figure. The object is false if there are none."""

    def __init__(self, rules: Mapping[str, Editable], texts: Mapping[str, str]) -> None:
        """Compile `texts`, which is like ``{"Acceptor.promise": source}``. Raises BadRule."""
        self._patches: list[_Patch] = []
        self._undo = ExitStack()
        # For each method whose decorator @upon was changed: its class, and the new entries for that class's `RULES`.
        self.changed_triggers: list[tuple[type, list[Rule]]] = []
        self.methods: set[str] = set()  # the names of the edited methods, without their classes
        self.lines: set[Line] = set()  # the lines that differ from the original
        self.texts: dict[str, str] = {}  # by the names that the editor lists, which may differ from those in a link
        for name, text in texts.items():
            rule = _rule_named(rules, name)
            if rule.name != name and (rule.name in texts or rule.name in self.texts):
                # Two rules of the link have become one, and neither text may silently replace the other.
                raise _no_such_rule(name)
            try:
                self._add(rule, text)
            except BadRule as error:
                if len(texts) == 1:
                    raise
                raise BadRule(error.line, f"{name}: {failure_text(str(error))}") from None
            self.texts[rule.name] = text

    def __bool__(self) -> bool:
        return bool(self._patches)

    @contextmanager
    def in_force(self) -> Iterator[None]:
        """Replace the original rules with the reader's until the end of the block."""
        with self._undo:
            self._apply()
            yield

    @contextmanager
    def suspended(self) -> Iterator[None]:
        """Put the original rules back until the end of the block. Use this only inside `in_force`."""
        self._undo.close()
        try:
            yield
        finally:
            self._apply()

    def _apply(self) -> None:
        """Apply each patch, after recording how to undo it."""
        for target, attribute, value in self._patches:
            if not isinstance(target, type):  # a function, whose code or defaults are replaced
                self._undo.callback(setattr, target, attribute, getattr(target, attribute))
            elif attribute in vars(target):
                # Unlike getattr, vars keeps the wrapper of a class method or a static method.
                self._undo.callback(setattr, target, attribute, vars(target)[attribute])
            else:  # the class inherits this method, or it is a new helper
                self._undo.callback(delattr, target, attribute)
            setattr(target, attribute, value)

    def cast(self, cast: Cast) -> Cast:
        """Return a cast in which the reader's changes to decorators take effect.

        The decorator @upon says which message and state trigger a rule, and each class collects these triggers in its
        table `RULES`. Patching a method does not update that table, so the processes get new subclasses with new
        tables.
        """
        if not self.changed_triggers:
            return cast
        original_classes = dict.fromkeys(type(process) for process in cast.processes.values())
        edited_class_of = {original: self._class_with_edited_triggers(original) for original in original_classes}
        processes = {address: cast.fresh(address) for address in cast.addresses}
        for process in processes.values():
            process.__class__ = edited_class_of[type(process)]
        return replace(cast, processes=processes)

    def _class_with_edited_triggers(self, original: type[Process]) -> type[Process]:
        """Return a subclass whose table of rules has the reader's @upon, or the class itself if none applies to it."""
        edited_rules: list[Rule] = []
        for owner, rules in self.changed_triggers:
            if issubclass(original, owner):
                edited_rules += rules
        if not edited_rules:
            return original
        subclass = join(original, ())
        arrange_rules(subclass, [original], edited_rules)
        return subclass

    def _add(self, rule: Editable, text: str) -> None:
        """Compile the reader's text for one rule, and record the patches that put it in place. Raises BadRule."""
        name = rule.function.__name__
        members, changed_lines = _compile(rule, text)
        self.methods.add(name)
        self.lines |= changed_lines
        function = function_in(members.get(name))  # unwraps a class method or a static method
        if function is None:
            raise BadRule(1, tr("the method {name} is missing; do not rename it", name=name))

        if not isinstance(rule.owner, type):  # the rule is a plain function of a module
            # Other modules have imported this very function object, so change its contents instead of its name.
            for attribute in ("__code__", "__defaults__", "__kwdefaults__"):
                self._patches.append(_Patch(rule.function, attribute, getattr(function, attribute)))
            return

        # The text may define helper methods beside the rule.
        for member_name, member in members.items():
            if function_in(member):
                self._patches.append(_Patch(rule.owner, member_name, member))
        # The decorator @upon stores its arguments in the attribute `upon` of the function.
        triggers = getattr(function, "upon", [])
        if triggers and triggers != getattr(rule.function, "upon", []):
            rules = [Rule(message_class, states, name) for message_class, states in triggers]
            self.changed_triggers.append((rule.owner, rules))


def _rule_named(rules: Mapping[str, Editable], name: str) -> Editable:
    """Return the rule with a name such as ``Acceptor.promise``. Raises BadRule.

    A link may name a subclass that only inherits the method. So if the full name is unknown, the method's name
    suffices, provided that only one rule has it.
    """
    if name in rules:
        return rules[name]
    method_name = name.rpartition(".")[2]
    candidates = [rule for rule in rules.values() if rule.function.__name__ == method_name]
    if len(candidates) != 1:
        raise _no_such_rule(name)
    return candidates[0]


def _no_such_rule(name: str) -> BadRule:
    return BadRule(None, tr("this figure has no rule {name}", name=name))


def _compile(rule: Editable, text: str) -> tuple[dict[str, Any], set[Line]]:
    """Run the reader's text as the body of a class. Return the members that it defines, and its changed lines.

    The text sees the global names of the original rule's module. Raises BadRule.
    """
    module_globals = vars(sys.modules[rule.function.__module__])
    # The compiled text calls PROBE to record which changed lines run. That name must be in the real module, and not
    # only in our copy of its globals, because a patched plain function keeps the globals that it had.
    module_globals[PROBE] = RAN.add  # RAN is the set of all parts of the code that have run
    namespace = dict(module_globals)
    body = textwrap.indent(textwrap.dedent(text).rstrip(), "    ") or "    pass"
    linecache.cache[FILE] = (len(text), None, text.splitlines(keepends=True), FILE)  # for tracebacks
    extra_lines = 1  # The line `class Edited:` is not a line of the reader's text.
    try:
        # The text may come from an old link, and import a module that has moved since.
        tree = ast.parse(with_present_imports(f"class Edited:\n{body}\n"), FILE)
        ast.increment_lineno(tree, -extra_lines)
        extra_lines = 0  # An error that only `compile` finds, such as a misplaced `break`, has the corrected number.
        class_definition = tree.body[0]
        assert isinstance(class_definition, ast.ClassDef)
        changed_lines = probe_changes(rule.name, rule.source, class_definition.body)
        exec(compile(tree, FILE, "exec"), namespace)
    except SyntaxError as error:
        line = error.lineno - extra_lines if error.lineno else error.lineno
        raise BadRule(line, explained(f"{type(error).__name__}: {error.msg}", error)) from None
    except (Exception, TimeLimit) as error:
        raise BadRule(line_in_rule(error), f"{type(error).__name__}: {error}") from None

    # A method that calls super() finds its class in a closure cell, which so far holds the dummy class `Edited`.
    # Put the original rule's class there instead.
    members = dict(vars(namespace["Edited"]))
    for member in members.values():
        function = function_in(member)
        if function and function.__code__.co_freevars == ("__class__",) and function.__closure__:
            function.__closure__[0].cell_contents = rule.owner
    return members, changed_lines


def failure_text(message: str) -> str:
    """Translate an error's message, including the file name that stands for the reader's text."""
    return in_clauses(message).replace(FILE, tr(FILE))


def line_in_rule(error: BaseException | None) -> int | None:
    """Return the last line of the reader's text that an error, or one of its causes, passed through."""
    while error is not None:
        lines = [frame.lineno for frame in traceback.extract_tb(error.__traceback__) if frame.filename == FILE]
        if lines:
            return lines[-1]
        error = error.__cause__
    return None


# -- changed lines -----------------------------------------------------------------------------------------------------
# This part finds the lines of a rule that the reader has changed, and records whether they run.
#
# A search that never reaches a changed line says nothing about the change. So a probe, which is a call that records the
# line, is inserted before each changed statement. Unlike a tracer, it slows nothing else down, and it works in every
# version of Python.

PROBE = "_note_line"
"""The name by which the reader's code finds `shared_state.RAN.add`."""
Line = tuple[str, int]
"""The name of a rule, and the number of a line in the reader's text."""


class _Statement(NamedTuple):
    """A statement inside a function, prepared for comparing two versions of the function."""

    key: str  # its nesting and its first line, such as "body orelse return None"
    node: ast.stmt
    block: list[ast.stmt]  # the list of statements that contains it


def probe_changes(rule: str, original: str, edited: list[ast.stmt]) -> set[Line]:
    """Make each changed statement of a rule record that it runs, by inserting a call (a probe) before it.

    `edited` has the parsed statements of the reader's text, and is changed in place. `original` is the rule's original
    source. Return the lines that got a probe.
    """
    old = list(_statements(ast.parse(original).body))
    new = list(_statements(edited))
    old_keys = [statement.key for statement in old]
    new_keys = [statement.key for statement in new]

    # A probe is an inserted call, which records that the statement after it runs.
    probed_indexes = {0}  # The first statement always gets a probe, so every edited rule must run at least once.
    differences = SequenceMatcher(None, old_keys, new_keys, autojunk=False).get_opcodes()
    for change, _, _, first, end in differences:  # Each is about the statements new[first:end].
        if change == "delete":
            # A deleted statement cannot run, so the statements on both sides of it stand in for it.
            probed_indexes.update((first - 1, first))
        elif change != "equal":
            probed_indexes.update(range(first, end))

    lines = set()
    for index, statement in enumerate(new):
        if index in probed_indexes:
            line = (rule, statement.node.lineno)
            _insert_probe(line, statement)
            lines.add(line)
    return lines


def _insert_probe(line: Line, statement: _Statement) -> None:
    """Insert a call that records `line` before the statement. In tracebacks, the call has the statement's location."""
    probe = ast.parse(f"{PROBE}({line!r})").body[0]
    for node in ast.walk(probe):
        ast.copy_location(node, statement.node)
    statement.block.insert(statement.block.index(statement.node), probe)


def _statements(block: list[ast.stmt], nesting: str = "") -> Iterator[_Statement]:
    """Yield every statement that is nested inside the function definitions in `block`, in the order of the source.

    `nesting` lists the blocks that enclose `block`, such as "body orelse ". It is empty only in the outermost call, so
    the function definitions themselves are not yielded.
    """
    for node in block:
        # An `except` or a `case` is not a statement itself, although it has a block of statements.
        if nesting and isinstance(node, ast.stmt):
            # All docstrings count as equal, because the editor may have shown a translated one.
            is_docstring = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
            first_line = "" if is_docstring else ast.unparse(node).partition("\n")[0]
            yield _Statement(nesting + first_line, node, block)
        for field in ("body", "handlers", "cases", "orelse", "finalbody"):
            yield from _statements(getattr(node, field, []), f"{nesting}{field} ")
