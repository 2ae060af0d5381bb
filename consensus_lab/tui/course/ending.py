"""What a unit's ending says about the learner's rules, and which ways lead on from there. It needs no screen."""

from collections.abc import Iterator
from typing import Literal, NamedTuple

from consensus_lab.board.terminal import Span
from consensus_lab.course.steps.exercise_code import ExerciseCode
from consensus_lab.course.steps.files import steps_of
from consensus_lab.course.steps.methods import blocking_flaw, hand_in_notice, is_as_given, is_unwritten, main_rule
from consensus_lab.course.steps.own_rules import board_for, offer_of_name
from consensus_lab.course.steps.path import (
    is_optional,
    last_project,
    lesson_after,
    next_project,
    offered_projects,
    side_units,
    stop_of,
    stops_after,
    system_stop_for,
    unit_after,
)
from consensus_lab.course.steps.story_board import written_step
from consensus_lab.course.steps.units import LessonStep, Unit, has_steps
from consensus_lab.grading.lessons import Lesson
from consensus_lab.grading.workbook import Workbook
from consensus_lab.kernel.context import TimeLimit
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr, translated
from consensus_lab.tui.course.progress import has_rule
from consensus_lab.tui.course.walk import Walk
from consensus_lab.user_code.time_limit import time_limit

LOADING_SECONDS = 5
"""The processor time that the learner's file may take to load."""
RuleState = Literal["passed", "failed", "untested", "broken", "unchanged", "unwritten"]


class Choice(NamedTuple):
    """One of the things that the ending offers."""

    text: str
    action: str
    brief: str = ""  # for the button, if the text is too long for that


class Ending:
    """The ending as the learner's folders are now. It runs no tests, and reads only their stored verdicts."""

    def __init__(self, walk: Walk) -> None:
        self._unit = walk.unit
        self._folders = walk.progress.folders
        self.books: dict[Lesson, Workbook] = {}  # of the lessons that the learner has begun
        for lesson in self._unit.lessons:
            if book := self._folders.find(lesson):
                self.books[lesson] = book
        self._passed = {lesson: walk.progress.passed(lesson) for lesson in self._unit.lessons}
        self._system_stop = system_stop_for(self._unit)
        self.system = self._system_stop.own_system if self._system_stop else None
        self._is_last_unit = stop_of(self._unit) is not None and not any(stop.unit for stop in stops_after(self._unit))
        self._project = next_project(self._folders.find) if self._is_last_unit else None
        self.trouble = ""  # why the rules cannot be listed, run or handed in
        self._states: dict[LessonStep, RuleState] = {}
        runs: list[Choice] = []
        try:
            with time_limit(LOADING_SECONDS):
                with_rules = [each for each in self._unit.all if has_rule(each.step, each.lesson)]
                self._states = {each: self._state_of(each) for each in with_rules}
                runs = list(self._runs())
            self.trouble = next(filter(None, map(self._hand_in_notice, self.books.values())), "")
        except (BadInput, TimeLimit) as error:
            self.trouble = str(error)
        self._arrange_choices(runs, has_run=walk.has_run_own_protocol)

    def _arrange_choices(self, runs: list[Choice], *, has_run: bool) -> None:
        start_page = Choice(tr("Go to the start page"), "start_page")
        ways_on = list(self._ways_on()) or [start_page]
        projects = [Choice(_with_goal(offer), _lesson_action(lesson)) for offer, lesson in offered_projects(self._unit)]
        first_run = runs[:1] if self._leads_to_a_run else []
        self._in_sight = [*first_run, *ways_on, *projects, *runs[len(first_run) :], *self._tests()]
        self._folded = [*self._detours(), *([] if start_page in ways_on else [start_page])]
        self.is_unfolded = len(self._folded) < 2  # A fold would save no room.
        # Enter first runs the learner's rules, and afterwards leads on.
        self.default = first_run[0] if first_run and not has_run else ways_on[0]

    @property
    def choices(self) -> list[Choice]:
        """In the order of their digits. The last one may stand for the side trips and the further exercises."""
        if self.is_unfolded:
            return [*self._in_sight, *self._folded]
        return [*self._in_sight, Choice(tr("More: side trips and further exercises …"), "unfold")]

    @property
    def _leads_to_a_run(self) -> bool:
        """False if the unit only adds to a system that has run before, and the path goes on."""
        return bool(self._unit.whole_lesson) or self._system_stop in stops_after(self._unit) or self._is_last_unit

    # -- the rules -----------------------------------------------------------------------------------------------------

    def _state_of(self, lesson_step: LessonStep) -> RuleState:
        lesson, step = lesson_step
        book = self.books.get(lesson)
        if step.exercise in self._passed[lesson]:
            return "passed"
        if book is None or is_unwritten(book.text, lesson, step.exercise):
            return "unwritten"
        if is_as_given(book.text, lesson, step):
            return "unchanged"
        if blocking_flaw(book.text, lesson, step.exercise):
            return "broken"
        if not ExerciseCode(lesson, book.text).written_rules(step.exercise):
            return "unwritten"  # It has only comments, helpers or half a rule, so the library's version runs.
        return "failed" if book.verdicts.get(step.exercise) == "failed" else "untested"

    def _hand_in_notice(self, book: Workbook) -> str:
        notice = hand_in_notice(book.text)
        for each in self.steps_with("broken"):
            if each.step.exercise in notice:
                sentence = "{notice} That is the rule {rule}, in “{title}”."
                return tr(sentence, notice=notice, rule=_names([each]), title=translated(each.step.title))
        return f"{book.exercise}: {notice}" if notice and len(self._unit.lessons) > 1 else notice

    def steps_with(self, *states: RuleState) -> list[LessonStep]:
        return [each for each, state in self._states.items() if state in states]

    def rule_lines(self) -> Iterator[Span]:
        """Say which rules are the learner's. The text of the unit's ending cannot know what was skipped."""
        if rules := _names(self.steps_with("passed")):
            yield Span(tr("✓ Your rules that pass their tests: {rules}", rules=rules), "green")
        if rules := _names(self.steps_with("failed")):
            yield Span(tr("✗ Your rules that fail a test: {rules}", rules=rules), "red")
        if rules := _names(self.steps_with("untested")):
            yield Span(tr("? Your rules that are untested: {rules}", rules=rules), "amber")
        if self._unit.whole_lesson or self.system:
            broken = "✗ Python cannot load these rules, so the library's will run: {rules}"
            unwritten = "· Not written, so the library's version will run: {rules}"
        else:
            broken = "✗ Python cannot load these rules: {rules}"
            unwritten = "· Not written yet: {rules}"
        if rules := _names(self.steps_with("broken")):
            yield Span(tr(broken, rules=rules), "red")
        if rules := _names(self.steps_with("unchanged")):
            yield Span(tr("✗ Still the faulty version from its step: {rules}", rules=rules), "amber")
        if rules := _names([each for each in self.steps_with("unwritten") if not each.step.further]):
            yield Span(tr(unwritten, rules=rules), "amber")
        yield from self._lines_on_main_steps()
        yield from self._closing_lines()

    def _closing_lines(self) -> Iterator[Span]:
        if any(step.exercise for _, step in self._unit.all):
            yield Span(tr('To hand in: consensus-lab learn pack --all "Your Name"'), "grey")
        if self._is_last_unit and not stops_after(self._unit):  # A teacher's kit may end before the finale.
            yield Span(tr("The path ends here."), "blue")

    def _lines_on_main_steps(self) -> Iterator[Span]:
        """The lines on the rules leave out the predictions, which count too."""
        assigned = [each for each in self._unit.main if each.step.exercise]
        remaining = [each for each in assigned if each.step.exercise not in self._passed[each.lesson]]
        titles = [translated(each.step.title) for each in remaining if not has_rule(each.step, each.lesson)]
        if titles:
            yield Span(tr("· Still to answer: {titles}", titles=tr(", ").join(titles)), "amber")
        elif assigned and not remaining:
            yield Span(tr("✓ You have passed all the main steps."), "green")

    def _has_further_exercises(self, lesson: Lesson) -> bool:
        in_main_steps = {step.exercise for _, step in self._unit.main}
        return any(exercise.name not in {*in_main_steps, *self._passed[lesson]} for exercise in lesson.required)

    # -- the choices ---------------------------------------------------------------------------------------------------

    def _runs(self) -> Iterator[Choice]:
        if self.system is not None:
            yield Choice(translated(self.system.offer), "run_own_system")
        lesson = self._unit.whole_lesson
        if lesson is None:  # Only a whole lesson adds up to a protocol.
            return
        board = board_for(lesson, None)
        if board is not None and board.cast is not None:
            offer = tr("{offer}, in the simulator", offer=board.offer) if self.system else board.offer
            yield Choice(offer, "run_own_protocol(False)")
        elif lesson in self.books:
            step = written_step(self.books[lesson], steps_of(lesson))
            if step is not None:
                yield Choice(offer_of_name(step.exercise), "run_own_protocol(True)")

    def _ways_on(self) -> Iterator[Choice]:
        if self._project is not None:
            yield _going_on_to(self._project)
            return
        following = unit_after(self._unit)
        if following is None:
            yield from self._way_beyond_the_path()
            return
        yield _opening(following, tr("Go on to “{title}”", title=following.title))
        after_that = unit_after(following) if is_optional(following) else None
        if after_that is not None:
            yield _opening(after_that, tr("Skip that lesson, and go on to “{title}”", title=after_that.title))

    def _way_beyond_the_path(self) -> Iterator[Choice]:
        """After the last unit come the projects, and a teacher's lessons."""
        following = lesson_after(self._unit.lessons[-1])
        if following is not None:
            yield _going_on_to(following)

    def _tests(self) -> Iterator[Choice]:
        faulty = self.steps_with("failed", "broken", "unchanged")
        if self.steps_with("untested"):
            yield Choice(tr("Test my rules"), "test_rules")
        elif faulty:
            text = tr("Repair and test the rule {rule}", rule=_names(faulty[:1]))
            yield Choice(text, f"repair({self._unit.all.index(faulty[0])})")

    def _detours(self) -> Iterator[Choice]:
        further = len(self._unit.main)  # the index of the first step under "Going further"
        if further < len(self._unit.all):
            title = translated(self._unit.all[further].step.title)
            yield Choice(tr("Going further: {title}", title=title), f"step({further})")
        lesson = self._unit.whole_lesson
        if lesson and self._has_further_exercises(lesson):
            yield Choice(tr("Do further exercises, in your own editor"), "learn")
        following = None if self._project else unit_after(self._unit)
        for unit in side_units(self._unit):
            if unit != following:
                yield _opening(unit, tr("Side trip: {title}", title=unit.title))


def _names(steps: list[LessonStep]) -> str:
    rules = [main_rule(lesson, lesson.exercise_named(step.exercise)) for lesson, step in steps]
    return tr(", ").join(dict.fromkeys(rules))


def _opening(unit: Unit, text: str) -> Choice:
    return Choice(text, f"unit({unit.name!r})")


def _going_on_to(lesson: Lesson) -> Choice:
    brief = tr("Go on to “{title}”", title=lesson.title)
    text = brief if has_steps(lesson) else tr("Go on to “{title}”, in your own editor", title=lesson.title)
    return Choice(text, _lesson_action(lesson), brief)


def _lesson_action(lesson: Lesson) -> str:
    return f"lesson({lesson.name!r})"


def _with_goal(offer: str) -> str:
    """The offer of a project's first stage, and where the projects end."""
    goal = last_project()
    if goal is None:
        return offer
    sentence = "{offer}. In project {number}, real servers will run on a protocol that is entirely yours."
    return tr(sentence, offer=offer, number=goal.name.partition("_")[0])
