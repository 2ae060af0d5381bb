"""Scripted sequences of faults, called plots, for the stages of this project.

You can read them, but you don't need to change them. These plots look for a server that
gets stuck or changes its mind. The plots that play rivals off against each other are in
`consensus_lab.protocols.single_decree.teaching`.

A plot is a generator that injects faults through `world`, a
`check.fuzz.plots.Director`, and yields whatever it is waiting for. `world.one_of` makes
a random choice, in which a value that is listed several times is more likely.
"""

from consensus_lab.check.fuzz.plots import Wait
from consensus_lab.protocols.single_decree import Propose


def propose(world, servers):
    """Submit one of the cast's values to each of these servers."""
    values = world.run.cast.parameters["values"]
    for server in servers:
        world.ask([(server, Propose(world.one_of(*values)))])


def some_of(world, servers):
    return world.shuffled(servers)[: world.one_of(1, 1, 1, 2, len(servers))]


def to_any_point(world):
    """Wait until a random step of the first attempt, for at most 3 seconds."""
    count = world.run.below(9 * len(world.servers))
    return world.steps(count, seconds=3)


def to_first_decision(world):
    return world.steps(200, seconds=10, until=lambda: world.run.chronicle)


def a_while(world):
    """Wait for a few steps, for several timeouts, or for a great many timeouts."""
    return world.steps(world.one_of(1, 3, 10, 30, 60, 150))


def restart(world, servers):
    world.crash(servers)
    world.start(servers)


def late_proposals(world):
    """A proposal arrives after a long silence, and others after the first decision."""
    yield world.steps(40, seconds=world.one_of(0, 0, 2, 60))
    propose(world, [world.one_of(*world.servers)])
    yield to_first_decision(world)
    yield world.steps(world.one_of(0, 3, 30), seconds=5)
    propose(world, some_of(world, world.servers))
    yield world.steps(60, seconds=5)


def loses_many(world):
    """Drop either all messages to some servers or all messages from them.

    The loss lasts either for a moment or until they have timed out many times.
    """
    propose(world, some_of(world, world.servers))
    yield to_any_point(world)
    victims = some_of(world, world.servers)
    senders, receivers = world.shuffled([victims, world.servers])
    world.cut(senders, receivers)
    yield world.one_of(Wait(0.05), world.steps(40), world.steps(80), world.steps(250))
    # The last step may have been a retry. Lose that one too, so that the server has to
    # wait for its whole delay after the repair.
    yield Wait(0.05)


def restarts(world):
    """Servers restart, often just when one has decided, and clients try new values."""
    everybody = world.servers
    propose(world, some_of(world, everybody))
    yield world.one_of(to_any_point(world), to_first_decision(world))
    for _ in range(world.one_of(1, 1, 2, 3)):
        victims = world.one_of(some_of(world, everybody), everybody)
        world.crash(victims)
        yield world.steps(world.one_of(0, 10, 30), seconds=world.one_of(0.05, 5))
        world.start(victims)
        propose(world, world.one_of((), (), some_of(world, everybody)))
        yield world.steps(world.run.below(30), seconds=5)


def stop_a_minority(world, preferred):
    """Crash a minority for good, and begin with the preferred servers."""
    servers = sorted(
        world.shuffled(world.servers), key=lambda name: name not in preferred
    )
    world.run.kept_down = servers[: (len(servers) - 1) // 2]
    world.crash(world.run.kept_down)


def one_knows(world):
    """Few servers learn the decision, and then a minority stays down.

    It has the servers that were the first to decide, or those at one end of the list.
    """
    everybody = world.servers
    proposers = some_of(world, everybody)
    propose(world, proposers)
    yield world.one_of(to_any_point(world), to_first_decision(world))
    first = [server for server, _ in world.run.chronicle] or proposers
    deaf = some_of(world, everybody) + some_of(world, everybody)
    world.cut(everybody, [server for server in deaf if server not in first])
    yield a_while(world)
    restart(world, world.one_of((), some_of(world, everybody)))
    stop_a_minority(world, world.one_of(first, first, everybody[:2], everybody[-2:]))
    yield world.steps(200, seconds=0.02)  # their last messages are lost, too


def tries_in_vain(world):
    """A proposer keeps trying on its own, until at last a few servers hear it.

    It then stays down, and its client turns to a server that has heard nothing.
    """
    proposer, successor, *others = world.shuffled(world.servers)
    proposal = Propose("red")
    world.crash([successor, *others])
    for _ in range(world.one_of(10, 100)):
        world.ask([(proposer, proposal)])
        yield world.steps(12, seconds=3)

    hearing = others[: world.one_of(1, 1, len(others))]
    world.cut(hearing, world.servers)
    world.start(hearing)
    world.ask([(proposer, proposal)])
    yield world.steps(40, seconds=20)
    stop_a_minority(world, [proposer, *others[2:]])
    yield Wait(0.05)  # Its last messages must not reach the successor.
    world.start([successor])
    world.ask([(successor, proposal)])
