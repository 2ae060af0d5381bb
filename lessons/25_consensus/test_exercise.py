"""The stages of this project. You can read them, but you do not need to change them.

`survives` plays random runs with the faults from a given schedule or plot, and it
checks the promises from the README in each run. It does not need to know what your
messages, records and fields mean.
"""

from dataclasses import replace

import consensus_plots as plots
import pytest
from consensus_lab.check.fuzz.plots import Directed
from consensus_lab.check.fuzz.schedules import Mix, Schedule
from consensus_lab.grading.exercise_checks import trace_of
from consensus_lab.grading.projects import stage
from consensus_lab.grading.projects.runs import judging, refute_run, survives
from consensus_lab.kernel import Force
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.single_decree import cast
from consensus_lab.protocols.single_decree.teaching import attempts, duels
from consensus_lab.sim import Deliver, Pick

points = pytest.mark.points

BOARD = ("{exercise}",)
"""The free board that `consensus-lab learn run` opens on your code."""
CHECK = "exercise.py:Server --after red_is_chosen.txt --crashes 1 --timeouts 1"
"""The arguments of `consensus-lab check` that the finished project offers."""
HANDED_OUT = ("red_is_chosen.txt",)
LIBRARY = (
    "consensus_lab.protocols.paxos.acceptor:Acceptor",
    "consensus_lab.protocols.paxos.proposer:Proposer",
    "consensus_lab.protocols.paxos.learner:Learner",
    "consensus_lab.protocols.paxos.server:Server",
    "consensus_lab.protocols.multi_paxos.as_replicated_log:MultiPaxos",
    "consensus_lab.protocols.multi_paxos.server:Server",
    "consensus_lab.protocols.zab.peer:Peer",
    "consensus_lab.protocols.raft.server:Server",
)
COLORS = ("red", "blue", "green", "teal", "pink")
MOST_EVENTS = 10_000
"""A run of a right protocol has a few hundred events. One with so many is a flood."""

# Each run draws one mix of its schedule. The faults of a mix's first text are always
# part of the run, and those of its second text only sometimes.
CALM = (Mix(),)
DELAYS = (Mix(), Mix.of("slow-links"), Mix.of("delay", "slow-links"))
LOSS = (Mix.of("loss duplication", "delay"),)
CRASHES = (
    Mix.of("crash lazy-disk", "power"),
    Mix.of("crash-writer crash-sender lazy-disk", "loss"),
)
PARTITIONS = (
    Mix.of("partition hold", "pause crash lazy-disk"),
    Mix.of("cut-writer cut-answerer hold lazy-disk", "crash-writer crash-sender power"),
    Mix.of(
        "pause",
        "loss duplication delay slow-disk crash power partition crash-writer lazy-disk",
    ),
)


def plays(casts, mixes, seeds, *, minority_down=False):
    """Play so many seeds with random faults."""
    schedule = Schedule("", "", mixes, minority_down=minority_down)
    schedule = replace(schedule, most_events=MOST_EVENTS)
    # The cache is slow here, but with it the fuzzer notices a rule that uses chance.
    survives(casts, schedule, range(1, len(casts) + 1))
    survives(casts, schedule, range(len(casts) + 1, seeds + 1), cached=False)


def follows(casts, plot, seeds, faults="", *, minority_down=False):
    """Play a plot, which submits the proposals itself, with so many seeds.

    The first cast gets a third of the seeds and goes first, since its runs are the
    easiest to read.
    """
    mixes = (Mix.of(faults),)
    schedule = Directed("", "", mixes, minority_down=minority_down, plot=plot)
    schedule = replace(schedule, most_events=MOST_EVENTS)
    first, *others = [replace(played, requests=()) for played in casts]
    survives(first, schedule, range(seeds // 3), cached=False)
    survives(others, schedule, range(seeds // 3, seeds), cached=False)


def one_proposal(server):
    """Make a cast of three to five servers for each place of the only proposal."""
    values = ("red", "blue", "pizza", "7", "a long value")
    casts = []
    for count in (3, 4, 5):
        for place in range(count):
            proposers = (f"s{place + 1}",)
            casts.append(cast(count, proposers, (values[place],), server=server))
    return [*casts, cast(3, ("s10",), ("green",), first=9, server=server)]


def rivals(server):
    """Make casts of three to five servers, with two or more different proposals.

    In one of them, s10 comes after s9, which is not their alphabetical order.
    """
    counts_and_proposers = (
        (3, (1, 2, 3)),
        (5, (1, 2, 3, 4, 5)),
        (3, (10, 9, 9)),
        (4, (4, 1, 2)),
        (5, (2, 5, 4)),
    )
    casts = []
    for count, numbers in counts_and_proposers:
        proposers = tuple(f"s{number}" for number in numbers)
        values = COLORS[: len(numbers)]
        first = 9 if 9 in numbers else 1
        casts.append(cast(count, proposers, values, first=first, server=server))
    return casts


@stage
class TestNoFaults:
    """There is one proposal, and nothing fails. Do all servers decide its value?"""

    @points(10, rubric="progress")
    def test_all_decide_the_only_proposal(self, exercise):
        plays(one_proposal(exercise.Server), CALM, seeds=39)


@stage
class TestRivals:
    """Clients propose different values, and messages are delayed. Does only one win?"""

    @points(30, rubric="safety")
    def test_all_decide_the_same_although_there_are_rivals(self, exercise):
        """All servers decide the same value even if there are rival proposals"""
        casts = rivals(exercise.Server)
        plays(casts, DELAYS, seeds=90)
        follows(casts, plots.late_proposals, seeds=36)
        follows(casts, attempts.rivals, seeds=600)


@stage
class TestLoss:
    """Messages are lost and duplicated. Does every server still decide?"""

    @points(15, rubric="progress")
    def test_all_decide_the_same_although_messages_are_lost(self, exercise):
        """All servers decide the same value even if messages are lost"""
        casts = rivals(exercise.Server)
        plays([*one_proposal(exercise.Server)[::3], *casts], LOSS, seeds=110)
        follows(casts, attempts.rivals_with_losses, seeds=300)
        follows(casts, plots.loses_many, seeds=90)

    @points(5, rubric="progress")
    def test_rivals_do_not_duel_forever(self, exercise):
        server = exercise.Server
        # Ordinary runs give the best report on any other mistake.
        plays(rivals(server), CALM, seeds=12)
        two_rivals = cast(5, server=server)
        three_rivals = cast(5, ("s4", "s2", "s3"), server=server)
        for seed in range(90):
            played = two_rivals if seed < 30 else three_rivals
            with judging():
                duel = duels.duel_in(played, seed)
            if duel:
                sentence = tr(
                    "Duel: although nothing fails, the servers exchange 1,000 messages "
                    "and none of them decides. This is how that run begins."
                )
                refute_run(played, duel[:150], sentence)


@stage
class TestCrashes:
    """Servers crash, and lose whatever is not on disk. Do they keep their word?"""

    @points(25, rubric="safety")
    def test_all_decide_the_same_although_servers_crash(self, exercise):
        """All servers decide the same value even if some crash"""
        casts = rivals(exercise.Server)
        follows(casts, attempts.rivals_with_crashes, seeds=720)
        follows(casts, plots.restarts, seeds=150, faults="lazy-disk")
        plays([*one_proposal(exercise.Server)[::3], *casts], CRASHES, seeds=110)


@stage
class TestPartitions:
    """The network is partitioned, and a minority stays down. Do the others decide?"""

    @points(15, rubric="progress")
    def test_a_majority_decides_whatever_has_happened(self, exercise):
        """A majority decides whatever has happened before"""
        casts = rivals(exercise.Server)
        both = [*one_proposal(exercise.Server)[::3], *casts]
        plays(both, PARTITIONS, seeds=132, minority_down=True)
        follows(casts, plots.one_knows, seeds=120, faults="lazy-disk")
        follows(casts, plots.tries_in_vain, seeds=24, faults="lazy-disk")
        follows(casts, attempts.rivals_with_crashes, seeds=90, minority_down=True)


def costs_at_most(server, limit, cost_of, sentence):
    """Add up `cost_of(step)` while five servers run for a minute with one proposal.

    Nothing fails. If the sum exceeds the limit, the test fails with this sentence.
    """
    # A protocol that keeps no promise could easily be cheap.
    follows(rivals(server), attempts.rivals_with_crashes, seeds=60)
    for proposer in ("s1", "s3", "s5"):
        five = cast(5, (proposer,), server=server)
        plays([five], CALM, seeds=2)
        picks = []
        spent = 0
        for step in trace_of(five, f"submit {proposer} Propose(red)\nrun for 60 s"):
            picks.append(Pick(step.choice, step.world.now))
            spent += cost_of(step)
            if spent > limit:
                refute_run(five, picks, sentence)


@stage(extra=True)
class TestCosts:
    """Five servers decide. How many messages and forced records does that take?"""

    @points(6, rubric="costs")
    def test_it_takes_at_most_24_messages(self, exercise):
        def messages(step):
            choice = step.choice
            is_message = isinstance(choice, Deliver) and choice.sender != choice.to
            return 1 if is_message else 0

        sentence = tr(
            "Five servers send each other more than 24 messages in a "
            "minute in which nothing fails."
        )
        costs_at_most(exercise.Server, 24, messages, sentence)

    @points(4, rubric="costs")
    def test_it_takes_at_most_16_forced_records(self, exercise):
        def forced(step):
            return sum(isinstance(effect, Force) for effect in step.asked)

        sentence = tr(
            "Five servers force more than 16 records in a minute in "
            "which nothing fails."
        )
        costs_at_most(exercise.Server, 16, forced, sentence)
