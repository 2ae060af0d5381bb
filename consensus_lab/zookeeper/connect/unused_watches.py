"""Takes back the watches of a wait that has ended, in the client and on the server.

A server has one watch for each path and connection, however many watchers share it. So it is told only when no watcher
is left, and no read with one is under way. A later read sets the watch again, because requests keep their order.
"""

from __future__ import annotations

from typing import cast

from consensus_lab.zookeeper.client import WatcherType, operations
from consensus_lab.zookeeper.client.cnxn import SERVING
from consensus_lab.zookeeper.client.watch_manager import MEANT, ONCE, Watching, WatchKind
from consensus_lab.zookeeper.connect.answer import Answer
from consensus_lab.zookeeper.connect.connection import Connection

TYPES = {kind: type for type in (WatcherType.Data, WatcherType.Children) for kind in MEANT[type]}
PERSISTENT = (WatchKind.PERSISTENT, WatchKind.PERSISTENT_RECURSIVE)
"""Apache's servers before 3.9 remove these together with any other watch of their path."""


class UnusedWatches:
    """Paths are those of the server."""

    def __init__(self, connection: Connection) -> None:
        self._connection, self._cnxn = connection, connection.cnxn
        self._dropped: dict[tuple[str, WatcherType], None] = {}

    def drop(self, watcher: Watching, path: str) -> None:
        """This watcher needs no more events of this path."""
        cnxn = self._cnxn
        for kind in ONCE:
            if cnxn.watch_manager.unregister(kind, path, watcher):
                self._note(path, kind)
        for packet in (*cnxn.pending_queue, *cnxn.outgoing_queue):
            if packet.watcher == watcher and packet.path == path and packet.kind in ONCE:
                packet.watcher = None
                if not packet.xid and packet.reply.done():  # it was cancelled before it was sent
                    cnxn.outgoing_queue.remove(packet)
                else:
                    self._note(path, packet.kind)

    def _note(self, path: str, kind: WatchKind) -> None:
        """Wait for the next turn of the event loop: a loop that watches again at once then needs no request."""
        if not self._dropped and not self._connection.loop.is_closed():
            self._connection.loop.call_soon(self._tell_server)
        self._dropped[path, TYPES[kind]] = None

    def _tell_server(self) -> None:
        cnxn, dropped, self._dropped = self._cnxn, self._dropped, {}
        packets = (*cnxn.pending_queue, *cnxn.outgoing_queue)
        asked = {(packet.path, packet.kind) for packet in packets if packet.watcher is not None}
        for path, type in dropped:
            if cnxn.state not in SERVING and all(packet.path != path for packet in packets):
                continue  # the next server never hears of this watch
            kinds = (*MEANT[type], *PERSISTENT)
            if not any(path in cnxn.watch_manager.watches[kind] or (path, kind) in asked for kind in kinds):
                answer = cast(Answer, cnxn.queue_packet(operations.remove_watches(path, type)))
                answer.add_done_callback(Answer.successful)  # it is no error if the watch has fired in the meantime
