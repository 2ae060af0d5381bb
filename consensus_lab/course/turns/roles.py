"""Finds the parameter of a cast that takes a learner's class, or the class of a move.

Most such classes are whole nodes. A protocol's descriptor may also list *inner roles*, for code inside a node:
the recipe of a client, or a part such as a server's table of watches.
"""

from inspect import getmembers, iscoroutinefunction
from typing import Protocol, runtime_checkable

from consensus_lab.kernel import Address, Cast, Process
from consensus_lab.kernel.cast import PACKAGE_PREFIX, cast_words, protocol_reference
from consensus_lab.language.bad_input import BadInput
from consensus_lab.plugins.catalogue import PART, RECIPE, roles
from consensus_lab.plugins.descriptor import TEACHING, descriptor_of


@runtime_checkable
class RunsInnerCode(Protocol):
    """A node with inner roles. Its fields include the code that it runs, so they differ from class to class."""

    def known_state(self) -> object:
        """All that the node knows, without the code that it runs."""


def inner_roles(cast: Cast, node: Address) -> tuple[str, ...]:
    """The parameters that take code which runs inside this node."""
    return descriptor_of(cast).inner_roles.get(cast.processes[node].role, ())


def role_of_class(cast: Cast, kind: type) -> str | None:
    """The parameter of a cast that takes this class. None if there is none."""
    if issubclass(kind, Process):
        fitting = (role for role, role_class in roles(protocol_reference(cast)) if issubclass(kind, role_class))
        return next(fitting, None)
    role = RECIPE if getmembers(kind, iscoroutinefunction) else PART
    return role if any(role in inner_roles(cast, node) for node in cast.addresses) else None


def role_of(cast: Cast, node: Address) -> str:
    """The parameter of a cast that takes the class of this node. Raises BadInput if it has none."""
    role = role_of_class(cast, type(cast.processes[node]))
    if role is None:
        raise BadInput(f"the function 'cast' of {cast.protocol} has no parameter that takes another class for {node}")
    return role


def usual_code(cast: Cast, role: str) -> str | None:
    """The value of this parameter with which a cast follows the protocol. None stands for the parameter's default.

    By default a client runs no recipe at all. So a faulty recipe gives way to the library's class that it extends.
    """
    recipe = cast.parameters.get(RECIPE)
    if role != RECIPE or recipe is None:
        return None
    bases = recipe.__mro__ if isinstance(recipe, type) else ()
    usual = next(filter(_is_in_library, bases), recipe)
    return dict(cast_words({RECIPE: usual}))[RECIPE]


def _is_in_library(kind: type) -> bool:
    return kind.__module__.startswith(PACKAGE_PREFIX) and TEACHING not in kind.__module__.split(".")
