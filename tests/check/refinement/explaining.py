"""Whether a step of ours is nothing, one step or a few steps of Zab.tla and of what we do differently, and which.

It looks for a shortest way from the state before to the state after, over the actions that whoever acted may take.
What two states must agree in is their `essence`: all that has a bearing on what can still happen.
"""

from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache
from typing import ClassVar, NamedTuple

from tests.check.models import zab_spec, zab_spec_failures
from tests.check.models.zab_spec_failures import Bounds
from tests.check.models.zab_spec_state import BROADCAST, LEADING, History, Message, Received, Server, State

UNBOUNDED = Bounds(timeouts=1000, transactions=1000, epoch=1000, restarts=1000)
MOST_ACTIONS = 8
"""So many of the specification's may be one step of ours."""


class Event(NamedTuple):
    """A step of ours: from where to where it leads in Zab.tla's words, who acts, and who crashes, if anybody does."""

    before: State
    goal: State
    actors: tuple[int, ...]  # of a lost connection both ends
    crashed: int | None = None


@dataclass(frozen=True)
class Difference:
    """Something that we do otherwise: `where` in our tree, in the place of which `action` of Zab.tla, and `why`."""

    where: ClassVar[str]
    action: ClassVar[str]
    why: ClassVar[str]

    @property
    def name(self) -> str:
        return type(self).__name__

    def moves(self, state: State, x: int, event: Event) -> Iterator[State]:
        """What server x may do in such an event that no action of Zab.tla allows."""
        yield from ()

    def alter(self, action: str, before: State, after: State, x: int) -> State:
        """What an action in which server x acts leads to with us."""
        return after


class SpecMove(NamedTuple):
    """One step of the specification, or of a difference: what it is called there, where it leads, and what it takes."""

    name: str
    after: State
    differences: frozenset[str] = frozenset()


class Explanation(NamedTuple):
    """The actions that a step comes to, none for a stutter, and the differences that it takes."""

    actions: tuple[str, ...] = ()
    differences: frozenset[str] = frozenset()

    def then(self, move: SpecMove) -> Explanation:
        return Explanation((*self.actions, move.name), self.differences | move.differences)


# -- what Zab.tla allows -----------------------------------------------------------------------------------------------

LEADERS = {"CEPOCH", "ACKEPOCH", "ACKLD", "ACK"}
"""What a leader processes; the rest is for followers."""


def spec_moves(state: State, x: int, event: Event) -> Iterator[SpecMove]:
    """Every action of Zab.tla in which server x acts, by its name there."""
    if len(event.actors) > 1:
        yield from failures(state, x, event)
        return
    yield from named("UpdateLeader, FollowLeader", zab_spec_failures.elect(state, x))
    wanted = state.record(requests=next_value(state, x, event.goal))
    yield from named("LeaderProcessRequest", zab_spec.process_request(wanted, x, UNBOUNDED))
    yield from named("LeaderBroadcastPROPOSE", zab_spec.broadcast_propose(state, x))
    for j in range(len(state.servers)):
        yield from named("ConnectAndFollowerSendCEPOCH", zab_spec.connect(state, j, x))
        if state.channels[j][x]:
            kind = state.channels[j][x][0].kind
            who = "Leader" if kind in LEADERS else "Follower"
            yield from named(f"{who}Process{kind}", zab_spec.receive(state, x, j, UNBOUNDED))


def failures(state: State, x: int, event: Event) -> Iterator[SpecMove]:
    """Those that strike from outside."""
    if event.crashed == x:
        yield from named("Restart", zab_spec_failures.restart(state, x, UNBOUNDED))
    if event.crashed is None:
        for j in event.actors:
            yield from named("Timeout", zab_spec_failures.timeout(state, x, j, UNBOUNDED))


def named(name: str, states: Iterable[State]) -> Iterator[SpecMove]:
    """None of those in which the specification raises an alarm."""
    yield from (SpecMove(name, state) for state in states if not state.violated)


def next_value(state: State, x: int, goal: State) -> int:
    """The value of the next request that x logs on the way to the goal. In Zab.tla requests are simply counted."""
    longer, known = goal.servers[x].history, len(state.servers[x].history)
    return longer[known].value if known < len(longer) else -1


# -- the search --------------------------------------------------------------------------------------------------------


def explain(event: Event, differences: Sequence[Difference]) -> Explanation | None:
    """The fewest actions that lead from there to the goal; None if none do."""
    before, goal = event.before, essence(event.goal)
    if essence(before) == goal:
        return Explanation()
    level = [(before, Explanation())]
    seen: set[Hashable] = {(essence(before), before.oracle)}
    for _ in range(MOST_ACTIONS):
        following = []
        for state, explanation in level:
            for move in all_moves(state, event, differences):
                reached = essence(move.after)
                if reached == goal:
                    return explanation.then(move)
                if (reached, move.after.oracle) not in seen:
                    seen.add((reached, move.after.oracle))
                    following.append((move.after, explanation.then(move)))
        level = following
    return None


def all_moves(state: State, event: Event, differences: Sequence[Difference]) -> Iterator[SpecMove]:
    """First the specification's."""
    for x in event.actors:
        for move in spec_moves(state, x, event):
            yield altered(move, state, x, differences)
    for x in event.actors:
        for difference in differences:
            for after in difference.moves(state, x, event):
                move = SpecMove(difference.name, after, frozenset({difference.name}))
                yield altered(move, state, x, differences)


def altered(move: SpecMove, before: State, x: int, differences: Sequence[Difference]) -> SpecMove:
    """As it is with us."""
    for difference in differences:
        after = difference.alter(move.name, before, move.after, x)
        if after != move.after:
            move = SpecMove(move.name, after, move.differences | {difference.name})
    return move


# -- what counts -------------------------------------------------------------------------------------------------------


def essence(state: State) -> Hashable:
    """What has a bearing on the future: not who is named by an oracle, nor what only properties look at."""
    return tuple(map(essence_of, state.servers)), tuple(map(essence_of_channels, state.channels))


@lru_cache(maxsize=1024)  # an action leaves most servers and channels as they were
def essence_of(server: Server) -> Hashable:
    common = (server.state, server.phase, server.accepted_epoch, server.current_epoch, server.committed.index)
    if server.state != LEADING:
        return (*common, plain(server.history), server.leader)
    heard = [essence_of_received(received) for received in (server.cepochs, server.ackes, server.acklds)]
    latest = max(heard.epoch for heard in server.cepochs if heard is not None)
    undecided = latest if not heard[0][0] else None
    acks = essence_of_acks(server) if server.phase == BROADCAST else ()
    return (*common, plain(server.history), server.learners, *heard, undecided, acks, server.sent)


def essence_of_received(received: Received) -> tuple[bool, frozenset[int], frozenset[int]]:
    """Whether it is a quorum; who of it is still connected; and who was heard, as long as it is none."""
    members = frozenset(j for j, heard in enumerate(received) if heard is not None)
    connected = frozenset(j for j, heard in enumerate(received) if heard is not None and heard.connected)
    formed = 2 * len(members) > len(received)
    return formed, connected, frozenset() if formed else members


def essence_of_acks(leader: Server) -> tuple[frozenset[int], ...]:
    """Of what is committed it does not matter who has acknowledged it."""
    return tuple(known.acks for known in leader.history[leader.committed.index :])


def plain(history: History) -> tuple[tuple[tuple[int, int], int], ...]:
    return tuple((known.zxid, known.value) for known in history)


@lru_cache(maxsize=1024)
def essence_of_channels(channels: tuple[tuple[Message, ...], ...]) -> Hashable:
    return tuple(tuple(map(essence_of_message, channel)) for channel in channels)


def essence_of_message(message: Message) -> Hashable:
    """An ACKLD is of the whole history that came with NEWLEADER, and says nothing by its zxid."""
    if message.kind == "ACKLD":
        return message.kind
    return (message.kind, message.epoch, message.zxid, message.value, plain(message.history))
