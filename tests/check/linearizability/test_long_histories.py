"""A long history gets its verdict at once, and then a short excerpt that is a true counterexample."""

import importlib
from dataclasses import replace
from pathlib import Path

import pytest
from click.testing import CliRunner

from consensus_lab.check.linearizability import MODELS, Operation, Window, judge, minimise
from consensus_lab.check.linearizability.judge import Meter
from consensus_lab.check.linearizability.minimise import cut_off, impossible_from
from consensus_lab.check.linearizability.models import Model
from consensus_lab.check.linearizability.timeline import as_text
from consensus_lab.cli import linearizable, main
from tests.check.linearizability.long_histories import valid_history, with_stale_read

minimising = importlib.import_module("consensus_lab.check.linearizability.minimise")


@pytest.mark.soak(in_ci=["register-1000-0.5", "kv-1000-1"], covering="both models, and an early and a late fault")
@pytest.mark.parametrize("place", [0.5, 1])
@pytest.mark.parametrize("count", [1000, 10_000])
@pytest.mark.parametrize("name", ["register", "kv"])
def test_an_excerpt_is_short_and_true_and_costs_a_few_verdicts(name: str, count: int, place: float, first_seed: int):
    model = MODELS[name]()
    verdict = judge(with_stale_read(valid_history(name, count, first_seed), place), model)
    meter = Meter()
    window = minimise(verdict.offending, model, meter)

    assert len(as_text(window).splitlines()) < 20
    assert meter.spent < 25 * verdict.steps
    assert set(window.operations) <= set(verdict.offending.operations)
    for state in window.states:
        assert judge((*window.operations, *window.free), replace(model, initial=state)).offending


class Counter(Model):
    name = "counter"

    def apply(self, state, operation):
        total = (state or 0) + operation.arguments[0]
        return total, total

    def refuse_unknown(self, operation):
        pass


def test_a_search_that_runs_out_of_steps_does_not_cut_off_the_answer_that_is_impossible(monkeypatch):
    history = (Operation("c1", "add", (10,), 0, 5, 110), Operation("c2", "add", (100,), 1, 9, 110))
    part = judge(history, Counter()).offending
    monkeypatch.setattr(minimising, "STEPS_PER_ATTEMPT", 0)
    moment = impossible_from(replace(part, steps=0), Counter())
    assert judge(cut_off(history, moment), Counter()).offending


def test_the_verdict_is_printed_before_the_search_for_an_excerpt(tmp_path: Path, monkeypatch):
    def interrupt(*arguments):
        raise KeyboardInterrupt

    monkeypatch.setattr(linearizable, "minimise", interrupt)
    file = tmp_path / "history.txt"
    file.write_text("consensus-lab history 1\nmodel: register\ninitial: 0\n\nc1 1..2 read() -> 7\n", "utf-8")
    result = CliRunner().invoke(main, ["linearizable", str(file)])
    assert result.stdout.startswith("not linearizable")
    assert result.exit_code == 1


def test_a_window_that_stays_long_is_described_and_not_drawn_in_part():
    model = MODELS["register"]()
    history = valid_history("register", 200, seed=1)
    stale = Operation("late", "read", (), 9000, 9001, -1)
    (line,) = as_text(Window(model, None, (*history, stale), (None,))).splitlines()
    assert "201 operations" in line
    assert "late's read() -> -1 returns at 9001" in line
