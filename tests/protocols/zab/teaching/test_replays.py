"""The run on a learner's rule shows the harm if the rule is faulty, and a working ensemble if it is right."""

import pytest

from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import starting_method, with_method
from consensus_lab.course.steps.replay import replay
from consensus_lab.course.turns.stalls import misses_goal
from consensus_lab.grading.lessons import lessons
from consensus_lab.protocols.zab.messages import Txn, ZabState

[LESSON] = [lesson for lesson in lessons() if lesson.short == "zab"]
STEPS = {step.name: step for step in steps_of(LESSON).all if step.start}

pytestmark = pytest.mark.long


@pytest.mark.parametrize("name", STEPS)
def test_the_run_on_the_solution_ends_with_a_serving_leader_that_has_the_committed_writes(name):
    deck = replay(LESSON, STEPS[name], LESSON.folder / "solution.py").deck
    end = deck.world(deck.last)
    [leader] = [server for server in end.processes.values() if server.leads]
    assert leader.zab_state is ZabState.BROADCAST
    committed = {value for _, value in end.decisions if isinstance(value, Txn)}
    assert committed
    assert committed <= set(leader.history.log)


def test_the_solution_succeeds_with_the_first_epoch_that_it_proposes():
    deck = replay(LESSON, STEPS["a-new-epoch"], LESSON.folder / "solution.py").deck
    assert deck.world(deck.last).processes["n2"].current_epoch == 6


@pytest.mark.parametrize(
    ("name", "words_of_success"),
    [("when-to-commit", "needs one more"), ("a-new-epoch", "epoch 6"), ("compare-the-logs", "rejects")],
)
def test_the_starting_rule_also_fails_in_a_story_of_the_right_rule(name, words_of_success, tmp_path):
    step = STEPS[name]
    blank = LESSON.read("exercise.py")
    file = tmp_path / "exercise.py"
    file.write_text(with_method(blank, LESSON, step.exercise, starting_method(LESSON, step)), "utf-8")
    run = replay(LESSON, step, file)
    assert run.harm or misses_goal(run.deck.world(run.deck.last), step.goal)
    assert words_of_success not in " ".join(run.deck.sentence(at) for at in range(run.deck.last + 1))
