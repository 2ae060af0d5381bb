"""The last exercise of the course: what it finds wrong with an ensemble, and what it says."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from consensus_lab.grading.lessons import SOLUTIONS, find_lesson
from consensus_lab.language.bad_input import BadInput
from consensus_lab.user_code.user_modules import load_module
from consensus_lab.zookeeper.serve.ensemble.user_rules import server_of
from consensus_lab.zookeeper.teaching.exercises.servers import real_ensemble
from consensus_lab.zookeeper.teaching.exercises.servers.ensemble_clients import Work
from consensus_lab.zookeeper.teaching.exercises.servers.trial_process import outcome_of

RAISES = """
from consensus_lab.protocols.zab.peer import Peer

class Hasty(Peer):
    def succeeds(self, new, old):
        return new.sid / 0
"""


def what_went_wrong(rules: list[str]) -> str:
    return outcome_of(real_ensemble.__name__, rules).wrong


def done() -> Work:
    """Two increments are acknowledged and one is in doubt; "a" is consumed, and "b" is not."""
    work = Work("")
    work.tried, work.counted = 3, 2
    work.put, work.doubtful = {b"a", b"b"}, {b"a"}
    work.consumed[b"a"] = 1
    work.held["lock"] += [(3.0, 4.0), (1.0, 2.0)]
    return work


@pytest.mark.parametrize("total", [2, 3])
def test_what_is_in_doubt_may_have_happened_or_not(total: int):
    assert list(done().compare(total, {b"b"})) == []


@pytest.mark.parametrize("total", [1, 4])
def test_an_increment_that_is_lost_or_done_twice_is_told(total: int):
    assert list(done().compare(total, {b"b"})) == [f"2 of 3 increments were acknowledged, and the total is {total}"]


def test_two_holders_are_told():
    work = done()
    work.held["lock"].append((3.5, 5.0))
    assert list(work.compare(2, {b"b"})) == ["two clients held the lock at the same time"]


def test_elements_that_are_lost_or_given_twice_are_told():
    work = done()
    work.consumed[b"a"] = 2
    assert list(work.compare(2, set())) == [
        "the queue gave an element twice",
        "elements that the queue had acknowledged are lost: 1",
    ]


@pytest.mark.long
def test_a_rule_that_fails_on_a_real_server_is_named(tmp_path: Path):
    file = tmp_path / "exercise.py"
    file.write_text(RAISES)
    wrong = what_went_wrong([f"{file}:Hasty"])
    assert "has stopped" in wrong
    assert "division by zero" in wrong
    assert "exercise.py, line 6" in wrong


def test_the_grader_finds_a_leader_and_its_logged_write_in_a_real_recording(monkeypatch):
    recording = Path(__file__).parents[2] / "serve/ensemble/recorded/faults/server3.jsonl"
    leader = SimpleNamespace(sid=3, recording=recording)
    assert not real_ensemble._has_logged(leader, 0)
    monkeypatch.setattr(real_ensemble, "LONELY", "/n0000000001")
    assert real_ensemble._has_logged(leader, 0)
    with pytest.raises(real_ensemble.Failed, match="won the election"):
        real_ensemble._must_not_lead(leader, 0)


MISTAKES = """
from consensus_lab.protocols.zab.messages import SyncMode
from consensus_lab.protocols.zab.peer import Peer

class IgnoresTheLog(Peer):
    def succeeds(self, new, old):
        return new.sid > old.sid

class NeedsNoQuorum(Peer):
    def may_commit(self, zxid):
        return next(iter(self.outstanding)) == zxid

class KeepsItsLog(Peer):
    def truncate(self, trunc, ctx):
        self.sync_mode = SyncMode.TRUNC
"""
TOLD = {
    "IgnoresTheLog": "won the election without these writes",
    "NeedsNoQuorum": "The write was on one disk only",
    "KeepsItsLog": "Does truncate remove the write",
}


@pytest.mark.soak_only(
    ci_runs="test_a_known_bug_is_refuted_by_its_stage_with_its_cause",
    in_file="tests/zookeeper/teaching/exercises/test_own_zookeeper.py",
    cases=["KeepsItsLog"],
)
@pytest.mark.parametrize("name", TOLD)
def test_the_faults_refute_the_mistake_that_they_are_aimed_at(name: str, tmp_path: Path):
    file = tmp_path / "exercise.py"
    file.write_text(MISTAKES)
    assert TOLD[name] in what_went_wrong([f"{file}:{name}"])


def test_the_classes_of_earlier_lessons_make_one_server_with_those_of_the_last(tmp_path: Path):
    for lesson in map(find_lesson, ("05", "06", "16")):
        (tmp_path / lesson.name).mkdir()
        (tmp_path / lesson.name / "exercise.py").write_text(lesson.read(SOLUTIONS), "utf-8")
    last = load_module(tmp_path / "16_ensemble" / "exercise.py")
    earlier = (
        *last.MyEnsemble().from_lesson("../05_election", "JudgingPeer", "ComparingPeer"),
        *last.MyEnsemble().from_lesson("../06_zab", "CommittingLeader"),
    )
    server = server_of([*earlier, last.MyPeer])
    assert server.compare.__qualname__ == "ComparingPeer.compare"
    assert server.succeeds.__qualname__ == "MyPeer.succeeds"
    with pytest.raises(BadInput, match="there is no file"):
        last.MyEnsemble().from_lesson("../07_znodes", "Guard")
