"""A subscriber reads a configuration of two parts while a new one is published, in three ways."""

from __future__ import annotations

from functools import cache
from typing import Any

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import Submit, World
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets._runs import stage_of
from consensus_lab.zookeeper.simulation import cast
from consensus_lab.zookeeper.simulation.board.tree import tree_board
from consensus_lab.zookeeper.simulation.messages import Create, GetData, Multi, SetData

OLD = {"host": b"db1", "port": b"5432"}
NEW = {"host": b"db2", "port": b"6000"}


def ask(stage: Stage, client: str, request: object) -> Any:
    stage.take(Submit(client, request))
    stage.run(seconds=0.1)
    asker: Any = stage.world.processes[client]
    return asker.answer


def read(stage: Stage, path: str, *, watch: bool) -> bytes:
    data: bytes = ask(stage, "c2", GetData(path, watch))[0]
    return data


def publish(stage: Stage, way: str, version: str, parts: dict[str, bytes]) -> None:
    writes: list[object]
    if way == "pointer":
        folder = f"/config/{version}"
        writes = [Create(folder), *(Create(f"{folder}/{name}", data=data) for name, data in parts.items())]
        writes.append(SetData("/config", version.encode()))
    elif parts is OLD:
        writes = [Create(f"/config/{name}", data=data) for name, data in parts.items()]
    else:
        writes = [SetData(f"/config/{name}", data) for name, data in parts.items()]
    for write in [Multi(tuple(writes))] if way == "transaction" else writes:
        ask(stage, "c1", write)


@cache
def run(way: str, moment: int) -> tuple[World, dict[str, bytes]]:
    """The end of the run, and what c2 has read. c1 publishes when c2 has read `moment` parts."""
    stage, found, folder = stage_of(cast(2, nodes=("/config",))), {}, "/config"
    publish(stage, way, "v1", OLD)
    for done, name in enumerate(OLD):
        if done == moment:
            publish(stage, way, "v2", NEW)
        if way == "pointer" and not done:
            folder += "/" + read(stage, "/config", watch=True).decode()
        found[name] = read(stage, f"{folder}/{name}", watch=way != "pointer")
    if moment == len(OLD):
        publish(stage, way, "v2", NEW)
    return stage.world, found


def show(way: str, moment: int) -> Shown:
    world, found = run(way, moment)
    board, address = tree_board(world), b":".join(found.values()).decode()
    if found == NEW:
        sentence = tr("c2 has read {address}, the new version.", address=address)
    elif found == OLD:
        sentence = tr("c2 has read {address}: old, but whole. An event tells it to read again.", address=address)
    else:
        sentence = tr("c2 has read {address}: the old host with the new port. Nobody published that.", address=address)
    badges = {"c1": Chip(tr("publisher")), "c2": Chip(address, "green" if found in (OLD, NEW) else "red")}
    return Shown(board._replace(badges=badges), sentence)


def widget() -> Widget:
    ways = {"writes": tr("two writes"), "transaction": tr("one transaction"), "pointer": tr("a folder and a pointer")}
    moments = {0: tr("before c2 reads"), 1: tr("between its reads"), 2: tr("after its reads")}
    controls = (
        Control("way", tr("c1 publishes with"), ways),
        Control("moment", tr("When it publishes"), moments, slider=True),
    )
    return Widget(tr("The database moves from db1:5432 to db2:6000"), controls, show, telling=(0, 1))
