"""The recorded answers belong to today's questions. test_comparison.py checks them against the real releases."""

import shutil
from pathlib import Path

import pytest

from tests.released.comparison import records
from tests.released.comparison.kinds import KINDS
from tests.released.comparison.records import RECORDED_CASES, recorded_answers
from tests.released.comparison.release import files_in, restored
from tests.released.history import COMMITS

CASE = "lecture:0.4.0:paxos-1"


def test_no_record_is_missing_or_stale():
    unanswered = [case for case in RECORDED_CASES if not recorded_answers(case)]
    assert unanswered == [], "run: python -m tests.released.comparison.records"


@pytest.mark.parametrize("file", KINDS["lecture"].asked_by)
def test_a_changed_question_makes_a_record_stale(file: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch):
    copy = shutil.copytree(records.HERE, tmp_path / "comparison", ignore=shutil.ignore_patterns("__pycache__"))
    monkeypatch.setattr(records, "HERE", copy)
    assert recorded_answers(CASE)
    (copy / file).write_text("another question", "utf-8")
    assert not recorded_answers(CASE)


def test_another_commit_makes_a_record_stale(monkeypatch: pytest.MonkeyPatch):
    monkeypatch.setitem(COMMITS, "0.4.0", "1234abcd")
    assert not recorded_answers(CASE)


def test_a_kept_file_comes_back_with_all_its_bytes(tmp_path: Path):
    content = bytes(range(256))
    (tmp_path / "pack.zip").write_bytes(content)
    copy = restored(files_in(tmp_path), tmp_path / "copy")
    assert (copy / "pack.zip").read_bytes() == content
