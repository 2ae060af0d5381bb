"""The frames of a motion share their routes, and look the same as if each had found its own."""

import pytest

from consensus_lab.board.deck import deck_of
from consensus_lab.board.terminal import Size, arrows
from consensus_lab.board.terminal.picture import draw_scene
from consensus_lab.course.steps.replay import story_of


@pytest.mark.parametrize("story", ["paxos/duel", "two-phase-commit/ack-lost"])
def test_a_motion_finds_its_routes_once(story: str, monkeypatch: pytest.MonkeyPatch):
    deck = deck_of(story_of(story))
    find_routes = arrows._find_routes
    searches = []

    def counted(*arguments):
        searches.append(arguments)
        return find_routes(*arguments)

    def frames():
        slides = [deck.slide(at) for at in range(1, 5)]
        return [
            draw_scene(slide, Size(100, 24), progress=tenth / 10).lines() for slide in slides for tenth in range(10)
        ]

    monkeypatch.setattr(arrows, "_find_routes", counted)
    with_cache = frames()
    assert len(searches) <= len(with_cache) / 3
    monkeypatch.setattr(arrows.RouteCache, "routes", lambda cache, *arguments: find_routes(*arguments))
    assert frames() == with_cache
