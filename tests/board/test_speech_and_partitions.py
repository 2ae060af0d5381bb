"""A bubble on the far side of a partition would look as if its words had got through."""

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.terminal import draw_picture, picture
from consensus_lab.board.terminal.bubble import draw_bubble
from consensus_lab.scenarios.catalogue import scenario_files
from consensus_lab.scenarios.scenario import load_scenario

pytestmark = pytest.mark.long

PARTITIONED = [story for story, file in scenario_files().items() if "\npartition " in file.read_text("utf-8")]


@pytest.mark.sample("zab/trusts-the-election")
@pytest.mark.parametrize("story", PARTITIONED)
def test_a_bubble_stands_on_its_speakers_side(story, monkeypatch):
    places = []

    def note_and_draw(canvas, scene, place):
        places.append(place)
        draw_bubble(canvas, scene, place)

    monkeypatch.setattr(picture, "draw_bubble", note_and_draw)
    deck = deck_of(load_scenario(story).perform())
    split_slides = [slide for slide in map(deck.slide, range(deck.last + 1)) if slide.scene.sides]
    for slide in split_slides:
        for size in ((80, 17), (80, 20), (100, 22)):
            places.clear()
            drawing = draw_picture(slide, *size)
            tear_rows = [y for y, line in enumerate(drawing.plain().splitlines()) if "╲╱╲" in line]
            for place in places:
                speaker_rows = [spot.y for spot in drawing.spots if spot.what == place.mouth.bubble.speaker]
                rows = [place.area.top, *speaker_rows]
                assert not [y for y in tear_rows if min(rows) < y < max(rows)], drawing.plain()


def test_speech_that_moves_below_the_picture_does_not_push_out_the_event():
    slide = deck_of(load_scenario("three-phase-commit/quorum-partition").perform()).slide(5)
    text = draw_picture(slide, 80, 20).plain()
    assert "coordinator says:" in text
    assert "timer ran out" in text
