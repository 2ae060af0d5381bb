"""A replicated log as a service: how new requests are made, what an answer is, and how a contradiction is drawn."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, ClassVar

from consensus_lab.kernel import Address, Cast, Decision, View
from consensus_lab.kernel.service import Asked, Service, Waiting
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.replicated_log.application import is_well_formed
from consensus_lab.protocols.replicated_log.client import Confirmation, NewCommand, Submitted
from consensus_lab.protocols.replicated_log.deliveries import Deliveries, Life, name_of
from consensus_lab.protocols.replicated_log.invariants import INVARIANTS
from consensus_lab.protocols.replicated_log.messages import Deliver, Install, Submit

COLUMNS = 8
"""So many indexes are drawn, up to the one with the contradiction."""


@dataclass(frozen=True)
class Log(Service):
    """Clients submit commands, and servers answer by delivering them."""

    lasting: ClassVar[tuple[str, ...]] = tuple(each.name for each in INVARIANTS)

    def request(self, cast: Cast, number: int, below: Callable[[int], int]) -> Asked:
        return ((cast.clients[below(len(cast.clients))], NewCommand()),) if cast.clients else ()

    def is_answer(self, decision: Decision) -> bool:
        return type(decision.value) in (Deliver, Install)

    def waiting(self, view: View, asked: Asked) -> tuple[Waiting, ...]:
        """The fuzzer asks this often, so only the last word of each client is looked for."""
        clients = view.cast.clients
        last: dict[Address, Any] = {}
        for node, event in reversed(view.decisions):
            if node in clients and node not in last and type(event) is not Submit:
                last[node] = event
                if len(last) == len(clients):
                    break
        waits = (client for client in clients if isinstance(last.get(client), Submitted))
        return tuple(Waiting(client, Submit(last[client].command)) for client in waits)

    def say(self, said: Any) -> str:
        if isinstance(said, Submit):
            return f"Submit({name_of(said.command)})"
        if isinstance(said, Submitted):
            return name_of(said.command)
        if isinstance(said, Confirmation):
            return f"Confirmation({name_of(said.command)})"
        if isinstance(said, Deliver) and is_well_formed(said):
            return f"Deliver({said.index}, {name_of(said.command)})"
        return f"Install({said.index})" if isinstance(said, Install) else super().say(said)

    def disputed(self, view: View) -> list[bytes]:
        """The two commands at one index."""
        conflict = Deliveries(view.decisions).conflict
        if conflict is None:
            return []
        return list(filter(None, (life.commands[conflict.at - 1] for life in (conflict.first, conflict.second))))

    def drawing(self, view: View) -> list[str]:
        """The two logs that differ, one below the other, with a mark under the index."""
        conflict = Deliveries(view.decisions).conflict
        if conflict is None:
            return []
        indexes = range(max(1, conflict.at - COLUMNS + 1), conflict.at + 1)
        rows = [[str(index) for index in indexes]]
        rows += [[name_of(life.commands[index - 1]) for index in indexes] for life in (conflict.first, conflict.second)]
        width = max(len(cell) for row in rows for cell in row) + 2
        rows.append([""] * (len(indexes) - 1) + ["^" * (width - 2)])
        heads = ["index", _title(conflict.first), _title(conflict.second), ""]
        cells = ["".join(cell.ljust(width) for cell in row) for row in rows]
        lines = [f"{head.ljust(max(map(len, heads)))}   {row}".rstrip() for head, row in zip(heads, cells, strict=True)]
        has_restarted = max(conflict.first.number, conflict.second.number) > 1
        return lines + [tr("(#2 is a server's second start, and so on)")] * has_restarted


def _title(life: Life) -> str:
    """Only names and numbers, so that the columns meet in every language: ``s1``, and ``s1 #2`` after a restart."""
    return life.server if life.number == 1 else f"{life.server} #{life.number}"
