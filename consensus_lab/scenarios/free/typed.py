"""What a typed line asks of a node: a value for Paxos, ``set x 5`` for a store, a command of ZooKeeper's shell.

Any protocol, also a user's own, takes a message as a scenario writes it: ``Propose(pizza)``.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import fields, is_dataclass, replace
from typing import Any

from consensus_lab.kernel import Address, Cast
from consensus_lab.kernel.notation import render
from consensus_lab.kernel.typed_text import plain
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.catalogue import words_of
from consensus_lab.scenarios.user_files import BadInput
from consensus_lab.sim import Submit, World, WorldStep
from consensus_lab.sim.reading import BadChoice, read_choice

LONGEST = 200
LONGEST_VALUE = 16
"""Characters of a line, and of a value, which must fit into a box of the picture."""
WRITE = "WriteRequest(session={session}, cxid={cxid}, operation=%s)"
READ = "ReadRequest(session={session}, cxid={cxid}, query=%s)"
SYNC = ("sync", "SyncRequest(session={session}, cxid={cxid})")
FORMS = {
    "ping": {"A2": ("VALUE", "Book({0})")},
    "copies": {"read": ("read|get", "Read()"), "pizza": ("(?:write |set )?VALUE", "Write({0})")},
    "clocks": {"deposit 20": ("(?:deposit |add )?NUMBER", "Deposit({0})"), "double": ("double", "Double()")},
    "voting": {"pizza": ("(?:propose )?VALUE", "Propose({0})")},
    "paxos": {"pizza": ("(?:propose )?VALUE", "Propose({0})")},
    "multi-paxos": {
        "add x 5": ("add WORD NUMBER", "Call(Add({0}, {1}))"),
        "get x": ("(?:get|read) WORD", "Call(Get({0}))"),
        "set x 7": ("(?:set|put) WORD NUMBER", "Call(Put({0}, {1}))"),
        "set y pizza": ("(?:set|put) WORD VALUE", "Call(Put({0}, {1}))"),
    },
    "zab": {
        "add 5": ("(?:add |write )?NUMBER", WRITE % "Increment({0})"),
        "read": ("read|get", READ % "Total"),
        "sync": SYNC,
    },
    "zab map": {
        "set x pizza": ("(?:set|put) WORD VALUE", WRITE % "Put({0}, {1})"),
        "get x": ("(?:get|read) WORD", READ % "Get({0})"),
        "sync": SYNC,
    },
    "zab words": {"pizza": ("VALUE", WRITE % "Ask({0})")},
}
"""By protocol and by an example: the pattern of a line, and the message that it stands for."""
PARTS = {"VALUE": "(.+)", "WORD": r"(\S+)", "NUMBER": "(-?[0-9]{1,9})"}
COMMANDS = ("create -e /a hi", "set /a ho", "get -w /a", "ls -w /", "delete /a", "close")
WITHOUT_VALUES = ("transactions", "two-phase-commit", "three-phase-commit", "election")
MESSAGE = re.compile(r"[A-Z]\w*\(.*")


def _forms(cast: Cast) -> dict[str, tuple[str, str]]:
    of_application = FORMS.get(f"{cast.protocol} {cast.parameters.get('application')}")
    return {} if cast.source else of_application or FORMS.get(cast.protocol, {})


def examples(cast: Cast) -> tuple[str, ...]:
    """Lines that can be typed. There are none for a protocol whose requests carry no value."""
    if not cast.source and cast.protocol in ("zookeeper", *WITHOUT_VALUES):
        return COMMANDS if cast.protocol == "zookeeper" else ()
    return tuple(_forms(cast)) or tuple(dict.fromkeys(render(request) for _, request in cast.requests))[:2]


def examples_in(world: World) -> tuple[str, ...]:
    """The `examples`, and last the deletion of the first node in line, such as a lock holder's, whose name is long."""
    nodes = getattr(getattr(world.processes.get("zk"), "view", None), "nodes", ())
    line = sorted((number[0], node.path) for node in nodes if (number := re.search(r"\d{10}$", node.path)))
    return (*examples(world.cast), *(f"delete {path}" for _, path in line[:1]))


def receivers(world: World) -> list[Address]:
    """The nodes that take typed requests, also those that are down."""
    cast = world.cast
    if not examples(cast):
        return list(cast.addresses) if cast.source else []
    if cast.protocol == "zookeeper":
        return [node for node, process in cast.processes.items() if process.role == "client"]
    kinds = [words_of(cast)[message.partition("(")[0]] for _, message in _forms(cast).values()]
    kinds = kinds or [type(request) for _, request in cast.requests]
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
        if cast.protocol == "zookeeper":
            from consensus_lab.scenarios.free.shell_commands import request_for  # it loads ZooKeeper

            return Submit(node, request_for(text))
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
        if found := re.fullmatch(re.sub("[A-Z]+", lambda part: PARTS[part[0]], pattern), text, re.IGNORECASE):
            parts = zip(re.findall("[A-Z]+", pattern), found.groups(), strict=True)
            values = [int(part) if kind == "NUMBER" else render(_short(part)) for kind, part in parts]
            return message.format(*values, session=cast.addresses.index(node) + 1, cxid=cxid)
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
