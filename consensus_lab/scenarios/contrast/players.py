"""A protocol in the comparison: three nodes, its leader, its request, and its decision.

At the end of a run the nodes of every protocol know the same: that the request was decided, and how.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from consensus_lab.kernel import Address, Cast, Cost
from consensus_lab.scenarios.costs import afresh, settled
from consensus_lab.scenarios.descriptor import built_in, descriptors
from consensus_lab.scenarios.script_runner import Unmet
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.sim import World


@dataclass(frozen=True)
class Player:
    """One protocol. `formula`: what a decision without faults costs according to the textbook named in `source`.

    It is None for a protocol of the user's own. `request` is None for an election, which begins by itself.
    """

    name: str
    cast: Cast
    request: Any
    is_decision: Callable[[Any], bool]  # whether this decided value is about the request
    formula: Cost | None
    source: str
    leader: Address | None = None  # None: the node whose `leads` is true
    holds: Callable[[Any], bool] = lambda process: False  # whether a node received the outcome by a snapshot
    never_decide: frozenset[Address] = frozenset()  # nodes that do not decide even without faults, so none is blocked
    client: Address | None = None  # the node that gets the request and passes it on; None: the leader gets it

    def start(self) -> World:
        """A world with a leader, no requests yet, and no messages in flight. Without a request, the first world."""
        if self.request is None:
            return World.of(self.cast)
        if self.cast.service is not None:  # its claims are about all decisions, so none may be forgotten
            first = replace(World.of(self.cast), requests=())
            has_leader = self.leader is not None or any(process.leads for process in first.processes.values())
            return first if has_leader else settled(self.cast, forgets=False)
        return settled(self.cast) if self.leader is None else afresh(replace(World.of(self.cast), requests=()))

    def leader_in(self, world: World) -> Address:
        """The leader in this world. Raises Unmet if no node leads."""
        if self.leader is not None:
            return self.leader
        for me, process in world.processes.items():
            if me not in self.cast.clients and process.leads:
                return me
        raise Unmet(f"with {self.name} no leader is elected")


def players() -> list[Player]:
    """Those that the descriptors name, in their order. An installed one that is wrong is refused only by its name."""
    found = []
    for each in (each for each in descriptors() if each.player):
        with suppress(*() if each.name in built_in() else (BadInput,)):
            found.append(each.code(each.player))
    return found
