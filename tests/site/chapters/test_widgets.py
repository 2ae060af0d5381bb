"""Every position of every widget has a picture and a sentence, and every control changes something."""

import re

import pytest

from consensus_lab.site.build import SOURCES
from consensus_lab.site.pages import expand
from consensus_lab.site.sources import BuildFailed
from consensus_lab.site.widgets.figures import all_widgets, positions_of


def test_every_widget_is_on_a_page():
    pages = "".join(page.read_text("utf-8") for page in (SOURCES / "pages").glob("*.md"))
    assert set(re.findall(r"<!-- widget: ([\w-]+) -->", pages)) == set(all_widgets())


@pytest.mark.long
@pytest.mark.parametrize("name", sorted(all_widgets()))
def test_every_control_changes_the_picture_somewhere(name):
    controls, shown = positions_of(name)
    assert all(slide.sentence for slide in shown.values())
    for place, control in enumerate(controls):
        pictures: dict[tuple, set[str]] = {}
        for position, slide in shown.items():
            pictures.setdefault(position[:place] + position[place + 1 :], set()).add(repr(slide.scene))
        assert max(map(len, pictures.values())) > 1, control.label


def test_a_widget_that_there_is_not_fails_the_build():
    with pytest.raises(BuildFailed, match=r"page.md, line 1: a widget is one of .*outage.*; not 'outrage'"):
        expand("<!-- widget: outrage -->\n", "page.md")


def test_a_leader_that_waits_for_every_disk_has_no_tally_that_says_enough():
    scene, sentence = all_widgets()["commit-rule"].show(disks=3, fault="follower")
    assert sentence.startswith("Stuck")
    assert not any(card.standing.tally for card in scene.cards)


def test_the_outcome_of_a_transaction_has_no_speech_and_no_alarm():
    _, slides = positions_of("crash-in-two-phases")
    assert any(slide.scene.brief_alarm for slide in slides.values())
    assert not any(slide.scene.bubble or slide.scene.drawn_alarm for slide in slides.values())


def test_a_disconnected_client_is_said_to_get_its_event_later():
    shown = all_widgets()["which-events"].show(watch="exists", change="create", away=True)
    assert "NodeCreated when it reconnects" in shown.sentence
