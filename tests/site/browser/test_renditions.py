"""A live run draws only the pictures that the page asks for, and they are the same as if it had drawn them all."""

from typing import Any
from unittest.mock import Mock

import pytest

from consensus_lab.board.svg import export
from tests.site.browser.asking import END, ask, opened

COMMITS = "two-phase-commit/commits"
REFUSING = {"Participant.vote": "def vote(self, request, ctx):\n    self.refuse(request.tx, ctx)"}


def pictures_in(answer: Any, size: str, details: bool) -> list[str]:
    """Choose each round's picture as player/board.js does."""
    return [(each.get("details", each) if details else each)[size] for each in answer["deck"]["rounds"]]


@pytest.mark.parametrize("size", export.SIZES)
@pytest.mark.parametrize("details", [False, True], ids=["plain", "details"])
@pytest.mark.parametrize("edits", [{}, REFUSING], ids=["story", "edited"])
def test_a_rendition_is_the_same_whenever_it_is_asked_for(size, details, edits, monkeypatch):
    rendition = {"size": size, "details": details}
    expected = pictures_in(opened(COMMITS, edits=edits, rendition=None), size, details)
    opposite = {"size": "wide" if size == "narrow" else "narrow", "details": not details}
    first = opened(COMMITS, edits=edits, rendition=opposite)
    later = ask("pictures", run=first["run"], place=END, rendition=rendition)
    assert pictures_in(later, size, details) == expected

    monkeypatch.setattr(export, "svg", Mock(wraps=export.svg))
    assert pictures_in(opened(COMMITS, edits=edits, rendition=rendition), size, details) == expected
    assert export.svg.call_count == len(expected)


def test_the_page_can_tell_details_that_were_not_drawn_from_details_that_add_nothing(monkeypatch):
    monkeypatch.setattr(export, "_adds_something", lambda detailed, plain: False)
    assert "details" not in opened(COMMITS, rendition=None)["deck"]["rounds"][0]
    plain = opened(COMMITS)
    assert plain["deck"]["rounds"][0]["details"] == {}
    detailed = ask("pictures", run=plain["run"], place=END, rendition={"size": "wide", "details": True})
    assert pictures_in(detailed, "wide", details=True) == pictures_in(plain, "wide", details=False)
