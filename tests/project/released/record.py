"""Record what a version offers: its `commands` and options, its public `names`, and the `members` of its classes.

`make release` runs this file with the release on its path, and stores each kind in
`tests/project/released/latest/KIND.txt`. The names are those of `consensus_lab/public_api.toml`.
"""

import importlib
import inspect
import sys
from annotationlib import Format
from collections.abc import Iterator
from enum import EnumType

import click

from consensus_lab.cli import main
from consensus_lab.site.reference import declared

PUBLIC = {module: names for part in declared().values() for module, names in part.items()}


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
    for module, offered in sorted(PUBLIC.items()):
        yield module
        yield from (f"{module} {name}{signature(module, name)}" for name in sorted(offered))


def members() -> Iterator[str]:
    """`consensus_lab.kernel Cast addresses clients ...`: a module, a class in it, and its methods and fields."""
    for module, offered in sorted(PUBLIC.items()):
        for name in sorted(offered):
            if found := members_of(getattr(importlib.import_module(module), name)):
                yield " ".join([module, name, *sorted(found)])


def members_of(kind: object) -> set[str]:
    """The methods, properties and declared fields that a class has from this package, without the private ones."""
    bases = kind.__mro__ if inspect.isclass(kind) else ()
    ours = [base for base in bases if base.__module__.startswith("consensus_lab")]
    for base in ours:
        for name in list(vars(base)):
            # A message's words are loaded on first use. A placeholder for which there are none disappears then.
            getattr(base, name, None)
    return {
        name
        for base in ours
        for name in (*vars(base), *inspect.get_annotations(base, format=Format.STRING))
        if name[0] != "_"
    }


def signature(module: str, name: str) -> str:
    """The parameters of a function or a class, such as `(cast, *, crashes=...)`."""
    value = getattr(importlib.import_module(module), name)
    if not callable(value) or isinstance(value, EnumType):
        return ""
    try:
        parameters = inspect.signature(value, annotation_format=Format.STRING).parameters.values()
    except ValueError:
        return ""
    return str(inspect.Signature([shortened(parameter) for parameter in parameters])).replace("Ellipsis", "...")


def shortened(parameter: inspect.Parameter) -> inspect.Parameter:
    default = parameter.empty if parameter.default is parameter.empty else ...
    return parameter.replace(annotation=parameter.empty, default=default)


if __name__ == "__main__":
    print("\n".join({"commands": commands, "names": names, "members": members}[sys.argv[1]]()))
