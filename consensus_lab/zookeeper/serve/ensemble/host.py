"""Runs the process of a server in an ensemble, and can pause it while the tree is loaded again.

A leader may tell a server to truncate its log (TRUNC). If the tree already contains some of the deleted transactions,
it must be loaded from the disk, which may take seconds. Likewise a server may have thousands of transactions to apply
before it serves clients. Meanwhile the messages for the process wait, as if one rule took that long. So do its timers:
they fire after those messages, unless one of the messages sets the timer again. Otherwise a follower that was paused
for longer than initLimit would think that its leader is silent. The server itself still answers operators.

This module also keeps a slow disk from filling the memory. A quorum of the other servers may commit faster than this
server can write, and whatever waits for the disk is in memory. So a learner calls `when_written` from time to time, and
reads nothing from its leader until the disk has caught up. A leader postpones new proposals while its own disk is far
behind, and the limit on outstanding requests then holds up its clients.
"""

import asyncio
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

from consensus_lab.kernel import Address
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.net.events import Event, Noted
from consensus_lab.net.host import Host, Ring
from consensus_lab.zookeeper.quorum.batches import Prepared
from consensus_lab.zookeeper.quorum.messages import DiskStalled
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.serve.errors import ServeError

TIMER_DELAY_AFTER_PAUSE = 0.1  # a timer that expires during a pause fires this many seconds after the pause
MOST_UNWRITTEN = 32 * 1024 * 1024  # a leader checks on its own disk whenever it has proposed this many bytes


class Mark(NamedTuple):
    """A pseudo-message in the inbox. When the host reaches it, it waits for the disk, and then calls `then`."""

    then: Callable[[], None]


class QuorumHost(Host):
    """A `Host` whose process can be paused, and that holds back a leader's proposals if its disk is slow."""

    after_change: Sequence[Callable[[], None]] = ()  # these are called after a step that may have changed its role
    after_turn: Sequence[Callable[[], None]] = ()  # ... after the process has handled all messages that had arrived
    after_write: Sequence[Callable[[], None]] = ()  # ... after a batch of its records has become durable
    reason = ""  # the last note of the process, which may say why it closes a connection
    _held_messages: list[tuple[Address, Any]] | None = None  # what has arrived during a pause; None if not paused
    _expired_timers: tuple[Any, ...] = ()  # the timers that have expired during the pause

    def __init__(self, me: Address, peer: QuorumPeer, *host_arguments: Any) -> None:
        super().__init__(me, peer, *host_arguments)
        self._peer = peer
        self._is_in_turn = False  # whether the process is handling messages right now
        # A *mark* is a number of records, and the function to call once that many are durable.
        self._marks: deque[tuple[int, Callable[[], None]]] = deque()
        self._bytes_since_mark = 0  # the bytes that this leader has proposed since it set its last mark
        self._is_waiting_for_mark = False  # whether some records before that mark are not durable yet
        self._postponed: list[Prepared] = []  # the batches that wait for the disk before they are proposed
        self._stalling: asyncio.TimerHandle | None = None  # delivers DiskStalled if they wait for syncLimit

    @property
    def is_idle(self) -> bool:
        """Whether the process is not paused, and all its records are durable."""
        return self._held_messages is None and self.node.synced == self.node.written

    # -- turns ---------------------------------------------------------------------------------------------------------
    # Each scheduled call costs a turn of the event loop, with a system call, and a lone write waits for all of them. So
    # whatever this server hands to its own process is handled without such a call.

    def deliver_now(self, message: Any) -> None:
        """Let the process handle a message of its own server at once, unless other messages must come first.

        `after_turn` is not called, because the caller is in the middle of that work.
        """
        if self._turn_is_due or self._is_in_turn:
            self.deliver(self.me, message)
        else:
            self._inbox.append((self.me, message))
            self._handle_inbox()

    def _turn(self) -> None:
        self._handle_inbox()
        if not self._stopping:  # otherwise a rule may have failed, and nothing that it has caused may leave
            for callback in self.after_turn:
                callback()

    def _handle_inbox(self) -> None:
        self._is_in_turn = True
        super()._turn()
        self._is_in_turn = False

    def _written(self, count: int, error: BaseException | None) -> None:
        """Continue after an fsync. A leader's own ACK has waited for it, and is handled at once."""
        is_turn_scheduled = self._turn_is_due
        self._turn_is_due = True  # so that `deliver` schedules no turn for that ACK
        super()._written(count, error)
        if not is_turn_scheduled:
            self._turn_is_due = False
            if self._inbox:
                self._turn()
        self._call_reached_marks()
        for callback in self.after_write:
            callback()

    # -- a slow disk ---------------------------------------------------------------------------------------------------

    def when_written(self, then: Callable[[], None]) -> None:
        """Call `then` when the process has handled all messages so far, and what it wrote for them is durable."""
        self.deliver(self.me, Mark(then))

    def _mark(self, then: Callable[[], None]) -> None:
        """Call `then` when all records that the process has written so far are durable."""
        self._marks.append((self.node.written, then))
        self._call_reached_marks()

    def _call_reached_marks(self) -> None:
        """Schedule the callback of each mark whose records are all durable by now."""
        while self._marks:
            records_needed, then = self._marks[0]
            if records_needed > self.node.synced:
                return
            self._marks.popleft()
            self._loop.call_soon(then)

    def _admit_or_postpone(self, prepared: Prepared) -> bool:
        """Return True if this leader may propose these writes now. Otherwise postpone them, and return False.

        After every MOST_UNWRITTEN bytes, the leader sets a *mark*: it asks to be called when all its records so far are
        durable. If the next mark is due before that call has come, the writes must wait. So at most about twice that
        many bytes wait for the disk.
        """
        if self._bytes_since_mark > MOST_UNWRITTEN:
            if self._is_waiting_for_mark:
                self._postpone(prepared)
                return False
            self._bytes_since_mark = 0
            self._is_waiting_for_mark = True
            self._mark(self._resume_proposing)
        self._bytes_since_mark += sum([len(txn.body) for txn in prepared.txns])  # a list is faster than a generator
        return True

    def _postpone(self, prepared: Prepared) -> None:
        """Keep a batch until the disk has caught up. If that takes syncLimit, the process is sent DiskStalled."""
        if not self._postponed:
            settings = self._peer.settings
            sync_limit_seconds = settings.sync_limit * settings.tick_time
            self._stalling = self._loop.call_later(sync_limit_seconds, self.deliver, self.me, DiskStalled())
        self._postponed.append(prepared)

    def _resume_proposing(self) -> None:
        """Deliver the postponed batches of writes again, because the disk has caught up."""
        self._is_waiting_for_mark = False
        self._put_first([(self.me, prepared) for prepared in self._take_postponed()])

    def _take_postponed(self) -> list[Prepared]:
        """Remove and return the postponed batches, and cancel the timer that would report a stalled disk."""
        if self._stalling is not None:
            self._stalling.cancel()
        postponed = self._postponed
        self._postponed = []
        return postponed

    # -- pauses --------------------------------------------------------------------------------------------------------

    def hold_for[T](self, work: Callable[[], T], done: Callable[[T], None]) -> None:
        """Pause the process, and run `work` in the thread that writes to the disk, after all earlier writes.

        The process handles no messages until `done` has received the result.
        """

        def finish(result: Any, error: BaseException | None) -> None:
            if error is not None:
                self.fail(str(error) if isinstance(error, ServeError) else repr(error), error)
                return
            done(result)
            self._end_pause()

        self._held_messages = []
        self._writer.submit(work, finish)

    def hold_through(self, parts: Iterator[object], done: Callable[[], None]) -> None:
        """Pause the process for a long job, and call `done` at its end.

        `parts` does a part of the job each time that it is advanced, which happens once per turn of the event loop.
        """
        self._held_messages = []
        self._loop.call_soon(self._do_part, parts, done)

    def hold_until_released(self) -> Callable[[], None]:
        """Pause the process until the returned function is called. Meanwhile the server keeps answering reads."""
        self._held_messages = []
        return self._end_pause

    def _do_part(self, parts: Iterator[object], done: Callable[[], None]) -> None:
        """Do one part of a long job, and schedule the next. After the last part, call `done` and end the pause."""
        if self._stopping:
            return
        exhausted = object()
        try:
            if next(parts, exhausted) is not exhausted:
                self._loop.call_soon(self._do_part, parts, done)
                return
            done()
        except (Exception, TimeLimit) as error:
            self.fail(self._what_failed(error), error)
            return
        self._end_pause()

    def _end_pause(self) -> None:
        """Let the process handle the messages that have waited, and shortly afterwards the timers that have expired."""
        held_messages = self._held_messages or []
        expired_timers = self._expired_timers
        self._held_messages = None
        self._expired_timers = ()
        for timer in expired_timers:
            self.clock.arm(self.me, timer, low=TIMER_DELAY_AFTER_PAUSE, high=TIMER_DELAY_AFTER_PAUSE)
        self._put_first(held_messages)

    def _put_first(self, messages: list[tuple[Address, Any]]) -> None:
        """Insert these messages at the front of the inbox, and schedule a call of `_turn`, which handles them."""
        self._inbox[:0] = messages
        if messages and not self._turn_is_due:
            self._turn_is_due = True
            self._loop.call_soon(self._turn)

    # -- the steps of `Host` that are extended -------------------------------------------------------------------------

    def _report_event(self, event_class: Callable[..., Event], *fields: Any) -> None:
        """Report an event, and remember the text of a note as `reason`."""
        if event_class is Noted:
            self.reason = fields[0]
        super()._report_event(event_class, *fields)

    def _fire(self, ring: Ring, now: float) -> None:
        """Handle an expired timer, or keep it for later if the process is paused."""
        if self._held_messages is None:
            super()._fire(ring, now)
        elif self.clock.take(ring):  # False if the timer has been canceled or restarted since it expired
            self._expired_timers = (*self._expired_timers, ring.timer)

    def _step(self, sender: Address, message: Any, now: float) -> None:
        """Let the process handle a message, unless the process is paused, or the message is a write that must wait."""
        if self._held_messages is not None:
            self._held_messages.append((sender, message))
            return
        if type(message) is Mark:  # from `when_written`; the process does not see it
            self._mark(message.then)
            return
        peer = self._peer
        was_serving = peer.history.serving
        is_new_proposal = type(message) is Prepared and was_serving
        if is_new_proposal and not self._admit_or_postpone(message):
            return

        old_configuration = peer.configuration
        super()._step(sender, message, now)
        is_serving = peer.history.serving
        if was_serving and is_serving and peer.configuration is old_configuration:
            return  # A server stops serving between any two roles, so it still has the same one.
        if self._postponed and not is_serving:
            # This server no longer leads. Discard the postponed writes, whose zxids are of an epoch that is over.
            self._take_postponed()
        for callback in self.after_change:
            callback()
