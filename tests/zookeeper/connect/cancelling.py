"""Cancels a call at a certain moment."""

from __future__ import annotations

import asyncio
from collections.abc import Coroutine
from typing import Any

import pytest

from consensus_lab.zookeeper.client import ZooKeeper
from consensus_lab.zookeeper.wire.opcodes import OpCode


async def cancel_during(zk: ZooKeeper, work: Coroutine[Any, Any, object], request: OpCode) -> None:
    """Cancel a call after a request of this type has left, and before its answer is here. As after a time limit, the
    same task continues at once, before any other task runs.
    """
    here = asyncio.current_task()
    assert here is not None

    async def cancel() -> None:
        while not any(packet.type == request for packet in zk.cnxn.pending_queue):
            await zk.sleep(0)
        here.cancel()

    cancelling = asyncio.create_task(cancel())
    with pytest.raises(asyncio.CancelledError):
        await work
    assert cancelling.done()
    here.uncancel()
