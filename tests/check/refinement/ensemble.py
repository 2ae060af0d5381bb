"""Casts of ZAB whose steps can be held against Zab.tla: they keep what a snapshot forgets.

A snapshot says what the state is, not which transactions have led to it; a history in Zab.tla is the transactions. So
the application here is another one, together with the list of all that was applied to it.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

from consensus_lab.kernel import Address, Cast, message
from consensus_lab.protocols.zab.application import Application
from consensus_lab.protocols.zab.history import History
from consensus_lab.protocols.zab.messages import Txn
from consensus_lab.protocols.zab.peer import Peer


@message
class Kept:
    """A snapshot of the state, and the transactions that it comes from."""

    state: Any
    txns: tuple[Txn, ...]

    def __add__(self, other: Kept) -> Kept:
        """Two states mixed, which only somebody does who gets it wrong."""
        return Kept(self.state + other.state, self.txns + other.txns)


@dataclass
class Ledger:
    """An application that remembers."""

    inner: Application
    txns: list[Txn] = field(default_factory=list)

    def lead(self) -> None:
        self.inner.lead()

    def prepare(self, session: int, operation: Any) -> Any:
        return self.inner.prepare(session, operation)

    def apply(self, session: int, body: Any) -> Any:
        return self.inner.apply(session, body)

    def read(self, query: Any) -> Any:
        return self.inner.read(query)

    def knows(self, session: int) -> bool:
        return self.inner.knows(session)

    def snapshot(self) -> Kept:
        return Kept(self.inner.snapshot(), tuple(self.txns))

    def restore(self, state: Kept) -> None:
        self.inner.restore(state.state)
        self.txns = list(state.txns)


@dataclass
class Remembered(History):
    """A history whose application is a Ledger."""

    def process_next(self) -> tuple[Txn, Any]:
        assert isinstance(self.application, Ledger)
        txn, result = super().process_next()
        self.application.txns.append(txn)
        return txn, result


def remembering(cast: Cast) -> Cast:
    """The same cast, with these histories, held to no invariant: it is held to Zab.tla."""
    return replace(cast, processes=_remembering(cast.processes), invariants=())


def _remembering(processes: Mapping[Address, Any]) -> Mapping[Address, Any]:
    twins = {address: process.clone() for address, process in processes.items()}
    for peer in twins.values():
        assert isinstance(peer, Peer)
        log, application = peer.history.log, type(peer.history.application)
        peer.history = Remembered(Ledger(application()))
        for txn in log:
            peer.history.append(txn)
        peer.history.fast_forward()
    return twins
