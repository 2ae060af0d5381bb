"""Every text of the screen can be read in every theme: its contrast is computed from what is drawn."""

import re

import pytest
from rich.color import ColorType
from rich.segment import Segment
from textual.color import Color
from textual.theme import BUILTIN_THEMES

from consensus_lab.tui.app import THEMES, SteppingApp
from consensus_lab.tui.colours import OF_LINES, OF_TEXT, contrast
from tests.tui.screens import do, on_screen, running, scenario, without_frames

pytestmark = pytest.mark.long

LINES = re.compile(r"[\s─-╿⠀-⣿]*")
"""Drawn lines, frames and braille dots."""
BARS = re.compile(r"[\s▀-▟]*")
"""Scrollbars and the edge of the footer, which say nothing that is not said elsewhere."""
OF_TERMINAL = ("ansi-dark", "ansi-light")
"""These themes take the terminal's own colours, which nobody here knows."""


def drawn(app: SteppingApp) -> list[Segment]:
    """What is on the screen, as a terminal is told; of a dialog only its box, for what is behind it is dimmed."""
    box = app.screen.query(".dialog > Vertical").first().region if app.screen is not app.stepping else app.screen.region
    strips = app.screen._compositor.render_strips()[box.y : box.bottom]
    segments = (segment for strip in strips for segment in strip.crop(box.x, box.right))
    return [segment for segment in segments if not BARS.fullmatch(segment.text)]


def too_faint(segment: Segment) -> float | None:
    """The contrast of a text that cannot be read."""
    style = segment.style
    assert style is not None
    assert style.color is not None
    assert style.bgcolor is not None
    if ColorType.DEFAULT in (style.color.type, style.bgcolor.type):
        return None
    ratio = contrast(Color.from_rich_color(style.color), Color.from_rich_color(style.bgcolor))
    least = OF_LINES if LINES.fullmatch(segment.text) else OF_TEXT
    return None if ratio >= least - 0.05 else ratio


@pytest.mark.soak(in_ci=["by a key"], covering="the light and dark themes that the key T goes through")
@pytest.mark.parametrize(
    "themes", [set(THEMES), BUILTIN_THEMES.keys() - set(THEMES)], ids=["by a key", "only in the palette"]
)
@on_screen
async def test_every_text_stands_out_from_its_background_in_every_theme(themes: set[str]) -> None:
    async with running(scenario("commit-lost-by-partition"), (170, 40)) as (app, pilot):
        await do(app, pilot, "travel(10)", "model('crash')", "model('back')", "ahead")
        faint = {}
        for theme in sorted(themes - set(OF_TERMINAL)):
            with without_frames():
                app.theme = theme
                await pilot.pause()
            faint |= {(theme, s.text): round(ratio, 1) for s in drawn(app) if (ratio := too_faint(s)) is not None}
        for theme in ("nord", "solarized-light"):
            app.theme = theme
            await do(app, pilot, "help")
            faint |= {(theme, s.text): round(ratio, 1) for s in drawn(app) if (ratio := too_faint(s)) is not None}
            await app.pop_screen()
        assert faint == {}
