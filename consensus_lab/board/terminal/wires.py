"""Finds a way for each message of a round, through the cells that nothing else uses.

A terminal has no slanted lines. So the messages that one node sends share a vertical line, a *trunk*, with a branch to
each receiver, and so do the answers that one node collects. Two such *fans* may cross, but never run along each other:
a line with several senders and several receivers would show messages that nobody has sent.

A message from outside the picture gets a short line, a *stub*, which names its other end.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import chain, product
from typing import NamedTuple

from consensus_lab.board.slide import Arrow
from consensus_lab.board.terminal.canvas import Area, Canvas
from consensus_lab.board.terminal.rows import Tear
from consensus_lab.board.terminal.shapes import Label, labeled
from consensus_lab.board.text import width_of
from consensus_lab.kernel import CLIENT, Address
from consensus_lab.language.sentences import translated

Cell = tuple[int, int]
Token = tuple[str, Cell | None]
"""The text of a token, and its first cell if it has found room."""
AROUND_TOKEN = 5
"""The cells of a branch besides its token: the trunk, a tip, a mark, and a piece of line on each side."""
MOST_FANS = 4
"""With more trunks than these, nobody can follow the lines."""
LONGEST_STUB = 26
LEANINGS = ((-1, -1), (1, 1), (1, -1), (-1, 1))
"""Other rows in which a line may touch its leaf and its hub: 1 is toward its other end, and -1 away from it."""


class Seat(NamedTuple):
    """The box of a node. A node in the wing has its lines at its right, and one in a lane at its left."""

    box: Area
    is_in_wing: bool = False

    @property
    def port(self) -> int:
        """The column in which lines touch the box."""
        return self.box.right if self.is_in_wing else self.box.left - 1

    @property
    def port_rows(self) -> list[int]:
        """The rows in which lines may touch the box, the best first."""
        middle = self.box.middle
        return [middle, middle + 1, middle - 1] if self.box.height > 1 else [middle, middle - 1]

    def port_in(self, row: int) -> int:
        """The column in which a line in this row ends. A flat box takes its second line from above."""
        if row >= self.box.top:
            return self.port
        return self.box.right - 2 if self.is_in_wing else self.box.left + 1


class WiringSpace(NamedTuple):
    """What the body of a picture leaves for the messages and for speech."""

    seats: Mapping[Address, Seat]
    gutter: range  # the columns for trunks
    body: Area  # the state and the cells; speech stands below them
    tears: tuple[Tear, ...] = ()
    host: Address | None = None  # a node that has no box, because the body itself stands for it
    labels: Sequence[Label] = ()  # they are written where the messages leave room

    @property
    def wing(self) -> list[Address]:
        return [node for node, seat in self.seats.items() if seat.is_in_wing]

    def is_above_box(self, cell: Cell) -> bool:
        x, y = cell
        return any(seat.box.top == y + 1 and seat.box.left <= x < seat.box.right for seat in self.seats.values())


class Fan(NamedTuple):
    """Messages with a common sender or receiver, the hub. Those that end in a tear have its row instead of a hub."""

    hub: Address
    arrows: tuple[Arrow, ...]
    is_inbound: bool
    tear: int | None = None

    def leaf_of(self, arrow: Arrow) -> Address:
        return arrow.sender if self.is_inbound else arrow.to


class Wire(NamedTuple):
    """The way of one message, from the cell beside its sender to the cell of its tip."""

    arrow: Arrow
    path: list[Cell]
    token: str
    token_at: Cell | None  # its first cell; None if the way has no horizontal stretch
    name: str = ""  # of the other end of a stub
    name_at: Cell = (0, 0)

    @property
    def token_cells(self) -> list[Cell]:
        if self.token_at is None:
            return []
        x, y = self.token_at
        return [(x + step, y) for step in range(width_of(self.token))]


def token_text(arrow: Arrow) -> str:
    """A token has square brackets if it is something that is stored, such as an entry, and round ones otherwise."""
    text = labeled(arrow.token)
    if not text:
        return ""
    return f"({text})" if arrow.token.look == "plain" else f"[{text}]"


def _token_texts(arrow: Arrow) -> list[str]:
    """A token, and shorter ones for a short line. No word is cut, so the last resort is the bare line."""
    texts = []
    for token in (arrow.token, *arrow.shorter_tokens):
        texts += [token_text(arrow._replace(token=chip)) for chip in (token, token._replace(label=""))]
    return list(dict.fromkeys([*texts, ""]))


def token_width(arrow: Arrow, room: int) -> int:
    """The width of the best token that fits into `room`, or else of the last one that has words."""
    widths = [width_of(text) for text in _token_texts(arrow) if text] or [0]
    return next((width for width in widths if width <= room), widths[-1])


def _between(start: int, stop: int) -> range:
    """The numbers from one to the other, with both, in either direction."""
    return range(start, stop + 1) if start <= stop else range(start, stop - 1, -1)


def fans_of(arrows: Sequence[Arrow], wing: Collection[Address]) -> list[Fan]:
    """Sort the arrows into few fans, the largest first. The leaves of a fan are all in the wing or all in lanes."""
    fans = []
    remaining = list(arrows)
    while remaining:
        candidates: dict[tuple[Address, bool, bool], dict[Address, Arrow]] = {}
        for arrow in remaining:
            for hub, leaf, is_inbound in ((arrow.sender, arrow.to, False), (arrow.to, arrow.sender, True)):
                candidates.setdefault((hub, is_inbound, leaf in wing), {}).setdefault(leaf, arrow)
        # Of fans of equal size, one with its leaves in lanes looks best.
        best = max(candidates, key=lambda key: (len(candidates[key]), key[2] is False))
        hub, is_inbound, _ = best
        fans.append(Fan(hub, tuple(candidates[best].values()), is_inbound))
        for arrow in fans[-1].arrows:
            remaining.remove(arrow)
    return fans


class Router:
    """Lays wires on a canvas on which the nodes are already drawn. It draws nothing itself."""

    def __init__(self, canvas: Canvas, stage: WiringSpace, leaning: tuple[int, int] = (0, 0)) -> None:
        self.leaning = leaning  # the one that each fan tries first; see LEANINGS
        self.canvas = canvas
        self.stage = stage
        self.nets: list[list[Wire]] = []  # the wires that are joined to each other, for each fan and each stub
        self._fans: dict[int, tuple[Fan, int]] = {}  # each fan and the column of its trunk, by its place in `nets`
        self._used: dict[Cell, str] = {}  # "─" or "│" where a line may be crossed, and "" where it may not
        self._near_tokens: set[Cell] = set()  # the cells directly above and below the tokens
        self.clashes = 0  # how often the nets cross or touch each other

    # -- which cells are free ------------------------------------------------------------------------------------------

    def is_free(self, cells: Iterable[Cell], crossing: str | None = None) -> bool:
        """Whether nothing uses these cells, except for straight lines of the kind `crossing`."""
        return all(self.canvas.is_unused(*cell) and self._used.get(cell, crossing) == crossing for cell in cells)

    def _is_open(self, cells: Sequence[Cell], crossing: str) -> bool:
        """Whether a straight line can run here. Its ends are corners or tips, which cross nothing."""
        return self.is_free([cells[0], cells[-1]]) and self.is_free(cells, crossing)

    def _port_rows(self, seat: Seat) -> list[int]:
        return [y for y in seat.port_rows if all(y != tear.y for tear in self.stage.tears)]

    def _clashes_of(self, wires: Sequence[Wire]) -> int:
        """The crossings of these wires with earlier ones, which count twice, and the tokens that would touch others."""
        crossings = {cell for wire in wires for cell in wire.path} & self._used.keys()
        return 2 * len(crossings) + sum(not self._near_tokens.isdisjoint(wire.token_cells) for wire in wires)

    @property
    def flaws(self) -> tuple[int, int]:
        """The cells that the tokens have lost, and the clashes. Of two routers, the one with less is better."""
        return sum(map(_lost_cells, self.nets)), self.clashes

    def add(self, wires: list[Wire]) -> None:
        self.clashes += self._clashes_of(wires)
        self._near_tokens |= {(x, y + step) for wire in wires for x, y in wire.token_cells for step in (-1, 1)}
        self.nets.append(wires)
        shapes: dict[Cell, str] = {}
        for wire in wires:
            for place, cell in enumerate(wire.path):
                before, after = wire.path[max(place - 1, 0)], wire.path[min(place + 1, len(wire.path) - 1)]
                shape = "─" if before[1] == after[1] else "│" if before[0] == after[0] else ""
                is_end = place in (0, len(wire.path) - 1)
                shapes[cell] = "" if is_end or shapes.get(cell, shape) != shape else shape
        for cell, shape in shapes.items():
            self._used[cell] = "" if cell in self._used else shape
        for wire in wires:
            x, y = wire.name_at  # No trunk may stand between a name and its line.
            for text, at in ((wire.token, wire.token_at), (f" {wire.name} ", (x - 1, y))):
                if text.strip() and at is not None:
                    self._used |= {(at[0] + step, at[1]): "" for step in range(width_of(text))}

    # -- fans ----------------------------------------------------------------------------------------------------------

    def route_fan(self, fan: Fan, is_alone: bool, keeps_left: bool = False) -> bool:
        """Lay a fan where it shows the most of its tokens, and then where it clashes the least with other lines."""
        best: list[Wire] = []
        least = (0, 0)
        for x, leaning in self._ways(fan, keeps_left):
            wires = self._wires(fan, x, is_alone, leaning)
            if not wires or (all(arrow.is_faint for arrow in fan.arrows) and not self._is_clean(wires)):
                continue
            flaws = (_lost_cells(wires), self._clashes_of(wires))
            if not best or flaws < least:
                best, least = wires, flaws
                self._fans[len(self.nets)] = (fan, x)
            if not any(flaws):
                break
        if best:
            self.add(best)
        return bool(best)

    def _ways(self, fan: Fan, keeps_left: bool) -> Iterator[tuple[int, tuple[int, int]]]:
        """The trunks and the leanings to try. To save time, a line leans only with the most promising trunks."""
        trunks = sorted(self._trunks(fan)) if keeps_left else list(self._trunks(fan))
        yield from ((x, self.leaning) for x in trunks)
        is_worth_it = len(self.nets) == 1 or not all(arrow.is_faint for arrow in fan.arrows)
        if self.nets and trunks and is_worth_it:
            promising = {trunks[0], min(trunks), *(x + step for _, x in self._fans.values() for step in (-2, 2))}
            yield from product((x for x in trunks if x in promising), LEANINGS)

    def join_fan(self, fan: Fan) -> bool:
        """Add messages to the trunk that has the same hub and direction, such as a late answer to the other answers."""
        for place, (other, x) in self._fans.items():
            first, *others = other.arrows
            if not others and other.tear is None:  # Either end of a single message can be the hub.
                is_inbound = first.to == fan.arrows[0].to
                other = Fan(first.to if is_inbound else first.sender, other.arrows, is_inbound)
            joined = other._replace(arrows=(*other.arrows, *fan.arrows))
            hubs = {arrow.to if other.is_inbound else arrow.sender for arrow in joined.arrows}
            leaves = {joined.leaf_of(arrow) for arrow in joined.arrows}
            if fan.tear is not None or hubs != {other.hub} or len(leaves) < len(joined.arrows):
                continue
            without = Router(self.canvas, self.stage)
            for net in (*self.nets[:place], *self.nets[place + 1 :]):
                without.add(net)
            wires = without._wires(joined, x, is_alone=not without.nets)
            if wires and without._is_clean(wires):
                without.add(wires)
                self.nets[place], self._fans[place], self._used = wires, (joined, x), without._used
                self._near_tokens = without._near_tokens
                return True
        return False

    def _is_clean(self, wires: Sequence[Wire]) -> bool:
        """Whether these wires have room for their tokens, and neither cross nor touch others."""
        has_words = all(wire.token or not token_text(wire.arrow) for wire in wires)
        return has_words and not self._clashes_of(wires)

    def _trunks(self, fan: Fan) -> Iterator[int]:
        """The columns in which a fan's trunk could stand, the best first."""
        seats, gutter = self.stage.seats, self.stage.gutter
        leaves = [seats[fan.leaf_of(arrow)] for arrow in fan.arrows]
        ends = leaves if fan.tear is not None else [seats[fan.hub], *leaves]
        right = min((seat.port - 1 for seat in ends if not seat.is_in_wing), default=gutter.stop - 2)
        columns = range(gutter.start + int(bool(self.stage.wing)), right + 1)
        run = max(width_of(token_text(arrow)) for arrow in fan.arrows) + AROUND_TOKEN
        if leaves[0].is_in_wing:
            ideal = leaves[0].port + run
        elif any(seat.is_in_wing for seat in ends):
            # Close to the wing, a branch would seem to come from the node beside it.
            ideal = max(gutter.start + 2, min(gutter.start + 6, right - run - 1))
        else:
            ideal = right - run - 1
            if self.stage.wing:  # Shorter branches are better than a trunk that seems to begin at a client.
                ideal = max(ideal, min(gutter.start + 7, right - run + 3))
        # Two trunks side by side would be hard to tell apart.
        trunks = {x for (x, _), shape in self._used.items() if shape == "│"}
        yield from sorted(columns, key=lambda x: (x - 1 in trunks or x + 1 in trunks, abs(x - ideal)))

    def _branch(self, seat: Seat, x: int, preferred_row: int) -> list[Cell]:
        """The cells from a box to the trunk at x. Empty if all ways are blocked."""
        if (x <= seat.port) if seat.is_in_wing else (x >= seat.port):
            return []
        for y in sorted(self._port_rows(seat), key=lambda row: (row < seat.box.top, row != preferred_row)):
            cells = [(column, y) for column in _between(seat.port_in(y), x)]
            if self._is_open(cells, crossing="│"):
                return cells
        return []

    def _wires(self, fan: Fan, x: int, is_alone: bool, leaning: tuple[int, int] = (0, 0)) -> list[Wire]:
        """The wires of a fan with its trunk at x. Empty if one of them finds no way."""
        wires: list[Wire] = []
        lead: list[Cell] = []
        open_trunk: set[Cell] = set()  # The wires share their trunk, so each cell of it is checked only once.
        for arrow in fan.arrows:
            leaf = self.stage.seats[fan.leaf_of(arrow)]
            hub_row = self.stage.seats[fan.hub].box.middle if fan.tear is None else fan.tear
            toward_hub = 1 if hub_row > leaf.box.middle else -1
            branch = self._branch(leaf, x, leaf.box.middle + leaning[0] * toward_hub)
            if fan.tear is not None:
                lead = [(x, fan.tear)]
            elif not wires:  # All wires share the lead of the first.
                # A single message goes straight across if it can.
                is_straight = branch and len(fan.arrows) == 1 and abs(branch[0][1] - hub_row) <= 1
                row = branch[0][1] if is_straight else hub_row - leaning[1] * toward_hub
                lead = self._branch(self.stage.seats[fan.hub], x, row)
            if not branch or not lead:
                return []
            trunk = [(x, y) for y in _between(lead[-1][1], branch[-1][1])]
            if not self.is_free([trunk[0], trunk[-1]]) or not self.is_free(set(trunk) - open_trunk, crossing="─"):
                return []
            open_trunk.update(trunk)
            outward = [*lead[:-1], *trunk, *reversed(branch[:-1])]
            token, token_at = self._token_of(arrow, fan, branch, lead, is_alone)
            if token_at is None:
                return []
            wires.append(Wire(arrow, outward[::-1] if fan.is_inbound else outward, token, token_at))
        return wires

    def _token_of(self, arrow: Arrow, fan: Fan, branch: list[Cell], lead: list[Cell], is_alone: bool) -> Token:
        """A token stands where its message is: near the receiver if it has arrived, and else near the sender.

        Among several fans, it stays near its leaf, because the other trunks must cross its line.
        """
        is_near_hub = is_alone and fan.is_inbound == (arrow.fate in ("arrived", "refused"))
        stretches = [branch[-2:0:-1] if is_near_hub else branch[1:-1]]
        if fan.is_inbound and not self.stage.is_above_box(branch[0]):
            stretches.append(branch[:-1])  # a long token may touch its sender
        if len(fan.arrows) == 1:
            stretches.append(lead[1:-1] if fan.is_inbound or self.stage.is_above_box(lead[0]) else lead[:-1])
        for text, may_touch, stretch in product(_token_texts(arrow), (False, True), stretches):
            at = self._place_on(stretch, text, may_touch)
            if at is not None:
                return text, at
        return token_text(arrow), None

    def _place_on(self, stretch: Sequence[Cell], token: str, may_touch: bool) -> Cell | None:
        """The first cell of a token on a stretch of a line, near to its start. None if it has no room there."""
        width = max(width_of(token), 1)
        for start in (*range(1, len(stretch) - width + 1), 0):
            cells = stretch[start : start + width]
            if len(cells) == width and (may_touch or self._near_tokens.isdisjoint(cells)) and self.is_free(cells):
                return min(cells)
        return None

    # -- stubs ---------------------------------------------------------------------------------------------------------

    def route_stub(self, node: Address, arrows: Sequence[Arrow], is_paired: bool = False) -> bool:
        """One short line at a node for several messages, with the names of their other ends.

        If it `is_paired` with another stub, it leaves the middle row free, so that their tokens do not touch.
        """
        seat, arrow = self.stage.seats[node], arrows[0]
        is_inbound = arrow.to == node
        others = list(dict.fromkeys(each.sender if is_inbound else each.to for each in arrows))
        name = " ".join(map(translated, others)) if others != [self.stage.host] else ""
        have_equal_tokens = len({token_text(each) for each in arrows}) == 1
        texts = _token_texts(arrow) if have_equal_tokens else [""]
        for text in texts[:1] if arrow.is_faint else texts:
            wires = []
            for cells, name_at in self._stubs(seat, others[0], name, text, is_paired):
                path = cells[::-1] if is_inbound else cells
                stretch = path[-2:0:-1]
                token_at = self._place_on(stretch, text, False) or self._place_on(stretch, text, may_touch=True)
                if token_at is not None:
                    wires.append(Wire(arrow, path, text, token_at, name, name_at))
                    # The lines to a host lie side by side, and all must reach it.
                    if not name or not self._clashes_of(wires[-1:]):
                        self.add(wires[-1:])
                        return True
            if wires and not arrow.is_faint:
                self.add([min(wires, key=lambda wire: self._clashes_of([wire]))])
                return True
        return False

    def _stubs_above(self, seat: Seat, name: str, token: str) -> Iterator[tuple[list[Cell], Cell]]:
        """Stubs from the top of a box in the wing. In the gutter, the name would seem to belong to a lane's node."""
        y = seat.box.top - 1
        start = seat.port_in(y)
        left = min(start - width_of(token) - 3, seat.box.left - 1)
        right = start + width_of(token) + 3
        if any(abs(tear.y - y) <= 1 for tear in self.stage.tears):
            return
        for end, name_left in ((left, left - 1 - width_of(name)), (right, right + 2)):
            cells = [(x, y) for x in _between(start, end)]
            around_name = range(name_left - 1, name_left + width_of(name) + 1)
            if around_name.stop <= self.stage.gutter.stop and self.is_free([*cells, *product(around_name, [y])]):
                yield cells, (name_left, y)

    def _stubs(
        self, seat: Seat, other: Address, name: str, token: str, is_paired: bool
    ) -> Iterator[tuple[list[Cell], Cell]]:
        """The free places for a stub, the best first: its cells from the box on, and the first cell of its name."""
        beside = self._stubs_beside(seat, other, name, token, is_paired)
        if not seat.is_in_wing or other != CLIENT or other in self.stage.seats:
            return beside
        above = self._stubs_above(seat, name, token)
        # Directly below another node or its words, a stub would seem to belong to that node.
        is_wedged = seat.box.top > 1 and not self.canvas.is_unused(seat.box.left, seat.box.top - 2, seat.box.width)
        return chain(beside, above) if is_wedged else chain(above, beside)

    def _stubs_beside(
        self, seat: Seat, other: Address, name: str, token: str, is_paired: bool
    ) -> Iterator[tuple[list[Cell], Cell]]:
        """The free places for a stub in the gutter."""
        gutter = self.stage.gutter
        room = gutter.stop - seat.port if seat.is_in_wing else seat.port + 1 - gutter.start
        lengths = list(range(width_of(token) + 3, min(room, LONGEST_STUB) + 1))
        if other == self.stage.host:
            lengths = list(range(room, width_of(token) + 1, -1))
        elif other not in self.stage.seats and not seat.is_in_wing:
            lengths.reverse()  # a line from outside the picture is long
        outward = 1 if seat.is_in_wing else -1
        # A line from outside may have its name above or below its end. Between nodes, that would be confusing.
        name_rows = (0,) if other in self.stage.seats else (0, -1, 1)
        rows = self._port_rows(seat)
        if is_paired and name and seat.box.height > 1:
            rows.sort(key=lambda row: (row == seat.box.middle, row))
        for name_row, y, length in product(name_rows, rows, lengths):
            cells = [(x, y) for x in _between(seat.port_in(y), seat.port + outward * (length - 1))]
            end = cells[-1][0]
            if name_row:
                name_left = end + 1 - width_of(name) if seat.is_in_wing else end
            else:
                name_left = end + 2 if seat.is_in_wing else end - 1 - width_of(name)
            name_at = (name_left, y + name_row)
            if self._is_open(cells, crossing="│") and self._has_room_for(name, name_at, seat):
                yield cells, name_at

    def _has_room_for(self, name: str, at: Cell, seat: Seat) -> bool:
        """A name needs a space on each side, or it would seem to belong to another line."""
        left, y = at
        columns = range(max(left - 1, 0), left + width_of(name) + 1)
        first = seat.port if seat.is_in_wing else self.stage.gutter.start
        is_in_gutter = first <= left and left + width_of(name) <= self.stage.gutter.stop
        return not name or (is_in_gutter and self.is_free((x, y) for x in columns))


def _lost_cells(wires: Sequence[Wire]) -> int:
    return sum(width_of(token_text(wire.arrow)) - width_of(wire.token) for wire in wires)
