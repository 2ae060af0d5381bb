"""The events that a host reports about its node, in order. The processes of the protocol do not see them."""

from collections.abc import Callable
from typing import Any, get_args

from consensus_lab.kernel import Address, message
from consensus_lab.net.codec import Codec
from consensus_lab.net.errors import MalformedError
from consensus_lab.presentation.labels import readable


@message
class Up:
    """The node has started, and listens on its port."""

    node: Address
    recovered: bool  # whether it has run before
    records: int  # the number of records in its journal
    cut: int  # the bytes of an unfinished batch that were cut off the journal


@message
class Ran:
    """The node has handled a message. `rule` is empty if it has no rule for that message, which is not an error."""

    node: Address
    sender: Address
    message: Any
    rule: str


@message
class Decided:
    """The node announced a decision."""

    node: Address
    value: Any


@message
class Answered:
    """The node sent an answer to a client."""

    node: Address
    to: Address
    message: Any


@message
class Noted:
    """The process wrote a note."""

    node: Address
    text: str


@message
class Connected:
    """A connection to a peer or the client is ready."""

    node: Address
    peer: Address


@message
class Lost:
    """The connection to a peer is lost, with all messages in flight on it."""

    node: Address
    peer: Address


@message
class ConnectionRejected:
    """A connection was closed because the other end sent invalid input, or no hello in time."""

    node: Address
    reason: str


@message
class Stopped:
    """The last event. `reason` says what has failed, and is empty if the node was asked to stop."""

    node: Address
    reason: str = ""


Event = Up | Ran | Decided | Answered | Noted | Connected | Lost | ConnectionRejected | Stopped
EVENT_CLASSES: dict[str, Any] = {event_class.__name__: event_class for event_class in get_args(Event)}
"""Each class of event, by its name."""

Report = Callable[[Event], None]
"""A function that is called with each event."""


def silent(event: Event) -> None:
    """Ignore an event."""


def sentence(event: Event) -> str:
    """Describe an event in words that follow the name of its node, such as "is connected to p2"."""
    match event:
        case Up(_, recovered, records, cut):
            torn_note = f", of which {cut} torn bytes were cut off" if cut else ""
            return f"is up again; its journal holds {records} records{torn_note}" if recovered else "is up"
        case Ran(_, sender, received, rule):
            rule_name = rule or "no rule here"
            return f"{rule_name} upon {readable(received)} from {sender}"
        case Decided(_, value):
            return f"decides {readable(value)}"
        case Answered(_, to, answer):
            return f"answers {to}: {readable(answer)}"
        case Noted(_, text):
            return f"notes: {text}"
        case Connected(_, peer):
            return f"is connected to {peer}"
        case Lost(_, peer):
            return f"has lost its connection to {peer}"
        case ConnectionRejected(_, reason):
            return f"closed a connection: {reason}"
        case Stopped(_, reason):
            return f"broke: {reason}" if reason else "stopped"


def to_line(event: Event, codec: Codec) -> bytes:
    """Encode an event as one line of JSON for another process: the name of its class, and then its fields in order."""
    field_names = type(event).__match_args__
    values = [getattr(event, name) for name in field_names]
    return codec.encode((type(event).__name__, *values)) + b"\n"


def from_line(line: bytes, codec: Codec) -> Event:
    """Decode a line that `to_line` has written. Raises MalformedError for anything else."""
    match codec.decode(line.rstrip()):
        case (str(class_name), *values) if class_name in EVENT_CLASSES:
            event_class = EVENT_CLASSES[class_name]
            if len(values) == len(event_class.__match_args__):
                event: Event = event_class(*values)
                return event
    raise MalformedError(f"no event: {line[:80]!r}")
