"""A teacher's lesson reaches a student, and so do her corrections, but not her solutions."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.course.work import folders  # noqa: F401 - It copies HOMES, so it must be imported before that is patched.
from consensus_lab.grading import lessons as lessons_module
from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import Lesson, find_lesson, lessons
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.language.bad_input import BadInput
from tests.cli.test_commands import invoke
from tests.grading.test_lesson_files import add, lesson  # noqa: F401 - a fixture
from tests.shipped_lessons import copy_lessons

# ruff: noqa: F811 - The tests take the imported fixture.

OFFER = "consensus-lab learn add"
MAJORITY = '\n\nclass Majority:\n    """More than half."""\n\n    def size(self, n):\n        {body}\n'
TEST_OF_MAJORITY = """

class TestMajority:
    @points(1)
    def test_four_nodes(self, exercise):
        assert exercise.Majority().size(4) == 3
"""
COMPUTED_PATH = """
from pathlib import Path
SIZES = [(Path(__file__).parent / "data" / f"{name}.json").read_text() for name in ["cases"]]
"""


@pytest.fixture
def book(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Workbook:
    """A student's copy of an installed lesson that a test may correct."""
    monkeypatch.setattr(lessons_module, "HOMES", (copy_lessons(tmp_path / "lessons"),))
    (tmp_path / "home").mkdir()
    monkeypatch.chdir(tmp_path / "home")
    return start(lessons()[0], Path("00_ping"))


def add_majority(lesson: Lesson) -> None:
    add(lesson, "exercise.py", MAJORITY.format(body='raise NotImplementedError("How many?")'))
    add(lesson, "solution.py", MAJORITY.format(body="return n // 2 + 1"))
    add(lesson, "test_exercise.py", TEST_OF_MAJORITY)
    add(lesson, "hints.md", "\n## Majority\n\n### Count\nHalf is too few.\n")


def test_a_correction_replaces_only_what_the_teacher_has_changed(book: Workbook):
    copy = Lesson(book.exercise.parent)
    for name in ("exercise.py", "test_exercise.py", "README.md"):
        add(copy, name, "# mine\n")
    assert OFFER not in invoke("learn", "list").output

    add(book.lesson, "README.md", "Use [these cases](data/cases.json).\n")
    add(book.lesson, "data/cases.json", "[3]")
    assert OFFER in invoke("learn", "list").output
    assert OFFER in "".join(LearnSession.of(book).lines())
    said = " ".join(invoke("learn", "add", "00_ping").output.split())
    assert "these cases" in copy.read("README.md")
    assert copy.read("data/cases.json") == "[3]"
    assert all(copy.read(name).endswith("# mine\n") for name in ("exercise.py", "test_exercise.py"))
    assert (book.backups / "README-1.md").read_text("utf-8").endswith("# mine\n")
    assert "README-1.md" in said
    assert OFFER not in invoke("learn", "list").output


@pytest.mark.long
def test_grade_and_pytest_mention_a_correction(lesson: Lesson):
    start(lesson, Path("student"))
    add(lesson, "README.md", "A new requirement.\n")
    assert OFFER in " ".join(invoke("grade", "student", "1").output.split())
    command = [sys.executable, "-m", "pytest", "student", "-k", "Counting"]
    assert OFFER in " ".join(subprocess.run(command, capture_output=True, text=True, check=False).stdout.split())


def test_a_copy_without_a_record_is_updated_but_an_authors_folder_is_not(book: Workbook):
    shutil.rmtree(book.private)
    assert book.given_files.outdated == ()
    add(book.lesson, "README.md", "A new requirement.\n")
    assert book.given_files.outdated == ("README.md",)
    assert Workbook.as_installed(book.lesson).given_files.outdated == ()
    book.exercise.with_name("solution.py").touch()
    assert book.update_files() == {}


@pytest.mark.parametrize("exercise", ["1", "3"])
def test_a_student_is_told_that_the_teachers_solution_is_not_published(lesson: Lesson, exercise: str):
    add_majority(lesson)
    start(lesson, Path("student"))
    shutil.rmtree(lesson.folder)
    for options in ([], ["--anyway"]):
        refused = invoke("learn", "solution", "student", exercise, *options)
        assert (refused.exit_code, "has not published" in refused.stderr) == (2, True)


def test_without_solution_files_each_exercise_of_the_course_has_the_librarys_rule_or_a_refusal(book: Workbook):
    shown = 0
    for each in lessons():
        (each.folder / "solution.py").unlink(missing_ok=True)
        for exercise in each.exercises:
            try:
                shown += f"def {exercise.rule}(" in each.solution(exercise).rule
            except BadInput as error:
                assert "has not published" in str(error)  # noqa: PT017 - Only some exercises are refused.
    assert shown > 50


@pytest.mark.parametrize(
    "code",
    [
        'Path(__file__).parent / "data" / "cases.json"',
        'os.path.join(os.path.dirname(__file__), "data", "cases.json")',
        'Path(__file__).parent.joinpath("data", "cases.json")',
        'Path(__file__).with_name("data").joinpath("cases.json")',
        'Path(Path(__file__).parent, "data", "cases.json")',
        'HERE = Path(__file__).parent\nDATA: Path = (HERE / "data").resolve()\ndef cases(): return DATA / "cases.json"',
        'place = Path(__file__).parent\nplace = place / "data"\nplace / "cases.json"',
    ],
)
def test_a_path_in_parts_names_one_file(lesson: Lesson, code: str):
    tidy = set(lesson.files)
    for name in ("data/cases.json", "data/hidden_cases.json", "cases.json"):
        add(lesson, name)
    assert "data/cases.json" in lesson.contents.used_by_code(code)
    add(lesson, "test_exercise.py", f"\n{code}\n")
    assert set(lesson.files) - tidy == {"data/cases.json"}


@pytest.mark.long
def test_hidden_tests_find_data_by_a_computed_name(lesson: Lesson):
    add(lesson, "data/cases.json", "[3]")
    add(lesson, "hidden.py", COMPUTED_PATH + 'def test_sizes(exercise):\n    assert SIZES == ["[3]"]\n')
    report = grade(Workbook(lesson, lesson.folder / "solution.py"), tests=lesson.folder / "hidden.py")
    assert {result.status for result in report.results} == {"pass"}


@pytest.mark.long
@pytest.mark.parametrize("incomplete_list", ["", 'HANDED_OUT = ("mine.py",)\n'])
def test_a_lesson_that_lacks_its_data_is_refused_and_a_folders_files_are_named(lesson: Lesson, incomplete_list: str):
    add(lesson, "test_exercise.py", COMPUTED_PATH + incomplete_list)
    for name in ("data/cases.json", "data/hidden_cases.json"):
        add(lesson, name)
    for refused in (invoke("learn", "start", "01_mine", "out"), invoke("lesson", "check", "01_mine", "2")):
        assert refused.exit_code
        assert "HANDED_OUT = (" in refused.output
        assert "consensus-lab-" not in refused.output
    add(lesson, "test_exercise.py", 'HANDED_OUT = ("data",)\n')
    assert "data/cases.json, data/hidden_cases.json" in invoke("learn", "start", "01_mine", "out").stderr


@pytest.mark.parametrize("words", [("package", "01_mine"), ("github", "00", "01_mine")])
def test_a_kit_is_not_written_into_a_lesson(lesson: Lesson, words: tuple[str, ...]):
    refused = invoke("kit", *words)
    assert (refused.exit_code, "is a lesson or a student's work" in refused.stderr) == (2, True)
    assert not list(lesson.folder.rglob("*.whl"))


@pytest.mark.long
def test_the_check_explains_an_exercise_without_wrong_answers_and_names_all_that_is_left_out(lesson: Lesson):
    add_majority(lesson)
    for number in range(20):
        add(lesson, f"draft{number}.md")
    checked = invoke("lesson", "check", "01_mine", "3")
    assert "✓ 3 Majority: " in checked.stdout
    assert checked.stderr.count("draft") == 20


@pytest.mark.long
@pytest.mark.parametrize("folder", ["pages", "zh"])
def test_the_manuals_hidden_tests_count(lesson: Lesson, folder: str):
    manual = (Path(__file__).parents[2] / "site" / folder / "own-lessons.md").read_text("utf-8")
    (example,) = re.findall(r'```python title="hidden_tests.py"\n(.*?)```', manual, re.DOTALL)
    add_majority(lesson)
    add(lesson, "hidden.py", example)
    add(lesson, "data/hidden_cases.json", "[[100, 51]]")
    book = Workbook(find_lesson("01_mine"), lesson.folder / "solution.py")
    report = grade(book, tests=lesson.folder / "hidden.py", only="Majority")
    assert report.score == report.max_score == 3
