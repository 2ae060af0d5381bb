"""The board of two copies: the value that each holds, and what it last told a client."""

from __future__ import annotations

from typing import Any

from consensus_lab.kernel import View
from consensus_lab.kernel.picture import Board, Chip, Column, Event, Grid, remembered, tone_of
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.copies.messages import (
    Found,
    Get,
    Have,
    Kept,
    OtherOverdue,
    Put,
    Read,
    Unavailable,
    Write,
    Written,
)

VALUE, VERSION, ANSWER = range(3)


def board(view: View) -> Board:
    """A value is hollow while only one copy has it."""
    copies, cells, badges = remembered(view), {}, {}
    agree = len({copy.version for copy in copies.values()}) == 1
    for me, copy in copies.items():
        version = copy.version
        cells[me, VALUE] = Chip(tr("empty"), "grey")
        if version.number:
            cells[me, VALUE] = Chip(str(version.value), tone_of(version.value), "solid" if agree else "hollow")
            cells[me, VERSION] = Chip(f"{version.number}.{version.node}", "grey")
        is_waiting = getattr(copy, "writing", None) or getattr(copy, "reading", False)
        badges[me] = Chip(tr("waits"), "amber") if is_waiting else Chip(tr("copy"), "grey")
    cells |= {(me, ANSWER): _answer(answer) for me, answer in view.decisions}
    heads = (tr("value"), tr("version"), tr("last answer"))
    columns = {key: Column(Chip(head, "grey")) for key, head in enumerate(heads)}
    legend = (Chip(tr("on one copy"), look="hollow"), Chip(tr("on both"), look="solid"))
    return Board(badges, Grid(tuple(copies), columns, cells), legend=legend)


def _answer(answer: Any) -> Chip:
    match answer:
        case Written(version):
            return Chip(tr("wrote {value}", value=version.value), tone_of(version.value))
        case Found(version) if version.number:
            return Chip(tr("read {value}", value=version.value), tone_of(version.value))
        case Found():
            return Chip(tr("read nothing"))
    return Chip(tr("unavailable"), "amber")


def say(event: Event) -> str | None:
    """One sentence for a round."""
    return _of_clients(event) or _of_copies(event)


def _of_clients(event: Event) -> str | None:
    who = event.receivers
    answered = [node for node, _ in event.decisions]
    match event.message:
        case Write() | Read() if answered and isinstance(dict(event.after.decisions)[answered[0]], Unavailable):
            return event.tr("Another client asks {who}, which is busy and turns it away.")
        case Write(value) if len(who) == 1:
            return event.tr(
                "A client writes {value} at {who}, and gets its answer at once."
                if answered
                else "A client writes {value} at {who}.",
                value=value,
            )
        case Write():
            return tr("Two clients write at the same time, one at each copy.")
        case Read():
            return event.tr(
                "A client reads at {who}, and gets its answer at once." if answered else "A client reads at {who}."
            )
    return None


def _of_copies(event: Event) -> str | None:
    who = event.receivers
    other, answered = event.senders, bool(event.decisions)
    match event.message:
        case Put(version) if len(who) == 1:
            return event.tr("{other} sends {value} to {who}.", other=other, value=version.value)
        case Put():
            return tr("The copies send each other their values, and each keeps the newer one.")
        case Kept() if answered:
            return event.tr("{other} confirms the write, and {who} answers its client.", other=other)
        case Kept():
            return tr("{other} {other:confirms|confirm} the write.", other=other)
        case Get():
            return event.tr("{other} {other:asks|ask} {who} for the newest value.", other=other)
        case Have() if answered:
            return event.tr("{other} tells its value, and {who} answers its client.", other=other)
        case OtherOverdue() if answered:
            return event.tr("{who} {who:has|have} waited in vain, and {who:gives|give} up.")
        case OtherOverdue():
            return event.tr("{who} {who:has|have} heard no confirmation, and {who:sends|send} the value again.")
    return None
