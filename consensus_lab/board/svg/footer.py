"""The lines around the nodes: the notice of a variant above, and notes, the alarm and the key to the marks below."""

from collections.abc import Sequence
from functools import cache, lru_cache

from consensus_lab.board.legend import box_in_words, chips_of, fate_words, legend_of_cells
from consensus_lab.board.scenes import cuts_in_words, timer_in_words
from consensus_lab.board.slide import FAILURE, Scene, tone_in
from consensus_lab.board.svg.arrows import cut_line, shaft
from consensus_lab.board.svg.news import news_of_network
from consensus_lab.board.svg.nodes import timer_ring
from consensus_lab.board.svg.parts import Fragment, centered, column, flow, moved, row, text
from consensus_lab.board.svg.shapes import Box, Size, rectangle
from consensus_lab.board.svg.symbols import boxed, disc, icon, marked
from consensus_lab.board.svg.ways import curve
from consensus_lab.language.sentences import language, tr
from consensus_lab.presentation.picture import Chip

SAMPLE_WIDTH = 30
SAMPLE_HEIGHT = 16
FATES_IN_KEY = ("lost", "held", "refused", "flying")
"""A message that has arrived needs no explanation."""
JUST_CHANGED = "changed"
Sign = Chip | str
"""An entry of a protocol's legend, or the name of a mark that all protocols share."""


def notes_of(scene: Scene, size: Size, *, has_bar: bool, has_headline: bool) -> Fragment:
    """The sentences that belong to a picture. The board's own note is a detail, unless it reports a failure."""
    note = scene.board.note
    notes = [note] if scene.details or note.tone == "red" else []
    if has_bar:
        count = len(scene.arrows)
        notes.append(Chip(tr("Each sender sends to all other nodes on the bar: {count} messages", count=count), "grey"))
    if not scene.sides and not scene.new_cuts:
        notes.append(Chip(cuts_in_words(scene), "grey" if scene.has_old_cuts or scene.repairs else "red"))
    notes.append(Chip(timer_in_words(scene), "amber"))
    lines = []
    news, tone = news_of_network(scene)
    if news and not has_headline:
        lines.append(marked(text(news, size.small, tone, size.inner, bold=True, align=0.5)))
    for chip in notes:
        if chip.text:
            tone = FAILURE if chip.tone == "red" else chip.tone
            lines.append(text(chip.text, size.small, tone, size.inner, bold=chip.tone != "grey", align=0.5))
    return column(lines, align=0.5, gap=3)


def stall_of(scene: Scene, size: Size, *, has_headline: bool) -> Fragment:
    """Why the run makes no progress. That stands out only if nothing else happens in the round."""
    if scene.has_news_of_nodes or scene.bubble is not None or has_headline:
        return text(scene.stuck, size.small, "grey", size.inner, align=0.5)
    return text(scene.stuck, size.small, FAILURE, size.inner, bold=True, align=0.5)


def alarm_of(scene: Scene, size: Size) -> Fragment:
    if scene.drawn_alarm and not scene.has_loud_alarm:
        return text(scene.drawn_alarm, size.small, FAILURE, size.inner, align=0.5)
    words = text(scene.drawn_alarm, size.small, "ground", size.inner - 28, bold=True, align=0.5)
    if not words.height:
        return Fragment()
    box = Box(0, 0, words.width + 28, words.height + 14)
    return Fragment(rectangle(box, f"solid {FAILURE}", 14) + centered(words, *box.middle), box.width, box.height)


def signs_in(scene: Scene, fates: set[str], *, has_marks: bool) -> list[Sign]:
    """The signs in a picture that its key may explain."""
    signs: list[Sign] = [JUST_CHANGED] if has_marks else []
    signs += scene.board.legend if scene.details else legend_of_cells(scene.board)
    if any(chip.gauge is not None for card in scene.cards for chip in card.standing.facts):
        signs.append("timer")
    return signs + [fate for fate in FATES_IN_KEY if fate in fates]


def key_of(scene: Scene, size: Size, signs: Sequence[Sign]) -> Fragment:
    """The last lines of a picture, which say what these signs mean."""
    entries = [_in_tone_of_cells(sign, scene, size) if isinstance(sign, Chip) else sign for sign in signs]
    return _key_in(language(), tuple(entries), size)


@lru_cache(maxsize=1 << 8)
def _key_in(spoken: str, signs: tuple[Sign, ...], size: Size) -> Fragment:
    """Most rounds have the same key as an earlier one. `spoken` only keeps the languages apart."""
    room = size.inner - SAMPLE_WIDTH - 6
    entries = [row([sample, text(words, size.least, "grey", room)], gap=6) for sample, words in map(_explained, signs)]
    is_tight = size.is_narrow or row(entries, gap=16).width > size.inner
    return flow(entries, size.inner, gap=10 if is_tight else 16)


def _explained(sign: Sign) -> tuple[Fragment, str]:
    """A sample of a sign, and its meaning in a few words."""
    if isinstance(sign, Chip):
        return _box_sample(sign), sign.text
    if sign == JUST_CHANGED:
        return Fragment(rectangle(Box(0, 0, 14, 14), "mark", 4), 14, 14), tr("just changed")
    short_meanings = {"timer": tr("time left until a timeout"), **fate_words()}
    return sample_of(sign), short_meanings[sign]


def variant_in_words(scene: Scene) -> str:
    return f"⚠ {scene.variant}" if scene.variant and scene.warns_of_variant else scene.variant


def notice_of(variant: str, size: Size) -> Fragment:
    return text(variant, size.least, "amber", size.inner, bold=True)


def _in_tone_of_cells(entry: Chip, scene: Scene, size: Size) -> Chip:
    """An entry of the legend that stands for boxes of any color takes that of those in sight.

    If the boxes have several colors and there is room, the entry says in words that only their look matters.
    """
    if entry.tone != "ink":
        return entry
    all_tones = {chip.tone for chip in chips_of(scene) if chip.look in ("hollow", "solid")}
    if not size.is_narrow and (len(all_tones) > 1 or "red" in all_tones):
        entry = entry._replace(text=box_in_words(entry))
    tones = [chip.tone for chip in chips_of(scene) if chip.look == entry.look and tone_in(chip) != FAILURE]
    return entry._replace(tone=tones[-1]) if tones else entry


def _box_sample(chip: Chip) -> Fragment:
    if chip.look == "plain":
        return Fragment(disc(7, 7, 4, f"solid {chip.tone}"), 14, 14)
    if chip.look in ("hollow", "solid"):  # Without its words, `boxed` would take the value red for a failure.
        return Fragment(rectangle(Box(0, 0, 18, 14), f"{chip.look} {chip.tone}", 3.5), 18, 14)
    return boxed(chip._replace(text="", label=""), Fragment(), 18, 14)


def meanings() -> dict[str, str]:
    """What each mark that all protocols share means, by the name of its sample."""
    return {
        "arrived": tr("a message that arrived in this round"),
        "flying": tr("a message that is still in flight"),
        "lost": tr("a message that was lost"),
        "refused": tr("a message that arrived and was rejected"),
        "held": tr("a message that cannot pass while its link is cut"),
        "cut": tr("a cut link; an arrowhead means that only this direction is cut"),
        "leader": tr("a node acts as the leader, or holds a lock"),
        "down": tr("a node that has crashed"),
        "paused": tr("a node is paused: it does nothing, and forgets nothing"),
        "timer": tr("the time left until a node's timer expires"),
        "tally": tr("a dot for each reply so far, with a frame around as many as are needed"),
        "new": tr("what is new or has changed in this round"),
        "gone": tr("a box that was removed in this round"),
    }


@cache
def sample_of(name: str) -> Fragment:
    """A small example of one of the marks in `meanings`."""
    x, y = SAMPLE_WIDTH / 2, SAMPLE_HEIGHT / 2
    way = curve((1, y), (x, y), (SAMPLE_WIDTH - 6, y))
    samples = {
        "flying": shaft(way, 0.2, "flying", "grey"),
        "cut": cut_line(curve((0, y), (x, y), (SAMPLE_WIDTH, y)), is_one_way=False),
        "leader": icon("crown", "ink", 8, x, y),
        "down": disc(x, y, 8, "dashed grey") + icon("cross", FAILURE, 6, x, y),
        "paused": disc(x, y, 8, "dashed amber") + icon("pause", "amber", 6, x, y),
        "timer": moved(timer_ring(6, 0.7), x, y),
        "tally": rectangle(Box(0, 2, 21, 14), "thin grey", 6)
        + disc(6, y, 4, "filled green")
        + disc(15, y, 4, "hole")
        + disc(26, y, 4, "hole"),
        "new": moved(boxed(Chip(look="hollow", new=True), Fragment(), 18, 12).svg, 6, 2),
        "gone": moved(boxed(Chip(look="gone"), Fragment(), 18, 14).svg, 6, 1),
    }
    return Fragment(samples.get(name) or shaft(way, 1, name, "grey"), SAMPLE_WIDTH, SAMPLE_HEIGHT)
