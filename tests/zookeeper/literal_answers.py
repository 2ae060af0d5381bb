"""Answers that do what their task says and no more, and so rely on the server to spare them every other case."""

import runpy
from collections.abc import Iterable
from functools import cache
from typing import Any

from consensus_lab.kernel import Address, Context
from consensus_lab.protocols.zab.learner_handler import Stage
from consensus_lab.protocols.zab.messages import NEWLEADER, PROPOSAL, TRUNC, SyncMode, Truncated, Zxid
from consensus_lab.protocols.zab.peer import Peer
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.log_names import LogNames
from consensus_lab.zookeeper.core.processors.sync import SyncRequestProcessor
from consensus_lab.zookeeper.core.sessions import SessionTracker
from consensus_lab.zookeeper.core.watches import Mode, WatchManager
from consensus_lab.zookeeper.quorum.messages import Requests
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.teaching.own_server.parts import RULES
from tests.conftest import REPO


@cache
def _solutions(lesson: str) -> dict[str, Any]:
    return runpy.run_path(str(REPO / "lessons" / lesson / "solution.py"))


def solution(name: str) -> Any:
    """The class of the lesson's solution that has this rule."""
    (rule,) = (rule for rule in RULES if rule.name == name)
    return _solutions(rule.lesson)[rule.exercise]


class NotifiesTwoModes(WatchManager):
    def concerned(self, path: str) -> Any:
        watchers = []
        for watcher, mode in list(self.by_path.get(path, {}).items()):
            if mode & Mode.STANDARD:
                self.remove(path, watcher, Mode.STANDARD)
                watchers.append(watcher)
            elif mode & Mode.PERSISTENT:
                watchers.append(watcher)
        return watchers


class KeepsOnlyPersistentWatches(WatchManager):
    def concerned(self, path: str) -> Any:
        modes = dict(self.by_path.get(path, {}))
        for watcher, mode in modes.items():
            if mode != Mode.PERSISTENT:
                self.remove(path, watcher, Mode.STANDARD if mode & Mode.PERSISTENT else mode)
        return list(modes)


class SortsTheWatchers(WatchManager):
    def concerned_from_above(self, path: str) -> Any:
        watchers: set[Any] = set()
        for above, modes in self.by_path.items():
            if path != above and path.startswith(above.rstrip("/") + "/"):
                watchers.update(watcher for watcher, mode in modes.items() if mode & Mode.RECURSIVE)
        return sorted(watchers)


class AppliesOneByOne(SyncRequestProcessor):
    def durable(self, count: int) -> None:
        for _ in range(count):
            apply, batch = self.next_batch(1)
            apply(batch)


class TakesAllAndThenApplies(SyncRequestProcessor):
    def durable(self, count: int) -> None:
        taken = [self.next_batch(1) for _ in range(count)]
        for apply, batch in taken:
            apply(batch)


class AppliesRecursively(SyncRequestProcessor):
    def durable(self, count: int) -> None:
        if count:
            apply, batch = self.next_batch(count)
            apply(batch)
            self.durable(count - len(batch.writes))


class DeletesTheGivenPaths(DataTree):
    def close_session(self, session_id: int, paths: Iterable[str], zxid: int) -> None:
        for path in paths:
            self.delete(path, zxid)
        self.ephemerals.pop(session_id, None)


class TracksInItsOwnWay(SessionTracker):
    def first_id(self, server_id: int, now: int) -> int:
        id = server_id * 2**56 + now % 2**40 * 2**16
        return id - 2**64 if id >= 2**63 else id

    def touch(self, id: int, timeout: int, now: int) -> Any:
        if id not in self.sessions or self.sessions[id].closing:
            return False
        return self.track(id, timeout, now)


class TriesToTruncate(Peer):
    def truncate(self, trunc: TRUNC, ctx: Context) -> None:
        try:
            self.history.truncate(trunc.zxid)
        except ValueError:
            self.needs_snapshot = True
            self.give_up("a snapshot cannot be cut", ctx)
        else:
            self.sync_mode = SyncMode.TRUNC
            ctx.force(Truncated(trunc.zxid))


class LeavesOutEveryOldLog(LogNames):
    def after(self, zxid: int) -> list[str]:
        logs = sorted((int(name[4:], 16), name) for name in self.names)
        first = max((start for start, _ in logs if start <= zxid + 1), default=0)
        return [name for start, name in logs if start >= first]


class SendsNewleaderFirst(Peer):
    def synchronise(self, learner: Address, ctx: Context) -> None:
        handler: Any = self.handlers[learner]
        self.forget_acks(learner)
        self.queue(learner, [*self.choose_sync(handler.summary.zxid).queue, NEWLEADER(Zxid(self.epoch, 0))], ctx)
        if handler.participant:
            self.queue(learner, [PROPOSAL(txn) for txn in self.history.pending], ctx)
        handler.stage = Stage.SYNCING


class ForwardsTheWholeBatch(QuorumPeer):
    def forward(self, requests: Requests, ctx: Context) -> None:
        ctx.send(str(self.leader), requests)


LITERAL_ANSWERS = (
    NotifiesTwoModes,
    KeepsOnlyPersistentWatches,
    SortsTheWatchers,
    AppliesOneByOne,
    TakesAllAndThenApplies,
    AppliesRecursively,
    DeletesTheGivenPaths,
    TracksInItsOwnWay,
    TriesToTruncate,
    LeavesOutEveryOldLog,
    SendsNewleaderFirst,
    ForwardsTheWholeBatch,
)
