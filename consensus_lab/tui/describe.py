"""Describes nodes, branches and errors in words, without knowing any protocol. The narrator describes steps."""

import re

from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.display import message_text
from consensus_lab.kernel.python_errors import explained
from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.events import happening
from consensus_lab.sim import Choice, Impossible, World
from consensus_lab.sim.machine import Armed


def time_left(timer: Armed, world: World) -> str:
    """Say how long it is until the earliest moment at which a timer may fire, which is `low` after it was set."""
    microseconds_left = timer.since + timer.low - world.now
    seconds = microseconds_left / SECOND
    return tr("in {left:.2f} s", left=seconds) if seconds > 0 else tr("due")


def branch_name(choice: Choice) -> str:
    """A branch is called after the choice with which it begins: ``Prepare 1.p1 from p1 to a3 is lost``."""
    return happening(choice, message_text)


def node_status(world: World, address: Address) -> str:
    """Return "up", "down" or "paused"."""
    machine = world.machines[address]
    if not machine.up:
        return "down"
    return "paused" if machine.paused else "up"


def role(cast: Cast, address: Address) -> str:
    """The role that a node plays. If its class names none, the class `AvailableCopy` gives "available copy"."""
    process = cast.processes[address]
    if process.role:
        return process.role
    class_name_in_words = re.sub(r"(?<=[a-z])(?=[A-Z])", " ", type(process).__name__)
    return class_name_in_words.lower()


def change_text(number: int, change: str) -> str:
    """Say that a step of a trace no longer does what was recorded."""
    return tr("≠ With the current code, step {number} is different: {change}.", number=number, change=change)


def describe_error(error: BaseException) -> str:
    """Why something could not be done, as a sentence."""
    if isinstance(error, Impossible):
        # Its text is "cannot CHOICE: REASON". We take it apart, so that the reason can be translated.
        before_reason, _, _ = str(error).partition(f": {error.reason}")
        choice = before_reason.removeprefix("cannot ")
        return tr("Cannot {choice}: {reason}.", choice=choice, reason=translated(error.reason))
    return explained(translated(str(error)), error)
