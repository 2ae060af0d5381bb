"""Draws the messages of a round as tokens on lines that have no label, and the links that are cut.

`wires.py` finds the ways. A line is heavy if its message has arrived, and dashed otherwise. Its tip tells the fate.
A faint message has a thin grey line, and is left out if it finds no clean way.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import product, takewhile
from typing import NamedTuple

from consensus_lab.board.slide import DASHED, FAILURE, Arrow, Scene, tone_in
from consensus_lab.board.terminal.canvas import Area, Canvas, Span, Spot
from consensus_lab.board.terminal.wires import (
    AROUND_TOKEN,
    MOST_FANS,
    Cell,
    Fan,
    Router,
    Wire,
    WiringSpace,
    fans_of,
    token_text,
)
from consensus_lab.board.text import width_of, wrapped
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr, translated
from consensus_lab.presentation.picture import Chip

MOST_WITH_FAINT = 3
"""A picture that has so many trunks gets no further one for faint messages."""
GAP_IN_FLIGHT = 4
"""The line of a message in flight ends so many cells before its receiver, if it is long enough."""
TIPS = {"arrived": "▶◀▲▼", "refused": "⊘⊘⊘⊘", "flying": "▷◁△▽", "held": "✂✂✂✂", "lost": "✗✗✗✗"}
"""For each fate, the tips that point right, left, up and down. Messages that share a tip show the first fate."""
TIP_TONES = {"refused": "amber", "held": FAILURE, "lost": FAILURE}
STEPS = {(1, 0): "r", (-1, 0): "l", (0, -1): "u", (0, 1): "d"}
OPPOSITE = {"r": "l", "l": "r", "u": "d", "d": "u"}
JOINTS = {
    "lr": "━╌", "du": "┃┊", "dr": "┏╭", "dl": "┓╮", "ru": "┗╰", "lu": "┛╯",
    "dru": "┣├", "dlu": "┫┤", "dlr": "┳┬", "lru": "┻┴", "dlru": "╋┼",
}  # fmt: skip
"""The heavy and the dashed character, by the directions in which lines leave a cell, in alphabetical order."""
THIN = str.maketrans("╌┊", "─│")


class OneWayCut:
    """The `kind` of an arrow that stands for a cut link, and not for a message."""


class TwoWayCut(OneWayCut):
    """The same for a link that is cut in both directions, so that its line has no tip."""


class Repair:
    """The same for a link that has just been repaired. Its line has no tip either."""


class Traffic(NamedTuple):
    """What has become of a round's messages on the canvas."""

    unplaced: list[Arrow]  # those for which there was no room
    tokens: dict[Arrow, Area]  # the level stretch of each message's line on which its token comes to rest


class Routes(NamedTuple):
    """The ways of a round's messages."""

    nets: list[list[Wire]]
    unplaced: list[Arrow]


class RouteCache:
    """The routes of the latest picture. The frames of a motion mostly have the same, and finding them is slow."""

    def __init__(self) -> None:
        self._inputs: tuple[object, ...] = ()
        self._routes = Routes([], [])

    def routes(
        self, canvas: Canvas, stage: WiringSpace, scene: Scene, bright: list[Arrow], faint: list[Arrow]
    ) -> Routes:
        inputs = (stage, bright, faint, scene, canvas.unused_cells())
        if inputs != self._inputs:
            self._routes = _find_routes(canvas, stage, scene, bright, faint)
            self._inputs = inputs
        return self._routes


def draw_messages(canvas: Canvas, stage: WiringSpace, scene: Scene, travel: float, cache: RouteCache) -> Traffic:
    """Draw the messages of a scene, when they have come the share `travel` of their way."""
    arrows = [arrow for arrow in scene.arrows if arrow.sender in stage.seats or arrow.to in stage.seats]
    faint = [arrow for arrow in arrows if arrow.is_faint]
    arrows = [arrow for arrow in arrows if not arrow.is_faint]
    exchange = _exchange_in(arrows, stage, scene)
    if exchange and _draw_exchange(canvas, stage, scene, exchange, travel):
        arrows = [arrow for arrow in arrows if arrow not in exchange]
    routes = cache.routes(canvas, stage, scene, arrows, faint)

    tokens = {}
    laid = [wire for net in routes.nets for wire in net]
    nets = [[_stopped_short(wire, laid, stage) for wire in net] for net in routes.nets]
    wires = [wire for net in nets for wire in net]
    for wire in wires:
        if wire.name:
            name = Span(wire.name, "grey") if _is_faded(wire.arrow) else Span(wire.name, bold=True, filled=True)
            canvas.write(*wire.name_at, name)
        if wire.token_at is not None:
            tokens[wire.arrow] = _stretch_in_row(wire, wire.token_at[1])
    for wire in wires:
        _draw_token(canvas, wire, _tone(wire.arrow, scene), travel)
    for net in nets:
        _draw_tips(canvas, stage, scene, net, travel)
    _draw_directions(canvas, [wire for wire in wires if _is_at_rest(wire.arrow, travel)])
    _draw_lines(canvas, stage, scene, nets, travel)
    for net in nets:
        _count_at_tear(canvas, stage, scene, net, travel)
    return Traffic(routes.unplaced, tokens)


def _stopped_short(wire: Wire, wires: Sequence[Wire], stage: WiringSpace) -> Wire:
    """A wire that does not reach its receiver, if its message is in flight. Its token moves back if necessary."""
    tip = wire.path[-1]
    if wire.arrow.fate != "flying" or wire.name or wire.token_at is None or stage.is_above_box(tip):
        return wire
    others = [other for other in wires if other is not wire]
    taken = {cell for other in others for cell in other.path}
    taken |= {(x, y + step) for other in others for x, y in other.token_cells for step in (-1, 1)}
    # The last level stretch that is this wire's alone, from the tip backward.
    stretch = list(takewhile(lambda cell: cell[1] == tip[1] and cell not in taken, reversed(wire.path)))
    under_token = [place for place, cell in enumerate(stretch) if cell in wire.token_cells]
    gap = min(GAP_IN_FLIGHT, len(stretch) - len(under_token) - 2)
    if gap < 1 or 0 < len(under_token) < len(wire.token_cells):
        return wire
    start = min(gap + 2, len(stretch) - len(under_token) - 1)
    if under_token and under_token[0] < start:
        wire = wire._replace(token_at=min(stretch[start : start + len(under_token)]))
    return wire._replace(path=wire.path[:-gap])


def _stretch_in_row(wire: Wire, row: int) -> Area:
    columns = [x for x, y in wire.path if y == row]
    return Area(min(columns), row, max(columns) - min(columns) + 1, 1)


def in_words(arrows: Sequence[Arrow]) -> str:
    """Messages as a line of text, for those that could not be drawn."""
    receivers: dict[tuple[Address, str, str], list[str]] = {}
    for arrow in arrows:
        receivers.setdefault((arrow.sender, token_text(arrow), arrow.fate), []).append(translated(arrow.to))
    texts = []
    for (sender, token, fate), names in receivers.items():
        line = "╌" if fate in DASHED else "━"
        texts.append(f"{translated(sender)} {line}{token}{line}{TIPS[fate][0]} {' '.join(names)}")
    return ";  ".join(texts)


# -- choosing the ways -------------------------------------------------------------------------------------------------


def _find_routes(canvas: Canvas, stage: WiringSpace, scene: Scene, arrows: list[Arrow], faint: list[Arrow]) -> Routes:
    """Lay the bright arrows, then the cut and the repaired links, and then the faint arrows."""
    router, unplaced = _routed(canvas, stage, scene, arrows)
    if not stage.tears:
        _route_cuts(router, scene)
        _route_repairs(router, scene)
    _route_faint(router, scene, faint)
    if faint and not _shows_whole(router, faint) and (stage.tears or not scene.drawn_cuts):
        router = _with_stubs_last(canvas, stage, scene, arrows, faint) or router
    return Routes(router.nets, unplaced)


def _routed(canvas: Canvas, stage: WiringSpace, scene: Scene, arrows: list[Arrow]) -> tuple[Router, list[Arrow]]:
    """Find ways for these arrows, and return those that have found none, too.

    If not all trunks have room, the picture keeps those that do. Only the details show all messages, as stubs.
    """
    seats = stage.seats
    inner = [arrow for arrow in arrows if arrow.sender in seats and arrow.to in seats and arrow.sender != arrow.to]
    outer = [arrow for arrow in arrows if arrow not in inner]
    torn = _fans_into_tears(inner, stage, scene)
    whole = [arrow for arrow in inner if not any(arrow in fan.arrows for fan in torn)]
    fans, stragglers = _fans_with_earlier(whole, stage)
    fans += torn
    outer += stragglers if scene.details else []

    attempts = []
    orders = (fans, fans[::-1]) if len(fans) > 1 else (fans,)
    for keeps_left, order in product((False, True), orders) if len(fans) <= MOST_FANS + len(torn) else ():
        router = Router(canvas, stage)
        if all(router.route_fan(fan, len(fans) == 1, keeps_left and fan is order[0]) for fan in order):
            unplaced = _route_stubs(router, outer, at_sender=False)
            attempts.append((router, unplaced))
            if not unplaced and not any(router.flaws):
                break
    complete = [attempt for attempt in attempts if all(arrow.is_earlier for arrow in attempt[1])]
    if complete:
        return min(complete, key=lambda attempt: attempt[0].flaws)
    if not scene.details:
        router = Router(canvas, stage)
        unplaced = _route_some(router, scene, fans)
        return router, unplaced + _route_stubs(router, outer, at_sender=False)
    for at_sender in (False, True):
        router = Router(canvas, stage)
        attempts.append((router, _route_stubs(router, arrows, at_sender)))
    return min(attempts, key=lambda attempt: (len(attempt[1]), len(attempt[0].nets)))


def _shows_whole(router: Router, arrows: list[Arrow]) -> bool:
    """Whether each of these arrows has a way, with room for its whole token."""
    whole = [wire.arrow for net in router.nets for wire in net if wire.token == token_text(wire.arrow)]
    return all(arrow in whole for arrow in arrows)


def _with_stubs_last(
    canvas: Canvas, stage: WiringSpace, scene: Scene, bright: list[Arrow], faint: list[Arrow]
) -> Router | None:
    """Lay the faint trunks first, so that they go around a line from outside. None if that does not show all."""
    if any(arrow.sender in stage.seats and arrow.to in stage.seats for arrow in bright):
        return None
    for leaning in ((0, 0), (1, 0)):
        router = Router(canvas, stage, leaning)
        _route_faint(router, scene, faint)
        _route_stubs(router, bright, at_sender=False)
        is_calm = not router.clashes and len(router.nets) < MOST_WITH_FAINT
        if is_calm and _shows_whole(router, [*bright, *faint]):
            return router
    return None


def _route_some(router: Router, scene: Scene, fans: list[Fan]) -> list[Arrow]:
    """Lay as many fans as have room, beginning with those of the speaker. Returns the arrows of the others."""
    unplaced: list[Arrow] = []
    for fan in sorted(fans, key=lambda fan: not any(_is_spoken_of(arrow, scene) for arrow in fan.arrows)):
        if len(router.nets) >= MOST_FANS or not router.route_fan(fan, is_alone=False):
            unplaced += fan.arrows
    return unplaced


def _is_spoken_of(arrow: Arrow, scene: Scene) -> bool:
    bubble = scene.bubble
    if bubble is None:
        return False
    return arrow.to == bubble.speaker if bubble.is_thought else (arrow.sender, arrow.to) == (bubble.speaker, bubble.to)


def _route_faint(router: Router, scene: Scene, arrows: list[Arrow]) -> None:
    """Add the messages that are no part of the main event, as far as they have clean ways."""
    stage = router.stage
    inner = [arrow for arrow in arrows if len({arrow.sender, arrow.to} & stage.seats.keys()) == 2]
    torn = _fans_into_tears(inner, stage, scene)
    whole = [arrow for arrow in inner if not (stage.tears and (arrow.sender, arrow.to) in scene.cuts)]
    for fan in [*fans_of(whole, stage.wing), *torn]:
        if not router.join_fan(fan) and len(router.nets) < MOST_WITH_FAINT:
            router.route_fan(fan, is_alone=False)
    _route_stubs(
        router, [arrow for arrow in arrows if arrow not in inner and arrow.sender != arrow.to], at_sender=False
    )


def _fans_with_earlier(arrows: list[Arrow], stage: WiringSpace) -> tuple[list[Fan], list[Arrow]]:
    """The fans for these arrows, and those that are left for stubs.

    Messages of earlier rounds must not distract, so they get lines only if these need no further trunk.
    """
    current = [arrow for arrow in arrows if not arrow.is_earlier]
    fans = fans_of(current, stage.wing)
    stragglers: list[Arrow] = []
    earlier = [arrow for arrow in arrows if arrow.is_earlier]
    for fan in fans_of(earlier, stage.wing):
        together = fans_of([*current, *fan.arrows], stage.wing)
        if len(together) <= max(len(fans), 1):
            current += fan.arrows
            fans = together
        else:
            stragglers += fan.arrows
    return fans, stragglers


def _fans_into_tears(arrows: Sequence[Arrow], stage: WiringSpace, scene: Scene) -> list[Fan]:
    """The messages that a partition has stopped. Each ends in the first tear on its way."""
    stopped: dict[tuple[int, bool, bool, str], list[Arrow]] = {}
    for arrow in arrows:
        if arrow.fate not in ("lost", "held") or (arrow.sender, arrow.to) not in scene.cuts:
            continue
        sender = stage.seats[arrow.sender]
        start, end = sender.box.middle, stage.seats[arrow.to].box.middle
        on_the_way = [tear.y for tear in stage.tears if min(start, end) < tear.y < max(start, end)]
        if on_the_way:
            tear = min(on_the_way) if start < end else max(on_the_way)
            stopped.setdefault((tear, start < end, sender.is_in_wing, arrow.fate), []).append(arrow)
    return [Fan("", tuple(group), is_inbound=True, tear=key[0]) for key, group in stopped.items()]


def _route_stubs(router: Router, arrows: Sequence[Arrow], at_sender: bool) -> list[Arrow]:
    """Give equal messages one stub at their common sender or receiver. Returns those that have no room.

    All messages of earlier rounds that are on their way to one node share a stub, whatever they say.
    """
    groups: dict[tuple[Address, bool, str, str], list[Arrow]] = {}
    for arrow in sorted(arrows, key=lambda arrow: arrow.is_earlier):
        ends = (arrow.sender, arrow.to) if at_sender and not arrow.is_earlier else (arrow.to, arrow.sender)
        node = next(end for end in ends if end in router.stage.seats)
        token = "" if arrow.is_earlier else token_text(arrow)
        groups.setdefault((node, node == arrow.to, arrow.fate, token), []).append(arrow)
    unplaced = []
    for (node, *_), group in groups.items():
        is_paired = sum(other == node for other, *_ in groups) == 2
        if not router.route_stub(node, group, is_paired):
            unplaced += group
    return unplaced


def _route_cuts(router: Router, scene: Scene) -> None:
    """Add broken lines for the cut links, if they are few. The words below the picture list all of them."""
    seats = router.stage.seats
    busy = {frozenset((arrow.sender, arrow.to)) for arrow in scene.arrows if arrow.fate in ("lost", "held")}
    cuts = []
    for sender, to in scene.drawn_cuts:
        is_two_way = (to, sender) in scene.cuts
        if frozenset((sender, to)) not in busy and not (is_two_way and sender > to):
            kind = TwoWayCut if is_two_way else OneWayCut
            token = Chip("✂", "red", label=tr("link cut")) if is_two_way else Chip(tr("link cut"), "red")
            cuts.append(Arrow(sender, to, "", "", "held", kind=kind, token=token))
    for one, other in scene.drawn_resets:
        cuts.append(Arrow(one, other, "", "", "held", kind=TwoWayCut, token=Chip(tr("link broke"), "red")))
    fans = fans_of([cut for cut in cuts if cut.sender in seats and cut.to in seats], router.stage.wing)
    if len(fans) <= 2:
        for fan in fans:
            router.route_fan(fan, is_alone=False)
    _route_stubs(router, [cut for cut in cuts if (cut.sender in seats) != (cut.to in seats)], at_sender=False)


def _route_repairs(router: Router, scene: Scene) -> None:
    """Add green lines for the links that work again, if they are few."""
    token = Chip("✓", "green", label=tr("link works"))
    pairs = [pair for pair in scene.drawn_repairs if set(pair) <= router.stage.seats.keys()]
    links = [Arrow(one, other, "", "", "arrived", kind=Repair, token=token) for one, other in pairs]
    # A link has no direction, so each begins at the end that has more links. They then share few trunks.
    ends = [node for pair in pairs for node in pair]
    for place, link in enumerate(links):
        if ends.count(link.to) > ends.count(link.sender):
            links[place] = link._replace(sender=link.to, to=link.sender)
    fans = fans_of(links, router.stage.wing)
    if len(fans) <= 2:
        for fan in fans:
            router.route_fan(fan, is_alone=False)


# -- drawing the wires -------------------------------------------------------------------------------------------------


def _is_link(arrow: Arrow) -> bool:
    return arrow.kind in (OneWayCut, TwoWayCut, Repair)


def _is_faded(arrow: Arrow) -> bool:
    return arrow.is_faint or arrow.is_earlier


def _waits_on_repaired_link(arrow: Arrow, scene: Scene) -> bool:
    return bool(scene.event) and arrow.fate == "flying" and (arrow.sender, arrow.to) in scene.repairs


def _is_at_rest(arrow: Arrow, travel: float) -> bool:
    return travel >= 1 or arrow.is_earlier or _is_link(arrow)


def _tone(arrow: Arrow, scene: Scene) -> str:
    """A token without a color of its own has that of its sender. A faint one is grey."""
    if _is_faded(arrow):
        return "grey"
    if arrow.token.tone != "ink":
        return tone_in(arrow.token)
    return next((card.standing.tone for card in scene.cards if card.name == arrow.sender), "ink")


def _reached(wire: Wire, travel: float) -> int:
    """The index in its path of the cell that a token has reached. A message in flight stops halfway."""
    last = len(wire.path) - 1
    if _is_at_rest(wire.arrow, travel):
        return last
    if wire.arrow.fate == "flying" and wire.token_at in wire.path:
        last = wire.path.index(wire.token_at)
    return round(last * travel)


def _draw_token(canvas: Canvas, wire: Wire, tone: str, travel: float) -> None:
    arrow, width = wire.arrow, width_of(wire.token)
    is_moving = not _is_at_rest(arrow, travel)
    if not width:
        return
    is_bright = not _is_faded(arrow)
    token = Span(wire.token, tone, bold=is_bright, filled=is_bright and (is_moving or arrow.fate not in DASHED))
    if is_moving:
        x, y = wire.path[_reached(wire, travel)]
        # Near a box, the token moves aside until it has room. Tokens on one trunk hide each other.
        for shift in sorted(range(1 - width, 1), key=lambda shift: abs(shift + width // 2)):
            if canvas.write_if_unused(x + shift, y, token):
                return
    # Several messages from one sender into a tear share their way, and so their token.
    elif wire.token_at is not None and canvas.write_if_unused(*wire.token_at, token):
        canvas.spots.append(Spot(*wire.token_at, width, 1, None if _is_link(arrow) else arrow))


def _direction(start: Cell, end: Cell) -> str:
    return STEPS[end[0] - start[0], end[1] - start[1]]


def _ends_in_tear(wire: Wire, stage: WiringSpace) -> bool:
    return any(wire.path[-1][1] == tear.y for tear in stage.tears)


def _draw_tips(canvas: Canvas, stage: WiringSpace, scene: Scene, net: list[Wire], travel: float) -> None:
    """The tip of each wire. Where answers share one, a fate that it does not tell stands on their branches."""
    tip_fates: dict[Cell, str] = {}
    for wire in sorted(net, key=lambda wire: (list(TIPS).index(wire.arrow.fate), wire.arrow.is_faint)):
        arrow = wire.arrow
        if arrow.kind in (TwoWayCut, Repair) or not _is_at_rest(arrow, travel):
            continue
        tone = TIP_TONES.get(arrow.fate, _tone(arrow, scene))
        tip = wire.path[-1]
        if tip not in tip_fates:
            tip_fates[tip] = arrow.fate
            direction = _direction(*wire.path[-2:]) if len(wire.path) > 1 and not stage.is_above_box(tip) else "d"
            sign = TIPS[arrow.fate]["rlud".index(direction)]
            canvas.write(*tip, Span(sign, tone, bold=True, filled=_ends_in_tear(wire, stage)))
        elif tip_fates[tip] != arrow.fate and arrow.fate in TIP_TONES:
            _mark_branch(canvas, wire, net, Span(TIPS[arrow.fate][0], tone, bold=True))


def _mark_branch(canvas: Canvas, wire: Wire, net: list[Wire], mark: Span) -> None:
    """Write a mark on the part of a wire that no other one shares, just past its token if there is room."""
    shared = {cell for other in net if other is not wire for cell in other.path}
    token = wire.path.index(wire.token_at) if wire.token_at in wire.path else 0
    for cell in (*wire.path[token:], *reversed(wire.path[:token])):
        if cell not in shared and canvas.write_if_unused(*cell, mark):
            return


def _draw_directions(canvas: Canvas, wires: Sequence[Wire]) -> None:
    """The cross of a lost message points nowhere, so a small arrowhead follows its token."""
    for wire in wires:
        places = [place for place, cell in enumerate(wire.path) if cell in wire.token_cells]
        if wire.arrow.fate != "lost" or not places:
            continue
        onward = wire.path[places[-1] :][:3]
        is_level = len(onward) == 3 and onward[0][1] == onward[2][1]
        if is_level and all(other.token_at == wire.token_at for other in wires if onward[1] in other.path):
            sign = "▸" if _direction(onward[0], onward[1]) == "r" else "◂"
            canvas.write_if_unused(*onward[1], Span(sign, bold=True))


def _strokes(wire: Wire, stage: WiringSpace) -> Iterator[tuple[Cell, set[str]]]:
    """Each cell of a wire, with the directions in which the line leaves it."""
    path = wire.path
    for place, cell in enumerate(path):
        neighbors = [*path[max(place - 1, 0) : place], *path[place + 1 : place + 2]]
        directions = {_direction(cell, neighbor) for neighbor in neighbors} or {"d"}
        if len(directions) == 1:  # an end of the line points to its box
            turns_down = stage.is_above_box(cell) and directions != {"d"}
            directions.add("d" if turns_down else OPPOSITE[min(directions)])
        yield cell, directions


def _draw_lines(canvas: Canvas, stage: WiringSpace, scene: Scene, nets: list[list[Wire]], travel: float) -> None:
    """Draw the lines wherever no token or tip stands. At a crossing, the horizontal line passes behind."""
    characters: dict[Cell, Span] = {}
    for net in nets:
        directions: dict[Cell, set[str]] = {}
        owners: dict[Cell, Arrow] = {}
        # A cell that several messages pass has the style of one that has arrived.
        for wire in sorted(net, key=lambda wire: (wire.arrow.is_faint, wire.arrow.fate in DASHED)):
            for cell, ways in list(_strokes(wire, stage))[: _reached(wire, travel) + 1]:
                directions.setdefault(cell, set()).update(ways)
                owners.setdefault(cell, wire.arrow)
        repaired = {cell for wire in net if _waits_on_repaired_link(wire.arrow, scene) for cell in wire.path}
        for cell, ways in directions.items():
            arrow = owners[cell]
            heavy, dashed = tuple(JOINTS["".join(sorted(ways))])
            solid = dashed.translate(THIN) if arrow.is_faint else heavy
            tone = "grey" if arrow.fate in ("lost", "held") else _tone(arrow, scene)
            if cell in repaired:
                tone = "green"
            if cell not in characters or "u" in ways:
                characters[cell] = Span(dashed if arrow.fate in DASHED else solid, tone)
            # A trunk belongs to several messages, so a click on it means none.
            is_clickable = ways == {"l", "r"} and not _is_link(arrow)
            canvas.spots.append(Spot(*cell, 1, 1, arrow if is_clickable else None))
    for cell, character in characters.items():
        canvas.write_if_unused(*cell, character)


def _count_at_tear(canvas: Canvas, stage: WiringSpace, scene: Scene, net: list[Wire], travel: float) -> None:
    """Say in the tear how many messages end there, and for whom they were meant."""
    first = net[0]
    if travel < 1 or not _ends_in_tear(first, stage):
        return
    text = tr("{count} lost", count=len(net)) if first.arrow.fate == "lost" else tr("{count} stuck", count=len(net))
    receivers = tr(", ").join(sorted({wire.arrow.to for wire in net}))
    texts = [tr("{stopped} on the way to {nodes}", stopped=text, nodes=receivers), text]
    if first.arrow.fate == "lost":
        template = "message to {nodes} lost" if len(net) == 1 else "messages to {nodes} lost"
        texts[0] = tr(template, nodes=receivers)
    x, y = first.path[-1]
    # Verdicts that have no rows of their own need the room in the tear.
    is_crowded = any(tear.speech.stop == y for tear in stage.tears)
    for words in texts[1:] if is_crowded else texts:
        label = Span(f" {words} ", FAILURE, bold=True, filled=True)
        if canvas.write_if_unused(x + 1, y, label):
            return
    canvas.write_if_unused(x - width_of(label.text), y, label)


# -- everyone to everyone ----------------------------------------------------------------------------------------------


def _exchange_in(arrows: Sequence[Arrow], stage: WiringSpace, scene: Scene) -> list[Arrow]:
    """The messages of a round in which three or more nodes each tell all the others one thing. Empty in other rounds.

    The bar that stands for them is no shared medium, so it is not used if one of them is lost or late.
    """
    running = {card.name for card in scene.cards if card.status != "down"}
    in_lanes = {node for node, seat in stage.seats.items() if not seat.is_in_wing} & running
    among = [arrow for arrow in arrows if arrow.sender in in_lanes and arrow.to in in_lanes]
    senders = {arrow.sender for arrow in among}
    pairs = {(sender, to) for sender in senders for to in senders if sender != to}
    is_complete = len(among) == len(pairs) and {(arrow.sender, arrow.to) for arrow in among} == pairs
    says_one_thing = len({(arrow.sender, token_text(arrow)) for arrow in among}) == len(senders)
    have_arrived = all(arrow.fate == "arrived" for arrow in among)
    return among if len(senders) >= 3 and is_complete and says_one_thing and have_arrived else []


def _draw_exchange(canvas: Canvas, stage: WiringSpace, scene: Scene, arrows: list[Arrow], travel: float) -> bool:
    """One bar, with a card for each sender. False if there is no room for it."""
    cards: Mapping[Address, Arrow] = {arrow.sender: arrow for arrow in arrows}
    seats = [stage.seats[sender] for sender in cards]
    run = max(width_of(token_text(arrow)) for arrow in arrows) + AROUND_TOKEN
    x = min(seat.port for seat in seats) - run + 1
    rows = range(min(seat.box.top for seat in seats), max(seat.box.bottom for seat in seats))
    is_torn = any(tear.y in rows for tear in stage.tears)
    if x < stage.gutter.start or is_torn or not all(canvas.is_unused(x, y) for y in rows):
        return False
    for y in rows:
        canvas.write(x, y, Span("█", "grey"))
    for seat, arrow in zip(seats, cards.values(), strict=True):
        tone, token = _tone(arrow, scene), token_text(arrow)
        line = seat.port - x - 2 - width_of(token)
        before = line - round((line - 1) * min(travel, 1))  # the card slides from its node to the bar
        tip = "▶" if travel >= 1 else "━"
        card = Span(token, tone, bold=True, filled=True)
        spans = (Span("◀" + "━" * before, tone), card, Span("━" * (line - before) + tip, tone))
        canvas.write(x + 1, seat.box.middle, *spans)
        canvas.spots.append(Spot(x + 1, seat.box.middle, seat.port - x, 1, arrow))
    _caption_exchange(canvas, x, rows, tr("everyone to everyone: {count} messages", count=len(arrows)))
    return True


def _caption_exchange(canvas: Canvas, x: int, rows: range, caption: str) -> None:
    """Write the caption above the bar, or else at its left."""
    for left in (max(x - width_of(caption) // 2, 1), 1):
        if canvas.write_if_unused(left, rows.start - 1, Span(caption, "grey")):
            return
    if x > 10:
        for y, line in enumerate(wrapped(caption, x - 2), rows.start):
            canvas.write_if_unused(x - 1 - width_of(line), y, Span(line, "grey"))
