"""An answer that is right, but unlike the solution, earns all points, too."""

from pathlib import Path

import pytest

from consensus_lab.grading.exercise_text import class_block
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import SOLUTIONS, find_lesson
from tests.grading.lessons import started
from tests.grading.right_answers import ANSWERS

pytestmark = pytest.mark.long

NEXT_BALLOT = "max(self.ballot, self.seen).next(ctx.me)"
OTHERS = {
    "it returns a set of watchers": ("watches", "WatchTable", "watchers = list(", "watchers = set("),
    "it rounds up to a true ceiling": ("sessions", "Buckets", "(time // self.tick + 1)", "-(-time // self.tick)"),
    "it leaves out ballots": ("paxos", "RestartedProposer", NEXT_BALLOT, f"{NEXT_BALLOT}.next(ctx.me)"),
}


@pytest.mark.parametrize("name", OTHERS)
def test_another_right_answer_earns_all_points(name: str, tmp_path: Path):
    lesson, exercise, solution, other = OTHERS[name]
    book = started(find_lesson(lesson), tmp_path)
    text = book.lesson.read(SOLUTIONS)
    assert solution in text
    book.exercise.write_text(text.replace(solution, other), "utf-8")
    report = grade(book, only=exercise)
    assert [result.message for result in report.results if result.message] == []
    assert report.passed == (exercise,)


@pytest.mark.soak(
    in_ci=["znodes-StatReader-0", "services-CarefulReader-0", "raft-Voter-2"],
    covering="a part of the server, a recipe, and a protocol's rule",
)
@pytest.mark.parametrize("shape", range(3))
@pytest.mark.parametrize(("lesson", "exercise"), ANSWERS)
def test_an_answer_of_another_shape_earns_all_points(lesson: str, exercise: str, shape: int, tmp_path: Path):
    book = started(find_lesson(lesson), tmp_path)
    text = book.lesson.read(SOLUTIONS)
    start, end = class_block(text, exercise)
    head = f"class {exercise}({book.lesson.exercise_named(exercise).base}):"
    book.exercise.write_text(f"{text[:start]}{head}{ANSWERS[lesson, exercise][shape]}\n{text[end:]}", "utf-8")
    report = grade(book, only=exercise)
    assert [result.message for result in report.results if result.message] == []
    assert (report.passed, report.lent) == ((exercise,), ())
