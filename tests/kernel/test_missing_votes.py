"""The number of votes that a quorum lacks is exact, and takes little work even for 50 nodes."""

import random
from dataclasses import dataclass
from itertools import batched, combinations

import pytest

from consensus_lab.kernel.missing_votes import missing_votes
from consensus_lab.kernel.quorum import Grid, Hierarchical, Joint, Majority, Quorum, Weighted


@dataclass(frozen=True)
class TwoThirds(Majority):
    """A user's own rule."""

    def reached(self, voters):
        return 3 * len(self.members & set(voters)) >= 2 * len(self.members)


def quorums(nodes: list[str], dice: random.Random) -> list[Quorum]:
    weights = {node: dice.randint(0, 4) for node in nodes} | {nodes[0]: 1}
    rows = tuple(batched(nodes, dice.randint(1, 4), strict=False))
    old = Majority(frozenset(nodes[: 2 * len(nodes) // 3]))
    new = Majority(frozenset(nodes[len(nodes) // 3 :]))
    return [
        Majority(frozenset(nodes)),
        Majority(frozenset(nodes), dice.randint(0, len(nodes))),
        Weighted.of(weights),
        Grid(rows),
        Hierarchical.of({row[0]: {node: weights[node] for node in row} for row in rows}),
        Joint((old, new)),
        TwoThirds(frozenset(nodes)),
    ]


def by_trying_every_group(quorum: Quorum, heard: frozenset[str], available: frozenset[str]) -> int | None:
    for size in range(len(available) + 1):
        if any(quorum.reached(heard.union(group)) for group in combinations(available, size)):
            return size
    return None


def test_it_is_the_size_of_the_smallest_group_that_is_enough(first_seed: int):
    dice = random.Random(first_seed)
    for _ in range(150):
        nodes = [f"n{number}" for number in range(dice.randint(2, 8))]
        heard = frozenset(node for node in nodes if dice.random() < 0.25)
        available = frozenset(node for node in nodes if dice.random() < 0.85)
        overlapping_rows = Grid((tuple(nodes[:2]), tuple(nodes[1:])))
        for quorum in [*quorums(nodes, dice), overlapping_rows]:
            assert missing_votes(quorum, heard, available) == by_trying_every_group(quorum, heard, available), quorum


@pytest.mark.parametrize("kind", range(7))
def test_fifty_nodes_take_few_trials(kind: int, monkeypatch: pytest.MonkeyPatch):
    nodes = [f"n{number}" for number in range(50)]
    quorum = quorums(nodes, random.Random(1))[kind]
    reached = type(quorum).reached
    trials = []

    def counted(self, voters):
        trials.append(voters)
        assert len(trials) < 200
        return reached(self, voters)

    monkeypatch.setattr(type(quorum), "reached", counted)
    missing = missing_votes(quorum, frozenset(), frozenset(nodes))
    assert missing == {0: 26, 5: 18, 6: 34}.get(kind, missing)
    assert missing > 0
