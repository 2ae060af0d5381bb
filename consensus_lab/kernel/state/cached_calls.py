"""Reads and rebuilds a function with `functools.cache` or `lru_cache`, as in ``self.f = cache(self.method)``.

The results in such a cache are part of a node's state, because the method may give other results by now. So a copy of
the node needs a cache with the same results, in the same order, around the method of the copy.

Python has no interface for that. Only the garbage collector reveals what a cache holds, and the only way to fill one is
to call it.
"""

import gc
from collections.abc import Callable, Sequence
from functools import lru_cache
from typing import Any

FIXED_REFERENTS = 6
"""A cache refers to its class, then to the key, the result and the class of each link in its list of recent calls, and
last to this many other objects. These begin with its dict, its function, and the mark that precedes keywords in a key.
"""


class _Relay:
    """The function inside a rebuilt cache. What it calls can be replaced, which a cache itself does not allow."""

    target: Callable[..., Any]

    def __call__(self, /, *arguments: Any, **keywords: Any) -> Any:
        return self.target(*arguments, **keywords)


def calls_in(cached: Any) -> list[Any] | None:
    """The arguments, keywords and result of each call, oldest first. None if this Python stores them differently."""
    referents = gc.get_referents(cached)
    if len(referents) <= FIXED_REFERENTS:
        return None
    table, function, keyword_mark, *_ = referents[-FIXED_REFERENTS:]
    if type(table) is not dict or not callable(function) or type(keyword_mark) is not object:
        return None
    settings = cached.cache_parameters()
    links = referents[1:-FIXED_REFERENTS]
    if settings["maxsize"] is None:  # It never evicts a result, so it needs no list.
        entries = list(table.items())
    elif len(links) == 3 * len(table):
        entries = list(zip(links[::3], links[1::3], strict=True))
    else:
        return None
    return [(*_arguments_in(key, keyword_mark, settings["typed"]), result) for key, result in entries]


def _arguments_in(key: Any, keyword_mark: object, is_typed: bool) -> tuple[tuple[Any, ...], dict[str, Any]]:
    """Take a key apart. For ``f(1, a=2)`` it is ``(1, mark, "a", 2)``, to which a typed cache adds ``int, int``."""
    if type(key) is not tuple:  # A single number or string is its own key.
        return (key,), {}
    mark = next((index for index, part in enumerate(key) if part is keyword_mark), None)
    if mark is None:
        return (key[: len(key) // 2] if is_typed else key), {}
    arguments = key[:mark]
    pairs = key[mark + 1 :]
    if is_typed:
        keyword_count = (len(pairs) - len(arguments)) // 3
        pairs = pairs[: 2 * keyword_count]
    return arguments, dict(zip(pairs[::2], pairs[1::2], strict=True))


def empty_like(original: Any, _calls: Sequence[Any]) -> Any:
    """An empty cache with the same settings. It works once it has the original's attributes, and has been filled."""
    cached = lru_cache(**original.cache_parameters())(_Relay())
    vars(cached).clear()
    return cached


def fill_cache(cached: Any, calls: Sequence[Any]) -> None:
    """Make a new cache remember these calls, without running the user's function."""
    relay = next(part for part in gc.get_referents(cached) if type(part) is _Relay)
    for arguments, keywords, result in calls:
        relay.target = _returning(result)
        cached(*arguments, **keywords)
    relay.target = cached.__wrapped__


def _returning(result: Any) -> Callable[..., Any]:
    return lambda *_, **__: result
