"""The report on a natural attempt at a rule names its real mistake, in a run that can happen."""

from pathlib import Path
from textwrap import dedent

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import with_method
from consensus_lab.course.steps.replay import replay
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import start

pytestmark = pytest.mark.long

EMPTIES_THE_RECEIVERS = """
    def count_vote(self, yes, ctx):
        self.participants -= {ctx.sender}
        if not self.participants:
            self.conclude(Commit(yes.tx), ctx)
"""
SHARES_A_SET = """
    voters = set()

    def count_vote(self, yes, ctx):
        self.voters.add(ctx.sender)
        if self.voters == self.participants:
            self.conclude(Commit(yes.tx), ctx)
"""
COUNTS_TO_TWO = """
    def count_vote(self, yes, ctx):
        self.votes |= {ctx.sender}
        if len(self.votes) == 2:
            self.conclude(Commit(yes.tx), ctx)
"""
IGNORES_THE_REPORTS = """
    def terminate(self, ctx):
        if self.state == State.PRECOMMIT:
            self.spread(ctx)
        else:
            self.conclude(Abort(self.tx), ctx)
"""
OVERWRITES_ITS_VALUE = """
    def choose_value(self, told):
        if told:
            self.value = max(told, key=lambda vote: vote.ballot).value
        return self.value
"""
ATTEMPTS = {
    "no-receivers": ("01", "CountingCoordinator", EMPTIES_THE_RECEIVERS, "its receivers was empty"),
    "shared-set": ("01", "CountingCoordinator", SHARES_A_SET, "voters belongs to the class"),
    "two-votes": ("01", "CountingCoordinator", COUNTS_TO_TWO, "This test has only one participant"),
    "backup": ("02", "BackupParticipant", IGNORES_THE_REPORTS, "the next backup may commit"),
    "assignment": ("03", "ListeningProposer", OVERWRITES_ITS_VALUE, "has overwritten self.value"),
}


@pytest.mark.soak(in_ci=["no-receivers", "shared-set", "assignment"], covering="both kinds of advice, and a reason")
@pytest.mark.parametrize("attempt", ATTEMPTS)
def test_the_report_names_the_real_mistake(tmp_path: Path, attempt: str):
    number, exercise, method, expected = ATTEMPTS[attempt]
    book = start(find_lesson(number), tmp_path / "work")
    book.write(with_method(book.text, book.lesson, exercise, dedent(method)))
    messages = " ".join(result.message for result in grade(book, only=exercise).results if result.status == "fail")
    assert expected in messages
    assert "is missing." not in messages


def test_a_timer_that_a_right_rule_leaves_running_is_no_timeout(tmp_path: Path):
    lesson = find_lesson("three-phase-commit")
    (step,) = [step for step in steps_of(lesson).all if step.exercise == "KnowingCoordinator"]
    file = tmp_path / "exercise.py"
    file.write_text(lesson.read("solution.py").replace("ctx.cancel_timer(VotesOverdue(tx))", "pass"), "utf-8")
    deck = replay(lesson, step, file).deck
    assert "An old timer of the coordinator runs out" in " ".join(map(deck.sentence, range(deck.last + 1)))
