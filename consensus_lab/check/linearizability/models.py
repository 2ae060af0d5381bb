"""Sequential specifications: objects that do one thing at a time. Each verb is a method from a state to the next.

A method gets the state, the client and the arguments of the call. It returns the next state and the answer, or None if
the call cannot take effect in this state. States are hashable values.
"""

import inspect
from collections.abc import Callable, Hashable, Iterator, Mapping, MutableMapping
from dataclasses import dataclass
from functools import cache
from typing import Any, ClassVar

from consensus_lab.check.linearizability.history import Operation
from consensus_lab.kernel.introspection import signature_of
from consensus_lab.kernel.notation import render
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.descriptor import course_then_others

Effect = tuple[Hashable, Any] | None
"""The next state and the answer; None if the call is impossible in this state."""

EVERYTHING = None
"""What `Model.part` returns for an operation that touches the whole object, and not only one key or one lock."""


@dataclass(frozen=True)
class Model:
    """The sequential specification of an object. `initial` is its state before the first operation."""

    initial: Hashable = None
    name: ClassVar[str]
    reads: ClassVar[frozenset[str]] = frozenset()  # the verbs that only read
    part_name: ClassVar[str] = ""  # the word for an independent part of the object, such as "key"

    def __init_subclass__(cls) -> None:
        if not hasattr(cls, "name"):
            cls.name = cls.__name__.lower()

    def part(self, operation: Operation) -> Hashable:
        """The independent part of the object that an operation touches; EVERYTHING if it is not limited to one.

        Linearizability is local (Herlihy and Wing, theorem 1), so the parts can be judged one by one.
        """
        return EVERYTHING

    def observes(self, operation: Operation) -> bool:
        """Whether the operation changes nothing in every state in which it gives this answer.

        That is true of every read, but also of a compare-and-set that has answered False.
        """
        return operation.verb in self.reads

    def name_of(self, key: Hashable) -> str:
        """``the register``, or ``key x`` for a part.

        Reports use these words to name the whole object, or the independent part of it that has this key.
        """
        if key is EVERYTHING:
            return tr("the {object}", object=self.name)
        return f"{self.part_name} {render(key)}"

    def apply(self, state: Hashable, operation: Operation) -> Effect:
        """The effect of an operation in this state. Raises ValueError for impossible arguments."""
        try:
            # Each verb, such as "write", is a method. It returns the next state and the answer, or None.
            effect: Effect = getattr(self, operation.verb)(state, operation.client, *operation.arguments)
        except (TypeError, AttributeError) as error:
            raise ValueError(f"{operation.call} is impossible in the state {render(state)}: {error}") from None
        return effect

    @classmethod
    @cache
    def verbs(cls) -> dict[str, str]:
        """The verbs with their arguments: ``{"write": "write(value)"}``.

        A verb is the name of an operation. Every public method that a subclass adds to `Model` is one.
        """
        attributes: dict[str, Any] = {}
        for base in reversed(cls.__mro__):  # a subclass overrides its bases
            attributes.update(vars(base))
        verbs = {}
        for name, attribute in attributes.items():
            is_public_method = inspect.isfunction(attribute) and not name.startswith("_")
            if is_public_method and name not in vars(Model):
                verbs[name] = _call_pattern(attribute)
        return verbs

    def refuse_unknown(self, operation: Operation) -> None:
        """Raise ValueError, which lists the verbs, for an operation that this object does not have."""
        if operation.verb not in self.verbs():
            known = ", ".join(self.verbs().values())
            raise ValueError(f"a {self.name} has no {operation.verb}: it has {known}")
        method = getattr(type(self), operation.verb)
        if not _accepts(method, len(operation.arguments)):
            known = ", ".join(self.verbs().values())
            raise ValueError(f"{operation.call} does not fit: a {self.name} has {known}")
        try:
            hash(operation.arguments)
        except TypeError:
            # An argument is mutable, so `refuse_changing` raises the ValueError. It is not called for every operation,
            # because the text `operation.call` that it needs is slow to compute.
            refuse_changing(operation.arguments, operation.call)


_signature = cache(signature_of)


@cache
def _accepts(method: Callable[..., Effect], argument_count: int) -> bool:
    """Return whether the method of a verb fits a call with this many arguments."""
    dummy_arguments = [None] * (3 + argument_count)  # `self`, the state and the client come first
    try:
        _signature(method).bind(*dummy_arguments)
    except TypeError:
        return False
    return True


def refuse_changing(value: Any, name: str) -> None:
    """Raise ValueError for a mutable value, such as a list. The search could not use it as the key of a cache."""
    try:
        hash(value)
    except TypeError as error:
        raise ValueError(f"{name} cannot be judged, {error}: use tuples for lists") from None


def _call_pattern(method: Any) -> str:
    """Return how a history calls the method of a verb, such as ``cas(expected, new)``."""
    _self, _state, _client, *parameters = signature_of(method).parameters.values()
    texts = []
    for parameter in parameters:
        has_default = parameter.default is not parameter.empty
        texts.append(f"{parameter.name}={parameter.default!r}" if has_default else parameter.name)
    return f"{method.__name__}({', '.join(texts)})"


# -- small objects -----------------------------------------------------------------------------------------------------
# Each operation gets the object's state and the calling client (`by`). It returns the pair (next state, answer).


class Register(Model):
    """One value that is read and written as a whole."""

    name = "register"
    reads = frozenset({"read"})

    def observes(self, operation: Operation) -> bool:
        return super().observes(operation) or operation.answer is False  # a `cas` that fails changes nothing

    def read(self, value: Hashable, by: str) -> Effect:
        return value, value

    def write(self, value: Hashable, by: str, new: Any) -> Effect:
        return new, None

    def cas(self, value: Hashable, by: str, expected: Any, new: Any) -> Effect:
        """Compare and set: if the value is as expected, replace it. Answers whether it was."""
        return (new, True) if value == expected else (value, False)


class KeyValue(Model):
    """A value for each key; None if there is none. Each key is an independent object."""

    name = "kv"
    part_name = "key"
    reads = frozenset({"get"})

    def observes(self, operation: Operation) -> bool:
        return super().observes(operation) or operation.answer is False  # a `cas` that fails changes nothing

    def part(self, operation: Operation) -> Hashable:
        key: Hashable = operation.arguments[0]
        return key

    # Each operation gets the key's `value` and the calling client `by`, and returns the pair (next value, answer).

    def get(self, value: Hashable, by: str, key: Hashable) -> Effect:
        return value, value

    def put(self, value: Hashable, by: str, key: Hashable, new: Any) -> Effect:
        """Store a value."""
        return new, None

    def swap(self, value: Hashable, by: str, key: Hashable, new: Any) -> Effect:
        """Replace the value, and answer with the old one."""
        return new, value

    def add(self, value: Any, by: str, key: Hashable, amount: int) -> Effect:
        """Add to a number, and answer with the sum. A missing value counts as 0."""
        total = (value if isinstance(value, int) else 0) + amount
        return total, total

    def append(self, value: Any, by: str, key: Hashable, more: Any) -> Effect:
        """Append a text or a tuple to the value. A missing value counts as empty."""
        new = more if value is None else value + more
        return new, None

    def delete(self, value: Hashable, by: str, key: Hashable) -> Effect:
        return None, None

    def cas(self, value: Hashable, by: str, key: Hashable, expected: Any, new: Any) -> Effect:
        """Compare and set: if the value is as expected, replace it. Answers whether it was."""
        return (new, True) if value == expected else (value, False)


class Lock(Model):
    """Locks by name. The state is the client that holds the lock, or None.

    Each operation gets that `holder` and the calling client `by`. It returns (next holder, answer), or None if the call
    cannot take effect now.
    """

    name = "lock"
    part_name = "lock"

    def observes(self, operation: Operation) -> bool:
        return operation.answer is False  # a `try_acquire` that fails changes nothing

    def part(self, operation: Operation) -> Hashable:
        lock: Hashable = operation.arguments[0]
        return lock

    def acquire(self, holder: Hashable, by: str, lock: Hashable) -> Effect:
        """Take the lock. The call cannot take effect until the lock is free."""
        if holder is not None:
            return None  # impossible now
        return by, None  # the caller is the next holder, and the answer is None

    def try_acquire(self, holder: Hashable, by: str, lock: Hashable) -> Effect:
        """Take the lock if it is free, and answer whether it was."""
        return (by, True) if holder is None else (holder, False)

    def release(self, holder: Hashable, by: str, lock: Hashable) -> Effect:
        """Free the lock. The call can take effect only if the caller holds the lock."""
        if holder != by:
            return None  # impossible now
        return None, None  # nobody is the next holder, and the answer is None


@dataclass(frozen=True)
class Queue(Model):
    """First in, first out. The state is a tuple with the head first."""

    initial: Hashable = ()
    name = "queue"

    def observes(self, operation: Operation) -> bool:
        return operation.verb == "dequeue" and operation.answer is None  # it found the queue empty, and changed nothing

    def enqueue(self, waiting: Any, by: str, item: Any) -> Effect:
        return (*waiting, item), None  # the next state, and the answer

    def dequeue(self, waiting: Any, by: str) -> Effect:
        """Remove the first of the `waiting` items and answer with it. Answer None if the queue is empty."""
        if not waiting:
            return waiting, None
        return waiting[1:], waiting[0]


class ModelsByName(MutableMapping[str, type[Model]]):
    """Maps the name of a model to its class: first the general models, and then those that protocols bring along.

    A protocol declares its models under `models` in its descriptor, the file protocol.toml. Such a model is imported
    only when it is looked up. A program can add a model of its own, as it would to a dictionary.
    """

    def __init__(self, *general: type[Model]) -> None:
        self._general = {model.name: model for model in general}
        self._deleted: set[str] = set()  # A descriptor can't be changed, so its model is hidden instead.

    def __setitem__(self, name: str, model: type[Model]) -> None:
        self._general[name] = model
        self._deleted.discard(name)

    def __delitem__(self, name: str) -> None:
        if name not in list(self):
            raise KeyError(name)
        self._general.pop(name, None)
        self._deleted.add(name)

    def copy(self) -> dict[str, type[Model]]:
        return dict(self)

    def __or__(self, other: Mapping[str, type[Model]]) -> dict[str, type[Model]]:
        return {**self, **other}

    def __ror__(self, other: Mapping[str, type[Model]]) -> dict[str, type[Model]]:
        return {**other, **self}

    def __ior__(self, other: Mapping[str, type[Model]]) -> ModelsByName:
        self.update(other)
        return self

    def __getitem__(self, name: str) -> type[Model]:
        """Raises KeyError for an unknown name, and BadInput if a descriptor's reference is wrong."""
        if name in self._general:
            return self._general[name]
        for descriptor in course_then_others():  # the built-in protocols first, and then the installed ones
            if name in descriptor.models and name not in self._deleted:
                model: type[Model] = descriptor.code_of_type(descriptor.models[name], type)  # imports the class
                return model
        raise KeyError(name)

    def __iter__(self) -> Iterator[str]:
        declared = [name for descriptor in course_then_others() for name in descriptor.models]
        distinct_names = dict.fromkeys([*self._general, *declared])
        return (name for name in distinct_names if name not in self._deleted)

    def __len__(self) -> int:
        return sum(1 for _ in self)


MODELS = ModelsByName(KeyValue, Register, Lock, Queue)
