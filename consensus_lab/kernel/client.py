"""The client of a service with requests and replies, so that the author of a protocol need not write one.

A client has one open request. It sends the request to every server, again and again, until one replies. So a server
may get a request any number of times, and must let it take effect once. A server that cannot answer says nothing.

The client announces when an operation begins and when it ends. These decisions are the history that is judged, and
every invariant can read them.
"""

import re
from dataclasses import dataclass
from functools import cache
from typing import Any, ClassVar

from consensus_lab.kernel.context import Context
from consensus_lab.kernel.invariant import Decision, View
from consensus_lab.kernel.message import Address, message
from consensus_lab.kernel.notation import parts_of, render
from consensus_lab.kernel.process import Process, upon
from consensus_lab.language.sentences import tr

PATIENCE = (0.2, 0.6)
"""The least and the most seconds that a client waits before it asks again."""


@cache
def _snake_case(name: str) -> str:
    return re.sub(r"(?<=.)([A-Z])", r"_\1", name).lower()


def verb_and_arguments(operation: Any) -> tuple[str, tuple[Any, ...]]:
    """An operation as the call of a method: ``TryAcquire(lock="a")`` is ``("try_acquire", ("a",))``."""
    return _snake_case(type(operation).__name__), tuple(parts_of(operation))


class OfOperation:
    """A message about an operation. Pictures and reports write it as a call: ``add(x, 5)``."""

    __slots__ = ()
    key_fields: ClassVar[tuple[str, ...]] = ("in_short",)  # a picture shows this property, and not the fields
    operation: Any

    @property
    def in_short(self) -> str:
        verb, arguments = verb_and_arguments(self.operation)
        return f"{verb}({', '.join(map(render, arguments))})"


@message
class Call(OfOperation):
    """Asks a client to perform this operation after the ones that it was given earlier."""

    operation: Any


@message
class Request(OfOperation):
    """Sent by a client to every server. Each client numbers its requests from 1, and a retry keeps its number."""

    client: Address
    number: int
    operation: Any


@message
class Reply:
    """A server's reply to a client, saying that the request with this number took effect with this result."""

    number: int
    result: Any = None
    key_fields = ("in_short",)

    @property
    def in_short(self) -> str:
        return render(self.result)


@message
class AskAgain:
    """The timer of a client."""


@message
class Called(OfOperation):
    """The decision that a client announces when it sends this request for the first time."""

    number: int
    operation: Any

    def announcement(self) -> str:
        return tr("calls {operation}", operation=self.in_short)


@message
class Answered(OfOperation):
    """The decision that a client announces when it receives the first reply to this request."""

    number: int
    operation: Any
    result: Any

    @property
    def in_short(self) -> str:
        return f"{Call(self.operation).in_short} -> {render(self.result)}"

    def announcement(self) -> str:
        return tr("has the answer {answer}", answer=self.in_short)


@dataclass
class Client(Process):
    """Asks all servers until one replies."""

    role = "client"
    key_fields = ("open",)  # a picture shows the operation that has no answer yet

    servers: tuple[Address, ...]
    number: int = 0  # the number of the latest request
    open: Any = None  # the operation that has no answer yet
    later: tuple[Any, ...] = ()  # the operations that wait for their turn

    @upon(Call)
    def call(self, call: Call, ctx: Context) -> None:
        self.later += (call.operation,)
        if self.open is None:
            self._begin_next(ctx)

    def _begin_next(self, ctx: Context) -> None:
        self.number += 1
        self.open = self.later[0]
        self.later = self.later[1:]
        ctx.decide(Called(self.number, self.open))  # adds the call to the history that invariants read
        self.ask(AskAgain(), ctx)  # the first attempt is made like every later one

    @upon(AskAgain)
    def ask(self, timer: AskAgain, ctx: Context) -> None:
        ctx.broadcast(self.servers, Request(ctx.me, self.number, self.open))
        ctx.set_timer(timer, *PATIENCE)  # a random time in this range

    @upon(Reply)
    def hear(self, reply: Reply, ctx: Context) -> None:
        if self.open is None or reply.number != self.number:
            return
        ctx.decide(Answered(self.number, self.open, reply.result))
        ctx.cancel_timer(AskAgain())
        self.open = None
        if self.later:
            self._begin_next(ctx)


def answers(view: View) -> list[Decision]:
    """Return the answers that the clients have received, for an invariant. Each decision's value is an `Answered`."""
    clients = view.cast.clients
    return [decision for decision in view.decisions if type(decision.value) is Answered and decision.node in clients]
