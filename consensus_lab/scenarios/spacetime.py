"""A trace as a space-time diagram: lanes, a row for each step, and arrows from sending to receiving.

The screen and the site's player both draw what is computed here.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

from consensus_lab.kernel import Address
from consensus_lab.kernel.display import key_facts
from consensus_lab.sim import Deliver, World, WorldStep
from consensus_lab.sim.network import Envelope


@dataclass(slots=True)
class Arrow:
    """One message, from the row in which it was sent to the row in which it arrived or was lost."""

    serial: int
    sender: Address
    to: Address
    label: str
    sent: int  # row
    ended: int | None = None  # row; None while it is in flight
    lost: bool = False
    facts: str = ""  # the key fields of the message in short, such as its ballot


class Row(NamedTuple):
    """One step in the diagram."""

    actor: Address | None  # the node whose lane it marks; None for events on links
    verb: str
    label: str  # the message, timer or request, by name; empty otherwise
    sent: tuple[Arrow, ...]
    ended: tuple[Arrow, ...]  # messages that arrived or were lost in this step
    facts: str = ""  # the key fields of what `label` names
    refused: bool = False  # whether the process refused the message


class SpaceTime:
    """The diagram, which grows with each step. For another branch, build a new one."""

    def __init__(self, lanes: Sequence[Address], start: World | None = None) -> None:
        self.lanes = tuple(lanes)
        self.rows: list[Row] = []
        self.arrows: list[Arrow] = []
        self._flying: dict[int, Arrow] = {}
        self._serial = 0  # the newest envelope that has an arrow
        # Messages that were sent at the start, before the first step, leave in row -1.
        for envelope in start.network.flight if start else ():
            self._depart(envelope, -1)
            self._serial = max(self._serial, envelope.serial)

    def add(self, step: WorldStep) -> Row:
        """Append the row of one step."""
        number = len(self.rows)
        flight = {envelope.serial: envelope for envelope in step.world.network.flight}
        ended = tuple(arrow for serial, arrow in self._flying.items() if serial not in flight)
        for arrow in ended:
            del self._flying[arrow.serial]
            arrow.ended, arrow.lost = number, not isinstance(step.choice, Deliver)
        sent = tuple(self._depart(envelope, number) for envelope in flight.values() if envelope.serial > self._serial)
        self._serial = max([self._serial, *flight])
        choice = step.choice
        named = next((getattr(choice, name) for name in ("message", "timer", "request") if hasattr(choice, name)), None)
        label, facts = ("", "") if named is None else (type(named).__name__, key_facts(named))
        row = Row(choice.actor, choice.verb, label, sent, ended, facts, bool(step.refusal))
        self.rows.append(row)
        return row

    def _depart(self, envelope: Envelope, row: int) -> Arrow:
        label, facts = type(envelope.message).__name__, key_facts(envelope.message)
        arrow = Arrow(envelope.serial, envelope.sender, envelope.to, label, row, facts=facts)
        self._flying[envelope.serial] = arrow
        self.arrows.append(arrow)
        return arrow
