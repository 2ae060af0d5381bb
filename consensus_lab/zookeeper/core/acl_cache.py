"""Stores each access control list (ACL) once, so that a node holds only its number.

(Apache: ReferenceCountedACLCache.java.)
"""

from consensus_lab.zookeeper.wire.opcodes import Perms
from consensus_lab.zookeeper.wire.records import ACL, Id

AccessList = tuple[ACL, ...]

ANYONE = Id("world", "anyone")
OPEN_ACL_UNSAFE: AccessList = (ACL(Perms.ALL.value, ANYONE),)
READ_ACL_UNSAFE: AccessList = (ACL(Perms.READ.value, ANYONE),)

OPEN_ID = -1
"""The number for nodes without an ACL of their own, with which anyone may do anything.

This number is not in the cache's table, and its users are not counted.
"""

LOST_ID = 0
"""The number for a node whose ACL is missing from a fuzzy snapshot (ZOOKEEPER-4846).

The node gets its ACL back when the log is replayed.
"""

NOBODY: AccessList = (ACL(0, ANYONE),)
"""The ACL of a node with LOST_ID: no client has any permission."""


class ReferenceCountedACLCache:
    """Numbers the ACLs from 1 on, and counts the nodes that use each of them.

    An ACL is deleted together with the last node that uses it.
    """

    def __init__(self) -> None:
        self.lists: dict[int, AccessList] = {}  # the ACLs by their number
        self._numbers: dict[AccessList, int] = {}  # the reverse of `lists`
        self._node_counts: dict[int, int] = {}  # by the ACL's number
        self._highest_number = 0
        # The fast paths look a node's number up here, instead of checking its ACL.
        self.world_readable: set[int] = {OPEN_ID}  # anyone may read
        self.open_to_all: set[int] = {OPEN_ID}  # anyone may do anything
        # Most new nodes get the same ACL as the last one, and hashing an ACL is slow.
        self._recent_acl: AccessList | None = None
        self._recent_number = OPEN_ID

    def use(self, acl: AccessList | None, nodes: int = 1) -> int:
        """Count `nodes` more nodes with this ACL, and return the ACL's number.

        None means that the nodes have no ACL of their own.
        """
        if acl is None:
            return OPEN_ID
        if acl is not self._recent_acl:
            number = self._numbers.get(acl)
            if not number:
                number = self.learn(self._highest_number + 1, acl)
            self._recent_acl = acl
            self._recent_number = number
        self._node_counts[self._recent_number] += nodes
        return self._recent_number

    def __getitem__(self, number: int) -> AccessList:
        """Return the ACL with this number."""
        return OPEN_ACL_UNSAFE if number == OPEN_ID else self.lists.get(number, NOBODY)

    def release(self, number: int) -> None:
        """Count one node less for an ACL, and delete the ACL if that was the last."""
        if number not in self._node_counts:
            return
        self._node_counts[number] -= 1
        if self._node_counts[number] <= 0:
            self._forget(number)

    def reuse(self, number: int) -> int:
        """Count a node from a snapshot, and return the number that it shall have.

        An unknown number is replaced by LOST_ID. If the node kept it, a different ACL
        could later get that number.
        """
        if number in self._node_counts:
            self._node_counts[number] += 1
            return number
        return OPEN_ID if number == OPEN_ID else LOST_ID

    def purge_unused(self) -> None:
        """Delete the ACLs that no node uses. Call this after reading a snapshot."""
        unused = [number for number, count in self._node_counts.items() if count <= 0]
        for number in unused:
            self._forget(number)

    def learn(self, number: int, acl: AccessList) -> int:
        """Add an ACL that no node uses yet: a new one, or one from a snapshot."""
        if acl == OPEN_ACL_UNSAFE:
            # Store the constant itself, because other code recognizes it with `is`.
            acl = OPEN_ACL_UNSAFE
            self.open_to_all.add(number)  # anyone may do anything
        self._highest_number = max(self._highest_number, number)
        self.lists[number] = acl
        self._numbers[acl] = number
        self._node_counts[number] = 0
        lets_anyone_read = any(
            entry.perms & Perms.READ and entry.id == ANYONE for entry in acl
        )
        if lets_anyone_read or not acl:  # an empty ACL allows everything
            self.world_readable.add(number)
        return number

    def _forget(self, number: int) -> None:
        del self._node_counts[number]
        self.world_readable.discard(number)
        self.open_to_all.discard(number)
        self._recent_acl = None  # the shortcut in `use` may lead to this number
        acl = self.lists.pop(number)
        # A snapshot may contain the same ACL under a second number, which must stay.
        if self._numbers.get(acl) == number:
            del self._numbers[acl]
