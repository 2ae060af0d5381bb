"""`--resume` keeps a result only while the files that have decided it stay the same."""

import shutil
from pathlib import Path

import pytest

from consensus_lab.course.classroom.submissions import downloaded
from consensus_lab.course.sweep.engines import Serial
from consensus_lab.course.sweep.resume import KeptResults
from consensus_lab.course.sweep.sweep import Sweep
from consensus_lab.course.sweep.work import Tally, Work
from consensus_lab.grading import lessons as lessons_module
from consensus_lab.grading.lessons import find_lesson
from tests.cli.test_commands import invoke
from tests.course.sweep.test_class_results import elsewhere  # noqa: F401 - a fixture
from tests.shipped_lessons import copy_lessons


def is_graded() -> bool:
    """Whether a sweep has to grade ada.py. If so, a result is stored."""
    kept = KeptResults(Path("results.jsonl"), {})
    with downloaded([Path("class")]) as everyone:
        result = {"status": "pass", "score": 0, "max_score": 0, "exercises": []}
        rows = [row | result for row in kept.left(everyone)]
    kept.add(Sweep(Work("submissions", {}), Serial(), Tally(rows=rows)))
    return bool(rows)


def hand_in(lesson: str) -> None:
    Path("class").mkdir()
    Path("class/ada.py").write_text(find_lesson(lesson).read("exercise.py"), "utf-8")
    assert is_graded()


def extend(file: Path, line: str = "# changed") -> None:
    file.parent.mkdir(exist_ok=True)
    with file.open("a", encoding="utf-8") as stream:
        stream.write(f"\n{line}\n")


@pytest.mark.parametrize(
    ("lesson", "file", "matters"),
    [
        ("03", "03_paxos/test_exercise.py", True),
        ("03", "03_paxos/conftest.py", True),
        ("03", "03_paxos/steps.toml", True),
        ("03", "03_paxos/README.md", False),
        ("03", "03_paxos/wrong_answers.py", False),
        ("03", "00_ping/test_exercise.py", False),
        ("22", "22_store/store_plots.py", True),
        ("22", "21_log/log_plots.py", True),
    ],
)
def test_a_change_in_a_built_in_lesson(lesson: str, file: str, matters: bool, monkeypatch: pytest.MonkeyPatch):
    home = copy_lessons(Path("lessons").absolute())
    monkeypatch.setattr(lessons_module, "HOMES", (home,))
    hand_in(lesson)
    extend(home / file)
    assert (is_graded(), is_graded()) == (matters, False)


def test_an_answer_that_the_teacher_tries_in_a_template_changes_no_mark(monkeypatch: pytest.MonkeyPatch):
    home = copy_lessons(Path("lessons").absolute())
    monkeypatch.setattr(lessons_module, "HOMES", (home,))
    hand_in("03")
    shutil.copy(home / "03_paxos" / "solution.py", home / "03_paxos" / "exercise.py")
    assert not is_graded()


def test_a_change_in_a_teachers_lesson_in_whose_folder_the_sweep_runs(monkeypatch: pytest.MonkeyPatch):
    assert invoke("new", "lesson", "vote").exit_code == 0
    (folder,) = Path().glob("*_vote")
    monkeypatch.chdir(folder)
    extend(Path("test_exercise.py"), 'CASES = "data/cases.json"')
    hand_in("vote")
    for file in ("exercise.py", "test_exercise.py", "vote.py", "votes-twice.txt", "data/cases.json"):
        extend(Path(file))
        assert is_graded(), file
    for file in ("hints.md", "grades.csv", "feedback/001-ada.txt"):
        extend(Path(file))
        assert not is_graded(), file
