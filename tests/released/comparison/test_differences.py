"""What counts as a difference, and that users are told of each intended one."""

import re

import pytest

from consensus_lab import __version__
from tests.released.comparison.differences import (
    KEY_FIELDS,
    MISSING,
    Difference,
    Intended,
    differences,
    intended_differences,
    objections,
)
from tests.released.conftest import RELEASES
from tests.released.history import COMMITS, REPO

STRICTER = Intended("a stricter test", "lesson 14", cases=["solution:*:14*"], parts=["points/*"], becomes={"5": "1"})
CASE = "solution:0.4.0:14"


@pytest.mark.parametrize(
    ("then", "now", "expected"),
    [
        ({"a": [1, {"b": 2}]}, {"a": [1, {"b": 2}], "new": 3}, []),
        ({"a": [1, {"b": 2}]}, {"a": [1, {"b": 3}]}, [("a/1/b", 2, 3)]),
        ({"a": 1}, {}, [("a", 1, MISSING)]),
        ({"a": {}}, {"a": None}, [("a", {}, None)]),
        ([1, 2], [1], [("1", 2, MISSING)]),
        ([1], [1, 2], [("1", MISSING, 2)]),
        ({KEY_FIELDS: {"a": 1, "b": 2}}, {KEY_FIELDS: {"b": 3}}, [("key fields/b", 2, 3)]),
    ],
    ids=["new key", "changed", "lost key", "lost table", "shorter", "longer", "private key"],
)
def test_a_difference_is_named_by_its_path(then: object, now: object, expected: list[tuple[str, object, object]]):
    assert list(differences(then, now)) == expected


def test_a_listed_difference_is_accepted():
    assert objections(CASE, [Difference("points/FairQueue", 5, 1)], [STRICTER]) == []


@pytest.mark.parametrize("other", [Difference("exit code", 5, 1), Difference("points/StartLine", 5, 0)])
def test_it_excuses_no_other_part_and_no_other_value(other: Difference):
    (objection,) = objections(CASE, [Difference("points/FairQueue", 5, 1), other], [STRICTER])
    assert f"does not list it: {other.part}" in objection


def test_it_excuses_no_other_case():
    assert objections("solution:0.4.0:13", [Difference("points/FairQueue", 5, 1)], [STRICTER]) != []


def test_a_listed_difference_that_no_longer_occurs_is_an_objection():
    (objection,) = objections(CASE, [], [STRICTER])
    assert "does not occur here: a stricter test" in objection


@pytest.mark.parametrize("intended", intended_differences(), ids=lambda intended: intended.upgrade_note[:30])
def test_the_upgrade_notes_tell_of_each_intended_difference(intended: Intended):
    changes = (REPO / "CHANGELOG.md").read_text("utf-8")
    notes = re.findall(r"^### Upgrade notes\n(.*?)(?=^#)", changes, re.MULTILINE | re.DOTALL)
    assert intended.reason
    assert intended.upgrade_note
    assert intended.upgrade_note in " ".join(" ".join(notes).split())


def test_every_release_in_the_changelog_has_its_commit_and_its_record():
    versions = re.findall(r"^## (\d+\.\d+\.\d+)", (REPO / "CHANGELOG.md").read_text("utf-8"), re.MULTILINE)
    assert versions[0] == __version__
    assert list(COMMITS) in (versions[::-1], versions[:0:-1])  # today's version may not be released yet
    assert [record.name for record in RELEASES] == list(COMMITS)
