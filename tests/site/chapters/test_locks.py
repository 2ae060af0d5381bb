"""The chapter on locks says what the recipes do."""

import pytest

from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.zookeeper.teaching.observed.reading import ZooKeeperWorld, server_of
from consensus_lab.zookeeper.teaching.widgets.recipes import events_in, line_of_clients, lock_line
from tests.site.chapters.recipe_pages import LANGUAGES, assert_says, printed_by_example


def holders(world):
    return [name for name, client in world.processes.items() if getattr(client, "holds", ())]


def test_the_nodes_of_readers_that_hold_the_lock_are_solid():
    items = lock_line.show(gone=1, herd=False, readers=True, paused=False).picture.body.items.values()
    assert [item.chip.text[:2] for item in items if item.chip.look == "solid"] == ["c2", "c3"]


def test_the_events_of_five_writers():
    runs = (line_of_clients(herd, False, False) for herd in (False, True))
    few, many = (events_in(run[-1]) for run in runs)
    english = f"need {few} events if each watches one node, and {many} if"
    assert_says("locks", english, f"共需 {few} 个事件；都监听父节点，则需 {many} 个")


def test_readers_share_the_lock_but_do_not_pass_a_writer():
    run = line_of_clients(False, True, False)
    assert [holders(world) for world in run] == [["c1"], ["c2", "c3"], ["c3"], ["c4"], ["c5"], []]
    watched = {client: path.split("/")[2][:2] for path, client in server_of(run[0]).data_watches}
    assert watched == {"c2": "c1", "c3": "c1", "c4": "c3", "c5": "c4"}


def test_a_paused_holder_and_the_next_both_believe_that_they_hold_it():
    assert holders(line_of_clients(False, False, True)[1]) == ["c1", "c2"]


def test_the_times_at_which_one_master_stops_and_the_next_begins():
    steps = [step.world for step in load_scenario("zookeeper/master-lost").perform().trace]
    stopped = max(at for at, world in enumerate(steps) if holders(world) == ["c1"]) + 1
    begun = next(world for world in steps if holders(world) == ["c2"])
    limit = 2 / 3 * round(ZooKeeperWorld(begun).now)
    assert ZooKeeperWorld(steps[stopped]).now <= limit  # a simulated client looks at its clock only every three seconds
    assert_says("locks", f"| {limit:.1f} s |")
    assert_says("locks", f"| {ZooKeeperWorld(begun).now:.0f} s |")


@pytest.mark.long
@pytest.mark.parametrize("language", LANGUAGES)
def test_the_tokens_of_the_example_grow(language, tmp_path, capsys):
    first, second = (line.split()[-1] for line in printed_by_example("locks", language, tmp_path, capsys))
    assert_says("locks", f"# {first}, then {second}", f"# 先是 {first}，再是 {second}")
