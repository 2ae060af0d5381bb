"""Every state that random story steps reach in the course's protocols is among the states of the search.

These casts are too large for the exhaustive walk. `test_agreement` follows the search's own moves, so it cannot notice
a kind of step that the search lacks. These runs take their steps from the simulator instead.
"""

import ast
from collections import Counter
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from random import Random

import pytest

from consensus_lab.check.engine.state_space import Space
from consensus_lab.kernel import Cast, Links
from consensus_lab.protocols import paxos, three_phase_commit, two_phase_commit
from consensus_lab.sim import Choice, World
from consensus_lab.sim.reading import USAGE
from tests.check.equivalence import story_steps
from tests.check.equivalence.searches import breadth_first_states, exploration_of
from tests.check.equivalence.story_steps import CHANGES_THE_CAST, COUNTED, FREE, ONLY_TIMING, Limits, steps_within

LONGEST_STORY = 30


def test_every_verb_of_a_story_is_classified():
    """For a new verb, teach the search its step, and add it to `story_steps`."""
    assert sorted(USAGE) == sorted([*COUNTED, *FREE, *ONLY_TIMING, *CHANGES_THE_CAST])


def test_no_verb_has_a_form_that_the_walk_does_not_know():
    """A new option of a verb is a new step, too."""
    forms = {verb: usage for verb, usage in USAGE.items() if "[" in usage or ", or " in usage}
    assert forms == {
        "crash": "crash NODE [keeping COUNT] [torn] [reaching NODE ..., or nobody, or losing NODE:PLACE ...]",
        "heal": "heal FROM -> TO, or heal all",
        "partition": "partition NODE ... | NODE ... [| ...]",
        "pause": "pause NODE [holding NODE:PLACE ...]",  # It delays messages, or loses them as a crash may.
        "sync": "sync NODE [only COUNT]",
    }


@pytest.mark.parametrize("module", ["story_steps.py", "walk.py", "generated.py"])
def test_the_walk_imports_nothing_of_the_checker(module: str):
    source = Path(story_steps.__file__).with_name(module).read_text("utf-8")
    imported = {node.module or "" for node in ast.walk(ast.parse(source)) if isinstance(node, ast.ImportFrom)}
    our_layers = {name.split(".")[1] for name in imported if name.startswith("consensus_lab.")}
    assert our_layers <= {"kernel", "sim"}


def on_connections(cast: Cast) -> Cast:
    return replace(cast, links=Links.FIFO)


CASES: dict[str, tuple[Callable[[], Cast], Limits]] = {
    "2pc-crash": (lambda: two_phase_commit.cast(2), Limits(crashes=1, wipes=1, timeouts=1, timers="late")),
    "2pc-links": (lambda: two_phase_commit.cast(1), Limits(cuts=2, losses=1, duplicates=1, timeouts=1, timers="late")),
    "2pc-fifo": (lambda: on_connections(two_phase_commit.cast(1)), Limits(crashes=1, cuts=1, resets=1, timeouts=1)),
    "3pc": (lambda: three_phase_commit.cast(2, variant="termination"), Limits(crashes=1, timeouts=1, timers="late")),
    "paxos": (lambda: paxos.cast(proposers=1, acceptors=2), Limits(crashes=1)),
}


def weight_of(choice: Choice) -> float:
    """Faults are rare, or a run would use all of them up in its first steps."""
    return 0.15 if choice.fault else 1


@pytest.mark.long
@pytest.mark.parametrize("name", CASES)
def test_random_stories_stay_among_the_states_of_the_search(name: str, first_seed: int, amount: Callable[..., int]):
    make_cast, limits = CASES[name]
    cast = make_cast()
    space = Space(cast, exploration_of(cast, limits).bound)
    states = breadth_first_states(space)
    for seed in range(first_seed, first_seed + amount(60, soak=3_000)):
        random = Random(seed)
        world = World.of(cast)
        used: Counter[str] = Counter()
        story = ""
        for _ in range(LONGEST_STORY):
            steps = list(steps_within(limits, used, world))
            if not steps:
                break
            ((choice, used),) = random.choices(steps, [weight_of(choice) for choice, _ in steps])
            world = world.take(choice)
            story += f"\n{choice}"
            is_searched = space.encode(world, used) in states
            assert is_searched, f"the search lacks the end of{story}"
