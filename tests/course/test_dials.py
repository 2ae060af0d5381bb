"""Every position of every dial has a picture and a sentence, and every control changes something."""

import re
from itertools import product

import pytest

from consensus_lab.site.build import SOURCES
from consensus_lab.site.dial_figures import dial_names, dial_of, slides_of
from consensus_lab.site.pages import expand
from consensus_lab.site.sources import BuildFailed


def test_every_dial_is_on_a_page():
    pages = "".join(page.read_text("utf-8") for page in (SOURCES / "pages").glob("*.md"))
    assert set(re.findall(r"<!-- dial: ([\w-]+) -->", pages)) == set(dial_names())


@pytest.mark.long
@pytest.mark.parametrize("name", dial_names())
@pytest.mark.sample(every=3)
def test_every_control_changes_the_picture_somewhere(name):
    controls = dial_of(name).controls
    shown = dict(zip(product(*(control.values for control in controls)), slides_of(name), strict=True))
    assert all(slide.sentence for slide in shown.values())
    for place, control in enumerate(controls):
        pictures: dict[tuple, set[str]] = {}
        for position, slide in shown.items():
            pictures.setdefault(position[:place] + position[place + 1 :], set()).add(repr(slide.scene))
        assert max(map(len, pictures.values())) > 1, control.label


def test_a_dial_that_there_is_not_fails_the_build():
    with pytest.raises(BuildFailed, match=r"page.md, line 1: a dial is one of .*outage.*; not 'outrage'"):
        expand("<!-- dial: outrage -->\n", "page.md")
