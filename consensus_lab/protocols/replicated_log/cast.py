"""The cast of any replicated log.

It has servers s1, s2 ... of one class, and clients c1, c2 ... that submit commands.
"""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, ClassVar

from consensus_lab.kernel import Address, Cast, Decision, Links, Process, View
from consensus_lab.kernel.cast import non_defaults, numbered, refuse_unless
from consensus_lab.kernel.service import Asked, Service, Waiting
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.replicated_log.application import is_well_formed, server_of
from consensus_lab.protocols.replicated_log.board import holds
from consensus_lab.protocols.replicated_log.client import (
    Client,
    Confirmation,
    NewCommand,
    Submitted,
)
from consensus_lab.protocols.replicated_log.invariants import (
    EVENTUALLY,
    INVARIANTS,
    Deliveries,
)
from consensus_lab.protocols.replicated_log.messages import (
    Deliver,
    Install,
    Submit,
    name_of,
)

LETTERS = "abdefghijk"
"""The first letter of each client's commands, such as a1 and a2 for the first client.

The letter c is left out, because a command "c1" would look like a node.
"""


def cast(
    servers: int = 3,
    clients: int = 2,
    *,
    commands: int = 1,
    compact_every: int = 0,
    first: int = 1,
    odd: bool = False,
    padded: bool = False,
    server: type[Process] | None = None,
) -> Cast:
    """Servers of the class `server`, by default the library's Multi-Paxos, and clients
    with so many `commands` each. Raises ValueError for numbers that are not allowed.

    c1 repeats a command until it is confirmed; other clients try again with a new one.
    - `compact_every`: s1 gets `Compact` after so many entries, s2 after one more, etc.
    - `first`: the number in the address of the first server.
    - `odd`: c1 begins with commands of unusual bytes, which a log may mishandle.
    - `padded`: each snapshot begins with padding that grows with the log. This exposes
      a log that joins pieces of two different snapshots.
    """
    parameters = non_defaults(cast, locals())
    server_names = numbered("servers", "s", servers, least=2, first=first)
    client_names = numbered("clients", "c", clients, least=0)
    _refuse_wrong_numbers(clients, commands, compact_every, odd=odd)

    log = server or _default_log()
    processes: dict[Address, Process] = {}
    for index, name in enumerate(server_names):
        # Each server gets another interval, so that the snapshots differ. 0 is never.
        own_interval = compact_every + index if compact_every else 0
        processes[name] = server_of(log, name, server_names, own_interval, padded)
    for name, letter in zip(client_names, LETTERS, strict=False):
        is_first = name == client_names[0]
        prefix = "" if odd and is_first else letter  # "" asks for the odd commands.
        processes[name] = Client(server_names, prefix, repeats=is_first)
    requests = tuple((name, NewCommand()) for name in client_names * commands)
    return Cast(
        "replicated-log",
        processes,
        requests,
        INVARIANTS,
        links=Links.FIFO,
        parameters=parameters,
        eventually=EVENTUALLY,
        clients=client_names,
        service=Log(),
    )


def _refuse_wrong_numbers(
    clients: int, commands: int, compact_every: int, *, odd: bool
) -> None:
    """Raise ValueError for parameters of `cast` that are not allowed.

    Each client needs a letter for its commands. `odd` asks for unusual bytes in them.
    """
    refuse_unless(
        clients <= len(LETTERS), f"clients must be 0 to {len(LETTERS)}, not {clients}"
    )
    refuse_unless(
        0 <= commands <= 100,
        f"commands must be 0 to 100 for each client, not {commands}",
    )
    refuse_unless(
        compact_every >= 0,
        f"compact_every must be 0 (never) or more entries, not {compact_every}",
    )
    refuse_unless(
        not (odd and compact_every),
        "odd commands do not fit into a snapshot: leave out compact_every",
    )


def _default_log() -> type[Process]:
    """Return the server class of the first protocol that offers a replicated log.

    It is looked up in the protocols' descriptors (their files protocol.toml), because
    this shared package must not import any particular protocol.
    """
    # Imported here, because a server or a student's log needs only the messages.
    from consensus_lab.plugins.descriptor import first_with

    subject = first_with(lambda subject: subject.log, "a replicated log")
    log: type[Process] = subject.code(subject.log)
    return log


def plays(kind: type[Process]) -> bool:
    """Whether a class is a log's server: any `Process` with a rule for `Submit`."""
    return kind.hears(Submit)


# -- the log as a service --

COLUMNS = 8
"""`Log.drawing` shows this many indexes, ending at the one where two logs differ."""


@dataclass(frozen=True)
class Log(Service):
    """Clients submit commands, and servers answer by delivering them."""

    counts_repeats: ClassVar[bool] = True  # InOrder forbids delivering an entry twice
    # Once violated, these stay violated, so the fuzzer checks them only at a run's end.
    lasting: ClassVar[tuple[str, ...]] = tuple(claim.name for claim in INVARIANTS)

    def request(self, cast: Cast, number: int, below: Callable[[int], int]) -> Asked:
        """Let a random client submit a command. `below(n)` draws from 0 to n - 1."""
        if not cast.clients:
            return ()
        client = cast.clients[below(len(cast.clients))]
        return ((client, NewCommand()),)

    def is_answer(self, decision: Decision) -> bool:
        return type(decision.value) in (Deliver, Install)

    def waiting(self, view: View, asked: Asked) -> tuple[Waiting, ...]:
        """The clients whose latest announcement is that they have submitted a command.

        The fuzzer asks this often, so the decisions are read from the end, and only
        until each client has been seen.
        """
        clients = view.cast.clients
        latest: dict[Address, Any] = {}  # each client's last announcement, of any class
        for node, event in reversed(view.decisions):
            # A plain Submit is part of a burst of commands, for which nobody waits.
            if node in clients and node not in latest and type(event) is not Submit:
                latest[node] = event
                if len(latest) == len(clients):
                    break
        return tuple(
            Waiting(client, Submit(latest[client].command))
            for client in clients
            if isinstance(latest.get(client), Submitted)
        )

    def say(self, said: object) -> str:
        """Write a request or an answer briefly for a report: ``Deliver(3, a1)``."""
        if isinstance(said, Submit):
            kilobytes = len(said.command) // 1000
            size = f", {kilobytes} kB" if kilobytes else ""
            return f"Submit({name_of(said.command)}{size})"
        if isinstance(said, Submitted):
            return name_of(said.command)
        if isinstance(said, Confirmation):
            return f"Confirmation({name_of(said.command)})"
        if isinstance(said, Deliver) and is_well_formed(said):
            return f"Deliver({said.index}, {name_of(said.command)})"
        if isinstance(said, Install):
            return f"Install({said.index})"
        return super().say(said)

    def disputed(self, view: View) -> list[bytes]:
        """The different commands that two servers have delivered at one index."""
        conflict = Deliveries(view.decisions).conflict
        if conflict is None:
            return []
        logs = (conflict.first, conflict.second)
        commands = [log.commands[conflict.at - 1] for log in logs]  # indexes start at 1
        return [command for command in commands if command]

    def holds(
        self, view: View, server: Address, state: dict[str, Any], answer: Deliver
    ) -> bool:
        """Whether a server's fields have the delivered command at its index."""
        return holds(view, server, state, answer)

    def drawing(self, view: View) -> list[str]:
        """The two logs that differ, with a mark under the index at which they do.

        For example::

            index   1   2
            s1      a1  a2
            s2 #2   a1  b1
                        ^^
        """
        conflict = Deliveries(view.decisions).conflict
        if conflict is None:
            return []
        indexes = range(max(1, conflict.at - COLUMNS + 1), conflict.at + 1)
        logs = (conflict.first, conflict.second)
        # The labels are not translated, so the columns line up in every language.
        labels = ["index"]
        rows = [[str(index) for index in indexes]]
        for log in logs:
            # `number` counts the server's starts, so "s2 #2" is s2 after one restart.
            start_label = f" #{log.number}" if log.number > 1 else ""
            labels.append(log.server + start_label)
            rows.append([name_of(log.commands[index - 1]) for index in indexes])
        lines = _with_last_column_marked(labels, rows)
        if any(log.number > 1 for log in logs):
            lines.append(tr("(#2 is a server's second start, and so on)"))
        return lines


def _with_last_column_marked(labels: list[str], rows: list[list[str]]) -> list[str]:
    """The lines of a table with a label before each row, and a mark below its end."""
    widest_cell = max(len(cell) for row in rows for cell in row)
    widest_label = max(map(len, labels))
    empty_cells = [""] * (len(rows[0]) - 1)
    row_with_mark = [*empty_cells, "^" * widest_cell]
    lines = []
    for label, row in zip([*labels, ""], [*rows, row_with_mark], strict=True):
        cells = "".join(cell.ljust(widest_cell + 2) for cell in row)
        lines.append(f"{label.ljust(widest_label)}   {cells}".rstrip())
    return lines
