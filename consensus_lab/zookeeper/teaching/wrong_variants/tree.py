"""The faulty clients and server parts that the stories about the tree run."""

from collections.abc import Sequence
from typing import Any

from consensus_lab.zookeeper.client import BadVersionError, again
from consensus_lab.zookeeper.core.processors.prep import PrepRequestProcessor
from consensus_lab.zookeeper.core.requests import Request
from consensus_lab.zookeeper.core.txns import Part
from consensus_lab.zookeeper.recipes.naming import Counter
from consensus_lab.zookeeper.teaching.simulation.harms.tree import Candidate
from consensus_lab.zookeeper.wire.errors import Code, KeeperError


class Overwrites(Counter):
    """Writes without a version."""

    async def add(self, amount: int) -> int:
        data, _ = await self.zk.get(self.path)
        total = int(data or b"0") + amount
        await self.zk.set(self.path, str(total).encode())
        return total


class WritesAgain(Counter):
    """Repeats its write after a lost reply, and takes the rejection for another client's write."""

    async def add(self, amount: int) -> int:
        while True:
            data, stat = await again(self.zk.get, self.path)
            total = int(data or b"0") + amount
            try:
                await again(self.zk.set, self.path, str(total).encode(), stat.version)
            except BadVersionError:
                continue
            return total


class JustWrites(Candidate):
    """Assumes that the node is still empty when its write arrives."""

    async def claim(self, version: int) -> bool:
        await self.zk.set(self.path, self.zk.me.encode())
        return True


class IgnoresVersions(PrepRequestProcessor):
    """Accepts a write whatever version it expects."""

    def next_version(self, current: int, expected: int) -> int:
        return current + 1


class NeverRollsBack(PrepRequestProcessor):
    """Reports a failed transaction correctly, but remembers the changes of its first operations."""

    def all_or_nothing(self, request: Request, ops: Sequence[Any]) -> Sequence[Part]:
        parts = []
        try:
            for op in ops:
                parts.append(self.prepare(request, op))
        except KeeperError as error:
            parts.append(self.error_part(error.code))
        untried = self.error_part(Code.RUNTIMEINCONSISTENCY)
        return parts + [untried] * (len(ops) - len(parts))
