"""A packet is one call of a client, from the moment it is made until its reply arrives.

(Apache: ClientCnxn.Packet.)
"""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from typing import Any, Protocol

from consensus_lab.zookeeper.client.errors import error_for
from consensus_lab.zookeeper.client.watch_manager import (
    ClientWatchManager,
    Watching,
    WatchKind,
)
from consensus_lab.zookeeper.wire.errors import Code
from consensus_lab.zookeeper.wire.framing import HEAD
from consensus_lab.zookeeper.wire.opcodes import OpCode

Read = Callable[[bytes, int, int], Any]
"""Decodes a reply. It gets received bytes, and the start and end of the record."""


class Reply(Awaitable[Any], Protocol):
    """The future that a call returns: asyncio's, or the simulator's."""

    def done(self) -> bool: ...
    def result(self) -> Any: ...
    def set_result(self, result: Any, /) -> None: ...
    def set_exception(self, exception: Exception, /) -> None: ...


def nothing(data: bytes, at: int, end: int) -> None:
    """Decode a reply that has no record, and reports only success or failure."""


@dataclass(slots=True, eq=False)
class Packet:
    """A request of the client, with the future of its reply.

    `body` is the encoded request, and `read` decodes the reply. `watcher` is registered
    for `path` when the reply shows that the server has set the watch. `kind` says which
    changes it waits for.
    """

    type: OpCode
    body: bytes = b""
    read: Read = nothing
    path: str = ""
    watcher: Watching | None = None
    kind: WatchKind = WatchKind.DATA
    xid: int = field(default=0, init=False)
    reply: Reply = field(init=False)

    def frame(self, xid: int) -> bytes:
        """Give the packet its xid, and return its bytes on the wire."""
        self.xid = xid
        length = 8 + len(self.body)  # The xid and the type take 4 bytes each.
        return HEAD.pack(length, xid, self.type) + self.body

    def finish(
        self, error: int, data: bytes, at: int, end: int, watches: ClientWatchManager
    ) -> None:
        """Handle the reply, which has this error code and the record `data[at:end]`.

        Register the watcher, and wake the caller unless it has stopped waiting.
        """
        # For `exists`, a missing node is not an error. The call returns None.
        is_missing = error == Code.NONODE and self.type == OpCode.exists
        if self.watcher is not None:
            # This is the kind of watch that the server has set, or None.
            kind = watches.promised(self.kind, self.type, error)
            if kind is not None:
                watches.register(kind, self.path, self.watcher)
                self._notify_watcher(is_watching=True)

        if error and not is_missing:
            self.fail(error_for(error, self.path))
        elif not self.reply.done():
            result = None if is_missing else self.read(data, at, end)
            self.reply.set_result(result)

    def fail(self, error: Exception) -> None:
        """End the call with an error. Its watch is not set."""
        if self.watcher is not None:
            self._notify_watcher(is_watching=False)
        if not self.reply.done():
            self.reply.set_exception(error)

    def _notify_watcher(self, *, is_watching: bool) -> None:
        """Tell a `Watcher` whether the server has set its watch."""
        # A watcher may be any function of the user, and then it has no such method.
        answered = getattr(self.watcher, "answered", None)
        if answered is not None:
            answered(is_watching)

    def __repr__(self) -> str:
        text = f"{self.type.name} {self.path}".rstrip()
        return text if self.watcher is None else f"{text} watched"
