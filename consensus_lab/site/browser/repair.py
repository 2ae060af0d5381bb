"""Judges whether the harm of a story is gone, after `course.steps.rerun` has repeated its faults under edited rules.

The verdict is about that one run, and says so. Only a search (`edit_verdict.py`) judges other schedules.
"""

from collections.abc import Sequence
from typing import Literal, NamedTuple

from consensus_lab.course.steps.rerun import Rerun, first_violation
from consensus_lab.kernel import Violation
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Names
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.sim import Choice, World

MOST_NAMED = 3
"""A verdict names at most this many of the faults that could not happen again."""


class RepairOutcome(NamedTuple):
    """Whether the harm is gone. `step_count` is the number of steps up to the picture that shows it."""

    ruling: Literal["gone", "remains", "open"]
    headline: str
    details: list[str]  # the finding, and then what limits it
    step_count: int


def shows_harm(story: Performance, has_faulty_rule: bool) -> bool:
    """Whether a story violates an invariant, or ends with a goal unmet because of a faulty rule."""
    return bool(story.violations) or (has_faulty_rule and story.end.quiet and bool(_unmet_goals(story.end)))


def _unmet_goals(world: World) -> tuple[Violation, ...]:
    return world.violations(world.cast.eventually) if world.cast.eventually else ()


def verdict_on(run: Rerun, story: Performance) -> RepairOutcome:
    """Judge a rerun in which no rule has failed."""
    violated = first_violation(run)
    if violated is not None:
        step_count, violation = violated
        is_storys_harm = violation.invariant.name in _violated_in(story)
        headline = (
            tr("The harm is still there.") if is_storys_harm else tr("Your rule causes a different kind of harm.")
        )
        return RepairOutcome("remains", headline, [violation.in_words], step_count)

    step_count = len(run.steps)
    if story.violations:
        finding = tr(
            "The story violates {claims}. With your rule, none of the story's invariants is violated in these "
            "{count} steps.",
            claims=Names(_violated_in(story)),
            count=step_count,
        )
    elif unmet_goals := _unmet_goals(run.world):
        if run.world.quiet:
            return RepairOutcome("remains", tr("The harm is still there."), [unmet_goals[0].in_words], step_count)
        headline = tr("Not judged: the run has neither reached its goal nor ended.")
        return RepairOutcome("open", headline, [tr("Continue to see what follows.")], step_count)
    else:
        finding = tr("The story gets stuck. With your rule, the run reaches its goal, and violates no invariant.")

    details = [finding, _faults_in_words(run.fault_count, run.missed_faults)]
    if story.violations:
        details.append(tr("Progress was not judged, and even a rule that does nothing may preserve the invariants."))
    details.append(tr("One run is not a proof. “Check every schedule” tries others."))
    return RepairOutcome("gone", tr("The harm is gone in this run."), details, step_count)


def _violated_in(story: Performance) -> list[str]:
    return [violation.invariant.name for _, violation in story.violations]


def _faults_in_words(fault_count: int, missed_faults: Sequence[Choice]) -> str:
    """Say which of the story's faults have happened again."""
    if fault_count == 0:
        return tr("The story's steps were repeated as far as your rule allows.")
    if not missed_faults:
        return tr("Every fault of the story happened again.")
    # The fields of a message would only make the list long.
    names = list(dict.fromkeys(str(fault).partition("(")[0] for fault in missed_faults))
    if len(names) > MOST_NAMED:
        names = [*names[:MOST_NAMED], "…"]
    return tr(
        "Faults from the story that happened again: {repeated} of {count}. With your rule, these could not happen: "
        "{faults}.",
        repeated=fault_count - len(missed_faults),
        count=fault_count,
        faults="; ".join(names),
    )
