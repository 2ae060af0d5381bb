"""The cast of any replicated log: servers s1, s2 ... of one class, and clients c1, c2 ... that submit commands."""

from __future__ import annotations

from consensus_lab.kernel import Address, Cast, Links, Process
from consensus_lab.kernel.cast import non_defaults, numbered, refuse_unless
from consensus_lab.protocols.replicated_log.application import server_of
from consensus_lab.protocols.replicated_log.client import Client, NewCommand
from consensus_lab.protocols.replicated_log.invariants import EVENTUALLY, INVARIANTS
from consensus_lab.protocols.replicated_log.messages import Submit
from consensus_lab.protocols.replicated_log.multi_paxos import MultiPaxos
from consensus_lab.protocols.replicated_log.service import Log

NAME = "replicated-log"
LETTERS = "abdefghijk"
"""With which the commands of each client begin. c1 would look like a client."""


def cast(
    servers: int = 3,
    clients: int = 2,
    *,
    commands: int = 1,
    compact_every: int = 0,
    first: int = 1,
    odd: bool = False,
    server: type[Process] | None = None,
) -> Cast:
    """Servers of the class `server`, by default the library's Multi-Paxos, and clients with so many `commands` each.

    c1 repeats a command until it is confirmed; the other clients try again with a new one. With `compact_every`, s1
    gets `Compact` after every so many entries, s2 after one more, and so on, so that their snapshots differ.
    Raises ValueError for numbers that are not allowed.
    `first` is the number in the address of the first server. With `odd`, c1's commands are unusual bytes.
    """
    parameters = non_defaults(cast, locals())
    names, users = numbered("servers", "s", servers, least=2, first=first), numbered("clients", "c", clients, least=0)
    refuse_unless(clients <= len(LETTERS), f"clients must be 0 to {len(LETTERS)}, not {clients}")
    refuse_unless(0 <= commands <= 100, f"commands must be 0 to 100 for each client, not {commands}")
    refuse_unless(compact_every >= 0, f"compact_every must be 0 (never) or more entries, not {compact_every}")
    refuse_unless(not (odd and compact_every), "odd commands do not fit into a snapshot: leave out compact_every")
    processes: dict[Address, Process] = {
        name: server_of(server or MultiPaxos, name, names, compact_every and compact_every + place)
        for place, name in enumerate(names)
    }
    for user, letter in zip(users, LETTERS, strict=False):
        processes[user] = Client(names, "" if odd and user == users[0] else letter, user == users[0])
    requests = tuple((user, NewCommand()) for user in users * commands)
    return Cast(
        NAME,
        processes,
        requests,
        INVARIANTS,
        Links.FIFO,
        parameters,
        eventually=EVENTUALLY,
        clients=users,
        service=Log(),
    )


def plays(kind: type[Process]) -> bool:
    """Whether a class is a server of a log. Any `Process` with a rule for `Submit` is one."""
    return kind.hears(Submit)
