"""Processes offer panes of their own: a tree, and a program with the names of those who run it beside its lines."""

from dataclasses import dataclass

import pytest

from consensus_lab.kernel import Cast, Context, Process, message, upon
from consensus_lab.kernel.display import Listing, Outline
from tests.tui.screens import SIZES, do, on_screen, running, screen_text, session_of

pytestmark = pytest.mark.long

PROGRAM = "take the lock\nwork\ngive it back"


@message
class Next:
    pass


@dataclass
class Worker(Process):
    line: int = 1

    @upon(Next)
    def go_on(self, wish: Next, ctx: Context) -> None:
        self.line += 1

    def displays(self) -> dict[str, Outline | Listing]:
        return {"lock.py": Listing(PROGRAM, self.line), "files": {"/": {"/lock": {}, f"/line{self.line}": {}}}}


@dataclass
class FarWorker(Process):
    def displays(self) -> dict[str, Outline | Listing]:
        return {"lock.py": Listing("\n" * 60 + "far below", 61)}


@dataclass
class Idle(Process):
    pass


CAST = Cast("work", {"c1": Worker(), "c2": Worker()}, (("c1", Next()), ("c1", Next())))


@pytest.mark.soak(in_ci=["narrow", "wide"], covering="panes that take turns, and panes side by side")
@pytest.mark.parametrize("size", SIZES)
@on_screen
async def test_the_offered_panes_are_shown_and_follow_the_steps(size: str) -> None:
    async with running(session_of(CAST, 2), SIZES[size]) as (app, pilot):
        await do(app, pilot, "forward")
        seen = screen_text(app)
        for _ in app.stepping.arrangement.turns:
            await do(app, pilot, "view")
            seen += screen_text(app)
        assert "c2 ▸ take the lock" in seen
        assert "c1 ▸ work" in seen
        assert "files of c1" in seen or size == "narrow"
        assert "▾ /" in seen
        assert "/line2" in seen


@on_screen
async def test_a_click_closes_a_branch_of_a_tree() -> None:
    async with running(session_of(CAST, 2), SIZES["wide"]) as (app, pilot):
        await pilot.click("#display-1", offset=(2, 1))
        assert "▸ /" in screen_text(app)
        assert "/line1" not in screen_text(app)


@on_screen
async def test_a_long_program_scrolls_to_a_process_though_none_is_chosen() -> None:
    async with running(session_of(Cast("far", {"a": Idle(), "b": FarWorker()}, ()), 0), SIZES["wide"]) as (app, _):
        assert "b ▸ far below" in screen_text(app)
