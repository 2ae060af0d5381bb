"""Checks all claims after every change, but evaluates a claim again only if something that it reads has changed.

A claim is a function of what it reads: fields of processes, journals, and facts about the run such as the number of
faults. `RecordedView` notes what that is while the claim runs, so nobody has to declare it. A summary that several
claims use (`kernel.summary`) is a question of its own. A claim that uses it depends only on its value, so the claim is
not asked again when the summary changes from one value to an equal one.

All that any question reads of a run is kept as one integer, the `key` of the run. It has 24 bits for each thing that is
read: a number for its present value, equal for equal values. An event adds a difference to the key, and that difference
is remembered for the change from one `Observation` of a node to the next. A question cuts its own part out of the key
with a mask, and looks up its answer there. So the claims of Paxos take a third of the fuzzer's time. Asked after every
step of a `World`, they take seven eighths.

A claim may read something new at any time. That raises `NewRead`. Then a new key is made, and all claims are asked
again.

The fuzzer notes which fields of a process a claim reads, by showing it a recording subclass. A claim that may compare
`type(process)` sees the real process, and counts as one that reads all fields. A search must prove claims, so there
every claim does: see `engine.observed_state`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from consensus_lab.check.incremental.index import ASPECTS, ClaimIndex
from consensus_lab.check.incremental.observed import Numbered, Observation, ObservedNode, ObservedRun
from consensus_lab.check.incremental.questions import (
    Answer,
    Aspect,
    Question,
)
from consensus_lab.check.incremental.recorded_view import RecordedView
from consensus_lab.kernel import Address, Decision, Violation
from consensus_lab.kernel.invariant import Commute, Unseen
from consensus_lab.language.bad_input import BadInput

__all__ = ["ClaimFailed", "ClaimIndex", "ClaimMonitor", "NewRead"]


class NewRead(BaseException):
    """A question read something for the first time: rebuild the index, and ask again."""


class ClaimFailed(Exception):
    """A claim does not hold. `repaired`: for a claim about the end, after how many choices all faults were repaired."""

    def __init__(self, violation: Violation, repaired: int | None = None) -> None:
        super().__init__(str(violation))
        self.violation = violation
        self.repaired = repaired


class ClaimMonitor:
    """Keeps the key of one run, and asks the questions whose part of it has changed.

    With `postpones`, the claims that the cast's service calls lasting are asked only by `check_postponed`. Such a claim
    stays refuted once it is, so one look at the end of a run finds out whether it ever was, though not when.
    """

    def __init__(self, run: ObservedRun, index: ClaimIndex, *, postpones: bool = False) -> None:
        self._postpones = postpones
        self.run = run
        self.index = index
        self._is_ending = False
        self._begin()

    def _begin(self) -> None:
        """Make the key of the run as it is now. All claims are to be asked."""
        run, index = self.run, self.index
        self.asked = index.urgent if self._postpones else index.always  # the questions that count now, as bits
        self.stale = self.asked  # the questions that see something new, as bits
        self.missing: dict[int, Violation] = {}  # claims about the end that do not hold now, by place
        numbers = run.aspect_numbers()
        self.was_at_rest = bool(numbers[ASPECTS.index("at_rest")])
        self._answers: list[Answer | None] = [None] * len(index.questions)
        self._observed = {me: self._observe(state, run.journals[me]) for me, state in run.states.items()}
        self.key = sum(observation.key for observation in self._observed.values())
        self.key += sum(index.aspects[aspect].unit * number for aspect, number in zip(ASPECTS, numbers, strict=True))

    def _observe(self, state: ObservedNode, journal: Numbered) -> Observation:
        return state.observations.get(journal.number) or self.index.observe(state, journal.number)

    # -- what has changed ---------------------------------------------------------------------------------------------

    def node_changed(self, me: Address, state: ObservedNode, journal: Numbered) -> None:
        """An event has happened to this node."""
        after = state.observations.get(journal.number) or self.index.observe(state, journal.number)
        before = self._observed[me]
        if after is not before:
            self._observed[me] = after
            stale, difference = before.changes.get(after) or self.index.change(me, before, after)
            self.stale |= stale
            self.key += difference

    def aspect_changed(self, aspect: Aspect, difference: int) -> None:
        """The number of this fact has changed."""
        unit, readers = self.index.aspects[aspect]
        self.key += unit * difference
        self.stale |= readers

    def aspects_changed(self, before: tuple[int, ...], after: tuple[int, ...]) -> None:
        """The numbers of all aspects have changed, in the order of ASPECTS."""
        if before != after:
            for aspect, old, new in zip(ASPECTS, before, after, strict=True):
                if old != new:
                    self.aspect_changed(aspect, new - old)

    def faults_injected(self, more: int) -> None:
        """Faults are about to be added to those of the run."""
        if not self.run.faults:
            self.aspect_changed("undisturbed", -1)
        self.aspect_changed("faults", more)

    def expect_the_end(self) -> None:
        """From now on ask the claims about the end, too."""
        self._is_ending = True
        self._ask_also(self.index.final)

    def _ask_also(self, questions: int) -> None:
        self.stale |= questions & ~self.asked
        self.asked |= questions

    def unfulfilled(self) -> Violation | None:
        """The first claim about the end that does not hold now. They are not asked again until the next call."""
        self.expect_the_end()
        self.check()
        self._is_ending = False
        self.asked = self.index.urgent if self._postpones else self.index.always
        return self.missing[min(self.missing)] if self.missing else None

    def check_postponed(self) -> None:
        """Ask the lasting claims now, and from now on."""
        self._postpones = False
        self._ask_also(self.index.always)
        self.check()

    # -- what is asked ------------------------------------------------------------------------------------------------

    def check(self) -> None:
        """Ask every question that sees something new. Raises ClaimFailed for a claim that must always hold.

        A run has all that a `View` has. Raises BadInput for a claim that reads more.
        """
        at_rest = self.run.at_rest
        if at_rest is not self.was_at_rest:
            self.was_at_rest = at_rest
            self.aspect_changed("at_rest", 1 if at_rest else -1)
        try:
            self.ask()
        except NewRead:
            self._begin_again()
        except Unseen as unseen:
            raise BadInput(f"not judged: {unseen.sentence}") from None

    def _begin_again(self) -> None:
        """A claim has read something new, which has no place in the key."""
        self.index.rebuild()
        self.run.forget_observations()
        self._begin()
        if self._is_ending:
            self.expect_the_end()
        self.check()

    def ask(self) -> None:
        """Like `check`, for a caller that reports itself to `aspect_changed` whether the run is at rest."""
        index, answers = self.index, self._answers
        questions, claims, key, stale = index.questions, index.claims, self.key, self.stale & self.asked
        self.stale ^= stale
        while stale:
            lowest = stale & -stale
            stale ^= lowest
            place = lowest.bit_length() - 1  # summaries come first, each before the questions that use it
            question, before = questions[place], answers[place]
            part = key & question.mask
            answer = question.answers.get(part) or self._ask(question, part)
            if answer is not before:
                answers[place] = answer
                if place < claims:
                    unit, readers = index.summary_fields[place]
                    key += unit * (answer.number - before.number if before else answer.number)
                    stale |= readers & self.asked
                elif place >= index.at_the_end:
                    self._note_missing(place, answer.value)
                elif answer.value is not None:
                    raise ClaimFailed(answer.value)
        self.key = key

    def _note_missing(self, place: int, violation: Violation | None) -> None:
        if violation is None:
            self.missing.pop(place, None)
        else:
            self.missing[place] = violation

    def _ask(self, question: Question, part: int) -> Answer:
        answer = self._answer(question)
        if question.reads_more:
            raise NewRead
        self.index.answers += 1
        if not answer.may_change:
            question.answers[part] = answer
        return answer

    def _answer(self, question: Question) -> Answer:
        before, self.index.asked = self.index.asked, question
        try:
            return question.answer(RecordedView(self, question))
        finally:
            self.index.asked = before

    def chronicle_up_to(self, commute: Commute) -> Sequence[Decision]:
        """For `RecordedView`. A run has the whole order."""
        return self.run.chronicle

    def value(self, summary: Question) -> Any:
        """The value of a summary for the question that uses it. It was asked before, unless it is new."""
        known = self._answers[summary.place] if summary.place >= 0 and self.asked >> summary.place & 1 else None
        return (known or self._answer(summary)).value
