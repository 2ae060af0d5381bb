"""Measures what a run costs: messages, forced writes, message delays and round trips."""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace

from consensus_lab.kernel import Address, Cast, Cost, Decide, Effect, Force, Node, Process, Send, Start
from consensus_lab.kernel.trace import SECOND
from consensus_lab.presentation.labels import is_heartbeat
from consensus_lab.sim import Deliver, Fire, World, WorldStep
from consensus_lab.sim.pickers import Seeded, play

WARMING_UP = 3 * SECOND
"""The virtual time, 3 seconds, after which an ensemble has elected a leader."""


def settled(cast: Cast, *, forgets: bool = True) -> World:
    """Run a cast without requests until it has had time to elect a leader, and no message is in flight.

    Costs are measured from the resulting world on. Its list of decisions is emptied, unless `forgets` is False.
    """
    start = replace(World.of(cast), requests=())
    steps = play(start, Seeded(1), until=lambda world: world.now > WARMING_UP and world.at_rest)
    world = steps[-1].world if steps else start
    if forgets:
        return afresh(world)
    return replace(afresh(world), decisions=world.decisions)


def afresh(world: World) -> World:
    """The same world, but with its counts of message delays reset to 0, and with an empty list of decisions."""
    machines = {node: replace(machine, depth=0) for node, machine in world.machines.items()}
    no_decisions = type(world.decisions)()  # an empty sequence of the simulator's own class
    return replace(world, machines=machines, decisions=no_decisions)


def left(step: WorldStep) -> Iterator[Effect]:
    """The effects, such as messages, that left their node in this step.

    These are the effects that the rule asked for, except those that wait for the disk, and the effects that a sync
    released.
    """
    for effect in step.asked:
        is_held = any(effect is held for held in step.held)
        if not is_held:
            yield effect
    yield from step.freed


def messages_by_name(steps: Iterable[WorldStep]) -> Counter[str]:
    """The number of messages of each name between nodes."""
    return Counter(type(send.message).__name__ for step in steps for send in _sends(step))


def _sends(step: WorldStep) -> Iterator[Send]:
    """The messages that left for other nodes in this step. Those to the outside world or to the sender are free."""
    for effect in left(step):  # the effects that have left the node in this step
        if isinstance(effect, Send) and effect.to in step.world.machines and effect.to != step.choice.actor:
            yield effect


def forced_by_node(steps: Iterable[WorldStep]) -> Counter[Address]:
    """The number of records that each node forced."""
    counts: Counter[Address] = Counter()
    for step in steps:
        node = step.choice.actor
        for effect in step.asked:
            if node and isinstance(effect, Force):
                counts[node] += 1
    return counts


def deepest(world: World) -> int:
    """The length of the longest chain of messages, each caused by the one before."""
    return max((machine.depth for machine in world.machines.values()), default=0)


def decided_at(steps: Iterable[WorldStep]) -> Iterator[tuple[Address, int]]:
    """Each node that decided, with the length of the chain of messages that led to the decision."""
    for step in steps:
        node = step.choice.actor
        if node is not None and any(isinstance(effect, Decide) for effect in left(step)):
            yield node, step.world.machines[node].depth


def measure(steps: Iterable[WorldStep]) -> Cost:
    """The cost of everything that happened in these steps."""
    steps = list(steps)
    return Cost(
        messages=messages_by_name(steps).total(),
        forced=forced_by_node(steps).total(),
        delays=max((depth for _, depth in decided_at(steps)), default=0),
        # Two messages in the longest causal chain are one round trip.
        round_trips=deepest(steps[-1].world) // 2 if steps else 0,
    )


def without_heartbeats(steps: Iterable[WorldStep]) -> Iterator[tuple[int, int]]:
    """For each step, yield the number of messages so far and the number of message delays that led to the step.

    Counting heartbeats would only measure how long the nodes have waited. So we ignore a step that handles a heartbeat
    without writing or deciding: it adds no delay, and the heartbeats and repeated messages that it sends are not
    counted.
    """
    messages = 0
    node_depths: Counter[Address | None] = Counter()  # the longest chain of messages that has reached each node
    message_depths: dict[tuple[object, ...], int] = {}  # the same for each (sender, receiver, message) sent so far
    for step in steps:
        choice = step.choice
        node = choice.actor
        is_idle = _is_idle_heartbeat(step)
        if isinstance(choice, Deliver) and not is_idle:
            arriving_depth = message_depths.get((choice.sender, node, choice.message), 0)
            node_depths[node] = max(node_depths[node], arriving_depth)
        for send in _sends(step):
            # A message that is in `message_depths` already has been sent before.
            is_free = is_idle and (is_heartbeat(send.message) or (node, send.to, send.message) in message_depths)
            if not is_free:
                messages += 1
        for effect in step.asked:
            if isinstance(effect, Send):
                message_depths[node, effect.to, effect.message] = node_depths[node] + 1
        yield messages, node_depths[node]


def _is_idle_heartbeat(step: WorldStep) -> bool:
    """Whether a step handles a heartbeat message or timer, and neither forces a record nor decides anything."""
    choice = step.choice
    if isinstance(choice, Deliver):
        trigger = choice.message
    elif isinstance(choice, Fire):
        trigger = choice.timer
    else:
        return False
    return is_heartbeat(trigger) and not any(isinstance(effect, Force | Decide) for effect in step.asked)


def with_the_start(cost: Cost, start: World) -> Cost:
    """Add to a cost the messages and forced writes of the nodes' rules for `Start`.

    These rules run before the first step, so `measure` does not see them. `start` is the first world of the run.
    """
    sent = sum(envelope.to != envelope.sender for envelope in start.network.flight)
    forced = 0
    for address, machine in start.machines.items():
        # `forced` and `synced` are positions in the journal: its last forced record, and the last one on disk.
        waits_for_disk = machine.node is not None and machine.node.forced > machine.node.synced
        if waits_for_disk:
            # A node does not remember which records it forced and which it only appended, so its rule runs again.
            fresh_node = Node(address, start.cast.fresh(address))
            effects, _ = fresh_node.handle(address, Start())
            forced += sum(isinstance(effect, Force) for effect in effects)
    return cost._replace(messages=cost.messages + sent, forced=cost.forced + forced)


def measure_since(begun: Callable[[Process], bool], steps: Iterable[WorldStep]) -> Cost:
    """Measure only a later part of a run, such as everything after an election.

    A node's steps are counted from the first one after which `begun` is true for its process. Its message delays are
    counted from there, too.
    """
    # A node's depth is the length of the longest chain of messages that has reached it. We note it when it begins.
    starting_depths: dict[Address, int] = {}
    counted: list[WorldStep] = []
    for step in steps:
        node = step.choice.actor
        if node is None:
            continue
        if node not in starting_depths and begun(step.world.processes[node]):
            starting_depths[node] = step.world.machines[node].depth
        if node in starting_depths:
            counted.append(step)

    delays = max((depth - starting_depths[node] for node, depth in decided_at(counted)), default=0)
    longest_chain = deepest(counted[-1].world) - min(starting_depths.values()) if counted else 0
    return measure(counted)._replace(delays=delays, round_trips=longest_chain // 2)
