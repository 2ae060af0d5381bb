"""Runs in phases: aimed faults find the bugs of a Raft from outside, and progress is demanded, but never unfairly."""

import json
import tracemalloc
from dataclasses import dataclass, field, replace

import pytest
from click.testing import CliRunner, Result

from consensus_lab.check.fuzz import KINDS, SCHEDULES, Campaign, Costs, Failure, Mix, Schedule, Stalled
from consensus_lab.check.fuzz.fault_profile import AIMED, REACTIONS
from consensus_lab.check.incremental import InternedSequence
from consensus_lab.cli import main
from consensus_lab.kernel import Cast, Process, Start, invariant, message, upon
from consensus_lab.plugins.catalogue import protocols
from consensus_lab.protocols import three_phase_commit
from consensus_lab.scenarios.targets import cast_of
from consensus_lab.sim import Crash, Fire, Pause, World
from tests.check.fuzz import raft, raft_bugs
from tests.check.fuzz.runs import as_steps

REFUTED = {
    "CommitsOldTerm": (3, 10),
    "VoteNotSaved": (5, 46),
    "LogNotForced": (3, 4),
    "TruncatesAlways": (3, 2),
    "VotesForAnyLog": (3, 4),
    "CountsOldVotes": (5, 90),
    "ForgetsVoteOnStepDown": (5, 7),
    "CountsOldAcks": (3, 59),
    "CommitsPastNewEntries": (3, 13),
    "ReadsAtLeader": (5, 4),
    "AppliesTwice": (3, 3),
    "ResetsTimerEagerly": (3, 25),
}
"""The servers, and the first seed of `aimed` that fails. `python -m tests.tools.bench.projects fuzz` finds them."""


def campaign_of(server: type, schedule: Schedule | str, servers: int = 3) -> Campaign:
    chosen = SCHEDULES[schedule] if isinstance(schedule, str) else schedule
    return Campaign(raft.cast(servers, server=server), (), schedule=chosen)


def fuzz(*words: str) -> Result:
    return CliRunner().invoke(main, ["fuzz", *words])


@pytest.mark.soak(
    in_ci=["CommitsOldTerm", "VoteNotSaved", "ReadsAtLeader", "AppliesTwice", "ResetsTimerEagerly"],
    covering="bugs in commits, disks, reads and repeated requests, and a stall",
)
@pytest.mark.parametrize("bug", raft_bugs.BUGS, ids=lambda bug: bug.__name__)
def test_a_known_bug_is_refuted_from_outside_by_a_run_that_a_world_repeats(bug: type) -> None:
    servers, seed = REFUTED[bug.__name__]
    campaign = campaign_of(bug, "aimed", servers)
    failure = campaign.run([seed])
    assert failure is not None
    assert campaign_of(raft.Server, "aimed", servers).run([seed]) is None
    world = as_steps(campaign.cast, failure.trail)[-1].world
    if isinstance(failure.error, Stalled):
        assert sorted(set(campaign.cast.addresses) - set(world.processes)) == list(failure.error.down)
        assert any(world.processes[client].open for client in campaign.cast.clients)
    else:
        assert [violation.invariant.name for violation in world.violations()] == ["LINEARIZABLE"]
        assert not as_steps(campaign.cast, failure.trail[:-1])[-1].world.violations(), "it ends at the contradiction"


@pytest.mark.long
@pytest.mark.parametrize("name", SCHEDULES)
def test_a_right_raft_survives_every_schedule(name: str, first_seed: int, amount) -> None:
    for servers in (3, 5):
        campaign = Campaign(raft.cast(servers, inside=True), (), schedule=SCHEDULES[name])
        assert campaign.run(range(first_seed, first_seed + amount(2, soak=200))) is None
        assert campaign.statistics.deciding == campaign.statistics.runs


@pytest.mark.long
@pytest.mark.parametrize("name", protocols())
def test_the_protocols_of_the_library_survive_aimed_faults(name: str, first_seed: int, amount) -> None:
    campaign = Campaign(cast_of(name, {}), (), schedule=SCHEDULES["mixed"])
    assert campaign.run(range(first_seed, first_seed + amount(15, soak=1_000))) is None


@pytest.mark.long
@pytest.mark.parametrize("kind", [kind for kind in AIMED if kind in REACTIONS])
def test_every_reaction_strikes(kind: str) -> None:
    campaign = campaign_of(raft.Server, Schedule("", "", (Mix((kind,)),), seconds=(2.0,)))
    assert campaign.run(range(1, 5)) is None
    assert set(campaign.statistics.struck) == {kind}


class NeedsEverybody(raft.Server):
    def advance(self, ctx):
        self.apply_up_to(min(self.match.values()), ctx)


class Retires(raft.Server):
    """Never stands for election again, if it has seen a leader."""

    def stand(self, timeout, ctx):
        if not self.log:
            super().stand(timeout, ctx)


class Floods(raft.Server):
    def follow(self, news, ctx):
        ctx.broadcast(self.peers, news)


@pytest.mark.long
def test_a_majority_must_make_progress_alone_unless_the_schedule_says_no() -> None:
    failure = campaign_of(NeedsEverybody, "partitions").run(range(1, 12))
    assert failure is not None
    assert isinstance(failure.error, Stalled)
    assert (len(failure.error.down), failure.error.seconds, failure.error.flooded) == (1, 20.0, False)
    assert failure.error.sent["AppendEntries"] > 100
    assert campaign_of(NeedsEverybody, replace(SCHEDULES["partitions"], minority_down=False)).run(range(1, 12)) is None


@pytest.mark.long
def test_new_requests_follow_the_repair() -> None:
    """The only fault is the crash of a minority, and before it every request has been answered."""
    schedule = Schedule("", "", (Mix(),), seconds=(2.5,))
    failure = campaign_of(Retires, schedule).run(range(1, 30))
    assert failure is not None
    assert isinstance(failure.error, Stalled)


def test_a_flood_of_messages_ends_at_a_number_of_events() -> None:
    failure = campaign_of(Floods, replace(SCHEDULES["calm"], most_events=300)).run([1])
    assert failure is not None
    assert isinstance(failure.error, Stalled)
    assert failure.error.flooded
    assert len(failure.trail) <= 620


@pytest.mark.long
def test_no_client_is_stopped_and_no_timer_fires_out_of_its_range() -> None:
    schedule = Schedule("", "", (Mix.of("crash power pause rolling late skew race"),), seconds=(1.0,))
    cast = replace(raft.cast(), eventually=(invariant("NEVER", "it ends")(lambda view: "no"),))
    for seed in range(1, 5):
        failure = Campaign(cast, (), schedule=replace(schedule, patience=1.0)).failure(seed)
        assert failure is not None
        world, paused = World.of(cast), set()
        for choice, at in failure.trail:
            assert not isinstance(choice, Crash | Pause) or choice.node in cast.servers
            paused |= {choice.node} if isinstance(choice, Pause) else set()
            if isinstance(choice, Fire) and choice.node not in paused:
                armed = world.machines[choice.node].armed(choice.timer)
                assert armed.low <= at - armed.since <= armed.high
            world = world.take(choice, at)


def test_costs_count_messages_between_servers_and_forced_records() -> None:
    costs = campaign_of(raft.Server, "calm").costs(1, requests=10)
    assert isinstance(costs, Costs)
    assert costs.requests == 10
    assert 28 <= costs.forced <= 32, "each of three servers forces each entry"
    assert set(costs.kinds) == {"AppendEntries", "Appended"}
    assert 40 <= costs.messages == sum(costs.kinds.values()) <= 100, "four for each entry, and heartbeats"
    assert 36 <= costs.idle <= 44, "ten heartbeats a second to two followers, and their answers"
    assert isinstance(campaign_of(Floods, replace(SCHEDULES["calm"], most_events=300)).costs(1), Failure)


def test_a_budget_of_events_ends_a_campaign() -> None:
    campaign = campaign_of(raft.Server, "calm")
    assert campaign.run(range(1, 1_000), events=300) is None
    statistics = campaign.statistics
    assert 300 <= statistics.events < 1_500
    assert min(statistics.messages, statistics.forced) > 0
    assert statistics.virtual_time >= statistics.runs * 1_000_000


def test_a_schedule_has_only_faults_that_the_cast_claims_to_withstand() -> None:
    kinds = SCHEDULES["mixed"].kinds_for(three_phase_commit.cast())
    assert "crash-writer" in kinds
    assert not {"partition", "cut-writer", "loss", "echo"} & set(kinds)
    with pytest.raises(ValueError, match="there is no fault 'flood'"):
        Campaign(raft.cast(), (), schedule=Schedule("", "", (Mix.of("flood"),)))


@pytest.mark.parametrize("schedule", SCHEDULES.values(), ids=SCHEDULES)
def test_a_schedule_reaches_a_worker_as_it_is(schedule: Schedule) -> None:
    assert Schedule.of_json(json.loads(json.dumps(vars(schedule)))) == schedule
    assert set(schedule.kinds_for(raft.cast())) <= KINDS.keys()


# -- in place ---------------------------------------------------------------------------------------------------------


@message
class Tick:
    pass


@dataclass
class Sharing(Process):
    """Its two lists become one, and stay one in every engine."""

    mine: list = field(default_factory=list)
    other: list = field(default_factory=list)
    ticks: int = 0

    @upon(Start)
    @upon(Tick)
    def tick(self, why, ctx):
        self.ticks += 1
        self.other = self.mine if self.ticks == 5 else self.other
        if self.ticks == 6:
            self.mine.append(1)
        ctx.set_timer(Tick(), 1.0)


@dataclass
class SharingInTheLibrary(Process):
    """The library's classes are copied field by field, which separates the two lists again."""

    __module__ = "consensus_lab.protocols"

    mine: list = field(default_factory=list)
    other: list = field(default_factory=list)
    ticks: int = 0

    tick = Sharing.tick


def campaign_in_place(process: Process, monkeypatch: pytest.MonkeyPatch) -> Campaign:
    monkeypatch.setattr("consensus_lab.check.fuzz.nodes.FIRST_MISSES", -1)
    separate = invariant("SEPARATE", "one list is empty")(lambda view: "no" if view.processes["a"].other else None)
    return Campaign(Cast("sharing", {"a": process}, invariants=(separate,)), ())


@pytest.mark.long
def test_the_fuzzer_sees_a_change_to_a_list_under_both_of_its_names(monkeypatch: pytest.MonkeyPatch) -> None:
    failure = campaign_in_place(Sharing(), monkeypatch).run(range(1, 4))
    assert "SEPARATE" in str(failure.error)


@pytest.mark.long
def test_a_seed_that_fails_only_in_place_does_not_fail(monkeypatch: pytest.MonkeyPatch) -> None:
    campaign = campaign_in_place(SharingInTheLibrary(), monkeypatch)
    assert campaign.run(range(1, 4)) is None
    assert campaign.must_copy
    assert campaign.statistics.runs == 3


def test_a_long_sequence_takes_memory_in_proportion_to_its_length() -> None:
    first = last = InternedSequence()
    tracemalloc.start()
    try:
        for number in range(1_000):
            last = last.plus([(number, number)])
            assert len(last.items) == number + 1
        used, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert used < 1_000_000, "a tuple for each length would take 4 MB"
    assert first.plus((number, number) for number in range(500)).items == tuple(range(500))
    assert last.items == tuple(range(1_000))


# -- the command ------------------------------------------------------------------------------------------------------


def test_the_command_says_what_was_demanded_and_what_was_not_tried() -> None:
    assert "3 seeds survived --schedule aimed" in fuzz("paxos", "--seeds", "3").output
    told = fuzz("zab", "--seeds", "3", "--schedule", "aimed", "--minority-down")
    assert told.exit_code == 0, told.output
    assert "within 120 s after the faults, also with a minority down" in told.output
    assert "also:" not in told.output
    both = fuzz("zab", "--schedule", "aimed", "--faults", "crash")
    assert (both.exit_code, "cannot be combined" in both.output) == (2, True)


@pytest.mark.long
def test_the_added_options_repeat_a_seed_with_its_schedule(tmp_path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "needy.py").write_text(NEEDS_EVERYBODY)
    told = fuzz("needy.py", "--schedule", "calm", "--minority-down", "--no-shrink")
    assert told.exit_code == 1, told.output
    added = told.output.splitlines()[-2].partition("To repeat only this seed, add ")[2].split()
    assert added[0] == "--seed"
    again = ["needy.py", "--schedule", "calm", "--minority-down", *added]
    assert fuzz(*again, "--no-shrink").output.splitlines()[0] == told.output.splitlines()[0]


ONE_SERVER_OF_THREE = """
from consensus_lab.check.linearizability import with_service
from consensus_lab.kernel import Cast, Process
from tests.cli.shapes.counter_service import Dispenser, Server, TakeTicket

def cast():
    servers = Cast("tickets", {"s1": SERVER(), "s2": Process(), "s3": Process()})
    return with_service(servers, Dispenser(0), lambda number: (TakeTicket(),))
"""


@pytest.mark.long
@pytest.mark.parametrize(("server", "needs_the_hint"), [("Server", True), ("Process", False)])
def test_a_stall_names_the_option_that_keeps_all_servers_up_only_if_that_helps(
    server: str, needs_the_hint: bool, tmp_path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    (tmp_path / "tickets.py").write_text(ONE_SERVER_OF_THREE.replace("SERVER", server))
    options = ["tickets.py", "--faults", "crash", "--seeds", "20"]
    told = fuzz(*options)
    assert told.exit_code == 1, told.output
    assert ("--no-minority-down" in told.output) == needs_the_hint
    assert (fuzz(*options, "--no-minority-down").exit_code == 0) == needs_the_hint


NEEDS_EVERYBODY = """
from consensus_lab.kernel import Cast, Process, invariant

@invariant("UP", "a majority is enough", of_a_majority=True)
def all_are_up(view):
    return None if len(view.processes) == 3 else "one is down"

def cast():
    return Cast("needy", {name: Process() for name in ("a", "b", "c")}, eventually=(all_are_up,))
"""


@pytest.mark.parametrize("protocol", ["election", "multi-paxos", "paxos"])
def test_a_minority_is_not_kept_down_where_a_right_protocol_could_fail_for_it(protocol: str) -> None:
    told = fuzz(protocol, "--schedule", "partitions", "--minority-down")
    assert told.exit_code == 2, told.output
    assert "does not promise progress while nodes stay down" in " ".join(told.output.split())
