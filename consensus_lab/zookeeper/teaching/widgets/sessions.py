"""The widgets that show an outage on an axis of time: what becomes of a session, and of its ephemeral node."""

from collections.abc import Callable
from contextlib import suppress
from functools import cache
from typing import NamedTuple

from consensus_lab.language.sentences import tr
from consensus_lab.presentation.picture import Board, Chip, Column, Grid
from consensus_lab.site.widgets import Panel, Shown, widget
from consensus_lab.site.widgets.runs import played
from consensus_lab.zookeeper.client import KazooState, KeeperState, NodeExistsError, ZooKeeper
from consensus_lab.zookeeper.teaching.observed.reading import ZooKeeperWorld
from consensus_lab.zookeeper.teaching.simulation.client_process import ZooKeeperClient

NODE = "/web-1"
YES = Chip("✓", "green", "solid")
NO = Chip("✗", "red", "solid")
UNSURE = Chip("?", "amber", "hollow")


class Observation(NamedTuple):
    """What the figures need to know about a run, after one of its steps."""

    seconds: float  # since the beginning of the run
    client_state: KeeperState  # what the client c1 believes
    session_is_open: bool  # whether the server still has the first session of c1
    node_exists: bool  # whether the server's tree has `NODE`


def _observe_run(recipe: str, lines: list[str]) -> list[Observation]:
    """Simulate this script with clients that run the named function of this module, and observe each step."""
    observations = []
    for step in played("zookeeper", f"recipe={__name__}:{recipe}", lines).trace:
        world = ZooKeeperWorld(step.world)
        c1 = world.up["c1"]
        assert isinstance(c1, ZooKeeperClient)
        session_is_open = world.server.is_open(1)  # the sessions are numbered 1, 2 ...
        node_exists = any(node.path == NODE for node in world.server.nodes)
        observations.append(Observation(world.now, c1.state, session_is_open, node_exists))
    return observations


Rows = dict[str, Callable[[Observation], Chip]]
"""The name of each row of a timeline, with the function that turns an observation into the row's chip."""


def _timeline(observations: list[Observation], column_starts: range, outage_seconds: int, rows: Rows) -> Grid:
    """Draw a bar for the outage on an axis of time, and these rows below it.

    Each column is a span of time that begins at one of the `column_starts`, and shows the state in its middle. Words in
    a short bar would make its columns wider and distort the axis, so the chips have only signs.
    """
    outage_row = tr("outage")
    cells = {}
    for start in column_starts:
        if start < outage_seconds:
            cells[outage_row, start] = Chip("…", "grey", "dashed", joins=True)

    columns = {}
    labeled_starts = column_starts[::2]
    for start in column_starts:
        label = f"{start}s" if start in labeled_starts else ""
        columns[start] = Column(Chip(label, "grey"))
        middle = start + column_starts.step / 2
        until_middle = [observation for observation in observations if observation.seconds <= middle]
        for row, chip_for in rows.items():
            cells[row, start] = chip_for(until_middle[-1])._replace(joins=True)  # equal neighbors become one bar
    return Grid((outage_row, *rows), columns, cells, axis=2)  # a time axis, with a label on every second column


def _yes_or_no(is_true: bool) -> Chip:
    return YES if is_true else NO


async def _keep_time(zk: ZooKeeper) -> None:
    """Make c2 take a step in each second, forever. For c1 this returns at once.

    The simulator's clock jumps from one step to the next. Without c2's steps, it could jump past the second at which an
    outage should end.
    """
    while zk.me == "c2":
        await zk.sleep(1)


# -- the session -------------------------------------------------------------------------------------------------------

OUTAGE_SHOWN = 18  # the seconds that the figure shows


class Fault(NamedTuple):
    """The lines of a scenario that begin an outage, and the line that ends it."""

    begin: tuple[str, ...]
    end: str


FAULTS = {
    "cut": Fault(begin=("cut c1 -> zk", "cut zk -> c1"), end="heal all"),
    "pause": Fault(begin=("pause c1",), end="resume c1"),
    "server": Fault(begin=("crash zk",), end="recover zk"),
}


async def idle(zk: ZooKeeper) -> None:
    """A recipe that only keeps its session for longer than the figure shows."""
    await _keep_time(zk)  # only the client c1 gets past this line; c2 just keeps the simulated clock moving
    await zk.sleep(2 * OUTAGE_SHOWN)


@cache
def outage_run(fault: str, seconds: int) -> list[Observation]:
    """Observe an outage of so many seconds. It begins at second 0, just after the server has heard from c1."""
    begin, end = FAULTS[fault]
    lines = [*begin, f"run for {seconds}.2 s", end, f"run for {OUTAGE_SHOWN - seconds} s"]
    return _observe_run("idle", lines)


# `telling` has the index of an instructive value for each control: a network cut of 14 s.
@widget("An outage, and a session timeout of 10 seconds", telling=(0, 6))
def outage(panel: Panel) -> Shown:
    """Show what the client believes about its session during an outage, and what the server does with the session."""
    faults = {"cut": tr("network cut"), "pause": tr("client paused"), "server": tr("server down")}
    durations = {seconds: f"{seconds} s" for seconds in range(2, 15, 2)}
    fault = panel.buttons("fault", tr("What fails"), faults)
    seconds = panel.slider("seconds", tr("For how long"), durations, start=4)
    observations = outage_run(fault, seconds)

    beliefs = {KeeperState.CONNECTED: YES, KeeperState.CONNECTING: UNSURE, KeeperState.EXPIRED_SESSION: NO}
    rows: Rows = {
        tr("client"): lambda observation: beliefs[observation.client_state],
        tr("server"): lambda observation: _yes_or_no(observation.session_is_open),
    }
    grid = _timeline(observations, range(OUTAGE_SHOWN), seconds, rows)
    if fault == "server":
        # The server's row stays empty while the server is down.
        cells = dict(grid.cells)
        for second in range(seconds):
            del cells[tr("server"), second]
        grid = grid._replace(cells=cells)

    legend = (
        YES._replace(text=tr("✓ connected, or session alive")),
        UNSURE._replace(text=tr("? connecting")),
        NO._replace(text=tr("✗ expired")),
    )
    return Shown(Board(badges={}, body=grid, legend=legend), _fate_of_the_session(observations))


def _fate_of_the_session(observations: list[Observation]) -> str:
    """Say when the client loses its connection, when it hears from the server again, and if its session expires."""
    while_connecting = [
        observation for observation in observations if observation.client_state is KeeperState.CONNECTING
    ]
    if not while_connecting:
        return tr("The client notices nothing, and its session survives.")
    lost_at = while_connecting[0].seconds

    later = [observation for observation in observations if observation.seconds > lost_at]
    after_answer = [observation for observation in later if observation.client_state is not KeeperState.CONNECTING]
    answered_at = after_answer[0].seconds

    after_expiry = [observation for observation in observations if not observation.session_is_open]
    if not after_expiry:
        sentence = "The client loses its connection at {lost} s, and reconnects at {back} s. Its session survives."
        return tr(sentence, lost=round(lost_at), back=round(answered_at))
    return tr(
        "The server ends the session at {expired} s. The client believes that it is connected until {lost} s, "
        "and learns of the expiry at {learns} s.",
        expired=round(after_expiry[0].seconds),
        lost=round(lost_at),
        learns=round(answered_at),
    )


# -- the ephemeral node ------------------------------------------------------------------------------------------------
# A web server lists itself in ZooKeeper with an ephemeral node. Three programs differ in when they begin a new session.

LISTING_SHOWN = 20  # the seconds that the figure shows


async def register(zk: ZooKeeper, renew_at: KazooState | None) -> None:
    """Create the ephemeral node. Whenever the client reaches the state `renew_at`, do so again in a new session.

    With None, the client never begins a new session.
    """
    await _keep_time(zk)  # only the client c1 gets past this line; c2 just keeps the simulated clock moving
    while True:
        with suppress(NodeExistsError):
            await zk.create(NODE, ephemeral=True)
        while renew_at is None or zk.state is not renew_at:
            await zk.sleep(0.5)
        await zk.restart()


async def once(zk: ZooKeeper) -> None:
    """The first mistake: the program never begins a new session."""
    await register(zk, renew_at=None)


async def hasty(zk: ZooKeeper) -> None:
    """The second mistake: the program takes a lost connection for a lost session."""
    await register(zk, renew_at=KazooState.SUSPENDED)


async def patient(zk: ZooKeeper) -> None:
    """The right way: the program begins a new session only when the old one has expired."""
    await register(zk, renew_at=KazooState.LOST)


@cache
def listing_run(program: str, seconds: int) -> list[Observation]:
    """Observe one of the three programs. Just after it has created the node, its network is cut for so many seconds."""
    lines = [
        "run for 0.1 s",  # time to create the node
        "cut c1 -> zk",
        "cut zk -> c1",
        f"run for {seconds}.1 s",
        "heal all",
        # Run on to the end of the time that the figure shows.
        f"run for {LISTING_SHOWN - seconds} s",
    ]
    return _observe_run(program, lines)


# `telling` has the index of an instructive value for each control: no new session, after a cut of 12 s.
@widget("A web server registers itself, and its network fails", telling=(0, 2))
def still_listed(panel: Panel) -> Shown:
    """Show whether the web server is still listed after an outage. The figure begins with a case that works."""
    programs = {"once": tr("never"), "hasty": tr("on disconnect"), "patient": tr("after expiry")}
    durations = {seconds: f"{seconds} s" for seconds in (4, 8, 12)}
    program = panel.buttons("program", tr("New session"), programs)
    seconds = panel.slider("seconds", tr("Network cut for"), durations)
    observations = listing_run(program, seconds)

    rows: Rows = {
        tr("connected"): lambda observation: _yes_or_no(observation.client_state is KeeperState.CONNECTED),
        tr("listed"): lambda observation: _yes_or_no(observation.node_exists),
    }
    grid = _timeline(observations, range(0, LISTING_SHOWN, 2), seconds, rows)
    return Shown(Board(badges={}, body=grid), _fate_of_the_node(observations))


def _fate_of_the_node(observations: list[Observation]) -> str:
    """Say whether the node vanishes, and whether it comes back."""
    # At the very beginning the node is missing only because it has not been created yet.
    without_node = [
        observation for observation in observations if observation.seconds > 1 and not observation.node_exists
    ]
    if not without_node:
        return tr("The session outlives the outage, so the node stays.")

    gone_at = round(without_node[0].seconds)
    at_the_end = observations[-1]
    if at_the_end.node_exists:
        return tr("The node disappears with the old session at {gone} s. A new session creates it again.", gone=gone_at)
    if at_the_end.client_state is KeeperState.CONNECTED:
        return tr(
            "The new session finds the old session's node, and mistakes it for its own. At {gone} s the old session "
            "expires. The program is connected, but not listed.",
            gone=gone_at,
        )
    return tr("The session expires at {gone} s. The network comes back, but the node never does.", gone=gone_at)
