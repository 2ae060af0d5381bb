"""The view that invariants get of a stopped cluster: its decisions and journals.

The state of its processes and the messages between them are gone. An invariant that needs them is not judged.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NoReturn, TypeVar

from consensus_lab.kernel import Address, Cast, Decision, Invariant, Process, Violation
from consensus_lab.kernel.invariant import Commute, Unseen
from consensus_lab.sim.world import lacks

T = TypeVar("T")


@dataclass(frozen=True)
class Aftermath:
    """A `kernel.View` of a stopped cluster. `given`: decisions that a node received as part of a snapshot."""

    cast: Cast
    decisions: Sequence[Decision]
    journals: Mapping[Address, tuple[Any, ...]]
    given: Mapping[Address, Sequence[Any]] = field(default_factory=dict)

    def journal(self, address: Address) -> tuple[Any, ...]:
        return self.journals.get(address, ())

    @property
    def processes(self) -> Mapping[Address, Process]:
        raise Unseen("the state of its processes")

    @property
    def chronicle(self) -> Sequence[Decision]:
        raise Unseen("the order of decisions on different nodes")

    def chronicle_up_to(self, commute: Commute) -> Sequence[Decision]:
        return self.chronicle

    @property
    def at_rest(self) -> bool:
        raise Unseen("the messages in flight")

    @property
    def faults(self) -> int:
        raise Unseen("the faults of the run")

    @property
    def undisturbed(self) -> bool:
        raise Unseen("the faults of the run")

    @property
    def timeouts(self) -> int:
        raise Unseen("the timers that fired")

    def derive(self, summary: Callable[..., T], *about: Hashable) -> T:
        return summary(self, *about)

    def __getattr__(self, name: str) -> NoReturn:
        lacks(name)

    def unseen(self, claim: Invariant) -> str | None:
        """The unknown thing that this invariant needs. None if it can be judged."""
        try:
            claim.refute(self)
        except Unseen as unseen:
            return unseen.what
        return None

    def violations(self) -> tuple[Violation, ...]:
        """Every invariant that is violated, with its witness."""
        judged = (claim for claim in self.cast.invariants if self.unseen(claim) is None)
        return tuple(filter(None, (claim.refute(self) for claim in judged)))
