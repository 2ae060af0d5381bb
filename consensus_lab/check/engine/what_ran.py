"""What of a user's code has run, for verdicts that must not vouch for the rest. Its probes add to `RAN`.

A search works out what each timer would do even where the bound does not let it fire, because it must know whether the
node is blocked. What runs then is held back, and counts only once the timer may really fire.
"""

from __future__ import annotations

from typing import Any

from consensus_lab.check.engine.local_states import LocalState

RAN: set[Any] = set()


class RanInTimers(dict[LocalState, set[Any]]):
    """What is held back, by local state."""

    def work_out(self, local: LocalState) -> None:
        """Call this before the first use of `local.firings`."""
        if "firings" not in vars(local):
            before = set(RAN)
            if local.firings and (new := RAN - before):
                self[local] = new
                RAN.difference_update(new)

    def fire(self, local: LocalState) -> None:
        RAN.update(self.pop(local, ()))
