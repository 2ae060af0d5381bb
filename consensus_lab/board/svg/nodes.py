"""How one node looks: its shape, the ring of its timer, and the words beside it."""

from functools import lru_cache
from math import pi

from consensus_lab.board.focus.bystanders import in_quiet_words
from consensus_lab.board.focus.words import MOST_LINES, lines_of
from consensus_lab.board.slide import FAILURE, Card, tone_in
from consensus_lab.board.svg.parts import UNLIMITED, Canvas, Fragment, centered, column, row, text, wrapped
from consensus_lab.board.svg.seats import Seat, guest_name, is_outside
from consensus_lab.board.svg.shapes import Size, around, path, rectangle
from consensus_lab.board.svg.symbols import fact, icon, marked, tally_line
from consensus_lab.language.sentences import language
from consensus_lab.presentation.picture import Chip, Standing, Tally

WORD_GAP = 9
"""Between two facts in one line."""
WIDE_GAP = 15
"""The same if there is room."""
NEARLY_OVER = 0.35
"""A timer with less than this share left is drawn in a stronger color."""


def is_person(card: Card) -> bool:
    return is_outside(card.name) or card.is_client


def shows_name(card: Card, size: Size) -> bool:
    """Whether a node's name stands inside its shape. Otherwise it is the first of the words beside it."""
    return not is_person(card) and text(card.name, size.font, "ink", bold=True).width <= size.node - 4


def is_prominent(card: Card) -> bool:
    return card.standing.rank != "member" and card.status != "down"


def tone_of_node(card: Card) -> str:
    return "grey" if card.status == "down" else card.standing.tone


def fading(card: Card) -> str:
    """The class of a node's shape and timer.

    A fault never fades, because it explains what happens afterward. Nor does a fill, whose name needs the contrast.
    """
    return "bystander" if card.is_bystander and card.status == "up" and not is_prominent(card) else ""


def draw_node(canvas: Canvas, card: Card, seat: Seat, *, is_guest: bool) -> None:
    """Draw the shape of a node and its timer. The data attributes tell a page's scripts what a click means."""
    at = (seat.x, seat.y)
    data = [("guest", card.name)] if is_guest else [("node", card.name), ("status", card.status)]
    classes = f"{'guest' if is_guest else 'node'} {fading(card)}".strip()
    shape = shape_of(card, seat.radius - canvas.size.rim, canvas.size, is_square=seat.place == "wing")
    canvas.add(f"node {card.name}", shape, at, owner=card.name, classes=classes, data=data)
    canvas.taken.append(around(*at, 2 * seat.radius - 4, 2 * seat.radius - 4))
    for chip in card.standing.facts:
        if chip.gauge is not None:
            ring = timer_ring(seat.radius - 3, chip.gauge)
            canvas.add(f"timer {card.name}", ring, at, owner=card.name, classes=fading(card))
            break


def timer_ring(radius: float, share_left: float) -> str:
    """A ring around (0, 0) that drains as the time passes."""
    circle = f"M0 {-radius:.0f}a{radius:.0f} {radius:.0f} 0 1 0 .01 0"
    length = 2 * pi * round(radius)
    urgency = " urgent" if share_left < NEARLY_OVER else ""
    dashes = f"{share_left * length:.0f} {length + 1:.0f}"
    return path(circle, "dial") + f'<path class="clock{urgency}" d="{circle}" stroke-dasharray="{dashes}"/>'


@lru_cache(maxsize=1 << 10)
def only_looks_of(card: Card) -> Card:
    """The card without its words. What remains decides how its node is drawn, and seldom changes."""
    timers = tuple(chip for chip in card.standing.facts if chip.gauge is not None)
    standing = Standing(card.standing.rank, card.standing.tone, timers)
    bare = Card(card.name, card.role, Chip(), card.status, standing=standing, is_client=card.is_client)
    return bare._replace(is_bystander=bool(fading(card)))


def shape_of(card: Card, radius: float, size: Size, *, is_square: bool = False) -> str:
    """A node around (0, 0). A contender has a thick outline, and a leader is filled and wears a crown."""
    return _shape_in(language(), only_looks_of(card), radius, size, is_square)


@lru_cache(maxsize=1 << 10)
def _shape_in(spoken: str, card: Card, radius: float, size: Size, is_square: bool) -> str:
    """The language that is `spoken` only keeps the entries of the cache apart."""
    if is_person(card):
        return _person(card, radius)
    tone = tone_of_node(card)
    is_leader = card.standing.rank == "leader" and card.status != "down"
    box = around(0, 0, 2 * radius, 2 * radius)
    corner = radius * 0.35 if is_square else radius
    if is_leader:
        svg = rectangle(box, f"solid {tone}", corner)
    elif card.status != "up":
        svg = rectangle(box, "dashed grey" if card.status == "down" else "dashed amber", corner)
    else:
        style = "contender" if card.standing.rank == "contender" else "member"
        svg = rectangle(box, "card", corner) + rectangle(box, f"{style} {tone}", corner)

    ink = "ground" if is_leader else "grey" if card.status == "down" else "ink"
    sign = {"down": ("cross", FAILURE), "paused": ("pause", "ground" if is_leader else "amber")}.get(card.status)
    if is_leader and not sign:
        sign = ("crown", "ground")
    if not shows_name(card, size):
        initial = text(card.name[:1].upper(), round(radius * 0.8), ink, bold=True)
        return svg + (icon(*sign, radius * 0.6) if sign else centered(initial, 0, 0))
    name = text(card.name, max(size.font, round(radius * 0.64)), ink, bold=True)
    if not sign:
        return svg + centered(name, 0, 0)
    return svg + icon(*sign, radius * 0.34, 0, -radius * 0.46) + centered(name, 0, radius * 0.26)


def _person(card: Card, radius: float) -> str:
    head, shoulders = round(radius * 0.42), round(radius * 0.78)
    outline = f"M{-shoulders} {radius * 0.85:.0f}a{shoulders} {shoulders} 0 0 1 {2 * shoulders} 0Z"
    outline += f"M0 {-radius * 0.9:.0f}a{head} {head} 0 1 0 .01 0Z"
    if card.status == "down":
        return path(outline, "dashed grey") + icon("cross", FAILURE, radius * 0.45, 0, radius * 0.5)
    if card.status == "paused":
        return path(outline, "dashed amber") + icon("pause", "amber", radius * 0.4, 0, radius * 0.5)
    return path(outline, f"contender {card.standing.tone}" if is_prominent(card) else "member grey")


def words_of(card: Card, size: Size, room: float, align: float = 0, *, is_flat: bool = False) -> Fragment:
    """The lines beside a node, after its name if its shape has no room for that. Flat words share lines if they can."""
    # Many cards differ only in what has no words here. And words that need no break look the same in every room.
    card = only_words_of(card)
    unbroken = _words_in(language(), card, size, UNLIMITED, align, is_flat)
    if unbroken.width <= room:
        return unbroken
    usual = _words_in(language(), card, size, room, align, is_flat)
    if usual.height <= unbroken.height:
        return usual
    smaller = _words_in(language(), card, size._replace(small=size.least), room, align, is_flat)
    saves_a_line = usual.height - smaller.height >= size.least
    return smaller if saves_a_line else usual


@lru_cache(maxsize=1 << 10)
def only_words_of(card: Card) -> Card:
    """The card without its timers."""
    facts = tuple(chip for chip in card.standing.facts if chip.gauge is None)
    return card._replace(standing=card.standing._replace(facts=facts))


@lru_cache(maxsize=1 << 12)
def _words_in(spoken: str, card: Card, size: Size, room: float, align: float, is_flat: bool) -> Fragment:
    """The language that is `spoken` only keeps the entries of the cache apart."""
    lines = lines_of(card)
    card = in_quiet_words(card)
    if not card.badge.text and len(lines) < MOST_LINES:
        lines.insert(0, [card.badge])  # it becomes the node's role in the cast
    elif len(lines) == 1 and not isinstance(lines[0], Tally) and shows_name(card, size):
        lines = [lines[0][:1], lines[0][1:]]  # with a line to spare, the badge stands alone
    pieces = []
    for line in lines:
        if isinstance(line, Tally):
            pieces.append(tally_line(line, size, room, align, is_quiet=card.is_bystander))
            continue
        words = []
        for chip in line:
            is_badge = chip == card.badge
            words.append(
                _badge(card, size, room, align) if is_badge else fact(_quiet(chip), size.small, size, room, align)
            )
        has_spare_room = not size.is_narrow and sum(each.width + WIDE_GAP for each in words) - WIDE_GAP <= room
        pieces.append(_listed(words, room, WIDE_GAP if has_spare_room else WORD_GAP, align))
    pieces = [piece for piece in pieces if piece.height]
    if not shows_name(card, size):
        tone = "grey" if card.is_bystander else "ink"
        name = text(guest_name(card.name), size.small, tone, room, bold=not card.is_bystander, align=align)
        if len(pieces) < MOST_LINES:
            pieces.insert(0, name)
        else:
            pieces[0] = _listed([name, pieces[0]], room, WORD_GAP, align)
    return _listed(pieces, room, WORD_GAP) if is_flat else column(pieces, align, gap=1)


def _listed(pieces: list[Fragment], room: float, gap: float, align: float = 0) -> Fragment:
    """Facts side by side, with a dot in each gap so that they do not read as one phrase."""
    dot = Fragment(path(f"M{gap / 2:.0f} 1h.1", "stroked grey"), gap, 2)
    lines = []
    for first, *others in wrapped(pieces, room, gap):
        lines.append(row([first, *(part for other in others for part in (dot, other))]))
    return column(lines, align, gap=2)


def _quiet(chip: Chip) -> Chip:
    """An ordinary fact is gray, so that the role stands out."""
    return chip._replace(tone="grey") if chip.tone == "ink" and chip.look == "plain" and not chip.label else chip


def _badge(card: Card, size: Size, room: float, align: float) -> Fragment:
    """What a node is now. Without a badge that is its role in the cast, unless its name says the same."""
    badge = card.badge
    if card.has_just_stopped and badge.text:
        # The badge of a paused node may also say what it holds, so its words stay.
        badge = badge._replace(text=card.event if card.status == "down" else badge.text, new=True)
    if card.standing.rank == "leader":
        badge = badge._replace(text=badge.text.removeprefix("★ "))  # the crown says that
    if card.status != "up":
        badge = badge._replace(text=badge.text.removeprefix("✗ ").removeprefix("‖ "))  # and here the shape does
    if badge.label:
        badge = badge._replace(text=f"{badge.label} {badge.text}")
    if not badge.text:
        badge = Chip(card.role, "grey")
    if badge.text.lower() == guest_name(card.name).lower():
        return Fragment()
    is_bold = (is_prominent(card) and not card.is_bystander) or badge.tone not in ("ink", "grey")
    tone = card.standing.tone if is_prominent(card) and badge.tone == "ink" else tone_in(badge)
    words = text(badge.text, size.small, tone, room, bold=is_bold, align=align)
    return marked(words) if badge.new else words
