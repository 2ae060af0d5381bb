"""Every schedule of a figure is searched from what the reader sees, and the verdict claims no more than was judged."""

import re
from functools import partial

import pytest

from consensus_lab.check.trials import MOST_STATES, SURE_STATES
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.sim import World
from consensus_lab.site.browser import schedules
from consensus_lab.site.browser.live_story import as_written
from tests.site.browser.asking import END, START, changed, choices, opened, searched
from tests.site.chosen_stories import FAMILIES, OF_EACH_FAMILY

COMMITS, PAUSED = "two-phase-commit/commits", "zookeeper/holder-paused"
NINE_SERVERS = "election/groups"


def test_a_proof_says_its_bound_and_its_claims() -> None:
    found = searched(opened(COMMITS, 4), END)
    said = " ".join(found["details"])
    assert found["ruling"] == "proved"
    assert "crashed nodes: 1, lost messages: 0, cut links: 0, expired timers: 1; messages arrive in any order" in said
    assert "Judged: AC1" in said


def test_a_verdict_advises_no_option_of_the_command_line() -> None:
    found = searched(opened(COMMITS, 4), END, crashes=1, losses=0, timeouts=1)
    assert "Not tried: any step that sends a message while too many equal ones are in flight." in found["details"]


def test_a_counterexample_is_one_more_run() -> None:
    found = searched(changed(COMMITS, "Coordinator.give_up", "Abort(", "Commit(", steps=0), START)
    frames = found["data"]["frames"]
    assert (found["ruling"], found["run"]) == ("falsified", 1)
    assert frames[-1]["violations"]
    assert all(frame["captions"] for frame in frames[1:])
    assert found["data"]["closing"][1:] == [found["headline"]]


def test_behind_a_cut_link_consistent_copies_are_proved_and_available_ones_refuted() -> None:
    assert searched(opened("copies/partition-consistent", 1), END, losses=0, timeouts=0)["ruling"] == "proved"
    found = searched(opened("copies/partition-available", 1), END)
    assert found["headline"].startswith("Stale read: ")
    assert found["data"]["frames"][-1]["violations"]


def test_where_a_claim_is_violated_already_the_search_begins_at_the_start() -> None:
    found = searched(opened("copies/partition-available"), END)
    assert found["details"][0].startswith("Searched from the start")
    assert found["place"] == {"round": 0, "step": 0}


@pytest.mark.long
def test_the_search_finds_what_a_paused_holder_breaks_and_warns_if_its_bound_is_too_small() -> None:
    told = opened(PAUSED, 6)
    assert "pause c1" in choices(told)
    assert searched(told, END)["headline"].startswith("Stale write: ")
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


@pytest.fixture
def slowest_laptop(monkeypatch: pytest.MonkeyPatch) -> None:
    """Its time is up at once, so only counts decide how far a search gets."""
    monkeypatch.setattr(schedules, "LONGEST_SEARCH", 0.0)


def by_default(name: str) -> schedules.Finding:
    performance, _ = as_written(name)
    bound = {kind["name"]: kind["count"] for kind in schedules.usual_bound(performance)}
    return schedules.search(performance, World.of(performance.scenario.cast), [], bound, lambda _: None)


@pytest.mark.long
@pytest.mark.usefixtures("slowest_laptop")
@pytest.mark.parametrize("name", [COMMITS, "two-phase-commit/vote-times-out", "paxos/one-proposer"])
def test_the_first_figures_are_proved_on_the_slowest_laptop(name: str) -> None:
    assert by_default(name).ruling == "proved"


@pytest.mark.soak(in_ci=OF_EACH_FAMILY, covering=FAMILIES)
@pytest.mark.usefixtures("slowest_laptop")
@pytest.mark.parametrize("name", list(scenario_files()))
def test_the_default_check_of_every_figure_has_a_result_within_a_count_of_states(name: str) -> None:
    found = by_default(name)
    if name == NINE_SERVERS:
        # The first steps alone can come in so many orders that no search gets anywhere, and the verdict must say so.
        assert (found.ruling, found.headline) == ("not falsified", "not falsified within this budget, and not proved")
        assert found.states < 2 * MOST_STATES
        return
    assert "budget" not in found.headline
    assert "could not fail" not in found.headline
    assert not found.headline.startswith("not judged"), found.details
    # A search looks at its limits between batches of states. In `zab/storm`, one batch adds more than SURE_STATES.
    assert found.states < 3 * SURE_STATES


def test_a_story_whose_bug_needs_many_timeouts_gets_them_and_no_other_story_does() -> None:
    def timeouts(name: str) -> tuple[int, int]:
        setting = schedules.usual_bound(as_written(name)[0])[-1]
        return setting["count"], setting["most"]

    assert "FULL-TIMEOUT" in by_default("zookeeper/expired-too-early").headline
    assert by_default("zookeeper/expired-too-early").ruling == "falsified"
    assert timeouts("zookeeper/expired-too-early") == (6, 6)  # The page lowers a count that exceeds the most.
    assert timeouts("zookeeper/dead-master-stays") == (1, 3)


def test_the_length_that_a_search_vouches_for_is_less_than_that_of_the_counterexample(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    performance, _ = as_written("two-phase-commit/aborts-alone")
    bound = {kind["name"]: kind["count"] for kind in schedules.usual_bound(performance)}
    search = partial(schedules.search, performance, World.of(performance.scenario.cast), [], on_progress=lambda _: None)
    shortest = search(bound=bound).counterexample
    assert shortest
    walked = search(bound=bound | {"states": 3_000})
    assert walked.counterexample
    assert "A random walk found this run, after the search had ended at the limit of 3,000 states." in walked.details

    monkeypatch.setattr("consensus_lab.check.trials.after_walks", lambda exploration, verdict, *_: verdict)
    for states in (100, 1_000, 3_000):
        said = re.match(r"No schedule of up to (\d+) steps", search(bound=bound | {"states": states}).headline)
        assert said
        assert int(said[1]) < len(shortest[1])
