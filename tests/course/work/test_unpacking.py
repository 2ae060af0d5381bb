"""`learn steps EXPORT` continues where the browser has left off, and loses nothing of either side."""

from pathlib import Path

from consensus_lab.course.steps.methods import method_in, with_method
from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.course.work.opening import open_workbook
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.workbook import start
from consensus_lab.tui.course.progress import Progress
from consensus_lab.tui.course.versions import Versions
from tests.cli.test_commands import invoke
from tests.course.work.students import answer, export_of, hand_in

LOCKS, PAXOS = find_lesson("locks"), find_lesson("paxos")
EXPORT = Path("progress.json")


def work(folder, lesson=LOCKS, **qualities):
    book = start(lesson, Path(folder))
    for exercise, quality in qualities.items():
        answer(book, exercise, quality)
    return book


def unpacked(*books, appended="", **more):
    text = export_of({book.lesson.name: book for book in books}, **more) + appended
    EXPORT.write_text(text, "utf-8")
    shown = invoke("learn", "steps", str(EXPORT))
    assert EXPORT.read_text("utf-8") == text
    return shown


def test_the_steps_go_on_after_the_last_answer_in_the_unit_that_was_open():
    books = work(".browser/a", ExclusiveLock="right"), work(".browser/b", PAXOS, ListeningProposer="wrong")
    assert unpacked(*books).exit_code == 0
    assert open_workbook(LOCKS.name).passed == {"ExclusiveLock"}
    assert Progress(Preferences.of_user()).next_place().step == "lost-reply"
    unpacked(*books, last={"unit": PAXOS.name})
    assert Progress(Preferences.of_user()).next_place().lesson == PAXOS


def test_answers_of_both_sides_are_joined_and_a_conflict_keeps_both_versions():
    ours = work(LOCKS.name, ExclusiveLock="right", FencedStore="wrong")
    our_store = method_in(ours.text, "FencedStore")
    theirs = work(".browser", SturdyLock="right", FencedStore="right")
    shown = unpacked(theirs)
    assert "the imported version of takes did better" in shown.output
    assert f"Yours is kept in {ours.backups}" in shown.output
    assert ours.passed == {"ExclusiveLock", "SturdyLock", "FencedStore"}
    assert our_store in Versions(ours, "FencedStore").newest_first()
    backups = sorted(ours.backups.iterdir())
    unpacked(theirs)
    assert sorted(ours.backups.iterdir()) == backups, "the same file is kept once"


def test_an_answer_comes_with_its_helper_unless_another_answer_needs_ours():
    rule = "def takes(self, write):\n    return enough(write)\n"
    theirs = work(".browser")
    theirs.write(with_method(theirs.text, LOCKS, "FencedStore", rule) + "\n\ndef enough(write):\n    return True\n")
    ours = work(LOCKS.name, ExclusiveLock="right")
    before = ours.text
    unpacked(theirs)
    assert (method_in(ours.text, "FencedStore"), "def enough(write)" in ours.text) == (rule, True)
    before = with_method(before, LOCKS, "SturdyLock", "async def stand_in_line(self):\n    return enough()\n")
    ours.write(before + "\n\ndef enough():\n    return False\n")
    assert "takes was not taken" in unpacked(theirs).output
    assert method_in(ours.text, "FencedStore") != rule


def test_the_packs_of_two_students_are_not_mixed():
    for student, exercise in (("ada", "FencedStore"), ("bob", "SturdyLock")):
        file = hand_in("pack", {LOCKS.name: work(f".{student}", **{exercise: "right"})}, student, Path())
        shown = invoke("learn", "steps", str(file))
    assert (shown.exit_code, "work of bob" in shown.output) == (2, True)
    assert open_workbook(LOCKS.name).passed == {"FencedStore"}


def test_an_exercise_chooses_its_lesson_in_an_archive():
    books = {LOCKS.name: work(".a", FencedStore="right"), PAXOS.name: work(".b", PAXOS, VotingAcceptor="right")}
    file = hand_in("export", books, "ada", Path())
    assert open_workbook(str(file), exercise="votingacceptor").lesson == PAXOS
    assert "--unit" in invoke("grade", str(file), "2").output


def test_an_untouched_lesson_in_the_export_changes_nothing():
    ours = work(LOCKS.name, FencedStore="right")
    before = ours.exercise.read_bytes()
    assert "no answers" in unpacked(work(".browser")).output
    assert ours.exercise.read_bytes() == before


def test_an_export_to_which_release_0_8_has_appended_python_still_opens():
    shown = unpacked(work(".browser", FencedStore="right"), appended="\n\n\nclass SturdyLock(Lock):\n    pass\n")
    assert "Python code at the end" in shown.output
    assert open_workbook(LOCKS.name).passed == {"FencedStore"}
