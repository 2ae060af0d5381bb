"""A processor between Sync and Final that logs every write, and who sent it.

It exists only if audit.enable is set. A write that Prep accepted cannot fail anymore,
so its result is known before it is applied. The lines equal those of Apache's audit
log. (Apache: audit/AuditHelper.java, AuditEvent.java, AuditConstants.java.)
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import NamedTuple

from consensus_lab.zookeeper.core.acl import Providers, acl_text, user_of
from consensus_lab.zookeeper.core.processors.final import FinalRequestProcessor
from consensus_lab.zookeeper.core.requests import Batch, Request
from consensus_lab.zookeeper.wire.numbers import hexadecimal
from consensus_lab.zookeeper.wire.opcodes import (
    CREATES,
    DELETES,
    MODES,
    CreateMode,
    OpCode,
)
from consensus_lab.zookeeper.wire.records import (
    CloseSessionTxn,
    CreateRequest,
    CreateTTLRequest,
    ErrorTxn,
    SetACLRequest,
)

OPERATIONS: dict[int, str] = {
    **dict.fromkeys(CREATES, "create"),
    **dict.fromkeys(DELETES, "delete"),
    OpCode.set_data: "setData",
    OpCode.set_acl: "setAcl",
    OpCode.multi: "multiOperation",
    OpCode.reconfig: "reconfig",
}
"""The audited operations, with their names in the log."""

EPHEMERAL_GONE = "ephemeralZNodeDeletionOnSessionCloseOrExpire"


class Audit(NamedTuple):
    """Where the audit log goes."""

    user: str  # the user that runs the server
    tell: Callable[[str, bool], None]  # logs a line; the bool is True for a success


Fields = dict[str, str | None]
"""The fields of a line, by their names. A field with the value None is left out."""


class Effect(NamedTuple):
    """The fields that describe one operation, and whether it succeeded."""

    fields: Fields
    succeeded: bool


@dataclass(eq=False, repr=False)
class AuditRequestProcessor:
    """Logs each write, and passes it on."""

    _next: FinalRequestProcessor
    _providers: Providers
    _audit: Audit

    def process(self, batch: Batch) -> None:
        for request in batch.writes:
            if isinstance(request.txn, CloseSessionTxn):
                self._log_deleted_ephemerals(request.session_id, request.txn)
            elif batch.connection is not None:
                self._log_client_write(request, batch.connection.address)
        self._next.process(batch)

    def _log_deleted_ephemerals(self, session_id: int, txn: CloseSessionTxn) -> None:
        """Log the nodes that a session leaves behind, which the server deletes."""
        for path in txn.paths_to_delete:
            fields: Fields = {
                "session": hexadecimal(session_id),
                "user": self._audit.user,
                "operation": EPHEMERAL_GONE,
                "znode": path,
            }
            self._log(fields, succeeded=True)

    def _log_client_write(self, request: Request, address: str) -> None:
        # A client has an id for each way in which it has authenticated.
        all_names = [user_of(id, self._providers) for id in request.ids]
        user_names = [name for name in all_names if name.strip()]
        client: Fields = {
            "session": hexadecimal(request.session_id),
            "user": ",".join(user_names) or None,
            "ip": address,
        }
        for effect in effects_of(request):
            self._log(client | effect.fields, succeeded=effect.succeeded)

    def _log(self, fields: Fields, *, succeeded: bool) -> None:
        result = "success" if succeeded else "failure"
        self._audit.tell(line(fields, result), succeeded)  # writes to the audit log


def line(fields: Fields, result: str) -> str:
    """Return a line of the audit log: the fields and the result, separated by tabs."""
    pairs = [f"{name}={value}" for name, value in fields.items() if value is not None]
    pairs.append(f"result={result}")
    return "\t".join(pairs)


def effects_of(request: Request) -> Iterator[Effect]:
    """Yield what to log for a write. A successful multi has one effect per change."""
    is_multi = isinstance(request.txn, tuple)
    if not is_multi:
        if request.type in OPERATIONS:
            txn = None if request.txn_type == OpCode.error else request.txn
            yield effect_of(request.type, request.record, txn)
        return
    txns = [part.txn for part in request.txn]
    if any(isinstance(txn, ErrorTxn) for txn in txns):
        yield Effect({"operation": OPERATIONS[OpCode.multi]}, succeeded=False)
        return
    for op, txn in zip(request.record, txns, strict=True):
        if op.type in OPERATIONS:  # a check changes nothing, and is not logged
            yield effect_of(op.type, op.record, txn)


def effect_of(type: int, record: object, txn: object) -> Effect:
    """Describe one operation by its request's record, and its transaction or None."""
    succeeded = txn is not None
    # Prefer the transaction's path, which includes the number of a sequential node. A
    # refused reconfig or multi has no path at all.
    path = getattr(txn if succeeded else record, "path", None)
    fields: Fields = {"operation": OPERATIONS[type], "znode": path}
    if isinstance(record, CreateRequest | CreateTTLRequest) and record.flags in MODES:
        fields["znode_type"] = CreateMode(record.flags).name.lower()
    if isinstance(record, SetACLRequest):
        # Apache's log has no commas between the entries.
        fields["acl"] = "".join(acl_text([entry]) for entry in record.acl or ())
    return Effect(fields, succeeded)
