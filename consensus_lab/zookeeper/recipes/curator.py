"""Names for a lock's node that both kazoo and Curator put in the right place in line.

kazoo looks for names that end with `__lock__` and a number, and sorts them by this
number. Curator sorts *all* children as text: each by what follows its own marker, such
as `lock-`, or by the whole name if it has no such marker. So it puts
`c1__lock__0000000004` behind all its own nodes, and does not wait for it. No name can
end in both ways.

But a name can *begin* with ten digits. Curator sorts `0000000003-c1__lock__0000000004`
behind its node 3, and before its node 5. So our client takes its place in two steps:

1. It does not know its number yet, so it begins its name with ten zeros. All later
   clients of Curator then wait for it, which is always safe.
2. If a node of Curator was already in line, each of the two would wait for the other.
   So the client makes a new node, whose name begins with the number of that node.
"""

import re

from consensus_lab.zookeeper.recipes.exactly_once import DIGITS, number

WRITERS = ("lock-", "latch-", "__WRIT__")
"""The markers before the number in the names of Curator's exclusive nodes.

The first belongs to InterProcessMutex and LeaderSelector, the second to LeaderLatch,
and the third to a writer of InterProcessReadWriteLock.
"""
READER = "__READ__"
"""The marker of a reader of InterProcessReadWriteLock."""
PLACE = re.compile(rf"(\d{{{DIGITS}}})-")
"""Matches the ten digits at the beginning of one of our names."""


def sortable_prefix(name: str, behind: int, *, keeps_readers_out: bool) -> str:
    """Return the beginning of a name that Curator sorts just behind its node `behind`.

    For example, the client c1 behind node 3 gets ``0000000003-c1``. With
    `keeps_readers_out`, the readers of Curator's read-write lock wait for it, too.
    """
    place = f"{behind:0{DIGITS}d}"
    # A client's name may contain one of Curator's markers, so break these up.
    unmarked_name = re.sub("[-_]+", "_", name)
    prefix = f"{place}-{unmarked_name}"
    if keeps_readers_out:
        # Curator's readers wait only for names that contain this marker, and they sort
        # these names by what follows it.
        prefix += f"__WRIT__{place}"
    return prefix


def last_overtaken(names: list[str], mine: str) -> int | None:
    """Return the number of the last node of Curator that our node `mine` has overtaken.

    Such a node was created before ours, but Curator sorts it behind ours. Returns None
    if there is no such node among `names`.
    """
    match = PLACE.match(mine)
    if not match:
        return None
    place = int(match[1])
    curator_numbers = [number(name) for name in names if _is_curator_node(name)]
    overtaken = [other for other in curator_numbers if place < other < number(mine)]
    return max(overtaken, default=None)


def _is_curator_node(name: str) -> bool:
    """Return whether a name ends with one of Curator's markers and a number."""
    return name[:-DIGITS].endswith((*WRITERS, READER)) and name[-DIGITS:].isdigit()
