"""Draws a node: its box, and beside it its role, its facts and its tally.

The words are the lines of `focus.words`. Only where these are too wide are they broken anew, and then shortened.
"""

import re
from collections.abc import Iterator
from functools import lru_cache
from typing import NamedTuple

from consensus_lab.board.focus.words import MOST_LINES, SEPARATOR, lines_of, with_writing
from consensus_lab.board.slide import FAILURE, Card, Frame, Scene, is_at_stake, tone_in
from consensus_lab.board.terminal.canvas import Area, Canvas, Line, Span, Spot, colored, length_of
from consensus_lab.board.terminal.shapes import dots, draw_box, inline, labeled, names_in, tally_words
from consensus_lab.board.text import WORD, width_of, wrapped
from consensus_lab.kernel import CLIENT
from consensus_lab.language.sentences import tr, translated
from consensus_lab.presentation.picture import Chip, Grid, Tally

STAR = "★"
WIDEST_STATE = 44


class Phrase(NamedTuple):
    """Words that stay in one row. The `joiner` stands between them and an earlier phrase in that row."""

    spans: Line
    joiner: str = SEPARATOR
    is_fragment: bool = False  # it is one word of a fact that is too wide for a row


def is_in_two_groups(card: Card, scene: Scene) -> bool:
    grid = scene.board.body
    return isinstance(grid, Grid) and sum(card.name in group.rows for group in grid.groups) > 1


def as_written(card: Card, scene: Scene) -> Card:
    """A card with the words that the renderer adds. One that has just gone down says so in its badge."""
    if card.event and card.status == "down":
        # Facts need the rest of the room, so they come with the shorter wording.
        text = tr("✗ crashes") if card.standing.facts else tr("{down}, just now", down=card.badge.text)
        card = card._replace(badge=card.badge._replace(text=text))
    if is_in_two_groups(card, scene):
        card = _with_facts(card, [Chip(tr("in both quorums"), "amber", new=True), *card.standing.facts])
    return with_writing(card, scene)


def has_new_fault(card: Card) -> bool:
    """Whether a node's event is a fault or the end of one. Timeouts and writes are part of its normal work."""
    return bool(card.event) and not card.has_event("timeout", "write")


def _with_facts(card: Card, facts: list[Chip]) -> Card:
    return card._replace(standing=card.standing._replace(facts=tuple(facts)))


def with_role(card: Card) -> Card:
    """A node that has no lane says at least what it is."""
    if lines_of(card) or card.role.lower() == card.name.lower():
        return card
    return card._replace(badge=Chip(card.role, "grey"))


# -- the words ---------------------------------------------------------------------------------------------------------


def _role(card: Card) -> Chip:
    """The badge as it is written. A leader has its role in capitals, and its star in its box."""
    badge = card.badge
    if card.has_just_stopped:
        return badge._replace(look="solid")
    if card.status == "down":
        return badge._replace(new=True)
    text = badge.text.removeprefix(f"{STAR} ") if card.standing.rank == "leader" else badge.text
    if text == card.name:  # such as the coordinator, whose box says it already
        return Chip()
    if card.standing.rank != "leader":
        return badge
    return badge._replace(text=text.upper() if text.isalpha() else text)


def _phrases_of_chip(chip: Chip, width: int, is_faded: bool) -> list[Phrase]:
    """A chip as one phrase, or word by word if it is wider than this."""
    spans = inline(chip, is_faded)
    if length_of(spans) <= width:
        return [Phrase(spans)]
    is_solid = chip.look == "solid"
    return _word_by_word(Span(labeled(chip), "grey" if is_faded else tone_in(chip), chip.new or is_solid, is_solid))


def _word_by_word(span: Span) -> list[Phrase]:
    phrases = []
    joiner = SEPARATOR
    for word in re.findall(WORD, span.text):
        spans = [span._replace(text=word.rstrip())] if span.filled else colored(word.rstrip(), span.tone, span.bold)
        phrases.append(Phrase(spans, joiner, is_fragment=True))
        joiner = " " if word.endswith(" ") else ""
    return phrases


def _phrases_of_fault(text: str, width: int) -> list[Phrase]:
    badge = Span(text, "amber", bold=True, filled=True)
    if width_of(text) + 2 <= width:
        return [Phrase([badge._replace(text=f" {text} ")])]
    return [Phrase([badge])] if width_of(text) <= width else _word_by_word(badge)


def width_with_names(tally: Tally) -> int:
    return width_of(tally.text) + 1 + length_of(names_in(tally))


def _phrases_of_tally(tally: Tally, width: int) -> list[Phrase]:
    """A tally names the nodes that it counts if all fits in one row, and has dots otherwise."""
    marks = names_in(tally) if width_with_names(tally) <= width else dots(tally)
    words = tally_words(tally, tally.text)
    phrases = [Phrase([words])] if 0 < width_of(tally.text) <= width else _word_by_word(words)
    return [*phrases, Phrase(marks, " ")] if tally.members and marks else phrases


def _flowed(phrases: list[Phrase], width: int, may_run_on: bool) -> list[Line]:
    """Fill rows of this width with the phrases. Unless they `may_run_on`, a fact that is broken begins a new row."""
    lines: list[Line] = []
    for phrase in phrases:
        continues_fact = phrase.is_fragment and phrase.joiner != SEPARATOR and phrase.spans
        joiner = phrase.spans[0]._replace(text=phrase.joiner) if continues_fact else Span(phrase.joiner, "grey")
        joined = [*lines[-1], joiner, *phrase.spans] if lines else []
        needs_new_row = phrase.is_fragment and phrase.joiner == SEPARATOR and not may_run_on
        if joined and length_of(joined) <= width and not needs_new_row:
            lines[-1] = joined
        else:
            lines.append(phrase.spans)
    return lines


def _arranged(card: Card, rows: int, width: int, may_run_on: bool = False) -> list[Line] | None:
    """All words of a node in so many rows of this width. None if they do not fit."""
    is_faded = card.is_bystander and card.status == "up"
    groups = []
    for line in lines_of(card._replace(badge=_role(card))):
        if isinstance(line, Tally):
            groups.append(_phrases_of_tally(line, width))
        elif has_new_fault(card) and line[0].text == card.event:
            groups.append(_phrases_of_fault(card.event, width))
        else:
            groups.append([phrase for chip in line for phrase in _phrases_of_chip(chip, width, is_faded)])
    lines = [row for group in groups for row in _flowed(group, width, may_run_on)]
    if len(lines) > rows:
        lines = _flowed([phrase for group in groups for phrase in group], width, may_run_on)
    return lines if len(lines) <= rows and all(length_of(row) <= width for row in lines) else None


@lru_cache(maxsize=4096)
def width_needed(card: Card, rows: int, may_run_on: bool = False) -> int:
    """The least width in which all words of a node fit in so many rows, but at most WIDEST_STATE."""
    narrow, wide = 0, WIDEST_STATE
    while narrow < wide:
        width = (narrow + wide) // 2
        if _arranged(card, rows, width, may_run_on) is None:
            narrow = width + 1
        else:
            wide = width
    return wide


@lru_cache(maxsize=4096)
def natural_width(card: Card, rows: int) -> int:
    """The width in which none of a node's lines has to be broken."""
    return width_needed(card, min(rows, len(lines_of(card._replace(badge=_role(card))))))


def _without_dots(card: Card) -> Card:
    """The text of a tally says in words what its dots show."""
    tally = card.standing.tally
    if tally is None or not tally.text:
        return card
    return card._replace(standing=card.standing._replace(tally=tally._replace(members=())))


def caption_of(frame: Frame, index: int) -> str | None:
    """All that is said about the scene with this index. None if it has details, so that all its words matter."""
    if frame.scenes[index].details:
        return None
    bubble = frame.scenes[index].bubble
    texts = frame.texts[index] if frame.texts else ()
    return " ".join([*texts, bubble.text if bubble else ""])


def _is_needed(fact: Chip, caption: str) -> bool:
    if fact.text == tr("writing"):  # If the caption says so too, that is enough.
        return False
    is_mentioned = re.search(rf"(?<!\w){re.escape(fact.text)}(?!\w)", caption, re.ASCII) is not None
    return fact.new or is_at_stake(fact) or is_mentioned


def leaner(card: Card, caption: str | None) -> list[Card]:
    """A card, and then shorter ones that lack only a tally's dots, or facts that do not matter in this round."""
    cards = [card, _without_dots(card)]
    for fact in reversed(card.standing.facts):
        if caption is not None and not _is_needed(fact, caption):
            card = _with_facts(card, [other for other in card.standing.facts if other != fact])
            cards += [card, _without_dots(card)]
    return cards


def _briefer(card: Card) -> Iterator[Card]:
    """A card with fewer and fewer words. Old facts go first, and its event and what is at stake go last."""
    yield card
    facts = list(card.standing.facts)
    for fact in sorted(facts, key=lambda fact: (fact.new, -facts.index(fact))):
        if not is_at_stake(fact):
            facts.remove(fact)
            card = _with_facts(card, facts)
            yield card
    tally = card.standing.tally
    if tally is not None:
        yield _without_dots(card)
        for shorter in (tally._replace(text=""), None):
            card = card._replace(standing=card.standing._replace(tally=shorter))
            yield card
    if card.status != "down" and not card.has_just_stopped and (card.event or facts):
        yield card._replace(badge=Chip())
    yield _with_facts(card, [])._replace(event="")


def state_lines(card: Card, rows: int, width: int, caption: str | None = None) -> list[Line]:
    """The fullest wording of a node's state that fits.

    Two lines take a third row only if they would lose words that matter. Without a `caption`, all words do.
    """
    usual_rows = min(rows, max(len(lines_of(card)), MOST_LINES))
    lean = leaner(card, caption)
    attempts = [(shown, usual_rows, False) for shown in lean]
    attempts += [(shown, rows, may_run_on) for may_run_on in (False, True) for shown in lean]
    attempts += [(shown, rows, may_run_on) for shown in _briefer(card) for may_run_on in (False, True)]
    for shown, most_rows, may_run_on in attempts:
        lines = _arranged(shown, most_rows, width, may_run_on)
        if lines is not None:
            return lines
    if width < 1 or rows < 1:
        return []
    return [[Span(wrapped(card.badge.text, max(width - 1, 2))[0] + "…", tone_in(card.badge))]]


# -- the box -----------------------------------------------------------------------------------------------------------


def name_in_box(node: str) -> str:
    """A node's name is the same in all languages, but the outside world has no name."""
    return translated(CLIENT) if node == CLIENT else node


def box_width(names: list[str]) -> int:
    """The width of a box in which each of these names fits, with a star."""
    if not names:
        return 0
    return max(width_of(name_in_box(name)) for name in names) + 4


def _look_and_tone(card: Card) -> tuple[str, str]:
    if card.status == "down":
        return "dashed", FAILURE
    standing = card.standing
    if standing.rank == "leader":
        return "solid", standing.tone
    if card.status == "paused":
        return "dashed", "amber" if card.event else "grey"
    if has_new_fault(card):
        return "heavy", "amber"
    if standing.rank == "contender":
        return "heavy", standing.tone
    return "hollow", "faint" if card.is_bystander else standing.tone


def draw_node(canvas: Canvas, card: Card, box: Area, is_lit: bool = False, is_speaking: bool = False) -> None:
    """The box of a node. `is_lit` marks a node in which two groups meet."""
    look, tone = ("heavy", "amber") if is_lit and card.status == "up" else _look_and_tone(card)
    name = name_in_box(card.name)
    if card.standing.rank == "leader" and card.status != "down":
        name = f"{STAR} {name}"
    if look == "solid" or is_speaking:  # The row of speech begins with the name in the same style.
        content = [Span(name, card.standing.tone, bold=True, filled=True)]
    else:
        is_faded = card.is_bystander or card.status == "down"
        content = [Span(name, "grey" if is_faded else "ink", bold=not is_faded)]
    draw_box(canvas, box, look, tone, content)
    canvas.spots.append(Spot(*box, card.name))


def is_speaker(card: Card, scene: Scene) -> bool:
    return scene.bubble is not None and scene.bubble.speaker == card.name


def draw_words(canvas: Canvas, card: Card, box: Area, room: Area, caption: str | None) -> None:
    """A node's words in their room, which is below its box or on one side of it. They stay close to the box."""
    lines = state_lines(card, room.height, room.width, caption)
    top = max(room.top, min(box.middle, room.bottom - len(lines)))
    for y, line in enumerate(lines, top):
        is_at_left = room.right <= box.left
        canvas.write(room.right - length_of(line) if is_at_left else room.left, y, *line)
