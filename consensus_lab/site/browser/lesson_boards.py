"""The interactive pictures on a lesson's page: a story from the handout, and two kinds of exercises without code.

In a prediction, the student sees the beginning of a run and chooses how it ends. In a game, the student plays the
adversary, and chooses deliveries and faults until a goal is reached.

The student's clicks are stored only in the text of exercise.py (see `grading.stories.questions`), so each reply to the
page includes that file's new text. The grader then grades the file as it does for any other exercise.
"""

from collections.abc import Sequence
from contextlib import chdir
from functools import cache
from typing import Any

from consensus_lab.board.deck import Deck, deck_of
from consensus_lab.board.svg.export import Rendition, export_deck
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


def play(workbook: Workbook, target: str, rendition: Rendition | None = None) -> Json:
    """Return the run that ``consensus-lab play TARGET`` would show in the student's folder."""
    with chdir(workbook.exercise.parent):
        performance = scenario_of(target).perform()
    title = translated(performance.scenario.title)
    return with_prints(performance, rendition) | {"step": 0, "title": title, "failure": performance.failure}


def with_prints(performance: Performance, rendition: Rendition | None = None) -> Json:
    """Export a run of the student's code for the site's player, together with what each step prints."""
    return {"data": _frames_with_prints(performance), "deck": export_deck(deck_of(performance), only=rendition)}


def _frames_with_prints(performance: Performance) -> Json:
    data: Json = translated_in(export(performance))
    world_before = performance.start
    for frame, step in zip(data["frames"], performance.trace, strict=True):
        frame["printed"] = printed_in(world_before, step)
        world_before = step.world
    return data


def exported_run(deck: Deck, first: int = 0, rendition: Rendition | None = None, *, prints: bool = False) -> Json:
    """Export the steps of a deck for the site's player, and its rounds from number `first` on."""
    # `export` needs a performance, so wrap the steps in a scenario whose script only hands them over.
    performance = Scenario("", deck.start.cast, lambda stage: stage.steps.extend(deck.steps)).perform()
    data = _frames_with_prints(performance) if prints else translated_in(export(performance))
    return {"data": data, "deck": export_deck(deck, first, rendition)}


@cache
def _questions(lesson: Lesson, exercise: Exercise) -> list[Question]:
    """Return the stories of a prediction exercise, each together with its true outcome."""
    return [Question(story, story.outcome()) for story in stories_of(lesson, exercise)]


def prediction(
    workbook: Workbook,
    exercise: str,
    place: int | None = None,
    claim: str | None = None,
    rendition: Rendition | None = None,
) -> Json | None:
    """Return one story of a prediction exercise, in which the student sees a run's beginning and chooses its end.

    `place` is the index of the story, by default that of the first one without a correct answer. If `claim` is given,
    it is first recorded as the student's answer for that story. Return None if the student has answered the exercise
    with code that clicks cannot edit.
    """
    current_exercise = workbook.lesson.exercise_named(exercise)
    text = workbook.text
    questions = _questions(workbook.lesson, current_exercise)
    answers_by_story = choices_in(text, current_exercise)
    if answers_by_story is None or not questions:
        return None
    if place is not None and claim is not None:  # the student has just chosen the outcome `claim` for story `place`
        answers_by_story[questions[place].story.name] = claim
        text = with_choices(text, current_exercise, answers_by_story)

    correctness = [_is_answered_correctly(question, answers_by_story) for question in questions]
    if place is None:
        unsolved = [index for index, is_correct in enumerate(correctness) if not is_correct]
        place = unsolved[0] if unsolved else 0
    question = questions[place]
    story = question.story
    is_solved = correctness[place]  # Only then may the student see how the story ends.
    default_question = "" if story.told else tr("How does it end?")  # `told` is the author's description of the events
    return {
        "text": text,
        "place": place,
        "marks": correctness,
        "told": translated(story.told) or story.name,
        "question": translated(story.question) or default_question,
        "choices": [(possible_claim, story.in_words(possible_claim)) for possible_claim in story.claims],
        "chosen": answers_by_story.get(story.name),
        "advice": story.advice,
        # The pictures of all rounds, or up to the question.
        "run": exported_run(question.whole if is_solved else question.beginning, rendition=rendition),
        "round": question.end if is_solved else question.beginning.last,
    }


def _is_answered_correctly(question: Question, answers_by_story: dict[str, str]) -> bool | None:
    """Return whether the student's answer to this question is right, or None if there is no answer yet."""
    if question.story.name not in answers_by_story:
        return None
    return answers_by_story[question.story.name] == question.outcome


def game(
    workbook: Workbook,
    exercise: str,
    place: int = 0,
    lines: Sequence[str] | None = None,
    rendition: Rendition | None = None,
) -> Json | None:
    """Return the state of a game, in which the student chooses deliveries and faults to reach a goal.

    `place` is the index of the game in its exercise. The student's moves so far, the schedule, are read from
    exercise.py and replayed. If `lines` are given, they first replace that schedule. Return None if the student has
    answered the exercise with code that clicks cannot edit.
    """
    current_exercise = workbook.lesson.exercise_named(exercise)
    text = workbook.text
    games = games_of(workbook.lesson, current_exercise)
    schedules = choices_in(text, current_exercise)
    if schedules is None or not games:
        return None
    if lines is not None:
        empty_schedules = {listed_game.name: "" for listed_game in games}
        schedules = empty_schedules | schedules
        schedules[games[place].name] = "\n".join(lines)
        text = with_choices(text, current_exercise, schedules)

    # Play all games, because the page marks each one that has been won.
    matches = [Match(listed_game, rule=current_exercise.asked, stage=listed_game.begin()) for listed_game in games]
    played_schedules = [_play_schedule(match, schedules.get(match.game.name, "")) for match in matches]

    match = matches[place]
    stage = match.stage
    setup_length = match.game.given  # the number of steps that the game takes before the student's first move
    deck = Deck(stage.start, stage.steps[:setup_length])
    for step in stage.steps[setup_length:]:
        deck.extend([step])  # Each click gets a round of its own.
    allowed = [choice for choice in stage.world.choices() if match.game.refusal(choice, match.taken) is None]
    return played_schedules[place] | {
        "text": text,
        "place": place,
        # None, as False would mark a wrong answer.
        "marks": [other.game.is_won(other.stage) or None for other in matches],
        "told": translated(match.game.name),
        "offers": [_offer(choice, stage.world) for choice in allowed],
        "run": exported_run(deck, rendition=rendition),
        "round": deck.last,
    }


def _play_schedule(match: Match, schedule: str) -> Json:
    """Play a schedule until the game is won. If a line cannot be played, stop there and return it as "stuck"."""
    lines = [line.strip() for line in schedule.splitlines() if line.strip()]
    for line in lines:
        choice = line.partition("#")[0].strip()
        if not choice or match.game.is_won(match.stage):
            continue
        try:
            match.take(choice, where="")  # `where` is only for the error message, which we drop
        except Refuted:
            return {"lines": lines, "stuck": choice}
    return {"lines": lines, "stuck": None}


def _offer(choice: Choice, world: World) -> Json:
    """Describe a possible move for the page: the line that plays it, the node or link concerned, and its label."""
    about = choice.actor or ""
    words = in_words(choice, world)
    if isinstance(choice, OfEnvelope):  # it delivers, drops or duplicates a message
        envelope = choice.envelope(world)
        about = f"{envelope.sender} → {envelope.to}"
        message = message_text(envelope.message)
        words = f"{message}: {words}" if choice.fault else message
    return {"line": str(choice), "about": about, "words": words, "fault": choice.fault}
