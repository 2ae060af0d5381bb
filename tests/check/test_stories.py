"""A counterexample teaches: the shortest trail, causes next to effects, in sentences, as a trace that replays."""

import re
from dataclasses import replace
from itertools import count
from pathlib import Path

import pytest

from consensus_lab.check import Falsified, explore
from consensus_lab.check.story import Disagreement, causal_order, play
from consensus_lab.check.wrong_variants import Mutant, bank
from consensus_lab.kernel import Links, View, invariant
from consensus_lab.kernel.trace import read
from consensus_lab.protocols.two_phase_commit import cast
from consensus_lab.protocols.two_phase_commit.messages import Begin, VoteRequest
from consensus_lab.protocols.two_phase_commit.teaching.wrong_variants import AbortsAlone
from consensus_lab.scenarios.replay import load_trace, replay
from consensus_lab.sim import Deliver, Submit, Sync
from tests.sim.worlds import gossip

BOUND = {"crashes": 1, "duplicates": 1}
UNSAFE = [mutant for mutant in bank("two-phase-commit") if mutant.search.bound == BOUND]


def falsify(mutant: Mutant) -> Falsified:
    with pytest.raises(Falsified) as refused:
        explore(cast(**mutant.cast, **{mutant.role: mutant.kind}), **BOUND).always()
    return refused.value


@pytest.mark.long
@pytest.mark.parametrize("mutant", UNSAFE, ids=lambda mutant: mutant.name)
def test_every_unsafe_mutant_falls_by_a_causal_trail_of_known_length_that_replays(mutant: Mutant, traces: Path) -> None:
    story = falsify(mutant).verdict.story
    assert story is not None
    assert len(story.trace) == mutant.search.steps
    assert causal_order(story.cast, list(story.trace)) == list(range(len(story.trace)))
    record, recast = load_trace(traces / "refuted.trace")
    replayed = replay(record, recast)
    assert replayed.diverged is None
    assert replayed.changed is None
    assert str(replayed.trace[-1].world.violations()[0]) == story.ending
    assert not any(step.world.violations() for step in replayed.trace[:-1])


def test_the_message_contains_the_claim_the_bound_the_story_and_the_command() -> None:
    with pytest.raises(Falsified) as refused:
        explore(cast(participant=AbortsAlone), crashes=1).always()
    first, *details = str(refused.value).splitlines()
    assert (
        first == "Split decision: p2 decided Abort(T1), but coordinator decided Commit(T1). "
        "This violates AC1 (all decisions are the same)."
    )
    assert "  bound:    1 crash; timers fire at any time" in "\n".join(details)
    assert "The shortest run takes 9 steps:" in details
    assert details[-2].startswith("   9. The coordinator's disk has caught up: it decides Commit(T1) and sends Commit")
    assert details[-1].startswith("Look at it: consensus-lab play ")
    assert re.search(r"refuted\.trace['\"]? --step 9$", details[-1])  # A path with a space is quoted.


def test_a_trace_that_cannot_be_kept_hides_no_story(traces: Path) -> None:
    """In a folder that cannot be written, what a long search has found is told all the same."""
    (traces / "refuted.trace").mkdir(parents=True)
    with pytest.raises(Falsified) as refused:
        explore(cast(participant=AbortsAlone), crashes=1).always()
    *_, last_step, where = str(refused.value).splitlines()
    assert last_step.startswith("   9. ")
    assert where == f"(Its trace could not be saved: {traces / 'refuted.trace'}: Is a directory)"


def test_the_trace_has_a_sentence_before_each_step_and_the_claim_at_its_end(traces: Path) -> None:
    with pytest.raises(Falsified) as refused:
        explore(cast(participant=AbortsAlone), crashes=1).always()
    story = refused.value.verdict.story
    assert story is not None
    record = read((traces / "refuted.trace").read_text(encoding="utf-8"))
    assert [record.captions[index] for index in range(len(story.trace))] == [[text] for text in story.sentences]
    assert record.captions[len(story.trace)] == [story.ending]
    assert record.header.picker == "search"


@pytest.mark.parametrize(
    "text",
    [
        "The coordinator receives Begin(T1) from a client: it sends VoteRequest(T1) to p1 and p2 and sets the timer "
        "VotesOverdue(T1).",
        "p1 receives VoteRequest(T1) from the coordinator: p1 forces Prepared(tx=T1, undo=old, redo=T1) and sets the "
        "timer DecisionOverdue(T1); Yes(T1) to the coordinator waits for its disk.",
        "p2's timer DecisionOverdue(T1) fires: it forces Abort(T1); the decision Abort(T1) waits for its disk.",
        "p2's disk has caught up: it sends Yes(T1) to the coordinator and decides Abort(T1).",
        "The coordinator receives Yes(T1) from p1.",
    ],
)
def test_a_step_is_a_sentence(text: str) -> None:
    with pytest.raises(Falsified) as refused:
        explore(cast(participant=AbortsAlone)).always()
    story = refused.value.verdict.story
    assert story is not None
    assert text in story.sentences


def test_an_effect_follows_on_its_cause_and_no_two_threads_of_the_story_mix() -> None:
    played = cast()
    request = [Deliver("coordinator", node, VoteRequest("T1")) for node in ("p1", "p2")]
    mixed = play(played, [Submit("coordinator", Begin("T1")), *request, Sync("p1"), Sync("p2")])
    assert causal_order(played, mixed) == [0, 1, 3, 2, 4]


def test_a_trail_on_other_links_than_the_protocols_own_is_not_offered_to_the_screen() -> None:
    with pytest.raises(Falsified) as refused:
        explore(cast(participant=AbortsAlone), network="fifo").always()
    assert "It may not replay, because the protocol itself runs on other links" in str(refused.value)
    assert "consensus-lab play" not in str(refused.value)


def test_a_trail_with_a_crash_and_a_reset_plays_in_a_world_of_connections() -> None:
    missed = replace(gossip(2, Links.FIFO), invariants=(nobody_misses_anybody,))
    with pytest.raises(Falsified) as refused:
        explore(missed, resets=1).always()
    story = refused.value.verdict.story
    assert story is not None
    assert [step.choice.verb for step in story.trace] == ["reset", "deliver"]


@invariant("TOGETHER", "nobody has lost a connection")
def nobody_misses_anybody(view: View) -> str | None:
    lost = {address: process.lost for address, process in view.processes.items() if process.lost}  # type: ignore[attr-defined]
    return f"{lost}" if lost else None


def test_a_check_that_needs_data_outside_the_search_is_refused() -> None:
    asked = count()

    @invariant("FICKLE", "it is not asked for the first time")
    def fickle(view: View) -> str | None:
        return None if next(asked) else "it is"

    with pytest.raises(Disagreement, match="anything but its view"):
        explore(cast(1), timeouts=0).always(fickle)
