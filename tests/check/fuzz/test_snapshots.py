"""A process that is changed in place: no change of a field that claims read goes unseen, and no garbage is left."""

import gc
from typing import Any

import pytest

from consensus_lab.check.engine.freeze import freeze
from consensus_lab.check.fuzz import Campaign, menu_of
from consensus_lab.check.incremental import Snapshot, Values
from consensus_lab.protocols import zab
from tests.alone import in_a_new_process


def some_values() -> Values:
    numbers: dict[Any, int] = {}
    return Values(lambda value: numbers.setdefault(freeze(value), len(numbers)))


def watching(memory: dict[str, Any], values: Values) -> Snapshot:
    snapshot = Snapshot()
    snapshot.begin("n1", sorted(memory), values)
    assert snapshot.has_changed(memory, values)
    assert not snapshot.has_changed(memory, values)
    return snapshot


@pytest.mark.parametrize(("before", "after"), [(1, True), (1, 2), ((1,), (1, 2)), ([], ()), (None, 0)])
def test_a_new_value_is_seen_and_an_old_one_gets_its_old_number(before: Any, after: Any) -> None:
    memory, values = {"field": before}, some_values()
    snapshot = watching(memory, values)
    first = list(snapshot.numbers)
    assert snapshot.has_changed({"field": after}, values)
    assert snapshot.numbers != first
    assert snapshot.has_changed(memory, values)
    assert snapshot.numbers == first


def test_a_change_inside_is_seen_also_if_the_value_was_equal_to_one_that_cannot_change() -> None:
    values = some_values()
    watching({"votes": (frozenset(),)}, values)
    memory: dict[str, Any] = {"votes": (set(),)}
    snapshot = watching(memory, values)
    memory["votes"][0].add("n2")
    assert snapshot.has_changed(memory, values)


@pytest.mark.long
def test_runs_of_zab_leave_no_circles_for_the_garbage_collector() -> None:
    """A summary that raises for a server that is down would keep the whole run alive, in its traceback."""
    in_a_new_process(count_the_garbage_of_zab)


def count_the_garbage_of_zab() -> None:
    cast = zab.cast()
    campaign = Campaign(cast, menu_of(cast))
    assert campaign.run(range(40, 60)) is None
    gc.collect()
    gc.disable()
    assert campaign.run(range(40, 60)) is None
    garbage = gc.collect()
    assert garbage < 100, f"{garbage} objects in circles"
