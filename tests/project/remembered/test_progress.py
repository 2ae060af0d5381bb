"""A student can go on, whatever has happened to the file with the progress."""

import json
import shutil
from pathlib import Path

import pytest

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import Workbook, start
from tests.cli.test_commands import invoke
from tests.project.remembered.damage import DAMAGE, ENCODINGS, damage, forbid_writing, is_kept, save_again

COMMANDS = ("learn list", "learn hint mine", "learn pack mine Ada")


@pytest.fixture
def book(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Workbook:
    """A lesson whose first exercise has passed."""
    monkeypatch.chdir(tmp_path)
    started = start(find_lesson("two-phase-commit"), Path("mine"))
    started.remember(passed=[started.lesson.exercises[0].name])
    return started


def goes_on() -> None:
    for command in COMMANDS:
        done = invoke(*command.split())
        assert done.exit_code == 0, (command, done.output, done.exception)
        assert len(done.stderr.splitlines()) <= 1


def test_the_second_start_knows_what_has_passed_and_which_hints_were_shown(book: Workbook) -> None:
    first, second = (invoke("learn", "hint", "mine").output for _ in range(2))
    assert book.in_order[1].name in first
    assert len(second) > len(first)
    assert {file.name for file in book.private.iterdir()} == {"given.json", "state.json"}


@pytest.mark.parametrize("kind", DAMAGE)
def test_a_damaged_file_is_replaced_and_kept(kind: str, book: Workbook) -> None:
    damaged = damage(book.progress_file.path, kind)
    goes_on()
    assert book.progress["hints"]
    assert is_kept(damaged, book.private)


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_it_may_be_edited_on_windows(encoding: str, book: Workbook) -> None:
    save_again(book.progress_file.path, encoding)
    goes_on()
    assert len(book.passed) == 1


@pytest.mark.parametrize("name", ["hints", "differences", "version", "unknown"])
@pytest.mark.parametrize("value", [None, "x", -1, [[]], {"Vote": -9}, {"Vote": [7]}, {"Vote": None}], ids=str)
def test_a_fact_of_the_wrong_type_does_not_cost_what_has_passed(name: str, value: object, book: Workbook) -> None:
    fact = dict.fromkeys((each.name for each in book.lesson.exercises), value["Vote"]) if type(value) is dict else value
    book.progress_file.path.write_text(json.dumps(book.progress | {name: fact}))
    assert len(book.hint(book.next)) == 1
    assert book.difference(book.next) == ()
    assert len(book.passed) == 1


@pytest.mark.parametrize("fact", [{"passed": 7}, {"passed": [[]]}, {"lesson": "another"}, {"lesson": []}], ids=str)
def test_progress_that_cannot_be_used_is_kept(fact: dict[str, object], book: Workbook) -> None:
    book.progress_file.path.write_bytes(before := json.dumps(book.progress | fact).encode())
    goes_on()
    assert not book.passed
    assert is_kept(before, book.private)


def test_an_exercise_that_the_lesson_does_not_have_is_ignored(book: Workbook) -> None:
    book.remember(passed=["NoSuchExercise"], hints={"NoSuchExercise": 99})
    goes_on()
    assert book.next == book.lesson.exercises[0]


@pytest.mark.parametrize("obstacle", ["a folder", "a file for the folder", "newer"])
def test_what_stands_in_its_place_is_left_there(obstacle: str, book: Workbook) -> None:
    file = {"a folder": book.progress_file.path / "inside", "newer": book.progress_file.path}.get(
        obstacle, book.private
    )
    shutil.rmtree(book.private)
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text('{"version": 2}')
    goes_on()
    assert book.remember(passed=[])
    assert file.read_text() == '{"version": 2}'


def test_hints_are_given_where_nothing_can_be_written(book: Workbook, monkeypatch: pytest.MonkeyPatch) -> None:
    forbid_writing(monkeypatch)
    assert invoke("learn", "hint", "mine").exit_code == 0
    assert len(book.passed) == 1


@pytest.mark.long
@pytest.mark.parametrize("obstacle", ["deep lists", "a file for the folder"])
def test_a_lesson_is_graded_all_the_same(obstacle: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    book = start(find_lesson("00"), Path("mine"))
    if obstacle in DAMAGE:
        damage(book.progress_file.path, obstacle)
    else:
        shutil.rmtree(book.private)
        book.private.write_text("")
    done = invoke("grade", "mine", "1")
    assert isinstance(done.exception, SystemExit)
    assert done.exit_code == 1
    assert "0 of 2 points" in done.output
    assert len(done.stderr.splitlines()) <= 1


def test_a_backup_never_replaces_another(book: Workbook) -> None:
    first, second = book.back_up(book.exercise), book.back_up(book.exercise)
    second.write_text("my best try")
    first.unlink()
    book.reset()
    assert second.read_text() == "my best try"


@pytest.mark.parametrize(
    "command",
    [
        "learn hint 3",
        "learn hint paxos.py",
        "learn start 3 . --force",
        pytest.param("grade 3 1", marks=pytest.mark.long),
    ],
)
def test_another_lesson_leaves_the_progress_alone(command: str, book: Workbook, monkeypatch: pytest.MonkeyPatch):
    before = book.progress_file.path.read_bytes()
    monkeypatch.chdir("mine")
    shutil.copyfile(find_lesson("3").template, "paxos.py")
    assert invoke(*command.split()).exit_code in (0, 1)
    assert Path(".consensus-lab/state.json").read_bytes() == before
    assert {file.name for file in Path(".consensus-lab").iterdir() if file.is_file()} == {"given.json", "state.json"}


def test_two_lessons_that_are_not_started_each_count_their_hints(tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    monkeypatch.chdir(tmp_path)
    first, _, second = (invoke("learn", "hint", name).output for name in ("1", "3", "1"))
    assert len(second) > len(first)
    assert not list(tmp_path.rglob("*.damaged-*"))


@pytest.mark.parametrize("command", ["learn hint", pytest.param("grade", marks=pytest.mark.long)])
def test_a_student_who_leaves_out_the_dot_is_told_what_to_type(
    command: str, book: Workbook, monkeypatch: pytest.MonkeyPatch
):
    monkeypatch.chdir("mine")
    assert invoke(*command.split(), "2").stderr.endswith(f": consensus-lab {command} . 2\n")
    assert not invoke("learn", "hint", "02").stderr
    assert not invoke("learn", "hint", "2", "1").stderr
    assert not invoke("learn", "hint", "1").stderr, "that is the lesson of this folder"
