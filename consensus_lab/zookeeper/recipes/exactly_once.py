"""Writes that are done exactly once, even if their reply is lost with the connection.

A call can also be canceled, for example by a timeout. Python then raises an error in
it that is a `BaseException` but not an `Exception`. The call must end at once, so it
deletes the nodes that it leaves behind in the background.
"""

from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from consensus_lab.zookeeper.client import (
    ConnectionLoss,
    NoAuthError,
    NodeExistsError,
    NoNodeError,
    RolledBackError,
    RuntimeInconsistency,
    Transaction,
    ZooKeeper,
    ZookeeperError,
    again,
)
from consensus_lab.zookeeper.recipes.basics import (
    NumbersUsedUp,
    children_of,
    is_past_the_end,
    refuse_if_used_up,
    tidy,
)

DIGITS = 10
"""The number of digits that a sequential node gets."""


def number(name: str) -> int:
    """Return a sequence node's number, which is also its place in line and a fencing
    token.
    """
    return int(name[-DIGITS:])


async def check_numbers(zk: ZooKeeper, prefix: str, *created_paths: str) -> None:
    """Check the numbers of sequential nodes that were just created with this prefix.

    If their parent has run out of numbers, delete them and raise NumbersUsedUp.
    """
    if any(is_past_the_end(path, prefix) for path in created_paths):
        for path in created_paths:
            with suppress(NoAuthError):
                await delete_once(zk, path)
        raise NumbersUsedUp(_parent_of(prefix))


def _parent_of(prefix: str) -> str:
    """Return the parent of the nodes with this prefix: ``/queue`` for ``/queue/n-``."""
    return tidy(prefix.rpartition("/")[0])


async def create_numbered(
    zk: ZooKeeper, path: str, prefix: str, value: bytes = b""
) -> str:
    """Create an ephemeral sequence node below `path`, and return its name.

    If the reply is lost, the node may exist. With a second node, the client would wait
    for itself forever. So the client looks for its node before it tries again, and the
    prefix must be unique to this call, as `zk.new_name()` is. If the call is canceled,
    its node is deleted. If `path` does not exist, it is created.
    """
    full_prefix = f"{path}/{prefix}"
    try:
        while True:
            try:
                created_path = await zk.create(
                    full_prefix, value, ephemeral=True, sequence=True, makepath=True
                )
                await check_numbers(zk, full_prefix, created_path)
                return created_path.rpartition("/")[2]
            except ConnectionLoss:
                if name := await find_numbered(zk, path, prefix):
                    await check_numbers(zk, full_prefix, f"{path}/{name}")
                    return name
    except Exception:
        raise  # Ordinary errors must not reach the next clause.
    except BaseException:  # The call was canceled, but the node may exist.
        zk.in_background(_delete_numbered(zk, path, prefix))
        raise


async def find_numbered(zk: ZooKeeper, path: str, prefix: str) -> str | None:
    """Find the node with this prefix. The new server may be behind the one that was
    lost, so if it does not know the node, make it catch up and ask again.
    """
    names = await children_of(zk, path)
    if not any(name.startswith(prefix) for name in names):
        await again(zk.sync, path)
        names = await children_of(zk, path)
    for name in names:
        if name.startswith(prefix):
            return name
    return None


async def _delete_numbered(zk: ZooKeeper, path: str, prefix: str) -> None:
    """Delete the node with this prefix, if it was created."""
    if name := await find_numbered(zk, path, prefix):
        await delete_once(zk, f"{path}/{name}")


def own_name(zk: ZooKeeper, old_name: str) -> str:
    """Return `old_name` if it comes from the current session, and else a new name.

    A node of the old session may still exist under the old name, until it expires.
    """
    return old_name if old_name.startswith(zk.me) else zk.new_name()


async def create_once(
    zk: ZooKeeper,
    path: str,
    value: bytes = b"",
    *,
    ephemeral: bool = False,
    makepath: bool = False,
) -> None:
    """Create a node that only this client creates. If it exists, an attempt whose reply
    was lost created it.
    """
    with suppress(NodeExistsError):
        await again(zk.create, path, value, ephemeral=ephemeral, makepath=makepath)


async def delete_once(zk: ZooKeeper, path: str) -> bool:
    """Delete a node if it exists, even if the call is canceled, because other clients
    may be waiting.

    Returns False if the node did not exist. After a lost reply the request is sent
    again, so nobody else should create a node of this name in the meantime.
    """
    was_reply_lost = False
    while True:
        try:
            await zk.delete(path)
            return True
        except ConnectionLoss:
            was_reply_lost = True
        except NoNodeError:
            # After a lost reply, assume that the earlier attempt has deleted the node.
            return was_reply_lost
        except Exception:
            raise  # Ordinary errors must not reach the next clause.
        except BaseException:  # The call was canceled.
            zk.in_background(delete_once(zk, path))
            raise


async def commit_once(
    zk: ZooKeeper,
    writes: Transaction,
    beside: str,
    undo: Transaction | None = None,
    *,
    or_below: bool = False,
) -> list[Any]:
    """Perform these writes exactly once, even if the reply is lost. If a write is
    rejected, its error is raised. The writes are made together with an extra node, so
    that after a lost reply, the node's existence shows whether they took effect. That
    node is created next to `beside`, because the nodes below it may belong to a recipe.
    Returns the results, or nothing if they were lost. `undo` is performed if the writes
    took effect but the caller never finds out because the call was canceled.

    The additional node is called the receipt. If the client may not create it next to
    `beside`, `or_below` allows it to be a child of `beside`. If there is no place for a
    receipt, the writes are sent without one, at most once, and a lost reply raises
    ConnectionLoss.
    """
    beside = tidy(beside)
    name = zk.new_name()
    for receipt in _receipt_paths(beside, name, or_below):
        results = await _commit_with_receipt(zk, writes, receipt, beside, undo)
        if results is not None:  # None: the client may not create this receipt.
            return results
    # There is no place for a receipt, so send the writes only once.
    try:
        results = await writes.commit()
        _raise_if_refused(results)
    except ConnectionLoss:
        raise ConnectionLoss(
            f"{beside}: the write may have been done, or not. To find out, the client "
            "needs the right to create a receipt next to this node"
        ) from None
    return results


def _receipt_paths(beside: str, name: str, or_below: bool) -> list[str]:
    """List the paths at which to try a receipt, in order."""
    if beside == "/":
        return []  # No node can be next to the root.
    paths = [f"{beside}.receipt-{name}"]
    if or_below:
        paths.append(f"{beside}/receipt-{name}")
    return paths


async def _commit_with_receipt(
    zk: ZooKeeper,
    writes: Transaction,
    receipt: str,
    beside: str,
    undo: Transaction | None,
) -> list[Any] | None:
    """Commit the writes together with a receipt, and return their results.

    The receipt is an additional node, which shows after a lost reply whether the writes
    were done. Returns None if the client may not create it. Then nothing is written.
    """
    writes.create(receipt, ephemeral=True)
    is_committed = False
    try:
        results = await _until_answered(zk, writes, receipt, beside)
        # The list is empty if the reply was lost. Otherwise it ends with the receipt.
        if results and isinstance(results[-1], NoAuthError):
            return None
        _raise_if_refused(results)
        is_committed = True
        # If the client may not delete the receipt, it disappears with the session.
        with suppress(NoAuthError):
            await delete_once(zk, receipt)
    except Exception:
        raise  # Ordinary errors must not reach the next clause.
    except BaseException:  # The call was canceled, so undo the writes.
        rollback = undo or zk.transaction()
        if not is_committed:
            # The writes may have been done, or not. If the rollback also deletes the
            # receipt, it succeeds only if they were done.
            rollback.delete(receipt)
        zk.in_background(commit_once(zk, rollback, beside))
        raise
    finally:
        writes.operations.pop()  # Remove the receipt, so that `writes` can be reused.
    return results[:-1]


async def _until_answered(
    zk: ZooKeeper, writes: Transaction, receipt: str, beside: str
) -> list[Any]:
    while True:
        try:
            return await writes.commit()
        except ConnectionLoss:
            if await again(zk.exists, receipt):
                return []
            # the next server may be behind the one that was lost
            await again(zk.sync, beside)
            if await again(zk.exists, receipt):
                return []


def _raise_if_refused(results: list[Any]) -> None:
    """Raise the error of the write that has made a transaction fail, if any has."""
    for result in results:
        # The other writes of a failed transaction get one of these two errors.
        if isinstance(result, RolledBackError | RuntimeInconsistency):
            continue
        if isinstance(result, ZookeeperError):
            raise result


async def append_once(
    zk: ZooKeeper, prefix: str, values: Sequence[bytes], beside: str
) -> None:
    """Create a persistent sequential node for each value, atomically and exactly once.

    Their parent is created if it is missing. `beside` is as in `commit_once`.
    """
    parent = _parent_of(prefix)
    writes = zk.transaction()
    for value in values:
        writes.create(prefix, value, sequence=True)
    # `or_below` lets the receipt be a child of `beside`. That must not be allowed if
    # `beside` is the parent, because the receipt would then count as a value.
    or_below = parent != beside
    while True:
        try:
            created_paths = await commit_once(zk, writes, beside, or_below=or_below)
            break
        except NoNodeError:
            await again(zk.ensure_path, parent)
        except NodeExistsError:
            # A parent whose counter is full gives every new child the same number.
            await refuse_if_used_up(zk, parent)
            raise
    if created_paths:
        await check_numbers(zk, prefix, *created_paths)
    else:
        # The reply with the new paths was lost, so look at the parent's counter.
        await refuse_if_used_up(zk, parent)
