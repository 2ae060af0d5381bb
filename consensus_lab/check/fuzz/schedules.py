"""Named schedules, which say what faults the seeds of a run in phases have. The module `phases` plays such a run.

`fault_profile.profile_of` enables each kind of fault at random, so most seeds have many kinds. That is the wrong way to
find a bug that takes four exact faults in a row, because any other fault spoils the order. So a schedule lists *mixes*,
each with a few kinds that work well together, and a seed plays one of the mixes. Figure 8 of the Raft paper is an
example. Random crashes and partitions do not find it in a thousand seeds, but `cut-writer` with `cut-answerer` needs
about ten.

The faults here are also shorter and closer together than those of `fault_profile`. A run has only a few seconds for
them, and a cluster that is broken all the time commits nothing that it could lose.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any, NamedTuple

from consensus_lab.check.fuzz.fault_profile import (
    CERTAIN,
    CRASHES_AND_RESETS,
    KINDS,
    RECURRING,
    FaultProfile,
    Rate,
    all_durations,
    durations,
    in_order,
    profile_from,
    random_states,
    refuse_unsimulated,
    withstood,
)
from consensus_lab.kernel import Cast
from consensus_lab.sim.chance import Exponential, Stream, Uniform
from consensus_lab.sim.machine import microseconds

PATIENCE = 20.0
"""The seconds within which a service must answer once the faults are over."""
LONG_PATIENCE = 120.0
"""The seconds within which a cast without a service must reach its goals. It allows for ZooKeeper's long timers."""


class Mix(NamedTuple):
    """The kinds of faults of one seed: all kinds in `always`, and each kind in `sometimes` with probability 2/5."""

    always: tuple[str, ...] = ()
    sometimes: tuple[str, ...] = ()

    @classmethod
    def of(cls, always: str = "", sometimes: str = "") -> Mix:
        """Make a mix from names that are separated by spaces, as in `Mix.of("crash lazy-disk", "power")`."""
        return cls(tuple(always.split()), tuple(sometimes.split()))


@dataclass(frozen=True)
class Schedule:
    """The faults and deadlines of a campaign's runs. Kinds that a cast does not claim to withstand are left out."""

    name: str
    sentence: str  # a description for the user
    mixes: tuple[Mix, ...]  # each seed draws one of these
    seconds: tuple[float, ...] = (1.0, 2.5, 5.0)  # for how long faults happen; each seed draws one of these
    # Whether a minority of the servers may stay down after the faults, so that the majority must make progress alone.
    # None leaves that to the cast's service.
    minority_down: bool | None = None
    patience: float | None = None  # the virtual seconds after the faults within which progress is demanded
    steps: int | None = None  # the faults end after this many events, even if their time is not up
    most_events: int = 20_000  # the limit of events in one phase, which ends a flood of messages
    is_wanted: bool = False  # whether the user has asked for exactly these kinds, so that none is left out

    @classmethod
    def of_menu(cls, menu: Sequence[str]) -> Schedule:
        """Make a schedule in which each seed enables a random subset of these kinds."""
        kinds = tuple(menu)
        random_subset = Mix(sometimes=kinds)
        # If there are only a few kinds, a third of the seeds enable all of them.
        third_mix = Mix(always=kinds, sometimes=kinds) if len(kinds) < 4 else random_subset
        mixes = (random_subset, random_subset, third_mix)
        # After the faults, servers may be kept down only if the user has asked for crashes.
        has_crashes = any("crash" in kind or kind in ("power", "leader") for kind in kinds)
        minority_down = None if has_crashes else False  # None leaves it to the service, and False forbids it
        return cls(name="", sentence="", mixes=mixes, minority_down=minority_down, is_wanted=True)

    @classmethod
    def of_json(cls, stored: Mapping[str, Any]) -> Schedule:
        """Restore a schedule whose `vars` were stored as JSON, which has turned its tuples into lists."""
        mixes = tuple(Mix(tuple(always), tuple(sometimes)) for always, sometimes in stored["mixes"])
        return replace(cls(**stored), mixes=mixes, seconds=tuple(stored["seconds"]))

    def patience_with(self, cast: Cast) -> float:
        """Return the seconds within which this cast must make progress after the repair."""
        if self.patience is not None:
            return self.patience
        return PATIENCE if cast.service else LONG_PATIENCE

    def kinds_for(self, cast: Cast) -> tuple[str, ...]:
        """Return all kinds of faults that a seed of this cast can have.

        Unless the user has asked for exactly these kinds, those that the protocol does not claim to withstand are left
        out. Raises BadInput if every mix is built on a fault that the cast does not simulate.
        """
        if all(CRASHES_AND_RESETS.intersection(mix.always) for mix in self.mixes):
            refuse_unsimulated(cast, CRASHES_AND_RESETS)
        mentioned: list[str] = []
        for mix in self.mixes:
            mentioned += mix.always
            mentioned += mix.sometimes
        kinds = in_order(sorted(mentioned))
        return kinds if self.is_wanted else withstood(cast, kinds)

    def spares_a_minority(self, cast: Cast) -> bool:
        """Whether the cast must make progress while a minority of its servers is down."""
        if self.minority_down is not None:
            return self.minority_down
        return cast.service is not None and not cast.service.needs_all


# -- the built-in schedules --------------------------------------------------------------------------------------------
# `Mix.of("a b", sometimes="c")` enables the faults a and b in every seed, and c in some. `fault_profile.KINDS`
# describes each fault. Many names say what happens to whom: "cut-writer" cuts off a server that has just written a
# record, and "crash-sender" crashes a server that has just sent a message.

LOSS = Mix.of("loss duplication reset", sometimes="delay half-open reach")
CRASHES = (
    Mix.of("crash lazy-disk", sometimes="power leader crash-writer"),
    Mix.of("crash-writer crash-sender lazy-disk", sometimes="power"),
    Mix.of("power lazy-disk", sometimes="crash-sender"),
)
PARTITIONS = Mix.of("partition", sometimes="cut hold skew reach race")
# An *aimed* fault strikes at a critical moment, and its name says what happens to whom. For example, "cut-writer" cuts
# off a server that has just written, and "cut-answerer" one that has just answered a client. With "reach", a request
# misses some servers. With "hold", messages wait behind a cut link, and with "echo" old ones arrive again. "skew" and
# "race" bias the timers. `fault_profile.KINDS` describes them all.
AIMED_MIXES = (
    # These two find a leader that commits an entry of an earlier leader by counting its copies.
    Mix.of("cut-writer cut-answerer reach", sometimes="skew"),
    Mix.of("cut-writer cut-answerer reach hold", sometimes="cut-announcer"),
    # This finds a leader that counts an old acknowledgment.
    Mix.of("cut-writer echo skew", sometimes="cut-answerer cut-announcer"),
    # This finds a server that votes twice.
    Mix.of("cut-starter crash-sender reach", sometimes="race"),
    # These make elections overlap, and isolate a server that has just decided.
    Mix.of("cut-starter race hold reach", sometimes="cut-answerer delay"),
    Mix.of("race partition hold", sometimes="loss reset delay crash-writer"),
    Mix.of("cut-announcer lazy-disk", sometimes="cut-writer crash-sender crash-writer"),
)
# Each of these mixes of faults is designed to expose one typical bug.
COMBINED_MIXES = (
    # This finds an acknowledgment that is sent before its record is on disk.
    Mix.of("crash-unwritten slow-disk"),
    # This finds records that are written in the wrong order.
    Mix.of("tear cut-answerer lazy-disk", sometimes="leader"),
    # This finds two leaders in the same round.
    Mix.of("cut-starter cut-winner crash-voter", sometimes="cut-answerer"),
    # This loses a leader that has only just been elected.
    Mix.of("cut-writer cut-answerer cut-winner"),
    # This finds a candidate that counts an old vote.
    Mix.of("delay-voter", sometimes="cut-starter"),
    # This finds a hole in a log.
    Mix.of("reset-writer", sometimes="crash-unwritten lazy-disk"),
    # This lets a server come back with a higher round than the leader's.
    Mix.of("cut-follower"),
)
ANY = Mix.of(
    sometimes="loss duplication delay reset crash power pause partition cut-writer cut-answerer cut-starter "
    "crash-writer echo hold reach lazy-disk skew race"
)
ALL_MIXES = (*AIMED_MIXES, LOSS, *CRASHES, PARTITIONS, ANY, ANY, *COMBINED_MIXES)
# A protocol between groups seldom notices a crash, which its group masks. What it must cope with are messages that are
# lost, repeated and overtaken by much later ones.
BAD_NETWORKS = (
    Mix.of("loss duplication delay", sometimes="reset"),
    Mix.of("echo delay", sometimes="slow-links"),
    Mix.of("duplication slow-links", sometimes="loss slow-node"),
    Mix.of("cut hold", sometimes="duplication delay pause partition"),
)

SCHEDULES: Mapping[str, Schedule] = {
    schedule.name: schedule
    for schedule in (
        Schedule("calm", "no faults", (Mix(),), seconds=(1.0, 2.5), minority_down=False),
        Schedule("leader", "the leader crashes repeatedly", (Mix.of("leader"),), seconds=(2.5, 5.0)),
        Schedule(
            "loss", "messages are lost, duplicated and delayed, and connections break", (LOSS,), minority_down=False
        ),
        Schedule("crashes", "servers crash, and their disks lose records that were not forced", CRASHES),
        Schedule("partitions", "the network is partitioned and holds messages back", (PARTITIONS,)),
        Schedule("aimed", "targeted faults that react to what a server has just written or answered", AIMED_MIXES),
        Schedule("ambush", "targeted faults that hit a leader and its voters together", COMBINED_MIXES),
        Schedule("mixed", "all of these, separately and combined", ALL_MIXES),
        Schedule(
            "groups",
            "like mixed, but longer, and half of the seeds lose, duplicate and delay messages",
            ALL_MIXES + BAD_NETWORKS * (len(ALL_MIXES) // len(BAD_NETWORKS)),
            seconds=(2.5, 5.0, 10.0),
        ),
    )
}


def usual_schedule(cast: Cast) -> Schedule | None:
    """Return the schedule that the commands use by default.

    A service is the part of a cast that makes up requests and judges progress. A cast without one gets no schedule,
    because a schedule would make each of its seeds give a different run than it does without.
    """
    if cast.service is None:
        return None
    return SCHEDULES["groups" if cast.groups else "mixed"]


# -- what a seed draws from a schedule ---------------------------------------------------------------------------------
# The distributions are in seconds, and the integers in microseconds.

OUTAGES = all_durations(Uniform(0.005, 0.1), Uniform(0.05, 0.5), Uniform(0.3, 1.5))
"""How long a node stays down or paused, or a link stays cut."""
PARTITION_OUTAGES = all_durations(Uniform(0.1, 0.8), Uniform(0.5, 2.0))
"""The longer outages of a seed with partitions. A partition that ends before any timer has fired changes little."""
OVERTAKING = durations(Exponential(0.03, 0.002))
"""Latencies that vary so much that messages often overtake each other."""
LAZY_DISK = durations(Uniform(0.002, 3.0))
"""How long a lazy disk takes for records that nothing waits for."""
GAPS = (300_000, 1_000_000)
"""The mean time between two occurrences of a recurring fault."""
QUICK_GAPS = (20_000, 100_000, 500_000)
"""The shorter gaps for a cast with only one or two requests, which finishes its work soon after they arrive."""
GAP_FACTORS = {"power": 3, "rolling": 3, "swizzle": 3}
"""These kinds disturb many servers, so their gaps are this many times as long."""


class SeedPlan(NamedTuple):
    """All that a seed draws before its run begins. Probabilities go from 0 to CERTAIN, and times are microseconds."""

    schedule: Schedule
    profile: FaultProfile
    duration: int  # for how long faults happen
    # An aimed fault waits for a critical moment, such as a write. It then strikes with this probability.
    strike_probability: int
    request_gap: int  # the mean time between two requests
    loses_a_minority: bool  # whether a minority of the servers stays down after the repair


def plan_of(seed: int, cast: Cast, schedule: Schedule, possible: Sequence[str]) -> SeedPlan:
    """Draw the plan of a seed from a schedule. `possible` has the kinds of faults that the cast can have.

    Do not reorder the draws from `stream`, here or in the functions that this one calls. A seed that somebody has
    written down would then give a different run.
    """
    # The seed gives independent random states: one for general settings, one for this plan, and one for each kind.
    general_state, plan_state, *states_of_kinds = random_states(seed, 2 + len(KINDS))
    stream = Stream(plan_state)

    mix = _pick(stream, schedule.mixes)
    enabled = set(mix.always)
    for kind in mix.sometimes:
        if stream.below(5) < 2:  # with probability 2/5
            enabled.add(kind)
    enabled.intersection_update(possible)

    duration = microseconds(_pick(stream, schedule.seconds))
    strike_probability = _pick_probability(stream, (0.3, 0.6, 0.9))
    if "echo" in enabled and "echo" in mix.always:
        # The fault `echo` delivers old messages once more. That does harm only after several changes of the leader,
        # which take much time and many faults.
        duration = microseconds(max(schedule.seconds))
        strike_probability = round(0.9 * CERTAIN)

    # Each enabled kind of fault draws its settings from a random stream of its own.
    streams = {kind: Stream(state) for kind, state in zip(KINDS, states_of_kinds, strict=True) if kind in enabled}
    basic_profile = profile_from(general_state, streams, cast)
    profile = _profile_for_phases(basic_profile, cast, enabled, duration, stream)
    request_gap = microseconds(_pick(stream, (0.03, 0.15, 0.5)))
    # If the cast must make progress without a minority of its servers, half of the seeds test that.
    loses_a_minority = schedule.spares_a_minority(cast) and stream.below(2) == 1
    return SeedPlan(schedule, profile, duration, strike_probability, request_gap, loses_a_minority)


def _profile_for_phases(
    basic: FaultProfile, cast: Cast, enabled: Collection[str], duration: int, stream: Stream
) -> FaultProfile:
    """Fit the faults of a basic profile into a run of this duration, and add the settings of the aimed faults.

    `enabled` has the names of this seed's faults. A fault that is not enabled gets the probability 0.
    """
    # A cast with only one or two requests is soon done, so its faults must be short and close together.
    requests_keep_coming = _requests_keep_coming(cast, stream)
    servers_in_random_order = sorted(cast.servers, key=lambda _: stream.bits())
    ranks = {server: rank for rank, server in enumerate(servers_in_random_order)}

    needs_long_outages = "partition" in enabled and requests_keep_coming
    outage = _pick(stream, PARTITION_OUTAGES if needs_long_outages else OUTAGES)

    rates = {}
    for kind in RECURRING:  # these faults happen up to `times` times, on average `gap` microseconds apart
        if kind not in enabled:
            continue
        gap_factor = GAP_FACTORS.get(kind, 1)
        if requests_keep_coming:
            rates[kind] = Rate(gap=_pick(stream, GAPS) * gap_factor, times=20)
        else:
            rates[kind] = Rate(gap=_pick(stream, QUICK_GAPS) * gap_factor, times=basic.rates[kind].times)

    # Loss brings reordering with it, unless `slow-links` has already chosen the latencies.
    reorders_messages = "loss" in enabled and "slow-links" not in enabled
    return replace(
        basic,
        latency=OVERTAKING if reorders_messages else basic.latency,
        outage=outage,
        rates=rates,
        latest_request=duration if requests_keep_coming else min(duration, basic.latest_request),
        # Progress is tested with requests that come after the faults. A service can make up new ones. Without a
        # service, a third of the cast's fixed requests are saved for that time.
        late_requests=0 if cast.service else len(cast.requests) // 3,
        hold=round(0.8 * CERTAIN) if "hold" in enabled else 0,  # a message waits behind a cut link
        # With the fault `reach`, a request misses each server with this probability.
        unheard=_pick_probability(stream, (0.0, 0.3, 0.6)) if "reach" in enabled else 0,
        lazy_disk=LAZY_DISK if "lazy-disk" in enabled else (),  # records that are not forced stay unwritten for long
        race=_pick_probability(stream, (0.5, 0.8)) if "race" in enabled else 0,  # several timers fire together
        ranks=ranks if "skew" in enabled else {},  # which servers draw the short timer waits
    )


def _requests_keep_coming(cast: Cast, stream: Stream) -> bool:
    """Whether the cast has work throughout a run: its service can make new requests, or it has more than two."""
    if cast.service is None:
        return len(cast.requests) > 2
    trial_request = cast.service.request(cast, len(cast.requests) + 1, stream.below)
    return bool(trial_request)


def _pick[T](stream: Stream, values: Sequence[T]) -> T:
    """Pick one of the values at random."""
    return values[stream.below(len(values))]


def _pick_probability(stream: Stream, probabilities: Sequence[float]) -> int:
    """Pick one of the probabilities at random, and convert it to the scale of CERTAIN."""
    return round(_pick(stream, probabilities) * CERTAIN)
