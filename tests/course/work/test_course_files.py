"""The course's own files in a submission are neither answers nor other students, in whichever way they come."""

import json
import os
import shutil
from base64 import b64encode
from pathlib import Path

import pytest

from consensus_lab.course.classroom import autograder
from consensus_lab.course.classroom.class_list import Student
from consensus_lab.course.classroom.submissions import downloaded
from consensus_lab.course.work import archives, course_files
from consensus_lab.course.work.archives import MOST_OF_A_STUDENT, Allowance
from consensus_lab.course.work.packs import ANSWERS, pack_lessons
from consensus_lab.course.work.reader import opened
from consensus_lab.grading.exercise_text import with_exercise_of
from consensus_lab.grading.lessons import Lesson, find_lesson, is_secret, lessons
from consensus_lab.grading.workbook import start
from consensus_lab.language.bad_input import BadInput
from consensus_lab.migrations.course_files import checksum
from consensus_lab.site.browser.grading import folders as in_browser
from tests.cli.test_commands import invoke
from tests.conftest import REPO
from tests.course.work.students import found_in, zipped
from tests.project.released.history import COMMITS, source_of

PING, COMMIT, PAXOS, PROJECT = map(find_lesson, ("00", "01", "03", "20"))
LISTED = [Student("Ada Lovelace", "2027005"), Student("Bob Stone", "2027006")]
Files = dict[str, bytes]


def answers(lesson: Lesson, count: int = 1) -> bytes:
    text = lesson.read(ANSWERS)
    for exercise in lesson.exercises[:count]:
        text = with_exercise_of(text, lesson.read("solution.py"), exercise.name)
    return text.encode()


def below(folder: str, files: Files) -> Files:
    return {f"{folder}/{name}": data for name, data in files.items()}


def folder_of(lesson: Lesson) -> Files:
    names = [*lesson.files, *(file.name for file in lesson.secrets)]
    return {name: lesson.shipped_bytes(name) for name in names}


def blank_lessons() -> Files:
    files = {"path.toml": (REPO / "lessons" / "path.toml").read_bytes()}
    for lesson in (PING, COMMIT, PAXOS, PROJECT):
        files |= below(lesson.name, folder_of(lesson)) | {f".originals/{lesson.name}.py": answers(lesson, 0)}
    return files


def answered_lessons() -> Files:
    return blank_lessons() | {f"{COMMIT.name}/{ANSWERS}": answers(COMMIT)}


def repository() -> Files:
    """Its student has answered the first exercise of lesson 01 in lessons/."""
    too_much = b" " * (MOST_OF_A_STUDENT + 1)
    return below("lessons", answered_lessons()) | {
        "pyproject.toml": b"",
        "README.md": b"",
        "consensus_lab/__init__.py": too_much,
        "site/site/00_ping/download.zip": zipped({ANSWERS: answers(PING)}),
        "tests/project/released/0.9.0/03_paxos/exercise.py": answers(PAXOS),
        "tests/released/0.9.0/03_paxos/exercise.py": answers(PAXOS),  # as in a clone of 0.12.0
        "tests/project/released/0.9.0/pack.zip": pack_lessons({PING.name: {ANSWERS: answers(PING)}}, "Bob Stone"),
        ".git/hooks/check_1_2345_all.py": b"",
        ".venv/lib/site-packages/library.py": b"",
    }


def write(files: Files) -> Path:
    """Return the topmost file or folder."""
    for name, data in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_bytes(data)
    return Path(next(iter(files)).partition("/")[0])


def graded_in(path: Path, students=()) -> list[tuple[str, bytes]]:
    """The lessons and texts of the only submission. Nothing may be left for the teacher to decide."""
    with downloaded([path], students) as everyone:
        assert (len(everyone.handed_in), everyone.ignored) == (1, ())
        return [(row.get("lesson") or row["unreadable"], row["text"].encode()) for row in everyone]


# -- one submission ----------------------------------------------------------------------------------------------------

HOMEWORK = "HW1_2027005_Ada_Lovelace"
MOODLE = "Ada Lovelace_7_assignsubmission_file"
WAYS = {
    "a folder": lambda files: below(f"class/{HOMEWORK}/consensus-lab-main", files),
    "a folder with just her name": lambda files: below("class/Ada Lovelace", files),
    "a zip": lambda files: {f"class/{HOMEWORK}.zip": zipped(files)},
    "GitHub's zip": lambda files: {f"class/{HOMEWORK}.zip": zipped(below("consensus-lab-main", files))},
    "a zip in a zip": lambda files: {f"class/{HOMEWORK}.zip": zipped({"inner.zip": zipped(files)})},
    "a folder by itself": lambda files: below(HOMEWORK, files),
    "a zip by itself": lambda files: {f"{HOMEWORK}.zip": zipped(below("consensus-lab-main", files))},
    "a download": lambda files: {"all.zip": zipped({f"{MOODLE}/work.zip": zipped(files)})},
    "a download of folders": lambda files: {"all.zip": zipped(below(f"{MOODLE}/work", files))},
    "an unzipped download": lambda files: below(f"all/{MOODLE}/work", files),
}


@pytest.mark.long
@pytest.mark.parametrize("students", [[], LISTED], ids=["alone", "listed"])
@pytest.mark.parametrize("files", [repository, answered_lessons], ids=["repository", "lessons"])
@pytest.mark.parametrize("way", WAYS)
def test_a_copy_of_the_course_is_one_submission_with_only_its_students_answers(way, files, students):
    path = write(WAYS[way](files()))
    assert graded_in(path, students) == [(COMMIT.name, answers(COMMIT))]
    assert "Ada" in found_in(path, students=students).rows[0]["student"]


def test_the_repositories_in_a_subfolder_or_a_zip_of_a_class_stay_apart():
    files = below(f"late/{HOMEWORK}", repository()) | below("late/Bob Stone", repository())
    for path in (write(below("class", files)), write({"class.zip": zipped(files)})):
        rows = found_in(path, students=LISTED).rows
        assert [row["student"] for row in rows] == [LISTED[0].label, "Bob Stone"]


def test_one_students_lessons_do_not_make_a_repository_of_the_class():
    path = write(below("class/lessons", answered_lessons()) | {"class/bob.py": answers(PING)})
    assert [row["student"] for row in found_in(path).rows] == ["bob", "lessons"]


@pytest.mark.parametrize("place", ["consensus-lab-main/", ""], ids=["inside", "beside"])
def test_a_students_pack_makes_no_second_row(place):
    pack = pack_lessons({COMMIT.name: {ANSWERS: answers(COMMIT)}}, "Ada Lovelace")
    path = write(WAYS["a folder"](repository()) | {f"class/{HOMEWORK}/{place}Ada-consensus-lab.zip": pack})
    assert graded_in(path, LISTED) == [(COMMIT.name, answers(COMMIT))]


@pytest.mark.parametrize(("in_copy", "in_template"), [(2, 1), (1, 2)])
@pytest.mark.parametrize("way", ["a folder", "a zip"])
def test_of_a_copy_and_its_template_the_one_with_more_answers_counts(way, in_copy, in_template):
    files = repository() | {f"{PAXOS.name}/{ANSWERS}": answers(PAXOS, in_copy)}
    files[f"lessons/{PAXOS.name}/{ANSWERS}"] = answers(PAXOS, in_template)
    assert graded_in(write(WAYS[way](files))) == [(COMMIT.name, answers(COMMIT)), (PAXOS.name, answers(PAXOS, 2))]


def test_a_lesson_that_was_started_among_the_courses_code_is_the_students():
    files = repository() | {f"consensus_lab/protocols/{PAXOS.name}/{ANSWERS}": answers(PAXOS)}
    assert (PAXOS.name, answers(PAXOS)) in graded_in(write(WAYS["a zip"](files)))


# -- solutions ---------------------------------------------------------------------------------------------------------


def test_untouched_lessons_get_one_row_with_a_blank():
    assert graded_in(write(WAYS["a zip"](blank_lessons()))) == [(PING.name, answers(PING, 0))]


@pytest.mark.parametrize("lesson", [PING, PAXOS, PROJECT], ids=lambda lesson: lesson.name)
@pytest.mark.parametrize("way", ["a zip", "a zip by itself", "a folder by itself"])
def test_one_untouched_lesson_is_graded_as_its_blank(lesson, way):
    files = {name: data.replace(b"\n", b"\r\n") for name, data in folder_of(lesson).items()}
    files.pop("wrong_answers.py", None)
    assert [row["text"] for row in found_in(write(WAYS[way](files))).rows] == [lesson.read(ANSWERS)]


@pytest.mark.parametrize("beside", [{}, folder_of(PING)], ids=["alone", "in the lesson's folder"])
@pytest.mark.parametrize("way", ["a folder", "a zip"])
def test_a_students_own_file_may_be_called_solution(way, beside):
    assert graded_in(write(WAYS[way](beside | {"solution.py": answers(PING)}))) == [(PING.name, answers(PING))]


def test_our_solution_counts_only_if_it_is_named():
    folder = write({"ada/solution.py": PING.shipped_bytes("solution.py")})
    with opened(folder / "solution.py") as work:
        assert work.lessons == [PING.name]
    assert "its other Python files are those of the course" in " ".join(invoke("grade", "ada").output.split())


def test_a_teachers_own_solution_and_modules_are_no_answers():
    assert invoke("new", "lesson", "vote").exit_code == 0
    (folder,) = Path().glob("*_vote")
    files = folder_of(Lesson(folder)) | {"solution.py": (folder / "solution.py").read_bytes().split(b'"""', 2)[2]}
    (folder / "solution.py").write_bytes(files["solution.py"])
    del files["wrong_answers.py"]
    files["vote_variants.py"] += b"\nclass VotingServer: ...\nclass CountingServer: ...\n"
    with opened(write({"ada.zip": zipped(files)})) as work:
        assert [each.file.name for each in work.answers] == [ANSWERS]


@pytest.mark.soak(in_ci=["0.3.0", "0.11.0", "today"], covering="other wording without path.toml, and the latest")
@pytest.mark.parametrize("release", [*COMMITS, "today"])
def test_the_lessons_of_each_release_have_no_answers_even_for_a_kit(release, monkeypatch):
    """If a project's solution or starting code is not recognized, add its checksum to migrations/course_files.py."""
    try:
        source = REPO if release == "today" else Path(source_of(COMMITS[release]).name)
    except LookupError as error:
        pytest.skip(str(error))
    monkeypatch.setattr(course_files, "course", tuple)  # A kit has no solutions to compare with.
    with opened(source) as work:
        written = [each for each in work.answers if not each.is_untouched]
        assert {each.shown: checksum(each.file.read_text("utf-8")) for each in written} == {}
        assert (work.troubles, len(work.answers) <= len(lessons())) == ([], True)
    for file in (source / "lessons").glob("*/*.py"):
        if is_secret(file.name):
            first_paragraph = file.read_text("utf-8").partition("\n\n")[0]
            assert course_files.is_course_secret(Path(shutil.copy(file, "."))), (file, checksum(first_paragraph))
            os.unlink(file.name)


# -- limits ------------------------------------------------------------------------------------------------------------


@pytest.mark.long
@pytest.mark.parametrize("names", [["helper.py"], ["solution_a.py", "solution_b.py"]])
def test_a_students_own_files_in_a_repository_still_have_their_limit(names):
    files = repository() | dict.fromkeys(names, b" " * (MOST_OF_A_STUDENT // len(names)))
    assert "the limit is 5 MB" in " ".join(invoke("grade", str(write({"a.zip": zipped(files)}))).output.split())


@pytest.mark.parametrize("name", ["test_exercise.py", "wrong_answers.py", "path.toml", "inner.zip"])
def test_whatever_else_is_unzipped_has_a_limit_of_its_own(name):
    file = write({"a.zip": zipped({name: b" " * 2000})})
    archives.unzip(file, Path("enough"), Allowance(most_code=1000))
    with pytest.raises(BadInput, match="too large"):
        archives.unzip(file, Path("too little"), Allowance(most_besides=1000))


def test_a_folder_is_not_listed_without_end(monkeypatch):
    monkeypatch.setattr(archives, "MOST_FILES_WITH_COURSE", 10)
    assert "more than 10 files" in invoke("grade", str(write(below("ada", repository())))).output


# -- the other ways in -------------------------------------------------------------------------------------------------


def test_only_the_students_answers_are_packed():
    assert invoke("learn", "pack", "--all", str(write(below("blank", blank_lessons()))), "Ada").exit_code == 2
    assert invoke("learn", "pack", "--all", str(write(below("mine", repository()))), "Ada").exit_code == 0
    assert graded_in(Path("Ada-consensus-lab.zip")) == [(COMMIT.name, answers(COMMIT))]


def test_a_zipped_repository_is_unpacked_with_its_progress():
    progress = {"version": 1, "lesson": COMMIT.name, "hints": {COMMIT.exercises[0].name: 2}}
    files = repository() | {f".consensus-lab/{COMMIT.name}/state.json": json.dumps(progress).encode()}
    invoke("learn", "steps", str(write({"mine.zip": zipped(files)})))
    assert sorted(Path().glob("[0-9]*/*.py")) == [
        Path(COMMIT.name, name) for name in sorted(COMMIT.files) if ".py" in name
    ]
    assert Path(COMMIT.name, ANSWERS).read_bytes() == answers(COMMIT)
    with opened(Path(COMMIT.name)) as work:
        assert work.answers[0].book.progress["hints"] == progress["hints"]


def test_the_site_imports_no_solution():
    book = start(PING, Path("page"))
    imported = in_browser.unpacked(book, {"mine.zip": b64encode(zipped(repository())).decode()})
    assert {name: list(each["files"]) for name, each in imported["lessons"].items()} == {COMMIT.name: [ANSWERS]}
    picked = in_browser.opened(book, {"solution.py": b64encode(PING.shipped_bytes("solution.py")).decode()})
    assert picked["files"] == {ANSWERS: PING.read("solution.py")}


UPLOADS = {
    "a blank lesson": (lambda: folder_of(PING), 0),
    "an import of the solution": (
        lambda: folder_of(PING) | {ANSWERS: b"# Lesson 00_ping\nfrom solution import *\n"},
        0,
    ),
    "another lesson": (repository, 0),
    "a repository": (lambda: repository() | {f"lessons/{PING.name}/{ANSWERS}": answers(PING)}, 2),
    "the teacher's trial": (lambda: {"solution.py": PING.shipped_bytes("solution.py")}, 9),
}


@pytest.mark.long
@pytest.mark.parametrize("upload", UPLOADS)
def test_gradescope_gives_only_the_students_points(upload):
    files, points = UPLOADS[upload]
    home = write(below("autograder/submission", files())).absolute()
    assert json.loads(autograder.results(home, PING.name))["score"] == points


def test_files_of_no_lesson_are_not_said_to_be_of_one():
    shown = " ".join(invoke("grade", str(write({"ada/a.py": b"x = 1\n", "ada/b.py": b"x = 2\n"}))).output.split())
    assert "none of these files says which lesson it belongs to" in shown
