"""Takes away from a picture whatever would distract from the one event that its round is about.

A deck first builds a scene with all that it knows of a round. `focused` lists every later adjustment, in their order.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from consensus_lab.board.changes import with_ending_phase, without_lines_in_diagram, without_opening_crashes
from consensus_lab.board.focus.bystanders import with_bystanders
from consensus_lab.board.focus.event import (
    with_messages_of_question,
    with_one_event,
    with_surplus_explained,
    without_crossing_replies,
    without_echoes,
    without_false_arrivals,
    without_leftovers,
)
from consensus_lab.board.focus.highlights import with_few_highlights, with_quiet_absentees, without_writing_on_nodes
from consensus_lab.board.focus.names import with_technical_names
from consensus_lab.board.focus.network import with_calm_network
from consensus_lab.board.focus.words import with_few_words
from consensus_lab.board.scenes import shown_with
from consensus_lab.board.scenes.arrows import without_backlog
from consensus_lab.board.slide import Arrow, Scene
from consensus_lab.board.topics import ALL_TOPICS, Topics
from consensus_lab.presentation.picture import Board, Thought
from consensus_lab.sim import WorldStep


class Occasion(NamedTuple):
    """What the adjustments need to know about a round, apart from its scene."""

    sentence: str = ""
    narration: str = ""
    question: Sequence[str] = ()  # the question that follows the round, and its answers
    asked_about: Sequence[Arrow] = ()  # the messages in flight that this question is about
    topics: Topics = ALL_TOPICS
    hides_sides: bool = False  # the story has put away the verdicts on the sides of a partition
    stale_thought: Thought | None = None  # a thought that is no news
    earlier_board: Board | None = None  # that of the round before
    earlier_alarm: str = ""
    steps: Sequence[WorldStep] = ()
    is_first: bool = False
    is_fold: bool = False
    is_steered: bool = False  # a viewer chooses what happens next, as on a branch or a free board


def focused(scene: Scene, occasion: Occasion) -> Scene:
    """The scene as a reader sees it. With details, it keeps all of its arrows and words."""
    is_brief = not scene.details
    is_watched = is_brief and not occasion.is_steered  # in a story, or in its replay on other rules
    # Whoever has to choose or to predict the next round must see what is in flight, and which links are cut.
    is_only_watched = is_watched and not occasion.question
    all_words = " ".join([occasion.sentence, occasion.narration, *occasion.question])

    adjustments: list[tuple[bool, Callable[[Scene], Scene]]] = [
        (True, partial(with_ending_phase, old=occasion.earlier_board, steps=occasion.steps)),
        (occasion.is_first and occasion.is_fold, partial(without_opening_crashes, steps=occasion.steps)),
        (is_brief, _without_backlog),
        # This one chooses the bubble, which determines the event for those below.
        (True, partial(shown_with, occasion.topics, earlier_thought=occasion.stale_thought)),
        (True, with_surplus_explained),
        (is_brief, with_one_event),
        (is_brief, without_crossing_replies),
        (is_brief, partial(with_few_words, caption=all_words)),
        (True, without_lines_in_diagram),
        (is_watched and occasion.hides_sides, _without_verdicts),
        (is_watched, without_false_arrivals),
        (is_watched, with_quiet_absentees),
        (is_watched, partial(_with_old_alarm_marked, earlier_alarm=occasion.earlier_alarm)),
        (is_only_watched and occasion.is_fold, without_writing_on_nodes),
        (is_watched and occasion.is_fold, with_few_highlights),
        (is_watched and bool(occasion.asked_about), partial(with_messages_of_question, asked=occasion.asked_about)),
        (is_only_watched, without_echoes),
        (is_only_watched, partial(without_leftovers, narration=occasion.narration)),
        (is_only_watched, with_calm_network),
        (is_brief, partial(with_bystanders, texts=[occasion.sentence, *occasion.question])),
        (scene.details, with_technical_names),
    ]
    for applies, adjust in adjustments:
        if applies:
            scene = adjust(scene)
    return scene


def _without_backlog(scene: Scene) -> Scene:
    return replace(scene, arrows=without_backlog(scene.arrows, scene.board.lingering))


def _without_verdicts(scene: Scene) -> Scene:
    return replace(scene, verdicts=())


def _with_old_alarm_marked(scene: Scene, earlier_alarm: str) -> Scene:
    is_repeated = bool(scene.alarm) and scene.alarm == earlier_alarm
    return replace(scene, has_old_alarm=is_repeated and scene.has_news_of_nodes)
