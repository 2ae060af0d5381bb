"""A student's file is known by its code, wherever it is graded."""

import ast
from base64 import b64encode
from pathlib import Path

import pytest

from consensus_lab.course.classroom.autograder import answers_for
from consensus_lab.course.work import reader
from consensus_lab.course.work.packs import pack
from consensus_lab.grading.lessons import Lesson, find_lesson, lesson_of, lessons
from consensus_lab.grading.projects.used_files import used_file
from consensus_lab.grading.workbook import Workbook
from consensus_lab.site.browser.grading.folders import opened
from tests.course.work.students import found_in

LOG, STORE = find_lesson("log"), find_lesson("store")


def bare(lesson: Lesson, file: Path, above: str = "") -> Path:
    """The solution without its comments and its docstring."""
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(above + "\n".join(map(ast.unparse, lesson.parsed("solution.py").body[1:])), "utf-8")
    return file


@pytest.mark.parametrize("above", ["", "# as in Lesson 20_commit\ndef broken(:\n"], ids=["none", "misleading"])
@pytest.mark.parametrize("lesson", lessons(), ids=lambda lesson: lesson.name)
def test_the_code_tells_the_lesson(lesson: Lesson, above: str, tmp_path: Path):
    assert lesson_of(bare(lesson, tmp_path / "ada.py", above)) == lesson


@pytest.mark.parametrize("names", [("22_store/exercise.py", "21_log/exercise.py"), ("store.py", "raft.py")])
def test_a_store_finds_its_log_in_every_way_of_handing_in(names: tuple[str, str], tmp_path: Path):
    ada = tmp_path / "class" / "ada"
    store, log = bare(STORE, ada / names[0]), bare(LOG, ada / names[1])
    book, beside = Workbook(STORE, store), {"lesson_21_log.py": log.read_text("utf-8")}
    assert used_file(store, LOG.name) == log
    with reader.opened(ada) as work:
        assert answers_for(STORE, work).file == store
    assert [row["beside"] for row in found_in(ada.parent).rows] == [beside]
    (tmp_path / "ada.zip").write_bytes(pack(book, "ada"))
    assert found_in(tmp_path / "ada.zip").rows[0]["beside"] == beside
    for files in ([tmp_path / "ada.zip"], [store, log]):
        chosen = {file.relative_to(tmp_path).as_posix(): b64encode(file.read_bytes()).decode() for file in files}
        assert opened(book, chosen)["files"].keys() == {"exercise.py", *beside}
