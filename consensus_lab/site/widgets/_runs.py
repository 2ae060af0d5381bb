"""Simulated runs for widgets: played from a few lines of a scenario, or driven by the widget itself."""

from __future__ import annotations

from collections.abc import Iterable

from consensus_lab.kernel import Cast
from consensus_lab.scenarios.catalogue import words_of
from consensus_lab.scenarios.scenario import Performance, Scenario
from consensus_lab.scenarios.script import read_script
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim.conditions import CALM
from consensus_lab.sim.pickers import Seeded
from consensus_lab.site.sources import BuildFailed


def played(protocol: str, parameters: str, lines: Iterable[str], board: str = "") -> Performance:
    """The run of these lines. `parameters` are those of a scenario's line ``cast:``. Raises BuildFailed."""
    text = "\n".join(("title: A widget", f"protocol: {protocol}", f"cast: {parameters}", "", *lines))
    read = read_script(text, "a widget")
    performance = Scenario(read.title, read.cast, read.perform, board=board).perform()
    if not performance.succeeded:
        raise BuildFailed(f"a widget's run failed: {performance.failure or performance.unexpected}\n{text}")
    return performance


def stage_of(cast: Cast) -> Stage:
    """A run without faults, at its start."""
    return Stage(cast, Seeded(1, CALM))


def unjudged(cast: Cast) -> Stage:
    """A run that takes lines of a scenario and checks no invariant, so that a wrong rule plays to its end."""
    return Stage(cast.claiming(), Seeded(1), words_of(cast))
