"""Steps for the stories. A group needs a dozen steps to log one message, and these
functions take them, so that a story can speak of whole groups.
"""

from collections.abc import Callable, Collection

from consensus_lab.kernel import Address
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import Choice, Deliver, Drop, Sync


def settle(stage: Stage, slow_group: str = "") -> None:
    """Let each group but the slow one finish its own work.

    Its disks write, and the messages between its servers arrive.
    """
    group_of = stage.cast.group_of

    def is_within_a_group(move: Choice) -> bool:
        group = group_of(str(move.actor))
        if group == slow_group:
            return False
        if isinstance(move, Deliver):
            return group_of(move.sender) == group
        return isinstance(move, Sync)

    _take_all(stage, is_within_a_group)


def carry(stage: Stage, kind: type, slow_group: str = "") -> None:
    """Deliver all messages of this kind, and let their receivers log them."""

    def is_wanted(move: Choice) -> bool:
        return isinstance(move, Deliver) and isinstance(move.message, kind)

    _take_all(stage, is_wanted)
    settle(stage, slow_group)


def lose(stage: Stage, receivers: Collection[Address]) -> None:
    """Drop all messages that are on their way to these servers."""
    for envelope in stage.world.network.flight:
        if envelope.to in receivers:
            stage.take(Drop(envelope.sender, envelope.to, envelope.message))


def _take_all(stage: Stage, is_wanted: Callable[[Choice], bool]) -> None:
    """Take the wanted moves one by one, until none is possible anymore."""
    while wanted := [move for move in stage.world.moves() if is_wanted(move)]:
        stage.take(wanted[0])
