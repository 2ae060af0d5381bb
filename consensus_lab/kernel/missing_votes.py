"""How many more votes a quorum needs, for captions such as "waits for 2 more promises".

In general, only trying every group of voters can tell, and their number doubles with each node. So the quorum systems
of `quorum` are counted by their structure.
"""

from itertools import combinations
from math import comb

from consensus_lab.kernel.message import Address
from consensus_lab.kernel.quorum import Grid, Hierarchical, Joint, Majority, Quorum, Weighted

type Nodes = frozenset[Address]

MOST_GROUPS = 1_000
"""The most groups of one size that are tried. That is enough for all groups of 12 nodes."""


def missing_votes(quorum: Quorum, heard: Nodes, available: Nodes) -> int | None:
    """How many of the available nodes must join those that were heard. None if all of them together are not enough."""
    candidates = quorum.members & (available - heard)
    if not quorum.reached(heard | candidates):
        return None
    if quorum.reached(heard):
        return 0
    # We compare the exact classes, because a subclass may have a rule of its own.
    if type(quorum) is Majority:
        return quorum.needed - len(quorum.members & heard)
    if type(quorum) is Weighted:
        return _missing_by_weight(quorum, heard, candidates)
    if type(quorum) is Grid and sum(map(len, quorum.rows)) == len(quorum.members):
        return _missing_in_grid(quorum, heard, candidates)
    if type(quorum) is Hierarchical and sum(len(group.weights) for group in quorum.groups) == len(quorum.members):
        return _missing_in_hierarchy(quorum, heard, candidates)
    return _missing_by_trial(quorum, heard, candidates)


def _missing_by_weight(quorum: Weighted, heard: Nodes, candidates: Nodes) -> int:
    """The heaviest candidates reach the quorum soonest."""
    total = sum(weight for _, weight in quorum.weights)
    weight_so_far = sum(weight for node, weight in quorum.weights if node in heard)
    weights_left = sorted(weight for node, weight in quorum.weights if node in candidates)
    count = 0
    while 2 * weight_so_far <= total:
        weight_so_far += weights_left.pop()
        count += 1
    return count


def _missing_in_grid(quorum: Grid, heard: Nodes, candidates: Nodes) -> int:
    """One row must be completed, and every other row that is still silent needs one vote. No node is in two rows."""
    rows = [frozenset(row) for row in quorum.rows]
    silent_rows = [row for row in rows if not row & heard]
    counts = []
    for row in rows:
        if row - heard <= candidates:
            other_silent_rows = [other for other in silent_rows if other != row]
            counts.append(len(row - heard) + len(other_silent_rows))
    return min(counts)


def _missing_in_hierarchy(quorum: Hierarchical, heard: Nodes, candidates: Nodes) -> int:
    """A majority of the groups must be won, so we take those that need the fewest votes. No node is in two groups."""
    counting_groups = [group for group in quorum.groups if any(weight for _, weight in group.weights)]
    counts = [missing_votes(group, heard, candidates) for group in counting_groups]
    winnable = sorted(count for count in counts if count is not None)
    groups_needed = len(counting_groups) // 2 + 1
    return sum(winnable[:groups_needed])


def _missing_by_trial(quorum: Quorum, heard: Nodes, candidates: Nodes) -> int:
    """Find a group that is enough and has no node to spare, and then try the smaller groups, unless they are too many.

    The result is the smallest possible for up to 12 candidates, for any rule that only counts votes, and for the two
    majorities of a reconfiguration. Otherwise that many votes are enough, but a different group may be smaller.
    """
    parts = quorum.parts if isinstance(quorum, Joint) else ()

    def usefulness(node: Address) -> int:
        return sum(node in part.members for part in parts)

    least_useful_first = sorted(sorted(candidates), key=usefulness)
    enough = candidates
    for node in least_useful_first:
        others = enough - {node}
        if quorum.reached(heard | others):
            enough = others

    for size in range(1, len(enough)):
        if comb(len(candidates), size) > MOST_GROUPS:
            break
        if any(quorum.reached(heard.union(group)) for group in combinations(least_useful_first, size)):
            return size
    return len(enough)
