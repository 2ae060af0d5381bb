"""The board of a server that keeps its sessions in expiry buckets: a time line with a bucket at each tick."""

from math import ceil

from consensus_lab.kernel import View
from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import (
    Board,
    Chip,
    Diagram,
    Occupant,
    Standing,
    Station,
    Thought,
    Timeline,
    tone_number,
)
from consensus_lab.zookeeper.teaching.board.sessions import deadlines_of, sessions_board
from consensus_lab.zookeeper.teaching.observed.reading import ZooKeeperWorld, configured_server, connection_chip
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.cast import SERVER
from consensus_lab.zookeeper.teaching.simulation.events import SessionExpired
from consensus_lab.zookeeper.teaching.simulation.live_server import NOBODY
from consensus_lab.zookeeper.teaching.simulation.server_process import TICK_SECONDS
from consensus_lab.zookeeper.teaching.simulation.wire import TIMEOUT

TICKS_IN_SIGHT = 12
END_OF_AXIS = TICKS_IN_SIGHT - 0.7
"""During a long pause of the server, the present waits here, just beyond the last bucket."""
TICKS_PER_SHIFT = 4
"""The time line stands still until a session leaves its end. It then moves on by this many ticks."""


def sessions_or_buckets_board(view: View) -> Board:
    """Draw the sessions in their buckets, or in a row each if this run gives each session a timer of its own."""
    return buckets_board(view) if configured_server(view).detail.buckets else sessions_board(view)


def buckets_board(view: View) -> Board:
    """Draw each open session in the bucket with which it will expire, unless its client is heard from again."""
    world = ZooKeeperWorld(view)
    standings = {}
    for client in world.clients:
        sessions = world.sessions_of(client.name)
        if sessions and world.server.has_ended(sessions[-1]):
            standings[client.name] = Standing(facts=(Chip(tr("session ended"), "red"),))
        elif any(world.server.is_open(session) for session in sessions[:-1]):  # the client has restarted
            standings[client.name] = Standing(facts=(Chip(tr("old session is alive"), "amber"),))
        elif not client.is_up and any(map(world.server.is_open, sessions)):
            standings[client.name] = Standing(facts=(Chip(tr("no more pings"), "amber"),))
    badges = {client.name: connection_chip(client.state) for client in world.clients}
    return Board({**badges, SERVER: Chip()}, _time_line(world), standings=standings, thought=_thought(world))


def _thought(world: ZooKeeperWorld) -> Thought | None:
    """What the server's latest step has done to the buckets, unless that was a ping, which speaks for itself."""
    deadlines = deadlines_of(world)
    for entry in world.server_history(most=1):
        expired = [event for event in entry.outcome.events if isinstance(event, SessionExpired)]
        if len(expired) > 1:
            text = tr(
                "I check only every {seconds} s, so these silent sessions end together.", seconds=f"{TICK_SECONDS:g}"
            )
            return Thought(SERVER, text)
        client, message = entry.received
        session = dict(world.server.connected).get(client, 0)
        if isinstance(message, m.REQUESTS) and session in deadlines:
            seconds = f"{deadlines[session]:.0f}"
            text = tr("{node} sent a request, so its session lasts until {seconds} s.", node=client, seconds=seconds)
            return Thought(SERVER, text)
    return None


def _time_line(world: ZooKeeperWorld) -> Diagram:
    # After a restart or a pause, the ticks no longer fall on multiples of their length.
    last_ticks = [timer.set_at for kind, timer in world.timers(SERVER).items() if isinstance(kind, m.ServerTick)]
    offset = last_ticks[0] % TICK_SECONDS if last_ticks else 0
    now = (world.now - offset) / TICK_SECONDS
    tick_of = {}
    for session, ms_after_last_tick in world.server.buckets if last_ticks else ():
        if world.server.is_open(session) and world.server.client_of(session) != NOBODY:
            tick_of[session] = round((last_ticks[0] - offset + ms_after_last_tick / 1000) / TICK_SECONDS)
    beyond_end = max(tick_of.values(), default=now) - TICKS_IN_SIGHT
    first_tick = 1 + TICKS_PER_SHIFT * max(ceil(beyond_end / TICKS_PER_SHIFT), 0)

    stations = {}
    for column, tick in enumerate(range(first_tick, first_tick + TICKS_IN_SIGHT)):
        occupants = tuple(_occupant(world, session) for session in tick_of if tick_of[session] == tick)
        time = f"{offset + tick * TICK_SECONDS:.0f}"
        is_emptied = tick <= now and world.is_running(SERVER)
        stations[str(tick)] = Station(time, column, 0, occupants, is_absent=is_emptied)
    timeout = TIMEOUT // 1000
    title = tr("Expiry times: the first bucket more than {seconds} s after a client's last message", seconds=timeout)
    # A restart or a pause shifts the deadlines, and another part may round them in its own way.
    if world.has_server_restarted() or offset or world.cast.parameters.get("part"):
        title = tr("When each session expires if its client stays silent (in seconds)")
    if not world.is_running(SERVER):
        title = tr("No session expires while the server is not running.")
    label = tr("now: {seconds} s", seconds=f"{world.now:.2f}")  # A message often arrives just after a tick.
    position = max(-1, min(now - first_tick, END_OF_AXIS))
    return Diagram(stations, timeline=Timeline(title, position, label))


def _occupant(world: ZooKeeperWorld, session: int) -> Occupant:
    client = world.server.client_of(session)
    chip = Chip(client, tone_number(session), "solid") if client in world.up else Chip(client, "red", "hollow")
    return Occupant(chip, f"session {session}")
