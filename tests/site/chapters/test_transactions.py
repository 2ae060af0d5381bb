"""The table of isolation levels is what a search of every schedule finds in the store."""

import re
from pathlib import Path

import pytest

from consensus_lab.check import Falsified, explore
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.protocols import transactions
from consensus_lab.protocols.transactions.cast import LEVELS
from consensus_lab.protocols.transactions.invariants import no_dirty_read, no_lost_update, no_phantom, repeatable
from consensus_lab.protocols.transactions.teaching.widgets import interleaved
from tests.site.browser.asking import START, opened, searched

COURSE = Path(__file__).parents[3] / "site"
ENGLISH, CHINESE = ((COURSE / folder / "transactions.md").read_text("utf-8") for folder in ("pages", "zh"))
ANOMALIES = {"sum": no_dirty_read, "read-twice": repeatable, "list-twice": no_phantom}
NAMES = dict(zip(LEVELS, ("未提交读", "提交读", "可重复读", "串行化"), strict=True))


def can_happen(level, work):
    try:
        explore(
            transactions.cast(level=level, work=work).claiming(ANOMALIES.get(work, no_lost_update)), timeouts=0
        ).always()
    except Falsified:
        return True
    return False


def test_every_story_is_a_figure():
    stories = {name for name in scenario_files() if name.startswith("transactions/")}
    for page in (ENGLISH, CHINESE):
        assert set(re.findall(r"<!-- trace: (\S+)", page)) == stories


@pytest.mark.parametrize("level", LEVELS)
def test_the_table_and_the_widget_show_the_anomalies_that_can_happen(level):
    found = [can_happen(level, work) for work in ANOMALIES]
    assert f"| {level.replace('-', ' ')} | {' | '.join('possible' if can else 'no' for can in found)} |" in ENGLISH
    assert f"| {NAMES[level]} | {' | '.join('可能' if can else '不会' for can in found)} |" in CHINESE
    assert [bool(claim.refute(interleaved(level, work)[-1])) for work, claim in ANOMALIES.items()] == found


@pytest.mark.long
@pytest.mark.parametrize(("story", "ruling"), [("repeatable-read", "falsified"), ("serializable", "proved")])
def test_a_reader_can_check_every_schedule(story, ruling):
    assert searched(opened(f"transactions/{story}", 0), START)["ruling"] == ruling


def test_only_the_two_weaker_levels_lose_an_update():
    assert [can_happen(level, "deposits") for level in LEVELS] == [True, True, False, False]
