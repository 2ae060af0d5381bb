"""Faults that happen at random moments of a seeded run. `sim.faults` defines what each fault means.

Each function here chooses the nodes or links that a fault hits, and schedules their repair. The run's `FaultProfile`
says how often each kind of fault happens. Message loss, delays and slow disks are not here, because `simulation` draws
them separately for each message and each write.
"""

from collections.abc import Callable, Iterable, Sequence

from consensus_lab.check.fuzz.simulation import SIDE_EFFECT, ConnectionRun, FuzzRun
from consensus_lab.kernel import Address
from consensus_lab.sim import Partition
from consensus_lab.sim.network import Link


def start_faults(run: FuzzRun) -> None:
    """Schedule the recurring faults of the run's profile, and crash the nodes that are to start late."""
    for server in run.profile.late:
        run.crash(server, "late")
        run.monitor.check()
    for kind, rate in run.profile.rates.items():
        _schedule_next(run, kind, rate.gap, rate.times)


def _schedule_next(run: FuzzRun, kind: str, mean_gap: int, times_left: int) -> None:
    """Schedule the next occurrence of a recurring fault. When it happens, it schedules the one after it."""

    def inject_and_reschedule(run: FuzzRun, times_left: int) -> None:
        if run.faults_enabled:
            inject_fault = INJECT[kind]
            inject_fault(run)
            _schedule_next(run, kind, mean_gap, times_left)

    if times_left:
        gap = mean_gap // 2 + run.random_below(mean_gap)  # from 0.5 to 1.5 times the mean
        run.schedule(inject_and_reschedule, times_left - 1, after=gap)


def shuffled[T](values: Iterable[T], run: FuzzRun) -> list[T]:
    """Return the values in a random order, which is drawn from the run's random numbers."""
    remaining = list(values)
    result = []
    while remaining:
        index = (run.random_bits() * len(remaining)) >> 32  # `random_below`, inlined for speed
        result.append(remaining.pop(index))
    return result


# -- faults of nodes ---------------------------------------------------------------------------------------------------


def leaders(run: FuzzRun, servers: Iterable[Address]) -> list[Address]:
    """Return the servers among `servers` that are up and consider themselves the leader."""
    # `getattr` covers a crashed server, whose process is None, and a user's `leads` that raises an AttributeError.
    return [server for server in servers if getattr(run.states[server].process, "leads", False)]


def servers_up(run: FuzzRun) -> list[Address]:
    """Return the servers that are up. Only these nodes can crash, because no fault stops a client."""
    return [server for server in run.servers if run.is_up(server)]


def crash_one(run: FuzzRun, candidates: Sequence[Address], kind: str) -> None:
    """Crash a random one of the candidates, if there is any."""
    if candidates:
        victim = candidates[run.random_below(len(candidates))]
        run.crash(victim, kind)


def wipe(run: FuzzRun) -> None:
    """Crash a random server that has written something, and let it restart with an empty disk."""
    writers = [server for server in servers_up(run) if run.journals[server].items]
    if writers:
        victim = writers[run.random_below(len(writers))]
        run.crash(victim, SIDE_EFFECT)
        run.monitor.check()
        run.wipe(victim)


def rolling_restart(run: FuzzRun, servers: Sequence[Address]) -> None:
    """Restart the servers one by one, as for an upgrade. Each goes down when the previous one is back."""
    if not servers or not run.faults_enabled:
        return
    downtime = 0
    is_up = bool(run.states[servers[0]].process)  # another fault may have crashed it already
    if is_up:
        downtime = run.crash(servers[0], "rolling")  # this also schedules the restart
    run.schedule(rolling_restart, servers[1:], after=downtime)


def fail_power(run: FuzzRun) -> None:
    """Crash all servers at once."""
    for server in servers_up(run):
        run.crash(server, "power")
        run.monitor.check()  # the invariants must hold after each single crash


def pause(run: FuzzRun) -> None:
    """Pause one of the running servers for a while."""
    running = [server for server in run.servers if server not in run.absent]  # neither down nor paused
    if running:
        victim = running[run.random_below(len(running))]
        run.pause(kind="pause", nodes=[victim])
        run.schedule(FuzzRun.resume, victim, after=run.random_outage())


# -- faults of links ---------------------------------------------------------------------------------------------------


def cut(run: FuzzRun) -> None:
    """Cut the link from a random node to one other node, or all of that node's outgoing links."""
    sender, *others = shuffled(run.states.keys(), run)
    cuts_all = run.random_below(2) == 1
    receivers = others if cuts_all else others[:1]
    cut_links(run, "cut", [(sender, receiver) for receiver in receivers])


def cut_links(run: FuzzRun, kind: str, links: Sequence[Link]) -> None:
    """Cut these links for a while. Each link counts as one fault, so the run's limit of faults may spare some."""
    working_links = [link for link in links if link not in run.cuts]
    faults_left = run.profile.most_faults - run.faults
    newly_cut = run.cut(kind, working_links[:faults_left])
    run.schedule(FuzzRun.heal, newly_cut, after=run.random_outage())


PARTITION_SHAPES = ("one node alone", "two groups", "bridge", "ring of majorities")


def partition(run: FuzzRun) -> None:
    """Partition the network for a while. The bridge and the ring of majorities are Jepsen's partial partitions.

    If the cast has too few nodes for the shape that is drawn, it is split into two groups instead.
    """
    nodes = shuffled(run.states.keys(), run)
    shape = PARTITION_SHAPES[run.random_below(len(PARTITION_SHAPES))]
    if shape == "bridge" and len(nodes) > 2:
        cut_links(run, "partition", bridge(nodes))
    elif shape == "ring of majorities" and len(nodes) > 3:
        cut_links(run, "partition", majorities_ring(nodes))
    elif len(nodes) > 1:
        group_size = 1 if shape == "one node alone" else 1 + run.random_below(len(nodes) - 1)
        newly_cut = separate(run, "partition", nodes[:group_size], nodes[group_size:])
        if newly_cut:
            run.schedule(FuzzRun.heal, newly_cut, after=run.random_outage())


def separate(run: FuzzRun, kind: str, side: Sequence[Address], others: Sequence[Address]) -> Sequence[Link]:
    """Cut all links between two groups, as a single fault. Return the links that were not cut already."""
    outgoing = [(inside, outside) for inside in side for outside in others]
    incoming = [(outside, inside) for inside, outside in outgoing]
    newly_cut = [link for link in outgoing + incoming if link not in run.cuts]
    if newly_cut:
        groups = (frozenset(side), frozenset(others))
        run.inject(kind, Partition, [(groups,)])  # records and counts the one fault `Partition(groups)`
        run.cuts.update(newly_cut)
    return newly_cut


def links_between(side: Sequence[Address], others: Sequence[Address]) -> list[Link]:
    """Return the links in both directions between every node of one group and every node of the other."""
    links = []
    for inside in side:
        for outside in others:
            links.append((inside, outside))
            links.append((outside, inside))
    return links


def bridge(nodes: Sequence[Address]) -> Sequence[Link]:
    """Return the links to cut so that the nodes form two halves, and only the first node can still reach both."""
    others = nodes[1:]
    middle = len(others) // 2
    return links_between(others[:middle], others[middle:])


def majorities_ring(nodes: Sequence[Address]) -> Sequence[Link]:
    """Return the links to cut so that every node hears from a majority, but no two nodes from the same majority.

    The nodes form a ring, and each hears only itself and the nodes just after it. Of the five nodes a to e, a hears
    a, b and c, while e hears e, a and b.
    """
    majority = len(nodes) // 2 + 1
    links = []
    for receiver_index, receiver in enumerate(nodes):
        for sender_index, sender in enumerate(nodes):
            distance_along_ring = (sender_index - receiver_index) % len(nodes)
            if distance_along_ring >= majority:
                links.append((sender, receiver))
    return links


class Swizzle:
    """Cuts some nodes off one by one, and reconnects them one by one in another order (FoundationDB's swizzle-clog)."""

    def __init__(self, run: FuzzRun) -> None:
        """Pick the victims, and schedule the isolation and the reconnection of each."""
        self._isolated_nodes: set[Address] = set()
        self._cut_links: set[Link] = set()

        all_nodes = shuffled(run.states.keys(), run)
        victim_count = 1 + run.random_below(len(all_nodes))
        victims = all_nodes[:victim_count]
        reconnection_order = shuffled(victims, run)
        delay = 0
        for victim in victims:
            run.schedule(self._isolate, victim, after=delay)
            delay += run.random_outage()
        for victim in reconnection_order:
            run.schedule(self._reconnect, victim, after=delay)
            delay += run.random_outage()

    def _isolate(self, run: FuzzRun, victim: Address) -> None:
        if run.faults_enabled:
            self._isolated_nodes.add(victim)
            peers = [peer for peer in run.states if peer != victim]
            self._cut_links.update(separate(run, "swizzle", [victim], peers))

    def _reconnect(self, run: FuzzRun, victim: Address) -> None:
        """Heal the links between the victim and all nodes that are no longer isolated."""
        self._isolated_nodes.discard(victim)
        healed = sorted(link for link in self._cut_links if self._isolated_nodes.isdisjoint(link))
        self._cut_links.difference_update(healed)
        run.heal(healed)


def reset(run: FuzzRun, kind: str = "reset") -> None:
    """Break the connection between two random nodes that are up. The kind is "reset" or "half-open"."""
    nodes_up = [address for address in run.states if run.is_up(address)]
    if len(nodes_up) > 1 and isinstance(run, ConnectionRun):
        a, b = shuffled(nodes_up, run)[:2]
        if kind == "half-open":
            # The cut holds b's `Disconnected` back, so b believes for a while that the connection still works.
            cut_links(run, SIDE_EFFECT, [(a, b)])
        run.reset(kind, a, b)


INJECT: dict[str, Callable[[FuzzRun], object]] = {
    "crash": lambda run: crash_one(run, servers_up(run), "crash"),
    "leader": lambda run: crash_one(run, leaders(run, run.servers), "leader"),
    "rolling": lambda run: rolling_restart(run, shuffled(run.servers, run)),
    "power": fail_power,
    "pause": pause,
    "cut": cut,
    "partition": partition,
    "swizzle": Swizzle,  # its constructor schedules the whole fault
    "reset": reset,
    "half-open": lambda run: reset(run, "half-open"),
    "wipe": wipe,
}
"""For each kind of recurring fault, the function that injects it once."""
