"""Our ZAB is a refinement of Apache's Zab.tla, but for nine differences, each of which is needed.

What is held against it: every story of the course, walks at random in bad weather, and every schedule of a small bound;
after each step of stories and schedules also what would become of it if any server crashed there. That the mapping
can fail is shown by the bank of mutants.
"""

from collections.abc import Callable, Iterable
from pathlib import Path

import pytest

from consensus_lab.check.wrong_variants import Mutant, bank
from tests.check.models.zab_spec_state import initial
from tests.check.refinement import runs
from tests.check.refinement.abstraction import abstract
from tests.check.refinement.differences import DIFFERENCES
from tests.check.refinement.explaining import Difference, Explanation, explain
from tests.check.refinement.holding import Held, Holder
from tests.check.refinement.page import page
from tests.conftest import REPO

pytestmark = pytest.mark.long

PAGE = REPO / "site" / "pages" / "beside-tla.md"

ACTIONS = {
    "UpdateLeader, FollowLeader", "Timeout", "Restart", "ConnectAndFollowerSendCEPOCH", "LeaderProcessCEPOCH",
    "FollowerProcessNEWEPOCH", "LeaderProcessACKEPOCH", "FollowerProcessNEWLEADER", "LeaderProcessACKLD",
    "FollowerProcessCOMMITLD", "LeaderProcessRequest", "LeaderBroadcastPROPOSE", "FollowerProcessPROPOSE",
    "LeaderProcessACK", "FollowerProcessCOMMIT",
}  # fmt: skip
"""Next of Zab.tla, but for FilterNonexistentMessage, which raises an alarm."""

ORACLE = "who is elected is the oracle's affair there, and the oracle may name anyone"
IN_THE_END = "that something comes to pass is no claim of a step"
NO_AFFAIR_OF_ZAB_TLA = {
    "VotesByAcceptedEpoch": ORACLE,
    "VotesByItsZxidAlone": ORACLE,
    "LeadsOnAlone": IN_THE_END,
    "AsksForASnapshotAndDoesNotCount": IN_THE_END,
    "RefusesAnEpochOlderThanItsLog": "a server that ends itself is one that is down",
}
"""Mutants that take no step but those of Zab.tla and the differences, and why they can be wrong all the same."""


def held(all_of_it: Iterable[Held]) -> list[Held]:
    """All of it explained."""
    seen = list(all_of_it)
    for step in seen:
        assert step.explanation is not None, str(step)
    return seen


@pytest.fixture(scope="module")
def story_steps() -> list[Held]:
    """What the stories of the course come to."""
    holder = Holder()
    stages = [runs.played(story) for story in runs.stories().values()]
    return held(step for stage in stages for step in holder.steps(stage.start, stage.steps, crashes=True))


def test_an_ensemble_that_is_switched_on_is_the_initial_state() -> None:
    assert abstract(runs.ensemble()) == initial(3)


def test_every_step_of_every_story_is_explained_by_every_action_and_difference(story_steps: list[Held]) -> None:
    explanations = [step.explanation or Explanation() for step in story_steps]
    actions = {action for explanation in explanations for action in explanation.actions}
    differences = {difference.name for difference in DIFFERENCES}
    assert actions - differences == ACTIONS
    assert frozenset().union(*(explanation.differences for explanation in explanations)) == differences


def test_so_is_every_step_of_walks_in_bad_weather(first_seed: int, amount) -> None:
    holder = Holder()
    for seed in range(first_seed, first_seed + amount(3, soak=120)):
        start = runs.ensemble(writes=9)
        assert len(held(holder.steps(start, runs.walk(start, seed, steps=300)))) == 300


def test_so_is_every_schedule_by_which_an_ensemble_is_formed() -> None:
    explored = runs.from_discovery()
    assert explored.complete
    assert (len(explored.worlds), len(explored.edges)) == (1_443, 3_282)
    held(Holder().graph(explored))


def test_so_is_every_schedule_by_which_a_request_is_served() -> None:
    for asked in ("n1", "n3"):
        explored = runs.from_broadcast(asked)
        assert explored.complete
        held(Holder().graph(explored))


@pytest.mark.parametrize("difference", DIFFERENCES, ids=lambda difference: difference.name)
def test_each_listed_difference_is_needed_for_some_step(difference: Difference, story_steps: list[Held]) -> None:
    """So no difference stands in the list without need, and whatever takes it is one of our steps."""
    others = [other for other in DIFFERENCES if other is not difference]
    takes_it = (step for step in story_steps if step.explanation and difference.name in step.explanation.differences)
    assert any(explain(step.event, others) is None for step in takes_it)


@pytest.mark.soak(
    in_ci=[
        "VotesByItsZxidAlone",
        "CountsOnItsLastZxid",
        "EntersItsEpochAtOnce",
        "CutsNobodysLog",
        "EntersTheEpochWhenUpToDate",
        "DeliversWhatItLogs",
        "LogsWithoutForcing",
    ],
    covering="each phase, both roles, and a mistake that the specification allows",
)
@pytest.mark.parametrize("mutant", bank("zab"), ids=lambda mutant: mutant.name)
def test_a_wrong_answer_takes_a_step_that_the_specification_forbids(mutant: Mutant) -> None:
    stage = runs.played(runs.story_of(mutant), to_the_end=False)
    strays = any(step.explanation is None for step in Holder().steps(stage.start, stage.steps, crashes=True))
    assert strays is (mutant.name not in NO_AFFAIR_OF_ZAB_TLA), mutant.wrong


def test_the_page_lists_the_actions_of_each_rule(story_steps: list[Held], golden: Callable[[Path, str], None]) -> None:
    """The whole mapping, and the whole list; `pytest --record` writes the page anew."""
    golden(PAGE, page(PAGE.read_text("utf-8"), story_steps))
