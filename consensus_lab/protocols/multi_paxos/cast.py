"""The cast of Multi-Paxos, and its costs: servers s1, s2 ... that replicate a key-value
store, and clients c1 ...
"""

from collections.abc import Callable
from dataclasses import replace
from itertools import cycle

from consensus_lab.kernel import CLIENT, Address, Cast, Cost, Process
from consensus_lab.kernel.cast import non_defaults, numbered, refuse_unless
from consensus_lab.kernel.quorum import Majority
from consensus_lab.protocols.multi_paxos.client import Client
from consensus_lab.protocols.multi_paxos.invariants import (
    EVENTUALLY,
    INVARIANTS,
    order_of_each_primary,
)
from consensus_lab.protocols.multi_paxos.key_value import Add, Get, Operation, Put
from consensus_lab.protocols.multi_paxos.messages import (
    Call,
    Chosen,
    Installed,
    Request,
)
from consensus_lab.protocols.multi_paxos.read_index import ReadIndexServer
from consensus_lab.protocols.multi_paxos.server import Server
from consensus_lab.protocols.multi_paxos.variants import LeaseServer

NAME = "multi-paxos"
READS: dict[str, type[Server]] = {
    "log": Server,
    "index": ReadIndexServer,
    "lease": LeaseServer,
}
"""The class of servers for each way to read: in a slot, by read index, or by lease."""
WISHES: dict[str, Operation] = {
    "add": Add("x", 1),
    "get": Get("x"),
    "red": Put("x", "red"),
    "blue": Put("x", "blue"),
}
"""The operations that clients may ask for, by name."""


def cast(
    servers: int = 3,
    clients: int = 2,
    *,
    reads: str = "log",
    snapshot_every: int = 1000,
    wishes: tuple[str, ...] = ("add", "get"),
    calls: int = 1,
    primary_order: bool = False,
    server: type[Server] | None = None,
    client: type[Client] | None = None,
) -> Cast:
    """Servers s1 ..., with s1 as the first leader, and clients c1 ..., which request
    the `wishes` in turn.

    `calls` is the number of calls that each client makes, one after the other.
    `snapshot_every` is the number of slots between snapshots, and 0 turns snapshots
    off. `primary_order` adds ZAB's invariant LocalPrimaryOrder. `server` and `client`
    replace the classes for those roles. Raises ValueError for invalid values.
    """
    # A trace stores these arguments, so that a replay can make the same cast.
    parameters = non_defaults(cast, locals())
    _check_options(reads, snapshot_every, wishes, calls)
    server_names = numbered("servers", "s", servers)
    client_names = numbered("clients", "c", clients, least=0)
    server_class = server or READS[reads]
    client_class = client or Client
    quorum = Majority(frozenset(server_names))
    processes: dict[Address, Process] = {}
    for name in server_names:
        processes[name] = server_class(
            quorum=quorum, first=server_names[0], snapshot_every=snapshot_every
        )
    for name in client_names:
        processes[name] = client_class(servers=server_names)
    invariants = (*INVARIANTS, order_of_each_primary) if primary_order else INVARIANTS
    return Cast(
        NAME,
        processes,
        _requests(client_names, wishes, calls),
        invariants,
        parameters=parameters,
        eventually=EVENTUALLY,
        stands_for=stands_for,
    )


def _check_options(
    reads: str, snapshot_every: int, wishes: tuple[str, ...], calls: int
) -> None:
    """Raise ValueError if one of these parameters of the cast is not allowed."""
    refuse_unless(
        reads in READS, f"reads must be one of {', '.join(READS)}, not {reads}"
    )
    refuse_unless(
        snapshot_every >= 0,
        f"snapshot_every must be 0 (never) or more slots, not {snapshot_every}",
    )
    # `wishes` are the names of the operations that the clients request, such as "add".
    unknown = [name for name in wishes if name not in WISHES]
    refuse_unless(
        not unknown, f"wishes are of {', '.join(WISHES)}; not {', '.join(unknown)}"
    )
    refuse_unless(
        1 <= calls <= 100, f"calls must be 1 to 100 for each client, not {calls}"
    )


def _requests(
    clients: tuple[Address, ...], operation_names: tuple[str, ...], calls: int
) -> tuple[tuple[Address, Call], ...]:
    """Deal the operations to the clients in turn, until each has so many `calls`.

    The operations repeat if there are too few. Without any, there are no requests.
    """
    turns = zip(clients * calls, cycle(operation_names), strict=False)
    return tuple((client, Call(WISHES[name])) for client, name in turns)


def stands_for(announcement: object, decision: object) -> bool:
    """Whether `announcement` installs a snapshot that contains the decided command.

    A replica that installs a snapshot has the effect of every command in it, although
    it never applies them. So its announcement counts as making that `decision`, too.
    """
    return (
        isinstance(announcement, Installed)
        and isinstance(decision, Chosen)
        and decision.slot <= announcement.slot
    )


# -- costs of a command, while one leader leads and nothing fails ----------------------
# Phase 1 has been done once for all slots. So the cost of a command is "the cost of
# executing only phase 2": Lamport, Paxos Made Simple (2001), section 3. The command is
# chosen and answered after two message delays. The other servers learn it one delay
# later, from a Commit or from the next proposal.

UNTIL_ALL_KNOW = 3
"""The message delays until all servers know a command: Accept, Accepted and Commit."""


def command_cost(servers: int) -> Cost:
    """The cost of a single command.

    The leader exchanges Accept, Accepted and Commit with each follower, and every
    server forces its vote to disk.
    """
    followers = servers - 1
    return Cost(3 * followers, forced=servers, delays=UNTIL_ALL_KNOW, round_trips=1)


def pipelined_command_cost(servers: int) -> Cost:
    """The extra cost of one more command at the same time.

    It needs no Commit of its own, because the next proposal says what is chosen.
    """
    followers = servers - 1
    return Cost(2 * followers, forced=servers, delays=0, round_trips=0)


def read_cost(servers: int) -> Cost:
    """The cost of a read by read index: Confirm and Confirmed for each follower."""
    followers = servers - 1
    return Cost(2 * followers, forced=0, delays=0, round_trips=1)


REQUESTS: dict[str, Callable[[int], Cost]] = {
    "a write": command_cost,
    "a read in the log": command_cost,
    "a read by read index": read_cost,
    # Heartbeats renew the lease whether or not there are reads, so a read adds nothing.
    "a read by lease": lambda servers: Cost(0, forced=0, delays=0, round_trips=0),
}
"""The requests whose cost can be measured, each with its formula."""


def some_commands(
    servers: int, commands: int, *, wish: str = "add", reads: str = "log"
) -> Cast:
    """A cast for measuring costs. It has no clients: s1 gets the requests directly.

    There are `commands` requests, each for the operation whose name is `wish`.
    """
    servers_only = cast(servers, clients=0, reads=reads)
    requests = tuple(
        ("s1", Request(CLIENT, number, WISHES[wish]))
        for number in range(1, commands + 1)
    )
    return replace(servers_only, requests=requests)


def one_request(variant: str, servers: int) -> Cast:
    """A cast with one of the `REQUESTS`, to measure its cost once there is a leader."""
    ways_to_read = {"a read by read index": "index", "a read by lease": "lease"}
    reads = ways_to_read.get(variant, "log")
    operation = "add" if variant == "a write" else "get"
    return some_commands(servers, 1, wish=operation, reads=reads)
