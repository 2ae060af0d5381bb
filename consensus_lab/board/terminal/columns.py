"""Gives each part of a picture its columns. From the left, these are:

- the **wing**, for the nodes that have no lane, such as clients and proposers;
- the **gutter**, for messages;
- the **line** of the other nodes, and their words;
- the cells of the grid.

All rounds of a story are measured together, so that nothing jumps. If they are too wide, a tighter `Fit` is tried, and
in the end the cells scroll.
"""

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from enum import IntEnum
from typing import Any, NamedTuple

from consensus_lab.board.focus.words import MOST_LINES, SHORT_LINE
from consensus_lab.board.slide import Arrow, Card, Frame, Scene, bars, in_order
from consensus_lab.board.terminal.canvas import length_of
from consensus_lab.board.terminal.feet import foot_lines
from consensus_lab.board.terminal.nodes import (
    as_written,
    box_width,
    caption_of,
    leaner,
    natural_width,
    width_needed,
    width_with_names,
    with_role,
)
from consensus_lab.board.terminal.rows import Rows, Wing
from consensus_lab.board.terminal.scrolling import Window, windows_of
from consensus_lab.board.terminal.shapes import chip_width
from consensus_lab.board.terminal.wires import AROUND_TOKEN, MOST_FANS, fans_of, token_width
from consensus_lab.board.text import width_of
from consensus_lab.language.sentences import translated

EDGE = 1
"""The empty columns at each edge of the window."""
FEWEST_FOR_WORDS = 9
"""Any node may crash or restart on a branch, and must then have room to say so."""
USUAL_GUTTER = 18
NARROW_CELL = 5
STEADY_WORDS = 22
"""The usual width for the words of real servers. It holds "1 confirmed, needs 2", with a space on each side."""
FEW_COLUMNS = 4
"""In a grid with no more columns than these, each one matters in every round."""


class Loss(IntEnum):
    """What a picture cannot show in its window."""

    NOTHING = 0
    SOME_COLUMNS = 1
    A_CHANGE = 2  # a column that its round has changed, or that its sentence names
    EVERYTHING = 3  # not even one column fits


class Fit(NamedTuple):
    """How generous a layout is."""

    token: int  # a wider token is shortened
    gauge: int  # the width of a timer's bar
    has_short_lines: bool = False  # a token may touch its trunk and its tip
    word_rows: int = 0  # a node's lines are broken anew, to fill so many rows; 0 leaves them as they are
    widest_words: int = 44  # a node whose words need more than this loses some
    has_inline_labels: bool = False  # the label of a flat cell stands before its text, and not below it
    has_head_labels: bool = True  # a column is wide enough for the label of its head
    is_lean: bool = False  # there is room only for the words that matter in each round


TIGHT = Fit(token=12, gauge=5, has_short_lines=True, word_rows=3, widest_words=28, has_head_labels=False)
LEAN = TIGHT._replace(word_rows=MOST_LINES, is_lean=True)
FITS = (
    Fit(token=22, gauge=12, has_inline_labels=True),
    Fit(token=16, gauge=7),
    Fit(token=14, gauge=5, has_short_lines=True),
    Fit(token=14, gauge=5, has_short_lines=True, word_rows=MOST_LINES),
    Fit(token=14, gauge=5, has_short_lines=True, word_rows=MOST_LINES, is_lean=True),
    LEAN,
    Fit(token=14, gauge=5, has_short_lines=True, word_rows=3),
    TIGHT,
    TIGHT._replace(widest_words=19),
    TIGHT._replace(widest_words=13),
    TIGHT._replace(widest_words=11),
    TIGHT._replace(widest_words=10, token=7),
    TIGHT._replace(widest_words=6, token=3),
)
CALM_FITS = 3
"""So many of the first fits break no line of a node's words."""
FULL_FITS = 8
"""So many of the first fits leave out no word that matters."""
READABLE_FITS = 11
"""The fits after these are only for a window in which nothing else can be shown."""


class Widths(NamedTuple):
    """The width of each part at the left of the cells."""

    wing: int
    gutter: int
    box: int
    words: int  # with the spaces on both sides


class Columns(NamedTuple):
    """The columns of all scenes of a frame."""

    wing: int  # the first column of the wing
    widths: Widths
    least: Widths  # before the spare columns were handed out
    fit: Fit
    keys: list[Any]  # of all columns of cells that were measured
    cell_widths: list[int]  # one for each of the keys
    gap: int  # the empty columns at the right of each cell; they are part of its width
    windows: Sequence[Window] = ()  # one for each scene
    loss: Loss = Loss.NOTHING
    limits: frozenset[Any] = frozenset()  # the keys whose widths include a column for the line of a limit

    @property
    def gutter(self) -> int:
        return self.wing + self.widths.wing if self.widths.wing else EDGE

    @property
    def line(self) -> int:
        return self.wing + self.widths.wing + self.widths.gutter

    @property
    def cells(self) -> int:
        return self.wing + sum(self.widths)


def _words_width(cards: Iterable[tuple[Card, int]], fit: Fit) -> int:
    """The width for the words of these nodes, each of which comes with its number of rows."""
    widest = FEWEST_FOR_WORDS
    for card, rows in cards:
        need = natural_width(card, rows)
        if fit.word_rows and need > widest:
            need = min(need, width_needed(card, min(rows, fit.word_rows), may_run_on=fit.word_rows > MOST_LINES))
        widest = max(widest, need)
    return min(widest, fit.widest_words)


def wing_width(wings: Sequence[tuple[Scene, Wing]], fit: Fit) -> int:
    """The width in which the boxes and the words of the nodes in the wing fit."""
    cards = [
        (with_role(as_written(card, scene)), max(wing.text_rows, 1))
        for scene, wing in wings
        for card in scene.cards
        if card.name in wing.tops
    ]
    if not cards:
        return 0
    box = box_width([node for _, wing in wings for node in wing.tops])
    words = _words_width(cards, fit)
    _, wing = wings[0]
    return max(box, words) if wing.has_words_below else words + 1 + box


def run_width(arrows: Iterable[Arrow], longest_token: int) -> int:
    """The length of a line that has room for any of these tokens."""
    widest = max((token_width(arrow, longest_token) for arrow in arrows if not arrow.is_faint), default=0)
    return min(max(widest, 3), longest_token) + AROUND_TOKEN


def _cell_widths(frame: Frame, fit: Fit) -> list[int]:
    """The least width of each column, with the gap to the next. The words above and below it may use that gap."""
    index_of = {key: index for index, key in enumerate(frame.keys)}
    gap = _least_gap(frame)
    widths = [3 + gap] * len(frame.keys)
    is_tight_table = not frame.nodes and not fit.has_head_labels  # It has nothing else that could give way.
    needs = set()  # of each box: the number of its columns, the index of the first, and its width
    for grid in frame.grids:
        for key, column in grid.columns.items():
            words = [width_of(column.head.text), *map(length_of, foot_lines(grid, key))]
            if fit.has_head_labels:
                words.append(width_of(column.head.label))
            is_number = max(words) <= 3  # Longer words would read as one phrase with a single space between them.
            needs.add((1, index_of[key], max(words) + (1 if is_number or is_tight_table else 2)))
        for row in grid.rows:
            for first, count, chip in bars(grid.cells, row, frame.keys):
                width = fit.gauge if chip.gauge is not None else chip_width(chip, fit.has_inline_labels)
                needs.add((count, first, width + gap))
    for count, first, need in sorted(needs):
        for step in range(need - sum(widths[first : first + count])):
            widths[first + step % count] += 1
    for key in _limits(frame) & index_of.keys():
        widths[index_of[key]] += 1
    return widths


def _least_gap(frame: Frame) -> int:
    """The frame of a group needs a column on each side of a cell."""
    return 2 if any(grid.groups for grid in frame.grids) else 0


def _limits(frame: Frame) -> frozenset[Any]:
    return frozenset(grid.limit.after for grid in frame.grids if grid.limit)


def _gutter_width(scene: Scene, wing: Wing, fit: Fit, overhang: int) -> int:
    """The room for the lines of one scene. A line to the wing is longer by the `overhang` of the words below it."""
    drawn = {card.name for card in scene.cards}
    if not drawn:
        return 0
    bright = [arrow for arrow in scene.arrows if not arrow.is_faint and not arrow.is_earlier]
    fans = fans_of([arrow for arrow in bright if {arrow.sender, arrow.to} <= drawn], wing.tops)
    further_trunks = 2 * (min(len(fans), MOST_FANS) - 1)
    needs = [run_width((), fit.token)]
    for fan in fans:
        need = run_width(fan.arrows, fit.token)
        has_tokens_in_wing = fan.leaf_of(fan.arrows[0]) in wing.tops or (fan.hub in wing.tops and len(fan.arrows) == 1)
        if has_tokens_in_wing and need - AROUND_TOKEN + 1 <= overhang:
            need = AROUND_TOKEN
        needs.append(need + further_trunks - (2 if fit.has_short_lines else 0))
    for arrow in bright:
        outside = {arrow.sender, arrow.to} - drawn
        if len(outside) == 1:
            need = run_width([arrow], fit.token) + width_of(translated(outside.pop()))
            is_in_wing = arrow.sender in wing.tops or arrow.to in wing.tops
            needs.append(need - overhang if is_in_wing else need)
    return max(needs)


def with_lean_cards(scene: Scene, frame: Frame) -> Scene:
    """A scene of this frame with only those words beside its nodes that matter in its round."""
    if scene.details:
        return scene
    index = next(index for index, other in enumerate(frame.scenes) if other is scene)
    caption = caption_of(frame, index)
    return replace(scene, cards=tuple(leaner(card, caption)[-1] for card in scene.cards))


def _measured(frame: Frame, planned: Sequence[tuple[Scene, Rows]], fit: Fit, width: int) -> Columns:
    """The columns in one fit, without any that are spare."""
    if fit.is_lean:
        planned = [(with_lean_cards(scene, frame), rows) for scene, rows in planned]
    box = box_width([node for node in frame.nodes if node in frame.rows])
    cards = [
        (as_written(card, scene), rows.spacing.rows_for_words(card, scene))
        for scene, rows in planned
        for card in scene.cards
        if card.name in rows.lanes
    ]
    labels = [width_of(row) + 2 for row in frame.rows if row not in frame.nodes]
    words = max(_words_width(cards, fit) + 2 if cards else 0, max(labels, default=0) - box)

    wing = wing_width([(scene, rows.wing) for scene, rows in planned], fit)
    _, first_rows = planned[0]
    overhang = wing - box_width(list(first_rows.wing.tops)) if first_rows.wing.has_words_below else 0
    gutter = max(_gutter_width(scene, rows.wing, fit, overhang) for scene, rows in planned)
    spacings = [rows.spacing for _, rows in planned]
    is_flat = all(spacing.size == 1 for spacing in spacings)
    has_single_rows = any(spacing.pitch == 1 for spacing in spacings)
    fit_of_cells = fit._replace(has_inline_labels=has_single_rows or (is_flat and fit.has_inline_labels))
    widths = Widths(wing, gutter, box, words)
    columns = Columns(EDGE, widths, widths, fit, frame.keys, _cell_widths(frame, fit_of_cells), _least_gap(frame))
    return _scrolled(frame, columns, width)


def _scrolled(frame: Frame, columns: Columns, width: int) -> Columns:
    """The columns with their windows and their loss."""
    room = width - EDGE - columns.cells
    if max(columns.cell_widths, default=0) > room:
        return columns._replace(loss=Loss.EVERYTHING)
    windows = list(windows_of(frame, columns.keys, columns.cell_widths, room))
    if any(window.hides_news for window in windows):
        loss = Loss.A_CHANGE
    else:
        loss = Loss.SOME_COLUMNS if any(window.hides_columns for window in windows) else Loss.NOTHING
    return columns._replace(windows=windows, loss=loss, limits=_limits(frame))


def plan_columns(frame: Frame, planned: Sequence[tuple[Scene, Rows]], width: int) -> Columns:
    """The most generous columns in which all cells fit, or else those that lose the least."""
    unbroken = Widths(0, 0, 0, 0)
    for fit in FITS[:FULL_FITS]:
        best = _measured(frame, planned, fit, width)
        if not fit.word_rows:
            unbroken = best.widths
        if best.loss == Loss.NOTHING:
            return _scrolled(frame, _spread(frame, best, unbroken, width), width)
    # The cells scroll. A word is dropped only if that keeps the columns in sight that a round is about.
    intolerable = Loss.SOME_COLUMNS if len(frame.keys) <= FEW_COLUMNS else Loss.A_CHANGE
    for number, fit in enumerate(FITS[FULL_FITS:], FULL_FITS):
        if best.loss < (intolerable if number < READABLE_FITS else Loss.EVERYTHING):
            break
        best = min(best, _measured(frame, planned, fit, width), key=hidden_news)
    if best.loss == Loss.SOME_COLUMNS:  # Some are hidden anyway, and a further one is not worth a third row of words.
        lean = _measured(frame, planned, LEAN, width)
        if lean.loss == best.loss and _fewest_in_sight(lean) >= min(_fewest_in_sight(best), FEW_COLUMNS):
            best = lean
    return _scrolled(frame, _spread(frame, best, unbroken, width), width)


def _fewest_in_sight(columns: Columns) -> int:
    return min(len(window.indexes) for window in columns.windows if window.hides_columns)


def steady_columns(frame: Frame, width: int) -> Columns | None:
    """The columns for the logs of real servers beside their tree. None for other pictures, or if there is no room.

    Nobody knows what the servers will do next. So the nodes stay in place only if their room depends on no scene.
    """
    if not all(scene.board.beside and scene.board.phases and not scene.details for scene in frame.scenes):
        return None
    widths = Widths(0, USUAL_GUTTER, box_width(frame.nodes), STEADY_WORDS)
    room = width - 2 * EDGE - sum(widths)
    if room < NARROW_CELL:
        return None
    extra = max(0, min((room - FEW_COLUMNS * NARROW_CELL) // 3, 7))
    lacking = max(2 * (NARROW_CELL + 1) - room, 0)  # Beside a wide tree, the words give way to a second write.
    widths = widths._replace(gutter=widths.gutter + extra, words=widths.words + extra - lacking)
    columns = Columns(EDGE, widths, widths, TIGHT, frame.keys, _cell_widths(frame, TIGHT), _least_gap(frame))
    columns = _scrolled(frame, columns, width)
    return columns if columns.loss < Loss.EVERYTHING else None


def hidden_news(columns: Columns) -> tuple[Loss, int]:
    """How bad a loss is: its kind, and then the number of rounds that hide a column that they are about."""
    return columns.loss, sum(window.hides_news for window in columns.windows)


def with_cells_of(branch: Frame, story: Columns, width: int) -> Columns:
    """The columns of a story with the cells of its branch. These keep their widths, unless that hides some."""
    gap = max(story.gap, _least_gap(branch))
    width_of_key = dict(zip(story.keys, story.cell_widths, strict=True))
    for key, need in zip(branch.keys, _cell_widths(branch, story.fit._replace(has_inline_labels=False)), strict=True):
        width_of_key[key] = max(width_of_key.get(key, NARROW_CELL + gap), need + gap - _least_gap(branch))
    keys = in_order(width_of_key)
    alike = story._replace(keys=keys, cell_widths=[width_of_key[key] for key in keys], gap=gap)
    tight = story._replace(keys=branch.keys, cell_widths=_cell_widths(branch, FITS[-1]), gap=_least_gap(branch))
    return min(_scrolled(branch, alike, width), _scrolled(branch, tight, width), key=hidden_news)


def _widest_tally(frame: Frame, nodes: Collection[str]) -> int:
    """The width in which the tallies of these nodes can name whom they count."""
    tallies = {card.standing.tally for scene in frame.scenes for card in scene.cards if card.name in nodes}
    return max((width_with_names(tally) for tally in tallies if tally), default=0)


def _spread(frame: Frame, columns: Columns, unbroken: Widths, width: int) -> Columns:
    """Hand out the spare columns. Words that lack their `unbroken` widths come first.

    The lines and the words get more than the story needs, because a branch may have longer ones.
    """
    cells, gap, widths = columns.cell_widths, columns.gap, columns.widths
    spare = max(width - EDGE - columns.cells - sum(cells), 0)

    def take(wanted: int) -> int:
        nonlocal spare
        taken = max(0, min(wanted, spare))
        spare -= taken
        return taken

    words = widths.words + take(unbroken.words - widths.words)
    wing = widths.wing + take(unbroken.wing - widths.wing)
    words += take(1)
    gutter = widths.gutter + take(USUAL_GUTTER - 3 - widths.gutter) if widths.gutter else 0
    if widths.box:
        words += take(_widest_tally(frame, frame.rows) + 2 - words)
    if wing:
        in_wing = [node for node in frame.nodes if node not in frame.rows]
        wing += take(_widest_tally(frame, in_wing) + 1 + box_width(in_wing) - wing)
    padded = [cell + 2 if cell - gap < NARROW_CELL else cell for cell in cells]
    if sum(padded) - sum(cells) <= spare:
        take(sum(padded) - sum(cells))
        cells = padded
    if gap == 0 and len(cells) <= spare:
        take(len(cells))
        gap, cells = 1, [cell + 1 for cell in cells]
    if gutter:
        gutter += take(min(max(USUAL_GUTTER - gutter, 4), spare // 3))
    if widths.box:
        words += take(min(SHORT_LINE + 3 - words, 5, spare // 3))
    if wing and gutter:  # The trunks keep their distance from the wing.
        gutter += take(min(3, spare // 2))
    # More of the rest stays at the right, where a branch adds its columns.
    margin = EDGE + spare // 3
    return columns._replace(wing=margin, widths=Widths(wing, gutter, widths.box, words), cell_widths=cells, gap=gap)
