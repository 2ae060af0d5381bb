"""The stages of this project. You can read them, but you do not need to change them.

`survives` plays random runs with the faults of a schedule, and judges the promises of the README in each. It knows
nothing of your messages, records and fields.
"""

from dataclasses import replace

import pytest

from consensus_lab.check.fuzz.schedules import SCHEDULES, Mix, Schedule
from consensus_lab.grading.exercise_checks import trace_of
from consensus_lab.grading.projects import stage
from consensus_lab.grading.projects.runs import refute_run, survives
from consensus_lab.kernel import Force
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.atomic_commit import cast
from consensus_lab.sim import Deliver, Pick

points = pytest.mark.points

LIBRARY = (
    "consensus_lab.protocols.two_phase_commit.coordinator:Coordinator",
    "consensus_lab.protocols.two_phase_commit.participant:Participant",
)
CRASHES = Schedule(
    "crashes",
    "servers crash at any moment, and often around a write",
    (Mix.of("crash lazy-disk", "power"), Mix.of("crash-writer crash-sender lazy-disk", "loss")),
)
EVERYTHING = replace(
    SCHEDULES["mixed"],
    mixes=(
        Mix.of("partition hold", "crash lazy-disk"),
        Mix.of("cut-writer cut-answerer hold lazy-disk", "crash-writer crash-sender power"),
        Mix.of("slow-links duplication lazy-disk", "loss crash-writer crash-sender"),
        Mix.of(sometimes="loss duplication delay pause slow-disk crash power partition crash-writer lazy-disk"),
    ),
)


def plays(casts, schedule, seeds, **options):
    """A run of a right protocol has a few hundred events. One with thousands is a flood."""
    schedule = replace(SCHEDULES.get(schedule, schedule), most_events=5_000)
    survives(casts, schedule, seeds, events=500_000, **options)


def casts(server, **options):
    """Two to five servers, which are mostly all willing: only then is there something to disagree about."""
    sizes = ((3, ()), (2, ()), (3, ("s3",)), (4, ()), (3, ()), (5, ()), (4, ("s1",)), (4, ("s2",)))
    return [cast(count, unwilling, server=server, **options) for count, unwilling in sizes]


@stage
class TestNoFaults:
    """Nothing fails. Do all commit, unless one is not willing?"""

    @points(10, rubric="progress")
    def test_all_commit_if_all_are_willing(self, exercise):
        willing = [cast(count, disks=False, punctual=True, server=exercise.Server) for count in (3, 2, 5)]
        plays(willing, "calm", 30, shrinks=False)

    @points(5, rubric="safety")
    def test_all_abort_if_one_is_not_willing(self, exercise):
        refusals = (("s3",), ("s1",), ("s2",), ("s4",), ("s2", "s4"))
        plays([cast(4, unwilling, disks=False, server=exercise.Server) for unwilling in refusals], "calm", 40)


def commits(server):
    """A protocol that always aborts withstands every fault, so each stage asks for a commit, too."""
    plays(cast(3, disks=False, punctual=True, server=server), "calm", 2, shrinks=False)


@stage
class TestLoss:
    """Messages are lost, repeated and late. Does every server still decide?"""

    @points(20, rubric="progress")
    def test_all_decide_the_same_although_messages_are_lost(self, exercise):
        commits(exercise.Server)
        plays(casts(exercise.Server, disks=False), "loss", 320)


@stage
class TestCrashes:
    """Servers crash, and lose all that is not on disk. Do they keep their word?"""

    @points(25, rubric="safety")
    def test_all_decide_the_same_although_servers_crash(self, exercise):
        commits(exercise.Server)
        plays(casts(exercise.Server), CRASHES, 640)


@stage
class TestEverything:
    """The network splits, and all faults come together. Is it still all or nothing?"""

    @points(25, rubric="safety")
    def test_all_decide_the_same_whatever_happens(self, exercise):
        commits(exercise.Server)
        plays(casts(exercise.Server), EVERYTHING, 960)


def costs_at_most(server, most, count, sentence):
    """Count what five willing servers do in a minute without faults."""
    five = cast(5, punctual=True, server=server)
    plays(five, "calm", 2, shrinks=False)
    picks, spent = [], 0
    for step in trace_of(five, "submit s1 Begin\nrun for 60 s"):
        picks.append(Pick(step.choice, step.world.now))
        spent += count(step)
        if spent > most:
            refute_run(five, picks, sentence)


@stage
class TestCosts:
    """Five servers commit. How many messages and forced records does that take?"""

    @points(10, rubric="costs")
    def test_it_takes_at_most_16_messages(self, exercise):
        def messages(step):
            return isinstance(step.choice, Deliver) and step.choice.sender != step.choice.to

        sentence = tr("Five servers send each other more than 16 messages in a minute in which nothing fails.")
        costs_at_most(exercise.Server, 16, messages, sentence)

    @points(5, rubric="costs")
    def test_it_takes_at_most_10_forced_records(self, exercise):
        def forced(step):
            return sum(isinstance(effect, Force) for effect in step.asked)

        sentence = tr("Five servers force more than 10 records in a minute in which nothing fails.")
        costs_at_most(exercise.Server, 10, forced, sentence)


@stage(extra=True)
class TestCooperation:
    """A server stays down. Do the others decide, if one of them has?"""

    @points(10, rubric="progress")
    def test_the_others_learn_the_decision_from_each_other(self, exercise):
        commits(exercise.Server)
        larger = [each for each in casts(exercise.Server) if len(each.addresses) > 2]
        plays(larger, replace(EVERYTHING, minority_down=True), 420)
