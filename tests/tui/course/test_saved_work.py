"""The editor's text and exercise.py stay the same, and neither ever loses what a learner has written."""

import shutil
from pathlib import Path

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import method_in, with_method
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.work.folders import Folders, for_learner
from consensus_lab.course.work.opening import open_workbook
from consensus_lab.grading import workbook
from consensus_lab.grading.lessons import HOMES, Lesson, find_lesson
from consensus_lab.grading.workbook import Workbook, start
from consensus_lab.tui.course.draft import Draft
from tests.shipped_lessons import copy_lesson

LESSON = find_lesson("two-phase-commit")
STEP = steps_of(LESSON).named("count-the-votes")
FILE = Path(LESSON.name, "exercise.py")
MINE = "def count_vote(self, yes, ctx):\n    mine = 1\n"
THEIRS = "def count_vote(self, yes, ctx):\n    theirs = 2\n"


def draft_of(lesson: Lesson = LESSON, preferences: Preferences | None = None) -> Draft:
    return Draft(lesson, STEP, Folders(preferences or Preferences()))


def edit_elsewhere(method: str, exercise: str = STEP.exercise) -> None:
    FILE.write_text(with_method(FILE.read_text("utf-8"), LESSON, exercise, method), "utf-8")


def saved(file: Path = FILE, exercise: str = STEP.exercise) -> str | None:
    return method_in(file.read_text("utf-8"), exercise)


def backups() -> str:
    return "".join(file.read_text("utf-8") for file in FILE.parent.glob(".consensus-lab/backups/*"))


def test_the_file_keeps_its_blank_until_the_first_edit_and_learn_finds_it():
    draft = draft_of()
    assert draft.text == STEP.start
    assert FILE.read_text("utf-8") == LESSON.read("exercise.py")
    draft.edit(MINE)
    assert saved(open_workbook("two-phase-commit").exercise) == MINE
    assert draft_of().text == MINE, "nothing needs to be closed first"


@pytest.mark.parametrize("blank_lines", ["", "\n\n"])
def test_the_editor_numbers_its_lines_as_the_file_does(blank_lines: str):
    draft = draft_of()
    draft.edit(blank_lines + MINE)
    row = draft.text.splitlines().index("    mine = 1")
    assert FILE.read_text("utf-8").splitlines()[draft.first_line + row - 1].strip() == "mine = 1"


def test_a_change_to_another_part_of_the_file_is_merged():
    draft = draft_of()
    other = "def prepare(self, tx, ctx):\n    pass\n"
    edit_elsewhere(other, "PromisingParticipant")
    draft.edit(MINE)
    assert (saved(), saved(exercise="PromisingParticipant"), draft.has_conflict) == (MINE, other, False)


def test_a_change_to_the_rule_is_taken_up_and_what_it_replaces_is_kept():
    draft = draft_of()
    draft.edit(MINE)
    edit_elsewhere(THEIRS)
    assert draft.refresh()
    assert (draft.text, draft.has_conflict) == (THEIRS, False)
    assert "mine = 1" in backups()


@pytest.mark.parametrize("keeps_mine", [True, False])
def test_a_conflict_overwrites_nothing_survives_a_crash_and_keeps_the_other_version(keeps_mine: bool):
    crashed = draft_of()
    edit_elsewhere(THEIRS)
    crashed.edit(MINE)
    assert (saved(), crashed.has_conflict) == (THEIRS, True)

    draft = draft_of()
    assert (draft.text, draft.has_conflict) == (MINE, True)
    if keeps_mine:
        draft.keep_mine()
    else:
        draft.take_theirs()
    assert saved() == draft.text == (MINE if keeps_mine else THEIRS)
    assert ("theirs = 2" if keeps_mine else "mine = 1") in backups()
    assert not draft_of().has_conflict


def test_an_editor_that_saves_an_old_copy_of_the_file_does_not_undo_the_work():
    draft = draft_of()
    old_copy = FILE.read_text("utf-8")
    draft.edit(MINE)
    FILE.write_text(old_copy + "# a note\n", "utf-8")
    draft.refresh()
    assert (draft.text, draft.has_conflict) == (MINE, True)
    draft.keep_mine()
    assert saved() == MINE
    assert FILE.read_text("utf-8").endswith("# a note\n")


def test_a_deleted_file_is_written_again():
    draft = draft_of()
    FILE.unlink()
    assert not draft.refresh()
    draft.edit(MINE)
    assert saved() == MINE


@pytest.mark.parametrize(
    ("encoding", "first_line"),
    [("utf-8", ""), ("utf-8-sig", ""), ("utf-16", ""), ("gbk", "# coding: gbk\n")],
)
def test_the_encoding_and_the_line_ends_stay(encoding: str, first_line: str):
    def encoded(text: str) -> bytes:
        return text.replace("\n", "\r\n").encode(encoding)

    start(LESSON, FILE.parent)
    text = first_line + LESSON.read("exercise.py")
    FILE.write_bytes(encoded(text))
    method = MINE + "    # 记住投票\n"
    draft_of().edit(method)
    assert FILE.read_bytes() == encoded(with_method(text, LESSON, STEP.exercise, method))
    assert draft_of().text == method


def test_stray_bytes_stay_even_in_the_method_that_is_edited():
    start(LESSON, FILE.parent)
    text = "# 第一个练习\n" + with_method(LESSON.read("exercise.py"), LESSON, STEP.exercise, MINE + "    # 记住投票\n")
    FILE.write_bytes(text.encode("gbk"))
    draft = draft_of()
    draft.edit(draft.text.replace("mine = 1", "mine = 2"))
    assert FILE.read_bytes() == text.replace("mine = 1", "mine = 2").encode("gbk")


def test_work_in_a_read_only_folder_moves_and_is_found_again(home: Path, monkeypatch: pytest.MonkeyPatch):
    preferences = Preferences()
    draft = draft_of(preferences=preferences)
    edit_elsewhere("def prepare(self, tx, ctx):\n    earlier = 3\n", "PromisingParticipant")
    before = FILE.read_bytes()
    # Permissions would not stop root, who runs the tests on some machines.
    monkeypatch.setattr(workbook.os, "access", lambda path, _: not Path(path).resolve().is_relative_to(Path.cwd()))
    draft.edit(MINE)
    moved = home / "consensus-lab" / FILE
    assert str(moved) in draft.warning
    assert (saved(moved), FILE.read_bytes()) == (MINE, before)
    assert "earlier = 3" in moved.read_text("utf-8")
    monkeypatch.setattr(workbook.os, "access", lambda *_: True)
    assert draft_of(preferences=preferences).text == MINE
    assert list(Folders(preferences).answers_elsewhere(LESSON, draft.book)) == []
    assert [file for file, _ in Folders(preferences).answers_elsewhere(LESSON, Workbook(LESSON, FILE))] == [moved]


def test_if_no_folder_can_be_created_here_one_in_the_home_is(home: Path):
    FILE.parent.write_text("a file is in the way", "utf-8")
    assert draft_of().book.exercise == home / "consensus-lab" / FILE


def test_the_work_is_found_from_another_working_folder(home: Path, monkeypatch: pytest.MonkeyPatch):
    preferences = Preferences()
    draft_of(preferences=preferences).edit(MINE)
    monkeypatch.chdir(home)
    assert draft_of(preferences=preferences).text == MINE


@pytest.mark.parametrize("folder", [LESSON.folder, LESSON.folder.parent])
def test_nothing_is_written_among_the_shipped_lessons(folder: Path, home: Path, monkeypatch: pytest.MonkeyPatch):
    assert LESSON.folder.parent in HOMES
    monkeypatch.chdir(folder)
    assert draft_of().book.exercise == home / "consensus-lab" / FILE


def own_lesson() -> Path:
    return copy_lesson(LESSON, Path("90_own").absolute())


def test_an_author_keeps_the_blanks_of_the_own_lesson():
    folder = own_lesson()
    draft = draft_of(for_learner(Lesson(folder, own=True)))
    draft.edit(MINE)
    assert saved(draft.book.exercise) == MINE
    assert (folder / "exercise.py").read_text("utf-8") == LESSON.read("exercise.py")


def test_a_lesson_that_is_not_installed_is_worked_in_and_opens_despite_a_half_typed_line():
    folder = own_lesson()
    (folder / "solution.py").unlink()
    half_typed = MINE + "    if (\n"
    draft_of(for_learner(Lesson(folder, own=True))).edit(half_typed)
    assert saved(folder / "exercise.py") == half_typed
    again = for_learner(Lesson(folder, own=True))
    assert STEP in steps_of(again).all
    assert draft_of(again).text == half_typed


def test_learn_takes_the_exercises_in_the_order_of_the_steps():
    book = start(LESSON, FILE.parent)
    taken = []
    for _ in LESSON.exercises:
        taken.append(book.next.name)
        book.remember(passed=taken)
    of_steps = [step.exercise for step in steps_of(LESSON).all if step.exercise]
    assert of_steps != [exercise.name for exercise in LESSON.exercises][: len(of_steps)]
    assert taken == [*of_steps, "Forecast", "BlockingAdversary"]


@pytest.mark.parametrize("work", [MINE, MINE + "    raise NotImplementedError('?')\n"])
def test_work_from_before_the_steps_in_a_teachers_lesson_is_no_blank(work: str):
    folder = own_lesson()
    (folder / "solution.py").unlink()
    (folder / "exercise.py").write_text(with_method(LESSON.read("exercise.py"), LESSON, STEP.exercise, work), "utf-8")
    draft = draft_of(for_learner(Lesson(folder, own=True)))
    draft.save()
    assert draft.text == saved(folder / "exercise.py") == work


def test_a_students_copy_of_a_teachers_lesson_opens_although_it_was_broken_before_the_steps():
    book = start(Lesson(own_lesson(), own=True), Path("work").absolute())
    book.write(book.text + "    if (\n")
    lesson = for_learner(Lesson(book.exercise.parent, own=True))
    assert STEP in steps_of(lesson).all
    assert draft_of(lesson).text == STEP.start


def test_work_in_a_folder_of_another_name_is_found_unless_there_are_several():
    draft_of().edit(MINE)
    FILE.parent.rename("week1")
    assert draft_of().text == MINE
    shutil.copytree("week1", "week2")
    draft = draft_of()
    assert draft.book.exercise == FILE
    assert "week1, week2" in draft.notice


def test_a_step_adds_a_new_exercise_with_its_handout():
    book = start(LESSON, FILE.parent)
    book.write(book.text.partition("\nclass ")[0])
    for name in ("README.md", "test_exercise.py"):
        FILE.with_name(name).write_text("# of an earlier release\n", "utf-8")
    draft_of().edit(MINE)
    assert saved() == MINE
    assert "count_vote" in FILE.with_name("README.md").read_text("utf-8")


def test_what_a_reset_has_replaced_can_be_brought_back():
    book = start(LESSON, FILE.parent)
    edit_elsewhere(THEIRS)
    book.reset()
    assert draft_of().earlier_versions() == [THEIRS]


def test_two_windows_keep_each_others_progress():
    file = Path("screen.json")
    first, second, third = (Preferences(file) for _ in range(3))
    first.remember("read", ["a"])
    first.remember("files", {"a": "here"})
    second.remember("read", ["b"])
    third.remember("files", {"b": "there"})
    first.remember("theme", "dark")
    assert Preferences(file).values == {"read": ["b", "a"], "files": {"a": "here", "b": "there"}, "theme": "dark"}
