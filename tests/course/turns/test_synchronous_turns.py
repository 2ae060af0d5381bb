"""The search of a synchronous turn keeps to the timing that three-phase commit assumes."""

from dataclasses import replace

import pytest

from consensus_lab.course.turns.adversary import Faults, is_timely, violating_steps
from consensus_lab.course.turns.checking import problems_of, store_missing_runs
from consensus_lab.course.turns.files import load_turn
from consensus_lab.course.turns.moments import moment_of
from consensus_lab.course.turns.search import Search
from consensus_lab.scenarios.scenario import load_scenario

VOTE = """
submit coordinator Begin
deliver coordinator -> p1 CanCommit
deliver coordinator -> p2 CanCommit
sync p1
sync p2
"""


def played(folder, script, variant="skeen"):
    file = folder / "story.txt"
    file.write_text(f"title: A run\nprotocol: three-phase-commit\ncast: variant={variant}\n{script}", "utf-8")
    run = load_scenario(str(file)).perform()
    assert not run.failure
    return run


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        ("crash coordinator; fire p2 PreCommitOverdue", True),
        ("crash coordinator; recover coordinator; deliver p1 -> coordinator Yes", True),
        ("crash p1; drop p1 -> coordinator Yes", True),
        ("drop p1 -> coordinator Yes", False),
        ("partition p1 | p2 coordinator", False),
        # The votes are still in flight.
        ("fire coordinator VotesOverdue", False),
        # The coordinator's timer is due a second earlier.
        ("crash p1 reaching nobody; deliver p2 -> coordinator Yes; fire p2 PreCommitOverdue", False),
        # The vote has been in flight for three seconds.
        ("crash coordinator; fire p2 PreCommitOverdue; recover coordinator; deliver p1 -> coordinator Yes", False),
    ],
)
def test_a_timely_run_has_no_late_message_and_no_early_timer(tmp_path, script, expected):
    run = played(tmp_path, VOTE + script.replace("; ", "\n"))
    assert is_timely(run.start, run.trace) is expected


def test_the_timeout_of_a_turn_does_not_overtake_the_messages_of_its_past():
    turn = load_turn("three-phase-commit/no-precommit")
    assert Search(moment_of(turn), turn.protocols_move).violation() is None
    without_assumption = replace(turn, synchronous=False)
    assert Search(moment_of(without_assumption), turn.protocols_move).violation()


def test_a_generated_run_is_timely(tmp_path):
    turn = load_turn("three-phase-commit/no-precommit")
    copy = replace(turn, file=tmp_path / turn.path.name)
    store_missing_runs(copy)
    assert [problem for problem in problems_of(copy) if "synchronous" in problem] == []


@pytest.mark.parametrize(("variant", "can_split"), [("skeen", True), ("termination", False)])
def test_timely_faults_split_the_first_attempt_but_not_the_termination_protocol(tmp_path, variant, can_split):
    run = played(tmp_path, VOTE, variant)
    steps = violating_steps(run.end, "coordinator", True, Faults(run.end.cast.servers, breaks_connections=False))
    assert bool(steps) is can_split
    assert is_timely(run.start, [*run.trace, *(steps or ())])
