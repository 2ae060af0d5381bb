"""Draws the picture of a slide: its body, and below it the note, the cut links and the alarm."""

from __future__ import annotations

from typing import NamedTuple

from consensus_lab.board.legend import chips_of, in_sight
from consensus_lab.board.scenes import cuts_in_words
from consensus_lab.board.slide import Frame, Scene, Slide
from consensus_lab.board.terminal import grid, tree
from consensus_lab.board.terminal.area import Area, stack
from consensus_lab.board.terminal.arrows import TIPS
from consensus_lab.board.terminal.canvas import Canvas, text_of
from consensus_lab.board.terminal.footnotes import with_fewer_items, with_footnotes
from consensus_lab.board.terminal.packet import draw_bytes
from consensus_lab.board.text import width_of, wrapped
from consensus_lab.kernel.picture import PENCIL, Bytes, Chip, Grid, Tree
from consensus_lab.language.sentences import language, tr

FOOTNOTES_FROM = (None, 32, 24, 16, 10, 4)
"""If a picture is too wide, texts from these widths on become footnotes, until it fits."""


class Layout(NamedTuple):
    """What was measured of a frame. A plan is None if no scene has such a body, or if the window is too narrow."""

    frame: Frame
    remarks: list[list[Chip]]  # the lines below the body, for each scene
    height: int  # of the body
    of_grid: grid.Plan | None
    of_tree: tree.Plan | None


def draw_scene(canvas: Canvas, slide: Slide, area: Area) -> None:
    """The picture in this area. If it needs more lines, it takes them."""
    key = ("terminal", area.width, area.height, language())
    if key not in slide.frame.layouts:
        slide.frame.layouts[key] = _layout(slide.frame, area.width, area.height)
    layout: Layout = slide.frame.layouts[key]
    place = next(place for place, scene in enumerate(slide.frame.scenes) if scene is slide.scene)
    body, upper = slide.scene.board.body, area._replace(height=layout.height)
    if isinstance(body, Grid) and layout.of_grid:
        grid.draw_grid(canvas, layout.frame, place, layout.of_grid, upper)
    elif isinstance(body, Tree) and layout.of_tree:
        tree.draw_tree(canvas, layout.frame, place, layout.of_tree, upper)
    elif isinstance(body, Grid | Tree):
        for y, line in enumerate(wrapped(tr("The window is too narrow for this picture."), area.width), area.top):
            canvas.put(area.left, y, line, "grey")
    else:
        draw_bytes(canvas, layout.frame, place, upper)
    top = max(area.top + layout.height, len(canvas.rows))
    for y, remark in enumerate(layout.remarks[place], top):
        x = area.left + (area.width - width_of(remark.text)) // 2
        if remark.look == "solid":
            canvas.put(area.left, y, " " * area.width, remark.tone, filled=True)
            canvas.put(x, y, remark.text, remark.tone, bold=True, filled=True)
        else:
            canvas.words(x, y, remark.text, remark.tone, bold=remark.tone != "grey")
    _legend(canvas, slide.scene, area)


def _layout(whole: Frame, width: int, height: int) -> Layout:
    kinds = {type(scene.board.body) for scene in whole.scenes}
    least = max(len(whole.rows) + 3, len({*whole.nodes} - {*whole.rows}))
    for widest in FOOTNOTES_FROM:
        frame, notes = (whole, [""] * len(whole.scenes)) if widest is None else with_footnotes(whole, widest)
        remarks = [_remarks(scene, note, width) for scene, note in zip(frame.scenes, notes, strict=True)]
        if widest and height - max(map(len, remarks)) < max(least, height // 2):
            frame = with_footnotes(whole, widest, shorten=True)[0]
            remarks = [_remarks(scene, "", width) for scene in frame.scenes]
        left = max(height - max(map(len, remarks)), 1)
        left -= Bytes not in kinds and _spares_a_line(whole, left)
        frame = with_fewer_items(frame, max(left, 4))
        of_grid = grid.plan_grid(frame, width, left) if Grid in kinds else None
        of_tree = tree.plan_tree(frame, width, left) if Tree in kinds else None
        if (of_grid or Grid not in kinds) and (of_tree or Tree not in kinds):
            break
    return Layout(frame, remarks, left, of_grid, of_tree)


def _remarks(scene: Scene, footnotes: str, width: int) -> list[Chip]:
    note = scene.board.note._replace(look="plain")
    chips = (Chip(footnotes, "grey"), note, Chip(cuts_in_words(scene), "red"), Chip(scene.alarm, "red", "solid"))
    return [chip._replace(text=line) for chip in chips for line in wrapped(chip.text, width)]


def _spares_a_line(frame: Frame, height: int) -> bool:
    """Whether the legend can have a line of its own without costing the nodes their boxes, or a partition its line."""
    columns = ((len(frame.rows), height - 2), (len(frame.rows), height - 1))
    for count, room in (*columns, (max(len(frame.paths), len({*frame.nodes} - {*frame.rows})), height)):
        now, then = stack(count, room), stack(count, room - 1)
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
