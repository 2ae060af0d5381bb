"""kazoo's other names for what a client has: `zk.get_async(path)` for a call, `zk.Lock(path)` for a recipe."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from functools import partial
from typing import TYPE_CHECKING, Any, Generic, NoReturn, TypeVar

from consensus_lab.zookeeper.connect.answer import Answer
from consensus_lab.zookeeper.connect.calls import begin_in

if TYPE_CHECKING:
    from consensus_lab.zookeeper.connect.client import Client

T = TypeVar("T")


def at_once(name: str) -> Callable[..., Answer]:
    """The method `name_async`. The call begins at once, also if it consists of several requests."""

    def call(self: Any, *given: Any, **named: Any) -> Answer:
        method: Callable[..., Awaitable[Any]] = getattr(self, name)
        return begin_in(self.connection.home, partial(method, *given, **named))

    call.__name__ = f"{name}_async"
    return call


class WithClient(Generic[T]):
    """Makes `zk.Lock(path, ...)` mean `Lock(zk, path, ...)`, for a class of `connect`."""

    def __init__(self, kind: Callable[..., T]) -> None:
        self.kind = kind

    def __get__(self, zk: Client | None, owner: type | None = None) -> Callable[..., T]:
        return self.kind if zk is None else partial(self._make, zk)

    def _make(self, zk: Client, path: str, *given: Any, **named: Any) -> T:
        return self.kind(zk, zk.normal(path), *given, **named)


def missing(name: str, advice: str) -> property:
    """A name of kazoo's client that this one does not have. It raises AttributeError with what to write."""

    def refuse(self: object) -> NoReturn:
        raise AttributeError(f"this client has no {name}: {advice}")

    return property(refuse)
