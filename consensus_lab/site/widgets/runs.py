"""Simulated runs for widgets, made from a few lines of a scenario."""

from collections.abc import Iterable
from functools import cache

from consensus_lab.kernel import Cast
from consensus_lab.plugins.catalogue import words_of
from consensus_lab.scenarios.scenario import Performance, Scenario
from consensus_lab.scenarios.script import TextScript, read_beats, read_script
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim.pickers import Seeded
from consensus_lab.site.sources import BuildFailed


def played(protocol: str, parameters: str, lines: Iterable[str]) -> Performance:
    """Play these lines of a scenario. `parameters` are those of its line ``cast:``. Raises BuildFailed if it fails."""
    text = "\n".join(("title: A widget", f"protocol: {protocol}", f"cast: {parameters}", "", *lines))
    return _performance_of(text)


@cache
def _performance_of(text: str) -> Performance:
    """Play a scenario only once. Several positions of a widget may show the same run, and all languages do."""
    script = read_script(text, "a widget")
    performance = Scenario(script.title, script.cast, script.perform).perform()
    if not performance.succeeded:
        raise BuildFailed(f"a widget's run failed: {performance.failure or performance.unexpected}\n{text}")
    return performance


def unjudged(cast: Cast, *lines: str) -> Stage:
    """Play these lines of a scenario without checking any invariant, so that a wrong rule plays to its end."""
    without_invariants = cast.claiming()
    stage = Stage(without_invariants, Seeded(1), words_of(cast))
    return go_on(stage, *lines)


def go_on(stage: Stage, *lines: str) -> Stage:
    """Play more lines of a scenario on this stage, and return the same stage."""
    script = TextScript("a widget", "", stage.cast, beats=read_beats("\n".join(lines)))
    script.perform(stage)
    return stage
