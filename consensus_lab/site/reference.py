"""Reference pages that are made from the code: the commands' own help, and the docstrings of the kernel."""

from __future__ import annotations

import dataclasses
import inspect
import re
import subprocess
import sys
from collections.abc import Iterator
from functools import cache

from consensus_lab import kernel
from consensus_lab.site.errors import BuildFailed

AS_INSTALLED = "from consensus_lab.cli import main; main(prog_name='consensus-lab')"


def command_list() -> str:
    """Every command with the text of its `--help`."""
    verbs = _listed(help_text())
    return "\n".join(part for verb in verbs for part in _command(verb))


def _command(*verb: str) -> Iterator[str]:
    text = help_text(*verb)
    yield f"{'#' * (1 + len(verb))} consensus-lab {' '.join(verb)}\n\n```text\n{text.strip()}\n```\n"
    if "[ARGS]..." in text.partition("\n")[0]:
        for name in _listed(text):
            yield from _command(*verb, name)


@cache
def help_text(*verb: str) -> str:
    """What `consensus-lab VERB --help` prints."""
    command = [sys.executable, "-c", AS_INSTALLED, *verb, "--help"]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    if done.returncode:
        raise BuildFailed(f"{' '.join(verb)} --help ends with {done.returncode}: {done.stderr.strip()}")
    return done.stdout


def _listed(text: str) -> list[str]:
    """The commands that a help text lists, under any heading but those of options and examples."""
    sections = re.findall(r"^(?!Options|Examples)\w+:\n((?:  .*\n?)+)", text, re.MULTILINE)
    return re.findall(r"^  ([\w-]+) ", "".join(sections), re.MULTILINE)


def kernel_reference() -> str:
    """The public classes and functions of `consensus_lab.kernel`, with their docstrings."""
    return "\n".join(part for name in sorted(kernel.__all__, key=str.lower) for part in _entry(name))


def _entry(name: str) -> Iterator[str]:
    value = getattr(kernel, name)
    if not (inspect.isclass(value) or inspect.isfunction(value)):
        return
    if value.__module__ == "builtins":
        yield f"## {name}\n\nAnother name for `{value.__name__}`.\n"
        return
    yield f"## {name}\n\n{_prose(value)}\n"
    if inspect.isclass(value) and dataclasses.is_dataclass(value):
        fields = ", ".join(f"`{field.name}`" for field in dataclasses.fields(value) if not field.name.startswith("_"))
        if fields:
            yield f"Fields: {fields}.\n"
    methods = [(n, m) for n, m in vars(value).items() if inspect.isfunction(m) and n[0] != "_" and inspect.getdoc(m)]
    for method, function in methods if inspect.isclass(value) else ():
        yield f"`{method}{_parameters(function)}`\n:   {_prose(function).replace(chr(10), chr(10) + '    ')}\n"


def _parameters(function: object) -> str:
    """The names of the parameters, without `self` and types."""
    parameters = list(inspect.signature(function).parameters.values())[1:]  # type: ignore[arg-type]
    return f"({', '.join(parameter.name for parameter in parameters)})"


def _prose(value: object) -> str:
    return (inspect.getdoc(value) or "").replace("<", "&lt;")
