"""The invariants and goals of a replicated log. They read only what servers announce and whether they lead."""

from __future__ import annotations

from consensus_lab.kernel import View, invariant
from consensus_lab.kernel.service import ANSWERED
from consensus_lab.protocols.replicated_log.deliveries import Deliveries, name_of


@invariant("InOrder", "after each start a server delivers the indexes 1, 2, 3 and so on, without a gap")
def in_order(view: View) -> str | None:
    """A snapshot counts as the delivery of all entries in it."""
    return Deliveries(view.decisions).disorder


@invariant("SameLog", "an index has the same command on all servers, for ever")
def same_log(view: View) -> str | None:
    """Deliveries before a crash count, too: a client may have relied on them."""
    conflict = Deliveries(view.decisions).conflict
    if conflict is None:
        return None
    index, first, second = conflict
    before, now = name_of(first.commands[index - 1]), name_of(second.commands[index - 1])
    return f"{second.server} delivers {now} at index {index}, where {first.server} has delivered {before}"


@invariant("OnlySubmitted", "every delivered command was submitted")
def only_submitted(view: View) -> str | None:
    """The protocol's own entries are delivered as None."""
    found = Deliveries(view.decisions)
    for index, life in enumerate(found.firsts, 1):
        if (command := life.commands[index - 1]) not in found.submitted:
            return f"{life.server} delivers {name_of(command)} at index {index}, which no client has submitted"
    return None


@invariant("CaughtUp", "every server that is up delivers all that any server has delivered")
def caught_up(view: View) -> str | None:
    """It must do so even if no further command comes."""
    found = Deliveries(view.decisions)
    for server in view.cast.servers:
        if (last := found.length_at(server)) < len(found.firsts) and server in view.processes:
            ahead = found.firsts[-1].server
            return f"{server} has delivered {last} of the {len(found.firsts)} entries that {ahead} has delivered"
    return None


@invariant("OneLeads", "in the end exactly one server says that it leads")
def one_leads(view: View) -> str | None:
    """A server leads if its `state` is called LEADING, or if its property `leads` says so."""
    up = view.processes
    leaders = [server for server in view.cast.servers if server in up and up[server].leads]
    if not leaders:
        return "no server has a state called LEADING, or a property leads that is true"
    return f"{leaders[0]} and {leaders[1]} both say that they lead" if len(leaders) > 1 else None


INVARIANTS = (in_order, same_log, only_submitted)
EVENTUALLY = (ANSWERED, caught_up, one_leads)
