"""One write in ZAB: the reader chooses how many disks the leader waits for, and what fails."""

from __future__ import annotations

from functools import cache
from typing import Any

from consensus_lab.board.scenes import scene_of
from consensus_lab.board.style import well_formed
from consensus_lab.language.sentences import tr
from consensus_lab.mutants.zab import CommitsOnOneDisk, WaitsForEveryDisk
from consensus_lab.presentation.picture import Chip
from consensus_lab.protocols import zab
from consensus_lab.protocols.zab.board import clients
from consensus_lab.sim import World
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets._runs import unjudged

RULES = {1: CommitsOnOneDisk, 2: None, 3: WaitsForEveryDisk}


def answered(world: World) -> bool:
    """Whether the client was told that its write is done."""
    return any(hasattr(answer.message, "result") for answer in world.answers)


@cache
def world_after(disks: int, fault: str) -> World:
    """A client of n3 adds 5. The disks write in the order n3, n1, n2, and a leader crashes as soon as it answers."""
    stage = unjudged(zab.cast(ticking=False, peer=RULES[disks]))
    stage.run(seconds=1)
    if fault == "follower":
        stage.take("crash n1")
    stage.take("submit n3 WriteRequest(session=3, cxid=1, operation=Increment(5))")
    if fault == "leader":
        for me in ("n3", "n1", "n2"):
            if not answered(stage.world):
                if me != "n3":
                    stage.take(f"deliver n3 -> {me} PROPOSAL")
                stage.take(f"sync {me}")
                stage.take(f"deliver {me} -> n3 ACK")
        stage.take("crash n3")
    stage.run(seconds=1)
    return stage.world


def show(disks: int, fault: str) -> Shown:
    """The board with clients, a second after the write."""
    world = world_after(disks, fault)
    board = well_formed(clients(world)._replace(note=Chip()))
    return Shown(scene_of(board, world, ()), sentence(world))


def sentence(world: World) -> str:
    """What the client was told, and what the servers that are up have."""
    up: list[Any] = [*world.processes.values()]
    leader = next(server for server in up if server.leads)
    if not answered(world):
        return tr("Stuck: two servers have the write on disk, but the leader waits for one that is down.")
    if not leader.replica:
        return tr("Lost: the client was told that the total is 5, and the new leader has 0.")
    return tr(
        "The client was told that the total is 5, and the leader {node} has {total}.",
        node=leader.leader,
        total=leader.replica,
    )


def widget() -> Widget:
    """Each wrong rule is right with two of the three faults."""
    disks = {1: tr("one disk"), 3: tr("all three disks"), 2: tr("two disks")}
    faults = {"": tr("no fault"), "follower": tr("n1 is down"), "leader": tr("n3 answers, and crashes")}
    return Widget(
        tr("A client of n3 adds 5"),
        (Control("disks", tr("The leader waits for"), disks), Control("fault", tr("What goes wrong"), faults)),
        show,
        telling=(0, 2),
    )
