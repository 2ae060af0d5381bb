"""The live board in a window of 80 by 24.

The folder `pizza` has what three real servers recorded during these commands of `zk show`: create /pizza hot,
connect 3, partition 3, set /pizza cold, heal, kill leader.
"""

import re
from pathlib import Path

import pytest

from consensus_lab.board.terminal import draw
from consensus_lab.zookeeper.teaching.recordings.feed import Feed
from consensus_lab.zookeeper.teaching.recordings.following import Following
from tests.zookeeper.teaching.recordings.busy import BusyEnsemble
from tests.zookeeper.teaching.recordings.test_under_load import latest

pytestmark = pytest.mark.long

ROWS_ABOVE_THE_SHELL = 19


@pytest.fixture(scope="module")
def drawings():
    model = latest(Feed(Following(Path(__file__).parent / "pizza")))
    drawn = []
    for at in range(model.deck.last + 1):
        model.show(at)
        drawn.append(draw(model.slide, 80, ROWS_ABOVE_THE_SHELL))
    return drawn


def pictures_with(words, drawings):
    return [drawing.plain() for drawing in drawings if words in drawing.plain()]


def test_no_server_moves_sideways(drawings):
    assert not any(drawing.overflow for drawing in drawings)
    assert len({spot.x for drawing in drawings for spot in drawing.spots if "n1" in spot}) == 1


def test_each_log_shows_three_writes_during_the_partition(drawings):
    pictures = pictures_with("NETWORK SPLIT", drawings)
    assert {picture.count("▐1.2▌▐1.3▌▐1.4▌") for picture in pictures} == {3}


@pytest.mark.parametrize("sentence", ["The network splits.", "The network heals."])
def test_a_change_to_the_network_is_told_once(drawings, sentence):
    assert len(pictures_with(sentence, drawings)) == 1


def test_no_message_flies_through_the_partition(drawings):
    (picture,) = pictures_with("asks the voters again", drawings)
    assert "2 stuck" in picture


def test_closing_a_connection_does_not_distract_from_the_votes(drawings):
    (picture,) = pictures_with("has not heard from n2", drawings)
    assert "(vote n3)" in picture
    assert "2 stuck" in picture
    assert "closing" not in picture


def test_the_commits_go_around_the_answer_to_the_client(drawings):
    (picture,) = pictures_with("that 1.4 is committed", drawings)
    assert picture.count("[commit 1.4]") == 2
    assert re.search(r"client ◀━*\(done\)", picture)


def test_two_writes_fit_beside_a_wide_tree(tmp_path):
    BusyEnsemble(tmp_path).write(3, path="/a-znode-with-a-long-name")
    model = latest(Feed(Following(tmp_path)))
    assert draw(model.slide, 80, ROWS_ABOVE_THE_SHELL).plain().count("▐1.2▌▐1.3▌") == 3


def test_no_answer_claims_a_result(drawings):
    assert not pictures_with("result", drawings)
