"""How much a newcomer reads on the core path before the first line of code, and between two actions.

An action is an answer, a move or a rule. The learner makes the protocol's move at once. The words inside pictures are
not counted, and the tour is counted by itself. On the site, a story rests on one round, and a move's run plays by
itself; the learner reads those rounds, and passes over the figures outside of the steps.
"""

import re
from collections.abc import Iterator
from typing import NamedTuple

from consensus_lab.board.slide import Slide
from consensus_lab.board.tour import tour_stops
from consensus_lab.course.steps.files import CourseStep, steps_of
from consensus_lab.course.steps.path import path_units
from consensus_lab.grading.lessons import Lesson
from consensus_lab.site.sources import SOURCES
from consensus_lab.tui.course.panels import Handout
from consensus_lab.tui.course.walk import OpenStep


class Passage(NamedTuple):
    """A text, and what the learner does after it."""

    text: str
    clicks: int = 0
    action: str = ""


def word_count(text: str) -> int:
    without_markup = re.sub(r"<[!/a-z][^>]*>|\{#.*?\}", " ", text)
    return sum(any(map(str.isalnum, word)) for word in without_markup.split())


def question_of(slide: Slide) -> Passage:
    return Passage(" ".join([slide.question.question, *slide.question.answers]), 2, "answer")


def turn_of(opened: OpenStep, *, is_on_site: bool) -> Iterator[Passage]:
    turn = opened.turn
    right = next(index for index, move in enumerate(turn.moves) if move.is_protocols)
    yield Passage(" ".join([turn.slide.sentence, *(move.text for move in turn.moves)]), 1, "move")
    for slide in turn.slides(right):
        yield Passage(f"{slide.sentence} {slide.narration}", 0 if is_on_site else 1)
    yield Passage(f"{turn.outcome(right).verdict} {turn.outcome(right).why}", 1)


def task_of(lesson: Lesson, step: CourseStep) -> Passage:
    return Passage(Handout(lesson, step.exercise_in(lesson)).task, action="rule")


def in_the_terminal(lesson: Lesson) -> Iterator[Passage]:
    for step in steps_of(lesson).main:
        opened = OpenStep(step)
        yield Passage(step.situation, 1)
        for slide, kind in opened.story_pages if step.story else ():
            if kind == "question":
                yield question_of(slide)
            else:
                yield Passage(step.harm if kind == "conclusion" else f"{slide.sentence} {slide.narration}", 1)
        if step.turn:
            yield from turn_of(opened, is_on_site=False)
        yield Passage(step.rule, 1)
        if step.exercise:
            yield task_of(lesson, step)
    yield Passage(steps_of(lesson).ending, 1, "run")


def step_on_the_site(lesson: Lesson, step: CourseStep) -> Iterator[Passage]:
    opened = OpenStep(step)
    if step.story:
        for slide, kind in opened.story_pages:
            if kind == "question":
                yield Passage(f"{slide.sentence} {slide.narration}")
                yield question_of(slide)
        end = opened.story[-1]
        yield Passage(f"{end.sentence} {end.narration}", 1 if step.turn or step.exercise else 0)
    if step.turn:
        yield from turn_of(opened, is_on_site=True)
    if step.exercise:
        yield task_of(lesson, step)
    yield Passage(step.rule)


def on_the_site(lesson: Lesson) -> Iterator[Passage]:
    chapter = (SOURCES / "pages" / f"{lesson.short}.md").read_text("utf-8")
    rest = chapter.partition("\n# ")[2].partition("<!-- steps-end")[0]
    for step in steps_of(lesson).main:
        prose, rest = rest.split(f"<!-- step: {lesson.short} {step.name} -->")
        yield Passage(prose)
        yield from step_on_the_site(lesson, step)
    yield Passage(f"{rest} {steps_of(lesson).ending}", 1, "run")


def main() -> None:
    stops = tour_stops()
    print(f"the tour: {sum(word_count(stop.slide.sentence) for stop in stops)} words in {len(stops)} pictures")
    protocols = [unit.whole_lesson for unit in path_units() if unit.whole_lesson]
    for name, passages_of in (("terminal", in_the_terminal), ("site", on_the_site)):
        passages = [passage for lesson in protocols for passage in passages_of(lesson)]
        first_rule = [passage.action for passage in passages].index("rule")
        words = sum(word_count(passage.text) for passage in passages[: first_rule + 1])
        clicks = sum(passage.clicks for passage in passages[:first_rule])
        stretches = [0]
        for passage in passages:
            stretches[-1] += word_count(passage.text)
            if passage.action:
                stretches.append(0)
        print(f"{name}: {words} words and {clicks} clicks before the first line of code")
        print(f"{name}: at most {max(stretches)} words without an action, and {sum(stretches)} in all")


if __name__ == "__main__":
    main()
