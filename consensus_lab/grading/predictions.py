"""Predictions: exercises without programming. A story stops in the middle, and the student predicts how it ends. No
right answer is written down: the test plays the story to its end. A wrong guess is shown nothing of that end, for the
student will try again.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from inspect import unwrap

from consensus_lab.grading.exercise_checks import Finding, NotWritten, answer_to, begin, perform
from consensus_lab.kernel import Cast
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.claims import read_claim
from consensus_lab.scenarios.script_runner import Stage
from consensus_lab.sim import World
from consensus_lab.sim.pickers import Seeded


@dataclass(frozen=True)
class Story:
    """`beginning` is shown; after `ending`, exactly one of `claims` holds. Both are beats, one a line.

    The other fields are for people, and may be left out. `told` says what happens, also what `ending` does to the
    nodes, but not what comes of it. `choices` has words for each claim. `think` is said after a wrong guess.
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
        return translated(self.choices[self.claims.index(claim)]) if self.choices else claim

    @property
    def advice(self) -> str:
        """What to think about after a wrong guess."""
        return translated(self.think) or tr("Go through the story again: what does each node know where it stops?")

    def outcome(self) -> str:
        """The claim that holds in the end. Raises ValueError for a story as a student gets it."""
        if not self.ending:
            raise ValueError("predict how this story ends, and return one of story.claims")
        end = self.play().world
        holding = [claim for claim in self.claims if read_claim(claim).holds(end)]
        assert len(holding) == 1, f"the story '{self.name}' must end in one of its claims, not in {holding}"
        return holding[0]

    def play(self, *, until_it_breaks_off: bool = False) -> Stage:
        """The story on a stage; violations are part of it."""
        stage = begin(self.cast, Seeded(1))
        perform(stage, self.beginning if until_it_breaks_off else f"{self.beginning}\n{self.ending}")
        return stage

    @property
    def without_its_end(self) -> Story:
        """A story whose end a student must predict."""
        return replace(self, ending="")


class Prediction:
    """How will it end? An exercise overrides `foretell`."""

    def foretell(self, story: Story) -> str:
        """Play the story, and look."""
        return story.outcome()


def foretold(prediction: Prediction, story: Story) -> World:
    """Ask for the end of a story, play it, and compare. Returns the last world.

    Raises Refuted for a wrong answer, and NotWritten if there is none yet. Their trace ends where the story breaks off.
    """
    __tracebackhide__ = True
    broken_off, rule = story.play(until_it_breaks_off=True), f"{type(prediction).__name__}.foretell"
    how, steps = translated(story.told) or tr("The story is '{name}'.", name=story.name), tuple(broken_off.steps)
    question = Finding("", how, story.cast, broken_off.picker, steps, rule=rule, given=len(steps))
    is_answered = unwrap(type(prediction).foretell) is not Prediction.foretell
    answer = _answer(prediction, story, question) if is_answered else story.outcome()
    if answer not in story.claims:
        question.because(
            tr(
                "{answer!r} is not a possible answer; the answers are {claims}",
                answer=answer,
                claims=", ".join(map(repr, story.claims)),
            )
        ).refute()
    end = story.play().world
    if not read_claim(answer).holds(end):
        wrong = "'{name}' does not end with '{answer}'. {advice}"
        question.because(tr(wrong, name=story.name, answer=story.in_words(answer), advice=story.advice)).refute()
    return end


def _answer(prediction: Prediction, story: Story, question: Finding) -> str:
    """A dictionary that lacks this story, as `learn` leaves it between two questions, has not answered it yet."""
    __tracebackhide__ = True

    def foretell(asked: Story) -> str:
        try:
            return prediction.foretell(asked)
        except KeyError as error:
            if error.args != (story.name,):
                raise
        missing = tr("not written yet: {rule} has no choice for '{name}'", rule=question.rule, name=story.name)
        raise _NoChoice(missing)

    try:
        return answer_to(foretell, story.without_its_end, question)
    except _NoChoice as missing:
        replace(question, claim=str(missing), kind=NotWritten).refute()


class _NoChoice(BaseException):
    """It is no Exception, so that `answer_to` does not report it as a mistake in the student's code."""
