"""The board's menus in a run whose server never fails, and whose clients have no links to each other."""

from consensus_lab.tui.board import menus, what_if
from tests.tui.board.test_board import story


def with_two_writes_in_flight():
    model = story("zookeeper/uncounted-job")
    model.go(1)
    assert len(menus.on_their_way(model.world)) == 2
    return model


def test_a_crash_that_would_be_refused_is_marked():
    texts = [entry.text for entry in menus.crashes(with_two_writes_in_flight()).entries]
    assert texts[:4] == ["crash c1", "crash c2", "crash zk (not possible)", "crash while sending …"]


def test_the_menu_of_losses_says_why_it_is_empty():
    menu = menus.losses(with_two_writes_in_flight())
    assert not menu.entries
    assert menu.nothing == "That cannot be done: in this simplified run, zk neither crashes nor loses a connection."


def test_no_link_between_clients_can_be_cut():
    faults = what_if.faults(with_two_writes_in_flight())
    links = next(entry.choice() for entry in faults.entries if entry.text == "a link fails one way")
    assert [entry.text for entry in links.entries] == ["c1 → zk", "c2 → zk", "zk → c1", "zk → c2"]
