"""Follows servers on a log for `play --attach`: turns their recordings into steps, and draws those.

The simulator does not repeat the log's own messages: an idle log sends hundreds a second, and its commands are bytes
that no reader could follow. A `Mirror` stands for each server, and holds only what that server has recorded.
"""

import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any, NamedTuple

from consensus_lab.kernel import Address, Cast, Context, Process, View, message, upon
from consensus_lab.kernel.trace import SECOND
from consensus_lab.language.bad_input import BadInput
from consensus_lab.language.sentences import tr
from consensus_lab.narrator.events import content_of
from consensus_lab.net.right_of_way import give_way
from consensus_lab.presentation.facts import Event, Names
from consensus_lab.presentation.picture import QUIET, Board, Chip, Standing
from consensus_lab.protocols.reading import running
from consensus_lab.sim import Choice, Crash, HealAll, Partition, Pause, Recover, Resume, Submit, World, WorldStep
from consensus_lab.sim.append_only import Growing
from consensus_lab.sim.moves import Recorded, Skipped, not_running
from consensus_lab.zookeeper.serve.event_files import Reader
from consensus_lab.zookeeper.serve.on_log.reporter import BEGINS, address_of
from consensus_lab.zookeeper.teaching.recordings.bursts import Folding
from consensus_lab.zookeeper.teaching.recordings.following import LAG, RECORDINGS, Following, lost
from consensus_lab.zookeeper.teaching.recordings.forgetting import unshared
from consensus_lab.zookeeper.teaching.recordings.znodes import KnownTree, Znode, board_of

PAST = 300
"""Of the writes before the screen was opened, so many are shown."""
BUSY_RATE = 30
"""The steps a second from which writes are folded into bursts. A write on three servers takes four."""
STOPPED = "stopped"
"""The role of a server that has ended by itself, as after `quit`. That is no crash."""
DAMAGED = (OSError, ValueError, TypeError, LookupError)


@message
class Write:
    """The last of `count` writes, which the log has delivered at `index`, and the tree after it."""

    zxid: int
    index: int
    count: int
    what: str
    znodes: tuple[tuple[str, str, int, bool], ...]
    size: int

    def __str__(self) -> str:
        return f"Write({self.zxid:#x})"


@message
class Role:
    """A server has become leader or follower, or serves no more."""

    role: str


@message
class Applied:
    """A server has applied the writes up to this one."""

    zxid: int


@dataclass
class Mirror(Process):
    """What one server has recorded."""

    role = "server"
    stands_in = True  # the screen must not say that its rules ran on the real server
    mode: str = "looking"
    zxid: int = 0

    @property
    def has_ended(self) -> bool:
        """Whether it has ended by itself, which is no step of the simulator."""
        return self.mode == STOPPED

    @upon(Write)
    def write(self, write: Write, ctx: Context) -> None:
        ctx.decide(write)

    @upon(Role)
    def become(self, role: Role, ctx: Context) -> None:
        self.mode = role.role

    @upon(Applied)
    def apply(self, applied: Applied, ctx: Context) -> None:
        self.zxid = applied.zxid


class _Line(NamedTuple):
    """One line of a server's recording."""

    at: int  # microseconds since 1970
    server: Address
    kind: str
    facts: Sequence[Any]


class FollowingLog:
    """Follows the servers with these recordings. Raises BadInput if one cannot be read.

    `feed.Followed` explains the public fields.
    """

    def __init__(self, paths: Sequence[Path]) -> None:
        self._readers: dict[Address, Reader] = {}
        self._lines: list[_Line] = []  # those that are too recent to be in their final order
        try:
            for path in paths:
                reader = Reader(path)
                (self._began, _, me, servers), *events = reader.news()
                self._readers[me] = reader
                self._add_lines(me, events)
            self._forget_the_past()
            self.start = World.of(Cast("zookeeper-on-log", {name: Mirror() for name in servers}))
        except DAMAGED:
            raise BadInput(f"{path}: this is not a recording of a server") from None
        self._world = self.start
        self._zxid = 0  # of the last write
        self._folding = Folding(self.start, is_of_a_write, BUSY_RATE, summarize)
        self.boards: Mapping[str, Callable[[View], Board]] = {"tree": board}
        self.captions = self._folding.captions
        self.splits = self._folding.splits  # It stays empty, because here a partition is a step.
        self.warnings: list[str] = []
        self.wrong_trees: dict[Address, str] = {}  # These servers run the library's tree.
        self.awaits_restarts = False
        self.has_violation = False  # This cast has no invariants.
        self.complete_until = time.time()
        self.start_time = self._began / SECOND

    def _add_lines(self, server: Address, events: Sequence[Any]) -> None:
        self._lines += [_Line(at, server, kind, facts) for at, kind, *facts in events]
        self._lines.sort(key=lambda line: line.at)

    def _forget_the_past(self) -> None:
        """Keep only the latest writes. Of the time before them, keep the faults and each server's last state."""
        write_times = [line.at for line in self._lines if line.kind == "wrote"]
        if len(write_times) < PAST:
            return
        since = write_times[-PAST]
        last_states = {line.server: line for line in self._lines if line.kind == "is" and line.at < since}
        kept = []
        for line in self._lines:
            is_outdated = line.at < since and line.kind in ("is", "wrote")
            if not is_outdated or line is last_states.get(line.server):
                kept.append(line)
        self._lines = kept

    def goes_on(self) -> bool:
        """Return whether a server still runs or may be restarted, so that more steps may come."""
        has_running_server = any(mirror.mode != STOPPED for mirror in running(self._world, Mirror).values())
        has_untold_steps = bool(self._lines) or self._folding.is_in_burst
        return bool(self._readers) and (self.awaits_restarts or has_running_server or has_untold_steps)

    def lags(self) -> bool:
        """A server writes so few lines that each call of `news` reads them all."""
        return False

    def news(self) -> Sequence[WorldStep]:
        """Return the steps since the last call."""
        known_until = time.time_ns() // 1000 - LAG
        steps_before = self._world.steps
        try:
            for server, reader in self._readers.items():
                self._add_lines(server, reader.news())
            due = [line for line in self._lines if line.at <= known_until]
            del self._lines[: len(due)]
            for line in due:
                give_way()
                self._repeat(line)
        except DAMAGED:
            self._readers = {}
            self._lines = []
            self._folding.say(lost())
        self.complete_until = known_until / SECOND
        is_calm = self._world.steps == steps_before
        self._world = unshared(self._world)
        return self._folding.take(is_calm)

    def _repeat(self, line: _Line) -> None:
        """Take the steps for one line. Those that are not possible are left out."""
        for choice in self._choices(line):
            if self._world.refusal(choice) is not None:
                continue
            # The board needs only the last write, which has the tree.
            decisions = self._world.decisions
            if len(decisions) > PAST:
                self._world = replace(self._world, decisions=Growing(decisions[-1:]))
            step = self._world.step(choice, line.at - self._began)
            self._world = step.world
            self._folding.add([step])

    def _choices(self, line: _Line) -> Iterator[Choice]:
        me = line.server
        kind_and_facts: tuple[Any, ...] = (line.kind, *line.facts)
        match kind_and_facts:
            case "is", role, zxid:
                yield Recorded(me, Applied(zxid))
                mirror = running(self._world, Mirror).get(me)
                if mirror is not None and mirror.mode != role:
                    yield Recorded(me, Role(role))
            case "wrote", zxid, index, asked_server, what, znodes, size if zxid > self._zxid:
                write = Write(zxid, index, zxid - self._zxid, what, tuple(map(tuple, znodes)), size)
                self._zxid = zxid
                is_running = not_running(self._world, asked_server) is None
                yield Submit(asked_server, write) if is_running else Recorded(me, write)
            case "sides", sides:
                yield from links(sides)
            case "warns", warning:
                self._folding.say(warning)
            case _:
                yield from faults(me, line.kind)

    def say(self, event: Event) -> str | None:
        """Return the sentence of a round."""
        return say(event)


def is_of_a_write(step: WorldStep) -> bool:
    """Return whether a step is one of those that every write takes."""
    return isinstance(content_of(step.choice), Write | Applied)


def summarize(before: World, after: World) -> Skipped:
    """Return the choice that stands for a burst between these worlds."""
    mirrors = running(after, Mirror)
    furthest = max(mirrors, key=lambda server: mirrors[server].zxid)
    last = _last_write(after)
    last_before = _last_write(before)
    if last is None or last is last_before:
        return Skipped(furthest, Applied(mirrors[furthest].zxid))
    zxid_before = last_before.zxid if last_before else 0
    return Skipped(furthest, replace(last, count=last.zxid - zxid_before))


def _last_write(view: View) -> Write | None:
    return next((decision.value for decision in reversed(view.decisions)), None)


def faults(server: Address, kind: str) -> Sequence[Choice]:
    """The steps for a line that tells of a server's start, pause or end."""
    choices_by_kind: dict[str, Sequence[Choice]] = {
        BEGINS: [Crash(server), Recover(server)],
        "paused": [Pause(server)],
        "resumed": [Resume(server)],
        "down": [Resume(server), Recorded(server, Role(STOPPED))],
        "killed": [Crash(server)],
    }
    return choices_by_kind.get(kind, ())


def links(sides: Sequence[Sequence[int]]) -> Iterator[Choice]:
    """The steps to a partition with these sides, or to none."""
    yield HealAll()
    if sides:
        yield Partition(tuple(frozenset(map(address_of, side)) for side in sides))


def follow(folder: Path, classes: Sequence[type] | None = None) -> Following | FollowingLog:
    """Follow the servers of `zk ensemble` with this folder, whichever kind they are. Raises BadInput."""
    paths = sorted(folder.glob(RECORDINGS))
    with suppress(OSError, IndexError), paths[0].open("rb") as file:
        if f'"{BEGINS}"'.encode() in file.readline():
            return FollowingLog(paths)
    return Following(folder, classes)


def phase(news: Any) -> str | None:
    """A follower that catches up gets no round. A new role would be called a timeout without a name of its own."""
    if isinstance(news, Applied):
        return QUIET
    return tr("roles") if isinstance(news, Role) else None


def say(event: Event) -> str | None:
    """The sentence of a round."""
    deliveries = event.deliveries
    last = deliveries[-1].message
    if isinstance(last, Applied):
        servers = {delivery.to for delivery in deliveries if delivery.message == last}
        who = Names(sorted(servers))
        return tr("{who} {who:has|have} applied the writes up to {zxid}.", who=who, zxid=f"{last.zxid:#x}")
    if isinstance(last, Write):
        count = sum(delivery.message.count for delivery in deliveries)
        facts = {"zxid": f"{last.zxid:#x}", "index": last.index, "what": last.what, "count": count}
        if count > 1:
            return tr("{count} writes, up to entry {index} of the log. In the last one a session {what}.", **facts)
        return tr("Entry {index} of the log has the write {zxid}: a session {what}.", **facts)
    roles = {delivery.to: delivery.message.role for delivery in deliveries}
    return " ".join(_became(server, role) for server, role in roles.items())


def _became(server: Address, role: str) -> str:
    if role == "looking":
        return tr(
            "{server} can't get anything into the log. If this continues, it disconnects its clients.", server=server
        )
    if role == STOPPED:
        return tr("{server} stops.", server=server)
    if role == "leader":
        return tr("{server} is the leader.", server=server)
    return tr("{server} is a follower.", server=server)


def board(view: View) -> Board:
    """The servers, and the znodes that were written last."""
    last = _last_write(view)
    znodes = {}
    for path, data, version, is_ephemeral in last.znodes if last else ():
        owner = 0 if is_ephemeral else None  # The recording does not say which session it is.
        znodes[path] = Znode(data, version, owner)
    tree = KnownTree(znodes, total=last.size if last else 0)

    mirrors = running(view, Mirror)
    badges = {name: _badge(mirrors.get(name)) for name in view.cast.addresses}
    standings = {name: Standing("leader", "teal") for name, mirror in mirrors.items() if mirror.mode == "leader"}
    return board_of(badges, tree)._replace(standings=standings)


def _badge(server: Mirror | None) -> Chip:
    if server is None or server.mode == "looking":
        return Chip(tr("looking for a leader"), "amber")
    if server.mode == STOPPED:
        return Chip(tr("has ended"), "grey")
    if server.mode == "leader":
        return Chip(tr("leader, at {zxid}", zxid=f"{server.zxid:#x}"), "teal")
    return Chip(tr("follower, at {zxid}", zxid=f"{server.zxid:#x}"), "teal")
