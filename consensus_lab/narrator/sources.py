"""Where the values come from on which a step acts.

A bug often does its harm quietly. A leader notes a wrong length for a follower, or sends it a wrong message, and many
steps later a right rule acts on that value. The faulty step writes no record and decides nothing, so nothing in the
step itself says that a report needs it. We find it by following the values back from the step that fails.

Steps are known by their numbers, from 1.
"""

from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Set
from itertools import islice
from typing import NamedTuple

from consensus_lab.kernel import Address
from consensus_lab.kernel.notation import alike
from consensus_lab.narrator.origins import Origins
from consensus_lab.scenarios.causes import fields_read

MOST_ITEMS = 5
"""Of a collection we follow only this many items, from its end. That is one for each server of a large cluster."""


class Sources(NamedTuple):
    """The steps of servers that have supplied some other steps with their values."""

    writers: set[int]  # they have changed the fields that those steps read
    senders: set[int]  # they have sent the messages that those steps receive


def sources_of(run: Origins, numbers: Iterable[int]) -> Sources:
    """Follow the values of these steps back by one step."""
    writers: set[int] = set()
    senders: set[int] = set()
    for number in numbers:
        node = run.actor(number)
        if node in run.servers:  # the user has not written the clients
            for field in fields_read(run.step(number), run.world_after(number - 1)):
                writers.update(_writers_of(run, node, field, until=number - 1))
        sent_in = run.sending_steps.get(number)
        if sent_in and run.actor(sent_in) in run.servers:
            senders.add(sent_in)
    return Sources(writers, senders)


def _writers_of(run: Origins, node: Address, field: str, until: int) -> Iterator[int]:
    """Yield the steps that have given a field the value which it has after the step `until`, the latest first.

    For a collection, the last change is not enough. In ``{s1: 9, s2: 3}`` the wrong item may be the older one.
    """
    unexplained = list(islice(reversed(_items_of(run, node, field, after=until)), MOST_ITEMS))
    change = run.last_change(node, field, until)
    if change:
        yield change
    while change and unexplained:
        old_items = _items_of(run, node, field, after=change - 1)
        older = [item for item in unexplained if any(alike(item, old_item) for old_item in reversed(old_items))]
        if len(older) < len(unexplained):
            yield change
        unexplained = older
        change = run.last_change(node, field, change - 1)


def _items_of(run: Origins, node: Address, field: str, *, after: int) -> list[object]:
    """The items of a field that is a collection. There are none for any other value, or if the node is down."""
    value = getattr(run.world_after(after).processes.get(node), field, None)
    if isinstance(value, Mapping):
        return list(value.items())
    if isinstance(value, Set):
        return sorted(value, key=repr)  # The order of a set differs from one process to the next.
    return list(value) if isinstance(value, list | tuple | deque) else []
