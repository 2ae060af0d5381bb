"""The position of a write in a log, which decides its column on the board.

A zxid counts only the writes of its own epoch, and a snapshot does not say how many
writes it replaces. So we read from the disks where each epoch began. If epoch 2 began
after the write 1.3, then the write 2.1 has position 4.
"""

from collections.abc import Iterator, Mapping
from functools import cached_property
from typing import NamedTuple

from consensus_lab.kernel import Address, View
from consensus_lab.presentation.picture import unwritten
from consensus_lab.protocols.zab import messages as m
from consensus_lab.protocols.zab.invariants import initial_peers
from consensus_lab.protocols.zab.messages import Zxid


class EpochStart(NamedTuple):
    """The place at which an epoch continues the history of earlier ones."""

    after: Zxid = m.ZERO
    first_counter: int = 1  # The log with which a run begins may leave out some writes.


EpochStarts = Mapping[int, EpochStart]


class Positions:
    """Measures the histories of one state, each of which is named by its last zxid.

    A caller that has shortened the journals passes the `starts` that they once gave.
    """

    def __init__(self, view: View, earlier_starts: EpochStarts | None = None) -> None:
        self._view = view
        self._earlier_starts = earlier_starts or {}

    @cached_property
    def starts(self) -> EpochStarts:
        """Where each epoch began, as far as any disk tells."""
        starts = dict(self._earlier_starts)
        for server in initial_peers(self._view):
            for previous, zxid in _successions(self._view, server):
                if zxid.epoch > previous.epoch:
                    starts.setdefault(zxid.epoch, EpochStart(previous, zxid.counter))
        return starts

    def length(self, end: Zxid) -> int:
        """The number of writes in the history that ends with this zxid."""
        return sum(
            max(0, last.counter - self._start_of(last).first_counter + 1)
            for last in self._ends_of_epochs(end)
        )

    def last_write(self, end: Zxid) -> Zxid | None:
        """The last write of a history, whose `end` may be the start of an epoch."""
        return next((last for last in self._ends_of_epochs(end) if last.counter), None)

    def lacks(self, end: Zxid, write: Zxid) -> bool:
        """Whether the history that ends with `end` is known to lack this write."""
        for last in self._ends_of_epochs(end):
            if last.epoch <= write.epoch:
                return last < write
            if last.epoch not in self.starts:
                return False
        return True

    def _start_of(self, zxid: Zxid) -> EpochStart:
        return self.starts.get(zxid.epoch, EpochStart())

    def _ends_of_epochs(self, end: Zxid) -> Iterator[Zxid]:
        """The last zxid of each epoch in a history, beginning with the latest."""
        while end > m.ZERO:
            yield end
            end = self._start_of(end).after


def records_of(view: View, server: Address) -> list[object]:
    """All records of a server, beginning with the history that the cast gave it."""
    history = initial_peers(view)[server].history
    first_log = [m.Logged(txn) for txn in history.log]
    return [history.base, *first_log, *view.journal(server), *unwritten(view, server)]


def logged_by(record: object) -> list[Zxid]:
    """The writes that a record appends to a log."""
    match record:
        case m.Logged(txn):
            return [txn.zxid]
        case m.LoggedRun(txns):
            return [txn.zxid for txn in txns]
    return []


def _successions(view: View, server: Address) -> Iterator[tuple[Zxid, Zxid]]:
    """Pairs of zxids of which the second follows the first, by a server's records."""
    initial = initial_peers(view)[server]
    if initial.history.log:
        yield initial.history.last_logged, Zxid(initial.current_epoch, 1)
    last = m.ZERO
    for record in records_of(view, server):
        if isinstance(record, m.Truncated | m.Snapshot):
            last = record.zxid
        elif isinstance(record, m.CurrentEpoch) and record.leader == server:
            yield last, Zxid(record.epoch, 1)
        for zxid in logged_by(record):
            yield last, zxid
            last = zxid
