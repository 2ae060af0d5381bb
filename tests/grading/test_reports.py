"""A report points to the mistake: to its first step, to what is extra, and to a record that is wrong, not late."""

from pathlib import Path

import pytest

from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import find_lesson
from tests.grading.failures import Failure, first_failure_of, untaught_names
from tests.grading.lessons import started

pytestmark = pytest.mark.long

NO_RESTORE = ("02", "KnowingCoordinator", "self.restore(PreCommit(tx))", "pass")


def solution_with(number: str, exercise: str, right: str, wrong: str) -> str:
    """The solution of a lesson, with one mistake in one exercise."""
    before, heading, after = find_lesson(number).read("solution.py").partition(f"class {exercise}(")
    assert right in after
    return before + heading + after.replace(right, wrong, 1)


def failure_of(number: str, exercise: str, right: str, wrong: str, folder: Path) -> Failure:
    lesson = find_lesson(number)
    failure = first_failure_of(lesson, exercise, solution_with(number, exercise, right, wrong), folder)
    assert untaught_names(lesson, failure) == set()
    return failure


def headline(failure: Failure) -> str:
    return str(failure.error).partition("\n")[0]


def marked(failure: Failure) -> list[str]:
    panel = failure.picture.yours
    return [row.label for row in panel.rows if row.is_marked] + [act.text for act in panel.actions if act.is_marked]


# -- the first step that differs ---------------------------------------------------------------------------------------


def test_a_state_that_was_not_updated_is_reported_in_its_own_step_with_the_students_lines(tmp_path):
    failure = failure_of(*NO_RESTORE, tmp_path)
    assert headline(failure).startswith("KnowingCoordinator.prepare did not update self.state, which is still WAIT.")
    assert headline(failure).endswith("Is a call to self.restore missing?")
    assert "when p1 sends Yes(T1).\n" in str(failure.error)
    assert marked(failure) == ["state"]
    assert failure.picture.path.lines[0].code == "ctx.force(PreCommit(tx))"


def test_the_grader_shows_that_earlier_step(tmp_path):
    book = started(find_lesson("02"), tmp_path)
    book.write(solution_with(*NO_RESTORE))
    results = grade(book, only="KnowingCoordinator").results
    (result,) = [result for result in results if "did not update self.state" in result.message]
    assert result.picture.path.lines


def test_a_vote_that_was_not_stored_is_reported_at_that_vote(tmp_path):
    right = "self.votes |= {ctx.sender}\n        if self.votes =="
    failure = failure_of("01", "CountingCoordinator", right, "if self.votes | {ctx.sender} ==", tmp_path)
    assert "did not update self.votes" in headline(failure)


def test_a_harmless_difference_in_an_earlier_step_is_not_blamed(tmp_path):
    """This coordinator keeps its votes elsewhere, which is fine. Its mistake is that it aborts."""
    right = "self.votes |= {ctx.sender}\n        if self.votes == self.participants:\n            self.conclude(Commit("
    wrong = (
        "self.seen = getattr(self, 'seen', frozenset()) | {ctx.sender}\n"
        "        if self.seen == self.participants:\n"
        "            self.conclude((Abort if len(self.seen) > 1 else Commit)("
    )
    failure = failure_of("01", "CountingCoordinator", right, wrong, tmp_path)
    assert "decided Abort(T1)" in headline(failure)


def test_a_rule_that_only_returns_a_value_is_not_told_to_update_a_field(tmp_path):
    failure = failure_of("06", "NumberingLeader", "max(self.epoch, accepted + 1)", "self.epoch", tmp_path)
    assert "did not update" not in headline(failure)


def test_a_backup_that_ignores_its_own_state_is_told_of_that_state(tmp_path):
    right = "(self.state, *self.reports.values())"
    failure = failure_of("02", "BackupParticipant", right, "self.reports.values()", tmp_path)
    assert "The backup itself has PreCommit" in headline(failure)
    assert "uncertain" not in headline(failure)


# -- what is extra -----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("mistake", "sentence", "extra"),
    [
        (
            ("02", "QuorumBackup", "elif self.abort_quorum", "if self.abort_quorum"),
            "Your node should not also have sent PreAbort(T1) to p2, p3.",
            "PreAbort(T1)",
        ),
        (
            ("01", "PromisingParticipant", "ctx.reply(Yes(tx))", "ctx.reply(Yes(tx)); ctx.send(ctx.me, Yes(tx))"),
            "Your node should not also have sent Yes(T1) to p1.",
            "Yes(T1)",
        ),
        (
            ("01", "PromisingParticipant", "ctx.force(prepared)", "ctx.force(prepared); ctx.force(Yes(tx))"),
            "Your node should not also have written Yes(T1).",
            "saves to disk: Yes(T1)",
        ),
        (
            ("06", "LoggingFollower", "self.keep(txn, ctx)", "self.keep(txn, ctx); self.keep(txn, ctx)"),
            "Your node wrote the transaction 1.1 more than once.",
            "saves to disk: the transaction 1.1",
        ),
    ],
)
def test_only_the_extra_deed_is_named_and_marked(mistake, sentence, extra, tmp_path):
    failure = failure_of(*mistake, tmp_path)
    assert sentence in headline(failure)
    assert marked(failure) == [f"{extra} (extra)"]


# -- a wrong record, a late one and a missing one ----------------------------------------------------------------------


@pytest.mark.parametrize(
    ("mistake", "sentence"),
    [
        (
            ("01", "PromisingParticipant", "undo=self.value, redo=tx", "undo=tx, redo=self.value"),
            "Prepared has undo=T1 instead of old.",
        ),
        (("02", "KnowingCoordinator", "force(PreCommit(tx))", "force(PreCommit(self.tx))"), "instead of PreCommit(T1)"),
        (("03", "RestartedProposer", "Round(ballot)", "Round(self.ballot)"), "after a crash, self.ballot would be"),
        (("03", "VotingAcceptor", "force(accept)", "force(Prepare(accept.ballot))"), "self.accepted would be None"),
    ],
)
def test_a_wrong_record_is_marked_and_nothing_is_said_of_order(mistake, sentence, tmp_path):
    failure = failure_of(*mistake, tmp_path)
    assert sentence in headline(failure)
    assert "before" not in headline(failure)
    (deed,) = marked(failure)
    assert deed.startswith("saves to disk")


@pytest.mark.parametrize(
    "mistake",
    [
        ("01", "PromisingParticipant", "ctx.force(prepared)", "ctx.reply(Yes(tx)); ctx.force(prepared)"),
        ("03", "RestartedProposer", "ctx.force(Round", "ctx.append(Round"),
    ],
)
def test_a_late_record_is_not_called_wrong(mistake, tmp_path):
    assert "must be on disk before" in headline(failure_of(*mistake, tmp_path))


def test_a_truncation_at_the_wrong_zxid_is_not_called_missing(tmp_path):
    mistake = ("06", "TruncatingFollower", "Truncated(trunc.zxid)", "Truncated(self.history.last_logged)")
    assert "wrote Truncated(1.3) instead of Truncated(1.1)" in headline(failure_of(*mistake, tmp_path))


# -- await -------------------------------------------------------------------------------------------------------------


def test_a_forgotten_await_is_not_blamed_on_the_number_of_variables(tmp_path):
    text = solution_with("08", "NewestFollower", "await again(", "again(")
    book = started(find_lesson("08"), tmp_path)
    book.write(text)
    failures = [result for result in grade(book, only="NewestFollower").results if result.status == "fail"]
    assert failures
    for result in failures:
        assert "An await is missing before again(...)" in result.message
        assert "number of variables" not in result.message
