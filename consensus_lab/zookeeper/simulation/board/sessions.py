"""Sessions on a time axis: what each client believes, and below that how long the server will keep its session."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NamedTuple

from consensus_lab.kernel import Address, View
from consensus_lab.kernel.picture import Board, Brace, Chip, Column, Grid, not_on_disk, unwritten
from consensus_lab.language.sentences import tr
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.simulation.board.reading import (
    client_names,
    connection_chip,
    now,
    past,
    saved_by_server,
    server_of,
    timers,
)
from consensus_lab.zookeeper.simulation.cast import SERVER
from consensus_lab.zookeeper.simulation.client_process import BEAT
from consensus_lab.zookeeper.simulation.live_server import TICK
from consensus_lab.zookeeper.simulation.messages import (
    Connected,
    Event,
    Expire,
    Ping,
    Pong,
    Refused,
    Reply,
    ServerTick,
    Tick,
)
from consensus_lab.zookeeper.simulation.server_process import TIMEOUT

STEP = TICK / 1000
"""The seconds of one column."""
MOST_BELIEFS = 5
"""With more clients than this, only the server's view of each has room."""


class Bar(NamedTuple):
    """A chip over the seconds from `start` to `end`."""

    start: float
    end: float
    chip: Chip


def sessions_board(view: View) -> Board:
    """A bar ends where its node gives up, unless it hears of the other before."""
    ends, rows = _ends(view), []
    cells: dict[tuple[str, int], Chip] = {}
    first, last = max(0, _column(now(view) - TIMEOUT - STEP)), _column(now(view) + TIMEOUT)
    for name in client_names(view):
        for row, bar in (
            (tr("{node} believes", node=name), _belief(view, name)),
            (tr("server's view of {node}", node=name), _at_server(view, name, ends)),
        )[sum(each.role == "client" for each in view.cast.processes.values()) > MOST_BELIEFS :]:
            rows.append(row)
            covered = range(max(first, _column(bar.start)), _column(bar.end - 0.001) + 1)
            cells |= {(row, key): bar.chip._replace(joins=True, fleeting=True) for key in covered}
    if server_of(view).buckets:
        rows.append(tr("sessions in bucket"))
        for end in set(ends.values()):
            count = str(list(ends.values()).count(end))  # names would make this column wider than the others
            cells[rows[-1], _column(end)] = Chip(count, "amber", "hollow", fleeting=True)
    last = max([last, *(key for _, key in cells)])
    columns = {key: Column(Chip(f"{key * STEP:.0f}s", "grey")) for key in range(first, last + 1)}
    brace = Brace(_column(now(view)), _column(now(view)), tr("now: {seconds} s", seconds=f"{now(view):.1f}"))
    return Board({}, Grid(tuple(rows), columns, cells, brace), _note(ends))


def _column(seconds: float) -> int:
    return int(seconds // STEP)


def _from_now(view: View, chip: Chip) -> Bar:
    """For a state that no timer ends."""
    return Bar(now(view), (_column(now(view) + TIMEOUT)) * STEP, chip)


def _belief(view: View, name: Address) -> Bar:
    """A client pings at each of its ticks, and gives up its connection if the ping before has no answer."""
    client: Any = view.processes.get(name)
    if client is None:
        return _from_now(view, Chip(tr("✗ down"), "red", "dashed"))
    chip, tick = connection_chip(client.state)._replace(look="hollow"), timers(view, name).get(Tick())
    if client.state is not KeeperState.CONNECTED or tick is None:
        return _from_now(view, chip)
    gives_up = tick[1] if _misses_pong(view, name) else tick[1] + BEAT
    return Bar(tick[0], max(gives_up, now(view) + 0.01), chip)


def _misses_pong(view: View, name: Address) -> bool:
    for moment in reversed(past(view, name)):
        if Ping() in moment.outcome.sent:
            return True
        if isinstance(moment.word, Pong | Reply | Refused | Event | Connected):
            break
    return False


def _at_server(view: View, name: Address, ends: dict[Address, float]) -> Bar:
    if SERVER not in view.processes:
        return _from_now(view, Chip(tr("✗ down"), "red", "dashed"))
    server = server_of(view)
    lives = [lives for client, lives in server.sessions if client == name]
    if not lives:
        return _from_now(view, Chip(tr("no session"), "grey", "dashed"))
    chip = Chip(tr("session lives"), "green", "solid") if lives[-1] else Chip(tr("session is over"), "red", "solid")
    if unwritten(view, SERVER) and lives != [each for client, each in saved_by_server(view).sessions if client == name]:
        chip = not_on_disk(chip)
    if name not in ends:
        return _from_now(view, chip)
    return Bar(ends[name] - TIMEOUT - STEP * bool(server.buckets), ends[name], chip)


def _ends(view: View) -> dict[Address, float]:
    """When the newest session of each client expires, if the server hears no more of it.

    A paused server ends no session, so one that is overdue lasts at least until now.
    """
    sessions = server_of(view).sessions
    newest = {client: number for number, (client, _) in enumerate(sessions, 1) if client}
    due = dict(_deadlines(view))
    return {
        client: max(due[number], now(view))
        for client, number in newest.items()
        if number in due and sessions[number - 1][1]
    }


def _deadlines(view: View) -> Iterator[tuple[int, float]]:
    for timer, (since, due) in timers(view, SERVER).items():
        if isinstance(timer, Expire) and due > since:  # without clocks a session may expire at any moment
            yield timer.session, due
        elif isinstance(timer, ServerTick):
            yield from ((number, since + left / 1000) for number, left in server_of(view).buckets)


def _note(ends: dict[Address, float]) -> Chip:
    if not ends:
        return Chip()
    times = (tr("{node} at {seconds} s", node=name, seconds=f"{end:.0f}") for name, end in ends.items())
    return Chip(tr("Without another ping, sessions expire: {times}.", times=tr(", ").join(times)), "grey")
