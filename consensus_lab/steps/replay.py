"""Plays the story of a step on the learner's rule.

The result is a picture and never a verdict, because a rule that does nothing also survives most stories.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path

from consensus_lab.board.deck import Deck, story_narration_of
from consensus_lab.grading.lessons import Lesson
from consensus_lab.kernel import Cast
from consensus_lab.kernel.cast import quoted
from consensus_lab.kernel.trace import BadText, read_parameters
from consensus_lab.language.sentences import translated
from consensus_lab.scenarios.catalogue import recast
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.scenarios.time_limit import rule_limit
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.scenarios.user_modules import load_class
from consensus_lab.sim import Drop
from consensus_lab.steps.files import Step
from consensus_lab.steps.rerun import Rerun, first_violation, rerun
from consensus_lab.turns.files import load_story
from consensus_lab.turns.roles import role_of_class


@dataclass(frozen=True)
class Replay:
    """A story's run on another rule. Its deck ends at the harm or before the error, if there is one."""

    deck: Deck
    first: int  # the first round in which it differs from the story, or 0 if it does not
    harm: str = ""  # the violated invariant, as a sentence in the reader's language
    error: str = ""  # what the rule has raised in the step after the last round, as a sentence


def story_of(name: str) -> Performance:
    """Play a story that a step names. Raises BadInput."""
    story = load_story(name).perform()
    if story.failure:
        raise BadInput(story.failure)
    return story


def replay(lesson: Lesson, step: Step, file: Path) -> Replay | None:
    """Run the step's story on the exercise's class in `file`, which is a learner's exercise.py or a solution.py.

    Returns None if the step has no story to run. Raises BadInput if the file cannot be loaded. This runs the learner's
    code in this process. A rule that never ends is stopped, and counts as an error.
    """
    if not step.exercise or not step.replayed_story:
        return None
    story = story_of(_story_beside(file, lesson, step))
    with rule_limit():
        run = rerun(story, _cast_with(step, story.scenario.cast, file))
    violated = first_violation(run)
    if violated is None:
        harm = ""
        error = translated(str(run.failure)) if run.failure else ""
        if not error:
            run = _without_last_losses(_until_last_decision(run))
    else:
        step_count, violation = violated
        harm = violation.in_words
        error = ""
        run = replace(run, steps=run.steps[:step_count])

    shared = _shared_steps(run, story)
    narration = story_narration_of(story).for_other_rules(shared, step.title)
    deck = Deck(run.start, run.steps, narration)
    first = deck.round_of(shared + 1) if shared < min(len(run.steps), len(story.trace)) else 0
    return Replay(deck, first, harm, error)


def _until_last_decision(run: Rerun) -> Rerun:
    """If the last decision comes after the story's own steps, end the run there.

    What follows are late messages, such as the rejection of an old proposal, which would make a success look like a
    failure.
    """
    decision_counts = [len(run.start.decisions), *(len(step.world.decisions) for step in run.steps)]
    step_count = decision_counts.index(decision_counts[-1])
    return replace(run, steps=run.steps[:step_count]) if step_count > run.guided_count else run


def _without_last_losses(run: Rerun) -> Rerun:
    """Don't end with leftover messages that never arrive, because a success would then look like a failure."""
    steps = list(run.steps)
    while len(steps) > run.guided_count and isinstance(steps[-1].choice, Drop):
        steps.pop()
    return replace(run, steps=steps)


def _story_beside(file: Path, lesson: Lesson, step: Step) -> str:
    """The story to run on the class in `file`. If the lesson brings the story with it, this is the student's copy.

    The student's file imports the copies of the lesson's modules that stand beside it. The story must use the same
    copies, because a message of one copy of a module does not match the rules of another.
    """
    story = Path(step.replayed_story)
    copy = file.with_name(story.name)
    return str(copy) if story.parent == lesson.folder and copy.is_file() else step.replayed_story


def _cast_with(step: Step, cast: Cast, file: Path) -> Cast:
    """The story's cast, in which the class from `file` plays its role. It checks the story's invariants."""
    reference = f"{quoted(str(file.absolute()))}:{step.exercise}"
    role = role_of_class(cast, load_class(reference))
    if role is None:
        raise BadInput(f"{step.exercise} has no role in {step.replayed_story}")
    try:
        changes = dict(read_parameters(step.cast))
    except BadText as error:
        raise BadInput(f"the cast of the step {step.name}: {error}") from None
    changes[role] = reference
    return replace(recast(cast, changes), invariants=cast.invariants, requests=cast.requests)


def _shared_steps(run: Rerun, story: Performance) -> int:
    """The number of steps at the beginning that are the same in both runs, with the same effects."""
    count = 0
    for step, original in zip(run.steps, story.trace, strict=False):
        if (step.choice, step.asked) != (original.choice, original.asked):
            break
        count += 1
    return count
