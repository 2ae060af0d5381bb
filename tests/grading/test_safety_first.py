"""A rule that breaks safety earns less than half of its exercise's points, wherever it is graded."""

import json
from dataclasses import replace
from itertools import zip_longest

import pytest

from consensus_lab.check.wrong_variants import bank
from consensus_lab.cli.grade_report import report_lines
from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.grading.authoring.lesson_check import with_answers
from consensus_lab.grading.authoring.wrong_answers import wrong_answers
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.reports import Report, Result, gradescope, with_safety_first
from consensus_lab.grading.tasks import stages_with_parts
from consensus_lab.grading.workbook import start

PROTOCOLS = ("ping", "two-phase-commit", "three-phase-commit", "paxos", "multi-paxos", "election", "zab")
PASSED = Result("", "It holds", "1.1", "Rule", "", 2.0, 2.0, "safety", False, "pass", "", 0.0, "", 1)
UNSAFE = replace(PASSED, earned=0.0, status="fail", message="SameLog (one log): refuted", unsafe=True)


def report_of(*results: Result) -> Report:
    return Report("lesson", "exercise.py", with_safety_first(list(results)))


@pytest.mark.soak(in_ci=["paxos"], covering="unsafe rules of all three roles of a protocol")
@pytest.mark.parametrize("protocol", PROTOCOLS)
def test_no_wrong_answer_of_the_bank_that_violates_an_invariant_keeps_half(protocol, tmp_path):
    book = start(find_lesson(protocol), tmp_path)
    unsafe = {mutant.wrong for mutant in bank(protocol) if mutant.refutes != "expect"}
    answers = [answer for answer in wrong_answers(book.lesson) if answer.what in unsafe]
    assert answers
    for row in zip_longest(*([a for a in answers if a.exercise == each.name] for each in book.lesson.exercises)):
        book.write(with_answers(book.lesson, filter(None, row)))
        results = grade(book, explain=False).exercises
        for answer in filter(None, row):
            own = results[answer.exercise]
            assert sum(each.earned for each in own) < sum(each.points for each in own) / 2, answer.what


@pytest.mark.long
def test_an_acceptor_that_votes_without_writing_is_told_why_it_has_lost_points(tmp_path):
    book = start(find_lesson("paxos"), tmp_path)
    (lazy,) = (a for a in wrong_answers(book.lesson) if a.exercise == "VotingAcceptor" and a.what.startswith("append"))
    book.write(with_answers(book.lesson, [lazy]))
    session = LearnSession(book, book.lesson.exercise(3))
    session.grade()
    assert session.report.points == "2 of 6 points"
    assert "the other tests of VotingAcceptor earn only half their points" in " ".join(session.lines())


def test_only_the_unsafe_exercise_is_halved():
    other = replace(PASSED, exercise="Other")
    report = report_of(PASSED, UNSAFE, other, replace(UNSAFE, exercise="Other", unsafe=False))
    assert [result.earned for result in report.results] == [1, 0, 2, 0]
    (halved,) = report.halved
    assert halved == "Test 1.1 is essential: as long as it fails, the other tests of Rule earn only half their points."


def report_on_parts(*results: Result) -> Report:
    parts = [replace(result, exercise="Leader", number=f"2.{place}") for place, result in enumerate(results, 1)]
    return Report("21_log", "exercise.py", with_safety_first(parts, stages_with_parts(find_lesson("log"))))


def test_the_parts_before_the_first_failing_one_keep_their_points():
    stalled = replace(UNSAFE, unsafe=False)
    report = report_on_parts(PASSED, stalled, PASSED, UNSAFE, replace(PASSED, hidden=True))
    assert [result.earned for result in report.results] == [2, 0, 1, 0, 1]
    assert "the parts of Leader after the first failing one earn only half" in report.halved[0]

    report = report_on_parts(PASSED, PASSED, stalled, UNSAFE)
    assert (report.score, report.halved) == (4, ())


def test_a_hidden_failure_shows_in_nothing_that_a_student_sees():
    report = report_of(PASSED, replace(PASSED, hidden=True), replace(UNSAFE, hidden=True))
    assert [result.earned for result in report.results] == [2, 1, 0]
    assert "safety" not in json.loads(gradescope(report))["output"]
    assert report_of(UNSAFE, replace(PASSED, hidden=True)).score == 1


@pytest.mark.parametrize(("without_extra", "lost"), [(False, 0), (True, 2)])
def test_a_project_is_not_done_while_its_extra_stage_finds_a_violation(tmp_path, without_extra, lost):
    book = start(find_lesson("commit"), tmp_path)
    *required, extra = book.lesson.exercises
    passed = [replace(PASSED, exercise=stage.name) for stage in required]
    failure = replace(UNSAFE, exercise=extra.name, extra=True, without_extra=without_extra)
    book.remember_report(report := report_of(*passed, failure))
    assert (report.status, report.max_score - report.score, book.is_finished) == ("fail", lost, False)
    book.remember_report(report := report_of(*passed))
    assert "The project is done" not in " ".join(report_lines(book, report, show_all=False))
    assert book.next == extra
    book.remember_report(report := report_of(*passed, replace(failure, unsafe=False, without_extra=False)))
    assert "The project is done" in " ".join(report_lines(book, report, show_all=False))
