"""Mistakes in a student's class are shown where they matter, and never end the screen."""

from dataclasses import dataclass
from typing import Any, ClassVar

import pytest

from consensus_lab.kernel import Cast, Context, Process, message, upon
from consensus_lab.tui.step_view.view_model import ViewModel
from tests.tui.screens import on_screen, running, screen_text, session_of

pytestmark = pytest.mark.long


@message
class Greet:
    key_fields: ClassVar[tuple[str, ...]] = ("name",)  # there is no such field


@dataclass
class Faulty(Process):
    """Everything that a screen asks it fails."""

    key_fields: ClassVar[tuple[str, ...]] = ("worst", "heard")
    other: str
    heard: tuple[int, ...] = ()

    @property
    def worst(self) -> int:
        return max(self.heard)

    def waits_for(self) -> Any:
        raise KeyError("quorum")

    def displays(self) -> Any:
        raise ZeroDivisionError("no panes")

    @upon(Greet)
    def greet(self, greet: Greet, ctx: Context) -> None:
        ctx.send(self.other, greet)


@on_screen
async def test_what_a_class_shows_of_itself_may_fail() -> None:
    session = session_of(Cast("faulty", {"a": Faulty("b"), "b": Faulty("a")}, requests=(("a", Greet()),)), 5)
    async with running(session, (120, 40)) as (app, pilot):
        await pilot.press("right", "right")
        text = screen_text(app)
        assert "worst ✗ ValueError" in text
        assert "Greet ✗ AttributeError" in text
        assert ViewModel(session).displays[0][1]["a"] == {"✗ ZeroDivisionError: no panes": {}}
