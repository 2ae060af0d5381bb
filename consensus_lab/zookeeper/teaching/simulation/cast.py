"""Makes the cast, which is the set of processes in a simulated run: the server `zk`, and the clients c1, c2 ...

All clients run the same recipe, or wait for commands, unless a workload gives each its own job. The docstring of `cast`
explains its parameters, and is also shown in the book's reference.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

from consensus_lab.kernel import Address, Cast, Context, Links, Process
from consensus_lab.kernel.cast import non_defaults, numbered, refuse_unless
from consensus_lab.zookeeper.client.recipe_files import declared
from consensus_lab.zookeeper.teaching.simulation.called import CalledZooKeeperClient, Caller, UnorderedZooKeeperServer
from consensus_lab.zookeeper.teaching.simulation.client_process import LateClient, ZooKeeperClient
from consensus_lab.zookeeper.teaching.simulation.invariants import EVENTUALLY, invariants_for, no_error
from consensus_lab.zookeeper.teaching.simulation.live_client import LiveClient
from consensus_lab.zookeeper.teaching.simulation.live_server import Detail, LiveServer
from consensus_lab.zookeeper.teaching.simulation.messages import Tick
from consensus_lab.zookeeper.teaching.simulation.replaced_parts import classes_in, server_parts
from consensus_lab.zookeeper.teaching.simulation.server_process import ZooKeeperServer
from consensus_lab.zookeeper.teaching.simulation.store_process import Store
from consensus_lab.zookeeper.teaching.simulation.workloads import (
    LateWorkloadClient,
    Workload,
    WorkloadClient,
    WorkloadServer,
)
from consensus_lab.zookeeper.wire.paths import is_valid

NAME = "zookeeper"
SERVER: Address = "zk"
STORE: Address = "store"
STORES = ("plain", "fenced")
"""The types of store outside ZooKeeper. Only a fenced one refuses the writes of an earlier holder of a lock."""

# `scenarios.targets` looks the next two names up. Each is a list of default parameters for `cast`.
LOAD = (("recipe", "consensus_lab.zookeeper.recipes.locks:exclusive"),)
"""The default recipe for a search or random runs."""

SEARCH = (("bare", "yes"),)
"""The parameters that the model checker adds to a cast, unless it is to try failures of connections or nodes."""


# Three things that the docstring leaves out: `part` is a student's class that replaces its base class in the server or
# the client. And with a `caller`, the server lists children in no particular order, which a recipe must cope with.
# A `workload` is a subclass of `Workload`, which sets up the tree, the clients' jobs and the harms of a story.
def cast(
    clients: int = 2,
    *,
    recipe: Callable[..., Any] | None = None,
    nodes: Iterable[str] = (),
    expiries: int = 1,
    store: str = "",
    store_kind: type[Store] | None = None,
    part: type | None = None,
    port_first: bool = False,
    connected: bool = True,
    bare: bool = False,
    buckets: bool = False,
    slow_sync: bool = False,
    snap_count: int = 0,
    caller: type[Caller] | None = None,
    late: int = 0,
    servers: int = 0,
    workload: type | None = None,
) -> Cast:
    """One server or an ensemble of `servers`, and clients that either all run `recipe` or wait for commands.

    The `nodes` exist from the start, and default to the list `NODES` in the recipe's file. `store`, or `STORE` in that
    file, adds a plain or fenced store outside ZooKeeper, and `store_kind` replaces its class. With `port_first`, a
    restarting server wrongly opens its port before it reads its log. With `connected`, the clients' sessions are
    already open. `bare` is for the checker: there are no clocks and no log on disk, and connections never break, but
    `expiries` sessions may expire at any moment. With `buckets`, sessions expire in two-second buckets, and with
    `slow_sync`, a write waits in Sync until the disk reports back. A snapshot is taken after `snap_count` writes. With
    a `caller`, the recipe is a class whose methods are called by `Call` commands. The last `late` clients start only
    when they receive the command `Connect`. Raises ValueError.
    """
    nodes = tuple(nodes)
    parameters = non_defaults(cast, locals())
    all_clients, early_clients = _client_addresses(clients, late)
    if servers:
        return _ensemble(servers, all_clients, early_clients, parameters)
    store = store or _default_store(recipe, store_kind)
    settings = _ClientSettings(recipe, caller, part, bool(store), connected, bare, workload)
    _check_workload(settings, all_clients, early_clients)
    nodes = nodes or _default_nodes(settings)
    _check_parameters(settings, store, nodes)
    detail = _checked_detail(Detail(buckets, slow_sync, snap_count), bare=bare)
    known = early_clients if connected else ()  # the clients whose sessions are open from the beginning
    make_server = _server_maker(settings)
    server = make_server(clients=known, nodes=nodes, expiries=expiries, port_first=port_first, detail=detail)
    processes: dict[Address, Process] = {SERVER: server, **_client_processes(all_clients, early_clients, settings)}
    if store:
        processes[STORE] = (store_kind or Store)(fenced=(store == "fenced"))
    return _cast_with_invariants(processes, parameters, settings)


# -- the parts of a cast -----------------------------------------------------------------------------------------------


class _ClientSettings(NamedTuple):
    """The parameters of `cast` that concern every client."""

    recipe: Callable[..., Any] | None
    caller: type[Caller] | None  # if set, the recipe's methods are called one by one, by `Call` commands
    part: type | None  # a student's class that replaces a part of the client
    has_store: bool  # there is a store outside ZooKeeper, to which the holder of a lock writes
    connected: bool  # the sessions are open from the beginning
    bare: bool  # the run is for the model checker: it has no clocks, and its connections never break
    workload: type[Workload] | None

    @property
    def has_jobs(self) -> bool:
        return self.workload is not None and bool(self.workload.jobs)


def _default_nodes(settings: _ClientSettings) -> tuple[str, ...]:
    """The nodes that exist from the start when the user has not given the parameter `nodes`."""
    if settings.workload and (settings.workload.nodes or settings.has_jobs):
        return tuple(settings.workload.nodes)
    return () if settings.caller else tuple(declared(settings.recipe, "NODES", ()))


def _server_maker(settings: _ClientSettings) -> Callable[..., ZooKeeperServer]:
    """The class of the server that suits these clients, with the parameters that it shares with them."""
    if settings.workload:
        return partial(WorkloadServer, bare=settings.bare, part=settings.part, workload=settings.workload)
    server_class = ZooKeeperServer if settings.caller is None else UnorderedZooKeeperServer
    return partial(server_class, bare=settings.bare, part=settings.part)


def _client_addresses(clients: int, late: int) -> tuple[tuple[Address, ...], tuple[Address, ...]]:
    """Return the addresses of all clients, and of the "early" ones. The last `late` clients wait for a command."""
    addresses = numbered("clients", "c", clients)
    refuse_unless(0 <= late <= clients, f"late must be 0 to {clients}, not {late}")
    return addresses, addresses[: clients - late]


def _client_processes(
    addresses: Sequence[Address], early: Sequence[Address], settings: _ClientSettings
) -> dict[Address, Process]:
    """Make the process of each client. Those in `early` start at once, and the others at the command `Connect`.

    If sessions are open from the beginning, c1 has session 1, c2 has session 2, and so on.
    """
    make_early_client: Callable[..., ZooKeeperClient] = WorkloadClient if settings.workload else ZooKeeperClient
    make_late_client = LateWorkloadClient if settings.workload else LateClient
    if settings.caller is not None:
        _check_caller(settings.caller, settings.recipe, bare=settings.bare)
        make_early_client = partial(CalledZooKeeperClient, caller=settings.caller)

    processes: dict[Address, Process] = {}
    for number, address in enumerate(addresses, 1):
        # A late client waits for the command `Connect`.
        make_client = make_early_client if address in early else make_late_client
        processes[address] = make_client(
            server=SERVER,
            store=STORE if settings.has_store else "",
            opened=number if settings.connected else 0,  # the number of its open session, or 0 for none
            bare=settings.bare,
            part=settings.part,  # a student's class that replaces a part of the client
            **_code_of(address, settings),
        )
    return processes


def _code_of(client: Address, settings: _ClientSettings) -> dict[str, Any]:
    """The fields of a client's process that say what it runs."""
    if settings.workload is None or not settings.has_jobs:
        return {"recipe": settings.recipe}
    job = settings.workload.jobs.get(client)
    if job is None or settings.recipe is None:
        return {"recipe": job}
    return {"recipe": settings.recipe, "job": job}


def _default_store(recipe: Callable[..., Any] | None, store_class: type[Store] | None) -> str:
    """Choose "plain", "fenced" or "" (no store) when the user has not given the parameter `store`.

    The constant STORE in the recipe's file decides. Without it, a user's own `store_class` gets a fenced store.
    """
    store: str = declared(recipe, "STORE", "")
    if store:
        return store
    return "fenced" if store_class else ""


def _cast_with_invariants(
    processes: dict[Address, Process], parameters: dict[str, Any], settings: _ClientSettings
) -> Cast:
    """Make the cast of these processes. A `bare` cast, which has no clocks, can also be checked for a deadlock."""
    # Clients with a recipe stop pinging at its end, and bare ones never ping. Such a cast needs a function with which
    # the board can switch the pings on. Any other cast has them already.
    lacks_pings = settings.recipe is not None or settings.has_jobs or settings.bare
    switch_pings_on = _start_pings if lacks_pings else None
    harms = settings.workload.harms if settings.workload else ()
    return Cast(
        NAME,
        processes,
        invariants=(*harms, no_error) if harms else invariants_for(settings.recipe, bare=settings.bare),
        links=Links.FIFO,
        parameters=parameters,
        eventually=EVENTUALLY,
        heartbeats=switch_pings_on,  # a function for the board to call, or None if the clients ping anyway
    )


def _start_pings(process: Process, ctx: Context) -> None:
    """Switch on the pings that a run has left out, so that clients keep their sessions as real ones do.

    Normally a client stops pinging when its recipe has ended, so that the run comes to an end. The board calls this
    function for every process when a reader lets time pass.
    """
    if isinstance(process, ZooKeeperClient):
        process.stays = True  # it keeps pinging after the end of its recipe
        if process.has_started:
            ctx.set_timer(Tick(), 0)  # the first tick comes at once
    elif isinstance(process, ZooKeeperServer) and process.bare:
        process.expect_pings(ctx)


def _ensemble(servers: int, clients: Sequence[Address], early: Sequence[Address], parameters: dict[str, Any]) -> Cast:
    """The cast of several servers. Their clients only obey commands, so most parameters do not apply."""
    # This is imported late, because a cast with one server starts faster without ZAB.
    from consensus_lab.zookeeper.teaching.simulation.ensemble import ensemble

    unsupported = ", ".join(sorted(parameters.keys() - {"servers", "clients", "late"}))
    refuse_unless(not unsupported, f"an ensemble is for commands on a board: servers does not go with {unsupported}")
    return replace(ensemble(servers, clients, early), protocol=NAME, parameters=parameters)


# -- checking the parameters -------------------------------------------------------------------------------------------
# Each of these functions raises ValueError with a sentence for the user.


def _check_workload(settings: _ClientSettings, clients: Sequence[Address], early: Sequence[Address]) -> None:
    workload = settings.workload
    if workload is None:
        return
    refuse_unless(issubclass(workload, Workload), f"workload must inherit from {Workload.__module__}:Workload")
    refuse_unless(settings.caller is None, "a cast takes either a workload or a caller")
    for client in workload.jobs:
        refuse_unless(client in clients, f"the workload has a job for {client}, which is not among the clients")
    for path, owner in workload.owners.items():
        refuse_unless(settings.connected and owner in early, f"{owner} owns {path}, so it must start with a session")


def _check_parameters(settings: _ClientSettings, store: str, nodes: Iterable[str]) -> None:
    if settings.caller is None and not settings.has_jobs and isinstance(settings.recipe, type):
        refuse_unless(hasattr(settings.recipe, "play"), "a class as the recipe needs an 'async def play(cls, zk)'")
    refuse_unless(store in ("", *STORES), f"store must be one of {', '.join(STORES)}, not {store!r}")
    if settings.part is not None:
        _check_part(settings.part)
    for path in nodes:
        refuse_unless(is_valid(path), f"nodes are paths such as /lock, not {path!r}")


def _check_part(part: type) -> None:
    """Check that a student's class inherits from a class that can be replaced in the server or the client.

    We find those classes by making a sample server and a sample client, and looking at their replaceable objects.
    """
    sample_server = LiveServer(clients=("c1",), paths=(), exact=False)
    sample_client = LiveClient("c1", recipe=None, session=0)
    samples = (*server_parts(sample_server.server), sample_server.connections["c1"], *sample_client.parts)
    classes = tuple(dict.fromkeys(map(type, samples)))  # each class once, in this order
    names = ", ".join(part_class.__name__ for part_class in classes)
    for kind in classes_in(part):
        refusal = f"{kind.__name__} is no part of the server or the client: those are {names}"
        refuse_unless(issubclass(kind, classes), refusal)


def _checked_detail(detail: Detail, *, bare: bool) -> Detail:
    """Return these optional features of the server unchanged, or raise ValueError if the cast cannot have them."""
    refuse_unless(detail.snap_count >= 0, f"snap_count must be 0 or more, not {detail.snap_count}")
    if bare:
        has_only_defaults = detail == Detail()
        refuse_unless(has_only_defaults, "buckets, slow_sync and snap_count need a clock and a disk: use bare=no")
    return detail


def _check_caller(caller: type[Caller], recipe: object, *, bare: bool) -> None:
    refuse_unless(issubclass(caller, Caller), f"caller must inherit from {Caller.__module__}:Caller")
    refuse_unless(isinstance(recipe, type) and not bare, "a caller needs a class as the recipe, and bare=no")
