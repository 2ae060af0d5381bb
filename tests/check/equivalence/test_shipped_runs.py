"""Every story and wrong variant of the course that violates an invariant does so on a path of the search.

Most of these runs are too long for a whole search, so the test follows each one move by move. A search with the run's
own faults and requests therefore can't report a proof.
"""

import re
from collections import Counter
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace

import pytest

from consensus_lab.check.engine.state_space import Space, enabled_moves
from consensus_lab.check.wrong_variants import Mutant, bank
from consensus_lab.kernel import Cast, Links
from consensus_lab.plugins.catalogue import protocol, scenario_files, words_of
from consensus_lab.scenarios.scenario import load_scenario
from consensus_lab.scenarios.script import ScriptError, TextScript, read_beats
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import (
    Choice,
    Crash,
    Cut,
    Deliver,
    Drop,
    Fire,
    Heal,
    HealAll,
    Partition,
    Submit,
    Sync,
    World,
    WorldStep,
)
from consensus_lab.sim.faults import CrashWhileSending
from consensus_lab.sim.pickers import Seeded
from tests.check.equivalence.searches import exploration_of
from tests.check.equivalence.story_steps import ONLY_TIMING, Limits, cost
from tests.check.wrong_variants.banks import protocols_with_bank

pytestmark = pytest.mark.long


def in_single_steps(choice: Choice, world: World) -> Iterator[Choice]:
    """Yield the moves by which a search does what a story does in this step."""
    if isinstance(choice, Partition):
        yield from (Cut(*link) for link in choice.links(world) if not world.network.is_cut(link))
    elif isinstance(choice, HealAll):
        yield from (Heal(*link) for link, _ in world.network.cuts)
    elif isinstance(choice, Crash):
        yield from _crash_in_single_steps(choice, world)
    elif isinstance(choice, Sync) and choice.only == len(world.machines[choice.node].unwritten):
        yield Sync(choice.node)
    elif choice.verb not in ONLY_TIMING:
        yield choice


def _crash_in_single_steps(crash: Crash, world: World) -> Iterator[Choice]:
    plain_crash = Crash(crash.node, crash.kept)  # a torn record is cut off before any rule can see it
    if not isinstance(crash, CrashWhileSending):
        yield plain_crash
    elif world.cast.links is Links.FIFO:
        reached = tuple(node for node in world.machines if node in crash.reached)
        yield CrashWhileSending(crash.node, crash.kept, reached=reached) if reached else plain_crash
    else:
        yield plain_crash
        for envelope in world.network.flight:
            if envelope.sender == crash.node and envelope.to not in (crash.node, *crash.reached):
                yield Drop(envelope.sender, envelope.to, envelope.message)


def with_requests(cast: Cast, choices: Sequence[Choice]) -> Cast:
    """Add the requests that the run submits although the cast does not list them."""
    unlisted = [(choice.to, choice.request) for choice in choices if isinstance(choice, Submit)]
    for request in cast.requests:
        if request in unlisted:
            unlisted.remove(request)
    return replace(cast, requests=(*cast.requests, *unlisted))


def assert_is_a_path(cast: Cast, steps: Sequence[WorldStep]) -> None:
    choices = [step.choice for step in steps]
    cast = with_requests(cast, choices)
    world = World.of(cast)
    used: Counter[str] = Counter()
    path: list[Choice] = []
    timers = "late"  # the tightest bound that has this run
    for choice in choices:
        used += cost(choice, world)
        path += in_single_steps(choice, world)
        is_early = isinstance(choice, Fire) and any(isinstance(move, Deliver | Sync) for move in world.moves())
        if is_early or choice.verb == "pause":
            timers = "any"
        world = world.take(choice)

    space = Space(cast, exploration_of(cast, Limits(**used, timers=timers)).bound)
    state = space.initial
    for number, choice in enumerate(path, 1):
        moves = [move for move in enabled_moves(space.choices(state), space.bound) if move.choice == choice]
        assert moves, f"within '{space.bound}', the search lacks move {number}: {choice}"
        state = space.after(state, moves[0])
    assert state == space.encode(world, used), "the same moves lead the search to another state"


ANNOUNCEMENT = re.compile(r"expect\W+violated")
VIOLATING_STORIES = [name for name, path in scenario_files().items() if ANNOUNCEMENT.search(path.read_text("utf-8"))]
"""A story must announce each violation, or its own test fails. This spares us playing the other stories."""
VIOLATING_VARIANTS = [
    pytest.param(name, mutant, id=f"{name}-{mutant.name}")
    for name in protocols_with_bank()
    for mutant in bank(name)
    if mutant.refutes != "expect"
]


@pytest.mark.parametrize("name", VIOLATING_STORIES)
def test_a_violating_story_is_a_path_of_the_search(name: str):
    performance = load_scenario(name).perform()
    last_step, _ = performance.violations[-1]
    assert_is_a_path(performance.start.cast, list(performance.trace)[: last_step + 1])


@pytest.mark.parametrize(("name", "mutant"), VIOLATING_VARIANTS)
def test_the_run_that_refutes_a_wrong_variant_is_a_path_of_the_search(name: str, mutant: Mutant):
    cast = protocol(name).cast(**mutant.cast, **{mutant.role: mutant.kind})
    stage = Stage(cast, Seeded(1), words_of(cast.protocol))
    with suppress(ScriptError):  # the script is written for the right class, so it may fail after the violation
        TextScript("the story", "", cast, beats=read_beats(mutant.script)).perform(stage)
    last_step, _ = stage.violations[0]
    assert_is_a_path(cast, list(stage.trace)[: last_step + 1])
