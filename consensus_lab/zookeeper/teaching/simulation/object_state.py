"""Turns a mutable object, such as a whole server or a running coroutine, into a series of immutable states.

The simulator can go back to any earlier state of a run, but such an object cannot be copied. It can be replayed,
though: we create it again, and give it the same messages again. Only the latest state owns the existing object::

    first = ObjectState(make)       # creates the object
    second, _ = first.tell("a")     # `second` takes the object over from `first`
    third, _ = second.tell("b")     # `third` takes it over from `second`
    other, _ = second.tell("c")     # `second` has no object any more: a new one is made, and gets "a" and then "c"

Two states are equal if the object will behave in the same way in both. The object's method `state()` returns the
values that decide this.

If the object cannot describe its state, we use the last state that it could describe, together with all messages since.
That is safe, because the same messages have the same result. But states that are really equal may then count as
different, so a search takes longer. If a run can stay in such states forever, the search reaches its limit, and says
that it has proved nothing.
"""

import sys
from collections.abc import Callable, Hashable
from contextlib import nullcontext
from typing import Any, NamedTuple, Protocol

from consensus_lab.user_code.breakpoints import breakpoints


class Incomparable(Exception):
    """An object may have state that we cannot see, so we cannot tell whether it equals another one."""


class Past(NamedTuple):
    """Stands in for the hidden values of an object that raises `Incomparable`: it records how the state was reached.

    Two objects that were once equal, and have received the same messages since, are still equal.
    """

    start: Hashable  # the last state that could be compared
    messages: tuple[Any, ...]  # all messages since that state


class Replayable(Protocol):
    """An object that can be replayed: the same messages in the same order always have the same result."""

    def tell(self, message: Any, /) -> Any:
        """Handle a message, and return the outcome, such as the messages to send."""

    def state(self) -> tuple[Any, Hashable]:
        """Return the view, and all hidden values on which the next steps depend. May raise Incomparable."""

    def view(self) -> Any:
        """Return the part of the state that screens and invariants may see."""

    def check(self, expected: Any) -> None:
        """After a replay, raise an error if the object has not reached the `expected` result of `state()`."""


class HistoryEntry[MessageT, OutcomeT, ViewT](NamedTuple):
    """One message that an object has handled, with its outcome and the object's views before and after it."""

    received: MessageT
    outcome: OutcomeT
    before: ViewT
    after: ViewT


class ObjectState:
    """One immutable state of a `Replayable`. `tell` returns the next state, and does not change this one.

    `state` is the pair of the object's view and its hidden values. Nothing else counts when two states are compared.
    """

    __slots__ = (
        "_hash",
        "_latest_step",
        "_make",
        "_message",
        "_object",
        "_outcome",
        "_previous",
        "messages_handled",
        "state",
    )

    def __init__(
        self, make: Callable[[], Replayable], previous: ObjectState | None = None, message: Any = None
    ) -> None:
        """Make the state that follows `previous` after `message`. Without `previous`, `make` creates a new object."""
        self._make = make
        self._previous = previous
        self._message = message
        self._latest_step: tuple[Any, Any] | None = None  # the message and the outcome of the latest `tell`
        if previous is None:
            replayable = make()
            self._outcome: Any = None
            self.messages_handled: int = 0
        else:
            replayable = previous._hand_over()
            self._outcome = replayable.tell(message)
            self.messages_handled = previous.messages_handled + 1
        self._object: Replayable | None = replayable
        try:
            self.state: tuple[Any, Hashable] = replayable.state()
        except Incomparable:
            # The object cannot list its hidden values. The way in which it has reached this state stands in for them.
            self.state = (replayable.view(), self._past())
        self._hash = hash(self.state)

    def _past(self) -> Past:
        """Describe this state by the last state that could be compared, and the messages since."""
        if self._previous is None:
            return Past(None, ())
        _, previous_hidden = self._previous.state
        if isinstance(previous_hidden, Past):
            return Past(previous_hidden.start, (*previous_hidden.messages, self._message))
        return Past(self._previous.state, (self._message,))

    def tell(self, message: Any) -> tuple[ObjectState, Any]:
        """Return the state after this message, and the message's outcome."""
        next_state = ObjectState(self._make, self, message)
        self._latest_step = (message, next_state._outcome)
        return next_state, next_state._outcome

    def known_outcome(self, message: Any) -> Any:
        """The outcome of the latest `tell` on this state if it had the same message, and otherwise None."""
        if self._latest_step is None:
            return None
        latest_message, outcome = self._latest_step
        return outcome if latest_message == message else None

    def _hand_over(self) -> Replayable:
        """Return the mutable object in this state, for the next state to change and keep.

        Only the first caller gets the existing object. A later caller is exploring another branch from this state, so
        we create a new object, and replay all messages up to here.
        """
        replayable = self._object
        self._object = None  # The caller will change the object, so it will not be in this state any more.
        if replayable is not None:
            return replayable
        # A recipe's `print` calls must not appear a second time during the replay. While the simulator captures the
        # output, `sys.stdout` has the method `muted` for this; see sim/printing.py, which this layer may not import.
        muted = getattr(sys.stdout, "muted", nullcontext)
        with muted(), breakpoints():
            replayable = self._make()
            for entry in self.history():
                replayable.tell(entry.received)  # lets it handle that message again
        replayable.check(self.state)  # raises an error if the replay has ended in a different state
        return replayable

    def history(self, most: int | None = None) -> list[HistoryEntry[Any, Any, Any]]:
        """The messages that have led to this state, oldest first. With `most`, only that many of the latest.

        Boards may read this, but rules and invariants must not, because equal states can have different histories.
        """
        entries: list[HistoryEntry[Any, Any, Any]] = []
        current = self
        while current._previous is not None and len(entries) != most:  # with None, there is no limit
            view_before, _ = current._previous.state
            view_after, _ = current.state
            entries.append(HistoryEntry(current._message, current._outcome, view_before, view_after))
            current = current._previous
        entries.reverse()
        return entries

    def __eq__(self, other: object) -> bool:
        if self is other:
            return True
        return isinstance(other, ObjectState) and self._hash == other._hash and self.state == other.state

    def __hash__(self) -> int:
        return self._hash

    def __repr__(self) -> str:
        view, _ = self.state
        return repr(view)
