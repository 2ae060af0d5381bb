"""Plots that play the scripts of the module `scripts` on any design.

They take control of the network, the disks and the timers. A disk writes only when a
message or a decision waits for it, and a timer fires only to begin an attempt. Whatever
a server sends once it has decided is usually held back until the end, so that the
others have to reach the same decision by themselves.
"""

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from itertools import cycle

from consensus_lab.check.fuzz.nodes import Delivery
from consensus_lab.check.fuzz.plots import Director, Wait
from consensus_lab.check.fuzz.simulation import DatagramRun
from consensus_lab.kernel import Address, Decide
from consensus_lab.protocols.single_decree.invariants import proposed_values
from consensus_lab.protocols.single_decree.messages import Propose
from consensus_lab.protocols.single_decree.teaching.scripts import (
    BLOCKS,
    Begin,
    Move,
    Restart,
    Resume,
    random_script,
)
from consensus_lab.sim import Duplicate

HOPS_TO_THE_END = 8
"""So many hops are enough for an attempt to end in a decision."""
MOST_TRIES = 4
"""An attempt gets so many tries if it dies down, as one with a low ballot does."""
MOST_EVENTS = 1_000
"""A plot delivers nothing more after so many events."""

Hops = list[list[Address]]
"""The servers that receive messages in each hop."""


@dataclass
class Attempt:
    in_flight: list[Delivery] = field(default_factory=list)


class Attempts:
    """Plays one script. `loses` adds losses and duplicates, and `crashes` restarts."""

    def __init__(self, world: Director, *, loses: bool, crashes: bool) -> None:
        assert isinstance(world.run, DatagramRun), "only datagrams can be intercepted"
        self.world = world
        self.run = world.run
        self.loses = loses
        self.crashes = crashes
        self.blocks = _random_blocks(world)
        self.values = cycle(world.shuffled(proposed_values(self.run.cast)))
        self.duplicates = world.one_of(0, 0, 30, 80) if loses else 0  # in percent
        self.restarts = world.one_of(0, 20, 50) if crashes else 0  # in percent of moves
        self.interrupts_writes = crashes and self.happens(25)
        self.silences_deciders = self.happens(85)

        self.scripted: list[Attempt] = []  # one for each `Begin` so far
        self.attempts: list[Attempt] = []  # also failed tries, and those after restarts
        self.decided: set[Address] = set()
        self.just_sent: list[Delivery] = []
        self.held_back: list[Delivery] = []

    def happens(self, percent: int) -> bool:
        return percent > 0 and self.run.below(100) < percent

    def play(self) -> Iterator[Wait]:
        self.run.intercept = self.just_sent.extend
        for move in random_script(self.world):
            self.make(move)
            self.perhaps_restart()
        self.finish()
        self.release()
        yield from ()  # It waits for nothing, but a plot must be a generator.

    def make(self, move: Move) -> None:
        match move:
            case Begin(block, hops):
                undecided = [
                    name for name in self.blocks[block] if name not in self.decided
                ]
                starter = (undecided or self.blocks[block])[0]
                self.scripted.append(self.begin(starter, self.receivers_of(hops)))
            case Resume(number, hops) if number <= len(self.scripted):
                self.advance(self.scripted[number - 1], self.receivers_of(hops))
            case Restart(blocks) if self.crashes:
                self.restart(self.servers_of(blocks))

    def finish(self) -> None:
        """Let old and new attempts run to their end, until two servers have decided."""
        for _ in range(2):
            for attempt in self.world.shuffled(self.attempts):
                if len(self.decided) < 2 and self.happens(40):
                    self.advance(attempt, [self.random_majority()] * HOPS_TO_THE_END)
            if len(self.decided) < 2:
                majority = self.random_majority()
                self.begin(majority[0], [majority] * HOPS_TO_THE_END)
                self.perhaps_restart()

    # -- who takes part --

    def servers_of(self, blocks: str) -> list[Address]:
        return [server for block in blocks for server in self.blocks[block]]

    def receivers_of(self, hops: str) -> Hops:
        receivers: Hops = []
        for blocks in hops.split():
            if blocks == "...":
                receivers += [receivers[-1]] * HOPS_TO_THE_END
            else:
                receivers.append(self.servers_of(blocks))
        return receivers

    def random_majority(self) -> list[Address]:
        """Choose a bare majority, if possible of servers that have not decided."""
        servers = self.world.shuffled(self.world.servers)
        servers.sort(key=self.decided.__contains__)
        return servers[: len(servers) // 2 + 1]

    # -- attempts --

    def begin(self, starter: Address, hops: Hops) -> Attempt:
        for number in range(MOST_TRIES):
            attempt = Attempt(self.wake(starter, proposes=number == 0))
            self.attempts.append(attempt)
            if self.advance(attempt, hops):
                break
        return attempt

    def wake(self, server: Address, *, proposes: bool) -> list[Delivery]:
        """Propose or fire timers until a server sends something, and return that."""
        sent = self.propose(server) if proposes else []
        for _ in range(MOST_TRIES):
            if not sent and self.run.fire_next_timer(server):
                sent = self.settle(server)
        # A design may leave it to the client to try again.
        return sent if sent or proposes else self.propose(server)

    def propose(self, server: Address) -> list[Delivery]:
        self.world.ask([(server, Propose(next(self.values)))])
        return self.settle(server)

    def advance(self, attempt: Attempt, hops: Hops) -> bool:
        """Play these hops, or fewer if a server decides.

        Return False if the attempt has died down although a majority took part in it.
        """
        decided_before = len(self.decided)
        moving = attempt.in_flight
        attempt.in_flight = []
        for number, receivers in enumerate(hops):
            consequences = []
            for message in self.world.shuffled(moving):
                goes_on = (
                    len(self.decided) == decided_before
                    and self.run.events < MOST_EVENTS
                )
                if goes_on and message.to in receivers:
                    consequences += self.deliver(message, attempt)
                else:
                    attempt.in_flight.append(message)
            moving = consequences
            if not moving:
                has_decided = len(self.decided) > decided_before
                reached_majority = 2 * len(hops[0]) > len(self.world.servers)
                return has_decided or number > 1 or not reached_majority
        attempt.in_flight += moving
        return True

    # -- single steps --

    def deliver(self, message: Delivery, attempt: Attempt) -> list[Delivery]:
        """Deliver a message, and perhaps a copy. Return what its receiver sends."""
        run = self.run
        if self.happens(self.duplicates):
            link_and_content = (message.sender, message.to, message.message)
            run.inject("duplication", Duplicate, [link_and_content])
            run.pending += 1
            if self.happens(50):
                run.arrive(message)
                run.monitor.check()
            else:
                attempt.in_flight.append(message)
        run.arrive(message)
        return self.settle(message.to)

    def settle(self, server: Address) -> list[Delivery]:
        """Finish a server's step, and return those of its messages that may go on."""
        run = self.run
        run.monitor.check()
        node = run.states[server].node
        if node is not None and node.held:
            is_deciding = any(isinstance(effect, Decide) for _, effect in node.held)
            if self.interrupts_writes and self.happens(40 if is_deciding else 8):
                self.restart([server], kept=run.below(len(node.unwritten) + 1))
                return []
            run.sync(server)
            run.monitor.check()
        sent = self.just_sent[:]
        self.just_sent.clear()

        had_decided = server in self.decided
        self.decided = {name for name, _ in run.chronicle}
        if server in self.decided and (self.silences_deciders or not had_decided):
            self.held_back += sent
            return []
        return sent

    def perhaps_restart(self) -> None:
        if self.happens(self.restarts):
            blocks = self.world.one_of(*BLOCKS, "am", "mb", "ab", "amb")
            self.restart(self.servers_of(blocks))

    def restart(self, servers: Iterable[Address], kept: int = 0) -> None:
        """Crash servers, whose disks keep so many of their unwritten records."""
        for server in servers:
            self.run.crash_keeping(server, kept, torn=False, kind="crash", downtime=0)
            self.run.monitor.check()
            self.run.restart(server)
            sent = self.settle(server)
            if sent:
                self.attempts.append(Attempt(sent))

    def release(self) -> None:
        """Give the network back. The messages in flight are lost, or arrive at last."""
        run = self.run
        run.intercept = None
        run.catch_up()
        in_flight = self.held_back
        for attempt in self.attempts:
            in_flight += attempt.in_flight
        if self.loses and self.happens(85):
            for message in in_flight:
                run.lose("loss", message)
        else:
            run.pending -= len(in_flight)  # `send` counts them again.
            run.send(in_flight)


def _random_blocks(world: Director) -> dict[str, list[Address]]:
    """Divide the servers into two equal sides, and one or two in the middle."""
    servers = world.shuffled(world.servers)
    side = (len(servers) - 1) // 2
    return {"a": servers[:side], "m": servers[side:-side], "b": servers[-side:]}


def rivals(world: Director) -> Iterator[Wait]:
    """Messages are delayed and reordered, but each arrives exactly once."""
    return Attempts(world, loses=False, crashes=False).play()


def rivals_with_losses(world: Director) -> Iterator[Wait]:
    """Messages are also lost and duplicated."""
    return Attempts(world, loses=True, crashes=False).play()


def rivals_with_crashes(world: Director) -> Iterator[Wait]:
    """Servers also restart between the attempts."""
    return Attempts(world, loses=True, crashes=True).play()
