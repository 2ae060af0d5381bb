"""Record what a version offers: its `commands` and options, the `names` that programs import, and its `modules`.

For a new release run this with the package on PYTHONPATH, and keep what it prints beside the files of that release.
"""

import ast
import importlib
import inspect
import pkgutil
import re
import sys
from collections import defaultdict
from collections.abc import Iterator
from enum import EnumType
from pathlib import Path

import click

import consensus_lab
from consensus_lab.cli import main

REPOSITORY = Path(consensus_lab.__file__).resolve().parents[1]
READ_BY_USERS = ("README.md", "ARCHITECTURE.md", "CONTRIBUTING.md", "lessons", "site/pages")
IMPORT = re.compile(
    r"^ *(from consensus_lab[\w.]* import (?:\([^)]*\)|[\w, ]*)|import consensus_lab[\w.]*)", re.MULTILINE
)
A_FILE = re.compile(r"\b((?:[a-z_]+/)*[a-z_]+)\.py")
A_NAME = re.compile(r"`@?([A-Za-z]\w*)")


def commands(command: click.Command = main, path: str = "") -> Iterator[str]:
    """`run --on 1 sim|tcp`: a command, an option as it can be written, how many values it takes, and which."""
    for parameter in command.params:
        values = 0 if getattr(parameter, "is_flag", False) else parameter.nargs
        choices = "|".join(map(str, getattr(parameter.type, "choices", ())))
        is_option = isinstance(parameter, click.Option)
        for written in [*parameter.opts, *parameter.secondary_opts] if is_option else ["argument"]:
            yield f"{path} {written} {values} {choices}".strip()
    if isinstance(command, click.Group):
        for name in command.list_commands(click.Context(command)):
            yield from commands(command.get_command(click.Context(command), name), f"{path} {name}".strip())


def names() -> Iterator[str]:
    """`consensus_lab.kernel.quorum majority(members)`: a module, a name in it, and the parameters if it has any."""
    for module, offered in sorted(offers().items()):
        yield module
        yield from (f"{module} {name}{signature(module, name)}" for name in sorted(offered))


def modules() -> Iterator[str]:
    """Every path that can be imported, also those that no page names."""
    found = (module.name for module in pkgutil.walk_packages(consensus_lab.__path__, "consensus_lab."))
    return (name for name in found if not name.endswith("__main__"))


def offers() -> dict[str, set[str]]:
    """Each module that users were told of, with the names that they were told of and those in its `__all__`."""
    found: dict[str, set[str]] = defaultdict(set)
    for module in pkgutil.walk_packages(consensus_lab.__path__, "consensus_lab."):
        if not module.name.endswith("__main__") and hasattr(
            imported := importlib.import_module(module.name), "__all__"
        ):
            found[module.name].update(imported.__all__)
    for place in READ_BY_USERS:
        root = REPOSITORY / place
        for path in [root] if root.is_file() else [*root.rglob("*.md"), *root.rglob("*.py")]:
            for module, name in told(path.read_text("utf-8")):
                found[module].update(name)
    return found


def told(text: str) -> Iterator[tuple[str, set[str]]]:
    """What a text imports, and the modules whose files it names, with the names that stand on the same line."""
    for statement in IMPORT.findall(text):
        for node in ast.parse(statement).body:
            if isinstance(node, ast.ImportFrom):
                yield node.module, {alias.name for alias in node.names}
            else:
                yield from ((alias.name, set()) for alias in node.names)
    for line in text.splitlines():
        for file in A_FILE.findall(line):
            module = "consensus_lab." + file.removeprefix("consensus_lab/").removesuffix("/__init__").replace("/", ".")
            if (REPOSITORY / "consensus_lab" / f"{file}.py").exists():
                there = vars(importlib.import_module(module))
                yield module, {name for name in A_NAME.findall(line) if name in there and is_from(module, there[name])}


def is_from(module: str, value: object) -> bool:
    return getattr(value, "__module__", module) == module


def signature(module: str, name: str) -> str:
    """The parameters of a function or a class, such as `(cast, *, crashes=...)`."""
    value = getattr(importlib.import_module(module), name)
    if not callable(value) or isinstance(value, EnumType):
        return ""
    try:
        parameters = inspect.signature(value).parameters.values()
    except ValueError:
        return ""
    return str(inspect.Signature([shortened(parameter) for parameter in parameters])).replace("Ellipsis", "...")


def shortened(parameter: inspect.Parameter) -> inspect.Parameter:
    default = parameter.empty if parameter.default is parameter.empty else ...
    return parameter.replace(annotation=parameter.empty, default=default)


if __name__ == "__main__":
    print("\n".join({"commands": commands, "names": names, "modules": modules}[sys.argv[1]]()))
