"""Writes the one speech or thought of a round, in rows that are reserved for it on the speaker's side."""

from consensus_lab.board.slide import Bubble, Scene
from consensus_lab.board.terminal.canvas import Line, Span, colored, length_of
from consensus_lab.board.text import width_of, wrapped
from consensus_lab.language.sentences import tr, translated

MOST_ROWS = 2


def quoted(bubble: Bubble) -> str:
    """A bubble as a line of text, which begins with the name of its speaker."""
    node = translated(bubble.speaker)
    if bubble.is_thought:
        return tr("{node} thinks: {text}", node=node, text=bubble.text)
    return tr('{node}: "{text}"', node=node, text=bubble.text)


def speech_lines(scene: Scene, width: int, most_rows: int = MOST_ROWS) -> list[Line]:
    """The speech of a scene. Only with details is the technical name worth a row of its own."""
    bubble = scene.bubble
    if bubble is None or most_rows < 1:
        return []
    room = width - 2
    texts = list(wrapped(quoted(bubble), room))
    if len(texts) > most_rows:
        texts[most_rows - 1 :] = [wrapped(texts[most_rows - 1], room - 2)[0] + " …"]
    lines = [colored(text, bold=True) for text in texts]

    speaker = translated(bubble.speaker)
    if texts[0].startswith(speaker):
        tone = next((card.standing.tone for card in scene.cards if card.name == bubble.speaker), "ink")
        lines[0] = [Span(speaker, tone, bold=True, filled=True), *colored(texts[0].removeprefix(speaker), bold=True)]
    if bubble.name:
        name = Span(f" ({bubble.name})", "grey")
        if length_of(lines[-1]) + width_of(name.text) <= room:
            lines[-1].append(name)
        elif scene.details and len(lines) < most_rows and width_of(name.text) <= room:
            lines.append([name])
    return lines
