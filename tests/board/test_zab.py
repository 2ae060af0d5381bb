"""What the boards of ZAB must show."""

from functools import cache

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.style import well_formed
from consensus_lab.protocols.zab.board import ACCEPTED, ANSWER, BOARDS, EPOCH, board
from consensus_lab.scenarios.scenario import load_scenario


@cache
def deck(story):
    return deck_of(load_scenario(f"zab/{story}").perform())


def decisive(story):
    return deck(story).scene(deck(story).decisive).board


def test_the_four_ways_are_in_one_picture():
    shown = decisive("four-ways")
    cells = shown.body.cells
    assert [shown.badges[me].text for me in ("n1", "n2", "n3", "n4")] == ["DIFF", "DIFF", "SNAP", "TRUNC"]
    assert shown.body.brace[:2] == ((1, 4), (2, 3))
    later = deck("four-ways").scene(deck("four-ways").decisive + 1).board.body.cells
    assert [key for (me, key), chip in later.items() if me == "n2" and chip.new] == [(2, 2), (2, 3)]
    assert [chip.text for (me, _), chip in cells.items() if me == "n3"] == ["snap 2.3"] * 7
    assert [place for place, chip in cells.items() if chip.look == "gone"] == [("n4", (2, 4)), ("n4", (2, 5))]


def test_a_write_in_memory_on_disk_and_committed_look_different():
    told = deck("normal")
    chips = (board(told.world(at)).body.cells.get(("n3", (1, 1))) for at in range(told.last + 1))
    assert list(dict.fromkeys(chip.look for chip in chips if chip)) == ["dashed", "solid"]
    assert decisive("normal").body.cells["n2", (1, 1)].look == "hollow"


def test_a_snapshot_is_not_called_committed_before_it_is():
    assert decisive("snapshot-that-cannot-be-cut").body.cells["n1", (2, 4)].look == "hollow"


def test_the_accepted_epoch_stands_beside_the_current_one():
    cells = decisive("accepted-is-not-entered").body.cells
    assert (cells["n3", ACCEPTED].text, cells["n3", EPOCH].text) == ("epoch 5", "epoch 3")


def test_a_stale_read_is_seen_beside_the_answered_write():
    cells = decisive("stale-read").body.cells
    assert (cells["n1", ANSWER].text, cells["n3", ANSWER].text) == ("0", "5")


@pytest.mark.parametrize("name", BOARDS)
def test_every_board_draws_servers_that_are_down_or_observe(name):
    told = deck("observer")
    for at in range(told.last + 1):
        assert well_formed(BOARDS[name](told.world(at))).body.rows == ("n1", "n2", "n3", "n4")
