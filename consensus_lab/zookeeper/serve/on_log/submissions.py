"""Decides when a server hands a waiting command to its log again.

A command crosses each connection once. Every server keeps the last command of every other, and repeats it only to its
own log. So a new leader can order the waiting commands as soon as it leads, and no copies pile up on a slow link.

A log may lose any command without a sign, so the repetitions never end, but the pauses between them grow. The library's
logs ignore a command that they are still working on.
"""

from collections.abc import Callable
from dataclasses import dataclass

from consensus_lab.kernel import Address
from consensus_lab.protocols.replicated_log import Submit

FIRST_PAUSE = 0.25
LONGEST_PAUSE = 4.0
"""The seconds between two repetitions of a command. They double each time, from the first pause to the longest."""


@dataclass
class Repetition:
    """When a command is repeated next."""

    submit: Submit
    pause: float
    due_at: float


class Submissions:
    """The last command of each server, including this one. A server has only one command in flight."""

    def __init__(self, is_delivered: Callable[[bytes], bool]) -> None:
        self._is_delivered = is_delivered
        self._latest: dict[Address, Submit] = {}
        # Most commands are delivered before `due` sees them, and so never get a repetition.
        self._repetitions: dict[Address, Repetition] = {}
        self._has_led = False  # at the last call of `due`

    def note(self, sender: Address, submit: Submit) -> bool:
        """Keep a server's command. Return False if it has come before, over an earlier connection."""
        previous = self._latest.get(sender)
        if previous is not None and previous.command == submit.command:
            return False
        self._latest[sender] = submit
        return True

    def due(self, now: float, *, leads: bool, slowdown: float = 1.0) -> list[tuple[Address, Submit]]:
        """Return the commands to repeat now, each with its sender. Call this regularly.

        `leads` says whether this server leads, and `slowdown` is the factor by which its timeouts are stretched.
        """
        begins_to_lead = leads and not self._has_led
        self._has_led = leads
        first_pause = FIRST_PAUSE * slowdown
        commands = []
        for sender, submit in self._latest.items():
            if self._is_delivered(submit.command):
                self._repetitions.pop(sender, None)
                continue
            repetition = self._repetitions.get(sender)
            if repetition is None or repetition.submit is not submit or begins_to_lead:
                repetition = Repetition(submit, first_pause, now + first_pause)
                self._repetitions[sender] = repetition
            if begins_to_lead:  # as a follower, the log has ignored the command
                commands.append((sender, submit))
            elif now >= repetition.due_at:
                commands.append((sender, submit))
                repetition.pause = min(2 * repetition.pause, LONGEST_PAUSE * slowdown)
                repetition.due_at = now + repetition.pause
        return commands
