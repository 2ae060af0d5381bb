"""The panes that server and clients offer to a screen: the tree of nodes, and the recipe's lines."""

from consensus_lab.kernel.display import message_text
from consensus_lab.narrator.steps import sentence
from consensus_lab.presentation.labels import key_values
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.scenarios.spacetime import export


def test_the_tree_names_owners_and_watchers_and_each_client_its_line() -> None:
    story = load_scenario("zookeeper/exclusive-lock").perform()
    held = next(step.world for step in story.trace if step.world.processes["c1"].holds)
    nodes = held.processes["zk"].displays()["znodes"]
    assert nodes["sessions"] == {"1  c1": {}, "2  c2": {}, "3  c3": {}}
    assert "c1__lock__0000000000  v0  of c1" in " ".join(nodes["lock  v0"])
    recipe = held.processes["c1"].displays()["recipe"]
    assert recipe.text.splitlines()[recipe.line - 1].strip() == "await enter(lock.path)"


def test_a_path_that_is_watched_and_not_there_is_shown() -> None:
    story = load_scenario("zookeeper/commands").perform()
    shown = [step.world.processes["zk"].displays()["znodes"] for step in story.trace]
    assert all("progress  v0" in nodes for nodes in shown)


def test_the_server_and_its_log_are_shown_in_short() -> None:
    story = load_scenario("zookeeper/exclusive-lock").perform()
    told = [sentence(step, message_text) for step in story.trace]
    assert any("forces Logged zxid 6, create '/lock/c1__lock__" in line for line in told), told[:6]
    assert not any("\\x00" in line for line in told)
    assert key_values(story.trace[0].world.processes["zk"]) == {"connected": "c1 c2 c3"}


def test_an_exported_run_names_a_recipes_lines_without_the_path_of_its_file() -> None:
    exported = str(export(load_scenario("zookeeper/exclusive-lock").perform()))
    assert "locks.py" not in exported
    assert "recipes.locks:" in exported
