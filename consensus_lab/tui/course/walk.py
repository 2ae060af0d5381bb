"""A learner's way through the steps of one unit: which page is in sight, and which comes next. It needs no screen."""

from enum import Enum, auto
from functools import cached_property
from typing import Literal, NamedTuple

from consensus_lab.board.deck import deck_of
from consensus_lab.board.slide import Slide
from consensus_lab.course.steps.files import CourseStep
from consensus_lab.course.steps.replay import story_of
from consensus_lab.course.turns.files import load_turn
from consensus_lab.grading.lessons import Lesson
from consensus_lab.plugins.descriptor import OwnSystem
from consensus_lab.tui.course.progress import CONTENTS, ENDING, Place, Progress, has_rule
from consensus_lab.tui.course.shell import Shell
from consensus_lab.tui.course.turn import PlayedTurn


class StepPhase(Enum):
    """What the screen shows. All but the first and the last two are parts of a step, in their usual order."""

    CONTENTS = auto()
    SITUATION = auto()
    SHELL = auto()
    STORY = auto()
    TURN = auto()
    MOVE = auto()  # the run of the move that the learner has chosen
    RULE = auto()
    WRITING = auto()
    DIAGRAM = auto()  # the first page of the ending, if the unit has a diagram
    ENDING = auto()


class Page(NamedTuple):
    """One click of a run. Below the picture stands what has happened, the story's question, or the conclusion."""

    slide: Slide
    words: Literal["round", "question", "conclusion"] = "round"


class Repair(NamedTuple):
    """The learner has left a visit to real servers in order to work on a rule, and returns there afterwards."""

    system: OwnSystem
    origin: Walk | None  # at the ending that has offered the visit; None if the start page has


def is_rule_last(step: CourseStep, lesson: Lesson) -> bool:
    """If a prediction is a step's only question, then the rule would give its answer away."""
    return bool(step.exercise) and not has_rule(step, lesson) and not step.turn and not step.story


class OpenStep:
    """A step with its runs, which are played when they are first needed, and with what the learner has chosen."""

    def __init__(self, step: CourseStep, *, ends_with_rule: bool = False) -> None:
        self.step = step
        self.tried: set[int] = set()  # the indexes of the moves whose verdict the learner has seen
        self.answers: dict[int, int] = {}  # the index of the learner's answer, by the round of the story's question
        keys = {
            StepPhase.SITUATION: step.situation,
            StepPhase.SHELL: step.shell,
            StepPhase.STORY: step.story,
            StepPhase.TURN: step.turn,
            StepPhase.RULE: step.rule,
            StepPhase.WRITING: step.exercise,
        }
        self.parts = [part for part, value in keys.items() if value]
        if ends_with_rule:
            self.parts.sort(key=lambda part: part is StepPhase.RULE)

    @cached_property
    def shell(self) -> Shell:
        return Shell(self.step.shell)

    @cached_property
    def turn(self) -> PlayedTurn:
        return PlayedTurn(load_turn(self.step.turn))

    @cached_property
    def story(self) -> list[Slide]:
        deck = deck_of(story_of(self.step.story))
        return [deck.slide(at) for at in range(deck.last + 1)]

    @cached_property
    def story_pages(self) -> list[Page]:
        pages = []
        for slide in self.story:
            if slide.at > 0 or slide.narration or slide.last == 0:
                pages.append(Page(slide))
            if slide.question is not None and not self.step.turn:
                pages.append(Page(slide, "question"))
        if self.step.harm:
            pages.append(Page(self.story[-1], "conclusion"))
        return pages

    def move_pages(self, index: int) -> list[Page]:
        slides = self.turn.slides(index)
        return [*map(Page, slides), Page(slides[-1], "conclusion")]

    @property
    def still(self) -> Slide | None:
        """The picture that stands beside the editor until the learner has run the rule."""
        if self.step.turn:
            return self.turn.slide
        return self.story[-1] if self.step.story else None


class Walk:
    """Raises BadInput if the unit's steps cannot be read. So may any method, if a step's runs cannot be played."""

    def __init__(self, place: Place, progress: Progress) -> None:
        self.unit = place.unit
        self.progress = progress
        self.order = [OpenStep(step, ends_with_rule=is_rule_last(step, lesson)) for lesson, step in self.unit.all]
        self.index = 0  # of the step in `order`
        self.part = StepPhase.CONTENTS
        self.pages: list[Page] = []  # of the run in sight
        self.at = 0  # the index of the page in sight
        self.move = 0  # the index of the move that was chosen last
        self.shell: Shell | None = None  # while it is in sight
        self.is_typing = False  # whether that shell has the keys
        self.has_run_own_protocol = False
        self.repair: Repair | None = None  # until the learner leaves the step that a visit has opened
        if place.step == CONTENTS:
            self.index = self._index_of(progress.place_in(self.unit))
        elif place.step == ENDING:
            self.open_ending()
        else:
            self.index = self._index_of(place)
            is_writing = place.is_writing and StepPhase.WRITING in self.current.parts
            self._enter(StepPhase.WRITING if is_writing else self.current.parts[0])

    def _index_of(self, place: Place) -> int:
        for index, (lesson, step) in enumerate(self.unit.all):
            if (lesson.name, step.name) == (place.lesson.name, place.step):
                return index
        return 0

    @property
    def lesson(self) -> Lesson:
        """The lesson of the present step."""
        return self.unit.whole_lesson or self.unit.all[self.index].lesson

    @property
    def current(self) -> OpenStep:
        return self.order[self.index]

    @property
    def step(self) -> CourseStep:
        return self.current.step

    @property
    def page(self) -> Page | None:
        return self.pages[self.at] if self.pages else None

    @property
    def awaits_answer(self) -> bool:
        page = self.page
        return page is not None and page.words == "question" and page.slide.at not in self.current.answers

    @property
    def shows_verdict(self) -> bool:
        return self.part is StepPhase.MOVE and self.at == len(self.pages) - 1

    @property
    def next_part(self) -> StepPhase | None:
        """The part of this step that follows the one in sight. None after the last one."""
        return next(iter(self.current.parts[self._part_index + 1 :]), None)

    @property
    def _part_index(self) -> int:
        """A move's run belongs to its turn."""
        return self.current.parts.index(StepPhase.TURN if self.part is StepPhase.MOVE else self.part)

    @property
    def ends_unit(self) -> bool:
        """Whether the ending follows this step."""
        return self.index + 1 in (len(self.unit.main), len(self.order))

    # -- moving --------------------------------------------------------------------------------------------------------

    def forward(self) -> None:
        """Go to the next page, unless the learner has to choose something first."""
        if self.part is StepPhase.CONTENTS:
            self.open_step(self.index)
        elif self.part in (StepPhase.TURN, StepPhase.ENDING) or self.awaits_answer:
            return
        elif self.shell and self.is_typing and self.shell.command:
            self.shell.run()
        elif self.at + 1 < len(self.pages):
            self._turn_to(self.at + 1)
        elif self.part is StepPhase.MOVE and not self.current.turn.moves[self.move].is_protocols:
            self._enter(StepPhase.TURN)
        else:
            self._leave_part()

    def skip(self) -> None:
        """Go to the last page of the run in sight, or else to the next part."""
        if self.at + 1 < len(self.pages):
            self._turn_to(len(self.pages) - 1)
        elif self.part not in (StepPhase.CONTENTS, StepPhase.ENDING):
            self._leave_part()

    def back(self) -> None:
        if self.at > 0:
            self._turn_to(self.at - 1)
        elif self.part is StepPhase.ENDING and self.unit.diagram:
            self._show(StepPhase.DIAGRAM)
        elif self.part in (StepPhase.DIAGRAM, StepPhase.ENDING):
            self._back_to_step(len(self.unit.main) - 1)
        elif self.part is StepPhase.MOVE:
            self._enter(StepPhase.TURN)
        elif self.part is not StepPhase.CONTENTS:
            earlier = self.current.parts[: self._part_index]
            if earlier:
                self._enter(earlier[-1], at_end=True)
            elif self.index == len(self.unit.main):
                self.open_ending()
            else:
                self._back_to_step(self.index - 1)

    def choose(self, index: int) -> None:
        """Take the move or the answer with this index, if the page offers one."""
        page = self.page
        if (self.part is StepPhase.TURN or self.shows_verdict) and index < len(self.current.turn.moves):
            self.move = index
            self._enter(StepPhase.MOVE)
        elif page and page.slide.question and self.awaits_answer and index < len(page.slide.question.answers):
            self.current.answers[page.slide.at] = index

    def return_to(self, system: OwnSystem, origin: Walk | None) -> None:
        """If a visit has opened the editor, lead back to the visit from there. A new step leads on as usual."""
        if self.part is StepPhase.WRITING:
            self.repair = Repair(system, origin)

    def open_step(self, index: int) -> None:
        self.repair = None
        self.index = index
        self._enter(self.current.parts[0])

    def open_contents(self) -> None:
        self.repair = None
        self._show(StepPhase.CONTENTS)

    def begin_ending(self) -> None:
        """Open the ending at its first page."""
        self.open_ending()
        if self.unit.diagram:
            self._show(StepPhase.DIAGRAM)

    def open_ending(self) -> None:
        self.repair = None
        self._show(StepPhase.ENDING)
        self.progress.visit(Place.of_unit(self.unit, ENDING))

    def _back_to_step(self, index: int) -> None:
        """Go to the end of a step, but not into its editor, where the arrow keys would mean something else."""
        if index < 0:
            self.open_contents()
            return
        self.repair = None
        self.index = index
        pages = [part for part in self.current.parts if part is not StepPhase.WRITING]
        self._enter(pages[-1] if pages else StepPhase.WRITING, at_end=True)

    def _leave_part(self) -> None:
        if self.part is StepPhase.DIAGRAM:
            self.open_ending()
            return
        if self.next_part is not None:
            self._enter(self.next_part)
            return
        self.progress.mark_read(self.lesson, self.step)
        if self.ends_unit:
            self.begin_ending()
        else:
            self.open_step(self.index + 1)

    def _enter(self, part: StepPhase, *, at_end: bool = False) -> None:
        self._show(part)  # If a run cannot be played, the learner can still skip this part.
        self.progress.visit(Place(self.lesson, self.step.name, is_writing=part is StepPhase.WRITING))
        if part in (StepPhase.RULE, StepPhase.WRITING):
            self.progress.mark_read(self.lesson, self.step)
        elif part is StepPhase.SHELL:
            self.shell = self.current.shell
            self.is_typing = not at_end  # On the way back, the arrow key must keep its meaning.
        elif part is StepPhase.STORY:
            self.pages = self.current.story_pages
        elif part is StepPhase.MOVE:
            self.pages = self.current.move_pages(self.move)
        if at_end and self.pages:
            self.at = len(self.pages) - 1

    def _show(self, part: StepPhase) -> None:
        self.part = part
        self.shell = None
        self.is_typing = False
        self.pages = []
        self.at = 0

    def _turn_to(self, at: int) -> None:
        self.at = at
        if self.shows_verdict:
            self.current.tried.add(self.move)
