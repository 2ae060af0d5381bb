"""The board of a running ensemble: its servers with their messages, and beside them the committed znodes.

The simulator repeats a write as a sentence, in the language of the server, and has no tree. So a recording also says
what each write changes, and the tree is made of the changes of those transactions that some server has applied.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from itertools import islice
from typing import Any, NamedTuple

from consensus_lab.board.slide import is_at_stake
from consensus_lab.kernel.display import brief
from consensus_lab.kernel.invariant import View
from consensus_lab.language.escaping import quoted_bytes
from consensus_lab.language.sentences import counted, tr
from consensus_lab.migrations.rejected_writes import error_in_sentence
from consensus_lab.presentation.picture import Board, Chip, Grid, Item, Path, Tone, Tree, remembered
from consensus_lab.protocols.zab.messages import ZERO, Txn, Zxid
from consensus_lab.protocols.zab.teaching import board as zab
from consensus_lab.protocols.zab.teaching.positions import EpochStarts, Positions
from consensus_lab.protocols.zab.teaching.words.captions import RECENT
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.teaching.explained import action_of, error_name, without_secrets
from consensus_lab.zookeeper.teaching.recordings.lost_writes import Loss
from consensus_lab.zookeeper.teaching.recordings.rejections import with_rejected_boxes, with_rejecting_answers
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.opcodes import OpCode

MOST_ZNODES = 8
"""Servers on a log of their own record the znodes that were written last, up to this number, and their parents."""
MOST_BYTES = 20
"""Longer data is shown by its size."""
MOST_FOUND = 200
"""Of the znodes that are older than the recordings, so many are recorded. A long run keeps about as many."""
BUILT_IN = frozenset({"", "/", "/zookeeper", "/zookeeper/config", "/zookeeper/quota"})
"""The keys of an empty `DataTree`, which has two for its root."""

Change = tuple[str, str, str, int]
"""What happens (create, ephemeral, set, delete, close), to which path, the data in short, and the version."""
REJECTED = "rejected"
"""The kind of a rejected write's only `Change`. It has no path, and the name of the error in place of the data."""
LOST = "lost"
"""The kind that the board gives to each `Change` of a lost write. No recording has it."""
Changes = Mapping[str, tuple[Change, ...]]
"""The changes of each write, by its sentence."""
Found = tuple[Sequence[tuple[str, str, int, int]], int]
"""The newest znodes of a tree, each with its path, data, version and owner, and the number of all."""
Losses = Mapping[Loss, int]
"""The committed writes that are lost, each with the simulator's time from which the board shows that."""
NO_LOSSES: Losses = {}


class Znode(NamedTuple):
    """`session` owns it, if it is ephemeral."""

    data: str
    version: int
    session: int | None


def recorded_action(header: r.TxnHeader, txn: Any) -> str:
    """Say what a transaction does, for the board. The subject of these words is the transaction's session."""
    # A client that closes its session numbers that request. A server that expires a session leaves the number at 0.
    is_expiry = header.type == OpCode.close_session and header.cxid == 0
    if not is_expiry:
        return action_of(without_secrets(txn), header.type)
    if txn is not None and txn.paths_to_delete:
        return tr("expires, which deletes {paths}", paths=", ".join(txn.paths_to_delete))
    return tr("expires")


def changes_of(txn: Any, type: int) -> Iterator[Change]:
    """What a transaction does to the tree. A refused multi is logged with its first parts, but none is applied."""
    match txn:
        case r.CreateTxn() | r.CreateTxnV0() | r.CreateContainerTxn() | r.CreateTTLTxn():
            kind = "ephemeral" if getattr(txn, "ephemeral", False) else "create"
            yield kind, txn.path, short(txn.data), 0
        case r.SetDataTxn(path, data, version):
            yield "set", path, short(data), version
        case r.DeleteTxn(path):
            yield "delete", path, "", 0
        case _ if type == OpCode.close_session:
            yield "close", "", "", 0
        case tuple() if all(part.type != OpCode.error for part in txn):
            for part in txn:
                yield from changes_of(part.txn, part.type)


def outcome_of(txn: Any, type: int) -> list[Change]:
    """What a server records of a transaction's effect: its changes, or else the error with which it is rejected."""
    records = [part.txn for part in txn] if type == OpCode.multi else [txn]
    for record in records:
        if isinstance(record, r.ErrorTxn):
            return [(REJECTED, "", error_name(record.err), 0)]
    return list(changes_of(txn, type))


def short(data: bytes | None) -> str:
    """The data of a znode as the board shows it."""
    if not data:
        return ""
    return quoted_bytes(data) if len(data) <= MOST_BYTES else f"{len(data):,} B"


def found_in(tree: DataTree) -> Found:
    """What a new leader records of its tree. With `--data`, that has znodes which no recorded write has made."""
    newest_first = (path for path in reversed(tree.nodes) if path not in BUILT_IN)
    paths = list(islice(newest_first, MOST_FOUND))
    rows = []
    for path in reversed(paths):
        node = tree.nodes[path]
        # The field of the owner also marks containers and nodes with a TTL.
        owner = node.ephemeral_owner if node.ephemeral_owner in tree.ephemerals else 0
        rows.append((path, short(node.data), node.version, owner))
    return rows, len(tree.nodes) - len(BUILT_IN & tree.nodes.keys())


class KnownTree(NamedTuple):
    """The znodes that the board knows, of which the last was written last, and the number of all below the root."""

    znodes: Mapping[str, Znode]
    total: int
    lost: frozenset[str] = frozenset()  # the paths whose last committed write is lost
    zxid: Zxid = ZERO  # of the last transaction that has gone into it

    @classmethod
    def of(cls, found: Found) -> KnownTree:
        rows, total = found
        return cls({path: Znode(data, version, owner or None) for path, data, version, owner in rows}, total)

    def after(self, writes: Iterable[tuple[int, Change]]) -> KnownTree:
        """Return the tree that these changes of these sessions leave."""
        znodes = dict(self.znodes)
        total = self.total
        lost = set(self.lost)
        for session, (what, path, data, version) in writes:
            if what == LOST:
                lost.add(path)
                continue
            lost.discard(path)
            old = znodes.pop(path, None)
            if what in ("create", "ephemeral"):
                znodes[path] = Znode(data, version, session if what == "ephemeral" else None)
                if old is None:
                    total += 1
            elif what == "set":
                znodes[path] = Znode(data, version, old.session if old else None)
            elif what == "delete":
                total -= 1
            elif what == "close":
                owned_paths = [path for path, znode in znodes.items() if znode.session == session]
                for owned_path in owned_paths:
                    del znodes[owned_path]
                total -= len(owned_paths)
        return KnownTree(znodes, total, frozenset(lost))

    def first_difference(self, other: KnownTree) -> str | None:
        """Return a path at which two trees are known to differ. ZooKeeper's own znodes change without transactions."""
        are_whole = all(tree.total <= len(tree.znodes) for tree in (self, other))
        paths = self.znodes.keys() | other.znodes.keys() if are_whole else self.znodes.keys() & other.znodes.keys()
        for path in sorted(paths - BUILT_IN):
            if not path.startswith("/zookeeper/") and self._content(path) != other._content(path):
                return path
        return None

    def _content(self, path: str) -> tuple[str, int] | None:
        znode = self.znodes.get(path)
        return (znode.data, znode.version) if znode else None

    @property
    def is_crowded(self) -> bool:
        """Whether old znodes may be forgotten, so that one which vanishes from the board need not be deleted."""
        return len(self.znodes) > MOST_FOUND

    def without_old_znodes(self) -> KnownTree:
        """Return the tree with its newest znodes only. Ephemeral ones stay, so that we can count them when they go."""
        newest = set(islice(reversed(list(self.znodes)), MOST_FOUND))
        kept = {path: znode for path, znode in self.znodes.items() if path in newest or znode.session is not None}
        return self._replace(znodes=kept)


@dataclass(frozen=True, eq=False)
class EarlierWrites:
    """Stands among a world's decisions for all transactions up to `zxid`, once a live board has forgotten them."""

    zxid: Zxid
    tree: KnownTree
    later_changes: dict[str, tuple[Change, ...]]  # of the later writes, by their sentences; it grows with the run
    epoch_starts: EpochStarts = field(default_factory=dict)  # They keep each later write in its column.

    def __repr__(self) -> str:
        return tr("the writes up to {zxid}", zxid=brief(self.zxid))


def earlier_writes(view: View, tree: KnownTree, changes: Changes) -> EarlierWrites:
    """Sum up the decisions of a world. `tree` is their result, and `changes` are those of its later writes."""
    earlier = _earlier_writes_in(view)
    zxids = [decision.value.zxid for decision in view.decisions if isinstance(decision.value, Txn)]
    last_zxid = max([earlier.zxid if earlier else ZERO, *zxids])
    later_changes = {}
    for peer in remembered(view).values():  # Even the log of a server that is down may still be committed.
        for txn in [*peer.history.after(last_zxid), *peer.not_logged]:
            later_changes[txn.body.what] = changes.get(txn.body.what, ())
        for txn in peer.history.log:  # A committed rejection is still drawn, and a follower may have yet to answer it.
            if _error_in(changes.get(txn.body.what, ())):
                later_changes[txn.body.what] = changes[txn.body.what]
    positions = Positions(view, earlier.epoch_starts if earlier else None)
    return EarlierWrites(last_zxid, tree, later_changes, positions.starts)


def recorded_error(changes: Changes, view: View, action: str) -> str:
    """Return the error with which the write with this sentence was rejected, or "" if it was accepted."""
    earlier = _earlier_writes_in(view)
    if earlier is not None:
        changes = earlier.later_changes
    return _error_in(changes.get(action, ())) or error_in_sentence(action)


def _error_in(outcome: Iterable[Change]) -> str:
    return next((error for what, _, error, _ in outcome if what == REJECTED), "")


def _earlier_writes_in(view: View) -> EarlierWrites | None:
    first = next(iter(view.decisions), None)
    return first.value if first and isinstance(first.value, EarlierWrites) else None


def committed_tree(
    changes: Changes, trees: Sequence[Found], view: View, losses: Losses = NO_LOSSES, up_to: Zxid | None = None
) -> KnownTree:
    """Return the tree after the transactions that some server has applied, or after those `up_to` a zxid.

    `boards_of` explains the other arguments.
    """
    earlier = _earlier_writes_in(view)
    if earlier is None:
        first_tree = KnownTree.of(trees[0]) if trees else KnownTree({}, total=0)
        earlier = EarlierWrites(ZERO, first_tree, {})
    else:
        changes = earlier.later_changes
    applied = {}
    for _, txn in view.decisions:
        if isinstance(txn, Txn) and earlier.zxid < txn.zxid <= (up_to or txn.zxid):
            applied[txn.zxid] = txn
    now = getattr(view, "now", 0)  # Only a simulated world has a time.
    known_losses = [loss for loss, since in dict(losses).items() if since <= now]  # Another thread may add one.
    writes = []
    for zxid, txn in sorted(applied.items()):
        outcome = changes.get(txn.body.what, ())
        if any(loss.includes(zxid) for loss in known_losses):
            outcome = tuple((LOST, path, "", 0) for _, path, _, _ in outcome if path)
        writes += [(txn.session, change) for change in outcome]
    return earlier.tree.after(writes)._replace(zxid=max(applied, default=earlier.zxid))


def boards_of(
    changes: Changes, trees: Sequence[Found], losses: Losses = NO_LOSSES
) -> dict[str, Callable[[View], Board]]:
    """`changes` are those of each write, by its sentence, and `trees` gets that of the first leader. All grow."""
    tree = partial(tree_board, changes, trees=trees, losses=losses)
    return {"tree": tree, "logs": partial(logs_board, changes), "votes": partial(_votes_board, changes)}


def _votes_board(changes: Changes, view: View) -> Board:
    return with_rejecting_answers(zab.BOARDS["votes"](view), view, partial(recorded_error, changes, view))


def logs_board(changes: Changes, view: View) -> Board:
    """ZAB's board. No client asks for the end of a session that has expired, or for that of a container."""
    error_of = partial(recorded_error, changes, view)
    earlier = _earlier_writes_in(view)
    board = zab.board(view, earlier.epoch_starts if earlier else None)
    board = with_rejected_boxes(board, view, error_of)
    board = with_rejecting_answers(board, view, error_of)
    if earlier is not None:
        changes = earlier.later_changes
    histories = [peer.history for peer in remembered(view).values()]
    assert isinstance(board.body, Grid)
    # ZAB's board has columns only for the RECENT writes, and none for those that are only in snapshots.
    if len(board.body.columns) >= RECENT or all(history.base.zxid > ZERO for history in histories):
        board = board._replace(body=board.body._replace(lacks_earlier=True))
    last_txns = [history.log[-1] for history in histories if history.log]
    last = max(last_txns, key=lambda txn: txn.zxid, default=None)
    # Such a write has no request's number. Nor has the opening of a session, but that changes no znode.
    is_servers_own = last is not None and last.cxid == 0 and bool(changes.get(last.body.what))
    if is_servers_own:
        return board._replace(on_arrows={**board.on_arrows, "WriteRequest": "", "Response": ""})
    return board


def tree_board(changes: Changes, view: View, trees: Sequence[Found] = (), losses: Losses = NO_LOSSES) -> Board:
    """The logs, and beside them the tree."""
    tree = committed_tree(changes, trees, view, losses)
    return _with_narrow_boxes(logs_board(changes, view))._replace(beside=_drawn(tree, may_forget=tree.is_crowded))


def _with_narrow_boxes(board: Board) -> Board:
    """Leave words such as "committed" to the legend. A box with such a label takes the room of two writes."""
    assert isinstance(board.body, Grid)
    explained = {entry.text for entry in board.legend}
    cells = {
        place: chip._replace(label="") if chip.label in explained else chip for place, chip in board.body.cells.items()
    }
    for place, chip in cells.items():
        if is_at_stake(chip):  # The words "lacks 2.1" would push the other writes out of sight.
            cells[place] = chip._replace(text="✗")
    return board._replace(body=board.body._replace(cells=cells))


def board_of(badges: Mapping[str, Chip], tree: KnownTree) -> Board:
    """Draw only the tree, for servers that run on another log than ZAB's. They record only the newest znodes."""
    servers = Grid(tuple(badges), {}, {})
    return Board(badges, servers, beside=_drawn(tree, may_forget=True), on_arrows={"Write": tr("write")})


def _drawn(tree: KnownTree, may_forget: bool) -> Tree:
    """The known znodes and their parents. If the board `may_forget` znodes, one that vanishes is not struck out."""
    items: dict[Path, Item] = {}
    paths = [path for path in tree.znodes if path != "/"]
    lost_paths = sorted(tree.lost - {"/"})
    for path in [*lost_paths, *paths]:
        names = path.split("/")[1:]
        for depth, name in enumerate(names, 1):
            znode = tree.znodes.get("/" + "/".join(names[:depth]))
            is_written_last = path in paths[-1:] and depth == len(names)
            items["/", *names[:depth]] = _item(name, znode, is_written_last)
    for path in lost_paths:
        place = ("/", *path.split("/")[1:])
        items[place] = _with_loss(items[place], still_exists=path in tree.znodes)
    if may_forget:
        items = {path: item._replace(chip=item.chip._replace(fleeting=True)) for path, item in items.items()}
    is_whole = tree.total <= len(paths)
    heading = tr("committed") if is_whole else tr("part of {total}", total=counted(tree.total, "znode"))
    items["/",] = Item(Chip("/", "grey"), heading)
    return Tree(items)


def _with_loss(item: Item, still_exists: bool) -> Item:
    """Mark a znode whose last write is lost. If that write had created it, it is struck out."""
    if still_exists:
        return Item(Chip(item.chip.text, "red", "solid"), f"{item.detail} {tr('(a write is lost)')}".lstrip())
    return Item(Chip(item.chip.text, "red", "gone"), tr("LOST"))


def _item(name: str, znode: Znode | None, is_written_last: bool) -> Item:
    """A parent without a znode is older than the recordings. The counts of a quota change without a transaction."""
    if znode is None or name == "zookeeper_stats":
        return Item(Chip(name, "grey"))
    words = [znode.data] if znode.data else []
    if znode.version:
        words.append(f"v{znode.version}")
    if znode.session is not None:
        words.append(tr("ephemeral"))
    tone: Tone = "ink" if znode.session is None else "teal"
    # However narrow the window is, a solid item is never abbreviated.
    return Item(Chip(name, tone, "solid" if is_written_last else "hollow"), " ".join(words))
