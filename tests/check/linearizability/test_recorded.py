"""Histories that were recorded from small stores of our own, whose faults decide the verdict.

`lost-answers`: some clients never heard the answer. `stale-reads`: reads came from a copy that lagged behind.
`two-leaders`: for a while two nodes answered, and neither knew what the other did.
"""

from pathlib import Path

import pytest

from consensus_lab.check.linearizability import MODELS, HistoryRuling, judge, minimise
from consensus_lab.check.linearizability.history import HistoryFile, read

FILES = {file.stem: file for file in sorted(Path(__file__).with_name("recorded").glob("*.txt"))}


def recorded(name: str) -> HistoryFile:
    """One of these histories; its name ends in the verdict."""
    return read(FILES[name].read_text("utf-8"))


@pytest.mark.parametrize("name", FILES)
def test_the_verdict_follows_from_the_store(name: str) -> None:
    file = recorded(name)
    verdict = judge(file.history, MODELS[file.model]())
    assert verdict.ruling is (HistoryRuling.VIOLATED if name.endswith("violated") else HistoryRuling.LINEARIZABLE)


@pytest.mark.parametrize("name", [name for name in FILES if name.endswith("violated")])
def test_a_window_shows_no_more_than_a_reader_can_follow(name: str) -> None:
    file = recorded(name)
    model = MODELS[file.model]()
    window = minimise(judge(file.history, model).offending, model)
    assert 1 <= len(window.operations) <= 10
