"""Lesson 16 is filled in from the learner's earlier work, and can still be handed in as one file."""

import shutil
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.cli.learn import command
from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.course.steps.earlier_work import fill_in, filled_in
from consensus_lab.course.steps.methods import with_method
from consensus_lab.site.browser.grading import folders
from consensus_lab.user_code.user_modules import load_module
from tests.zookeeper.teaching.own_server.learner import write

WITH_HELPERS = "def may_commit(self, zxid):\n    return self.twice(zxid)\n\ndef twice(self, x):\n    return double(x)\n"
LIST_OF_0_8 = """\
def rules(self) -> Sequence[type]:
    lessons = {
        "../05_election": [
            "JoiningPeer",
        ],
    }
    earlier = []
    for folder, names in lessons.items():
        try:
            earlier += self.from_lesson(folder, *names)
        except ValueError:
            continue  # If this file is handed in alone, the library's rules run.
    return *earlier, MyPeer, AnyServer
"""
HEADER = "def may_commit(self, zxid: Zxid) -> bool:\n"


def classes_of(file: Path) -> list[str]:
    return [kind.__name__ for kind in load_module(file).MyEnsemble().rules()]


def test_the_filled_file_works_beside_its_lessons_and_alone(tmp_path: Path):
    write(tmp_path, "join")
    write(tmp_path, "truncate")
    zab = write(tmp_path, "may_commit", WITH_HELPERS)
    zab.write(zab.text + "\nfrom operator import mul\n\ndef double(x):\n    return mul(2, x)\n")
    write(tmp_path, "next_epoch", "def next_epoch(self, accepted):\n    return unfinished(\n")
    book = write(tmp_path, "forward")
    book.write(book.text.replace("    ", "\t"))

    said = CliRunner().invoke(command, ["fill", str(book.exercise)]).output
    assert "MyPeer.may_commit, MyEnsemble.rules" in said
    assert classes_of(book.exercise) == ["JoiningPeer", "TruncatingFollower", "MyPeer", "AnyServer"]

    (tmp_path / "class" / "ada").mkdir(parents=True)
    alone = Path(shutil.copy(book.exercise, tmp_path / "class" / "ada"))
    assert classes_of(alone) == ["MyPeer", "AnyServer"]
    assert object.__new__(load_module(alone).MyPeer).may_commit(21) == 42


def test_learn_offers_it_and_never_replaces_a_written_rule(tmp_path: Path):
    write(tmp_path, "may_commit")
    book = write(tmp_path, "forward")
    session = LearnSession(book, book.lesson.exercise_named("MyPeer"))
    assert "Press f" in "".join(session.lines())
    assert session.press("f", ask=bool)
    assert "Press f" not in "".join(session.lines())

    filled = book.text
    assert "Nothing" in fill_in(book, [write(tmp_path, "may_commit", WITH_HELPERS)])
    assert book.text == filled


def test_a_rule_is_not_copied_if_its_helper_would_mean_something_else(tmp_path: Path):
    zab = write(tmp_path, "may_commit", WITH_HELPERS)
    zab.write(zab.text + "\ndouble = abs\n")
    book = write(tmp_path, "forward")
    book.write(book.text + "\ndouble = float\n")
    assert filled_in(book, [zab]).rules == ("MyEnsemble.rules",)


@pytest.mark.parametrize(
    ("given", "written"),
    [
        (HEADER, HEADER + "        # Count the acknowledgments.\n"),
        (HEADER, HEADER + "        assert zxid in self.outstanding\n"),
        (HEADER, HEADER + '        """Count the acknowledgments."""\n'),
        (HEADER, HEADER.replace("\n", "  # Ask on Monday.\n")),
        (HEADER, HEADER.replace("Zxid)", "Zxid, spare=0)")),
        ("Are all earlier writes committed?", "I think that a majority is needed."),
    ],
)
def test_a_rule_that_the_learner_has_begun_is_left_as_it_is(tmp_path: Path, given: str, written: str):
    earlier = [write(tmp_path, "succeeds"), write(tmp_path, "may_commit")]
    book = write(tmp_path, "forward")
    book.write(book.text.replace(given, written))
    said = fill_in(book, earlier)
    assert written in book.text
    assert "earlier work: MyPeer.succeeds, MyEnsemble.rules." in said
    assert "begun to write in them: MyPeer.may_commit." in said


def test_a_note_in_the_question_of_the_list_and_a_second_definition_stay(tmp_path: Path):
    book = write(tmp_path, "forward")
    draft = HEADER + "        return 'draft'\n\n    "
    book.write(book.text.replace(HEADER, draft + HEADER).replace("do the servers use?", "? All, I think."))
    fill_in(book, [write(tmp_path, "may_commit")])
    assert draft in book.text
    assert "All, I think." in book.text


def test_a_first_attempt_and_the_comment_of_an_old_blank_are_not_the_learners(tmp_path: Path):
    election = write(tmp_path, "succeeds")
    book = write(tmp_path, "forward")
    header = "old: Vote) -> bool:\n"
    old_comment = (
        "        # With this line, a server without the latest writes can win. Repair it:\n"
        "        #     return new.sid > old.sid\n"
    )
    old_blank = book.text.replace(header, header + old_comment).replace(HEADER, HEADER + "        # Mine.\n")
    attempt = "def succeeds(self, new: Vote, old: Vote) -> bool:\n    return new.sid > old.sid\n"
    for text in (old_blank, with_method(book.text, book.lesson, "MyPeer", attempt)):
        book.write(text)
        assert "MyPeer.succeeds" in filled_in(book, [election]).rules


def test_a_list_that_the_learner_has_typed_stays_as_it_is(tmp_path: Path):
    book = write(tmp_path, "forward")
    typed = "def rules(self) -> Sequence[type]:\n    return MyPeer, AnyServer\n"
    book.write(with_method(book.text, book.lesson, "MyEnsemble", typed))
    assert not filled_in(book, [write(tmp_path, "truncate")]).rules


def test_without_earlier_work_the_report_does_not_claim_any(tmp_path: Path):
    book = write(tmp_path, "forward")
    on_the_site = folders.filled(book, {})["report"]
    assert fill_in(book, []) == on_the_site
    assert "none of your earlier work" in on_the_site
    assert classes_of(book.exercise) == ["MyPeer", "AnyServer"]


@pytest.mark.parametrize("indent", ["    ", "\t"])
def test_a_later_fill_adds_the_classes_that_were_written_since(tmp_path: Path, indent: str):
    book = write(tmp_path, "forward")
    book.write(book.text.replace("    ", indent))
    fill_in(book, [])
    fill_in(book, [write(tmp_path, "truncate")])
    election = write(tmp_path, "join")
    assert "earlier work: MyEnsemble.rules" in fill_in(book, [election])  # The other lesson is not found this time.
    assert classes_of(book.exercise) == ["JoiningPeer", "TruncatingFollower", "MyPeer", "AnyServer"]
    assert not filled_in(book, [election]).rules

    book.write(book.text.replace(f'{indent * 4}"JoiningPeer",\n', f'{indent * 4}"CheckingPeer",\n'))
    assert not filled_in(book, [election]).rules


@pytest.mark.parametrize(
    ("given", "written"),
    [
        ("MyPeer, AnyServer", "MyPeer, AnyServer, HonestTree"),
        ("earlier = []", "earlier = []  # Mine."),
        ("JoiningPeer", "MyOwnPeer"),
        ("../05_election", "../second_try"),
        ('"JoiningPeer"', "*NAMES"),
        ('"JoiningPeer"', '["JoiningPeer"'),
    ],
)
def test_the_list_of_release_0_8_grows_unless_it_was_edited(tmp_path: Path, given: str, written: str):
    earlier = [write(tmp_path, "join"), write(tmp_path, "truncate")]
    book = write(tmp_path, "forward")
    book.write(with_method(book.text, book.lesson, "MyEnsemble", LIST_OF_0_8))
    assert "TruncatingFollower" in filled_in(book, earlier).text

    book.write(with_method(book.text, book.lesson, "MyEnsemble", LIST_OF_0_8.replace(given, written)))
    assert filled_in(book, earlier).text == book.text
