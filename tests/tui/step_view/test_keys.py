"""Every key of the stepping screen has its effect, whichever pane has the focus."""

from itertools import cycle
from pathlib import Path

import pytest
from textual.containers import VerticalScroll
from textual.pilot import Pilot
from textual.widgets import Footer

from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.keys import FOOTER, GROUPS, bindings, every_key
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.step_view.widgets.pane import Pane
from tests.tui.screens import (
    SIZES,
    do,
    on_screen,
    press,
    running,
    scenario,
    screen_text,
    take_away,
    without_frames,
)

GOLDEN = Path(__file__).parent / "golden"


PANES = ("space-time", "nodes", "queue", "rule", "branches", "why")
EFFECT_OF = {
    "right": lambda app: app.session.cursor == 4,
    "left": lambda app: app.session.cursor == 2,
    "u": lambda app: app.session.cursor == 2,
    "space": lambda app: app.stepping.model.playing,
    "plus": lambda app: app.stepping.model.speed == 4.0,
    "minus": lambda app: app.stepping.model.speed == 1.0,
    "home": lambda app: app.session.cursor == 0,
    "end": lambda app: app.session.cursor == 15,
    "pagedown": lambda app: app.session.cursor == 4,
    "pageup": lambda app: app.session.cursor == 2,
    "shift+right": lambda app: app.session.cursor == 13,
    "shift+left": lambda app: app.session.cursor == 0,
    "right_square_bracket": lambda app: app.session.cursor == 6,
    "left_square_bracket": lambda app: app.session.cursor == 2,
    "down": lambda app: app.stepping.model.next_steps.index(app.stepping.model.chosen) == 1,
    "up": lambda app: (
        app.stepping.model.next_steps.index(app.stepping.model.chosen) == len(app.stepping.model.next_steps) - 1
    ),
    "enter": lambda app: app.session.cursor == 4,
    "t": lambda app: "fire coordinator VotesOverdue" in str(app.session.step),
    "w": lambda app: "coordinator" in app.session.notice,
    "s": lambda app: "no more requests" in app.session.notice,
    "c": lambda app: app.session.branch.name == "The coordinator crashes",
    "p": lambda app: app.session.branch.name.startswith("The coordinator pauses"),
    "x": lambda app: app.session.branch.name.endswith("is lost"),
    "d": lambda app: app.session.branch.name.endswith("is duplicated"),
    "D": lambda app: app.session.branch.name.endswith("is delayed"),
    "k": lambda app: app.session.branch.name == "Messages from the coordinator no longer reach p2",
    "h": lambda app: app.session.notice == "No link is cut.",
    "H": lambda app: "no link is cut" in app.session.notice,
    "greater_than_sign": lambda app: "only one branch" in app.session.notice,
    "less_than_sign": lambda app: "only one branch" in app.session.notice,
    "n": lambda app: app.stepping.model.node == "p1",
    "N": lambda app: app.stepping.model.node == "p2",
    "3": lambda app: app.stepping.model.node == "p2",
    "v": lambda app: "Every pane is shown" in app.session.notice,
    "a": lambda app: app.stepping.model.ahead,
    "A": lambda app: "Only a trace" in app.session.notice,
    "G": lambda app: "Only a trace" in app.session.notice,
    "full_stop": lambda app: app.session.cursor == 6,
    "comma": lambda app: app.session.cursor == 2,
    "m": lambda app: app.screen is not app.stepping,
    "r": lambda app: app.screen is not app.stepping,
    "B": lambda app: app.screen is not app.stepping,
    "y": lambda app: app.screen is not app.stepping,
    "f": lambda app: app.screen is not app.stepping,
    "i": lambda app: app.screen is not app.stepping,
    "C": lambda app: app.screen is not app.stepping,
    "T": lambda app: app.theme == "textual-light",
    "z": lambda app: app.stepping.maximized is not None,
    "g": lambda app: app.screen is not app.stepping,
    "P": lambda app: app.screen is not app.stepping,
    "b": lambda app: app.screen is not app.stepping,
    "slash": lambda app: app.screen is not app.stepping,
    "o": lambda app: app.screen is not app.stepping,
    "question_mark": lambda app: app.screen is not app.stepping,
    "ctrl+p": lambda app: app.screen is not app.stepping,
}
"""What each key has done, after three steps of the story, on a screen that shows every pane."""

ELSEWHERE = {"e", "tab", "S", "W", "E", "R", "q", "ctrl+s", "ctrl+z"}  # these have tests of their own


@pytest.mark.long
@on_screen
async def test_every_key_works_whichever_pane_has_the_focus() -> None:
    """Each key is pressed in another pane. No pane has keys of its own."""
    async with running(scenario(), (180, 42)) as (app, pilot):  # the smallest that shows all of them
        assert [pane for pane in app.stepping.query(Pane) if pane._bindings.key_to_bindings] == []
        with without_frames():  # other tests look at the screen
            for (key, happened), pane in zip(EFFECT_OF.items(), cycle(PANES), strict=False):
                await begin_again(app, pilot)
                app.stepping.query_one(f"#{pane}").focus()
                assert not happened(app), f"{key}: nothing would be seen"
                with app.batch_update():
                    await press(app, key, happened)
                assert happened(app), f"{key} does nothing in {pane}"
            await begin_again(app, pilot)


async def begin_again(app: SteppingApp, pilot: Pilot[None]) -> None:
    """The story after three steps, with the first offer chosen, no dialog open and no pane maximised."""
    if app.screen is not app.stepping:
        await pilot.pause()
        await app.pop_screen()
    if app.stepping.maximized is not None:
        app.stepping.minimize()
    if app.theme != "textual-dark":
        app.theme = "textual-dark"
    app.stepping.playback.play(False)
    session = scenario()
    session.captions = {2: ["Before."], 6: ["After."]}
    session.goto(3)
    app.session = session
    app.stepping._model = None  # Otherwise the new model would keep the speed and the chosen node.
    app.stepping.model.choose(app.stepping.model.next_steps[0])
    app.show()


def test_that_test_presses_every_key() -> None:
    pressed = {key.partition(",")[0] for row in every_key() for key in [row.keys]}
    assert pressed - ELSEWHERE == set(EFFECT_OF) - {"u", "3", "pagedown", "pageup"}
    bound = {key for binding in bindings() for key in binding.key.split(",")}
    assert {str(place) for place in range(1, 10)} | {"u", "equals_sign", "f1"} <= bound


@pytest.mark.long
@on_screen
async def test_tab_goes_through_every_pane() -> None:
    async with running(scenario(), SIZES["wide"]) as (app, pilot):
        seen, keys = set(), list(app.stepping.query_one(Footer).children)
        for _ in PANES:
            await pilot.press("tab")
            assert app.focused is not None
            seen.add(app.focused.id)
        assert seen == set(PANES)
        assert list(app.stepping.query_one(Footer).children) == keys, "the footer is not composed again"


@pytest.mark.long
@on_screen
async def test_q_leaves() -> None:
    async with running(scenario()) as (app, pilot):
        await pilot.press("q")
        assert app.return_code == 0


@pytest.mark.long
@on_screen
async def test_s_saves_a_picture(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    async with running(scenario()) as (app, pilot):
        await pilot.press("S")
        assert ".svg" in app.session.notice
    assert ["two-phase-commit" in picture for picture in pictures(tmp_path)] == [True]


@pytest.mark.long
@on_screen
async def test_w_saves_the_branch_that_is_looked_at_as_a_trace(tmp_path: Path, monkeypatch) -> None:
    """It replays step by step, faults and all; a second one does not take the place of the first."""
    monkeypatch.chdir(tmp_path)
    async with running(scenario()) as (app, pilot):
        await do(app, pilot, "travel(5)", "model('crash')", "forward", "model('crash')", "forward", "travel(-3)")
        await pilot.press("W")
        assert "consensus-lab play commits-1.trace" in screen_text(app)
        await pilot.press("W")
        taken = [str(step) for step in app.session.steps]
    assert len(taken) == 9
    for name in ("commits-1.trace", "commits-2.trace"):
        record, cast = load_trace(Path(name))
        again = replay(record, cast)
        assert ([str(step) for step in again.trace], again.diverged, again.changed) == (taken, None, None)
    assert open_session("commits-1.trace").narration(0) == scenario().narration(0)


@pytest.mark.long
@on_screen
async def test_a_branch_that_cannot_be_saved_is_still_there(tmp_path: Path, monkeypatch) -> None:
    async with running(scenario()) as (app, pilot):
        monkeypatch.chdir(tmp_path)
        take_away(tmp_path)
        await pilot.press("W")
        assert "Cannot save this branch here: No such file or directory." in screen_text(app)


def pictures(folder: Path) -> list[str]:
    return [path.read_text(encoding="utf-8") for path in folder.glob("*.svg")]


@pytest.mark.long
@on_screen
async def test_the_help_screen_names_every_key_and_the_footer_the_main_ones() -> None:
    async with running(scenario(), SIZES["wide"]) as (app, pilot):
        words = [str(key.description) for key in app.stepping.query_one(Footer).query("FooterKey")]
        assert words == [*(next(k.word for k in every_key() if k.action == name) for name in FOOTER), "palette"]
        await do(app, pilot, "help")
        text = " ".join(screen_text(app).split())
        app.screen.query_one(VerticalScroll).scroll_end(animate=False)
        await pilot.pause()
        text += " ".join(screen_text(app).split())
        for title, keys in GROUPS.items():
            assert title in text
            assert [key.does for key in keys if key.does not in text] == []
