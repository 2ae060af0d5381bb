"""The one caption below a picture in the site's player. It also reports a violation or a stall, but only once."""

import re
from typing import NamedTuple

from consensus_lab.board.deck import Deck
from consensus_lab.board.slide import Scene
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.rounds import joined

NAMED_VIOLATION = re.compile(r"(?P<name>[^.。]+?)(?P<colon>: |\N{FULLWIDTH COLON})(?P<witness>.+)", re.DOTALL)
"""Most alarms begin with the name of the failure, as in "✗ Two leaders: s1 and s3 are leaders of term 1"."""


class Caption(NamedTuple):
    """The parts of one paragraph, in their order. Each may be empty."""

    violation: str  # the name of what has gone wrong
    lead: str  # in bold
    comment: str


def caption_of_trouble(deck: Deck, at: int) -> Caption | None:
    """Return the caption of a round with a violation or a stall, and None for any other round.

    An author's narration explains the trouble in its own words, so a violation then contributes only its name.
    """
    slide = deck.slide(at)
    scene = slide.scene
    if not scene.drawn_alarm and not scene.stuck:
        return None
    headline = slide.headline or slide.sentence
    if scene.past_alarm:
        return Caption("", headline, joined([slide.narration or scene.stuck, scene.past_alarm]))
    if not scene.alarm:
        return Caption("", headline, slide.narration) if slide.narration else Caption("", slide.sentence, scene.stuck)

    alarm = _alarm_in(scene)
    named = NAMED_VIOLATION.fullmatch(alarm)
    if named and slide.narration:
        return Caption(named["name"], headline, slide.narration)
    if at > 0 and alarm == _alarm_in(deck.scene(at - 1)):
        reminder = tr("As before: {alarm}", alarm=alarm)
        return Caption("", headline, joined([slide.narration, reminder]))

    # A reader who steers the run also needs to see what their own choice has done.
    is_steered = deck.rounds[at].on_branch and not deck.telling.is_replay
    comment = slide.sentence if is_steered else slide.narration
    if named:
        return Caption(named["name"] + named["colon"].strip(), named["witness"], comment)
    return Caption("✗", alarm.removeprefix("✗ "), comment)


def _alarm_in(scene: Scene) -> str:
    return scene.brief_alarm or scene.alarm
