"""Scripted sequences of faults, called plots, for the stages of this project.

You can read them, but you don't need to change them.

A transaction finishes within 70 ms, and a recovery within a few steps, so faults at
random times rarely hit either of them, and almost never hit two in a row. These plots
count steps instead of time, which makes every point in any protocol equally likely.

A plot is a generator that injects faults through `world`, a
`check.fuzz.plots.Director`, and yields whatever it is waiting for. `world.one_of` makes
a random choice, in which a value that is listed several times is more likely.
"""

from dataclasses import replace
from functools import partial

from consensus_lab.check.fuzz.plots import Wait
from consensus_lab.sim import Drop, Duplicate

MOST_COPIES = 40


def to_any_point(world):
    """Wait until a random step of the transaction, for at most 3 seconds."""
    count = world.run.below(6 * len(world.servers))
    return world.steps(count, seconds=3)


def a_while(world):
    """Wait for a few steps, for several timeouts, or for a great many timeouts."""
    most_steps = world.one_of(3, 3, 6, 6, 20, 20, 150)
    return world.steps(world.run.below(most_steps))


def restart(world, servers):
    world.crash(servers)
    world.start(servers)


def loses_many(world):
    """Drop either all messages to one server or all messages from it.

    The loss lasts either for a moment or until the server has timed out many times.
    """
    yield to_any_point(world)
    victim = world.one_of(*world.servers)
    senders, receivers = world.shuffled([[victim], world.servers])
    world.cut(senders, receivers)
    yield world.one_of(Wait(0.05), world.steps(10), world.steps(40), world.steps(200))
    # The last step may have been a retry. Lose that one too, so that the server has to
    # wait for its whole delay after the repair.
    yield Wait(0.05)


class Copies:
    """The network keeps a copy of each different message, and may deliver it later."""

    def __init__(self, world):
        self.world = world
        self.seen = []  # the (sender, receiver, message) of every copy so far
        self.kept = []  # the copies that have not been delivered yet
        world.run.watch = self.keep

    def keep(self, sender, event, step):
        """Copy the new messages of a step. The run calls this after every step."""
        run = self.world.run
        for sent in step.sent:
            key = (sender, sent.to, sent.message)
            if key not in self.seen and len(self.seen) < MOST_COPIES:
                self.seen.append(key)
                self.kept.append(sent)
                run.inject("duplication", Duplicate, [key])
                run.pending += 1  # the copy counts as a message in flight

    def deliver(self, receivers):
        """Deliver the copies for these servers, in random order."""
        copies = [sent for sent in self.kept if sent.to in receivers]
        for sent in self.world.shuffled(copies):
            self.kept.remove(sent)
            self.world.run.arrive(sent)
            self.world.run.monitor.check()

    def drop(self):
        """Lose the remaining copies, and make no further ones."""
        run = self.world.run
        keys = [(sent.sender, sent.to, sent.message) for sent in self.kept]
        run.inject("loss", Drop, keys)
        run.pending -= len(self.kept)
        run.watch = None


def possible_faults(world, copies):
    """Return the faults of `one_after_another`. Each is a function of its victims."""
    everybody = world.servers

    def cut_incoming(victims):
        world.cut(everybody, victims)

    def cut_outgoing(victims):
        world.cut(victims, everybody)

    def cut_incoming_and_restart(victims):
        cut_incoming(victims)
        restart(world, victims)

    def restart_and_deliver_copies(victims):
        restart(world, victims)
        copies.deliver(victims)

    def repair_and_deliver_copies(victims):
        world.heal(everybody, everybody)
        world.start(everybody)
        copies.deliver(victims)

    return (
        partial(restart, world),
        cut_incoming_and_restart,
        restart_and_deliver_copies,
        cut_incoming,
        cut_outgoing,
        repair_and_deliver_copies,
        world.crash,
        world.pause,
    )


def one_after_another(world):
    """Cause up to six faults, mostly at one server, and often the same fault again.

    Each fault may strike while the server recovers from the previous one.
    """
    everybody = world.servers
    copies = Copies(world)
    faults = possible_faults(world, copies)
    usual = [world.one_of(*everybody)]  # the server that most faults strike
    fault = world.one_of(*faults)
    yield to_any_point(world)
    for _ in range(world.one_of(1, 2, 3, 4, 6)):
        first_server = everybody[:1]
        any_server = [world.one_of(*everybody)]
        victims = world.one_of(usual, usual, usual, first_server, any_server, everybody)
        fault(victims)
        yield a_while(world)
        fault = world.one_of(*faults, fault, fault, fault, fault)
    # Only half of the runs go on, because a restart or an old message may help a server
    # that is stuck, and so hide its bug.
    if world.one_of(True, False):
        yield from aftermath(world, copies)
    copies.drop()


def aftermath(world, copies):
    """A decision must outlast forgotten timers, old messages and repeated restarts."""
    world.heal(world.servers, world.servers)
    world.start(world.servers)
    restart_servers = partial(restart, world)
    for action in world.shuffled([copies.deliver, restart_servers, restart_servers]):
        yield world.steps(world.one_of(5, 60))
        action(world.servers)
    yield world.steps(60)


def has_decided(world, server):
    return any(decider == server for decider, _ in world.run.chronicle)


def one_knows(world):
    """The decision spreads to one server after another, and then a minority stops.

    The minority includes as many of the servers that have decided as possible. The
    survivors may have learned the decision late or secondhand, and any server may have
    restarted since then.
    """
    everybody = world.servers
    minority = (len(everybody) - 1) // 2
    any_point = to_any_point(world)
    decision = world.steps(200, 5, until=lambda: world.run.chronicle)
    yield world.one_of(any_point, decision, decision, decision)

    # The servers that have decided stand last, so they are the first to leave `deaf`.
    deaf = sorted(world.shuffled(everybody), key=partial(has_decided, world))
    hearing = [deaf.pop()]
    world.cut(world.one_of(hearing, everybody), deaf)
    for _ in range(minority):
        yield a_while(world)
        newcomer = deaf.pop()
        hearing.append(newcomer)
        world.cut(hearing, deaf)
        # The newcomer hears from all earlier servers, or only from the previous one.
        world.heal(world.one_of(hearing, hearing[-2:]), hearing)
        yield world.steps(200, 20, until=partial(has_decided, world, newcomer))

    for _ in range(2):
        restart(world, world.one_of((), (), hearing, deaf))
        # Paused servers ask no questions, so a few steps can span simulated hours.
        world.pause(world.one_of((), (), deaf))
        yield a_while(world)
        world.start(deaf)

    stops_the_earliest = world.one_of(True, True, False)
    candidates = hearing if stops_the_earliest else world.shuffled(hearing)
    world.run.kept_down = candidates[:minority]
    world.crash(world.run.kept_down)
    yield world.steps(200, 0.02)  # their last messages are lost, too


def at_the_limits(world):
    """Nothing fails, but each message and write is as slow or as fast as it may be."""

    def only_extremes(durations):
        """Replace a sorted table of durations by one of the same length."""
        fastest = durations[0]
        slowest = durations[-1]
        pair = world.one_of((slowest, slowest), (slowest, slowest), (fastest, slowest))
        return pair * (len(durations) // 2)

    usual = world.run.profile
    latency = only_extremes(usual.latency)
    disk = only_extremes(usual.disk)
    world.run.profile = replace(usual, latency=latency, disk=disk)
    yield world.steps(300)
