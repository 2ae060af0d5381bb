"""Combines the exercises of the lesson on locks into one lock and one store, for real clients and for the simulator."""

from collections.abc import Sequence

from consensus_lab.grading.admission import admit
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.user_code.joining import join
from consensus_lab.user_code.time_limit import time_limit
from consensus_lab.zookeeper.client import ZooKeeper, write
from consensus_lab.zookeeper.recipes.locks import Lock, WriteLock
from consensus_lab.zookeeper.serve.own_rules.sources import LOAD_WITHIN, ClassSource
from consensus_lab.zookeeper.teaching.simulation.store_process import Store


class WritingLock(WriteLock):
    """The library's lock, which supplies the rules that the learner has not written."""

    @classmethod
    async def play(cls, zk: ZooKeeper) -> None:
        """Each client takes the lock once, and writes its name to the store."""
        async with cls(zk, "/lock") as token:
            await write(zk.me, token)


def lock_and_store(sources: Sequence[ClassSource], module: str = __name__) -> tuple[type[Lock], type[Store]]:
    """Run the learner's code, and return the classes `MyLock` and `MyStore` of this module. Raises BadInput."""
    with time_limit(LOAD_WITHIN):
        classes = [source.load() for source in sources]
    for kind in classes:
        if not issubclass(kind, Lock | Store):
            raise BadInput(tr("{exercise} must keep the base class that the lesson gave it.", exercise=kind.__name__))
    locks = [kind for kind in classes if issubclass(kind, Lock)]
    stores = [kind for kind in classes if issubclass(kind, Store)]
    rules = [rule for source in sources for rule in source.rules]
    admit(locks, rules)
    admit(stores, rules)
    lock = join(WritingLock, locks, name="MyLock", module=module)
    store = join(Store, stores, name="MyStore", module=module)
    return lock, store
