"""A client that is added to a run later."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from consensus_lab.kernel import Context, Start, upon
from consensus_lab.zookeeper.simulation.client_process import ZooKeeperClient
from consensus_lab.zookeeper.simulation.messages import Connect


@dataclass(kw_only=True)
class LateClient(ZooKeeperClient):
    """It does nothing before ``submit c4 Connect()``, so the run until then is the same as without it."""

    def start(self, start: Start, ctx: Context) -> None:
        pass

    @upon(Connect)
    def join(self, connect: Connect, ctx: Context) -> None:
        if self.life is None:
            self._begin(ctx, 0)

    def _tell(self, word: Any, ctx: Context) -> None:
        if self.life is not None:
            super()._tell(word, ctx)
