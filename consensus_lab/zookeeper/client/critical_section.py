"""Lets a recipe report what it does, so that a checker can judge the recipe.

`enter` and `leave` mark a critical section, in which only one client may be at a time.
They do not lock anything. They only report to an observer, which notices when two
clients are in the same critical section. The model checker and the fuzzer have such an
observer, and on a real server `consensus-lab zk run` has one.

`write` writes to a store outside ZooKeeper, which knows nothing of sessions and locks.
The store gets the writer's fencing token, so that it can reject a client that has lost
its lock.
"""

from contextvars import ContextVar
from typing import Protocol


class Observer(Protocol):
    """Receives the reports of one client."""

    async def enter(self, name: str) -> None:
        """Note that the client believes that it holds `name`."""

    async def leave(self, name: str) -> None:
        """Note that the client no longer believes that it holds `name`."""

    async def write(self, text: str, token: int) -> bool:
        """Write to the store for the client. Return whether the store accepted it."""


OBSERVER: ContextVar[Observer | None] = ContextVar("observer", default=None)
"""The observer of the running recipe. It is None in an ordinary program."""


async def enter(name: str) -> None:
    """Announce that this client now holds `name`, such as a lock."""
    if observer := OBSERVER.get():
        await observer.enter(name)


async def leave(name: str) -> None:
    """Announce that this client no longer holds `name`. Call this before you release
    it.
    """
    if observer := OBSERVER.get():
        await observer.leave(name)


async def write(text: str, token: int) -> bool:
    """Write to the store with a lock's fencing token. Returns False if a later holder
    has already written.
    """
    observer = OBSERVER.get()
    if observer is None:
        return True  # An ordinary program has no store, so nothing is rejected.
    return await observer.write(text, token)
