"""Orbits: the states that differ only in which member of a family is which, and the one state that represents them.

To rename a state, it is split into a part for each node. Each part is renamed once and the result kept as a number, so
renaming a state is an addition.

The representative is the state with the members in the order of their marks. A mark is a number that says how a state
looks from one member, with all other members anonymous. Members with the same mark are mostly in the same position, and
then their order makes no difference. Where it does, every order is tried.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator, Sequence
from functools import partial
from itertools import chain, combinations, groupby, islice, pairwise, permutations, product
from typing import Any

from consensus_lab.check.engine.freeze import freeze_message
from consensus_lab.check.engine.local_states import LocalState, Packet, freeze_machine, rewritten_machine
from consensus_lab.check.engine.network_encoding import Link
from consensus_lab.check.engine.packed_state import CachedByPart
from consensus_lab.check.engine.state_space import Space
from consensus_lab.check.symmetry.symmetric_roles import Family, Names, renamed
from consensus_lab.kernel import Address, Node, Send
from consensus_lab.sim import Choice
from consensus_lab.sim.machine import Machine

PRIME = (1 << 61) - 1
OWN_NAMES = ("*", "**", "***", "****", "*****")
"""The name of a member in its own mark, and its values."""
Order = tuple[int, ...]
"""Which member takes which place: the members of all families, by number."""


def freeze_by_destination(_: Address, machine: Machine) -> Hashable:
    """A key for a machine that ignores the order in which messages to different nodes wait for the disk."""
    frozen = freeze_machine(machine)
    if machine.node is None:
        return frozen
    assert isinstance(frozen, tuple)
    records, process, unwritten, held, gap, timers = frozen
    queues: dict[Address, list[Hashable]] = {}
    for needed, effect in held:
        queues.setdefault(effect[1] if effect[0] is Send else "", []).append((needed, effect))
    return records, process, unwritten, frozenset((to, tuple(queue)) for to, queue in queues.items()), gap, timers


class Renaming:
    """Replaces names in everything that a space consists of, each thing once."""

    def __init__(self, space: Space, names: Names) -> None:
        self.space = space
        self.names = names
        self._locals: dict[LocalState, LocalState] = {}
        self._packets: dict[Packet, Packet] = {}
        self._parts = [CachedByPart(partial(self._part, node)) for node in range(len(space.masks))]

    def state(self, parts: Sequence[int]) -> int:
        """The renamed state, from its parts."""
        return sum([known[part] for known, part in zip(self._parts, parts, strict=True)])

    def _part(self, node: int, part: int) -> int:
        space = self.space
        mine = self.local(space.local(space.cast.addresses[node], part))
        packets = map(self.packet, space.network.packets(part))
        cuts = (
            space.cuts[self._name(sender), self._name(to)].unit
            for (sender, to), cut in space.cuts.items()
            if cut.read(part)
        )
        counted = sum(part & field.mask for field in (*space.used.values(), space.timeouts) if field)
        flying = space.network.encode(packets, [mine.me] if mine.process is None else [])
        return mine.index * space.at[mine.me].unit + flying + sum(cuts) + counted

    def _name(self, address: Address) -> Address:
        return self.names.get(address, address)

    def local(self, local: LocalState) -> LocalState:
        """The local state of the node that takes this one's place."""
        if local not in self._locals:
            me = self._name(local.me)
            blank = Node(me, self.space.cast.fresh(me))
            machine = rewritten_machine(local.machine, self._rewrite, blank)
            self._locals[local] = self.space.locals.find(me, machine, tuple(map(self._rewrite, local.decided)))
        return self._locals[local]

    def packet(self, packet: Packet) -> Packet:
        """The message with renamed sender, receiver and content."""
        if packet not in self._packets:
            ends = self._name(packet.sender), self._name(packet.to)
            self._packets[packet] = self.space.locals.packet(*ends, self._rewrite(packet.message))
        return self._packets[packet]

    def choice(self, choice: Choice) -> Choice:
        """The same choice, renamed."""
        renamed_choice: Choice = self._rewrite(choice)
        return renamed_choice

    def _rewrite(self, value: Any) -> Any:
        return renamed(value, self.names)


class Orbits:
    """The orbits of a space for these families."""

    def __init__(self, space: Space, families: Sequence[Family]) -> None:
        self.space = space
        self.families = families
        self.members = [member for family in families for member in family]
        self.ranges: list[range] = []
        for family in families:
            start = self.ranges[-1].stop if self.ranges else 0
            self.ranges.append(range(start, start + len(family)))
        self._renamings: dict[Order, Renaming] = {}
        self._marks = [CachedByPart(partial(self._mark, node)) for node in range(len(space.masks))]
        self._looks: dict[Hashable, tuple[int, ...]] = {}
        self._numbers: dict[Hashable, int] = {}
        self._nobody = {
            name: f"{number}.{place}"
            for number, family in enumerate(families)
            for member in family
            for place, name in enumerate(member)
        }
        self._own: list[int] = []
        self._known_to = 0

    # -- renaming -----------------------------------------------------------------------------------------------------

    def renaming(self, order: Order) -> Renaming:
        """The renaming in which member `order[n]` takes the n-th place."""
        if order not in self._renamings:
            pairs = (zip(self.members[old], self.members[new], strict=True) for new, old in enumerate(order))
            self._renamings[order] = Renaming(self.space, dict(chain.from_iterable(pairs)))
        return self._renamings[order]

    def exchanged(self, one: int, other: int) -> Order:
        """The order in which these two members have changed places."""
        order = list(range(len(self.members)))
        order[one], order[other] = other, one
        return tuple(order)

    def orders(self, most: int) -> list[Order]:
        """At most this many orders of the members: the original one first, then exchanges of two."""
        every = (tuple(chain.from_iterable(parts)) for parts in product(*map(permutations, self.ranges)))
        exchanges = (self.exchanged(*pair) for members in self.ranges for pair in combinations(members, 2))
        identity = tuple(range(len(self.members)))
        return list(dict.fromkeys(islice(chain([identity], exchanges, every), 2 * most)))[:most]

    def parts(self, state: int) -> list[int]:
        """The part of a state that belongs to each node. Together they are the whole state, without overlap."""
        if self._known_to != self.space.layout.end:
            self._known_to, taken, self._own = self.space.layout.end, 0, []
            for mask in self.space.masks:
                self._own.append(mask & ~taken)
                taken |= mask
        return [state & own for own in self._own]

    # -- who stands for all -------------------------------------------------------------------------------------------

    def lowest(self, state: int) -> int:
        """The state that represents the orbit of this one."""
        parts = self.parts(state)
        return min(renaming.state(parts) for renaming in self._tried(state, parts))

    def between(self, state: int, other: int) -> Renaming:
        """The renaming that turns a state into another one of its orbit."""
        lowest, names = self.lowest(state), []
        for each in (state, other):
            parts = self.parts(each)
            names.append(next(r.names for r in self._tried(each, parts) if r.state(parts) == lowest))
        back = {new: old for old, new in names[1].items()}
        return Renaming(self.space, {old: back[new] for old, new in names[0].items()})

    def _tried(self, state: int, parts: Sequence[int]) -> Iterator[Renaming]:
        """The renamings of which one leads to the representative: those that sort the members by their marks."""
        seen = [known[part] for known, part in zip(self._marks, parts, strict=True)]
        marks = list(map(sum, zip(*seen, strict=True)))
        in_order = [sorted(members, key=marks.__getitem__) for members in self.ranges]
        if len(set(marks)) == len(marks):
            return iter([self.renaming(tuple(chain.from_iterable(in_order)))])
        runs = [tuple(run) for members in in_order for _, run in groupby(members, key=marks.__getitem__)]
        choices = [[run] if self._are_equivalent(run, state, parts) else permutations(run) for run in runs]
        return (self.renaming(tuple(chain.from_iterable(order))) for order in product(*choices))

    def _are_equivalent(self, run: Sequence[int], state: int, parts: Sequence[int]) -> bool:
        """Whether the state stays the same when any two of these members change places."""
        return all(self.renaming(self.exchanged(one, other)).state(parts) == state for one, other in pairwise(run))

    def _mark(self, node: int, part: int) -> tuple[int, ...]:
        """For each member the sum of the numbers that say how each thing in this part looks from there."""
        local = self.space.local(self.space.cast.addresses[node], part)
        return tuple(map(sum, zip(*map(self._look, self._things(local, part)), strict=True)))

    def _things(self, local: LocalState, part: int) -> Iterator[Hashable]:
        """The contents of a part: the node, the messages on their way to it, and the cut links."""
        yield local.me, self.space.locals.freeze(local.me, local.machine), tuple(map(freeze_message, local.decided))
        before: Counter[Link] = Counter()  # earlier messages on the same link, if it is FIFO
        for packet in self.space.network.packets(part):
            yield packet.link, freeze_message(packet.message), before[packet.link]
            before[packet.link] += self.space.bound.network == "fifo" and not packet.is_request
        yield from (("cut", link) for link, field in self.space.cuts.items() if field.read(part))

    def _look(self, thing: Hashable) -> tuple[int, ...]:
        """A number for each member: equal for two members for which the thing looks the same."""
        if thing not in self._looks:
            anonymised_by_member = [
                anonymised(thing, {**self._nobody, **dict(zip(member, OWN_NAMES, strict=False))})
                for member in self.members
            ]
            numbers = [self._numbers.setdefault(look, len(self._numbers) + 1) for look in anonymised_by_member]
            self._looks[thing] = tuple([pow(3, number, PRIME) for number in numbers])
        return self._looks[thing]


def anonymised(frozen: Hashable, names: Names) -> Hashable:
    """A frozen value with other names. Parts that become equal are counted."""
    if isinstance(frozen, str):
        return names.get(frozen, frozen)
    if isinstance(frozen, tuple):
        return tuple([anonymised(part, names) for part in frozen])
    if isinstance(frozen, frozenset):
        return frozenset(Counter(anonymised(part, names) for part in frozen).items())
    return frozen
