"""Scripted runs, called plots, that random faults rarely produce.

The stages in test_exercise.py use them, and you don't need to change them.

A plot is a generator that submits requests and injects faults through `world`, a
`check.fuzz.plots.Director`, and yields whatever it is waiting for. The plot doesn't
check anything itself. Instead, the grader checks the promises throughout the run, and
every reply is due once the plot has ended.

`world.one_of` makes a random choice, in which a value that is listed several times is
more likely. Messages wait on a link that is `cut`, arrive immediately after a `flush`,
and are lost in a `reset`.
"""

from itertools import cycle

from consensus_lab.check.fuzz.plots import Wait
from consensus_lab.protocols.replicated_log.store import Add, Get, Put

HOP = 0.025  # seconds for one message and one write
RETRY = 0.65  # seconds until every client has retried its request
LONG = 8.0  # seconds until a plot gives up waiting, and ends all faults

# The key x is 1 at first. So some of these writes change nothing, some have the result
# 0, and two clients may ask for the same write.
WRITES = (
    Add("x", 1),
    Add("x", 1),
    Add("x", -1),
    Add("x", 0),
    Put("x", 1),
    Put("x", 0),
    Add("y", 1),
    Put("y", 5),
)
READS = (Get("x"), Get("x"), Get("y"))

# A careless encoding of commands breaks these keys, or confuses two of them.
KEYS = (
    "a",
    "A",
    "a b",
    " a",
    "a_b",
    "a%20b",
    "a+b",
    "",
    "1",
    "01",
    "None",
    "c1",
    "get",
    "put",
    "s1 leads in 1",
    "a:b,c|d=e/f;g",
    "'\"\\",
    "a\n\t\0",
    "键",
    "值",
    "k" * 300,
    "k" * 301,
)


# -- parts of plots --------------------------------------------------------------------


def answered(world, *clients):
    """Wait until these clients have their replies. Without any, wait for all."""
    return Wait(LONG, until=lambda: not world.busy(clients or world.clients))


def calls(world, client, *operations):
    """Let a client call these operations, each after the reply to the previous one."""
    for operation in operations:
        world.call(client, operation)
        yield answered(world, client)


def without(nodes, *excluded):
    return [node for node in nodes if node not in excluded]


def leader_first(world):
    """Wait until exactly one server leads. Return it, and then the others, shuffled."""
    yield Wait(LONG, until=lambda: len(world.leaders(world.servers)) == 1)
    leaders = world.leaders(world.servers)
    followers = world.shuffled(without(world.servers, *leaders))
    return [*leaders, *followers]


def separate(world, minority):
    """Cut the links between these servers and the others, in both directions."""
    majority = without(world.servers, *minority)
    world.cut(minority, majority)
    world.cut(majority, minority)


def repair(world):
    """Start all servers, and heal all links."""
    world.start(world.servers)
    nodes = [*world.servers, *world.clients]
    world.heal(nodes, nodes)


def opening(world, operations):
    """Set x to 1, and usually let each other client call one of these operations.

    As a result, the clients often have equal request numbers afterward, and the leader
    may or may not have served a read. Return all servers, with the leader first.
    """
    yield from calls(world, world.clients[-1], Put("x", 1))
    if world.one_of(False, True, True, True):
        for client in world.clients[:-1]:
            world.call(client, world.one_of(*operations))
    yield answered(world)
    yield Wait(0.2)
    return (yield from leader_first(world))


def ending(world, reads):
    """Repair all faults, wait for the open requests, and let each client call again.

    The results of these last reads or writes show whether a request has counted twice.
    """
    repair(world)
    yield answered(world)
    yield Wait(3 * HOP)
    for client, key in zip(world.shuffled(world.clients), cycle("xy")):
        world.call(client, Get(key) if reads else Add(key, 10))
    yield answered(world)


# -- plots without faults --------------------------------------------------------------


def odd_operations(world):
    """Try values that a store may mistake for a missing one, and very large values."""
    yield from calls(world, "c1", Put("k", 0), Get("k"))
    yield from calls(world, "c1", Add("k", -5), Get("k"))
    yield from calls(world, "c1", Add("k", 5), Get("k"), Put("k", -1))
    # The key z has no value at first.
    yield from calls(world, "c1", Get("z"), Get("z"), Add("z", 0), Get("z"))
    # These are two equal requests, and not a retry.
    yield from calls(world, "c1", Add("k", 1), Add("k", 1), Get("k"))
    yield from calls(world, "c2", Put("k", 10**20), Add("k", 1), Add("k", -(10**21)))
    yield from calls(world, "c2", Put("k", 0), Get("k"))


def odd_keys(world):
    """A command of your own must carry any key, and keep similar keys apart."""
    for key in KEYS:
        yield from calls(world, "c1", Add(key, 2), Put(key, 1), Get(key))


def crowd(world):
    """Many clients write at once, and then read at once.

    The clients' names and their request numbers both get a second digit.
    """
    yield from calls(world, "c1", Put("x", 1))
    for client in reversed(world.clients):
        world.call(client, Add(f"of {client}", 1))
    yield answered(world)
    for client in reversed(world.clients):
        world.call(client, Get(f"of {client}"))
    yield answered(world)
    twelve_writes = [Add("x", 1)] * 12
    for client in ("c1", "c11", "c2"):
        yield from calls(world, client, *twelve_writes)


# -- plots with retries ----------------------------------------------------------------


def lost_replies(world, meanwhile, reads=False):
    """Requests get stuck at any point of their way, and are retried much later.

    Before that, c1 writes, and one of the plots in `meanwhile` is played. With `reads`,
    some of the requests are reads.
    """
    operations = WRITES + READS if reads else WRITES
    leader, *followers = yield from opening(world, READS if reads else [Add("y", 1)])
    clients = world.shuffled(world.clients[1:4])[: world.one_of(1, 3, 3)]
    earlier_operations = operations + READS * 4 if reads else operations
    yield from leave_old_requests(world, clients, followers, earlier_operations)

    # No reply arrives. In half of the runs, the entries or their ACKs are stuck, too.
    world.cut(world.servers, clients)
    no_links = ([], [])
    senders, receivers = world.one_of(
        no_links, no_links, (followers, [leader]), ([leader], followers)
    )
    world.cut(senders, receivers)
    for client in clients:
        world.call(client, world.one_of(*operations))
    yield Wait(world.one_of(6 * HOP, 0.35))
    if world.one_of(True, False, False):
        world.reset([leader], followers)

    # The replies are lost, and the retries are held back while the store changes.
    world.heal(world.servers, world.servers)
    world.cut(clients, world.servers)
    yield from calls(world, "c1", Add("x", 100), Add("y", 100))
    world.reset([leader], clients)
    interlude = world.one_of(*meanwhile)
    yield from interlude(world)
    wants_a_read = world.one_of(False, True, True)
    if reads and wants_a_read:
        yield from calls(world, "c1", Get("x"))

    yield from let_retries_through(world, clients)
    yield from ending(world, reads)


def let_retries_through(world, clients):
    """Heal the links of these clients, and wait until all requests are answered."""
    if world.one_of(True, False):
        # The old requests are served before any reply gets through.
        world.flush(clients, world.servers)
        yield Wait(RETRY)
        world.reset(world.servers, clients)
    world.heal(world.servers, clients)
    world.heal(clients, world.servers)
    yield answered(world)


def leave_old_requests(world, clients, followers, operations):
    """Let some clients finish requests whose copies wait on the links to the followers.

    When these copies arrive at last, one of the followers may be the leader.
    """
    for client in clients[: world.one_of(0, 2, 3)]:
        world.cut([client], followers)
        count = world.one_of(1, 2, 5)
        chosen = [world.one_of(*operations) for _ in range(count)]
        yield from calls(world, client, *chosen)


def nothing(world):
    yield Wait(0)


def leader_stops(world):
    """The leader crashes, in half of the runs for good, and another one takes over."""
    leader, *followers = yield from leader_first(world)
    world.crash([leader])
    world.run.kept_down = world.one_of([], [leader])
    yield from takes_office(world, followers)


def takes_office(world, servers):
    """Wait until one of these servers leads. Usually it then serves a write."""
    yield Wait(LONG, until=lambda: world.leaders(servers))
    if world.one_of(False, True, True):
        yield from calls(world, "c1", Add("y", 10))


def all_restart(world):
    """All servers crash and restart at the same time, once or twice."""
    for _ in range(world.one_of(1, 1, 2)):
        world.crash(world.servers)
        world.start(world.servers)
        yield from takes_office(world, world.servers)


def leader_returns(world):
    """The leader is replaced without a crash, and later leads again."""
    first, *_ = yield from leader_first(world)
    separate(world, [first])
    yield from calls(world, "c1", Add("y", 10))
    world.heal(world.servers, world.servers)
    yield Wait(1.0)

    # Only a bare majority gets the next write. It includes the first leader, so that
    # server has the best log when the second leader is lost.
    second, *followers = yield from leader_first(world)
    left_out = without(followers, first)[: len(followers) // 2]
    world.cut([second], left_out)
    yield from calls(world, "c1", Add("y", 10))
    separate(world, [second])
    yield from takes_office(world, followers)


def logged_twice(world, reads=False):
    """A write and its retries all get into the log.

    The client's next request arrives when only the first copy is committed.
    """
    leader, *followers = yield from opening(world, READS if reads else [Add("y", 1)])
    # c2's write of x and its retries pile up on the links.
    world.cut(["c2"], world.servers)
    world.call("c2", world.one_of(*WRITES[:6]))
    yield Wait(RETRY)

    # The leader proposes the first copy and a write of c1, but hears no ACK yet.
    world.cut(followers, [leader])
    world.flush(["c2"], [leader], most=1)
    world.cut(["c2"], [leader])
    world.call("c1", Add("x", 100))
    yield Wait(3 * HOP)

    # The retries reach only the leader's log, and then the waiting ACKs arrive.
    world.cut([leader], followers)
    world.flush(["c2"], [leader])
    world.heal(followers, [leader])
    next_operations = READS if reads else WRITES
    world.call("c2", world.one_of(*next_operations))
    yield Wait(4 * HOP)
    yield from ending(world, reads)


def much_later(world, writes, seconds, meanwhile=nothing):
    """A reply is lost, and the retry arrives after a given delay and number of writes.

    A table that discards replies based on their age or their number will have no reply
    for the retry.
    """
    *other_clients, waiting = world.clients
    yield from calls(world, waiting, Put("x", 1))
    world.cut(world.servers, [waiting])
    world.call(waiting, Add("x", 10))
    yield Wait(6 * HOP)
    world.cut([waiting], world.servers)

    yield Wait(seconds)
    for number, client in zip(range(writes), cycle(other_clients)):
        yield from calls(world, client, Add(f"k{number % 110}", 1))
    world.reset(world.servers, [waiting])
    yield from meanwhile(world)

    repair(world)
    yield from calls(world, waiting, Add("x", 100), Add("k0", 1))


# -- plots with reads ------------------------------------------------------------------


def broken_reads(world):
    """The messages that confirm a read are repeatedly delayed or lost.

    The same happens to the messages for a retry that crossed its reply in flight.
    """
    leader, *followers = yield from opening(world, READS)
    # In half of the runs only a bare majority is left, so every answer is needed.
    world.run.kept_down = followers[: world.one_of(0, len(followers) // 2)]
    world.crash(world.run.kept_down)
    clients = world.shuffled(world.clients)[: world.one_of(1, 2)]
    world.cut(world.servers, clients)
    for client in clients:
        world.call(client, world.one_of(*READS))
    senders, receivers = world.one_of(([leader], followers), (followers, [leader]))
    yield Wait(world.one_of(0, 6 * HOP))

    for _ in range(world.one_of(1, 1, 2, 6)):
        # Retries pile up, and arrive just when the servers can't reach each other.
        world.cut(clients, world.servers)
        yield Wait(RETRY)
        world.cut(senders, receivers)
        world.flush(clients, world.servers)
        world.cut(clients, world.servers)
        yield Wait(world.one_of(0, 2 * HOP))
        world.reset([leader], world.one_of(followers, followers, followers[1:]))
        world.heal(world.servers, world.servers)

    world.reset(world.servers, world.one_of([], [], clients))
    world.heal(world.servers, clients)
    yield from ending(world, reads=True)


def lagging_followers(world):
    """Followers hear of a write late, and one message at a time.

    Meanwhile the clients read one after the other, and each reaches only one server.
    """
    leader, *followers = yield from opening(world, READS)
    lagging = followers[: world.one_of(len(followers) // 2, len(followers))]
    world.cut([leader], lagging)
    world.call("c1", Add("x", 1))
    for client in world.clients[1:]:
        yield Wait(3 * HOP)
        reachable = world.one_of(leader, *lagging)
        world.cut([client], without(world.servers, reachable))
        world.call(client, Get("x"))
        follower = world.one_of(*lagging)
        world.flush([leader], [follower], most=world.one_of(0, 1, 2))
        world.cut([leader], lagging)
    yield Wait(3 * HOP)
    yield from ending(world, reads=True)


def new_leader(world, crashes=True):
    """A leader is lost when it alone knows that its last writes are committed.

    Reads are waiting for its successor. Only a bare majority has those writes, so the
    plot chooses the successor, which may be a server that has led before.
    """
    leader, *followers = yield from opening(world, READS)
    writers = world.clients[: world.one_of(1, 2)]
    readers = world.clients[2:]
    world.cut([leader], followers[: len(followers) // 2])
    world.cut(followers, [leader])
    for client in writers:
        world.call(client, world.one_of(Add("x", 1), Put("x", 5), Add("y", 1)))
    yield Wait(3 * HOP)

    yield from commits_alone(world, leader, followers)
    if crashes:
        world.crash(world.one_of([leader], [leader], world.servers))
        world.start(followers)
    yield from reads_await_successor(world, readers, followers)


def commits_alone(world, leader, followers):
    """The leader gets the ACKs and commits, but can't tell its followers any more."""
    world.cut([leader], followers)
    world.heal(followers, [leader])
    yield Wait(3 * HOP)
    separate(world, [leader])


def reads_await_successor(world, readers, followers):
    """Hold back some reads until the moment when a follower becomes the leader."""
    world.cut(readers, world.servers)
    for client in readers:
        world.call(client, world.one_of(*READS))
    yield Wait(LONG, until=lambda: world.leaders(followers))
    if world.one_of(True, False):
        # The successor's first messages are lost, so a read overtakes them.
        world.reset(world.leaders(followers), followers)
        world.flush(followers, followers)
    for client in readers:
        world.flush([client], followers)
        yield Wait(world.one_of(0, HOP, 2 * HOP))
    yield answered(world)
    yield from ending(world, reads=True)


def second_term(world):
    """A leader serves a read, is replaced without a crash, and is elected again.

    It was up to date in its first term, but now it has yet to deliver the last write.
    No client reads while a replaced leader is running.
    """
    yield from calls(world, "c1", Put("x", 1), Get("x"))
    first, *_ = yield from leader_first(world)
    separate(world, [first])
    yield from calls(world, "c1", Add("x", 10))
    repair(world)
    yield Wait(1.0)

    # Only a bare majority gets the next write, so the first leader has the best log.
    second, *followers = yield from leader_first(world)
    world.cut([second], without(followers, first)[: len(followers) // 2])
    world.cut(followers, [second])
    world.call("c1", Add("x", 100))
    yield Wait(3 * HOP)
    yield from commits_alone(world, second, followers)
    world.crash([second])
    yield from reads_await_successor(world, world.clients[1:], followers)


def old_leader(world, meanwhile, reconnects=False):
    """The leader is paused during some requests, and the others go on without it.

    They elect a new leader, change a value, and play one of the plots in `meanwhile`.
    With five servers, one follower sleeps with the old leader and still follows it.
    See `wakes_up` for the end, and for `reconnects`.
    """
    read = world.one_of(*READS, Get("x"), Get("x"))
    other_operation = read if reconnects else Add("z", 1)
    first_operation = world.one_of(read, read, other_operation)
    servers = yield from opening(world, [first_operation])
    leader = servers[0]
    sleepers = servers[: len(servers) // 2]
    majority = servers[len(servers) // 2 :]
    clients = world.clients[1:]

    # The leader hears from too few servers to answer the early requests. With five
    # servers it still hears from the other sleeper, or else from one of the majority.
    unheard = world.one_of(majority, sleepers + majority[len(sleepers) - 1 :])
    world.cut(unheard, [leader])
    early_clients = clients[: world.one_of(0, 1, 1, 1, 2, 2)]
    for client in early_clients:
        world.call(client, world.one_of(read, read, Add("z", 1)))
    yield Wait(world.one_of(3 * HOP, 3 * HOP, 0.35))

    world.cut(world.clients, sleepers)
    separate(world, sleepers)
    world.pause(sleepers)
    then_reads = world.one_of([], [read])
    yield from calls(world, "c1", Add(read.key, 100), *then_reads)
    yield answered(world)

    # From here on, the clients' requests can reach only the sleepers.
    world.cut(clients, majority)
    world.reset(world.one_of(clients, clients, []), sleepers)
    world.flush(sleepers, clients)
    # As far as the old leader knows, the two writes among these change nothing.
    late_operations = [read] * 6 + [Put("x", 1), Add("x", 0)]
    late_operation = world.one_of(*late_operations)
    silent_clients = world.one_of(early_clients, [])
    for client in without(clients, *silent_clients):
        world.call(client, late_operation)

    interlude = world.one_of(*meanwhile)
    yield from interlude(world, majority)
    yield from wakes_up(world, sleepers, majority, clients, reconnects)


def wakes_up(world, sleepers, majority, clients, reconnects):
    """The old leader resumes, and receives the new requests before anything else.

    Only then do its timers fire and the other servers' old replies arrive. If it
    `reconnects`, those replies are lost, along with all news of its successor.
    """
    world.start(sleepers)
    if reconnects:
        world.reset(sleepers, majority)
        world.flush(majority, sleepers)
        world.flush(sleepers, majority)
        separate(world, sleepers)
    world.flush(world.shuffled(clients), sleepers)
    world.flush(sleepers, sleepers)
    if not reconnects or world.one_of(True, False, False):
        # Its timers may fire before it hears from the majority.
        yield Wait(world.one_of(0, 3 * HOP, 3 * HOP, RETRY))
    world.flush(sleepers, majority)
    world.flush(majority, sleepers)
    yield Wait(6 * HOP)
    world.reset(clients, majority)
    yield from ending(world, reads=True)


def stay(world, majority):
    """The majority keeps its new leader."""
    yield Wait(world.one_of(0, RETRY))


def split(world, majority):
    """The majority also loses its new leader, whose only trace is their promises."""
    world.cut(majority, majority)
    yield Wait(2.0)


def restart(world, majority):
    """The majority restarts, so the only trace of the new leader is on its disks."""
    world.crash(majority)
    world.start(majority)
    world.cut(majority, majority)
    yield Wait(0)


def in_turn(world, plots, times):
    """Play several plots in one run, each starting where the previous one left off."""
    for _ in range(times):
        plot = world.one_of(*plots)
        yield from plot(world)
        yield Wait(0.5)
