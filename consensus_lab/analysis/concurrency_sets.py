"""Whether a commit protocol may block, by Skeen's conditions on its concurrency sets.

Skeen, Nonblocking Commit Protocols (1981), the fundamental nonblocking theorem; Skeen and Stonebraker, A Formal Model
of Crash Recovery in a Distributed System (1983). The sets are computed from all states that a run without failures can
reach, for every choice of participants that vote no. Timeouts and recovery are left out: the sets say what a process
should do after a timeout.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from enum import Enum
from itertools import chain, combinations
from typing import Any, NamedTuple

from consensus_lab.check import Explored, reachable
from consensus_lab.kernel import Address, Cast
from consensus_lab.protocols.two_phase_commit.invariants import Voter
from consensus_lab.scenarios.catalogue import protocol
from consensus_lab.sim import World


class Local(NamedTuple):
    """The state of one process. A coordinator that has ended the transaction (DONE) counts as in its decision."""

    role: str
    state: str

    def __str__(self) -> str:
        return f"{self.role} {self.state}"


@dataclass(frozen=True)
class Structure:
    """A local state, with what Skeen's conditions need."""

    local: Local
    beside: frozenset[Local]  # its concurrency set: the states in which others may be at the same time
    follows: frozenset[str]  # the states that can come next
    committable: bool  # a process in this state knows that all have voted yes

    @property
    def sees_both(self) -> bool:
        """Whether some nodes may have committed and others may have aborted, so that a survivor cannot know the
        decision.
        """
        return {"COMMIT", "ABORT"} <= {other.state for other in self.beside}

    @property
    def commits_in_doubt(self) -> bool:
        """Whether others may have committed, although this state is not committable."""
        return not self.committable and "COMMIT" in {other.state for other in self.beside}

    @property
    def blocks(self) -> bool:
        """Whether one of the two holds. By Skeen's theorem, a protocol without such states does not block."""
        return self.sees_both or self.commits_in_doubt


def structure(name: str, participants: int = 2) -> tuple[Structure, ...]:
    """All local states of a commit protocol, the coordinator's first."""
    explored = [reachable(World.of(cast)) for cast in casts(name, participants)]
    beside, yes, follows = _beside(explored), _all_voted_yes(explored), _follows(explored)
    order = {local: index for index, local in enumerate(_in_order(explored))}
    return tuple(
        Structure(local, frozenset(beside[local]), frozenset(follows[local]), yes[local])
        for local in sorted(beside, key=order.__getitem__)
    )


def casts(name: str, participants: int) -> Iterator[Cast]:
    """The protocol with each set of participants that vote no."""
    addresses = [f"p{number}" for number in range(1, participants + 1)]
    for unwilling in chain.from_iterable(combinations(addresses, size) for size in range(participants + 1)):
        cast: Cast = protocol(name).cast(participants, unwilling=unwilling)
        yield cast


def local_state(process: Any) -> Local:
    """The state of a process, as the conditions count it."""
    forgotten = process.state.name == "DONE"
    return Local(process.role, type(process.verdict).__name__.upper() if forgotten else process.state.name)


def _locals(world: World) -> dict[Address, Local]:
    return {address: local_state(process) for address, process in world.processes.items()}


def _beside(explored: Iterable[Explored]) -> dict[Local, set[Local]]:
    found: dict[Local, set[Local]] = defaultdict(set)
    for world in chain.from_iterable(each.worlds for each in explored):
        states = _locals(world)
        for address, local in states.items():
            found[local] |= {other for peer, other in states.items() if peer != address}
    return found


def _all_voted_yes(explored: Iterable[Explored]) -> dict[Local, bool]:
    """For each local state, whether all promises are on disk whenever a process is in it."""
    implies: dict[Local, bool] = defaultdict(lambda: True)
    for world in chain.from_iterable(each.worlds for each in explored):
        voters = {address: process for address, process in world.processes.items() if isinstance(process, Voter)}
        promised = all(any(isinstance(r, v.promise) for r in world.journal(a)) for a, v in voters.items())
        for local in _locals(world).values():
            implies[local] &= promised
    return implies


def _follows(explored: Iterable[Explored]) -> dict[Local, set[str]]:
    found: dict[Local, set[str]] = defaultdict(set)
    for each in explored:
        for before, _, after in each.edges:
            then = _locals(each.worlds[after])
            for address, local in _locals(each.worlds[before]).items():
                if then[address] != local:
                    found[local].add(then[address].state)
    return found


def _in_order(explored: Iterable[Explored]) -> Iterator[Local]:
    for process in next(iter(explored)).worlds[0].processes.values():
        states: type[Enum] = type(process.state)
        yield from (Local(process.role, state.name) for state in states)
