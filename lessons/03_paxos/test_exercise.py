"""The tests for this lesson. You can read them, but you don't need to change them. They
use the terms of Paxos Made Simple.

A script describes a run, with one step per line, and any steps that it leaves out
happen without faults. `storm` runs many seeds with random faults, in which messages are
lost, duplicated and delayed, and nodes crash. The invariants (see the README) must hold
after every step of a script or a storm. When a test fails, it reports the rule, the
step and the reason, and it saves a trace that you can open.

`keeps` checks a rule against its promise in the README, using generated cases that are
the same every time.
"""

import pytest
from consensus_lab.grading.exercise_checks import script, storm
from consensus_lab.grading.promises.judge import keeps, keeps_in_each
from consensus_lab.grading.schedules import played
from consensus_lab.protocols.paxos import cast
from consensus_lab.protocols.paxos.teaching.exercises import requirements as promises
from consensus_lab.protocols.paxos.teaching.exercises.games import PAXOS
from consensus_lab.protocols.paxos.teaching.exercises.stories import (
    PAXOS_QUESTIONS,
    TWO_OLD_VOTES_AND_A_NEW_ONE,
)
from consensus_lab.protocols.paxos.teaching.wrong_variants import ONE_VOTE_FOR_THE_FIRST
from consensus_lab.sim.conditions import ROUGH

points = pytest.mark.points

RED_THEN_P2 = """
    pause p2
    submit p1 Propose
    run until l1 decided red        # red is chosen
    resume p2                       # and p2, which wants blue, asks the same acceptors
    run for 30 s
"""
LATE_RED = """
    pause p2
    submit p1 Propose
    run until p1.state = PROPOSING
    crash p1                        # its proposals are on their way
    delay p1 -> a1 Accept
    delay p1 -> a2 Accept
    delay p1 -> a3 Accept
    resume p2
    run until p2.state = PROPOSING  # a majority has promised the higher ballot to p2
    pause p2
"""
TO_FORESEE = {
    "a proposal too late": LATE_RED + "deliver p1 -> a2 Accept",
    **PAXOS_QUESTIONS,
}


class TestForeseeingAcceptor:
    """What will an acceptor answer?"""

    @points(1, rubric="prediction")
    @pytest.mark.parametrize("name", TO_FORESEE)
    def test_you_predict_what_acceptors_answer_to(self, exercise, name):
        """You predict how acceptors answer"""
        story = f"""
            {TO_FORESEE[name]}
            run for 20 s
            expect a1.surprises = ()
            expect a2.surprises = ()
            expect a3.surprises = ()
        """
        script(cast(acceptor=exercise.ForeseeingAcceptor), story)

    @points(1, rubric="prediction")
    def test_on_generated_cases(self, exercise):
        """You predict the answers to any requests in any order"""
        keeps(exercise.ForeseeingAcceptor, promises.foresees)


class TestPromisingAcceptor:
    """When may an acceptor promise, and what must be true before it answers?"""

    @points(1, rubric="progress")
    def test_a_higher_ballot_gets_a_promise(self, exercise):
        """a higher ballot gets a promise, even if a lower one was promised before"""
        story = """
            pause p2
            submit p1 Propose
            run until p1.state = PROPOSING
            drop p1 -> a1 Accept
            drop p1 -> a2 Accept
            drop p1 -> a3 Accept
            crash p1
            resume p2
            run for 30 s
            expect l1 decided blue
        """
        script(cast(acceptor=exercise.PromisingAcceptor), story)

    @points(1, rubric="durability")
    def test_no_promise_is_sent_before_it_is_on_disk(self, exercise):
        story = """
            submit p1 Propose
            sync p1
            deliver p1 -> a1 Prepare
            crash a1                      # the power fails before the record is on disk
            recover a1
            deliver p1 -> a2 Prepare
            crash a2
            recover a2
            drop p1 -> a3 Prepare
            run for 0.3 s
            expect p1.state = PREPARING   # nobody has promised it anything
        """
        script(cast(1, acceptor=exercise.PromisingAcceptor), story)

    @points(1, rubric="safety")
    def test_a_promise_reports_the_latest_vote(self, exercise):
        story = f"""
            {RED_THEN_P2}
            expect l2 decided red
            expect p2.chosen = red          # although it wanted blue
        """
        script(cast(acceptor=exercise.PromisingAcceptor), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any requests and crashes it keeps its promises"""
        keeps(exercise.PromisingAcceptor, promises.acceptor_keeps_its_word)


class TestVotingAcceptor:
    """When may an acceptor accept?"""

    @points(1, rubric="progress")
    def test_p1_the_first_proposal_is_accepted(self, exercise):
        """P1: the first proposal is accepted"""
        story = """
            submit p1 Propose
            run for 30 s
            expect l1 decided red
            expect l2 decided red
            expect at most 2 forced writes by a1      # its promise, and its vote
        """
        script(cast(1, acceptor=exercise.VotingAcceptor), story)

    @points(1, rubric="progress")
    def test_a_proposal_is_accepted_even_if_its_ballot_was_not_promised(self, exercise):
        story = """
            submit p1 Propose
            sync p1
            drop p1 -> a3 Prepare           # a3 was never asked for a promise
            run until p1.state = PROPOSING
            drop p1 -> a1 Accept
            run for 0.3 s
            expect l1 decided red           # by the votes of a2 and a3
        """
        script(cast(1, acceptor=exercise.VotingAcceptor), story)

    @points(1, rubric="safety")
    def test_p1a_an_acceptor_keeps_its_promise(self, exercise):
        """P1a: an acceptor that has promised a higher ballot rejects the proposal"""
        story = f"""
            {LATE_RED}
            deliver p1 -> a1 Accept
            deliver p1 -> a2 Accept
            deliver p1 -> a3 Accept
            run for 1 s
            expect l1 decided blue
        """
        script(cast(acceptor=exercise.VotingAcceptor), story)

    @points(1, rubric="durability")
    def test_no_vote_is_sent_before_it_is_on_disk(self, exercise):
        story = """
            submit p1 Propose
            run until p1.state = PROPOSING
            deliver p1 -> a1 Accept
            crash a1    # the power fails before the record is on disk
            recover a1
            deliver p1 -> a2 Accept
            crash a2
            recover a2
            drop p1 -> a3 Accept
            run for 0.3 s
            expect l1 undecided
        """
        script(cast(1, acceptor=exercise.VotingAcceptor), story)

    @points(1, rubric="progress")
    def test_an_acceptor_may_vote_for_another_value_in_a_higher_ballot(self, exercise):
        story = f"""
            {ONE_VOTE_FOR_THE_FIRST}
            run until p2.state = PROPOSING
            deliver p2 -> a2 Accept     # ... and one for blue
            drop p2 -> a3 Accept
            drop p2 -> a1 Accept
            resume a1
            run for 60 s                # two of three must now agree in a higher ballot
            expect l1 decided
        """
        script(cast(acceptor=exercise.VotingAcceptor), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any requests and crashes it votes as its promises allow"""
        keeps(exercise.VotingAcceptor, promises.acceptor_keeps_its_word)
        storm(cast(acceptor=exercise.VotingAcceptor), seeds=10, conditions=ROUGH)


class TestListeningProposer:
    """Which value may a proposer propose?"""

    @points(1, rubric="progress")
    def test_it_proposes_its_clients_value_if_no_vote_is_reported(self, exercise):
        """It proposes its client's value if no vote is reported"""
        story = """
            submit p1 Propose
            run for 30 s
            expect l1 decided red
        """
        script(cast(1, proposer=exercise.ListeningProposer), story)

    @points(1, rubric="safety")
    def test_one_vote_is_reported(self, exercise):
        story = f"""
            {RED_THEN_P2}
            expect p2.chosen = red          # although its client wants blue
        """
        script(cast(proposer=exercise.ListeningProposer), story)

    @points(1, rubric="safety")
    @pytest.mark.parametrize(
        ("values", "heard"),  # the proposers' values, and the order of the promises
        [(("red", "blue"), ("a1", "a2")), (("blue", "red"), ("a2", "a1"))],
        ids=["a1 reports first", "a2 reports first"],
    )
    def test_it_proposes_the_value_of_the_highest_vote(self, exercise, values, heard):
        """P2c holds when two different votes are reported"""
        story = f"""
            {ONE_VOTE_FOR_THE_FIRST}
            run until l1 decided {values[1]}      # a2 and a3 in ballot 1.p2
            drop p2 -> a1 Accept
            resume a1
            pause a3
            recover p1
            submit p1 Propose(green)
            sync p1
            deliver p1 -> a1 Prepare
            deliver p1 -> a2 Prepare
            sync a1
            sync a2
            deliver {heard[0]} -> p1 Promise      # a1 and a2 tell p1 of one vote each
            deliver {heard[1]} -> p1 Promise
            run for 30 s
            expect p1.chosen = {values[1]}
        """
        script(cast(values=values, proposer=exercise.ListeningProposer), story)

    @points(1, rubric="safety")
    def test_the_reported_votes_are_split_two_to_one(self, exercise):
        players = cast(acceptors=5, proposer=exercise.ListeningProposer)
        script(players, TWO_OLD_VOTES_AND_A_NEW_ONE)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any reported votes it proposes the value that may be chosen"""
        keeps(exercise.ListeningProposer, promises.proposes_the_highest_vote, cases=150)
        keeps_in_each(
            exercise.ListeningProposer, promises.proposes_after, votes=promises.VOTES
        )


class TestCountingLearner:
    """When is a value chosen?"""

    @points(1, rubric="progress")
    def test_a_majority_of_votes_is_enough(self, exercise):
        story = """
            submit p1 Propose
            crash a3
            run for 0.4 s
            expect l1 decided red
            expect p1.state = DONE
        """
        script(cast(1, learner=exercise.CountingLearner), story)

    @points(1, rubric="safety")
    def test_a_vote_that_arrives_twice_counts_once(self, exercise):
        story = """
            submit p1 Propose
            run until p1.state = PROPOSING
            drop p1 -> a2 Accept
            drop p1 -> a3 Accept
            deliver p1 -> a1 Accept
            sync a1
            duplicate a1 -> l1 Accepted
            run for 0.3 s
            expect l1 undecided
        """
        script(cast(1, learner=exercise.CountingLearner), story)

    @points(1, rubric="safety")
    def test_two_acceptors_vote_for_one_value_in_different_ballots(self, exercise):
        story = """
            submit p1 Propose
            run until p1.state = PROPOSING
            deliver p1 -> a1 Accept
            drop p1 -> a2 Accept
            drop p1 -> a3 Accept
            fire p1 Overdue
            run until p1.state = PROPOSING  # now in ballot 2.p1
            drop p1 -> a1 Accept
            deliver p1 -> a2 Accept
            drop p1 -> a3 Accept
            run for 0.3 s
            expect l1 undecided
        """
        script(cast(1, learner=exercise.CountingLearner), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any votes in any order it learns exactly what is chosen"""
        keeps(exercise.CountingLearner, promises.learns_from_a_majority)


class TestRestartedProposer:
    """How does a proposer avoid reusing a ballot after a crash?"""

    @points(1, rubric="progress")
    def test_each_ballot_is_higher_than_the_last(self, exercise):
        story = """
            crash a1
            crash a2
            submit p1 Propose
            run for 10 s
            recover a1
            run for 30 s
            expect l1 decided red
        """
        script(cast(1, proposer=exercise.RestartedProposer), story)

    @points(1, rubric="durability")
    def test_a_crash_cannot_make_it_forget_a_ballot_that_it_sent(self, exercise):
        story = """
            submit p1 Propose
            pause p1                        # its disk writes nothing
            run for 0.1 s
            expect a1.promised = Ballot(0, '')
            expect a2.promised = Ballot(0, '')
        """
        script(cast(1, proposer=exercise.RestartedProposer), story)

    @points(1, rubric="durability")
    def test_no_ballot_is_used_twice(self, exercise):
        """After a crash it uses no ballot that it has used before"""
        story = """
            pause a3
            submit p1 Propose(red)
            sync p1
            deliver p1 -> a1 Prepare
            sync a1
            duplicate a1 -> p1 Promise      # a copy of a1's promise takes a long time
            deliver a1 -> p1 Promise
            delay a1 -> p1 Promise
            run until l1 decided red
            crash p1
            run for 0.1 s
            drop p1 -> a3 Prepare
            drop p1 -> a3 Accept
            resume a3
            recover p1
            submit p1 Propose(blue)         # the client now wants another value
            run for 0.1 s
            deliver a1 -> p1 Promise(accepted=None)
            run for 30 s
            expect p1.chosen = red
        """
        script(cast(1, proposer=exercise.RestartedProposer), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """After any rejections and crashes, its ballot is new and high enough"""
        keeps(exercise.RestartedProposer, promises.never_repeats_a_ballot)


class TestChoosingAdversary:
    """You choose each next step. How can you get two values chosen?"""

    @points(2, rubric="adversary", seconds=120)
    @pytest.mark.parametrize("game", PAXOS, ids=lambda game: game.name)
    def test_your_schedule_wins_the_game(self, exercise, game, record_property):
        """The game"""
        played(exercise.ChoosingAdversary(), game).award(record_property, 2)
