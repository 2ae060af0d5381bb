"""A campaign on every core comes to what one process comes to."""

import pytest

from consensus_lab.check.fuzz import Campaign, menu_of
from consensus_lab.course.sweep import Engine, ParallelCampaign, Pool, Serial
from consensus_lab.course.sweep.kinds import common_row
from consensus_lab.kernel.trace import read_parameters
from consensus_lab.plugins.catalogue import make_cast

pytestmark = pytest.mark.long

MUTANT = "consensus_lab.protocols.three_phase_commit.teaching.wrong_variants:RemembersNothing"


def campaigns(words: str, engine: Engine) -> tuple[Campaign, ParallelCampaign]:
    name = "three-phase-commit"
    cast = make_cast(name, read_parameters(words))
    menu = menu_of(cast)
    row = common_row(name, words)
    return Campaign(cast, menu), ParallelCampaign(Campaign(cast, menu), row, engine, head_start=0)


@pytest.mark.soak(in_ci=["2 processes"], covering="statistics that come from other processes")
@pytest.mark.parametrize("engine", [Serial(), Pool(2)], ids=str)
def test_the_statistics_are_the_same_as_in_one_process(engine: Engine) -> None:
    one, all_of_them = campaigns("participants=2", engine)
    told: list[int] = []
    assert one.run(range(1, 451)) is None
    assert all_of_them.run(range(1, 451), lambda statistics: told.append(statistics.runs)) is None
    assert told == [100, 200, 300, 400, 450]
    one.statistics.seconds = all_of_them.statistics.seconds = 0
    assert one.statistics == all_of_them.statistics


def test_it_stops_at_the_first_seed_that_fails() -> None:
    one, all_of_them = campaigns(f"participant={MUTANT}", Pool(2))
    first, same = one.run(range(1, 3_000)), all_of_them.run(range(1, 3_000))
    assert first is not None
    assert same is not None
    assert (first.seed, first.trail) == (same.seed, same.trail)
