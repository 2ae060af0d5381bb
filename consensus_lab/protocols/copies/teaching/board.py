"""The board of two copies.

The board shows the value that each copy holds, and what it last told a client.
"""

from collections.abc import Iterator

from consensus_lab.kernel import Address, View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.facts import Arrival
from consensus_lab.presentation.picture import (
    Board,
    Chip,
    Column,
    Grid,
    Look,
    Standing,
    Tally,
    Thought,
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

# The messages that a copy's tally is about.
WRITING = frozenset({"Write", "Put", "Kept"})
READING = frozenset({"Read", "Get", "Have"})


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
            cells[me, VERSION] = _version_chip(version)
    for me, answer in view.decisions:
        cells[me, ANSWER] = answer_chip(answer)  # a later answer replaces this one

    values = {copy.version.value for copy in copies.values()}
    foot = Chip(tr("differ"), "amber") if len(values) > 1 else Chip()
    columns = {
        VALUE: Column(Chip(tr("value"), "grey"), foot, topic="value"),
        VERSION: Column(Chip(tr("version"), "grey"), topic="version"),
        ANSWER: Column(Chip(tr("last told a client"), "grey")),
    }
    badges = {me: _badge(copy) for me, copy in copies.items()}
    legend = (Chip(tr("on one copy"), look="hollow"), Chip(tr("on both"), look="solid"))
    last_answers = dict(view.decisions)
    standings = {}
    for me, copy in copies.items():
        if isinstance(copy, ConsistentCopy):
            standings[me] = _standing(copy, last_answers.get(me), tuple(copies))
        else:  # An available copy waits for nobody, and that has its price.
            standings[me] = Standing(facts=tuple(_harms(view, copy)))
    grid = Grid(tuple(copies), columns, cells)
    thought = _reason_for_answer(view) or _reason_for_loss(view)
    return Board(badges, grid, legend=legend, standings=standings, thought=thought)


def _version_chip(version: m.Version) -> Chip:
    text = tr("by {node}", node=version.node)
    return Chip(text, "grey", label=str(version.number))


def _harms(view: View, copy: Copy) -> Iterator[Chip]:
    """Say that a copy's last answer was stale, or confirmed a write that is lost."""
    last_answer = None
    is_stale = False
    confirmed: list[m.Version] = []
    for node, answer in view.chronicle:
        if isinstance(answer, m.Written):
            confirmed.append(answer.version)
        if node == copy.me and isinstance(answer, m.Written | m.Found):
            last_answer = answer
            is_stale = any(answer.version.order < saved.order for saved in confirmed)
    match last_answer:
        case m.Found(version) if is_stale and version == copy.version:
            yield Chip(tr("stale read"), "red", "dashed", topic="stale")
        case m.Written(version) if _is_lost(version, copy):
            yield Chip(tr("{value} is lost", value=version.value), "red", "dashed")


def _is_lost(written: m.Version, copy: Copy) -> bool:
    """Two writes have the same number only if neither knew of the other."""
    return written.number == copy.version.number and written.value != copy.version.value


def _reason_for_loss(view: View) -> Thought | None:
    """Why a copy no longer holds the write that it has just confirmed."""
    for node, answer in dict(view.decisions).items():
        copy = view.processes.get(node)
        if not isinstance(copy, Copy) or not isinstance(answer, m.Written):
            continue
        old, new = answer.version, copy.version
        if _is_lost(old, copy) and old.order < new.order:
            text = tr(
                "Both have number {number}, and {node} wins ties: {new} beats {old}.",
                number=new.number,
                node=new.node,
                old=old.value,
                new=new.value,
            )
            return Thought(node, text)
    return None


def _reason_for_answer(view: View) -> Thought | None:
    """Why a consistent copy gave the latest answer, unless it was merely busy."""
    if not view.chronicle:
        return None
    node, answer = view.chronicle[-1]
    copy = view.processes.get(node)
    if not isinstance(copy, ConsistentCopy) or copy.writing or copy.reading:
        return None
    if isinstance(answer, m.Written):
        text = tr("The other copy got it too, so I tell my client it is saved.")
        return Thought(node, text)
    if isinstance(answer, m.Found):
        text = tr("I have checked the other copy, so I answer my client's read.")
        return Thought(node, text)
    return Thought(node, tr("Without the other copy's reply, I can't serve my client."))


def _standing(
    copy: ConsistentCopy, last_answer: object, both: tuple[Address, ...]
) -> Standing:
    """Count the copies that have had their say in this copy's latest request."""
    if copy.writing or copy.reading:
        about = WRITING if copy.writing else READING
        tally = _tally(both, (copy.me,), about)
        return Standing("contender", tally=tally)
    if isinstance(last_answer, m.Written | m.Found):
        about = WRITING if isinstance(last_answer, m.Written) else READING
        return Standing(tally=_tally(both, (copy.me, copy.other), about))
    if isinstance(last_answer, m.Unavailable):
        reason = Chip(tr("no answer from {other}", other=copy.other), "amber")
        return Standing(facts=(reason,))
    return Standing()


def _tally(
    both: tuple[Address, ...], counted: tuple[Address, ...], about: frozenset[str]
) -> Tally:
    """The count is a detail, because the badge already says for whom a copy waits."""
    is_full = len(counted) == len(both)
    return Tally(
        tr("copies heard"),
        both,
        counted,
        2,
        reached=is_full,
        about=about,
        topic="count",
    )


def _badge(copy: Copy) -> Chip:
    """Show whether a copy waits for the other one. Only a consistent copy ever does."""
    if isinstance(copy, ConsistentCopy) and (copy.writing or copy.reading):
        return Chip(tr("waits for {other}", other=copy.other), "amber")
    return Chip(tr("copy"), "grey")


def reaction(step: Arrival) -> str | None:
    """Explain why a copy delays a read, or sends its value after a timeout."""
    if isinstance(step.message, m.Read) and step.sends(m.Get):
        return tr("Before I answer this read, I check the other copy.")
    if not isinstance(step.message, m.OtherOverdue):
        return None
    for send in step.sends(m.Put):
        version = send.message.version
        if not is_empty(version):
            sentence = "The other copy has not confirmed {value}, so I send it now."
            return tr(sentence, value=version.value)
    return None


WORDING = captions.WORDING
