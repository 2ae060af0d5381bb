"""Detects pauses of the server: a timer fires at a fixed interval, and measures how late it is.

Only active if jvm.pause.monitor is true. Without a JVM the causes are a long step in the event loop or a busy machine.
(Apache: JvmPauseMonitor.java.)
"""

from __future__ import annotations

import asyncio
import logging

from consensus_lab.zookeeper.serve.configuration.settings import Settings
from consensus_lab.zookeeper.serve.monitoring.metrics import Metrics

LOG = logging.getLogger("consensus_lab.serve")


class PauseMonitor:
    """Measures pauses from `start` to `stop`."""

    def __init__(self, settings: Settings, metrics: Metrics) -> None:
        self._interval = settings.pause_interval / 1000
        self._logged, self._warned = settings.pause_logged, settings.pause_warned
        self._pauses = metrics.summaries["jvm_pause_time_ms"]
        self._loop = asyncio.get_running_loop()
        self._next: asyncio.TimerHandle | None = None

    def start(self) -> None:
        self._next = self._loop.call_later(self._interval, self._wake, self._loop.time() + self._interval)

    def stop(self) -> None:
        if self._next is not None:
            self._next.cancel()

    def _wake(self, due: float) -> None:
        pause = max(int((self._loop.time() - due) * 1000), 0)
        self._pauses.add(pause)
        if pause > self._logged:
            LOG.log(logging.WARNING if pause > self._warned else logging.INFO, "the server was paused for %d ms", pause)
        self.start()
