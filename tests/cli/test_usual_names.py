"""Commands accept 2pc and 3pc, and a protocol's name in any case."""

import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli import main
from consensus_lab.course.work.assignments import Assignment
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.plugins.usual_names import spelled_out


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("typed", "name"),
    [
        ("2pc", "two-phase-commit"),
        ("2PC/commits", "two-phase-commit/commits"),
        ("3pc:course", "three-phase-commit:course"),
        ("ZAB/normal@0.9.0", "zab/normal@0.9.0"),
        ("Multi-Paxos", "multi-paxos"),
        ("lecture/3PC", "lecture/three-phase-commit"),
        ("lecture/Paxos-1", "lecture/paxos-1"),
    ],
)
def test_a_name_is_spelled_as_in_the_catalog(typed, name):
    assert spelled_out(typed) == name


@pytest.mark.parametrize("typed", ["2pc.py", "2pc/mine.txt", "Paxos/mine.py:Acceptor", r"C:\2pc", "4pc", ""])
def test_a_path_or_an_unknown_name_stays_as_it_is(typed):
    assert spelled_out(typed) == typed


def test_a_users_file_or_lesson_of_that_name_wins():
    Path("2pc").touch()
    assert spelled_out("2pc") == "2pc"
    assert CliRunner().invoke(main, ["new", "lesson", "mine"]).exit_code == 0
    next(Path().glob("*mine")).rename("3pc")
    assert find_lesson("3pc").own


@pytest.mark.parametrize(
    "command",
    ["run {}/commits", "scenarios {}", "play lecture/{} --notes", "problems {} --seed 1 --count 1", "lint {}"],
)
def test_a_command_does_the_same_for_the_abbreviation(command):
    short = CliRunner().invoke(main, command.format("2PC").split())
    shutil.rmtree("problems", ignore_errors=True)
    full = CliRunner().invoke(main, command.format("two-phase-commit").split())
    assert (short.exit_code, short.output) == (0, full.output)


def test_lessons_and_units_answer_to_abbreviations():
    assert find_lesson("3PC").name == "02_three_phase_commit"
    assert Assignment.of(["2PC", "Paxos"]) == Assignment.of(["two-phase-commit", "paxos"])
