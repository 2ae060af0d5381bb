"""Cancels a call at a certain moment."""

import asyncio
from collections.abc import Coroutine
from typing import Any

import pytest

from consensus_lab.zookeeper.client import ZooKeeper
from consensus_lab.zookeeper.wire.opcodes import OpCode


async def cancel_during(zk: ZooKeeper, work: Coroutine[Any, Any, object], request: OpCode) -> None:
    """Cancel a call after a request of this type has left, and before its answer is here. As after a time limit, the
    same task continues at once, before any other task runs.

    A task that polls would miss the moment now and then: the answer can arrive in the same turn, with an earlier one.
    """
    here = asyncio.current_task()
    assert here is not None

    sending = zk.connection.send_thread
    take_frames = sending.take_frames

    def take_and_cancel(now: float) -> bytes:
        earlier, frames = len(zk.cnxn.pending_queue), take_frames(now)
        if any(packet.type == request for packet in list(zk.cnxn.pending_queue)[earlier:]):
            del sending.take_frames
            here.cancel()
        return frames

    sending.take_frames = take_and_cancel
    with pytest.raises(asyncio.CancelledError):
        await work
    assert sending.take_frames == take_frames
    here.uncancel()
