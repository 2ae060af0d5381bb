"""Work that was continued on one side only is taken whole. test_whole_class.py has the random trips."""

import json
from base64 import b64encode
from pathlib import Path

import pytest

from consensus_lab.course.steps.methods import with_method
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.packs import ANSWERS, pack
from consensus_lab.course.work.reader import opened
from consensus_lab.course.work.unpacking import unpack
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import start
from consensus_lab.site.browser.grading.folders import merged_with, unpacked
from consensus_lab.site.workbench.data import outline_of
from tests.course.work.students import export_of, record_of
from tests.course.work.test_whole_class import FULL, store_verdict

PROJECT = find_lesson("commit")
STAGE = PROJECT.exercises[0].name
LOCKS = find_lesson("locks")


def take(data, book):
    Path("carried").write_bytes(data)
    folders = Folders(Preferences())
    folders.choose(book)
    with opened(Path("carried")) as work:
        return " ".join(unpack(work, folders).notes)


def carry(source, target):
    return take(pack(source, "Ada"), target)


def extend(book, name, text):
    with book.exercise.with_name(name).open("a", encoding="utf-8") as file:
        file.write(text)


def computers(lesson):
    return [start(lesson, Path(place, lesson.name).absolute()) for place in ("home", "campus")]


@pytest.fixture
def project():
    """The same project at home and on campus. Its first stage has passed."""
    home, campus = computers(PROJECT)
    extend(home, ANSWERS, "\nMONDAY = 1\n")
    extend(home, "old.py", "OLD = 1\n")
    store_verdict(home, STAGE, FULL)
    carry(home, campus)
    return home, campus


@pytest.mark.parametrize("is_continued_at_home", [False, True])
def test_a_project_is_taken_with_its_modules_and_its_progress(project, is_continued_at_home):
    there, here = project if is_continued_at_home else reversed(project)
    before = here.text
    extend(there, ANSWERS, "TUESDAY = 2\n")
    there.exercise.with_name("old.py").rename(there.exercise.with_name("new.py"))
    store_verdict(there, STAGE, FULL)
    there.remember(reached={STAGE: 2})
    assert "continues" in carry(there, here)
    assert (here.versions, here.passed, here.reached()) == (there.versions, {STAGE}, {STAGE: 2})
    assert {before, "OLD = 1\n"} <= {file.read_text("utf-8") for file in here.backups.iterdir()}


@pytest.mark.parametrize("event", ["nothing", "an edit at home", "a failed stage", "an open bracket", "an old release"])
def test_an_untested_day_comes_home_unless_something_speaks_against_it(project, event):
    home, campus = project
    extend(campus, ANSWERS, "TUESDAY = 2\n")
    if event == "an edit at home":
        extend(home, "old.py", "# a note\n")
    elif event == "a failed stage":
        store_verdict(campus, STAGE, 1)
    elif event == "an open bracket":
        campus.write(campus.text.replace("(Process):", "(Process:"))
    elif event == "an old release":
        campus.remember(ancestors=[])
    carry(campus, home)
    assert ("TUESDAY" in home.text) == (event == "nothing")


def test_a_new_helper_comes_home_and_the_old_pack_does_not_take_it_away():
    home, campus = computers(LOCKS)

    def write(book, exercise):
        rule = LOCKS.exercise_named(exercise).rule
        book.write(with_method(book.text, LOCKS, exercise, f"def {rule}(self):\n    import helpers\n"))
        extend(book, "helpers.py", f"def {rule}(): ...\n")
        store_verdict(book, exercise, FULL)

    write(home, "FencedStore")
    old_pack = pack(home, "Ada")
    take(old_pack, campus)
    write(campus, "ExclusiveLock")
    assert "Test takes again" in carry(campus, home)
    assert home.versions == campus.versions
    assert "stays as it is" in take(old_pack, home)
    assert home.versions == campus.versions


def test_an_old_pack_brings_back_what_was_reset(project):
    home, campus = project
    home.reset()
    carry(campus, home)
    assert "MONDAY" in home.text


def test_an_unchanged_copy_of_an_earlier_project_does_not_come_back_to_hide_it():
    home, campus = computers(find_lesson("store"))
    start(find_lesson("log"), Path("home/21_log"))
    extend(home, ANSWERS, "\nMONDAY = 1\n")
    carry(home, campus)
    extend(campus, ANSWERS, "TUESDAY = 2\n")
    carry(campus, home)
    assert "TUESDAY" in home.text
    assert [book.exercise.with_name("lesson_21_log.py").exists() for book in (home, campus)] == [False, True]


def test_work_goes_to_the_site_and_back(project):
    home, _ = project
    facts = {"name": PROJECT.name, "title": "Commit", "shipped": PROJECT.read(ANSWERS), "project": True, "starts": {}}
    facts["outline"] = outline_of(PROJECT)
    side = {"files": {ANSWERS: facts["shipped"]}, "marks": {}, "oncePassed": []}
    for day in range(2):
        extend(home, ANSWERS, f"IN_TERMINAL = {day}\n")
        imported = unpacked(home, {"a.zip": b64encode(pack(home, "Ada")).decode()})["lessons"][PROJECT.name]
        side |= json.loads(json.dumps(merged_with(home, facts, side, imported)))
        assert side["files"][ANSWERS] == home.text
        side["files"][ANSWERS] += f"ON_SITE = {day}\n"
        take(export_of({}, lessons={PROJECT.name: record_of(home) | side}).encode(), home)
        assert side["files"][ANSWERS] == home.text


def test_a_project_without_its_opening_docstring_keeps_its_verdicts_in_a_pack():
    home, campus = computers(PROJECT)
    home.write("MONDAY = 1\n" + home.text.split('"""', 2)[2])
    later_stage = PROJECT.exercises[1].name
    store_verdict(home, STAGE, FULL)
    store_verdict(home, later_stage, 1)
    assert "exercise.py: exercise.py" not in carry(home, campus)
    assert (campus.verdicts[STAGE], campus.verdicts[later_stage]) == ("passed", "failed")
