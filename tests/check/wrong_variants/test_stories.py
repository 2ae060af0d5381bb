"""The story of each wrong answer goes as told with the reference, and refutes the wrong answer."""

from functools import cache
from typing import Any

import pytest

from consensus_lab.check.wrong_variants import Mutant, bank
from consensus_lab.kernel import Cast
from consensus_lab.plugins.catalogue import protocol, words_of
from consensus_lab.scenarios.script import ScriptError, TextScript, read_beats
from consensus_lab.scenarios.script_runner import Stage, Unmet
from consensus_lab.sim.pickers import Seeded
from tests.check.wrong_variants.banks import protocols_with_bank

pytestmark = pytest.mark.long

EVERY = [
    pytest.param(name, mutant, id=f"{name}-{mutant.name}") for name in protocols_with_bank() for mutant in bank(name)
]


def refuted_by(cast: Cast, story: str) -> str | None:
    """What fails first in a story: an invariant, by its name, or "expect" for an expectation."""
    stage = Stage(cast, Seeded(1), words_of(cast.protocol))
    failed = None
    try:
        TextScript("the story", "", cast, beats=read_beats(story)).perform(stage)
    except ScriptError as error:
        failed = "expect" if isinstance(error.__cause__, Unmet) else str(error)
    return stage.violations[0][1].invariant.name if stage.violations else failed


@cache
def reference_is_refuted_by(name: str, parameters: tuple[tuple[str, Any], ...], story: str) -> str | None:
    """Several wrong answers share a story."""
    return refuted_by(protocol(name).cast(**dict(parameters)), story)


@pytest.mark.parametrize(("name", "mutant"), EVERY)
def test_its_story_refutes_it_and_not_the_reference(name: str, mutant: Mutant):
    assert reference_is_refuted_by(name, tuple(mutant.cast.items()), mutant.script) is None
    wrong = protocol(name).cast(**mutant.cast, **{mutant.role: mutant.kind})
    assert refuted_by(wrong, mutant.script) == mutant.refutes
    assert mutant.wrong, "its docstring is missing"
