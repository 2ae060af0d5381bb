"""The checks of recipes: one call beside another client that the test plays, and all schedules."""

from functools import partial

import pytest

from consensus_lab.check import explore
from consensus_lab.grading.exercise_checks import script
from consensus_lab.grading.findings import NotJudged, Refuted
from consensus_lab.migrations.single_call import Case, Lost, same_answers, same_results
from consensus_lab.zookeeper.client import Watcher, again
from consensus_lab.zookeeper.core.processors.prep import PrepRequestProcessor
from consensus_lab.zookeeper.recipes.configuration import Follower
from consensus_lab.zookeeper.recipes.naming import Counter
from consensus_lab.zookeeper.teaching.exercises import recipe_checks
from consensus_lab.zookeeper.teaching.exercises.recipe_checks import clients, every_schedule
from consensus_lab.zookeeper.teaching.simulation.messages import Create, SetData

TEN = (Create("/n", data=b"10"),)


class Careless(Counter):
    async def add(self, amount):
        while True:
            try:
                data, _ = await self.zk.get(self.path)
                await self.zk.set(self.path, b"%d" % (int(data) + amount))
                return int(data) + amount
            except Exception:
                continue


class Polling(Follower):
    async def newer(self, known):
        while (data := (await again(self.zk.get, self.path))[0]) == known:
            await self.zk.sleep(1)
        return data


def add(kind, zk):
    return kind(zk, "/n").add(5)


@pytest.mark.parametrize(("happens", "wrong", "right"), [(SetData("/n", b"20"), 15, 25), (Lost.ANSWER, 20, 15)])
def test_what_happens_at_a_write_shows_a_careless_recipe(happens, wrong: int, right: int):
    with pytest.raises(Refuted) as refuted:
        same_results(Careless, add, [Case("alone", TEN), Case("disturbed", TEN, (happens,))], data=["/n"])
    told = [f"returned {total}; /n = b'{total}'" for total in (wrong, right)]
    assert str(refuted.value).splitlines() == [
        f"Careless.add makes it {told[0]!r}, where ZooKeeper has {told[1]!r}",
        "  The case that was tried: disturbed",
    ]


def test_recipes_with_other_requests_and_the_same_results_pass():
    same_results(Careless, add, [Case("sent again", TEN, (Lost.REQUEST, Lost.REQUEST))], data=["/n"])
    later = Case("later", TEN, then=((SetData("/n", b"10"),), (SetData("/n", b"11"),)))
    same_results(Polling, lambda kind, zk: kind(zk, "/n").newer(b"10"), [later])


def test_a_mistake_in_the_question_does_not_let_every_class_pass():
    with pytest.raises(AttributeError):
        same_answers(Careless, lambda kind, _: kind.no_such_rule(), [1])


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
