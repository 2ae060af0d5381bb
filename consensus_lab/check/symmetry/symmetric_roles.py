"""Finds the nodes, and the values, that can change places because a cast treats them the same.

Two participants that differ only in their addresses can. So can two clients of which one requests red and the other
blue, if the colours change places with them. This module guesses from the initial states of the cast.
`symmetric_search` checks during the search that the rules treat them the same, too.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import Any

from consensus_lab.check.engine.freeze import freeze_message, freeze_process
from consensus_lab.kernel import Cast
from consensus_lab.kernel.recurrence import parts_in, rewritten

Member = tuple[str, ...]
"""An address with the values of the node's requests; or a value alone."""
Family = tuple[Member, ...]
"""Members of which any two can change places."""
Names = Mapping[str, str]


def renamed(value: Any, names: Names) -> Any:
    """The same value with other names: each name is replaced by its new one."""
    return rewritten(value, (str,), lambda text: names.get(text, text))


def exchange(one: Member, other: Member) -> dict[str, str]:
    """The names that change if these two members change places."""
    pairs = [(mine, yours) for mine, yours in zip(one, other, strict=True) if mine != yours]
    return dict([*pairs, *((yours, mine) for mine, yours in pairs)])


def families(cast: Cast) -> tuple[Family, ...]:
    """The families of a cast, judged by how it begins: first of nodes, then of values that belong to no single node."""
    nodes = [(address, *_wishes(cast, address)) for address in cast.addresses]
    found = _related(cast, nodes)
    moved = {name for family in found for member in family for name in member}
    values = sorted(
        {text for _, request in cast.requests for text in parts_in(request, (str,))} - moved - {*cast.addresses}
    )
    return (*found, *_related(cast, [(value,) for value in values]))


def _related(cast: Cast, members: list[Member]) -> list[Family]:
    related: list[list[Member]] = []
    for member in members:
        family = next((family for family in related if _are_exchangeable(cast, family[0], member)), None)
        if family is None:
            related.append([member])
        else:
            family.append(member)
    return [tuple(family) for family in related if len(family) > 1]


def _wishes(cast: Cast, address: str) -> Iterator[str]:
    """The texts in the requests to this node that are not addresses."""
    texts = (text for to, request in cast.requests if to == address for text in parts_in(request, (str,)))
    return (text for text in texts if text not in cast.processes)


def _are_exchangeable(cast: Cast, one: Member, other: Member) -> bool:
    """Whether the cast stays the same when these two members change places."""
    if len(one) != len(other) or type(cast.processes.get(one[0])) is not type(cast.processes.get(other[0])):
        return False
    names = exchange(one, other)
    if len(set(names.values())) < len(names):
        return False
    requests = Counter((to, freeze_message(request)) for to, request in cast.requests)
    return requests == Counter(
        (names.get(to, to), freeze_message(renamed(request, names))) for to, request in cast.requests
    ) and all(
        freeze_process(renamed(process, names)) == freeze_process(cast.processes[names.get(address, address)])
        for address, process in cast.processes.items()
    )
