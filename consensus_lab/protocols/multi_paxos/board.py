"""The board of Multi-Paxos: the logs of the servers side by side, slot by slot, and the store that each has built."""

from __future__ import annotations

from typing import Any

from consensus_lab.kernel import Address, View
from consensus_lab.kernel.display import brief
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid, Look, Names, not_on_disk, remembered, tone_of
from consensus_lab.protocols.multi_paxos import ledger
from consensus_lab.protocols.multi_paxos.messages import Command, LeaseEnds, Returned, State, in_short
from consensus_lab.protocols.multi_paxos.sentences import WORDING, phase, result_of, say

__all__ = ["WORDING", "board", "phase", "say"]

MOST_SLOTS = 12
RECENT = 200
"""Only so many of the last decisions are read, so that a long run is drawn as fast as a short one."""


def board(view: View) -> Board:
    """A vote is dashed until it is on disk, hollow then, and solid when its server knows that it is chosen."""
    processes, rows = remembered(view), ledger.names(view)
    last = max(_last_slot(processes[me]) for me in rows)
    slots = range(max(1, last - MOST_SLOTS + 1), last + 1)
    mixed = {slot for slot in slots if len(_ballots(slot, [processes[me] for me in rows])) > 1}
    cells: dict[tuple[str, int], Chip] = {}
    for me in rows:
        on_disk = tuple(reversed(view.journal(me)))
        cells |= {(me, slot): chip for slot in slots if (chip := _cell(processes[me], slot, on_disk, mixed)).text}
    columns = {slot: _column(slot, [processes[me] for me in rows]) for slot in slots}
    badges = {me: (_of_server if me in rows else _of_client)(view, me, each) for me, each in processes.items()}
    looks: dict[Look, str] = {"hollow": tr("voted"), "solid": tr("known to be chosen")}
    return Board(
        badges, Grid(rows, columns, cells), _stores(view), tuple(Chip(text, look=look) for look, text in looks.items())
    )


def _ballots(slot: int, servers: list[Any]) -> set[Any]:
    return {server.votes[slot].ballot for server in servers if slot in server.votes}


def _column(slot: int, servers: list[Any]) -> Column:
    """Below a slot stands the highest ballot that has a vote in it."""
    ballots = _ballots(slot, servers)
    return Column(Chip(tr("slot {slot}", slot=slot), "grey"), Chip(brief(max(ballots)) if ballots else "", "grey"))


def _stores(view: View) -> Chip:
    """The servers with equal stores are named together."""
    found: dict[str, list[Address]] = {}
    for me, server in ledger.servers(view).items():
        if server.store:
            found.setdefault(" ".join(f"{key}={brief(value)}" for key, value in server.store.items()), []).append(me)
    stores = tr("; ").join(tr("{store} at {who}", store=store, who=Names(who)) for store, who in found.items())
    return Chip(tr("Applied: {stores}", stores=stores), "grey") if found else Chip()


def _last_slot(server: Any) -> int:
    return int(max(server.snapshot.slot, *server.votes, *server.decisions, 0))


def _cell(server: Any, slot: int, on_disk: tuple[Any, ...], mixed: set[int]) -> Chip:
    """In the `mixed` slots the votes have different ballots, so there each vote names its own."""
    if slot <= server.snapshot.slot:
        chip = Chip(tr("snapshot"), "violet", "solid", joins=True)
        return chip if server.snapshot in on_disk else not_on_disk(chip)
    if slot in server.decisions:
        return _command(server.decisions[slot], "solid")
    if vote := server.votes.get(slot):
        chip = _command(vote.command, "hollow")
        chip = (chip if vote in on_disk else not_on_disk(chip))._replace(aside=brief(vote.ballot))
        return chip._replace(text=f"{chip.text} {chip.aside}") if slot in mixed else chip
    return Chip(tr("hole") if slot < _last_slot(server) else "", "amber")


def _command(command: Command, look: Look) -> Chip:
    return Chip(in_short(command), tone_of(in_short(command), "teal"), look)


def _is_stalled(view: Any, me: Address) -> bool:
    """Whether a leader is paused, or all its confirmed leases had run out when it woke up."""
    machine = getattr(view, "machines", {}).get(me)
    if machine is None:
        return False
    left = (each.timer for each in machine.timers if each.since + each.high > machine.since)
    rounds = (timer.round for timer in left if isinstance(timer, LeaseEnds))
    return machine.paused or not any(view.processes[me].is_confirmed(each) for each in rounds)


def _of_server(view: View, me: Address, server: Any) -> Chip:
    """A stalled leader has not noticed the end of its lease, so its memory is no evidence of one."""
    if server.state is State.LEADING:
        has_lease = hasattr(server, "holds_lease") and server.holds_lease() and not _is_stalled(view, me)
        text = tr("★ lease") if has_lease else tr("★ leads")
        has_rival = sum(each.state is State.LEADING for each in ledger.servers(view).values()) > 1
        return Chip(f"{text} {brief(server.ballot)}" if has_rival else text)
    if server.state is State.PREPARING:
        return Chip(tr("tries {ballot}", ballot=brief(server.ballot)), "amber")
    return Chip(tr("follower"), "grey")  # a role: there may be nobody to follow


def _of_client(view: View, me: Address, client: Any) -> Chip:
    if client.request:
        return Chip(tr("waits"), "amber")
    last = dict(list(view.decisions)[-RECENT:]).get(me)
    if not isinstance(last, Returned):  # after a crash, an earlier answer would look like that to the last request
        return Chip()
    result = result_of(last.request, last.reply)
    return Chip(tr("got {result}", result=result), tone_of(result)) if result else Chip(tr("done"))
