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
from consensus_lab.grading.exercise_checks import script, storm
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.promises.judge import (
    THOUSANDS,
    keeps,
    keeps_in_each,
    works_off,
)
from consensus_lab.grading.schedules import played
from consensus_lab.protocols.multi_paxos import cast
from consensus_lab.protocols.multi_paxos.teaching.exercises import (
    requirements as promises,
)
from consensus_lab.protocols.multi_paxos.teaching.exercises.games import (
    multi_paxos_games,
)
from consensus_lab.protocols.multi_paxos.teaching.exercises.stories import (
    A_NO_OP_IS_CHOSEN_OVER_A_COMMAND,
    A_VOTER_FOR_RED_HEARS_OF_THE_COMMIT,
    LED_BY_S1,
    MULTI_PAXOS,
    RED_IS_PROPOSED,
    S2_TAKES_OVER,
    SLOTS_1_AND_3_ARE_CHOSEN,
    THE_NEXT_LEADER_HEARS_OF_BOTH,
)
from consensus_lab.protocols.multi_paxos.teaching.wrong_variants import (
    RED_IN_S3_AND_BLUE_CHOSEN,
)
from consensus_lab.sim.conditions import STORMY

points = pytest.mark.points

STORM = {"seeds": 6, "conditions": STORMY, "steps": 250}

RED_FIRST = """
    deliver s3 -> s3 Promise            # s3 first hears of red from itself ...
    deliver s3 -> s1 Prepare            # ... and then of blue
"""
BLUE_FIRST = """
    deliver s3 -> s1 Prepare
    sync s1
    deliver s1 -> s3 Promise            # s3 first hears of blue ...
    deliver s3 -> s3 Promise            # ... and then of red, from itself
"""
SLOT_1_NEVER_REACHES_S3 = f"""
    {RED_IS_PROPOSED}
    drop s1 -> s3 Accept
    run until s2.applied = 1
    submit c2 Call(Put(key=y, value=blue))
    cut s1 -> s3
    run until s1.next_slot = 3
    heal s1 -> s3
    deliver s1 -> s3 Accept             # s3 has a vote in slot 2, but none in slot 1
    sync s3
    run until s1.applied = 2
    deliver s1 -> s3 Commit(ballot=Ballot(1, s1), committed=2)
"""


class TestForecast:
    """A leader crashes or is cut off in the middle of its work.
    What happens to its commands?
    """

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", MULTI_PAXOS)
    def test_you_predict_how_the_story_ends(self, exercise, name):
        foretold(exercise.Forecast(), MULTI_PAXOS[name])


class TestRecoveringLeader:
    """What must a new leader propose for a slot that is not its first?"""

    @points(1, rubric="progress")
    def test_a_hole_is_filled_so_that_later_slots_can_be_applied(self, exercise):
        story = f"""
            {SLOTS_1_AND_3_ARE_CHOSEN}
            crash s1
            {S2_TAKES_OVER}
            run until s3.applied = 3
            expect s3.store = {{x: red, z: blue}}
        """
        script(cast(clients=3, wishes=(), server=exercise.RecoveringLeader), story)

    @points(2, rubric="safety")
    @pytest.mark.parametrize(
        "promises_arrive",
        [RED_FIRST, BLUE_FIRST],
        ids=["the lower vote first", "the higher vote first"],
    )
    def test_it_proposes_the_command_of_the_highest_vote(
        self, exercise, promises_arrive
    ):
        """P2c holds in a slot with two different votes"""
        story = f"""
            {RED_IN_S3_AND_BLUE_CHOSEN}
            {promises_arrive}
            run until s3.state = LEADING
            run until s3.applied = 1
            expect s3.store = {{x: blue}}
        """
        script(cast(wishes=(), server=exercise.RecoveringLeader), story)

    @points(1, rubric="safety")
    def test_the_reported_votes_are_split_two_to_one(self, exercise):
        players = cast(5, wishes=(), server=exercise.RecoveringLeader)
        script(players, THE_NEXT_LEADER_HEARS_OF_BOTH)

    @points(1, rubric="safety")
    def test_a_vote_for_a_no_op_counts_like_any_other(self, exercise):
        """A vote for a no-op counts like any other"""
        players = cast(clients=3, wishes=(), server=exercise.RecoveringLeader)
        script(players, A_NO_OP_IS_CHOSEN_OVER_A_COMMAND)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any reported votes it proposes the command that may be chosen"""
        keeps(exercise.RecoveringLeader, promises.proposes_the_highest_votes, cases=150)
        keeps_in_each(
            exercise.RecoveringLeader, promises.proposes_after, votes=promises.VOTES
        )
        players = cast(clients=3, wishes=("add",), server=exercise.RecoveringLeader)
        storm(players, **STORM)


class TestLearningReplica:
    """The leader says up to which slot the log is chosen. Which of your votes
    may you rely on?
    """

    @points(1, rubric="progress")
    def test_it_applies_a_slot_whose_command_it_can_be_sure_of(self, exercise):
        story = f"""
            {RED_IS_PROPOSED}
            run until s1.applied = 1
            cut s2 -> s1                    # s2 cannot ask for anything
            run until s2.applied = 1
            expect s2.store = {{x: red}}
        """
        script(cast(wishes=(), server=exercise.LearningReplica), story)

    @points(1, rubric="safety")
    def test_it_applies_no_wrong_command_after_a_change_of_leader(self, exercise):
        story = f"""
            {LED_BY_S1}
            partition s1 c1 | s2 s3 c2
            submit c1 Call(Put(key=x, value=red))  # s1 votes for red, in ballot 1
            submit c2 Call(Put(key=x, value=blue))
            run until c2.request = nothing    # blue is chosen there, in a higher ballot
            heal all
            run for 2 s
            expect s1.applied = 2
            expect s1.store = {{x: red}}      # c1 has asked again
        """
        script(cast(wishes=(), server=exercise.LearningReplica), story)
        players = cast(5, wishes=(), server=exercise.LearningReplica)
        script(players, A_VOTER_FOR_RED_HEARS_OF_THE_COMMIT)

    @points(1, rubric="safety")
    def test_it_does_not_apply_a_slot_for_which_it_has_no_command(self, exercise):
        story = f"""
            {SLOT_1_NEVER_REACHES_S3}
            expect s3.applied = 0
            run for 0.1 s
            expect s3.store = {{x: red, y: blue}}
        """
        script(cast(wishes=(), server=exercise.LearningReplica), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any proposals and commits it applies what it knows to be chosen"""
        keeps(exercise.LearningReplica, promises.relies_on_this_ballot)
        keeps_in_each(
            exercise.LearningReplica,
            promises.learns_from,
            slots=promises.SLOTS,
            outbid=(False, True),
        )
        works_off(exercise.LearningReplica, promises.catches_up, votes=True)


class TestApplyingReplica:
    """You know some decisions. Which commands may be applied now?"""

    @points(2, rubric="progress")
    def test_later_slots_wait_for_a_missing_slot(self, exercise):
        story = f"""
            {SLOT_1_NEVER_REACHES_S3}
            expect s3.applied = 0
            deliver s3 -> s1 CatchUp
            deliver s1 -> s3 Decisions
            expect s3.store = {{x: red, y: blue}}
        """
        script(cast(wishes=(), server=exercise.ApplyingReplica), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For decisions in any order, it applies everything up to the first gap"""
        keeps(exercise.ApplyingReplica, promises.applies_in_order)
        works_off(
            exercise.ApplyingReplica, promises.catches_up, votes=False, count=THOUSANDS
        )


class TestCarefulReplica:
    """A request may be chosen in two slots. How do you make sure
    that it counts only once?
    """

    @points(2, rubric="safety")
    def test_a_request_that_is_chosen_in_two_slots_counts_once(self, exercise):
        story = f"""
            {LED_BY_S1}
            submit c1 Call(Add(key=x, amount=1))
            sync c1
            deliver c1 -> s1 Request
            deliver s1 -> s2 Accept
            drop s1 -> s3 Accept
            sync s2
            crash s1
            {S2_TAKES_OVER}
            fire c1 Unanswered              # c1 asks s2 before slot 1 is chosen
            deliver c1 -> s2 Request
            expect s2.next_slot = 3
            run for 0.2 s
            expect s3.store = {{x: 1}}
        """
        script(cast(wishes=(), server=exercise.CarefulReplica), story)

    @points(1, rubric="safety")
    def test_an_old_request_that_arrives_late_does_not_count_again(self, exercise):
        story = f"""
            {LED_BY_S1}
            submit c1 Call(Add(key=x, amount=1))
            sync c1
            duplicate c1 -> s1 Request      # a copy of the first request ...
            deliver c1 -> s1 Request
            delay c1 -> s1 Request          # ... takes long
            run until c1.request = nothing
            submit c1 Call(Add(key=x, amount=1))
            run until c1.request = nothing
            crash s1
            recover s1
            fire s1 LeaderSilent
            sync s1
            deliver s1 -> s1 Promise
            deliver s1 -> s2 Prepare
            sync s2
            deliver s2 -> s1 Promise        # s1 leads again, and proposes both again
            deliver c1 -> s1 Request        # the copy arrives, and gets slot 3
            expect s1.next_slot = 4
            run for 0.1 s
            expect s2.store = {{x: 2}}
        """
        script(cast(wishes=(), server=exercise.CarefulReplica), story)

    @points(1, rubric="safety")
    def test_a_repeated_request_gets_the_same_answer(self, exercise):
        story = f"""
            {LED_BY_S1}
            cut s1 -> c1
            submit c1 Call(Add(key=x, amount=1))
            run until s2.applied = 1
            crash s1                        # the answer is lost, and so is its sender
            run until c1.request = nothing
            expect s2.store = {{x: 1}}
        """
        script(cast(wishes=(), server=exercise.CarefulReplica), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any log each request takes effect once"""
        keeps(exercise.CarefulReplica, promises.performs_once)
        keeps_in_each(
            exercise.CarefulReplica, promises.remembers_every_client, count=[THOUSANDS]
        )


class TestSnapshottingReplica:
    """The log is about to be deleted. What must a snapshot contain?"""

    @points(1, rubric="durability")
    def test_a_replica_restores_its_state_from_the_snapshot_alone(self, exercise):
        story = f"""
            {LED_BY_S1}
            submit c1 Call(Add(key=x, amount=1))
            run until s3.applied = 1
            run for 0.02 s
            crash s3
            recover s3
            expect s3.applied = 1
            expect s3.store = {{x: 1}}
        """
        players = cast(snapshot_every=1, wishes=(), server=exercise.SnapshottingReplica)
        script(players, story)

    @points(1, rubric="safety")
    def test_a_repeated_request_does_not_count_again(self, exercise):
        """a repeated request does not count again, even if every server has
        only its snapshot
        """
        story = f"""
            {LED_BY_S1}
            cut s1 -> c1
            submit c1 Call(Add(key=x, amount=1))
            run until s2.applied = 1
            run until s3.applied = 1
            run for 0.01 s
            crash s1
            crash s2
            crash s3
            recover s1
            recover s2
            recover s3
            heal s1 -> c1
            run until c1.request = nothing
            expect s2.store = {{x: 1}}
        """
        players = cast(snapshot_every=1, wishes=(), server=exercise.SnapshottingReplica)
        script(players, story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any log the snapshot holds the whole state"""
        keeps(exercise.SnapshottingReplica, promises.snapshots_the_state)


A_WRITE_AND_A_READ = f"""
    {LED_BY_S1}
    submit c1 Call(Put(key=x, value=red))
    run until c1.request = nothing
    submit c2 Call(Get(x))
    run until c2.request = nothing
    expect s1.next_slot = 2
    expect at most 1 forced write by s1  # for the put; a read costs none
    expect at most 3 round trips  # one to lead, one for the put, and one for the read
"""
A_READ_AT_A_NEW_LEADER = f"""
    {RED_IS_PROPOSED}
    deliver s1 -> s2 Accept
    cut s1 -> s2
    cut s1 -> s3
    run until c1.request = nothing  # c1 has its answer; s2 and s3 do not know it
    crash s1
    {S2_TAKES_OVER}
    submit c2 Call(Get(x))
    sync c2
    fire c2 Unanswered
    deliver c2 -> s2 Request        # s2 has the vote, but has not applied it
    sync s2
    deliver s2 -> s3 Confirm
    deliver s3 -> s2 Confirmed
    run until c2.request = nothing
"""


class TestReadingLeader:
    """You are the leader, and a client wants to read a value. When may you answer from
    your own store?
    """

    @points(1, rubric="progress")
    def test_a_read_needs_one_round_of_messages_and_no_slot(self, exercise):
        players = cast(reads="index", wishes=(), server=exercise.ReadingLeader)
        script(players, A_WRITE_AND_A_READ)

    @points(1, rubric="progress")
    def test_a_single_server_confirms_itself(self, exercise):
        story = """
            run until s1.state = LEADING
            submit c1 Call(Get(x))
            run for 1 s
            expect c1.request = nothing
        """
        script(cast(1, reads="index", wishes=(), server=exercise.ReadingLeader), story)

    @points(1, rubric="safety")
    def test_a_leader_that_has_been_replaced_does_not_answer_a_read(self, exercise):
        story = f"""
            {LED_BY_S1}
            submit c1 Call(Put(key=x, value=red))
            run until c1.request = nothing
            submit c2 Call(Get(x))
            run until c2.request = nothing
            partition s1 c2 | s2 s3 c1
            submit c1 Call(Put(key=x, value=blue))
            run until c1.request = nothing  # there is a new leader, and it has answered
            submit c2 Call(Get(x))          # but c2 reaches s1 only, which holds red
            run for 0.3 s
            heal all
            run until c2.request = nothing
        """
        script(cast(reads="index", wishes=(), server=exercise.ReadingLeader), story)

    @points(1, rubric="safety")
    def test_a_new_leader_first_applies_the_commands_of_earlier_leaders(self, exercise):
        players = cast(reads="index", wishes=(), server=exercise.ReadingLeader)
        script(players, A_READ_AT_A_NEW_LEADER)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """All reads are answered, and none with a stale value"""
        keeps(exercise.ReadingLeader, promises.reads_are_fresh, cases=150)


class TestMisleadingAdversary:
    """You choose each next step. How can you make servers with one wrong rule fail?"""

    @points(2, rubric="adversary", seconds=120)
    @pytest.mark.parametrize("game", multi_paxos_games(), ids=lambda game: game.name)
    def test_your_schedule_wins_the_game(self, exercise, game, record_property):
        """The game"""
        played(exercise.MisleadingAdversary(), game).award(record_property, 2)
