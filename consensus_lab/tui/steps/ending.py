"""What a lesson's ending says about the learner's rules, and which ways lead on from there. It needs no screen."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Literal, NamedTuple

from consensus_lab.board.terminal import Span
from consensus_lab.grading.lessons import Lesson
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.time_limit import time_limit
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.steps.files import Step
from consensus_lab.steps.methods import blocking_flaw, hand_in_notice, is_as_given, is_unwritten
from consensus_lab.steps.own_rules import board_for, offer_of_name
from consensus_lab.steps.path import has_steps, is_optional, lesson_after, side_lessons, system_for
from consensus_lab.steps.story_board import written_step
from consensus_lab.tui.steps.progress import has_rule
from consensus_lab.tui.steps.walk import Walk

LOADING_SECONDS = 5
"""The processor time that the learner's file may take to load."""
RuleState = Literal["passed", "failed", "untested", "broken", "unchanged", "unwritten"]


class Choice(NamedTuple):
    """One of the things that the ending offers."""

    text: str
    action: str


class Ending:
    """The ending as the learner's folder is now. It runs no tests, and reads only their stored verdicts."""

    def __init__(self, walk: Walk) -> None:
        self._walk = walk
        self._lesson = walk.lesson
        self.book = walk.progress.folders.find(walk.lesson)
        self._passed = walk.progress.passed(walk.lesson)
        self.trouble = ""  # why the rules cannot be listed, run or handed in
        self._states: dict[Step, RuleState] = {}
        runs: list[Choice] = []
        try:
            with time_limit(LOADING_SECONDS):
                self._states = {step: self._state_of(step) for step in walk.steps.all if has_rule(step, walk.lesson)}
                runs = list(self._runs())
            self.trouble = self._hand_in_notice()
        except (BadInput, TimeLimit) as error:
            self.trouble = str(error)
        ways_on = list(self._ways_on())
        self.choices = [*runs[:1], *ways_on, *runs[1:], *self._tests(), *self._detours()]
        start_page = Choice(tr("Go to the start page"), "start_page")
        self.choices.append(start_page)
        # Enter first runs the learner's rules, and afterwards leads on.
        self.default = runs[0] if runs and not walk.has_run_own_protocol else [*ways_on, start_page][0]

    # -- the rules -----------------------------------------------------------------------------------------------------

    def _state_of(self, step: Step) -> RuleState:
        if step.exercise in self._passed:
            return "passed"
        if self.book is None or is_unwritten(self.book.text, self._lesson, step.exercise):
            return "unwritten"
        if is_as_given(self.book.text, self._lesson, step):
            return "unchanged"
        if blocking_flaw(self.book.text, self._lesson, step.exercise):
            return "broken"
        return "failed" if self.book.verdicts.get(step.exercise) == "failed" else "untested"

    def _hand_in_notice(self) -> str:
        notice = hand_in_notice(self.book.text) if self.book else ""
        for step in self.steps_with("broken"):
            if step.exercise in notice:
                sentence = "{notice} That is the rule {rule}, in “{title}”."
                return tr(sentence, notice=notice, rule=self._names([step]), title=translated(step.title))
        return notice

    def steps_with(self, *states: RuleState) -> list[Step]:
        return [step for step, state in self._states.items() if state in states]

    def _names(self, steps: list[Step]) -> str:
        rules = [self._lesson.exercise_named(step.exercise).rule for step in steps]
        return tr(", ").join(dict.fromkeys(rules))

    def rule_lines(self) -> Iterator[Span]:
        """Say which rules are the learner's. The text of the lesson's ending cannot know what was skipped."""
        if rules := self._names(self.steps_with("passed")):
            yield Span(tr("✓ Your rules that pass their tests: {rules}", rules=rules), "green")
        if rules := self._names(self.steps_with("failed")):
            yield Span(tr("✗ Your rules that fail a test: {rules}", rules=rules), "red")
        if rules := self._names(self.steps_with("untested")):
            yield Span(tr("? Your rules that are untested: {rules}", rules=rules), "amber")
        if rules := self._names(self.steps_with("broken")):
            yield Span(tr("✗ Python cannot load these rules, so the library's will run: {rules}", rules=rules), "red")
        if rules := self._names(self.steps_with("unchanged")):
            yield Span(tr("✗ Still the faulty version from its step: {rules}", rules=rules), "amber")
        if rules := self._names([step for step in self.steps_with("unwritten") if not step.further]):
            yield Span(tr("· Not written, so the library's version will run: {rules}", rules=rules), "amber")
        if self._passed and not self._remaining_count:
            yield Span(tr("✓ No graded exercise remains in this lesson."), "green")
        elif len(self.steps_with("passed")) == len(self._states) and (names := self._remaining_without_step()):
            yield Span(tr("· Only in exercise.py, without a step: {names}", names=tr(", ").join(names)), "grey")

    def _remaining_without_step(self) -> list[str]:
        covered = self._passed | {step.exercise for step in self._walk.steps.all}
        return [exercise.name for exercise in self._lesson.required if exercise.name not in covered]

    @property
    def _remaining_count(self) -> int:
        return sum(exercise.name not in self._passed for exercise in self._lesson.required)

    # -- the choices ---------------------------------------------------------------------------------------------------

    def _runs(self) -> Iterator[Choice]:
        system = system_for(self._lesson)
        if system is not None:
            yield Choice(offer_of_name(system.name), "run_own_system")
        board = board_for(self._lesson, None)
        if board is not None and board.cast is not None:
            offer = tr("{offer}, in the simulator", offer=board.offer) if system else board.offer
            yield Choice(offer, "run_own_protocol(False)")
        elif self.book is not None:
            step = written_step(self.book, self._walk.steps)
            if step is not None:
                yield Choice(offer_of_name(step.exercise), "run_own_protocol(True)")

    def _ways_on(self) -> Iterator[Choice]:
        following = lesson_after(self._lesson)
        if following is None:
            return
        if has_steps(following):
            yield _opening(following, tr("Go on to “{title}”", title=following.title))
        else:
            yield _opening(following, tr("Go on to “{title}”, in your own editor", title=following.title))
        after_that = lesson_after(following) if is_optional(following) else None
        if after_that is not None:
            yield _opening(after_that, tr("Skip that lesson, and go on to “{title}”", title=after_that.title))

    def _tests(self) -> Iterator[Choice]:
        faulty = self.steps_with("failed", "broken", "unchanged")
        if self.steps_with("untested"):
            yield Choice(tr("Test my rules"), "test_rules")
        elif faulty:
            yield Choice(
                tr("Repair and test the rule {rule}", rule=self._names(faulty[:1])), f"repair({faulty[0].name!r})"
            )

    def _detours(self) -> Iterator[Choice]:
        further = len(self._walk.steps.main)  # the index of the first step under "Going further"
        if further < len(self._walk.order):
            title = translated(self._walk.order[further].step.title)
            yield Choice(tr("Going further: {title}", title=title), f"step({further})")
        if self._remaining_count:
            sentence = "Do the graded exercises that remain ({count} of {total}), in your own editor"
            yield Choice(tr(sentence, count=self._remaining_count, total=len(self._lesson.required)), "learn")
        for lesson in side_lessons(self._lesson):
            yield _opening(lesson, tr("Side trip: {title}", title=lesson.title))


def _opening(lesson: Lesson, text: str) -> Choice:
    return Choice(text, f"lesson({lesson.name!r})")
