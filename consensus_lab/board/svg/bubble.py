"""The one speech bubble of a round. It has a row of its own, in which no node stands, so it names its speaker."""

from collections.abc import Sequence
from functools import lru_cache

from consensus_lab.board.slide import Bubble, Scene
from consensus_lab.board.svg.nodes import tone_of_node
from consensus_lab.board.svg.parts import NETWORK, Canvas, Fragment, centered, flow, row, text
from consensus_lab.board.svg.seats import guest_name
from consensus_lab.board.svg.shapes import Box, Size, line_height, rectangle
from consensus_lab.language.sentences import tr

INSET = 10
"""Between the words of a bubble and its left or right edge, and between the speaker and the speech."""
EDGES = 8
"""How much higher a bubble is than its words."""
CLEARANCE = 4
"""How much higher its row is than a bubble on a phone. A wide picture is more generous."""


def speech_height(scenes: Sequence[Scene], size: Size) -> float:
    """The height of the row for speech. Pictures in which nobody ever speaks have none."""
    highest = max(_bubble_of(scene, size).height for scene in scenes)
    if not highest:
        return 0
    return max(highest, _usual_height(size) + EDGES) + (CLEARANCE if size.is_narrow else 3 * CLEARANCE)


def draw_bubble(canvas: Canvas, scene: Scene, place: Box) -> None:
    """Draw the scene's bubble, if it has one, in the middle of its place."""
    if scene.bubble is None:
        return
    piece = _bubble_of(scene, canvas.size._replace(width=round(place.width)))
    x, y = place.middle
    # In an animation, a node speaks before its message travels, but thinks after it has heard the others.
    owner = None if scene.bubble.is_thought else NETWORK
    canvas.put("bubble", piece, x - piece.width / 2, y - piece.height / 2, owner, "speech")


def _usual_height(size: Size) -> int:
    """Speech has one line, or two on a phone."""
    return 2 * line_height(size.small) + 2 if size.is_narrow else line_height(size.font + 2)


def _bubble_of(scene: Scene, size: Size) -> Fragment:
    bubble = scene.bubble
    if bubble is None:
        return Fragment()
    tone = next((tone_of_node(card) for card in scene.cards if card.name == bubble.speaker), "ink")
    return _balloon(_introduction(scene, bubble), bubble, tone, size)


def _introduction(scene: Scene, bubble: Bubble) -> str:
    """Who speaks. If the speaker tells others something else, this also says to whom."""
    speaker = guest_name(bubble.speaker)
    if bubble.is_thought:
        return tr("{speaker} thinks:", speaker=speaker)
    sent = [arrow for arrow in scene.arrows if arrow.sender == bubble.speaker and not arrow.is_earlier]
    receivers = {guest_name(arrow.to) for arrow in sent if arrow.speech == bubble.text}
    if receivers and any(arrow.speech != bubble.text for arrow in sent):
        return tr("{speaker} to {nodes}:", speaker=speaker, nodes=tr(", ").join(sorted(receivers)))
    return tr("{speaker} says:", speaker=speaker)


@lru_cache(maxsize=1 << 9)
def _balloon(introduction: str, bubble: Bubble, tone: str, size: Size) -> Fragment:
    """The speaker, the speech and the name of its message, in the largest font that keeps the usual height."""
    speech = bubble.text if bubble.is_thought else f"“{bubble.text}”"
    largest = size.font if size.is_narrow else size.font + 2
    for font in range(largest, size.least - 1, -1):
        speaker = text(introduction, font, tone, size.inner / 4, bold=True)
        room = size.inner - speaker.width - 3 * INSET
        said = flow([text(speech, font, "ink", room), text(bubble.name, size.least, "grey", room)], room, INSET)
        words = row([speaker, said], gap=INSET - 2)
        if words.height <= _usual_height(size):
            break
    box = Box(0, 0, words.width + 2 * INSET, words.height + EDGES)
    style = "balloon dotted" if bubble.is_thought else "balloon"
    return Fragment(rectangle(box, f"{style} {tone}", 14) + centered(words, *box.middle), box.width, box.height)
