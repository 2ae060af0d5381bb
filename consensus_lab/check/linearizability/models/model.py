"""Sequential specifications: objects that do one thing at a time. Each verb is a method from a state to the next.

A method gets the state, the client and the arguments of the call. It returns the next state and the answer, or None if
the call cannot take effect in this state. States are hashable values.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Hashable
from dataclasses import dataclass
from functools import cache
from typing import Any, ClassVar

from consensus_lab.check.linearizability.history import Operation
from consensus_lab.kernel.introspection import signature_of
from consensus_lab.kernel.notation import render
from consensus_lab.language.sentences import tr

Effect = tuple[Hashable, Any] | None
"""The next state and the answer; None if the call is impossible in this state."""

EVERYTHING = None
"""The part of an operation that touches the whole object."""


@dataclass(frozen=True)
class Model:
    """The sequential specification of an object. `initial` is its state before the first operation."""

    initial: Hashable = None
    name: ClassVar[str]
    reads: ClassVar[frozenset[str]] = frozenset()  # the verbs that only read
    part_name: ClassVar[str] = ""  # the word for an independent part

    def __init_subclass__(cls) -> None:
        if not hasattr(cls, "name"):
            cls.name = cls.__name__.lower()

    def part(self, operation: Operation) -> Hashable:
        """The independent part of the object that an operation touches; EVERYTHING if it is not limited to one.

        Linearizability is local (Herlihy and Wing, theorem 1), so the parts can be judged one by one.
        """
        return EVERYTHING

    def observes(self, operation: Operation) -> bool:
        """Whether the operation changes nothing in every state in which it gives this answer."""
        return operation.verb in self.reads

    def name_of(self, key: Hashable) -> str:
        """``the register``, or ``key x`` for a part."""
        return tr("the {object}", object=self.name) if key is EVERYTHING else f"{self.part_name} {render(key)}"

    def apply(self, state: Hashable, operation: Operation) -> Effect:
        """The effect of an operation in this state. Raises ValueError for impossible arguments."""
        try:
            effect: Effect = getattr(self, operation.verb)(state, operation.client, *operation.arguments)
        except (TypeError, AttributeError) as error:
            raise ValueError(f"{operation.call} is impossible in the state {render(state)}: {error}") from None
        return effect

    @classmethod
    @cache
    def verbs(cls) -> dict[str, str]:
        """The verbs with their arguments: ``{"write": "write(value)"}``."""
        methods = {name: method for kind in reversed(cls.__mro__) for name, method in vars(kind).items()}
        named = {name: method for name, method in methods.items() if inspect.isfunction(method) and name[0] != "_"}
        return {name: _written(method) for name, method in named.items() if name not in vars(Model)}

    def refuse_unknown(self, operation: Operation) -> None:
        """Raise ValueError, which lists the verbs, for an operation that this object does not have."""
        is_known = operation.verb in self.verbs()
        if not is_known or not _takes(getattr(type(self), operation.verb), len(operation.arguments)):
            known = ", ".join(self.verbs().values())
            if is_known:
                raise ValueError(f"{operation.call} does not fit: a {self.name} has {known}")
            raise ValueError(f"a {self.name} has no {operation.verb}: it has {known}")
        try:
            hash(operation.arguments)  # the call is slow to write down, so that is done only for the error
        except TypeError:
            refuse_changing(operation.arguments, operation.call)


_signature = cache(inspect.signature)


@cache
def _takes(verb: Callable[..., Effect], arguments: int) -> bool:
    """Whether this method can be called with a model, a state, a client and this number of arguments."""
    try:
        _signature(verb).bind(*range(3 + arguments))
    except TypeError:
        return False
    return True


def refuse_changing(value: Any, name: str) -> None:
    """Raise ValueError for a value that could change, such as a list: it could not be compared."""
    try:
        hash(value)
    except TypeError as error:
        raise ValueError(f"{name} cannot be judged, {error}: use tuples for lists") from None


def _written(method: Any) -> str:
    _, _, _, *arguments = signature_of(method).parameters.values()
    texts = [a.name if a.default is a.empty else f"{a.name}={a.default!r}" for a in arguments]
    return f"{method.__name__}({', '.join(texts)})"
