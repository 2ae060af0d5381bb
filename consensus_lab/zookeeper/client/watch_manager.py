"""The client's table of watchers by path. The server has its own table of connections.

A watcher is registered only when the reply shows that the server has set the watch. It
is removed when it is called, unless it is persistent. After a reconnect the new server
has no watches of this client, so `reset` lists the paths to watch again. (Apache:
ZKWatchManager.java.)
"""

from collections.abc import Callable, Iterator
from enum import Enum

from consensus_lab.zookeeper.client.states import EventType, WatchedEvent
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.opcodes import OpCode, WatcherType
from consensus_lab.zookeeper.wire.paths import ancestors

Watching = Callable[[WatchedEvent], object]
"""A callable that gets an event: a function, or a Watcher."""


WatcherSet = dict[Watching, None]
"""A set of watchers that keeps their order. Only the keys matter."""


class WatchKind(Enum):
    """The changes that a watcher waits for."""

    DATA = "data"  # An existing node is changed or deleted.
    EXIST = "exist"  # A missing node is created.
    CHILD = "child"  # A child is created or deleted, or the node itself is deleted.
    PERSISTENT = "persistent"  # All of the above, any number of times.
    PERSISTENT_RECURSIVE = "persistent_recursive"  # Changes in a whole subtree.


ONE_TIME_KINDS = (WatchKind.DATA, WatchKind.EXIST, WatchKind.CHILD)
"""The kinds of watches that fire only once."""

TRIGGERED_KINDS = {
    EventType.CREATED: (WatchKind.DATA, WatchKind.EXIST),
    EventType.CHANGED: (WatchKind.DATA, WatchKind.EXIST),
    EventType.CHILD: (WatchKind.CHILD,),
    EventType.DELETED: ONE_TIME_KINDS,
}
"""The kinds of one-time watches that each event triggers."""

REMOVAL_EVENTS = {
    WatchKind.DATA: EventType.DATA_WATCH_REMOVED,
    WatchKind.EXIST: EventType.DATA_WATCH_REMOVED,
    WatchKind.CHILD: EventType.CHILD_WATCH_REMOVED,
    WatchKind.PERSISTENT: EventType.PERSISTENT_WATCH_REMOVED,
    WatchKind.PERSISTENT_RECURSIVE: EventType.PERSISTENT_WATCH_REMOVED,
}
"""The last event that a watcher of each kind gets when the client removes it."""

KINDS_OF_TYPE = {
    WatcherType.Children: (WatchKind.CHILD,),
    WatcherType.Data: (WatchKind.DATA, WatchKind.EXIST),
    WatcherType.Persistent: (WatchKind.PERSISTENT,),
    WatcherType.PersistentRecursive: (WatchKind.PERSISTENT_RECURSIVE,),
    WatcherType.Any: tuple(WatchKind),
}
"""The kinds of watches that a removeWatches request of each type removes."""

MAX_BATCH_SIZE = 128 * 1024
"""The most characters of paths in one SetWatches. A server limits a request's size."""


class ClientWatchManager:
    """The watchers of one client. All paths here are the server's, with the chroot."""

    def __init__(self) -> None:
        # `watches[kind][path]` holds the watchers of that kind on that path.
        self.watches: dict[WatchKind, dict[str, WatcherSet]] = {
            kind: {} for kind in WatchKind
        }
        self.max_batch_size = MAX_BATCH_SIZE

    def register(self, kind: WatchKind, path: str, watcher: Watching) -> None:
        """Add a watcher. If it is added twice for one path, it is called only once."""
        watchers = self.watches[kind].setdefault(path, {})
        watchers[watcher] = None  # This dict is an ordered set.

    def unregister(self, kind: WatchKind, path: str, watcher: Watching) -> bool:
        """Remove one watcher, and return whether it was registered."""
        watchers = self.watches[kind].get(path, {})
        if watcher not in watchers:
            return False
        del watchers[watcher]
        if not watchers:
            del self.watches[kind][path]
        return True

    def promised(self, asked: WatchKind, type: OpCode, error: int) -> WatchKind | None:
        """Return the kind of watch that the server has set, or None if it has set none.

        The client has sent a request of this `type` that `asked` for a watch, and the
        reply has this error code.
        """
        if not error:
            return asked
        # Only `exists` can watch a node that is missing.
        if type == OpCode.exists and error == Code.NONODE:
            return WatchKind.EXIST
        return None

    def materialize(self, event: EventType, path: str) -> list[Watching]:
        """Return the watchers to call for an event from the server, and remove the
        one-time watchers among them.
        """
        watchers: WatcherSet = {}
        for kind in TRIGGERED_KINDS[event]:
            watchers |= self.watches[kind].pop(path, {})
        watchers |= self.watches[WatchKind.PERSISTENT].get(path, {})
        recursive = self.watches[WatchKind.PERSISTENT_RECURSIVE]
        if recursive and event is not EventType.CHILD:
            for watched_path in (path, *ancestors(path)):
                watchers |= recursive.get(watched_path, {})
        return list(watchers)

    def everybody(self) -> list[Watching]:
        """List every watcher once. They all get an event when the session ends."""
        all_watchers: WatcherSet = {}
        for table in self.watches.values():
            for watchers in table.values():
                all_watchers |= watchers
        return list(all_watchers)

    def clear(self) -> None:
        """Remove all watchers, because the session is over."""
        for table in self.watches.values():
            table.clear()

    def remove(self, path: str, type: WatcherType) -> dict[EventType, WatcherSet]:
        """Remove a path's watchers of one type.

        Returns them grouped by the last event that they must get.
        """
        removed: dict[EventType, WatcherSet] = {}
        for kind in KINDS_OF_TYPE[type]:
            watchers = self.watches[kind].pop(path, {})
            last_event = REMOVAL_EVENTS[kind]
            removed.setdefault(last_event, {}).update(watchers)
        return removed

    def reset(self) -> Iterator[dict[WatchKind, tuple[str, ...]]]:
        """Yield the watched paths of each kind, to set them again at a new server.

        The paths come in batches, each of which fits into one SetWatches request.
        """
        batch = _empty_batch()
        batch_size = 0
        for kind, table in self.watches.items():
            for path in table:
                if batch_size and batch_size + len(path) > self.max_batch_size:
                    yield _as_tuples(batch)
                    batch = _empty_batch()
                    batch_size = 0
                batch[kind].append(path)
                batch_size += len(path)
        if batch_size:
            yield _as_tuples(batch)


def _empty_batch() -> dict[WatchKind, list[str]]:
    return {kind: [] for kind in WatchKind}


def _as_tuples(batch: dict[WatchKind, list[str]]) -> dict[WatchKind, tuple[str, ...]]:
    return {kind: tuple(paths) for kind, paths in batch.items()}
