"""What a viewer can ask of a run besides the requests of its cast. The screen and the site offer the same."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any

from consensus_lab.kernel import Address
from consensus_lab.sim import Impossible, Submit, World, WorldStep
from consensus_lab.sim.reading import BadChoice, read_choice

ALWAYS = {
    ("ping", "caller"): ("Book(A1)", "Book(A2)"),
    ("copies", ""): ("Write(green)", "Read()"),
    ("clocks", ""): ("Deposit(10)", "Double()"),
    ("paxos", "proposer"): ("Propose(green)",),
    ("multi-paxos", "client"): ("Call(Add(key=x, amount=1))", "Call(Get(key=x))"),
    ("zab", ""): ("WriteRequest(session=1, cxid={number}, operation=Increment(1))",),
    ("zookeeper", "client"): (
        "Create('/new')",
        "Create('/mine', mode=CreateMode.EPHEMERAL)",
        "GetChildren('/', watch=True)",
        "SetData('/new', b'red')",
        "Delete('/new')",
        "CloseSession()",
    ),
}
"""What can always be asked, by protocol and by role or name (empty: any node). `number` counts the run's requests.

A run of a commit protocol decides one transaction, and an election has no clients. So they have no entry.
"""
MOST_REQUESTS = 4
"""Of the story's own requests, for each node."""


def requests_for(world: World, story: Sequence[WorldStep], taken: Sequence[WorldStep], words: Any) -> list[Submit]:
    """Node by node: the story's requests that are not among the steps taken, and then fresh ones."""
    made = [step.choice for step in taken if isinstance(step.choice, Submit)]
    scripted = [step.choice for step in story if isinstance(step.choice, Submit)]
    left = list(scripted)
    for each in made:
        if each in left:
            left.remove(each)
    numbered = [each.request for each in (*scripted, *made) if {"cxid", "operation"} <= set(dir(each.request))]
    found: list[Submit] = []
    for address in world.processes:
        own = [each for each in left if each.to == address][:MOST_REQUESTS]
        if numbered:  # one more write for ZAB, of the story's kind, under a number that no other has
            fresh = replace(numbered[0], cxid=max(each.cxid for each in numbered) + 1)
            found += own or [Submit(address, fresh)]
        else:
            found += [*own, *_fresh(world, address, len(made) + 1, words)]
    return list(dict.fromkeys(found))


def _fresh(world: World, address: Address, number: int, words: Any) -> Iterator[Submit]:
    protocol, process = world.cast.protocol, world.processes[address]
    if getattr(process, "recipe", None) is not None:
        return  # its recipe makes its calls
    for text in ALWAYS.get((protocol, process.role or address)) or ALWAYS.get((protocol, ""), ()):
        with suppress(BadChoice, Impossible):  # the node is paused, or a user's cast has other messages
            choice = read_choice(f"submit {address} {text.format(number=number)}", world, words)
            if isinstance(choice, Submit):
                yield choice
