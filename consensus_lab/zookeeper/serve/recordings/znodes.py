"""The board of a running ensemble: its servers, who leads, and the znodes that the committed writes have left.

The simulator repeats a write as a sentence, in the language of the server, and has no tree. So a recording also says
what each write changes, and the tree is made of the changes of those transactions that some server has applied.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from consensus_lab.kernel.display import brief
from consensus_lab.kernel.invariant import View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Item, Path, Tree, remembered, tone_number
from consensus_lab.protocols.zab.messages import State, Txn
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.opcodes import OpCode

MOST_ZNODES = 8
"""The board shows the znodes that were written last, up to this number, and their parents."""
MOST_BYTES = 12
"""Longer data is shown by its size."""

Change = tuple[str, str, str, int]
"""What happens (create, ephemeral, set, delete, close), to which path, the data in short, and the version."""


class Znode(NamedTuple):
    """`session` owns it, if it is ephemeral."""

    data: str
    version: int
    session: int | None


def changes_of(txn: Any, type: int) -> Iterator[Change]:
    """What a transaction does to the tree."""
    match txn:
        case r.CreateTxn() | r.CreateTxnV0() | r.CreateContainerTxn() | r.CreateTTLTxn():
            yield "ephemeral" if getattr(txn, "ephemeral", False) else "create", txn.path, short(txn.data), 0
        case r.SetDataTxn(path, data, version):
            yield "set", path, short(data), version
        case r.DeleteTxn(path):
            yield "delete", path, "", 0
        case _ if type == OpCode.close_session:
            yield "close", "", "", 0
        case tuple() if type == OpCode.multi:
            yield from (change for part in txn for change in changes_of(part.txn, part.type))


def short(data: bytes | None) -> str:
    """The data of a znode as the board shows it."""
    if not data:
        return ""
    return repr(data.decode("utf-8", "replace")) if len(data) <= MOST_BYTES else f"{len(data):,} B"


def znodes_after(writes: Iterable[tuple[int, Change]]) -> dict[str, Znode]:
    """The znodes that these changes of these sessions leave. The one that was written last comes last."""
    znodes: dict[str, Znode] = {}
    for session, (what, path, data, version) in writes:
        old = znodes.pop(path, None)
        if what in ("create", "ephemeral"):
            znodes[path] = Znode(data, version, session if what == "ephemeral" else None)
        elif what == "set":
            znodes[path] = Znode(data, version, old.session if old else None)
        elif what == "close":
            znodes = {path: znode for path, znode in znodes.items() if znode.session != session}
    return znodes


def tree_board(changes: Mapping[str, tuple[Change, ...]], view: View) -> Board:
    """`changes` are those of each write, by its sentence."""
    applied = {decision.value.zxid: decision.value for decision in view.decisions if isinstance(decision.value, Txn)}
    txns = (applied[zxid] for zxid in sorted(applied))
    znodes = znodes_after(
        (txn.session, each) for txn in txns for each in changes.get(getattr(txn.body, "what", ""), ())
    )
    badges = {address: _badge(peer) for address, peer in remembered(view).items()}
    return board_of(badges, znodes, list(znodes)[-MOST_ZNODES:], len(znodes.keys() - {"/"}))


def board_of(badges: Mapping[str, Chip], znodes: Mapping[str, Znode], shown: Iterable[str], count: int) -> Board:
    """The board with the znodes of the paths `shown`, and their parents. There are `count` below the root in all."""
    items: dict[Path, Item] = {("/",): Item(Chip("/", "grey"))}
    for name in shown:
        parts = name.split("/")[1:] if name != "/" else []
        for depth, part in enumerate(parts, 1):
            items["/", *parts[:depth]] = _item(part, znodes.get("/" + "/".join(parts[:depth])))
    hidden = count - sum(("/", *name.split("/")[1:]) in items for name in znodes if name != "/")
    note = tr("{count} more znodes were written earlier", count=hidden) if hidden else ""
    return Board(badges, Tree(items), Chip(note, "grey"))


def _item(name: str, znode: Znode | None) -> Item:
    """A parent without a znode was there before the recordings began."""
    if znode is None:
        return Item(Chip(name, "grey"))
    words = [znode.data, tr("version {version}", version=znode.version) if znode.version else ""]
    words.append("" if znode.session is None else tr("ephemeral"))
    chip = Chip(name, "ink" if znode.session is None else "teal", "hollow", fleeting=True)
    return Item(chip, ", ".join(filter(None, words)))


def _badge(peer: Any) -> Chip:
    """The role of a server, and the last transaction that it has applied."""
    if peer.state is State.LOOKING:
        return Chip(tr("looks for a leader"), "amber")
    zxid = brief(peer.history.last_processed)
    if peer.state is State.LEADING:
        return Chip(tr("★ leads, at {zxid}", zxid=zxid), tone_number(peer.current_epoch), "solid")
    text = (
        tr("follows, at {zxid}", zxid=zxid) if peer.state is State.FOLLOWING else tr("observes, at {zxid}", zxid=zxid)
    )
    return Chip(text, tone_number(peer.current_epoch))
