"""What a node did in one step, and how that compares with the demands of a check (see `due`).

Both the sentence of a failure and its picture are made from this comparison. It never decides a verdict.
"""

from collections.abc import Iterator, Sequence
from itertools import groupby
from typing import Any, NamedTuple

from consensus_lab.grading.promises.due import Demand, DemandKind, matches
from consensus_lab.kernel import Address
from consensus_lab.kernel.context import Append, Decide, Effect, Force, Send, SetTimer


class Deed(NamedTuple):
    """An effect of a rule. A broadcast is one deed."""

    kind: DemandKind
    value: Any
    effect: Effect
    to: tuple[Address, ...] = ()


def deeds_of(effects: Sequence[Effect]) -> list[Deed]:
    deeds: list[Deed] = []
    for _, group in groupby(effects, key=lambda effect: [effect.message] if isinstance(effect, Send) else id(effect)):
        equal_effects = list(group)
        first = equal_effects[0]
        match first:
            case Send(_, message):
                receivers = tuple(str(effect.to) for effect in equal_effects if isinstance(effect, Send))
                deeds.append(Deed("sends", message, first, receivers))
            case Force(record) | Append(record):
                deeds.append(Deed("writes", record, first))
            case Decide(value):
                deeds.append(Deed("decides", value, first))
            case SetTimer():
                deeds.append(Deed("sets", first.timer, first))
    return deeds


def does_all_that_is_due(deeds: Sequence[Deed], demands: Sequence[Demand]) -> bool:
    """Whether every demanded message, record and decision is among these deeds."""
    for demand in demands:
        if demand.mode != "must" or demand.kind not in ("sends", "writes", "decides"):
            continue
        fitting = [deed for deed in deeds if deed.kind == demand.kind and matches(demand.what, deed.value)]
        if demand.kind == "sends":
            reached = {node for deed in fitting for node in deed.to}
            if not reached.issuperset(demand.detail):
                return False
        elif not fitting:
            return False
    return True


class Extra(NamedTuple):
    """A deed, or a part of a broadcast, that a demand made with `due.nothing_else` excludes."""

    deed: Deed
    to: Address  # the receiver of a message, or ""
    is_repeat: bool  # True if the deed is right in itself, but the node has done it before in this step


def extras_among(deeds: Sequence[Deed], demands: Sequence[Demand]) -> list[Extra]:
    """What the node has done beyond the demands, in order.

    Some checks tolerate a repeated deed, so repeats are returned only if nothing else is extra.
    """
    extras = list(_all_extras(deeds, demands))
    return [extra for extra in extras if not extra.is_repeat] or extras


def _all_extras(deeds: Sequence[Deed], demands: Sequence[Demand]) -> Iterator[Extra]:
    limits = [demand for demand in demands if demand.mode == "only"]
    used: set[tuple[int, Address]] = set()  # A demand, known by its index, allows one deed for each of its receivers.
    for deed in deeds:
        if not any(limit.kind == deed.kind and matches(limit.what, deed.value) for limit in limits):
            continue
        if any(ban.mode == "never" and ban.kind == deed.kind and matches(ban.what, deed.value) for ban in demands):
            continue  # This deed is forbidden in any case, and not only as an addition.
        for receiver in deed.to or ("",):
            allowing = [(index, receiver) for index, demand in enumerate(demands) if _allows(demand, deed, receiver)]
            unused = [allowance for allowance in allowing if allowance not in used]
            if unused:
                used.add(unused[0])
            else:
                yield Extra(deed, receiver, is_repeat=bool(allowing))


def _allows(demand: Demand, deed: Deed, receiver: Address) -> bool:
    if demand.mode not in ("must", "may") or demand.kind != deed.kind:
        return False
    return matches(demand.what, deed.value) and (deed.kind != "sends" or receiver in demand.detail)
