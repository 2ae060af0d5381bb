"""Reads the steps of a lesson from its file steps.toml.

From format 3 on, an exercise that no step names gets a main step of its own here. Units, assignments, the terminal and
the site therefore treat it like any other.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from textwrap import dedent

from consensus_lab.course.turns.file_format import NAME, RELEASE_OF_FORMAT_1, located_story, read_keys
from consensus_lab.grading.lesson_files import MAIN_BY_DEFAULT_SINCE
from consensus_lab.grading.lessons import STEPS, Exercise, Lesson
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.reading_once import once_per_reading
from consensus_lab.scenarios.releases import read_release
from consensus_lab.user_code.user_files import read_text, suggest

SIDES = ("client", "library", "server", "store")


@dataclass(frozen=True)
class CourseStep:
    """One rule, from the harm that its absence does to the learner's own version of it. Any part may be missing.

    The texts are Markdown in English. Show `title` through `translated`, and the others through `in_paragraphs`.
    """

    name: str  # saved progress and the anchors of pages refer to it, so it never changes
    title: str = ""
    situation: str = ""  # introduces the step where no chapter does: in the terminal, and on a teacher's own page
    story: str = ""  # the run that fails, for `load_story`
    harm: str = ""  # says what has gone wrong in that run, without giving away the turn; also only without a chapter
    goal: str = ""  # if the harm is a stall: the claim that never becomes true in that run, such as "p1 decided"
    harmless: bool = False  # whether the story shows the protocol at work, so that nothing goes wrong in it
    turn: str = ""  # for `load_turn`
    exercise: str = ""  # the name of a class in exercise.py
    start: str = ""  # the faulty method with which the editor opens; by default, the blank of exercise.py
    replay: str = ""  # the story that runs on the learner's rule, if it is not `story`
    cast: str = ""  # changes to the cast of that story, besides the learner's class
    rule: str = ""  # the rule in words, which stays covered until the learner has answered or skipped the turn
    further: bool = False  # whether it stands under "Going further", after the learner's protocol has run
    side: str = ""  # one of SIDES: where the code of this step runs, if the subject has both clients and servers
    shell: tuple[str, ...] = ()  # makes the step a shell to type in, which suggests these commands in their order

    @property
    def side_in_words(self) -> str:
        """A label for the step's heading, in the reader's language."""
        labels = {
            "client": tr("Client side"),
            "library": tr("In the client library"),
            "server": tr("Server side"),
            "store": tr("In the store"),
        }
        return labels.get(self.side, "")

    @property
    def replayed_story(self) -> str:
        return self.replay or self.story

    def exercise_in(self, lesson: Lesson) -> Exercise | None:
        return lesson.exercise_named(self.exercise) if self.exercise else None


@dataclass(frozen=True)
class Arrow:
    """A message in a diagram, and what its receiver does with it. The texts are plain English."""

    message: str  # the name of its class, or several alternatives with " / " between them
    to: str = "right"  # the side of its receiver: "left" or "right"
    does: str = ""
    rules: tuple[str, ...] = ()  # the steps whose rules run when it arrives, such as "05_election/rounds"
    phase: str = ""  # the name of the phase that begins with this message, if one does

    @property
    def points_left(self) -> bool:
        return self.to == "left"


@dataclass(frozen=True)
class Diagram:
    """A sequence diagram of two nodes, which puts the rules of the steps together. The texts are plain English."""

    title: str
    left: str = ""  # the role of one node
    right: str = ""
    arrow: tuple[Arrow, ...] = ()


@dataclass(frozen=True)
class Steps:
    """The contents of steps.toml."""

    step: tuple[CourseStep, ...] = ()
    core: bool = False  # has no effect, but files of 0.7.0 may have it
    ending: str = ""  # is shown after the last main step, with the offer to run the learner's protocol
    diagram: Diagram | None = None  # is shown before that text
    format: int = 1
    release: str = RELEASE_OF_FORMAT_1  # whose version of the course's stories the steps play

    @property
    def all(self) -> tuple[CourseStep, ...]:
        return self.step

    @property
    def main(self) -> tuple[CourseStep, ...]:
        """The steps that lead to the learner's own protocol."""
        return tuple(step for step in self.step if not step.further)

    def named(self, name: str) -> CourseStep:
        """Raises BadInput if there is no such step."""
        by_name = {step.name: step for step in self.step}
        if name not in by_name:
            advice = suggest(name, by_name) if by_name else f"the lesson has no steps in a file {STEPS}"
            raise BadInput(f"there is no step {name!r}; {advice}")
        return by_name[name]


@once_per_reading
def steps_of(lesson: Lesson) -> Steps:
    """The steps of a lesson, which may have none. Raises BadInput."""
    file = lesson.folder / STEPS
    if not file.is_file():
        return Steps()
    steps = read_keys(Steps, file)
    for step in steps.all:
        mistake = _mistake_in(step, steps, lesson)
        if mistake:
            raise BadInput(f"{file}, step {step.name!r}: {mistake}")
    for arrow in steps.diagram.arrow if steps.diagram else ():
        if arrow.to not in ("left", "right"):
            raise BadInput(f'{file}: the arrow {arrow.message!r} must go to "left" or "right"')
    release = read_release(steps.release)
    # An author may have copied `start` from a class, with its indentation.
    dedented = (replace(step, start=dedent(step.start)) for step in steps.all)
    located = tuple(_with_paths(step, lesson.folder, release) for step in dedented)
    if steps.format >= MAIN_BY_DEFAULT_SINCE:
        located += tuple(_implied_steps(lesson, steps))
    return replace(steps, step=located, release=release)


def exercises_without_step(lesson: Lesson, steps: Steps) -> list[Exercise]:
    """The exercises that none of these steps names, except those for extra credit.

    A class without tests is left out, too, because it may be a student's helper in a folder that was handed out.
    """
    named = {step.exercise for step in steps.all}
    others = [exercise for exercise in lesson.required if exercise.rule and exercise.name not in named]
    tests = lesson.folder / "test_exercise.py"
    if not others or not tests.is_file():
        return []
    words = set(re.findall(r"\w+", read_text(tests)))
    return [exercise for exercise in others if f"Test{exercise.name}" in words]


def _implied_steps(lesson: Lesson, steps: Steps) -> Iterator[CourseStep]:
    """Saved progress refers to a step's name, so that comes from the exercise's class, and not from its number."""
    taken = {step.name for step in steps.all}
    for exercise in exercises_without_step(lesson, steps):
        words = re.findall(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|[0-9]+", exercise.name)
        name = "-".join(words).lower() or f"exercise-{exercise.number}"
        while name in taken:
            name += "-exercise"
        taken.add(name)
        yield CourseStep(name, title=exercise.question or exercise.name, exercise=exercise.name)


def _mistake_in(step: CourseStep, steps: Steps, lesson: Lesson) -> str:
    """Say what is wrong with the keys of a step. Empty if nothing is."""
    if not NAME.fullmatch(step.name):
        return "a name may only have lowercase letters, digits and hyphens"
    if sum(other.name == step.name for other in steps.all) > 1:
        return "two steps have this name"
    if not step.title.strip():
        return "the key title is missing"
    if not (step.story or step.turn or step.exercise or step.shell):
        return "a step needs at least one of the keys story, turn and exercise"
    if step.side and step.side not in SIDES:
        return f"there is no side {step.side!r}; {suggest(step.side, SIDES)}"
    if (step.start or step.replay) and not step.exercise:
        return "the keys start and replay need the key exercise"
    with_a_rule = [exercise.name for exercise in lesson.exercises if exercise.rule]
    if step.exercise and step.exercise not in with_a_rule:
        return f"exercise.py has no exercise {step.exercise}; {suggest(step.exercise, with_a_rule)}"
    return ""


def _with_paths(step: CourseStep, folder: Path, release: str) -> CourseStep:
    """A step names its own files relative to the lesson's folder, and built-in stories relative to its release."""
    turn = str(folder / step.turn) if step.turn.lower().endswith(".toml") else step.turn
    story = located_story(step.story, folder, release)
    replay = located_story(step.replay, folder, release)
    return replace(step, story=story, replay=replay, turn=turn)
