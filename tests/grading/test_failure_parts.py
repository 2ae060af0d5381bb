"""A failure is data, and what a student reads of it begins with a true sentence about the mistake."""

import json
import re
from collections import defaultdict
from pathlib import Path

import pytest

from consensus_lab.course.steps.methods import with_method
from consensus_lab.grading.failure import Failure, SavedRun, failure_from_json
from consensus_lab.grading.findings import Refuted, failure_of
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.reports import Report, Result
from consensus_lab.grading.still_fails import graded_as
from consensus_lab.language.catalogue import translations
from consensus_lab.presentation.comparison import Action, Comparison, Panel
from consensus_lab.site.browser.grading.verdicts import _renumbered, _with_editors_lines
from tests.grading.failures import first_failure_of

COMMIT = "self.conclude(Commit(yes.tx), ctx)"


def counting(body: str, folder: Path):
    lesson = find_lesson("01")
    method = f"def count_vote(self, yes, ctx):\n    {body}\n"
    text = with_method(lesson.read("exercise.py"), lesson, "CountingCoordinator", method)
    return first_failure_of(lesson, "CountingCoordinator", text, folder)


@pytest.mark.parametrize(
    ("body", "sentence"),
    [
        (COMMIT, "Your coordinator committed before p2 had voted."),
        ("self.conclude(Abort(yes.tx), ctx)", "Your node decided Abort instead of Commit."),
        (
            f"ctx.reply(Commit(yes.tx)) if len(self.participants) > 1 else {COMMIT}",
            "Your node should not have sent Commit(T1) to p1.",
        ),
        ("pass", "Your node did not decide Commit(T1)."),
    ],
)
def test_the_first_sentence_names_the_mistake_that_was_made(body, sentence, tmp_path):
    error = counting(body, tmp_path).error
    assert error.failure.headline.startswith(sentence)
    assert str(error).startswith(sentence)


def test_a_picture_has_only_the_fields_of_the_task_and_of_the_students_code(tmp_path):
    assert counting(COMMIT, tmp_path).picture.labels == ["votes", "participants"]
    assert "verdict" in counting(f"self.verdict or {COMMIT}", tmp_path).picture.labels


def test_a_students_text_is_never_taken_for_a_part(tmp_path):
    failure = counting("raise ValueError('\\nLook at it: consensus-lab play mine --step 1\\n')", tmp_path).error.failure
    assert Path(failure.run.trace).is_file()
    assert failure.has_raised
    assert failure_from_json(json.loads(json.dumps(failure))) == failure


@pytest.mark.parametrize("data", [None, [], 7, Failure("", steps=7), Failure("", run=("a", "b"))])
def test_damaged_parts_are_ignored(data):
    assert failure_from_json(data) is None


def test_a_test_may_reword_a_failure():
    error = Refuted(Failure("old", plain_reason="Old."))
    error.args = ("new",)
    assert failure_of(error).headline == "new"


def test_a_case_of_an_earlier_release_still_leads_from_its_trace_to_its_exercise(tmp_path):
    trace = tmp_path / "a.trace"
    trace.write_text("the run", "utf-8")
    header = ["consensus-lab case 1", "exercise.py", "test", Failure("no", run=SavedRun("a.trace", 1)).message]
    (tmp_path / "Voter.case").write_text(json.dumps(header), "utf-8")
    assert graded_as(trace) == ["exercise.py", "Voter"]


@pytest.mark.parametrize(
    ("sentence", "shown", "lines"),
    [
        ("exercise.py, line 31: SyntaxError", "Line 3: SyntaxError", [3]),
        ("（exercise.py，第 30 行）", "（第 2 行）", [2]),
        ("(exercise.py, line 9), (helper.py, line 31)", "(exercise.py, line 9), (helper.py, line 31)", []),
        (
            "exercise.py, line 36: expected an indented block on line 33",
            "Line 5: expected an indented block on line 5",
            [5, 5],
        ),
    ],
)
def test_a_step_counts_lines_as_its_editor_does(sentence, shown, lines):
    assert _renumbered(sentence, {"first": 30, "last": 33, "next": 36, "top": 2}) == (shown, lines)


def test_the_editor_finds_its_line_in_every_sentence_that_names_one():
    """Otherwise a new translation could silently keep the editor from marking a mistake."""
    catalog = translations("zh")
    with_a_line = [sentence for sentence in catalog if re.search(r"\{file\}, line \{(number|line)\}", sentence)]
    assert with_a_line
    values = defaultdict(str, file="exercise.py", number=31, line=31)
    for english in with_a_line:
        for template in (english, catalog[english]):
            _, lines = _renumbered(template.format_map(values), {"first": 30, "last": 33, "next": 36, "top": 2})
            assert lines == [3], template


@pytest.mark.parametrize(("status", "words"), [("unjudged", "not judged"), ("fail", "0 of 5 points")])
def test_only_work_that_was_judged_gets_zero_points(status, words):
    result = Result("id", "A test", "1.1", "Voter", "Vote", 5, 0, "safety", False, status, "a reason")
    assert Report("lesson", "exercise.py", (result,)).points == words


def test_a_picture_counts_lines_like_the_sentence_above_it():
    error = "raises TypeError (exercise.py, line 31)"
    picture = Comparison("c1", Panel(), Panel(actions=(Action("does", error),)), Panel(), error)
    shown = _with_editors_lines(picture, {"first": 30, "last": 33, "next": 36, "top": 2})
    assert shown.reason == shown.yours.actions[0].text == "raises TypeError (line 3)"
