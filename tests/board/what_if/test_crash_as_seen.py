"""A viewer's crash happens as the picture shows it: the node's messages survive exactly if they have been drawn."""

from collections.abc import Callable

import pytest

from consensus_lab.board.branches import crash_as_seen
from consensus_lab.kernel import Links
from consensus_lab.plugins.catalogue import scenario_files
from consensus_lab.scenarios.saved_scenario import scenario_text, story
from consensus_lab.sim import Crash, Impossible, Recover
from consensus_lab.sim.faults import CrashLosing, sent_by, similar_crash
from consensus_lab.sim.reading import BadChoice, read_choice
from consensus_lab.tui.board import menus, what_if
from consensus_lab.tui.board.model import BoardModel
from consensus_lab.tui.opening import open_session
from tests.board.named_stories import ONE_OF_EACH_PROTOCOL
from tests.board.what_if.two_properties import Survey
from tests.tui.board.test_losing import choose, story_at
from tests.tui.screens import session_of
from tests.tui.toy import toy

STORIES_IN_CI = [
    *ONE_OF_EACH_PROTOCOL,
    "two-phase-commit/one-votes-no",
    "two-phase-commit/paxos-commit",
    "three-phase-commit/commits",
    "three-phase-commit/backup-crashes",
    "paxos/value-adopted",
    "paxos/combined-servers",
    "zab/one-write",
]


@pytest.mark.soak(in_ci=STORIES_IN_CI, covering="each protocol, and several stories of those that are taught first")
@pytest.mark.parametrize("name", scenario_files())
def test_exactly_the_drawn_messages_of_a_crashed_node_can_arrive(name, amount):
    survey = Survey(name).check_crashes(every=amount(3, soak=1))
    assert not survey.failures, "\n".join(survey.failures)


def test_the_survey_refutes_a_crash_that_spares_every_message(monkeypatch):
    monkeypatch.setattr("consensus_lab.tui.board.model.as_seen", lambda deck, at, choice, details: choice)
    failures = Survey("three-phase-commit/commits").check_crashes().failures
    assert any("PreCommit" in failure and "never drawn" in failure for failure in failures)


def entry(menu: menus.Menu, text: str) -> menus.Offer:
    return next(offer for offer in menu.entries if offer.text.startswith(text))


def type_line(model: BoardModel, text: str) -> None:
    what_if.line(model).read(text, "coordinator")


def decisions(model: BoardModel) -> dict[str, str]:
    model.end()
    return {node: type(value).__name__ for node, value in model.world.decisions if node != "coordinator"}


WAYS_TO_CRASH: dict[str, Callable[[BoardModel], None]] = {
    "the key c": lambda model: choose(model, entry(menus.crashes(model), "crash coordinator")),
    "a click": lambda model: choose(model, entry(menus.of_node(model, "coordinator"), "crash coordinator")),
    "a typed line": lambda model: type_line(model, "crash coordinator"),
    "the palette": lambda model: model.take(Crash("coordinator")),
}


@pytest.mark.parametrize("shows_diagram", [False, True])
@pytest.mark.parametrize("way", WAYS_TO_CRASH)
def test_3pc_aborts_if_its_coordinator_crashes_after_the_votes(way, shows_diagram):
    model = story_at("three-phase-commit/commits", 3)
    model.shows_diagram = shows_diagram
    WAYS_TO_CRASH[way](model)
    assert "The PreCommit to p1 and p2 is lost." in model.deck.headline(model.at)
    assert decisions(model) == {"p1": "Abort", "p2": "Abort"}


def test_the_last_way_to_crash_while_sending_spares_every_message():
    model = story_at("three-phase-commit/commits", 3)
    flight = model.world.network.flight
    receivers = entry(menus.of_node(model, "coordinator"), "crash while sending").choice
    assert [offer.text for offer in receivers.entries] == ["p1", "p2", "nobody", "p1 and p2"]
    choose(model, receivers.entries[-1])
    assert model.world.network.flight == flight
    assert decisions(model) == {"p1": "Commit", "p2": "Commit"}


def test_a_crash_that_costs_the_disk_loses_the_undrawn_messages_too():
    model = story_at("two-phase-commit/one-votes-no", 4)
    choose(model, entry(menus.disks(model), "coordinator"))
    assert in_flight(model, "coordinator") == [("p3", "VoteRequest")]


def test_a_crash_at_an_open_question_loses_what_the_question_does_not_draw():
    model = BoardModel(open_session("paxos/value-adopted"))
    model.end()
    assert model.asking is not None
    expected = {node: crash_as_seen(model.deck, model.at, node) for node in model.world.processes}
    node = next(node for node in expected if sent_by(node, model.world.network))
    model.take(Crash(node))
    assert (model.asking, model.deck.steps[-1].choice) == (None, expected[node])


def in_flight(model: BoardModel, node: str) -> list[tuple[str, str]]:
    return [(envelope.to, type(envelope.message).__name__) for envelope in sent_by(node, model.world.network)]


def test_a_drawn_message_survives_beside_an_undrawn_one_on_its_link():
    model = story_at("two-phase-commit/one-votes-no", 4)
    assert in_flight(model, "coordinator") == [("p3", "VoteRequest"), ("p1", "Abort"), ("p3", "Abort")]
    model.take(Crash("coordinator"))
    assert in_flight(model, "coordinator") == [("p3", "VoteRequest")]
    sentence = model.deck.sentence(model.at)
    assert "The VoteRequest to p3 is still in flight." in sentence
    assert "The Abort to p1 and p3 is lost." in sentence

    text = scenario_text("Saved", model.deck.start, model.deck.steps)
    assert "crash coordinator losing p1:1 p3:2" in text
    saved = story(text, "saved.txt").perform()
    assert [step.choice for step in saved.trace] == [step.choice for step in model.deck.steps]


def test_with_details_a_message_survives_that_only_the_details_draw():
    survivors = {}
    for details in (False, True):
        model = story_at("two-phase-commit/one-votes-no", 3)
        model.details = details
        model.take(Crash("p1"))
        survivors[details] = in_flight(model, "p1")
    assert survivors == {False: [], True: [("coordinator", "Yes")]}


def test_the_lost_message_is_named_if_the_viewer_makes_the_crash_that_the_story_has_next():
    model = story_at("three-phase-commit/decides-after-a-restart", 3)
    model.take(Crash("p1"))
    assert "The PreAck to the coordinator is lost." in model.deck.headline(model.at)


def test_a_message_to_itself_does_not_wait_for_the_restart():
    model = story_at("two-phase-commit/paxos-commit", 5)
    assert ("b1", "Accepted") in in_flight(model, "b1")
    model.take(Crash("b1"))
    model.take(Recover("b1"))
    assert ("b1", "Accepted") not in in_flight(model, "b1")


def test_it_holds_for_a_protocol_that_the_board_has_never_seen():
    model = BoardModel(session_of(toy(3, Links.BAG), steps=40))
    deck = model.deck
    crashes = [(at, node) for at in range(deck.last + 1) for node in deck.world(at).processes]
    at, node = next((at, node) for at, node in crashes if crash_as_seen(deck, at, node) != Crash(node))
    model.show(at)
    count_before = len(in_flight(model, node))
    model.take(Crash(node))
    assert len(in_flight(model, node)) < count_before


@pytest.mark.parametrize(
    ("name", "at", "line", "error", "reason"),
    [
        ("two-phase-commit/one-votes-no", 4, "crash coordinator losing p3:3", Impossible, "no message number 3"),
        ("two-phase-commit/one-votes-no", 4, "crash coordinator losing p9:1", Impossible, "in flight to p9"),
        ("two-phase-commit/one-votes-no", 4, "crash coordinator losing p3", BadChoice, "losing NODE:PLACE"),
        ("two-phase-commit/one-votes-no", 4, "crash coordinator losing", BadChoice, "losing NODE:PLACE"),
        ("zab/one-write", 2, "crash n3 losing n1:1", Impossible, "FIFO"),
    ],
)
def test_a_line_that_loses_single_messages_is_refused_with_its_reason(name, at, line, error, reason):
    with pytest.raises(error, match=reason):
        read_choice(line, story_at(name, at).world)


def test_a_replay_on_other_rules_loses_those_of_the_named_messages_that_exist():
    world = story_at("two-phase-commit/one-votes-no", 4).world
    crash = CrashLosing("coordinator", lost=(("p1", 1), ("p2", 1)))
    assert similar_crash(crash, world) == CrashLosing("coordinator", lost=(("p1", 1),))
    assert similar_crash(CrashLosing("coordinator", lost=(("p2", 1),)), world) == Crash("coordinator")
