"""The tests for this lesson. You can read them, but you don't need to change them.

A script describes a run, with one step per line, and any steps that it leaves out
happen without faults. `storm` runs many seeds with random faults, in which messages are
lost, duplicated and delayed, nodes crash and pause, and links are cut. AC1 to AC4 and
LOCKS (see the README) must hold after every step of a script or a storm. When a test
fails, it reports the rule, the step and the reason, and it saves a trace that you can
open.

`keeps` checks a rule against its promise in the README, using generated cases that are
the same every time.
"""

import pytest
from consensus_lab.grading.exercise_checks import crash_at_every_point, script, storm
from consensus_lab.grading.predictions import foretold
from consensus_lab.grading.promises.judge import keeps
from consensus_lab.grading.schedules import played
from consensus_lab.kernel import View, invariant
from consensus_lab.protocols.two_phase_commit import cast
from consensus_lab.protocols.two_phase_commit.invariants import (
    termination as everyone_decides,
)
from consensus_lab.protocols.two_phase_commit.messages import State
from consensus_lab.protocols.two_phase_commit.teaching.exercises import (
    requirements as promises,
)
from consensus_lab.protocols.two_phase_commit.teaching.exercises.games import (
    TWO_PHASE_COMMIT as GAMES,
)
from consensus_lab.protocols.two_phase_commit.teaching.exercises.stories import (
    TWO_PHASE_COMMIT,
)

points = pytest.mark.points


@invariant(
    "COMPLETION",
    "once failures are repaired, a coordinator that has decided hears from everyone",
)
def everyone_acknowledges(view: View) -> str | None:
    state = view.processes["coordinator"].state
    if state in (State.COMMIT, State.ABORT):
        return f"the coordinator is still in {state.name}, and not DONE"
    return None


def with_random_faults(completes=False, **classes):
    """Try a crash at every point, and then storms with one to five participants.

    With `completes`, the coordinator must also get every acknowledgment in the end.
    """
    goals = [everyone_decides]
    if completes:
        goals.append(everyone_acknowledges)
    crash_at_every_point(cast(2, **classes), eventually=goals)
    for participants in range(1, 6):
        storm(cast(participants, **classes), seeds=20, eventually=goals)


class TestCountingCoordinator:
    """When may the coordinator commit?"""

    @points(1, rubric="safety")
    def test_it_does_not_commit_after_two_of_three_votes(self, exercise):
        story = """
            submit coordinator Begin
            pause p3                       # it does not answer
            run for 1 s                    # the votes of p1 and p2 arrive
            expect coordinator undecided
            expect p1 undecided
            expect p2 undecided
        """
        script(cast(3, coordinator=exercise.CountingCoordinator), story)

    @points(1, rubric="progress")
    def test_it_commits_after_the_last_yes(self, exercise):
        story = """
            submit coordinator Begin
            run for 60 s
            expect coordinator decided Commit(T1)
            expect p1 decided Commit(T1)
            expect p2 decided Commit(T1)
            expect p3 decided Commit(T1)
            expect at most 1 forced write by coordinator
        """
        script(cast(3, coordinator=exercise.CountingCoordinator), story)

    @points(1, rubric="safety")
    def test_a_vote_that_arrives_twice_counts_once(self, exercise):
        story = """
            submit coordinator Begin
            pause p2
            deliver coordinator -> p1 VoteRequest
            sync p1
            duplicate p1 -> coordinator Yes
            run for 1 s
            expect coordinator undecided
        """
        script(cast(2, coordinator=exercise.CountingCoordinator), story)

    @points(1, rubric="durability")
    def test_no_commit_is_sent_before_it_is_on_disk(self, exercise):
        story = """
            submit coordinator Begin
            run until coordinator.state = COMMIT
            crash coordinator      # the power fails before the record is on disk
            run for 10 s
            expect p1 undecided
            expect p2 undecided
            recover coordinator    # it has no record, so it presumes abort
            run for 60 s
            expect p1 decided Abort(T1)
            expect p2 decided Abort(T1)
        """
        script(cast(2, coordinator=exercise.CountingCoordinator), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """With any participants it commits at the last missing yes"""
        keeps(exercise.CountingCoordinator, promises.commits_with_all_votes)
        with_random_faults(coordinator=exercise.CountingCoordinator)


class TestPromisingParticipant:
    """What must be true before a participant votes yes?"""

    @points(1, rubric="durability")
    def test_no_yes_is_sent_before_the_promise_is_on_disk(self, exercise):
        story = """
            submit coordinator Begin
            deliver coordinator -> p1 VoteRequest
            crash p1      # the power fails before the record is on disk
            recover p1    # it has no record of a promise
            run for 60 s
            expect p1 decided Abort(T1)
            expect coordinator decided Abort(T1)
        """
        script(cast(2, participant=exercise.PromisingParticipant), story)

    @points(1, rubric="durability")
    def test_the_promise_and_the_new_value_survive_a_crash(self, exercise):
        story = """
            submit coordinator Begin
            deliver coordinator -> p1 VoteRequest
            sync p1                     # now the promise is on disk, and the yes leaves
            crash p1
            recover p1
            expect p1.state = READY
            expect p1.lock = T1
            run for 60 s
            expect p1 decided Commit(T1)
            expect p1.value = T1
            expect at most 2 forced writes by p1  # its promise, and the verdict
        """
        script(cast(2, participant=exercise.PromisingParticipant), story)

    @points(1, rubric="safety")
    def test_the_resource_is_locked_from_execution_until_the_verdict(self, exercise):
        story = """
            submit coordinator Begin
            deliver coordinator -> p1 VoteRequest
            sync p1
            expect p1.state = READY
            expect p1.lock = T1
            run for 60 s
            expect p1 decided Commit(T1)
            expect p1.lock = nothing
        """
        script(cast(2, participant=exercise.PromisingParticipant), story)

    @points(1, rubric="safety")
    def test_a_rollback_restores_the_old_value(self, exercise):
        story = """
            submit coordinator Begin
            deliver coordinator -> p1 VoteRequest
            sync p1
            expect p1.value = T1           # executed ...
            run for 60 s
            expect p1 decided Abort(T1)
            expect p1.value = old          # ... and undone
            expect p1.lock = nothing
        """
        players = cast(2, participant=exercise.PromisingParticipant, unwilling=["p2"])
        script(players, story)

    @points(1, rubric="durability")
    def test_on_generated_cases(self, exercise):
        """For any value its yes waits for undo and redo"""
        keeps(exercise.PromisingParticipant, promises.promises_on_disk)
        with_random_faults(participant=exercise.PromisingParticipant)


class TestDoubtfulParticipant:
    """A participant voted yes, and hears nothing. What may it do?"""

    @points(1, rubric="safety")
    def test_it_agrees_with_a_coordinator_that_commits(self, exercise):
        story = """
            submit coordinator Begin
            run until coordinator decided Commit(T1)
            drop coordinator -> p1 Commit  # p1 does not hear of it
            fire p1 DecisionOverdue
            run for 60 s
            expect p1 decided Commit(T1)
        """
        script(cast(2, participant=exercise.DoubtfulParticipant), story)

    @points(1, rubric="safety")
    def test_it_agrees_with_a_coordinator_that_aborts(self, exercise):
        story = """
            submit coordinator Begin
            deliver coordinator -> p1 VoteRequest
            sync p1
            run until coordinator decided Abort(T1)
            drop coordinator -> p1 Abort
            fire p1 DecisionOverdue
            run for 60 s
            expect p1 decided Abort(T1)
        """
        players = cast(2, participant=exercise.DoubtfulParticipant, unwilling=["p2"])
        script(players, story)

    @points(1, rubric="progress")
    def test_it_learns_the_outcome_although_messages_are_lost(self, exercise):
        """It learns the outcome even if messages are lost"""
        story = """
            submit coordinator Begin
            deliver coordinator -> p1 VoteRequest
            sync p1
            crash coordinator
            recover coordinator            # it has no record, and waits to be asked
            fire p1 DecisionOverdue
            drop p1 -> coordinator DecisionRequest
            run for 60 s
            expect p1 decided Abort(T1)
            expect p1.lock = nothing
        """
        script(cast(1, participant=exercise.DoubtfulParticipant), story)

    @points(1, rubric="progress")
    def test_it_loses_no_time_after_a_crash(self, exercise):
        story = """
            submit coordinator Begin
            deliver coordinator -> p1 VoteRequest
            sync p1
            crash coordinator
            crash p1
            recover coordinator
            recover p1
            run for 1 s
            expect p1 decided Abort(T1)
        """
        script(cast(1, participant=exercise.DoubtfulParticipant), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """However long it waits, it keeps its promise"""
        keeps(exercise.DoubtfulParticipant, promises.keeps_asking)
        with_random_faults(participant=exercise.DoubtfulParticipant)


class TestRecoveringCoordinator:
    """The coordinator is back from a crash, and its disk holds a verdict.
    What must it do?
    """

    @points(1, rubric="durability")
    def test_it_decides_what_is_on_its_disk(self, exercise):
        story = """
            submit coordinator Begin
            run until coordinator.state = COMMIT
            crash coordinator keeping 1    # the commit is on disk, but was not sent
            recover coordinator
            run for 60 s
            expect coordinator decided Commit(T1)
            expect p1 decided Commit(T1)
            expect p2 decided Commit(T1)
        """
        script(cast(2, coordinator=exercise.RecoveringCoordinator), story)

    @points(1, rubric="progress")
    def test_it_tells_all_participants_before_they_ask(self, exercise):
        story = """
            submit coordinator Begin
            run until coordinator decided Commit(T1)
            drop coordinator -> p1 Commit
            drop coordinator -> p2 Commit
            crash coordinator
            recover coordinator
            run for 1 s                    # too short for a participant to ask
            expect p1 decided Commit(T1)
            expect p2 decided Commit(T1)
        """
        script(cast(2, coordinator=exercise.RecoveringCoordinator), story)

    @points(1, rubric="progress")
    def test_a_lost_message_leaves_nobody_waiting(self, exercise):
        story = """
            submit coordinator Begin
            run until coordinator decided Commit(T1)
            deliver coordinator -> p1 Commit
            deliver coordinator -> p2 Commit
            sync p1
            sync p2
            crash coordinator
            drop p1 -> coordinator Ack
            drop p2 -> coordinator Ack
            cut coordinator -> p1
            recover coordinator            # it does not know that all have committed
            run for 1 s                    # what it sends to p1 is lost
            heal all
            run for 60 s
            expect coordinator.state = DONE
        """
        script(cast(2, coordinator=exercise.RecoveringCoordinator), story)

    @points(1, rubric="progress")
    def test_it_works_for_either_decision(self, exercise):
        story = """
            submit coordinator Begin
            deliver coordinator -> p1 VoteRequest
            sync p1
            run until coordinator decided Abort(T1)
            crash coordinator
            drop coordinator -> p1 Abort
            recover coordinator
            run for 1 s
            expect p1 decided Abort(T1)
            run for 60 s
            expect coordinator.state = DONE
        """
        players = cast(2, coordinator=exercise.RecoveringCoordinator, unwilling=["p2"])
        script(players, story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """With any participants and either decision, all eventually receive it"""
        keeps(exercise.RecoveringCoordinator, promises.resumes)
        with_random_faults(coordinator=exercise.RecoveringCoordinator, completes=True)


class TestHelpfulParticipant:
    """A participant in doubt asks you, and you have not voted yet.
    How can you help it?
    """

    @points(2, rubric="progress")
    def test_it_helps_a_participant_in_doubt_while_the_coordinator_is_down(
        self, exercise
    ):
        story = """
            submit coordinator Begin
            deliver coordinator -> p1 VoteRequest
            sync p1                        # p1 has voted yes; p2 has not been asked yet
            crash coordinator
            drop coordinator -> p2 VoteRequest
            fire p1 DecisionOverdue
            deliver p1 -> p2 DecisionRequest
            run for 0.1 s
            expect coordinator down
            expect p2 decided Abort(T1)
            expect p1 decided Abort(T1)
            expect p1.lock = nothing
        """
        players = cast(
            2, variant="cooperative", participant=exercise.HelpfulParticipant
        )
        script(players, story)

    @points(2, rubric="safety")
    def test_it_keeps_to_the_answer_that_it_gave(self, exercise):
        """It stands by the answer that it gave"""
        story = """
            submit coordinator Begin
            deliver coordinator -> p1 VoteRequest
            sync p1
            deliver p1 -> coordinator Yes
            crash p1
            recover p1                     # it asks at once, before p2 has voted
            deliver p1 -> p2 DecisionRequest
            run for 60 s
            expect p1 decided Abort(T1)
            expect p2 decided Abort(T1)
            expect coordinator decided Abort(T1)
        """
        players = cast(
            2, variant="cooperative", participant=exercise.HelpfulParticipant
        )
        script(players, story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """Whoever asks gets a decision that stands"""
        keeps(exercise.HelpfulParticipant, promises.aborts_for_good)
        with_random_faults(
            variant="cooperative", participant=exercise.HelpfulParticipant
        )


class TestForecast:
    """p1 has voted yes, and something fails. What will p1 know one minute later?"""

    @points(1, rubric="understanding")
    @pytest.mark.parametrize("name", TWO_PHASE_COMMIT)
    def test_you_predict_what_p1_knows_after_a_minute(self, exercise, name):
        foretold(exercise.Forecast(), TWO_PHASE_COMMIT[name])


class TestBlockingAdversary:
    """You choose each next step. How can you make two-phase commit fail?"""

    @points(2, rubric="adversary", seconds=120)
    @pytest.mark.parametrize("game", GAMES, ids=lambda game: game.name)
    def test_your_schedule_wins_the_game(self, exercise, game, record_property):
        played(exercise.BlockingAdversary(), game).award(record_property, 2)
