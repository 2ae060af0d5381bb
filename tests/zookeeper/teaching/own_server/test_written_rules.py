"""Which server rules count as the learner's."""

from pathlib import Path

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import starting_method
from consensus_lab.grading.lessons import find_lesson, lessons
from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.core.sessions import SessionTracker
from consensus_lab.zookeeper.serve.ensemble.user_rules import server_of
from consensus_lab.zookeeper.serve.own_rules.sources import is_server_class
from consensus_lab.zookeeper.teaching.own_server.parts import LESSONS, PARTS, REPEATED, RULES
from consensus_lab.zookeeper.teaching.own_server.written import OwnRules, rules_in, step_with, unit_with
from tests.shipped_lessons import copy_lessons
from tests.zookeeper.teaching.own_server.learner import exported, line_with, write


def test_the_parts_list_every_server_rule_of_the_lessons():
    asked = set()
    for lesson in lessons():
        for exercise in lesson.exercises:
            if exercise.rules and is_server_class(getattr(lesson.load_blanks(), exercise.name)):
                asked |= {(rule, lesson.name, exercise.name) for rule in exercise.rules}
    assert asked == {*RULES, *REPEATED}
    assert len({rule.name for rule in RULES}) == 32


def test_neither_a_blank_nor_a_starting_rule_is_the_learners(tmp_path: Path):
    zab = find_lesson("06_zab")
    step = next(step for step in steps_of(zab).all if step.exercise == "CommittingLeader" and step.start)
    write(tmp_path, "may_commit", step.start + "    # I'll think about it.\n")
    assert rules_in([tmp_path, copy_lessons(tmp_path / "course" / "lessons")]).sources == []


@pytest.mark.parametrize("lesson", LESSONS)
def test_each_rule_has_a_step_and_becomes_the_learners_only_when_its_start_is_changed(lesson: str, tmp_path: Path):
    rules = [rule for rule in RULES if rule.lesson == lesson]
    for rule in rules:
        write(tmp_path, rule.name, starting_method(find_lesson(lesson), step_with(lesson, rule.exercise)))
    assert rules_in([tmp_path]).sources == []
    for rule in rules:
        write(tmp_path, rule.name)
    assert set(rules_in([tmp_path]).written) == {rule.name for rule in rules}


@pytest.mark.parametrize("name", ["tree", "sessions", "watches"])
def test_an_unwritten_part_points_to_its_unit_on_the_path(name: str):
    rule = OwnRules().next_rule(next(part for part in PARTS if part.name == name))
    unit = unit_with(rule.lesson, rule.exercise)
    assert unit.name == f"{name}-server"
    assert rule.exercise in [step.exercise for _, step in unit.main]


def test_a_blank_beside_a_written_rule_stays_the_librarys(tmp_path: Path):
    both = "def first_id(self, server_id, now):\n    return 7\n\ndef touch(self):\n    raise NotImplementedError('?')\n"
    own = rules_in([write(tmp_path, "first_id", both).exercise])
    assert list(own.written) == ["first_id"]
    assert own.classes()[0].touch is SessionTracker.touch


def test_a_half_written_rule_is_named_and_does_not_block_another(tmp_path: Path):
    write(tmp_path, "may_commit")
    book = write(tmp_path, "next_epoch", "def next_epoch(self, accepted):\n    return unfinished(\n")
    own = rules_in([book.exercise.parent])
    (committing,) = own.classes()
    assert committing.may_commit.__code__.co_firstlineno == line_with("def may_commit", book)
    assert f"line {line_with('unfinished(', book)}" in own.notes[0]


def test_a_verdict_holds_only_for_the_code_that_got_it(tmp_path: Path):
    for rule in ("may_commit", "truncate", "is_ahead"):
        book = write(tmp_path, rule)
    passed = ["CommittingLeader", "ComparingLeader"]
    book.remember(
        passed=passed, versions=book.versions, failed={"TruncatingFollower": book.versions["TruncatingFollower"]}
    )
    marks = {name: {"passed": name in passed, "version": version} for name, version in book.versions.items()}
    write(tmp_path, "is_ahead", "def is_ahead(self, ack):\n    return ack is None\n")
    export = tmp_path / "progress (1).json"
    export.write_text(exported(book, marks), "utf-16")
    for place in (tmp_path, export):
        verdicts = {rule.name: rule.verdict for rule in rules_in([place]).written.values()}
        assert verdicts == {"may_commit": "passed", "truncate": "failed", "is_ahead": "untested"}


@pytest.mark.parametrize("order", [1, -1])
def test_lesson_16_supplies_a_repeated_rule_only_if_its_own_lesson_does_not(tmp_path: Path, order: int):
    places = [write(tmp_path, "may_commit").exercise, find_lesson("16").folder / "solution.py"]
    own = rules_in(places[::order])
    server = server_of(own.peer_classes())
    assert server.may_commit.__qualname__ == "CommittingLeader.may_commit"
    assert server.succeeds.__qualname__ == "MyPeer.succeeds"
    assert "The one in 06_zab/exercise.py runs" in own.notes[0]
    assert list(own.for_standalone_server().written) == ["is_older_than"]


def test_a_rule_finds_its_helpers_below_its_class_and_in_other_files(tmp_path: Path):
    book = write(tmp_path, "round_up", "def round_up(self, time):\n    return later(time)\n")
    book.write(book.text + "\nfrom my_numbers import STEP\n\ndef later(time):\n    return int64(time + STEP)\n")
    (book.exercise.parent / "my_numbers.py").write_text("STEP = 5\n")
    export = tmp_path / "progress.json"
    export.write_text(exported(book, {}, {"my_numbers.py": "STEP = 6\n"}))
    assert [rules_in([place]).classes()[0].round_up(None, 1) for place in (tmp_path, export)] == [6, 7]


@pytest.mark.parametrize(("helper", "refusal"), [("enough", "both define enough"), ("commit", "uses the name commit")])
def test_a_helper_never_replaces_another_method_silently(tmp_path: Path, helper: str, refusal: str):
    write(tmp_path, "may_commit", "def may_commit(self, zxid):\n    return 1\ndef enough(self):\n    return 1\n")
    write(tmp_path, "succeeds", f"def succeeds(self, new, old):\n    return 1\ndef {helper}(self):\n    return 2\n")
    with pytest.raises(BadInput, match=refusal):
        rules_in([tmp_path]).classes()


@pytest.mark.parametrize(
    ("name", "text", "refusal"),
    [
        ("a.json", '{"format": "consensus-lab-prog', "nor a complete file"),
        ("a.json", '{"format": "consensus-lab-progress", "version": 2}', "newer version"),
        ("a.json", '{"format": "consensus-lab-progress", "lessons": {"06_zab": {}}}', "is damaged"),
        ("a.py", "class Other: ...", "none of its classes"),
    ],
)
def test_a_file_without_usable_work_is_explained(tmp_path: Path, name: str, text: str, refusal: str):
    (tmp_path / name).write_text(text)
    with pytest.raises(BadInput, match=refusal):
        rules_in([tmp_path / name])
