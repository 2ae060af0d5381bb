"""Makes sure that a sequence diagram has each ballot, epoch, zxid or term that the caption of its round compares."""

import re
from collections import Counter
from collections.abc import Iterator, Sequence

from consensus_lab.board.deck import Deck
from consensus_lab.board.slide import words_of
from consensus_lab.board.stills.event_rows import is_crash
from consensus_lab.board.stills.events import BOXES, TERM, StillEvent
from consensus_lab.kernel import Address
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Column, Grid

NUMBER = re.compile(r"(?<![\d.])\d+\.[a-z]*\d+(?!\d)")
"""A ballot such as 2.p1, or a zxid such as 1.4."""
END = r"(?!\d|\.\w)"
"""The end of a number, which is not merely the beginning of a longer one."""
NAMED_NUMBER = re.compile(rf"[^\W\d]+ \d+{END}")
"""A number with its name, such as "term 2"."""


def compared_numbers(
    deck: Deck, at: int, drawn: Sequence[StillEvent], others: Sequence[StillEvent], above: Sequence[StillEvent]
) -> list[StillEvent]:
    """What a round must add to its `drawn` events, so that it has all numbers that its caption compares.

    A node rejects a ballot because of an earlier promise, for example, which may be folded or far above. We add a mark
    with the state that has such a number, or else one of the `others`, the latest messages from this round backward.
    `above` has the events of the round before.
    """
    if at == 0 or deck.is_burst(at):
        return []
    bubble = deck.scene(at).bubble
    thinker = bubble.speaker if bubble and bubble.is_thought else ""
    caption = caption_of(deck, at)
    # An earlier state stands above all events of the round, even above those messages that have left long ago.
    before = _state_on(deck.scene(at - 1, details=True).board, step=0)
    after = _state_on(deck.scene(at, details=True).board, step=deck.cursor_of(at))
    state = [mark for mark in (*before, *after) if mark.lane in deck.start.machines]

    in_sight = _numbers_of(drawn)
    known = in_sight | _numbers_of([*state, *others])
    named = [number for number in sorted(known) if re.search(rf"(?<![\d.]){re.escape(number)}{END}", caption)]
    counts = Counter(map(_name_of, named))
    compared = [number for number in named if counts[_name_of(number)] > 1]
    added = []
    for number in compared:
        holders = [mark for mark in state if number in numbers_in(mark.text)]
        is_fact = any(mark.name == "fact" for mark in holders)
        if number in in_sight or (number in _numbers_of(above) and not is_fact):
            continue
        if holders:
            added.append(_above_crash(_mark_of_holders(holders, thinker, caption), drawn))
        else:
            carriers = [event for event in others if number in numbers_in(event.text)]
            carrier = min(carriers, key=lambda event: (event.lane != thinker, event.fate == "lost"))
            if carrier.ended - 1 not in deck.rounds[at].numbers:
                text = tr("has sent {message}", message=carrier.text)
                carrier = StillEvent("value", 0, carrier.lane, text, text)
            added.append(carrier)
        in_sight |= _numbers_of(added)
    return added


def caption_of(deck: Deck, at: int) -> str:
    """All words below the diagram of a round: its sentence, its thought and its narration."""
    bubble = deck.scene(at).bubble
    thought = bubble.text if bubble and bubble.is_thought else ""
    return " ".join([deck.sentence(at), thought, deck.narration(at)])


def _name_of(number: str) -> str:
    """Only numbers with the same name, such as "epoch", can be compared. It is empty for a ballot or a zxid."""
    name, _, _ = number.rpartition(" ")
    return name


def _above_crash(mark: StillEvent, drawn: Sequence[StillEvent]) -> StillEvent:
    """What a node is still writing when it crashes comes after all that it has saved, so it stands below that."""
    crashes = [event.step for event in drawn if is_crash(event) and event.lane == mark.lane]
    is_unsaved = any(chip.unsaved for chip in mark.chips)
    return mark._replace(step=crashes[0]) if crashes and is_unsaved else mark


def _numbers_of(events: Sequence[StillEvent]) -> set[str]:
    return {number for event in events for number in numbers_in(event.text)}


def numbers_in(text: str) -> set[str]:
    """The ballots, zxids, epochs and terms in a label."""
    return {*NUMBER.findall(text), *NAMED_NUMBER.findall(text)}


def _mark_of_holders(marks: Sequence[StillEvent], thinker: Address, caption: str) -> StillEvent:
    """Choose among the marks that have a number. One mark stands for all nodes of which it is true."""

    def remoteness(mark: StillEvent) -> tuple[bool, bool, bool, int]:
        is_named = re.search(rf"(?<![\w.]){re.escape(mark.lane)}\b", caption, re.ASCII)
        return mark.lane != thinker, not is_named, mark.name != "fact", mark.step

    best = min(marks, key=remoteness)
    holders = dict.fromkeys(mark.lane for mark in marks if (mark.text, mark.step) == (best.text, best.step))
    return for_all_of(list(holders), best)


def for_all_of(nodes: Sequence[Address], mark: StillEvent) -> StillEvent:
    """One mark in place of an equal one on the lane of each of these nodes."""
    if len(nodes) == 1:
        return mark
    return mark._replace(lane="", among=tuple(nodes), text=f"{' '.join(nodes)}: {mark.text}")


def _state_on(board: Board, step: int) -> Iterator[StillEvent]:
    """What a board says about each node, as marks that stand after this step."""
    for node, standing in board.standings.items():
        for fact in standing.facts:
            yield StillEvent("value", step, node, fact.text, words_of(fact), name="fact", chips=(fact,))
    if not isinstance(board.body, Grid):
        return
    grid = board.body.in_fact or board.body
    for (row, key), chip in grid.cells.items():
        head = grid.columns.get(key, Column()).head.text
        term = TERM.fullmatch(chip.label or chip.text)
        if term:
            text = tr("has an entry of term {term}", term=term["number"])
        elif NUMBER.fullmatch(head):  # The column belongs to a ballot.
            text = f"{words_of(chip)} ({head})"
        elif NUMBER.fullmatch(chip.text) and chip.look in BOXES:
            text = tr("has {entry}", entry=chip.text)
        elif chip.text.isdecimal():
            text = f"{chip.label or head} {chip.text}"
        else:
            text = words_of(chip)
        if chip.look != "gone":
            yield StillEvent("value", step, row, text, text, name="cell")
