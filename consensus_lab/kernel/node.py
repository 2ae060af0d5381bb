"""A node runs a process and its journal. It sends a message only when the records forced before it are on disk.

This is law 2 of ARCHITECTURE.md. To force a record means to write it, and to let later messages wait for it.

Two counters are enough for this law: `forced` is the number of records up to the last forced one, and `synced` is
the number of records that are known to be on disk. A message waits until all records are durable that were forced
before it, also those of earlier steps. It would not be enough to wait for the records of the same step. An acceptor
that answers a duplicate Prepare during the first fsync would then send a promise that a crash can undo.

A node connects its process to the message bus, but performs no input or output. A carrier (the simulator, the checker
or TCP) gives it each arriving message through `handle`, and performs the effects that it returns.
"""

from collections.abc import Iterable
from typing import Any

from consensus_lab.kernel.context import Append, Context, Decide, Effect, Force, Rule, Send
from consensus_lab.kernel.message import Address
from consensus_lab.kernel.process import Process

WRITES = frozenset[type]({Force, Append})


class Node:
    """One process with its journal. Call `handle` for each message, and `take_records` and `durable` for each fsync.

    The process may keep taking steps while an fsync is in progress.
    """

    __slots__ = ("forced", "held", "me", "process", "refusal", "rule", "synced", "unwritten", "written")

    def __init__(self, me: Address, process: Process) -> None:
        self.me = me
        self.process = process
        self.written = 0  # number of records that the process has written so far, on disk or not
        self.forced = 0  # ... up to and including the last forced one
        self.synced = 0  # ... that are known to be durable
        self.unwritten: tuple[Any, ...] = ()  # the last records, not yet given to the disk
        self.held: tuple[tuple[int, Effect], ...] = ()  # (records that must be durable, what waits for them)
        self.rule: Rule | None = None  # the rule that the last step ran
        self.refusal = ""  # why the last step refused its message

    def copy(self, process: Process | None = None) -> Node:
        """An independent copy of this node. Its process is `process`, or a clone of this node's."""
        duplicate = Node.__new__(Node)  # skips `__init__`, because every simulated step copies a node
        duplicate.me = self.me
        duplicate.process = process or self.process.clone()
        duplicate.written = self.written
        duplicate.forced = self.forced
        duplicate.synced = self.synced
        duplicate.unwritten = self.unwritten
        duplicate.held = self.held
        duplicate.rule = self.rule
        duplicate.refusal = ""
        return duplicate

    def handle(self, sender: Address, message: Any, now: float = 0.0) -> tuple[tuple[Effect, ...], tuple[Effect, ...]]:
        """Run one step of the process. Returns all the effects that it requested, and the ones that may happen now.

        If a rule raises an exception, the exception propagates, and the caller must discard the process because it may
        have been partly modified.
        """
        ctx = Context(self.me, sender, now)
        try:
            self.process.receive(message, ctx)
        finally:
            self.refusal = ctx.refusal
            self.rule = ctx._rule  # also if the rule raises: the error message names it
        effects = tuple(ctx._effects)
        allowed_now = self._admit(effects) if effects else ()
        return effects, allowed_now

    def _admit(self, effects: tuple[Effect, ...]) -> tuple[Effect, ...]:
        """Count the records written, and hold back the effects that must wait for them. Returns the others."""
        if self.forced <= self.synced and WRITES.isdisjoint(map(type, effects)):
            return effects  # the common case: the node is not waiting for its disk, and this step writes nothing
        free = []  # the effects that may happen now
        records = []
        held = []
        for effect in effects:
            if type(effect) is Force:  # a write that later messages must wait for
                records.append(effect.record)
                self.forced = self.written + len(records)
            elif type(effect) is Append:  # a write that nothing waits for
                records.append(effect.record)
            elif self.forced > self.synced and leaves_the_node(effect):
                held.append((self.forced, effect))  # it may happen once this many records are on disk
                continue
            free.append(effect)
        if records:  # joined once for each step, which may write thousands
            self.unwritten += tuple(records)
            self.written += len(records)
        if held:
            self.held += tuple(held)
        return tuple(free)

    def take_records(self, count: int | None = None) -> tuple[Any, ...]:
        """The records that the next fsync covers: all, or the first `count`. Write them to disk in this order."""
        end = len(self.unwritten) if count is None else count
        batch = self.unwritten[:end]
        self.unwritten = self.unwritten[end:]
        return batch

    def durable(self, count: int) -> tuple[Effect, ...]:
        """Report that `count` more records are on disk. Returns the effects that waited for them, in order."""
        self.synced += count
        free = []
        for needed, effect in self.held:  # in the order of what they need, because `forced` only grows
            if needed > self.synced:
                break
            free.append(effect)
        self.held = self.held[len(free) :]
        return tuple(free)

    def recover(self, records: Iterable[Any]) -> None:
        """Replay the journal into a new process. All of its records are durable."""
        for record in records:
            self.process.restore(record)
            self.written += 1
        self.forced = self.synced = self.written


def leaves_the_node(effect: Effect) -> bool:
    """Whether others may rely on this effect, so that it must wait for the disk. Eager messages need not."""
    return type(effect) is Decide or (type(effect) is Send and not effect.eager)
