"""Judges whether a board is calm. The checks read the cells of the window, and know nothing of the layout."""

import re
from itertools import pairwise

from consensus_lab.board.scenes import cuts_in_words
from consensus_lab.board.terminal.canvas import Area
from consensus_lab.board.terminal.repeats import repeats_thought
from consensus_lab.kernel import CLIENT
from consensus_lab.presentation.picture import Grid, Tree
from consensus_lab.tui.board.page import page
from consensus_lab.tui.board.sheet import staged

NAME = re.compile(r"\w+(?:[.=]\w+)+|\b[A-Z]\b(?! [a-z]+ )|\b(?:red|blue|green)\b")
POSITIONS = re.compile(r"(?i)\b(?:slots?|index(?:es)?|entry|entries) (\d+(?:(?:, | and | to )\d+)*)(?![.]?\d)")
WORD = re.compile(r"[A-Za-z0-9]+")


class Seen:
    """The rows of a window above the words, and the boxes in them that show a node's name."""

    def __init__(self, slide, rows, boxes, width, caption=""):
        self.slide = slide
        self.caption = caption
        self.scene = slide.scene
        self.rows = rows
        self.width = width
        self.boxes = {node: box for node, box in boxes.items() if node in rows[box.middle][box.left : box.right]}
        self.tears = [y for y, row in enumerate(rows) if "╲╱" in row]

    def side_of(self, y):
        return sum(tear < y for tear in self.tears)

    def speech_row(self):
        bubble = self.scene.bubble
        start = bubble and re.compile(rf'{re.escape(bubble.speaker)}(: "| thinks: )')
        return next((y for y, row in enumerate(self.rows) if start and start.search(row)), None)

    def __str__(self):
        return "\n".join([*self.rows, self.slide.sentence]).strip("\n")


def seen_on(model, width, height):
    """What the play screen shows of the model's round."""
    sheet = staged(lambda *size: page(model, None, *size), width, height)
    lines = sheet.plain().split("\n")
    rows = lines[: len(sheet.lines) - sheet.pinned]
    boxes = {spot.what: Area(*spot[:4]) for spot in sheet.places if isinstance(spot.what, str)}
    return Seen(model.slide, rows, boxes, width, caption=" ".join(lines[len(rows) :]))


def owes_its_bubble(slide, caption):
    """Whether the picture must have a speech or a thought. `caption` has the words that stand below it."""
    texts = (slide.sentence, slide.headline, slide.narration, slide.scene.stuck)
    in_sight = [text for text in texts if "".join(text.split()) in "".join(caption.split())]
    return slide.scene.bubble is not None and not repeats_thought(in_sight, slide.scene)


def jumps(before, after):
    """Only a partition may move a node, and only up or down. The outside world joins the side that it talks to."""
    has_same_sides = before.scene.sides == after.scene.sides or not (before.tears or after.tears)
    for node in sorted(before.boxes.keys() & after.boxes.keys()):
        old, new = before.boxes[node], after.boxes[node]
        changes_side = node == CLIENT and before.side_of(old.top) != after.side_of(new.top)
        keeps_rows = has_same_sides and not changes_side
        if (old.left, old.width) != (new.left, new.width) or (keeps_rows and old != new):
            yield f"jump: {node} moves from {tuple(old)} to {tuple(new)}"


def on_the_wrong_side(seen):
    """Nodes share a side of the picture if and only if they share one of the partition. Speech is with its speaker."""
    if not seen.tears:
        return
    drawn = [{seen.side_of(seen.boxes[node].top) for node in side if node in seen.boxes} for side in seen.scene.sides]
    if any(len(sides) > 1 for sides in drawn) or sum(map(len, drawn)) != len(set().union(*drawn)):
        yield "wrong side: the tear does not separate the sides"
    y = seen.speech_row()
    speaker = y is not None and seen.boxes.get(seen.scene.bubble.speaker)
    if speaker and seen.side_of(y) != seen.side_of(speaker.top):
        yield f"wrong side: the speech of {seen.scene.bubble.speaker}"


def run_together(seen):
    """Words at the window's edge, two words without a space, and neighboring heads or feet that read as one phrase."""
    for row in seen.rows:
        if WORD.match(row) or WORD.match(row[seen.width - 1 :]):
            yield f"run together: {row.strip()!r} touches the edge"
    text = "\n".join(seen.rows)
    known = set(WORD.findall(repr(seen.slide._replace(frame=None)).lower()))
    parts = {word for word in known if len(word) > 1}
    known |= set(WORD.findall(cuts_in_words(seen.scene).lower()))
    for word in sorted(set(WORD.findall(text.lower())) - known):
        if not word.isdigit() and any(word[:at] in parts and word[at:] in parts for at in range(len(word))):
            yield f"run together: {word!r}"
    grid = seen.scene.board.body
    columns = grid.columns.values() if isinstance(grid, Grid) else ()
    texts = [(column.head.label, column.head.text, column.foot.text) for column in columns]
    outside_speech = "\n".join(_body_rows(seen))
    for left, right in pairwise(texts):
        for one, other in zip(left, right, strict=True):
            if min(len(one), len(other)) > 3 and f"{one} {other}" in outside_speech:
                yield f"run together: {one!r} and {other!r}"


def hidden(seen):
    """The nodes that are not drawn, and the ballots, entries, slots and znodes of the sentence that are not."""
    yield from (f"hidden: {card.name}" for card in seen.scene.cards if card.name not in seen.boxes)
    sentence, body = seen.slide.sentence, seen.scene.board.body
    if isinstance(body, Tree):
        for item in body.items.values():
            if _has(sentence, item.chip.text) and not any(item.chip.text in row for row in _body_rows(seen)):
                yield f"hidden: {item.chip.text}"
    elif isinstance(body, Grid):
        yield from _hidden_in_grid(seen, sentence, body)


def _hidden_in_grid(seen, sentence, body):
    names = set(NAME.findall(sentence))
    positions = set(re.findall(r"\d+", " ".join(POSITIONS.findall(sentence))))
    lanes = {row: seen.boxes[row] for row in body.rows if row in seen.boxes}
    above_lanes = " ".join(seen.rows[: min(box.top for box in lanes.values())][-2:] if lanes else seen.rows)
    above_lanes = re.sub(r"\d+ more|\d+/\d+", "", above_lanes)
    for column in body.columns.values():
        for name in (names | positions).intersection(column.head.text.split()):
            if not _has(above_lanes, name):
                yield f"hidden: the column {name}"
    for (row, _), chip in body.cells.items():
        for name in names.intersection(chip.text.split()) if row in lanes else ():
            if not _has(seen.rows[lanes[row].middle][lanes[row].right :], name):
                yield f"hidden: {name} at {row}"


def _body_rows(seen):
    speech_row = seen.speech_row()
    return [row for y, row in enumerate(seen.rows) if y != speech_row]


def _has(text, name):
    return re.search(rf"(?<![\w.]){re.escape(name)}(?!\.?\w)", text) is not None


def wordy(seen):
    """The nodes with more than two lines of words at the right of their box, at its left, or below it."""
    body = seen.scene.board.body
    for node, box in seen.boxes.items() if isinstance(body, Grid | Tree) else ():
        beside, below = seen.rows[box.top : box.top + 3], seen.rows[box.bottom : box.bottom + 3]
        if seen.scene.bubble:  # The row for speech may follow a node's words.
            below = [row for row in below if seen.scene.bubble.text not in row]
        if node in getattr(body, "rows", ()):
            places = [[row[box.right + 1 : box.right + 3] for row in beside if box.height > 1]]
        else:
            at_left = [row[max(box.left - 3, 0) : box.left - 1] for row in beside if box.height > 1]
            places = [at_left, [row[box.left : box.left + 2] for row in below]]
        if any(sum(bool(re.search(r"[\w●○✗]", text)) for text in texts) > 2 for texts in places):
            yield f"three lines: {node}"


def stubs(seen):
    """A short line that names a node a second time, instead of leading to its box."""
    for node in seen.boxes:
        name = re.escape(node)
        if any(re.search(rf"\b{name} [◀◁⊘✗]?[━╌]|[━╌][▶▷⊘✗]? {name}\b", row) for row in seen.rows):
            yield f"stub: {node}"


def unrest(before, seen):
    """All that is wrong with a picture that follows the picture `before`."""
    return [*jumps(before, seen), *on_the_wrong_side(seen), *run_together(seen), *hidden(seen)]
