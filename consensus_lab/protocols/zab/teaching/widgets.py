"""The widgets of the chapter on ZAB."""

from functools import cache
from typing import NamedTuple

from consensus_lab.board.scenes import scene_of
from consensus_lab.board.style import well_formed
from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Brace, Chip, Column, Grid, Tone
from consensus_lab.protocols import zab
from consensus_lab.protocols.zab.invariants import peers
from consensus_lab.protocols.zab.messages import (
    DIFF,
    PROPOSAL,
    SNAP,
    TRUNC,
    Response,
    Zxid,
)
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.teaching.board import clients
from consensus_lab.protocols.zab.teaching.wrong_variants import (
    CommitsOnOneDisk,
    CutsNobodysLog,
    WaitsForEveryDisk,
)
from consensus_lab.sim import Deliver, World
from consensus_lab.site.widgets import Panel, Shown, widget
from consensus_lab.site.widgets.runs import go_on, unjudged

# -- a write ---------------------------------------------------------------------------

WAITING = {1: CommitsOnOneDisk, 2: None, 3: WaitsForEveryDisk}
"""The class of a server that waits for so many disks. None is the correct class."""


def answered(world: World) -> bool:
    """Whether the client was told that its write is done."""
    return any(isinstance(answer.message, Response) for answer in world.answers)


@cache
def after_a_write(disk_count: int, fault: str) -> World:
    """A client of the leader n3 adds 5, and the leader waits for this many disks.

    `fault` says who crashes: a "follower" before the write, the "leader" as soon as it
    has answered, or nobody if it is empty.
    """
    # `unjudged` begins a run that checks no invariants, and `go_on` continues it. Both
    # take lines of a script.
    stage = unjudged(zab.cast(ticking=False, peer=WAITING[disk_count]), "run for 1 s")
    if fault == "follower":
        stage.take("crash n1")
    stage.take("submit n3 WriteRequest(session=3, cxid=1, operation=Increment(5))")
    if fault == "leader":
        # The write reaches one disk after another, but only until the leader answers.
        go_on(stage, "sync n3", "deliver n3 -> n3 ACK")
        for follower in ("n1", "n2"):
            if not answered(stage.world):
                go_on(
                    stage,
                    f"deliver n3 -> {follower} PROPOSAL",
                    f"sync {follower}",
                    f"deliver {follower} -> n3 ACK",
                )
        stage.take("crash n3")
    return go_on(stage, "run for 1 s").world


# `telling` is the most instructive position: one disk, and the leader crashes.
@widget("A client of n3 adds 5", telling=(0, 2))
def commit_rule(panel: Panel) -> Shown:
    """Let the reader choose for how many disks the leader waits, and what goes wrong.

    Each of the two wrong rules fails in only one of the three situations.
    `panel.buttons` adds a row of buttons to the figure, and returns the key of the
    selected one.
    """
    rules = {1: tr("one disk"), 3: tr("all three disks"), 2: tr("two disks")}
    faults = {
        "": tr("no fault"),
        "follower": tr("n1 is down"),
        "leader": tr("n3 answers, then crashes"),
    }
    disk_count = panel.buttons("disks", tr("The leader waits for"), rules)
    fault = panel.buttons("fault", tr("What goes wrong"), faults)
    world = after_a_write(disk_count, fault)
    board = clients(world)
    # A tally counts toward a majority, whichever rule the reader has chosen.
    standings = {
        node: standing._replace(tally=None)
        for node, standing in board.standings.items()
    }
    board = board._replace(standings=standings, note=Chip(), phases=None, thought=None)
    scene = scene_of(well_formed(board), world, arrows=())
    return Shown(scene, _fate_of_the_write(world))


def _fate_of_the_write(world: World) -> str:
    """Say whether the write is stuck, lost or safe."""
    leader = next(server for server in peers(world).values() if server.leads)
    if not answered(world):
        return tr(
            "Stuck: two servers have the write on disk, "
            "but the leader waits for one that is down."
        )
    if leader.replica == 0:  # `replica` is the value of the counter
        return tr(
            "Lost: the client was told that the total is 5, and the new leader has 0."
        )
    return tr(
        "The client was told that the total is 5, and the leader {node} has {total}.",
        node=leader.leader,
        total=leader.replica,
    )


# -- a follower that joins -------------------------------------------------------------

LEADER_LOG_LENGTH = 6
LONGEST_FOLLOWER_LOG = 8
WINDOW = 3  # the transactions that the leader has in memory for a DIFF
FROM_DISK = 1  # the older ones that it reads from its disk, if its rule allows that
ZXIDS = [Zxid(1, counter) for counter in range(1, LONGEST_FOLLOWER_LOG + 1)]
"""The columns of the figure."""


class Joining(NamedTuple):
    """What the leader n3 sent to the follower n1, and both servers afterwards."""

    opener: DIFF | TRUNC | SNAP  # the packet that began the synchronization
    proposals: tuple[Zxid, ...]
    leader: Peer
    follower: Peer


@cache
def joining(rule: str, follower_log_length: int) -> Joining:
    """Let n3 synchronize n1, whose log has this many transactions of epoch 1.

    n2 and n3 have entered epoch 2 with 1.1 to 1.6, and n1 has not. The leader's `rule`
    is "adds" if it never sends TRUNC, "cuts" if it does, and "disk" if it also reads
    transactions from its disk.
    """
    leader_log = f"1.{LEADER_LOG_LENGTH}"
    cast = zab.cast(
        ticking=False,
        logs=(f"1.{follower_log_length}", leader_log, leader_log),
        epochs=("1", "2", "2"),
        window=WINDOW,
        from_disk=FROM_DISK if rule == "disk" else 0,
        peer=CutsNobodysLog if rule == "adds" else None,
    )
    # Play these two lines of a script, without checking invariants.
    stage = go_on(unjudged(cast), "crash n2", "run for 1 s")
    received = [
        step.choice.message
        for step in stage.steps
        if isinstance(step.choice, Deliver) and step.choice.to == "n1"
    ]
    sync_packets = [
        packet for packet in received if isinstance(packet, DIFF | TRUNC | SNAP)
    ]
    proposals = [packet.txn.zxid for packet in received if isinstance(packet, PROPOSAL)]
    servers = peers(stage.world)
    return Joining(sync_packets[0], tuple(proposals), servers["n3"], servers["n1"])


# `telling` is the most instructive position: the first rule, and the last zxid 1.7.
@widget("What a follower is sent depends on where its log ends", telling=(0, 6))
def catch_up(panel: Panel) -> Shown:
    """Let the reader choose the leader's rule, and where the follower's log ends.

    The figure begins with the obvious rule, at a position where that rule works.
    """
    rules = {
        "adds": tr("only adds"),
        "cuts": tr("also truncates"),
        "disk": tr("also reads its disk"),
    }
    rule = panel.buttons("rule", tr("The leader"), rules)
    log_ends = {zxid.counter: str(zxid) for zxid in ZXIDS}
    follower_log_length = panel.slider("last", tr("Last zxid"), log_ends, start=4)
    result = joining(rule, follower_log_length)
    note = Chip(type(result.opener).__name__, "amber", "solid")  # DIFF, TRUNC or SNAP
    return Shown(
        Board({}, _grid(result, follower_log_length), note), _explanation(result)
    )


def _grid(result: Joining, follower_log_length: int) -> Grid:
    """Draw four rows of transactions, each as a `Chip`: a text, a color and a box.

    The rows are the leader's log, the follower's log, what the follower is sent, and
    its log afterwards.
    """
    leader_row = tr("leader")
    before_row = tr("follower")
    sent_row = tr("is sent")
    after_row = tr("then has")
    cells = {}
    for zxid in result.leader.log:
        cells[leader_row, zxid] = Chip(brief(zxid), "teal", "solid")
    for zxid in ZXIDS[:follower_log_length]:
        cells[before_row, zxid] = Chip(brief(zxid), "teal", "hollow")
    for zxid in result.proposals:
        cells[sent_row, zxid] = Chip(brief(zxid), "amber", "dashed")
    for zxid in result.follower.log:
        tone: Tone = "teal" if zxid in result.leader.log else "red"
        cells[after_row, zxid] = Chip(brief(zxid), tone, "solid")

    sync_packet = result.opener  # the packet that began the synchronization
    if isinstance(sync_packet, SNAP):
        # With `joins`, the equal chips of a row are drawn as one bar.
        for zxid in ZXIDS[: sync_packet.zxid.counter]:
            cells[sent_row, zxid] = Chip("SNAP", "amber", "dashed", joins=True)
            cells[after_row, zxid] = Chip(tr("snapshot"), "teal", "solid", joins=True)
    elif isinstance(sync_packet, TRUNC):
        for zxid in ZXIDS[sync_packet.zxid.counter : follower_log_length]:
            cells[sent_row, zxid] = Chip("✗", "amber", "dashed")

    # The window is the transactions that the leader has in memory for a DIFF.
    window = result.leader.history.committed_log(WINDOW)
    brace = Brace(window[0].zxid, window[-1].zxid, tr("the window"))
    rows = (leader_row, before_row, sent_row, after_row)
    return Grid(rows, {zxid: Column() for zxid in ZXIDS}, cells, brace)


def _explanation(result: Joining) -> str:
    """Say how the follower was synchronized, and why."""
    keeps_extra_writes = not set(result.follower.log) <= set(result.leader.log)
    if keeps_extra_writes:
        return tr(
            "Wrong: nothing was missing, so nothing was sent. "
            "The follower keeps writes that the leader lacks."
        )
    if isinstance(result.opener, SNAP):
        return tr(
            "SNAP: the follower lacks more than the leader has on "
            "hand, so it gets the whole state."
        )
    if isinstance(result.opener, TRUNC):
        return tr(
            "TRUNC: the follower drops the uncommitted proposals after {zxid}.",
            zxid=brief(result.opener.zxid),
        )
    if not result.proposals:
        return tr("An empty DIFF: the follower lacks nothing.")
    if len(result.proposals) > WINDOW:
        return tr(
            "DIFF: a small part of what the follower needs is outside the window, so "
            "the leader reads that part from its disk."
        )
    return tr(
        "DIFF: everything that the follower lacks is in the window, "
        "so the leader sends just that."
    )
