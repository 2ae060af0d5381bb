"""Draws a node: its box, and beside it its role, its facts and its tally.

The words flow into the few rows that belong to the node. If they do not fit, a briefer wording is tried.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import lru_cache
from typing import NamedTuple

from consensus_lab.board.slide import FAILURE, Card, Scene, tone_in
from consensus_lab.board.terminal.canvas import Area, Canvas, Line, Span, Spot, colored, length_of
from consensus_lab.board.terminal.shapes import dots, draw_box, inline, labeled, tally_words
from consensus_lab.board.text import shortened, width_of, wrapped
from consensus_lab.kernel import CLIENT
from consensus_lab.language.sentences import tr, translated
from consensus_lab.presentation.picture import PENCIL, Chip, Grid

STAR = "★"
WIDEST_STATE = 44
WIDEST_CAPTION = 16


class Brevity(NamedTuple):
    """How much is said beside a node."""

    longest_line: int  # a longer text may be broken between words
    has_named_dots: bool  # the dots of a tally have the names of the nodes that are counted
    most_facts: int
    has_tally_text: bool = True
    tally_overhang: int = 6  # how much longer than the other lines those of a tally's text may be


BREVITIES = (
    Brevity(longest_line=34, has_named_dots=True, most_facts=9),
    Brevity(longest_line=20, has_named_dots=True, most_facts=9),
    Brevity(longest_line=14, has_named_dots=False, most_facts=9),
    Brevity(longest_line=14, has_named_dots=False, most_facts=9, tally_overhang=0),
    Brevity(longest_line=12, has_named_dots=False, most_facts=1),
    Brevity(longest_line=12, has_named_dots=False, most_facts=1, has_tally_text=False),
    Brevity(longest_line=12, has_named_dots=False, most_facts=0, has_tally_text=False),
)


class Phrase(NamedTuple):
    """Words that stay in one row. The `joiner` stands between them and an earlier phrase in that row."""

    spans: Line
    joiner: str = " · "


class Slots(NamedTuple):
    """The rows in which a node's words may stand. The first `beside` of them lose `indent` cells to the box."""

    rows: int
    beside: int = 0
    indent: int = 0

    def widths(self, width: int) -> list[int]:
        return [width - self.indent if row < self.beside else width for row in range(self.rows)]


def steps_forward(card: Card) -> bool:
    """Whether a node stands in front of the line of members. One that is down does not."""
    return card.standing.rank != "member" and card.status != "down"


def has_only_a_caption(card: Card) -> bool:
    """Whether all that is said of a node fits below its box."""
    standing = card.standing
    has_lasting_facts = any(not fact.fleeting for fact in standing.facts)
    is_plain = standing.rank == "member" and not has_lasting_facts and standing.tally is None
    return is_plain and width_of(labeled(card.badge)) <= WIDEST_CAPTION


def caption_of(card: Card) -> Line:
    """The words below a box: what has just happened to the node, or else its role."""
    if card.standing.facts:
        return inline(card.standing.facts[0])
    return inline(_role(card), is_faded=card.is_bystander and card.status == "up")


def is_in_two_groups(card: Card, scene: Scene) -> bool:
    grid = scene.board.body
    return isinstance(grid, Grid) and sum(card.name in group.rows for group in grid.groups) > 1


def in_both() -> Chip:
    """The words for a node in which two groups meet."""
    return Chip(tr("in both"), "amber", new=True)


def with_groups(card: Card, scene: Scene) -> Card:
    """A node in which two groups meet has that as its first fact."""
    if not is_in_two_groups(card, scene):
        return card
    return card._replace(standing=card.standing._replace(facts=(in_both(), *card.standing.facts)))


def with_events_as_facts(scene: Scene) -> Scene:
    """What has just happened to a node becomes its first fact. A node that went down says so in its badge."""
    cards = []
    for card in scene.cards:
        if card.event and card.status == "down":
            card = card._replace(badge=card.badge._replace(text=tr("{down}, just now", down=card.badge.text)))
        elif card.event:
            fact = Chip(card.event, "amber", new=True, fleeting=True)
            card = card._replace(standing=card.standing._replace(facts=(fact, *card.standing.facts)))
        cards.append(card)
    return replace(scene, cards=tuple(cards))


def with_role(card: Card) -> Card:
    """A node that has no lane says at least what it is."""
    if card.badge.text or card.role.lower() == card.name.lower():
        return card
    return card._replace(badge=Chip(card.role, "grey"))


# -- the words ---------------------------------------------------------------------------------------------------------


def _role(card: Card) -> Chip:
    """The badge as it is written. A node that stands out has its role in capitals, and its star in its box."""
    badge = card.badge._replace(new=card.badge.new or steps_forward(card))
    if card.status == "down":
        return badge._replace(look="solid")
    text = badge.text.removeprefix(f"{STAR} ") if card.standing.rank == "leader" else badge.text
    if text == card.name:  # such as the coordinator, whose box says it already
        return Chip()
    if not steps_forward(card):
        return badge
    return badge._replace(text=text.upper() if text.isalpha() else text)


def _broken(chip: Chip, longest_line: int, is_faded: bool) -> Iterator[Phrase]:
    """A chip as one phrase, or as several if it is long."""
    first_part, comma, rest = chip.text.partition(", ")
    if chip.look == "solid" and comma and width_of(labeled(chip)) > longest_line:
        yield Phrase(inline(chip._replace(text=f"{first_part},"), is_faded))
        yield Phrase(inline(chip._replace(text=rest, label=""), is_faded), joiner="")
        return
    if width_of(labeled(chip)) <= longest_line or chip.look == "solid":
        if labeled(chip):
            yield Phrase(inline(chip, is_faded))
        return
    words = labeled(chip)
    longest_word = max(map(width_of, words.split()), default=0) if words.isascii() else 0
    for place, line in enumerate(wrapped(words, max(longest_line, longest_word))):
        spans = colored(line, "grey" if is_faded else tone_in(chip), chip.new)
        yield Phrase(spans, " " if place else " · ")


def _phrases(card: Card, brevity: Brevity) -> list[Phrase]:
    is_faded = card.is_bystander and card.status == "up"
    phrases = list(_broken(_role(card), brevity.longest_line, is_faded))
    for fact in card.standing.facts[: brevity.most_facts]:
        phrases += _broken(fact, brevity.longest_line, is_faded)
    tally = card.standing.tally
    if tally is not None:
        longest_line = brevity.longest_line + brevity.tally_overhang
        lines = wrapped(tally.text, longest_line) if brevity.has_tally_text else ()
        for place, line in enumerate(lines):
            phrases.append(Phrase([tally_words(tally, line)], " " if place else " · "))
        phrases.append(Phrase(dots(tally, brevity.has_named_dots), " "))
    return phrases


def _flowed(phrases: list[Phrase], widths: list[int], may_share: bool) -> list[Line] | None:
    """Fill rows of these widths with the phrases, in their order. None if they do not fit."""
    lines: list[Line] = []
    for phrase in phrases:
        if may_share and lines:
            joined = [*lines[-1], Span(phrase.joiner, "grey"), *phrase.spans]
            if length_of(joined) <= widths[len(lines) - 1]:
                lines[-1] = joined
                continue
        while len(lines) < len(widths) and length_of(phrase.spans) > widths[len(lines)]:
            lines.append([])  # this row is too narrow, because the box stands in it
        if len(lines) == len(widths):
            return None
        lines.append(phrase.spans)
    return lines


def _around_tally(card: Card, brevity: Brevity, width: int) -> list[Line] | None:
    """Three rows with the role at the left of the dots, the tally's text above, and the facts below."""
    tally = card.standing.tally
    if tally is None:
        return None
    role = inline(_role(card))
    text = tally_words(tally, tally.text)
    dots_left = length_of(role) + 1
    text_left = max(0, min(dots_left, width - width_of(tally.text)))
    facts = [Phrase(inline(fact)) for fact in card.standing.facts[: brevity.most_facts]]
    below = _flowed(facts, [width], may_share=True)
    lines = [[Span(" " * text_left), text], [*role, Span(" "), *dots(tally, brevity.has_named_dots)]]
    if below is None or max(map(length_of, lines)) > width:
        return None
    return [*lines, *(below or [[]])]


def _arranged(card: Card, brevity: Brevity, slots: Slots, width: int) -> list[Line] | None:
    """The words of a node in these rows. None if they do not fit."""
    has_three_free_rows = slots.rows >= 3 and not slots.beside
    around_tally = _around_tally(card, brevity, width) if has_three_free_rows else None
    if around_tally is not None:
        return around_tally
    phrases = _phrases(card, brevity)
    widths = slots.widths(width)
    one_in_each_row = _flowed(phrases, widths, may_share=False)
    return one_in_each_row if one_in_each_row is not None else _flowed(phrases, widths, may_share=True)


@lru_cache(maxsize=4096)
def width_needed(card: Card, brevity: Brevity, slots: Slots) -> int:
    """The least width in which a node's words fit, but at most WIDEST_STATE."""
    narrow, wide = 0, WIDEST_STATE
    while narrow < wide:
        width = (narrow + wide) // 2
        if _arranged(card, brevity, slots, width) is None:
            narrow = width + 1
        else:
            wide = width
    return wide


def state_lines(card: Card, slots: Slots, width: int) -> list[Line]:
    """The fullest wording of a node's state that fits."""
    if card.writing:  # The box has a pencil in any case. Its meaning is added if nothing has to give way.
        note = Chip(f"{PENCIL} {tr('not on disk yet')}", "amber")
        standing = card.standing._replace(facts=(*card.standing.facts, note))
        lines = _arranged(card._replace(standing=standing), BREVITIES[0], slots, width)
        if lines is not None:
            return lines
    wordings = [(card, brevity) for brevity in BREVITIES]
    if card.event and card.status != "down":
        # The event is the first fact. It matters more than the dots and the role, which the briefest wording keeps.
        without_tally = card._replace(standing=card.standing._replace(tally=None))
        wordings.insert(-1, (without_tally, BREVITIES[-2]))
        wordings.insert(-1, (without_tally._replace(badge=Chip()), BREVITIES[-2]))
    for shown, brevity in wordings:
        lines = _arranged(shown, brevity, slots, width)
        if lines is not None:
            return lines
    room = slots.widths(width)[0]
    return [[Span(shortened(card.badge.text, room), tone_in(card.badge))]] if room > 0 else []


# -- the box -----------------------------------------------------------------------------------------------------------


def name_in_box(node: str) -> str:
    """A node's name is the same in all languages, but the outside world has no name."""
    return translated(CLIENT) if node == CLIENT else node


def box_width(names: list[str], has_star: bool = False) -> int:
    """The width of a box in which each of these names fits."""
    if not names:
        return 0
    return max(width_of(name_in_box(name)) for name in names) + (6 if has_star else 4)


def _look_and_tone(card: Card) -> tuple[str, str]:
    if card.status == "down":
        return "dashed", FAILURE
    standing = card.standing
    if standing.rank == "leader":
        return "solid", standing.tone
    if card.status == "paused":
        return "dashed", "amber"
    if standing.rank == "contender":
        return "heavy", standing.tone
    return "hollow", "faint" if card.is_bystander else standing.tone


def draw_node(canvas: Canvas, card: Card, box: Area, is_lit: bool = False) -> None:
    """The box of a node. `is_lit` marks a node in which two groups meet."""
    look, tone = ("solid", "amber") if is_lit and card.status == "up" else _look_and_tone(card)
    is_leader = steps_forward(card) and card.standing.rank == "leader"
    name = f"{STAR} {card.name}" if is_leader else name_in_box(card.name)
    if look == "solid":
        content = [Span(name, tone, bold=True, filled=True)]
    else:
        is_faded = card.is_bystander or card.status == "down"
        content = [Span(name, "grey" if is_faded else "ink", bold=not is_faded)]
    if card.writing:
        content.append(Span(PENCIL, tone if look == "solid" else "amber", filled=look == "solid"))
    draw_box(canvas, box, look, tone, content)
    canvas.spots.append(Spot(*box, card.name))


def draw_in_lane(canvas: Canvas, card: Card, box: Area, rows: int, right: int) -> None:
    """A node's words at the right of its box, in so many rows and up to the column `right`."""
    width = right - box.right - 1
    # Words that leave a row free are easier to tell from those of the next lane.
    is_simple = rows == 3 and card.standing.tally is None and not card.writing
    lines = _arranged(card, BREVITIES[0], Slots(2), width) if is_simple else None
    lines = lines or state_lines(card, Slots(rows), width)
    top = box.middle - (len(lines) - 1) // 2
    for y, line in enumerate(lines, top):
        canvas.write(box.right + 1, y, *line)


def wing_slots(size: int, pitch: int, width_of_box: int) -> Slots:
    """The rows of a node in the wing: those at the left of its box, and those below it."""
    rows = pitch - 1 if pitch > 5 else pitch  # an empty row separates it from the next node
    return Slots(rows, beside=size, indent=width_of_box + 1)


def draw_in_wing(canvas: Canvas, card: Card, box: Area, pitch: int, left: int) -> None:
    """A node's words at the left of its box and below it, from the column `left` on."""
    slots = wing_slots(box.height, pitch, box.width)
    lines = state_lines(with_role(card), slots, box.right - left)
    # Words that are too long for the rows beside the box go below it. The others move down to join them.
    lines.sort(key=bool)
    top = box.middle if len(lines) < min(box.height, pitch) else box.top
    for y, line in enumerate(lines, top):
        right = box.left - 1 if y < box.bottom else box.right
        if line:
            canvas.write(right - length_of(line), y, *line)
