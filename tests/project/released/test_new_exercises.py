"""A student finished lesson 05 with version 0.1.0, and the lesson has got a sixth exercise since."""

import codecs
import json
import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from consensus_lab.cli import main
from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.course.sweep.kinds import grade_submission
from consensus_lab.course.work.opening import open_workbook
from consensus_lab.grading.credit.signed_log import orders_for
from consensus_lab.grading.exercise_text import class_block, with_exercise_of
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.reports import FORMATS
from consensus_lab.grading.workbook import Workbook

FINISHED = Path(__file__).parent / "0.1.0" / "finished_lesson"
NEW = "CampaigningAdversary"
OFFER = "consensus-lab learn add 05_election"


@pytest.fixture
def book(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Workbook:
    monkeypatch.chdir(tmp_path)
    shutil.copytree(FINISHED, "05_election")
    return open_workbook("05")


def invoke(*words: str) -> tuple[int, str]:
    done: Result = CliRunner().invoke(main, words, catch_exceptions=False)
    return done.exit_code, " ".join(done.output.split())


@pytest.mark.long
def test_it_earns_no_points_and_the_lesson_has_not_passed(book: Workbook):
    code, said = invoke("grade", "05", "--json", "own.json", "--report", "gradescope", "teacher.json")
    assert code == 1
    assert "next lesson" not in said
    assert f"not judged 0/4 6 {NEW}" in said
    assert "failed" not in said
    assert OFFER in said
    own, teacher = (json.loads(Path(name).read_bytes()) for name in ("own.json", "teacher.json"))
    assert (own["status"], own["absent"], own["borrowed"]) == ("incomplete", [NEW], [])
    assert own["score"] == own["max_score"] - 4 == teacher["score"]
    assert sum(test["max_score"] for test in teacher["tests"]) == own["max_score"]
    assert teacher["tests"][-1]["status"] == "failed"
    assert "not judged" in teacher["tests"][-1]["output"]
    assert len(book.passed) == 5


@pytest.mark.long
def test_a_file_without_any_exercise_does_not_pass_and_keeps_the_full_total(book: Workbook):
    text = '"""Lesson 05_election"""\n'
    Path("empty.py").write_text(text, "utf-8")
    report = grade(open_workbook("empty.py"))
    assert (report.status, report.score, len(report.absent)) == ("fail", 0, 6)
    assert f'skipped="{len(report.results)}"' in FORMATS["junit"](report)
    handed_in = {"student": "ada", "file": "ada.py", "timestamp": "", "text": text}
    tally = grade_submission({"patience": 300, "strict": True}, handed_in)
    assert (tally.rows[0]["score"], tally.rows[0]["max_score"]) == (0, report.max_score)
    assert "not judged" in tally.failures[0]["what"]


@pytest.mark.long
def test_an_exercise_that_was_deleted_from_the_folder_fails(book: Workbook):
    text = book.exercise.read_text("utf-8")
    book.exercise.write_text(text[: class_block(text, "JoiningPeer")[0]], "utf-8")
    book.remember(passed=[])
    code, said = invoke("grade", "05", "5")
    assert code == 1
    assert "has no class JoiningPeer. Was it renamed or deleted?" in said


def test_learn_offers_it_and_changes_nothing(book: Workbook):
    assert "5/5 passed" in invoke("learn", "list")[1]
    for command in ("learn list", "learn", "learn hint 05", "learn pack 05 ada"):
        assert OFFER in invoke(*command.split())[1], command
    assert json.loads(invoke("learn", "list", "--json")[1])[5]["absent"] == [NEW]
    assert book.exercise.read_bytes() == (FINISHED / "exercise.py").read_bytes()


def test_a_student_who_does_not_want_it_goes_on_to_the_next_lesson(book: Workbook):
    session = LearnSession.of(book)
    session.press("n", lambda question: False)
    assert session.book.lesson.name == "06_zab"


@pytest.mark.long
def test_a_key_adds_it_and_then_it_asks_its_question(book: Workbook):
    session = LearnSession.of(book)
    assert "a add it to your file" in "".join(session.lines())
    assert session.press("a", lambda question: False)
    session.grade()
    assert f"not written yet: {NEW}.schedule asks" in "".join(session.lines())
    assert len(book.passed) == 5


@pytest.mark.parametrize("command", ["learn add 05", "learn reset 05 6 --yes"])
def test_the_folder_gets_a_handout_hints_and_tests_that_know_it(book: Workbook, command: str):
    assert invoke(*command.split())[0] == 0
    for name in ("exercise.py", "README.md", "hints.md", "test_exercise.py"):
        file = book.exercise.with_name(name)
        assert NEW in file.read_text("utf-8")
        assert (book.private / "backups" / f"{file.stem}-1{file.suffix}").read_bytes() == (FINISHED / name).read_bytes()
    assert "5/6 passed" in invoke("learn", "list")[1]
    assert invoke("learn", "add", "05") == (0, "The lesson has no new exercise.")


@pytest.mark.parametrize(
    ("head", "line_end", "encoding"),
    [(b"", "\n", "utf-8"), (codecs.BOM_UTF8, "\r\n", "utf-8"), (b"# coding: gbk\r\n", "\r\n", "gbk")],
)
def test_every_line_of_the_student_keeps_its_bytes(book: Workbook, head: bytes, line_end: str, encoding: str):
    text = book.exercise.read_text("utf-8") + "# 我的答案\n"
    before = head + text.replace("\n", line_end).encode(encoding)
    book.exercise.write_bytes(before)
    book.add_absent()
    after = book.exercise.read_bytes()
    needed = f"from consensus_lab.grading.schedules import Adversary, Game{line_end}".encode()
    assert needed in after
    assert after.replace(needed, b"").startswith(before)
    assert after.count(b"\n") == after.count(line_end.encode())
    compile(after, "exercise.py", "exec")


def test_an_import_with_a_fallback_for_older_kits_is_added_once_and_still_names_the_base_class():
    lesson = find_lesson("02")
    original = lesson.read("exercise.py")
    assert with_exercise_of(original, original, "QuorumBackup") == original
    added = with_exercise_of("import sys\n", original, "QuorumBackup")
    namespace: dict[str, object] = {}
    exec(added, namespace)
    assert {"PreAbort", "QuorumBackup"} <= set(namespace)
    assert orders_for(lesson).bases["QuorumBackup"].endswith(".quorum:QuorumParticipant")
