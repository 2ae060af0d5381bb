"""Sets up the model checker's search that a wrong answer declares with `@wrong`."""

from typing import Any

from consensus_lab.check import Exploration, explore
from consensus_lab.check.wrong_variants import Mutant
from consensus_lab.kernel import Cast
from consensus_lab.plugins.catalogue import protocol as package_of
from consensus_lab.plugins.catalogue import words_of
from consensus_lab.scenarios.script import TextScript, read_beats
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import WorldTrace
from consensus_lab.sim.pickers import Seeded


def exploration(protocol: str, mutant: Mutant, *, reference: bool = False, **bound: Any) -> Exploration:
    """Set up the model checker's search that exposes a deliberately wrong class (`mutant`).

    `bound` overrides limits of the search, such as `timeouts`. With `reference`, the protocol's correct class takes the
    place of the wrong one.
    """
    search = mutant.search
    if search is None:
        raise ValueError(f"{mutant.name} has no search")
    cast_parameters = {**mutant.cast, **search.cast}
    # This parameter puts the wrong class into the cast, as in ``acceptor=Forgetful``.
    wrong_role = {} if reference else {mutant.role: mutant.kind}
    cast: Cast = package_of(protocol).cast(**cast_parameters, **wrong_role)
    whole_bound = {**search.bound, **bound}
    search_from_start = explore(cast, **whole_bound)
    opening_steps = played(cast, search.after)  # the search begins where these steps end
    return search_from_start.after(opening_steps)


def played(cast: Cast, script: str) -> WorldTrace:
    """Play a script with seed 1. Raises ScriptError at the first line that cannot happen."""
    message_classes = words_of(cast)  # the messages that the script may name
    stage = Stage(cast, Seeded(1), message_classes)  # carries out the script's lines, and records the trace
    scenario = TextScript("the script before the search", "", cast, beats=read_beats(script))
    scenario.perform(stage)
    return stage.trace
