"""A state of a cast on FIFO links that is cheap to change and cheap to copy, for the searches of `adversary`.

A `World` can be copied but is slow, and a `Run` is fast but cannot go back. A scene checks nothing and draws no
latencies: the search names every step. It never gives a verdict either. What it finds is a list of choices, which a
`Run` and then a `World` repeat, so a mistake in this module could hide a bug, but not refuse a right protocol.

Each node has a clock of its own, which can stand still while the others go on, as if the node were paused. So a timer
may fire late, but never early, and the timers of one node keep their order.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from functools import cache
from itertools import product
from operator import attrgetter
from typing import Any

from consensus_lab.kernel import CLIENT, Address, Cast, Decision, Disconnected, Effect, Node, Recovered
from consensus_lab.kernel.context import CancelTimer, Decide, Send, SetTimer
from consensus_lab.kernel.notation import field_names, parts_of
from consensus_lab.sim import Crash, Deliver, Fire, Pick, Recover, Reset, Submit, Sync, World
from consensus_lab.sim.machine import microseconds
from consensus_lab.sim.network import Link

Sent = tuple[Any, int]
"""A message, and the `reigns` when it was sent."""
STEP = 1_000
"""Microseconds that a step takes."""
STEPS_IN_A_SEGMENT = 200
"""A trail is kept in linked lists of about this length.

Python frees a linked list by recursion. In a browser, one with many thousand links overflows the stack, which is fatal.
"""


def bytes_in(values: Iterable[Any]) -> list[bytes]:
    """All bytes in some messages, records or fields, however deep."""
    found, left = [], list(values)
    for value in left:  # it grows meanwhile
        kind: Any = type(value)
        if kind is bytes:
            found.append(value)
        elif kind is not int and value:
            left += _opener(kind)(value)
    return found


@cache
def _opener(kind: Any) -> Callable[[Any], Iterable[Any]]:
    if issubclass(kind, dict | tuple | list | frozenset):
        return dict.values if issubclass(kind, dict) else iter
    return attrgetter(*names) if len(names := field_names(kind) or ()) > 1 else parts_of


class Scene:
    """Every node is up: one that crashes restarts at once. A `watch` is told of each message that a server handles."""

    def __init__(self, cast: Cast, below: Callable[[int], int], watch: Callable[..., None] | None) -> None:
        world = World.of(cast)
        self.cast, self.servers, self.below, self.watch = cast, cast.servers, below, watch
        self.nodes = {me: machine.node for me, machine in world.machines.items() if machine.node}
        self.journals: dict[Address, tuple[Any, ...]] = dict.fromkeys(self.nodes, ())
        self.on_disk: dict[Address, frozenset[bytes]] = dict.fromkeys(self.nodes, frozenset())
        self.timers = {  # the microseconds that are left of each
            me: {each.timer: each.low + below(each.high - each.low + 1) for each in machine.timers}
            for me, machine in world.machines.items()
        }
        links = product(self.nodes, self.nodes)
        self.queues: dict[Link, tuple[Sent, ...]] = {
            link: tuple((each.message, 0) for each in world.network.on(link)) for link in links
        }
        self.decisions: list[Decision] = list(world.decisions)
        self.answers: set[Any] = set()
        self.heard: dict[Address, type | None] = dict.fromkeys(self.nodes)  # the kind of its last message
        self.stored: dict[str, None] = {}  # the fields that a journal has changed in some restart; all copies share it
        self.leaders = tuple(me for me in cast.servers if self.nodes[me].process.leads)
        self.now = self.steps = self.requests = self.turns = 0
        self.reigns = 0  # how often a server has taken office
        self.offices: tuple[Address, ...] = ()  # who has, in that order, without those that have crashed since
        self.writes = self.batches = 0  # the steps that have written records; and several at once
        self.news = 0  # the number of different answers
        self.actor = cast.servers[0]
        self.group: Sequence[Address] = ()  # of the last turn
        self.held: Link | None = None  # it stays closed from turn to turn
        self.newest: Link | None = None  # inside the group; it was empty before the last step
        self.effects: frozenset[type] = frozenset()  # the kinds that the last rule has asked for
        self.claims: dict[Any, Address] = {}  # records without a command, and the first leader that forced each
        self.answered: frozenset[bytes] = frozenset()  # commands
        self.holders: Sequence[Address] = ()  # of a command that was answered with too few copies
        self.sides: tuple[Any, ...] = ()  # of a duel; the first had the last bout
        self._trail: tuple[Any, ...] = ()  # a linked list: the trail before, and the last choice
        self._earlier_segments: tuple[tuple[Any, ...], ...] = ()  # the full linked lists, oldest first
        self._own: set[Address] = set()  # the nodes that no other scene shares

    def fork(self) -> Scene:
        """An independent copy. A node is copied only when one of the two scenes changes it."""
        twin = Scene.__new__(Scene)
        twin.__dict__ = fields = self.__dict__.copy()
        for name in ("nodes", "journals", "on_disk", "timers", "queues", "decisions", "answers", "heard"):
            fields[name] = fields[name].copy()
        self._own, twin._own = set(), set()
        return twin

    def picks(self) -> list[Pick]:
        """The choices that have led here. The last one is there even if its rule has raised."""
        picks = []
        for segment in (self._trail, *reversed(self._earlier_segments)):
            trail = segment
            while trail:
                trail, now, kind, arguments = trail
                picks.append(Pick(kind(*arguments), now))
        return picks[::-1]

    def stored_at(self, me: Address) -> list[Any]:
        return [*map(vars(self.nodes[me].process).get, self.stored)]

    def first_on(self, link: Link | None) -> type | None:
        """The kind of the oldest message on a link."""
        return type(self.queues[link][0][0]) if link and self.queues[link] else None

    def leader_in(self, group: Sequence[Address]) -> Address:
        """The first of these servers that believes that it leads; empty if none does."""
        return next(filter(self.leaders.__contains__, group), "")

    def has_news(self, link: Link) -> bool:
        """Whether more waits on a link than the notice that it was broken."""
        return bool(self.queues[link]) and type(self.queues[link][-1][0]) is not Disconnected

    def age_of(self, link: Link) -> int:
        """How many servers have taken office since the oldest message of a link was sent."""
        return self.reigns - self.queues[link][0][1] if self.queues[link] else 0

    # -- steps ---------------------------------------------------------------------------------------------------------

    def deliver(self, link: Link) -> None:
        """The oldest message of a link arrives."""
        (sender, me), queue = link, self.queues[link]
        self.queues[link], (message, sent) = queue[1:], queue[0]
        self._handle(self._begin(me, Deliver, sender, me, message), sender, message, self.reigns - sent)

    def drain(self, link: Link, *, most: int | None = None, flushes: bool = True) -> None:
        """The messages that wait on a link arrive, and what their receiver has to say gets on its way."""
        for _ in self.queues[link][:most]:
            self.deliver(link)
        if flushes:
            self.flush(link[1])

    def flush(self, me: Address) -> None:
        """A disk writes until no message waits for it."""
        while self.nodes[me].held:
            self.sync(me)

    def submit(self, me: Address, request: Any) -> None:
        self._handle(self._begin(me, Submit, me, request), CLIENT, request)

    def fire(self, clocks: Sequence[Address]) -> bool:
        """The clocks of these nodes run until a timer fires. False if none is set."""
        running = [(left, me, timer) for me in clocks for timer, left in self.timers[me].items()]
        if not running:
            return False
        passed, me, timer = min(running, key=lambda each: each[0])
        for each in clocks:
            self.timers[each] = {other: left - passed for other, left in self.timers[each].items()}
        del self.timers[me][timer]
        self.now += passed
        self._handle(self._begin(me, Fire, me, timer), me, timer)
        return True

    def sync(self, me: Address) -> None:
        """A disk writes no more than the oldest held message waits for, so a crash can take all that is not forced."""
        count = self.nodes[me].held[0][0] - self.nodes[me].synced
        node = self._begin(me, Sync, me, count if count < len(self.nodes[me].unwritten) else 0)
        self._store(me, node.take_records(count))
        self._perform(me, node.durable(count))

    def reset(self, a: Address, b: Address) -> None:
        self._trail = (self._trail, self.now, Reset, (a, b))
        self.queues[a, b], self.queues[b, a] = self._notice(a, b), self._notice(b, a)

    def restart(self, me: Address, kept: int) -> bool:
        """A node crashes, and keeps so many of its unwritten records. Returns whether a stored field has changed."""
        before = vars(self.nodes[me].process)
        self._trail = ((self._trail, self.now, Crash, (me, kept, False)), self.now, Recover, (me,))
        self._store(me, self.nodes[me].unwritten[:kept])
        for peer in self.nodes:
            self.queues[me, peer], self.queues[peer, me] = self._notice(me, peer), ()
        node = self.nodes[me] = Node(me, self.cast.fresh(me))
        self.timers[me], self.offices = {}, tuple(each for each in self.offices if each != me)
        self._own.add(me)
        node.recover(self.journals[me])
        self.leaders, fresh = tuple(each for each in self.leaders if each != me), vars(self.cast.processes[me])
        self.stored |= dict.fromkeys(name for name, value in vars(node.process).items() if value != fresh.get(name))
        has_changed = [*map(before.get, self.stored)] != self.stored_at(me)
        if node.process.hears(Recovered):
            self._handle(node, me, Recovered())
        return has_changed

    def _store(self, me: Address, records: tuple[Any, ...]) -> None:
        self.journals[me] += records
        if self.watch:
            self.on_disk[me] = self.on_disk[me].union(bytes_in(records))

    def _notice(self, peer: Address, me: Address) -> tuple[Sent, ...]:
        return ((Disconnected(peer), self.reigns),) if self.nodes[me].process.hears(Disconnected) else ()

    def _begin(self, me: Address, kind: type, *arguments: Any) -> Node:
        """Write a step down, and return its node, ready to be changed."""
        self.now, self.steps, self.actor, self.newest = self.now + STEP, self.steps + 1, me, None
        if self.steps % STEPS_IN_A_SEGMENT == 0:
            self._earlier_segments += (self._trail,)
            self._trail = ()
        self._trail = (self._trail, self.now, kind, arguments)
        if me not in self._own:
            self._own.add(me)
            self.nodes[me] = self.nodes[me].copy()
        return self.nodes[me]

    def _handle(self, node: Node, sender: Address, message: Any, age: int = 0) -> None:
        me, written, stored = node.me, node.written, self.watch and self.stored_at(node.me)
        led = me in self.leaders
        fields = vars(node.process.clone()) if led and age > 1 and self.watch else None
        asked, free = node.handle(sender, message)
        self.writes += node.written > written
        self.batches += node.written > written + 1
        if (leads := bool(node.process.leads)) != led:
            self.leaders = tuple(each for each in self.servers if (each in self.leaders) != (each == me))
            self.reigns, self.offices = self.reigns + leads, self.offices + (me,) * leads
        self._perform(me, free)
        if not self.watch:
            return
        before, self.heard[me], self.effects = self.heard[me], type(message), frozenset(map(type, asked))
        is_heeded = age > 0 and (leads > led or node.written > written)
        is_heeded |= leads and fields is not None and fields != vars(node.process)
        if me in self.servers:
            self.watch(self, me, (before, type(message), min(age, 2), led, self.effects), is_heeded, stored)

    def _perform(self, me: Address, effects: Sequence[Effect]) -> None:
        queues, service = self.queues, self.cast.service
        for effect in effects:
            if type(effect) is Send:
                back = queues[effect.to, me]
                if not back or type(back[0][0]) is not Disconnected:  # else the connection is broken
                    if not queues[me, effect.to] and me != effect.to and {me, effect.to}.issubset(self.group):
                        self.newest = me, effect.to
                    queues[me, effect.to] += ((effect.message, self.reigns),)
            elif type(effect) is SetTimer:
                low, high = microseconds(effect.low), microseconds(effect.high)
                self.timers[me] = {**self.timers[me], effect.timer: low + self.below(high - low + 1)}
            elif type(effect) is CancelTimer:
                self.timers[me] = {timer: left for timer, left in self.timers[me].items() if timer != effect.timer}
            elif type(effect) is Decide:
                self.decisions.append(decision := Decision(me, effect.value))
                if service is None or service.is_answer(decision):
                    self.answers.add(effect.value)
                    self.news = len(self.answers)
