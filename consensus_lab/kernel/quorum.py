"""Quorum systems: which sets of nodes are a quorum.

Majority and weighted voting (Gifford, 1979; Garcia-Molina and Barbara, 1985), grids (Cheung, Ammar and Ahamad, 1990),
hierarchies (Kumar, 1991) and flexible pairs (Howard, Malkhi and Spiegelman, 2016).
"""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Protocol

from consensus_lab.kernel.message import Address


class Quorum(Protocol):
    """A rule that says whether a set of nodes is a quorum."""

    @property
    def members(self) -> frozenset[Address]: ...

    def reached(self, voters: Iterable[Address]) -> bool:
        """Whether these voters contain a quorum. Voters that are no members do not count."""


@dataclass(frozen=True)
class Majority:
    """More than half of the members, or at least `size` of them if a size is given (a flexible quorum)."""

    members: frozenset[Address]
    size: int | None = None

    @property
    def needed(self) -> int:
        """The number of votes that make a quorum."""
        return len(self.members) // 2 + 1 if self.size is None else self.size

    def reached(self, voters: Iterable[Address]) -> bool:
        return len(self.members & frozenset(voters)) >= self.needed


@dataclass(frozen=True)
class Weighted:
    """More than half of the total weight. The vote of a member of weight 0 does not count, as in ZooKeeper."""

    weights: tuple[tuple[Address, int], ...]

    @classmethod
    def of(cls, weights: Mapping[Address, int]) -> Weighted:
        """From a mapping of address to weight. Raises ValueError for a negative weight or a total of 0."""
        if any(weight < 0 for weight in weights.values()) or sum(weights.values()) == 0:
            raise ValueError(f"weights must be 0 or more, and not all 0: {dict(sorted(weights.items()))}")
        return cls(tuple(sorted(weights.items())))

    @property
    def members(self) -> frozenset[Address]:
        return frozenset(address for address, _ in self.weights)

    def reached(self, voters: Iterable[Address]) -> bool:
        voted = frozenset(voters)
        total = sum(weight for _, weight in self.weights)
        weight_of_voters = sum(weight for address, weight in self.weights if address in voted)
        return 2 * weight_of_voters > total


@dataclass(frozen=True)
class Grid:
    """Nodes in rows. A quorum contains one whole row and one node of every row, so any two quorums share a node."""

    rows: tuple[tuple[Address, ...], ...]

    @property
    def members(self) -> frozenset[Address]:
        return frozenset(address for row in self.rows for address in row)

    def reached(self, voters: Iterable[Address]) -> bool:
        voted = frozenset(voters)
        touches_every_row = all(voted & frozenset(row) for row in self.rows)
        return touches_every_row and any(voted >= frozenset(row) for row in self.rows)


@dataclass(frozen=True)
class Hierarchical:
    """Groups of weighted nodes: a quorum has more than half of the weight in more than half of the groups.

    This is ZooKeeper's QuorumHierarchical. A group whose members all have weight 0 does not count.
    """

    groups: tuple[Weighted, ...]

    @classmethod
    def of(cls, groups: Mapping[str, Mapping[Address, int]]) -> Hierarchical:
        """From the weights of each group's members. Raises ValueError for a negative weight or a total of 0."""
        # The weights are checked together and not by group, because a single group may have a total of 0.
        all_weights: dict[Address, int] = {}
        for group in groups.values():
            all_weights.update(group)
        Weighted.of(all_weights)

        weighted_groups = []
        for name in sorted(groups):
            weights = sorted(groups[name].items())
            weighted_groups.append(Weighted(tuple(weights)))
        return cls(tuple(weighted_groups))

    @property
    def members(self) -> frozenset[Address]:
        return frozenset(address for group in self.groups for address in group.members)

    def reached(self, voters: Iterable[Address]) -> bool:
        voted = frozenset(voters)
        counting_groups = [group for group in self.groups if any(weight for _, weight in group.weights)]
        groups_won = sum(group.reached(voted) for group in counting_groups)
        return 2 * groups_won > len(counting_groups)


@dataclass(frozen=True)
class Joint:
    """A quorum of each of several systems at once: what an ensemble needs while it changes its members."""

    parts: tuple[Quorum, ...]

    @property
    def members(self) -> frozenset[Address]:
        return frozenset(address for part in self.parts for address in part.members)

    def reached(self, voters: Iterable[Address]) -> bool:
        voted = frozenset(voters)
        return all(part.reached(voted) for part in self.parts)
