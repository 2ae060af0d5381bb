"""Wrong answers that the tests of this lesson must refute.
`consensus-lab lesson check` tries them.

Others are made from solution.py by one small change.
"""

from consensus_lab.zookeeper.client import BadVersionError, ConnectionLoss, again
from consensus_lab.zookeeper.recipes.exactly_once import delete_once
from consensus_lab.zookeeper.recipes.reading import Changes
from consensus_lab.zookeeper.wire.errors import Code, KeeperError
from consensus_lab.zookeeper.wire.opcodes import Perms
from solution import (
    AtomicProcessor,
    CompareAndSet,
    Guard,
    Increment,
    NumberingProcessor,
    StatReader,
    Sweeper,
)


class CountsChildren(NumberingProcessor):
    """uses the number of children, so a number can be given twice"""

    def numbered(self, path, parent):
        return f"{path}{parent.child_count:010d}"


class NoZeros(NumberingProcessor):
    """writes the number without zeros, so that 10 comes before 9"""

    def numbered(self, path, parent):
        return f"{path}{parent.cversion}"


class Hexadecimal(NumberingProcessor):
    """writes the number in hexadecimal digits"""

    def numbered(self, path, parent):
        return f"{path}{parent.cversion:010x}"


class Overwrites(Increment):
    """writes without a version"""

    async def add(self, amount):
        data, _ = await again(self.zk.get, self.path)
        total = int(data or b"0") + amount
        await again(self.zk.set, self.path, str(total).encode())
        return total


class OldValue(Increment):
    """reads only once, and tries again with the old value"""

    async def add(self, amount):
        data, stat = await again(self.zk.get, self.path)
        total = int(data or b"0") + amount
        while True:
            try:
                await again(self.zk.set, self.path, str(total).encode(), stat.version)
                return total
            except BadVersionError:
                continue


class AlwaysOne(Increment):
    """adds one, whatever the amount is"""

    async def add(self, amount):
        while True:
            data, stat = await again(self.zk.get, self.path)
            total = int(data or b"0") + 1
            try:
                await again(self.zk.set, self.path, str(total).encode(), stat.version)
                return total
            except BadVersionError:
                continue


class ReturnsOld(Increment):
    """returns the value from before the addition"""

    async def add(self, amount):
        while True:
            data, stat = await again(self.zk.get, self.path)
            old = int(data or b"0")
            total = old + amount
            try:
                await again(self.zk.set, self.path, str(total).encode(), stat.version)
                return old
            except BadVersionError:
                continue


class WritesAgain(Increment):
    """repeats its write after a lost answer, takes the refusal for another client's
    write, and adds again
    """

    async def add(self, amount):
        while True:
            data, stat = await again(self.zk.get, self.path)
            total = int(data or b"0") + amount
            try:
                await again(self.zk.set, self.path, str(total).encode(), stat.version)
                return total
            except BadVersionError:
                continue


class TrustsTheTotal(Increment):
    """after a lost connection, takes its own total in the node for proof
    that its write was carried out
    """

    async def add(self, amount):
        while True:
            data, stat = await again(self.zk.get, self.path)
            total = int(data or b"0") + amount
            try:
                await self.zk.set(self.path, str(total).encode(), stat.version)
                return total
            except BadVersionError:
                continue
            except ConnectionLoss:
                stored, _ = await again(self.zk.get, self.path)
                if stored == str(total).encode():
                    return total


class AddsUp(Guard):
    """combines the permissions of different entries"""

    def grants(self, acl, perms, ids):
        has_permission = any(entry.perms & perms for entry in acl)
        return has_permission and any(self.means(entry.id, ids) for entry in acl)


class MoreIsBetter(Guard):
    """compares permissions as numbers, not as bits"""

    def grants(self, acl, perms, ids):
        return any(entry.perms >= perms and self.means(entry.id, ids) for entry in acl)


class AdminAll(Guard):
    """takes the permission to administer for all permissions"""

    def grants(self, acl, perms, ids):
        enough = perms | Perms.ADMIN
        return any(entry.perms & enough and self.means(entry.id, ids) for entry in acl)


class TwoEntries(Guard):
    """looks only at the first two entries"""

    def grants(self, acl, perms, ids):
        return any(
            entry.perms & perms and self.means(entry.id, ids) for entry in acl[:2]
        )


class PathAsFormat(NumberingProcessor):
    """takes the path for a format, so it fails if a name has a percent sign"""

    def numbered(self, path, parent):
        return (path + "%010d") % parent.cversion


class SharedReceipt(Increment):
    """names its receipt after the version, so it takes the receipt
    of a rival for its own
    """

    async def add(self, amount):
        while True:
            data, stat = await again(self.zk.get, self.path)
            total = int(data or b"0") + amount
            receipt = f"{self.path}-v{stat.version}"
            writes = self.zk.transaction()
            writes.set_data(self.path, str(total).encode(), stat.version)
            try:
                results = await writes.create(receipt, ephemeral=True).commit()
                is_done = not any(isinstance(result, Exception) for result in results)
            except ConnectionLoss:
                is_done = await again(self.zk.exists, receipt) is not None
            if is_done:
                await delete_once(self.zk, receipt)
                return total


class ByTheClock(StatReader):
    """tells two nodes apart by the time of their creation"""

    def changes_until(self, after):
        if after.ctime != self.before.ctime:
            return None
        # With an equal czxid, the right rule takes the two for the same node.
        return super().changes_until(after._replace(czxid=self.before.czxid))


class OnlyCreations(StatReader):
    """takes the cversion of a Stat for the number of creations"""

    def changes_until(self, after):
        if after.czxid != self.before.czxid:
            return None
        created = after.cversion - self.before.cversion
        growth = after.numChildren - self.before.numChildren
        return Changes(after.version - self.before.version, created, created - growth)


class OnlyTheBalance(StatReader):
    """looks only at the number of children, so it misses a child that came and went"""

    def changes_until(self, after):
        changes = super().changes_until(after)
        if changes is None:
            return None
        growth = after.numChildren - self.before.numChildren
        return Changes(changes.writes, max(growth, 0), max(-growth, 0))


class GoesOn(AtomicProcessor):
    """tries the operations after a failure, too"""

    def all_or_nothing(self, request, ops):
        parts = []
        has_failed = False
        self.changes.begin()
        for op in ops:
            try:
                parts.append(self.prepare(request, op))
            except KeeperError as error:
                parts.append(self.error_part(error.code))
                has_failed = True
        if has_failed:
            self.changes.roll_back()
        else:
            self.changes.commit()
        return parts


class OneByOne(AtomicProcessor):
    """takes back only the operation that has failed"""

    def all_or_nothing(self, request, ops):
        parts = []
        error_type = self.error_part(0).type
        for op in ops:
            if any(part.type == error_type for part in parts):
                parts.append(self.error_part(Code.RUNTIMEINCONSISTENCY))
            else:
                parts += super().all_or_nothing(request, [op])
        return parts


class EmptyIsEnough(Sweeper):
    """deletes a container that has not had its first child yet"""

    def is_abandoned(self, node, ttl, now):
        return not node.child_count and (ttl is None or now - node.mtime > ttl)


class SinceCreation(Sweeper):
    """counts the TTL from the creation, so a write does not keep the node alive"""

    def is_abandoned(self, node, ttl, now):
        if node.child_count:
            return False
        if ttl is None:
            return node.cversion > 0
        return now - node.ctime > ttl


class TtlAsContainer(Sweeper):
    """deletes a TTL node as soon as it has lost its last child"""

    def is_abandoned(self, node, ttl, now):
        if node.child_count:
            return False
        if node.cversion > 0:
            return True
        return ttl is not None and now - node.mtime > ttl


class ReadsTwice(CompareAndSet):
    """compares the versions itself, and then writes without one"""

    async def add(self, amount):
        while True:
            data, first = await self.zk.get(self.path)
            _, second = await self.zk.get(self.path)
            if second.version == first.version:
                total = int(data or b"0") + amount
                await self.zk.set(self.path, str(total).encode())
                return total


class KeepsItsTotal(CompareAndSet):
    """reads a new version after a rejection, but writes the old total"""

    async def add(self, amount):
        data, stat = await self.zk.get(self.path)
        total = int(data or b"0") + amount
        while True:
            try:
                await self.zk.set(self.path, str(total).encode(), stat.version)
                return total
            except BadVersionError:
                _, stat = await self.zk.get(self.path)


class TriesOnce(CompareAndSet):
    """gives up when its write is rejected"""

    async def add(self, amount):
        data, stat = await self.zk.get(self.path)
        total = int(data or b"0") + amount
        await self.zk.set(self.path, str(total).encode(), stat.version)
        return total
