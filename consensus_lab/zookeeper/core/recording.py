"""The points at which a server tells a recorder what it does with each request.

Each point is a test and a call, at the place where the step happens:

    if recording.recorder:
        recording.recorder.watch_added(path, by=WatchManager.add)

Unless the server was started with `--requests`, there is no recorder, and a point costs
only that test. A recorder changes nothing, so you can skip these lines when you read
the server. `teaching/requests` has the recorders, and shows what they have written.

The argument `by` is the function that takes the step. A reader is shown its source.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, Literal, Protocol

if TYPE_CHECKING:
    from consensus_lab.kernel import Address, Node
    from consensus_lab.zookeeper.core.acl_cache import AccessList
    from consensus_lab.zookeeper.core.connection import Connection
    from consensus_lab.zookeeper.core.data_node import DataNode
    from consensus_lab.zookeeper.core.requests import Request
    from consensus_lab.zookeeper.wire.errors import Code
    from consensus_lab.zookeeper.wire.opcodes import EventType

Function = Callable[..., object]

Refusal = Literal["busy", "ahead", "password", "read-only"]
"""Why a client gets no session here.

Too many clients are connecting, or it has seen a later zxid than this server has, or
its password is wrong, or it needs more than a read-only server offers.
"""


class Recorder(Protocol):
    """The points that every server has."""

    # -- the port ----------------------------------------------------------------------

    def bytes_arrive(self, connection: Connection, data: bytes, longest: int) -> None:
        """The core is about to get bytes. It allows frames of `longest` bytes."""

    def bytes_handled(self, connection: Connection, by: Function) -> None:
        """The core has handled those bytes."""

    def bytes_leave(self, connection: Connection, data: bytes, by: Function) -> None:
        """These replies and events are written to a client's socket."""

    def connection_lost(self, connection: Connection, by: Function) -> None: ...

    # -- sessions ----------------------------------------------------------------------

    def session_touched(self, is_open: bool, by: Function) -> None:
        """The session of the bytes that have just arrived was looked up."""

    def greeting_refused(
        self, connection: Connection, reason: Refusal, by: Function
    ) -> None: ...

    # -- checks, which belong to the read or the write that is finished next -----------

    def owner_checked(self, result: Code, by: Function) -> None: ...

    def acl_checked(
        self, acl: AccessList, perms: int, is_allowed: bool, by: Function
    ) -> None: ...

    def version_checked(self, current: int, expected: int, by: Function) -> None: ...

    def watch_added(self, path: str, by: Function) -> None: ...

    # -- reads and writes --------------------------------------------------------------

    def read_answered(self, connection: Connection, xid: int, type: int) -> None:
        """A read of this type has taken the general path."""

    def fast_read_answered(
        self, connection: Connection, xid: int, by: Function
    ) -> None: ...

    def sync_confirmed(self, connection: Connection, xid: int, by: Function) -> None:
        """The leader's answer to a sync has arrived at a learner."""

    def transaction_made(self, request: Request, record: bytes) -> None:
        """A write has taken the general path, and has become this log record."""

    def fast_transactions_made(
        self, records: Sequence[bytes], by: Function
    ) -> None: ...

    def log_written(
        self,
        file: str,
        offset: int,
        records: Sequence[bytes],
        sync_ms: float | None,
        by: Function,
    ) -> None:
        """Records are in a log file from `offset` on. `sync_ms` is None without fsync.

        The disk's thread calls this.
        """

    def log_cut(self, last_zxid: int, *, is_replaced: bool, by: Function) -> None:
        """The log has lost all after this zxid, or was replaced by a snapshot."""

    # -- the tree ----------------------------------------------------------------------

    def node_changed(self, change: str, path: str, zxid: int, by: Function) -> None:
        """`change` is "add", "delete", "set_data" or "set_acl"."""

    def nodes_added(self, nodes: Mapping[str, DataNode], by: Function) -> None: ...

    def transaction_applied(
        self, zxid: int, type: int, error: int, by: Function
    ) -> None: ...

    def watch_fired(
        self,
        connection: Connection,
        event: EventType,
        path: str,
        zxid: int,
        frame: bytes,
    ) -> None: ...


class RuleRecorder(Protocol):
    """The points of a server in an ensemble. The protocols' own rules have none."""

    def recorded_node(self, node: Node) -> Node:
        """Return a node for the same process that reports each step and its effects."""

    # -- only on a replicated log ------------------------------------------------------

    def requests_packed(
        self, connection: Connection | None, type: int, xids: Iterable[int]
    ) -> None:
        """These requests go into the command that is being made."""

    def command_made(self, command: bytes, by: Function) -> None: ...

    def command_sent(self, command: bytes, to: Iterable[Address], by: Function) -> None:
        """A command is submitted to these other servers."""

    def recorded_write(
        self,
        write: Callable[[], object],
        file: str,
        records: Sequence[Any],
        by: Function,
    ) -> Callable[[], None]:
        """Return a job that calls `write`, and reports these records as durable."""


recorder: Recorder | None = None
rule_recorder: RuleRecorder | None = None
"""These are set before a server is made, and only in a process with a single server."""
