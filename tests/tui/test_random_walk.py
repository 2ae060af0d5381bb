"""Whatever is pressed or clicked, in whatever order, the app goes on.

The events overlap on purpose, so even the same seed does not always give the same walk: only `make soak` runs these.
"""

from __future__ import annotations

from pathlib import Path

import pytest

from consensus_lab.tui.opening import open_session
from tests.tui.random_walk import walk
from tests.tui.screens import SIZES, on_screen, toy_session

pytestmark = pytest.mark.soak

SCENARIOS = ("paxos/duel", "zab/normal", "two-phase-commit/storm")


@pytest.fixture(autouse=True)
def aside(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)  # some keys save files


@pytest.mark.parametrize(("scenario", "size"), list(zip(SCENARIOS, SIZES, strict=True)))
def test_a_thousand_random_keys_and_clicks(scenario: str, size: str, first_seed: int) -> None:
    on_screen(walk)(open_session(scenario), first_seed, 1000, SIZES[size])


@pytest.mark.parametrize("scenario", ["paxos/value-adopted", "zookeeper/herd-effect", "paxos", "zookeeper:lock"])
def test_so_from_the_board(scenario: str, first_seed: int) -> None:
    on_screen(walk)(open_session(scenario), first_seed, 500, SIZES["narrow"], "board")


def test_so_with_a_protocol_that_the_screen_has_never_seen(first_seed: int) -> None:
    on_screen(walk)(toy_session(), first_seed, 300)
