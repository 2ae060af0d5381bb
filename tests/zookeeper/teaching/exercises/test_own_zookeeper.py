"""Project 23: a right log and lock pass on real servers, and each known bug is refuted with its cause."""

import re
from collections import Counter

import pytest

from consensus_lab.grading.judged import summed, survived
from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.projects.bank import known_bugs, solutions
from consensus_lab.grading.projects.project_check import graded
from consensus_lab.zookeeper.teaching.exercises.servers.on_log.checks import PROGRAM
from consensus_lab.zookeeper.teaching.exercises.servers.trial_process import outcome_of

PROJECT = find_lesson("23_own_zookeeper")
BUGS = {bug.name: bug for bug in known_bugs(PROJECT)}
LOST = r"The acknowledged write /writes/s\d-\d+ is lost"
BROKEN = rf"{LOST}|held the lock at the same time|different commands at one index"
"""Which harm of a wrong log shows first depends on the run."""
CAUSES = {
    "ForcesNothing": "SameLog|different|delivers",
    "WritesNothing": rf"{LOST}(?s:.*)1  killed: s1.*s2.*s3.*\n +2  restarted",
    "WaitsOnlyForItsKind": r"c\d \(with your lock\).* held the lock at the same time",
    "leaves_out_the_sturdy_lock": "does not inherit from your SturdyLock",
}
UNFIT_FOR_CI = {
    "CommitsAlone": BROKEN,
    "ElectsTheHighestName": BROKEN,
    "ElectsTheLowestName": BROKEN,
    "TakesCommandsForText": "rule propose raised UnicodeDecodeError",
}
"""These take long, or need a leader to last until its fault comes, which a busy machine does not promise."""


@pytest.mark.long
@pytest.mark.timeout(1200)
def test_the_solution_passes_and_is_told_what_it_has_survived() -> None:
    report = graded(PROJECT, solutions(PROJECT)[0])
    assert [(result.status, result.message) for result in report.results] == [("pass", "")] * 3
    told = survived(summed(report.judged.values()))
    assert "through 11 killed servers and 3 network partitions" in told
    assert "taking turns with kazoo's, and never had two holders" in told


def test_what_was_not_tried_is_not_told() -> None:
    told = survived(Counter({"kept writes": 7, "killed servers": 3}))
    assert "kept 7 acknowledged writes through 3 killed servers and lost none." in told
    assert "lock" not in told


def test_every_known_bug_has_a_cause_here() -> None:
    assert set(CAUSES | UNFIT_FOR_CI) == set(BUGS)


@pytest.mark.soak(
    in_ci=["ForcesNothing", "WaitsOnlyForItsKind"],
    covering="a wrong log in the simulator, and a wrong lock on real servers",
)
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("name", CAUSES | UNFIT_FOR_CI)
def test_a_known_bug_is_refuted_by_its_stage_with_its_cause(name: str) -> None:
    (result,) = graded(PROJECT, BUGS[name], only=BUGS[name].stage).results
    assert result.status == "fail"
    assert re.search((CAUSES | UNFIT_FOR_CI)[name], result.message), result.message


@pytest.mark.soak_only(ci_runs="test_the_solution_passes_and_is_told_what_it_has_survived")
@pytest.mark.timeout(1200)
@pytest.mark.parametrize(
    "log",
    ["multi-paxos", "raft", f"{find_lesson('21_log').folder / 'solution_raft.py'}:Server"],
    ids=["multi-paxos", "raft", "project 21"],
)
def test_other_designs_pass_too(log: str) -> None:
    files = [str(lesson.folder / "solution.py") for lesson in (PROJECT, find_lesson("12_locks"))]
    assert outcome_of(PROGRAM, [log, *files]).wrong == ""
