"""Caches what the moves of a node add to a state, by the part of the state that the node sees.

A search meets millions of states, but each node sees only few different parts of them. Nodes that together see few
different things are looked up together (`Groups`). The moves for a new part are put together from pieces that are known
already: from the moves for each single message (`PerMessageMemo`), or from the effects on each FIFO connection
(`PerConnectionMemo`). Both give what a plain `Memo` gives, only sooner.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial, reduce
from operator import or_
from typing import NamedTuple

from consensus_lab.check.engine.bounds import Bound
from consensus_lab.check.engine.local_states import Packet
from consensus_lab.check.engine.packed_state import CachedByPart, ConnectionChanges, Queues
from consensus_lab.sim import Choice, Deliver, Fire, Submit, Sync

Deltas = tuple[int, ...]
DecidingMoves = tuple[tuple[int, tuple[int, ...]], ...]
"""Moves with decisions, where their order is kept: the addition to the rest of the state, and the decisions."""
Adding = tuple[int, Deltas, DecidingMoves]
"""The number of moves, the additions of moves without decisions, and the moves with decisions."""

SAMPLE = 500
"""States with which `Groups` tries out which nodes to look up together."""
MOST_GROUP_VIEWS = SAMPLE // 6
"""Nodes are looked up together if they see at most this many different things in the sample."""


class CachedMove(NamedTuple):
    """One step out of a state."""

    choice: Choice
    delta: int  # its addition to the state
    within_bound: bool = True  # whether the bound still has room for it, apart from `fits`
    is_progress: bool = True  # see `Space.quiescent`
    unless_in_flight: tuple[int, ...] = ()  # it is no progress while each of these fields has its message in flight
    decided: tuple[int, ...] = ()  # its decisions, where their order is kept
    fits: bool = True  # whether the FIFO links have room for the messages that it sends
    connections: tuple[ConnectionChanges, ...] = ()  # the parts of `delta` that depend on what FIFO links hold

    @property
    def allowed(self) -> bool:
        """Whether the search may take it."""
        return self.within_bound and self.fits


def possible(moves: Iterable[CachedMove], bound: Bound) -> list[CachedMove]:
    """Of all moves out of a state, those that the bound and late timers allow next."""
    allowed = [move for move in moves if move.allowed]
    if bound.timers == "any" or not any(isinstance(move.choice, Deliver | Submit | Sync) for move in allowed):
        return allowed
    return [move for move in allowed if not isinstance(move.choice, Fire)]


class NodeMemo(dict[int, Adding]):
    """The additions of one node's moves, by the part of the state that the node sees.

    Each kind is a dict with `__missing__`, because nothing else is called as often in a search.
    """

    def __init__(self) -> None:
        self.firing: dict[int, DecidingMoves] = {}  # the additions and decisions of timers, if they are late
        self.acting: set[int] = set()  # the parts in which late timers must wait

    def essence(self, seen: int) -> int:
        """The smallest part of what is seen that has the same moves. By default everything may matter."""
        return seen

    def of_essence(self, essence: int) -> Adding:
        """The additions for a part that `essence` has returned."""
        return self[essence]


class Memo(NodeMemo):
    """Calls `moves` for each new part. Only this kind knows late timers."""

    def __init__(self, moves: Callable[[int], Iterable[CachedMove]], *, late: bool) -> None:
        super().__init__()
        self.moves = moves
        self.late = late  # whether timers fire only when nothing else can happen

    def __missing__(self, seen: int) -> Adding:
        moves = [move for move in self.moves(seen) if move.allowed]
        if self.late:
            moves = self._in_time(seen, moves)
        deltas = tuple([move.delta for move in moves if move.delta and not move.decided])
        adding = self[seen] = len(moves), deltas, tuple([(move.delta, move.decided) for move in moves if move.decided])
        return adding

    def _in_time(self, seen: int, moves: list[CachedMove]) -> list[CachedMove]:
        """The moves that need not wait until nothing else can happen."""
        self.firing[seen] = tuple((move.delta, move.decided) for move in moves if isinstance(move.choice, Fire))
        if any(isinstance(move.choice, Deliver | Submit | Sync) for move in moves):
            self.acting.add(seen)
        return [move for move in moves if not isinstance(move.choice, Fire)]


class PerMessageMemo(NodeMemo):
    """The same for a node that handles each message as if no other were waiting.

    Most messages in flight are old and cause no move. So the moves are found for each message alone, and states that
    differ only in old messages share an entry.
    """

    def __init__(self, upon: Memo, anyhow: Memo, loose: Callable[[int], int], first: Callable[[int], int]) -> None:
        super().__init__()
        self._upon = upon  # moves when a single message is waiting
        self._anyhow = anyhow  # moves when no message is waiting
        self._loose = loose  # the waiting messages, as part of what is seen
        self._first = first  # the first of several messages
        self._handled: dict[int, tuple[int, int]] = {}  # by the rest: messages tried, and those that cause a move
        self._essential: dict[int, Adding] = {}

    def __missing__(self, seen: int) -> Adding:
        adding = self[seen] = self.of_essence(self.essence(seen))
        return adding

    def of_essence(self, essence: int) -> Adding:
        """Put together from the moves for the first message and those for all others, which are mostly known."""
        known, waiting = self._essential, self._loose(essence)
        besides, firsts = essence ^ waiting, []
        while waiting and besides | waiting not in known:
            firsts.append(self._first(waiting))
            waiting ^= firsts[-1]
        adding = known[besides | waiting] if waiting else self._anyhow[besides]
        for message in reversed(firsts):
            more, waiting = self._upon[besides | message], waiting | message
            adding = known[besides | waiting] = more[0] + adding[0], more[1] + adding[1], more[2] + adding[2]
        return adding

    def essence(self, seen: int) -> int:
        """The visible part of the state, without messages that cause no move."""
        waiting = self._loose(seen)
        besides = seen ^ waiting
        tried, handled = self._handled.get(besides, (0, 0))
        untried = waiting & ~tried
        while untried:
            message = self._first(untried)
            untried, tried = untried ^ message, tried | message
            handled |= message if self._upon[besides | message][0] else 0
            self._handled[besides] = tried, handled
        return besides | waiting & handled


Pattern = tuple[int, tuple[ConnectionChanges, ...], tuple[int, ...]]
"""A move, whatever the FIFO links hold: its addition to the rest of the state, its effects on them, its decisions."""


class PerConnectionMemo(NodeMemo):
    """The same for a node with FIFO links.

    Which moves there are depends on the oldest message of each link, but not on the messages behind it. So a move is
    found once for the rest of the part, and only its effects on the links are looked up for each part.
    """

    def __init__(
        self,
        node: int,
        links: Queues,
        upon: Callable[[int, Iterable[Packet]], Iterable[CachedMove]],
        anyhow: Callable[[int], Iterable[CachedMove]],
    ) -> None:
        super().__init__()
        self._node = node
        self._links = links
        self._upon = upon  # the moves in which these messages arrive
        self._anyhow = anyhow  # all other moves
        self._patterns: dict[tuple[int, Packet | None], list[Pattern]] = {}  # by the rest of the part, and a message

    def __missing__(self, seen: int) -> Adding:
        rest = seen & ~self._links.links_mask
        patterns: list[Pattern] = []
        for packet in (*self._links.arriving(self._node, seen), None):
            known = self._patterns.get((rest, packet))
            if known is None:
                known = self._patterns[rest, packet] = self._find(seen, packet)
            patterns += known
        count, deltas, deciding = 0, [], []
        for delta, connections, decided in patterns:
            for changes in connections:
                change = changes[seen & changes.mask]
                if not change.fits:
                    break
                delta += change.delta
            else:
                count += 1
                if decided:
                    deciding.append((delta, decided))
                elif delta:
                    deltas.append(delta)
        adding = self[seen] = count, tuple(deltas), tuple(deciding)
        return adding

    def _find(self, seen: int, packet: Packet | None) -> list[Pattern]:
        """The moves in which this packet arrives, or those in which none does."""
        patterns = []
        for move in self._anyhow(seen) if packet is None else self._upon(seen, (packet,)):
            if move.within_bound:
                on_links = sum(changes[seen & changes.mask].delta for changes in move.connections)
                patterns.append((move.delta - on_links, move.connections, move.decided))
        return patterns


Table = NodeMemo | CachedByPart[Adding]


class Groups:
    """The groups of nodes that are looked up together. They are chosen again when there are many more states."""

    def __init__(self, memos: Sequence[NodeMemo], masks: Sequence[int]) -> None:
        self._memos = memos
        self._masks = masks
        self._nodes = [range(node, node + 1) for node in range(len(memos))]
        self._tables: dict[range, Table] = dict(zip(self._nodes, memos, strict=True))
        self._enough = 0  # with this number of known states, choose again

    def of(self, states: Sequence[int], known: int) -> list[tuple[int, Table]]:
        """For each group: what it sees of a state, as a mask, and what its moves add.

        `known`: how many states there are so far.
        """
        if known >= self._enough and len(states) >= SAMPLE:
            self._enough = 4 * known
            self._nodes = list(self._grouped(states[:: len(states) // SAMPLE][:SAMPLE]))
        return [(self._mask(nodes), self._table(nodes)) for nodes in self._nodes]

    def _grouped(self, sample: Sequence[int]) -> Iterator[range]:
        """Join neighbours while together they see few different things."""
        group = range(1)
        for node in range(1, len(self._memos)):
            wider = range(group.start, node + 1)
            mask = self._mask(wider)
            if len({state & mask for state in sample}) > MOST_GROUP_VIEWS:
                yield group
                wider = range(node, node + 1)
            group = wider
        yield group

    def _mask(self, nodes: range) -> int:
        return reduce(or_, [self._masks[node] for node in nodes])

    def _table(self, nodes: range) -> Table:
        if nodes not in self._tables:
            self._tables[nodes] = CachedByPart(partial(self._joint, nodes))
        return self._tables[nodes]

    def _joint(self, nodes: range, seen: int) -> Adding:
        """The additions of several nodes at once, put together from their memos."""
        count = 0
        deltas: Deltas = ()
        deciding: DecidingMoves = ()
        for node in nodes:
            more = self._memos[node][seen & self._masks[node]]
            count, deltas, deciding = count + more[0], deltas + more[1], deciding + more[2]
        return count, deltas, deciding
