"""Finds the test for a quorum that keeps failing in a project's run without progress.

Such a run has no step that does harm. Its servers try again and again, and often each attempt ends at the same `if`.
We trace the last steps of the run to find it. The condition may be right, and only lack the answers that it counts,
so the report states the fact and shows the values, but blames nothing.
"""

from collections.abc import Callable, Sequence
from itertools import pairwise
from pathlib import Path
from typing import Any, NamedTuple

from consensus_lab.grading.pictures.outline import (
    Focus,
    blocks_the_way,
    calculates,
    feeders_of,
    outline,
    tests_a_quorum,
)
from consensus_lab.grading.pictures.own_code import Statement
from consensus_lab.grading.pictures.paths import PathTracer, Visit
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.comparison import Item, Section
from consensus_lab.sim import WorldStep

LAST_STEPS = 150
LEAST_ATTEMPTS = 2


class _RunTracer(PathTracer):
    most_lines_traced = 6_000
    most_calls_traced = 400_000


class _Attempt(NamedTuple):
    """One evaluation of a condition."""

    condition: Visit
    node: str
    visits: Sequence[Visit]  # of its whole step


def failing_quorum(steps: Sequence[WorldStep], files: Sequence[Path], write: Callable[[Any], str]) -> list[Section]:
    """The sections on a test for a quorum that has stopped a rule every time in the last of these steps, if any has."""
    last_steps = steps[-LAST_STEPS - 1 :]  # The first of them only gives the world to begin with.
    for attempts in _attempts_by_condition(last_steps, _RunTracer(files, write)):
        if len(attempts) < LEAST_ATTEMPTS or not all(blocks_the_way(attempt.condition) for attempt in attempts):
            continue
        latest = attempts[-1]
        if tests_a_quorum(latest.condition, latest.visits):
            return _sections(latest, len(attempts), step_count=len(last_steps) - 1)
    return []


def _attempts_by_condition(steps: Sequence[WorldStep], tracer: PathTracer) -> list[list[_Attempt]]:
    """Take these steps again, and group their conditions, the latest first. Empty if a step cannot be repeated."""
    attempts: dict[Statement, list[_Attempt]] = {}
    for previous, step in pairwise(steps):
        if not step.rule:
            continue
        tracer.forget()
        with tracer.tracing():
            again = previous.world.step(step.choice, step.now)
        if again.outcome != step.outcome or not tracer.is_complete:
            return []
        for visit in tracer.history:
            if visit.is_true is not None and visit.is_in_exercise:
                earlier = attempts.pop(visit.statement, [])  # This moves the condition to the end.
                attempts[visit.statement] = [*earlier, _Attempt(visit, str(step.choice.actor), tracer.history)]
    return list(reversed(attempts.values()))


def _sections(latest: _Attempt, count: int, step_count: int) -> list[Section]:
    condition = latest.condition
    values = {"line": condition.statement.lines[0], "count": count, "steps": step_count}
    if condition.is_true:
        fact = tr("In the last {steps} steps, line {line} ran {count} times, and was always true.", **values)
    else:
        fact = tr("In the last {steps} steps, line {line} ran {count} times, and was never true.", **values)

    shown = [condition, *filter(calculates, feeders_of(condition, latest.visits))]
    heading = tr("The last time that it ran, at {node}", node=latest.node)
    path = outline([visit for visit in latest.visits if visit in shown], heading, Focus(obstacle=condition))
    return [
        Section(tr("A symptom: the servers keep stopping at one condition."), (Item(fact),)),
        Section(path.heading, lines=path.lines),
    ]
