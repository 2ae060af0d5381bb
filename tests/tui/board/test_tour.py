"""The opening tour on the screen, and its place on the start page."""

import pytest

from consensus_lab.language.catalogue import speaking
from consensus_lab.language.line_breaks import columns
from consensus_lab.tui.board.tour import KEY_OF_VERB, TourScreen
from consensus_lab.tui.opening import open_session
from tests.tui.screens import on_screen, running, screen_text, typed

pytestmark = pytest.mark.long


def test_the_tour_says_that_its_protocol_is_simplified():
    assert "Raft, slightly simplified" in TourScreen().sheet(80, 24).plain()


@pytest.mark.parametrize("language", ["en", "zh"])
def test_every_page_fits_80_by_24(language):
    with speaking(language):
        tour = TourScreen()
        for at in range(len(tour.stops) + 1):
            tour.at = at
            lines = tour.sheet(80, 24).plain().split("\n")
            assert len(lines) == 24, at
            assert max(map(columns, lines)) <= 80, at


@on_screen
async def test_the_tour_waits_for_the_visitors_keys_and_ends_on_the_chosen_path() -> None:
    async with running(open_session(), (80, 24), view="start") as (app, pilot):
        await typed(app, pilot, "enter")
        tour = app.screen
        await typed(app, pilot, *["right"] * len(tour.stops), "c")
        assert "Press s: Write A" in screen_text(app), "neither the arrow nor another action's key writes the value"
        keys = [KEY_OF_VERB[stop.action.choice.verb] if stop.action else "right" for stop in tour.stops[tour.at :]]
        await typed(app, pilot, *keys)
        assert "Enter: begin the steps" in screen_text(app)
        await typed(app, pilot, "2")
        assert app.screen.chosen == "raft/normal"
        await typed(app, pilot, "enter")
        assert (app.screen, app.session.name) == (app.board, "raft/normal")
