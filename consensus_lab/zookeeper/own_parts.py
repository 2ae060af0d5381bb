"""Lets a student's class replace a part of a server, such as its session tracker.

The simulator and the real servers both use this. `join` makes the class. An existing
object keeps its fields and only changes to that class, so all references to it stay
valid. The library's classes are never changed, and other servers in the same process
are not affected.
"""

from collections.abc import Iterable, Iterator
from typing import Any

from consensus_lab.user_code.joining import join, latest_first
from consensus_lab.zookeeper.core.authority import Authority
from consensus_lab.zookeeper.core.changes import OutstandingChanges
from consensus_lab.zookeeper.core.connection import Connection
from consensus_lab.zookeeper.core.containers import ContainerManager
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.log_names import LogNames
from consensus_lab.zookeeper.core.processors.final import FinalRequestProcessor
from consensus_lab.zookeeper.core.processors.prep import PrepRequestProcessor
from consensus_lab.zookeeper.core.processors.sync import SyncRequestProcessor
from consensus_lab.zookeeper.core.server import Server
from consensus_lab.zookeeper.core.sessions import ExpiryQueue, SessionTracker
from consensus_lab.zookeeper.core.watches import WatchManager
from consensus_lab.zookeeper.wire.jute import OutputArchive

REPLACEABLE = (
    SessionTracker,
    ExpiryQueue,
    Authority,
    PrepRequestProcessor,
    OutstandingChanges,
    SyncRequestProcessor,
    FinalRequestProcessor,
    WatchManager,
    DataTree,
    Connection,
    ContainerManager,
    OutputArchive,
    LogNames,
)
"""The classes of a real server that a student's class may extend."""


class OpenConnection(Connection):
    """A connection that has a `__dict__`, as a student's subclass does. Otherwise it could not change to that class."""


def server_parts(server: Server) -> Iterator[object]:
    """The objects inside a server whose classes a student may replace, also in the simulator."""
    processors = server._chain  # the request processors, through which every write passes
    tree = server.database.tree
    yield server.sessions
    yield server.sessions.expiry
    yield server.authority
    yield processors.prep
    yield processors.prep.changes
    yield processors.sync
    yield processors.final
    yield tree.data_watches
    yield tree.child_watches
    yield tree


class OwnParts:
    """A student's classes. If two of them have the same method, the later one counts."""

    def __init__(self, classes: Iterable[type] = ()) -> None:
        self.classes = tuple(dict.fromkeys(classes))

    def class_for[T](self, original: type[T]) -> type[T]:
        """Return a subclass with the student's methods, or `original` if none apply."""
        own = self._extensions_of(original)
        if not own:
            return original
        # A follower's session tracker is itself a subclass. Its methods come first, and
        # call the student's wherever they would have called those of `SessionTracker`.
        layers = own if issubclass(own[-1], original) else [*own, original]
        if len(layers) == 1:
            return layers[0]
        return join(_part_of(original), layers, name=own[0].__name__, module=__name__)

    def put_into_server(self, server: Server) -> None:
        """Make a new server run these classes for every request. Without any classes, it keeps its fast paths."""
        if not self.classes:
            return
        server.take_no_short_cuts()
        self.put_into([*server_parts(server), server.containers])
        server.connection_class = self.class_for(OpenConnection)
        server._chain.sync.archive_class = self.class_for(OutputArchive)
        # The library's rule has already given the sessions from the disk a time of expiry.
        for session_id, timeout in server.database.sessions.items():
            server.sessions.track(session_id, timeout, server.now.elapsed)

    def put_into(self, parts: Iterable[Any]) -> None:
        """Change the class of each of these objects that a student's class extends."""
        for part in parts:
            own_class = self.class_for(type(part))
            if own_class is type(part):
                continue
            try:
                part.__class__ = own_class
            except TypeError:
                # An object cannot gain slots. Real servers refuse such a class, but its rule is still graded.
                part.__class__ = self._with_only_methods(type(part))

    def _with_only_methods(self, original: type) -> type:
        members: dict[str, object] = {}
        for kind in self._extensions_of(original):
            members |= {name: member for name, member in vars(kind).items() if callable(member)}
        return type(original.__name__, (original,), members)

    def _extensions_of(self, original: type) -> list[type]:
        """The classes that `original` lacks and that fit it, the latest one last."""
        part = _part_of(original)
        fitting = [kind for kind in self.classes if issubclass(kind, part)]
        lacking = [kind for kind in fitting if not issubclass(original, kind)]
        return latest_first(lacking)[::-1]


def _part_of(kind: type) -> Any:
    """The replaceable class from which this one derives, or else the class itself."""
    return next((base for base in kind.__mro__ if base in REPLACEABLE), kind)


NO_PARTS = OwnParts()
