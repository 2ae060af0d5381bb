"""Chooses the two short lines that stand beside a node. Whatever else is known about it is among the details."""

import re
from collections.abc import Sequence
from dataclasses import replace

from consensus_lab.board.focus.bystanders import in_quiet_words
from consensus_lab.board.slide import Card, Scene, is_at_stake, words_of
from consensus_lab.board.text import width_of, without_remark
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Chip, Grid, Tally

MOST_LINES = 2
SHORT_LINE = 22
"""Several facts share a line as long as it has no more cells than this."""
SEPARATOR = " · "


def lines_of(card: Card) -> list[list[Chip] | Tally]:
    """The lines beside a node: first its badge and its facts, then its event, and then its tally.

    The event of a node that has just crashed or paused gets no line, because its badge shows it.
    """
    card = in_quiet_words(card)
    rows: list[list[Chip]] = []
    for chip in (card.badge, *card.standing.facts):
        if not chip.text:
            continue
        if rows and _width([*rows[-1], chip]) <= SHORT_LINE:
            rows[-1].append(chip)
        else:
            rows.append([chip])
    lines: list[list[Chip] | Tally] = [*rows]
    if card.event and not card.has_just_stopped:
        lines.append([Chip(card.event, "amber", new=True)])
    if card.standing.tally:
        lines.append(card.standing.tally)
    return lines


def with_writing(card: Card, scene: Scene) -> Card:
    """Say of a node that it is still writing, unless its words or cells say so already, or it has no line to spare."""
    if not card.writing:
        return card
    facts = card.standing.facts
    chips = [card.badge, *facts]
    if isinstance(scene.board.body, Grid):
        chips += [chip for (row, _), chip in scene.board.body.cells.items() if row == card.name]
    writing = Chip(tr("writing"), "amber", unsaved=True)
    if any(writing.text in words_of(chip) for chip in chips):
        return card
    longer = card._replace(standing=card.standing._replace(facts=(*facts, writing)))
    has_room = scene.details or len(lines_of(longer)) <= MOST_LINES
    return longer if has_room else card


def _width(chips: Sequence[Chip]) -> int:
    """The remark "(writing)" does not count, or a fact could lose its place just while it matters."""
    texts = [without_remark(words_of(chip)) if chip.unsaved else words_of(chip) for chip in chips]
    return width_of(SEPARATOR.join(texts))


def with_few_words(scene: Scene, caption: str) -> Scene:
    """The picture with at most two lines beside each node."""
    return replace(scene, cards=tuple(_within_budget(card, caption) for card in scene.cards))


def _within_budget(card: Card, caption: str) -> Card:
    """Start with the badge alone, and add each further part if it fits, beginning with the most urgent."""
    if len(lines_of(card)) <= MOST_LINES:
        return card
    kept: list[Chip | Tally | str] = []
    for part in _by_urgency(card, caption):
        if len(lines_of(_with_only(card, [*kept, part]))) <= MOST_LINES:
            kept.append(part)
    return _with_only(card, kept)


def _by_urgency(card: Card, caption: str) -> list[Chip | Tally | str]:
    """The event, the tally and the facts of a node. A red fact is what is at stake, and news comes before the rest."""
    facts = card.standing.facts
    tallies = [card.standing.tally] if card.standing.tally else []
    has_only_saved = card.has_event("write")  # which matters less than the count that it has raised
    return [
        *(fact for fact in facts if is_at_stake(fact)),
        *(tally for tally in tallies if tally.newly_counted and (tally.reached or has_only_saved)),
        card.event,
        *(tally for tally in tallies if tally.newly_counted or tally.against),
        *(fact for fact in facts if fact.new),
        *(fact for fact in facts if _is_mentioned(fact, caption)),
        *tallies,
        *facts,
    ]


def _is_mentioned(fact: Chip, caption: str) -> bool:
    return re.search(rf"(?<!\w){re.escape(words_of(fact))}(?!\w)", caption, re.ASCII) is not None


def _with_only(card: Card, parts: Sequence[Chip | Tally | str]) -> Card:
    """The card with its badge and these parts, which keep their usual order."""
    facts = tuple(fact for fact in card.standing.facts if fact in parts)
    tally = card.standing.tally if card.standing.tally in parts else None
    event = card.event if card.event in parts else ""
    return card._replace(event=event, standing=card.standing._replace(facts=facts, tally=tally))
