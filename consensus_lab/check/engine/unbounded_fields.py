"""Finds the fields that were still getting new values when a search reached its limit.

If a space is infinite, there is usually one field to blame: a counter without a bound, a log, or a ballot that rises
with every timeout. A large finite space can look the same, so the verdict only names suspects.

The search keeps all local states and their outcomes anyway. So this runs afterwards, and costs the search nothing.
"""

from collections.abc import Hashable, Iterator, Sequence
from dataclasses import dataclass
from itertools import pairwise

from consensus_lab.check.engine.freeze import freeze_message
from consensus_lab.check.engine.local_states import LocalState, LocalStates
from consensus_lab.kernel import Address
from consensus_lab.kernel.process import variable_fields
from consensus_lab.kernel.state.freezing import freeze_state

MOST_SUSPECTS = 3
"""How many fields a verdict names. The first one is the most likely reason."""
TOO_FEW = 4
"""No field is suspected unless it has had more values than this, and its node has taken at least this many steps."""
JOURNAL = "journal"
"""The journal is treated as one more field, with this name."""
BARS = "▁▂▃▄▅▆▇█"
"""The characters with which a verdict draws how a field's number of values grows."""
MOST_BARS = 12


@dataclass(frozen=True)
class Growth:
    """How many different values one field of a node has had: `counts[n]` within the node's first n steps."""

    node: Address
    field: str
    counts: tuple[int, ...]

    @property
    def still_growing(self) -> bool:
        """Whether each step in the second half of the curve has brought new values."""
        second_half = self.counts[len(self.counts) // 2 :]
        return all(later > earlier for earlier, later in pairwise(second_half))

    def __str__(self) -> str:
        """For example: ``a1.ballot ▁▂▅█ has had 1, 2, 4, 6 values within 0 to 3 steps of a1``."""
        numbers = ", ".join(str(count) for count in self.counts)
        drawn = self.counts
        if len(self.counts) > MOST_BARS:  # A depth-first search or a walk may take thousands of steps.
            numbers = ", ".join(map(str, (*self.counts[:3], "…", self.counts[-1])))
            last = len(self.counts) - 1
            drawn = tuple(self.counts[bar * last // (MOST_BARS - 1)] for bar in range(MOST_BARS))
        tallest_bar = len(BARS) - 1
        highest_count = self.counts[-1]
        curve = "".join(BARS[tallest_bar * count // highest_count] for count in drawn)
        steps = f"within 0 to {len(self.counts) - 1} steps of {self.node}"
        return f"{self.node}.{self.field} {curve} has had {numbers} values {steps}"


MEANING = (
    "these fields were still taking new values when the search ended. If one of them grows forever, no search can "
    "finish, so bound it, for example by limiting timeouts"
)


def suspects(local_states: LocalStates) -> tuple[Growth, ...]:
    """Return the fields that were still growing when the search ended. Each field is named for one node only."""
    growing = []
    for address, states_of_node in local_states.known.items():
        growing += [growth for growth in growth_curves(states_of_node, address) if growth.still_growing]
    growing.sort(key=_most_likely_first)

    worst_by_field: dict[str, Growth] = {}
    for growth in growing:
        worst_by_field.setdefault(growth.field, growth)
    return tuple(worst_by_field.values())[:MOST_SUSPECTS]


def _most_likely_first(growth: Growth) -> tuple[bool, int, Address, str]:
    """A sort key that puts the field with the most values first, and journals last."""
    is_journal = growth.field == JOURNAL
    return is_journal, -growth.counts[-1], growth.node, growth.field


def growth_curves(states_of_node: Sequence[LocalState], address: Address) -> Iterator[Growth]:
    """Yield for each field of a node how its number of different values grows with the node's steps.

    Fields that have had only a few values are left out.
    """
    levels = levels_by_steps(states_of_node)
    if len(levels) <= TOO_FEW:
        return  # the node has taken too few steps to show a trend
    values_by_field: dict[str, set[Hashable]] = {}
    counts_by_field: dict[str, list[int]] = {}
    for steps, level in enumerate(levels):
        for local in level:
            for name, value in frozen_fields(local):
                values_by_field.setdefault(name, set()).add(value)
        for name, values in values_by_field.items():
            if name not in counts_by_field:
                counts_by_field[name] = [0] * steps  # the field did not exist in the earlier levels
            counts_by_field[name].append(len(values))
    for name, counts in counts_by_field.items():
        if counts[-1] > TOO_FEW:
            yield Growth(address, name, tuple(counts))


def levels_by_steps(states_of_node: Sequence[LocalState]) -> list[list[LocalState]]:
    """Group a node's states by their distance from its first one: level n takes at least n of the node's steps."""
    levels = []
    level = list(states_of_node[:1])
    seen = set(level)
    while level:
        levels.append(level)
        next_level = []
        for local in level:
            for outcome in local.outcomes:
                if outcome.local not in seen:
                    seen.add(outcome.local)
                    next_level.append(outcome.local)
        level = next_level
    return levels


def frozen_fields(local: LocalState) -> Iterator[tuple[str, Hashable]]:
    """Yield the name and the frozen value of every field of the process, and of its journal."""
    if local.process is not None:
        for name, value in variable_fields(local.process).items():
            yield name, freeze_state(value, keeps_key_order=False)
    yield JOURNAL, tuple(map(freeze_message, local.machine.disk.records))
