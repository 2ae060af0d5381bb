"""Draws the picture of a slide: its body, and below it the note, the cut links and the alarm.

Grids and trees have modules of their own. The third kind of body, bytes, is drawn here.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Sequence
from dataclasses import replace
from itertools import count, zip_longest
from typing import NamedTuple

from consensus_lab.board.legend import chips_of, in_sight
from consensus_lab.board.scenes import cuts_in_words
from consensus_lab.board.slide import Frame, Scene, Slide
from consensus_lab.board.terminal.arrows import TIPS
from consensus_lab.board.terminal.canvas import Area, Canvas, cards_width, stack, text_of
from consensus_lab.board.terminal.grid import GridPlan
from consensus_lab.board.terminal.tree import TreePlan, draw_outline
from consensus_lab.board.text import digits, shortened, width_of, wrapped
from consensus_lab.language.sentences import language, tr
from consensus_lab.presentation.picture import PENCIL, Bytes, Chip, Column, Field, Grid, Item, Tone, Tree

PLANS: dict[type, type[GridPlan | TreePlan]] = {Grid: GridPlan, Tree: TreePlan}
FOOTNOTES_FROM = (None, 32, 24, 16, 10, 4)
"""If a picture is too wide, texts from these widths on become footnotes, until it fits."""
LONG, SHORT = 16, 10
"""Texts wider than the first give way to keep all columns in sight, and than the second for columns that change."""
FEWEST_ITEMS = 4
"""A tree keeps so many lines, however low the window is."""
WORD = re.compile(r"[^\s,;，；、。：]+")


class Layout(NamedTuple):
    """What was measured of a frame."""

    frame: Frame
    remarks: list[list[Chip]]  # the lines below the body, for each scene
    height: int  # of the body
    plans: dict[type, GridPlan | TreePlan]  # by the kind of body


def draw_scene(canvas: Canvas, slide: Slide, area: Area) -> None:
    """The picture in this area. If it needs more lines, it takes them."""
    beside, canvas.failure = slide.scene.board.beside, slide.frame.failure
    aside = area.width * 3 // 10 if beside else 0
    key = ("terminal", area.width, area.height, language())
    if key not in slide.frame.layouts:
        slide.frame.layouts[key] = _layout(slide.frame, area.width, area.height, aside)
    layout: Layout = slide.frame.layouts[key]
    place = next(place for place, scene in enumerate(slide.frame.scenes) if scene is slide.scene)
    body, upper = slide.scene.board.body, area._replace(width=area.width - aside, height=layout.height)
    if beside:
        lines = max(layout.height - 1, 3)  # the last one is the legend's
        outline = _pruned(beside, lines, last_first=True)
        draw_outline(canvas, outline, Area(area.left + upper.width, area.top, aside, lines))
    if isinstance(body, Bytes):
        draw_bytes(canvas, layout.frame, place, upper)
    elif (plan := layout.plans.get(type(body))) and plan.fits:
        plan.draw(canvas, place, upper)
    else:
        for y, line in enumerate(wrapped(tr("The window is too narrow for this picture."), area.width), area.top):
            canvas.put(area.left, y, line, "grey")
    top = max(area.top + layout.height, len(canvas.rows))
    for y, remark in enumerate(layout.remarks[place], top):
        x = area.left + (area.width - width_of(remark.text)) // 2
        tone = canvas.failure if remark.tone == "red" else remark.tone
        if remark.look == "solid":
            canvas.put(area.left, y, " " * area.width, tone, filled=True)
            canvas.put(x, y, remark.text, tone, bold=True, filled=True)
        else:
            canvas.words(x, y, remark.text, tone, bold=remark.tone != "grey")
    _legend(canvas, slide.scene, area)


def _layout(whole: Frame, width: int, height: int, aside: int) -> Layout:
    """`aside` is the width that the body must leave free.

    A column that is out of sight may be the one that the round is about, such as a hole in a log. So a footnote is the
    lesser evil, but only if it helps: of the layouts that hide the least, the first counts.
    """
    fitting: list[tuple[int, Layout]] = []
    kinds = {type(scene.board.body) for scene in whole.scenes}
    least = max(len(whole.rows) + 3, len({*whole.nodes} - {*whole.rows}))
    below_the_body = height - _least_height(whole)
    for widest in FOOTNOTES_FROM:
        noted = [with_footnotes(scene, widest) if widest else (scene, "") for scene in whole.scenes]
        remarks = [_remarks(scene, notes, width, below_the_body) for scene, notes in noted]
        if widest and height - max(map(len, remarks)) < max(least, height // 2):
            noted = [with_footnotes(scene, widest, shorten=True) for scene in whole.scenes]
            remarks = [_remarks(scene, "", width, below_the_body) for scene, _ in noted]
        left = max(height - max(map(len, remarks)), 1)
        left -= Bytes not in kinds and _spares_a_line(whole, left)
        frame = Frame(tuple(with_fewer_items(scene, max(left, FEWEST_ITEMS)) for scene, _ in noted))
        plans = {kind: plan(frame, width - aside, left) for kind, plan in PLANS.items() if kind in kinds}
        layout = Layout(frame, remarks, left, plans)
        if all(plan.fits for plan in plans.values()):
            loss = sum(plan.loss for plan in plans.values())
            fitting.append((loss, layout))
            if loss == 0 or (widest and widest <= (LONG if loss == 1 else SHORT)):
                break
    return min(fitting, key=lambda each: each[0])[1] if fitting else layout


def _least_height(frame: Frame) -> int:
    """The lines that the body needs if each node gets only one."""
    has_feet = any(column.foot.text for grid in frame.grids for column in grid.columns.values())
    grid = 1 + len(frame.rows) + has_feet
    return max(grid, len({*frame.nodes} - {*frame.rows}), FEWEST_ITEMS)


def _remarks(scene: Scene, footnotes: str, width: int, room: int) -> list[Chip]:
    """The lines below the body. The note gets what the cut links and the alarm leave of `room`."""
    warnings = (Chip(cuts_in_words(scene), "red"), Chip(scene.alarm, "red", "solid"))
    room_for_note = room - sum(len(wrapped(chip.text, width)) for chip in warnings)
    note = scene.board.note._replace(text=abridged(scene.board.note.text, width, room_for_note), look="plain")
    chips = (Chip(footnotes, "grey"), note, *warnings)
    return [chip._replace(text=line) for chip in chips for line in wrapped(chip.text, width)]


def _spares_a_line(frame: Frame, height: int) -> bool:
    """Whether the legend can have a line of its own without costing the nodes their boxes, or a partition its line."""
    columns = ((len(frame.rows), height - 2), (len(frame.rows), height - 1))
    for number, room in (*columns, (max(len(frame.paths), len({*frame.nodes} - {*frame.rows})), height)):
        now, then = stack(number, room), stack(number, room - 1)
        is_split = any(scene.sides for scene in frame.scenes)
        if then.height >= room or then.size == 1 < now.size or (is_split and then.size == then.pitch < now.pitch):
            return False
    return True


def _legend(canvas: Canvas, scene: Scene, area: Area) -> None:
    """As much as fits at the right of the last line. Cuts, owners and watches have their words beside them."""
    drawn = {cell.text for row in canvas.rows[area.top :] for cell in row}
    signs = {**TIPS, "gone": "✗", "new": "+", "writing": PENCIL, "paused": "‖"}
    is_tree, looks = isinstance(scene.board.body, Tree), {chip.look for chip in chips_of(scene)}
    general = {
        Chip(f"{mark.sign} {mark.word}", "grey"): int(name in ("new", "arrived"))
        for name, mark in in_sight(scene).items()
        if drawn.intersection(signs.get(name, "")) and not (is_tree and name in TIPS)
    }
    own, y = scene.board.legend, area.top + area.height - 1
    kept = sorted([*general, *own], key=lambda chip: general.get(chip, 2 * (chip.look not in looks)))  # by need
    while kept:
        sizes = {chip: width_of(text_of(chip)) + 2 + (chip in own) for chip in (*general, *own) if chip in kept}
        x = area.left + area.width - sum(sizes.values()) + (not {*own}.isdisjoint(kept))
        if x >= area.left and canvas.is_free(max(x - 2, 0), y, area.left + area.width - max(x - 2, 0)):
            for chip, size in sizes.items():
                canvas.chip(x, y, size - (chip in own), chip, 1)
                x += size
            return
        kept.pop()


# -- making a picture fit that is too large ----------------------------------------------------------------------------
# Users' values can be of any length, and their trees of any size.


def with_footnotes(scene: Scene, widest: int, shorten: bool = False) -> tuple[Scene, str]:
    """The scene with a number in place of each text that is wider than this, and its footnotes.

    `shorten` is for a window without room for footnotes: both ends of the text stand in its place.
    """
    notes: dict[str, str] = {}

    def text(words: str) -> str:
        if shorten:
            return shortened(words, widest)
        return notes.setdefault(words, f"*{len(notes) + 1}") if width_of(words) > widest else words

    def chip(one: Chip) -> Chip:
        return one._replace(text=text(one.text))

    body = scene.board.body
    if isinstance(body, Grid):
        columns = {key: Column(*map(chip, column)) for key, column in body.columns.items()}
        body = body._replace(columns=columns, cells={place: chip(one) for place, one in body.cells.items()})
    elif isinstance(body, Tree):
        items = {path: it._replace(chip=chip(it.chip), detail=text(it.detail)) for path, it in body.items.items()}
        body = body._replace(items=items)
    cards = tuple(it._replace(badge=chip(it.badge), role=it.role * (width_of(it.role) <= widest)) for it in scene.cards)
    footnotes = "   ".join(f"{mark} {words}" for words, mark in notes.items())
    return replace(scene, board=scene.board._replace(body=body), cards=cards), footnotes


def abridged(note: str, width: int, most_lines: int) -> str:
    """A note in at most so many lines. It may list users' values, such as the whole store of each server.

    First the long values lose their middle, which keeps every statement. If that is not enough, the end is left out,
    and the note says so. In a window without room even for that, the note stays whole.
    """

    def fits(text: str) -> bool:
        return len(wrapped(text, width)) <= most_lines

    def shorter(word: re.Match[str]) -> str:
        return shortened(word[0], SHORT) if width_of(word[0]) > LONG else word[0]

    if not note or fits(note):
        return note
    with_short_values = WORD.sub(shorter, note)
    if fits(with_short_values):
        return with_short_values
    ending = " … " + tr("(the rest needs a larger window)")
    best = note
    for word in WORD.finditer(with_short_values):
        beginning = with_short_values[: word.end()] + ending
        if not fits(beginning):
            break
        best = beginning
    return best


def with_fewer_items(scene: Scene, most: int) -> Scene:
    """The scene with at most so many lines in its tree. The last line counts the items that are left out."""
    body = scene.board.body
    return replace(scene, board=scene.board._replace(body=_pruned(body, most))) if isinstance(body, Tree) else scene


def _pruned(tree: Tree, most: int, last_first: bool = False) -> Tree:
    """Keeps what has just changed, then what is held, watched or owned, and always the parents of what it keeps.

    Of the others it keeps the first by their paths, or with `last_first` those that were added to the tree last.
    """
    if len(tree.items) <= most:
        return tree
    watched, weights = {watch.path for watch in tree.watches}, dict.fromkeys(tree.items, 0.0)
    for place, (path, (chip, _, owner)) in enumerate(tree.items.items()):
        has_changed = chip.new or chip.look == "gone"
        weight = 8 * has_changed + 4 * (chip.look == "solid") + 2 * (path in watched) + bool(owner)
        for length in range(len(path) + 1):
            weights[path[:length]] = max(weights.get(path[:length], 0), weight + last_first * place / len(tree.items))
    items = {path: tree.items[path] for path in sorted(tree.items, key=lambda path: (-weights[path], path))[: most - 1]}
    items["\U0010ffff",] = Item(Chip("… " + tr("and {count} more", count=len(tree.items) - len(items)), "grey"))
    return Tree(items, tuple(watch for watch in tree.watches if watch.path in items))


# -- bytes with named fields -------------------------------------------------------------------------------------------
# The lines wrap, and each field is a bar between its name and its value.

LIMITS = (sys.maxsize, 16, 8, 4)
"""The bytes of a field that are shown: all of them, or fewer and fewer until the fields fit in the window."""


Piece = tuple[int, int, Sequence[str], Tone]
"""A field, or as much of it as fits in a line: its x and its width; its name, digits and value; and its tone."""


def _in_lines(fields: Sequence[Field], width: int, most: int) -> list[list[Piece]]:
    """A field that is wider than a line goes on in the next. Bytes beyond `most` are only counted."""
    lines: list[list[Piece]] = []
    x = 0
    for field in fields:
        data = min(field.data.hex(" "), digits(field.data, most), key=width_of)
        parts = [wrapped(text, max(width - 2, 2)) or ("",) for text in (field.name, data, field.value)]
        for texts in zip_longest(*parts, fillvalue=""):
            size = max(map(width_of, texts)) + 2
            if not lines or x + size > width:
                x, lines = 0, [*lines, []]
            lines[-1].append((x, size, texts, field.tone))
            x += size
    return lines


def _fitted(fields: Sequence[Field], width: int, height: int) -> tuple[list[list[Piece]], int]:
    """The pieces that fit, at three lines each, and the number of fields at the end for which there is no room."""
    for most in LIMITS:
        if 3 * len(lines := _in_lines(fields, width, most)) <= height:
            return lines, 0
    kept = len(fields)
    while lines and 3 * len(lines) >= height:  # one line stays free, to say what is left out
        kept -= 1
        lines = _in_lines(fields[:kept], width, LIMITS[-1])
    return lines, len(fields) - kept


def draw_bytes(canvas: Canvas, frame: Frame, place: int, area: Area) -> None:
    """The nodes in one line, then the title and the fields."""
    scene = frame.scenes[place]
    body, size = scene.board.body, cards_width(frame, frame.nodes, 1, roles=False) + 2
    assert isinstance(body, Bytes)
    abreast = max(1, area.width // size)
    for card in scene.cards:
        line, column = divmod(frame.nodes.index(card.name), abreast)
        canvas.card(scene, card, area.left + column * size, area.top + 1 + line, size, 1)
    top = area.top + 2 + -(-len(frame.nodes) // abreast)
    for title in wrapped(body.title, area.width - 1):
        canvas.words(area.left + 1, top, title, bold=True)
        top += 1
    lines, left_out = _fitted(body.fields, area.width, area.top + area.height - top)
    air = top + 4 * len(lines) <= area.top + area.height and not left_out
    if left_out:
        more = tr("Fields that need a larger window: {count}", count=left_out)
        canvas.words(area.left + 1, top + 3 * len(lines), more)
    for y, pieces in zip(count(top + air, 3 + air), lines):
        for x, size, (name, data, value), tone in pieces:
            canvas.put(area.left + x + 1, y, name, tone, bold=True)
            canvas.chip(area.left + x, y + 1, size, Chip(data, tone, "solid"), 1)
            canvas.words(area.left + x + 1, y + 2, value)
