"""The title of a box about a misconception is a false statement, so it must say that it is a myth."""

import re

import pytest

from consensus_lab.site.sources import SOURCES

TITLE = re.compile(r'^!!! often-said "(.*)"$', re.MULTILINE)


@pytest.mark.parametrize(("folder", "label"), [("pages", "Myth: "), ("zh", "常见误区：")])
def test_every_misconception_is_labeled_as_a_myth(folder, label):
    titles = [title for page in (SOURCES / folder).glob("*.md") for title in TITLE.findall(page.read_text("utf-8"))]
    assert titles
    assert [title for title in titles if not title.startswith(label)] == []
