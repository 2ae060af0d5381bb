"""An ensemble as its users see it: with how many servers down does a write still succeed?"""

from __future__ import annotations

from functools import cache
from typing import Any

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets._runs import played

OBSERVERS = 2


@cache
def run(voters: int, down: int) -> Any:
    """The world after a client of the last observer has tried to write. The first `down` voters never start."""
    servers = voters + OBSERVERS
    observers = "+".join(f"n{number}" for number in range(voters + 1, servers + 1))
    lines = (
        *(f"crash n{number}" for number in range(1, down + 1)),
        "run for 1 s",
        f"submit n{servers} WriteRequest(session=1, cxid=1, operation=Increment(1))",
        "run for 0.5 s",
    )
    return played("zab", f"servers={servers}, observers={observers}, ticking=no", lines).end


def written(world: Any) -> set[str]:
    """The servers that have carried out the write."""
    return {decision.node for decision in world.decisions if hasattr(decision.value, "zxid")}


def show(voters: int, down: int) -> Shown:
    """One row for each server: its role, and whether it has the write."""
    world = run(voters, down)
    roles = {
        "LEADING": Chip(tr("leader"), "green", "solid"),
        "FOLLOWING": Chip(tr("follower"), "green", "hollow"),
        "OBSERVING": Chip(tr("observer"), "teal", "hollow"),
        "LOOKING": Chip(tr("has no leader"), "amber", "dashed"),
    }
    names, cells = tuple(world.cast.addresses), {}
    for place, name in enumerate(names):
        server = world.processes.get(name)
        cells[name, 0] = Chip(tr("yes")) if place < voters else Chip(tr("no"), "grey")
        cells[name, 1] = roles[server.state.name] if server else Chip(tr("✗ down"), "red", "dashed")
        if name in written(world):
            cells[name, 2] = Chip("✓", "green")
    columns = dict(enumerate(Column(Chip(head, "grey")) for head in (tr("voter"), tr("role"), tr("has the write"))))
    if written(world):
        sentence = tr(
            "{up} of {voters} voters are up. That is a majority, and the write succeeds.",
            up=voters - down,
            voters=voters,
        )
    else:
        sentence = tr(
            "Voters that are up: {up} of {voters}. That is no majority, and the observers cannot help.",
            up=voters - down,
            voters=voters,
        )
    return Shown(Board({}, Grid(names, columns, cells)), sentence)


def widget() -> Widget:
    """Two observers are always there, to show that they change nothing."""
    return Widget(
        tr("A client of an observer writes"),
        (
            Control("voters", tr("Voting servers"), {count: str(count) for count in (3, 4, 5)}),
            Control("down", tr("Voters that are down"), {count: str(count) for count in range(4)}, slider=True),
        ),
        show,
        telling=(0, 2),
    )
