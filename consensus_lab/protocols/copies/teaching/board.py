"""The board of two copies.

The board shows the value that each copy holds, and what it last told a client.
"""

from __future__ import annotations

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import (
    Board,
    Chip,
    Column,
    Grid,
    Look,
    Standing,
    Tally,
    not_on_disk,
    remembered,
    tone_of,
    unwritten,
)
from consensus_lab.protocols.copies import messages as m
from consensus_lab.protocols.copies.copy import ConsistentCopy, Copy
from consensus_lab.protocols.copies.teaching.words import captions
from consensus_lab.protocols.copies.teaching.words.captions import answer_chip, is_empty

VALUE, VERSION, ANSWER = range(3)  # the keys of the columns


def board(view: View) -> Board:
    """Draw a row for each copy. A value is hollow until both copies have it on disk."""
    copies = remembered(view)  # one that is down is as its disk would restore it
    versions = {copy.version for copy in copies.values()}
    # `unwritten` returns the records of a copy that have not reached its disk yet.
    is_on_both = len(versions) == 1 and not any(unwritten(view, me) for me in copies)
    look: Look = "solid" if is_on_both else "hollow"

    cells = {}
    for me, copy in copies.items():
        version = copy.version
        if is_empty(version):
            cells[me, VALUE] = Chip(tr("empty"), "grey")
        else:
            chip = Chip(str(version.value), tone_of(version.value), look)
            cells[me, VALUE] = not_on_disk(chip) if unwritten(view, me) else chip
            cells[me, VERSION] = Chip(f"{version.number}.{version.node}", "grey")
    for me, answer in view.decisions:
        cells[me, ANSWER] = answer_chip(answer)  # a later answer replaces this one

    columns = {
        VALUE: Column(Chip(tr("value"), "grey"), topic="value"),
        VERSION: Column(Chip(tr("version"), "grey"), topic="version"),
        ANSWER: Column(Chip(tr("told its client"), "grey")),
    }
    badges = {me: _badge(copy) for me, copy in copies.items()}
    legend = (Chip(tr("on one copy"), look="hollow"), Chip(tr("on both"), look="solid"))
    last_answers = dict(view.decisions)
    standings = {
        me: _standing(copy, last_answers.get(me), tuple(copies))
        for me, copy in copies.items()
        if isinstance(copy, ConsistentCopy)  # An available copy waits for nobody.
    }
    grid = Grid(tuple(copies), columns, cells)
    return Board(badges, grid, legend=legend, standings=standings)


def _standing(
    copy: ConsistentCopy, last_answer: object, both: tuple[Address, ...]
) -> Standing:
    """Count the copies that have had their say in this copy's latest request."""
    if copy.writing or copy.reading:
        tally = Tally(tr("1 copy in, needs both"), both, (copy.me,), 2, reached=False)
        return Standing("contender", tally=tally)
    if isinstance(last_answer, m.Written | m.Found):
        counted = (copy.me, copy.other)
        tally = Tally(tr("both copies in"), both, counted, 2, reached=True)
        return Standing(tally=tally)
    if isinstance(last_answer, m.Unavailable):
        reason = Chip(tr("no answer from {other}", other=copy.other), "amber")
        return Standing(facts=(reason,))
    return Standing()


def _badge(copy: Copy) -> Chip:
    """Show whether a copy waits for the other one. Only a consistent copy ever does."""
    if isinstance(copy, ConsistentCopy) and (copy.writing or copy.reading):
        return Chip(tr("waits for {other}", other=copy.other), "amber")
    return Chip(tr("copy"), "grey")


WORDING = captions.WORDING
