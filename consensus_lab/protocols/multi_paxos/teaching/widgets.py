"""The widgets of the chapter on Multi-Paxos."""

from consensus_lab.board.scenes import scene_of
from consensus_lab.language.sentences import tr
from consensus_lab.protocols import multi_paxos
from consensus_lab.protocols.multi_paxos.server import Server
from consensus_lab.protocols.multi_paxos.teaching.board import board as log_board
from consensus_lab.protocols.multi_paxos.teaching.wrong_variants import (
    ClosesTheGap,
    LeavesTheHole,
)
from consensus_lab.site.widgets import Panel, Shown, widget
from consensus_lab.site.widgets.runs import go_on, unjudged


@widget("What should a new leader do with a hole?")
def log_hole(panel: Panel) -> Shown:
    """Let the reader choose a new leader's rule, and the slot whose proposal is lost.

    s1 proposes commands for four slots, and s2 votes in all but the lost one. Then s1
    crashes, and s2 takes over. If the last proposal is lost, there is no hole, and
    every rule works. `unjudged` plays the run without checking invariants, so that a
    wrong rule can go on to the end.
    """
    labels: dict[type[Server] | None, str] = {
        LeavesTheHole: tr("leaves it"),
        ClosesTheGap: tr("closes the gap"),
        None: tr("fills it with a no-op"),  # The cast's own server does that.
    }
    server_class = panel.buttons("rule", tr("The leader"), labels)
    lost_slot = panel.slider("lost", tr("Lost slot"), (1, 2, 3, 4), start=2)

    stage = unjudged(multi_paxos.cast(clients=0, server=server_class), "run for 0.05 s")
    for slot, value in enumerate(("red", "green", "blue", "teal"), 1):
        go_on(stage, *_steps_of_slot(slot, value, is_lost=slot == lost_slot))
    old_leader = stage.world.processes["s1"]
    go_on(stage, "crash s1", "fire s2 LeaderSilent", "run for 0.2 s")
    new_leader = stage.world.processes["s2"]

    assert isinstance(old_leader, Server)
    assert isinstance(new_leader, Server)
    sentence = _describe_outcome(old_leader, new_leader, lost_slot)
    scene = scene_of(log_board(stage.world), stage.world, arrows=())
    return Shown(scene, sentence)


def _steps_of_slot(slot: int, value: str, is_lost: bool) -> list[str]:
    """s1 proposes a value and votes for it. So does s2, unless the proposal is lost."""
    operation = f"Put(key=x, value={value})"
    steps = [
        f"submit s1 Request(client=client, number={slot}, operation={operation})",
        "sync s1",
        "deliver s1 -> s1 Accepted",
        "drop s1 -> s3 Accept",
    ]
    if is_lost:
        return [*steps, "drop s1 -> s2 Accept"]
    return [*steps, "deliver s1 -> s2 Accept", "sync s2", "deliver s2 -> s1 Accepted"]


def _describe_outcome(old_leader: Server, new_leader: Server, lost_slot: int) -> str:
    """Say whether the new leader has kept and applied all that the old one chose."""
    for slot, command in old_leader.decisions.items():
        if new_leader.decisions.get(slot) != command:
            return tr(
                "Wrong: a command was already chosen in slot {slot}, "
                "and s2 has moved it.",
                slot=slot,
            )
    if new_leader.applied < max(new_leader.decisions):
        return tr(
            "Stuck: nothing after the hole in slot {slot} can be applied.",
            slot=lost_slot,
        )
    return tr("Every chosen command has kept its slot, and s2 has applied them all.")
