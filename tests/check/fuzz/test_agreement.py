"""The fuzzer runs nodes in one way, and a `World` in another: both agree after every choice of a seed.

`tests/check/test_agreement.py` compares a `World` with the checker in the same way.
"""

from dataclasses import replace
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from consensus_lab.check.engine.freeze import freeze_message, freeze_process
from consensus_lab.check.fuzz.campaign import Statistics
from consensus_lab.check.fuzz.fault_profile import menu_of, profile_of
from consensus_lab.check.fuzz.faults import start_faults
from consensus_lab.check.fuzz.nodes import CachedNodes, Event, NodeEngine, NodesInPlace
from consensus_lab.check.fuzz.phases import MOST_TIME_WITH_FAULTS, Phases, play_plainly
from consensus_lab.check.fuzz.schedules import SCHEDULES, Mix, Schedule, plan_of
from consensus_lab.check.fuzz.simulation import ConnectionRun, DatagramRun, FuzzRun, run_on_links_of
from consensus_lab.check.incremental import InvariantIndex
from consensus_lab.kernel import Address, Cast, Links
from consensus_lab.plugins.catalogue import protocol, protocols
from consensus_lab.protocols import replicated_log
from consensus_lab.sim import Pick, World
from tests.check.fuzz import raft

ENGINES = (CachedNodes, NodeEngine, NodesInPlace)
STEPS = 120
SEEDS = st.integers(0, 2**32)


class Observed(FuzzRun):
    """Writes down its state after every event, with the number of choices so far."""

    def __init__(self, *given: Any, **named: Any) -> None:
        self.seen: list[tuple[int, Any]] = []
        super().__init__(*given, **named)

    def take(self, me: Address, event: Event) -> None:
        super().take(me, event)
        self.observe()

    def crash_keeping(self, *given: Any) -> int:
        down = super().crash_keeping(*given)
        self.observe()
        return down

    def restart(self, me: Address) -> None:
        super().restart(me)
        self.observe()

    def observe(self) -> None:
        if self.trail:  # a node that is kept down from the start does not restart
            self.seen.append((len(self.trail), state_of(self)))


class ObservedDatagrams(Observed, DatagramRun):
    """On datagrams."""


class ObservedConnections(Observed, ConnectionRun):
    """On connections."""


def state_of(run: FuzzRun) -> Any:
    """Everything about a run, except when things will happen."""
    processes = {me: state.process for me, state in run.states.items() if state.process}
    unwritten = {me: state.unwritten for me, state in run.states.items()}
    journals = {me: journal.items for me, journal in run.journals.items()}
    return _all_of(processes, unwritten, journals, run.decisions.items, (run.faults, run.timeouts, run.at_rest))


def state_of_world(world: World) -> Any:
    unwritten = {me: len(machine.unwritten) for me, machine in world.machines.items()}
    journals = {me: world.journal(me) for me in world.machines}
    return _all_of(world.processes, unwritten, journals, world.decisions, (world.faults, world.timeouts, world.at_rest))


def _all_of(processes: Any, unwritten: Any, journals: Any, decisions: Any, counts: Any) -> Any:
    return (
        {me: freeze_process(process) for me, process in processes.items()},
        unwritten,
        {me: tuple(map(freeze_message, journal)) for me, journal in journals.items()},
        [(me, freeze_message(value)) for me, value in decisions],
        counts,
    )


def observed(cast: Cast, seed: int) -> tuple[list[Pick], list[tuple[int, Any]]]:
    """A seed's choices, and the state of the run after so many of them. Every kind of fault can happen."""
    trail: list[Pick] = []
    unclaimed = cast.claiming()
    profile = profile_of(seed, cast, menu_of(replace(cast, withstands=None)))
    kind = ObservedDatagrams if cast.links is Links.BAG else ObservedConnections
    run = kind(
        seed,
        CachedNodes(unclaimed),
        InvariantIndex(unclaimed, unclaimed.invariants, unclaimed.eventually),
        profile,
        trail=trail,
    )
    start_faults(run)
    run.play_until(MOST_TIME_WITH_FAULTS, STEPS)
    run.repair()
    return trail, run.seen


@pytest.mark.parametrize("name", protocols())
@settings(max_examples=8)
@given(seed=SEEDS)
def test_a_run_and_a_world_agree_after_every_choice(name: str, seed: int) -> None:
    cast = protocol(name).cast(**({"writes": 3} if name == "zab" else {}))
    compare_with_a_world(cast, *observed(cast, seed))


CASTS = {
    "datagrams": lambda: raft.cast(3),
    "five servers": lambda: raft.cast(5),
    "connections": lambda: protocol("zab").cast(writes=6),
    "a log": lambda: replicated_log.cast(),
}


@pytest.mark.soak(in_ci=["datagrams", "connections"], covering="both kinds of links")
@pytest.mark.parametrize("name", CASTS)
def test_a_run_in_phases_and_a_world_agree_after_every_choice(name: str, first_seed: int, amount) -> None:
    """The seeds take turns: one mix of a schedule after the other, and every kind that it may have."""
    cast = CASTS[name]()
    mixes = list(dict.fromkeys(mix for schedule in SCHEDULES.values() for mix in schedule.mixes))
    for seed in range(first_seed, first_seed + amount(len(mixes), soak=10 * len(mixes))):
        mix = mixes[seed % len(mixes)]
        schedule = Schedule("", "", (Mix(mix.always + mix.sometimes[:6]),), seconds=(1.5,), minority_down=True)
        plan, trail = plan_of(seed, cast, schedule, schedule.kinds_for(cast)), []
        kind = ObservedDatagrams if cast.links is Links.BAG else ObservedConnections
        run = kind(seed, NodesInPlace(cast), InvariantIndex(cast, (), cast.eventually), plan.profile, trail=trail)
        Phases(run, plan).play()
        compare_with_a_world(cast, trail, run.seen)


def compare_with_a_world(cast: Cast, trail: list[Pick], after: list[tuple[int, Any]]) -> None:
    expected = dict(after)  # the last state after so many choices
    world = World.of(cast)
    for number, pick in enumerate(trail, 1):
        assert world.refusal(pick.choice) is None, f"a World cannot {pick.choice}"
        world = world.take(pick.choice, pick.at)
        if number in expected:
            assert state_of_world(world) == expected[number], f"after '{pick.choice}', choice {number}"
    assert after, "something happened"


@pytest.mark.long
@pytest.mark.parametrize("name", ["paxos", "zab"])
def test_a_seed_ends_the_same_with_and_without_the_cache(name: str, amount) -> None:
    cast = protocol(name).cast(**({"writes": 3} if name == "zab" else {}))
    endings = [[ending(cast, seed, engine) for seed in range(1, 1 + amount(4, soak=8))] for engine in ENGINES]
    assert endings[0] == endings[1] == endings[2]


def ending(cast: Cast, seed: int, engine: type[NodeEngine]) -> Statistics:
    claims, profile = InvariantIndex(cast, cast.invariants, cast.eventually), profile_of(seed, cast, menu_of(cast))
    run = run_on_links_of(cast)(seed, engine(cast), claims, profile, None)
    play_plainly(run, STEPS)
    (statistics := Statistics()).add(profile, run)
    return statistics
