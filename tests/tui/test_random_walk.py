"""Whatever is pressed or clicked, in whatever order, the app goes on.

In `make soak` the events overlap on purpose, so even the same seed does not always give the same walk. CI takes short
walks in which the app comes to rest after each event.
"""

from pathlib import Path

import pytest

from consensus_lab.tui.opening import open_session
from tests.tui.random_walk import walk
from tests.tui.screens import SIZES, on_screen, toy_session

pytestmark = pytest.mark.long

SCENARIOS = ("paxos/duel", "zab/normal", "two-phase-commit/storm")


@pytest.fixture(autouse=True)
def aside(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)  # some keys save files


@pytest.fixture
def take_a_walk(first_seed: int, amount, pytestconfig: pytest.Config):
    def take(session, steps_in_the_soak: int, *display) -> None:
        steps = amount(40, soak=steps_in_the_soak)
        on_screen(walk)(session, first_seed, steps, *display, overlap=pytestconfig.getoption("--soak"))

    return take


@pytest.mark.soak(in_ci=["paxos/duel-narrow"], covering="a small window, in which the panes take turns")
@pytest.mark.parametrize(("scenario", "size"), list(zip(SCENARIOS, SIZES, strict=True)))
def test_random_keys_and_clicks(scenario: str, size: str, take_a_walk) -> None:
    take_a_walk(open_session(scenario), 1000, SIZES[size])


@pytest.mark.soak_only(ci_runs="test_random_keys_and_clicks")
def test_so_with_a_protocol_that_the_screen_has_never_seen(take_a_walk) -> None:
    take_a_walk(toy_session(), 300)
