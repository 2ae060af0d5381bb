"""A lesson from `consensus-lab new lesson` can be checked, started and graded like the lessons of the course."""

import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner, Result

from consensus_lab.cli import main

LESSON = "01_leader_votes"


def invoke(*arguments: object) -> Result:
    return CliRunner().invoke(main, list(map(str, arguments)))


@pytest.fixture
def lesson(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    written = invoke("new", "lesson", "Leader Votes")
    assert written.exit_code == 0, written.output
    return Path(LESSON)


def edit(file: Path, old: str, new: str) -> None:
    text = file.read_text("utf-8")
    assert old in text
    file.write_text(text.replace(old, new), "utf-8")


def test_the_next_lesson_gets_the_next_number(lesson: Path):
    assert "02_queues has" in invoke("new", "lesson", "queues").output
    assert "01_NAME, or 02_NAME if there is a lesson 01" in " ".join(invoke("new", "lesson", "--help").output.split())


@pytest.mark.soak_only(ci_runs="test_its_authors_check_finds_nothing_wrong", in_file="tests/grading/test_lessons.py")
def test_a_new_lesson_passes_its_check(lesson: Path):
    checked = invoke("lesson", "check", lesson, "VotingServer")
    assert checked.exit_code == 0, checked.output
    assert "✓ 1 VotingServer: 4 wrong answers refuted" in checked.output


@pytest.mark.parametrize("name", ["leader-votes", "Leader Votes", "leader_votes", LESSON])
def test_a_new_lesson_is_found_by_the_name_that_was_typed(lesson: Path, name: str):
    assert "When do you lead?" in invoke("learn", "hint", name, 2).output
    assert f"{LESSON} has exercises 1 to 2, and no exercise 9" in invoke("grade", name, "9").output
    assert f"{LESSON:<24} 0/2 passed" in invoke("learn", "list").output
    (lesson / "conftest.py").unlink()
    assert "conftest.py is missing" in invoke("lesson", "check", name).output


@pytest.mark.long
def test_a_folder_that_a_teacher_hands_out_is_enough(lesson: Path, monkeypatch: pytest.MonkeyPatch):
    invoke("learn", "start", lesson, "handed_out")
    shutil.rmtree(lesson)
    monkeypatch.chdir("handed_out")
    assert "VotingServer.answer: When do you give your vote?" in invoke("learn").output
    reset = invoke("learn", "reset", ".", "1", "--yes")
    assert (reset.exit_code, "it cannot be restored" in reset.output) == (2, True)


def test_a_mistake_in_the_exercises_is_named(lesson: Path):
    (lesson / "exercise.py").write_text(f'"""Lesson {LESSON}."""\ndef x(:\n')
    listed = invoke("learn", "list")
    assert (listed.exit_code, "exercise.py, line 2: SyntaxError: invalid syntax" in listed.output) == (2, True)


@pytest.mark.parametrize("file", ["exercise.py", "solution.py", "test_exercise.py", "wrong_answers.py"])
def test_a_mistake_in_any_file_of_a_lesson_is_named_with_its_line(lesson: Path, file: str):
    (lesson / file).write_text(f'"""Lesson {LESSON}."""\ndef x(:\n')
    checked = invoke("lesson", "check", lesson)
    assert checked.exit_code == 2, checked.output
    assert f"{file}, line 2: SyntaxError" in checked.stderr


def test_a_missing_handout_is_reported_like_other_files(lesson: Path):
    (lesson / "README.md").unlink()
    checked = invoke("lesson", "check", lesson)
    assert (checked.exit_code, "README.md is missing" in checked.output) == (1, True)


def test_a_folder_without_a_lesson_is_told_how_to_get_one(lesson: Path):
    Path("empty").mkdir()
    checked = invoke("lesson", "check", "empty")
    assert (checked.exit_code, "'consensus-lab new lesson NAME' creates a lesson" in checked.stderr) == (2, True)


def test_another_courses_folder_is_no_lesson(lesson: Path):
    (lesson / "README.md").unlink()
    listed = invoke("learn", "list")
    assert (listed.exit_code, LESSON in listed.output) == (0, False)


def test_an_incomplete_lesson_is_reported_with_the_missing_parts(lesson: Path):
    (lesson / "hints.md").unlink()
    checked = invoke("lesson", "check", lesson)
    assert (checked.exit_code, "hints.md is missing" in checked.output) == (1, True)


@pytest.mark.long
def test_a_students_copy_is_graded_and_its_traces_replay(lesson: Path):
    assert invoke("learn", "start", lesson, "student").exit_code == 0
    student = Path("student")
    assert not (student / "solution.py").exists()
    question = "Have you voted already? What must be on disk before the other server counts on you?"
    votes_for_all = "self.vote_for(ctx.sender, ctx)\n        ctx.reply(Vote())"
    edit(student / "exercise.py", f'raise NotImplementedError("{question}")', votes_for_all)
    graded = invoke("grade", student, "--all")
    assert graded.exit_code == 1
    violation = "has voted for s1 and s2. This violates ONE VOTE (no server votes for two candidates)."
    assert violation in " ".join(graded.output.split())
    (trace,) = (student / ".consensus-lab").glob("VotingServer-nobody-votes-twice*.trace")
    assert violation in invoke("replay", trace).output


@pytest.mark.long
def test_no_exercise_can_import_the_solution(lesson: Path):
    answer = Path("alice.py")
    answer.write_text((lesson / "exercise.py").read_text("utf-8") + "\nfrom solution import VotingServer\n", "utf-8")
    graded = invoke("grade", answer)
    assert "No module named 'solution'" in graded.output or "import of solution halted" in graded.output
