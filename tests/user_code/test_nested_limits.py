"""A time limit inside another one has the only clock, so it must go on telling the grader's watchdog of its ticks."""

import signal

import pytest

from consensus_lab.user_code.time_limit import rule_limit


@pytest.mark.skipif(not hasattr(signal, "setitimer"), reason="the clock is a thread here")
def test_an_inner_limit_calls_the_ticked_of_the_outer_one():
    ticks: list[None] = []
    with rule_limit(ticked=lambda: ticks.append(None)), rule_limit():
        ticks.clear()
        signal.raise_signal(signal.SIGALRM)
        assert ticks
    ticks.clear()
    with rule_limit():
        signal.raise_signal(signal.SIGALRM)
    assert not ticks
