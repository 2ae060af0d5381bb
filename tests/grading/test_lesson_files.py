"""Students get the files that a lesson uses, and never a solution, however untidy the teacher's folder is."""

import shutil
from pathlib import Path

import pytest

from consensus_lab.grading.grade import grade
from consensus_lab.grading.lessons import Lesson, find_lesson
from consensus_lab.grading.workbook import Workbook, start
from tests.cli.test_commands import invoke


@pytest.fixture
def lesson(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Lesson:
    monkeypatch.chdir(tmp_path)
    assert invoke("new", "lesson", "mine").exit_code == 0
    return find_lesson("01_mine")


def add(lesson: Lesson, name: str, text: str = "something\n") -> None:
    """Append a text to a file of the lesson, which may be new."""
    file = lesson.folder / name
    file.parent.mkdir(parents=True, exist_ok=True)
    with file.open("a", encoding="utf-8") as stream:
        stream.write(text)


def test_files_that_nothing_uses_are_left_out_and_named_without_the_clutter(lesson: Lesson):
    tidy = lesson.files
    for name in ("hidden.py", "grades.csv", "2026/ada.py", "README.old.md", ".DS_Store", "__pycache__/mine.pyc"):
        add(lesson, name)
    add(
        lesson, "README.md", "<!-- [marks](grades.csv) --> Write `[marks](grades.csv)`. See [it](../01_mine/hidden.py)."
    )
    add(lesson, "test_exercise.py", '# More are in "hidden.py".\ndef helper():\n    """Like hidden.py"""\n')
    assert lesson.files == tidy
    assert lesson.contents.left_out == ("2026/", "README.old.md", "grades.csv", "hidden.py")


def test_handouts_in_every_language_bring_the_files_that_they_link_to(lesson: Lesson):
    tidy = set(lesson.files)
    add(lesson, "README.md", '![a](pictures/a%20b.png "title") [more](notes/more.md#top) <img alt="" src="c.svg">\n')
    add(lesson, "hints.de.md", "[Blatt][1]\n\n[1]: ./blatt.pdf\n")
    add(lesson, "notes/more.md", "[paper](<../the paper.pdf>) [outside](../../secret.txt)")
    add(lesson, "../secret.txt")
    linked = {"pictures/a b.png", "c.svg", "blatt.pdf", "the paper.pdf", "notes/more.zh.md"}
    for name in (*linked, "pictures/exam.png"):
        add(lesson, name)
    assert set(lesson.files) - tidy == {*linked, "hints.de.md", "notes/more.md"}
    assert lesson.contents.left_out == ("pictures/exam.png",)
    for _ in range(2):  # An untouched copy can be started again.
        start(lesson, Path("student"))
    assert all(Path("student", name).is_file() for name in lesson.files)


def test_code_brings_what_it_imports_or_names(lesson: Lesson):
    tidy = set(lesson.files)
    add(lesson, "test_exercise.py", 'HANDED_OUT = ("cases", "n*.bin")\nimportlib.import_module("late")\n')
    add(lesson, "late.py", 'DATA = "data/sizes.json"\n')
    used = {"cases/deep/1.txt", "n1.bin", "data/sizes.json"}
    for name in (*used, "cases/.DS_Store"):
        add(lesson, name)
    assert set(lesson.files) - tidy == {*used, "late.py"}


@pytest.mark.parametrize(
    "name", ["solution copy.py", "Solution2.py", "#solution.py#", "answers.txt", "oracle.py", "Solutions/notes.md"]
)
def test_a_copy_of_the_solution_is_never_handed_out(lesson: Lesson, name: str):
    tidy = lesson.files
    add(lesson, name, lesson.read("solution.py") + "\nEDITED = True\n")
    add(lesson, "README.md", "[ours](solution.py)")
    add(lesson, "test_exercise.py", f"import oracle\nHANDED_OUT = ({name!r}, '.')\n")
    assert lesson.files == tidy
    assert {name, "solution.py"} <= set(lesson.contents.solutions_in_use)


def test_nor_is_a_link_to_it_or_a_copy_of_the_wrong_answers(lesson: Lesson):
    tidy = lesson.files
    try:
        (lesson.folder / "model.py").symlink_to("solution.py")
    except OSError:
        pytest.skip("this system allows no symbolic links")
    shutil.copy(lesson.folder / "wrong_answers.py", lesson.folder / "bugs.py")
    add(lesson, "test_exercise.py", "import model, bugs\n")
    assert lesson.files == tidy


COMPUTED_NAMES = """

class TestData:
    @points(1)
    def test_it_has_its_data(self, exercise):
        import importlib, pathlib
        helper = importlib.import_module("hel" + "per")
        assert pathlib.Path(helper.__file__).with_name("size" + "s.json").read_text() == "[3]"
"""


@pytest.mark.long
def test_a_stored_lesson_is_graded_with_the_files_that_only_its_own_folder_has(lesson: Lesson):
    add(lesson, "test_exercise.py", COMPUTED_NAMES)
    add(lesson, "helper.py", "")
    add(lesson, "sizes.json", "[3]")
    book = start(lesson, Path("student"))
    assert grade(book, only="Data").score == 1
    shutil.copy(lesson.folder / "helper.py", "student")  # Earlier releases handed out every module.
    assert grade(book, only="Data").score == 1


@pytest.mark.long
def test_tests_find_their_data_beside_them_and_a_student_cannot_change_it(lesson: Lesson):
    reading = 'from pathlib import Path; assert (Path(__file__).parent / "data/sizes.json").read_text() == "[3]"'
    add(lesson, "test_exercise.py", f"\n\nclass TestData:\n    @points(1)\n    def test_it(self):\n        {reading}\n")
    add(lesson, "data/sizes.json", "[3]")
    start(lesson, Path("student"))
    Path("student/data/sizes.json").write_text("[]", "utf-8")
    assert grade(Workbook(lesson, Path("student/exercise.py")), only="Data").score == 1
