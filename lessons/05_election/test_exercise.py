"""The tests for this lesson. You can read them, but you don't need to change them.

A script describes a run, with one step per line, and any steps that it leaves out
happen without faults. `storm` runs many seeds with random faults, in which servers
crash and pause, connections break, and links are cut. The invariants (see the README)
must hold after every step of a script or a storm. When a test fails, it reports the
rule, the step and the reason, and it saves a trace that you can open.

`keeps` checks a rule against its promise in the README, using generated cases that are
the same every time.
"""

import pytest
from consensus_lab.grading.exercise_checks import crash_at_every_point, script, storm
from consensus_lab.grading.promises.judge import keeps
from consensus_lab.grading.schedules import played
from consensus_lab.protocols.election import cast, everyone_agrees
from consensus_lab.protocols.election.teaching.exercises import requirements as promises
from consensus_lab.protocols.election.teaching.exercises.games import election_games
from consensus_lab.protocols.election.teaching.exercises.stories import (
    THE_OLD_LEADER_FOLLOWS_ANOTHER,
)

points = pytest.mark.points

COMES_LATE = """
    crash n1                       # it is not running yet
    run
    submit n2 LeaderLost           # n2 and n3 elect again, in round 2
    run
    recover n1
    run for 10 s
    expect n1.leader = n3
    expect n1.state = FOLLOWING
    expect n1.logical_clock = 2
"""
DEAD_LEADER = """
    run
    expect n5.state = LEADING
    crash n5
    deliver n5 -> n4 Disconnected  # n4 is the first to notice
    deliver n4 -> n1 Notification
    deliver n4 -> n2 Notification
    deliver n4 -> n3 Notification
    deliver n1 -> n4 Notification
    deliver n2 -> n4 Notification
    deliver n3 -> n4 Notification
    expect n4.state = LOOKING      # three of five follow n5, but n5 does not answer
    run
    expect n4.leader = n3
"""


class TestAnsweringPeer:
    """You have a leader, and a server that is looking for one sends you
    its vote. What do you answer?
    """

    @points(1, rubric="prediction")
    def test_what_n2_answers_and_what_n3_answers(self, exercise):
        vote_and_round = "vote=Vote(1, Zxid(1, 5), 3), election_epoch=1"
        story = f"""
            crash n1
            run
            expect n3.state = LEADING
            recover n1
            deliver n1 -> n2 Notification
            deliver n1 -> n3 Notification
            deliver n2 -> n1 Notification(state=State.FOLLOWING, {vote_and_round})
            deliver n3 -> n1 Notification(state=State.LEADING, {vote_and_round})
            expect n1.leader = n3
        """
        script(cast(3, peer=exercise.AnsweringPeer, zxids=("1.1", "1.1", "1.5")), story)

    @points(1, rubric="progress")
    def test_a_late_server_hears_who_leads(self, exercise):
        """a server that starts late is told who the leader is"""
        script(cast(3, peer=exercise.AnsweringPeer), COMES_LATE)

    @points(1, rubric="safety")
    def test_an_answer_that_names_a_leader_is_no_vote(self, exercise):
        """an answer that names a leader does not count as a vote"""
        story = """
            run
            crash n4
            run for 1 s
            cut n5 -> n1
            cut n5 -> n2
            cut n5 -> n3
            crash n5                       # those three do not notice
            recover n4                     # n4 asks them, and is in round 1 like them
            run for 0.35 s
            expect n4.state = LOOKING
        """
        script(cast(5, peer=exercise.AnsweringPeer), story)

    @points(1, rubric="progress")
    def test_a_server_that_is_not_looking_gets_no_answer(self, exercise):
        """a server that is not looking gets no answer"""
        story = """
            crash n1
            run for 1 s
            recover n1
            run for 10 s
            expect n1.leader = n5
            expect quiet
        """
        script(cast(5, peer=exercise.AnsweringPeer), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """In any round, it answers exactly those servers that are looking"""
        keeps(exercise.AnsweringPeer, promises.tells_who_leads)
        players = cast(3, peer=exercise.AnsweringPeer)
        storm(players, seeds=10, eventually=[everyone_agrees])


class TestJudgingPeer:
    """When is one vote better than another?"""

    @points(1, rubric="safety")
    def test_a_server_that_lacks_transactions_does_not_win(self, exercise):
        """a server that lacks transactions does not win just because its number is
        larger
        """
        story = """
            run 60
            expect n2.state = LEADING
        """
        script(cast(3, peer=exercise.JudgingPeer, zxids=("1.7", "1.9", "1.4")), story)

    @points(1, rubric="progress")
    def test_the_later_epoch_wins_if_the_zxids_are_equal(self, exercise):
        """if the zxids are equal, the later epoch wins, not the larger
        number (ZOOKEEPER-1419)
        """
        story = """
            run 60
            expect n1.state = LEADING
        """
        players = cast(
            3,
            peer=exercise.JudgingPeer,
            epochs=("2", "1", "1"),
            zxids=("1.5", "1.5", "1.5"),
        )
        script(players, story)

    @points(1, rubric="progress")
    def test_with_equal_logs_the_largest_number_wins(self, exercise):
        """with equal logs the largest number wins, and then no server
        sends its vote again
        """
        story = """
            run 60
            expect n3.state = LEADING
            expect quiet
        """
        script(cast(3, peer=exercise.JudgingPeer), story)

    @points(1, rubric="safety")
    def test_a_server_of_weight_0_never_wins(self, exercise):
        """A server with weight 0 never wins"""
        story = """
            run 90
            expect n2.state = LEADING
            expect n4.leader = n2
        """
        players = cast(
            4,
            peer=exercise.JudgingPeer,
            weights=("2", "1", "1", "0"),
            zxids=("1.1", "1.2", "1.1", "1.9"),
        )
        script(players, story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """Given any two votes, it finds the better one"""
        keeps(exercise.JudgingPeer, promises.judges_votes)


class TestComparingPeer:
    """A vote arrives from another server that is looking. What does it change?"""

    @points(1, rubric="progress")
    def test_a_better_vote_is_adopted_and_sent_on(self, exercise):
        """A better vote is adopted and passed on"""
        story = """
            run for 0.15 s
            expect n3.finalizing = True  # the others have told it that they vote for it
            run for 0.5 s
            expect n3.state = LEADING
        """
        script(cast(3, peer=exercise.ComparingPeer), story)

    @points(1, rubric="progress")
    def test_a_server_joins_a_later_round(self, exercise):
        """a server joins a later round"""
        story = """
            run
            crash n1
            run for 1 s
            expect n2.logical_clock = 2
            recover n1                     # it begins with round 1
            deliver n1 -> n2 Notification
            deliver n2 -> n1 Notification  # a better vote, in round 2
            expect n1.candidate = n2
            run for 100 s
            expect n1.leader = n2
        """
        script(cast(2, peer=exercise.ComparingPeer), story)

    @points(2, rubric="safety")
    def test_votes_of_two_rounds_are_not_mixed(self, exercise):
        """Votes from two rounds are not mixed"""
        story = """
            cut n3 -> n1
            cut n3 -> n2
            run until n1.established = True
            submit n2 LeaderLost           # n1 and n2 begin round 2
            deliver n2 -> n1 Closed
            heal all
            deliver n3 -> n1 Notification  # sent in round 1
            expect n1.candidate = n1
            run
            expect n3.state = LEADING
        """
        script(cast(3, peer=exercise.ComparingPeer), story)

    @points(1, rubric="safety")
    def test_a_later_round_begins_with_its_own_vote(self, exercise):
        """a new round begins while its last candidate is down"""
        story = """
            deliver n5 -> n1 Notification  # the only vote that n1 hears in round 1
            expect n1.candidate = n5
            cut n2 -> n1
            cut n3 -> n1
            cut n4 -> n1
            cut n5 -> n1
            run until n2.state = FOLLOWING
            run until n3.state = FOLLOWING
            run until n4.state = FOLLOWING
            crash n5                       # the others begin round 2
            run until n4.logical_clock = 2
            reset n1 -> n2                 # what they told n1 in round 1 is lost
            reset n1 -> n3
            reset n1 -> n4
            heal all
            run until n1.logical_clock = 2
            expect not n1.candidate = n5
            run
            expect n4.state = LEADING
            expect n1.leader = n4
        """
        script(cast(5, peer=exercise.ComparingPeer), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any votes and rounds it holds the best vote of the latest round"""
        keeps(exercise.ComparingPeer, promises.compares_in_rounds, cases=150)
        players = cast(3, peer=exercise.ComparingPeer, zxids=("1.1", "1.2", "1.1"))
        crash_at_every_point(players, eventually=[everyone_agrees])
        storm(players, seeds=30, eventually=[everyone_agrees])


class TestCheckingPeer:
    """A quorum says that there is a leader. When do you believe it?"""

    @points(2, rubric="safety")
    def test_a_leader_that_does_not_answer_is_not_followed(self, exercise):
        script(cast(5, peer=exercise.CheckingPeer), DEAD_LEADER)

    @points(1, rubric="safety")
    def test_a_former_leader_that_says_it_follows_is_not_followed(self, exercise):
        script(cast(5, peer=exercise.CheckingPeer), THE_OLD_LEADER_FOLLOWS_ANOTHER)

    @points(1, rubric="safety")
    def test_a_candidate_that_is_down_is_not_followed(self, exercise):
        """a vote that the leader sent while it was looking is not enough"""
        story = """
            deliver n5 -> n4 Notification  # n5 is looking, and n4 votes for it
            cut n1 -> n4
            cut n2 -> n4
            cut n3 -> n4
            run until n1.state = FOLLOWING
            run until n2.state = FOLLOWING
            run until n3.state = FOLLOWING
            reset n1 -> n4                 # n4 never hears their votes
            reset n2 -> n4
            reset n3 -> n4
            crash n5
            heal all
            deliver n1 -> n4 Disconnected
            deliver n2 -> n4 Disconnected
            deliver n4 -> n1 Disconnected
            deliver n4 -> n2 Disconnected
            deliver n4 -> n1 Notification
            deliver n4 -> n2 Notification
            deliver n1 -> n4 Notification  # n1 and n2 still follow n5
            deliver n2 -> n4 Notification
            expect n4.state = LOOKING
        """
        script(cast(5, peer=exercise.CheckingPeer), story)

    @points(1, rubric="progress")
    def test_a_server_that_was_elected_while_it_was_down_leads_in_the_same_round(
        self, exercise
    ):
        story = """
            deliver n3 -> n1 Notification
            deliver n3 -> n2 Notification
            crash n3
            run until n1.state = FOLLOWING
            run until n2.state = FOLLOWING
            recover n3
            deliver n3 -> n1 Notification
            deliver n1 -> n3 Notification  # "I follow you", in n3's own round
            expect n3.state = LEADING
        """
        script(cast(3, peer=exercise.CheckingPeer), story)

    @points(1, rubric="safety")
    def test_no_server_leads_in_a_round_that_is_not_its_own(self, exercise):
        """no server leads in a round that is not its own (ZOOKEEPER-1514)"""
        story = """
            run
            submit n3 LeaderLost           # all begin round 2 ...
            run for 0.1 s
            expect n3.finalizing = True
            crash n3                       # ... in which n3 is elected, but is down
            run until n1.state = FOLLOWING
            run until n2.state = FOLLOWING
            recover n3                     # it begins with round 1 again
            deliver n3 -> n1 Notification
            deliver n3 -> n2 Notification
            deliver n1 -> n3 Notification
            deliver n2 -> n3 Notification
            expect n3.logical_clock = 1
            expect n3.state = LOOKING
            run
            expect n3.state = LEADING
        """
        script(cast(3, peer=exercise.CheckingPeer), story)

    @points(1, rubric="progress")
    def test_a_leader_that_answers_is_followed(self, exercise):
        script(cast(3, peer=exercise.CheckingPeer), COMES_LATE)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any notifications it believes only a confirmed leader"""
        keeps(exercise.CheckingPeer, promises.believes_the_leader_itself)
        players = cast(5, peer=exercise.CheckingPeer)
        storm(players, seeds=10, eventually=[everyone_agrees])


class TestJoiningPeer:
    """You start late, and the others have a leader. How do you find it?"""

    @points(2, rubric="progress")
    def test_a_late_server_joins_and_takes_over_the_round(self, exercise):
        """a server that starts late joins the leader and adopts its round"""
        script(cast(3, peer=exercise.JoiningPeer), COMES_LATE)
        ahead = """
            run
            submit n1 LeaderLost           # n1 alone begins round 2
            run for 10 s
            expect n1.leader = n3
            expect n1.logical_clock = 1
        """
        script(cast(3, peer=exercise.JoiningPeer), ahead)

    @points(1, rubric="safety")
    def test_a_leader_without_a_quorum_is_not_joined(self, exercise):
        story = """
            crash n1
            run
            recover n1
            deliver n1 -> n3 Notification
            deliver n3 -> n1 Notification
            expect n1.state = LOOKING      # only n3 itself has answered
            run
            expect n1.leader = n3
        """
        script(cast(3, peer=exercise.JoiningPeer), story)

    @points(1, rubric="progress")
    def test_votes_count_together_with_the_leaders_answer(self, exercise):
        """in the server's own round, votes count together with the leader's answer"""
        story = """
            cut n3 -> n1
            cut n4 -> n1
            cut n5 -> n1
            deliver n5 -> n2 Notification
            deliver n2 -> n1 Notification
            deliver n2 -> n1 Notification  # n1 votes for n5, and so does n2
            expect n1.candidate = n5
            run until n5.state = LEADING
            crash n3
            crash n4
            reset n5 -> n1
            heal all
            run for 3 s                    # two votes and n5's answer: three of five
            expect n1.leader = n5
        """
        script(cast(5, peer=exercise.JoiningPeer), story)

    @points(1, rubric="safety")
    def test_a_quorum_without_the_leaders_answer_is_not_enough(self, exercise):
        """a quorum is not enough if the leader itself has not answered"""
        script(cast(5, peer=exercise.JoiningPeer), DEAD_LEADER)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any notifications it joins a leader exactly when that is established"""
        keeps(exercise.JoiningPeer, promises.joins_a_confirmed_leader, cases=150)
        players = cast(3, peer=exercise.JoiningPeer)
        crash_at_every_point(players, eventually=[everyone_agrees])
        storm(players, seeds=30, eventually=[everyone_agrees])


class TestCampaigningAdversary:
    """You pick what happens next. How do you make servers with one wrong rule fail?"""

    @points(2, rubric="adversary", seconds=120)
    @pytest.mark.parametrize("game", election_games(), ids=lambda game: game.name)
    def test_your_schedule_wins_the_game(self, exercise, game, record_property):
        """The game"""
        played(exercise.CampaigningAdversary(), game).award(record_property, 2)
