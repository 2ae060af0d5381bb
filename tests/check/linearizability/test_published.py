"""What others found out about published histories, this checker finds, too."""

import pytest

from consensus_lab.check.linearizability import MODELS, HistoryRuling, Model, PartVerdict, Window, judge, minimise
from consensus_lab.check.linearizability.judge import Meter
from tests.check.linearizability.published import PORCUPINE, history, verdicts
from tests.conftest import missing

pytestmark = pytest.mark.long


@pytest.fixture(autouse=True)
def published() -> dict[str, bool]:
    """Whether each history is linearizable. The tests loop over them, so they can say why they skip without them."""
    return verdicts() or missing(f"needs the published histories in {PORCUPINE}, or where CONSENSUS_LAB_PORCUPINE says")


def model_of(name: str) -> Model:
    return MODELS["register" if name.startswith("etcd") else "kv"]()


def test_all_108_are_here(published: dict[str, bool]) -> None:
    assert len(published) == 108
    assert list(published.values()).count(False) == 82


def test_the_verdict_agrees_with_the_published_one(published: dict[str, bool]) -> None:
    for name, is_linearizable in published.items():
        verdict = judge(history(name), model_of(name), steps=1_000_000)
        assert verdict.ruling is (HistoryRuling.LINEARIZABLE if is_linearizable else HistoryRuling.VIOLATED), name


def test_a_window_of_a_register_shows_no_more_than_a_reader_can_follow(published: dict[str, bool]) -> None:
    violated = [name for name, is_linearizable in published.items() if name.startswith("etcd") and not is_linearizable]
    assert violated
    for name in violated:
        window = minimise(offending(name), model_of(name))
        assert 1 <= len(window.operations) <= 7, name


@pytest.mark.parametrize("name", ["c10-bad", "etcd_000", "etcd_057", "etcd_099"])
def test_nothing_can_be_spared_of_a_window(name: str) -> None:
    window = minimise(offending(name), model_of(name))
    assert has_no_order(window)
    for index in range(len(window.operations)):
        spared = window.operations[index].unanswered()
        rest = (*window.operations[:index], *window.operations[index + 1 :])
        assert not rest or not has_no_order(
            Window(window.model, window.key, (*rest, spared), window.states, window.free)
        )


def offending(name: str) -> PartVerdict:
    part = judge(history(name), model_of(name)).offending
    assert part is not None
    return part


def has_no_order(window: Window) -> bool:
    return not any(window.search(state, Meter()).run() for state in window.states)
