"""Lesson 16 is filled in from the learner's earlier work, and can still be handed in as one file."""

import shutil
from pathlib import Path

from click.testing import CliRunner

from consensus_lab.cli.learn import command
from consensus_lab.cli.learn_session import LearnSession
from consensus_lab.scenarios.user_modules import load_module
from consensus_lab.steps.earlier_work import fill_in, filled_in
from tests.zookeeper.teaching.own_server.learner import write

WITH_HELPERS = "def may_commit(self, zxid):\n    return self.twice(zxid)\n\ndef twice(self, x):\n    return double(x)\n"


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
