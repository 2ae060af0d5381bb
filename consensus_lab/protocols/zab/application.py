"""The replicated state, as an interface. Transactions of the log are applied to it one
after the other.

The primary turns a request such as "add 1" into a transaction that has the new state,
such as "the value is 7". Applying that twice does no harm. But it depends on all
earlier transactions, and this is why ZAB must keep the primary's order.

This module has three applications: a counter, a map, and a list of what was done.
ZooKeeper's tree of nodes is another one.
"""

from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Any, ClassVar, NamedTuple, Protocol

from consensus_lab.kernel import Address, message
from consensus_lab.kernel.quorum import Quorum
from consensus_lab.protocols.election.messages import Zxid


class Application(Protocol):
    """A replicated state.

    Junqueira, Reed and Serafini (2011), section 2: incremental state changes.
    """

    def lead(self) -> None:
        """Begin as primary: transactions that were prepared before and not applied will
        never be applied.
        """

    def prepare(self, session: int, operation: Any) -> Any:
        """The body of a transaction: the result of a request after all transactions
        that were prepared before it.
        """

    def apply(self, session: int, body: Any) -> Any:
        """Apply the next committed transaction. Returns the result for its client."""

    def read(self, query: Any) -> Any:
        """Return the answer to a read, from the present state."""

    def knows(self, session: int) -> bool:
        """Return whether this session is open."""

    def snapshot(self) -> Any:
        """Return the whole state, as a value that does not change."""

    def restore(self, state: Any) -> None:
        """Replace the state with that of a snapshot."""


# -- a counter -------------------------------------------------------------------------


@message
class Increment:
    """Request: add one. Junqueira, Reed and Serafini (2011), section 2."""

    type: ClassVar[int] = 5  # ZooKeeper's operation code for setData

    by: int = 1


@message
class Total:
    """A read, and a transaction: the value of the counter. It is no increment, so that
    it can be applied twice.

    Junqueira, Reed and Serafini (2011), section 2.
    """

    value: int = 0


@dataclass
class Counter:
    """A counter. Junqueira, Reed and Serafini (2011), section 2."""

    value: int = 0
    ahead: int = 0  # on the primary, the value after all prepared transactions

    def lead(self) -> None:
        self.ahead = self.value  # a new primary has nothing prepared yet

    def prepare(self, session: int, operation: Increment) -> Total:
        self.ahead += operation.by
        return Total(self.ahead)

    def apply(self, session: int, body: Total) -> int:
        self.value = body.value
        return self.value

    def read(self, query: Any) -> int:
        return self.value

    def knows(self, session: int) -> bool:
        return True  # A counter has no sessions, so each counts as open.

    def snapshot(self) -> int:
        return self.value

    def restore(self, state: int) -> None:
        self.value = state


# -- a map -----------------------------------------------------------------------------


@message
class Put:
    """Request: set a value, if the key has this version (-1: any version, or a new
    key).

    An ephemeral key is deleted when its session is closed.

    Apache ZooKeeper 3.9, SetDataRequest.
    """

    type: ClassVar[int] = 5  # ZooKeeper's operation code for setData

    key: str
    value: str
    version: int = -1  # the version that the key must have; -1 accepts any
    ephemeral: bool = False


@message
class Delete:
    """Request: delete a key. Apache ZooKeeper 3.9, DeleteRequest."""

    type: ClassVar[int] = 2  # ZooKeeper's operation code for delete

    key: str


@message
class CloseSession:
    """Request of a client, or of a server whose session expired: delete all ephemeral
    keys of this session.

    Apache ZooKeeper 3.9, ZooDefs.OpCode.closeSession.
    """

    type: ClassVar[int] = -11  # ZooKeeper's operation code for closeSession


@message
class Get:
    """Read a key. Apache ZooKeeper 3.9, GetDataRequest."""

    key: str


class Entry(NamedTuple):
    """The value and version of a key. `owner` is the session of an ephemeral key, else
    0.

    Apache ZooKeeper 3.9, DataNode.
    """

    value: str
    version: int
    owner: int


@message
class Entered:
    """Transaction: this key has this entry. Apache ZooKeeper 3.9, SetDataTxn."""

    key: str
    value: str
    version: int
    owner: int = 0


@message
class Removed:
    """Transaction: these keys are deleted. `closed` says whether their session is
    closed, too.

    Apache ZooKeeper 3.9, DeleteTxn and CloseSessionTxn.
    """

    keys: tuple[str, ...]
    closed: bool = False


@message
class Refused:
    """Transaction without an effect, so that the client gets the error in order.

    Apache ZooKeeper 3.9, ErrorTxn.
    """

    reason: str


MapState = tuple[tuple[tuple[str, Entry], ...], frozenset[int]]
"""The snapshot of a map: its keys with their entries, and the closed sessions."""


@dataclass
class KeyValueMap:
    """Keys with values and versions, some of which are ephemeral.

    Apache ZooKeeper 3.9, DataTree.
    """

    entries: dict[str, Entry] = field(default_factory=dict)
    closed: set[int] = field(default_factory=set)  # closed sessions
    # On the primary, the changes that are prepared but not yet applied. None stands
    # for a key that will be deleted.
    ahead: dict[str, Entry | None] = field(default_factory=dict)

    def lead(self) -> None:
        self.ahead = {}

    def prepare(self, session: int, operation: Any) -> Entered | Removed | Refused:
        if isinstance(operation, Put):
            return self._prepare_put(session, operation)
        if isinstance(operation, Delete):
            # It is missing, or about to be deleted.
            if not self._foreseen(operation.key):
                return Refused("no such key")
            removed = Removed((operation.key,))
        else:  # CloseSession
            removed = Removed(self._ephemeral_keys(session), closed=True)
        for key in removed.keys:
            self.ahead[key] = None
        return removed

    def _ephemeral_keys(self, session: int) -> tuple[str, ...]:
        """The keys that a session will own after all prepared transactions."""
        entries = {**self.entries, **self.ahead}
        keys = [
            key for key, entry in entries.items() if entry and entry.owner == session
        ]
        return tuple(sorted(keys))

    def _prepare_put(self, session: int, put: Put) -> Entered | Refused:
        before = self._foreseen(put.key)
        version = before.version if before else -1  # so a new key gets version 0
        if put.version not in (-1, version):  # -1 accepts any version
            return Refused(f"version is {version}")
        entry = Entry(put.value, version + 1, session if put.ephemeral else 0)
        self.ahead[put.key] = entry  # prepared, but not applied yet
        return Entered(put.key, *entry)

    def _foreseen(self, key: str) -> Entry | None:
        """The entry that a key will have after all prepared transactions."""
        return self.ahead[key] if key in self.ahead else self.entries.get(key)

    def apply(self, session: int, body: Entered | Removed | Refused) -> Any:
        match body:
            case Entered():
                self._change(body.key, Entry(body.value, body.version, body.owner))
                return body.version
            case Removed(keys, closed):
                for key in keys:
                    self._change(key, None)
                if closed:
                    self.closed.add(session)
                return len(keys)
            case Refused():
                return body

    def _change(self, key: str, entry: Entry | None) -> None:
        if entry is None:
            self.entries.pop(key, None)
        else:
            self.entries[key] = entry
        # Once the last prepared change of this key is applied, it is no longer ahead.
        if key in self.ahead and self.ahead[key] == entry:
            del self.ahead[key]

    def read(self, query: Get) -> str | None:
        entry = self.entries.get(query.key)
        return entry.value if entry else None

    def knows(self, session: int) -> bool:
        return session not in self.closed

    def snapshot(self) -> MapState:
        return tuple(sorted(self.entries.items())), frozenset(self.closed)

    def restore(self, state: MapState) -> None:
        entries, closed = state
        self.entries, self.closed = dict(entries), set(closed)


# -- a list of what was done -----------------------------------------------------------


@message
class Ask:
    """Request: do this, in words. Recordings of ZooKeeper servers consist of such
    requests.

    Junqueira, Reed and Serafini (2011), section 2.
    """

    type: ClassVar[int] = 5  # ZooKeeper's operation code for setData

    what: str


@message
class Done:
    """Transaction: this was asked for, and is done.

    Junqueira, Reed and Serafini (2011), section 2.
    """

    what: str


@dataclass
class Actions:
    """All that was done, in words and in order.

    Junqueira, Reed and Serafini (2011), section 2.
    """

    done: list[str] = field(default_factory=list)

    def lead(self) -> None:
        """Do nothing: this application prepares no transactions ahead."""

    def prepare(self, session: int, operation: Ask) -> Done:
        return Done(operation.what)

    def apply(self, session: int, body: Done) -> str:
        self.done.append(body.what)
        return body.what

    def read(self, query: Any) -> tuple[str, ...]:
        return tuple(self.done)

    def knows(self, session: int) -> bool:
        return True  # This application has no sessions, so each counts as open.

    def snapshot(self) -> tuple[str, ...]:
        return tuple(self.done)

    def restore(self, state: tuple[str, ...]) -> None:
        self.done = list(state)


# -- with reconfiguration, the members of the ensemble are replicated, too -------------


class Configuration(Protocol):
    """The members of an ensemble. It never changes: a change makes another one, with a
    later version.

    Apache ZooKeeper 3.9, QuorumVerifier.
    """

    @property
    def version(self) -> int:
        """The zxid with which it was proposed, as one number; 0 if it was read from a
        file.
        """

    @property
    def quorum(self) -> Quorum: ...

    @property
    def weightless(self) -> frozenset[Address]:
        """The voters of weight 0, which must never be elected."""

    @property
    def observers(self) -> Collection[Address]: ...

    def place(self, server: Address) -> Any:
        """Where a server listens for learners; None if it does not belong to the
        ensemble.
        """

    def as_of(self, zxid: Zxid) -> Configuration:
        """The same servers, with this version."""
