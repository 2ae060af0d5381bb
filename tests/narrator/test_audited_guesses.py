"""A guess states only what the run shows, and describes no mistake that the code does not have.

The runs in failed_runs/ are those that the grader found for mistakes of the audit, without comments and outcomes.
"""

import shutil
from pathlib import Path

import pytest

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.projects.bank import Answer, hand_in
from tests.tools.bench.projects_audit import attempts_at, clue_in

FAILED_RUNS = Path(__file__).with_name("failed_runs")
GUESSES = {
    # The server is willing, so it must not be said to object. Its mistake is a missing write, or a late one.
    "20-3-vote_not_written": (3, "With this step, s2 helps to bring about Commit."),
    "20-3-tells_before_it_writes": (4, "It announces Commit before its record is on disk."),
    # The server's last rule has set a timer. It is the restart that sets none.
    "20-3-no_rule_for_recovered": (
        4,
        "s1 has no timer running at the end, so it does nothing until a message arrives.",
    ),
    # A crash loses a record, but the server gets it again, so the order of its writes is not the cause.
    "21-8-snapshot-is-not-installed": (79, "It leads directly to the violation."),
    # The log is right to forget how far it has delivered.
    "22-3-restores_only_its_values": (39, "It leads directly to the violation."),
    # In stage 4, a leader is meant to answer a read without asking anybody.
    "22-4-ready_at_once": (43, "It leads directly to the violation."),
    "22-5-minority_is_enough": (144, "s5 answers after hearing from 2 of 5 servers, itself included, since step 137."),
}


@pytest.mark.long
@pytest.mark.parametrize("label", GUESSES)
def test_the_guess_is_true_of_the_planted_mistake(label: str, tmp_path: Path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    project = label.partition("-")[0]
    (attempt,) = (each for each in attempts_at(project) if each.label == label)
    hand_in(find_lesson(project), Answer("solution"), tmp_path).exercise.write_text(attempt.text(), "utf-8")
    _, suspect = clue_in(Path(shutil.copy(FAILED_RUNS / f"{label}.trace", tmp_path)))
    assert (suspect.number, suspect.reason) == GUESSES[label]
