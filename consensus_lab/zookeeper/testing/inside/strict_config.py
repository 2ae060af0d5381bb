"""Reads the zoo.cfg of a test's server. A real server only warns of a misspelt key; here nobody would read that."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from consensus_lab.kernel.bad_input import BadInput
from consensus_lab.zookeeper.serve.configuration.config import (
    WITHOUT_EFFECT,
    Config,
    check_timeouts,
    hint,
    known_as,
    understand,
)
from consensus_lab.zookeeper.serve.configuration.properties import read_properties


def strict_config(path: Path) -> Config:
    """Return the settings, without those of an ensemble. Raises BadInput for any unknown key or wrong value."""
    config = understand(read_properties(path), ())
    for key in (stranger.partition(" (")[0] for stranger in config.strangers):
        if not {key, known_as(key)} & WITHOUT_EFFECT:
            raise BadInput(f"{key} is not a key of zoo.cfg{hint(key)}")
    if config.remarks:
        raise BadInput(config.remarks[0].partition("; the server uses")[0])
    check_timeouts(config)
    return replace(config, path=path)
