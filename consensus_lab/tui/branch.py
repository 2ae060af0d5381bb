"""A branch: one history of a world. Branches share the steps that they have in common."""

from __future__ import annotations

from dataclasses import dataclass, field

from consensus_lab.sim import World, WorldStep


@dataclass(eq=False)
class Branch:
    """One history. Its first `shared` steps are those of its parent, the branch in which it began."""

    name: str
    steps: list[WorldStep] = field(default_factory=list)
    parent: Branch | None = None
    shared: int = 0
    seen: int = 0  # the number of its steps that the viewer has seen
    costs: list[tuple[int, int]] = field(default_factory=lambda: [(0, 0)])  # messages and forced writes so far
    left: int | None = None  # the number of steps after which it is no longer the story, in any order
    start: World | None = None  # its own first world, if an experiment has changed the cast
    saved: int = 0  # the number of its steps that are in a file

    @property
    def narrated(self) -> int | None:
        """Up to which step the narration of the script fits this history; None: to its end."""
        if self.parent is None:
            return None
        above = self.parent.narrated
        return self.shared if above is None else min(self.shared, above)

    def fork(self, at: int, name: str) -> Branch:
        """Another history that begins with the first `at` steps of this one."""
        left = at if self.left is None else min(at, self.left)
        return Branch(name, self.steps[:at], self, at, at, self.costs[: at + 1], left, self.start)
