"""The pictures of every story, wide and narrow, in both languages: all text is whole and legible, and nothing jumps."""

from xml.etree import ElementTree

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.svg import NARROW, WIDE, svg
from consensus_lab.board.svg.export import export_deck, slides_of
from consensus_lab.language.catalogue import speaking
from consensus_lab.scenarios.catalogue import scenario_files
from consensus_lab.scenarios.scenario import load_scenario
from tests.board.svg.reading import cut_words, faults_of, places_of

pytestmark = pytest.mark.long


@pytest.mark.sample(every=48)
@pytest.mark.parametrize("story", scenario_files())
def test_all_text_is_whole_inside_and_apart_and_nothing_jumps(story):
    performance = load_scenario(story).perform()
    for code in ("en", "zh"):
        with speaking(code):
            slides = slides_of(deck_of(performance))
            for size in (WIDE, NARROW):
                assert [fault for slide in slides for fault in faults_of(slide, size)] == []
                assert {word for slide in slides for word in cut_words(slide, size) if code == "en"} == set()
                roots = [ElementTree.fromstring(svg(slide, size)) for slide in slides]
                assert len({root.get("height") for root in roots}) == 1
                places = {
                    (type(s.scene.board.body), *p)
                    for s, r in zip(slides, roots, strict=True)
                    for p in places_of(r).items()
                }
                assert len(places) == len({place[:2] for place in places}), "each node keeps its place"


def test_an_export_leads_from_steps_to_rounds_and_back():
    performance = load_scenario("paxos/value-adopted").perform()
    deck = deck_of(performance)
    whole = export_deck(deck)
    assert len(whole["round_of"]) == len(performance.trace) + 1
    assert all(whole["rounds"][at]["cursor"] >= step for step, at in enumerate(whole["round_of"]))
    asked = {one["cursor"]: one["question"]["question"] for one in whole["rounds"] if one["question"]}
    assert asked == {after: poll.question for after, poll in performance.polls.items()}
    assert export_deck(deck, 5)["rounds"] == whole["rounds"][5:]
