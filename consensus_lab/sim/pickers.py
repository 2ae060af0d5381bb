"""Pickers choose what happens next: by a seed, in rounds, from a recorded trace, or as a person says.

A picker's choice depends on the world alone. So to go back and forward again gives the same run.
"""

import gc
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property, partial
from typing import Protocol

from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.notation import Vocabulary
from consensus_lab.kernel.trace import SECOND, StepLine
from consensus_lab.sim.chance import Distribution, Units, unit
from consensus_lab.sim.choice import Choice, Impossible, RuleFailed
from consensus_lab.sim.conditions import CALM, Conditions
from consensus_lab.sim.faults import Delay, Drop, Duplicate, Heal, Recover, Resume, every_fault
from consensus_lab.sim.machine import Armed, Machine
from consensus_lab.sim.moves import Deliver, Fire, Submit, Sync, delivery, every_move, firing, syncing
from consensus_lab.sim.network import FIFO, Cuts, Envelope
from consensus_lab.sim.reading import BadChoice, read_choice
from consensus_lab.sim.world import Pick, World, WorldStep, WorldTrace


class Picker(Protocol):
    """Picks the next choice, or None if it has nothing more to pick."""

    def pick(self, world: World) -> Pick | None: ...


class Played(WorldTrace):
    """The steps that `play` has taken, and the `world` after them. There are none if nothing could happen."""

    world: World

    def __repr__(self) -> str:
        # Each step holds a whole world, so the text of a long run would take hundreds of megabytes.
        return f"<a run of {len(self)} steps: index it for a step, or read its .world>"


def play(world: World, picker: Picker, *, steps: int = 10_000, until: Callable[[World], bool] | None = None) -> Played:
    """Let `picker` choose, for at most `steps` steps, or until a condition holds.

    Python's garbage collector is off meanwhile. It looks for reference cycles, and the worlds in the trace have none,
    so each collection would go through the whole trace and find nothing.
    """
    collector_was_on = gc.isenabled()
    gc.disable()
    try:
        played = Played(steps_of(world, picker, steps=steps, until=until))
    finally:
        if collector_was_on:
            gc.enable()
    played.world = played[-1].world if played else world
    return played


def steps_of(
    world: World, picker: Picker, *, steps: int = 10_000, until: Callable[[World], bool] | None = None
) -> Iterator[WorldStep]:
    """The same as `play`, one step at a time."""
    for _ in range(steps):
        if until is not None and until(world):
            return
        pick = picker.pick(world)
        if pick is None:
            return
        step = world.step(pick.choice, pick.at)
        yield step
        world = step.world


@dataclass(frozen=True)
class Rounds:
    """Plays in rounds: first all disks write, then the messages of the oldest round arrive, then the requests.

    A message's round is its `depth`: the length of the chain of messages that led to it. Timers fire when nothing else
    is left.
    """

    def pick(self, world: World) -> Pick | None:
        chosen = self._quick_choice(world) or self.among(world, list(every_move(world)))
        return None if chosen is None else Pick(chosen)

    def _quick_choice(self, world: World) -> Choice | None:
        """Find the next move without listing all moves, which is faster. It is the same move that `among` would choose.

        Returns None in the unusual cases, and the caller then asks `among`.
        """
        machines = world.machines
        network = world.network
        for address, machine in machines.items():
            node = machine.node
            if node is not None and node.unwritten and not machine.paused:
                return syncing(address, 0)  # a `Sync`; 0 means that it writes all records

        first: Envelope | None = None  # the deliverable message with the shortest chain of messages behind it
        for envelope in network.next_ones():
            if first is None or envelope.depth < first.depth:
                is_cut = network.cuts and network.is_cut(envelope.link)
                if not is_cut and machines[envelope.to].running:
                    first = envelope
        if first is None:
            return None if world.requests else self._first_timer(world)  # `among` chooses between requests
        if network.find(first.sender, first.to, first.message) is not first:
            return None  # an equal, older message is in flight, and a `Deliver` would mean that one
        return delivery(first.sender, first.to, first.message)

    @staticmethod
    def _first_timer(world: World) -> Choice | None:
        """Fire the timer that can fire earliest. None if no timer runs."""
        first: Armed | None = None
        owner = ""
        for address, machine in world.machines.items():
            if machine.paused:
                continue
            for armed in machine.timers:
                # A timer was set at `since`, and waits for at least `low`.
                if first is None or armed.since + armed.low < first.since + first.low:
                    first = armed
                    owner = address
        return None if first is None else firing(owner, first.timer)

    def among(self, world: World, moves: Sequence[Choice]) -> Choice | None:
        """The one of these moves that comes first; None if there are none."""
        return min(moves, key=lambda move: self._rank(world, move), default=None)

    @staticmethod
    def _rank(world: World, move: Choice) -> tuple[int, int]:
        """The sort key of a move: disks, then messages by their round, then requests, then timers by their time."""
        if isinstance(move, Deliver):
            return 1, move.envelope(world).depth
        if isinstance(move, Fire):
            return 3, move.earliest(world)
        if isinstance(move, Sync):
            return 0, 0
        return 2, 0

    def __str__(self) -> str:
        return "rounds"


@dataclass(frozen=True)
class Human:
    """Calls a function for each choice: `ask` gets the world and returns a choice, or None to stop."""

    ask: Callable[[World], Choice | None]

    def pick(self, world: World) -> Pick | None:
        choice = self.ask(world)
        return None if choice is None else Pick(choice)

    def __str__(self) -> str:
        return "human"


class Diverged(ValueError):
    """A replay that no longer fits. The message names the line, the reason, and what was possible instead."""

    def __init__(self, line: StepLine, reason: str) -> None:
        super().__init__(f"line {line.number}: the replay diverges: {reason}")
        self.line = line


@dataclass(frozen=True)
class Replay:
    """Takes the choices of a recorded trace, from the first step on.

    `words` are the classes of the messages that a client may have submitted, in addition to the cast's own requests.
    """

    lines: Sequence[StepLine]
    words: Vocabulary | None = None

    def pick(self, world: World) -> Pick | None:
        if world.steps >= len(self.lines):
            return None
        line = self.lines[world.steps]
        try:
            # With `by_name`, an old trace still replays after the fields of a message have changed.
            return Pick(read_choice(line.choice, world, self.words, by_name=True), line.now)
        except (Impossible, BadChoice) as error:
            raise Diverged(line, str(error)) from None

    def __str__(self) -> str:
        return "replay"


def deciders(cast: Cast) -> frozenset[Address]:
    """The nodes that decide in a few random runs without faults; all nodes if a rule raises in one."""
    try:
        start = World.of(cast)
        decisions = list(start.decisions)
        for seed in (1, 2, 3):
            trace = play(start, Seeded(seed), steps=1_000)
            if trace:
                decisions += trace[-1].world.decisions
    except RuleFailed:
        return frozenset(cast.addresses)
    return frozenset(decision.node for decision in decisions)


# -- a random run ------------------------------------------------------------------------------------------------------
# It depends only on its seed, which determines all latencies and faults.
#
# This part runs for every step, so it is written for speed. Most steps change one machine and a few messages, and the
# next events of all others are cached. Machines and envelopes never change, and a world shares them with the one before
# it, so a cached event is valid for as long as its machine or envelope is the very same object.

Event = tuple[int, int, int, int, Choice | Envelope | None]
"""Something that is due: ``(time, serial, rank, position, what)``. It is a plain tuple, because those are the fastest.

`time` is in microseconds, and `what` is a choice or a message that arrives. The smallest event comes first, so the
three parts between them break ties: the serial number of a message or timer (otherwise 0), the rank, and the position
of the node in the cast. No two events of a world have the first four parts in common, so `what` is never compared.
"""
ARRIVAL, OF_MACHINE, REPAIR, REQUEST = range(4)
"""Ranks: which of two events comes first if they are due at the same time, and neither has a serial number."""
NEVER: Event = (1 << 128, 0, 0, 0, None)
"""An event that is later than all others. It stands for no event at all."""
_fast_pick = partial(tuple.__new__, Pick)
"""``_fast_pick((choice, at))`` is the same as ``Pick(choice, at)``, but takes half of the time."""


@dataclass
class Seeded:
    """Plays in virtual time.

    The seed draws how long each message, disk and timer takes, and the earliest event happens next.
    """

    seed: int
    conditions: Conditions = CALM
    unasked: tuple[tuple[Address, object], ...] = ()  # requests of the cast that this picker does not submit

    def __post_init__(self) -> None:
        self._begin()

    def _begin(self) -> None:
        """Start with empty caches. That is needed again whenever the conditions are replaced."""
        self._cached_for = self.conditions
        # For each fault that can strike in any step: its verb, its probability, and a random number for each step.
        self._step_faults = [
            (verb, probability, Units(self.seed, verb)) for verb, probability in self.conditions.per_step if probability
        ]
        self._latency_draws = Units(self.seed, "latency")  # by the serial number of the message
        self._timer_draws = Units(self.seed, "timer")  # by the serial number of the timer
        self._arrivals: dict[int, Event] = {}  # by the id of the envelope, which the event keeps alive
        self._timer_events: dict[int, tuple[Armed, Event]] = {}  # by the serial number of the timer
        self._machine_events: dict[Address, tuple[Machine, Event]] = {}  # each machine as last seen, and its next event
        self._last_cuts: Cuts = ()
        self._next_heal = NEVER  # the first repair of one of the `_last_cuts`

    def pick(self, world: World) -> Pick | None:
        """Pick a fault if one strikes in this step, and otherwise the event that is due first."""
        if self._cached_for is not self.conditions:
            self._begin()
        if self._step_faults and not self._has_used_all_faults(world):
            fault = self._fault(world)
            if fault:
                return Pick(fault, world.now)
        first_other = self._next_non_arrival(world)
        # The middle parts of an event only break ties. `what` is a choice, or a message that arrives.
        due, _, _, _, what = self._next_arrival(world, first_other)
        if what is None:
            return None
        choice = self._delivery(world, what) if isinstance(what, Envelope) else what
        at = due if due > world.now else world.now  # an event may be overdue, for example after a pause
        return _fast_pick((choice, at))

    @cached_property
    def calm(self) -> Seeded:
        """A picker with the same latencies and clocks, under which nothing fails or is repaired by itself."""
        conditions = self.conditions
        calm = Conditions(conditions.latency, conditions.disk, slow=conditions.slow, clocks=conditions.clocks)
        return self if calm == conditions else Seeded(self.seed, calm, self.unasked)

    def agenda(self, world: World) -> list[tuple[int, Choice]]:
        """What is due next, in order and with the times: the next messages, and each node's write and first timer."""
        network = world.network
        events: list[Event] = []
        for envelope in network.next_ones():
            waits_for_link = network.links is FIFO and network.is_cut(envelope.link)
            if not world.machines[envelope.to].paused and not waits_for_link:
                events.append(self._arrivals.get(id(envelope)) or self._draw_arrival(envelope))
        for position, (address, machine) in enumerate(world.machines.items()):
            if machine.running and machine.unwritten:
                events.append(self._draw_sync(address, machine, position))
            if machine.running and machine.timers:
                events.append(self._first_timer(address, machine, position, first=NEVER))

        agenda = []
        for due, _, _, _, what in sorted(events):  # the middle parts of an event only break ties
            if what:
                choice = self._delivery(world, what) if isinstance(what, Envelope) else what
                agenda.append((due, choice))
        return agenda

    # -- what is due when ------------------------------------------------------------------------------------------

    def deadline(self, address: Address, armed: Armed) -> int:
        """When a running timer will fire, in microseconds."""
        wait = armed.low
        if armed.high > armed.low:
            wait += round((armed.high - armed.low) * self._timer_draws[armed.serial])
        clock_speeds = self.conditions.clocks
        if address in clock_speeds:
            wait = round(wait / clock_speeds[address])
        return armed.since + wait

    def _next_arrival(self, world: World, first: Event) -> Event:
        """The next arrival of a message, if that is before the event `first`. Otherwise `first`."""
        network = world.network
        arrivals = self._arrivals
        for envelope in network.next_ones():
            event = arrivals.get(id(envelope)) or self._draw_arrival(envelope)
            if event < first:
                # A message waits for a paused receiver, and on a connection also for a cut link. A datagram on a cut
                # link does not wait: it is lost when it is due.
                receiver = world.machines[envelope.to]
                waits_for_receiver = receiver.paused and receiver.node is not None
                waits_for_link = network.cuts and network.links is FIFO and network.is_cut(envelope.link)
                if not waits_for_receiver and not waits_for_link:
                    first = event
        return first

    def _draw_arrival(self, envelope: Envelope) -> Event:
        """Draw when a message arrives, and cache that event."""
        seconds = self.conditions.latency.seconds(self._latency_draws[envelope.serial])
        latency = round(seconds * SECOND)
        if self.conditions.slow:
            latency = round(latency * self.conditions.slow.get(envelope.to, 1.0))
        due = envelope.sent + latency + envelope.delays * SECOND  # each `Delay` fault adds a second
        event = (due, envelope.serial, ARRIVAL, 0, envelope)  # the three middle parts only break ties
        self._arrivals[id(envelope)] = event
        return event

    def _next_non_arrival(self, world: World) -> Event:
        """The earliest event that is no arrival of a message: a disk sync, a timeout, a repair, or a request.

        An event is a tuple ``(time, serial, rank, position, choice)``, so the smallest is the earliest. Its three
        middle parts only break ties.
        """
        first = NEVER
        machines = world.machines
        cache = self._machine_events
        for position, (address, machine) in enumerate(machines.items()):
            cached = cache.get(address)  # the machine as we last saw it, and its next event
            if cached is not None and cached[0] is machine:
                event = cached[1]
            else:
                event = self._next_of(address, machine, position)
                cache[address] = (machine, event)
            if event < first:
                first = event

        cuts = world.network.cuts
        if cuts:
            if cuts is not self._last_cuts:
                self._next_heal = min(self._draw_heals(cuts, len(machines)), default=NEVER)
                self._last_cuts = cuts
            first = min(first, self._next_heal)

        for to, request in world.requests:
            if machines[to].running and (to, request) not in self.unasked:  # those are never submitted
                submission: Event = (world.now, 0, REQUEST, 0, Submit(to, request))  # a request is due at once
                return min(first, submission)
        return first

    def _draw_heals(self, cuts: Cuts, node_count: int) -> Iterator[Event]:
        """Yield an event for the repair of each cut link, after a random outage. There are none if outages never end.

        A link's `position` only breaks ties between events that are due at the same time. Nodes have the lower
        positions.
        """
        if self.conditions.outage is None:
            return
        for position, (link, since) in enumerate(cuts, start=node_count):
            sender, to = link
            outage = self.draw(f"heal {sender} {to}", since, self.conditions.outage)
            yield since + outage, 0, REPAIR, position, Heal(sender, to)

    def _next_of(self, address: Address, machine: Machine, position: int) -> Event:
        """The next event of one machine: a disk sync or a timeout, or its repair if it is down or paused.

        An event is ``(time, serial, rank, position, choice)``, where the three middle parts only break ties.
        """
        if machine.node is None or machine.paused:
            if self.conditions.outage is None:
                return NEVER
            repair = Resume(address) if machine.up else Recover(address)
            outage = self.draw(f"mend {address}", machine.since, self.conditions.outage)
            return machine.since + outage, 0, REPAIR, position, repair
        first = NEVER
        if machine.node.unwritten:
            first = self._draw_sync(address, machine, position)
        if machine.timers:
            first = self._first_timer(address, machine, position, first)
        return first

    def _draw_sync(self, address: Address, machine: Machine, position: int) -> Event:
        """Draw when a machine's disk has written the records that wait for it."""
        slowdown = self.conditions.slow.get(address, 1.0)
        latency = self.draw(f"disk {address}", len(machine.disk.records), self.conditions.disk)
        due = machine.dirty + round(latency * slowdown)  # `dirty` is the time since which records have been waiting
        return due, 0, OF_MACHINE, position, syncing(address, 0)  # this `Sync` writes all of them

    def _first_timer(self, address: Address, machine: Machine, position: int, first: Event) -> Event:
        """The next timeout of a machine, if that is before the event `first`. Otherwise `first`."""
        for armed in machine.timers:
            cached = self._timer_events.get(armed.serial)  # the timer, and the event that we have drawn for it
            # On another branch of the run, the same serial number may belong to another timer.
            event = cached[1] if cached is not None and cached[0] is armed else self._fires(address, armed, position)
            if event < first:
                first = event
        return first

    def _fires(self, address: Address, armed: Armed, position: int) -> Event:
        """Draw when a timer fires, and cache that event."""
        event = (self.deadline(address, armed), armed.serial, OF_MACHINE, position, firing(address, armed.timer))
        self._timer_events[armed.serial] = (armed, event)
        return event

    def draw(self, what: str, serial: int, distribution: Distribution) -> int:
        """A random duration in microseconds. It is always the same for the same purpose `what` and the same number."""
        seconds = distribution.seconds(unit(self.seed, what, serial))
        return round(seconds * SECOND)

    # -- what goes wrong -------------------------------------------------------------------------------------------

    def _delivery(self, world: World, arriving: Envelope) -> Choice:
        """Deliver a message that is due, or choose what happens to it instead: it is lost, delayed or duplicated."""
        sender = arriving.sender
        to = arriving.to
        message = arriving.message
        network = world.network
        if world.machines[to].node is None or (network.cuts and network.is_cut(arriving.link)):
            return Drop(sender, to, message)
        conditions = self.conditions
        is_reliable = network.links is FIFO or not (conditions.loss or conditions.delay or conditions.duplication)
        if is_reliable or self._has_used_all_faults(world):
            return delivery(sender, to, message)

        envelope = network.find(sender, to, message) or arriving  # of equal messages, a choice means the oldest
        # `unit` is a random number in [0, 1), which is always the same for the same arguments.
        if unit(self.seed, "loss", envelope.serial) < conditions.loss:
            return Drop(sender, to, message)
        # A copy is not copied again. A delayed message draws the same numbers again, and would be delayed forever.
        if envelope.copy or envelope.delays:
            return delivery(sender, to, message)
        if unit(self.seed, "delay", envelope.serial) < conditions.delay:
            return Delay(sender, to, message)
        if unit(self.seed, "duplicate", envelope.serial) < conditions.duplication:
            has_copy = any(other.copy and other.message == envelope.message for other in network.on(envelope.link))
            if not has_copy:
                return Duplicate(sender, to, message)
        return delivery(sender, to, message)

    def _fault(self, world: World) -> Choice | None:
        """A fault of the first kind that strikes in this step and is possible."""
        for verb, probability, draws in self._step_faults:
            if draws[world.steps] < probability:
                possible = list(every_fault(world, (verb,)))
                if possible:
                    index = int(unit(self.seed, "which", world.steps) * len(possible))  # `unit` is random, in [0, 1)
                    return possible[index]
        return None

    def _has_used_all_faults(self, world: World) -> bool:
        most = self.conditions.most_faults
        return most is not None and world.faults >= most

    def __str__(self) -> str:
        return f"seeded {self.seed}"
