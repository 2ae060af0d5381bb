"""Finds the protocol in which a user's class plays, and the parameter of its cast that takes the class."""

from __future__ import annotations

import sys
import typing
from collections.abc import Iterator
from pathlib import Path

from consensus_lab.kernel import Process
from consensus_lab.kernel.cast import quoted, unquoted
from consensus_lab.scenarios.catalogue import INTERFACES, protocol, protocols
from consensus_lab.scenarios.descriptor import descriptors
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.scenarios.user_modules import load_module

Playing = tuple[str, tuple[tuple[str, str], ...]]
"""A protocol, and the parameter of its cast that takes a class of the user's, if there is one."""


def protocol_with(reference: str) -> Playing:
    """For FILE.py:CLASS of a process, its protocol with the class in its role. Anything else is a protocol itself."""
    file, _, name = unquoted(reference).rpartition(":")
    found = getattr(load_module(Path(file)), name, None) if file.endswith(".py") else None
    if isinstance(found, type) and issubclass(found, Process) and not hasattr(found, "cast"):
        home, role = part_of(found)
        return home, ((role, reference),)
    return reference, ()


def part_of(kind: type) -> tuple[str, str]:
    """The protocol in which a class plays, and the parameter of its cast that takes it. Raises BadInput for none."""
    homes = dict.fromkeys(base.__module__ for base in kind.__mro__ if issubclass(base, Process) and base is not Process)
    files = [str(getattr(sys.modules.get(home), "__file__", None) or "") for home in homes]
    own = [quoted(file) for home, file in zip(homes, files, strict=True) if has_cast(home)]
    near = [each.name for each in descriptors() if each.folder and any(each.folder in Path(it).parents for it in files)]
    for name in INTERFACES:
        if not own and issubclass(kind, Process) and (plays := protocol(name).plays)(kind):
            bases = ((each, role, base) for each in near for role, base in roles(each) if issubclass(kind, base))
            taken = ((each, role) for each, role, base in bases if plays(base))
            return next(taken, (name, "server"))  # a protocol that is such a server itself has more invariants
    for name in (*protocols(), *near, *own):
        for role, reference in roles(name):
            if issubclass(kind, reference):
                return name, role
    known = ", ".join(dict.fromkeys(reference.__name__ for name in protocols() for _, reference in roles(name)))
    raise BadInput(
        f"{kind.__name__} cannot be run: no protocol uses it. It must be a subclass of one of {known}, or of a class "
        f"that the "
        "function 'cast' of your own protocol takes, as 'server: type[Server] | None = None'"
    )


def has_cast(home: str) -> bool:
    """Whether this module of the user's has a function `cast` of its own."""
    maker = getattr(sys.modules.get(home), "cast", None)
    return callable(maker) and getattr(maker, "__module__", None) == home


def roles(name: str) -> Iterator[tuple[str, type]]:
    """The parameters of a protocol's cast that take a class, and the reference class that each stands in for."""
    for role, hint in typing.get_type_hints(protocol(name).cast).items():
        for choice in typing.get_args(hint):
            if typing.get_origin(choice) is type:
                yield role, typing.get_args(choice)[0]
