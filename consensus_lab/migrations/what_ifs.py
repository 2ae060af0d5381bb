"""A lecture stores a what-if as the keys to press, and the board's menus have changed from release to release.

A teacher's own digits can't be translated without the old menus, so the notes say which release they are for.
"""

FIRST_WITH_PRESENT_KEYS = (0, 12, 0)
"""Raise this whenever a menu of the board changes its order, or a branch goes on differently."""

FIRST_WITH_PRESENT_LOSSES = (0, 11, 0)
CORRECTED_LOSSES = {("two-phase-commit/commits", 2, "x 1 end"): "x 3 end"}
"""By story, round and keys, today's keys for a what-if that teachers have copied from the course's lectures.

"What if a vote is lost?" would otherwise lose the request. The course's other what-ifs still make the same faults.
"""


def present_keys(keys: str, story: str, round_number: int, release: tuple[int, ...]) -> str | None:
    """The keys that do today what these did in a lecture's release. None if we can't tell."""
    if release >= FIRST_WITH_PRESENT_KEYS:
        return keys
    if release < FIRST_WITH_PRESENT_LOSSES:
        return CORRECTED_LOSSES.get((story, round_number, keys))
    return None
