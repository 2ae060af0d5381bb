"""A plot does only what a `World` can repeat, and refuses no right protocol."""

from dataclasses import replace

import pytest

from consensus_lab.check.fuzz import Campaign, Mix, Schedule
from consensus_lab.check.fuzz.fault_profile import FAULT_SCRIPTS
from consensus_lab.check.fuzz.plots import Directed, Wait
from consensus_lab.kernel import Invariant
from consensus_lab.protocols import replicated_log
from consensus_lab.scenarios.targets import cast_of
from tests.check.fuzz import raft
from tests.check.fuzz.runs import as_steps

pytestmark = pytest.mark.long

CASTS = {
    "2PC": lambda: cast_of("two-phase-commit", {}),
    "a log on three": lambda: replicated_log.cast(3, 6),
    "a log on two": lambda: replicated_log.cast(2),
    "Raft on five": lambda: raft.cast(5),
}


def schedule_of(plot: str) -> Schedule:
    return Schedule("", "", (Mix.of(plot, "hold"),), steps=600)


@pytest.mark.soak(
    in_ci=[f"{name}-{plot}" for name in ("2PC", "a log on three") for plot in FAULT_SCRIPTS],
    covering="every script, on a commit protocol and on a log",
)
@pytest.mark.parametrize("plot", FAULT_SCRIPTS)
@pytest.mark.parametrize("name", CASTS)
def test_right_protocols_withstand_it(name: str, plot: str, first_seed: int, amount):
    campaign = Campaign(CASTS[name](), (), schedule=schedule_of(plot))
    assert campaign.run(range(first_seed, first_seed + amount(1, soak=100))) is None
    assert campaign.statistics.struck[plot]


@pytest.mark.soak(
    in_ci=["outage", "late-answers", "few-copies"],
    covering="a long silence, held messages and changing leaders",
)
@pytest.mark.parametrize("plot", FAULT_SCRIPTS)
def test_a_world_repeats_it(plot: str, first_seed: int):
    doomed = replace(replicated_log.cast(3, 6), eventually=(Invariant("NEVER", "", lambda view: "never"),))
    failure = Campaign(doomed, (), schedule=replace(schedule_of(plot), patience=0.0)).failure(first_seed)
    assert len(as_steps(doomed, failure.trail)) == len(failure.trail)


def test_a_proposer_outlasts_an_outage_of_more_than_a_thousand_ballots():
    campaign = Campaign(cast_of("paxos", {}), tuple(FAULT_SCRIPTS)[:5])  # with these, seed 7 is that outage
    assert campaign.run([7]) is None
    assert campaign.statistics.timeouts > 1024


def test_a_cut_of_no_link_in_one_seed_hides_no_fault_in_the_next():
    calm = Invariant("CALM", "", lambda view: None if view.undisturbed else "a fault has happened")
    cast = replace(cast_of("two-phase-commit", {}), invariants=(calm,))
    receivers = iter([(), (), cast.servers, cast.servers])  # a seed that fails is played twice

    def plot(director):
        director.cut(cast.servers, next(receivers))
        director.run.monitor.check()
        yield Wait(0.01)

    failure = Campaign(cast, (), schedule=Directed("", "", (Mix(),), plot=plot)).run([1, 1, 2])
    assert failure is not None
    assert failure.seed == 2
