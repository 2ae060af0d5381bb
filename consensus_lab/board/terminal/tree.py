"""Draws a tree, such as ZooKeeper's znodes, behind a wall at the right. The clients face it from the left.

The wall stands for the server, so messages run between the clients and the wall. Each item says who owns it and who
watches it.
"""

from collections.abc import Sequence
from copy import copy
from itertools import product

from consensus_lab.board.slide import FAILURE, Frame, Scene
from consensus_lab.board.terminal.canvas import Area, Canvas, Line, Span, length_of
from consensus_lab.board.terminal.columns import (
    EDGE,
    FITS,
    USUAL_GUTTER,
    Fit,
    Loss,
    run_width,
    wing_width,
    with_lean_cards,
)
from consensus_lab.board.terminal.fitting import FEWEST_ITEMS, pruned
from consensus_lab.board.terminal.grid import draw_wing
from consensus_lab.board.terminal.motion import Moment
from consensus_lab.board.terminal.nodes import WIDEST_STATE, as_written, box_width, caption_of, draw_node, state_lines
from consensus_lab.board.terminal.rows import Spacing, Wing, wing_of
from consensus_lab.board.terminal.shapes import draw_chip, labeled
from consensus_lab.board.terminal.wires import WiringSpace
from consensus_lab.board.text import shortened, width_of, wrapped
from consensus_lab.kernel import CLIENT, Address
from consensus_lab.language.sentences import tr, translated
from consensus_lab.presentation.picture import Item, Path, Tree

INDENT = 3
SPACINGS = (Spacing(3, 3), Spacing(1, 2), Spacing(1, 1))
FEWEST_BESIDE = 6
"""The least room for the words beside an item, which are shortened if they need more."""
WALL = 2
"""The columns that the wall and the space behind it take."""
NARROW_OUTLINE = 17
WIDE_WINDOW = 90


class TreePlan:
    """The layout of all trees of a frame. Each item keeps its row for the whole story, if all of them fit."""

    def __init__(self, frame: Frame, width: int, height: int, heights: Sequence[int]) -> None:
        self.height = min(heights)
        self.window_width = width
        self.host = _host_of(frame)
        self.clients = [node for node in frame.nodes if node != self.host]
        self._measure_tree(frame, frame.paths)

        room = range(min(height, self.height))
        beside = wing_of(self.clients, room, self.height // 2, has_words_below=False)
        below = wing_of(self.clients, room, self.height // 2, has_words_below=True)
        for fit, wing in product(FITS, [beside] if below.is_cramped else [beside, below]):
            for_wing, gutter = self._left_widths(wing, fit)
            spare = width - 2 * EDGE - for_wing - gutter - self.width
            if spare >= 0:
                break
        self.wing = wing
        self.least_wall = EDGE + for_wing + gutter
        spare = max(spare, 0)
        longer_lines = min(spare // 2, max(USUAL_GUTTER - gutter, 4)) if frame.nodes else 0
        margin = EDGE + (spare - longer_lines) // 3
        self.wing_columns = range(margin, margin + for_wing)
        self.wall = margin + for_wing + gutter + longer_lines

    def _measure_tree(self, frame: Frame, paths: list[Path]) -> None:
        self.frame = frame
        self.paths = paths
        room = self.height - 1  # the first row has the name of the server
        most = len(paths) if len(paths) <= room else max(len(tree.items) for tree in frame.trees)
        self.spacing = next((spacing for spacing in SPACINGS if spacing.height_of(most) <= room), SPACINGS[-1])
        self.top = max(room - self.spacing.height_of(most), 0) // 2 + 1
        self.trees = [pruned(tree, max(room, FEWEST_ITEMS)) for tree in frame.trees]
        widths = [self._width_of(tree, path) for tree in self.trees for path in tree.items]
        self.width = WALL + max([*widths, *map(self._title_width, frame.scenes)])

    @property
    def loss(self) -> Loss:
        room = self.window_width - EDGE - self.wall
        if self.width <= room:
            return Loss.NOTHING
        boxes = [_indent(path) + _box_width(item) for tree in self.trees for path, item in tree.items.items()]
        least = WALL + max([*boxes, *map(self._title_width, self.frame.scenes)]) + FEWEST_BESIDE
        return Loss.A_CHANGE if least <= room else Loss.EVERYTHING

    def for_branch(self, frame: Frame) -> TreePlan | None:
        """A plan for other scenes with the same seats. None if they have a node that has no seat."""
        if not set(frame.nodes) <= {*self.clients, self.host} or _host_of(frame) not in (None, self.host):
            return None
        plan = copy(self)
        plan._measure_tree(frame, self.paths if set(frame.paths) <= set(self.paths) else frame.paths)
        return plan

    def is_as_good_as(self, fresh: TreePlan) -> bool:
        """Whether these seats leave room for all that a plan shows which was measured for the same scenes."""
        has_columns = self.wall - self.wing_columns.start >= fresh.least_wall - EDGE
        return has_columns and len(self.wing_columns) >= len(fresh.wing_columns) and self.loss <= fresh.loss

    def _left_widths(self, wing: Wing, fit: Fit) -> tuple[int, int]:
        """The widths of the wing and of the gutter. A line also runs above the words that stand below its box."""
        if not self.clients:
            return 0, 0
        scenes = [with_lean_cards(scene, self.frame) if fit.is_lean else scene for scene in self.frame.scenes]
        for_wing = wing_width([(scene, wing) for scene in scenes], fit)
        run = run_width((arrow for scene in self.frame.scenes for arrow in scene.arrows), fit.token)
        if not self.host:  # A line then has the name of its other end.
            return for_wing, run + 4
        overhang = for_wing - box_width(self.clients) if wing.has_words_below else 0
        return for_wing, max(run - 2 - overhang, 1)

    def _title_of(self, scene: Scene) -> Line:
        """The words at the top of the wall. A server that has a card, as when it is down, has its state there."""
        card = next((card for card in scene.cards if card.name == self.host), None)
        if card is not None:
            lines = state_lines(as_written(card, scene), 1, WIDEST_STATE)
            return [Span(" "), *(span for line in lines for span in line), Span(" ")]
        title = scene.board.body.title if isinstance(scene.board.body, Tree) else ""
        name = translated(self.host or "")
        text = f"{title} ({name})" if title and name else title or name
        return [Span(f" {text} ", "grey", bold=True, filled=True)] if text else []

    def _title_width(self, scene: Scene) -> int:
        return box_width([self.host] if self.host else []) + length_of(self._title_of(scene))

    def _width_of(self, tree: Tree, path: Path) -> int:
        words = _beside(tree, path, self.spacing.text_rows)
        return _indent(path) + _box_width(tree.items[path]) + max((length_of(line) + 1 for line in words), default=0)

    def draw(self, canvas: Canvas, index: int, height: int, moment: Moment) -> WiringSpace:
        """Draw a moment of the scene with this index, without its messages."""
        scene, tree = moment.scene, moment.scene.board.body
        assert isinstance(tree, Tree)
        is_current = tree is self.frame.scenes[index].board.body  # and not still the tree before, during the motion
        tree = pruned(tree, max(min(height, self.height) - 1, FEWEST_ITEMS))
        wing = self.wing
        if any(top + wing.size > height for top in wing.tops.values()):
            wing = wing_of(self.clients, range(height), height // 2, wing.has_words_below)
        seats = draw_wing(canvas, scene, wing, self.wing_columns, height, caption_of(self.frame, index))

        paths = self.paths if len(self.paths) < min(height, self.height) else sorted(tree.items)
        fitting = (each for each in SPACINGS[SPACINGS.index(self.spacing) :] if each.height_of(len(paths)) < height)
        spacing = next(fitting, SPACINGS[-1])
        top = max(1, min(self.top, height - spacing.height_of(len(paths))))
        boxes = {}
        for place, path in enumerate(paths):
            if path in tree.items:
                left = self.wall + WALL + _indent(path)
                boxes[path] = Area(left, top + place * spacing.pitch, _box_width(tree.items[path]), spacing.size)
        for path, box in boxes.items():
            draw_chip(canvas, box, tree.items[path].chip)
            _write_beside(canvas, box, _beside(tree, path, spacing.text_rows))
        _draw_branches(canvas, boxes)
        if index and is_current:
            _mark_changes(canvas, boxes, self.frame.scenes[index - 1].board.body, tree)

        rows = min(height, self.height)
        if scene.cards:
            self._draw_wall(canvas, scene, rows)
        body = Area(self.wall, 0, max(canvas.width - self.wall, 0), rows)
        return WiringSpace(seats, range(self.wing_columns.stop, self.wall), body, host=self.host)

    def _draw_wall(self, canvas: Canvas, scene: Scene, rows: int) -> None:
        x = self.wall + WALL
        for card in scene.cards:
            if card.name == self.host:
                box = Area(x, 0, box_width([card.name]), 1)
                draw_node(canvas, card, box)
                x = box.right
        canvas.write(x, 0, *self._title_of(scene))
        for y in range(rows):
            canvas.write(self.wall, y, Span("┃", "grey"))


def _host_of(frame: Frame) -> Address | None:
    """The node that the clients talk to, if there is only one and the board leaves it out while it runs."""
    hosts = {tree.host for tree in frame.trees if tree.host}
    for scene in frame.scenes:
        ends = {end for arrow in scene.arrows for end in (arrow.sender, arrow.to)}
        hosts |= ends - {CLIENT, *(card.name for card in scene.cards)}
    return hosts.pop() if len(hosts) == 1 else None


def _indent(path: Path) -> int:
    return INDENT * (len(path) - 1) if path else 0


def _box_width(item: Item) -> int:
    """A box has room for the sign that strikes it out, so that it keeps its width."""
    return width_of(labeled(item.chip._replace(look="plain"))) + 4


def _beside(tree: Tree, path: Path, rows: int) -> list[Line]:
    """The words beside an item, in at most so many rows."""
    item = tree.items[path]
    parts = []
    if item.detail:
        parts.append(Span(item.detail, "ink" if item.chip.new else "grey", bold=item.chip.new))
    if item.owner:
        parts.append(Span(tr("owner {node}", node=item.owner), "teal"))
    watching = [watch.node for watch in tree.watches if watch.path == path and not watch.fires]
    if watching:
        parts.append(Span(tr("◉ watched by {nodes}", nodes=" ".join(watching)), "blue", bold=True))
    woken = [watch.node for watch in tree.watches if watch.path == path and watch.fires]
    if woken:
        parts.append(Span("◉ " + tr("notifies {nodes}", nodes=" ".join(woken)), "amber", bold=True))
    lines = [[part] for part in parts]
    while len(lines) > rows:
        lines[:2] = [[*lines[0], Span("  "), *lines[1]]]
    return lines


def _write_beside(canvas: Canvas, box: Area, lines: list[Line]) -> None:
    room = canvas.width - EDGE - box.right - 1
    for y, line in enumerate(lines, box.middle - (len(lines) - 1) // 2):
        if length_of(line) > room > 0:  # a question has taken rows from the picture, so the words share one
            line = [Span(shortened("".join(span.text for span in line), room), "grey")]
        canvas.write(box.right + 1, y, *line)


def _mark_changes(canvas: Canvas, boxes: dict[Path, Area], before: object, tree: Tree) -> None:
    """Say behind an item's words what this round has done to it, wherever there is room."""
    old_items = before.items if isinstance(before, Tree) else {}
    for path, box in boxes.items():
        chip = tree.items[path].chip
        had_existed = path in old_items and old_items[path].chip.look not in ("dashed", "gone")
        if chip.look == "gone":
            mark = Span(f" {tr('deleted')} ", FAILURE, bold=True, filled=True)
        elif chip.new and chip.look in ("hollow", "solid"):
            mark = Span(f" {tr('changed') if had_existed else tr('new')} ", "green", bold=True, filled=True)
        else:
            continue
        rows = sorted(range(box.top, box.bottom), key=lambda y: abs(y - box.middle))
        if any(watch.fires and watch.path == path for watch in tree.watches):
            rows.sort()  # Behind "notifies c2", the mark would seem to be about c2.
        for y in rows:
            end_of_words = max(x for x in range(canvas.width) if not canvas.is_unused(x, y)) + 1
            if canvas.write_if_unused(end_of_words + 1, y, mark):
                break


def _draw_branches(canvas: Canvas, boxes: dict[Path, Area]) -> None:
    """A line from each item down to its children."""
    for path, box in boxes.items():
        children = [child for other, child in boxes.items() if path and other[:-1] == path]
        middles = [child.middle for child in children]
        for y in range(box.bottom, max(middles, default=-1) + 1):
            joint = "╰─" if y == middles[-1] else "├─" if y in middles else "│"
            canvas.write_if_unused(box.left + 1, y, Span(joint, "grey"))


def _outline_column(path: Path, area: Area) -> int:
    return area.left + 3 + min(2 * max(len(path) - 1, 0), area.width // 3)


def _full_texts(tree: Tree, area: Area) -> dict[Path, tuple[str, ...]]:
    """The lines of each solid item that needs more than one, if they take at most half of the outline."""
    texts = {}
    for path, item in tree.items.items():
        if item.chip.look == "solid":
            lines = wrapped(f"{item.chip.text} {item.detail}", max(area.right - _outline_column(path, area), 1))
            if 1 < len(lines) <= area.height // 2:
                texts[path] = lines
    return texts


def outline_width(frame: Frame, width: int) -> int:
    """The columns for the tree beside a picture's body. In a small window, a small tree leaves some to the body."""
    trees = [scene.board.beside for scene in frame.scenes if scene.board.beside]
    if not trees:
        return 0
    usual = width * 3 // 10
    if width >= WIDE_WINDOW:
        return usual
    needs = [
        _outline_column(path, Area(0, 0, usual, 0)) + width_of(f"{item.chip.text} {item.detail}")
        for tree in trees
        for path, item in tree.items.items()
    ]
    return min(usual, max([NARROW_OUTLINE, *needs]))


def draw_outline(canvas: Canvas, tree: Tree, area: Area) -> None:
    """A tree beside another body: a line for each item, with a sign for what is new or gone.

    Words that have no room beside their item go below it while there are lines to spare, and are cut otherwise. But a
    solid item gets the lines that it needs, at the cost of other items.
    """
    for y in range(area.top, area.bottom):
        canvas.write(area.left + 1, y, Span("│", "faint"))
    y = area.top
    full_texts = _full_texts(tree, area)
    extra_rows = sum(len(lines) - 1 for lines in full_texts.values())
    tree = pruned(tree, area.height - extra_rows, last_first=True)
    spare_rows = area.height - extra_rows - len(tree.items)
    for path, item in sorted(tree.items.items()):
        chip = item.chip
        sign, tone = ("✗", FAILURE) if chip.look == "gone" else ("+", "green") if chip.new else ("", chip.tone)
        canvas.write(area.left + 2, y, Span(sign, tone, bold=True))
        x = _outline_column(path, area)
        if path in full_texts:
            for line in full_texts[path]:
                canvas.write(x, y, Span(line, tone, bold=True))
                y += 1
            continue
        room = area.right - x
        room_for_name = room - width_of(item.detail) - 1 if item.detail else room
        is_detail_below = bool(item.detail) and spare_rows > 0 and width_of(chip.text) > room_for_name
        name = shortened(chip.text, room if is_detail_below else max(room_for_name, room // 2))
        canvas.write(x, y, Span(name, tone, bold=chip.tone != "grey"))
        if is_detail_below:
            y += 1
            spare_rows -= 1
        x += 1 if is_detail_below else width_of(name) + 1
        if item.detail:
            canvas.write(x, y, Span(shortened(item.detail, area.right - x), "ink" if chip.new else "grey", chip.new))
        y += 1
