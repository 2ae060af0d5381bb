"""The messages of a round and the cut links, drawn between the seats.

A label stands on its arrow or beside it, where it covers no node and no other label. If the labels of a round find no
such places, the names of the messages are tried. What has no place even then is left for the lines below the board.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import NamedTuple

from consensus_lab.board.slide import Arrow, Fate
from consensus_lab.board.svg.routes import Route, route
from consensus_lab.board.svg.seats import Stage
from consensus_lab.board.svg.shapes import Box, Point, around, group, path, rectangle, tip, turned, write
from consensus_lab.board.svg.text import Block, block, stacked
from consensus_lab.kernel.picture import tone_of
from consensus_lab.language.sentences import language, tr

FEW = 5
"""Up to so many arrows with different labels each have their own. More share one label for each sender."""
MANY = 8
"""More arrows than these are thin, and are labelled with their names only."""
REACHES: dict[Fate, float] = {"arrived": 1, "refused": 1, "lost": 0.72, "flying": 0.72}
PLACES = (0.5, 0.36, 0.64, 0.22, 0.78)


class Bundle(NamedTuple):
    """The messages that go the same way and have the same fate."""

    arrows: tuple[Arrow, ...]
    way: Route

    def label(self, short: bool) -> tuple[str, ...]:
        """The lines of its label."""
        return (*dict.fromkeys(each.name if short else each.label for each in self.arrows), *fate_words(self.arrows[0]))


class Traffic(NamedTuple):
    """Arrows lie below the nodes, and labels above them."""

    arrows: tuple[str, ...]
    labels: tuple[str, ...]
    left_over: tuple[Arrow, ...]


def fate_words(arrow: Arrow) -> tuple[str, ...]:
    """What a label says of a message that was not taken. The legend explains one that is still on its way."""
    return {"refused": (tr("(refused)"),), "lost": (tr("(lost)"),)}.get(arrow.fate, ())


def draw_arrow(way: Route, arrow: Arrow, thin: bool = False) -> str:
    """A message, with its facts for the scripts of a page."""
    inside = shaft(way, arrow.fate, tone_of(arrow.label), thin)
    return group("arrow", inside, **{"from": arrow.sender}, to=arrow.to, name=arrow.name, fate=arrow.fate)


def shaft(way: Route, fate: str, tone: str, thin: bool = False) -> str:
    """A message that has not arrived is dashed. One that is lost ends in a cross, and one that is refused in ⊘."""
    line = way.part(0, 1 - min(0.6, (12 if fate == "refused" else 6) / max(way.length, 1)))
    tone = "grey" if fate == "lost" else tone
    drawn = path(line.way, f"way {tone}{' broken' * (fate in ('lost', 'flying'))}{' thin' * thin}")
    if fate == "lost":
        return drawn + turned("M-10 -5l10 10m0 -10l-10 10", "red" if thin else "thick red", way.end, way.control)
    if fate == "refused":
        return drawn + turned("M0 0a6 6 0 0 0 -12 0a6 6 0 0 0 12 0m-2 -4l-8 8", "hollow amber", way.end, way.control)
    return drawn + tip(way.end, way.control, f"{tone} idle" if fate == "flying" else tone)


def draw_cut(way: Route) -> str:
    """A dotted line with two strokes across it."""
    return path(way.way, "dotted red") + turned("M-5 7l4 -14m6 0l-4 14", "thick red", way.point(0.5), way.point(0.45))


def draw_cuts(stage: Stage, cuts: frozenset[tuple[str, str]]) -> list[str]:
    """Each link that is cut, in one direction or in both."""
    seated, parts = {seat.name for seat in stage.seats}, []
    for sender, to in sorted(cuts):
        both = (to, sender) in cuts
        if sender != to and sender in seated and to in seated and not (both and sender > to):
            way = route(stage, sender, to)
            inside = draw_cut(way) + ("" if both else tip(way.end, way.control, "faint"))
            parts.append(group("cut", inside, **{"from": sender}, to=to))
    return parts


def draw_traffic(stage: Stage, arrows: tuple[Arrow, ...], size: int) -> Traffic:
    """The arrows of a round with their labels."""
    return _traffic(stage, arrows, size, language())


@lru_cache(maxsize=1 << 10)
def _traffic(stage: Stage, arrows: tuple[Arrow, ...], size: int, _language: str) -> Traffic:
    seated = {seat.name for seat in stage.seats}
    unseated = [arrow for arrow in arrows if not {arrow.sender, arrow.to} <= seated]
    bundles = _bundles(stage, [arrow for arrow in arrows if arrow not in unseated])
    labels, failed = _labels(stage, bundles, size, short=len(bundles) > MANY)
    if failed and len(bundles) <= MANY:
        labels, failed = _labels(stage, bundles, size, short=True)
    left_over = (*unseated, *(arrow for bundle in failed for arrow in bundle.arrows))
    drawn = tuple(draw_arrow(bundle.way, bundle.arrows[0], len(bundles) > MANY) for bundle in bundles)
    return Traffic(drawn, tuple(labels), left_over)


def _bundles(stage: Stage, arrows: Sequence[Arrow]) -> list[Bundle]:
    ways: dict[tuple[str, str], dict[Fate, list[Arrow]]] = {}
    for arrow in arrows:
        ways.setdefault((arrow.sender, arrow.to), {}).setdefault(arrow.fate, []).append(arrow)
    apart = {ends: ends[::-1] in ways for ends in ways}
    return [
        Bundle(tuple(same), route(stage, sender, to, 2 * lane + apart[sender, to]).part(0, REACHES[fate]))
        for (sender, to), fates in ways.items()
        for lane, (fate, same) in enumerate(fates.items())
    ]


def _labels(stage: Stage, bundles: list[Bundle], size: int, short: bool) -> tuple[list[str], list[Bundle]]:
    """The labels that have found a place, and the bundles whose labels have not."""
    texts = [bundle.label(short) for bundle in bundles]
    sharing: dict[object, list[Bundle]] = {}
    for at, (bundle, label) in enumerate(zip(bundles, texts, strict=True)):
        key = (
            None
            if len(set(texts)) == 1 or len(bundles) > MANY
            else at
            if len(bundles) <= FEW
            else bundle.arrows[0].sender
        )
        sharing.setdefault((label, key), []).append(bundle)
    taken = [box for seat in stage.seats for box in (seat.pill, seat.badge) if box.width]
    taken += [around(*bundle.way.end, 14, 14) for bundle in bundles if len(bundles) <= MANY]
    labels, failed = [], []
    for same in sharing.values():
        label = same[0].label(short)
        others = [
            bundle.way.point(t) for bundle, text in zip(bundles, texts, strict=True) if text != label for t in PLACES
        ]
        found = _place(label, size, same, stage.area, taken, others) if len(label) <= 4 else None
        if found is None:
            failed += same
            if not short:
                break
        else:
            taken.append(found[0])
            plate = rectangle(found[0], "plate faint") + write(found[1], *found[0].middle, "ink", coloured=True)
            labels.append(group("label", plate))
    return labels, failed


def _place(
    label: tuple[str, ...], size: int, bundles: list[Bundle], area: Box, taken: list[Box], others: list[Point]
) -> tuple[Box, Block] | None:
    """The first free place that covers no arrow with another label, or else the one that covers least of them."""
    best: tuple[int, Box, Block] | None = None
    forms = (stacked([block(text, size, True, room, 10_000) for text in label]) for room in (230, 120))
    for words in dict.fromkeys(forms):
        if words.width + 10 > area.width or words.height + 4 > area.height or len(words.lines) > 4:
            continue
        for box in _places(bundles, words.width + 10, words.height + 4, area):
            left, top, right, bottom = box
            if any(left < b[2] + 1 and b[0] - 1 < right and top < b[3] + 1 and b[1] - 1 < bottom for b in taken):
                continue
            covered = sum(left < x < right and top < y < bottom for x, y in others)
            if not covered:
                return box, words
            if best is None or covered < best[0]:
                best = covered, box, words
    return best and best[1:]


def _places(bundles: list[Bundle], wide: float, high: float, area: Box) -> Iterator[Box]:
    """On the arrows, where enough of them stays in sight; then beside them. The middle one of a fan comes first."""
    middle = sorted(bundles, key=lambda bundle: abs(bundles.index(bundle) - (len(bundles) - 1) / 2))[:4]
    spots = [(bundle.way, t) for bundle in middle for t in PLACES]

    def inside(x: float, y: float) -> Box:
        x = min(max(x, area.left + wide / 2), area.right - wide / 2)
        return around(round(x), round(min(max(y, area.top + high / 2), area.bottom - high / 2)), wide, high)

    for t in PLACES if len(bundles) == 2 else ():  # between the two, if it is near to both
        (x0, y0), (x1, y1) = (bundle.way.point(t) for bundle in bundles)
        if abs(x1 - x0) < wide + 110 and abs(y1 - y0) < high + 50:
            yield inside((x0 + x1) / 2, (y0 + y1) / 2)
    for way, t in spots:
        if abs(way.end[0] - way.start[0]) > wide + 30 or abs(way.end[1] - way.start[1]) > high + 40:
            yield inside(*way.point(t))
    for far in (3, 16):
        for way, t in spots:
            x, y = way.point(t)
            dx, dy = wide / 2 + far, high / 2 + far
            beside = [(0, -dy), (0, dy), (dx, 0), (-dx, 0)]
            steep = abs(way.end[1] - way.start[1]) > abs(way.end[0] - way.start[0])
            for right, down in beside[::-1] if steep else beside:
                yield inside(x + right, y + down)
