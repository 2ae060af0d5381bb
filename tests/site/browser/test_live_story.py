"""A figure that was taken over goes on as the reader chooses, and shows what the built figure shows."""

from __future__ import annotations

from typing import Any

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import speak
from consensus_lab.scenarios.spacetime import export
from consensus_lab.site.browser import questions
from consensus_lab.site.browser.live_story import as_written
from consensus_lab.site.build import SOURCES
from consensus_lab.site.laboratory import sentences_in
from tests.site.browser.asking import END, START, ask, choices, offered, opened, searched, source
from tests.site.chosen_stories import FAMILIES, OF_EACH_FAMILY, OF_EACH_SUBJECT
from tests.site.menu import stories_in

COMMITS = "two-phase-commit/commits"
FIGURES = stories_in(SOURCES / "pages")


def edit_and_search(story: str, steps: int | None) -> Any:
    """Replay with the first rule of the editor as it is, and check every schedule from there."""
    rules = list(as_written(story)[1])
    told = opened(story, steps, {rule: source(story, rule) for rule in rules[:1]})
    assert (told.get("wrong"), told["stopped"], told["differs"]) == (None, None, None)
    assert told["rules"]
    assert searched(told, END, states=5).get("ruling") in ("proved", "falsified", "not falsified", "not judged")
    assert offered(told, END)
    return told


@pytest.mark.parametrize("story", FIGURES)
@pytest.mark.soak(in_ci=OF_EACH_SUBJECT, covering="each subject, and the usual kinds of faults")
def test_every_figure_can_be_taken_over(story: str) -> None:
    """A search is hardest to begin where a link is cut or a node is paused."""
    verbs = [step.choice.verb for step in as_written(story)[0].trace]
    edit_and_search(story, next((at for at, verb in enumerate(verbs, 1) if verb in ("cut", "partition", "pause")), 1))


@pytest.mark.soak(in_ci=OF_EACH_FAMILY, covering=FAMILIES)
@pytest.mark.parametrize("story", FIGURES)
def test_every_figure_can_be_taken_over_at_its_end(story: str) -> None:
    told = edit_and_search(story, None)
    fault = next(offer["choice"] for offer in offered(told, END) if offer["verb"] in ("crash", "recover"))
    assert choices(ask("take", run=told["run"], place=END, choice=fault))[-1] == fault
    assert "wrong" not in ask("take", run=told["run"], place=END, choice=None)


@pytest.mark.parametrize("story", [COMMITS, "paxos/promise-forgotten", "paxos/value-adopted"])
def test_a_story_that_is_taken_over_has_the_same_steps_and_rounds(story: str) -> None:
    """Also where only a question ends a round. The question itself is not asked again."""
    performance, told = as_written(story)[0], opened(story)
    assert told["stopped"] is None
    assert told["data"]["frames"] == export(performance)["frames"]
    assert not any(one["question"] for one in told["deck"]["rounds"])
    deck, live = deck_of(performance), questions._stories["story"].runs[0].deck
    assert [live.slide(at).scene for at in range(live.last + 1)] == [deck.scene(at) for at in range(deck.last + 1)]


@pytest.mark.parametrize("place", [{"round": 2}, {"step": 2}])
def test_a_choice_in_the_middle_begins_a_branch_and_leaves_the_story_alone(place: dict[str, int]) -> None:
    told = opened(COMMITS)
    at_the_end = offered(told, END)
    branch = ask("take", run=told["run"], place=place, choice="pause p1")
    assert branch["run"] != told["run"]
    assert choices(branch)[branch["place"]["step"] - 1 :] == ["pause p1"]
    assert offered(told, END) == at_the_end
    assert "resume it" in [offer["words"] for offer in offered(branch, {"round": branch["place"]["round"]})]


def test_a_branch_begins_in_the_very_state_that_a_round_shows() -> None:
    """Rounds sort the steps, so that state need not be one of the recorded run."""
    opened("paxos/value-adopted")
    run = questions._stories["story"].runs[0]
    for at in range(run.deck.last + 1):
        world, shown = run.after(run.way_to({"round": at})), run.deck.world(at)
        assert (world.processes, len(world.network.flight)) == (shown.processes, len(shown.network.flight))


@pytest.mark.parametrize("by", ["round", "step"])
def test_a_run_goes_on_by_itself_until_nothing_can_happen(by: str) -> None:
    told = last = opened(COMMITS, 0)
    places = []
    while "run" in (told := ask("take", run=told["run"], place={by: 10_000}, choice=None)):
        places.append((last := told)["place"][by])
    assert places == list(range(1, len(places) + 1))
    assert (len(places) < len(choices(last))) == (by == "round")
    assert last["run"] == 0
    assert "no timers are running" in told["nothing"]
    assert "deliver coordinator -> p2 Commit(T1)" in choices(last)


def test_menus_speak_plain_words() -> None:
    words = {offer["words"] for offer in offered(opened(COMMITS, 2), END)}
    assert {"crash it", "crash it while its new record is half written", "lose it", "pause it"} <= words
    assert "cut coordinator off from p1 and p2" in words
    assert not [each for each in words if "torn" in each or "keeping" in each or "->" in each]


def test_a_network_of_many_nodes_can_be_split_too() -> None:
    offers = offered(opened("paxos/value-adopted", 0), START)
    split = next(offer["choice"] for offer in offers if offer["words"].startswith("cut a1 off"))
    assert "a1 -> p1" in ask("take", run=0, place={"step": 0}, choice=split)["data"]["frames"][0]["cuts"]


def test_a_message_on_a_connection_is_lost_with_it() -> None:
    told = opened("zab/normal", 0)
    found = ask("offers", run=told["run"], place=START)
    losing = {offer["message"]: offer["choice"] for offer in found["offers"] if "message" in offer and offer["fault"]}
    assert set(losing) == {message["id"] for message in found["flight"]} != set()
    assert ask("take", run=0, place={"step": 0}, choice=next(iter(losing.values())))["data"]["frames"][-1]["lost"]


def test_a_client_of_zookeeper_can_be_made_to_ask_something() -> None:
    told = opened("zookeeper/four-kinds-of-znode", 0)
    asking = {offer["words"]: offer["choice"] for offer in offered(told, START) if offer.get("node") == "c2"}
    ask("take", run=0, place=END, choice=asking["c2 asks to create the node /new"])
    assert any(
        each.startswith("deliver c2 -> zk Create") for each in choices(ask("take", run=0, place=END, choice=None))
    )
    assert "Fly" in ask("take", run=0, place=END, choice="submit c2 Fly('/moon')")["wrong"]


def test_an_error_of_ours_is_a_sentence_that_blames_nobody(monkeypatch: pytest.MonkeyPatch) -> None:
    told = opened(COMMITS, 0)

    def fail(*arguments: Any) -> None:
        raise ValueError("oh")

    monkeypatch.setattr("consensus_lab.site.browser.live_story.search", fail)
    assert searched(told, START) == {"wrong": "The simulator could not do this (ValueError: oh).", "line": None}


@pytest.mark.long
def test_the_sentences_of_an_answer_are_in_the_readers_language() -> None:
    """With the catalogues that the site has for the simulator. Choices and names stay as they are."""
    with speaking("zh"):
        speak(sentences_in("zh"), "zh")
        told = opened(COMMITS, 0)
        words = [offer["words"] for offer in offered(told, START)]
        found = searched(told, START)
        frame = ask("take", run=0, place={"step": 0}, choice=None)["data"]["frames"][0]
    assert frame["choice"] == "submit coordinator Begin(T1)"
    assert (found["ruling"], found["headline"]) == ("proved", "在这个范围内已证明")
    assert [each for each in (*words, *found["details"], *frame["captions"]) if each.isascii()] == []
