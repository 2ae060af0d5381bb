"""The numbers of the first two chapters are those of real runs."""

import re
from pathlib import Path

import pytest

from consensus_lab.check import explore
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.protocols import clocks
from consensus_lab.protocols.ping.teaching.widgets import FATES, one_call
from consensus_lab.scenarios.scenario import load_scenario

COURSE = Path(__file__).parents[3] / "site"
ENGLISH, CHINESE = (
    "".join((COURSE / folder / page).read_text("utf-8") for page in ("distribution.md", "time-and-order.md"))
    for folder in ("pages", "zh")
)


def test_every_story_is_a_figure():
    stories = {name for name in scenario_files() if name.startswith(("ping/", "copies/", "clocks/"))}
    stories -= {"ping/many-faults", "ping/booked-twice", "ping/booked-once", "ping/stuck"}  # in "Finding a bug"
    for page in (ENGLISH, CHINESE):
        assert set(re.findall(r"<!-- trace: (\S+)", page)) == stories


def test_four_fates_look_the_same_and_two_of_them_book_the_seat():
    sentences = [one_call.show(fate=fate).sentence for fate in FATES]
    timeouts = [each for each in sentences if "timeout" in each]
    assert (len(sentences), len(timeouts), sum("The seat is booked" in each for each in timeouts)) == (6, 4, 2)
    assert "Four of the six cases look the same to the caller, although in two of those four" in ENGLISH
    assert "这四种里有两种" in CHINESE


def test_the_times_along_the_chain():
    r1, r2, r3 = load_scenario("clocks/happens-before").perform().end.processes.values()
    times = [str(time) for time, _ in (*r1.met, *r2.met, r3.met[-1])]
    assert f"the times are {', '.join(times[:-1])} and {times[-1]}." in ENGLISH
    assert "、".join(times) in CHINESE


def test_the_two_orders_give_two_balances():
    r1, _, r3 = load_scenario("clocks/on-arrival").perform().end.processes.values()
    assert f"is {r1.balance}, and 100 * 2 + 50 is {r3.balance}." in ENGLISH.replace("\N{MULTIPLICATION SIGN}", "*")
    assert re.search(f"等于 {r1.balance}.100 . 2 . 50 却等于 {r3.balance}", CHINESE)


@pytest.mark.long
def test_stamps_give_one_order_in_every_schedule():
    assert explore(clocks.cast()).always()
