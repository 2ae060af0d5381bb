"""Chooses which kinds of faults happen in a seed, and how often. This is swarm testing (Groce et al., 2012).

A seed enables each kind of fault with probability 1/2, and also draws its rate and duration, as TigerBeetle's simulator
does. So a bug that needs lost messages but no crashes is not hidden by crashes. A kind that is only a special case of
another, such as a crash of the leader, is enabled in one seed of four. Otherwise hardly any seed would be without a
crash.

The modules `faults`, `aimed`, `plots` and `simulation` carry the faults out.
"""

import sys
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from consensus_lab.kernel import Address, Cast, Links, Process
from consensus_lab.kernel.process import can_lead
from consensus_lab.language.bad_input import BadInput
from consensus_lab.sim.chance import Distribution, Exponential, HeavyTail, Stream, Uniform, openings
from consensus_lab.sim.conditions import DATAGRAM, FSYNC
from consensus_lab.sim.faults import why_never_fails
from consensus_lab.sim.machine import microseconds

# -- the kinds of faults -----------------------------------------------------------------------------------------------

MENU = {
    "loss": "a message is lost",
    "duplication": "a message arrives twice",
    "delay": "a message arrives a second late",
    "slow-links": "messages are slow, and some are very slow",
    "crash": "a node crashes, keeping any number of its unwritten records, and restarts",
    "power": "all nodes crash at once",
    "late": "a node starts late",
    "pause": "a node pauses for a while and keeps its memory",
    "cut": "nothing arrives on one direction of a link, or from one node, for a while",
    "partition": "the network is partitioned into halves, an isolated node, a bridge or a ring of majorities",
    "reset": "a connection is lost with all messages in flight on it",
    "slow-disk": "a disk takes up to a second",
    "slow-node": "a node's disk and inbox become many times slower",
    "clock": "a node's timers take between half and twice their normal time",
    "leader": "the leader crashes repeatedly",
    "rolling": "all nodes restart one after the other",
    "swizzle": "nodes are cut off one by one, and reconnected in another order",
    "half-open": "a connection is lost, and one end notices only after a while",
    "disk-error": "a disk fails to write, so its node crashes",
}
"""The faults that happen at random moments. Unless a run has a `Schedule`, its seed enables some of these.

The random numbers of a kind depend on its position in KINDS. So that old seeds keep their runs, add a new kind only at
the very end of KINDS, and never here.

Three faults are left out, because no process could notice them. A journal is one file, which is read up to the first
record with a wrong checksum. So writes that arrive out of order, and flipped bits at its end, both look like a crash.
And a clock cannot jump, because processes have only timers.
"""

AIMED = {
    "cut-writer": "a server is cut off just when a client's message makes it write",
    "cut-answerer": "a server is cut off just when it has answered a client",
    "cut-announcer": "a server is cut off just when it has announced a decision",
    "cut-starter": "a server that writes when its timer fires reaches only a bare majority",
    "crash-writer": "a server crashes just before or after its disk has written",
    "crash-sender": "a server crashes just when it has sent what waited for its disk",
    "echo": "old messages are delivered again, just when a client's message makes a server write",
    "hold": "messages wait behind a cut link, and arrive when it is repaired",
    "reach": "a request reaches only some of the servers",
    "lazy-disk": "records that were not forced stay unwritten for seconds",
    "skew": "each server's timers use only part of their range",
    "race": "timers with a range fire at the same moment on several servers",
}
"""Faults that are aimed at a vulnerable moment. The module `aimed` injects them, only in runs of `phases.Phases`."""

COMBINED = {
    "crash-unwritten": "the first server that answers is cut off, and those that are still writing crash",
    "tear": "a server crashes between the records that one message made it write, and the sender is cut off",
    "cut-follower": "a server is cut off just when another server's message makes it write",
    "cut-winner": "a server is cut off after another server's message has made it write and then send to several nodes",
    "crash-voter": "with cut-winner: that other server restarts at the same moment",
    "delay-voter": "the answers to a server that wrote when its timer fired arrive about a second late",
    "reset-writer": "a server's connections break just when it sends what a client made it write",
    "reset-midway": "a connection breaks between two messages that a server has sent on it in one step",
}
"""Aimed faults that hit several servers at once, or that depend on an earlier step."""

FAULT_SCRIPTS = {
    "outage": "a server is cut off in the middle of its work, for minutes or hours",
    "hand-over": "bare majorities take turns, and servers crash just after they have been synchronized",
    "rejoin": "a former leader comes back with a longer or conflicting log, and its synchronization is interrupted",
    "late-answers": "a leader gets a follower's answers late, and is cut off when it has acted on them",
    "rivals": "the servers that voted for a new leader restart immediately and elect a second leader",
    "minorities": "a candidate reaches one minority and then another, while the other servers elect a leader",
    "few-copies": "a leader's entries reach only shifting minorities, even when it becomes leader a second time",
    "blackout": "no server reaches any other for a long time, while only some of them know a decision",
    "backlog": "a follower is cut off while the others commit hundreds of entries",
    "old-orders": "a former leader's messages arrive after its successor has also been lost",
    "sleeper": "a paused leader wakes up after it was replaced, and reaches only a server that has just restarted",
}
"""Whole chains of faults in a fixed order. A seed plays at most one of them: see `plots`."""

ON_REQUEST = {"wipe": "a node crashes, loses its disk, and restarts"}
"""Faults that no protocol claims to withstand, so they happen only if somebody names them."""

KINDS = MENU | AIMED | COMBINED | FAULT_SCRIPTS | ON_REQUEST
"""Every kind of fault, with a description of what it does."""

GENERAL_KIND = {
    **dict.fromkeys(("cut-writer", "cut-answerer", "cut-announcer", "cut-starter", "hold"), "partition"),
    **dict.fromkeys(("crash-writer", "crash-sender"), "crash"),
    **dict.fromkeys(COMBINED | FAULT_SCRIPTS, "partition"),
    "crash-voter": "crash",  # an exception to the line above
    "echo": "duplication",
    "reach": "cut",
    "lazy-disk": "slow-disk",
    "skew": "clock",
    "race": "clock",
}
"""For each kind outside MENU, the kind in MENU of which it is a special case. A protocol that claims to withstand the
general kind must also withstand the special one."""

SPECIAL_CASES = frozenset({"leader", "rolling", "swizzle", "half-open", "disk-error"})
"""The kinds in MENU that are just crashes, cuts or resets of a certain node, in a certain order or at a certain time.
"""
ENABLED_ONE_IN = {kind: 4 if kind in SPECIAL_CASES else 2 for kind in MENU}
"""A kind is enabled in one of this many seeds."""

OF_DATAGRAMS = frozenset({"loss", "duplication", "delay", "echo"})
"""The kinds that can happen only on datagram links."""
OF_CONNECTIONS = frozenset({"reset", "half-open"})
"""The kinds that can happen only on connections."""
OF_DISKS = frozenset({
    "slow-disk", "disk-error", "lazy-disk", "cut-writer", "cut-starter", "crash-writer", "echo", "wipe",
})  # fmt: skip
"""The kinds that can happen only to a protocol that writes to a disk."""
CRASHES_AND_RESETS = frozenset({
    "crash", "power", "late", "leader", "rolling", "disk-error", "tear", "wipe", *OF_CONNECTIONS, *FAULT_SCRIPTS,
    *(kind for kind in KINDS if kind.startswith(("crash-", "reset-"))),
})  # fmt: skip
"""The kinds that may crash a node or break a connection."""

RECURRING = (
    "crash", "leader", "rolling", "power", "pause", "cut", "partition", "swizzle", "reset", "half-open", "wipe",
)  # fmt: skip
"""The kinds that happen at random moments. The other kinds in MENU affect a message, a write or the whole run."""
_AIMED_CUTS_AND_CRASHES = [kind for kind in AIMED if kind.startswith(("cut-", "crash-"))]
REACTIONS = (*_AIMED_CUTS_AND_CRASHES, "echo", *COMBINED, *FAULT_SCRIPTS)
"""The kinds that are triggered by what a server has just done."""
COUNTED = ("loss", "duplication", "delay", "late", "disk-error", *RECURRING)
"""The kinds whose occurrences can be counted. The other kinds in MENU only change how long things take."""

# -- the profile of a seed ---------------------------------------------------------------------------------------------

CERTAIN = 1 << 32
"""Probability 1. Probabilities are integers on this scale, so that they can be compared with 32 random bits."""
QUANTILES = 256
"""A distribution of durations is stored as this many quantiles, so that drawing a duration is a table lookup."""
QUANTILE_SHIFT = 24
"""Shifting 32 random bits right by this much leaves 8 bits, which are the index of a quantile."""

Durations = tuple[int, ...]
"""The quantiles of a distribution, in microseconds."""


class Rate(NamedTuple):
    """How often a recurring fault happens."""

    gap: int  # the mean number of microseconds between two occurrences
    times: int  # the number of occurrences


@dataclass(frozen=True)
class FaultProfile:
    """The faults of one seed. Probabilities are on a scale from 0 to CERTAIN, and times are microseconds."""

    kinds: tuple[str, ...]  # the kinds of faults that are enabled
    latency: Durations  # how long a message takes
    disk: Durations  # how long a write takes
    outage: Durations  # how long a node stays down or paused, or a link stays cut
    # A probability is an integer, on a scale on which CERTAIN (2**32) means 1.
    loss: int = 0  # the probability that a datagram is lost
    duplication: int = 0  # the probability that a datagram arrives twice
    delay: int = 0  # the probability that a datagram arrives a second late
    disk_error: int = 0  # the probability that a write fails
    rates: Mapping[str, Rate] = field(default_factory=dict)  # how often each recurring kind happens
    slow_nodes: Mapping[Address, float] = field(default_factory=dict)  # the factor by which a node is slower
    clocks: Mapping[Address, float] = field(default_factory=dict)  # the factor by which a node's clock is faster
    late: tuple[Address, ...] = ()  # the nodes that start late
    latest_request: int = 0  # the cast's requests are submitted at random times before this one
    most_faults: int = sys.maxsize  # the limit for all faults; after it, a message is lost only if it cannot arrive
    late_requests: int = 0  # this many of the cast's last requests are submitted only after all faults have ended
    hold: int = 0  # the probability that a datagram waits behind a cut link instead of being lost
    unheard: int = 0  # the probability that a request does not reach a server
    lazy_disk: Durations = ()  # how long a write takes if nothing waits for it; empty means as long as any other
    race: int = 0  # the probability that a timer fires at the same moment as the timers of other nodes
    # For the fault `skew`: the node with rank 0 always draws the shortest timer waits, rank 1 the next, and so on.
    ranks: Mapping[Address, int] = field(default_factory=dict)


# -- which kinds a cast can have ---------------------------------------------------------------------------------------


def menu_of(cast: Cast, wanted: Sequence[str] | None = None) -> tuple[str, ...]:
    """Return the `wanted` kinds of faults, or by default the kinds that the protocol claims to withstand.

    Raises ValueError if a wanted kind is unknown, or cannot happen on the cast's links or disks.
    """
    if wanted is None:
        return withstood(cast, MENU)
    kinds = in_order(wanted)
    refuse_unsimulated(cast, kinds)
    reasons = impossible_for(cast)
    for kind in wanted:
        if kind in reasons:
            raise ValueError(f"{kind} cannot happen to {cast.protocol}: it {reasons[kind]}")
    return kinds


def in_order(kinds: Sequence[str]) -> tuple[str, ...]:
    """Return these kinds in the order of KINDS, without duplicates. Raises ValueError for an unknown kind."""
    for kind in kinds:
        if kind not in KINDS:
            raise ValueError(f"there is no fault {kind!r}; the faults are {', '.join(KINDS)}")
    return tuple(kind for kind in KINDS if kind in kinds)


def withstood(cast: Cast, kinds: Iterable[str]) -> tuple[str, ...]:
    """Select the kinds of faults that can happen to this protocol setup (`cast`) and that it claims to withstand.

    A claim about a general kind, such as "crash", includes its special cases, such as "crash-writer".
    """
    impossible = set(impossible_for(cast))
    if _why_nothing_fails(cast):
        impossible |= CRASHES_AND_RESETS
    claimed = KINDS if cast.withstands is None else cast.withstands
    selected = []
    for kind in kinds:
        if kind in impossible or kind in ON_REQUEST:
            continue
        if kind in claimed or GENERAL_KIND.get(kind) in claimed:
            selected.append(kind)
    return tuple(selected)


def refuse_unsimulated(cast: Cast, kinds: Iterable[str]) -> None:
    """Raise BadInput if one of these kinds is a crash or a reset, and the cast is too simplified to have those."""
    reason = _why_nothing_fails(cast)
    if reason and not CRASHES_AND_RESETS.isdisjoint(kinds):
        raise BadInput(reason)


def _why_nothing_fails(cast: Cast) -> str | None:
    reasons = (why_never_fails(cast, node) for node in cast.servers)
    return next(filter(None, reasons), None)


def impossible_for(cast: Cast) -> dict[str, str]:
    """Return the kinds of faults that cannot happen to this cast, each with the reason."""
    processes = cast.processes.values()
    reasons = {}

    kinds_of_other_links = OF_CONNECTIONS if cast.links is Links.BAG else OF_DATAGRAMS  # a BAG has datagrams
    for kind in kinds_of_other_links:
        reasons[kind] = f"runs on {cast.links.name} links"

    # A process that writes records must override `restore` to read them back.
    uses_disk = any(type(process).restore is not Process.restore for process in processes)
    if not uses_disk:
        for kind in OF_DISKS:
            reasons[kind] = "writes nothing to a disk"

    if not any(can_lead(process) for process in processes):
        reasons["leader"] = "has no leader"
    return reasons


# -- drawing a profile -------------------------------------------------------------------------------------------------


def durations(distribution: Distribution) -> Durations:
    """Tabulate the quantiles of a distribution, each at the midpoint of its interval of probability."""
    midpoints = [(index + 0.5) / QUANTILES for index in range(QUANTILES)]
    return tuple(microseconds(distribution.seconds(midpoint)) for midpoint in midpoints)


def all_durations(*distributions: Distribution) -> tuple[Durations, ...]:
    """Tabulate the quantiles of several distributions."""
    return tuple(durations(distribution) for distribution in distributions)


CALM = FaultProfile(kinds=(), latency=durations(DATAGRAM), disk=durations(FSYNC), outage=durations(Uniform(0.0, 0.0)))
"""The profile of a run without faults."""

# A seed picks one entry from each of these tables. The distributions are in seconds, and the integers in microseconds.
LATENCIES = all_durations(Uniform(0.005, 0.4), Exponential(0.03, 0.005), Exponential(0.2, 0.005), HeavyTail(0.01, 5))
SLOW_DISKS = all_durations(Uniform(0.01, 0.1), Exponential(0.1, 0.002), Uniform(0.1, 1.0))
OUTAGES = all_durations(Uniform(0.005, 0.1), Uniform(0.05, 0.5), Uniform(0.5, 8.0), Exponential(1.0, 0.1))
LATEST_REQUESTS = (1, 200_000, 2_000_000)
GAPS = (20_000, 100_000, 500_000, 2_000_000)  # between two occurrences of a recurring fault
TIMES = (1, 2, 4, 10)  # how often a recurring fault happens


def random_states(seed: int, count: int) -> tuple[int, ...]:
    """Return `count` random numbers of 64 bits for a seed. Each is the initial state of a separate `Stream`."""
    # `openings(first, count)` derives one state from each of the numbers first, first + 1 and so on. Multiplying the
    # seed by 256 gives each run its own block of these numbers, so that no two runs share a stream.
    return openings(seed << 8, count)


def profile_of(seed: int, cast: Cast, menu: Sequence[str]) -> FaultProfile:
    """Draw the profile of a seed from the kinds of faults in `menu`.

    Each kind has its own stream of random numbers. So removing a kind from the menu does not change what the seed
    draws for the other kinds.
    """
    general_state, *states_of_kinds = random_states(seed, 1 + len(MENU))
    streams = {}
    for kind, state in zip(MENU, states_of_kinds, strict=True):
        die_sides = ENABLED_ONE_IN[kind]
        die_roll = (state * die_sides) >> 64  # scales 64 random bits down to a number from 0 to die_sides - 1
        is_enabled = die_roll == 1  # one side of the die enables the kind
        if is_enabled and kind in menu:
            streams[kind] = Stream(state)
    return profile_from(general_state, streams, cast)


def profile_from(general_state: int, streams: Mapping[str, Stream], cast: Cast) -> FaultProfile:
    """Draw a profile in which exactly the kinds in `streams` are enabled. Each kind draws from its own stream.

    `general_state` is a random number of 64 bits. It determines the settings that belong to no single kind.
    """
    slow_servers = _draw_victims(streams.get("slow-node"), cast)
    servers_with_bad_clocks = _draw_victims(streams.get("clock"), cast)
    late_servers = _draw_victims(streams.get("late"), cast)
    outage_index = (general_state * len(OUTAGES)) >> 64  # scales 64 random bits down to an index
    latest_request_index = Stream(general_state).below(len(LATEST_REQUESTS))
    return FaultProfile(
        kinds=tuple(streams),
        latency=_draw_table(streams.get("slow-links"), LATENCIES, default=CALM.latency),
        disk=_draw_table(streams.get("slow-disk"), SLOW_DISKS, default=CALM.disk),
        outage=OUTAGES[outage_index],
        loss=_draw_probability(streams.get("loss"), at_most=0.3),
        duplication=_draw_probability(streams.get("duplication"), at_most=0.3),
        delay=_draw_probability(streams.get("delay"), at_most=0.2),
        disk_error=_draw_probability(streams.get("disk-error"), at_most=0.1),
        rates={kind: _draw_rate(streams[kind]) for kind in RECURRING if kind in streams},
        # A slow server is 2 to 64 times slower, and a bad clock runs at 0.5 to 2 times the true speed.
        slow_nodes={server: 2.0 ** (1 + 5 * fraction) for server, fraction in slow_servers.items()},
        clocks={server: 0.5 * 4.0**fraction for server, fraction in servers_with_bad_clocks.items()},
        late=tuple(late_servers),
        latest_request=LATEST_REQUESTS[latest_request_index],
    )


def _draw_table(stream: Stream | None, tables: Sequence[Durations], default: Durations) -> Durations:
    """Pick one of the tables of durations. A kind that is not enabled has no stream, and gets the default."""
    if stream is None:
        return default
    return tables[stream.below(len(tables))]


def _draw_probability(stream: Stream | None, at_most: float) -> int:
    """Draw a probability on the scale of CERTAIN. A kind that is not enabled has no stream, and gets 0."""
    if stream is None:
        return 0
    return round(stream.bits() * at_most)  # `bits` is a random number from 0 to CERTAIN - 1


def _draw_victims(stream: Stream | None, cast: Cast) -> dict[Address, float]:
    """Pick each server with probability 2/5, and draw a fraction from 0 to 1 for it. Without a stream, pick none."""
    victims = {}
    if stream is not None:
        for server in cast.servers:
            if stream.below(5) < 2:
                victims[server] = stream.bits() / CERTAIN
    return victims


def _draw_rate(stream: Stream) -> Rate:
    gap = GAPS[stream.below(len(GAPS))]
    times = TIMES[stream.below(len(TIMES))]
    return Rate(gap, times)
