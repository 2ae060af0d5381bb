"""How pictures show the messages and timers of two copies.

A `token` travels along a message's line, and `speech` is what its sender would say.
"""

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip, Tone, tone_of
from consensus_lab.protocols.copies import messages as m


def _value_token(value: str) -> Chip:
    return Chip(str(value), tone_of(value), "hollow")


def _version_token(carrier: m.Put | m.Have) -> Chip:
    if not carrier.version.number:  # Nothing has been written yet.
        return Chip(tr("empty"), "grey")
    return _value_token(carrier.version.value)


def _version_speech(carrier: m.Put | m.Have) -> str:
    if not carrier.version.number:
        return tr("I have no value yet.")
    text = "Store {value} as well." if isinstance(carrier, m.Put) else "I have {value}."
    return tr(text, value=carrier.version.value)


def _acknowledgement_speech(kept: m.Kept) -> str:
    if not kept.version.number:
        return tr("Your message has arrived.")
    return tr("I have received {value}.", value=kept.version.value)


shown(
    m.Write,
    token=lambda write: _value_token(write.value),
    speech=lambda write: tr("Please save {command}.", command=write.value),
)
shown(
    m.Read,
    token=lambda _: Chip(tr("value?")),
    speech=lambda _: tr("What is the latest value?"),
)
shown(
    m.Put,
    on_arrow=lambda put: f"Put {put.version.value}",
    token=_version_token,
    speech=_version_speech,
)
shown(
    m.Kept,
    on_arrow=lambda kept: f"Kept {kept.version.value}",
    token=lambda _: Chip(tr("got it"), "green"),
    speech=_acknowledgement_speech,
)
shown(
    m.Get,
    token=lambda _: Chip(tr("value?")),
    speech=lambda _: tr("Which value do you have?"),
)
shown(
    m.Have,
    on_arrow=lambda have: f"Have {have.version.value}",
    token=_version_token,
    speech=_version_speech,
)
shown(m.OtherOverdue, on_clock=lambda *_: tr("the reply timeout"))
