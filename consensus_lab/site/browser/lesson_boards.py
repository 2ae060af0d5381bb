"""The boards of a lesson's page: a story of the handout, a prediction, and a game that is played by clicks.

A click is kept nowhere but in the student's file (see `grading.stories.questions`), so each answer comes with the
file's new text. The points come from the grader, as for any other exercise.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import chdir
from functools import cache
from typing import Any

from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.board.svg.export import export_deck
from consensus_lab.grading.findings import Refuted
from consensus_lab.grading.lessons import Exercise, Lesson
from consensus_lab.grading.schedules import Match
from consensus_lab.grading.stories.questions import Question, choices_in, games_of, stories_of, with_choices
from consensus_lab.grading.workbook import Workbook
from consensus_lab.kernel.display import message_text
from consensus_lab.language.sentences import tr, translated
from consensus_lab.scenarios.scenario import Performance, Scenario
from consensus_lab.scenarios.spacetime import export
from consensus_lab.scenarios.targets import scenario_of
from consensus_lab.sim import Choice, World
from consensus_lab.sim.moves import OfEnvelope
from consensus_lab.sim.printing import printed_in
from consensus_lab.site.browser.offers import in_words
from consensus_lab.site.browser.questions import translated_in

Json = dict[str, Any]


def play(book: Workbook, target: str) -> Json:
    """What ``consensus-lab play TARGET`` shows in the student's folder."""
    with chdir(book.exercise.parent):
        performance = scenario_of(target).perform()
    run = with_prints(performance) | {"step": 0}
    return run | {"title": translated(performance.scenario.title), "failure": performance.failure}


def with_prints(performance: Performance) -> Json:
    """A run of the student's code for the site's player, with what each step prints."""
    data, before = translated_in(export(performance)), performance.start
    for frame, step in zip(data["frames"], performance.trace, strict=True):
        frame["printed"], before = printed_in(before, step), step.world
    return {"data": data, "deck": export_deck(deck_of(performance))}


def _run(deck: Deck) -> Json:
    performance = Scenario("", deck.start.cast, lambda stage: stage.steps.extend(deck.steps)).perform()
    return {"data": translated_in(export(performance)), "deck": export_deck(deck)}


@cache
def _questions(lesson: Lesson, exercise: Exercise) -> list[Question]:
    return [Question(story, story.outcome()) for story in stories_of(lesson, exercise)]


def prediction(book: Workbook, exercise: str, place: int | None = None, claim: str | None = None) -> Json | None:
    """A story, by default the first open one, after `claim` was chosen. None if the file answers by other code."""
    asked, text = book.lesson.exercise_named(exercise), book.text
    questions, choices = _questions(book.lesson, asked), choices_in(text, asked)
    if choices is None or not questions:
        return None
    if place is not None and claim is not None:
        choices[questions[place].story.name] = claim
        text = with_choices(text, asked, choices)
    marks = [choices[each.story.name] == each.outcome if each.story.name in choices else None for each in questions]
    if place is None:
        place = next((at for at, mark in enumerate(marks) if not mark), 0)
    question, story = questions[place], questions[place].story
    return {
        "text": text,
        "place": place,
        "marks": marks,
        "told": translated(story.told) or story.name,
        "question": translated(story.question) or ("" if story.told else tr("How does it end?")),
        "choices": [(each, story.in_words(each)) for each in story.claims],
        "chosen": choices.get(story.name),
        "advice": story.advice,
        "run": _run(question.whole if marks[place] else question.beginning),
        "round": question.end if marks[place] else question.beginning.last,
    }


def game(book: Workbook, exercise: str, place: int = 0, lines: Sequence[str] | None = None) -> Json | None:
    """A game after these lines, by default those of the file. None if the file answers by other code."""
    asked, text = book.lesson.exercise_named(exercise), book.text
    games, schedules = games_of(book.lesson, asked), choices_in(text, asked)
    if schedules is None or not games:
        return None
    if lines is not None:
        schedules = {each.name: "" for each in games} | schedules | {games[place].name: "\n".join(lines)}
        text = with_choices(text, asked, schedules)
    matches = [Match(each, asked.asked, each.begin()) for each in games]
    followed = [_follow(match, schedules.get(match.game.name, "")) for match in matches]
    match, stage = matches[place], matches[place].stage
    deck = Deck(stage.start, stage.steps[: match.game.given])
    for step in stage.steps[match.game.given :]:
        deck.extend([step])  # a round for each click
    allowed = (choice for choice in stage.world.choices() if match.game.refusal(choice, match.taken) is None)
    return followed[place] | {
        "text": text,
        "place": place,
        "marks": [each.game.is_won(each.stage) or None for each in matches],
        "told": translated(match.game.name),
        "offers": [_offer(choice, stage.world) for choice in allowed],
        "run": _run(deck),
        "round": deck.last,
    }


def _follow(match: Match, schedule: str) -> Json:
    """Play a schedule up to the line that wins or cannot be played."""
    lines = [line.strip() for line in schedule.splitlines() if line.strip()]
    for line in lines:
        if (choice := line.partition("#")[0].strip()) and not match.game.is_won(match.stage):
            try:
                match.take(choice, "")
            except Refuted:
                return {"lines": lines, "stuck": choice}
    return {"lines": lines, "stuck": None}


def _offer(choice: Choice, world: World) -> Json:
    about, words = choice.actor or "", in_words(choice, world)
    if isinstance(choice, OfEnvelope):
        envelope = choice.envelope(world)
        about = f"{envelope.sender} → {envelope.to}"
        words = message_text(envelope.message) + (f": {words}" if choice.fault else "")
    return {"line": str(choice), "about": about, "words": words, "fault": choice.fault}
