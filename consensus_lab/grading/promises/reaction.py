"""What a `SingleNode` did in one step, in the form in which a requirement examines it."""

from collections.abc import Sequence
from dataclasses import dataclass, field
from itertools import groupby
from typing import Any, NamedTuple

from consensus_lab.grading.promises.short_forms import short
from consensus_lab.kernel import Address
from consensus_lab.kernel.context import Append, Decide, Effect, Force, Send
from consensus_lab.language.sentences import tr

MOST_TOLD = 6
"""A sentence names at most this many of the things that a node did in one step."""


class Output(NamedTuple):
    """A message that the node sends, or a decision that it announces."""

    to: Address  # empty for a decision
    message: Any  # or the decided value
    disk: tuple[Any, ...]  # the records that are sure to be on disk when it leaves the node
    eager: bool = False  # whether it was sent without waiting for the disk

    @property
    def is_decision(self) -> bool:
        return not self.to


@dataclass
class Reaction:
    """What a node did in one step."""

    left: list[Output] = field(default_factory=list)  # the messages and decisions that have left the node
    written: list[Any] = field(default_factory=list)  # the records that it has forced or appended
    forced: int = 0  # how many of those records were forced, which means that later messages wait for the disk
    timers: list[Any] = field(default_factory=list)  # the timers that it has set
    effects: Sequence[Effect] = ()

    @property
    def decided(self) -> list[Any]:
        """The values that the node has decided, in order."""
        return [output.message for output in self.left if output.is_decision]

    def sent(self, *kinds: type, to: Address = "") -> list[Any]:
        """Return the sent messages in order. They can be limited to some classes, and to one receiver."""
        messages = []
        for output in self.left:
            if output.is_decision:
                continue
            has_wanted_receiver = to in ("", output.to)
            has_wanted_class = not kinds or isinstance(output.message, kinds)
            if has_wanted_receiver and has_wanted_class:
                messages.append(output.message)
        return messages

    def receivers(self, message: Any) -> set[Address]:
        """Return the nodes to which this message was sent."""
        return {output.to for output in self.left if not output.is_decision and output.message == message}

    def disks(self, message: Any) -> list[tuple[Any, ...]]:
        """For each time that this message or decision leaves, return the records that would survive a crash then.

        The disk with the fewest records comes first.
        """
        disks = [output.disk for output in self.left if output.message == message]  # `left` has what has left the node
        return sorted(disks, key=len)

    def waits(self, message: Any, record: Any) -> bool:
        """Whether this message or decision leaves only after the record is on disk."""
        return all(record in disk for disk in self.disks(message))

    def __str__(self) -> str:
        """Describe the step, as in "wrote Voted(s2); sent Vote() to s2".

        The actions keep their order, because a message that is sent before a write does not wait for it.
        """
        actions = []
        decided = self.decided
        lists_each_decision = len(decided) <= 2
        for _, group in groupby(self.effects, key=_broadcast_key):
            effects = list(group)
            match effects:
                case [Send(_, message), *_]:
                    receivers = [str(effect.to) for effect in effects if isinstance(effect, Send)]
                    actions.append(tr("sent {message} to {nodes}", message=short(message), nodes=", ".join(receivers)))
                case [Append(record)] if self.sent() and not self.forced:
                    actions.append(tr("wrote {record} without forcing it", record=short(record)))
                case [Force(record) | Append(record)]:
                    actions.append(tr("wrote {record}", record=short(record)))
                case [Decide(value)] if lists_each_decision:
                    actions.append(tr("decided {value}", value=short(value)))
        if not lists_each_decision:
            last_value = short(decided[-1])
            actions.append(tr("decided {count} values, the last of them {value}", count=len(decided), value=last_value))

        if not actions:
            return tr("sent, wrote and decided nothing")
        if len(actions) > MOST_TOLD:  # too many for one sentence
            actions = [*actions[:MOST_TOLD], "…"]
        return tr("; ").join(actions)


def _broadcast_key(effect: Effect) -> tuple[type, object]:
    """Return a key that is equal for sends of the same message, and differs between other effects."""
    if isinstance(effect, Send):
        return type(effect), effect.message
    return type(effect), id(effect)
