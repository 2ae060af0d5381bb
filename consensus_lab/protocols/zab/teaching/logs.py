"""The logs on a board of ZAB: a row of boxes for each server, without gaps.

A column is a position in the logs. Where two logs diverge, they have writes of
different epochs in one column, and so boxes of different colors.

A write is dashed while it is only in memory, hollow once it is on disk, and solid once
the server also knows that it is committed.
"""

from collections.abc import Mapping
from itertools import islice
from math import inf
from typing import NamedTuple

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip, Look, tone_number
from consensus_lab.protocols.reading import running
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.invariants import initial_peers
from consensus_lab.protocols.zab.messages import Zxid
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.protocols.zab.teaching.disk_state import is_writing, last_on_disk
from consensus_lab.protocols.zab.teaching.positions import (
    Positions,
    logged_by,
    records_of,
)
from consensus_lab.protocols.zab.teaching.words.captions import RECENT

REPLACED = "replaced"
"""The topic of the writes that a snapshot has replaced, once its server is serving."""
STAKE = "stake"
"""The topic of the committed writes that a leader lacks, until it picks an epoch."""


class Box(NamedTuple):
    """What a row shows at one position."""

    zxid: Zxid  # for a snapshot, that of its last write
    chip: Chip
    is_entry: bool = False  # it is no snapshot, and no write that the server lacks


Row = dict[int, Box]
"""The boxes of one server by their positions, which begin with 1."""


def rows_of(
    view: View, peers: Mapping[Address, Peer], positions: Positions
) -> dict[Address, Row]:
    """The end of each server's log, followed by the writes that are at stake."""
    drawn = _drawn_positions(view, peers, positions)
    rows = {}
    for me, peer in peers.items():
        row = _history(view, me, peer, positions, drawn)
        if me in view.processes:
            end = _length(peer, positions)
            boxes = _in_memory(peer, positions) or _at_stake(view, me, peer, positions)
            for position, box in enumerate(boxes[:RECENT], start=end + 1):
                if position >= drawn[0]:
                    row[position] = box
        rows[me] = row
    return rows


def last_received(peer: Peer) -> Zxid:
    """The end of a server's history, including what it has not logged yet."""
    if peer.not_logged:
        return peer.not_logged[-1].zxid
    return peer.received.zxid if peer.received else peer.history.last_logged


def _length(peer: Peer, positions: Positions) -> int:
    return positions.length(peer.history.base.zxid) + len(peer.history.log)


def _drawn_positions(
    view: View, peers: Mapping[Address, Peer], positions: Positions
) -> list[int]:
    """The last positions of the longest log, and those of the newest one.

    The two differ if an old leader has logged many writes that nobody else received.
    """
    # Writes that were in everyone's snapshot from the start share one column.
    first_bases = [peer.history.base.zxid for peer in initial_peers(view).values()]
    first = max(1, min(map(positions.length, first_bases)))
    longest = max(peers.values(), key=lambda peer: _length(peer, positions))
    newest = max(peers.values(), key=lambda peer: peer.history.last_logged)
    drawn: set[int] = set()
    for peer in (longest, newest):
        end = _length(peer, positions)
        drawn.update(range(max(first, end - RECENT + 1), end + 1))
    return sorted(drawn) or [first]


def _history(
    view: View, me: Address, peer: Peer, positions: Positions, drawn: list[int]
) -> Row:
    """A server's snapshot and the log that follows it, at the positions `drawn`."""
    # Until a new snapshot is written, nothing of the new history is on the disk.
    on_disk = m.ZERO if is_writing(view, me, m.Snapshot) else last_on_disk(view, me)
    snapshot_length = positions.length(peer.history.base.zxid)
    last_in_snapshot = positions.last_write(peer.history.base.zxid)
    row = {}
    for position in drawn:
        index = position - snapshot_length - 1
        if 0 <= index < len(peer.history.log):
            zxid = peer.history.log[index].zxid
            row[position] = _entry(zxid, _look(peer, zxid, on_disk))
        elif index < 0 and last_in_snapshot:
            look = _look(peer, last_in_snapshot, on_disk)
            row[position] = _snapshot(last_in_snapshot, look)
    return row


def _in_memory(peer: Peer, positions: Positions) -> list[Box]:
    """What a learner has received but not written: a snapshot, and then proposals."""
    boxes = []
    end = peer.history.last_logged
    if peer.received:
        end = peer.received.zxid
        last = positions.last_write(end)
        if last:
            # It stands behind the old log, even if that is the longer of the two.
            width = positions.length(end) - _length(peer, positions)
            boxes = [_snapshot(last, "dashed")] * max(1, min(width, RECENT))
    waiting = [txn.zxid for txn in peer.not_logged[:RECENT] if txn.zxid > end]
    return boxes + [_entry(zxid, "dashed") for zxid in waiting]


def _entry(zxid: Zxid, look: Look) -> Box:
    return Box(zxid, Chip(str(zxid), tone_number(zxid.epoch), look), is_entry=True)


def _snapshot(last: Zxid, look: Look) -> Box:
    """One column of a snapshot. Equal neighbors are joined into one bar."""
    text = tr("snapshot {zxid}", zxid=str(last))
    return Box(last, Chip(text, tone_number(last.epoch), look, joins=True))


def _look(peer: Peer, zxid: Zxid, last_zxid_on_disk: Zxid) -> Look:
    """Dashed if a transaction is not on disk, solid if committed, and else hollow."""
    is_serving = peer.zab_state is m.ZabState.BROADCAST
    if peer.state is m.State.OBSERVING and is_serving and zxid <= peer.last_committed:
        return "solid"  # Nothing depends on an observer's disk.
    if zxid > last_zxid_on_disk:
        return "dashed"
    # No leader proposes before its history is committed. So a transaction of a later
    # epoch in the log proves that all earlier epochs are committed.
    is_of_earlier_epoch = zxid.epoch < peer.history.last_logged.epoch
    if zxid <= peer.last_committed or is_of_earlier_epoch:
        return "solid"
    return "hollow"


# -- what is at stake ------------------------------------------------------------------


def _at_stake(view: View, me: Address, peer: Peer, positions: Positions) -> list[Box]:
    """The writes that a leader lacks, or that a learner has just discarded."""
    boxes = []
    for zxid in lacking_writes(view, peer):
        text = tr("lacks {zxid}", zxid=str(zxid))
        topic = "" if peer.epoch_chosen else STAKE
        boxes.append(Box(zxid, Chip(text, "red", "dashed", topic=topic)))
    is_learner = peer.leader not in (None, me)
    has_entered = peer.current_epoch == peer.accepted_epoch
    if is_learner and has_entered and not peer.history.log:
        topic = REPLACED if peer.zab_state is m.ZabState.BROADCAST else ""
        for zxid in _just_removed(view, me, m.Snapshot):
            if positions.lacks(peer.history.base.zxid, zxid):
                tone = tone_number(zxid.epoch)
                boxes.append(Box(zxid, Chip(str(zxid), tone, "gone", topic=topic)))
    if is_writing(view, me, m.Truncated):
        for zxid in _just_removed(view, me, m.Truncated):
            boxes.append(Box(zxid, Chip(str(zxid), tone_number(zxid.epoch), "gone")))
    return boxes


def lacking_writes(view: View, peer: Peer) -> list[Zxid]:
    """The committed writes beyond the end of a leader's log. Other servers have none.

    We leave out those of its successors, which an old leader cannot endanger.
    """
    if not peer.leads:
        return []
    epoch = peer.epoch if peer.epoch_chosen else inf
    # What only its own followers have applied is their mistake, and not the leader's.
    servers = running(view, Peer)
    in_its_epoch = {name for name in servers if servers[name].current_epoch == epoch}
    committed = set()
    # Each server announces a write as a decision when it applies it.
    for server, txn in islice(reversed(view.decisions), RECENT):
        if (
            isinstance(txn, m.Txn)
            and txn.zxid.epoch < epoch
            and server not in in_its_epoch
        ):
            committed.add(txn.zxid)
    return sorted(zxid for zxid in committed if zxid > peer.history.last_logged)


def _just_removed(view: View, server: Address, record_class: type) -> list[Zxid]:
    """The writes that a server's last record has removed, if it is of this class."""
    log: list[Zxid] = []
    removed: list[Zxid] = []
    for record in records_of(view, server):
        if isinstance(record, m.CurrentEpoch):  # That ends each synchronization.
            continue
        kept = log
        if isinstance(record, m.Snapshot):
            kept = []
        elif isinstance(record, m.Truncated):
            kept = [zxid for zxid in log if zxid <= record.zxid]
        removed = log[len(kept) :] if isinstance(record, record_class) else []
        log = kept
        log += logged_by(record)
    return removed
