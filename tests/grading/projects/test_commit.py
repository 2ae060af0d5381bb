"""20_commit: three designs pass, every known bug is refuted, and the library earns no credit."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.projects.bank import Answer, hand_in, known_bugs, solutions
from consensus_lab.grading.projects.project_check import graded
from consensus_lab.grading.workbook import start
from consensus_lab.language.command_lines import words_of
from consensus_lab.migrations.failure_messages import command_in
from consensus_lab.scenarios.replay import load_trace, replay

pytestmark = pytest.mark.long
COMMIT = find_lesson("commit")
FROM_THE_LIBRARY = '''"""Lesson 20_commit: not mine."""
from dataclasses import dataclass
from consensus_lab.kernel import Context, Process, upon
from consensus_lab.protocols import two_phase_commit
from consensus_lab.protocols.atomic_commit import Begin

@dataclass
class Server(Process):
    me: str
    servers: tuple
    willing: bool

    @upon(Begin)
    def begin(self, begin, ctx):
        theirs = two_phase_commit.cast()
        theirs.fresh("coordinator").receive(theirs.requests[0][1], Context("coordinator", "client"))
'''


@pytest.mark.soak(in_ci=["solution"], covering="the sample solution")
@pytest.mark.parametrize("design", solutions(COMMIT), ids=lambda design: design.module)
def test_a_right_design_passes_every_required_stage(design: Answer):
    report = graded(COMMIT, design)
    assert (report.status, report.max_score, report.borrowed) == ("pass", 100, ())
    assert report.score == (110 if design.module == "solution" else 100)
    remarks = [result.message for result in report.results if result.status == "pass" and result.message]
    assert remarks == []
    assert [report.judged[stage]["searches"] for stage in ("Loss", "Crashes", "Everything")] == [7, 7, 7]


@pytest.mark.soak(
    in_ci=[
        "AlwaysAborts",
        "CountsMessages",
        "ForgetsItsYes",
        "VotesAfterItsAbort",
        "TellsEverybody",
        "AsksOnlyTheNext",
    ],
    covering="each stage",
)
@pytest.mark.parametrize("bug", known_bugs(COMMIT), ids=lambda bug: bug.name)
def test_a_known_bug_is_refuted_by_a_run_that_can_be_opened(bug: Answer, tmp_path: Path):
    report = grade(hand_in(COMMIT, bug, tmp_path), only=bug.stage, briefly=True)
    (message,) = (result.message for result in report.results if result.status == "fail")
    assert "Error" not in message
    assert len(message.splitlines()) <= 56
    record, cast = load_trace(Path(words_of(command_in(message))[1]))
    played = replay(record, cast)
    assert (played.diverged, played.changed) == (None, None)


def test_a_rule_of_the_library_is_noticed(tmp_path: Path):
    book = start(COMMIT, tmp_path)
    book.exercise.write_text(FROM_THE_LIBRARY, "utf-8")
    assert grade(book, only="NoFaults", briefly=True).borrowed == ("NoFaults",)


def test_a_students_file_runs_on_the_board():
    shown = CliRunner().invoke(main, ["run", str(COMMIT.folder / "solution.py"), "--rounds"])
    assert shown.exit_code == 0, shown.output
    assert "A client asks s1 to commit the transaction." in shown.output
    assert "Prepared Commit" in shown.output


def test_a_server_that_knows_the_decision_is_told_that_it_has_not_announced_it(tmp_path: Path):
    book = start(COMMIT, tmp_path)
    book.exercise.write_text((COMMIT.folder / "solution.py").read_text("utf-8").replace("ctx.decide(", "id("), "utf-8")
    message = grade(book, only="NoFaults", briefly=True).results[0].message
    assert "never announced a decision with ctx.decide" in message.splitlines()[0]
    assert "Waiting for" not in message


def test_a_server_that_gives_up_too_early_is_told_how_late_begin_was(tmp_path: Path):
    book = start(COMMIT, tmp_path)
    book.write(COMMIT.read("solution.py").replace("WAIT_FOR_BEGIN = 5.0", "WAIT_FOR_BEGIN = 1.0"))
    reason = grade(book, only="Loss", briefly=True).results[0].failure.reason
    assert "Begin takes almost the full 3 seconds" in reason
