"""A teacher's links into the site of any release still lead to one place."""

from collections import Counter
from functools import cache
from pathlib import Path

import pytest

from tests.project.released.history import ANCHORS_FILE, stored_by_release
from tests.project.released.site_anchors import Page

pytestmark = pytest.mark.long

RELEASED = stored_by_release(ANCHORS_FILE)


@cache
def ids_in(page: Path) -> Counter[str]:
    return Counter(Page(page).ids)


@pytest.mark.parametrize("release", RELEASED)
def test_every_page_and_anchor_of_a_release_is_still_there(release: str, site: Path):
    assert [page for page in RELEASED[release] if not (site / page).is_file()] == []
    lost = []
    for page, anchors in RELEASED[release].items():
        lost += [f"{page}#{anchor}" for anchor in anchors if ids_in(site / page)[anchor] != 1]
    assert lost == [], "if a section has moved or is gone, forward its anchor under `moved:` at the top of its page"
