"""Which file counts, what is refused, and that nothing writes into an archive."""

import json
import os
from pathlib import Path
from random import Random

import pytest

from consensus_lab.course.work import archives
from consensus_lab.course.work.archives import MOST_OF_A_STUDENT
from consensus_lab.course.work.folders import Folders
from consensus_lab.course.work.opening import open_workbook
from consensus_lab.course.work.packs import ANSWERS, pack, pack_lessons
from consensus_lab.course.work.reader import opened
from consensus_lab.course.work.written import is_untouched
from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.grading.workbook import start
from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.teaching.own_server.own_lock import lock_in
from consensus_lab.zookeeper.teaching.own_server.written import rules_in
from tests.cli.test_commands import invoke
from tests.course.work.students import FORMS, answer, export_of, faulty_rule, hand_in, zipped

TREE, LOCKS = find_lesson("znodes"), find_lesson("locks")
HUGE = LOCKS.read(ANSWERS) + " " * MOST_OF_A_STUDENT


def written(folder, lesson=LOCKS, exercise="FencedStore", quality="right"):
    book = start(lesson, Path(folder))
    answer(book, exercise, quality)
    return book


@pytest.mark.parametrize("lesson", lessons(), ids=lambda lesson: lesson.name)
def test_a_new_copy_is_untouched(lesson):
    book = start(lesson, Path("new"))
    assert is_untouched(book)
    book.write(book.text + "\n# a note\n")
    assert is_untouched(book) != lesson.is_project


def test_the_faulty_rule_with_which_a_step_begins_is_no_work():
    book = written("new", quality="wrong")
    assert not is_untouched(book)
    book.write(book.text.replace("    # my attempt\n", ""))
    assert faulty_rule(LOCKS, "FencedStore").splitlines()[-1] in book.text
    assert is_untouched(book)


# -- which file counts -----------------------------------------------------------------------------------------------


def test_written_work_counts_before_an_untouched_copy_and_the_command_says_so():
    start(TREE, Path("all/07_znodes"))
    written("all/07_znodes.bak", TREE, "Guard")
    own = rules_in(["all"])
    assert Path(own.written["grants"].file).parent.name == "07_znodes.bak"
    told = "\n".join(own.summary())
    assert f"Using {Path('all/07_znodes.bak/exercise.py')}, and not {Path('all/07_znodes/exercise.py')}." in told
    assert "Your rules come from" in told


def test_neither_a_stray_file_nor_a_nested_folder_hides_a_lesson():
    written("all/07_znodes/07_znodes", TREE, "Guard")
    written("all/09_sessions", find_lesson("sessions"), "Buckets")
    Path("all/exercise.py").write_text("print('hello')\n")
    assert {rule.lesson for rule in rules_in(["all"]).written.values()} == {"07_znodes", "09_sessions"}


@pytest.mark.parametrize("form", FORMS)
def test_real_servers_take_their_rules_from_every_form(form):
    books = {book.lesson.name: book for book in (written("a", TREE, "Guard"), written("b"))}
    handed_in = hand_in(form, books, "ada", Path())
    assert [kind.__name__ for kind in rules_in([handed_in]).classes()] == ["Guard"]
    assert list(lock_in([handed_in]).written) == ["takes"]


def test_two_written_copies_that_are_equally_likely_are_refused():
    written("all/monday")
    written("all/friday", quality="wrong")
    shown = invoke("grade", "all")
    assert shown.exit_code == 2
    assert "several files for lesson 12_locks" in shown.output
    assert "monday" in shown.output
    assert "friday" in shown.output


def test_a_lessons_name_leads_to_the_work_in_another_folder_even_after_a_new_start(tmp_path, monkeypatch):
    monday = written(tmp_path / "monday" / LOCKS.name)
    Folders.of_user().remember(monday)
    os.mkdir("friday")
    monkeypatch.chdir("friday")
    assert "monday" in invoke("learn", "start", LOCKS.name).output
    assert Folders.of_user().open(LOCKS).exercise == monday.exercise
    packed = invoke("learn", "pack", LOCKS.name, "Ada")
    assert f"Using your work in {monday.exercise.parent}, because" in packed.stderr
    assert open_workbook("Ada-12_locks.zip").text == monday.text

    friday = open_workbook(f"./{LOCKS.name}")
    Folders.of_user().remember(friday)
    assert open_workbook(LOCKS.name).exercise == monday.exercise, "an untouched copy does not make us forget"
    answer(friday, "SturdyLock")
    assert open_workbook(LOCKS.name).exercise == friday.exercise
    os.utime(monday.exercise, (0, 0))
    assert invoke("learn", "pack", "--all", "Ada").exit_code == 2, "Monday's file has passed another exercise"
    packed = invoke("learn", "pack", "--all", "--take", friday.exercise, "Ada")
    assert "not in the pack: FencedStore" in " ".join(packed.output.split())


def test_a_blank_file_is_not_called_ready_to_hand_in():
    start(LOCKS, Path(LOCKS.name))
    assert "has no answers yet" in invoke("learn", "pack", LOCKS.name, "Ada").output
    assert invoke("learn", "pack", "--all", "Ada").exit_code == 2


@pytest.mark.parametrize("words", [[LOCKS.name], ["--all"]])
def test_packing_names_what_the_grader_cannot_run(words):
    book = written(LOCKS.name)
    sound = book.text
    answer(book, "SturdyLock", "half-written")
    shown = invoke("learn", "pack", *words, "Ada").output
    assert "more is half-written: Python cannot run “return min(”" in shown
    assert "ready" not in shown
    book.write(sound + "\nimport no_such_module\n")
    shown = invoke("learn", "pack", *words, "Ada").output
    assert "no_such_module" in shown
    assert "ready to hand in" not in shown


# -- what is refused -------------------------------------------------------------------------------------------------


def export_with(text):
    return json.dumps(
        {"format": archives.EXPORT_FORMAT, "lessons": {LOCKS.name: {"files": {ANSWERS: text}, "marks": {}}}}
    )


def nested(depth):
    return zipped({"inner.zip": nested(depth - 1)} if depth else {ANSWERS: LOCKS.read(ANSWERS)})


@pytest.mark.parametrize(
    ("name", "make", "cause"),
    [
        ("a.zip", lambda: zipped({ANSWERS: HUGE}), "the limit is 5 MB"),
        ("a.zip", lambda: zipped({"b.zip": zipped({ANSWERS: HUGE})}), "the limit is 5 MB"),
        ("a.json", lambda: export_with(HUGE).encode(), "the limit is 5 MB"),
        ("a.py", HUGE.encode, "larger than 5 MB"),
        ("a.zip", lambda: nested(5), "too many other zip files"),
        ("a.zip", lambda: pack_lessons({LOCKS.name: {ANSWERS: b"x"}}, "Ada")[:-30], "not a complete zip"),
        ("a.zip", lambda: pack_lessons({LOCKS.name: {"other.py": b"x"}}, "Ada"), "damaged"),
        ("a.zip", lambda: pack_lessons({"../up": {ANSWERS: b"x"}}, "Ada"), "damaged"),
        ("a.json", lambda: export_with("").encode()[:-5], "nor a complete file"),
        ("a.json", lambda: export_with("").replace(LOCKS.name, "../up").encode(), "damaged"),
        ("a.tar", lambda: b"\0" * 512 + b"\n" + LOCKS.read(ANSWERS).encode(), "not a Python file"),
        ("notes.md", lambda: b"Lesson 12_locks: my notes", "not a Python file"),
    ],
)
def test_what_is_damaged_or_too_large_is_refused_with_its_cause(name, make, cause):
    Path(name).write_bytes(make())
    shown = invoke("grade", name)
    assert (shown.exit_code, cause in shown.output, name in shown.output) == (2, True, True), shown.output


def test_a_zip_past_the_limit_does_not_hide_the_answers_beside_it():
    book = written("ada/locks")
    Path("ada/a.zip").write_bytes(zipped({ANSWERS: HUGE}))
    with opened(Path("ada")) as work:
        assert (work.chosen(LOCKS.name).file, len(work.troubles)) == (book.exercise, 1)


@pytest.mark.parametrize("name", ["progress.json", "progress.py", "progress"])
@pytest.mark.parametrize("command", [["reset", "--yes"], ["add"], ["fill"], ["attempt"]], ids=lambda words: words[0])
def test_no_command_writes_into_an_export_whatever_its_name(name, command):
    export = export_of({LOCKS.name: written("own")})
    Path(name).write_text(export, "utf-8")
    shown = invoke("learn", *command, name)
    assert (shown.exit_code, f"learn steps {name}" in shown.output) == (2, True)
    assert Path(name).read_text("utf-8") == export


def test_the_advice_for_a_folder_names_the_archive_in_it():
    start(LOCKS, Path("repository", LOCKS.name))
    pack_file = hand_in("pack", {LOCKS.name: written("own")}, "ada", Path("repository"))
    assert f"learn steps {pack_file}" in invoke("learn", "steps", "repository").output
    assert open_workbook("repository").passed == {"FencedStore"}


def test_a_pack_is_not_replaced_by_packing_it():
    data = pack(written("own"), "Ada")
    Path("Ada-12_locks.zip").write_bytes(data)
    assert invoke("learn", "pack", "Ada-12_locks.zip", "Ada").exit_code == 2
    assert Path("Ada-12_locks.zip").read_bytes() == data


@pytest.mark.parametrize("form", ["pack", "export", "zipped folder"])
def test_a_file_with_random_damage_is_read_or_refused(form, first_seed, amount):
    book = start(find_lesson("ping"), Path("own"))
    book.write("class SendingCaller: ...\n")
    file = hand_in(form, {book.lesson.name: book}, "ada", Path())
    whole = file.read_bytes()
    refused = 0
    for seed in range(first_seed, first_seed + amount(25, soak=2000)):
        chance = Random(seed)
        data = bytearray(whole)
        for _ in range(chance.randint(1, 3)):
            data[chance.randrange(len(data))] = chance.randrange(256)
        file.write_bytes(data)
        try:
            with opened(file) as work:
                assert all(answers.file.is_file() for answers in work.answers)
        except BadInput:
            refused += 1
    assert refused
