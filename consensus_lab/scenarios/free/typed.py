"""What a typed line asks of a node: a value for Paxos, ``set x 5`` for a store, a command of ZooKeeper's shell.

Any protocol, also a user's own, takes a message as a scenario writes it: ``Propose(pizza)``.
"""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import fields, is_dataclass, replace
from typing import Any

from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.notation import render
from consensus_lab.language.sentences import tr
from consensus_lab.language.typed_text import plain
from consensus_lab.scenarios.catalogue import words_of
from consensus_lab.scenarios.descriptor import PARTS, descriptor_of, expression
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.sim import Submit, World, WorldStep
from consensus_lab.sim.reading import BadChoice, read_choice

LONGEST = 200
LONGEST_VALUE = 16
"""Characters of a line, and of a value, which must fit into a box of the picture."""
MESSAGE = re.compile(r"[A-Z]\w*\(.*")


def _forms(cast: Cast) -> Mapping[str, tuple[str, str]]:
    return descriptor_of(cast).typed or {}


def examples(cast: Cast) -> tuple[str, ...]:
    """Lines that can be typed. There are none for a protocol whose requests carry no value."""
    own = descriptor_of(cast)
    if own.commands or own.typed is not None:
        return own.commands or tuple(_forms(cast))
    return tuple(dict.fromkeys(render(request) for _, request in cast.requests))[:2]


def examples_in(world: World) -> tuple[str, ...]:
    """The `examples`, and last the deletion of the first node in line, such as a lock holder's, whose name is long."""
    nodes = getattr(getattr(world.processes.get("zk"), "view", None), "nodes", ())
    line = sorted((number[0], node.path) for node in nodes if (number := re.search(r"\d{10}$", node.path)))
    return (*examples(world.cast), *(f"delete {path}" for _, path in line[:1]))


def receivers(world: World) -> list[Address]:
    """The nodes that take typed requests, also those that are down."""
    cast = world.cast
    if not examples(cast):
        return list(cast.addresses) if cast.source and descriptor_of(cast).typed is None else []
    if descriptor_of(cast).commands:
        return [node for node, process in cast.processes.items() if process.role == "client"]
    words, names = words_of(cast), (message.partition("(")[0] for _, message in _forms(cast).values())
    kinds = [words[name] for name in names if name in words] or [type(request) for _, request in cast.requests]
    return [node for node, process in cast.processes.items() if any(map(process.hears, kinds))]


def cleaned(text: str) -> str:
    """The line with plain signs. Raises BadInput if it is too long, or has characters that cannot be shown."""
    if len(text) > LONGEST or not plain(text).isprintable():
        raise BadInput(tr("Type one line of at most {most} characters.", most=LONGEST))
    return plain(text)


def request_of(text: str, node: Address, world: World, steps: Sequence[WorldStep]) -> Submit:
    """What this line asks of the node, after these steps. Raises BadInput, and Impossible if the node is down."""
    text, cast = cleaned(text), world.cast
    if not MESSAGE.fullmatch(text):
        if (own := descriptor_of(cast)).read_command:
            return Submit(node, own.code(own.read_command)(text))
        text = _written_out(text, node, world, steps)
    try:
        choice = read_choice(f"submit {node} {text}", world, words_of(cast))
    except BadChoice as error:
        raise BadInput(str(error)) from None
    assert isinstance(choice, Submit)
    return choice


def _written_out(text: str, node: Address, world: World, steps: Sequence[WorldStep]) -> str:
    """The message for a line. In ZAB each server has one client, and no two requests have the same number."""
    cast = world.cast
    made = [step.choice.request for step in steps if isinstance(step.choice, Submit)]
    made += [request for _, request in world.requests]
    cxid = 1 + max((getattr(request, "cxid", 0) for request in made), default=0)
    for pattern, message in _forms(cast).values():
        if found := re.fullmatch(expression(pattern), text, re.IGNORECASE):
            parts = zip(re.findall("|".join(PARTS), pattern), found.groups(), strict=True)
            values = [int(part) if kind == "NUMBER" else render(_short(part)) for kind, part in parts]
            return message.format(*values, session=cast.addresses.index(node) + 1, cxid=cxid, number=len(made) + 1)
    if text and not _forms(cast) and examples(cast) and (like := _with_value(cast.requests[0][1], text)):
        return render(like)
    if not examples(cast):
        raise BadInput(tr("The requests of this protocol carry no value."))
    raise BadInput(tr("That is no request here. Try: {examples}", examples=" · ".join(examples(cast))))


def _short(value: str) -> str:
    if len(value) > LONGEST_VALUE:
        raise BadInput(tr("A value has at most {most} characters, so that it fits on the board.", most=LONGEST_VALUE))
    return value


def _with_value(request: Any, text: str) -> Any:
    """A request of a user's protocol with this value, if it has just one field and the value fits that."""
    names = [field.name for field in fields(request)] if is_dataclass(type(request)) else []
    kind = type(getattr(request, names[0])) if len(names) == 1 else None
    if kind is str or (kind is int and re.fullmatch(PARTS["NUMBER"], text)):
        return replace(request, **{names[0]: kind(_short(text))})
    return None
