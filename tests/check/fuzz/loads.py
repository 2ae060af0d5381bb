"""What clients of a replicated log ask for, so that bad weather has something to spoil; and simpler weather."""

from collections.abc import Callable, Mapping, Sequence
from typing import Any

from consensus_lab.check.fuzz import Campaign, menu_of
from consensus_lab.check.fuzz.campaign import STEPS
from consensus_lab.check.fuzz.fault_profile import SPECIAL_CASES
from consensus_lab.kernel import Cast
from consensus_lab.plugins.catalogue import protocol
from consensus_lab.zookeeper.recipes.locks import exclusive

LOADS: Mapping[str, Mapping[str, Any]] = {
    "multi-paxos": {"clients": 3, "calls": 3, "wishes": ("red", "get", "add", "blue")},
    "zab": {"writes": 6},
}
LIGHT: Mapping[str, Mapping[str, Any]] = {
    "multi-paxos": {},
    "zab": {"writes": 3},
    "replicated-commit": {"servers": 1, "clients": 1},
    "zookeeper": {"recipe": exclusive},
}
"""Less of it, so that many thousand seeds come through states that others have been in, which is quick."""
SHORT = 250
"""Events with faults: those who send heartbeats do little but that in longer ones."""
SHORTER = 100
"""Enough for an election, some requests and a few faults: most wrong answers fall in as few."""
SHORTEST = 40
"""Enough to decide something in bad weather. After them all is mended, and must converge."""


def aimless(cast: Cast) -> tuple[str, ...]:
    """Faults that hit anybody, at any moment. Most seeds of which something is recorded were played in these."""
    return tuple(kind for kind in menu_of(cast) if kind not in SPECIAL_CASES)


def usual_campaign(name: str, menu: Callable[[Cast], Sequence[str]] = aimless, **parameters: Any) -> Campaign:
    """Runs of a protocol that are as long as it needs to decide something."""
    cast = protocol(name).cast(**LIGHT.get(name, {}) | parameters)
    return Campaign(cast, menu(cast), steps=SHORTEST if name in LIGHT else STEPS)
