"""A cast in which only one node runs its rules. All others are stand-ins, which just pass on the messages of a test.

The grader tests a rule in this way (`grading.promises.single_node`), and its trace must open on the screen like any
other. So every cast takes two more parameters: ``alone=a1`` names the node, and ``given`` holds fields that it starts
with.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Any, ClassVar

from consensus_lab.kernel import CLIENT, Address, Cast, Context, Process
from consensus_lab.kernel.cast import quoted, refuse_unless, unquoted
from consensus_lab.kernel.notation import Vocabulary, parse, render

ALONE = "alone"
GIVEN = "given"


@dataclass
class StandIn(Process):
    """Sends each message that is submitted to it on to `node`, and ignores all others."""

    role: ClassVar[str] = "stand-in"

    node: Address

    def receive(self, message: Any, ctx: Context) -> bool:
        """Pass on a message that the test has submitted. Return whether the message was handled."""
        if ctx.sender == CLIENT:
            ctx.send(self.node, message)
        return ctx.sender == CLIENT

    @classmethod
    def hears(cls, kind: type) -> bool:
        """Say that there is a rule for every class of messages, because a test may submit any."""
        return True


def with_stand_ins(cast: Cast, node: Address, given: Mapping[str, Any]) -> Cast:
    """The cast with stand-ins for all but this node. It has no invariants, because stand-ins follow no rules.

    The node starts with the `given` values in its fields. Raises ValueError for a node or a field that does not exist.
    """
    refuse_unless(node in cast.processes, f"{ALONE} names {node}; the nodes are {', '.join(cast.processes)}")
    process = cast.fresh(node)
    addresses = list(cast.processes)
    for name, value in given.items():
        refuse_unless(name in vars(process), f"{node} has no field {name}")
        # A test may give a field such as `coordinator` a new address. We then rename the stand-in that had the old
        # address, so that the node's messages still have a receiver.
        old_value = getattr(process, name)
        may_be_new_address = isinstance(value, str) and value not in addresses
        if may_be_new_address and old_value != node:  # the tested node itself is never renamed
            addresses = [value if address == old_value else address for address in addresses]
        setattr(process, name, value)

    processes = {address: process if address == node else StandIn(node) for address in addresses}
    parameters = {**cast.parameters, ALONE: node}
    if given:
        parameters[GIVEN] = quoted(render(dict(given)))
    return replace(cast, processes=processes, requests=(), invariants=(), eventually=(), parameters=parameters)


def read_given(text: str, words: Vocabulary) -> Mapping[str, Any]:
    """The fields in the parameter `given`. Raises ValueError."""
    given: Mapping[str, Any] = parse(unquoted(text), words) if text else {}
    refuse_unless(isinstance(given, dict), f"{GIVEN} is written {{FIELD: VALUE}}")
    return given
