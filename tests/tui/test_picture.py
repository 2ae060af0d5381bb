"""The picture in the manual is the real screen. `pytest tests/tui/test_picture.py --record` takes it again."""

import html
import re

import pytest

from consensus_lab.tui.opening import open_session
from tests.conftest import REPO
from tests.tui.screens import on_screen, running

PICTURE = REPO / "site" / "pages" / "assets" / "screen.svg"
STORY = "two-phase-commit/coordinator-crashes-undecided"
COMMAND = f"consensus-lab play {STORY}"
SIZE = (80, 24)
FONTS = '"DejaVu Sans Mono", Menlo, Consolas, monospace'
TEXT = re.compile(r'<text class="([\w-]+)" x="([\d.]+)" y="([\d.]+)" textLength="([\d.]+)"[^>]*>([^<]*)</text>')


def self_contained(svg: str) -> str:
    """Rich's drawing without the fonts that it would download, and with names that are the same in every run."""
    svg = re.sub(r"\s*(@font-face \{.*?\}|<!--.*?-->)", "", svg, flags=re.DOTALL)
    svg = re.sub(r'<clipPath id="[\w-]+-line-\d+">.*?</clipPath>\s*', "", svg, flags=re.DOTALL)
    svg = re.sub(r"terminal-\d+", "screen", svg).replace("Fira Code, monospace", FONTS)
    return "".join(f"{line.rstrip()}\n" for line in TEXT.sub(on_the_grid, svg).splitlines() if line.strip())


def on_the_grid(found: re.Match[str]) -> str:
    """A piece of text with a place for each character.

    A reader's font may lack some signs, and the font that stands in has other widths. Without their own places the
    characters after such a sign would leave their columns, and the lines of the diagram would break.
    """
    style, left, top, width, text = found[1], float(found[2]), found[3], float(found[4]), html.unescape(found[5])
    cells = [(left + width * column / len(text), sign) for column, sign in enumerate(text) if not sign.isspace()]
    places = " ".join(f"{place:g}" for place, _ in cells)
    signs = html.escape("".join(sign for _, sign in cells), quote=False)
    return f'<text class="{style}" x="{places}" y="{top}">{signs}</text>' if cells else ""


@pytest.mark.long
@on_screen
async def test_the_picture_is_what_the_screen_shows(golden, monkeypatch) -> None:
    monkeypatch.delenv("NO_COLOR", raising=False)
    async with running(open_session(STORY), SIZE, view="board") as (app, pilot):
        await pilot.press(*["right"] * app.rounds.deck.decisive)
        golden(PICTURE, self_contained(app.export_screenshot(title=COMMAND, simplify=True)))


@pytest.mark.long
@on_screen
async def test_the_readmes_diagram_is_what_the_screen_shows(golden, monkeypatch) -> None:
    monkeypatch.delenv("NO_COLOR", raising=False)
    async with running(open_session("paxos/duel"), (110, 19), view="board") as (app, pilot):
        await pilot.press("l", *["right"] * 7)
        picture = app.export_screenshot(title="consensus-lab play paxos/duel", simplify=True)
        golden(PICTURE.with_name("diagram.svg"), self_contained(picture))


def test_the_picture_names_no_other_host() -> None:
    assert re.findall(r"\w+://[^\"\s]+", PICTURE.read_text("utf-8")) == ["http://www.w3.org/2000/svg"]


def test_the_manual_shows_the_picture() -> None:
    assert f"](assets/{PICTURE.name})" in (REPO / "site" / "pages" / "screen.md").read_text("utf-8")
