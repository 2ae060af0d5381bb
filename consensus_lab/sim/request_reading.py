"""Reads a request that a cast does not list, but that its service has made for the fuzzer.

A trace has only the text of a request, such as ``Paint(Color.RED)``. The classes behind these names may be anywhere:
in a module that is imported under an alias, inside a function, or beside another class of the same name. So we ask the
service for sample requests, and read the text with the classes that occur in them. A request that is too rare for the
samples is read with the classes that the service and the receiving node refer to.
"""

from __future__ import annotations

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
        self._samples: dict[tuple[Address, str], Any] = {}  # by the receiver and the text
        self._vocabularies: dict[Address, list[Vocabulary]] = {}  # the classes of each shape of request, by receiver
        self._kinds: set[type] = set()  # of whole requests
        self._referred: dict[Address, Vocabulary] = {}
        for to, request in _sample_requests(cast):
            self._samples.setdefault((to, render(request)), request)
            self._kinds.add(type(request))
            words = {kind.__name__: kind for kind in _classes_in(request) if kind.__module__ != "builtins"}
            known = self._vocabularies.setdefault(to, [])
            if words not in known:
                known.append(words)

    def read(self, to: Address, text: str) -> Any | None:
        """The request to this node that has exactly this text. None if the samples do not show its classes."""
        if (to, text) in self._samples:
            return self._samples[to, text]
        for words in self._vocabularies.get(to, ()):
            with suppress(Exception):  # a class of the user's may refuse these values in any way
                request = parse(text, words)
                if type(request) in self._kinds and is_hashable(request) and render(request) == text:
                    return request
        return None

    def words_for(self, to: Address, usual: Vocabulary) -> Vocabulary:
        """The `usual` words, and all other classes that a request to this node may contain.

        Of two classes with one name, we prefer one that the service is known to send to this node, and then one for
        which the node has a rule.
        """
        process = self._cast.processes[to]
        if to not in self._referred:
            kinds = _classes_near([self._cast.service, *type(process).__mro__])
            unheard_first = sorted(kinds, key=process.hears)
            self._referred[to] = {kind.__name__: kind for kind in unheard_first}
        words = dict(usual)
        for name, kind in self._referred[to].items():
            if name not in words or (process.hears(kind) and not process.hears(words[name])):
                words[name] = kind
        for sampled in self._vocabularies.get(to, ()):
            words |= {name: kind for name, kind in sampled.items() if _is_word(kind)}
        return words


class _ByIdentity:
    """A cast as the key of a cache. The cast itself has no hash."""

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
    """The classes of all values in this one, and then its own. So its own wins if two have the same name."""
    parts: Iterable[Any] = parts_of(value)
    if isinstance(value, Mapping):
        parts = value.items()
    elif isinstance(value, tuple | list | Set):
        parts = value
    for part in parts:
        yield from _classes_in(part)
    yield type(value)


def _is_word(kind: type) -> bool:
    """Whether the text of a request can name this class."""
    return (has_fields(kind) or isinstance(kind, EnumType)) and not issubclass(kind, Process | Service)


def _classes_near(starts: Iterable[object]) -> list[type]:
    """The user's messages, records and enums that these objects lead to."""
    waiting = list(starts)
    seen: dict[int, object] = {}  # it keeps each object alive, so that no other gets its id
    while waiting:
        found = waiting.pop()
        if id(found) not in seen:
            seen[id(found)] = found
            waiting += _referred_to_by(found)
    kinds = [found for found in seen.values() if isinstance(found, type) and _is_word(found)]
    return [kind for kind in kinds if _is_users(sys.modules.get(kind.__module__))]


def _referred_to_by(found: object) -> list[object]:
    if isinstance(found, tuple | list):
        return list(found)
    if isinstance(found, ModuleType):
        return list(vars(found).values()) if _is_users(found) else []
    if arguments := typing.get_args(found):  # an annotation such as `tuple[Color, ...]`
        return list(arguments)
    if isinstance(found, FunctionType):
        home = sys.modules.get(found.__module__)
        if not _is_users(home):
            return []
        enclosed: list[object] = []
        with suppress(ValueError):  # a variable of the function around it has no value yet
            enclosed += inspect.getclosurevars(found).nonlocals.values()
        return [home, *enclosed, *vars(found).values()]  # `@upon` notes its kinds of messages in the function
    if isinstance(found, type):
        home = sys.modules.get(found.__module__)
        if not _is_users(home):
            return []
        annotations = [field.type for field in getattr(found, "__dataclass_fields__", {}).values()]
        return [home, *found.__bases__, *vars(found).values(), *annotations]
    return [type(found), *parts_of(found)]


def _is_users(module: ModuleType | None) -> bool:
    file = getattr(module, "__file__", None)
    if file is None:  # a package without `__init__.py` has only folders, and a built-in module has neither
        return any(is_users_file(folder) for folder in getattr(module, "__path__", ()))
    return is_users_file(file)
