"""A cast with groups: the fuzzer keeps a majority of each one up, and aims its faults within them."""

from dataclasses import replace

import pytest

from consensus_lab.check.fuzz import SCHEDULES, Campaign, Mix, Schedule, Stalled
from consensus_lab.check.fuzz.counterexample import end_states
from consensus_lab.check.fuzz.fault_profile import FAULT_SCRIPTS
from consensus_lab.check.fuzz.phases import Phases
from consensus_lab.check.fuzz.schedules import plan_of, usual_schedule
from consensus_lab.kernel.client import Answered
from consensus_lab.protocols.replicated_commit.messages import Audit
from consensus_lab.protocols.replicated_commit.teaching.cast import cast
from consensus_lab.sim import Crash, Cut, World

NO_FAULTS = Schedule("", "", (Mix(),), seconds=(0.1,), minority_down=True, patience=3.0)


def played(bank, schedule, seed, trail=None):
    plan = plan_of(seed, bank, schedule, schedule.kinds_for(bank))
    run = Campaign(bank, (), schedule=schedule).begin(seed, plan.profile, trail)
    Phases(run, plan).play()
    return run


@pytest.mark.parametrize(
    ("groups", "sentence"),
    [
        ({"left": ("s1", "a1")}, "must contain each of s1, a1, b1 once"),
        ({"left": ("s1", "a1"), "right": ("a1", "b1")}, "must contain each of s1, a1, b1 once"),
        ({"left": ("s1", "a1", "b1", "c1")}, "and nothing else"),
        ({"s1": ("s1", "a1", "b1")}, "a group cannot be called 's1'"),
        ({"left": "s1"}, "must be a tuple"),
        ({"left": ()}, "one or more servers"),
        ([("s1", "a1", "b1")], "groups must be a dict"),
    ],
)
def test_wrong_groups_are_refused(groups, sentence):
    with pytest.raises(ValueError, match=sentence):
        replace(cast(1), groups=groups)


def test_only_a_cast_with_groups_gets_their_schedule():
    assert usual_schedule(cast()) is SCHEDULES["groups"]
    assert usual_schedule(replace(cast(), groups={})) is SCHEDULES["mixed"]


@pytest.mark.long
def test_one_server_of_each_group_stays_down_and_the_run_ends_with_the_last_request():
    bank = cast()
    runs = [played(bank, NO_FAULTS, seed) for seed in range(1, 5)]
    losses = [sorted(map(bank.group_of, run.kept_down)) for run in runs if run.kept_down]
    assert losses
    assert all(groups == ["coordinator", "p1", "p2"] for groups in losses)
    for run in runs:
        *_, last_answer = (event for _, event in run.chronicle if isinstance(event, Answered))
        assert last_answer.operation == Audit()


@pytest.mark.long
def test_the_same_servers_stall_if_they_are_taken_for_one_cluster():
    failure = Campaign(replace(cast(), groups={}, invariants=()), (), schedule=NO_FAULTS).run(range(1, 10))
    assert isinstance(failure.error, Stalled)
    assert len(failure.error.down) == 4


@pytest.mark.soak(in_ci=["cut-writer", "hand-over"], covering="an aimed fault and a script")
@pytest.mark.parametrize("kind", ["cut-writer", "cut-answerer", *FAULT_SCRIPTS])
def test_an_aimed_fault_or_a_script_cuts_only_links_within_a_group(kind):
    bank = cast().claiming()
    trail = []
    for seed in (1, 2):  # An aimed fault strikes by chance, and so not in every run.
        played(bank, Schedule("", "", (Mix((kind,)),), seconds=(0.5,), steps=600), seed, trail)
    cuts = [pick.choice for pick in trail if isinstance(pick.choice, Cut)]
    assert cuts or kind == "blackout"
    # A script may also keep the clients' requests from a server.
    between_servers = [cut for cut in cuts if cut.sender not in bank.clients]
    assert all(bank.group_of(cut.sender) == bank.group_of(cut.to) for cut in between_servers)


def test_a_report_shows_one_running_server_of_each_group():
    lines = end_states(World.of(cast()).take(Crash("s1")))
    assert [line.split()[0] for line in lines if line.split()[0] in cast().servers] == ["s2", "a1", "b1"]
