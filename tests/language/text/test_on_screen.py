"""On the screen, users' text is neither markup nor a command to the terminal."""

import ast
import io
from dataclasses import dataclass
from pathlib import Path
from typing import ClassVar

import pytest
from rich.console import Console
from textual.widgets import Input

from consensus_lab.kernel import Cast, Context, Process, invariant, message, upon
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.saving import ScreenFailed, save_as_test
from consensus_lab.tui.screens.dialog import ChooseDialog
from tests.language.text.test_commands import ACTS
from tests.tui.screens import do, on_screen, running, screen_text, session_of, settled

pytestmark = pytest.mark.long

MARKUP = "[/x][red]"
TEXT = f"{MARKUP}\x1b]0;t\x07\x9b\u202e"


@message
class Say:
    text: str


@dataclass
class Parrot(Process):
    role: ClassVar[str] = TEXT
    heard: str = TEXT

    @upon(Say)
    def repeat(self, say: Say, ctx: Context) -> None:
        ctx.note(say.text)
        ctx.decide(say.text)
        ctx.send("n2", say)


def parrots() -> Cast:
    claim = invariant("quiet", TEXT)(lambda view: TEXT if view.decisions else None)
    return Cast("parrots", {"n1": Parrot(), "n2": Parrot()}, (("n1", Say(TEXT)),), (claim,))


@pytest.mark.parametrize("action", ["end", "claims", "fields", "why"])
@on_screen
async def test_panes_and_dialogs_show_text_as_it_is(action: str) -> None:
    async with running(session_of(parrots(), steps=2)) as (app, pilot):
        app.session.end()
        app.say(TEXT)
        await do(app, pilot, *([action] if action != "end" else []))
        assert (app.screen is app.stepping) == (action == "end")
        await settled(app, pilot)
        drawn = "".join(strip.text for strip in app.screen._compositor.render_strips())
        assert MARKUP in drawn
        assert not ACTS.search(drawn)


@on_screen
async def test_a_heading_and_a_command_of_the_palette_are_no_markup() -> None:
    async with running(session_of(parrots())) as (app, pilot):
        await do(app, pilot, "command_palette")
        app.screen.query_one(Input).value = "submit n1"
        await settled(app, pilot)
        assert MARKUP in screen_text(app)
        await app.pop_screen()
        await app.push_screen(ChooseDialog(MARKUP, [("one", 1)]))
        await settled(app, pilot)
        assert MARKUP in screen_text(app)


def test_a_title_cannot_break_the_python_file_that_it_is_saved_in(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("story.txt").write_text("title: In C:\\Users\\Nadia\nprotocol: two-phase-commit\n\ncrash p1\n")
    saved = save_as_test(open_session("story.txt", step=1))
    assert "In C:\\Users\\Nadia" in ast.get_docstring(ast.parse(saved.read_text("utf-8")))


def test_the_message_of_a_failure_of_the_screen_is_text() -> None:
    console = Console(file=io.StringIO())
    console.print(ScreenFailed(TEXT))
    assert MARKUP in console.file.getvalue()
    assert not ACTS.search(console.file.getvalue())
