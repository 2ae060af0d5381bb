"""The stages of this project. You can read them, but you do not need to change them.

`survives` plays random runs with the faults from a given schedule, and it checks the
promises from the README in each run. `survives_every_schedule` lets the model checker
try all runs that have only a few faults and timeouts. Neither of them needs to know
what your messages, records and fields mean.
"""

from dataclasses import replace
from itertools import combinations

import commit_plots as plots
import pytest
from consensus_lab.check.fuzz.plots import Directed
from consensus_lab.check.fuzz.schedules import SCHEDULES, Mix, Schedule
from consensus_lab.grading.exercise_checks import trace_of
from consensus_lab.grading.projects import stage
from consensus_lab.grading.projects.runs import (
    beyond,
    refute_run,
    survives,
    survives_script,
)
from consensus_lab.grading.projects.searches import survives_every_schedule
from consensus_lab.kernel import Force
from consensus_lab.language.sentences import in_clauses, tr
from consensus_lab.protocols.atomic_commit import Begin, cast
from consensus_lab.sim import Deliver, Pick, RuleFailed, Submit, World
from consensus_lab.sim.chance import Uniform
from consensus_lab.sim.conditions import Conditions
from consensus_lab.sim.pickers import Seeded

points = pytest.mark.points

BOARD = ("{exercise}",)
"""The free board that `consensus-lab learn run` opens on your code."""
LIBRARY = (
    "consensus_lab.protocols.two_phase_commit.coordinator:Coordinator",
    "consensus_lab.protocols.two_phase_commit.participant:Participant",
)
# Each run draws one mix of its schedule. The faults of a mix's first text are always
# part of the run, and those of its second text only sometimes.
CRASHES = Schedule(
    "crashes",
    "servers crash at any moment, and often around a write",
    (
        Mix.of("crash lazy-disk", "power"),
        Mix.of("crash-writer crash-sender lazy-disk", "loss"),
    ),
)
EVERYTHING = replace(
    SCHEDULES["mixed"],
    mixes=(
        Mix.of("partition hold", "crash lazy-disk"),
        Mix.of(
            "cut-writer cut-answerer hold lazy-disk", "crash-writer crash-sender power"
        ),
        Mix.of("slow-links duplication lazy-disk", "loss crash-writer crash-sender"),
        Mix.of(
            sometimes="loss duplication delay pause slow-disk crash power partition "
            "crash-writer lazy-disk"
        ),
    ),
)
OUTAGE = Schedule(
    "outage", "a server is cut off for longer than any timeout", (Mix.of("outage"),)
)
BLACKOUT = Schedule("", "", (Mix.of("blackout"),), minority_down=True)
SLOWEST = Conditions(latency=Uniform(0.0199, 0.02), disk=Uniform(0.0049, 0.005))


def plays(casts, schedule, seeds, **options):
    """Play so many seeds with the faults of a schedule, which may be given by name.

    A run of a right protocol has a few hundred events. One with thousands is a flood.
    """
    schedule = replace(SCHEDULES.get(schedule, schedule), most_events=5_000)
    survives(casts, schedule, seeds, **options)


def casts(server, **options):
    """Make casts of two to five servers.

    In most of them all servers are willing, because only then can servers disagree.
    """
    counts_and_unwilling = (
        (3, ()),
        (2, ()),
        (3, ("s3",)),
        (4, ()),
        (3, ()),
        (5, ()),
        (4, ("s1",)),
        (4, ("s2",)),
    )
    return [
        cast(count, unwilling, server=server, **options)
        for count, unwilling in counts_and_unwilling
    ]


def every_cast(server):
    """Make the usual casts, and further ones whose addresses begin with s9.

    In alphabetical order s10 comes before s9. The unwilling servers are at either end.
    """
    counts_and_unwilling = (
        (2, ()),
        (3, ()),
        (4, ()),
        (5, ()),
        (2, ("s9",)),
        (2, ("s10",)),
        (5, ("s12", "s13")),
    )
    renamed = [
        cast(count, unwilling, first=9, server=server)
        for count, unwilling in counts_and_unwilling
    ]
    return casts(server) + renamed


def follows(casts, plot, seeds, faults="lazy-disk", **options):
    """Play a plot of commit_plots.py with so many seeds."""
    schedule = Directed("", "", (Mix.of(faults),), plot=plot)
    plays(casts, schedule, seeds, **options)


def small_casts(server, count, **options):
    """Make a cast in which all are willing, and one for each server that is not."""
    refusals = [(f"s{number}",) for number in range(1, count + 1)]
    return [
        cast(count, unwilling, server=server, **options)
        for unwilling in [(), *refusals]
    ]


@stage
class TestNoFaults:
    """Nothing fails. Do all servers commit, unless one is unwilling?"""

    @points(10, rubric="progress")
    def test_all_commit_if_all_are_willing(self, exercise):
        server = exercise.Server
        all_willing = [
            cast(count, disks=False, punctual=True, server=server)
            for count in (3, 2, 4, 5)
        ]
        plays(all_willing, "calm", seeds=30, shrinks=False)
        renamed = cast(3, disks=False, punctual=True, first=9, server=server)
        plays(renamed, "calm", seeds=2, shrinks=False)
        follows(all_willing, plots.at_the_limits, seeds=24, faults="", shrinks=False)
        for played in all_willing:
            begins_just_in_time(played)

    @points(5, rubric="safety")
    def test_all_abort_if_one_is_not_willing(self, exercise):
        server = exercise.Server
        four_servers = [
            cast(4, unwilling, disks=False, server=server)
            for unwilling in (("s3",), ("s1",), ("s2",), ("s4",), ("s2", "s4"))
        ]
        plays(four_servers, "calm", seeds=40)
        for count in (2, 3, 5):
            plays(every_refusal(server, count), "calm", seeds=32)


def every_refusal(server, count):
    """Make a cast for each way in which one, two or all servers can be unwilling."""
    names = [f"s{9 + place}" for place in range(count)]
    refusals = []
    for size in sorted({1, 2, count}):
        refusals += combinations(names, size)
    return [
        cast(count, unwilling, disks=False, first=9, server=server)
        for unwilling in refusals
    ]


def begins_just_in_time(played, due=2_999_000):
    """Begin comes at the end of its 3 seconds, so the others hear of it even later.

    `due` is the time of Begin in microseconds.
    """
    __tracebackhide__ = True
    world = World.of(replace(played, requests=()))
    picker = Seeded(1, SLOWEST)
    picks = []
    has_begun = False
    while world.now < 2 * due and len(picks) < 5_000:
        pick = picker.pick(world)
        if not has_begun and (pick is None or pick.at > due):
            pick = Pick(Submit("s1", Begin()), due)
            has_begun = True
        if pick is None:
            return
        try:
            world = world.step(*pick).world
        except RuleFailed as error:
            refute_run(played, picks, in_clauses(str(error)))
        picks.append(pick)
        for violation in world.violations():
            sentence = tr(
                "{claim}. In this run Begin takes almost the full 3 seconds.",
                claim=violation.in_words,
            )
            refute_run(played, picks, sentence)


def commits(server):
    """Require a commit when nothing fails.

    Each stage asks for this, because a protocol that always aborts survives any fault.
    """
    played = cast(3, disks=False, punctual=True, server=server)
    plays(played, "calm", seeds=2, shrinks=False)


def waits_long_enough(server):
    """Allow no abort when nothing fails, but everything takes as long as it may.

    Stage 1 has such runs too, but an answer gets its timers and records only later.
    """
    __tracebackhide__ = True
    # Ordinary runs that allow an abort give the best report on any other mistake.
    plays(cast(3, disks=False, server=server), "calm", seeds=2)
    all_willing = [
        cast(count, disks=False, punctual=True, server=server) for count in (3, 2, 4, 5)
    ]
    # These runs precede the plot, because their report says how late Begin was.
    for played in all_willing:
        begins_just_in_time(played)
    follows(all_willing, plots.at_the_limits, seeds=24, faults="", shrinks=False)


@stage
class TestLoss:
    """Messages are lost, duplicated and delayed. Does every server still decide?"""

    @points(1, rubric="progress")
    def test_no_server_gives_up_too_early(self, exercise):
        waits_long_enough(exercise.Server)

    @points(19, rubric="progress")
    def test_all_decide_the_same_although_messages_are_lost(self, exercise):
        """All servers reach the same decision even if messages are lost"""
        server = exercise.Server
        commits(server)
        plays(casts(server, disks=False), "loss", seeds=280)
        plays(cast(3, disks=False, first=9, server=server), "loss", seeds=40)
        follows(casts(server, disks=False), plots.loses_many, seeds=200, faults="")
        two = small_casts(server, 2, disks=False)
        three = small_casts(server, 3, disks=False)
        survives_every_schedule(two, timeouts=6)
        survives_every_schedule(three, timeouts=2)


@stage
class TestCrashes:
    """Servers crash, and lose whatever is not on disk. Do they keep their word?"""

    @points(24, rubric="safety")
    def test_all_decide_the_same_although_servers_crash(self, exercise):
        """All servers reach the same decision even if some crash"""
        server = exercise.Server
        commits(server)
        plays(casts(server), CRASHES, seeds=600)
        plays(cast(3, first=9, server=server), CRASHES, seeds=40)
        survives_every_schedule(small_casts(server, 2), crashes=2, timeouts=2)
        survives_every_schedule(small_casts(server, 3), crashes=1, timeouts=1)

    @points(1, rubric="safety")
    def test_the_timers_leave_time_for_the_disk(self, exercise):
        waits_long_enough(exercise.Server)


@stage
class TestEverything:
    """The network is partitioned, and all the faults occur together. Is it still all or
    nothing?
    """

    @points(25, rubric="safety")
    def test_all_decide_the_same_whatever_happens(self, exercise):
        """All servers reach the same decision whatever happens"""
        server = exercise.Server
        commits(server)
        plays(casts(server), EVERYTHING, seeds=720)
        # Short outages come before long ones, because their reports are shorter.
        survives(casts(server), replace(OUTAGE, steps=200), seeds=160)
        survives(casts(server)[:2], OUTAGE, seeds=40)
        begins_late(server)
        follows(every_cast(server), plots.one_after_another, seeds=1_000)
        survives_every_schedule(small_casts(server, 2), crashes=3, timeouts=4)
        survives_every_schedule(small_casts(server, 3), crashes=1, timeouts=2)


def begins_late(server):
    """The first server is paused until the others have given up and restarted.

    The others must remember that they have given up.
    """
    __tracebackhide__ = True
    for count in (2, 3):
        played = cast(count, server=server)
        script = ["pause s1", "run for 25 s"]
        for name in played.addresses[1:]:
            script += [f"crash {name}", f"recover {name}"]
        script += ["resume s1", "submit s1 Begin", "run for 2 s"]
        survives_script(played, "\n".join(script))


def costs_at_most(server, limit, cost_of, sentence):
    """Add up `cost_of(step)` while five willing servers run for a minute.

    Nothing fails. If the sum exceeds the limit, the test fails with this sentence.
    """
    five = cast(5, punctual=True, server=server)
    plays(five, "calm", seeds=2, shrinks=False)
    picks = []
    spent = 0
    for step in trace_of(five, "submit s1 Begin\nrun for 60 s"):
        picks.append(Pick(step.choice, step.world.now))
        spent += cost_of(step)
        if spent > limit:
            refute_run(five, picks, sentence)


@stage
class TestCosts:
    """Five servers commit. How many messages and forced records does that take?"""

    @points(10, rubric="costs")
    def test_it_takes_at_most_16_messages(self, exercise):
        def messages(step):
            choice = step.choice
            is_message = isinstance(choice, Deliver) and choice.sender != choice.to
            return 1 if is_message else 0

        sentence = tr(
            "Five servers send each other more than 16 messages in a "
            "minute in which nothing fails."
        )
        costs_at_most(exercise.Server, 16, messages, sentence)

    @points(5, rubric="costs")
    def test_it_takes_at_most_10_forced_records(self, exercise):
        def forced(step):
            return sum(isinstance(effect, Force) for effect in step.asked)

        sentence = tr(
            "Five servers force more than 10 records in a minute in "
            "which nothing fails."
        )
        costs_at_most(exercise.Server, 10, forced, sentence)


def at_least_three(casts):
    """Keep the casts that still have a majority when one server is down."""
    return [played for played in casts if len(played.addresses) > 2]


@stage(extra=True)
class TestCooperation:
    """A server stays down. Do the others decide, if one of them has?"""

    @points(10, rubric="progress")
    def test_the_others_learn_the_decision_from_each_other(self, exercise):
        server = exercise.Server
        commits(server)
        # This stage asks for more progress, but its faults are those of the other
        # stages. So a run that is unsafe here counts against the main mark, too.
        with beyond():
            minority_down = replace(EVERYTHING, minority_down=True)
            plays(at_least_three(casts(server)), minority_down, seeds=210)
            plays(cast(5, server=server), BLACKOUT, seeds=100)
            follows(at_least_three(every_cast(server)), plots.one_knows, seeds=400)
