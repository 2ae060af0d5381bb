"""The results that the chapter on the election states are those of real runs."""

from itertools import product
from pathlib import Path

import pytest

from consensus_lab.protocols.election.teaching.widgets import IN_EPOCH_1, IN_EPOCH_2, who_wins
from consensus_lab.site.widgets.runs import played

COURSE = Path(__file__).parents[3] / "site"
PAGES = [(COURSE / folder / "election.md").read_text("utf-8") for folder in ("pages", "zh")]


@pytest.mark.parametrize(
    ("rule", "mistakes"), [("id", {"lacks", "brings back"}), ("zxid", {"brings back"}), ("epoch", set())]
)
def test_the_reader_can_break_the_first_two_rules_and_not_the_third(rule, mistakes):
    disks = product(IN_EPOCH_2, IN_EPOCH_1 + IN_EPOCH_2)
    said = " ".join(who_wins.show(rule=rule, n2=n2, n3=n3).sentence for n2, n3 in disks)
    assert {mistake for mistake in ("lacks", "brings back") if mistake in said} == mistakes


@pytest.mark.parametrize(("down", "winner"), [((), "n2"), (("n2",), "n5"), (("n1", "n2"), "n5")])
def test_the_worked_example(down, winner):
    zxids = ("3.4", "3.5", "3.4", "2.9", "3.4")
    for number, zxid in enumerate(zxids, start=1):
        assert all(f"| n{number} | {zxid[0]} | {zxid} |" in page for page in PAGES)
    end = played("election", f"servers=5, zxids={'+'.join(zxids)}", [*(f"crash {me}" for me in down), "run"]).end
    assert {server.leader for server in end.processes.values()} == {winner}
