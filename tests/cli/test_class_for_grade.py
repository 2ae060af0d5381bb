"""`grade` is for one student. If it is given a class, it prints the command that grades a class."""

import shlex
from pathlib import Path

import pytest

from consensus_lab.course.work.opening import open_workbooks
from consensus_lab.course.work.packs import pack_lessons
from consensus_lab.grading.lessons import find_lesson
from tests.cli.test_commands import invoke

PING = find_lesson("00_ping").read("solution.py")
COMMAND = "consensus-lab sweep submissions"


def put(*names: str) -> None:
    for name in names:
        file = Path("my class", name)
        file.parent.mkdir(parents=True, exist_ok=True)
        text = f"{PING}\n# {name}\n".encode()
        is_pack = file.suffix == ".zip"
        file.write_bytes(pack_lessons({"00_ping": {"exercise.py": text}}, file.stem) if is_pack else text)


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    "files", [("Ada.zip", "Bo.zip"), ("ada.py", "bo.py"), ("ada/exercise.py", "bo/exercise.py")], ids=str
)
def test_a_class_is_refused_with_the_command_for_it(files):
    put(*files)
    shown = invoke("grade", "my class")
    assert (shown.exit_code, COMMAND in shown.output) == (2, True), shown.output


@pytest.mark.parametrize("files", [("ada/exercise.py", "bo/00_ping/exercise.py"), ("Ada.zip", "Bo.zip", "cy.py")])
def test_the_command_is_also_printed_if_one_file_comes_before_the_others(files):
    put(*files)
    told = []
    open_workbooks("my class", told.append)
    assert COMMAND in " ".join(told)


@pytest.mark.parametrize(
    "files",
    [
        ("00_ping/exercise.py", "old/00_ping/exercise.py", "Ada.zip", "Bo.zip"),
        ("course/00_ping/exercise.py", "course/00_ping/exercise copy.py", "course/backup/exercise.py"),
        ("homework/exercise.py", "Ada.zip"),
    ],
)
def test_a_students_backups_and_packs_are_no_class(files):
    put(*files)
    told = []
    open_workbooks("my class", told.append)
    assert told
    assert COMMAND not in " ".join(told)


def test_the_command_keeps_the_units():
    put("Ada.zip", "Bo.zip")
    Path("my class/Cy.zip").write_bytes(pack_lessons({"03_paxos": {"exercise.py": b"# Lesson 03_paxos\n"}}, "Cy"))
    Path("my class/Di.zip").write_bytes(
        pack_lessons({"03_paxos": {"exercise.py": b"# Lesson 03_paxos\nx = 1\n"}}, "Di")
    )
    shown = invoke("grade", "my class", "--unit", "paxos")
    assert (shown.exit_code, "--unit paxos --csv grades.csv" in shown.output) == (2, True), shown.output


@pytest.mark.long
def test_the_printed_command_grades_the_class():
    put("Ada.zip", "Bo.zip")
    arguments = invoke("grade", "my class").output.partition(COMMAND)[2]
    assert invoke("sweep", "submissions", *shlex.split(arguments), "--workers", "1").exit_code == 0
    assert len(Path("grades.csv").read_text("utf-8-sig").splitlines()) == 3
