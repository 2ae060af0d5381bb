"""The requests of a lesson's page that play the student's rules in whole runs: for harm, and on a free board.

In a chapter with steps, the lesson's Python also serves the ordinary figures.
"""

import json
from typing import Any

from consensus_lab.course.steps.harm import search_for_harm
from consensus_lab.course.steps.own_rules import own_board
from consensus_lab.grading.loading import loadable
from consensus_lab.grading.workbook import Workbook
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.scenario import Scenario
from consensus_lab.site.browser import questions
from consensus_lab.site.browser.edited_rules import Edits
from consensus_lab.site.browser.grading.step_replay import notice_of_missing_rules
from consensus_lab.site.browser.lesson_boards import exported_run, with_prints
from consensus_lab.site.browser.live_story import LiveStory
from consensus_lab.user_code import time_limit

Json = dict[str, Any]


def harm(workbook: Workbook, exercise: str) -> Json:
    """Return a run in which the student's rule does harm, for the player. If none is found, return only a sentence."""
    found = search_for_harm(workbook, workbook.lesson.exercise_named(exercise))
    if found.run is None:
        return {"sentence": found.sentence}
    deck = found.run.deck
    opening_step = deck.cursor_of(max(found.run.first - 1, 0))
    # This draws all renditions, because a later request for another one would have to search again.
    return exported_run(deck, prints=True) | {"step": opening_step, "sentence": found.sentence}


def figure_answer(workbook: Workbook, question: Json) -> Any:
    """Answer a request of an ordinary figure. It runs none of the student's code."""
    assert time_limit.web_worker is not None
    return json.loads(questions.answer(json.dumps(question), tell=time_limit.web_worker.tell))


class _OwnBoard(LiveStory):
    """A free board with the student's classes. It offers no rules to edit, because the page has its own editor."""

    def __init__(self, board: Scenario) -> None:
        self.story = board.perform()
        self._rules = {}
        self.words = board.words
        self.edits = Edits(self._rules, {})
        self.runs = []
        self._frames = {}


def first_picture(workbook: Workbook, number: int) -> Json:
    """Return the free board that runs the exercise with this number, before anything has happened, for the player."""
    board = own_board(loadable(workbook), workbook.lesson.exercise(number), may_be_unwritten=True)
    notice = notice_of_missing_rules(workbook.lesson, workbook.text)
    return with_prints(board.perform()) | {"step": 0, "title": board.title, "notice": notice}


def board_answer(workbook: Workbook, number: int, question: Json) -> Any:
    """Answer a request of the student's free board, as `questions.answer` does for the playground."""
    # This also writes the file of the joined classes, which each request starts without.
    board = own_board(loadable(workbook), workbook.lesson.exercise(number), may_be_unwritten=True)
    figure = question["figure"]
    if question["ask"] != "open":
        if not questions.has_story(figure):  # A grading or a download has reset Python since.
            raise BadInput(tr("This board has ended. Open it again."))
        return json.loads(questions.answer(json.dumps(question), tell=lambda progress: None))
    story = _OwnBoard(board)
    story.rendition = question.get("rendition")
    questions.keep_story(figure, story)
    run = story.follow(question, on_progress=lambda progress: None)
    return run | story.about() | {"data": questions.translated_in(run["data"]), "edition": {}}
