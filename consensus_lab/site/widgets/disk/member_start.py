"""A member of an ensemble starts, in a run of ZAB: alone, beside one that waits, or while two others serve."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache
from typing import Any

from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets._runs import played

STAGES: tuple[Callable[[Any], bool], ...] = (
    lambda n1: True,
    lambda n1: n1.state.name == "FOLLOWING",
    lambda n1: n1.accepted_epoch > 1,
    lambda n1: n1.current_epoch > 1,
    lambda n1: n1.zab_state.name == "BROADCAST",
)
"""How to tell that n1 has done each step."""


@cache
def worlds(others: int) -> list[Any]:
    """The first state after each step that n1 reaches. It lacks two writes, and so many `others` are up."""
    down = ("n1", "n2", "n3")[: 3 - others]
    lines = (*(f"crash {name}" for name in down), "run for 1 s", "recover n1", "run for 10 s")
    run = [step.world for step in played("zab", "ticking=no, logs=1.1+1.3+1.3", lines).trace]
    run = [world for world in run if "n1" in world.processes]
    found = (next((world for world in run if done(world.processes["n1"])), None) for done in STAGES)
    return [world for world in found if world is not None]


def _texts(world: Any) -> dict[tuple[str, str], str]:
    """The cells of the figure."""
    texts: dict[tuple[str, str], str] = {}
    for name, server in world.processes.items():
        serves = server.zab_state.name == "BROADCAST"
        values = (server.state.name, server.accepted_epoch, server.current_epoch, brief(server.log[-1]))
        texts |= {
            (row, name): str(value) for row, value in zip(_rows(), (*values, "✓" if serves else "✗"), strict=True)
        }
    return texts


def _rows() -> tuple[str, ...]:
    return tr("role"), "acceptedEpoch", "currentEpoch", tr("Last zxid"), tr("serves clients")


def show(step: int, others: int) -> Shown:
    """A column for each server that is up. What has changed since the step before is solid."""
    run = worlds(others)
    before = _texts(run[min(step - 1, len(run) - 1)]) if step else {}
    cells = {
        at: Chip(text, "ink", "hollow")
        if before.get(at) == text or (not step and at[1] != "n1")
        else Chip(text, "teal", "solid")
        for at, text in _texts(run[min(step, len(run) - 1)]).items()
    }
    sentences = (
        tr("n1 has read its log and its two epochs. It votes for itself, and turns clients away."),
        tr("n2 and n3 tell n1 who leads already. It follows n3, and nobody else changes its role.")
        if others == 2
        else tr("n1 and n3 are a majority. n3 has the longer log, so n1 gives it its vote and follows it."),
        tr("n1 promises to follow no leader before epoch 2. It still lacks two writes."),
        tr("n1 has the missing writes from the leader. Only now does it enter epoch 2."),
        tr("The leader has a majority, and tells n1 that it is up to date. Now n1 serves clients."),
    )
    stuck = tr("Nobody answers its vote, and one of three is no majority. n1 goes on looking, and serves nobody.")
    columns = {name: Column(Chip(name)) for name in sorted({name for _, name in cells})}
    return Shown(Board({}, Grid(_rows(), columns, cells)), sentences[step] if step < len(run) else stuck)


def widget() -> Widget:
    """A slider over the steps, and buttons for the others."""
    words = (tr("recover the data"), tr("find a leader"), tr("accept its epoch"), tr("catch up"), tr("begin to serve"))
    controls = (
        Control("step", tr("After step"), dict(enumerate(words)), slider=True),
        Control("others", tr("Other servers that are up"), {count: str(count) for count in range(3)}, start=1),
    )
    return Widget(tr("n1 starts, as one of three"), controls, show, telling=(4, 2))
