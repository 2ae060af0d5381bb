"""The invariants and goals of a replicated log.

They must judge any student's log, so they read only what the servers announce and
whether they lead. Each check returns None if it holds, and otherwise a sentence that
says what violates it.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field
from operator import is_
from typing import ClassVar, NamedTuple

from consensus_lab.kernel import Address, Decision, View, invariant
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.service import ANSWERED
from consensus_lab.protocols.replicated_log.application import (
    Restarted,
    commands_in,
    is_well_formed,
)
from consensus_lab.protocols.replicated_log.client import Confirmation, Submitted
from consensus_lab.protocols.replicated_log.messages import (
    Deliver,
    Install,
    Submit,
    name_of,
)


@invariant(
    "InOrder",
    "each time it starts, a server delivers indexes 1, 2, 3 and so on, without gaps",
)
def in_order(view: View) -> str | None:
    """A snapshot counts as the delivery of all entries in it."""
    return Deliveries.of(view).disorder


@invariant(
    "SameLog",
    "an index holds the same command on all servers, forever",
    failure="Logs differ",
)
def same_log(view: View) -> str | None:
    """Deliveries before a crash count, too: a client may have relied on them."""
    conflict = Deliveries.of(view).conflict
    if conflict is None:
        return None
    index, first, second = conflict
    before = name_of(first.commands[index - 1])
    now = name_of(second.commands[index - 1])
    return (
        f"{second.server} delivers {now} at index {index}, "
        f"where {first.server} has delivered {before}"
    )


@invariant(
    "OnlySubmitted", "every delivered command was submitted", failure="Invented command"
)
def only_submitted(view: View) -> str | None:
    """Check the command that was first delivered at each index.

    An entry that the protocol made for itself, such as a no-op, is delivered as None
    and is allowed.
    """
    deliveries = Deliveries.of(view)
    for index, incarnation in enumerate(deliveries.firsts, 1):
        command = incarnation.commands[index - 1]
        if command not in deliveries.submitted:
            return (
                f"{incarnation.server} delivers {name_of(command)} at index {index}, "
                "which no client has submitted"
            )
    return None


@invariant(
    "CaughtUp",
    "every server that is up delivers everything that any server has delivered",
)
def caught_up(view: View) -> str | None:
    """Compare each running server's log with the longest one delivered so far.

    A server must catch up even if no further command is submitted. `firsts` has one
    item for each index that has been delivered anywhere.
    """
    deliveries = Deliveries.of(view)
    for server in view.cast.servers:
        last = deliveries.length_at(server)
        is_behind = last < len(deliveries.firsts)
        if is_behind and server in view.processes:  # Only servers that are up count.
            ahead = deliveries.firsts[-1].server
            return (
                f"{server} has delivered {last} of the {len(deliveries.firsts)} "
                f"entries that {ahead} has delivered"
            )
    return None


@invariant("OneLeads", "eventually exactly one server claims to be the leader")
def one_leads(view: View) -> str | None:
    """A server leads if its `state` is called LEADING, or if its `leads` is true."""
    processes = view.processes
    leaders = [
        server
        for server in view.cast.servers
        if server in processes and processes[server].leads
    ]
    if not leaders:
        return "No leader: no server has state LEADING or has leads set to True"
    if len(leaders) > 1:
        return f"Two leaders: {leaders[0]} and {leaders[1]} both claim to be the leader"
    return None


INVARIANTS = (in_order, same_log, only_submitted)
EVENTUALLY = (ANSWERED, caught_up, one_leads)


# -- what the servers have delivered, read from their announcements --------------------

Command = bytes | None
"""None stands for an entry that the protocol made for itself."""


@dataclass
class Incarnation:
    """What one server has delivered between a start and the next crash."""

    server: Address
    number: int  # 1 for its first start
    commands: list[Command] = field(default_factory=list)
    installed: int = 0  # so many of the first commands came as a snapshot


class Conflict(NamedTuple):
    """Two incarnations that have delivered different commands at the same index."""

    at: int
    first: Incarnation  # the one that delivered this index first
    second: Incarnation


class Deliveries:
    """The log as the servers have delivered it, and the first violations in it.

    It is built from the nodes' announcements, which are their calls of ``ctx.decide``.
    A server delivers the log from index 1 again after each restart. So its deliveries
    are split into incarnations, one for each start, and all of those must agree.
    """

    _cache: ClassVar[tuple[tuple[Decision, ...], Deliveries] | None] = None

    @classmethod
    def of(cls, view: View) -> Deliveries:
        """The deliveries in this state.

        All invariants ask about the same state in turn, so the last result is cached.
        """
        decisions = tuple(view.decisions)
        if cls._cache is not None:
            cached_decisions, deliveries = cls._cache
            has_same_length = len(cached_decisions) == len(decisions)
            # Comparing by identity is much faster than comparing by value.
            if has_same_length and all(
                map(is_, cached_decisions, decisions, strict=False)
            ):
                return deliveries
        deliveries = cls(decisions)
        cls._cache = (decisions, deliveries)
        return deliveries

    def __init__(self, decisions: Iterable[Decision]) -> None:
        self.incarnations: list[Incarnation] = []
        self.latest: dict[Address, Incarnation] = {}  # of each server
        # For each index from 1 on, the incarnation that delivered it first.
        self.firsts: list[Incarnation] = []
        self.waiting: dict[Address, bytes] = {}  # clients, with their latest command
        # None is an entry that the protocol made for itself, which is always allowed.
        self.submitted: set[Command] = {None}
        self.disorder: str | None = None  # the first violation of InOrder
        self.conflict: Conflict | None = None  # the first violation of SameLog
        # The fuzzer runs this loop very often, so it compares exact types for speed.
        for node, event in decisions:
            event_class = type(event)
            if event_class is Deliver or event_class is Install:
                incarnation = self.latest.get(node) or self._begin_incarnation(node)
                self._add(incarnation, event)
            elif event_class is Submitted:  # A client waits for this command.
                self.submitted.add(event.command)
                self.waiting[node] = event.command
            elif event_class is Submit:
                # A client has sent a burst of commands, and waits for none of them.
                self.submitted.add(event.command)
            elif event_class is Confirmation:
                self.waiting.pop(node, None)
            elif event_class is Restarted:
                if node not in self.latest:
                    # Its first incarnation delivered nothing, but still has number 1.
                    self._begin_incarnation(node)
                self._begin_incarnation(node)

    def length_at(self, server: Address) -> int:
        """The last index that a server has delivered since its latest start."""
        return len(self.latest[server].commands) if server in self.latest else 0

    def _begin_incarnation(self, server: Address) -> Incarnation:
        previous = self.latest.get(server)
        number = previous.number + 1 if previous else 1
        incarnation = Incarnation(server, number)
        self.latest[server] = incarnation
        self.incarnations.append(incarnation)
        return incarnation

    def _add(self, incarnation: Incarnation, entry: Deliver | Install) -> None:
        """Extend an incarnation's log, and compare the new part with the other logs.

        `Deliver` adds one command, and `Install` all the commands of a snapshot.
        """
        mistake = _out_of_order(incarnation, entry)
        if mistake:
            self.disorder = self.disorder or mistake
            return
        commands = incarnation.commands
        old_length = len(commands)
        if isinstance(entry, Deliver):
            commands.append(entry.command)
        else:
            commands.extend(commands_in(entry.state)[old_length:])
            incarnation.installed = entry.index
        for position in range(old_length, len(commands)):
            if position == len(self.firsts):
                self.firsts.append(incarnation)  # Nobody has come this far before.
                continue
            first = self.firsts[position]
            if first.commands[position] != commands[position] and not self.conflict:
                self.conflict = Conflict(position + 1, first, incarnation)


def _out_of_order(incarnation: Incarnation, entry: Deliver | Install) -> str | None:
    """Say why this entry cannot be the next one of an incarnation. None if it can."""
    server = incarnation.server
    last = len(incarnation.commands)
    if not is_well_formed(entry):
        return (
            f"{server} announces {render(entry)}, but the index must be "
            "an int and everything else bytes"
        )
    if isinstance(entry, Install):
        held = len(commands_in(entry.state))
        if held != entry.index:
            return (
                f"{server} installs at index {entry.index} "
                f"a state that belongs to index {held}"
            )
        if entry.index < last:
            return (
                f"{server} installs the state of index {entry.index} "
                f"after it has delivered index {last}"
            )
    elif entry.index != last + 1:
        if not last:
            return (
                f"{server} begins with index {entry.index}, but must "
                "begin with 1 after each start"
            )
        return f"{server} delivers index {entry.index} after index {last}"
    return None
