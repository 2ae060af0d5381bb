"""ZooKeeper's free board with three servers: the clients' sessions, znodes and watches outlive a server."""

import pytest

from consensus_lab.language.bad_input import BadInput
from consensus_lab.scenarios.free.boards import free_board
from tests.site.browser.asking import run_of
from tests.site.browser.test_free_boards import Reader, assert_link_and_file_repeat


def drawn(reader: Reader, path: str) -> dict[str, str]:
    """The data of a znode in the row of each server."""
    deck = run_of(reader.told).deck
    cells = deck.scene(deck.last).board.body.cells
    return {node: chip.text for (node, column), chip in cells.items() if column == path and chip.look != "gone"}


@pytest.mark.soak_only(ci_runs="test_a_client_beside_a_cut_off_leader_writes_nothing_and_loses_its_session")
def test_a_session_outlives_the_leader_and_ends_with_its_client():
    reader = Reader("zookeeper:ensemble").wait().send("c1", "create -e /a hi").wait().send("c2", "get -w /a").wait()
    session = reader.world.processes["c1"].session
    assert drawn(reader, "/a") == dict.fromkeys(("n1", "n2", "n3"), "'hi'")
    reader.take("crash n3").wait()
    assert drawn(reader, "/a") == dict.fromkeys(("n1", "n2"), "'hi'")
    assert (reader.world.processes["c1"].session, reader.world.processes["c1"].state.name) == (session, "CONNECTED")
    reader.take("crash c1").wait(12)
    assert (drawn(reader, "/a"), reader.world.processes["c2"].events) == ({}, 1)
    assert not reader.world.violations()
    assert_link_and_file_repeat(reader)


@pytest.mark.long
def test_a_client_beside_a_cut_off_leader_writes_nothing_and_loses_its_session():
    reader = Reader("zookeeper:ensemble").wait()
    assert (reader.world.processes["n3"].leads, reader.world.processes["c2"].server) == (True, "n3")
    reader.take("partition n3 c2 | n1 n2 c1").send("c2", "create /x").wait().take("heal all").wait()
    assert (drawn(reader, "/x"), reader.world.processes["c2"].state.name) == ({}, "EXPIRED_SESSION")
    assert reader.world.processes["c1"].state.name == "CONNECTED"


def test_an_ensemble_takes_no_recipe():
    with pytest.raises(BadInput, match="servers does not go with recipe"):
        free_board("zookeeper:lock", None, [("servers", "3")])
