"""The styles leave the browser little to recompute after a click."""

import re

import pytest

from consensus_lab.site.edition import with_layout
from consensus_lab.site.sources import SOURCES, metadata_of, read_page

PAGE_WIDE_HAS = re.compile(r"(?:\bhtml|\bbody|:root|\.md-(?:main|content|container|typeset)\w*)[^\s,{]*:has\(")


def test_no_selector_asks_what_the_whole_page_contains():
    """The browser would evaluate it again after every change anywhere on the page. Use a class instead."""
    sheets = list(SOURCES.glob("pages/**/*.css"))
    assert sheets
    assert [(sheet.name, found) for sheet in sheets for found in PAGE_WIDE_HAS.findall(read_page(sheet))] == []


@pytest.mark.parametrize("folder", ["pages", "zh"])
def test_a_page_gets_its_layout_from_its_markers(folder):
    for page, layout in {"index": "home", "playground": "playground", "zab": "steps", "install": None}.items():
        text = with_layout(read_page(SOURCES / folder / f"{page}.md"))
        assert metadata_of(text).get("layout") == layout
