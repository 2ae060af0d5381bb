"""How pictures show the messages and timers of the replicas.

A `token` travels along a message's line, and `speech` is what its sender would say.
"""

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.labels import shown
from consensus_lab.presentation.picture import Chip, Tone, tone_of
from consensus_lab.protocols.clocks import messages as m


def sign_of(command: m.Deposit | m.Double) -> str:
    """Write a command as arithmetic does."""
    return (
        "\N{MULTIPLICATION SIGN}2"
        if isinstance(command, m.Double)
        else m.in_short(command)
    )


def _in_words(command: m.Deposit | m.Double) -> str:
    if isinstance(command, m.Deposit):
        return tr("Add {amount}.", amount=command.amount)
    return tr("Double the balance.")


def _stamped_token(stamped: m.Stamped) -> Chip:
    time = tr("time {time}:", time=stamped.time)
    return Chip(
        sign_of(stamped.command), look="hollow", label=time, label_topic="stamp"
    )


def _stamped_speech(stamped: m.Stamped) -> str:
    command = _in_words(stamped.command)
    return tr("{command} My clock shows {time}.", command=command, time=stamped.time)


shown(
    m.Deposit,
    m.Double,
    token=lambda command: Chip(sign_of(command)),
    speech=_in_words,
)
shown(
    m.Stamped,
    on_arrow=lambda stamped: f"Stamped {m.with_stamp(stamped)}",
    token=_stamped_token,
    speech=_stamped_speech,
)
shown(
    m.Reached,
    token=lambda reached: Chip(tr("clock {time}", time=reached.time), "grey"),
    speech=lambda reached: tr(
        "My clock shows {time}. Don't wait for older commands from me.",
        time=reached.time,
    ),
)
