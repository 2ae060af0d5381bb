"""The opening tour: a real run with one sentence per click, in which the visitor acts."""

import re

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.focus.words import MOST_LINES, lines_of
from consensus_lab.board.tour import tour_scenario, tour_stops
from consensus_lab.board.tour_story import tour_paths
from consensus_lab.language.catalogue import speaking
from consensus_lab.plugins.catalogue import scenario_files

pytestmark = pytest.mark.long

JARGON = ("term", "AppendEntries", "RequestVote", "heartbeat", "no-op", "epoch")


def test_each_click_has_one_sentence_without_jargon():
    for slide, _ in tour_stops():
        assert re.fullmatch(r"[^.]+\.", slide.sentence), slide.at
        bubble = slide.scene.bubble
        facts = [fact.text for card in slide.scene.cards for fact in card.standing.facts]
        words_in_sight = " ".join([slide.sentence, *facts, *((bubble.text, bubble.name) if bubble else ())])
        assert not [word for word in JARGON if word in words_in_sight], slide.at


def test_the_visitor_makes_every_request_fault_and_repair():
    actions = [stop.action.choice for stop in tour_stops() if stop.action]
    steps = tour_scenario().perform().trace
    happens_by_itself = ("deliver", "sync", "fire", "drop")  # a message is dropped at a cut link
    assert actions == [step.choice for step in steps if step.choice.verb not in happens_by_itself]
    assert {"submit", "crash", "partition"} <= {choice.verb for choice in actions}


def test_the_server_that_the_visitor_crashes_is_the_leader():
    deck = deck_of(tour_scenario().perform())
    [(at, crash)] = [(slide.at, act.choice) for slide, act in tour_stops() if act and act.choice.verb == "crash"]
    assert deck.world(at).processes[crash.node].state.name == "LEADER"


def test_all_logs_end_with_a_and_c():
    servers = tour_scenario().perform().end.processes.values()
    assert [[entry.command for entry in server.log] for server in servers] == [[b"A", b"C"]] * 5


def test_each_stop_is_focused():
    for slide, _ in tour_stops():
        assert all(len(lines_of(card)) <= MOST_LINES for card in slide.scene.cards), slide.at
        assert all(arrow.is_faint for arrow in slide.scene.arrows if arrow.is_earlier), slide.at


def test_the_words_and_the_tally_agree_with_the_last_answer():
    committed, repaired = (stop.slide.scene for stop in tour_stops()[-2:])
    cards = {card.name: card for card in committed.cards}
    assert (committed.bubble.text, cards["client"].badge.text) == ("C is saved.", "C is saved")
    assert cards["s3"].standing.tally.counted == ("s3", "s4", "s5")
    assert not any(card.standing.tally for card in repaired.cards)


def test_it_speaks_chinese():
    with speaking("zh"):
        stops = tour_stops()
    texts = [stop.slide.sentence for stop in stops] + [stop.action.label for stop in stops if stop.action]
    assert [text for text in texts if text.isascii()] == []


def test_each_path_begins_with_a_story():
    assert len(tour_paths()) == 3
    assert set(tour_paths().values()) <= set(scenario_files())
