"""What operators are told about an ensemble: here for a server without one. `ensemble.measures` has the other."""

from __future__ import annotations

from typing import Any

Facts = dict[str, Any]


class EnsembleFacts:
    """The answers of the admin server, as those of Apache's standalone server (Commands.java)."""

    @property
    def peer_state(self) -> str:
        """The state of the election and of ZAB, for the word ``mntr``."""
        return ""

    @property
    def proposal_sizes(self) -> tuple[int, int, int] | None:
        """The bytes of the last, smallest and largest proposal of a leader. None for other servers."""
        return None

    def register(self) -> None:
        """Add the gauges of an ensemble."""

    def reset(self) -> None:
        """Forget the sizes of proposals."""

    def leader(self) -> Facts:
        """Who leads."""
        return {"error": "server is not initialized"}

    def voting_view(self) -> Facts:
        """The servers that vote."""
        return {"current_config": {}}

    def observers(self) -> Facts:
        """The observers of this server."""
        return {"synced_observers": 0, "observers": []}

    def zab_state(self) -> Facts:
        """How far this server has come with its leader."""
        return {"voting": False, "zabstate": ""}
