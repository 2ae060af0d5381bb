"""A teacher may test an exercise with a plain `assert`, and may test one without a node."""

import subprocess
from pathlib import Path

import pytest

from consensus_lab.course.work import folders  # noqa: F401 - It copies HOMES, so it must be imported before that is patched.
from consensus_lab.grading import lessons as lessons_module
from consensus_lab.grading.authoring import package_files  # noqa: F401 - It copies HOMES, too.
from consensus_lab.grading.authoring.lesson_check import as_shipped, with_solution
from consensus_lab.grading.grade import grade_text
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.installation import python_command
from tests.cli.test_commands import invoke
from tests.grading.test_lesson_files import add
from tests.shipped_lessons import copy_lessons

pytestmark = pytest.mark.long

QUESTION = 'raise NotImplementedError("How many are more than half?")'
CLASS = '''

class Counter:
    """Exercise 4: what is a majority?"""

    def majority(self, nodes):
        {}
'''
TESTS = '''

def counts(trial):
    trial.require(trial.kind().majority(4) == 3, "Half is not enough.")


class TestCounter:
    """What is a majority?"""

    @points(1)
    def test_plainly(self, exercise):
        assert exercise.Counter().majority(4) == 3

    @points(1)
    def test_with_a_message(self, exercise):
        assert exercise.Counter().majority(2) == 2, "One of two is no majority."

    @points(1)
    def test_without_a_node(self, exercise):
        keeps(exercise.Counter, counts)
'''


@pytest.fixture
def lesson(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Lesson:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(lessons_module, "HOMES", (copy_lessons(tmp_path / "lessons"),))
    ping = find_lesson("ping")
    add(ping, "exercise.py", CLASS.format(QUESTION))
    add(ping, "solution.py", CLASS.format("return nodes // 2 + 1"))
    add(ping, "test_exercise.py", TESTS)
    return find_lesson("ping")


def test_a_blank_exercise_shows_its_question_and_is_adopted(lesson: Lesson):
    assert [*as_shipped(lesson), *with_solution(lesson)] == []
    messages = {result.message for result in grade_text(lesson, lesson.read("exercise.py"), only="Counter").results}
    assert messages == {"not written yet: Counter.majority asks: How many are more than half?"}
    add(lesson, "test_exercise.py", "\n    @points(1)\n    def test_a_gift(self, exercise):\n        pass\n")
    assert invoke("lesson", "adopt", "ping").exit_code == 0


@pytest.mark.parametrize("code", ["return nodes // 2 + 1", "return nodes"])
def test_an_answer_is_neither_adopted_nor_handed_out(lesson: Lesson, code: str):
    (lesson.folder / "exercise.py").write_text(lesson.read("exercise.py").replace(QUESTION, code), "utf-8")
    for refused in (invoke("lesson", "adopt", "ping"), invoke("kit", "package", "out")):
        assert (refused.exit_code, "would get an answer with it: Counter." in refused.stderr) == (2, True)


def test_a_wrong_answer_gets_a_readable_failure(lesson: Lesson):
    report = grade_text(lesson, lesson.read("exercise.py").replace(QUESTION, "return nodes // 2"), only="Counter")
    assert {result.name: result.message for result in report.results} == {
        "Plainly": "assert 2 == 3\n  where 2 = majority(4)",
        "With a message": "One of two is no majority.\nassert 1 == 2\n  where 1 = majority(2)",
        "Without a node": "Half is not enough.",
    }


def test_feedback_tells_a_vote_that_is_never_written_from_one_that_is_not_forced():
    paxos = find_lesson("paxos")
    told = {}
    for call in ("pass", "ctx.append(accept)"):
        report = grade_text(paxos, paxos.read("solution.py").replace("ctx.force(accept)", call), only="VotingAcceptor")
        told[report.score] = report.results[0].failure.headline
    assert "sent Accepted without writing its vote to disk at all" in told[0]
    assert "appended a record without forcing it" in told[2]


AS_IN_A_BROWSER = """
import json, time
from pathlib import Path
from types import SimpleNamespace
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.workbook import Workbook
from consensus_lab.user_code import time_limit
from consensus_lab.site.browser.grading.verdicts import verdict

log = []
worker = SimpleNamespace(clock=time.process_time, timer=lambda signal, seconds: 0)
worker.tell = lambda text: log.extend(json.loads(text)["log"])
time_limit.web_worker = worker
book = Workbook(Lesson(Path("lessons/00_ping").absolute()), Path("mine.py").absolute())
assert verdict(book, [], 1000, only="Counter") is None
report = verdict(book, [{"log": log, "traces": {}}], 1000, only="Counter")
Path("report.json").write_text(json.dumps(report), "utf-8")
"""


def test_the_browsers_grader_shows_the_compared_values_too(lesson: Lesson):
    Path("mine.py").write_text(lesson.read("exercise.py").replace(QUESTION, "return nodes // 2"), "utf-8")
    subprocess.run(python_command("-c", AS_IN_A_BROWSER), check=True)
    assert "where 2 = majority(4)" in Path("report.json").read_text("utf-8")
