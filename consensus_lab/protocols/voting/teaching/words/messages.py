"""How a picture shows the messages and timers of a vote.

A `token` travels along a message's line, and `speech` is what its sender would say.
`on_arrow` is its label in a diagram, and `on_clock` names a running timer.
"""

from consensus_lab.kernel.display import brief, message_text
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip, Look, Tone, tone_number, tone_of
from consensus_lab.protocols.multi_paxos.key_value import Add, Get, Put
from consensus_lab.protocols.voting.messages import (
    Accept,
    Accepted,
    Ask,
    Overdue,
    Propose,
    Refused,
    Report,
)


def _value_token(carrier: Propose | Accept) -> Chip:
    return Chip(str(carrier.value), tone_of(carrier.value), "hollow")


shown(
    Propose,
    token=_value_token,
    speech=lambda wish: tr("Please get {value} chosen.", value=wish.value),
)
shown(
    Accept,
    token=_value_token,
    speech=lambda asked: tr("Will you vote for {value}?", value=asked.value),
)
shown(
    Accepted,
    token=lambda _: Chip(tr("yes"), "green"),
    speech=lambda yes: tr("I have voted for {value}.", value=yes.proposal.value),
)
shown(
    Refused,
    token=lambda _: Chip(tr("no"), "amber"),
    speech=lambda no: tr("I won't vote for {value}.", value=no.proposal.value),
)
shown(
    Ask,
    token=lambda _: Chip(tr("voted?")),
    speech=lambda _: tr("How have you voted so far?"),
)


def _report_token(report: Report) -> Chip:
    if report.vote is None:
        return Chip(tr("no vote"), "grey")
    value = report.vote.value
    return Chip(tr("voted {value}", value=value), tone_of(value), "hollow")


def _report_speech(report: Report) -> str:
    if report.vote is None:
        return tr("I have not voted yet.")
    return tr("My latest vote is for {value}.", value=report.vote.value)


shown(Report, token=_report_token, speech=_report_speech)
shown(Overdue, on_clock=lambda *_: tr("the time limit of an attempt"))
