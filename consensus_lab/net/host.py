"""Runs one kernel `Node` on a real network, a real disk and a real clock.

A host works in *turns*. In each turn it handles all messages and timers that have arrived. Then each link gets one
write, and the disk gets one batch of records. A thread syncs this batch while the next one gathers, which is known as
group commit. If a rule raises an exception or the disk fails, the node stops, because it could no longer keep its
promises.

Every message passes through this module, so it is written for speed. Messages, timers and records are the protocol's
own objects, so their type is `Any`.
"""

import asyncio
import random
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from math import inf
from queue import SimpleQueue
from threading import Thread
from typing import Any, Protocol

from consensus_lab.kernel import (
    Address,
    CancelTimer,
    Decide,
    Disconnected,
    Effect,
    Node,
    Note,
    Process,
    Recovered,
    Send,
    SetTimer,
    Start,
)
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import describe_failure
from consensus_lab.net.errors import NetError, NodeFailedError
from consensus_lab.net.events import EVENT_CLASSES, Answered, Decided, Event, Noted, Ran, Report, Stopped, Up, silent
from consensus_lab.presentation.labels import readable


class Disk(Protocol):
    """What a host needs from an open journal. `journal.Journal` is the usual implementation."""

    records: tuple[Any, ...]  # the records that were on the disk when it was opened
    existed: bool  # whether the node has run before
    cut: int  # the bytes of an unfinished write that were cut off when it was opened

    def commit(self, records: Sequence[Any]) -> None:
        """Write these records. Once this returns, no crash can lose them."""

    def close(self) -> None: ...


class PeerBus(Protocol):
    """A real carrier of the message bus. It may lose or delay messages, and reorder them unless its links are FIFO.

    `tcp_bus.TcpBus` is the usual one. The servers of a ZooKeeper ensemble have another, which speaks Apache's protocol.
    """

    def send(self, sender: Address, to: Address, message: Any) -> None:
        """Queue a message, which leaves at the next `flush`."""

    def flush(self) -> None:
        """Send all queued messages."""

    def is_node(self, address: Address) -> bool:
        """Whether this address is a node, and not a client."""

    def has_link(self, address: Address) -> bool:
        """Whether messages can be sent to this address."""

    def told(self, peer: Address) -> None:
        """Note that the process has been told of one lost connection to this peer.

        Until then, a FIFO link discards new messages for that peer.
        """

    async def open(self, receiver: Host) -> None:
        """Begin to send, and to deliver incoming messages to the receiver."""

    async def close(self) -> None:
        """Send the last messages, and close all connections."""

    def abort(self) -> None:
        """Close all connections at once, without sending anything more."""


# -- the thread for the disk -------------------------------------------------------------------------------------------

Job = Callable[[], Any]
JobCallback = Callable[[Any, BaseException | None], None]
"""Is called as `callback(result, None)` if a job has returned, and as `callback(None, error)` if it has raised."""


class DiskThread:
    """The thread that uses the disk. It runs one job after the other, and reports each result to the event loop.

    An executor would do the same, but its futures and locks cost a sixth of the time that a follower needs per write.
    """

    def __init__(self, name: str) -> None:
        self._loop = asyncio.get_running_loop()
        self._queue: SimpleQueue[tuple[Job, JobCallback] | None] = SimpleQueue()  # None tells the thread to end
        self._thread = Thread(target=self._run, name=name, daemon=True)
        self._thread.start()

    def submit(self, job: Job, callback: JobCallback) -> None:
        """Run a job in this thread after all earlier jobs, and then call the callback in the event loop."""
        self._queue.put((job, callback))

    def stop(self) -> None:
        """Finish all queued jobs, and end the thread."""
        self._queue.put(None)
        self._thread.join()

    def _run(self) -> None:
        while job_and_callback := self._queue.get():
            self._run_job(*job_and_callback)
            del job_and_callback  # it may hold megabytes of records, and the next job may be long in coming

    def _run_job(self, job: Job, callback: JobCallback) -> None:
        result = None
        failure = None
        try:
            result = job()
        except BaseException as error:
            failure = error
        with suppress(RuntimeError):  # the loop has ended, so nobody needs the result
            self._loop.call_soon_threadsafe(callback, result, failure)


# -- the host ----------------------------------------------------------------------------------------------------------


class Host:
    """Runs one node from its start to its end, and calls `report` with each `Event`.

    An event for every step is costly, so further arguments (`only`) can name the wanted classes of events. `Up` and
    `Stopped` are always reported.
    """

    def __init__(
        self, me: Address, process: Process, bus: PeerBus, journal: Disk, report: Report = silent, *only: object
    ) -> None:
        self.me = me
        self.node = Node(me, process)
        self.bus = bus
        self.journal = journal
        self.clock = LoopClock(on_expiry=lambda ring: self.deliver(me, ring))
        self._report = report
        self._reported_classes: set[object] = set()
        if report is not silent:
            self._reported_classes.update(only or EVENT_CLASSES.values())

        self._inbox: list[tuple[Address, Any]] = []  # the unhandled messages and timers, each with its sender
        self._current_message: Any = None  # for the error message if its rule raises
        # Whether a call of `_turn`, which empties the inbox, is scheduled. It starts as True, so that `deliver`
        # schedules no turn before the node has booted.
        self._turn_is_due = True
        self._stopping = False
        self._writing = False  # whether the disk's thread is busy with a batch of records

    # -- starting and stopping -----------------------------------------------------------------------------------------

    async def run(self) -> None:
        """Run this node until `stop` is called. Raises NodeFailedError if the node fails.

        In both cases all sockets, timers, threads and locks are released.
        """
        self._loop = asyncio.get_running_loop()
        self._ended: asyncio.Future[None] = self._loop.create_future()
        self._writer = DiskThread(f"journal of {self.me}")
        reason = ""
        try:
            self._recover()
            await self.bus.open(self)
            self._boot()
            await self._ended
        except NetError as error:
            reason = str(error)
            raise
        finally:
            self.clock.stop()
            self._inbox.clear()
            await self.bus.close()
            self._writer.stop()
            self.journal.close()
            self._report(Stopped(self.me, reason))

    def _recover(self) -> None:
        """Replay the journal into the process."""
        try:
            self.node.recover(self.journal.records)
        except (Exception, TimeLimit) as error:
            failure = describe_failure(self.node.process, "restore", "a record", error)
            raise NodeFailedError(f"{self.me} cannot replay its journal: {failure}") from error

    def _boot(self) -> None:
        """Report that the node is up, and schedule the handling of its first message, `Start` or `Recovered`."""
        # `cut` is the number of bytes of an unfinished write that were removed from the journal.
        self._report(Up(self.me, self.journal.existed, len(self.journal.records), self.journal.cut))
        first_message = Recovered() if self.journal.existed else Start()
        has_rule_for_it = self.node.process.hears(type(first_message))
        if has_rule_for_it:
            self._inbox.insert(0, (self.me, first_message))  # ahead of any messages that a peer has already sent
        self._loop.call_soon(self._turn)

    def stop(self) -> None:
        """Stop as soon as all records are on disk, and the messages that waited for them are sent."""
        self._stopping = True
        self._end_when_written()

    def _end_when_written(self) -> None:
        """End the run, unless records must still be written. In that case `_written` calls this again."""
        if self._ended.done() or self._writing:
            return
        if self.node.unwritten:
            self._write()
        else:
            self._ended.set_result(None)

    def fail(self, sentence: str, error: BaseException) -> None:
        """Stop at once, so that nothing more is handled, written or sent. `run` then raises NodeFailedError."""
        self._stopping = True
        self.bus.abort()
        if not self._ended.done():
            failure = NodeFailedError(f"{self.me} stops: {sentence}")
            failure.__cause__ = error
            self._ended.set_exception(failure)

    # -- handling messages and timers ----------------------------------------------------------------------------------

    def deliver(self, sender: Address, message: Any) -> None:
        """Put a message or an expired timer into the inbox, and schedule a call of `_turn`, which handles it."""
        if self._stopping:
            return
        self._inbox.append((sender, message))
        if not self._turn_is_due:
            self._turn_is_due = True
            self._loop.call_soon(self._turn)

    def disconnected(self, peer: Address) -> None:
        """Tell the process that a FIFO connection is lost, if it has a rule for `Disconnected`."""
        if self.node.process.hears(Disconnected):
            self.deliver(peer, Disconnected(peer))
        else:
            # The bus blocks the link until the process has been told of the loss. This process has no rule for that
            # news, so unblock the link at once.
            self.bus.told(peer)

    def _turn(self) -> None:
        """Handle all messages and timers, send what need not wait for the disk, and begin to write the new records."""
        if self._stopping:
            return
        self._turn_is_due = False
        arrived = self._inbox
        self._inbox = []
        now = self._loop.time()
        try:
            for ring in self.clock.overdue(now):
                self._fire(ring, now)
            for sender, message in arrived:
                # The inbox also holds expired timers, each as a Ring. `_fire` skips those that have just fired above.
                if type(message) is Ring:
                    self._fire(message, now)
                else:
                    self._step(sender, message, now)
        except (Exception, TimeLimit) as error:
            self.fail(self._what_failed(error), error)
            return
        self.bus.flush()
        if self.node.unwritten and not self._writing:
            self._write()

    def _fire(self, ring: Ring, now: float) -> None:
        """Run the rule for an expired timer, unless the timer has fired, been canceled or been set again since."""
        if self.clock.take(ring):
            self._step(self.me, ring.timer, now)

    def _step(self, sender: Address, message: Any, now: float) -> None:
        """Run the rule for one message, and perform the effects that need not wait for the disk.

        A rule is the method of the process that handles this class of message. Its effects are what it asks for, such
        as sending a message or setting a timer.
        """
        self._current_message = message
        if type(message) is Disconnected:
            self.bus.told(message.peer)  # the process now learns of the loss, so the link may be used again
        _, immediate_effects = self.node.handle(sender, message, now)
        if Ran in self._reported_classes:  # somebody wants an event for every step
            rule_name = self.node.rule.method if self.node.rule else ""
            self._report_event(Ran, sender, message, rule_name)
        self._perform(immediate_effects)

    def _what_failed(self, error: BaseException) -> str:
        """Describe an exception that was raised while the current message was handled.

        It came either from the message's rule, or from `rule_for`, the method that looks that rule up.
        """
        method_name = self.node.rule.method if self.node.rule else "rule_for"
        return describe_failure(self.node.process, method_name, readable(self._current_message), error)

    # -- performing effects --------------------------------------------------------------------------------------------

    def _perform(self, effects: Iterable[Effect]) -> None:
        """Perform these effects in the order in which the rule asked for them. Records go to the disk in `_write`."""
        for effect in effects:
            if type(effect) is Send:
                self._send(effect.to, effect.message)
            elif type(effect) is SetTimer:
                self.clock.arm(self.me, effect.timer, effect.low, effect.high)
            elif type(effect) is CancelTimer:
                self.clock.disarm(effect.timer)
            elif type(effect) is Decide:
                self._report_event(Decided, effect.value)
            elif type(effect) is Note:
                self._report_event(Noted, effect.text)

    def _send(self, to: Address, message: Any) -> None:
        """Send a message to this node itself, to a peer, or to a client. A message to a client is also reported."""
        if to == self.me:
            self.deliver(to, message)
            return
        is_client = not self.bus.is_node(to)
        if is_client:
            self._report_event(Answered, to, message)
        if self.bus.has_link(to):  # a client may have no connection
            self.bus.send(self.me, to, message)

    def _report_event(self, event_class: Callable[..., Event], *fields: Any) -> None:
        """Report the event `event_class(self.me, *fields)`. If nobody wants that class, it is not even created."""
        if event_class in self._reported_classes:
            self._report(event_class(self.me, *fields))

    # -- writing records -----------------------------------------------------------------------------------------------

    def _write(self) -> None:
        """Hand all unwritten records to the disk's thread as one batch. `_written` is called when that is done."""
        batch = self.node.take_records()
        self._writing = True
        self._writer.submit(
            job=self._job_for(batch),
            callback=lambda _, error: self._written(len(batch), error),
        )

    def _job_for(self, batch: Sequence[Any]) -> Job:
        """Return what the disk's thread must do to make this batch durable."""
        return lambda: self.journal.commit(batch)

    def _written(self, count: int, error: BaseException | None) -> None:
        """Continue after the fsync of `count` records: send what has waited for them, and write the next batch."""
        self._writing = False
        if self._ended.done():
            return
        if error is not None:
            self.fail(str(error), error)
            return
        try:
            released_effects = self.node.durable(count)
            self._perform(released_effects)
        except NetError as unsendable:  # a message cannot be encoded, or is too long
            self.fail(str(unsendable), unsendable)
            return
        self.bus.flush()
        if self._stopping:
            self._end_when_written()
        elif self.node.unwritten:
            self._write()


# -- the real clock ----------------------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True, eq=False)
class Ring:
    """Stands for one start of a timer, and is put into the host's inbox when that timer expires.

    Starting the same timer again creates a new Ring, so an expiry of the earlier start can be recognized and ignored.
    """

    timer: Any
    expiry: float  # by the event loop's clock; uvloop's handle for a very short timer does not know this time


class LoopClock:
    """The timers of one node. Two timers are the same if they have the same class and are equal.

    A timer fires in two steps. When its time is up, the clock passes its `Ring` to `on_expiry`, and the ring waits in
    the host's inbox like a message. When its turn comes, the host calls `take`. If a rule has canceled the timer or set
    it again in between, then the ring is obsolete, and the timer does not fire.
    """

    slowed = 1.0  # every timer runs this many times as long as its rule has asked for

    def __init__(self, on_expiry: Callable[[Ring], None]) -> None:
        self._on_expiry = on_expiry
        # For each running timer, by its class and value: its current ring, and the event loop's call of `on_expiry`.
        self._running: dict[tuple[type, Any], tuple[Ring, asyncio.TimerHandle]] = {}
        self._earliest_expiry = inf  # no timer expires before this time, though the one that set it may have stopped

    def arm(self, owner: Address, timer: Any, low: float, high: float) -> None:
        """Start a timer that expires after a random time of `low` to `high` seconds. A running timer starts again.

        `owner` is not needed here, because this clock serves a single node.
        """
        self.disarm(timer)
        loop = asyncio.get_running_loop()
        seconds = random.uniform(low, high) * self.slowed  # the factor is usually 1
        ring = Ring(timer, loop.time() + seconds)  # stands for this start of the timer, and will announce its expiry
        handle = loop.call_later(seconds, self._on_expiry, ring)
        self._running[type(timer), timer] = (ring, handle)  # equal values of two classes are two timers
        self._earliest_expiry = min(self._earliest_expiry, ring.expiry)

    def disarm(self, timer: Any) -> None:
        """Stop a timer, if it is running."""
        ring_and_handle = self._running.pop((type(timer), timer), None)
        if ring_and_handle is not None:
            _, handle = ring_and_handle
            handle.cancel()

    def take(self, ring: Ring) -> bool:
        """Return whether the timer of this ring may fire now, and if so, remove it from the running timers.

        It may not fire if it has been canceled or started again since the ring was created.
        """
        key = (type(ring.timer), ring.timer)
        current_ring, _ = self._running.get(key, (None, None))
        if current_ring is not ring:
            return False
        del self._running[key]
        return True

    def overdue(self, now: float) -> list[Ring]:
        """Return the rings of all timers whose time is up at the event loop's time `now`, the earliest first.

        After a long pause, the event loop reports sockets before timers. But a node that holds a lease, for example,
        must learn that the lease has expired before it handles the next message.
        """
        if now < self._earliest_expiry:  # this is the case in almost every turn
            return []
        rings = [ring for ring, _ in self._running.values()]
        rings.sort(key=lambda ring: ring.expiry)
        self._earliest_expiry = rings[0].expiry if rings else inf
        return [ring for ring in rings if ring.expiry <= now]

    def stop(self) -> None:
        """Stop every timer."""
        for _, handle in self._running.values():
            handle.cancel()
        self._running.clear()
