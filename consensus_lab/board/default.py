"""The board of a protocol that has none of its own: a table of the nodes by their key fields."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sized
from typing import Any

from consensus_lab.kernel import Address, Process, View
from consensus_lab.kernel.display import NOTHING, key_values, message_text
from consensus_lab.kernel.failure import leads
from consensus_lab.kernel.picture import Board, Chip, Column, Grid, tone_of
from consensus_lab.kernel.stored import logs_of
from consensus_lab.language.sentences import counted, tr

MOST_FIELDS = 4
LONGEST = 24
"""A collection whose text is longer is counted instead."""


def default_board(view: View) -> Board:
    """The most frequent role gives the rows, and its key fields the columns. The others have their first as a badge.

    Clients never get the rows, however many they are. The badge of a service's client is its last call or answer.
    """
    roles = {node: role_of(process) for node, process in view.cast.processes.items()}
    counts = Counter(roles[node] for node in view.cast.servers)
    usual = max(reversed(counts), key=lambda role: counts[role])
    rows = tuple(node for node, role in roles.items() if role == usual and node not in view.cast.clients)
    facts = {node: _facts(process) for node, process in view.processes.items()}
    names = dict.fromkeys(name for node in rows for name in _facts(view.cast.processes[node]))
    columns = {place: Column(Chip(name.replace("_", " "), "grey")) for place, name in enumerate(names)}
    cells = {
        (node, place): Chip(text, tone_of(text))
        for node in rows
        for place, name in enumerate(names)
        if (text := facts.get(node, {}).get(name, NOTHING)) != NOTHING
    }
    badges = {node: Chip() if node in rows else _badge(facts.get(node, {})) for node in roles}
    for node, value in dict(view.decisions).items():
        if node in rows:
            decided = message_text(value)
            columns[len(names)] = Column(Chip(tr("decided"), "grey"))
            cells[node, len(names)] = Chip(decided, tone_of(decided, "green"), "solid")
    if (service := view.cast.service) is not None:
        badges |= {node: Chip(service.say(decision)) for node, decision in view.decisions if node in view.cast.clients}
    # The only node of its role, such as a coordinator, may "lead" from the start so that faults can aim at it.
    fixed = [node for node, process in view.cast.processes.items() if counts[roles[node]] == 1 and leads(process)]
    badges |= {node: Chip(tr("★ leads")) for node, it in view.processes.items() if leads(it) and node not in fixed}
    column, stored = _stored(view, rows)
    if stored:
        columns[len(names) + 1] = column
        cells |= {(node, len(names) + 1): chip for node, chip in stored.items()}
    return Board(badges, Grid(rows, columns, cells))


def _stored(view: View, rows: tuple[Address, ...]) -> tuple[Column, dict[Address, Chip]]:
    """Each server's entry where the logs first differ, or else its last. Without a log, the end of its journal."""
    head = Chip(tr("its disk holds"), "grey")
    journals = {node: records for node in rows if (records := view.journal(node))}
    if not journals or not any((logs := logs_of(view, rows)).disk.values()):
        ends = {node: "… " * (len(records) > 1) + message_text(records[-1]) for node, records in journals.items()}
        return Column(head), {node: Chip(text, "grey") for node, text in ends.items()}
    differing, chips = logs.differing[:1], {}
    for node in filter(logs.of, rows):
        index = next((at for at in differing if at in logs.of(node)), max(logs.of(node)))
        chip = logs.chip(node, index)
        chips[node] = chip._replace(text=f"[{index}] {chip.text}{' …' * (index < max(logs.of(node)))}")
    return Column(Chip(logs.name, "grey"), Chip(tr("differ"), "amber") if differing else Chip()), chips


def role_of(process: Process) -> str:
    """How a picture names the part that a process plays."""
    return process.role or type(process).__name__


def _facts(process: Process) -> dict[str, str]:
    found = list(key_values(process).items())[:MOST_FIELDS]
    return {name: _short(text, vars(process).get(name)) for name, text in found}


def _short(text: str, value: Any) -> str:
    is_collection = isinstance(value, Sized) and not isinstance(value, str | bytes) and not hasattr(value, "_fields")
    return counted(len(value), "item") if is_collection and len(text) > LONGEST else text


def _badge(facts: dict[str, str]) -> Chip:
    for name, text in facts.items():
        if text != NOTHING:
            return Chip(text if name == "state" else f"{name.replace('_', ' ')} {text}", tone_of(text))
    return Chip()
