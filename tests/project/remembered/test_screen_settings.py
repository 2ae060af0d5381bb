"""The screen opens again with every theme, and whatever has happened to its settings."""

import json
from pathlib import Path

import pytest
from textual.theme import BUILTIN_THEMES

from consensus_lab.course.steps.preferences import Preferences
from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.colours import Colours
from tests.project.remembered.damage import DAMAGE, ENCODINGS, damage, forbid_writing, is_kept, save_again
from tests.tui.screens import do, on_screen, scenario, screen_text, settled


@pytest.fixture
def file(tmp_path: Path) -> Path:
    Preferences(tmp_path / "settings" / "screen.json").remember("theme", "nord")
    return tmp_path / "settings" / "screen.json"


def started(file: Path) -> SteppingApp:
    return SteppingApp(scenario(), preferences=Preferences(file))


@pytest.mark.long
@on_screen
async def test_the_screen_opens_with_the_theme_that_was_chosen_before(tmp_path: Path) -> None:
    for theme in ("textual-dark", "textual-light", "nord"):
        app = started(tmp_path / "screen.json")
        async with app.run_test(size=(120, 40)) as pilot:
            await settled(app, pilot)
            assert app.theme == theme
            assert "step 0/15" in screen_text(app)
            await do(app, pilot, "next_theme")
            await settled(app, pilot)


@pytest.mark.parametrize("theme", BUILTIN_THEMES)
def test_every_theme_gives_its_colours_from_the_start(theme: str, file: Path) -> None:
    Preferences(file).remember("theme", theme)
    app = started(file)
    assert app.theme == theme
    assert app.colours.variables() == Colours(BUILTIN_THEMES[theme]).variables()


@pytest.mark.parametrize("theme", ["no such theme", "", None, 7, ["nord"], {"name": "nord"}])
def test_an_unknown_theme_is_the_usual_one(theme: object, file: Path) -> None:
    file.write_text(json.dumps({"theme": theme}))
    assert started(file).theme == "textual-dark"


@pytest.mark.parametrize("kind", DAMAGE)
def test_damaged_settings_count_as_none_and_are_kept(kind: str, file: Path) -> None:
    damaged = damage(file, kind)
    app = started(file)
    assert app.theme == "textual-dark"
    app.preferences.remember("theme", "gruvbox")
    assert Preferences(file).get("theme") == "gruvbox"
    assert is_kept(damaged, file.parent)


@pytest.mark.parametrize("encoding", ENCODINGS)
def test_settings_may_be_edited_on_windows(encoding: str, file: Path) -> None:
    save_again(file, encoding)
    assert Preferences(file).get("theme") == "nord"


@pytest.mark.parametrize("obstacle", ["a folder", "not writable", "newer"])
def test_settings_that_cannot_be_stored_last_until_the_end(
    obstacle: str, file: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if obstacle == "a folder":
        file.unlink()
        file.mkdir()
        file = file / "inside"
    file.write_text(before := json.dumps({"version": 2 if obstacle == "newer" else 1, "theme": "nord"}))
    if obstacle == "not writable":
        forbid_writing(monkeypatch)
    preferences = Preferences(file.parent if obstacle == "a folder" else file)
    preferences.remember("theme", "gruvbox")
    assert preferences.get("theme") == "gruvbox"
    assert file.read_text() == before
