"""Checks requests against access control lists (ACLs) and quotas."""

from collections.abc import Callable

from consensus_lab.zookeeper.core import recording
from consensus_lab.zookeeper.core.acl import (
    Ids,
    allows,
    covers,
    fix_up,
    needs_no_entry,
)
from consensus_lab.zookeeper.core.acl_cache import OPEN_ACL_UNSAFE, AccessList
from consensus_lab.zookeeper.core.data_tree import DataTree
from consensus_lab.zookeeper.core.quota import (
    Excess,
    StatsTrack,
    excesses,
    limit_path,
    stat_path,
)
from consensus_lab.zookeeper.core.settings import Settings
from consensus_lab.zookeeper.wire.errors import Code, KeeperError
from consensus_lab.zookeeper.wire.records import Id


class Authority:
    """Checks requests against ACLs and quotas, and changes nothing.

    The owner may set the callback `exceeded`. For each quota that a request exceeds, it
    gets the root of the quota's subtree, and the limit that is exceeded.
    """

    # Nearly all nodes have this ACL, which allows everything, so `grants` is not asked.
    unchecked_acl: AccessList | None = OPEN_ACL_UNSAFE

    def __init__(self, settings: Settings) -> None:
        self._settings = settings
        self.exceeded: Callable[[str, Excess], None] = lambda path, excess: None

    def allows(self, acl: AccessList | None, perms: int, ids: Ids) -> bool:
        """Return whether a client with these `ids` has one of the permissions `perms`.

        None stands for a node without an ACL. With the setting skipACL, all is allowed.
        """
        if acl is None or acl is self.unchecked_acl or self._settings.skip_acl:
            return True
        if needs_no_entry(acl, ids):  # A student's `grants` need not know these cases.
            return True
        # `perms` may be an IntFlag, on which `&` is slow.
        return bool(self.grants(acl, int(perms), ids))

    def grants(self, acl: AccessList, perms: int, ids: Ids) -> bool:
        """Return whether this ACL gives a client one of these permissions."""
        return allows(acl, perms, ids, self._settings.providers)

    def means(self, id: Id, ids: Ids) -> bool:
        """Return whether the `id` in an ACL applies to a client with these `ids`."""
        return covers(id, ids, self._settings.providers)

    def demand(self, acl: AccessList, perms: int, ids: Ids) -> None:
        """Raise KeeperError NOAUTH unless the client has one of these permissions."""
        is_allowed = self.allows(acl, perms, ids)
        if recording.recorder:
            recording.recorder.acl_checked(acl, perms, is_allowed, by=Authority.demand)
        if not is_allowed:
            raise KeeperError(Code.NOAUTH)

    def fix_up(self, acl: AccessList | None, ids: Ids) -> AccessList:
        """Return the ACL in its stored form. Raises KeeperError INVALIDACL."""
        return fix_up(acl, ids, self._settings.providers)

    def demand_room(
        self, tree: DataTree, path: str, more_bytes: int, more_nodes: int
    ) -> None:
        """Check that a change at `path` fits the nearest quota, if quotas are enforced.

        Raises KeeperError QUOTAEXCEEDED if the change would exceed a hard limit, and
        MARSHALLINGERROR if the limits cannot be parsed, as Apache's server does.
        """
        if not self._settings.enforce_quota:
            return
        quota_root = tree.quotas.deepest(path)
        if quota_root is None:
            return
        limit_node = tree.nodes.get(limit_path(quota_root))
        stat_node = tree.nodes.get(stat_path(quota_root))
        if limit_node is None or stat_node is None:
            return
        # A quota's limits and its usage are stored as text in two nodes.
        limits = StatsTrack(limit_node.data)
        if not limits.readable:
            raise KeeperError(Code.MARSHALLINGERROR)
        usage = StatsTrack(stat_node.data)
        for excess in excesses(limits, usage, more_bytes, more_nodes):
            self.exceeded(quota_root, excess)
            if excess.hard:
                raise KeeperError(Code.QUOTAEXCEEDED)
