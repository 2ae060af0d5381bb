"""The chapter on configuration, names, groups and load says what the recipes do."""

import pytest

from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.sim import Deliver
from consensus_lab.zookeeper.teaching.simulation.messages import Multi
from consensus_lab.zookeeper.teaching.widgets.recipes import NEW, OLD, subscription
from tests.site.chapters.recipe_pages import LANGUAGES, assert_says, printed_by_example


@pytest.mark.parametrize("way", ["writes", "transaction"])
def test_a_change_between_two_reads_tears_the_configuration(way):
    _, found = subscription(way, 1)
    assert found not in (OLD, NEW)
    assert_says("services", f"`{b':'.join(found.values()).decode()}`")


def test_a_pointer_keeps_it_whole():
    assert [subscription("pointer", moment)[1] for moment in range(3)] == [NEW, OLD, OLD]


def test_the_counter_takes_as_many_tries_as_the_page_says():
    choices = (step.choice for step in load_scenario("zookeeper/unique-numbers").perform().trace)
    tries = sum(isinstance(choice, Deliver) and isinstance(choice.message, Multi) for choice in choices)
    assert_says("services", f"3 + 2 + 1 = {tries} ")


@pytest.mark.long
@pytest.mark.parametrize("language", LANGUAGES)
def test_the_example_prints_what_it_says(language, tmp_path, capsys):
    listed, gone = printed_by_example("services", language, tmp_path, capsys)
    assert_says("services", f'"web")]) # {listed} ')
    assert_says("services", f'print(await instances(caller, "/services", "web")) # {gone}')
