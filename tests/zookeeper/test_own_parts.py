"""A student's class replaces every object of its kind in a server. Counting calls would hide a forgotten one."""

import gc
from types import FunctionType, ModuleType

from consensus_lab.zookeeper.core.watches import WatchManager
from consensus_lab.zookeeper.own_parts import REPLACEABLE, OwnParts
from tests.zookeeper.service import Service


def objects_within(root: object) -> list[object]:
    found = {}
    waiting = [root]
    while waiting:
        value = waiting.pop()
        if id(value) not in found and not isinstance(value, type | ModuleType | FunctionType):
            found[id(value)] = value
            waiting += gc.get_referents(value)
    return list(found.values())


def test_no_replaceable_object_in_a_server_keeps_the_librarys_class():
    classes = [type(f"My{part.__name__}", (part,), {"is_mine": lambda self: True}) for part in REPLACEABLE]
    service = Service()
    OwnParts(classes).put_into_server(service.server)
    service.client()

    parts = [value for value in objects_within(service.server) if isinstance(value, REPLACEABLE)]
    assert sum(isinstance(part, WatchManager) for part in parts) == 2  # for data, and for children
    assert [type(part).__name__ for part in parts if not hasattr(part, "is_mine")] == []
