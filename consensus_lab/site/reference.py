"""Reference pages that are made from the code: the commands' own help, and the docstrings of the kernel."""

from __future__ import annotations

import ast
import dataclasses
import inspect
import re
import subprocess
import sys
from collections.abc import Callable, Iterable, Iterator
from functools import cache
from itertools import pairwise
from types import ModuleType

from consensus_lab import kernel
from consensus_lab.kernel import client
from consensus_lab.kernel.cast import cast_words
from consensus_lab.scenarios.catalogue import protocol, protocols
from consensus_lab.scenarios.descriptor import descriptor
from consensus_lab.site.errors import BuildFailed

PRINT_HELPS = """import sys; from consensus_lab.cli import main
for verb in sys.argv[1:]: main([*verb.split(), "--help"], "consensus-lab", standalone_mode=False)"""


def command_list() -> str:
    """Every command with the text of its `--help`."""
    return "\n".join(_commands(*_listed(help_texts("")[0])))


def cast_list() -> str:
    """The parameters of each protocol's cast, with their defaults and its docstring."""
    entries = []
    for name in protocols():
        make, offered = protocol(name).cast, descriptor(name).settings
        defaults = cast_words({word: each.default for word, each in inspect.signature(make).parameters.items()})
        choices = {word: f" ({', '.join(texts)})" for word, texts in offered.items()}
        words = (f"`{word}={text}`".replace("=None", "") + choices.get(word, "") for word, text in defaults)
        told = " ".join(make.__doc__.split()).partition(" Raises ")[0]
        entries.append(f"**{name}**\n:   {', '.join(words)}\n:   {told}\n")
    return "\n".join(entries)


def _commands(*verbs: str) -> Iterator[str]:
    for verb, text in zip(verbs, help_texts(*verbs), strict=True):
        yield f"{'#' * (1 + len(verb.split()))} consensus-lab {verb}\n\n```text\n{text.strip()}\n```\n"
        if "[ARGS]..." in text.partition("\n")[0]:
            yield from _commands(*(f"{verb} {name}" for name in _listed(text)))


@cache
def help_texts(*verbs: str) -> list[str]:
    """What `consensus-lab VERB --help` prints for each. They share a process, because its imports take the time."""
    done = subprocess.run([sys.executable, "-c", PRINT_HELPS, *verbs], capture_output=True, text=True, check=False)
    if done.returncode:
        raise BuildFailed(f"{', '.join(verbs)} --help ends with {done.returncode}: {done.stderr.strip()}")
    return re.split(r"(?m)^(?=Usage: )", done.stdout)[1:]


def _listed(text: str) -> list[str]:
    """The commands that a help text lists, under any heading but those of options and examples."""
    sections = re.findall(r"^(?!Options|Examples)\w+:\n((?:  .*\n?)+)", text, re.MULTILINE)
    return re.findall(r"^  ([\w-]+) ", "".join(sections), re.MULTILINE)


TOPICS = {
    "Messages": ("message", "Address", "CLIENT", "Start", "Recovered", "Disconnected"),
    "Processes and rules": ("Process", "upon", "Context", "Rule"),
    "Casts": ("Cast", "Links", "Recurrence", "Cost"),
    "Claims": ("invariant", "View", "Decision", "summary", "Invariant", "Violation"),
    "Services": ("Service", "Waiting", "Request", "Reply", "Call", "Called", "Answered", "answers"),
}
"""The names that the author of a protocol needs, in the order in which they are needed. All others follow."""


def kernel_reference() -> str:
    """The public names of `consensus_lab.kernel` by topic, with their docstrings, methods and properties."""
    others = sorted(set(kernel.__all__).difference(*TOPICS.values()), key=str.lower)
    topics = {**TOPICS, "Nodes and effects": others}
    return "\n".join(part for title, names in topics.items() for part in _topic(title, names))


def _topic(title: str, names: Iterable[str]) -> Iterator[str]:
    yield f"## {title}\n"
    for name in names:
        yield f"### {name}\n"
        yield from _entry(name)


def _entry(name: str) -> Iterator[str]:
    value = getattr(kernel if name in kernel.__all__ else client, name)
    if name not in kernel.__all__:
        yield f"In `{client.__name__}`.\n"
    if not (inspect.isclass(value) or inspect.isfunction(value)) or value.__module__ == "builtins":
        homes = (sys.modules[f"{kernel.__name__}.{home}"] for home in ("cast", "message", "effect"))
        yield next(variables[name] for home in homes if name in (variables := _variables(home))) + "\n"
    elif inspect.isfunction(value):
        yield f"`{name}{_parameters(value)}`\n:   {_indented(_prose(value))}\n"
    else:
        yield f"{_prose(value)}\n"
        fields = [field.name for field in dataclasses.fields(value)] if dataclasses.is_dataclass(value) else []
        if fields := [f"`{field}`" for field in getattr(value, "_fields", fields) if not field.startswith("_")]:
            yield f"Fields: {', '.join(fields)}.\n"
        yield from (f"`{member}`\n:   {_indented(text)}\n" for member, text in _members(value))


def _members(kind: type) -> Iterator[tuple[str, str]]:
    """The class variables, properties and methods that have a docstring."""
    yield from _variables(kind).items()
    for name, member in vars(kind).items():
        if name[0] != "_" and isinstance(member, property) and member.__doc__:
            yield name, _prose(member)
        elif name[0] != "_" and inspect.isfunction(member) and member.__doc__:
            yield f"{name}{_parameters(member)}", _prose(member)


def _variables(home: type | ModuleType) -> dict[str, str]:
    """The variables of a module or class that have a text below them. Python keeps no such text, so read the source."""
    tree = ast.parse(inspect.getsource(home))
    body = tree.body[0].body if isinstance(tree.body[0], ast.ClassDef) else tree.body
    found = {}
    for pair in pairwise(body):
        match pair:
            case (ast.Assign([ast.Name(name)]) | ast.AnnAssign(ast.Name(name)), ast.Expr(ast.Constant(str(text)))):
                found[name] = inspect.cleandoc(text).replace("<", "&lt;")
    return found


def _parameters(function: Callable[..., object]) -> str:
    """The names of the parameters, without `self` and types."""
    return f"({', '.join(name for name in inspect.signature(function).parameters if name != 'self')})"


def _indented(text: str) -> str:
    return text.replace("\n", "\n    ")


def _prose(value: object) -> str:
    return (inspect.getdoc(value) or "").replace("<", "&lt;")
