"""Whichever of its menu entries, dialogs and keys a teacher chooses, the board goes on and shows its own branch."""

from collections import Counter
from pathlib import Path

import pytest

from consensus_lab.board.lectures import lecture_files
from consensus_lab.scenarios.free.boards import free_boards
from tests.board.named_stories import ONE_OF_EACH_PROTOCOL
from tests.tui.board_walk import BoardWalk
from tests.tui.screens import on_screen

pytestmark = pytest.mark.long

SIZES = ((80, 24), (120, 35))
MOVES = 120
MET_IN_CI = {
    "two-phase-commit": {"typed line", "fault taken back", "diagram", "dialog"},
    "three-phase-commit": {"fault taken back", "step view"},
    "paxos": {"fault taken back", "dialog"},
    "paxos/value-adopted": {"question", "diagram"},
    "zab/commit-survives": {"dialog"},
    "lecture/two-phase-commit": {"slide", "prepared what-if"},
}
"""The walks that CI takes, each with what it must come across."""


@pytest.fixture(autouse=True)
def aside(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)  # some keys save files


def walked(name: str, seed: int) -> Counter[str]:
    """Take one walk, and return what it has come across."""
    walk = BoardWalk(name, seed)
    on_screen(walk.take)(MOVES, SIZES[seed % len(SIZES)])
    return +walk.met


@pytest.mark.parametrize("name", MET_IN_CI)
def test_a_walk_reaches_menus_dialogs_questions_and_prepared_what_ifs(name: str) -> None:
    """Any change to a menu changes where a seed leads, so we take as many walks as it needs."""
    missing = {"menu", *MET_IN_CI[name]}
    for seed in range(10):
        missing -= walked(name, seed).keys()
        if not missing:
            break
    assert not missing


@pytest.mark.soak_only(ci_runs="test_a_walk_reaches_menus_dialogs_questions_and_prepared_what_ifs")
@pytest.mark.parametrize("name", [*free_boards(), *lecture_files(), *ONE_OF_EACH_PROTOCOL])
def test_further_walks_on_every_free_board_and_lecture(name: str, first_seed: int) -> None:
    for seed in range(first_seed, first_seed + 4):
        assert walked(name, seed)
