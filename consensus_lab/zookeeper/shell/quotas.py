"""Sets and removes quotas with ordinary requests, as zkCli does. `core/quota.py` explains how a quota is stored.

The server counts each node toward one quota only, the closest above it. A quota below another one would therefore
switch off the upper one for its nodes. No server checks that, so the shell must.
"""

from collections.abc import Iterable, Mapping
from contextlib import suppress

from consensus_lab.language.bad_input import BadInput
from consensus_lab.zookeeper.client import NodeExistsError, NoNodeError, ZooKeeper
from consensus_lab.zookeeper.core.quota import HARD_LIMITS, LIMIT_NODE, STAT_NODE, StatsTrack, limit_path, stat_path
from consensus_lab.zookeeper.wire.paths import QUOTA, ROOT

LIMITS = {"n": "count", "b": "bytes", "N": HARD_LIMITS["count"], "B": HARD_LIMITS["bytes"]}
"""Maps each option of a quota command to the name of its limit."""
NO_LIMIT = -1


async def limits_and_usage(zk: ZooKeeper, path: str) -> tuple[StatsTrack, StatsTrack]:
    """Read the quota of a node. Raises NoNodeError if it has none."""
    limits, _ = await zk.get(limit_path(path))
    usage, _ = await zk.get(stat_path(path))
    return StatsTrack(limits), StatsTrack(usage)


async def set_limits(zk: ZooKeeper, path: str, changes: Mapping[str, int]) -> list[str]:
    """Change these limits of a node, and return a warning for each quantity that exceeds them. Raises BadInput."""
    await _check_place(zk, path)
    try:
        data, _ = await zk.get(limit_path(path))
        limits = StatsTrack(data)
        is_new = False
    except NoNodeError:
        limits = StatsTrack()
        is_new = True
        for name in LIMITS.values():  # zkCli writes all four limits into a new quota.
            limits.set(name, NO_LIMIT)
    for name, limit in changes.items():
        limits.set(name, limit)

    if is_new:
        await _create_quota(zk, path, limits)
    else:
        await zk.set(limit_path(path), limits.encode())

    _, usage = await limits_and_usage(zk, path)
    warnings = []
    for quantity, hard_limit in HARD_LIMITS.items():
        used = usage[quantity]
        if any(NO_LIMIT < limits[name] < used for name in (quantity, hard_limit)):
            warnings.append(f"[Warning]: the {quantity} quota you create is less than the existing {quantity}:{used}")
    return warnings


async def _check_place(zk: ZooKeeper, path: str) -> None:
    """Raise BadInput unless this node can have a quota."""
    if path.startswith(QUOTA):
        raise BadInput(f"cannot set a quota under the path: {QUOTA}")
    if await zk.exists(path) is None:
        raise BadInput(f"{path} does not exist.")
    if path == ROOT:
        raise BadInput("the root cannot have a quota: name a node below it")
    child = await _descendant_with_quota(zk, path)
    if child:
        raise BadInput(f"{path} has a child {child} which has a quota")
    ancestor = _parent_of(path)
    while ancestor:
        if await zk.exists(limit_path(ancestor)):
            raise BadInput(f"{path} has a parent {ancestor} which has a quota")
        ancestor = _parent_of(ancestor)


async def _descendant_with_quota(zk: ZooKeeper, top: str) -> str | None:
    """Return a node below `top` that has a quota, if there is one."""
    paths = [top]
    for path in paths:  # The loop also visits the paths that it appends.
        with suppress(NoNodeError):
            names = await zk.get_children(QUOTA + path)
            if LIMIT_NODE in names and path != top:
                return path
            paths += [f"{path}/{name}" for name in sorted(names) if name not in (LIMIT_NODE, STAT_NODE)]
    return None


async def _create_quota(zk: ZooKeeper, path: str, limits: StatsTrack) -> None:
    folder = QUOTA
    for name in path.split("/")[1:]:
        folder += f"/{name}"
        with suppress(NodeExistsError):
            await zk.create(folder, None)
    await zk.create(limit_path(path), limits.encode())
    # When this node is created, the server counts the subtree, and writes the true usage into it.
    await zk.create(stat_path(path), b"count=0,bytes=0")


async def remove_limits(zk: ZooKeeper, path: str, names: Iterable[str]) -> None:
    """Remove these limits from the quota of a node, and keep the others."""
    data, _ = await zk.get(limit_path(path))
    limits = StatsTrack(data)
    for name in names:
        limits.set(name, NO_LIMIT)
    await zk.set(limit_path(path), limits.encode())


async def remove_quota(zk: ZooKeeper, path: str) -> None:
    """Delete the two nodes of a quota, and then those of their ancestors below /zookeeper/quota that are empty."""
    await zk.delete(limit_path(path))
    with suppress(NoNodeError):
        await zk.delete(stat_path(path))
    folder = QUOTA + path
    while folder != QUOTA and not await zk.get_children(folder):
        await zk.delete(folder)
        folder = _parent_of(folder)


def _parent_of(path: str) -> str:
    """Return the path of a node's parent. For the root it is the empty text."""
    return path.rpartition("/")[0]
