"""Chooses the form of a frame's pictures. It is chosen once for all scenes, so that nothing jumps between rounds."""

from consensus_lab.board.slide import Frame
from consensus_lab.board.svg.arrows import exchange_of
from consensus_lab.board.svg.bubble import speech_height
from consensus_lab.board.svg.diagram import DiagramPlan
from consensus_lab.board.svg.lanes import Lanes
from consensus_lab.board.svg.ring import Ring
from consensus_lab.board.svg.seats import Company
from consensus_lab.board.svg.shapes import Size
from consensus_lab.presentation.picture import Diagram

MOST_ON_RING = 7
MOST_ON_SMALL_RING = 3
"""On a phone, or if the nodes are not all equal."""
TALL = 1.15
"""On a laptop, nodes that need more than this many times the usual height are drawn tighter. A phone has no slack."""

Plan = Ring | Lanes | DiagramPlan


def plan_for(frame: Frame, size: Size, top: float, earlier: Plan | None = None) -> Plan:
    """A plan that begins at the height `top`. All scenes of the frame must have the same kind of body.

    It keeps the top, the size and the seats of an `earlier` plan. Without one, it gets tighter if room is short.
    """
    if isinstance(frame.scenes[0].board.body, Diagram):
        return DiagramPlan(frame, size, top)
    assert not isinstance(earlier, DiagramPlan)
    if "company" not in frame.layouts:  # it is the same in all sizes
        frame.layouts["company"] = Company(frame, earlier.company if earlier else None)
    company: Company = frame.layouts["company"]
    top = earlier.top if earlier else top
    if isinstance(earlier, Lanes):
        return Lanes(frame, company, earlier.size, top, earlier)
    if ring := _ring_for(frame, company, size, top, earlier):
        return ring
    lanes = Lanes(frame, company, size, top)
    is_low = lanes.bottom <= (size.height if size.is_narrow else TALL * size.height)
    if is_low and not lanes.measures.choice.is_squeezed:
        return lanes
    return Lanes(frame, company, _tighter(size, frame), top)


def _tighter(size: Size, frame: Frame) -> Size:
    """A size with smaller nodes and less air. The smallest font stays."""
    cards = (card for scene in frame.scenes for card in scene.cards)
    has_timers = any(chip.gauge is not None for card in cards for chip in card.standing.facts)
    tight = size._replace(font=size.least + 1, small=size.least, node=max(26, size.node * 4 // 5))
    return tight._replace(rim=size.rim - 1 if has_timers else 2, air=2 if size.is_narrow else 5)


def _ring_for(frame: Frame, company: Company, size: Size, top: float, earlier: Ring | None) -> Ring | None:
    """Seat equal nodes on a ring. Cells, trees, bytes, partitions and crowds need lanes."""
    others = [name for name in company.cards if name not in frame.rows]
    names = [*others, *frame.rows]
    has_only_nodes = bool(frame.grids) and not frame.keys and all(name in company.cards for name in frame.rows)
    is_split = any(scene.sides for scene in frame.scenes)
    needs_bar = len(names) > MOST_ON_SMALL_RING and any(exchange_of(scene) for scene in frame.scenes)
    are_equal = not others or not frame.rows
    most = MOST_ON_RING if are_equal and not size.is_narrow else MOST_ON_SMALL_RING
    if has_only_nodes and not is_split and not needs_bar and 2 <= len(names) <= most:
        ring = Ring(company, names, size, top, speech_height(frame.scenes, size), earlier)
        if ring.has_room:
            return ring
    return None
