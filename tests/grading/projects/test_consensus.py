"""25_consensus: three designs pass, every known bug is refuted, and the ending's search finds an unforced vote."""

from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.cli.grade_report import check_lines
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.projects.bank import Answer, hand_in, known_bugs, solutions
from consensus_lab.grading.projects.project_check import graded
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.language.command_lines import words_of
from consensus_lab.migrations.failure_messages import command_in
from consensus_lab.scenarios.replay import load_trace, replay

pytestmark = pytest.mark.long
PROJECT = find_lesson("25_consensus")
FROM_THE_LIBRARY = '''"""Lesson 25_consensus: not mine."""
from dataclasses import dataclass
from consensus_lab.kernel import Context, Process, upon
from consensus_lab.protocols import paxos
from consensus_lab.protocols.single_decree import Propose

@dataclass
class Server(Process):
    me: str
    servers: tuple

    @upon(Propose)
    def propose(self, proposal, ctx):
        theirs = paxos.cast()
        theirs.fresh("p1").receive(theirs.requests[0][1], Context("p1", "client"))
'''


def with_answer(folder: Path, text: str) -> Workbook:
    book = start(PROJECT, folder)
    book.write(text)
    return book


@pytest.mark.soak(in_ci=["solution"], covering="the sample solution")
@pytest.mark.parametrize("design", solutions(PROJECT), ids=lambda design: design.module)
def test_a_right_design_passes_every_stage(design: Answer):
    report = graded(PROJECT, design)
    assert (report.status, report.score, report.max_score, report.borrowed) == ("pass", 110, 100, ())


@pytest.mark.soak(
    in_ci=[
        "AlwaysRed",
        "AsksWithoutPromises",
        "CountsDuplicatePromises",
        "VoteNotForced",
        "NeedsEverybody",
        "EverybodyTellsEverybody",
    ],
    covering="each stage",
)
@pytest.mark.parametrize("bug", known_bugs(PROJECT), ids=lambda bug: bug.name)
def test_a_known_bug_is_refuted_by_a_run_that_can_be_opened(bug: Answer, tmp_path: Path):
    report = grade(hand_in(PROJECT, bug, tmp_path), only=bug.stage, briefly=True)
    (message,) = (result.message for result in report.results if result.status == "fail")
    assert "Error" not in message
    assert len(message.splitlines()) <= 56
    record, cast = load_trace(Path(words_of(command_in(message))[1]))
    played = replay(record, cast)
    assert (played.diverged, played.changed) == (None, None)


@pytest.mark.soak_only(ci_runs="test_a_known_bug_is_refuted_by_a_run_that_can_be_opened", cases=["OneAcceptor"])
@pytest.mark.parametrize(
    "bug", [bug for bug in known_bugs(PROJECT) if bug.stage != "NoFaults"], ids=lambda bug: bug.name
)
def test_a_known_bug_is_not_called_unsafe_before_the_stage_that_states_its_rule(bug: Answer, tmp_path: Path):
    book = hand_in(PROJECT, bug, tmp_path)
    stages = [stage.name for stage in PROJECT.exercises]
    for stage in stages[: min(stages.index(bug.stage), 3)]:
        for result in grade(book, only=stage, briefly=True).results:
            assert "AGREEMENT" not in result.message, stage


def test_a_rule_of_the_library_is_noticed(tmp_path: Path):
    book = with_answer(tmp_path, FROM_THE_LIBRARY)
    assert grade(book, only="NoFaults", briefly=True).borrowed == ("NoFaults",)


@pytest.mark.parametrize(
    ("write", "exit_code", "verdict"),
    [
        ("ctx.force", 0, "proved within this bound"),
        ("(ctx.append if isinstance(record, Accept) else ctx.force)", 1, "This violates AGREEMENT"),
    ],
    ids=["forced", "unforced"],
)
def test_the_search_of_the_ending_tells_whether_a_vote_is_forced(write, exit_code, verdict, tmp_path: Path):
    book = with_answer(tmp_path / "my project", PROJECT.read("solution.py").replace("ctx.force", write))
    _, command = check_lines(book)
    checked = CliRunner().invoke(main, words_of(command)[1:])
    assert (checked.exit_code, verdict in checked.output) == (exit_code, True), checked.output


@pytest.mark.parametrize("handout", ["README.md", "README.zh.md"])
def test_the_handout_has_the_command_of_the_ending(handout: str):
    assert " ".join(["consensus-lab check", *PROJECT.check_arguments]) in PROJECT.read(handout)


def test_the_ending_offers_no_search_for_a_file_without_its_folder(tmp_path: Path):
    file = tmp_path / "exercise.py"
    file.write_text(PROJECT.read("solution.py"), "utf-8")
    assert list(check_lines(Workbook(PROJECT, file))) == []


def test_a_students_file_runs_on_the_board():
    shown = CliRunner().invoke(main, ["run", str(PROJECT.folder / "solution.py"), "--rounds"])
    assert shown.exit_code == 0, shown.output
    assert "A client proposes red to s1." in shown.output
    assert "Decided blue" in shown.output


def test_a_story_may_name_a_server_that_casts_votes_in_both_lines_of_its_header(tmp_path: Path):
    with_answer(tmp_path, PROJECT.read("solution.py") + "\n    def cast(self, vote, ctx):\n        pass\n")
    story = tmp_path / "mine.txt"
    header = "title: Mine\nprotocol: exercise.py:Server\ncast: server=exercise.py:Server, requests=none\n"
    story.write_text(header + "submit s3 Propose(blue)\nrun until s1 decided blue\n", "utf-8")
    played = CliRunner().invoke(main, ["run", str(story)])
    assert played.exit_code == 0, played.output
