"""Presses the keys of a lecture's what-ifs on this version's own screen, and reports what they have done."""

import asyncio
import re
from typing import Any

from textual import events

from consensus_lab.kernel.notation import render
from consensus_lab.sim import World
from consensus_lab.tui.app import SteppingApp
from consensus_lab.tui.opening import open_session

KEY_NAMES = {"→": "right", "←": "left", "⏎": "enter", ":": "colon", "esc": "escape"}
MOST_TURNS = 5_000
"""Of the event loop, for one key."""


def of_file(file: str) -> dict[str, Any]:
    """The result of each what-if, by its question."""
    return asyncio.run(_play_all(file))


async def _play_all(file: str) -> dict[str, Any]:
    results = {}
    app = SteppingApp(open_session(), view="board")
    async with app.run_test(size=(80, 24)):
        await _until_idle()
        app.open(file)
        talk = app.talk
        for place, slide in enumerate(talk.lecture.parts):
            for what_if in slide.what_ifs:
                await _until_idle()
                talk.turn(place - talk.place)
                await _until_idle()
                app.rounds.show(what_if.at)
                results[what_if.question] = await _play(app, what_if.keys)
                talk.resume()
    return results


async def _play(app: SteppingApp, keys: str) -> dict[str, Any]:
    faults = []
    for key in _single_keys(keys):
        may_make_fault = app.board.menu is not None or key == "h"
        world_before = app.rounds.world
        app.post_message(events.Key(KEY_NAMES.get(key, key), key if len(key) == 1 else None))
        await _until_idle()
        if may_make_fault and app.rounds.world is not world_before and app.rounds.session.steps:
            faults.append(str(app.rounds.session.steps[-1].choice))
    assert not app.rounds.in_the_story, f"the keys {keys} have done nothing"
    return {"faults": faults, "end": _ending(app.rounds.world)}


def _single_keys(keys: str) -> list[str]:
    """Text in quotation marks is typed letter by letter."""
    single_keys = []
    for typed, key in re.findall(r'"(.*?)"|(\S+)', keys):
        single_keys += typed or [key]
    return single_keys


async def _until_idle() -> None:
    for _ in range(MOST_TURNS):
        await asyncio.sleep(0)
        if not asyncio.get_running_loop()._ready:
            return


def _ending(world: World) -> dict[str, Any]:
    decided: dict[str, list[str]] = {node: [] for node in world.cast.addresses}
    for decision in world.decisions:
        decided[decision.node].append(render(decision.value))
    return {
        "decided": decided,
        "running": [node for node, machine in world.machines.items() if machine.running],
        "violated": sorted({violation.invariant.name for violation in world.violations()}),
    }
