"""The cluster of the home page is a real run, and what the page says of it is true."""

from itertools import product

import pytest

from consensus_lab.protocols.zab.messages import Txn
from consensus_lab.protocols.zab.teaching.cluster import SERVERS, deck_after
from tests.site.browser.asking import ask

LONG = tuple(SERVERS[int(number) - 1] for number in "3212131233")


@pytest.mark.long
def test_a_write_commits_exactly_if_a_majority_is_up_and_logs_then_agree() -> None:
    for clicks in (*(each for count in range(4) for each in product(SERVERS, repeat=count)), LONG):
        deck = deck_after(clicks)
        start, end = deck.start, deck.world(deck.last)
        assert all(each.settings.ticking for each in start.processes.values()), "they ping, as real servers do"
        assert not deck.timer(deck.last), "a newcomer cannot know what a ping is"
        assert "1.2 is the second write of epoch 1" in deck.scene(deck.last).board.note.text
        assert set(end.processes) == {server for server in SERVERS if clicks.count(server) % 2 == 0}
        assert end.violations() == ()
        new = [each.value for each in end.decisions[len(start.decisions) :] if isinstance(each.value, Txn)]
        assert any(txn.cxid == len(clicks) + 2 for txn in new) == (len(end.processes) >= 2), clicks
        if len(end.processes) >= 2:
            assert len({process.history.last_logged for process in end.processes.values()}) == 1


def test_the_browsers_python_answers_for_any_clicks() -> None:
    told = ask("cluster", clicks=["n3", "n2"])
    assert told["up"] == {"n1": True, "n2": False, "n3": False}
    assert told["result"].startswith("n1 alone is not a majority")
    assert told["rounds"][1]["sentence"].startswith("n2 crashes")
