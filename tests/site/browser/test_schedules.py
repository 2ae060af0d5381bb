"""Every schedule of a figure is searched from what the reader sees, and the verdict claims no more than was judged."""

from __future__ import annotations

import pytest

from tests.site.browser.asking import END, START, changed, choices, opened, searched

COMMITS, PAUSED = "two-phase-commit/commits", "zookeeper/holder-paused"


def test_a_proof_says_its_bound_and_its_claims() -> None:
    found = searched(opened(COMMITS, 4), END)
    said = " ".join(found["details"])
    assert found["ruling"] == "proved"
    assert "crashed nodes: 1, lost messages: 0, cut links: 0, expired timers: 1; messages arrive in any order" in said
    assert "Judged: AC1" in said


def test_a_counterexample_is_one_more_run() -> None:
    found = searched(changed(COMMITS, "Coordinator.give_up", "Abort(", "Commit(", steps=0), START)
    frames = found["data"]["frames"]
    assert (found["ruling"], found["run"]) == ("falsified", 1)
    assert frames[-1]["violations"]
    assert all(frame["captions"] for frame in frames)


def test_behind_a_cut_link_consistent_copies_are_proved_and_available_ones_refuted() -> None:
    assert searched(opened("copies/partition-consistent", 1), END, losses=0, timeouts=0)["ruling"] == "proved"
    found = searched(opened("copies/partition-available", 1), END)
    assert found["headline"].endswith("[LATEST]")
    assert found["data"]["frames"][-1]["violations"]


def test_where_a_claim_is_violated_already_the_search_begins_at_the_start() -> None:
    found = searched(opened("copies/partition-available"), END)
    assert found["details"][0].startswith("Searched from the start")
    assert found["place"] == {"round": 0, "step": 0}


@pytest.mark.long
def test_the_search_finds_what_a_paused_holder_breaks_and_warns_if_its_bound_is_too_small() -> None:
    told = opened(PAUSED, 6)
    assert "pause c1" in choices(told)
    assert searched(told, END)["headline"].endswith("[FENCED]")
    assert "The story itself breaks FENCED" in searched(told, END, timeouts=0)["details"][0]


@pytest.mark.parametrize(("story", "place"), [("zookeeper/four-kinds-of-znode", START), (COMMITS, END)])
def test_nothing_is_called_proved_where_nothing_could_fail(story: str, place: dict[str, int]) -> None:
    found = searched(opened(story, 0 if place is START else None), place, crashes=0, timeouts=0)
    assert found["ruling"] == "not judged"
    assert found["headline"].startswith("Nothing was checked")


def test_a_search_that_ends_early_proves_nothing() -> None:
    found = searched(opened(COMMITS, 0), START, states=10)
    assert found["ruling"] == "not falsified"
    assert "the limit of 10 states" in found["details"][1]
