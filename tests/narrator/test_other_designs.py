"""A report stays true and keeps its values for designs unlike ours: a log that pulls, and one without retries."""

import re
from pathlib import Path

import pytest

from consensus_lab.check.fuzz.campaign import Campaign
from consensus_lab.check.fuzz.counterexample import LINES, Counterexample
from consensus_lab.check.fuzz.plots import Wait
from consensus_lab.check.fuzz.report import investigate
from consensus_lab.check.fuzz.strategies import Plot
from consensus_lab.grading.exercise_checks import begin, perform
from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.pictures.steps import StepWords
from consensus_lab.grading.projects.runs import survives_script
from consensus_lab.narrator.lines import WIDTH, Line, Weight, with_second_lines
from consensus_lab.narrator.origins import Origins
from consensus_lab.narrator.runs import RunNarration
from consensus_lab.protocols.replicated_log.cast import cast
from consensus_lab.protocols.replicated_log.client import Burst
from consensus_lab.protocols.replicated_log.teaching import store_cast
from consensus_lab.sim import World
from consensus_lab.sim.pickers import Seeded
from consensus_lab.user_code.user_modules import load_module
from tests.tools.bench import unseen_bugs

pytestmark = pytest.mark.long

PULL = load_module(find_lesson("21_log").folder / "wrong_answers_pull.py")


@pytest.fixture(autouse=True)
def here(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def with_bug(name: str):
    (bug,) = (each for each in unseen_bugs.bugs() if each.name == name)
    return load_module(bug.hand_in(Path(name).resolve()).exercise)


RETRY_AT_A_NEW_LEADER = """
fire s1 Silence()
run for 0.3 s
cut s1 -> c1
submit c1 Call(Add(x, 1))
run for 0.2 s
crash s1
run for 2.5 s
"""


def test_a_report_on_a_store_pairs_each_rule_with_its_own_message_and_keeps_the_values():
    played = store_cast.cast(3, 1, calls=0, server=with_bug("table_only_at_leader").Store, log=PULL.Server)
    with pytest.raises(Refuted) as refuted:
        survives_script(played, RETRY_AT_A_NEW_LEADER)
    report = str(refuted.value)
    assert re.search(r"It runs log\.serve on Fetch\(.*\), and that leads to apply\.", " ".join(report.split()))
    assert not re.search(r"(forces Entry|decides Deliver)\b[^(]", report), report
    _, *steps, _ = report.splitlines()
    assert max(map(len, steps)) <= WIDTH + 2


def test_a_step_names_only_the_changed_keys_of_a_large_table():
    """Writing the whole table for each of thousands of steps would take far longer than finding the bug."""
    played = store_cast.cast(3, 1, calls=0, server=with_bug("rows_expire").Store, log=PULL.Server)
    writes = [f"submit c1 Call(Put(k{number}, 1))\nrun until s1.applied = {number + 2}\n" for number in range(12)]
    stage = begin(played, Seeded(1))
    perform(stage, "fire s1 Silence()\nrun for 0.2 s\n" + "".join(writes))
    last_line = RunNarration(World.of(played), stage.steps).line(len(stage.steps) - 1)
    assert last_line.text.endswith("values={…, k11: 1}")


def test_second_lines_go_to_the_most_important_steps_and_take_only_spare_room():
    lines = [Line(0, Weight.MUST, "a", marked=True), Line(1, Weight.TURN, "b"), Line(2, Weight.MUST, "c")]
    chosen = [str(line) for line in lines]

    def shown(spare: int) -> list[str]:
        rows = with_second_lines(chosen, lines, spare, lambda line: (line.text, line.text.upper()))
        return [row[-1] for row in rows]

    assert [shown(spare) for spare in (0, 1, 2, 9)] == [[*"abc"], [*"aAbc"], [*"aAbBc"], [*"aAbBcC"]]


def a_sync_is_lost(world):
    yield Wait(3.0, until=lambda: world.leaders(world.servers))
    (leader,) = world.leaders(world.servers)
    followers = [server for server in world.servers if server != leader]
    world.reset([leader], followers)
    world.ask([("c1", Burst(leader, 1))])
    yield Wait(0.3)


def test_a_stall_shows_the_dropped_notice_and_keeps_different_heartbeats_apart():
    played = cast(3, 1, commands=0, server=with_bug("lost_sync_never_repeated").Server)
    (trial,) = Plot(a_sync_is_lost).trials(played, 0, played=None)
    failure = Campaign(played, (), schedule=trial.schedule).run(range(1, 9))
    report = investigate(played, failure, events=1_000).report()
    follower, step = re.search(r"A symptom appears at (\w+) in step (\d+)", report).groups()
    assert re.search(rf"\b{step}\. {follower} notices that the connection to \w+ is gone, and ignores it", report)
    assert f"{follower} has no rule for Disconnected in this state" in report
    (of_leader,) = re.findall(r"× (.*) → .*in_charge=True\)$", report, re.MULTILINE)
    (of_followers,) = re.findall(r"× (.*) → .*in_charge=False\)", report)
    assert sorted([of_leader, *of_followers.split(", ")]) == ["s1", "s2", "s3"]


class LeadsAlone(PULL.Server):
    def take_control(self, timer, ctx):
        self.state = PULL.State.LEADING

    def append(self, submit, ctx):
        self.save(PULL.Entry(0, submit.command), ctx)
        self.deliver_up_to(len(self.entries), ctx)


@pytest.mark.parametrize("exists_at_election", [False, True])
def test_a_leader_is_said_to_lack_only_an_entry_that_exists(exists_at_election: bool):
    played = cast(3, 2, commands=0, server=LeadsAlone)
    entry = "fire s1 Silence()\nsubmit c1 Burst(s1, 1)\nrun until s1.watermark = 1\nsync s1\n"
    election = "fire s2 Silence()\n"
    rival = "submit c2 Burst(s2, 1)\nrun until s2.watermark = 1\nsync s2\n"
    stage = begin(played, Seeded(1))
    perform(stage, (entry + election if exists_at_election else election + entry) + rival)
    report = "\n".join(Counterexample(played, stage.steps, "", "").lines(LINES))
    assert "s1 delivers a1 at index 1" in report
    assert ("s2 becomes the leader without a1" in report) == exists_at_election
    run = Origins(World.of(played), stage.steps)
    in_picture = " ".join(StepWords(run).sentence(number) for number in run.elections)
    assert ("without having a1" in in_picture) == exists_at_election
