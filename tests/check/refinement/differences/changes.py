"""Helper functions for histories and channels that several differences need."""

from tests.check.models.zab_spec_state import History, Message, State, Zxid, replace_at


def common_beginning(mine: History, theirs: History) -> History:
    count = 0
    while count < min(len(mine), len(theirs)) and mine[count].zxid == theirs[count].zxid:
        count += 1
    return mine[:count]


def holds(history: History, zxid: Zxid) -> bool:
    return any(known.zxid == zxid for known in history)


def with_channel(state: State, i: int, j: int, content: tuple[Message, ...]) -> State:
    """Where this, and nothing else, is underway from i to j."""
    return state._replace(channels=replace_at(state.channels, i, replace_at(state.channels[i], j, content)))
