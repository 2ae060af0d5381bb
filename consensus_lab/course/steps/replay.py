"""Plays the story of a step on the learner's rule.

The result is a picture and never a verdict, because a rule that does nothing also survives most stories. For the same
reason, a screen shows a run without harm only after the rule has passed its tests.
"""

from dataclasses import dataclass, replace
from pathlib import Path

from consensus_lab.board.deck import Deck, StoryNarration, story_narration_of
from consensus_lab.course.steps.files import CourseStep
from consensus_lab.course.steps.rerun import Rerun, first_violation, rerun, unmet_goals
from consensus_lab.course.turns.files import load_story
from consensus_lab.course.turns.roles import RunsInnerCode, role_of_class
from consensus_lab.grading.admission import remedies_for
from consensus_lab.grading.lessons import Lesson
from consensus_lab.kernel import Cast
from consensus_lab.kernel.cast import quoted
from consensus_lab.kernel.python_errors import error_text
from consensus_lab.kernel.trace import BadText, read_parameters
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.narrator.events import content_of, is_heartbeat
from consensus_lab.plugins.catalogue import recast
from consensus_lab.plugins.descriptor import descriptor_of
from consensus_lab.scenarios.claims import read_claim
from consensus_lab.scenarios.narration import AS_A_BRANCH, Fold
from consensus_lab.scenarios.scenario import Performance
from consensus_lab.scenarios.script_runner import CannotStart
from consensus_lab.sim import Deliver, Drop, RuleFailed, Sync, World
from consensus_lab.user_code.time_limit import rule_limit
from consensus_lab.user_code.user_modules import load_class


@dataclass(frozen=True)
class Replay:
    """A story's run on another rule. Its deck ends at the harm or before the error, if there is one."""

    deck: Deck
    first: int  # the first round in which it differs from the story, or 0 if it does not
    harm: str = ""  # the violated invariant, as a sentence in the reader's language
    error: str = ""  # what the rule has raised in the step after the last round, as a sentence
    is_stuck: bool = False  # whether the story's harm is a stall, and this run has not got past it either

    @property
    def shows_harm(self) -> bool:
        """Whether this run may be shown for a rule that has failed a test. Without a step, it would explain nothing."""
        return bool(self.deck.steps) and (bool(self.harm) or self.is_stuck)

    @property
    def harm_in_words(self) -> str:
        """The violated invariant or the stall, as a sentence. Empty if the run has neither."""
        if self.is_stuck:
            return tr("With your rule, the story does not get past the point where it was stuck.")
        return self.harm


class Unrepeatable(BadInput):
    """The rule acts differently each time that it runs, so its run cannot be drawn. That is no mistake of the rule."""


def story_of(name: str) -> Performance:
    """Play a story that a step names. Raises BadInput."""
    story = load_story(name).perform()
    if story.failure:
        raise BadInput(story.failure)
    return story


def replay(lesson: Lesson, step: CourseStep, file: Path) -> Replay | None:
    """Run the step's story on the exercise's class in `file`, which is a learner's exercise.py or a solution.py.

    Returns None if the step has no story to run. Raises Unrepeatable, or BadInput if the file cannot be loaded. This
    runs the learner's code in this process. A rule that never ends is stopped, and counts as an error.
    """
    if not step.exercise or not step.replayed_story:
        return None
    story = story_of(_story_beside(file, lesson, step))
    try:
        with rule_limit():
            cast = cast_with(step, story.scenario.cast, file)
            run = rerun(story, cast)
    except CannotStart as failure:  # A recipe runs up to its first request when its client starts.
        narration = story_narration_of(story).for_other_rules(0, step.title)
        return Replay(
            Deck(story.start, (), narration),
            0,
            error=_remedy_for(lesson, step, file) or _error_in_words(failure.__cause__),
        )

    harm = ""
    error = ""
    if violated := first_violation(run):
        step_count, violation = violated
        harm = violation.in_words
        run = replace(run, steps=run.steps[:step_count])
    elif run.failure:
        error = _remedy_for(lesson, step, file) or _error_in_words(run.failure)
    elif descriptor_of(cast).inner_roles:  # After one recipe's end, another may still be busy.
        run = _until_last_change(run)
    else:
        run = _without_last_losses(_until_last_decision(run))

    shared = _shared_steps(run, story)
    narration = _narration_of(run, story, shared, step.title)
    is_stuck = False
    if not (harm or error):
        is_stuck = _is_about_a_stall(step, story) and not read_claim(step.goal).holds(run.world)
        closing_lines = _closing_lines(step, story, run.world, is_stuck=is_stuck)
        narration = narration._replace(captions={len(run.steps): closing_lines})
    deck = Deck(run.start, run.steps, narration)
    first = deck.round_of(shared + 1) if shared < min(len(run.steps), len(story.trace)) else 0
    return Replay(deck, first, harm, error, is_stuck)


def _remedy_for(lesson: Lesson, step: CourseStep, file: Path) -> str:
    """A skipped constructor or a hidden helper raises an error that would only mislead, so its remedy is shown."""
    rules = [rule for exercise in lesson.exercises if exercise.name == step.exercise for rule in exercise.rules]
    if not rules:
        return ""  # This class is joined from several, which have been admitted.
    return remedies_for(load_class(f"{quoted(str(file.absolute()))}:{step.exercise}"), rules).alone


def _error_in_words(failure: BaseException | None) -> str:
    """Say what a rule has raised, or raise Unrepeatable.

    The rules of a node with inner roles are the simulator's, so we don't name those.
    """
    if failure is not None and getattr(failure.__cause__, "is_unrepeatable", False):
        sentence = (
            "There is no run to show, because your code acts differently each time that it runs, for example "
            "because it reads a clock."
        )
        raise Unrepeatable(tr(sentence))
    if not isinstance(failure, RuleFailed) or not isinstance(failure.process, RunsInnerCode) or not failure.__cause__:
        return translated(str(failure))
    error = failure.__cause__
    what = f"{type(error).__name__}: {translated(error_text(error))}"
    return tr("The run stops here, because the code in {node} raised {error}", node=failure.node, error=what)


def _narration_of(run: Rerun, story: Performance, shared: int, title: str) -> StoryNarration:
    """The story's narration without its author's words. A round still ends wherever one of those has stood."""
    original = story_narration_of(story)
    narration = original.for_other_rules(shared, title)
    boundaries = {*original.captions, *original.polls, *original.folds, original.highlighted or 0}
    folds = dict(narration.folds)
    if descriptor_of(run.start.cast).inner_roles:
        # Programs keep in step with the story, so its rounds fit to the end. They mostly begin to differ at an answer,
        # which must stay in the round of its request.
        del folds[shared]
        folds[run.guided_count] = Fold(detail=AS_A_BRANCH)
        boundaries = {run.cursors[cursor] for cursor in boundaries if cursor < len(run.cursors)}
    else:
        boundaries = {cursor for cursor in boundaries if cursor < shared}
    for cursor in sorted(boundaries):
        latest = max((start for start in folds if start <= cursor), default=0)
        folds.setdefault(cursor, Fold(detail=folds.get(latest, Fold()).detail))
    return narration._replace(folds=folds)


def _is_about_a_stall(step: CourseStep, story: Performance) -> bool:
    """Whether the harm in this story is that the step's goal is never reached."""
    return bool(step.goal) and not (step.replay or step.harmless or story.violations)


def _closing_lines(step: CourseStep, story: Performance, end: World, *, is_stuck: bool) -> list[str]:
    """Say how a run without a violation compares with the story's harm. These lines are only about this one run."""
    unfinished = unmet_goals(end) if descriptor_of(end.cast).inner_roles else ()
    if _is_about_a_stall(step, story) and not is_stuck:
        return [tr("This time, the run gets past the point where it was stuck.")]
    lines = [tr("The run is not past the point where it was stuck.")] if is_stuck else []
    if story.violations:
        _, violation = story.violations[0]
        lines.append(tr("This has held throughout the run: {claim}.", claim=translated(violation.invariant.sentence)))
    if unfinished:
        waiting, _, _ = unfinished[0].witness.partition(" (line ")  # The step's editor does not show the whole file.
        lines.append(tr("At the end, {waiting}.", waiting=translated(waiting)))
    return lines


def _until_last_decision(run: Rerun) -> Rerun:
    """If the last decision comes after the story's own steps, end the run there.

    What follows are late messages, such as the rejection of an old proposal, which would make a success look like a
    failure.
    """
    decision_counts = [len(run.start.decisions), *(len(step.world.decisions) for step in run.steps)]
    step_count = decision_counts.index(decision_counts[-1])
    return replace(run, steps=run.steps[:step_count]) if step_count > run.guided_count else run


def _until_last_change(run: Rerun) -> Rerun:
    """Don't end with timers and lost messages that change nothing, such as the retries of a client that is cut off."""
    steps = list(run.steps)
    while len(steps) > max(run.guided_count, 1):
        before, last = steps[-2:]
        is_from_another = isinstance(last.choice, Deliver) and last.choice.sender != last.choice.to
        is_news = isinstance(last.choice, Sync) or (is_from_another and not is_heartbeat(content_of(last.choice)))
        has_decided = len(last.world.decisions) > len(before.world.decisions)
        if is_news or has_decided or _inner_states(last.world) != _inner_states(before.world):
            break
        steps.pop()
    return replace(run, steps=steps)


def _without_last_losses(run: Rerun) -> Rerun:
    """Don't end with leftover messages that never arrive, because a success would then look like a failure."""
    steps = list(run.steps)
    while len(steps) > run.guided_count and isinstance(steps[-1].choice, Drop):
        steps.pop()
    return replace(run, steps=steps)


def _story_beside(file: Path, lesson: Lesson, step: CourseStep) -> str:
    """The story to run on the class in `file`. If the lesson brings the story with it, this is the student's copy.

    The student's file imports the copies of the lesson's modules that stand beside it. The story must use the same
    copies, because a message of one copy of a module does not match the rules of another.
    """
    story = Path(step.replayed_story)
    copy = file.with_name(story.name)
    return str(copy) if story.parent == lesson.folder and copy.is_file() else step.replayed_story


def cast_with(step: CourseStep, cast: Cast, file: Path) -> Cast:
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
        if _inner_states(step.world) != _inner_states(original.world):
            break
        count += 1
    return count


def _inner_states(world: World) -> list[object]:
    """A part can change its node without any effect outside, as when it keeps a znode that it should delete."""
    return [process.known_state() for process in world.processes.values() if isinstance(process, RunsInnerCode)]
