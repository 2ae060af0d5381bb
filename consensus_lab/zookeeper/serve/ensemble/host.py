"""Runs the process of a server in an ensemble, and can pause it while the tree is loaded again.

A leader may tell a server to truncate its log (TRUNC). If the tree already contains some of the deleted transactions,
it must be loaded from the disk, which may take seconds. Likewise a server may have thousands of transactions to apply
before it serves clients. Until then messages for the process wait, as if one rule took that long. So do its timers:
they fire after those messages, unless one of them sets the timer again. Otherwise a follower that was paused for longer
than initLimit would take its leader for silent. The server itself still answers operators.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from consensus_lab.kernel import Address
from consensus_lab.net.clock import Ring
from consensus_lab.net.events import Event, Noted
from consensus_lab.net.host import Host
from consensus_lab.zookeeper.serve.errors import ServeError

SOON = 0.1  # seconds from the end of a pause until the timers fire that were due meanwhile


class QuorumHost(Host):
    """A `Host` whose process can be paused."""

    after_step: Sequence[Callable[[], None]] = ()
    reason = ""  # what the process has noted last, such as why it closes a connection
    _held: list[tuple[Address, Any]] | None = None
    _due: tuple[Any, ...] = ()  # timers whose time was over during the pause

    def hold_for(self, work: Callable[[], Any], done: Callable[[Any], None]) -> None:
        """Run `work` in the thread that writes to the disk, after all earlier writes.

        The process handles no messages until `done` has received the result.
        """
        self._held = []
        working = asyncio.get_running_loop().run_in_executor(self._writer, work)
        working.add_done_callback(lambda finished: self._go_on(finished, done))

    def hold_through(self, parts: Iterator[object], done: Callable[[], None]) -> None:
        """Go through these parts of a long work, one in each turn of the event loop, and then call `done`.

        The process handles no messages until then.
        """
        self._held = []
        self._loop.call_soon(self._do_part, parts, done)

    def _do_part(self, parts: Iterator[object], done: Callable[[], None]) -> None:
        if self._stopping:
            return
        try:
            if next(parts, self) is not self:
                self._loop.call_soon(self._do_part, parts, done)
                return
            done()
        except Exception as error:
            self.fail(self._what_failed(error), error)
            return
        self._release()

    def _release(self) -> None:
        """Handle the messages that have waited, before those that have arrived since the last turn."""
        held, self._held = self._held or [], None
        due, self._due = self._due, ()
        for timer in due:
            self._clock.arm(self.me, timer, SOON, SOON)
        self._inbox[:0] = held
        if held and not self._turn_is_due:
            self._turn_is_due = True
            self._loop.call_soon(self._turn)

    def _go_on(self, finished: asyncio.Future[Any], done: Callable[[Any], None]) -> None:
        error = finished.exception()
        if error is not None:
            self.fail(str(error) if isinstance(error, ServeError) else repr(error), error)
            return
        done(finished.result())
        self._release()

    def _tell(self, event: Callable[..., Event], *facts: Any) -> None:
        if event is Noted:
            self.reason = facts[0]
        super()._tell(event, *facts)

    def _fire(self, ring: Ring, now: float) -> None:
        if self._held is None:
            super()._fire(ring, now)
        elif self._clock.take(ring):
            self._due = *self._due, ring.timer

    def _step(self, sender: Address, message: Any, now: float) -> None:
        if self._held is None:
            super()._step(sender, message, now)
            for look in self.after_step:
                look()
        else:
            self._held.append((sender, message))
