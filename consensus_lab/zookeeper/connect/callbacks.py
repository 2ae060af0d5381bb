"""Runs the watchers and listeners that are written as `async def`."""

from __future__ import annotations

import asyncio
import inspect
import logging
from collections import deque
from collections.abc import Coroutine
from typing import Any, TypeGuard

from consensus_lab.zookeeper.connect.calls import Runnable


async def outcome(returned: Any) -> Any:
    """The result of a user's function, which may be a plain one or an `async def`."""
    return await returned if inspect.isawaitable(returned) else returned


def is_unfinished(returned: object) -> TypeGuard[Coroutine[Any, Any, object]]:
    """Whether a callback has returned work that must still be run. A call that it has made goes on by itself."""
    return isinstance(returned, Coroutine) and not isinstance(returned, Runnable) and not asyncio.isfuture(returned)


class InOrder:
    """Runs coroutines one after the other, as kazoo's thread runs its callbacks: each ends before the next begins.

    An error is logged with `what` failed, and the next one still runs.
    """

    def __init__(self, what: str, logger: logging.Logger) -> None:
        self.task: asyncio.Task[None] | None = None
        self._waiting: deque[Coroutine[Any, Any, object]] = deque()
        self._what = what
        self._logger = logger

    def add(self, work: Coroutine[Any, Any, object]) -> None:
        self._waiting.append(work)
        if self.task is None or self.task.done():
            self.task = asyncio.create_task(self._run())

    async def _run(self) -> None:
        me = asyncio.current_task()
        while self._waiting:
            try:
                await self._waiting.popleft()
            except (Exception, asyncio.CancelledError):  # also if it has awaited something that was cancelled
                if me is not None and me.cancelling():
                    raise
                self._logger.exception("%s failed", self._what)

    def drop_waiting(self) -> None:
        while self._waiting:
            self._waiting.popleft().close()
