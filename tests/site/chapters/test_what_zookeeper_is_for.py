"""What the first chapter on ZooKeeper says of its figures and its example is what they do."""

import pytest

from consensus_lab.zookeeper.teaching.observed.reading import server_of
from consensus_lab.zookeeper.teaching.widgets.ensemble import OBSERVERS, after_a_write, servers_with_the_write
from consensus_lab.zookeeper.teaching.widgets.recipes import workers_after
from tests.site.chapters.printed_examples import check_examples


def test_the_example_prints_what_the_page_shows(tmp_path):
    check_examples("what-zookeeper-is-for", tmp_path)


@pytest.mark.parametrize(
    ("ephemeral", "crashed", "seconds", "named", "leading"),
    [
        (False, "c1", 16, b"c1", []),
        (True, "c1", 8, b"c1", []),
        (True, "c1", 12, b"c2", ["c2"]),
        (True, "c3", 12, b"c1", ["c1"]),
    ],
)
def test_only_an_ephemeral_node_lets_another_take_over_and_only_after_the_timeout(
    ephemeral, crashed, seconds, named, leading
):
    world = workers_after(ephemeral, crashed, seconds)
    nodes = {node.path: node.data for node in server_of(world).nodes}
    assert nodes["/master"] == named
    assert (f"/workers/{crashed}" in nodes) == (seconds < 10)
    assert [name for name, process in world.processes.items() if getattr(process, "leads", False)] == leading


@pytest.mark.parametrize(("voters", "survived"), [(3, 1), (4, 1), (5, 2)])
def test_an_observer_takes_a_write_as_long_as_a_majority_of_voters_is_up(voters, survived):
    assert f"n{voters + OBSERVERS}" in servers_with_the_write(after_a_write(voters, survived))
    assert not servers_with_the_write(after_a_write(voters, survived + 1))
