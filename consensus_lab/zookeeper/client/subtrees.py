"""Creates a node with all above it, and deletes one with all below it.

Both use a list in place of recursion, because a path may have more parts than Python's stack has frames.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from consensus_lab.zookeeper.client.arguments import AnyACL
from consensus_lab.zookeeper.client.errors import (
    InvalidACLError,
    NoAuthError,
    NodeExistsError,
    NoNodeError,
    NotEmptyError,
    NotReadOnlyCallError,
    QuotaExceededError,
)
from consensus_lab.zookeeper.wire.paths import ROOT, parent_of

if TYPE_CHECKING:
    from consensus_lab.zookeeper.client.api import ZooKeeper


async def create_with_parents(zk: ZooKeeper, path: str, acl: Sequence[AnyACL] | None) -> None:
    missing = [path]
    while missing:
        path = missing.pop()
        try:
            if path != ROOT or zk.cnxn.chroot:
                await zk.create(path, acl=acl)
        except NodeExistsError:
            pass
        except NoNodeError:
            if path == ROOT:  # a missing chroot is made, but nothing above it
                raise
            missing += [path, parent_of(path) or ROOT]
        except (NoAuthError, InvalidACLError, NotReadOnlyCallError, QuotaExceededError):
            if not await zk.exists(path):
                raise


async def delete_with_children(zk: ZooKeeper, path: str) -> bool:
    left = [(path, False)]
    while left:
        path, is_emptied = left.pop()
        try:
            if not is_emptied:
                names = await zk.get_children(path)
                left += [(path, True), *((f"{path.rstrip('/')}/{name}", False) for name in reversed(names))]
            elif path != ROOT:
                await zk.delete(path)
        except NoNodeError:
            pass
        except NotEmptyError:
            left.append((path, False))
    return True
