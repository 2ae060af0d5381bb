"""A report on a user's own design does not point at a step or a node that has done nothing wrong."""

from dataclasses import dataclass, replace
from pathlib import Path

import pytest

from consensus_lab.check.fuzz.schedules import SCHEDULES, Mix
from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.pictures.counterexamples import picture_of_counterexample
from consensus_lab.grading.projects.runs import survives, survives_script
from consensus_lab.kernel import Cast, Process, Recovered, Start, invariant, message, upon
from consensus_lab.narrator.origins import Origins
from consensus_lab.narrator.suspects import suspect_in
from consensus_lab.protocols.atomic_commit import Abort, Commit, cast
from consensus_lab.sim import Crash, Recover, World
from consensus_lab.sim.pickers import Seeded, play
from consensus_lab.user_code.user_modules import load_module

FOLDER = find_lesson("commit").folder
SOLUTION = load_module(FOLDER / "solution.py")
CHAIN = load_module(FOLDER / "solution_chain.py")


@pytest.fixture(autouse=True)
def in_a_new_folder(tmp_path: Path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@message
class Alarm:
    pass


@dataclass
class Bystander(Process):
    pass


@dataclass
class WakesOnce(Process):
    @upon(Start)
    def start(self, start, ctx):
        ctx.set_timer(Alarm(), 1.0)

    @upon(Alarm)
    def wake(self, alarm, ctx):
        pass


@invariant("DECIDED", "a value is decided")
def decided(view):
    return None if view.decisions else "nothing is decided"


def test_a_missing_timer_is_blamed_on_the_node_whose_timer_ran_out():
    start = World.of(Cast("alarm", {"a": Bystander(), "b": WakesOnce()}, eventually=(decided,)))
    crash = start.step(Crash("a"))
    restart = crash.world.step(Recover("a"))
    steps = [crash, restart, *play(restart.world, Seeded(1))]
    suspect = suspect_in(Origins(start, steps), decided.refute(steps[-1].world))
    assert (suspect.node, suspect.number) == ("b", 3)
    assert "no timer running" in suspect.reason


@dataclass
class TrustsOthersInDoubt(SOLUTION.Server):
    @upon(SOLUTION.Question)
    def answer(self, question, ctx):
        if self.prepared:
            self.conclude(Commit(), ctx)


def test_a_request_for_votes_does_not_commit_its_coordinator():
    script = "submit s1 Begin\ncrash s1\nrun for 2 s\nrecover s1\nrun for 1 s"
    with pytest.raises(Refuted) as refuted:
        survives_script(cast(3, disks=False, server=TrustsOthersInDoubt), script)
    report = str(refuted.value)
    assert "decides Commit, although s1 may be against it." in report
    assert "contradicts step 1" not in report


@dataclass
class AbortsAfterARestart(CHAIN.Server):
    def go_on(self, occasion, ctx):
        if occasion == Recovered():
            self.conclude(Abort(), ctx)
        else:
            super().go_on(occasion, ctx)


def test_the_first_message_of_a_chain_does_commit_its_sender():
    script = "submit s1 Begin\nsync s1\ncut s2 -> s1\ncut s3 -> s1\nrun for 0.5 s\ncrash s1\nrecover s1\nrun for 1 s"
    with pytest.raises(Refuted) as refuted:
        survives_script(cast(3, server=AbortsAfterARestart), script)
    assert "Most likely at fault (a guess): s1" in str(refuted.value)


@dataclass
class BacksOffTooFar(SOLUTION.Server):
    delay: float = 1.0

    @upon(SOLUTION.Overdue)
    def lose_patience(self, timer, ctx):
        super().lose_patience(timer, ctx)
        if self.prepared:
            self.delay = min(2 * self.delay, 25.0)
            ctx.set_timer(SOLUTION.Overdue(), self.delay)


def test_a_timer_that_is_due_after_the_deadline_is_named_and_nothing_is_said_to_repeat():
    blackouts = replace(SCHEDULES["calm"], mixes=(Mix.of("blackout"),))
    with pytest.raises(Refuted) as refuted:
        survives(cast(4, server=BacksOffTooFar), blackouts, 100)
    report = str(refuted.value)
    cause = "next timer, Overdue, is due only after the deadline of 20 s. It was set to 25 s."
    assert cause in report
    assert "It sets the timer Overdue to 25 s" in report
    assert "What repeats" not in report

    picture = picture_of_counterexample(refuted.value.counterexample, files=[]).in_words()
    assert cause in picture
    assert "repeat" not in picture
