"""Read requests, which are answered from the tree without a transaction.

`Reads` has a method for each type, which returns the body of the reply. The most
frequent reads also have a fast path, `HotReads`. (Apache: FinalRequestProcessor.java.)
"""

import struct
from collections.abc import Callable
from typing import Any

from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.acl import user_of
from consensus_lab.zookeeper.core.authority import Authority
from consensus_lab.zookeeper.core.connection import HEADER_SIZE, Connection
from consensus_lab.zookeeper.core.data_node import STAT, DataNode
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.requests import Op, decode_read
from consensus_lab.zookeeper.core.settings import Settings
from consensus_lab.zookeeper.core.watches import Mode, WatchManager
from consensus_lab.zookeeper.wire import records as r
from consensus_lab.zookeeper.wire.errors import Code, KeeperError
from consensus_lab.zookeeper.wire.framing import MULTI_END, REPLY
from consensus_lab.zookeeper.wire.jute import JuteError, encode
from consensus_lab.zookeeper.wire.opcodes import (
    PING_XID,
    AddWatchMode,
    EventType,
    OpCode,
    Perms,
    WatcherType,
)
from consensus_lab.zookeeper.wire.paths import ROOT


class Reads:
    """Answers read requests."""

    def __init__(
        self, tree: DataTree, settings: Settings, authority: Authority
    ) -> None:
        self._tree = tree
        self._settings = settings
        self._authority = authority

    def answer(
        self,
        type: int,
        connection: Connection,
        xid: int,
        data: bytes,
        at: int,
        end: int,
    ) -> int:
        """Answer the request whose body is ``data[at:end]``. Return the reply's size.

        If the request cannot be decoded, it is refused, and the connection stays open.
        """
        body = b""
        error = Code.OK
        try:
            has_body = type != OpCode.who_am_i
            request = decode_read(type, data[at:end]) if has_body else None
            read = WAYS[type]  # the method for this type of read
            body = read(self, connection, request)
        except KeeperError as refusal:
            error = refusal.code
        except JuteError:
            error = Code.MARSHALLINGERROR
        connection.reply(xid, self._tree.last_processed_zxid, error, body)
        if recording.recorder:
            recording.recorder.read_answered(connection, xid, type)
        return len(body)

    # -- nodes -------------------------------------------------------------------------

    def exists(self, connection: Connection, request: r.ExistsRequest) -> bytes:
        """Return the Stat. A missing node needs no permission, and may be watched."""
        if "\0" in request.path:
            raise KeeperError(Code.BADARGUMENTS)
        node = self._tree.nodes.get(request.path)
        if node is not None:
            acl = self._tree.acls[node.acl]  # a node has only its ACL's number
            self._authority.demand(acl, Perms.READ, connection.ids)
        if request.watch:
            self._tree.watch_data(request.path, connection)
        if node is None:
            raise KeeperError(Code.NONODE)
        return node.encoded_stat()

    def get_data(self, connection: Connection, request: r.GetDataRequest) -> bytes:
        node = self._readable_node(connection, request.path)
        if request.watch:
            self._tree.watch_data(request.path, connection)
        return node.encoded_reply()

    def get_children(
        self,
        connection: Connection,
        request: r.GetChildrenRequest | r.GetChildren2Request,
    ) -> bytes:
        node = self._readable_node(connection, request.path)
        if request.watch:
            self._tree.child_watches.add(request.path, connection)
        return node.encoded_listing()

    def get_children2(
        self, connection: Connection, request: r.GetChildren2Request
    ) -> bytes:
        """Return the names of the children, followed by the node's Stat."""
        children = self.get_children(connection, request)
        return children + self._tree.nodes[request.path].encoded_stat()

    def get_all_children_number(
        self, connection: Connection, request: r.GetAllChildrenNumberRequest
    ) -> bytes:
        """Return the number of nodes below a node, at any depth."""
        self._readable_node(connection, request.path)  # only to check the permission
        count = self._tree.descendants(request.path)
        return encode(r.GetAllChildrenNumberResponse(count))

    def get_acl(self, connection: Connection, request: r.GetACLRequest) -> bytes:
        """Return the ACL and the Stat. Only an admin sees the hashes of passwords."""
        node = self._readable_node(connection, request.path, Perms.READ | Perms.ADMIN)
        acl = self._tree.acls[node.acl]
        if not self._authority.allows(acl, Perms.ADMIN, connection.ids):
            acl = tuple(r.ACL(entry.perms, _without_secret(entry.id)) for entry in acl)
        encoded_acl = len(acl).to_bytes(4, "big") + b"".join(map(encode, acl))
        return encoded_acl + node.encoded_stat()

    def get_ephemerals(
        self, connection: Connection, request: r.GetEphemeralsRequest
    ) -> bytes:
        """List the ephemeral nodes of this session whose paths begin with a prefix.

        null, "" and "/" mean all nodes. Any other prefix is compared as plain text.
        """
        prefix = request.prefix_path or ""
        if prefix.strip() in ("", ROOT):
            prefix = ""
        owned_paths = self._tree.ephemerals.get(connection.session_id, ())
        paths = tuple(path for path in owned_paths if path.startswith(prefix))
        return encode(r.GetEphemeralsResponse(paths))

    def multi_read(self, connection: Connection, ops: tuple[Op, ...]) -> bytes:
        """Answer each operation separately: a failure does not stop the others."""
        results = []
        for op in ops:
            read = WAYS[op.type]  # the method for this type of read
            try:
                body = read(self, connection, op.record)
                header = r.MultiHeader(op.type, done=False, err=Code.OK)
            except KeeperError as refusal:
                body = encode(r.ErrorResponse(refusal.code))
                header = r.MultiHeader(OpCode.error, done=False, err=refusal.code)
            results.append(encode(header) + body)
        return b"".join(results) + MULTI_END

    # -- watches -----------------------------------------------------------------------

    def set_watches(
        self, connection: Connection, request: r.SetWatches | r.SetWatches2
    ) -> bytes:
        """Restore the watches of a client that has reconnected.

        The client sends the last zxid that it has seen. If a watched node has changed
        since then, the client gets the event now. All other watches are set again.
        """
        tree = self._tree
        last_seen = request.relative_zxid
        for path in request.data_watches:
            missed = tree.missed(path, last_seen)
            self._notify_or_watch(tree.watch_data, connection, path, missed)
        for path in request.exist_watches:
            missed = EventType.NodeCreated if path in tree.nodes else None
            self._notify_or_watch(tree.watch_data, connection, path, missed)
        for path in request.child_watches:
            missed = self._missed_child_event(path, last_seen)
            self._notify_or_watch(tree.child_watches.add, connection, path, missed)
        if isinstance(request, r.SetWatches2):
            for path in request.persistent_watches:
                self._add_persistent_watch(connection, path, Mode.PERSISTENT)
            for path in request.persistent_recursive_watches:
                self._add_persistent_watch(connection, path, Mode.RECURSIVE)
        return b""

    set_watches2 = set_watches

    def _missed_child_event(self, path: str, last_seen: int) -> EventType | None:
        """Return the event that a watch on children has missed since a zxid, if any."""
        node = self._tree.nodes.get(path)
        if node is None:
            return EventType.NodeDeleted
        return EventType.NodeChildrenChanged if node.pzxid > last_seen else None

    @staticmethod
    def _notify_or_watch(
        set_watch: Callable[[str, Connection], None],
        connection: Connection,
        path: str,
        missed: EventType | None,
    ) -> None:
        """Send the event that a watch has missed, or else set the watch again."""
        if missed is None:
            set_watch(path, connection)
        else:
            # This event has no zxid (-1), and no ACL (None) limits who may get it.
            connection.notify(missed, path, -1, None)

    def add_watch(self, connection: Connection, request: r.AddWatchRequest) -> bytes:
        """Set a watch that stays after its first event."""
        if request.mode not in set(AddWatchMode):
            raise JuteError(f"unknown watch mode {request.mode}")
        is_recursive = request.mode == AddWatchMode.PERSISTENT_RECURSIVE
        mode = Mode.RECURSIVE if is_recursive else Mode.PERSISTENT
        if request.path is not None:  # null is no error, but there is nothing to watch
            self._add_persistent_watch(connection, request.path, mode)
        return encode(r.ErrorResponse(Code.OK))

    def _add_persistent_watch(
        self, connection: Connection, path: str, mode: Mode
    ) -> None:
        """Add a persistent or a recursive watch.

        A recursive watch needs no entry among the watches on children, because it gets
        the creation and the deletion of each child as events of their own.
        """
        self._tree.watch_data(path, connection, mode)
        if mode is Mode.PERSISTENT:
            self._tree.child_watches.add(path, connection, mode)

    def check_watches(
        self, connection: Connection, request: r.CheckWatchesRequest
    ) -> bytes:
        """Raise KeeperError NOWATCHER unless the client has such a watch."""
        tables = self._tables_for(request.type)
        if request.path is not None:
            for table, mode in tables:
                if table.watching(request.path, connection, mode):
                    return b""
        raise KeeperError(Code.NOWATCHER)

    def remove_watches(
        self, connection: Connection, request: r.RemoveWatchesRequest
    ) -> bytes:
        """Remove such watches. Raises KeeperError NOWATCHER if the client has none."""
        tables = self._tables_for(request.type)
        has_removed = False
        if request.path is not None:
            for table, mode in tables:
                if table.remove(request.path, connection, mode):
                    has_removed = True
        if not has_removed:
            raise KeeperError(Code.NOWATCHER)
        return b""

    def _tables_for(self, watcher_type: int) -> list[tuple[WatchManager, Mode | None]]:
        """Return the tables that hold a type of watch, each with its mode there."""
        data = self._tree.data_watches
        children = self._tree.child_watches
        match watcher_type:
            case WatcherType.Children:
                return [(children, Mode.STANDARD)]
            case WatcherType.Data:
                return [(data, Mode.STANDARD)]
            case WatcherType.Persistent:
                return [(children, Mode.PERSISTENT), (data, Mode.PERSISTENT)]
            case WatcherType.PersistentRecursive:
                return [(data, Mode.RECURSIVE)]
            case WatcherType.Any:
                return [(children, None), (data, None)]  # None stands for every mode
        raise JuteError(f"unknown watcher type {watcher_type}")

    # -- the rest ----------------------------------------------------------------------

    def sync(self, connection: Connection, request: r.SyncRequest) -> bytes:
        """Answer at once: a standalone server has no leader to catch up with."""
        return encode(r.SyncResponse(request.path))

    def who_am_i(self, connection: Connection, request: None) -> bytes:
        """List the scheme and the user name of each id that the client has."""
        providers = self._settings.providers
        infos = tuple(
            r.ClientInfo(id.scheme or "", user_of(id, providers))
            for id in connection.ids
        )
        return encode(r.WhoAmIResponse(infos))

    def _readable_node(
        self, connection: Connection, path: str, perms: int = Perms.READ
    ) -> DataNode:
        """Return a node for which the client has one of `perms`. Raises KeeperError."""
        node = self._tree.nodes.get(path)
        if node is None:
            raise KeeperError(Code.NONODE)
        self._authority.demand(self._tree.acls[node.acl], perms, connection.ids)
        return node


def _without_secret(id: r.Id) -> r.Id:
    """Hide the hash in an id of the scheme "digest": ``ann:HASH`` becomes ``ann:x``."""
    user, colon, _ = (id.id or "").partition(":")
    if id.scheme == "digest" and colon:
        return r.Id(id.scheme, f"{user}:x")
    return id


# The method of `Reads` for each type of request.
WAYS: dict[int, Callable[[Reads, Connection, Any], bytes]] = {
    OpCode.exists: Reads.exists,
    OpCode.get_data: Reads.get_data,
    OpCode.get_acl: Reads.get_acl,
    OpCode.get_children: Reads.get_children,
    OpCode.sync: Reads.sync,
    OpCode.get_children2: Reads.get_children2,
    OpCode.check_watches: Reads.check_watches,
    OpCode.remove_watches: Reads.remove_watches,
    OpCode.multi_read: Reads.multi_read,
    OpCode.set_watches: Reads.set_watches,
    OpCode.get_ephemerals: Reads.get_ephemerals,
    OpCode.get_all_children_number: Reads.get_all_children_number,
    OpCode.set_watches2: Reads.set_watches2,
    OpCode.add_watch: Reads.add_watch,
    OpCode.who_am_i: Reads.who_am_i,
}
"""A ping is missing from this table, because only `HotReads` answers it."""


# -- the fast path ---------------------------------------------------------------------
# The most frequent reads are decoded and answered with precompiled structs.
#
# The results equal those of the general codec and `Reads`; a property test compares
# them. Everything unusual is left to the general code: null, invalid text, a missing
# node, or a node that not everyone may read.

_unpack_int = struct.Struct(">i").unpack_from
_pack_header = REPLY.pack  # length, xid, zxid, error
STAT_SIZE = STAT.size


class HotReads:
    """Answers pings, and getData, exists and getChildren for nodes that all may read.

    Each method is a `connection.Read`. The body of these three requests is a path
    followed by one byte, which says whether to set a watch.
    """

    def __init__(self, tree: DataTree, reads: Reads) -> None:
        self._tree = tree
        self._reads = reads
        self.remade = 0  # how often the answer to getData was not cached

    def get_data(
        self, connection: Connection, xid: int, data: bytes, at: int, end: int
    ) -> int:
        node, path = self._find_public_node(data, at, end)
        if node is None:  # anything unusual takes the general path
            return self._reads.answer(OpCode.get_data, connection, xid, data, at, end)
        wants_watch = data[end - 1]
        if wants_watch:
            self._tree.watch_data(path, connection)
        body = node.reply
        if body is None:
            body = node.encoded_reply()
            self.remade += 1  # a cache miss, for the metrics
        zxid = self._tree.last_processed_zxid
        header = _pack_header(HEADER_SIZE + len(body), xid, zxid, 0)  # 0: no error
        connection.out += (header, body)
        connection.sent += 1
        if recording.recorder:
            recording.recorder.fast_read_answered(connection, xid, by=self.get_data)
        return len(body)

    def exists(
        self, connection: Connection, xid: int, data: bytes, at: int, end: int
    ) -> int:
        node, path = self._find_public_node(data, at, end)
        if node is None:  # anything unusual takes the general path
            return self._reads.answer(OpCode.exists, connection, xid, data, at, end)
        wants_watch = data[end - 1]
        if wants_watch:
            self._tree.watch_data(path, connection)
        # If the answer to getData is cached, it ends with the encoded Stat.
        stat = node.reply[-STAT_SIZE:] if node.reply else node.encoded_stat()
        zxid = self._tree.last_processed_zxid
        header = _pack_header(HEADER_SIZE + STAT_SIZE, xid, zxid, 0)  # 0: no error
        connection.out += (header, stat)
        connection.sent += 1
        if recording.recorder:
            recording.recorder.fast_read_answered(connection, xid, by=self.exists)
        return STAT_SIZE

    def get_children(
        self, connection: Connection, xid: int, data: bytes, at: int, end: int
    ) -> int:
        node, path = self._find_public_node(data, at, end)
        if node is None:  # anything unusual takes the general path
            return self._reads.answer(
                OpCode.get_children, connection, xid, data, at, end
            )
        wants_watch = data[end - 1]
        if wants_watch:
            self._tree.child_watches.add(path, connection)
        body = node.listing or node.encoded_listing()  # the first is the cached answer
        zxid = self._tree.last_processed_zxid
        header = _pack_header(HEADER_SIZE + len(body), xid, zxid, 0)  # 0: no error
        connection.out += (header, body)
        connection.sent += 1
        if recording.recorder:
            recording.recorder.fast_read_answered(connection, xid, by=self.get_children)
        return len(body)

    def ping(
        self, connection: Connection, xid: int, data: bytes, at: int, end: int
    ) -> int:
        zxid = self._tree.last_processed_zxid
        # The answer is only a header, with the error code 0.
        connection.out.append(_pack_header(HEADER_SIZE, PING_XID, zxid, 0))
        connection.sent += 1
        return 0

    def _find_public_node(
        self, data: bytes, at: int, end: int
    ) -> tuple[DataNode | None, str]:
        """Return the node and the path of the request whose body is ``data[at:end]``.

        The node is None if the general code must handle the request.
        """
        # The path stands between its length (4 bytes) and the flag for a watch (1).
        path_length = end - at - 5
        if path_length <= 0 or _unpack_int(data, at)[0] != path_length:
            return None, ""
        try:
            path = data[at + 4 : end - 1].decode()
        except UnicodeDecodeError:
            return None, ""
        node = self._tree.nodes.get(path)
        # `node.acl` is the number of the node's ACL.
        if node is None or node.acl not in self._tree.acls.world_readable:
            return None, ""
        return node, path
