"""The first client exercises accept every correct design, and their advice names only calls that are needed."""

import ast
from contextlib import suppress
from pathlib import Path

import pytest

from consensus_lab.grading.lessons import find_lesson
from consensus_lab.grading.tasks import available_calls
from consensus_lab.zookeeper.client import NoNodeError, Watcher
from consensus_lab.zookeeper.recipes.membership import Party
from consensus_lab.zookeeper.teaching.exercises.recipes.adversary import withstands
from consensus_lab.zookeeper.teaching.exercises.recipes.disturbances import single_disturbances
from consensus_lab.zookeeper.teaching.exercises.recipes.joining import JoinsWithItsOwnNode
from consensus_lab.zookeeper.teaching.exercises.recipes.lost_game import LostGame
from consensus_lab.zookeeper.teaching.exercises.recipes.numbers import CountsOnce
from consensus_lab.zookeeper.teaching.exercises.recipes.promise import CaseRandom
from consensus_lab.zookeeper.teaching.wrong_variants.tree import Overwrites, WritesAgain


class Replaces(Party):
    async def join(self):
        node = f"{self.path}/{self.identifier}"
        with suppress(NoNodeError):
            await self.zk.delete(node)
        await self.zk.create(node, ephemeral=True)


class Waits(Party):
    async def join(self):
        node = f"{self.path}/{self.identifier}"
        gone = Watcher()
        while await self.zk.exists(node, watch=gone):
            await gone
        await self.zk.create(node, ephemeral=True)


class DoesNothing(Party):
    async def join(self):
        pass


@pytest.mark.parametrize("worker", [Party, Replaces, Waits])
def test_a_worker_need_not_use_a_sequential_node(worker):
    withstands(worker, JoinsWithItsOwnNode, faults=False, runs=30)


def advice_for(recipe, requirement, faults):
    games = single_disturbances(recipe, requirement(CaseRandom(seed=0, size=0)), faults)
    lost = next(game for game in games if game.error)
    return LostGame(lost).advice(ast.parse(""), Path("exercise.py"))


@pytest.mark.parametrize(("recipe", "faults"), [(Overwrites, False), (WritesAgain, True)])
def test_advice_names_no_write_that_only_makes_or_removes_a_receipt(recipe, faults):
    assert advice_for(recipe, CountsOnce, faults) == ""


def test_advice_names_a_write_that_is_needed():
    assert "zk.create" in advice_for(DoesNothing, JoinsWithItsOwnNode, faults=False)


@pytest.mark.parametrize(("exercise", "is_listed"), [("CompareAndSet", False), ("StatReader", True)])
def test_the_first_client_is_not_offered_the_values_of_later_exercises(exercise, is_listed):
    lesson = find_lesson("znodes")
    offered = available_calls(lesson, lesson.exercise_named(exercise), lesson.read("README.md"))
    assert ("Changes(" in offered) is is_listed
