"""The tests for this lesson. You can read them, but you don't need to change them.

A script describes a run, with one step per line, and any steps that it leaves out
happen without faults. `storm` runs many seeds with random faults, which in this lesson
are limited to crashes, because that is what three-phase commit was designed for. AC1 to
AC4, LOCKS and NONBLOCKING (see the README) must hold after every step of a script or a
storm. When a test fails, it reports the rule, the step and the reason, and it saves a
trace that you can open.

`keeps` checks a rule against its promise in the README, using generated cases that are
the same every time.
"""

import pytest
from consensus_lab.grading.exercise_checks import crash_at_every_point, script, storm
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.promises.judge import keeps, keeps_in_each
from consensus_lab.protocols.three_phase_commit import cast
from consensus_lab.protocols.three_phase_commit.teaching.exercises import (
    requirements as promises,
)
from consensus_lab.protocols.three_phase_commit.teaching.exercises.stories import (
    THREE_PHASE_COMMIT,
)
from consensus_lab.protocols.two_phase_commit.invariants import (
    termination as everyone_decides,
)
from consensus_lab.sim.conditions import read_conditions

points = pytest.mark.points
PRECOMMIT_SENT = """
    submit coordinator Begin
    run until coordinator.state = PRECOMMIT
    sync coordinator
"""
CRASHES = read_conditions("crash=0.05, outage=uniform:4:9, most_faults=2")


def in_crashes_only(**classes):
    """Try a crash at every point, and then storms of up to two crashes.

    The storms have two to five participants.
    """
    crash_at_every_point(cast(3, **classes), eventually=[everyone_decides])
    for participants in range(2, 6):
        players = cast(participants, **classes)
        storm(players, seeds=15, conditions=CRASHES, eventually=[everyone_decides])


class TestForecast:
    """The coordinator crashes and stays down. How does each of the four stories end?"""

    @points(1, rubric="understanding")
    def test_in_two_phase_commit_before_the_last_vote_arrives(self, exercise):
        """In two-phase commit, before the last vote arrives"""
        foretold(exercise.Forecast(), THREE_PHASE_COMMIT["two-phase commit"])

    @points(1, rubric="understanding")
    def test_in_three_phase_commit_before_the_last_vote_arrives(self, exercise):
        """In three-phase commit, before the last vote arrives"""
        foretold(exercise.Forecast(), THREE_PHASE_COMMIT["nobody has heard"])

    @points(1, rubric="understanding")
    def test_in_three_phase_commit_when_both_have_precommit(self, exercise):
        """In three-phase commit, when both have PreCommit"""
        foretold(exercise.Forecast(), THREE_PHASE_COMMIT["both have heard"])

    @points(1, rubric="understanding")
    def test_in_three_phase_commit_when_precommit_was_sent_only_to_p1(self, exercise):
        """In three-phase commit, when PreCommit was sent only to p1"""
        foretold(exercise.Forecast(), THREE_PHASE_COMMIT["only p1 has heard"])


class TestKnowingCoordinator:
    """All have voted yes. Why may the coordinator not commit yet?"""

    @points(1, rubric="safety")
    def test_no_node_commits_while_another_is_uncertain(self, exercise):
        story = f"""
            {PRECOMMIT_SENT}
            deliver coordinator -> p1 PreCommit
            sync p1
            delay coordinator -> p2 PreCommit
            run for 0.5 s                  # p2 does not know yet that all voted yes
            expect coordinator undecided
            expect p1 undecided
            run for 60 s
            expect p2 decided Commit(T1)
        """
        script(cast(2, coordinator=exercise.KnowingCoordinator), story)

    @points(1, rubric="durability")
    def test_precommit_is_on_disk_before_it_is_sent(self, exercise):
        """PreCommit is on disk before it is sent"""
        story = """
            submit coordinator Begin
            run until coordinator.state = PRECOMMIT
            crash coordinator      # the power fails before the record is on disk
            recover coordinator    # it has no record
            run for 60 s
            expect p1 decided Abort(T1)
            expect p2 decided Abort(T1)
        """
        script(cast(2, coordinator=exercise.KnowingCoordinator), story)

    @points(1, rubric="durability")
    def test_after_a_crash_it_remembers_what_it_sent(self, exercise):
        story = """
            submit coordinator Begin
            run until p1.state = PRECOMMIT
            run until p2.state = PRECOMMIT
            crash p2
            crash coordinator
            run until p1 decided Commit(T1)
            recover coordinator            # it is asked, and must not answer 'abort'
            recover p2
            run for 60 s
            expect p2 decided Commit(T1)
        """
        script(cast(2, coordinator=exercise.KnowingCoordinator), story)

    @points(1, rubric="progress")
    def test_it_does_not_wait_for_ever_for_an_acknowledgement(self, exercise):
        """It does not wait forever for an acknowledgment"""
        story = """
            submit coordinator Begin
            run until p1.state = PRECOMMIT
            run until p2.state = PRECOMMIT
            sync p1
            sync p2
            drop p2 -> coordinator PreAck
            run for 2.5 s
            expect coordinator decided Commit(T1)
        """
        script(cast(2, coordinator=exercise.KnowingCoordinator), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """With any participants, all of them receive PreCommit before it commits"""
        keeps(exercise.KnowingCoordinator, promises.tells_all_before_it_commits)
        in_crashes_only(coordinator=exercise.KnowingCoordinator)


class TestUncertainParticipant:
    """A participant voted yes, but does not know whether all did. What may it do?"""

    @points(1, rubric="progress")
    def test_no_participant_is_blocked(self, exercise):
        story = """
            submit coordinator Begin
            deliver coordinator -> p1 CanCommit
            deliver coordinator -> p2 CanCommit
            sync p1
            sync p2
            crash coordinator
            run for 10 s
            expect p1 decided Abort(T1)
            expect p2 decided Abort(T1)
        """
        script(cast(2, participant=exercise.UncertainParticipant), story)

    @points(1, rubric="durability")
    def test_it_does_not_change_its_decision(self, exercise):
        story = """
            submit coordinator Begin
            deliver coordinator -> p1 CanCommit
            sync p1
            deliver p1 -> coordinator Yes
            delay coordinator -> p2 CanCommit
            fire p1 PreCommitOverdue
            crash p1    # the power fails before the record is on disk
            recover p1
            deliver coordinator -> p2 CanCommit
            sync p2
            deliver p2 -> coordinator Yes
            run for 60 s
            expect coordinator decided Commit(T1)
            expect p1 decided Commit(T1)
        """
        script(cast(2, participant=exercise.UncertainParticipant), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """With any participants it decides safely, and for good"""
        keeps(exercise.UncertainParticipant, promises.aborts_when_uncertain)
        in_crashes_only(participant=exercise.UncertainParticipant)


class TestRepairedCoordinator:
    """An acknowledgment of PreCommit is missing. Many courses teach a wrong rule here.
    What must the coordinator decide?
    """

    @points(2, rubric="safety")
    def test_a_second_crash_does_not_split_the_transaction(self, exercise):
        """A second crash does not violate atomicity"""
        story = f"""
            {PRECOMMIT_SENT}
            crash p2
            drop coordinator -> p2 PreCommit
            deliver coordinator -> p1 PreCommit
            sync p1
            deliver p1 -> coordinator PreAck
            run until coordinator.state = COMMIT
            crash coordinator keeping 1    # its decision is on disk, but was not sent
            run until p1 decided Commit(T1)
            recover coordinator
            run for 60 s
            expect coordinator decided Commit(T1)
        """
        script(cast(2, coordinator=exercise.RepairedCoordinator), story)

    @points(1, rubric="progress")
    def test_no_node_waits_for_a_crashed_one(self, exercise):
        story = f"""
            {PRECOMMIT_SENT}
            crash p2
            run for 10 s
            expect p1 decided Commit(T1)
            expect p3 decided Commit(T1)
        """
        script(cast(3, coordinator=exercise.RepairedCoordinator), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """No matter who is silent, everyone is sent the only safe decision"""
        keeps(exercise.RepairedCoordinator, promises.commits_without_the_silent)
        in_crashes_only(coordinator=exercise.RepairedCoordinator)


class TestReturningParticipant:
    """A participant was in doubt when it crashed. Now it is back.
    What may it decide?
    """

    @points(1, rubric="safety")
    def test_it_had_precommit_and_the_others_have_aborted(self, exercise):
        """It had PreCommit, and the others have aborted"""
        story = f"""
            {PRECOMMIT_SENT}
            deliver coordinator -> p1 PreCommit
            sync p1
            crash p1
            crash coordinator
            drop coordinator -> p2 PreCommit
            drop p1 -> coordinator PreAck
            run until p2 decided Abort(T1)
            recover p1                     # it knows that all voted yes
            run for 60 s
            expect p1 decided Abort(T1)
        """
        script(cast(2, participant=exercise.ReturningParticipant), story)

    @points(1, rubric="safety")
    def test_it_had_only_promised_and_the_others_have_committed(self, exercise):
        story = f"""
            {PRECOMMIT_SENT}
            crash p1
            drop coordinator -> p1 PreCommit
            run until p2 decided Commit(T1)
            recover p1    # it has promised, and has heard nothing since then
            run for 60 s
            expect p1 decided Commit(T1)
            expect p1.value = T1
        """
        script(cast(2, participant=exercise.ReturningParticipant), story)

    @points(1, rubric="progress")
    def test_a_lost_message_does_not_block_it(self, exercise):
        story = f"""
            {PRECOMMIT_SENT}
            crash p1
            drop coordinator -> p1 PreCommit
            run until coordinator decided Commit(T1)
            drop coordinator -> p1 Commit
            crash coordinator              # it will not tell p1 again
            recover p1
            drop p1 -> coordinator DecisionRequest
            drop p1 -> p2 DecisionRequest
            run for 60 s
            expect p1 decided Commit(T1)
        """
        script(cast(2, participant=exercise.ReturningParticipant), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """After any crash it ends up agreeing with the others"""
        keeps(exercise.ReturningParticipant, promises.only_asks_after_a_crash)
        in_crashes_only(participant=exercise.ReturningParticipant)


ONLY_P2_HAS_HEARD = f"""
    {PRECOMMIT_SENT}
    crash coordinator
    drop coordinator -> p1 PreCommit
    drop coordinator -> p3 PreCommit
    deliver coordinator -> p2 PreCommit
    sync p2
    fire p1 PreCommitOverdue
    deliver p1 -> p2 StateRequest
    deliver p1 -> p3 StateRequest
    deliver p3 -> p1 StateReport
    deliver p2 -> p1 StateReport
"""


def with_backup(exercise, **more):
    """Three participants that run the termination protocol with your rule."""
    backup = exercise.BackupParticipant
    return cast(3, variant="termination", participant=backup, **more)


class TestBackupParticipant:
    """The others have elected you, and told you their states.
    How do you finish the transaction?
    """

    @points(1, rubric="safety")
    def test_all_remaining_participants_are_uncertain(self, exercise):
        story = """
            submit coordinator Begin
            deliver coordinator -> p1 CanCommit
            deliver coordinator -> p2 CanCommit
            sync p1
            sync p2
            drop coordinator -> p3 CanCommit
            crash coordinator
            crash p3                       # it never voted
            run for 20 s
            expect p1 decided Abort(T1)
            expect p2 decided Abort(T1)
        """
        script(with_backup(exercise), story)

    @points(1, rubric="safety")
    def test_another_participant_knows_that_all_voted_yes(self, exercise):
        story = f"""
            {ONLY_P2_HAS_HEARD}
            run for 20 s
            expect p1 decided Commit(T1)
            expect p2 decided Commit(T1)
            expect p3 decided Commit(T1)
        """
        script(with_backup(exercise), story)

    @points(1, rubric="safety")
    def test_the_backup_itself_knows_that_all_voted_yes(self, exercise):
        story = f"""
            {PRECOMMIT_SENT}
            crash coordinator
            deliver coordinator -> p1 PreCommit
            sync p1
            drop coordinator -> p2 PreCommit
            drop coordinator -> p3 PreCommit
            run for 20 s
            expect p1 decided Commit(T1)
            expect p2 decided Commit(T1)
        """
        script(with_backup(exercise), story)

    @points(2, rubric="safety")
    def test_the_backup_crashes_too_and_one_uncertain_participant_is_left(
        self, exercise
    ):
        """The backup also crashes, and one uncertain participant is left"""
        story = f"""
            {ONLY_P2_HAS_HEARD}
            sync p1                        # all that it has written so far
            crash p1
            crash p2
            run for 20 s
        """
        script(with_backup(exercise), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any reports it finishes as the participants' states allow"""
        keeps(exercise.BackupParticipant, promises.terminates)
        cases = {"states": promises.REPORTS, "knows": (False, True), "silent": (0, 1)}
        keeps_in_each(exercise.BackupParticipant, promises.terminates_after, **cases)
        in_crashes_only(variant="termination", participant=exercise.BackupParticipant)


ONLY_P1_HAS_HEARD = f"""
    {PRECOMMIT_SENT}
    deliver coordinator -> p1 PreCommit
    sync p1
    crash coordinator
    drop coordinator -> p2 PreCommit
    drop coordinator -> p3 PreCommit
"""


def with_quorums(exercise, participants=3):
    """Participants that terminate with quorums, by your rule."""
    return cast(participants, variant="quorum", participant=exercise.QuorumBackup)


class TestQuorumBackup:
    """A silent participant may be up, on the other side of a partition.
    What may you propose?
    """

    # Its points come on top of the lesson's. With quorums, NONBLOCKING need not hold.
    is_extra = True

    @points(1, rubric="progress")
    def test_a_majority_in_doubt_aborts_and_the_minority_waits(self, exercise):
        story = f"""
            {ONLY_P1_HAS_HEARD}
            partition p1 | p2 p3 coordinator
            run for 20 s
            expect p2 decided Abort(T1)
            expect p1 undecided
            heal all
            run for 20 s
            expect p1 decided Abort(T1)
        """
        script(with_quorums(exercise), story)

    @points(1, rubric="progress")
    def test_a_majority_with_one_precommit_commits(self, exercise):
        """A majority with one PreCommit commits"""
        story = f"""
            {ONLY_P1_HAS_HEARD}
            partition p1 p2 | p3 coordinator
            run for 20 s
            expect p2 decided Commit(T1)
            expect p3 undecided
        """
        script(with_quorums(exercise), story)

    @points(1, rubric="safety")
    def test_precommit_arrives_just_after_a_report_of_doubt(self, exercise):
        """PreCommit arrives just after a participant reports that it is in doubt"""
        story = f"""
            {PRECOMMIT_SENT}
            deliver coordinator -> p1 PreCommit
            fire p2 PreCommitOverdue
            deliver p2 -> p3 StateRequest
            deliver p3 -> p2 StateReport
            partition p2 | coordinator p1 p3
            deliver coordinator -> p3 PreCommit
            run for 20 s
            expect p1 decided Commit(T1)
        """
        script(with_quorums(exercise), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any reports it proposes what a quorum can still accept"""
        keeps(exercise.QuorumBackup, promises.proposes_for_a_quorum)
        for participants in (3, 4):
            players = with_quorums(exercise, participants)
            storm(players, seeds=15, eventually=[everyone_decides])
