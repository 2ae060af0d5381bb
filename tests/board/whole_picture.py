"""Whether a slide is a whole picture in a small window."""

from consensus_lab.board.terminal import draw
from consensus_lab.language.sentences import tr


def flaws(slide, width=80, height=24):
    """What is wrong with the drawing of a slide; empty if nothing is."""
    drawing = draw(slide, width, height, keys="q")
    text, note = drawing.plain(), slide.scene.board.note.text
    found = [f"it needs {len(drawing.lines)} lines"] * (len(drawing.lines) > height)
    found += ["a text is left out"] * drawing.overflow
    found += ["the window is too narrow"] * (tr("The window is too narrow for this picture.") in text)
    found += [note] * note.startswith(tr("The function for this board failed: {error}", error=""))
    picture = "\n".join(text.splitlines()[: drawing.words])
    return found + [f"{card.name} is not in sight" for card in slide.scene.cards if card.name not in picture]
