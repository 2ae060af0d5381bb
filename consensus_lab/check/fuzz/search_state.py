"""The state on which the searches of the adversary work (see `search`). It is cheap to change and cheap to copy.

A `World` can be copied but is slow, and a `FuzzRun` is fast but cannot go back. A `SearchState` models a cast on FIFO
links. It checks no invariant and draws no latency, because the search chooses every step. It never gives a verdict
either. A search only finds a list of choices, which a `FuzzRun` and then a `World` repeat. So a mistake in this module
could hide a bug, but it could not reject a correct protocol.

Each node has its own clock, which can stand still while the others go on, as if the node were paused. So a timer may
fire late but never early, and the timers of one node keep their order.

The searches take millions of steps here, so this module is written for speed. Messages, timers and records are the
protocol's own objects, so their type is `Any`.
"""

from collections import deque
from collections.abc import Callable, Iterable, Sequence
from functools import cache
from itertools import product
from operator import attrgetter, itemgetter
from typing import Any, NamedTuple

from consensus_lab.kernel import CLIENT, Address, Cast, Decision, Disconnected, Effect, Node, Process, Recovered
from consensus_lab.kernel.context import CancelTimer, Decide, Send, SetTimer
from consensus_lab.kernel.notation import field_names, parts_of
from consensus_lab.kernel.state.freezing import have_same_fields, looks_same
from consensus_lab.kernel.state.layout import attributes_of, is_helper, layout_of
from consensus_lab.sim import Crash, Deliver, Fire, Pick, Recover, Reset, Submit, Sync, World
from consensus_lab.sim.machine import microseconds
from consensus_lab.sim.network import Link

QueuedMessage = tuple[Any, int]
"""A message in flight, and the value that `leader_changes` had when it was sent."""
Situation = tuple[type | None, type, int, bool, frozenset[type]]
"""What a server has just done: the classes of its previous and its present message, the age of that message (0, 1, or 2
for more), whether the server led, and the classes of its rule's effects."""
Watch = Callable[["SearchState", Address, Situation, bool, list[Any]], None]
"""Is called after a rule of a server. The last arguments say whether it has heeded a message from before an election,
and which values its durable fields had before."""
STEP_DURATION = 1_000
"""The microseconds that one step takes."""
STEPS_IN_A_SEGMENT = 200
"""A trail is kept in linked lists of about this length.

Python frees a linked list by recursion. In a browser, one with many thousand links overflows the stack, which is fatal.
"""


def bytes_in(values: Iterable[Any]) -> list[bytes]:
    """Collect all `bytes` values inside some messages, records or fields, at any depth.

    Commands are bytes, so this lets a search see where a command is stored without knowing the protocol.
    """
    found = []
    queue = list(values)
    seen_ids = set()  # objects may refer to each other in a cycle
    for value in queue:  # a breadth-first search: the loop also visits what it appends to the queue
        value_class: Any = type(value)
        if value_class is bytes:
            found.append(value)
        elif value_class is not int and id(value) not in seen_ids:
            seen_ids.add(id(value))
            queue += _parts_getter(value_class)(value)
    return found


def parts_of_object(value: Any) -> list[Any]:
    """Return the values of a message's fields, or of all attributes of a user's object."""
    return list(attributes_of(value).values()) if is_helper(value) else parts_of(value)


@cache
def _parts_getter(value_class: Any) -> Callable[[Any], Iterable[Any]]:
    """Return the fastest function that lists the parts of a value of this class."""
    if issubclass(value_class, dict):
        return dict.values
    if issubclass(value_class, tuple | list | frozenset | deque):
        return iter
    if layout_of(value_class).fixed_parts is None:
        return parts_of_object
    names = field_names(value_class) or ()
    if len(names) > 1:  # with a single name, `attrgetter` would return the bare value and not a tuple
        return attrgetter(*names)
    return parts_of


def opened_fields(owner: object, depth: int = 3) -> dict[str, Any]:
    """Return the fields of a process, with each helper object replaced by its own fields, such as ``log.entries``.

    So a search is guided by the same terms, votes and logs, whichever objects hold them.
    """
    opened = {}
    for name, value in attributes_of(owner).items():
        if depth and is_helper(value) and not isinstance(value, Process):
            for inner_name, inner_value in opened_fields(value, depth - 1).items():
                opened[f"{name}.{inner_name}"] = inner_value
        else:
            opened[name] = value
    return opened


class Counts(NamedTuple):
    """How many answers, elections and writes a run has had. Comparing two tells what the steps between them did."""

    answers: int
    leader_changes: int
    batches: int
    writes: int


class SearchState:
    """The nodes, disks, timers and links of a cast. Every node is always up, because a crashed one restarts at once.

    `random_below(n)` draws a number from 0 to n - 1. If `watch` is given, it is called after every rule that a server
    runs: see `_run_rule`.
    """

    def __init__(self, cast: Cast, random_below: Callable[[int], int], watch: Watch | None) -> None:
        world = World.of(cast)
        self.cast = cast
        self.servers = cast.servers
        self.random_below = random_below
        self.watch = watch
        self.now = 0
        has_helpers = any(opened_fields(process).keys() != vars(process).keys() for process in world.processes.values())
        self._fields_of: Callable[[Process], dict[str, Any]] = opened_fields if has_helpers else vars

        self.nodes = {address: machine.node for address, machine in world.machines.items() if machine.node}
        self.journals: dict[Address, tuple[Any, ...]] = dict.fromkeys(self.nodes, ())
        self.decisions: list[Decision] = list(world.decisions)
        self.timers: dict[Address, dict[Any, int]] = {}  # for each running timer, the microseconds until it fires
        for address, machine in world.machines.items():
            self.timers[address] = {
                armed.timer: armed.low + random_below(armed.high - armed.low + 1) for armed in machine.timers
            }
        self.queues: dict[Link, tuple[QueuedMessage, ...]] = {}
        for link in product(self.nodes, self.nodes):
            self.queues[link] = tuple((envelope.message, 0) for envelope in world.network.on(link))

        # The choices so far, as a linked list that forks can share: (earlier trail, time, choice class, arguments).
        self._trail: tuple[Any, ...] = ()
        self._earlier_segments: tuple[tuple[Any, ...], ...] = ()  # such lists for the choices before those of `_trail`
        self._unshared_nodes: set[Address] = set()  # the nodes that no other state refers to; see `fork`
        self._init_observations()
        self._init_notes_of_searches()

    def _init_observations(self) -> None:
        """Set up the facts that every step keeps up to date, and by which the searches steer."""
        self.steps = 0
        self.writes = 0  # the number of steps that have written records
        self.batches = 0  # the number of steps that have written several records at once
        self.answers: set[Any] = set()
        self.answer_count = 0  # the number of different answers

        self.leaders = tuple(server for server in self.servers if self.nodes[server].process.leads)
        self.leader_changes = 0  # how often a server has become a leader
        self.past_leaders: tuple[Address, ...] = ()  # who has become one, in order, unless it has crashed since

        self.actor = self.servers[0]  # the node that has taken the last step
        self.newest_link: Link | None = None  # a link within `group` that was empty until the last step sent on it
        # The names of the fields that some restart has restored from a journal, in order. All forks share this dict.
        self.durable_fields: dict[str, None] = {}

        # These three are kept up to date only if there is a `watch`.
        self.last_effects: frozenset[type] = frozenset()  # the classes of the last rule's effects
        self.last_received: dict[Address, type | None] = dict.fromkeys(self.nodes)  # the class of its last message
        self.bytes_on_disk: dict[Address, frozenset[bytes]] = dict.fromkeys(self.nodes, frozenset())

    def _init_notes_of_searches(self) -> None:
        """Set up the fields that only the searches change. They are here so that every fork gets its own values."""
        self.requests = 0  # the number of requests so far
        self.turns = 0  # the number of turns so far; in a turn, one group of servers runs while the others stand still
        self.group: Sequence[Address] = ()  # the servers of the current or last turn
        self.held_link: Link | None = None  # a link whose messages are held back from turn to turn
        # Records without a command, such as a new term, each with the first leader that has forced it.
        self.leader_records: dict[Any, Address] = {}
        self.answered_commands: frozenset[bytes] = frozenset()
        self.holders: Sequence[Address] = ()  # the servers with a command that was answered despite too few copies
        self.sides: tuple[Any, ...] = ()  # the two `duel.Side`s, of which the first has had the last turn

    def fork(self) -> SearchState:
        """Return an independent copy. Nodes are copied on write, when one of the two states first changes them."""
        copy = SearchState.__new__(SearchState)
        copy.__dict__ = self.__dict__.copy()
        # Only these containers are changed in place. The values inside them are replaced and never changed.
        copy.nodes = self.nodes.copy()
        copy.journals = self.journals.copy()
        copy.bytes_on_disk = self.bytes_on_disk.copy()
        copy.timers = self.timers.copy()
        copy.queues = self.queues.copy()
        copy.decisions = self.decisions.copy()
        copy.answers = self.answers.copy()
        copy.last_received = self.last_received.copy()
        self._unshared_nodes = set()
        copy._unshared_nodes = set()
        return copy

    # -- questions about the state -------------------------------------------------------------------------------------

    def picks(self) -> list[Pick]:
        """Return the choices that have led to this state. The last one is included even if its rule has raised."""
        picks = []
        for segment in (self._trail, *reversed(self._earlier_segments)):
            trail = segment
            while trail:
                trail, time, choice_class, arguments = trail
                picks.append(Pick(choice_class(*arguments), time))
        picks.reverse()
        return picks

    def counts(self) -> Counts:
        return Counts(self.answer_count, self.leader_changes, self.batches, self.writes)

    def durable_values(self, address: Address) -> list[Any]:
        """Return the current values of a node's `durable_fields`."""
        fields = self._fields_of(self.nodes[address].process)
        return [*map(fields.get, self.durable_fields)]

    def first_on(self, link: Link | None) -> type | None:
        """Return the class of the oldest message on a link, or None if there is no link or no message."""
        if not link or not self.queues[link]:
            return None
        oldest_message, _ = self.queues[link][0]
        return type(oldest_message)

    def leader_in(self, group: Sequence[Address]) -> Address:
        """Return the first of these servers that believes that it leads, or "" if none does."""
        for server in group:
            if server in self.leaders:
                return server
        return ""

    def has_news(self, link: Link) -> bool:
        """Whether a real message waits on a link, and not just the notice that the connection was broken."""
        if not self.queues[link]:
            return False
        newest_message, _ = self.queues[link][-1]
        return type(newest_message) is not Disconnected

    def age_of(self, link: Link) -> int:
        """Return how often a server has become a leader since the oldest message on a link was sent."""
        if not self.queues[link]:
            return 0
        _, leader_changes_when_sent = self.queues[link][0]
        return self.leader_changes - leader_changes_when_sent

    # -- steps ---------------------------------------------------------------------------------------------------------

    def deliver(self, link: Link) -> None:
        """Deliver the oldest message on a link."""
        sender, receiver = link
        queue = self.queues[link]
        message, leader_changes_when_sent = queue[0]
        self.queues[link] = queue[1:]
        node = self._begin_step(receiver, Deliver, sender, receiver, message)
        age = self.leader_changes - leader_changes_when_sent
        self._run_rule(node, sender, message, age)

    def advance(self, work: Link | Address) -> None:
        """Deliver the oldest message on a link, or let the disk of a server write."""
        if isinstance(work, tuple):
            self.deliver(work)
        else:
            self.sync(work)

    def drain(self, link: Link, *, most: int | None = None, flushes: bool = True) -> None:
        """Deliver the messages that wait on a link, and then `flush` the receiver so that its replies are sent.

        `most` works like the end of a slice: 1 delivers only the oldest message, and -1 all but the newest.
        """
        for _ in self.queues[link][:most]:
            self.deliver(link)
        if flushes:
            _, receiver = link
            self.flush(receiver)

    def submit(self, address: Address, request: Any) -> None:
        """Hand a client's request to a node."""
        node = self._begin_step(address, Submit, address, request)
        self._run_rule(node, CLIENT, request)

    def fire(self, clocks: Sequence[Address]) -> bool:
        """Let the clocks of these nodes run until the first of their timers fires. Return False if they have none."""
        running = []
        for address in clocks:
            for timer, time_left in self.timers[address].items():
                running.append((time_left, address, timer))
        if not running:
            return False
        elapsed, owner, first_timer = min(running, key=itemgetter(0))
        for address in clocks:
            self.timers[address] = {timer: time_left - elapsed for timer, time_left in self.timers[address].items()}
        del self.timers[owner][first_timer]
        self.now += elapsed
        node = self._begin_step(owner, Fire, owner, first_timer)
        self._run_rule(node, owner, first_timer)
        return True

    def flush(self, address: Address) -> None:
        """Let a node's disk write until no message is held back for it."""
        while self.nodes[address].held:
            self.sync(address)

    def sync(self, address: Address) -> None:
        """Write only the records that the node's oldest held message waits for, so a crash can lose all the others."""
        node = self.nodes[address]
        records_needed, _ = node.held[0]
        count = records_needed - node.synced
        only = count if count < len(node.unwritten) else 0  # in a `Sync`, 0 stands for all records
        node = self._begin_step(address, Sync, address, only)
        self._make_durable(address, node.take_records(count))
        self._perform(address, node.durable(count))

    def reset(self, a: Address, b: Address) -> None:
        """Break the connection between two nodes. Its messages are lost, and each end gets a notice instead."""
        self._trail = (self._trail, self.now, Reset, (a, b))
        self.queues[a, b] = self._queue_after_reset(a, b)
        self.queues[b, a] = self._queue_after_reset(b, a)

    def restart(self, address: Address, kept: int) -> bool:
        """Crash and restart a node, whose disk keeps the first `kept` of its unwritten records.

        Return whether one of its durable fields has a different value afterward.
        """
        fields_before = self._fields_of(self.nodes[address].process)
        self._trail = (self._trail, self.now, Crash, (address, kept, False))
        self._trail = (self._trail, self.now, Recover, (address,))

        # The crash breaks all of the node's connections and stops its timers.
        self._make_durable(address, self.nodes[address].unwritten[:kept])
        for peer in self.nodes:
            self.queues[address, peer] = self._queue_after_reset(address, peer)
            self.queues[peer, address] = ()
        self.timers[address] = {}
        self.past_leaders = tuple(leader for leader in self.past_leaders if leader != address)
        self.leaders = tuple(leader for leader in self.leaders if leader != address)

        node = Node(address, self.cast.fresh(address))
        self.nodes[address] = node
        self._unshared_nodes.add(address)
        node.recover(self.journals[address])

        # A field that differs from its initial value at this point must have come from the journal.
        initial_fields = self._fields_of(self.cast.processes[address])
        for name, value in self._fields_of(node.process).items():
            if name not in self.durable_fields and not looks_same(value, initial_fields.get(name)):
                self.durable_fields[name] = None
        values_before = [fields_before.get(name) for name in self.durable_fields]
        has_changed = not all(map(looks_same, values_before, self.durable_values(address), strict=False))
        if node.process.hears(Recovered):
            self._run_rule(node, address, Recovered())
        return has_changed

    def _make_durable(self, address: Address, records: tuple[Any, ...]) -> None:
        self.journals[address] += records
        if self.watch:
            self.bytes_on_disk[address] = self.bytes_on_disk[address].union(bytes_in(records))

    def _queue_after_reset(self, sender: Address, receiver: Address) -> tuple[QueuedMessage, ...]:
        """Return the queue of a link that has just broken. It has a `Disconnected`, if the receiver handles that."""
        if not self.nodes[receiver].process.hears(Disconnected):
            return ()
        notice = (Disconnected(sender), self.leader_changes)
        return (notice,)

    def _begin_step(self, actor: Address, choice_class: type, *arguments: Any) -> Node:
        """Record the choice `choice_class(*arguments)`, and return the acting node, which the caller may change."""
        self.now += STEP_DURATION
        self.steps += 1
        self.actor = actor
        self.newest_link = None
        if self.steps % STEPS_IN_A_SEGMENT == 0:
            self._earlier_segments += (self._trail,)
            self._trail = ()
        self._trail = (self._trail, self.now, choice_class, arguments)
        if actor not in self._unshared_nodes:
            self._unshared_nodes.add(actor)
            self.nodes[actor] = self.nodes[actor].copy()
        return self.nodes[actor]

    def _run_rule(self, node: Node, sender: Address, message: Any, age: int = 0) -> None:
        """Run the node's rule for a message, carry out its effects, and report the step to `watch`.

        `age` is the number of leader changes since the message was sent.
        """
        address = node.me
        written_before = node.written
        led_before = address in self.leaders
        durable_values_before = self.durable_values(address) if self.watch else []
        # Cloning is slow, so do it only in the suspicious case in which a leader receives a very old message.
        old_leader = node.process.clone() if self.watch and led_before and age > 1 else None

        all_effects, immediate_effects = node.handle(sender, message)
        new_records = node.written - written_before
        if new_records > 0:
            self.writes += 1
        if new_records > 1:
            self.batches += 1
        leads_now = bool(node.process.leads)
        if leads_now != led_before:
            self._note_change_of_role(address, leads_now)
        self._perform(address, immediate_effects)
        if not self.watch:
            return

        previous_message_class = self.last_received[address]
        self.last_received[address] = type(message)
        self.last_effects = frozenset(map(type, all_effects))
        if address in self.servers:
            # A correct protocol mostly ignores a message from before the last election, so any effect is interesting.
            became_leader = leads_now and not led_before
            has_changed_leader = leads_now and old_leader is not None and not have_same_fields(old_leader, node.process)
            heeds_old_message = age > 0 and (became_leader or new_records > 0 or has_changed_leader)
            situation = (previous_message_class, type(message), min(age, 2), led_before, self.last_effects)
            self.watch(self, address, situation, heeds_old_message, durable_values_before)

    def _note_change_of_role(self, address: Address, leads_now: bool) -> None:
        """Note that a node has become a leader or has stepped down. `leaders` keeps the order of `servers`."""
        if leads_now:
            self.leaders = tuple(server for server in self.servers if server in self.leaders or server == address)
            self.leader_changes += 1
            self.past_leaders += (address,)
        else:
            self.leaders = tuple(leader for leader in self.leaders if leader != address)

    def _perform(self, address: Address, effects: Sequence[Effect]) -> None:
        """Carry out a node's effects. Its dict of timers is replaced and not changed, because forks share it."""
        queues = self.queues
        for effect in effects:
            if type(effect) is Send:
                # A connection stays broken until the sender has received the `Disconnected` that is on its way to it.
                incoming = queues[effect.to, address]
                if incoming and type(incoming[0][0]) is Disconnected:
                    continue
                link = (address, effect.to)
                if not queues[link] and address != effect.to and address in self.group and effect.to in self.group:
                    self.newest_link = link
                queued_message = (effect.message, self.leader_changes)
                queues[link] += (queued_message,)
            elif type(effect) is SetTimer:
                min_wait = microseconds(effect.low)
                max_wait = microseconds(effect.high)
                wait = min_wait + self.random_below(max_wait - min_wait + 1)
                self.timers[address] = {**self.timers[address], effect.timer: wait}
            elif type(effect) is CancelTimer:
                running = self.timers[address]
                self.timers[address] = {timer: wait for timer, wait in running.items() if timer != effect.timer}
            elif type(effect) is Decide:
                decision = Decision(address, effect.value)
                self.decisions.append(decision)
                if self.cast.service is None or self.cast.service.is_answer(decision):
                    self.answers.add(effect.value)
                    self.answer_count = len(self.answers)
