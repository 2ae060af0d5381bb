"""Reads a request that a cast does not list, but that its service has made for the fuzzer.

A trace has only the text of a request, such as ``Paint(Color.RED)``. The classes behind these names may be anywhere:
in a module that is imported under an alias, inside a function, or beside another class of the same name. So we ask the
service for sample requests, and read the text with the classes that occur in them. A request that is too rare for the
samples is read with the classes that the service and the receiving node refer to.
"""

import inspect
import sys
import typing
from collections.abc import Iterable, Iterator, Mapping, Set
from contextlib import suppress
from enum import EnumType
from functools import lru_cache
from types import FunctionType, ModuleType
from typing import Any

from consensus_lab.kernel import Address, Cast, Process, Service
from consensus_lab.kernel.failure import is_users_file
from consensus_lab.kernel.message import is_hashable
from consensus_lab.kernel.notation import Vocabulary, has_fields, parse, parts_of, render

SAMPLES = 200
"""How many requests a service is asked for."""


class RequestReader:
    """Reads the requests of one cast."""

    def __init__(self, cast: Cast) -> None:
        self._cast = cast
        self._samples: dict[tuple[Address, str], Any] = {}  # the sample requests, by their receiver and their text
        self._request_classes: set[type] = set()
        # For each receiver, one vocabulary for each different set of classes that occurs in a sample.
        self._sampled_words: dict[Address, list[Vocabulary]] = {}
        # For each receiver, the classes that its code or the service refers to. They are searched only when needed.
        self._referred_words: dict[Address, Vocabulary] = {}
        for to, request in _sample_requests(cast):
            self._samples.setdefault((to, render(request)), request)
            self._request_classes.add(type(request))
            # A vocabulary ("words") maps the names in a text to their classes.
            words = {cls.__name__: cls for cls in _classes_in(request) if cls.__module__ != "builtins"}
            vocabularies = self._sampled_words.setdefault(to, [])
            if words not in vocabularies:
                vocabularies.append(words)

    def read(self, to: Address, text: str) -> Any | None:
        """The request to this node that has exactly this text. None if the samples do not show its classes."""
        if (to, text) in self._samples:
            return self._samples[to, text]
        for words in self._sampled_words.get(to, ()):
            with suppress(Exception):  # a class of the user's may refuse these values in any way
                request = parse(text, words)
                # Accept the result only if it is a kind of request that the service makes, and gives the same text.
                if type(request) in self._request_classes and is_hashable(request) and render(request) == text:
                    return request
        return None

    def words_for(self, to: Address, usual: Vocabulary) -> Vocabulary:
        """Extend the vocabulary `usual`, which maps names to classes, by all classes that a request to this node may
        contain.

        Of two classes with one name, we prefer one that the service is known to send to this node, and then one for
        which the node has a rule.
        """
        process = self._cast.processes[to]
        if to not in self._referred_words:
            classes = _classes_reachable_from([self._cast.service, *type(process).__mro__])
            classes.sort(key=process.hears)  # those with a rule come last, and so replace others of their name
            self._referred_words[to] = {cls.__name__: cls for cls in classes}
        words = dict(usual)
        for name, cls in self._referred_words[to].items():
            # `hears` says whether the process has a rule for a class.
            if name not in words or (process.hears(cls) and not process.hears(words[name])):
                words[name] = cls
        for sampled in self._sampled_words.get(to, ()):
            words |= {name: cls for name, cls in sampled.items() if _can_be_named(cls)}
        return words


class _ByIdentity:
    """Wraps a cast, which is not hashable, so that it can be the key of a cache. Two keys are equal for the same
    object.
    """

    def __init__(self, cast: Cast) -> None:
        self.cast = cast

    def __hash__(self) -> int:
        return id(self.cast)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _ByIdentity) and other.cast is self.cast


def request_reader(cast: Cast) -> RequestReader:
    """The reader for this cast. All lines of a trace share one."""
    return _cached_reader(_ByIdentity(cast))


@lru_cache(maxsize=4)
def _cached_reader(key: _ByIdentity) -> RequestReader:
    return RequestReader(key.cast)


def _sample_requests(cast: Cast) -> list[tuple[Address, Any]]:
    """Requests that the service makes, each with its receiver. They are the same on every machine."""
    state = 0

    def below(limit: int) -> int:
        """A pseudorandom number from 0 to limit - 1."""
        nonlocal state
        state = (state * 6364136223846793005 + 1442695040888963407) % 2**64  # Knuth's linear congruential generator
        return (state >> 32) % limit

    samples: list[tuple[Address, Any]] = []
    if cast.service is not None:
        for number in range(1, SAMPLES + 1):
            with suppress(Exception):  # the recorded run need not have reached the request at which the service fails
                samples += [(to, request) for to, request in cast.service.request(cast, number, below)]
    return samples


def _classes_in(value: Any) -> Iterator[type]:
    """The classes of all values inside this one. Its own class comes last, so that it wins if two have one name."""
    parts: Iterable[Any] = parts_of(value)
    if isinstance(value, Mapping):
        parts = value.items()
    elif isinstance(value, tuple | list | Set):
        parts = value
    for part in parts:
        yield from _classes_in(part)
    yield type(value)


def _can_be_named(cls: type) -> bool:
    """Whether the text of a request can name this class."""
    is_value_class = has_fields(cls) or isinstance(cls, EnumType)
    return is_value_class and not issubclass(cls, Process | Service)


def _classes_reachable_from(starts: Iterable[object]) -> list[type]:
    """The user's messages, records and enums that these objects refer to, directly or through others."""
    to_visit = list(starts)
    visited: dict[int, object] = {}  # by id; this keeps each object alive, so that no other gets its id
    while to_visit:
        thing = to_visit.pop()
        if id(thing) not in visited:
            visited[id(thing)] = thing
            to_visit += _referred_to_by(thing)
    classes = [thing for thing in visited.values() if isinstance(thing, type) and _can_be_named(thing)]
    return [cls for cls in classes if _is_users(sys.modules.get(cls.__module__))]


def _referred_to_by(thing: object) -> list[object]:
    """The objects to which one object refers directly. The search stops at code that is not the user's."""
    if isinstance(thing, tuple | list):
        return list(thing)
    if isinstance(thing, ModuleType):
        return list(vars(thing).values()) if _is_users(thing) else []
    if type_arguments := typing.get_args(thing):  # an annotation such as `tuple[Color, ...]`
        return list(type_arguments)
    if isinstance(thing, FunctionType):
        module = sys.modules.get(thing.__module__)
        if not _is_users(module):
            return []
        closure: list[object] = []
        with suppress(ValueError):  # a variable of the enclosing function has no value yet
            closure += inspect.getclosurevars(thing).nonlocals.values()
        return [module, *closure, *vars(thing).values()]  # `@upon` stores its kinds of messages in the function
    if isinstance(thing, type):
        module = sys.modules.get(thing.__module__)
        if not _is_users(module):
            return []
        dataclass_fields = getattr(thing, "__dataclass_fields__", {})
        annotations = [field.type for field in dataclass_fields.values()]
        return [module, *thing.__bases__, *vars(thing).values(), *annotations]
    return [type(thing), *parts_of(thing)]


def _is_users(module: ModuleType | None) -> bool:
    """Whether the user has written this module."""
    file = getattr(module, "__file__", None)
    if file is None:  # a package without `__init__.py` has only folders, and a built-in module has neither
        return any(is_users_file(folder) for folder in getattr(module, "__path__", ()))
    return is_users_file(file)
