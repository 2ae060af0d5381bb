"""A processor between Sync and Final that logs every write with its client. It exists only if audit.enable is set.

A write that Prep accepted cannot fail any more, so its result is known before it is applied. The lines equal those of
Apache's audit log. (Apache: audit/AuditHelper.java, AuditEvent.java, AuditConstants.java.)
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, NamedTuple, Protocol

from consensus_lab.zookeeper.core.acl import Ids, Providers, rights_text, user_of
from consensus_lab.zookeeper.core.acl_cache import AccessList
from consensus_lab.zookeeper.core.requests import Batch, Request
from consensus_lab.zookeeper.wire.opcodes import MODES, CreateMode, OpCode
from consensus_lab.zookeeper.wire.records import CloseSessionTxn, ErrorTxn

OPERATIONS: dict[int, str] = {
    OpCode.create: "create",
    OpCode.create2: "create",
    OpCode.create_container: "create",
    OpCode.create_ttl: "create",
    OpCode.delete: "delete",
    OpCode.delete_container: "delete",
    OpCode.set_data: "setData",
    OpCode.set_acl: "setAcl",
    OpCode.multi: "multiOperation",
    OpCode.reconfig: "reconfig",
}
"""The audited operations, with their names in the log."""

EPHEMERAL_GONE = "ephemeralZNodeDeletionOnSessionCloseOrExpire"


class Audit(NamedTuple):
    """The user that runs the server, and a function that logs a line.

    The function's second argument is whether the operation succeeded.
    """

    user: str
    tell: Callable[[str, bool], None]


class Applier(Protocol):
    """The next processor, which applies writes."""

    def process(self, batch: Batch) -> None: ...


class AuditEntry(NamedTuple):
    """The effect of a write on one node, or the effect that it would have had."""

    operation: str
    znode: str | None = None
    mode: str | None = None
    acl: str | None = None
    done: bool = True


class AuditRequestProcessor:
    """Logs each write, and passes it on."""

    def __init__(self, next_processor: Applier, providers: Providers, audit: Audit) -> None:
        self._next = next_processor
        self._providers = providers
        self._audit = audit

    def process(self, batch: Batch) -> None:
        for request in batch.writes:
            session = f"0x{request.session_id & 0xFFFFFFFFFFFFFFFF:x}"
            if isinstance(request.txn, CloseSessionTxn):
                for path in request.txn.paths_to_delete:
                    self._tell(AuditEntry(EPHEMERAL_GONE, path), session=session, user=self._audit.user, ip=None)
            elif batch.connection is not None:
                user = users(request.ids, self._providers)
                for entry in entries_of(request):
                    self._tell(entry, session=session, user=user, ip=batch.connection.address)
        self._next.process(batch)

    def _tell(self, entry: AuditEntry, *, session: str, user: str | None, ip: str | None) -> None:
        who = {"session": session, "user": user, "ip": ip}
        what = {"operation": entry.operation, "znode": entry.znode, "znode_type": entry.mode, "acl": entry.acl}
        self._audit.tell(line(who | what, "success" if entry.done else "failure"), entry.done)


def line(facts: dict[str, str | None], result: str) -> str:
    """Join the facts that are not None, and the result, with tabs."""
    return "\t".join([*(f"{name}={value}" for name, value in facts.items() if value is not None), f"result={result}"])


def users(ids: Ids, providers: Providers) -> str | None:
    """The names of a client's ids, in all schemes."""
    return ",".join(name for id in ids if (name := user_of(id, providers)).strip()) or None


def entries_of(request: Request) -> Iterator[AuditEntry]:
    """The effects of a client's write: one, or for a successful multi one for each operation."""
    if isinstance(request.txn, tuple):
        txns = [part.txn for part in request.txn]
        if any(isinstance(txn, ErrorTxn) for txn in txns):
            yield AuditEntry(OPERATIONS[OpCode.multi], done=False)
        else:
            parts = zip(request.record, txns, strict=True)
            yield from (entry_of(op.type, op.record, txn) for op, txn in parts if op.type in OPERATIONS)
    elif request.type in OPERATIONS:
        yield entry_of(request.type, request.record, None if request.txn_type == OpCode.error else request.txn)


def entry_of(type: int, asked: Any, txn: Any) -> AuditEntry:
    """The effect of one operation, from the request and its transaction. A refused operation has no transaction."""
    path = getattr(asked if txn is None else txn, "path", None)
    flags = getattr(asked, "flags", None)
    mode = CreateMode(flags).name.lower() if flags in MODES else None
    acl = acl_text(asked.acl) if type == OpCode.set_acl else None
    return AuditEntry(OPERATIONS[type], path, mode, acl, txn is not None)


def acl_text(acl: AccessList | None) -> str:
    """Format an ACL as ``scheme:id:cdrwa``, entry after entry."""
    return "".join(f"{entry.id.scheme}:{entry.id.id}:{rights_text(entry.perms)}" for entry in acl or ())
