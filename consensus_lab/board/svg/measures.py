"""How the lanes of a frame share the picture's width.

From left to right there are the wings, the channel, and the lanes. A lane holds its node, the node's words, and its
cells. All lines between nodes stay in the channel, so they cannot meet any words.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from itertools import product
from typing import NamedTuple

from consensus_lab.board.slide import Card, Frame
from consensus_lab.board.svg.arrows import least_channel
from consensus_lab.board.svg.grid import Columns, Style, Table
from consensus_lab.board.svg.nodes import is_person, is_prominent, only_words_of, words_of
from consensus_lab.board.svg.parts import Piece, column, row, text
from consensus_lab.board.svg.seats import Company, is_outside
from consensus_lab.board.svg.shapes import Size
from consensus_lab.board.svg.symbols import tally_of
from consensus_lab.presentation.picture import Chip

GAP = 8
"""Between a node and its words, and between the words and the cells."""
TALLY_GAP = 16


class _Choice(NamedTuple):
    style: Style
    words_room: int
    is_stacked: bool  # the cells stand below the words, where they have the whole width of the lane


class Measures:
    """The horizontal measures of all scenes of a frame. `wings` face the `lanes`, which need not be nodes."""

    def __init__(self, frame: Frame, company: Company, wings: Sequence[str], lanes: Sequence[str], size: Size) -> None:
        self.size = size
        self.radius = size.node / 2 + 2 + size.rim
        self.right = size.width - size.margin
        self._lane_cards = [card for name in lanes for card in company.cards.get(name, ())]
        # Most cards stay the same for many rounds, so their words are arranged only once.
        self._lane_words: dict[tuple[Card, bool, bool], Piece] = {}
        self._wing_words: dict[Card, Piece] = {}
        self._words_widths: dict[int, float] = {}  # by their room. Each room is tried with several styles of cells.
        self._row_names = [name for name in lanes if name not in company.cards]
        self._measure_wings(
            [card for name in wings for card in company.cards[name]], has_few_columns=len(frame.keys) <= 2
        )

        steps_forward = any(is_prominent(card) for card in self._lane_cards)
        least, most = self._channel_limits(frame, has_wings=bool(wings), steps_forward=steps_forward)
        self._seat_width = 2 * self.radius + GAP if self._lane_cards else 2 * GAP
        columns = Columns(frame, size)
        room = self.right - GAP - self.wing_edge - least - self._seat_width
        choice = self._choose(columns, room, wish=min(most - least, 60))
        self.is_stacked = choice.is_stacked
        self.words_room = choice.words_room

        words, spare = self._share(columns, choice, room)
        channel = min(most, least + spare)
        self.lanes_left = round(self.wing_edge + channel)
        self.words_left = self.lanes_left + self._seat_width
        # A lane that steps forward leaves room on its left for the lines that reach it from there.
        free = size.margin if size.is_narrow else 76 if wings else 44
        self.step = round(min(channel - free, 190)) if steps_forward else 0

        # The words get a part of what even the channel does not take, and the cells get the rest.
        unused = spare - (channel - least)
        cells_left = self.words_left + (0 if choice.is_stacked else words + min(unused / 3, 50))
        self.table = Table(columns, choice.style, self.lanes_left, cells_left, self.right - GAP + 4)
        self.words_right = cells_left - GAP if columns.keys and not choice.is_stacked else self.right - GAP

    def _share(self, columns: Columns, choice: _Choice, room: float) -> tuple[float, float]:
        """Return the width of the words beside the cells, and how much of the `room` neither of them needs."""
        least_words = self._words_width(choice.words_room)
        words = 0 if choice.is_stacked else least_words
        cells = sum(columns.widths(choice.style))
        if columns.axis or not columns.frame.grids:  # a time axis, a tree and bytes can use nearly all room
            cells = max(cells, room - words - 40)
        if words and self._words_beside_tallies() + cells <= room:
            words = max(words, self._words_beside_tallies())
        return words, max(0, room - max(words + cells, least_words))

    def _measure_wings(self, cards: Sequence[Card], *, has_few_columns: bool) -> None:
        """The words of a wing stand on its left. Those of a few clients, which are short, stand below them."""
        are_few = len({card.name for card in cards if not is_outside(card.name)}) <= 2
        self.are_words_below = are_few and all(is_person(card) and not card.standing.tally for card in cards)
        self.wing_room = 96 if self.are_words_below else 158 if has_few_columns else 132
        widest = max((self.wing_words(card).width for card in cards), default=0)
        if not cards:
            self.wing_x = self.wing_edge = 0.0
        elif self.are_words_below:
            width = max(widest, 2 * self.radius)
            self.wing_x = self.size.margin + width / 2
            self.wing_edge = self.size.margin + width + 2
        else:
            self.wing_x = self.size.margin + widest + 2 + self.radius
            self.wing_edge = self.wing_x + self.radius

    def _channel_limits(self, frame: Frame, *, has_wings: bool, steps_forward: bool) -> tuple[float, float]:
        """The width that the channel needs, and the width that it takes if there is room."""
        if not any(scene.arrows or scene.cuts for scene in frame.scenes):
            least = self.size.margin + (self.size.node * 2 if steps_forward else 0)
            return least + 70 * (has_wings and steps_forward), least + 150
        if self.size.is_narrow:
            least, most = 70, 140
        elif steps_forward:
            least, most = (170 if has_wings else 150), 300
        else:
            least, most = (120 if self._lane_cards else 70), 260
        return max(least, least_channel(frame.scenes, self.size)), most

    def _choose(self, columns: Columns, room: float, wish: float) -> _Choice:
        """The most generous way in which the words and all columns fit into the lanes.

        The largest font is taken only if it leaves the channel the further width that it would `wish` for.
        """
        words_rooms = (120, 84) if self.size.is_narrow else (170, 124)
        if not columns.keys:
            return _Choice(columns.styles()[0], int(min(room, 2 * words_rooms[0])), is_stacked=False)
        styles = columns.styles()
        # A time axis rather stands below the words than has unequal columns, which the last two styles allow.
        for batch in (styles[:-2], styles[-2:]) if columns.axis else (styles,):
            for style, words_room in product(batch, words_rooms):
                need = self._words_width(words_room) + sum(columns.widths(style))
                if need + (wish if style == styles[0] else 0) <= room:
                    return _Choice(style, words_room, is_stacked=False)
            for style in batch:
                if sum(columns.widths(style)) <= room:
                    return _Choice(style, int(room), is_stacked=True)
        narrowest = columns.style_with_narrow_tallies()
        if sum(columns.widths(narrowest)) <= room:
            return _Choice(narrowest, int(room), is_stacked=True)
        # Only a window of the columns can be shown.
        leaves_half = self._words_width(words_rooms[-1]) < room / 2 and not self.size.is_narrow
        return _Choice(styles[-2], words_rooms[-1] if leaves_half else int(room), is_stacked=not leaves_half)

    def _words_width(self, room: int) -> float:
        """The width of the words in all lanes, with the gap behind them, if their lines are at most `room` long."""
        if room not in self._words_widths:
            cards = {only_words_of(card) for card in self._lane_cards}
            tallies = {card.standing.tally for card in self._lane_cards}
            pieces = [words_of(card, self.size, room) for card in cards]
            pieces += [self.row_name(name, room) for name in self._row_names]
            pieces += [tally_of(tally, self.size, min(room, 124)) for tally in tallies if tally]
            self._words_widths[room] = _widest(pieces) + GAP + 2
        return self._words_widths[room]

    def _words_beside_tallies(self) -> float:
        """The width that the words need if no tally is to stand below them. A lane that steps forward has more room."""
        widths = [0.0]
        for card in self._lane_cards:
            if card.standing.tally and not is_prominent(card):
                tally = tally_of(card.standing.tally, self.size, 170)
                widths.append(words_of(card, self.size, self.words_room).width + TALLY_GAP + tally.width + GAP + 2)
        return max(widths)

    def row_name(self, name: str, room: float) -> Piece:
        """The words in a lane that belongs to no node, such as a queue."""
        return text(name, self.size.small, "ink", room, bold=True)

    def wing_words(self, card: Card) -> Piece:
        if card not in self._wing_words:
            self._wing_words[card] = self._make_wing_words(card)
        return self._wing_words[card]

    def _make_wing_words(self, card: Card) -> Piece:
        align = 0.5 if self.are_words_below else 1
        if card.status == "down" and not is_person(card):  # Wings have different roles, so keep the role in sight.
            crashed = card.badge._replace(text=card.event or card.badge.text.removeprefix("✗ "), new=bool(card.event))
            card = card._replace(badge=Chip(), standing=card.standing._replace(facts=(crashed, *card.standing.facts)))
        tally = tally_of(card.standing.tally, self.size, self.wing_room, align) if card.standing.tally else Piece()
        return column([words_of(card, self.size, self.wing_room, align), tally], align, gap=4)

    def lane_words(self, card: Card, *, is_forward: bool, has_cells: bool) -> Piece:
        """The words and the tally of a node in a lane, in the first arrangement that does not make the lane higher.

        If all of them do, it is the lowest one.
        """
        key = (card, is_forward, has_cells)
        words = self._lane_words.get(key)
        if words is None:
            words = self._lane_words[key] = self._make_lane_words(card, is_forward=is_forward, has_cells=has_cells)
        return words

    def _make_lane_words(self, card: Card, *, is_forward: bool, has_cells: bool) -> Piece:
        right = self.words_right if has_cells else self.right - GAP
        room = right - self.words_left + (self.step if is_forward else 0)
        free_height = 0 if self.is_stacked and has_cells else 2 * self.radius
        too_high = []
        for arrangement in self._arrangements(card, room):
            if arrangement.height <= free_height:
                return arrangement
            too_high.append(arrangement)
        return min(too_high, key=lambda piece: piece.height)

    def _arrangements(self, card: Card, room: float) -> Iterator[Piece]:
        """The ways to arrange the words and the tally of a node, beginning with the best."""
        tally = card.standing.tally
        for is_flat in (False, True):
            words = words_of(card, self.size, room, is_flat=is_flat)
            if tally is None:
                yield words
                continue
            rest = room - words.width - TALLY_GAP
            if rest > 7 * self.size.least and tally_of(tally, self.size, rest).width <= rest:
                yield row([words, tally_of(tally, self.size, rest)], gap=TALLY_GAP)
            yield column([words, tally_of(tally, self.size, room)], gap=3)


def _widest(pieces: Iterable[Piece]) -> float:
    return max((piece.width for piece in pieces), default=0)
