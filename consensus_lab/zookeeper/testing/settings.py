"""The lines of zoo.cfg for a server in a test: what tests usually need, and what the user has asked for."""

from __future__ import annotations

from collections.abc import Mapping
from math import ceil

from consensus_lab.net.ports import HOST

__tracebackhide__ = True

DEFAULTS = {
    "tickTime": "200",
    "minSessionTimeout": "100",  # a client gets the timeout that it asks for, whatever the tick is
    "maxSessionTimeout": "86400000",
    "maxClientCnxns": "0",
    "extendedTypesEnabled": "true",  # nodes with a time to live
    "znode.container.checkIntervalMs": "200",
    "znode.container.maxPerMinute": "6000000",
    "preAllocSize": "64",
    "admin.serverAddress": HOST,
    "metricsProvider.httpHost": HOST,
}
LIMITS = {"initLimit": 20_000, "syncLimit": 20_000}
"""The ms that servers wait for each other, whatever the tick is: on a busy machine no server shall be taken for dead.

A test does not wait that long. After a pause or a partition the servers are told to give up at once.
"""
YES_OR_NO = ("forceSync", "skipACL", "leaderServes")
OURS = ("dataDir", "dataLogDir", "clientPort", "clientPortAddress", "dynamicConfigFile")


def settings_of(given: Mapping[str, object] | None, named: Mapping[str, object]) -> dict[str, str]:
    """Return all keys and values for zoo.cfg but those of every `Layout`. The server checks them when it starts."""
    if given is not None and not isinstance(given, Mapping):
        raise TypeError(
            f"{given!r} is not a set of settings; write them as in zoo.cfg, by name or in a dict: "
            'tickTime=500, or {"jute.maxbuffer": 4_000_000}'
            + f". For several servers, write {_ensemble_of(given)}"
            * isinstance(given, int)
        )
    settings = dict(DEFAULTS)
    for written, value in {**(given or {}), **named}.items():
        key = str(written).removeprefix("zookeeper.")
        if key == "size":
            raise ValueError(f"server() starts one server; for several, write {_ensemble_of(value)}")
        if key in OURS or key.startswith("server."):
            raise ValueError(
                f"{key} cannot be set: a server for tests chooses its ports and its folder itself. "
                "Leave it out, and give your client the address in .hosts"
            )
        settings[key] = text_of(key, value)
    if "secureClientPort" in settings:
        settings.setdefault("secureClientPortAddress", HOST)
    tick = int(settings["tickTime"]) if settings["tickTime"].isdecimal() else 0
    return {key: str(max(ceil(limit / (tick or 1)), 2)) for key, limit in LIMITS.items()} | settings


def _ensemble_of(size: object) -> str:
    """A call that works, with this size if an ensemble can have it."""
    from consensus_lab.zookeeper.testing.processes import LARGEST  # that module imports this one

    return f"ensemble(size={size if size in range(2, LARGEST + 1) else 3})"


def text_of(key: str, value: object) -> str:
    """A value as zoo.cfg has it."""
    if isinstance(value, bool):
        return ("no", "yes")[value] if key in YES_OR_NO else str(value).lower()
    return ",".join(map(str, value)) if isinstance(value, list | tuple) else str(value)
