"""A drawing must not call an answer impossible that only a later answer contradicts."""

from consensus_lab.check.linearizability import MODELS
from consensus_lab.check.linearizability.history import Operation
from consensus_lab.check.linearizability.judge import Meter, judge_part
from consensus_lab.check.linearizability.minimise import minimise


def test_the_window_has_both_answers_that_contradict_each_other():
    model = MODELS["kv"]()
    history = (Operation("c1", "add", ("x", 10), 0, 3, 110), Operation("c2", "add", ("x", 100), 1, 2, 110))
    window = minimise(judge_part("x", history, model, Meter(None)), model)
    assert window.operations == history
    assert window.has_no_order(Meter(None))
