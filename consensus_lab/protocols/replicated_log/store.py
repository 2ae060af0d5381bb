"""A key-value store on any replicated log: its operations, and the base class of its
servers.

The store and its log are two objects in one process. So they crash together and share
one journal, but their fields and rules cannot get in each other's way.
`teaching.store_cast` adds the clients and the check of linearizability.
"""

from dataclasses import dataclass
from typing import Any
from urllib.parse import quote, unquote

from consensus_lab.kernel import (
    Address,
    Context,
    Decide,
    Disconnected,
    Process,
    Recovered,
    Start,
    message,
    upon,
)
from consensus_lab.kernel.client import Request, verb_and_arguments
from consensus_lab.protocols.replicated_log.messages import Deliver, Submit


@message
class Get:
    """The result is the value of the key, or None if it has none."""

    key: str


@message
class Put:
    """Give the key this value. The result is None."""

    key: str
    value: int


@message
class Add:
    """Add to the value of the key, or to 0 if it has none. The result is the sum."""

    key: str
    amount: int


OPERATIONS = {b"get": Get, b"put": Put, b"add": Add}
"""The class of each operation, by its verb in a command."""
FOR_BOTH = (Start, Recovered, Disconnected)
"""The events that go both to the log and to the store. Any other goes to just one."""


def command_for(request: Request) -> bytes:
    """A request as a command of the log, such as ``b"c1 3 add x 5"``. The key is
    percent-encoded.
    """
    verb, arguments = verb_and_arguments(request.operation)
    key, *numbers = arguments
    words = [request.client, request.number, verb, quote(str(key)), *numbers]
    return " ".join(map(str, words)).encode()


def request_in(command: bytes | None) -> Request | None:
    """The inverse of `command_for`. None for any other command."""
    words = (command or b"").split(b" ")
    if len(words) < 4:
        return None
    client, number, verb, key, *numbers = words
    if not number.isdigit() or verb not in OPERATIONS:
        return None
    operation = OPERATIONS[verb](unquote(key.decode()), *map(int, numbers))
    return Request(client.decode(), int(number), operation)


@dataclass
class OnLog(Process):
    """A server with a log inside. The log gets every message for which the subclass has
    no rule.

    What the log delivers goes to the subclass's rule for `Deliver`, in the same step.
    """

    me: Address
    servers: tuple[Address, ...]
    log: Any = None  # the cast sets it; a default marks a field as state, not a setting

    @property
    def leads(self) -> bool:
        """Whether the log believes that it leads."""
        return bool(self.log.leads)

    def submit(self, command: bytes, ctx: Context) -> None:
        """Hand a command to this server's log. It may be delivered later, twice, or
        never.
        """
        if type(command) is not bytes:
            raise TypeError(
                "a command must be bytes, as command_for(request) makes them, "
                f"not {command!r}"
            )
        self._tell_log(Submit(command), ctx)

    def receive(self, message: Any, ctx: Context) -> bool:
        """Run the rule of the log, or of the store. For a start or a broken connection,
        run both.
        """
        message_class = type(message)
        if message_class in FOR_BOTH:
            self._tell_log(message, ctx)
        if self.hears(message_class):  # the store has a rule for it
            return super().receive(message, ctx)
        return self._tell_log(message, ctx)

    def restore(self, record: Any) -> None:
        """Give a record to the log. A subclass that writes records of its own takes
        those out first.
        """
        self.log.restore(record)

    @upon(Start)
    @upon(Recovered)
    @upon(Disconnected)
    def _leave_to_the_log(self, event: Any, ctx: Context) -> None:
        """A node is told of these events only if it has a rule for them.

        So this empty rule makes them arrive, and `receive` passes them to the log.
        """

    def _tell_log(self, message: Any, ctx: Context) -> bool:
        """Run the log's rule, and then the store's rule for each entry it delivers.

        Returns whether the log has a rule for the message.
        """
        earlier_effects = len(ctx.effects)
        has_rule: bool = self.log.receive(message, ctx)
        for effect in ctx.effects[earlier_effects:]:
            if type(effect) is Decide and type(effect.value) is Deliver:
                super().receive(effect.value, ctx)  # the store's rule for `Deliver`
        return has_rule
