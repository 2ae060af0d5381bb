"""Which file a lesson's name leads to, and what a pack says about all the others."""

import errno
import json
import os
import shutil
import subprocess
import zipfile
from pathlib import Path

import pytest

from consensus_lab import whole_files
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.opening import open_workbook
from consensus_lab.grading.exercise_text import class_block
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.installation import python_command
from consensus_lab.language.command_lines import words_of
from consensus_lab.tui.course.draft import Draft
from tests.cli.test_commands import invoke
from tests.course.work.students import answer, contents
from tests.shipped_lessons import copy_lesson, copy_lessons

PAXOS = find_lesson("paxos")
PING = find_lesson("ping")
FIRST, SECOND, THIRD = "PromisingAcceptor", "VotingAcceptor", "CountingLearner"
GONE = "is no longer there"


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    """The working folder is an empty desktop, so that no other folder is in or beside it."""
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("USERPROFILE", str(tmp_path))
    (tmp_path / "desktop").mkdir()
    monkeypatch.chdir(tmp_path / "desktop")
    return tmp_path.resolve()


def solved(folder, *exercises, lesson=PAXOS):
    book = start(lesson, folder)
    for exercise in exercises:
        answer(book, exercise)
    return book


def graded(book):
    """Put a file on the list as a grading does, without the time that one takes."""
    Folders.of_user().known.note_grading(book)
    return book


def own(book):
    Folders.of_user().remember(book)
    return graded(book)


def saved_at(book, seconds):
    os.utime(book.exercise, (seconds, seconds))
    return book


def said(*words):
    return " ".join(invoke(*words).output.split())


def pack():
    return said("learn", "pack", "--all", "Ada")


def pack_after_choosing(book):
    """The command must ask, and offer this file first, as the one that counts by itself."""
    result = invoke("learn", "pack", "--all", "Ada")
    assert result.exit_code == 2, result.output
    first_command = next(line for line in result.output.splitlines() if "learn pack" in line)
    words = words_of(first_command.partition(" learn pack ")[2])
    assert book.exercise.samefile(words[words.index("--take") + 1])
    return said("learn", "pack", *words)


def packed(lesson=PAXOS, name="exercise.py"):
    with zipfile.ZipFile("Ada-consensus-lab.zip") as archive:
        return archive.read(f"{lesson.name}/{name}").decode()


def a_step():
    step = next(step for step in steps_of(PAXOS).all if step.exercise == THIRD)
    return Draft(PAXOS, step, Folders.of_user())


def listed():
    return set(Folders.of_user().known.entries)


# -- what goes on the list ---------------------------------------------------------------------------------------------


def test_a_started_lesson_is_packed_from_any_folder_and_the_pack_says_from_where(home):
    assert invoke("learn", "start", "paxos", str(home / "week1" / "hw")).exit_code == 0
    book = Workbook(PAXOS, home / "week1" / "hw" / "exercise.py")
    answer(book, FIRST)
    assert f"{PAXOS.name}: {book.exercise}" in pack()
    assert packed() == book.text


@pytest.mark.long
@pytest.mark.parametrize(
    "words",
    [["grade", "{file}", "1"], ["grade", "{folder}", "--unit", "paxos"], ["learn", "continue", "{folder}"]],
    ids=["file", "unit", "learn"],
)
def test_each_way_of_grading_puts_the_file_on_the_list(words, home):
    book = solved(home / "week1" / PAXOS.name, FIRST)
    invoke(*(word.format(file=book.exercise, folder=book.exercise.parent) for word in words))
    pack()
    assert packed() == book.text


@pytest.mark.long
@pytest.mark.parametrize("selection", ["SendingCaller", "SendingCaller and success"], ids=["exercise", "one test"])
def test_pytest_puts_the_file_on_the_list(selection, home):
    book = solved(home / "week1" / PING.name, "SendingCaller", lesson=PING)
    command = python_command("-m", "pytest", "-k", selection)
    subprocess.run(command, cwd=book.exercise.parent, capture_output=True, check=True)
    assert listed() == {book.exercise}


@pytest.mark.long
def test_packs_sweeps_and_solutions_go_on_no_list(home):
    book = solved(home / "class" / "ada", "SendingCaller", lesson=PING)
    invoke("learn", "pack", str(book.exercise.parent), "Ada")
    shutil.unpack_archive(f"Ada-{PING.name}.zip", "unzipped")
    for source in (f"Ada-{PING.name}.zip", "unzipped", str(PING.folder / "solution.py")):
        assert "2 of 2 points" in said("grade", source, "1")
    assert invoke("sweep", "submissions", str(home / "class"), "--workers", "1").exit_code in (0, 1)
    assert listed() == set()


def test_an_unzipped_pack_is_listed_once_it_has_been_edited(home):
    book = solved(home / "unzipped", FIRST)
    about = book.exercise.with_name("pack.json")
    about.touch()
    graded(saved_at(book, 1))
    assert listed() == set()
    os.utime(about, (0, 0))
    graded(book)
    assert listed() == {book.exercise}


def test_what_earlier_releases_remembered_is_read_and_stays(home):
    copy = solved(home / "week1" / PAXOS.name, FIRST)
    template = copy_lessons(home / "zip" / "lessons") / PING.name / "exercise.py"
    template.write_text(PING.read("solution.py"), "utf-8")
    tables = {"work": {PAXOS.name: str(copy.exercise)}, "templates": {PING.name: str(template)}}
    for name, table in tables.items():
        Preferences.of_user().remember(name, table)
    pack()
    assert (packed(), packed(PING)) == (copy.text, PING.read("solution.py"))
    assert a_step().book.exercise == copy.exercise
    assert tables.items() <= Preferences.of_user().values.items()


@pytest.mark.parametrize(
    "files", [[], {"relative": {}}, {"/a\0": {}}, {"/a": 3}, {"/a": {"lesson": [], "results": 1, "moved_to": None}}]
)
def test_a_damaged_list_counts_as_empty(files):
    Preferences.of_user().remember("files", files)
    book = own(solved(Path(PAXOS.name), FIRST))
    assert GONE not in pack()
    assert packed() == book.text


# -- which file counts -------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("folder", [PAXOS.name, "hw1"])
def test_work_in_the_working_folder_counts_before_a_friends_better_file(folder, home):
    mine = own(solved(Path(folder), FIRST))
    for friends_folder in (home / "downloads" / "bob", Path("eve")):
        friends = graded(solved(friends_folder, FIRST, SECOND, THIRD))
        assert f"{friends.exercise} has answers that are not in the pack: {SECOND}, {THIRD}." in pack_after_choosing(
            mine
        )
        assert packed() == mine.text


def test_elsewhere_the_most_answers_count_and_then_the_latest(home):
    graded(solved(home / "a" / PAXOS.name, FIRST))
    best = graded(saved_at(solved(home / "b" / PAXOS.name, FIRST, SECOND), 2))
    earlier = graded(saved_at(solved(home / "c" / PAXOS.name, FIRST, THIRD), 1))
    assert f"{earlier.exercise} has answers that are not in the pack: {THIRD}." in pack_after_choosing(best)
    assert packed() == best.text
    answer(best, THIRD)
    assert f"{best.exercise} was taken because it has been graded on this computer" in pack()


def test_elsewhere_ones_own_copy_gives_way_to_its_continuation_but_not_to_a_friends_file(home):
    mine = own(solved(home / "week1" / PAXOS.name, FIRST))
    friends = graded(solved(home / "downloads" / PAXOS.name, FIRST, SECOND, THIRD))
    assert f"{friends.exercise} has answers that are not in the pack" in pack_after_choosing(mine)
    assert packed() == mine.text
    continued = Workbook(PAXOS, shutil.copytree(mine.exercise.parent, home / "week2" / "hw") / "exercise.py")
    answer(continued, SECOND)
    answer(continued, THIRD)
    graded(continued)
    assert "Make sure that it is yours" not in pack()
    assert packed() == continued.text
    assert "origin" not in packed(name=".consensus-lab/state.json")


def test_for_a_project_the_latest_counts_even_if_only_a_module_has_changed(home):
    project = find_lesson("commit")
    for name, seconds in (("late", 3), ("early", 2)):
        book = start(project, home / name / project.name)
        book.write(book.text + "import helpers\n")
        book.exercise.with_name("helpers.py").write_text(f"WHEN = {name!r}\n", "utf-8")
        os.utime(book.exercise.with_name("helpers.py"), (seconds, seconds))
        graded(saved_at(book, 1))
    assert f"{book.exercise} has answers that are not in the pack" in pack()
    assert packed(project, "helpers.py") == "WHEN = 'late'\n"


def test_a_backup_neither_hides_a_lesson_nor_takes_over():
    book = own(saved_at(solved(Path("hw1"), FIRST), 1))
    shutil.copytree("hw1", "hw1-backup", copy_function=shutil.copy)
    graded(Workbook(PAXOS, Path("hw1-backup", "exercise.py")))
    assert f"{PAXOS.name}: {book.exercise}" in pack()
    assert a_step().book.exercise == book.exercise


def test_a_copy_that_was_made_by_hand_is_packed():
    book = Workbook(PAXOS, copy_lesson(PAXOS, Path("mine")) / "exercise.py")
    answer(book, FIRST)
    pack()
    assert packed() == book.text


def test_a_folder_of_students_is_nobodys_work_but_a_pack_names_its_files():
    books = [solved(Path(name), FIRST) for name in ("bob", "eve")]
    assert not open_workbook("paxos").started
    output = pack_after_choosing(Workbook.as_installed(PAXOS))
    assert all(f"{book.exercise} has answers" in output for book in books)
    assert "there are no answers to pack" in output


def test_a_copy_far_away_keeps_its_lead_over_the_template_that_it_came_from(home, monkeypatch):
    template = Workbook(PAXOS, copy_lessons(home / "course" / "lessons") / PAXOS.name / "exercise.py")
    template.exercise.write_text(solved(home / "scratch", FIRST).text, "utf-8")
    copy = own(solved(home / "class" / PAXOS.name, FIRST, SECOND))
    monkeypatch.chdir(home / "course")
    pack()
    assert packed() == copy.text


@pytest.mark.parametrize("words", [["reset", PAXOS.name, "--yes"], ["start", "paxos", "--force"]])
def test_a_reset_is_not_undone_by_an_older_file_but_ends_with_work_elsewhere(words, home):
    backup = graded(saved_at(solved(home / "old" / PAXOS.name, FIRST), 1))
    book = own(solved(Path(PAXOS.name), FIRST))
    assert invoke("learn", *words).exit_code == 0
    assert open_workbook("paxos").exercise == book.exercise
    output = pack_after_choosing(book)
    assert f"{backup.exercise} has answers that are not in the pack" in output
    assert GONE not in output
    answer(backup, SECOND)
    saved_at(backup, 2**32)
    assert open_workbook("paxos").exercise == backup.exercise


def test_the_template_does_not_bring_back_an_answer_that_was_reset_in_its_copy():
    template = copy_lessons(Path("lessons")) / PAXOS.name / "exercise.py"
    template.write_text(PAXOS.read("solution.py"), "utf-8")
    os.utime(template, (1, 1))
    invoke("learn", "start", "paxos")
    assert f"{template} still has an answer" in said("learn", "reset", "paxos", FIRST, "--yes")
    assert a_step().file_text.count("raise NotImplementedError") == 1
    pack()
    assert packed().count("raise NotImplementedError") == 1


@pytest.mark.parametrize("blank_here", [False, True])
def test_nothing_writes_into_a_folder_that_was_only_graded(blank_here, home):
    students = graded(solved(home / "class" / "bob", FIRST))
    before = contents(students.exercise.parent)
    if blank_here:
        start(PAXOS, Path(PAXOS.name))
    for name in ("paxos", PAXOS.name):
        assert open_workbook(name, only_own=True).exercise != students.exercise
        for words in (["reset", name, "--yes"], ["attempt", name, SECOND], ["add", name]):
            invoke("learn", *words)
    draft = a_step()
    draft.edit("def count(self):\n    pass\n")
    assert f"also in {students.exercise.parent}" in draft.notice
    assert contents(students.exercise.parent) == before
    assert "also in" not in a_step().notice


@pytest.mark.parametrize("name", ["raft", "paxos"])
def test_a_folder_without_any_lessons_work_does_not_hide_a_lesson(name):
    assert invoke("new", "protocol", name).exit_code == 0
    assert invoke("learn", "hint", name).exit_code == 0
    assert open_workbook(name).lesson == find_lesson(name)
    book = solved(Path(name, "mine"), lesson=PING)
    assert open_workbook(name).exercise == book.exercise


@pytest.mark.long
@pytest.mark.usefixtures("has_chinese")
def test_grading_a_lesson_that_has_not_been_started_says_so():
    assert "run 'consensus-lab learn start 00_ping'" in said("grade", "ping")
    result = invoke("grade", "ping", "--json", "-")
    assert (result.exit_code, json.loads(result.stdout)["score"]) == (1, 0)


# -- work that is gone -------------------------------------------------------------------------------------------------


def test_a_moved_file_is_named_unless_the_pack_itself_passes_all_that_it_had(home):
    book = graded(solved(home / "week1" / PAXOS.name, FIRST, SECOND))
    shutil.rmtree(home / "week1")
    assert f"{book.exercise} {GONE}" in pack()
    other = own(solved(Path(PAXOS.name), FIRST, THIRD))
    assert f"{book.exercise} {GONE}" in pack()
    answer(other, SECOND)
    graded(other)
    assert GONE not in pack()
    other.reset(PAXOS.exercise_named(SECOND))
    assert f"{book.exercise} {GONE}" in pack()


def test_a_file_that_is_not_packed_does_not_stand_in_for_one_that_is_gone(home):
    gone = graded(solved(home / "week1" / PAXOS.name, FIRST))
    shutil.rmtree(home / "week1")
    graded(solved(home / "friend", FIRST))
    mine = own(solved(Path(PAXOS.name), SECOND))
    assert f"{gone.exercise} {GONE}" in pack_after_choosing(mine)


@pytest.mark.long
def test_a_file_that_has_moved_without_its_progress_is_graded_and_not_missed(home):
    book = graded(solved(home / "week1" / PING.name, "SendingCaller", lesson=PING))
    start(PING, Path(PING.name)).write(book.text)
    shutil.rmtree(home / "week1")
    assert GONE not in pack()


def test_a_folder_that_was_moved_to_the_working_folder_is_not_missed(home):
    graded(solved(home / "week1" / PAXOS.name, FIRST))
    (home / "week1" / PAXOS.name).rename("hw1")
    assert GONE not in pack()


def test_a_new_start_in_the_same_place_does_not_hide_that_work_has_moved(home):
    own(solved(Path(PAXOS.name), FIRST))
    Path(PAXOS.name).rename(home / "kept")
    invoke("learn", "start", "paxos")
    assert "are no longer in it" in pack()
    book = open_workbook("paxos")
    answer(book, SECOND)
    book.remember(points={FIRST: 0, SECOND: 6})  # as after a grading of the whole lesson
    graded(book)
    assert "are no longer in it" in pack()


def test_a_copy_in_which_nothing_was_written_is_not_missed():
    invoke("learn", "start", "paxos")
    shutil.rmtree(PAXOS.name)
    assert GONE not in pack()


def test_a_teachers_lesson_in_another_folder_is_named(home, monkeypatch):
    monkeypatch.chdir(home)
    assert invoke("new", "lesson", "mine").exit_code == 0
    (folder,) = home.glob("*_mine")
    (folder / "solution.py").replace(folder / "exercise.py")
    book = open_workbook(str(folder))
    book.remember(passed=[book.lesson.exercises[0].name])
    graded(book)
    monkeypatch.chdir(home / "desktop")
    assert f"{book.exercise} has earned points, but is not in the pack" in pack()


# -- all that an answer needs ------------------------------------------------------------------------------------------


@pytest.mark.parametrize("module", ["tools.py", "tools/__init__.py"])
@pytest.mark.parametrize("place", ["above", "on the import path"])
def test_a_module_in_another_folder_is_named(module, place, home, monkeypatch):
    folder = Path.cwd() if place == "above" else home / "library"
    (folder / module).parent.mkdir(parents=True, exist_ok=True)
    (folder / module).touch()
    monkeypatch.syspath_prepend(home / "library")
    book = solved(Path(PAXOS.name), FIRST)
    book.write(book.text + "def later():\n    import tools, click\n")
    assert pack().count("Your answers import") == 1
    assert f"Your answers import {folder / Path(module).parts[0]}," in pack()


def test_a_class_that_has_moved_into_a_module_is_an_answer():
    book = start(PING, Path(PING.name))
    begin, end = class_block(book.text, "SendingCaller")
    book.write(f"{book.text[:begin]}from mine import SendingCaller\n\n\n{book.text[end:]}")
    book.exercise.with_name("mine.py").write_text(PING.read("solution.py"), "utf-8")
    pack()
    assert packed(PING, "mine.py") == PING.read("solution.py")


# -- a full disk -------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("failing", ["exercise-1.py", ".exercise.py"], ids=["the backup", "the blank"])
def test_a_reset_on_a_full_disk_keeps_the_answers_and_their_passes_and_leaves_no_empty_file(failing, monkeypatch):
    book = solved(Path(PAXOS.name), FIRST)
    text = book.text
    write = whole_files._write

    def write_until_full(path, content):
        if failing in path.name:
            path.touch()
            raise OSError(errno.ENOSPC, "No space left on device")
        write(path, content)

    monkeypatch.setattr(whole_files, "_write", write_until_full)
    assert invoke("learn", "reset", "paxos", "--yes").exit_code == 2
    assert (book.text, book.passed) == (text, {FIRST})
    assert all(file.read_text("utf-8") == text for file in book.backups.iterdir())
