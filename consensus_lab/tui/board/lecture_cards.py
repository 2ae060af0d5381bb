"""Draws the cards and questions of a lecture, whose texts may have `code` and *emphasis*."""

import re

from consensus_lab.board.lectures.reading import Segment
from consensus_lab.board.spans import Span
from consensus_lab.language.typed_commands import runnable
from consensus_lab.tui.board.sheet import MARGIN, Line, Sheet
from consensus_lab.tui.course.prose import CODE_TONE
from consensus_lab.tui.quiz import Votes

MARKED = re.compile(r"`(?P<code>[^`]+)`|(?<![\w*/])\*(?P<emphasis>[^\s*`](?:[^*`]*[^\s*`])?)\*(?![\w*])", re.ASCII)
"""A star within a formula or a path, as in 2*f*n, is no markup. `site/pages/player/slides.js` has the same pattern."""


def marked(text: str, tone: str = "ink", *, bold: bool = False) -> Line:
    """The spans of a teacher's text. Emphasis gets a color, because many terminals have no italics, nor has Chinese."""
    emphasis_tone = "ink" if tone == "amber" else "amber"
    text = runnable(text)
    spans = []
    position = 0
    for match in MARKED.finditer(text):
        spans.append(Span(text[position : match.start()], tone, bold))
        if match["code"]:
            spans.append(Span(match["code"], CODE_TONE, bold))
        else:
            spans.append(Span(match["emphasis"], emphasis_tone, bold=True))
        position = match.end()
    spans.append(Span(text[position:], tone, bold))
    return spans


def card(part: Segment, votes: Votes | None, answered: bool, width: int) -> Sheet:
    """A slide's heading and its lines. With `votes` it is a question, whose lines appear once it is `answered`."""
    sheet = Sheet().write(marked(part.heading, "amber" if votes else "blue", bold=True), width)
    sheet.say("─" * (width - 2 * MARGIN), width, "faint")
    if votes is not None:
        for place, answer in enumerate(votes.answers(width - 2 * MARGIN)):
            sheet.lines.append([])
            if answered and place == votes.poll.right:
                sheet.say(f"{answer} ✓", width, "green", bold=True)
            else:
                sheet.say(answer, width)
    if answered or votes is None:
        for line in part.lines:
            sheet.lines.append([])
            sheet.write(marked(line, bold=True), width)
    return sheet
