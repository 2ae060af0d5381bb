"""Finds the rules of a user's file that a search or a campaign never ran: its verdict says nothing about them.

`sim.coverage` would slow the fuzzer down, and it does not see a helper such as `choose_value`, which may be all that a
student has written. So the user's methods are wrapped for a while, and those of the library stay as they are.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager
from functools import wraps
from types import FunctionType
from typing import Any

from consensus_lab.check.engine.local_states import LocalState
from consensus_lab.kernel import Cast
from consensus_lab.kernel.cast import SHIPPED
from consensus_lab.kernel.failure import is_users_file
from consensus_lab.language.sentences import in_clauses, tr

FOR_SCREENS = {"displays", "facts", "waits_for", "arrival", "deed"}
RAN: set[Any] = set()
"""What of a user's code has run, for verdicts that must not vouch for the rest."""


@contextmanager
def unused_rules(cast: Cast) -> Iterator[Callable[[], set[str]]]:
    """A function that names the user's rules which have not run yet in this block, and in this process."""
    rules = dict.fromkeys(_users_rules(cast))
    RAN.clear()
    with ExitStack() as undo:
        for owner, name, method in rules:
            undo.callback(setattr, owner, name, method)
            setattr(owner, name, _noting(method, RAN.add))
        yield lambda: {method.__qualname__ for _, _, method in rules} - RAN


def warning(unused: set[str], seeds: int | None = None) -> str:
    """The line for the verdict of a search, or for that on so many seeds."""
    rules = tr(", ").join(sorted(unused))
    if seeds is None:
        said = tr("{rules} never ran within this bound: allow more faults, or change --cast", rules=rules)
    else:
        said = tr("{rules} never ran (seeds watched: {count}): change --faults or --cast", rules=rules, count=seeds)
    return in_clauses(f"  weak:     {said}")


def _users_rules(cast: Cast) -> Iterator[tuple[type, str, FunctionType]]:
    """The methods that handle a message or replace one of the library's, in processes and in recipes."""
    given = (kind for kind in cast.parameters.values() if isinstance(kind, type))
    for kind in dict.fromkeys([*map(type, cast.processes.values()), *given]):
        names = {name for base in kind.__mro__ if base.__module__.startswith(SHIPPED) for name in vars(base)}
        for name in (names - FOR_SCREENS) | {rule.method for rule in getattr(kind, "RULES", ())}:
            owner = next(base for base in kind.__mro__ if name in vars(base))
            method = vars(owner)[name]
            if isinstance(method, FunctionType) and name[:2] != "__" and is_users_file(method.__code__.co_filename):
                yield owner, name, method


def _noting(method: FunctionType, note: Callable[[str], None]) -> Callable[..., Any]:
    @wraps(method)
    def noted(*arguments: Any, **named: Any) -> Any:
        note(method.__qualname__)
        return method(*arguments, **named)

    return noted


class RanInTimers(dict[LocalState, set[Any]]):
    """What is held back, by local state.

    A search works out what each timer would do even where the bound does not let it fire, because it must know whether
    the node is blocked. What runs then is held back, and counts only once the timer may really fire.
    """

    def work_out(self, local: LocalState) -> None:
        """Call this before the first use of `local.firings`."""
        if "firings" not in vars(local):
            before = set(RAN)
            if local.firings and (new := RAN - before):
                self[local] = new
                RAN.difference_update(new)

    def fire(self, local: LocalState) -> None:
        RAN.update(self.pop(local, ()))
