"""Predictions are exercises without programming. A story stops in the middle, and the student predicts how it ends.

The right answer is not written down anywhere: the test plays the story to its end. After a wrong guess the student is
shown nothing of that end, because the student will try again.
"""

import traceback
from collections.abc import Callable
from dataclasses import dataclass, replace
from inspect import unwrap

from consensus_lab.grading.exercise_checks import begin, perform
from consensus_lab.grading.findings import Finding, NeverEnds, NotWritten
from consensus_lab.kernel import Cast
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.kernel.python_errors import explained
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.claims import read_claim
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import World
from consensus_lab.sim.pickers import Seeded


@dataclass(frozen=True)
class Story:
    """`beginning` is shown; after `ending`, exactly one of `claims` holds. Both are beats, one a line.

    A story is a scripted run that stops in the middle, so that a student can predict its end. A beat is a line of the
    script, such as "crash p1". A claim is a possible outcome, such as "p2 committed".

    The remaining fields are optional texts for the student. `told` describes the events, including those of `ending`,
    but not their outcome. `choices` has a sentence for each claim. `think` is a hint that is shown after a wrong guess.
    """

    name: str
    cast: Cast
    beginning: str
    ending: str
    claims: tuple[str, ...]
    told: str = ""
    question: str = ""
    choices: tuple[str, ...] = ()
    think: str = ""

    def in_words(self, claim: str) -> str:
        """One of the claims in the reader's language."""
        if not self.choices:
            return claim
        return translated(self.choices[self.claims.index(claim)])

    @property
    def advice(self) -> str:
        """What to think about after a wrong guess."""
        return translated(self.think) or tr(
            "Go through the story again: what does each node know at the point where the story stops?"
        )

    def outcome(self) -> str:
        """Play the story, and return the claim that holds at its end.

        Raises ValueError for the copy that a student's code gets, from which the ending was removed.
        """
        if not self.ending:
            raise ValueError("predict how this story ends, and return one of story.claims")
        last_world = self.play().world
        holding = [claim for claim in self.claims if read_claim(claim).holds(last_world)]
        assert len(holding) == 1, f"the story '{self.name}' must end in one of its claims, not in {holding}"
        return holding[0]

    def play(self, *, until_it_breaks_off: bool = False) -> Stage:
        """Simulate the whole story, or only its beginning. A violated invariant does not stop it."""
        stage = begin(self.cast, Seeded(1))
        beats = self.beginning if until_it_breaks_off else f"{self.beginning}\n{self.ending}"
        perform(stage, beats)
        return stage

    @property
    def without_its_end(self) -> Story:
        """The copy of this story that a student's code gets. It lacks the ending, so it cannot be played to its end."""
        return replace(self, ending="")


class Prediction:
    """How will it end? An exercise overrides `foretell`."""

    def foretell(self, story: Story) -> str:
        """Play the story, and look."""
        return story.outcome()


def foretold(prediction: Prediction, story: Story) -> World:
    """Ask the student's class how a story ends, and check the answer by playing the story. Returns the final state.

    Raises Refuted for a wrong answer, and NotWritten if there is none yet. The trace of such a failure has only the
    story's beginning, so that it does not reveal the answer.
    """
    __tracebackhide__ = True
    beginning = story.play(until_it_breaks_off=True)
    steps = tuple(beginning.steps)
    rule = f"{type(prediction).__name__}.foretell"
    summary = translated(story.told) or tr("The story is '{name}'.", name=story.name)
    # This describes a possible failure. Its reason, the `claim`, is filled in below if the answer is wrong.
    # Its method `refute` raises the failure.
    finding = Finding(
        claim="", how=summary, cast=story.cast, picker=beginning.picker, steps=steps, rule=rule, given=len(steps)
    )

    # A student's method gets the story without its end. The library's own method needs the end, in order to play it.
    is_overridden = unwrap(type(prediction).foretell) is not Prediction.foretell
    answer = answer_to(prediction.foretell, story.without_its_end, finding) if is_overridden else story.outcome()
    if answer not in story.claims:
        claims = ", ".join(map(repr, story.claims))
        reason = tr("{answer!r} is not a possible answer; the answers are {claims}", answer=answer, claims=claims)
        finding.because(reason).refute()

    last_world = story.play().world
    if not read_claim(answer).holds(last_world):
        guess = story.in_words(answer)
        reason = tr(
            "'{name}' does not end with '{answer}'. {advice}", name=story.name, answer=guess, advice=story.advice
        )
        finding.because(reason).refute()
    return last_world


def answer_to[Puzzle](method: Callable[[Puzzle], object], puzzle: Puzzle, finding: Finding) -> str:
    """Call a student's method with a story to predict or a game to win, and return the text that it answers.

    Raises Refuted if the method raises an error or does not return text, and NotWritten if it is not written yet. The
    message is made from `finding`.
    """
    __tracebackhide__ = True
    # Below, `because` copies the finding with a reason, and `refute` raises it as an exception of its `kind`.
    name = finding.rule.rpartition(".")[2]  # the method's name, without its class
    try:
        answer = method(puzzle)
    except NotImplementedError as error:
        finding.unwritten(error).refute()
    except (Exception, SystemExit, TimeLimit) as error:
        # `learn` stores the student's choices in a dictionary, by the story's name. A missing key is no choice yet.
        if isinstance(error, KeyError) and isinstance(puzzle, Story) and error.args == (puzzle.name,):
            reason = tr("not written yet: {rule} has no choice for '{name}'", rule=finding.rule, name=puzzle.name)
            question = tr("{rule} has no choice for '{name}'", rule=finding.rule, name=puzzle.name)
            replace(finding, claim=reason, question=question, unwritten_rule=finding.rule, kind=NotWritten).refute()
        where = _place_in_method(error, name)
        reason = tr(
            "{name} raised {kind}: {error}{where}", name=name, kind=type(error).__name__, error=error, where=where
        )
        failure_type = NeverEnds if isinstance(error, TimeLimit) else finding.kind
        replace(finding.because(explained(reason, error)), kind=failure_type).refute()
    if not isinstance(answer, str):
        finding.because(tr("{name} must answer with text, not with {answer!r}", name=name, answer=answer)).refute()
    return answer


def _place_in_method(error: BaseException, method_name: str) -> str:
    """The file and line at which an error left the method of this name, in parentheses. Empty if it did not."""
    for frame in reversed(traceback.extract_tb(error.__traceback__)):
        if frame.name == method_name:
            return f" ({frame.filename}, line {frame.lineno})"
    return ""
