"""The checks of recipes, over all schedules."""

from functools import partial

import pytest

from consensus_lab.check import explore
from consensus_lab.grading.exercise_checks import script
from consensus_lab.grading.findings import NotJudged, Refuted
from consensus_lab.zookeeper.client import Watcher, again
from consensus_lab.zookeeper.core.processors.prep import PrepRequestProcessor
from consensus_lab.zookeeper.recipes.configuration import Follower
from consensus_lab.zookeeper.teaching.exercises import recipe_checks
from consensus_lab.zookeeper.teaching.exercises.recipe_checks import clients, every_schedule
from consensus_lab.zookeeper.teaching.simulation.messages import Create

TEN = (Create("/n", data=b"10"),)


class Restless(Follower):
    async def newer(self, known):
        while (data := (await again(self.zk.get, self.path, watch=Watcher()))[0]) == known:
            pass
        return data


def test_a_recipe_that_sets_watches_and_never_waits_is_refuted_before_any_time_limit(traces):
    with pytest.raises(Refuted, match=r"^c2 has set 9 watches .* WAITS .*\n  Restless.newer fails at step \d+"):
        every_schedule(Restless, 2)


def test_a_search_that_reaches_its_limit_blames_nobody(monkeypatch):
    async def recipe(zk):
        await zk.create("/n", sequence=True)

    monkeypatch.setattr(recipe_checks, "explore", partial(explore, states=3))
    with pytest.raises(NotJudged):
        every_schedule(recipe, 2)


class Unnumbered(PrepRequestProcessor):
    def numbered(self, path, parent):
        return path


def test_a_story_that_fails_names_the_rule_of_a_part_of_the_server(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    story = "submit c1 Create('/n', mode=CreateMode.PERSISTENT_SEQUENTIAL)\nrun for 1 s\nexpect not c1.answer = '/n'"
    with pytest.raises(Refuted, match=r"\n  Unnumbered\.numbered fails at step "):
        script(clients(None, part=Unnumbered), story)
