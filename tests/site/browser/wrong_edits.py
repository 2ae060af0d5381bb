"""Edits of every rule that a figure offers, as a reader would type them: our wrong answers, and mechanical ones."""

import ast
import dataclasses
import inspect
import re
import sys
import textwrap
from collections.abc import Iterator
from functools import cache
from typing import NamedTuple

from consensus_lab.check.wrong_variants import bank
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.plugins.descriptor import descriptor
from consensus_lab.site.browser.live_story import as_written

COMPARED = {ast.Gt: ast.GtE, ast.Lt: ast.LtE, ast.Eq: ast.NotEq, ast.In: ast.NotIn, ast.Is: ast.IsNot}
COMPARED |= {new: old for old, new in COMPARED.items()}
SENDING = {"send", "reply", "broadcast", "decide", "answer", "conclude"}


class Edit(NamedTuple):
    story: str
    rule: str
    what: str
    text: str
    known_wrong: bool = False

    def __str__(self) -> str:
        return f"{self.story} {self.rule}: {self.what}"


@cache
def stories_of(protocol: str) -> list[str]:
    """Those that break no claim come first, because only they can get a green verdict."""
    names = [name for name in scenario_files() if name.startswith(f"{protocol}/")]
    return sorted(names, key=lambda name: bool(as_written(name)[0].violations))


def offered(protocol: str) -> dict[str, str]:
    """Each rule with the first figure that runs it, or else the first that offers it."""
    found = {}
    for must_run in (True, False):
        for story in stories_of(protocol):
            for name, rule in as_written(story)[1].items():
                if rule.ran or not must_run:
                    found.setdefault(name, story)
    return found


def mechanical(protocol: str) -> Iterator[Edit]:
    for name, story in offered(protocol).items():
        rule = as_written(story)[1][name]
        tree = ast.parse(rule.source)
        for node in [node for statement in tree.body[0].body for node in ast.walk(statement)]:
            for holder, field, new, what in _changes(node, rule.function.__globals__):
                old = getattr(holder, field)
                setattr(holder, field, new)
                text = ast.unparse(tree)
                setattr(holder, field, old)
                yield Edit(story, name, what, text)


def _changes(node, names):
    if isinstance(node, ast.If | ast.IfExp):
        for value in (True, False):
            yield node, "test", ast.Constant(value), f"`{ast.unparse(node.test)}` made {value}"
    if isinstance(node, ast.Compare):
        other = COMPARED[type(node.ops[0])]
        yield node, "ops", [other(), *node.ops[1:]], f"`{ast.unparse(node)}` with {other.__name__}"
    if isinstance(node, ast.Expr) and isinstance(call := node.value, ast.Call):
        method = getattr(call.func, "attr", "")
        if method in {"force", *SENDING}:
            yield node, "value", ast.Constant(None), f"`{ast.unparse(call)}` dropped"
        sent = call.args[-1] if method in SENDING and call.args else None
        if isinstance(sent, ast.Call) and (other := _another_kind(ast.unparse(sent.func), names)):
            yield sent, "func", ast.Name(other), f"`{ast.unparse(call)}` with {other}"


def _another_kind(name, names):
    """The next message that the module knows and that has fields of the same types."""
    shapes = {n: [f.type for f in dataclasses.fields(k)] for n, k in names.items() if dataclasses.is_dataclass(k)}
    alike = [other for other, shape in shapes.items() if shape == shapes.get(name)]
    return alike[(alike.index(name) + 1) % len(alike)] if len(alike) > 1 else None


def ours(protocol: str) -> Iterator[Edit]:
    """The wrong answers whose rule a figure offers, except those that need a field of their own."""
    for mutant in bank(protocol):
        reference = mutant.kind.__mro__[1]
        name = getattr(getattr(reference, mutant.rule), "__qualname__", "")
        own = [member for key, member in vars(mutant.kind).items() if key[:2] != "__" and key != "RULES"]
        for story in stories_of(protocol) if all(map(inspect.isfunction, own)) else ():
            performance, rules = as_written(story)
            cast = performance.scenario.cast
            chosen = {*descriptor(protocol).rules} & {*mutant.cast}
            fits = all(cast.parameters.get(word) == mutant.cast[word] for word in chosen)
            if fits and name in rules and any(isinstance(each, reference) for each in cast.processes.values()):
                text = "\n".join(_typed(method, rules[name]) for method in own)
                yield Edit(story, name, mutant.name, text, known_wrong=True)
                break


def _typed(method, rule):
    """A method of a subclass as a text for the editor. If it calls the original, that becomes a second method."""
    tree, name = ast.parse(textwrap.dedent(inspect.getsource(method))), rule.function.__name__
    used = {node.id for node in ast.walk(tree) if isinstance(node, ast.Name)} & {*vars(sys.modules[method.__module__])}
    tree.body[0].body[:0] = [ast.parse(f"from {method.__module__} import {each}").body[0] for each in sorted(used)]
    text, calls = re.subn(rf"super\(\)\.{name}\(", "self.original(", ast.unparse(tree))
    text = re.sub(r"super\(\)\.", "self.", text)
    original = rule.source[rule.source.index("def ") :].replace(name, "original", 1)
    return f"{text}\n{original}" if calls else text
