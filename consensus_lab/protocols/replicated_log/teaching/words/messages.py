"""How pictures show the messages and timers of any replicated log.

A `token` travels along a message's line, and `speech` is what its sender would say.
"""

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip, Tone, tone_of
from consensus_lab.protocols.replicated_log import messages as m
from consensus_lab.protocols.replicated_log.client import Confirmation, Unconfirmed
from consensus_lab.protocols.replicated_log.messages import name_of

shown(
    m.Submit,
    token=lambda submit: Chip(name_of(submit.command), look="hollow"),
    speech=lambda submit: tr("Please save {command}.", command=name_of(submit.command)),
)
shown(
    Confirmation,
    token=lambda _: Chip(tr("saved"), "green"),
    speech=lambda reply: tr("{command} is saved.", command=name_of(reply.command)),
)
shown(
    m.Compact,
    token=lambda _: Chip(tr("snapshot"), "grey", "solid"),
    speech=lambda offer: tr("Here is my state after index {index}.", index=offer.index),
)
shown(Unconfirmed, on_clock=lambda *_: tr("the wait for an answer"))

shown(m.Deliver, on_lane=lambda entry: tr("applies {index}", index=entry.index))
