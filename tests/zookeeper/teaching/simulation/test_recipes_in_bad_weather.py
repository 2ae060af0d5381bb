"""Recipes where connections are lost, clients and the server crash, and answers go missing.

Each one that needs no other client comes to its end.
"""

from dataclasses import replace
from typing import Any

import pytest

from consensus_lab.check.fuzz import Campaign, menu_of
from consensus_lab.zookeeper.teaching.simulation import cast
from tests.zookeeper.teaching.simulation.test_recipes import ALONE, TOGETHER

pytestmark = pytest.mark.long


@pytest.mark.soak(
    in_ci=["exclusive", "Follower"], covering="a recipe that must finish, and one that needs another client"
)
@pytest.mark.parametrize("recipe", ALONE + TOGETHER)
def test_bad_weather(recipe: Any, amount) -> None:
    played = cast(recipe=recipe)
    if recipe in TOGETHER:
        played = replace(played, eventually=())
    campaign = Campaign(played, menu_of(played))
    assert campaign.run(range(1, 1 + amount(30, soak=100))) is None
