"""A new leader of Multi-Paxos finds a hole in the log: the reader moves the hole, and picks what to do about it."""

from typing import Any

from consensus_lab.board.scenes import scene_of
from consensus_lab.language.sentences import tr
from consensus_lab.mutants.multi_paxos import ClosesTheGap, LeavesTheHole
from consensus_lab.protocols import multi_paxos
from consensus_lab.protocols.multi_paxos.board import board
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets._runs import unjudged


def show(rule: Any, lost: int) -> Shown:
    """s1 proposes for four slots, and s2 votes in all but the `lost` one. Then s1 crashes, and s2 takes over."""
    stage = unjudged(multi_paxos.cast(clients=0, server=rule))
    stage.run(seconds=0.05)
    for slot, value in enumerate(("red", "green", "blue", "teal"), 1):
        request = f"submit s1 Request(client=client, number={slot}, operation=Put(key=x, value={value}))"
        voted = ("deliver s1 -> s2 Accept", "sync s2", "deliver s2 -> s1 Accepted")
        own = (request, "sync s1", "deliver s1 -> s1 Accepted", "drop s1 -> s3 Accept")
        for line in (*own, *(("drop s1 -> s2 Accept",) if slot == lost else voted)):
            stage.take(line)
    old: Any = stage.world.processes["s1"]
    stage.take("crash s1")
    stage.take("fire s2 LeaderSilent")
    stage.run(seconds=0.2)
    new: Any = stage.world.processes["s2"]
    if moved := [slot for slot, command in old.decisions.items() if new.decisions.get(slot) != command]:
        sentence = tr("Wrong: a command was already chosen in slot {slot}, and s2 has moved it.", slot=moved[0])
    elif new.applied < max(new.decisions):
        sentence = tr("Stuck: nothing after the hole in slot {slot} can be applied.", slot=lost)
    else:
        sentence = tr("Every chosen command has kept its slot, and s2 has applied them all.")
    return Shown(scene_of(board(stage.world), stage.world, ()), sentence)


def widget() -> Widget:
    """A lost proposal at the end leaves no hole, so there every rule works."""
    rules = {LeavesTheHole: tr("leaves it"), ClosesTheGap: tr("closes it up"), None: tr("fills it with a no-op")}
    lost = Control("lost", tr("Lost slot"), {slot: str(slot) for slot in (1, 2, 3, 4)}, slider=True, start=2)
    return Widget(
        tr("What should a new leader do with a hole?"), (Control("rule", tr("The leader"), rules), lost), show
    )
