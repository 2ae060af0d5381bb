"""A bare cast has no disk and never reconnects, so no command may crash its server or break a connection."""

import pytest
from click.testing import CliRunner

from consensus_lab.check.fuzz import KINDS, SCHEDULES, Campaign, menu_of
from consensus_lab.check.fuzz.fault_profile import withstood
from consensus_lab.cli import main
from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.recipes.locks import write_alone
from consensus_lab.zookeeper.teaching.simulation import cast

REFUSAL = "in this simplified run, zk neither crashes nor loses a connection"
BARE = cast(recipe=write_alone, store="fenced", bare=True, expiries=0)


@pytest.mark.parametrize(
    "command",
    [
        "check zookeeper --crashes 1",
        "check zookeeper --resets 1",
        "fuzz zookeeper --faults pause,crash",
        "fuzz zookeeper --faults half-open",
        "fuzz zookeeper --schedule crashes",
        "sweep bounds zookeeper --crashes 1",
    ],
)
def test_every_command_refuses_such_faults_in_the_same_words(command):
    result = CliRunner().invoke(main, [*command.split(), "--cast", "bare=yes"])
    assert result.exit_code == 2
    assert REFUSAL in result.output


def test_a_campaign_refuses_them_too():
    with pytest.raises(BadInput, match=REFUSAL):
        Campaign(BARE, ["power"])


def test_the_library_lock_survives_all_faults_that_remain():
    campaigns = [
        Campaign(BARE, menu_of(BARE)),
        Campaign(BARE, (), schedule=SCHEDULES["aimed"]),
        Campaign(BARE, withstood(BARE, KINDS)),
    ]
    assert [campaign.run(range(1, 21)) for campaign in campaigns] == [None, None, None]
