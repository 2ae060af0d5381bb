"""The widget of the chapter on ZooKeeper's election."""

from collections import Counter
from collections.abc import Mapping
from functools import cache
from typing import NamedTuple

from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import (
    Board,
    Chip,
    Column,
    Grid,
    Look,
    tone_number,
)
from consensus_lab.protocols import election
from consensus_lab.protocols.election.invariants import peers
from consensus_lab.protocols.election.peer import Peer
from consensus_lab.protocols.election.teaching.board import role
from consensus_lab.protocols.election.teaching.wrong_variants import (
    LargestNumberFirst,
    LongestLogFirst,
)
from consensus_lab.site.widgets import Panel, Shown, widget
from consensus_lab.site.widgets.runs import unjudged


class Disk(NamedTuple):
    """A server's currentEpoch, and the zxids in its log."""

    epoch: int
    log: tuple[str, ...]


BEGINNING = ("1.1", "1.2")
"""The history with which epoch 2 began. It is committed, because n1 and n2 have entered
that epoch.
"""
DISCARDED = "1.3"
"""A proposal of epoch 1 that did not become part of that history."""

# The disks among which the reader can choose.
IN_EPOCH_1 = (
    Disk(1, ("1.1",)),
    Disk(1, BEGINNING),
    Disk(1, (*BEGINNING, DISCARDED)),
)
IN_EPOCH_2 = (
    Disk(2, BEGINNING),
    Disk(2, (*BEGINNING, "2.1")),
    Disk(2, (*BEGINNING, "2.1", "2.2")),
)

COMPARING = {"id": LargestNumberFirst, "zxid": LongestLogFirst, "epoch": None}
"""The servers' class for each way to compare votes. None selects the correct class."""

# Columns are sorted by their keys, so these two stand before and after the zxids.
EPOCH = "0"
VOTE = "9"


@cache
def after_an_election(rule: str, disks: tuple[Disk, ...]) -> dict[Address, Peer]:
    """Run an election among servers with these disks, and return the servers."""
    cast = election.cast(
        zxids=[disk.log[-1] for disk in disks],
        epochs=[str(disk.epoch) for disk in disks],
        peer=COMPARING[rule],
    )
    # Check no invariants, so that an election with a wrong rule runs to its end.
    finished_run = unjudged(cast, "run for 0.3 s")
    return peers(finished_run.world)


# When the reader scrolls on, the three controls move to the values with the indexes in
# `telling`, which show a wrong winner.
@widget("Who wins the election?", telling=(0, 0, 0))
def who_wins(panel: Panel) -> Shown:
    """Show three disks as they were before an election, and each server's last vote.

    The reader chooses how votes are compared, and the disks of n2 and n3. The figure
    begins with equal disks, on which every way to compare votes is right.
    """
    rules = {"id": "id", "zxid": "zxid, id", "epoch": "epoch, zxid, id"}
    rule = panel.buttons("rule", tr("Votes are compared by"), rules)
    disks = {
        "n1": IN_EPOCH_2[0],
        "n2": _disk_slider(panel, "n2", IN_EPOCH_2),
        "n3": _disk_slider(panel, "n3", IN_EPOCH_1 + IN_EPOCH_2),
    }
    servers = after_an_election(rule, tuple(disks.values()))
    winner = str(servers["n1"].leader)

    copies = Counter(zxid for disk in disks.values() for zxid in disk.log)
    on_quorum = {zxid for zxid, count in copies.items() if count > 1}  # two of three
    lost_zxids = sorted(on_quorum - set(disks[winner].log))

    cells = _cells(disks, servers, on_quorum)
    for zxid in lost_zxids:
        cells[winner, zxid] = Chip("✗", "red", "dashed")
    columns = {key: Column() for _, key in cells}
    columns[EPOCH] = Column(Chip(tr("epoch")))
    columns[VOTE] = Column(Chip(tr("vote")))
    legend = (
        Chip(tr("on one disk"), look="hollow"),
        Chip(tr("on a quorum"), look="solid"),
    )
    badges = {address: role(server) for address, server in servers.items()}
    board = Board(badges, Grid(tuple(disks), columns, cells), legend=legend)
    return Shown(board, _consequence(winner, disks[winner].log, lost_zxids))


def _disk_slider(panel: Panel, server: Address, options: tuple[Disk, ...]) -> Disk:
    """Add a slider for the disk of a server, and return the disk that is selected."""
    labels = {
        disk: tr("epoch {epoch}, up to {zxid}", epoch=disk.epoch, zxid=disk.log[-1])
        for disk in options
    }
    title = tr("The disk of {node}", node=server)
    return panel.slider(server, title, labels, start=IN_EPOCH_2[0])


def _cells(
    disks: Mapping[Address, Disk], servers: Mapping[Address, Peer], on_quorum: set[str]
) -> dict[tuple[Address, str], Chip]:
    """A row for each server, with its epoch, its log and the leader that it chose."""
    cells = {}
    for address, disk in disks.items():
        cells[address, EPOCH] = Chip(str(disk.epoch), tone_number(disk.epoch))
        cells[address, VOTE] = Chip(str(servers[address].leader))
        for zxid in disk.log:
            zxid_epoch = int(zxid.partition(".")[0])
            look: Look = "solid" if zxid in on_quorum else "hollow"
            cells[address, zxid] = Chip(zxid, tone_number(zxid_epoch), look)
    return cells


def _consequence(winner: Address, log: tuple[str, ...], lacking: list[str]) -> str:
    """Say what would happen if all servers took over the winner's log.

    `lacking` are the committed zxids that the winner's `log` does not have.
    """
    if lacking:
        return tr(
            "Wrong: {node} wins, but lacks {zxid}, which is committed.",
            node=winner,
            zxid=lacking[0],
        )
    if DISCARDED in log:
        return tr(
            "Wrong: {node} wins, and brings back 1.3, which epoch 2 has discarded.",
            node=winner,
        )
    return tr(
        "{node} wins. It has everything that is on a quorum of disks, "
        "and nothing that was discarded.",
        node=winner,
    )
