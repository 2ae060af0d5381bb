"""The bank keeps its promises under faults on every log, and the fuzzer and the checker refute its wrong variants."""

from pathlib import Path

import pytest

from consensus_lab.check.fuzz import Campaign, investigate
from consensus_lab.check.fuzz.schedules import usual_schedule
from consensus_lab.kernel import Decide, Force, Links, Send
from consensus_lab.kernel.client import answers
from consensus_lab.net.codec import Codec
from consensus_lab.plugins.catalogue import words_on_the_wire
from consensus_lab.plugins.descriptor import descriptor
from consensus_lab.protocols.replicated_commit.shard import Shard
from consensus_lab.protocols.replicated_commit.teaching import wrong_variants as wrong
from consensus_lab.protocols.replicated_commit.teaching.cast import cast
from consensus_lab.protocols.replicated_commit.teaching.reading import leaders_of, replicas_of
from consensus_lab.sim import Crash, World
from consensus_lab.sim.pickers import Seeded, play
from consensus_lab.user_code.user_modules import load_class
from tests.cli.test_commands import invoke

PROJECT_21 = f"{Path(__file__).parents[3] / 'lessons' / '21_log' / 'solution.py'}:Server"
MISTAKES = {
    "AbortForgotten": ({"servers": 1, "shard": wrong.AbortForgotten}, 42),
    "ForgetsTooSoon": ({"servers": 1, "shard": wrong.ForgetsTooSoon}, 4),
    "ReadIgnoresLock": ({"servers": 1, "shard": wrong.ReadIgnoresLock}, 14),
    "TableGoesBack": ({"servers": 1, "manager": wrong.TableGoesBack}, 135),
    "VoteOfEarlierAttempt": ({"servers": 1, "manager": wrong.VoteOfEarlierAttempt}, 32),
    "SpeaksBeforeLog": ({"replica": wrong.SpeaksBeforeLog}, 2),
    "TimeoutBesideLog": ({"replica": wrong.TimeoutBesideLog}, 7),
}
"""The cast of each mistake in the chapter, and an early seed with which plain `fuzz` refutes it."""


def campaign_of(**parameters) -> Campaign:
    bank = cast(**parameters)
    campaign = Campaign(bank, (), schedule=usual_schedule(bank))
    campaign.skip_cache()
    return campaign


@pytest.mark.long
@pytest.mark.parametrize("log", ["one disk", "multi-paxos", "raft", "project 21"])
def test_the_bank_survives_on_every_log(log, first_seed, amount):
    if log == "one disk":
        campaign = campaign_of(servers=1)
    elif log == "project 21":
        campaign = campaign_of(log=load_class(PROJECT_21))
        assert campaign.cast.links is Links.FIFO
    else:
        campaign = campaign_of(consensus=log)
    failure = campaign.run(range(first_seed, first_seed + amount(3, soak=1_000)))
    assert failure is None, investigate(campaign.cast, failure)
    assert campaign.statistics.deciding == campaign.statistics.runs


@pytest.mark.soak(
    in_ci=["ForgetsTooSoon", "ReadIgnoresLock", "VoteOfEarlierAttempt", "SpeaksBeforeLog"],
    covering="mistakes in forgetting, locking, retrying and logging",
)
@pytest.mark.parametrize("name", MISTAKES)
def test_the_fuzzer_refutes_the_mistake_with_a_seed_that_the_right_bank_passes(name):
    parameters, seed = MISTAKES[name]
    failure = campaign_of(**parameters).run([seed])
    assert failure is not None
    assert "the check itself failed" not in failure.error.violation.witness
    assert campaign_of(servers=parameters.get("servers", 3)).run([seed]) is None


@pytest.mark.long
def test_a_run_with_old_messages_between_groups_fails_in_the_simulator_too():
    parameters, seed = MISTAKES["VoteOfEarlierAttempt"]
    campaign = campaign_of(**parameters)
    failure = campaign.run([seed])
    assert "echo" in failure.profile.kinds
    assert "This violates" in investigate(campaign.cast, failure, shrinks=False).claim


@pytest.mark.soak(in_ci=["shard=NeverPays"], covering="a wrong shard, found with the descriptor's cast and options")
@pytest.mark.parametrize("mistake", ["shard=NeverPays", "shard=AbortsAlone", "replica=TimeoutBesideLog"])
def test_the_default_bound_of_check_refutes_the_mistake(mistake, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    default = descriptor("replicated-commit").checks[0]
    parameter = mistake.replace("=", f"={wrong.__name__}:")
    done = invoke("check", "replicated-commit", "--cast", f"{default.cast},{parameter}", *default.options.split())
    assert done.exit_code == 1, done.output
    assert "This violates" in done.output


def is_finished(world: World) -> bool:
    shards = [replica.machine for group in ("p1", "p2") for replica in replicas_of(world, group).values()]
    return bool(answers(world)) and {shard.balance for shard in shards} == {70, 130}


@pytest.mark.long
@pytest.mark.parametrize("group", ["coordinator", "p1"])
def test_the_transfer_finishes_whenever_a_leader_crashes_for_good(group, amount):
    picker = Seeded(1)
    calm_run = play(World.of(cast(clients=1)), picker, until=is_finished)
    worlds = [step.world for step in calm_run if leaders_of(step.world, group)]
    assert len(worlds) > 50
    for world in worlds[:: amount(25, soak=1)]:
        (leader,) = leaders_of(world, group)
        end = play(world.take(Crash(leader)), picker, steps=5_000, until=is_finished)
        last_world = end[-1].world if end else world
        assert is_finished(last_world)
        assert not last_world.violations()


@pytest.mark.parametrize(
    ("parameters", "sentence"),
    [
        ({"consensus": "zab"}, "consensus must be multi-paxos or raft"),
        ({"log": Shard}, "log must be a replicated log"),
        ({"servers": 0}, "servers must be 1 to"),
    ],
)
def test_wrong_parameters_are_refused(parameters, sentence):
    with pytest.raises(ValueError, match=sentence):
        cast(**parameters)


@pytest.mark.long
@pytest.mark.parametrize("consensus", ["multi-paxos", "raft"])
def test_real_processes_can_write_all_that_the_bank_and_its_logs_send_and_store(consensus):
    bank = cast(clients=1, consensus=consensus)
    codec = Codec(words_on_the_wire(bank))
    values = set()
    for step in play(World.of(bank), Seeded(1), until=is_finished):
        for effect in step.asked:
            match effect:
                case Send(message=value) | Force(value) | Decide(value):
                    values.add(value)
    assert values
    assert {codec.decode(codec.encode(value)) for value in values} == values
