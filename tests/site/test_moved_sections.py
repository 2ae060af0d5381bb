"""An old anchor leads to its section's new place. test_released_anchors.py checks that no released one is lost."""

import re

import pytest

from consensus_lab.language.catalogue import speaking
from consensus_lab.site import handouts
from consensus_lab.site.chapters import chapters
from consensus_lab.site.edition import Edition
from consensus_lab.site.pages import MARKER, marker_text
from consensus_lab.site.publishing.contents import Contents
from consensus_lab.site.publishing.repository import PLACEHOLDER
from consensus_lab.site.sources import metadata_of
from tests.site.test_chinese_pages import CHINESE, ENGLISH, NAMES, headings, read


def has_anchor(text: str, anchor: str) -> bool:
    return anchor in [name for _, name in headings(text)] or f'id="{anchor}"' in text


def test_a_moved_anchor_has_left_its_page_and_has_a_target():
    for name in NAMES:
        text = read(ENGLISH, name)
        for old_anchor, target in metadata_of(text).get("moved", {}).items():
            assert not has_anchor(text, old_anchor), (name, old_anchor)
            page, _, anchor = target.partition("#")
            lesson = handouts.lessons_by_page().get(page.removesuffix(".md"))
            new_text = handouts.page(lesson) if lesson else read(ENGLISH, page)
            if anchor and not MARKER.search(new_text):  # A marker adds anchors that only a build can tell.
                assert has_anchor(new_text, anchor), (name, target)


@pytest.mark.parametrize("folder", [ENGLISH, CHINESE], ids=["en", "zh"])
def test_a_figure_that_has_left_its_page_keeps_both_of_its_anchors(folder):
    """The figure itself has the anchor story-NAME, and its title has title-NAME, to which the search links."""
    lacking = []
    for name in NAMES:
        kept = set(re.findall(r'<span id="([\w-]+)"', read(folder, name)))
        kept.update(metadata_of(read(ENGLISH, name)).get("moved", {}))
        figures = [anchor.removeprefix("story-") for anchor in kept if anchor.startswith("story-")]
        lacking += [f"{name}#title-{figure}" for figure in figures if f"title-{figure}" not in kept]
    assert sorted(lacking) == []


@pytest.mark.parametrize(("language", "anchor"), [("en", "project-your-own-zookeeper"), ("zh", "zookeeper")])
def test_the_page_of_a_lesson_keeps_the_anchor_of_its_old_title(language, anchor):
    with speaking(language):
        text = Edition(Contents()).markdown("lesson-own-zookeeper", marker_text)
    assert f'<a class="moved" id="{anchor}" href="lesson-own-zookeeper.html">' in text


@pytest.mark.parametrize("language", ["en", "zh"])
def test_the_old_page_forwards_its_reader_in_both_languages(language):
    with speaking(language):
        text = Edition(Contents()).markdown("getting-started", marker_text)
    assert '<a class="moved" id="extras" href="install.html#extras">' in text


@pytest.mark.parametrize("folder", [ENGLISH, CHINESE], ids=["en", "zh"])
def test_the_lines_that_install_the_package_stay_out_of_the_book(folder):
    assert [chapter.page for chapter in chapters() if PLACEHOLDER in read(folder, f"{chapter.page}.md")] == []
