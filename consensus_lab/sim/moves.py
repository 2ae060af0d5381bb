"""What can happen without a fault: a message arrives, a timer fires, a disk catches up, a client submits a request."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import TYPE_CHECKING, Any, ClassVar

from consensus_lab.kernel import CLIENT, Address, CancelTimer, Context, Effect, SetTimer
from consensus_lab.kernel.message import maker, value
from consensus_lab.kernel.notation import render
from consensus_lab.sim.choice import Choice
from consensus_lab.sim.network import FIFO, Envelope

if TYPE_CHECKING:
    from consensus_lab.sim.draft import Draft
    from consensus_lab.sim.world import World


@value
class OfEnvelope(Choice):
    """A choice about one message: the oldest one in flight with this sender, receiver and content."""

    sender: Address
    to: Address
    message: Any

    def __str__(self) -> str:
        return f"{self.verb} {self.sender} -> {self.to} {render(self.message)}"

    @property
    def actor(self) -> Address:
        return self.to

    def envelope(self, world: World | Draft) -> Envelope:
        """The envelope that is meant. Call this only if there is no refusal."""
        envelope = world.network.find(self.sender, self.to, self.message)
        assert envelope is not None, f"nothing in flight for {self}"
        return envelope

    def refusal(self, world: World) -> str | None:
        """The reason why this choice is impossible in this world, or None if it is possible."""
        if world.network.find(self.sender, self.to, self.message) is None:
            return "no such message is in flight"
        return None


@value
class Deliver(OfEnvelope):
    """Deliver a message."""

    verb: ClassVar[str] = "deliver"

    def refusal(self, world: World) -> str | None:
        network = world.network
        envelope = network.find(self.sender, self.to, self.message)
        if envelope is None:
            return OfEnvelope.refusal(self, world)  # a plain `super()` can fail in a dataclass with slots
        # Most steps are deliveries, so each of these conditions begins with a cheap test that usually settles it.
        if network.cuts and network.is_cut(envelope.link):
            return f"the link {self.sender} -> {self.to} is cut"
        if network.links is FIFO and envelope is not network.flight[0] and not network.is_next(envelope):
            return f"an older message from {self.sender} to {self.to} comes first (FIFO link)"
        return not_running(world, self.to)  # a reason if the receiver is down or paused, and otherwise None

    def perform(self, draft: Draft) -> None:
        """Take the message off the network, and let its receiver handle it. `draft` is the next world in the making."""
        envelope, draft.network = draft.network.take(self.sender, self.to, self.message)
        draft.act(self.to, self.sender, envelope.message, envelope.depth)


@value
class Heard(Deliver):
    """Deliver a message because the recording of a real server shows that it arrived, even if our simulated link
    disagrees.

    Real connections lose and repeat messages, and our FIFO links do neither. So we drop the messages that are ahead of
    this one on its link. If the message is not in flight at all, we make it up. `every_move` does not list this choice.
    """

    def __str__(self) -> str:
        return f"{self.verb} {self.sender} -> {self.to} recorded {render(self.message)}"

    def envelope(self, world: World | Draft) -> Envelope:
        in_flight = world.network.find(self.sender, self.to, self.message)
        if in_flight:
            return in_flight
        # No envelope has a lower serial number than this made-up one, so it overtakes no message.
        return Envelope(0, self.sender, self.to, self.message, sent=world.now, step=world.steps, depth=1)

    def refusal(self, world: World) -> str | None:
        if self.sender not in world.machines:  # the sender may be down, but it must exist
            return not_running(world, self.sender)
        return not_running(world, self.to)

    def perform(self, draft: Draft) -> None:
        envelope = self.envelope(draft)
        overtaken = (other for other in draft.network.on(envelope.link) if other.serial < envelope.serial)
        draft.network = draft.network.minus(*overtaken).minus(envelope)
        draft.act(envelope.to, envelope.sender, envelope.message, envelope.depth)


@value
class OfNode(Choice):
    """A choice about one node."""

    node: Address

    def __str__(self) -> str:
        return f"{self.verb} {self.node}"

    @property
    def actor(self) -> Address:
        return self.node


@value
class Fire(OfNode):
    """Let a timer fire: the node receives the message with which it set the timer."""

    verb: ClassVar[str] = "fire"
    timer: Any

    def __str__(self) -> str:
        return f"{self.verb} {self.node} {render(self.timer)}"

    def earliest(self, world: World) -> int:
        """The first moment at which the timer may fire: when it was set, plus the low end of its range."""
        armed = world.machines[self.node].armed(self.timer)
        return armed.since + armed.low if armed else world.now

    def refusal(self, world: World) -> str | None:
        reason = not_running(world, self.node)
        if reason:
            return reason
        if not world.machines[self.node].armed(self.timer):
            return "no such timer is running"
        return None

    def perform(self, draft: Draft) -> None:
        draft.timeouts += 1
        draft.disarm(self.node, self.timer)
        draft.act(self.node, self.node, self.timer)  # the node handles the timer as a message from itself


@value
class Recorded(Fire):
    """An event that a real server has recorded about itself, such as its new role.

    It arrives like a timer, but no rule has set it. `every_move` does not list this choice.
    """

    def __str__(self) -> str:
        return f"{self.verb} {self.node} recorded {render(self.timer)}"

    def refusal(self, world: World) -> str | None:
        return not_running(world, self.node)

    def perform(self, draft: Draft) -> None:
        draft.act(self.node, self.node, self.timer)


@value
class Skipped(Recorded):
    """Stands for many steps of real servers that the screen shows as one. Its `timer` is a message that sums them up.

    Whoever follows the servers makes such a step from the world after those steps. No world can take it again.
    """

    def refusal(self, world: World) -> str | None:
        return "the steps of a burst were not kept"


@value
class Sync(OfNode):
    """Write the records of a node to its disk. One fsync covers all records written before it.

    With `only`, it covers this number of them. A real disk can be in such a state at any moment, so the order of two
    records that were forced together matters. `every_move` does not list these choices.
    """

    verb: ClassVar[str] = "sync"
    only: int = 0  # 0 means all records

    def __str__(self) -> str:
        text = f"{self.verb} {self.node}"
        return f"{text} only {self.only}" if self.only else text

    def refusal(self, world: World) -> str | None:
        machine = world.machines.get(self.node)
        if machine is None or machine.node is None or machine.paused:
            return not_running(world, self.node)
        unwritten = len(machine.node.unwritten)
        if not unwritten:
            return "it has written nothing that is not durable yet"
        if self.only > unwritten:
            return f"{self.node} has only {unwritten} unwritten records"
        return None

    def perform(self, draft: Draft) -> None:
        draft.sync(self.node, self.only or None)


@value
class Submit(Choice):
    """Submit a client's request, which reaches its node at once."""

    verb: ClassVar[str] = "submit"
    to: Address
    request: Any

    def __str__(self) -> str:
        return f"{self.verb} {self.to} {render(self.request)}"

    @property
    def actor(self) -> Address:
        return self.to

    def refusal(self, world: World) -> str | None:
        return not_running(world, self.to)

    def perform(self, draft: Draft) -> None:
        submitted = (self.to, self.request)
        if submitted in draft.requests:  # a script or the fuzzer may also submit requests that the cast does not list
            index = draft.requests.index(submitted)
            draft.requests = draft.requests[:index] + draft.requests[index + 1 :]
        draft.act(self.to, CLIENT, self.request)


@value
class StartHeartbeats(Choice):
    """Switch on the heartbeats that a story's cast has left out to stay short. Nodes that restart later get them, too.

    We take this step when a viewer leaves the story's script. `every_move` does not list it, so stories and searches
    never take it.
    """

    verb: ClassVar[str] = "start"

    def __str__(self) -> str:
        return "start heartbeats"

    def refusal(self, world: World) -> str | None:
        return None if world.cast.heartbeats else "this run leaves no heartbeats out"

    def perform(self, draft: Draft) -> None:
        switch_on = draft.cast.heartbeats  # a function that makes one process send heartbeats from now on
        assert switch_on is not None
        initial_processes = {me: draft.cast.fresh(me) for me in draft.cast.addresses}
        for me, initial_process in initial_processes.items():
            # A node restarts as a copy of the cast's initial process, so we also switch that on, and ignore its timers.
            switch_on(initial_process, Context(me, me))
            running_node = draft.machines[me].node
            if running_node is not None:
                node = running_node.copy()
                ctx = Context(me, me)
                switch_on(node.process, ctx)
                draft.change(me, node=node)
                _change_timers(draft, me, ctx.effects)
        # The heartbeats are on, so the cast needs no function to switch them on any more.
        draft.cast = replace(draft.cast, processes=initial_processes, heartbeats=None)


def _change_timers(draft: Draft, me: Address, effects: Iterable[Effect]) -> None:
    """Perform only the effects on timers. A timer that is running already is not restarted."""
    for effect in effects:
        if isinstance(effect, CancelTimer):
            draft.disarm(me, effect.timer)
        elif isinstance(effect, SetTimer) and not draft.machines[me].armed(effect.timer):
            draft.arm(me, effect.timer, effect.low, effect.high)


# Faster constructors for the pickers, which make one of these choices in nearly every step.
delivery = maker(Deliver)
firing = maker(Fire)
syncing = maker(Sync)


def not_running(world: World, node: Address) -> str | None:
    """The reason why this node cannot act: it does not exist, is down or is paused. None if it can act."""
    machine = world.machines.get(node)
    if machine is None:
        return f"there is no node {node}; the nodes are {', '.join(world.machines)}"
    if machine.running:
        return None
    return f"{node} is {'paused' if machine.up else 'down'}"


def distinct(flight: Iterable[Envelope]) -> Iterator[Envelope]:
    """The envelopes without their repetitions: of those with the same link and text, only the oldest."""
    seen = set()
    for envelope in flight:
        key = (envelope.link, render(envelope.message))
        if key not in seen:
            seen.add(key)
            yield envelope


def every_move(world: World) -> Iterator[Choice]:
    """Every possible move, each once: deliveries with the oldest first, then disks, timers and requests."""
    network = world.network
    machines = world.machines
    links_seen = set()
    for envelope in distinct(network.flight):
        waits_behind_older = envelope.link in links_seen and network.links is FIFO
        links_seen.add(envelope.link)
        if not waits_behind_older and machines[envelope.to].running and not network.is_cut(envelope.link):
            yield Deliver(envelope.sender, envelope.to, envelope.message)

    running = [(address, machine) for address, machine in machines.items() if machine.running]
    for address, machine in running:
        if machine.unwritten:
            yield Sync(address)
    for address, machine in running:
        for armed in machine.timers:
            yield Fire(address, armed.timer)
    for to, request in dict.fromkeys(world.requests):  # a request that the cast lists twice is one move
        if machines[to].running:
            yield Submit(to, request)
