"""How the lanes of a frame share the picture's width.

From left to right there are the wings, the channel, and the lanes. A lane holds its node, the node's words, and its
cells. All lines between nodes stay in the channel, so they cannot meet any words.
"""

from collections.abc import Iterable, Sequence
from itertools import product
from typing import NamedTuple

from consensus_lab.board.slide import Card, Frame
from consensus_lab.board.svg.arrows import least_channel
from consensus_lab.board.svg.grid import Columns, Style, Table
from consensus_lab.board.svg.nodes import is_person, only_words_of, words_of
from consensus_lab.board.svg.parts import Fragment, clamp, text
from consensus_lab.board.svg.seats import Company, is_outside
from consensus_lab.board.svg.shapes import Size

GAP = 8
"""Between a node and its words, and between the words and the cells."""
NARROWEST_CHANNEL = 110
NARROWEST_WORDS = (100, 72)
"""The rooms that a node's words make do with if they would otherwise stand above its cells."""


class Wings(NamedTuple):
    """The column of the nodes that face the lanes."""

    x: float = 0  # of the nodes
    edge: float = 0  # where the channel begins
    room: float = 0  # for the words
    are_words_below: bool = False


class _Choice(NamedTuple):
    style: Style
    words_room: int
    is_stacked: bool  # the cells stand below the words, where they have the whole width of the lane
    is_squeezed: bool = False  # the cells stand beside the words only because these are wrapped, or some are hidden


class Measures:
    """The horizontal measures of all scenes of a frame. `wings` face the `lanes`, which need not be nodes."""

    def __init__(
        self,
        frame: Frame,
        company: Company,
        wings: Sequence[str],
        lanes: Sequence[str],
        size: Size,
        earlier: Measures | None,
    ) -> None:
        """The nodes stay where `earlier` measures had them, and the words and the cells make do with the rest."""
        self.size = size
        self.radius = size.node / 2 + 2 + size.rim
        self.right = size.width - size.margin
        self._lane_cards = {only_words_of(card) for name in lanes for card in company.cards.get(name, ())}
        self._words_widths: dict[int, float] = {}  # by their room. Each room is tried with several styles of cells.
        self._row_names = [name for name in lanes if name in frame.rows and name not in company.cards]
        columns = Columns(frame, size)
        # Between the heads of the columns and the cells, a node's words would read as further heads.
        self._stays_beside = not (size.is_narrow or columns.axis or self._row_names or frame.scenes[0].details)
        self.has_traffic = company.has_traffic

        wing_cards = [card for name in wings for card in company.cards.get(name, ())]
        self.wings: Wings = earlier.wings if earlier and earlier.wings.edge else self._wings_for(wing_cards, columns)
        least, most = self._channel_limits(frame, earlier)
        seat_width = 2 * self.radius + GAP if self._lane_cards else 2 * GAP
        room = self.right - GAP - self.wings.edge - least - seat_width
        self.choice: _Choice = self._choose(columns, room, earlier.choice if earlier and earlier.table.widths else None)

        words, spare = self._share(columns, self.choice, room)
        channel = max(least, min(most, least + spare * 0.7))
        self.lanes_left: int = round(self.wings.edge + channel)
        self.words_left = self.lanes_left + seat_width

        # The words get a part of what the channel does not take, and the cells get the rest.
        unused = spare - (channel - least)
        wanted = earlier.table.left - self.words_left - words if earlier else min(unused / 2, 60)
        cells_left = self.words_left + (0 if self.choice.is_stacked else words + clamp(wanted, 0, unused))
        self.table: Table = Table(columns, self.choice.style, self.lanes_left, cells_left, self.right - GAP + 4)
        self.words_right = cells_left - GAP if columns.keys and not self.choice.is_stacked else self.right - GAP

    def _share(self, columns: Columns, choice: _Choice, room: float) -> tuple[float, float]:
        """Return the width of the words beside the cells, and how much of the `room` neither of them needs."""
        least_words = self._words_width(choice.words_room)
        words = 0 if choice.is_stacked else least_words
        cells = sum(columns.widths(choice.style))
        if columns.axis or not columns.frame.grids:  # a time axis, a tree and bytes can use nearly all room
            cells = max(cells, room - words - 40)
        return words, max(0, room - max(words + cells, least_words))

    def _wings_for(self, cards: Sequence[Card], columns: Columns) -> Wings:
        """The words of a wing stand on its left. Those of a few clients, which are short, stand below them."""
        if not cards:
            return Wings()
        are_few = len({card.name for card in cards if not is_outside(card.name)}) <= 2
        are_below = (
            are_few and bool(columns.keys) and all(is_person(card) and not card.standing.tally for card in cards)
        )
        least, most = (64, 96) if are_below else (96, 164 if len(columns.keys) <= 2 else 140)
        room = max(least, _widest(words_of(card, self.size, most) for card in cards))
        if are_below:
            edge = self.size.margin + room + GAP
            return Wings((self.size.margin + edge) / 2, edge, room, are_words_below=True)
        x = self.size.margin + GAP + room + 2 + self.radius
        return Wings(x, x + self.radius, room)

    def _channel_limits(self, frame: Frame, earlier: Measures | None) -> tuple[float, float]:
        """The width that the channel needs, and the width that it takes if there is room."""
        if earlier:
            width = earlier.lanes_left - self.wings.edge
            if self.wings != earlier.wings:
                width = max(width, NARROWEST_CHANNEL)
            return width, width
        if not self.has_traffic:
            return self.size.margin, self.size.margin + 150
        least, most = (70, 120) if self.size.is_narrow else (NARROWEST_CHANNEL, 230 if self.wings.edge else 200)
        return max(least, least_channel(frame.scenes, self.size)), most

    def _choose(self, columns: Columns, room: float, earlier: _Choice | None) -> _Choice:
        """The most generous way in which the words and all columns fit into the lanes.

        A branch does not move its cells below the words or back, because the lanes would change their heights.
        """
        words_rooms = (190, 130, 88) if self.size.is_narrow else (250, 200, 124)
        styles = columns.styles()
        if not columns.keys:
            return _Choice(styles[0], int(min(room, words_rooms[0])), is_stacked=False)
        if earlier:
            words_room = int(room) if earlier.is_stacked else earlier.words_room
            rest = room if earlier.is_stacked else room - self._words_width(words_room)
            styles = [style for style in styles if style.font <= earlier.style.font]
            style = next((style for style in styles if sum(columns.widths(style)) <= rest), styles[-2])
            if max(columns.widths(style)) <= rest:
                return _Choice(style, words_room, earlier.is_stacked)
        # A time axis rather stands below the words than has unequal columns, which the last two styles allow.
        for batch in (styles[:-2], styles[-2:]) if columns.axis else (styles,):
            # The cells get smaller before the words get so little room that they need further lines.
            for style, words_room in (*product(batch[:3], words_rooms[:-1]), *product(batch, words_rooms[-1:])):
                if self._words_width(words_room) + sum(columns.widths(style)) <= room:
                    return _Choice(style, words_room, is_stacked=False)
            for style in batch:
                if sum(columns.widths(style)) <= room:
                    squeezed = self._squeezed(columns, room) if self._stays_beside else None
                    return squeezed or _Choice(style, int(room), is_stacked=True)
        # Only a window of the columns can be shown.
        leaves_half = self._words_width(words_rooms[-1]) < room / 2 and not self.size.is_narrow
        return _Choice(styles[-2], words_rooms[-1] if leaves_half else int(room), is_stacked=not leaves_half)

    def _squeezed(self, columns: Columns, room: float) -> _Choice | None:
        """Keep the cells beside the words by wrapping these. If that is not enough, a window shows some columns."""
        styles = columns.styles()[-3:]
        for words_room, style in product(NARROWEST_WORDS, styles):
            if self._words_width(words_room) + sum(columns.widths(style)) <= room:
                return _Choice(style, words_room, is_stacked=False, is_squeezed=True)
        if self._words_width(NARROWEST_WORDS[-1]) + max(columns.widths(styles[-1])) > room:
            return None
        return _Choice(styles[-1], NARROWEST_WORDS[-1], is_stacked=False, is_squeezed=True)

    def _words_width(self, room: int) -> float:
        """The width of the words in all lanes, with the gap behind them, if their lines are at most `room` long."""
        if room not in self._words_widths:
            pieces = [words_of(card, self.size, room) for card in self._lane_cards]
            pieces += [self.row_name(name, room) for name in self._row_names]
            self._words_widths[room] = _widest(pieces) + GAP + 2
        return self._words_widths[room]

    def row_name(self, name: str, room: float) -> Fragment:
        """The words in a lane that belongs to no node, such as a queue."""
        return text(name, self.size.small, "ink", room, bold=True)

    def wing_words(self, card: Card) -> Fragment:
        return words_of(card, self.size, self.wings.room, 0.5 if self.wings.are_words_below else 1)

    def lane_words(self, card: Card, *, has_cells: bool) -> Fragment:
        """The words of a node in a lane. They share lines if they stand above cells, or would make the lane higher."""
        room = (self.words_right if has_cells else self.right - GAP) - self.words_left
        words = words_of(card, self.size, room)
        if (self.choice.is_stacked and has_cells) or words.height > 2 * self.radius:
            return words_of(card, self.size, room, is_flat=True)
        return words


def _widest(pieces: Iterable[Fragment]) -> float:
    return max((piece.width for piece in pieces), default=0)
