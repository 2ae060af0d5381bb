"""Random walks after a search that could not finish.

A breadth-first search that ends at a limit has seen only short runs. A walk follows one run to its end, so it often
finds a violation that lies deeper. Walks that find nothing prove nothing, and leave the verdict inconclusive.
"""

import gc
from dataclasses import replace

from consensus_lab.check.claims import Claim
from consensus_lab.check.engine.bounds import Budget, count
from consensus_lab.check.engine.memory import MEGABYTE, SPARE_MEGABYTES
from consensus_lab.check.engine.search import SHORTENING_EVENTS, ProgressCallback, RandomWalks
from consensus_lab.check.explore import Exploration
from consensus_lab.check.liveness import Eventually
from consensus_lab.check.verdict import EVERY_CLAIM, Ruling, Verdict

SHARE_OF_TIME = 0.25
"""The share of a time limit that is meant for the walks."""
MOST_RESERVED_SECONDS = 5.0
"""A search gives up no more than this for the walks' share, because it might still finish in that time."""
USUAL_TURN = 10.0
"""If time is left, the walks may take this many seconds even if their share is smaller."""


def judge_with_walks(
    exploration: Exploration, claim: Claim | Eventually, on_progress: ProgressCallback = None
) -> Verdict:
    """Search, and try random walks if a limit ends the search. Both share the exploration's time limit."""
    # A walk cannot refute a goal, which takes a cycle. And a search by walks needs no further ones.
    if isinstance(claim, Eventually) or isinstance(exploration.order, RandomWalks):
        return exploration.judge(claim, on_progress)

    budget = exploration.budget.started()
    reserved = min(_share_of_walks(budget), MOST_RESERVED_SECONDS)
    verdict = replace(exploration, budget=replace(budget, reserved=reserved)).judge(claim, on_progress)
    return after_walks(replace(exploration, budget=budget), verdict, on_progress)


def after_walks(
    exploration: Exploration,
    verdict: Verdict,
    on_progress: ProgressCallback = None,
    shortening_events: int = SHORTENING_EVENTS,
) -> Verdict:
    """If a limit has ended the search with this verdict, walk within the same bound, and return the verdict on both.

    `shortening_events` steps may be replayed to shorten the run that a walk finds.
    """
    if not _is_worth_walking(verdict):
        return verdict
    try:
        if exploration.budget.memory is not None:
            gc.collect()  # Cycles of references may still hold the memory of the search.
        budget = _budget_of_walks(exploration.budget, verdict)
        if budget is None:
            return replace(verdict, walks="no time was left for random walks")
        walks = RandomWalks(shortening_events=shortening_events)
        walker = replace(exploration, budget=budget, order=walks, reduction=None, engine="python")
        walked = walker.judge(verdict.claim, on_progress)
    except KeyboardInterrupt:
        return replace(verdict, walks="the random walks were interrupted")

    if walked.ruling is Ruling.FALSIFIED:
        outcome = f"a random walk found this run, after the search had ended at {verdict.stopped}"
        return replace(walked, walks=outcome)
    if walked.was_interrupted:
        return replace(verdict, walks="the random walks were interrupted")
    outcome = f"{count(walked.progress.walks, 'random walk')} found no violation either, which proves nothing"
    return replace(verdict, walks=outcome, unjudged=verdict.unjudged + walked.unjudged)


def _share_of_walks(budget: Budget) -> float:
    return SHARE_OF_TIME * (budget.seconds or 0.0)


def _is_worth_walking(verdict: Verdict) -> bool:
    if verdict.ruling is not Ruling.UNDECIDED or verdict.was_interrupted:
        return False
    has_begun = verdict.progress.distinct > 0
    # If a rule has changed a global variable, the walks would begin with its new value, unlike any real run.
    has_changed_globals = any(unjudged.name == EVERY_CLAIM for unjudged in verdict.unjudged)
    return has_begun and not has_changed_globals


def _budget_of_walks(budget: Budget, unfinished: Verdict) -> Budget | None:
    """Return the limits of the walks, or None if the time is up. They count their states from zero."""
    # The walks do not get all the remaining time, because in a replicated log they would take minutes.
    turn = max(_share_of_walks(budget), USUAL_TURN)
    seconds = min(budget.seconds_left(), turn)
    if seconds <= 0:
        return None
    memory = budget.memory
    if memory is not None:
        # Python seldom returns freed memory to the system. The walks reuse it, but would seem to be at the limit.
        memory = max(memory, unfinished.progress.memory / MEGABYTE + SPARE_MEGABYTES)
    return Budget(budget.states, seconds, memory, clock=budget.clock)
