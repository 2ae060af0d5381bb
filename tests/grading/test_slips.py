"""The usual slips of a beginner are named in the verdict."""

import subprocess
import sys

import pytest

from consensus_lab.check.engine.freeze import Unfreezable, freeze_message
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.promises.common_errors import with_advice
from tests.grading.lessons import started


@pytest.mark.parametrize(
    ("code", "advice"),
    [
        ("seats.apend(1)", " Did you mean append?"),
        ("saets", " Did you mean seats?"),
        ("sortde(seats)", " Did you mean sorted?"),
        ("list(names)", " Is an await missing?"),
        ("names.sort()", " Is an await missing?"),
        ("seats.quorum", ""),
        ("raise AttributeError", ""),
        ("def rule(): seats += 1\nrule()", ""),
        ("seats + 1", ""),
    ],
)
def test_an_error_gets_advice_only_if_there_is_a_likely_cause(code, advice):
    async def children(): ...

    names = children()
    names.close()
    with pytest.raises((AttributeError, NameError, TypeError)) as raised:
        exec(code, {"seats": [], "names": names})
    assert with_advice("It failed.", raised.value) == f"It failed.{advice}"


def test_a_message_without_its_decorator_is_told_so():
    class Ask: ...

    with pytest.raises(Unfreezable, match="write @message above its class"):
        freeze_message(Ask())


def solved_with_a_slip(lesson, folder, right, wrong):
    book = started(find_lesson(lesson), folder)
    book.exercise.write_text(book.lesson.read("solution.py").replace(right, wrong), "utf-8")
    return book


@pytest.mark.long
@pytest.mark.parametrize(
    ("right", "wrong", "said"),
    [
        ("def send_request", "def sendrequest", "has no method send_request, but it has sendrequest."),
        ("    def send_request", "def send_request", "deleted, misspelt, or wrongly indented?"),
        ("Request(seat))", "Reqest(seat))", "Did you mean Request?"),
    ],
)
def test_a_slip_earns_nothing_and_every_test_names_it(tmp_path, right, wrong, said):
    report = grade(solved_with_a_slip("00", tmp_path, right, wrong), only="SendingCaller")
    assert (report.status, report.score, report.passed) == ("fail", 0, ())
    assert all(said in result.message for result in report.results)


@pytest.mark.long
def test_a_misspelt_rule_fails_in_the_process_of_plain_pytest_too(tmp_path):
    book = solved_with_a_slip("00", tmp_path, "def send_request", "def sendrequest")
    command = [sys.executable, "-m", "pytest", "-s", "-k", "Sending"]
    ran = subprocess.run(command, cwd=book.exercise.parent, capture_output=True, text=True, check=False)
    assert "2 failed" in ran.stdout
    assert "rename it to send_request" in ran.stdout


@pytest.mark.long
@pytest.mark.parametrize(
    ("right", "wrong", "said"),
    [("ctx.force(", "ctx.forse(", "Did you mean force?"), ("restore(", "restor(", "but it has restor.")],
)
def test_a_project_is_told_of_its_slips(tmp_path, right, wrong, said):
    book = solved_with_a_slip("20", tmp_path, right, wrong)
    stage = next(each.name for each in book.lesson.exercises if "Crash" in each.name)
    message = next(each.message for each in grade(book, only=stage, briefly=True).results if each.status == "fail")
    assert said in message.splitlines()[0]
    assert "process.py" not in message
