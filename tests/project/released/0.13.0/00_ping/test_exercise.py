"""The tests for this lesson. You can read them, but you don't need to change them.

A script describes a run, with one step per line, and any steps that it leaves out
happen without faults. `storm` runs many seeds with random faults, in which messages are
lost, duplicated and delayed, and machines crash. SUCCESS, FAILURE and ONCE (see the
README) must hold after every step of a script or a storm.

`keeps` checks a rule against its promise in the README, using generated cases that are
the same every time.
"""

import pytest
from consensus_lab.grading.exercise_checks import crash_at_every_point, script, storm
from consensus_lab.grading.promises.judge import keeps
from consensus_lab.protocols.ping import cast
from consensus_lab.protocols.ping.teaching.exercises import requirements as promises

points = pytest.mark.points


class TestSendingCaller:
    """Ask the server for a seat."""

    @points(1, rubric="progress")
    def test_the_caller_asks_the_server_and_reports_success(self, exercise):
        story = """
            submit caller Book
            deliver caller -> server Request(A1)
            run
            expect caller decided Success(A1)
        """
        script(cast(caller=exercise.SendingCaller), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any seat it sends one request, and waits for the answer"""
        keeps(exercise.SendingCaller, promises.asks_for_the_seat)


class TestWaitingCaller:
    """The timer fires, and no answer has arrived."""

    @points(1, rubric="safety")
    def test_the_outcome_is_true_when_the_reply_is_lost(self, exercise):
        story = """
            submit caller Book
            deliver caller -> server Request
            sync server
            drop server -> caller Done
            fire caller AnswerOverdue
            expect caller decided Unknown(A1)
        """
        script(cast(caller=exercise.WaitingCaller), story)

    @points(1, rubric="safety")
    def test_the_outcome_is_true_when_the_request_is_lost(self, exercise):
        story = """
            submit caller Book
            drop caller -> server Request
            fire caller AnswerOverdue
            expect caller decided Unknown(A1)
        """
        script(cast(caller=exercise.WaitingCaller), story)

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """For any seat it reports one true outcome"""
        keeps(exercise.WaitingCaller, promises.reports_unknown)
        storm(cast(caller=exercise.WaitingCaller))


class TestBookingServer:
    """A request arrives. It may be a repeated one."""

    @points(1, rubric="progress")
    def test_it_books_a_seat_and_refuses_a_seat_that_does_not_exist(self, exercise):
        booked = """
            submit caller Book
            run
            expect caller decided Success(A1)
        """
        script(cast(server=exercise.BookingServer), booked)
        refused = """
            submit caller Book
            run
            expect caller decided Failure(Z9)
        """
        script(cast(seat="Z9", server=exercise.BookingServer), refused)

    @points(1, rubric="safety")
    def test_a_repeated_request_books_one_seat_and_gets_two_answers(self, exercise):
        story = """
            submit caller Book
            duplicate caller -> server Request
            deliver caller -> server Request
            sync server
            drop server -> caller Done
            deliver caller -> server Request
            run
            expect caller decided Success(A1)
        """
        script(cast(server=exercise.BookingServer), story)

    @points(1, rubric="safety")
    def test_it_works_when_the_server_crashes_at_any_moment(self, exercise):
        crash_at_every_point(cast(server=exercise.BookingServer))

    @points(1, rubric="safety")
    def test_on_generated_cases(self, exercise):
        """Any requests and crashes book each seat once, and each request is answered"""
        keeps(exercise.BookingServer, promises.books_once)
        storm(cast(server=exercise.BookingServer))
