"""A figure that was taken over goes on as the reader chooses, and shows what the built figure shows."""

import re
from typing import Any

import pytest

from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.board.lectures import lecture_files
from consensus_lab.language.catalogue import speaking
from consensus_lab.language.sentences import speak
from consensus_lab.narrator.steps import sentence
from consensus_lab.scenarios.spacetime import export
from consensus_lab.site.browser import questions
from consensus_lab.site.browser.live_story import as_written
from consensus_lab.site.build import SOURCES
from consensus_lab.site.laboratory import sentences_in
from consensus_lab.site.lectures import lecture_page, slides_file_of
from tests.site.browser.asking import END, START, ask, choices, offered, opened, run_of, searched, source
from tests.site.chosen_stories import FAMILIES, OF_EACH_FAMILY, OF_EACH_SUBJECT
from tests.site.menu import stories_in
from tests.site.packed_scripts import data_in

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


@pytest.mark.soak(
    in_ci=[*OF_EACH_FAMILY, "copies/two-writers"], covering=f"{FAMILIES}, and a crash that loses messages"
)
@pytest.mark.parametrize("story", FIGURES)
def test_every_figure_can_be_taken_over_at_its_end(story: str) -> None:
    told = edit_and_search(story, None)
    fault = next(offer["choice"] for offer in offered(told, END) if offer["verb"] in ("crash", "recover"))
    taken = choices(ask("take", run=told["run"], place=END, choice=fault))[-1]
    # A crash also loses the node's messages that were never drawn, and its step then names them.
    assert re.fullmatch(rf"{re.escape(fault)}( reaching nobody| losing( \w+:\d+)+)?", taken)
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
    (pause,) = choices(branch)[branch["place"]["step"] - 1 :]
    assert pause == ("pause p1 holding coordinator:1" if "round" in place else "pause p1")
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


def at_the_votes_of_three_phase_commit() -> dict[str, int]:
    """Take the story over, and return the round after which a PreCommit is in flight that no picture has shown."""
    deck = run_of(opened("three-phase-commit/commits")).deck
    in_flight = [str(deck.world(at).network.flight) for at in range(deck.last + 1)]
    return {"round": next(at for at, messages in enumerate(in_flight) if "PreCommit" in messages)}


def played_on(told: Any, rounds: int) -> Any:
    for _ in range(rounds):
        further = ask("take", run=told["run"], place=END, choice=None)
        told = told if "nothing" in further else further
    return told


def outcomes(told: Any) -> set[str]:
    return {type(value).__name__ for _, value in run_of(told).steps[-1].world.decisions}


def test_a_crash_on_the_board_loses_what_was_never_drawn_and_its_link_opens_the_same_run() -> None:
    crashed = ask("take", run=0, place=at_the_votes_of_three_phase_commit(), choice="crash coordinator")
    new_round = crashed["deck"]["rounds"][crashed["place"]["round"] - crashed["deck"]["first"]]
    assert "PreCommit" in lead_of(new_round)
    told = played_on(crashed, rounds=12)
    assert outcomes(told) == {"Abort"}

    seen = run_of(told)
    reopened = run_of(ask("open", story="three-phase-commit/commits", **ask("way", run=told["run"], place=END)))
    assert [(step.choice, step.now) for step in reopened.steps] == [(step.choice, step.now) for step in seen.steps]
    assert headlines_of(reopened.deck) == headlines_of(seen.deck)


def lead_of(exported_round: Any) -> str:
    """The bold part of a round's caption, which `captionOf` in board.js chooses in the same way."""
    caption = exported_round.get("caption")
    return caption["lead"] if caption else exported_round.get("headline", exported_round["sentence"])


def headlines_of(deck: Deck) -> list[str]:
    return [deck.headline(at) for at in range(deck.last + 1)]


def test_a_crash_spares_the_messages_in_a_stored_link_in_the_diagram_and_under_crash_while_sending() -> None:
    place = at_the_votes_of_three_phase_commit()
    way = ask("way", run=0, place=place)
    [old_crash] = [each for each in offered({"run": 0}, place) if each["choice"] == "crash coordinator reaching p1 p2"]
    assert old_crash["words"].startswith("crash while sending")
    assert not old_crash["fine"]
    assert outcomes(played_on(ask("take", run=0, place=place, choice=old_crash["choice"]), rounds=12)) == {"Commit"}
    in_diagram = ask("take", run=0, place={"step": len(way["taken"])}, choice="crash coordinator")
    assert choices(in_diagram)[-1] == "crash coordinator"

    way["taken"].append(("crash coordinator", None))
    for version in (1, 2, 3, 4):
        stored = ask("open", story="three-phase-commit/commits", version=version, **way)
        assert choices(stored)[-1] == "crash coordinator"
        assert outcomes(played_on(stored, rounds=12)) == {"Commit"}


def test_each_step_of_a_branch_has_its_own_caption() -> None:
    told = played_on(ask("take", run=opened(COMMITS)["run"], place={"round": 2}, choice="crash p2"), rounds=3)
    run = run_of(told)
    data = ask("view", run=told["run"], place={"step": len(run.steps)})["data"]
    after_so_many_steps = [*(frame["captions"] for frame in data["frames"]), data["closing"]]
    own_steps = run.steps[run.narrated :]
    assert after_so_many_steps[run.narrated + 1 :] == [[sentence(step)] for step in own_steps]
    assert after_so_many_steps[run.narrated] == run.telling.captions.get(run.narrated, [])


def test_a_branch_says_which_event_of_its_story_will_not_happen() -> None:
    crashed = ask("take", run=opened("paxos/value-adopted")["run"], place={"round": 4}, choice="crash a3")
    told = played_on(crashed, rounds=6)
    rounds = ask("view", run=told["run"], place=crashed["place"])["deck"]["rounds"]
    assert len([each for each in rounds if "p1 crashes" in lead_of(each)]) == 1


@pytest.mark.parametrize("name", lecture_files())
@pytest.mark.soak(in_ci=["lecture/two-phase-commit"], covering="what-ifs of a story and of a free board")
def test_a_prepared_what_if_goes_on_live_from_the_round_that_its_slide_shows(name: str) -> None:
    for slide in slides_of_lecture(name):
        for what_if in slide["what_ifs"]:
            [run] = slide["runs"]
            told = ask("open", **run.get("start", {"story": run.get("story")}))
            request = {"place": {"round": what_if["at"]}, "actions": what_if["actions"]}
            last = len(what_if["rounds"]) - 1
            for shown in (1, last):
                live = ask("what if", run=told["run"], shown=shown, **request)
                live_round = live["deck"]["rounds"][live["place"]["round"] - live["deck"]["first"]]
                prepared_round = what_if["rounds"][shown]
                assert live_round["cursor"] == prepared_round["cursor"], what_if["question"]
                assert lead_of(live_round) == lead_of(prepared_round), what_if["question"]


def slides_of_lecture(name: str) -> Any:
    script = lecture_page(name).files[slides_file_of(name)]
    return data_in(script)


def test_a_new_proposer_ends_the_story_and_a_caption_says_so_also_in_its_link() -> None:
    run = opened("paxos/value-adopted")["run"]
    newcomer = list(ask("offers", run=run, place={"round": 2})["receivers"])[-1]
    told = played_on(ask("experiment", run=run, place={"round": 2}, text="pizza", node=newcomer), rounds=2)
    assert told["saved"]["origin"]["changes"]
    seen = headlines_of(run_of(told).deck)
    reopened = ask("open", story="paxos/value-adopted", **ask("way", run=told["run"], place=END))
    for headlines in (seen, headlines_of(run_of(reopened).deck)):
        assert len([each for each in headlines if "will not happen: p1 crashes" in each]) == 1


def test_a_new_branch_keeps_the_rounds_of_deliveries_that_were_chosen_by_hand() -> None:
    told = opened("two-phase-commit")
    for choice in (
        "submit coordinator Begin(T1)",
        *(f"deliver coordinator -> {to} VoteRequest(T1)" for to in ("p1", "p2")),
    ):
        told = ask("take", run=told["run"], place=END, choice=choice)
    place = told["place"]
    seen = headlines_of(run_of(told).deck)
    played_on(told, rounds=2)
    branch = ask("take", run=told["run"], place={"round": place["round"]}, choice="pause p1")
    assert branch["run"] != told["run"]
    assert headlines_of(run_of(branch).deck)[:-1] == seen
