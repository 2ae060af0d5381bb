"""Several writes that are done together or not at all.

    results = await zk.transaction().check("/config", 3).set_data("/config", b"new").create("/config/note").commit()

Or ``async with zk.transaction() as changes:``, which commits at its end unless the block has done so. As in kazoo the
results are a list. Where one write was refused, each has its error in its place: RolledBackError before it,
RuntimeInconsistency behind it.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from typing import Any

from consensus_lab.zookeeper.client import arguments, operations
from consensus_lab.zookeeper.client.arguments import AnyACL, AsyncOnly
from consensus_lab.zookeeper.client.errors import error_for
from consensus_lab.zookeeper.client.packet import Packet
from consensus_lab.zookeeper.wire.framing import MULTI_END
from consensus_lab.zookeeper.wire.jute import InputArchive, encode
from consensus_lab.zookeeper.wire.opcodes import OpCode
from consensus_lab.zookeeper.wire.records import ACL, CheckVersionRequest, ErrorResponse, MultiHeader

STAT_SIZE = operations.STAT.size


class Transaction(AsyncOnly):
    """Collects writes. `submit` sends a packet, `real` adds the client's chroot to a path, and `access` gives the
    access control list of a new node.
    """

    def __init__(
        self,
        submit: Callable[[Packet], Awaitable[Any]],
        real: Callable[..., str],
        chroot: str,
        access: Callable[[Sequence[AnyACL] | None], Sequence[ACL] | None] = arguments.access_or_open,
    ) -> None:
        self.operations: list[Packet] = []
        self.results: list[Any] = []
        self.committed = False  # whether it was sent, with whatever result
        self._sent = 0  # how many of the operations
        self._submit = submit
        self._real = real
        self._chroot = chroot
        self._access = access

    def create(
        self,
        path: str,
        value: bytes | None = b"",
        acl: Sequence[AnyACL] | None = None,
        ephemeral: bool = False,
        sequence: bool = False,
    ) -> Transaction:
        """Add a create."""
        real, mode = self._real(path, sequence=sequence), arguments.mode(ephemeral, sequence)
        return self._add(operations.create(real, arguments.data(value), self._access(acl), mode))

    def delete(self, path: str, version: int = -1) -> Transaction:
        """Add a delete."""
        return self._add(operations.delete(self._real(path), arguments.version(version)))

    def set_data(self, path: str, value: bytes | None, version: int = -1) -> Transaction:
        """Add a set."""
        return self._add(operations.set_data(self._real(path), arguments.data(value), arguments.version(version)))

    def check(self, path: str, version: int) -> Transaction:
        """Add a condition: this node has this version."""
        path, version = self._real(path), arguments.version(version)
        return self._add(Packet(OpCode.check, encode(CheckVersionRequest(path, version)), path=path))

    def _add(self, operation: Packet) -> Transaction:
        self.operations.append(operation)
        return self

    def commit(self) -> Awaitable[list[Any]]:
        """Carry out all writes or none. Returns the result or the error of each write."""
        parts = [encode(MultiHeader(operation.type, False, -1)) + operation.body for operation in self.operations]
        self.committed, self._sent = True, len(parts)
        body = b"".join([*parts, MULTI_END])
        return self._submit(Packet(OpCode.multi, body, partial(self._read, [*self.operations])))

    async def __aenter__(self) -> Transaction:
        self.committed = False
        return self

    async def __aexit__(self, kind: type[BaseException] | None, *error: object) -> None:
        if kind is None and not self.committed:
            self.results = await self.commit()
        elif kind is None and len(self.operations) > self._sent:
            raise ValueError("a write was added after `commit`, and is not sent: begin a new transaction for it")

    def _read(self, sent: list[Packet], data: bytes, at: int, end: int) -> list[Any]:
        archive = InputArchive(data, at)
        results = []
        for operation in sent:
            header = archive.read_record(MultiHeader)
            results.append(self._result(header.type, operation, archive))
        self.results = results
        return results

    def _result(self, type: int, operation: Packet, archive: InputArchive) -> Any:
        if type == OpCode.error:
            return error_for(archive.read_record(ErrorResponse).err, operation.path)
        if type == OpCode.create:
            return (archive.read_ustring() or "")[len(self._chroot) :]
        if type == OpCode.set_data:
            archive.at += STAT_SIZE
            return operations.read_stat(bytes(archive.data), archive.at - STAT_SIZE, archive.at)
        return True
