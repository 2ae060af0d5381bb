"""Makes the reference pages from the code: the commands' help, the casts, the kernel and the public API."""

import ast
import dataclasses
import inspect
import os
import re
import subprocess
import sys
import tomllib
from collections.abc import Callable, Iterator
from contextlib import redirect_stdout
from functools import cache
from importlib import import_module
from io import StringIO
from itertools import pairwise
from pathlib import Path
from types import ModuleType

from consensus_lab import kernel
from consensus_lab.installation import python_command
from consensus_lab.kernel import client
from consensus_lab.kernel.cast import cast_words
from consensus_lab.kernel.introspection import signature_of
from consensus_lab.language.catalogue import CHOSEN, ENGLISH
from consensus_lab.plugins.catalogue import protocol, protocols
from consensus_lab.plugins.descriptor import descriptor
from consensus_lab.site.sources import BuildFailed

PRINT_HELPS = """from consensus_lab.cli import main
from consensus_lab.site.reference import print_command_sections
print_command_sections(main)"""
"""A program that prints the result of `command_list`. The site itself must not import `cli`."""
HELP_ENVIRONMENT = {"COLUMNS": "80", CHOSEN: ENGLISH, "PYTHONIOENCODING": "utf-8"}
"""With these variables, the help texts do not depend on the terminal or the locale of whoever builds the site."""


@cache
def command_list() -> str:
    """Return a section for every command, with the text of its `--help`. That is in English in all languages."""
    command = python_command("-c", PRINT_HELPS)
    environment = os.environ | HELP_ENVIRONMENT
    result = subprocess.run(command, env=environment, capture_output=True, encoding="utf-8", check=False)
    if result.returncode:
        raise BuildFailed(f"printing the commands' help ends with {result.returncode}: {result.stderr.strip()}")
    return result.stdout


def cast_list() -> str:
    """Return a definition list with the parameters of each protocol's cast, their defaults, and its docstring."""
    entries = []
    for name in protocols():
        make_cast = protocol(name).cast
        choices_by_parameter = descriptor(name).settings
        parameters = signature_of(make_cast).parameters
        # Each `word` is the name of a parameter. `cast_words` writes the defaults as a user would type them.
        defaults = cast_words({word: parameter.default for word, parameter in parameters.items()})
        parameter_entries = []
        for word, default in defaults:
            # An entry has the form "`name=default` (choice, choice)". A default of None is not shown.
            entry = f"`{word}={default}`".replace("=None", "")
            if word in choices_by_parameter:
                entry += f" ({', '.join(choices_by_parameter[word])})"
            parameter_entries.append(entry)
        docstring = " ".join(make_cast.__doc__.split())
        description = docstring.partition(" Raises ")[0]
        entries.append(f"**{name}**\n:   {', '.join(parameter_entries)}\n:   {description}\n")
    return "\n".join(entries)


def print_command_sections(main: Callable[..., object]) -> None:
    """Print the sections of all commands. `main` runs the command line. One process prints all: imports are slow."""
    commands = _commands_listed_in(_help_text(main, ""))
    print("\n".join(_command_sections(main, commands)), end="")


def _command_sections(main: Callable[..., object], commands: list[str]) -> Iterator[str]:
    """Yield a section for each command. A group such as `learn` is followed by sections for its subcommands."""
    for command in commands:
        text = _help_text(main, command)
        heading_level = 1 + len(command.split())
        yield f"{'#' * heading_level} consensus-lab {command}\n\n```text\n{text.strip()}\n```\n"
        usage_line = text.partition("\n")[0]
        has_subcommands = "[ARGS]..." in usage_line
        if has_subcommands:
            yield from _command_sections(main, [f"{command} {name}" for name in _commands_listed_in(text)])


def _help_text(main: Callable[..., object], command: str) -> str:
    """Return what `consensus-lab COMMAND --help` prints."""
    with redirect_stdout(StringIO()) as output:
        main([*command.split(), "--help"], "consensus-lab", standalone_mode=False)
    return output.getvalue()


def _commands_listed_in(help_text: str) -> list[str]:
    """Return the commands that a help text lists, under any heading except those of options and examples."""
    sections = re.findall(r"^(?!Options|Examples)\w+:\n((?:  .*\n?)+)", help_text, re.MULTILINE)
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
    """Return the public names of `consensus_lab.kernel` by topic, with their docstrings, methods and properties."""
    without_topic = set(kernel.__all__).difference(*TOPICS.values())
    topics = {**TOPICS, "Nodes and effects": sorted(without_topic, key=str.lower)}
    parts = []
    for title, names in topics.items():
        parts.append(f"## {title}\n")
        for name in names:
            parts += _kernel_entry(name)
    return "\n".join(parts)


def _kernel_entry(name: str) -> Iterator[str]:
    """Yield the paragraphs that describe one name of the kernel, or of its module `client`."""
    yield f"### {name}\n"
    if name in kernel.__all__:
        value = getattr(kernel, name)
    else:
        value = getattr(client, name)
        yield f"In `{client.__name__}`.\n"

    if not _has_own_docstring(value):
        yield _docstring_of_variable(name) + "\n"
    elif inspect.isfunction(value):
        yield definition(name + _parameters(value), _docstring(value))
    else:
        yield f"{_docstring(value)}\n"
        if fields := [f"`{field}`" for field in _field_names(value) if not field.startswith("_")]:
            yield f"Fields: {', '.join(fields)}.\n"
        for member, text in _members(value):
            yield definition(member, text)


def _has_own_docstring(value: object) -> bool:
    """Return whether a value is a class or function of ours. A constant, or an alias of a built-in type, is not."""
    return (inspect.isclass(value) or inspect.isfunction(value)) and value.__module__ != "builtins"


def _docstring_of_variable(name: str) -> str:
    """Return the docstring of a constant or type alias of the kernel, which is the string below its assignment."""
    for module in ("cast", "message", "context"):
        docstrings = _variables(sys.modules[f"{kernel.__name__}.{module}"])
        if name in docstrings:
            return docstrings[name]
    raise RuntimeError(f"the kernel's variable {name} has no docstring")


def _field_names(owner: type) -> list[str]:
    """Return the fields of a named tuple or a dataclass. Other classes have none."""
    if hasattr(owner, "_fields"):
        return list(owner._fields)
    if dataclasses.is_dataclass(owner):
        return [field.name for field in dataclasses.fields(owner)]
    return []


def _members(owner: type) -> Iterator[tuple[str, str]]:
    """Yield (name, docstring) for each class variable, public property and public method that has a docstring."""
    yield from _variables(owner).items()
    for name, member in vars(owner).items():
        is_code = isinstance(member, property) or inspect.isfunction(member)
        if is_code and not name.startswith("_") and member.__doc__:
            yield f"{name}{_parameters(member)}", _docstring(member)


def _variables(owner: type | ModuleType) -> dict[str, str]:
    """Return the docstrings of a module's or class's variables. Python does not keep them, so this reads the source."""
    statements = ast.parse(inspect.getsource(owner)).body
    if isinstance(statements[0], ast.ClassDef):
        statements = statements[0].body
    docstrings = {}
    for neighbors in pairwise(statements):
        match neighbors:
            # An assignment, with or without a type, that is followed by a string.
            case (ast.Assign([ast.Name(name)]) | ast.AnnAssign(ast.Name(name)), ast.Expr(ast.Constant(str(text)))):
                docstrings[name] = inspect.cleandoc(text).replace("<", "&lt;")
    return docstrings


def _parameters(value: object) -> str:
    """Return a function's parameters in parentheses, without `self` and types. For any other value, return ""."""
    if not inspect.isfunction(value):
        return ""
    names = [name for name in signature_of(value).parameters if name != "self"]
    return f"({', '.join(names)})"


def definition(term: str, text: str) -> str:
    """Return one entry of a definition list in Markdown."""
    indented_text = text.replace("\n", "\n    ")
    return f"`{term}`\n:   {indented_text}\n"


def _docstring(value: object) -> str:
    """Return a value's docstring, escaped so that Markdown finds no HTML tag in it."""
    return (inspect.getdoc(value) or "").replace("<", "&lt;")


# -- the public API ----------------------------------------------------------------------------------------------------
# The page of the public API is made from `public_api.toml`: ``<!-- public: PART -->`` lists the names of one part.

LIST = Path(__file__).parents[1] / "public_api.toml"


def declared() -> dict[str, dict[str, list[str]]]:
    """Return the public API: for each part, the full names of its modules, and for each module its public names."""
    parts = {}
    for part, modules in tomllib.loads(LIST.read_text("utf-8")).items():
        parts[part] = {f"consensus_lab.{module}": names.split() for module, names in modules.items()}
    return parts


def public_names(part: str) -> str:
    """Return each module of a part of the public API with a list of its names. Raises BuildFailed."""
    parts = declared()
    if part not in parts:
        raise BuildFailed(f"a part of the public API is one of {', '.join(parts)}; not {part!r}")
    lines: list[str] = []
    for module, names in parts[part].items():
        lines += _module_entry(module, names)
    return "\n".join(lines)


def _module_entry(module: str, names: list[str]) -> Iterator[str]:
    """Yield a heading, a line with the summary of each class and function, and one last line with all other names."""
    yield f"**`{module}`**\n"
    other_names = []
    for name in names:
        value = getattr(import_module(module), name)
        if _has_own_docstring(value):
            first_paragraph = _docstring(value).partition("\n\n")[0]
            summary = " ".join(first_paragraph.split())
            yield f"- `{name}{_parameters(value)}`: {summary}".rstrip(": ")
        else:
            other_names.append(f"`{name}`")
    # Either way, an empty line ends the list.
    yield f"- {', '.join(other_names)}\n" if other_names else ""
