"""How a search tells a new state from those that it has met before, and from which state it goes on.

A *feature* is a small fact about a state, such as "a server has taken office while another has a longer log". The
`Archive` keeps one state for each feature. Features are only compared with each other and never interpreted, so they
suit any protocol.

Some features are *signs*, which right protocols seldom have. A sign is no violation, but one is often a few turns away,
so the search prefers the states that have one.
"""

from collections import deque
from collections.abc import Hashable, Iterable, Iterator, Sequence, Set
from dataclasses import dataclass
from enum import IntEnum
from typing import Any

from consensus_lab.check.fuzz.search import Chance
from consensus_lab.check.fuzz.search_state import SearchState, bytes_in, parts_of_object
from consensus_lab.kernel import Address
from consensus_lab.kernel.state.freezing import looks_same


class Family(IntEnum):
    """A kind of feature. A search goes on from each family equally often, however many features it has."""

    SEQUENCE = 0  # a server has received two classes of messages in a row
    OFFICE = 1  # a server has become the leader
    ANSWER = 2  # a server has given a new answer
    BATCH = 3  # one rule has written several records
    RESTART = 4  # a server has restarted
    RETURN = 5  # a former leader leads again, or a new leader has very old messages waiting
    STALE = 6  # a server has heeded a message from before an election
    PROMISE = 7  # a server has written a record without a command, such as a term or a vote
    FLIGHT = 8  # a message is on its way

    # These are the signs. Some right protocols have the first two.
    DRIFT = 9  # a restart has changed a stored field, although no record was lost
    TWIN = 10  # two leaders have forced the same record without a command, as if they led in one term
    COPIES = 11  # only a minority has an answered command
    DROP = 12  # a server has dropped an answered command
    RELAPSE = 13  # a stored field has gone back


SIGNS = tuple(family for family in Family if family >= Family.DRIFT)
LONGER = 3
"""After a sign that right protocols don't have, a search takes this many times as many steps."""
MOST_TURNS = 14
"""A state after more turns is not kept, because its run would be too long to read. The run is still judged."""
HABIT = 50
"""A sign with this many features is a habit of the design. Its states are then no longer preferred to the others."""
CANDIDATES = 12
"""The next state is the best of this many, which are drawn at random from one family."""


@dataclass(slots=True)
class Kept:
    """A state with some feature, and how often the search has met that feature or gone on from here."""

    state: SearchState
    visits: int = 1

    def wear(self) -> int:
        """The search prefers a state for which this is low: one that is rare, and at the end of a short run."""
        return self.visits * (50 + self.state.steps)


class Archive:
    """Keeps a copy of one state for each feature that a search has met."""

    def __init__(self, chance: Chance) -> None:
        self._chance = chance
        self._by_feature: dict[Hashable, Kept] = {}
        self._by_family: dict[Family, list[Kept]] = {family: [] for family in Family}

    @property
    def is_empty(self) -> bool:
        return not self._by_feature

    def has_sign(self, mildest: Family) -> bool:
        """Whether any state has this sign, or one that comes after it in `Family`."""
        return any(self._by_family[sign] for sign in SIGNS if sign >= mildest)

    def forget_signs(self) -> None:
        for sign in SIGNS:
            self._by_family[sign].clear()

    def note(self, state: SearchState, family: Family, feature: Hashable) -> SearchState | None:
        """Note that a state has this feature. If the feature is new, keep a copy of the state and return that."""
        kept = self._by_feature.get(feature)
        if kept is None:
            if state.turns > MOST_TURNS:
                return None
            kept = Kept(state.fork())
            self._by_feature[feature] = kept
            self._by_family[family].append(kept)
            return kept.state

        # A much shorter run always replaces the kept one. Another does so now and then, because the kept state may be
        # a dead end for a reason that its feature doesn't show.
        kept.visits += 1
        is_much_shorter = 4 * state.steps < 3 * kept.state.steps
        if is_much_shorter or (self._chance.below(kept.visits) == 0 and state.turns <= kept.state.turns):
            kept.state = state.fork()
        return None

    def rarest(self, *, is_overtime: bool) -> tuple[Family, SearchState]:
        """Choose a family, and return it with a copy of one of its rarest states.

        A search that has got further steps because of a sign `is_overtime`, and spends more of them on the signs.
        """
        chance = self._chance
        signs = [sign for sign in SIGNS if 0 < len(self._by_family[sign]) < HABIT]
        if signs and chance.happens(50 if is_overtime else 25):
            family = chance.one_of(*signs)
        else:
            families_in_use = [family for family, members in self._by_family.items() if members]
            family = chance.one_of(*families_in_use)
        members = self._by_family[family]
        candidates = [members[chance.below(len(members))] for _ in range(CANDIDATES)]
        best = min(candidates, key=Kept.wear)
        best.visits += 1
        return family, best.state.fork()


# -- what the servers have stored --------------------------------------------------------------------------------------


def shape_of(state: SearchState, me: Address, others: Sequence[Address]) -> Hashable:
    """Say in which of its stored numbers each of the others is ahead of this server or behind it, and who leads.

    For example, a follower with the same term and a shorter log than its leader `me` gives (1, 0, 1, ...): `me` is
    ahead in leading, level in the term, and ahead in the length of the log.
    """
    own_numbers = _numbers_of_server(state, me)
    comparisons = set()
    for other in others:
        if other != me:
            pairs = zip(own_numbers, _numbers_of_server(state, other), strict=False)
            comparisons.add(tuple([(mine > theirs) - (mine < theirs) for mine, theirs in pairs]))
    return frozenset(comparisons)


def _numbers_of_server(state: SearchState, server: Address) -> list[int]:
    return [server in state.leaders, *_numbers_in(state.durable_values(server), server)]


def _numbers_in(values: Iterable[Any], me: Address = "", depth: int = 2, nesting: int = 4) -> Iterator[int]:
    """Yield the numbers in some fields: each int, and for a container its length and the first int of its last item.

    A field of the server `me` that may be a vote counts as 0 for nobody, 1 for another server, and 2 for itself.
    `depth` limits the levels of objects, and `nesting` those of containers, because they may form a cycle.
    """
    for value in values:
        if type(value) is int:
            yield value
        elif me and value is None:
            yield 0
        elif me and type(value) is str:
            yield 2 if value == me else 1
        elif isinstance(value, list | tuple | dict | deque):
            items = list(value.values()) if isinstance(value, dict) else value
            yield len(items)
            # A tuple of numbers, such as a ballot, is read as a whole. In a log, the last entry has the latest term.
            is_flat = not items or type(items[0]) is int
            last = items if is_flat else items[-1]
            parts = last if isinstance(last, tuple | list) else parts_of_object(last)
            yield next(_numbers_in(parts, nesting=nesting - 1), 0) if nesting else 0
        elif depth:
            yield from _numbers_in(parts_of_object(value), me, depth - 1, nesting)


def has_gone_back(before: Sequence[Any], after: Sequence[Any]) -> bool:
    """Whether stored fields have changed, and only backward: a number has fallen, or a vote was withdrawn.

    A new term would explain a withdrawn vote, but then one of the numbers has risen.
    """
    if all(map(looks_same, before, after, strict=False)):
        return False
    for old, new in zip(before, after, strict=False):
        if not looks_same(old, new):
            was_vote = type(old) is str
            has_fallen = type(old) is int and type(new) is int and new < old
            if not was_vote and not has_fallen:
                return False
    return True


def missing_commands(state: SearchState, server: Address, wanted: Set[bytes], all_commands: Set[bytes]) -> list[bytes]:
    """Return those of the `wanted` commands that are nowhere in a server's stored fields, not even in a snapshot."""
    stored = set(bytes_in(state.durable_values(server)))
    # Only bytes that are no command can be a snapshot. Otherwise the command a10 would pass for a copy of a1.
    snapshots = stored - all_commands
    return [command for command in wanted - stored if not any(command in snapshot for snapshot in snapshots)]
