"""A campaign: the same seed is the same run, and weak evidence is called so."""

import gc
import os
import subprocess
import sys

import pytest

from consensus_lab.check.engine import search
from consensus_lab.check.fuzz import MENU, Campaign, menu_of, nodes
from consensus_lab.check.fuzz.fault_profile import COUNTED
from consensus_lab.check.fuzz.nodes import NodeState
from consensus_lab.check.incremental import Observation
from consensus_lab.kernel import Context
from consensus_lab.plugins.catalogue import protocol, protocols
from consensus_lab.protocols import paxos, three_phase_commit
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.messages import Prepare
from consensus_lab.protocols.paxos.teaching.wrong_variants import ForgetPromise
from consensus_lab.sim.coverage import watching
from tests.alone import in_a_new_process

PLAY_ONE = """
from consensus_lab.check.fuzz import Campaign, menu_of
from consensus_lab.check.fuzz.shortening import Player, steps_of
from consensus_lab.plugins.catalogue import protocol
from consensus_lab.protocols.paxos.teaching.wrong_variants import ForgetPromise
cast = protocol("paxos").cast(acceptor=ForgetPromise)
campaign = Campaign(cast, menu_of(cast))
for seed in {before}:
    campaign.failure(seed)
print("\\n".join(map(str, steps_of(Player(cast).exactly(campaign.failure({seed}).trail)))))
"""


def first_failure() -> int:
    cast = paxos.cast(acceptor=ForgetPromise)
    failure = Campaign(cast, menu_of(cast)).run(range(1, 2_000))
    assert failure is not None
    return failure.seed


@pytest.mark.long
def test_a_seed_always_gives_the_same_run() -> None:
    seed = first_failure()
    told = {
        subprocess.run(
            [sys.executable, "-c", PLAY_ONE.format(before=before, seed=seed)],
            env={**os.environ, "PYTHONHASHSEED": hash_seed},
            capture_output=True,
            text=True,
            check=True,
        ).stdout
        for hash_seed, before in (("1", []), ("2", [1, 2, 3]))
    }
    assert len(told) == 1
    assert "deliver" in told.pop()


class Interrupted(Acceptor):
    """Somebody presses Ctrl-C while it promises."""

    def promise(self, prepare: Prepare, ctx: Context) -> None:
        raise KeyboardInterrupt


def test_an_interrupt_in_the_middle_of_a_rule_ends_a_campaign_and_refutes_nothing() -> None:
    cast = paxos.cast(acceptor=Interrupted)
    with pytest.raises(KeyboardInterrupt):
        Campaign(cast, menu_of(cast)).run(range(1, 50))


def test_a_menu_contains_only_possible_faults_that_the_protocol_withstands() -> None:
    assert set(menu_of(paxos.cast())) == MENU.keys() - {"reset", "half-open"}
    assert menu_of(three_phase_commit.cast()) == ("crash", "power", "late", "leader", "rolling", "disk-error")
    assert "partition" in menu_of(three_phase_commit.cast(), ["partition"])
    with pytest.raises(ValueError, match="reset cannot happen to paxos: it runs on BAG links"):
        menu_of(paxos.cast(), ["reset"])
    with pytest.raises(ValueError, match="disk-error cannot happen to election: it writes nothing to a disk"):
        menu_of(protocol("election").cast(), ["disk-error"])
    with pytest.raises(ValueError, match="there is no fault 'flood'"):
        menu_of(paxos.cast(), ["flood"])


@pytest.mark.soak(
    in_ci=["ping", "two-phase-commit", "paxos", "election"],
    covering="very short runs, disks, both kinds of links and a leader",
)
@pytest.mark.parametrize("name", protocols())
def test_every_kind_of_fault_that_can_strike_does(name: str) -> None:
    cast = protocol(name).cast()
    campaign = Campaign(cast, menu_of(cast))
    expected = {kind for kind in campaign.menu if kind in COUNTED}
    expected -= {"leader"} if name == "zookeeper" else set()  # its clients can elect a leader, but these do not
    for first in range(1, 600, 60):  # a short run, such as that of ping, gives some faults few chances
        assert campaign.run(range(first, first + 60)) is None
        if expected <= {kind for kind in expected if campaign.statistics.struck[kind]}:
            break
    assert not [kind for kind in campaign.menu if not campaign.statistics.drawn[kind]]
    assert not [kind for kind in expected if not campaign.statistics.struck[kind]]


def test_three_phase_commit_splits_as_soon_as_the_network_may() -> None:
    cast = three_phase_commit.cast()
    failure = Campaign(cast, menu_of(cast, ["partition", "cut", "loss"])).run(range(1, 2_000))
    assert failure is not None


@pytest.mark.long
def test_a_campaign_does_not_confuse_old_and_new_journals(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr("consensus_lab.check.fuzz.nodes.MOST_STEPS", 300)
    cast = protocol("multi-paxos").cast()
    assert Campaign(cast, menu_of(cast)).run(range(1, 40)) is None


@pytest.mark.soak(
    in_ci=["two-phase-commit", "election", "zookeeper"],
    covering="both kinds of links, and clients that run programs",
)
@pytest.mark.parametrize("name", protocols())
def test_the_coverage_of_a_campaign_is_counted_for_every_protocol(name: str) -> None:
    cast = protocol(name).cast()
    with watching() as reached:
        assert Campaign(cast, menu_of(cast)).run(range(1, 11)) is None
    assert reached.verbs["deliver"]
    assert reached.rules


@pytest.mark.long
def test_discarded_caches_are_freed_without_the_garbage_collector() -> None:
    in_a_new_process(count_what_a_discarded_cache_leaves)


def count_what_a_discarded_cache_leaves() -> None:
    cast = paxos.cast()
    campaign = Campaign(cast, menu_of(cast))
    campaign.run(range(1, 20))
    gc.collect()
    before = remembered()
    nodes.MOST_STEPS = 0
    gc.disable()
    campaign.run([1])
    assert remembered() < before / 2, f"{remembered()} of {before} objects are left"


def test_a_dropped_engine_leaves_no_chain_of_states() -> None:
    """Python frees a chain by recursion, for which a browser's stack is too small."""
    cast = paxos.cast()
    campaign = Campaign(cast, menu_of(cast))
    campaign.learns_first = False
    campaign.run([1])
    states = list(campaign._engine.first_states().values())
    assert any(state.steps for state in states)
    del campaign
    gc.collect()
    assert not any(state.steps for state in states)


def remembered() -> int:
    """Objects in memory for the states of nodes."""
    return sum(isinstance(thing, NodeState | Observation) for thing in gc.get_objects())


def test_frozen_objects_are_not_counted_again_for_each_seed(monkeypatch):
    """`learn` grades in a process that has frozen its modules, and counting them takes longer than a seed."""
    counts = []
    monkeypatch.setattr(search, "_has_frozen_objects", False)
    monkeypatch.setattr(gc, "get_freeze_count", lambda: counts.append(1) or 200_000)
    monkeypatch.setattr(gc, "unfreeze", lambda: pytest.fail("what another has frozen must stay frozen"))
    campaign = Campaign(paxos.cast(), ())
    for seed in range(5):
        assert campaign.run([seed]) is None
    assert len(counts) == 1
