"""A write at a follower, in a run of ZAB. Each server's state is shown under the names of Apache's processors."""

from __future__ import annotations

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid
from consensus_lab.sim.world import World
from consensus_lab.site.widgets import Control, Shown, Widget
from consensus_lab.site.widgets._runs import played

FOLLOWER, LEADER = "n1", "n3"
STEPS = (
    ("submit n1 WriteRequest(session=1, cxid=1, operation=Increment(1))",),
    ("deliver n1 -> n3 REQUEST",),
    ("deliver n3 -> n1 PROPOSAL",),
    ("sync n3", "deliver n3 -> n3 ACK"),
    ("sync n1", "deliver n1 -> n3 ACK"),
    ("deliver n3 -> n1 COMMIT",),
)
ROWS = ("Forward", "Prep", "Proposal", "Sync", "Commit", "Final")


def _after(steps: int) -> World:
    return played("zab", "ticking=no", ("run", *(line for lines in STEPS[:steps] for line in lines))).end


def _chips(node: str, before: World, world: World) -> dict[str, Chip]:
    waits, done = Chip(tr("waits"), "amber", "hollow"), Chip("✓", "grey")
    is_logged = bool(getattr(world.processes[node], "log", ()))
    is_applied = any(each.node == node for each in world.decisions[len(before.decisions) :])
    chips = {"Forward": done, "Commit": waits} if node == FOLLOWER else {}
    if is_logged and node == LEADER:
        chips |= {"Prep": done, "Proposal": done, "Commit": waits}
    if is_logged:
        chips["Sync"] = Chip(tr("on disk"), "grey") if world.journal(node) != before.journal(node) else waits
    if is_applied:
        chips |= {"Commit": done, "Final": Chip(tr("in the tree"), "green", "solid")}
    return chips


def widget() -> Widget:
    """A slider over the way of the write."""
    before = _after(0)
    sentences = (
        tr("The follower forwards the write without checking it. Its own copy waits in Commit."),
        tr("The leader's Prep makes the transaction. Proposal sends it to the followers and to the leader's own Sync."),
        tr("The proposal reaches the follower's Sync. Both disks write at the same time."),
        tr("The leader has it on disk. One of three servers is no majority, so Commit still holds it."),
        tr("The follower has it on disk and says so. Two of three are a majority: the leader commits and applies it."),
        tr("The commit reaches the follower. Its Final applies the write, and answers the client."),
    )

    def show(step: int) -> Shown:
        world = _after(step)
        columns = {FOLLOWER: Column(Chip("Follower")), LEADER: Column(Chip("Leader"))}
        cells = {(row, node): chip for node in columns for row, chip in _chips(node, before, world).items()}
        return Shown(Board({}, Grid(ROWS, columns, cells)), sentences[step - 1])

    steps = Control("step", tr("After step"), {at: str(at) for at in range(1, len(STEPS) + 1)}, slider=True, start=4)
    return Widget(tr("One write through two chains"), (steps,), show)
