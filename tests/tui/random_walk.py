"""A random walk from the step view: any key, a click or a double click anywhere, in whatever dialog is open.

Events go in as a terminal sends them, without the pauses of `Pilot`, so that a step costs a few milliseconds. Raw keys
hardly ever reach an entry deep in the board's menus, so the board has a walk of its own in `board_walk`.
"""

import asyncio
from random import Random

from textual import events

from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.keys import every_key
from consensus_lab.tui.session import Session
from tests.tui.screens import screen_text, settled

NOT_PRESSED = {"q", "ctrl+z", "ctrl+c", "ctrl+q"}  # they leave the app, or stop the whole process
IN_DIALOGS = (
    "escape",
    "enter",
    "enter",
    "tab",
    "shift+tab",
    "backspace",
    "delete",
    "up",
    "down",
    "1",
    "2",
    "a",
    "p",
    *"w345",
    "colon",
)
KEYS = [key for row in every_key() for key in row.keys.split(",") if key not in NOT_PRESSED]
TURNS = 12
"""How often the event loop goes round after an event: enough for most of its effects, so that some still overlap."""


async def stay() -> None:
    """Ignore the command to quit, which a click may choose in the command palette."""


async def walk(
    session: Session, seed: int, steps: int, size: tuple[int, int] = (120, 40), *, overlap: bool
) -> SteppingApp:
    """Send so many random events. `run_test` raises whatever the app raises.

    With `overlap`, an event may arrive while the app still handles the one before. Without it, the app comes to rest
    after each event and plays nothing by itself, so a seed always gives the same walk.
    """
    chance = Random(seed)
    app = SteppingApp(session, view="steps")
    app.action_quit = stay
    async with app.run_test(size=size) as pilot:
        await settled(app, pilot)
        if not overlap:
            stop_playing(app)
        for _ in range(steps):
            for event in random_input(chance, *size):
                app.post_message(event)
            for _ in range(TURNS):
                await asyncio.sleep(0)
            if not app.is_running:
                break
            if not overlap:
                await settled(app, pilot)
        stop_playing(app)
        await settled(app, pilot)
        assert app.return_code is None, "nothing that was pressed leaves the app"
        assert screen_text(app).strip()
    return app


def stop_playing(app: SteppingApp) -> None:
    """Stop for good, because a key may still be on its way, and some runs never end."""
    app.stepping.playback.play(False)
    app.stepping.playback.play = lambda playing: None


def random_input(chance: Random, width: int, height: int) -> list[events.Event]:
    """A key, perhaps twice, or a click, perhaps a double one."""
    times = chance.choice((1, 1, 2))
    if chance.random() < 0.7:
        key = chance.choice(KEYS if chance.random() < 0.6 else IN_DIALOGS)
        return [events.Key(key, key if len(key) == 1 else None) for _ in range(times)]
    x, y = chance.randrange(width), chance.randrange(height)
    return [kind(None, x, y, 0, 0, 1, False, False, False, x, y) for _ in range(times) for kind in MOUSE]


MOUSE = (events.MouseDown, events.MouseUp)
