"""The sending end of the message bus: what a rule can ask for in one step, such as a message or a record on disk.

A context records effects in the order in which the rule asks for them, and performs none. It offers no clock and no
random numbers. A rule sets a timer with a range, and the simulator or the host picks the moment. `kernel.node` takes
the effects from here, and passes the messages on to one of the bus's carriers.

The "laws" that are cited by number below are those that every run obeys. ARCHITECTURE.md lists them.
"""

from collections.abc import Iterable
from typing import Any, NamedTuple

from consensus_lab.kernel.message import Address, maker, message, unchanging
from consensus_lab.language.sentences import tr

# -- the effects -------------------------------------------------------------------------------------------------------
# `sim.draft` performs them in a simulated world, and `net.host` on a real machine. In both, `kernel.node` decides when.


@message
class Send:
    """Send `message` to the node `to`, once every record forced before it is durable (law 2).

    An eager message is sent immediately. For example, ZAB's leader sends proposals while its disk is still writing.
    """

    to: Address
    message: Any
    eager: bool = False


@message
class Force:
    """Write `record` to the journal. Later messages and decisions wait until the record is durable."""

    record: Any


@message
class Append:
    """Write `record` to the journal. Nothing waits for it, and a crash may lose it."""

    record: Any


@message
class SetTimer:
    """Deliver `timer` to this node between `low` and `high` seconds from now. Setting it again restarts it."""

    timer: Any
    low: float
    high: float


@message
class CancelTimer:
    """Stop `timer`, if it is running."""

    timer: Any


@message
class Decide:
    """Announce the node's decision. Clients rely on it, so it waits for the disk like a message."""

    value: Any


@message
class Note:
    """A sentence for people who read the trace. No process sees it."""

    text: str


Effect = Send | Force | Append | SetTimer | CancelTimer | Decide | Note
"""Anything that a rule can ask for through its `Context`."""


# -- the context -------------------------------------------------------------------------------------------------------

LONGEST = 1e9
"""The longest wait that a timer may ask for, in seconds. That is about thirty years."""

CALLS = {
    "send": "ctx.send(address, message)",
    "reply": "ctx.reply(message)",
    "broadcast": "ctx.broadcast(addresses, message)",
    "force": "ctx.force(record)",
    "append": "ctx.append(record)",
    "set_timer": "ctx.set_timer(timer, seconds)",
    "cancel_timer": "ctx.cancel_timer(timer)",
    "decide": "ctx.decide(value)",
    "note": "ctx.note(text)",
    "refuse": "ctx.refuse(reason)",
}
"""How each method of a context is written, for the messages about wrong arguments."""

# Faster constructors for the most frequent effects.
_send = maker(Send)
_set_timer = maker(SetTimer)
_force = maker(Force)


class TimeLimit(BaseException):
    """A rule ran too long. This is raised inside the rule, so that the message names it.

    It is no Exception, because it can strike at any line, and a broad handler there would let an endless loop go on.
    So code that reports the failure of a user's method must write ``except (Exception, TimeLimit)``.
    """

    stuck_at: tuple[tuple[str, int, str], ...] = ()
    """The file, line and function of each call that had been running for a while, the innermost first."""


class Rule(NamedTuple):
    """Run `method` for a message of `kind`, if the process is in one of the states `when` (any state, if empty)."""

    kind: type
    when: tuple[Any, ...]
    method: str


class Context:
    """The context passed to a rule: its own address `me`, the message's `sender`, and methods that request effects.

    Messages and records must not change after they are sent or written, so the methods raise TypeError for a message
    that contains a list.
    """

    __slots__ = ("_effects", "_rule", "me", "now", "refusal", "sender")

    def __init__(self, me: Address, sender: Address, now: float = 0.0) -> None:
        self.me = me
        self.sender = sender
        # The time in seconds. A protocol's rules must not read it: the model checker caches each rule's result,
        # whatever the time. It is there for the code that runs a process, such as a real server.
        self.now = now
        self._rule: Rule | None = None  # the rule that the process runs
        self._effects: list[Effect] = []
        self.refusal = ""  # why the message is refused

    @property
    def effects(self) -> tuple[Effect, ...]:
        """All effects so far, in order."""
        return tuple(self._effects)

    def send(self, to: Address, message: Any, *, eager: bool = False) -> None:
        """Send one message, once every record forced before it is durable.

        An eager message does not wait. Use `eager` only if nothing in the message depends on this node's disk. ZAB's
        proposals are sent this way, as are the proposals and commit notifications of Multi-Paxos.
        """
        # A beginner may pass anything. As an `object`, the argument can be tested without objections from mypy.
        address: object = to
        if not isinstance(address, str):
            if isinstance(message, str):  # the call was probably send(message, address)
                raise _swapped("send")
            if isinstance(address, list | set | frozenset | tuple):
                raise TypeError(tr("send takes one address, not several: write {call}", call=CALLS["broadcast"]))
        self._effects.append(_send(to, unchanging(message), eager))

    def reply(self, message: Any) -> None:
        """Send `message` to the sender of the message being handled."""
        self.send(self.sender, message)

    def broadcast(self, to: Iterable[Address], message: Any, *, eager: bool = False) -> None:
        """Send `message` to each address in `to`, in the order of the addresses (law 4)."""
        if isinstance(to, str):
            mistake = "broadcast takes a collection of addresses, not the single address {to!r}: use send"
            raise TypeError(tr(mistake, to=to))
        if not hasattr(to, "__iter__"):
            if hasattr(message, "__iter__"):  # the call was probably broadcast(message, addresses)
                raise _swapped("broadcast")
            raise TypeError(
                tr("{found!r} is not a collection of addresses: write {call}", found=to, call=CALLS["broadcast"])
            )
        unchanging(message)  # raises TypeError if the message is mutable
        # The addresses are sorted, so that a run is the same on every machine, even if `to` is a set.
        self._effects += [_send(peer, message, eager) for peer in sorted(to)]

    def set_timer(self, timer: Any, low: float, high: float | None = None) -> None:
        """Deliver `timer` to this node `low` to `high` seconds from now, or after exactly `low` if `high` is omitted.

        Raises ValueError if the range is negative or `high` is less than `low`.
        """
        high = low if high is None else high
        try:
            is_range = 0 <= low <= high <= LONGEST
        except TypeError:  # `low` or `high` is not a number
            if isinstance(timer, int | float):  # the call was probably set_timer(seconds, timer)
                raise _swapped("set_timer") from None
            wrong_argument = high if isinstance(low, int | float) else low
            mistake = "{found!r} is not a number of seconds: write {call}"
            raise TypeError(tr(mistake, found=wrong_argument, call=CALLS["set_timer"])) from None
        if not is_range:
            raise ValueError(
                f"a timer's range must satisfy 0 <= low <= high <= {LONGEST:g}, not low={low!r}, high={high!r}"
            )
        self._effects.append(_set_timer(unchanging(timer), low, high))

    def cancel_timer(self, timer: Any) -> None:
        """Stop `timer`, if it is running."""
        self._effects.append(CancelTimer(unchanging(timer)))

    def force(self, record: Any) -> None:
        """Write `record` to the journal and wait for the disk. Anything that is sent or decided after this call leaves
        the node only once the record is durable, which `Node` enforces.
        """
        self._effects.append(_force(unchanging(record)))

    def append(self, record: Any) -> None:
        """Write `record` to the journal without waiting for the disk; a crash may lose it.

        Textbooks call this an unforced write. It is the only reason why presumed abort and presumed commit have
        different costs from the basic protocol.
        """
        self._effects.append(Append(unchanging(record)))  # `unchanging` raises TypeError for a mutable value

    def decide(self, value: Any) -> None:
        """Announce a decision. Like a message, it waits for the records forced before it."""
        self._effects.append(Decide(unchanging(value)))

    def note(self, text: str) -> None:
        """Write a sentence into the trace."""
        self._effects.append(Note(str(text)))

    def refuse(self, reason: str) -> None:
        """Explain why this message is rejected, by completing a sentence about the node, as in "promised 1.p2".

        The explanation is not an effect, and is used only for display.
        """
        self.refusal = str(reason)


def _swapped(method: str) -> TypeError:
    """The error for a call of this method of `Context` whose arguments are in the wrong order."""
    return TypeError(tr("the arguments are swapped: write {call}", call=CALLS[method]))
