"""With check-quorum, Raft commits whenever a majority is fully connected. The comparison chapter says who else does."""

import re

import pytest

from consensus_lab.site.sources import SOURCES
from tests.protocols.replicated_log.link_failures import (
    LOGS,
    NAMED,
    commits,
    failure_among_five,
    failures_among_three,
    stalls_among_three,
)

pytestmark = pytest.mark.long
RECOVERING = ["PreVote and check-quorum", "members and check-quorum", "the real server"]
COLUMNS = list(LOGS)[:5]


def test_three_servers_can_lose_links_in_20_ways_that_leave_a_majority():
    assert len(failures_among_three()) == 20
    assert {"La aL", "aL bL", "La bL", "La aL ab ba"} <= set(failures_among_three())


@pytest.mark.soak(in_ci=["PreVote and check-quorum"], covering="the variant that the comparison chapter shows")
@pytest.mark.parametrize("name", RECOVERING)
def test_with_check_quorum_no_failure_among_three_stalls(name: str, first_seed: int, amount):
    for seed in range(first_seed, first_seed + amount(1, soak=5)):
        assert stalls_among_three(LOGS[name], seed) == [], f"seed {seed}"


@pytest.mark.parametrize("name", RECOVERING)
def test_with_check_quorum_no_failure_of_a_sample_among_five_stalls(name: str, first_seed: int, amount):
    for seed in range(first_seed, first_seed + amount(2, soak=100)):
        failure = failure_among_five(seed)
        assert commits(LOGS[name], 5, failure, seed), f"seed {seed}: {failure}"


@pytest.mark.parametrize(
    ("name", "failure"), [("members", "aL bL"), ("members and check-quorum", "aL bL"), ("the real server", "La bL")]
)
def test_check_quorum_makes_the_difference(name: str, failure: str):
    assert commits(LOGS[name], 3, failure) is (name in RECOVERING)


def column_in_chapter(folder: str, name: str) -> list[str]:
    page = (SOURCES / folder / "side-by-side.md").read_text("utf-8")
    section = page.partition("{#broken-links}")[2].partition("\n## ")[0]
    _, *rows = re.findall(r"(?m)^\| .+", section)
    return [row.split("|")[2 + COLUMNS.index(name)].strip(" *") for row in rows]


@pytest.mark.soak(in_ci=["ZAB"], covering="both languages, and a log other than Raft, which the tests above cover")
@pytest.mark.parametrize("name", COLUMNS)
def test_the_table_of_the_comparison_chapter_is_measured(name: str):
    outcomes = [commits(LOGS[name], servers, failure) for servers, failure in NAMED.values()]
    stalls = str(len(stalls_among_three(LOGS[name])))
    assert column_in_chapter("pages", name) == [*("commits" if each else "stalls" for each in outcomes), stalls]
    assert column_in_chapter("zh", name) == [*("能提交" if each else "停滞" for each in outcomes), stalls]
