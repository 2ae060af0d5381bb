"""Watches, with which clients ask to be told when a node changes.

A tree has two managers, one for watches on data and one for watches on children. A
watcher can be any object with the method `notify`, and is usually a connection.
(Apache: WatchManager.java, WatchStats.java, WatcherMode.java.)
"""

from collections.abc import Callable, Collection, Iterable
from enum import IntFlag
from typing import NamedTuple, Protocol

from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.acl_cache import AccessList
from consensus_lab.zookeeper.wire.opcodes import EventType
from consensus_lab.zookeeper.wire.paths import ancestors


class Watcher(Protocol):
    """An object that gets watch events. Watchers are compared by identity."""

    def notify(
        self, event: EventType, path: str, zxid: int, acl: AccessList | None
    ) -> None:
        """Handle a change of `path` in transaction `zxid`. `acl` is the node's ACL.

        `zxid` is -1 if the change happened while the watcher was disconnected.
        """


class Mode(IntFlag):
    """How a watcher watches a path. Several modes can be combined."""

    STANDARD = 1  # for one event
    PERSISTENT = 2  # for all events of the path
    RECURSIVE = 4  # for all events of the path and of the paths below it


NOT_WATCHING = Mode(0)


class Summary(NamedTuple):
    """The numbers in the answer to ``wchs``."""

    watchers: int
    paths: int
    watches: int


class WatchManager:
    """One table of watches, by path and by watcher."""

    def __init__(self) -> None:
        self.by_path: dict[str, dict[Watcher, Mode]] = {}
        self._by_watcher: dict[Watcher, dict[str, None]] = {}
        # A hook for metrics. It gets the type of each event and its number of watchers.
        self.heard: Callable[[EventType, int], None] | None = None
        # The number of recursive watches. While it is 0, no ancestor need be checked.
        self.recursive = 0

    def __len__(self) -> int:
        return sum(map(len, self.by_path.values()))

    def add(self, path: str, watcher: Watcher, mode: Mode = Mode.STANDARD) -> None:
        """Watch a path. A second watch in the same mode has no effect."""
        watchers = self.by_path.setdefault(path, {})
        old_modes = watchers.get(watcher, NOT_WATCHING)
        if old_modes:
            watchers[watcher] = old_modes | mode
        else:
            watchers[watcher] = mode  # the usual case avoids the slow `|` of an IntFlag
        self._by_watcher.setdefault(watcher, {})[path] = None
        if mode is Mode.RECURSIVE and not old_modes & Mode.RECURSIVE:
            self.recursive += 1
        if recording.recorder:
            recording.recorder.watch_added(path, by=WatchManager.add)

    def remove(self, path: str, watcher: Watcher, mode: Mode | None = None) -> bool:
        """Remove a watch in one mode, or in all. Return whether there was one."""
        old_modes = self.by_path.get(path, {}).get(watcher, NOT_WATCHING)
        new_modes = NOT_WATCHING if mode is None else old_modes & ~mode
        if new_modes == old_modes:
            return False
        if old_modes & Mode.RECURSIVE and not new_modes & Mode.RECURSIVE:
            self.recursive -= 1
        if new_modes:
            self.by_path[path][watcher] = new_modes
            return True
        del self.by_path[path][watcher]
        if not self.by_path[path]:
            del self.by_path[path]
        del self._by_watcher[watcher][path]
        if not self._by_watcher[watcher]:
            del self._by_watcher[watcher]
        return True

    def forget(self, watcher: Watcher) -> None:
        """Remove all watches of a watcher that has disconnected."""
        for path in list(self._by_watcher.get(watcher, ())):
            self.remove(path, watcher)

    def watching(self, path: str, watcher: Watcher, mode: Mode | None = None) -> bool:
        """Return whether there is such a watch, in any mode if `mode` is None."""
        modes = self.by_path.get(path, {}).get(watcher, NOT_WATCHING)
        if mode is None:
            return bool(modes)
        return bool(modes & mode)

    def watches(self, path: str) -> bool:
        """Return whether there is a watch on exactly this path."""
        return path in self.by_path

    def heed(self, path: str) -> bool:
        """Return whether a change of this path may have watchers.

        This is a fast check, because most changes have none.
        """
        return path in self.by_path or self.recursive > 0

    def trigger(
        self,
        event: EventType,
        path: str,
        zxid: int,
        acl: AccessList,
        told: Collection[Watcher] = (),
    ) -> Collection[Watcher]:
        """Send an event to each watcher of a path, and return those watchers.

        The watchers in `told` have already received this event, and are skipped.
        """
        if not self.heed(path):  # a quick test for the usual case: nobody watches
            return ()
        # `recursive` is the number of recursive watches, which may lie on ancestors.
        if self.recursive:
            recursive_watchers = self.concerned_from_above(path)
            direct_watchers = self._concerned_in_any_mode(path)
        else:
            recursive_watchers = ()
            direct_watchers = self.concerned(path)  # this also removes one-time watches
        # A watcher with several matching watches still gets only one event.
        watchers = dict.fromkeys((*direct_watchers, *recursive_watchers))
        if watchers and self.heard is not None:
            self.heard(event, len(watchers))  # a hook for the metrics
        for watcher in watchers:
            if watcher not in told:
                watcher.notify(event, path, zxid, acl)
        return watchers

    def _concerned_in_any_mode(self, path: str) -> Collection[Watcher]:
        """Call `concerned`, which need not know about recursive watches.

        On its own node, a recursive watch acts like a persistent one. So it appears as
        such in the table until that call returns.
        """
        modes = self.by_path.get(path, {})
        hidden = {
            watcher: mode for watcher, mode in modes.items() if mode & Mode.RECURSIVE
        }
        for watcher, mode in hidden.items():
            modes[watcher] = Mode.PERSISTENT | (mode & Mode.STANDARD)
        watchers = list(self.concerned(path))
        for watcher, mode in hidden.items():
            if modes.get(watcher) is Mode.PERSISTENT:  # no one-time watch is left
                modes[watcher] = mode & ~Mode.STANDARD
            elif watcher in modes:
                modes[watcher] = mode
        return watchers

    def concerned(self, path: str) -> Collection[Watcher]:
        """Return the watchers of this path, and remove its one-time watches."""
        watchers = list(self.by_path.get(path, ()))
        for watcher in watchers:
            self.remove(path, watcher, Mode.STANDARD)
        return watchers

    def concerned_from_above(self, path: str) -> Collection[Watcher]:
        """Return the watchers that have a recursive watch on an ancestor of `path`."""
        watchers: dict[Watcher, None] = {}
        for ancestor in ancestors(path):
            for watcher, mode in self.by_path.get(ancestor, {}).items():
                if mode & Mode.RECURSIVE:
                    watchers[watcher] = None
        return watchers

    def by_watcher(self) -> Iterable[tuple[Watcher, Collection[str]]]:
        """Return every watcher with the paths that it watches."""
        return self._by_watcher.items()

    def summary(self) -> Summary:
        """Count the watchers, the watched paths and the watches."""
        return Summary(len(self._by_watcher), len(self.by_path), len(self))
