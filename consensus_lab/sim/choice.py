"""The base of all choices: a choice has a text, a reason why it cannot be taken, and an effect.

The kinds of choices are in `moves` (what happens without a fault) and `faults`.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, ClassVar

from consensus_lab.kernel import Address, Process
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import describe_failure

if TYPE_CHECKING:
    from consensus_lab.sim.draft import Draft
    from consensus_lab.sim.world import Pick, World


class Choice:
    """One thing that can happen next in a world. Two choices are equal if they have the same text."""

    __slots__ = ()
    verb: ClassVar[str]
    fault: ClassVar[bool] = False

    def refusal(self, world: World) -> str | None:
        """The reason why this choice cannot be taken in this world, as a sentence. None if it can.

        Each kind of choice defines this.
        """
        raise NotImplementedError

    def perform(self, draft: Draft) -> None:
        """Change the draft of the next world. Call this only if there is no refusal. Each kind of choice defines it."""
        raise NotImplementedError

    def earliest(self, world: World) -> int:
        """The virtual time in microseconds before which this does not happen by itself."""
        return world.now

    @property
    def actor(self) -> Address | None:
        """The node that acts or is acted on; None if the choice is about links."""
        return None


class Impossible(ValueError):
    """A choice that cannot be taken in this world. The message says why, and what can be taken instead."""

    def __init__(self, choice: object, reason: str, possible: Iterable[Choice]) -> None:
        self.possible = tuple(possible)
        offers = "; ".join(map(str, self.possible)) or "nothing but faults"
        super().__init__(f"cannot {choice}: {reason}. Possible here: {offers}")
        self.reason = reason


class RuleFailed(RuntimeError):
    """A rule of a process raised an exception, which is the __cause__.

    The message names node, rule, message and exception.
    """

    pick: Pick | None = None  # the step of a world in which it happened

    def __init__(self, node: Address, process: Process, rule: str, happening: str, error: BaseException) -> None:
        self.node = node
        self.process = process
        self.rule = rule
        super().__init__(f"{node}'s {describe_failure(process, rule, happening, error)}")

    @property
    def never_ends(self) -> bool:
        """Whether the rule was stopped because it ran for too long."""
        return isinstance(self.__cause__, TimeLimit)
