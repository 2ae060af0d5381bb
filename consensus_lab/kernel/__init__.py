"""The kernel: the message bus that all protocols share, and the processes that talk to it.

The bus has two ends. At the sending end, a rule calls `send`, `reply` or `broadcast` on its `Context`, and its `Node`
holds the message until the records that it depends on are on disk. At the receiving end, `Node.handle` runs the rule
that is marked ``@upon`` the message's class. One of three carriers takes the message from one node to the other:

                                  +- the simulator   sim/network.py -+
    rule --> Context --> Node --> +- the checker     check/engine/  -+ --> Node --> rule
                                  +- TCP             net/tcp_bus.py -+

A rule cannot tell them apart. `tests/protocols/conformance/test_carriers.py` runs one protocol on all three.
ZooKeeper's servers use the TCP carrier's `net/host.py` too, but with Apache's wire format (`QuorumBus`).

Begin with `context.py`, `node.py` and `process.py`. In this example we play the carrier ourselves, and take a message
from one rule to another:

    >>> from consensus_lab.kernel import Node, Process, Start, message, upon
    >>> @message
    ... class Hello:
    ...     text: str
    >>> class Greeter(Process):
    ...     @upon(Start)
    ...     def greet(self, start, ctx):
    ...         ctx.send("bob", Hello("good morning"))
    >>> class Listener(Process):
    ...     @upon(Hello)
    ...     def listen(self, hello, ctx):
    ...         print(f"{ctx.me} receives {hello.text!r} from {ctx.sender}")
    >>> nodes = {"ann": Node("ann", Greeter()), "bob": Node("bob", Listener())}
    >>> requested, released = nodes["ann"].handle("ann", Start())
    >>> for send in released:
    ...     effects = nodes[send.to].handle("ann", send.message)  # this is the delivery
    bob receives 'good morning' from ann

The kernel itself has no network, clock, disk or protocol.
Invariants, the text notation and casts (the nodes of one run) are here, too, because protocols use them and may import
neither `sim` nor `check`. The names that a protocol needs are collected here, so a protocol module needs one import.
"""

from consensus_lab.kernel.cast import CLIENT, Cast, Links
from consensus_lab.kernel.context import (
    Append,
    CancelTimer,
    Context,
    Decide,
    Effect,
    Force,
    Note,
    Rule,
    Send,
    SetTimer,
)
from consensus_lab.kernel.cost import Cost
from consensus_lab.kernel.invariant import Decision, Invariant, View, Violation, ever_written, invariant, summary
from consensus_lab.kernel.message import Address, Disconnected, Recovered, Start, message
from consensus_lab.kernel.node import Node
from consensus_lab.kernel.process import Process, upon
from consensus_lab.kernel.recurrence import Recurrence
from consensus_lab.kernel.service import Service, Waiting

__all__ = [
    "CLIENT",
    "Address",
    "Append",
    "CancelTimer",
    "Cast",
    "Context",
    "Cost",
    "Decide",
    "Decision",
    "Disconnected",
    "Effect",
    "Force",
    "Invariant",
    "Links",
    "Node",
    "Note",
    "Process",
    "Recovered",
    "Recurrence",
    "Rule",
    "Send",
    "Service",
    "SetTimer",
    "Start",
    "View",
    "Violation",
    "Waiting",
    "ever_written",
    "invariant",
    "message",
    "summary",
    "upon",
]
