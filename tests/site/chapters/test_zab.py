"""The results that the chapters on ZAB and on the three logs state are those of real runs."""

import re
from pathlib import Path

import pytest

from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.protocols import zab
from consensus_lab.protocols.zab.teaching.widgets import WAITING, commit_rule, joining
from consensus_lab.site.workbench.step_markers import story_in_marker

COURSE = Path(__file__).parents[3] / "site"


def markers(folder: str, page: str) -> list[str]:
    return re.findall(r"<!-- (.+) -->", (COURSE / folder / f"{page}.md").read_text("utf-8"))


@pytest.mark.parametrize("page", ["election", "zab"])
def test_every_story_is_a_figure(page):
    shown = set()
    for marker in markers("pages", page):
        kind, *arguments = marker.split()
        if kind == "trace:":
            shown.add(arguments[0])
        elif kind == "step:":
            shown.add(story_in_marker(tuple(arguments)))
    assert {name for name in scenario_files() if name.startswith(f"{page}/")} <= shown


def test_each_obvious_commit_rule_has_one_fault_that_breaks_it():
    outcomes = {
        (disks, fault): commit_rule.show(disks=disks, fault=fault).sentence.partition(":")[0]
        for disks in WAITING
        for fault in ("", "follower", "leader")
    }
    broken = {position: word for position, word in outcomes.items() if word in ("Lost", "Stuck")}
    assert broken == {(1, "leader"): "Lost", (3, "follower"): "Stuck"}


@pytest.mark.parametrize(
    ("rule", "ways"),
    [("cuts", "SNAP SNAP DIFF DIFF DIFF DIFF TRUNC TRUNC"), ("disk", "SNAP DIFF DIFF DIFF DIFF DIFF TRUNC TRUNC")],
)
def test_the_way_follows_the_last_zxid_across_the_window(rule, ways):
    runs = [joining(rule, last) for last in range(1, 9)]
    assert [type(run.opener).__name__ for run in runs] == ways.split()
    assert all(run.follower.replica == run.leader.replica for run in runs)


def test_a_leader_that_only_adds_leaves_a_longer_log_wrong():
    runs = {last: joining("adds", last) for last in range(1, 9)}
    assert [last for last, run in runs.items() if run.follower.replica != run.leader.replica] == [7, 8]


def test_the_window_has_the_length_that_the_page_names():
    window = zab.cast().processes["n1"].settings.commit_log_count
    assert f"{window} by default" in (COURSE / "pages" / "zab.md").read_text("utf-8")
    assert f"默认 {window} 条" in (COURSE / "zh" / "zab.md").read_text("utf-8")
