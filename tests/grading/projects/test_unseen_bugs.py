"""The bugs that the benchmark `projects unseen` grades still fit their designs, and it counts them rightly."""

from pathlib import Path

import pytest

from consensus_lab.user_code.user_modules import load_module
from tests.tools.bench import projects_unseen, unseen_bugs
from tests.tools.bench.projects_unseen import Outcome, outcome_of, summary


@pytest.mark.long
def test_the_edits_of_every_bug_apply_and_its_file_can_be_imported(tmp_path: Path):
    bugs = unseen_bugs.bugs()
    assert len({bug.name for bug in bugs}) == 30
    for bug in bugs:
        assert bug.faulty_methods, bug.name
        module = load_module(bug.hand_in(tmp_path / bug.name).exercise)
        assert (module.Store if bug.design.log else module.Server).RULES, bug.name


@pytest.mark.parametrize("status", ["pass", "fail"])  # After a violation in the extra stage, the project is not done.
def test_a_bug_that_loses_only_extra_points_is_counted_apart(status: str):
    _, right, _ = unseen_bugs.right_answers()
    survivor, extra, refuted, *_ = (bug for bug in unseen_bugs.bugs() if bug.design == right.design)
    outcomes = {
        right: Outcome("pass", 110, [], 0),
        survivor: Outcome("pass", 110, [], 0),
        extra: Outcome(status, 100, ["8"], 0),
        refuted: Outcome("fail", 85, ["6"], 0, has_mark=True),
    }
    figures = [line.partition(": ")[2] for line in summary(outcomes)]
    assert figures == [f"1 of 3 ({survivor.name})", f"1 of 3 ({extra.name})", "0 of 1", "1 of 2", "0 of 1"]


def test_only_a_submission_without_a_verdict_is_graded_again(tmp_path: Path, monkeypatch):
    gradings = [Outcome("unjudged", 0, [], 0), Outcome("fail", 85, ["6"], 0)]
    monkeypatch.setattr(projects_unseen, "graded", lambda submission, folder: gradings.pop(0))
    bug = unseen_bugs.bugs()[0]
    assert [outcome_of(bug, tmp_path).status for _ in range(3)] == ["unjudged", "fail", "fail"]
