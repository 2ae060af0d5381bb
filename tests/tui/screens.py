"""What the tests of the screen share: an app on a session, and the screen as text."""

import asyncio
import gc
import io
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager
from functools import wraps
from pathlib import Path
from typing import Any
from unittest.mock import patch

import textual.app
import textual.pilot
from rich.console import Console
from textual import events
from textual._compositor import Compositor
from textual._wait import wait_for_idle
from textual.pilot import Pilot
from textual.widgets import Footer

from consensus_lab.kernel import Cast
from consensus_lab.sim import World, WorldStep
from consensus_lab.sim.pickers import Seeded, steps_of
from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.opening import open_session
from consensus_lab.tui.session import Session
from tests.tui.toy import toy

SIZES = {"narrow": (80, 24), "normal": (120, 40), "wide": (200, 60)}
MOST_TURNS = 5_000
"""Of the event loop in one wait. A run that plays by itself always has something to do."""


def size_id(size: tuple[int, int]) -> str:
    """The name of a test's case for a window of this size, such as "80x24"."""
    width, height = size
    return f"{width}x{height}"


async def idle(min_sleep: float = 0, max_sleep: float = 1) -> None:
    """Wait until the event loop has nothing left to do. It takes the place of Textual's `wait_for_idle`.

    Textual calls an app idle if it has used no processor time for 20 ms. On a busy machine that is also true of an app
    that has not had its turn, and a test would look at a screen that is half painted.
    """
    await nothing_is_ready()
    await wait_for_idle(min_sleep, max_sleep)  # for timers and threads
    await nothing_is_ready()


async def nothing_is_ready() -> None:
    for _ in range(MOST_TURNS):
        await asyncio.sleep(0)
        if not asyncio.get_running_loop()._ready:
            return


textual.app.wait_for_idle = textual.pilot.wait_for_idle = idle
render_update = Compositor.render_update


@contextmanager
def without_frames() -> Iterator[None]:
    """In this block the screen is laid out as always, but painted only when `screen_text` looks at it.

    Half of an app's time goes into frames that no terminal gets. Painting them shows that a screen in the middle of a
    change can be drawn, so use this only on a way that other tests take with all of its frames.
    """
    with patch.object(Compositor, "render_update", lambda *_, **__: None):
        yield


def screen_text(app: SteppingApp) -> str:
    """The screen as characters: what `App.export_screenshot` renders."""
    width, height = app.size
    console = Console(
        width=width, height=height, file=io.StringIO(), record=True, legacy_windows=False, safe_box=False,
        color_system=None,
    )  # fmt: skip
    console.print(render_update(app.screen._compositor, full=True))
    lines = console.export_text(styles=False).splitlines()
    return "\n".join(line.rstrip() for line in lines).rstrip() + "\n"


@asynccontextmanager
async def running(
    session: Session, size: tuple[int, int] = (120, 40), *, view: str = "steps", questions: bool = False
) -> AsyncIterator[tuple[SteppingApp, Pilot[None]]]:
    """The app in a terminal of this size, painted once. It asks the questions of a story only if told to.

    The frames before that are painted by the tests with a real terminal, and by the random walk.
    """
    if not questions:
        session.polls.clear()
    app = SteppingApp(session, view=view)
    async with AsyncExitStack() as stack:
        with without_frames():
            pilot = await stack.enter_async_context(app.run_test(size=size))
            await settled(app, pilot)
        yield app, pilot


async def settled(app: SteppingApp, pilot: Pilot[None]) -> None:
    """Until the whole script is read and the screen no longer changes: a pane may be drawn again in its final width."""
    await pilot.pause()
    await app.workers.wait_for_complete()
    await pilot.pause()
    while any(not footer.children for footer in app.screen.query(Footer)):
        await pilot.pause()
    painted = ""
    while painted != (now := screen_text(app)):
        painted = now
        await pilot.pause()


async def do(app: SteppingApp, pilot: Pilot[None], *actions: str) -> None:
    """Run actions of the run's view or of the app, as their keys would, and wait until all is painted."""
    for action in actions:
        was_run = await app.run_action(action, app.view) or await app.run_action(action)
        assert was_run, f"there is no action {action}"
    await settled(app, pilot)


async def typed(app: SteppingApp, pilot: Pilot[None], *keys: str) -> None:
    """Press many keys, and paint only what the last one leaves."""
    with without_frames():
        await pilot.press(*keys)
        await settled(app, pilot)


async def press(app: SteppingApp, key: str, happened: Callable[[SteppingApp], bool], turns: int = 100_000) -> None:
    """Press a key as the terminal driver does, and give the app turns until it has had its effect."""
    app.post_message(events.Key(key, key if len(key) == 1 else None))
    for _ in range(turns):
        if happened(app):
            return
        await asyncio.sleep(0)


def session_of(cast: Cast, steps: int = 0, seed: int = 1) -> Session:
    """A session on this cast, of which so many steps are recorded."""
    start = World.of(cast)
    script: Iterator[WorldStep] = steps_of(start, Seeded(seed), steps=steps)
    return Session(start, Seeded(seed), script=script, name=f"{cast.protocol}/test", title="A test")


def toy_session(steps: int = 40) -> Session:
    return session_of(toy(3), steps)


def scenario(name: str = "commits") -> Session:
    session = open_session(f"two-phase-commit/{name}")
    session.polls.clear()
    return session


def on_screen(test: Callable[..., Coroutine[Any, Any, None]]) -> Callable[..., None]:
    """Run an async test to its end.

    Each line that Textual draws is some twenty objects. At the usual threshold those of a running app would reach the
    oldest generation, and the garbage collector would soon walk over all that the process holds, which takes seconds.
    """

    @wraps(test)
    def run(*args: Any, **keywords: Any) -> None:
        usual = gc.get_threshold()
        gc.set_threshold(1_000_000)
        try:
            asyncio.run(test(*args, **keywords))
        finally:
            gc.set_threshold(*usual)

    return run


def take_away(folder: Path) -> None:
    """Nobody can write here any more, whoever it is."""
    folder.rmdir()
