"""The partition editor begins with the sides into which cuts have parted the nodes."""

from consensus_lab.kernel import Links
from consensus_lab.sim import Cut, Partition, World
from consensus_lab.tui.screens.settings import sides
from tests.tui.toy import toy

NODES = ["n1", "n2", "n3", "n4", "n5"]


def world() -> World:
    return World.of(toy(5, Links.BAG))


def parted(*groups: str) -> World:
    return world().take(Partition(tuple(frozenset(group.split()) for group in groups)))


def test_without_cuts_all_are_on_one_side() -> None:
    assert sides(world(), NODES) == [NODES]


def test_the_sides_of_a_partition_are_its_sets() -> None:
    assert sides(parted("n1 n4", "n2 n3 n5"), NODES) == [["n1", "n4"], ["n2", "n3", "n5"]]
    assert sides(parted("n5", "n1 n2", "n3 n4"), NODES) == [["n1", "n2"], ["n3", "n4"], ["n5"]]


def test_a_link_cut_in_one_direction_is_no_partition() -> None:
    one_way = world().take(Cut("n1", "n2"))
    assert sides(one_way, NODES) == [NODES]
