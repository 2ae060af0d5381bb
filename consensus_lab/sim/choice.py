"""The base of all choices: a choice has a text, a reason why it cannot be taken, and an effect.

The kinds of choices are in `moves` (what happens without a fault) and `faults`. Each defines `refusal` and `perform`.
"""

from collections import Counter
from collections.abc import Iterable
from typing import TYPE_CHECKING, Any, ClassVar

from consensus_lab.kernel import Address, Process
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.failure import describe_failure
from consensus_lab.kernel.notation import render
from consensus_lab.presentation.labels import readable

if TYPE_CHECKING:
    from consensus_lab.sim.draft import Draft
    from consensus_lab.sim.world import Pick, World


class Choice:
    """One thing that can happen next in a world. Two choices are equal if they have the same text."""

    __slots__ = ()
    verb: ClassVar[str]  # the first word of its text, such as "deliver" or "crash"
    fault: ClassVar[bool] = False  # whether it is a fault, such as a crash or a lost message

    def refusal(self, world: World) -> str | None:
        """The reason why this choice cannot be taken in this world, as a sentence. None if it can."""
        raise NotImplementedError

    def perform(self, draft: Draft) -> None:
        """Change the draft of the next world. Call this only if there is no refusal."""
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
        short_forms = Counter(_short_form(alternative) for alternative in self.possible)
        offers = "; ".join(_script_line(alternative, short_forms) for alternative in self.possible)
        content = content_of(choice)
        # In the text of the choice, replace the exact form of its message by a shorter one that is easier to read.
        wanted = str(choice).replace(render(content), readable(content))
        super().__init__(f"cannot {wanted}: {reason}. Possible here: {offers or 'nothing but faults'}")
        self.reason = reason


def content_of(choice: object) -> Any:
    """The message, timer or request that a choice is about; None for other choices."""
    for name in ("message", "timer", "request"):
        if hasattr(choice, name):
            return getattr(choice, name)
    return None


def _short_form(choice: Choice) -> str:
    """The text of a choice without the fields of its message: ``deliver p1 -> a1 Prepare``."""
    return str(choice).partition("(")[0]


def _script_line(choice: Choice, short_forms: Counter[str]) -> str:
    """The line of a script that takes this choice, for the list of alternatives in an error message.

    `short_forms` counts how many possible choices have each short form, such as ``deliver p1 -> a1 Prepare``.
    """
    content = content_of(choice)
    if readable(content) == render(content):
        return str(choice)
    # The message is nested and hard to read. So a comment explains it, and its name replaces it if that is unambiguous.
    short_form = _short_form(choice)
    command = short_form if short_forms[short_form] == 1 else str(choice)
    return f"{command} # {readable(content)}"


class RuleFailed(RuntimeError):
    """A rule of a process raised an exception, which is the __cause__.

    The message names the node, the rule, the event that it was handling (`happening`), and the exception.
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
