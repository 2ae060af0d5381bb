"""Symmetry reduction: of all states that differ only in which of several equal nodes is which, search just one.

Such a group of states is an *orbit*. Two-phase commit (the model TwoPhase) with ten participants has 61.5 million
states. The search visits 3,300, in 22 s and 127 MB. Finding the one state that represents an orbit costs as much as
some fifty steps. So the reduction always saves memory, but it saves time only with five or six equal nodes, and the
user must ask for it.

The symmetry is checked, not assumed:

- Invariants are checked in every state of each orbit, so an invariant may name a particular node. If an orbit has more
  than `MOST_CHECKED` states, only that many are checked, and the verdict says so.
- Each step of a node is compared with the same step of the nodes that are taken for its equals. If the outcomes
  differ, those nodes are no longer exchanged, and the verdict says why.

A run that refutes a claim is told from the first step on, with its original names. It is one of the shortest.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial
from itertools import chain, combinations, groupby, islice, pairwise, permutations, product
from math import factorial, prod
from typing import Any

from consensus_lab.check.engine.bounds import Budget
from consensus_lab.check.engine.evaluator import StateEvaluator
from consensus_lab.check.engine.freeze import freeze_message, freeze_process
from consensus_lab.check.engine.local_states import (
    EVENT_KINDS,
    LocalState,
    Packet,
    RuleRaised,
    StepOutcome,
    Transitions,
    freeze_machine,
    rewritten_machine,
)
from consensus_lab.check.engine.packed_state import CachedByPart, Link, Numbering
from consensus_lab.check.engine.search import BreadthFirstSearch, FoundRun, Progress, ProgressCallback, rule_error_in
from consensus_lab.check.engine.select_engine import StateSearch, run_search, run_to_its_end
from consensus_lab.check.engine.state_space import CachedMove, Space, enabled_moves
from consensus_lab.kernel import Address, Cast, Node, Send
from consensus_lab.kernel.recurrence import parts_in, rewritten
from consensus_lab.sim import Choice
from consensus_lab.sim.machine import Machine

# -- families of equal nodes -------------------------------------------------------------------------------------------
# Nodes and values can be exchanged if the cast treats them the same. Two participants that differ only in their
# addresses can. So can two clients of which one requests red and the other blue, if the colors are exchanged with them.
# That family has the members ("c1", "red") and ("c2", "blue").
#
# `families` guesses from the initial state. `SymmetryCheck` verifies during the search that the rules agree.

Member = tuple[str, ...]
"""The names that are exchanged together: an address and the values in that node's requests, or a value alone."""
Family = tuple[Member, ...]
"""Members of which any two can be exchanged."""
Names = Mapping[str, str]
"""The new name for each address or value that is renamed."""


def renamed(value: Any, names: Names) -> Any:
    """Return a copy of the value in which each string, at any depth, is replaced by its new name if it has one."""
    return rewritten(value, (str,), lambda text: names.get(text, text))


def exchange(one: Member, other: Member) -> dict[str, str]:
    """Return the renaming that swaps two members: ("c1", "red") and ("c2", "blue") swap c1 with c2, red with blue."""
    pairs = [(first, second) for first, second in zip(one, other, strict=True) if first != second]
    forward = dict(pairs)
    backward = {second: first for first, second in pairs}
    return forward | backward


def families(cast: Cast) -> tuple[Family, ...]:
    """Guess from the initial state which nodes, and which of the remaining values, are interchangeable.

    Each family is a group of interchangeable members, such as (("p1",), ("p2",), ("p3",)).
    """
    # A node is exchanged together with the values that it requests, as in ("c1", "red").
    nodes = [(address, *_requested_values(cast, address)) for address in cast.addresses]
    node_families = _group_into_families(cast, nodes)

    values: set[str] = set()
    for _, request in cast.requests:
        values.update(parts_in(request, (str,)))  # all strings in the request, at any depth
    values.difference_update(cast.addresses)
    for family in node_families:
        for member in family:
            values.difference_update(member)  # these values are already exchanged together with their node
    value_families = _group_into_families(cast, [(value,) for value in sorted(values)])
    return (*node_families, *value_families)


def _group_into_families(cast: Cast, members: list[Member]) -> list[Family]:
    """Sort nodes or values into groups whose members can be swapped without changing the cast. Drop groups of one."""
    groups: list[list[Member]] = []
    for member in members:
        for group in groups:
            if _are_exchangeable(cast, group[0], member):
                group.append(member)
                break
        else:
            groups.append([member])
    return [tuple(group) for group in groups if len(group) > 1]


def _requested_values(cast: Cast, address: str) -> list[str]:
    """Return the strings in the requests to this node, apart from addresses."""
    values = []
    for receiver, request in cast.requests:
        if receiver == address:
            values += [text for text in parts_in(request, (str,)) if text not in cast.processes]
    return values


def _are_exchangeable(cast: Cast, one: Member, other: Member) -> bool:
    """Return whether the cast's requests and initial processes stay the same when two nodes or values swap names.

    Each of the two is a tuple: an address with the values in that node's requests, such as ("c1", "red"), or one value.
    """
    if len(one) != len(other):
        return False
    if type(cast.processes.get(one[0])) is not type(cast.processes.get(other[0])):
        return False
    names = exchange(one, other)  # the renaming that swaps the two, such as {"c1": "c2", "c2": "c1"}
    is_one_to_one = len(set(names.values())) == len(names)
    if not is_one_to_one:
        return False

    requests = Counter((to, freeze_message(request)) for to, request in cast.requests)
    renamed_requests = Counter(
        (names.get(to, to), freeze_message(renamed(request, names))) for to, request in cast.requests
    )
    if requests != renamed_requests:
        return False
    for address, process in cast.processes.items():
        counterpart = cast.processes[names.get(address, address)]
        if freeze_process(renamed(process, names)) != freeze_process(counterpart):
            return False
    return True


# -- orbits ------------------------------------------------------------------------------------------------------------
# An *orbit* is the set of all states that differ only in which of several interchangeable nodes (the *members* of a
# family) is which. The search keeps one state of each orbit, its *representative*.
#
# A state is an integer. To rename it, its bits are split into one part for each node. Each part is renamed only once,
# and the result is cached. Renaming a state is then just adding up the renamed parts.
#
# The representative of an orbit is found by sorting, because trying all permutations would be too slow. Each member
# gets a *mark*: a hash of how the state looks from that member, with all other members anonymous. The representative is
# the state in which the members are in the order of their marks. Members with equal marks are usually interchangeable,
# so that their order does not matter. Where it does matter, all of their orders are tried, and the lowest state wins.

PRIME = (1 << 61) - 1
"""The modulus of the hashes from which marks are made."""
OWN_NAMES = ("*", "**", "***", "****", "*****")
"""When a member's mark is computed, its own address is renamed to "*", its first value to "**", and so on."""
Permutation = tuple[int, ...]
"""The members of all families are numbered in a row. The member `permutation[n]` takes the place of the member n."""


def freeze_by_destination(_: Address, machine: Machine) -> Hashable:
    """Return a key for a node's state that ignores the order in which messages to different nodes wait for its disk.

    A node sends to p1 before p2, and swapping their names turns that into p2 before p1. The two must count as equal.
    """
    frozen = freeze_machine(machine)
    if machine.node is None:
        return frozen
    assert isinstance(frozen, tuple)
    # `held` has the messages and decisions that wait for the disk, each with the number of records that it needs.
    records, process, unwritten, held, unsynced_count, timers = frozen
    queues: dict[Address, list[Hashable]] = {}
    for records_needed, effect in held:
        # A frozen effect is `(Send, receiver, message)` or `(Decide, value)`. All decisions share one queue.
        destination = effect[1] if effect[0] is Send else ""
        queues.setdefault(destination, []).append((records_needed, effect))
    held_by_destination = frozenset((destination, tuple(queue)) for destination, queue in queues.items())
    return records, process, unwritten, held_by_destination, unsynced_count, timers


class Renaming:
    """Applies one set of new names to the states, local states and packets of a space, and caches the results."""

    local: Callable[[LocalState], LocalState]  # the renamed local state, which belongs to the node with the new name
    packet: Callable[[Packet], Packet]  # the packet with renamed sender, receiver and content

    def __init__(self, space: Space, names: Names) -> None:
        self.space = space
        self.names = names
        self.local = cache(self._rename_local)
        self.packet = cache(self._rename_packet)
        self._renamed_parts = [CachedByPart(partial(self._rename_part, node)) for node in range(len(space.masks))]

    def state(self, parts: Sequence[int]) -> int:
        """Return the renamed state. `parts` are the original state's bits, split by node (see `Orbits.parts`)."""
        return sum([renamed_parts[part] for renamed_parts, part in zip(self._renamed_parts, parts, strict=True)])

    def _rename_part(self, node: int, part: int) -> int:
        """Rename everything in one node's share of a state's bits: the node, the messages, and the cut links.

        Returns the bits that this share contributes to the renamed state.
        """
        space = self.space
        local = self.local(space.local(space.cast.addresses[node], part))
        # The new bits are a sum. A number times a field's `unit` puts that number into the field.
        result = local.index * space.local_fields[local.me].unit

        packets = (self.packet(packet) for packet in space.network.packets(part))
        down = [local.me] if local.process is None else []
        result += space.network.encode(packets, down)

        for (sender, receiver), cut_flag in space.cut_flags.items():
            if cut_flag.read(part):
                result += space.cut_flags[self._name(sender), self._name(receiver)].unit
        for counter in space.counters.values():
            result += part & counter.mask  # the counters of faults and timeouts contain no names
        return result

    def _name(self, address: Address) -> Address:
        return self.names.get(address, address)

    def _rename_local(self, local: LocalState) -> LocalState:
        new_address = self._name(local.me)
        rename = partial(renamed, names=self.names)
        blank_node = Node(new_address, self.space.cast.fresh(new_address))
        machine = rewritten_machine(local.machine, rename, blank_node)
        decisions = tuple(rename(value) for value in local.decided)
        return self.space.locals.find(new_address, machine, decisions)

    def _rename_packet(self, packet: Packet) -> Packet:
        message = renamed(packet.message, self.names)
        return self.space.locals.packet(self._name(packet.sender), self._name(packet.to), message)

    def choice(self, choice: Choice) -> Choice:
        """Return the renamed choice."""
        renamed_choice: Choice = renamed(choice, self.names)
        return renamed_choice


class Orbits:
    """Maps each state to one representative of its *orbit*: of all states that differ only by swapping equal nodes.

    `families` are the groups of interchangeable nodes or values, and each of those is called a member.
    """

    def __init__(self, space: Space, families: Sequence[Family]) -> None:
        self.space = space
        self.families = families
        self.members: list[Member] = []  # of all families, by number
        self.family_ranges: list[range] = []  # the numbers of each family's members
        # Names that hide which member is meant. In the family of ("c1", "red") and ("c2", "blue"), both clients might
        # be called "0.0", and both colors "0.1".
        self._anonymous_names: dict[str, str] = {}
        for family_number, family in enumerate(families):
            self.family_ranges.append(range(len(self.members), len(self.members) + len(family)))
            self.members += family
            for member in family:
                for position, name in enumerate(member):
                    self._anonymous_names[name] = f"{family_number}.{position}"

        self._renamings: dict[Permutation, Renaming] = {}
        self._marks_by_part = [CachedByPart(partial(self._marks_of_part, node)) for node in range(len(space.masks))]
        self._cached_marks_of_item = cache(self._marks_of_item)
        self._item_numbers = Numbering[Hashable]()
        self._disjoint_masks: list[int] = []
        self._layout_size = 0  # how many bits a state had when `_disjoint_masks` was computed

    # -- renaming ------------------------------------------------------------------------------------------------------

    def renaming(self, permutation: Permutation) -> Renaming:
        """Return the renaming in which the member `permutation[n]` gets the names of the member n."""
        if permutation not in self._renamings:
            names: dict[str, str] = {}
            for new_number, old_number in enumerate(permutation):
                names.update(zip(self.members[old_number], self.members[new_number], strict=True))
            self._renamings[permutation] = Renaming(self.space, names)
        return self._renamings[permutation]

    def exchanged(self, one: int, other: int) -> Permutation:
        """Return the permutation that exchanges just these two members."""
        permutation = list(range(len(self.members)))
        permutation[one] = other
        permutation[other] = one
        return tuple(permutation)

    def orders(self, most: int) -> list[Permutation]:
        """Return at most this many permutations of interchangeable nodes: the identity, all swaps, and then others."""
        identity = tuple(range(len(self.members)))
        swaps = []
        for family_range in self.family_ranges:
            swaps += [self.exchanged(one, other) for one, other in combinations(family_range, 2)]
        orders_by_family = [permutations(family_range) for family_range in self.family_ranges]
        every_permutation = (_concatenated(orders) for orders in product(*orders_by_family))
        # A permutation occurs at most twice in this chain, so twice as many candidates are enough.
        candidates = islice(chain([identity], swaps, every_permutation), 2 * most)
        without_duplicates = list(dict.fromkeys(candidates))
        return without_duplicates[:most]

    def parts(self, state: int) -> list[int]:
        """Split a state's bits into one integer for each node. Bits that several nodes see go to the first of them."""
        if self._layout_size != self.space.layout.next_offset:  # new fields were added
            self._layout_size = self.space.layout.next_offset
            self._disjoint_masks = []
            taken = 0
            for mask in self.space.masks:
                self._disjoint_masks.append(mask & ~taken)
                taken |= mask
        return [state & mask for mask in self._disjoint_masks]

    # -- representatives -----------------------------------------------------------------------------------------------

    def lowest(self, state: int) -> int:
        """Return the one state that represents all states which differ from this one only by swapping equal nodes.

        To find it, the nodes are sorted by a hash of how the state looks from each of them. If ties allow several
        orders, the lowest of the resulting integers is taken.
        """
        parts = self.parts(state)
        return min(renaming.state(parts) for renaming in self._sorting_renamings(state, parts))

    def between(self, state: int, other: int) -> Renaming:
        """Return a renaming of nodes that turns `state` into `other`. The two must differ only by such a renaming.

        Both can be renamed to the same representative. So this follows the first renaming, and undoes the second.
        """
        representative = self.lowest(state)
        state_to_representative = self._names_leading_to(representative, state)
        other_to_representative = self._names_leading_to(representative, other)
        representative_to_other = {new_name: old_name for old_name, new_name in other_to_representative.items()}
        names = {old: representative_to_other[new] for old, new in state_to_representative.items()}
        return Renaming(self.space, names)

    def _names_leading_to(self, representative: int, state: int) -> Names:
        """Return the new name of each node or value in a renaming that turns `state` into its `representative`."""
        parts = self.parts(state)
        for renaming in self._sorting_renamings(state, parts):
            if renaming.state(parts) == representative:
                return renaming.names
        raise AssertionError("the state is not in the orbit of this representative")

    def _sorting_renamings(self, state: int, parts: Sequence[int]) -> Iterable[Renaming]:
        """Return the renamings that sort the interchangeable nodes (the members of each family) by their marks.

        A member's *mark* is a hash of how the state looks from it, with all other members anonymous. If p1 has voted
        and p2 has not, or the other way around, sorting gives the voter the same name in both states.

        `parts` are the state's bits, split by node. This runs for every successor, so it is written for speed.
        """
        # Each part contributes a number to the mark of each member, and a mark is the sum of its contributions.
        contributions = [marks_by_part[part] for marks_by_part, part in zip(self._marks_by_part, parts, strict=True)]
        marks = list(map(sum, zip(*contributions, strict=True)))
        mark_of = marks.__getitem__
        sorted_families = [sorted(family_range, key=mark_of) for family_range in self.family_ranges]
        all_marks_differ = len(set(marks)) == len(marks)
        if all_marks_differ:
            return [self.renaming(tuple(chain.from_iterable(sorted_families)))]

        # A tie is a group of members with equal marks. Unless they are interchangeable, try all of their orders.
        orders_by_tie: list[Iterable[tuple[int, ...]]] = []
        for members in sorted_families:
            for _, group in groupby(members, key=mark_of):
                tie = tuple(group)
                if self._are_interchangeable(tie, state, parts):
                    orders_by_tie.append([tie])
                else:
                    orders_by_tie.append(permutations(tie))
        return (self.renaming(tuple(chain.from_iterable(orders))) for orders in product(*orders_by_tie))

    def _are_interchangeable(self, members: Sequence[int], state: int, parts: Sequence[int]) -> bool:
        """Return whether the state stays the same when any two of these nodes swap names.

        It is enough to try neighbors, because every permutation is a sequence of such swaps.
        """
        for one, other in pairwise(members):
            swapped_state = self.renaming(self.exchanged(one, other)).state(parts)
            if swapped_state != state:
                return False
        return True

    def _marks_of_part(self, node: int, part: int) -> tuple[int, ...]:
        """Return what one node's share of a state adds to the *mark* of each member, the hash by which it is sorted.

        That is the sum over the items in this share: the node itself, its messages and its cut links.
        """
        local = self.space.local(self.space.cast.addresses[node], part)
        marks = [0] * len(self.members)
        for item in self._items_in(local, part):
            for member_number, contribution in enumerate(self._cached_marks_of_item(item)):
                marks[member_number] += contribution
        return tuple(marks)

    def _items_in(self, local: LocalState, part: int) -> Iterator[Hashable]:
        """Yield one node's share of a state as hashable items: the node, each message in flight, and each cut link."""
        frozen_machine = self.space.locals.freeze(local.me, local.machine)
        yield local.me, frozen_machine, tuple(map(freeze_message, local.decided))

        is_fifo = self.space.bound.network == "fifo"
        queue_lengths: Counter[Link] = Counter()  # on a FIFO link, the position of a message matters, too
        for packet in self.space.network.packets(part):
            yield packet.link, freeze_message(packet.message), queue_lengths[packet.link]
            if is_fifo and not packet.is_request:
                queue_lengths[packet.link] += 1

        for link, cut_flag in self.space.cut_flags.items():
            if cut_flag.read(part):
                yield "cut", link

    def _marks_of_item(self, item: Hashable) -> tuple[int, ...]:
        """Return a hash of how an item, such as a message, looks from each of the interchangeable nodes (the members).

        The member's own name becomes "*", and the others become anonymous. So a vote from p1 looks like "a vote from *"
        to p1, and like "a vote from some participant" to both p2 and p3, which therefore get the same hash.
        """
        marks = []
        for member in self.members:
            own_names = dict(zip(member, OWN_NAMES, strict=False))
            seen_by_member = anonymized(item, self._anonymous_names | own_names)
            item_number = self._item_numbers[seen_by_member]
            # The hashes of all items are added up later. Small numbers would often give equal sums, as 1 + 4 and 2 + 3
            # do, so each is turned into a large power.
            marks.append(pow(3, 1 + item_number, PRIME))
        return tuple(marks)


def _concatenated(orders: Iterable[Iterable[int]]) -> Permutation:
    return tuple(chain.from_iterable(orders))


def anonymized(frozen: Hashable, names: Names) -> Hashable:
    """Return a hashable value with its strings renamed. Set members may become equal by that, so they are counted."""
    if isinstance(frozen, str):
        return names.get(frozen, frozen)
    if isinstance(frozen, tuple):
        return tuple([anonymized(part, names) for part in frozen])
    if isinstance(frozen, frozenset):
        counts = Counter(anonymized(member, names) for member in frozen)
        return frozenset(counts.items())
    return frozen


# -- checking the symmetry ---------------------------------------------------------------------------------------------


class NotSymmetric(Exception):
    """The rules treat two nodes or values differently that were taken for interchangeable. `family` is their group."""

    def __init__(self, family: Family, reason: str) -> None:
        super().__init__(reason)
        self.family = family


class SymmetryCheck:
    """Verifies that the rules really treat interchangeable nodes alike, for all steps that the search has computed.

    If p1 answers a Prepare with a vote, then p2 in the same state must answer the same Prepare with the same vote.
    """

    def __init__(self, orbits: Orbits) -> None:
        self._orbits = orbits
        self._locals = orbits.space.locals
        # Swapping the first member with each other one is enough, because these swaps generate all permutations.
        self._swaps: list[tuple[Family, Renaming]] = []
        for family, (first, *others) in zip(orbits.families, orbits.family_ranges, strict=True):
            for other in others:
                self._swaps.append((family, orbits.renaming(orbits.exchanged(first, other))))
        self._compared: set[tuple[Renaming, LocalState, Packet | str]] = set()  # the last is a packet or an event kind

    def begin(self, initial: int) -> None:
        """Raise NotSymmetric if swapping two supposedly interchangeable nodes changes the initial state."""
        for family, renaming in self._swaps:
            if renaming.state(self._orbits.parts(initial)) != initial:
                raise NotSymmetric(family, "they start in different states")

    def check(self) -> None:
        """Check all known steps, and raise NotSymmetric if one of them differs from its counterpart.

        Computing the counterpart of a step can add new steps, so this repeats until there is nothing new to compare.
        """
        while True:
            compared_before = len(self._compared)
            for local in self._locals.of_all_nodes():
                for family, renaming in self._swaps:
                    self._check_local_state(local, family, renaming)
            if len(self._compared) == compared_before:
                return

    def _check_local_state(self, local: LocalState, family: Family, renaming: Renaming) -> None:
        """Raise NotSymmetric if a node in this state behaves differently after two members of `family` swap names."""
        try:
            choice = self._first_difference(local, renaming)
        except RuleRaised as error:
            raise NotSymmetric(family, f"for one of them {error}") from error
        if choice is not None:
            raise NotSymmetric(family, f"'{choice}' does not do the same for each of them")

    def _first_difference(self, local: LocalState, renaming: Renaming) -> Choice | None:
        """Return a choice for which it matters whether the nodes are renamed before or after the step, or None.

        `local` is a state of one node. Only the steps that the search has already computed in it are compared.
        """
        counterpart = renaming.local(local)
        for packet, outcome in local.received.items():
            if self._is_new(renaming, local, packet):
                counterpart_outcome = counterpart.receive(renaming.packet(packet))
                if comparable(outcome, renaming) != comparable(counterpart_outcome):
                    return packet.arrival

        for event_kind in EVENT_KINDS:  # timeouts, disk writes, crashes, restarts and lost disks
            transitions = local.asked(event_kind)  # only those that were computed already
            if transitions and self._is_new(renaming, local, event_kind):
                # The counterpart may list its timers in another order, so compare the outcomes as multisets.
                expected = Counter(comparable(outcome, renaming) for _, outcome in transitions)
                counterpart_transitions: Transitions = getattr(counterpart, event_kind)
                actual = Counter(comparable(outcome) for _, outcome in counterpart_transitions)
                if expected != actual:
                    first_choice, _ = transitions[0]
                    return first_choice
        return None

    def _is_new(self, renaming: Renaming, local: LocalState, event: Packet | str) -> bool:
        """Return whether this comparison has not been made yet, and note that it is being made now."""
        comparison = (renaming, local, event)
        if comparison in self._compared:
            return False
        self._compared.add(comparison)
        return True


def comparable(outcome: StepOutcome, renaming: Renaming | None = None) -> Hashable:
    """Return an outcome as a value that can be compared. If a renaming is given, it is applied first."""
    local = outcome.local
    sent = outcome.sent
    if renaming is not None:
        local = renaming.local(local)
        sent = tuple(renaming.packet(packet) for packet in sent)
    # The order matters only among messages to the same node, and a stable sort keeps that order.
    by_receiver = tuple(sorted(sent, key=lambda packet: packet.to))
    return local, by_receiver, outcome.handled


# -- the search --------------------------------------------------------------------------------------------------------

MOST_CHECKED = 120
"""In how many states of one orbit the invariants are checked at most. That is all of them for five equal nodes."""


class OrbitSearch(BreadthFirstSearch):
    """A breadth-first search that keeps one representative of each *orbit*, the states that are equal up to renaming.

    `run` raises NotSymmetric if the rules turn out to treat the renamed nodes differently.
    """

    def __init__(self, orbits: Orbits, judge: StateEvaluator, budget: Budget, tell: ProgressCallback) -> None:
        """`judge` checks the claim in the states of each new orbit, and `tell` is called with the progress."""
        super().__init__(orbits.space, judge, budget, tell)
        self.orbits = orbits
        self._checked_parts: set[int] = set()  # what invariants can see of each representative that was checked
        self._symmetry = SymmetryCheck(orbits)
        self._renamings = [orbits.renaming(permutation) for permutation in orbits.orders(MOST_CHECKED)]
        # For each representative, the one from which it was first reached.
        self._parents: dict[int, int | None] = {self.space.initial: None}
        self._next_symmetry_check = 1_000  # at this number of orbits

    @property
    def progress(self) -> Progress:
        """How far the search has come, counted in orbits."""
        return replace(super().progress, distinct=len(self._parents))

    def run(self) -> None:
        """Search, and check the symmetry once more at the end, unless a limit has ended the search without a proof."""
        self._symmetry.begin(self.space.initial)
        super().run()
        if not self.stopped:
            self._symmetry.check()

    def _successors(self, states: Sequence[int]) -> list[int]:
        """Replace each successor of these states by its representative, and return those that are new."""
        new_representatives = []
        for state in states:
            # The base class remembers each successor in `_seen`. Only representatives should be kept, in `_parents`.
            self._seen = {state}
            # `_within_copies` drops the states that have more copies of a message in flight than the bound allows.
            for successor in self._within_copies(super()._successors([state])):
                representative = self.orbits.lowest(successor)
                if representative not in self._parents:
                    self._parents[representative] = state
                    new_representatives.append(representative)
        return new_representatives

    def _is_out_of_budget(self) -> bool:
        """Also check the symmetry now and then, so that a wrong guess is noticed early."""
        if len(self._parents) >= self._next_symmetry_check:
            self._next_symmetry_check *= 4
            self._symmetry.check()
        return super()._is_out_of_budget()

    # -- checking the claim --------------------------------------------------------------------------------------------

    def _settles_claim(self, states: list[int]) -> bool:
        """Return whether one of these states, or a renaming of it, violates an invariant or reaches the goal.

        Renamings are checked, too, because an invariant may name a particular node. If a state is found, set `found`.
        """
        orbit_states = []
        for representative in self._not_yet_checked(states):
            parts = self.orbits.parts(representative)
            orbit_states += [renaming.state(parts) for renaming in self._renamings]
        decisive_state = self.evaluator.first_decisive(orbit_states)  # it violates an invariant or reaches the goal
        if decisive_state is None:
            return False

        self._symmetry.check()  # the run below is valid only if the rules really are symmetric
        # This run ends in some renaming of the state that was found. Rename its nodes, so that it ends in that state.
        end, trail = self._run_into_orbit(self.orbits.lowest(decisive_state))
        renaming = self.orbits.between(end, decisive_state)
        self.found = FoundRun(decisive_state, tuple(renaming.choice(choice) for choice in trail))
        return True

    def _not_yet_checked(self, states: list[int]) -> list[int]:
        """Drop the states that look to the invariants like one that was checked already, or like another of these."""
        if self.evaluator.claim.when_quiescent:
            return states  # states that look the same may still differ in whether they are quiescent
        if self.evaluator.sees:
            return states  # `sees` may name a node, so states that look the same may differ once they are renamed
        by_visible_part = {}
        for state in states:
            visible = self.evaluator.visible(state)
            if visible not in self._checked_parts:
                by_visible_part[visible] = state
        self._checked_parts.update(by_visible_part)
        return list(by_visible_part.values())

    def _record_rule_error(self, states: Iterable[int]) -> None:
        """Set `found` to a real run that ends with a rule raising, in one of these states or in a renaming of it."""
        self._symmetry.check()
        failing_state = next(state for state in states if rule_error_in(self.space, state))
        end, trail = self._run_into_orbit(failing_state)
        error = rule_error_in(self.space, end)
        assert error is not None, "all states of an orbit raise or none"
        self.found = FoundRun(end, (*trail, error.choice), error.failure)

    def _run_into_orbit(self, representative: int) -> tuple[int, tuple[Choice, ...]]:
        """Find a real run that ends in this state or in a renaming of it. Return its last state and its choices.

        The search has renamed the nodes after each step, so the chain of `_parents` is no real run. But for each state
        of the chain, a real run has a move to some renaming of it (to its orbit).
        """
        later_orbits = []
        parent = self._parents[representative]
        while parent is not None:
            later_orbits.append(representative)
            representative = parent
            parent = self._parents[representative]

        state = self.space.initial
        choices = []
        for orbit in reversed(later_orbits):
            move = self._move_into_orbit(state, orbit)
            choices.append(move.choice)
            state = self.space.after(state, move)
        return state, tuple(choices)

    def _move_into_orbit(self, state: int, representative: int) -> CachedMove:
        """Return a move from `state` to a successor that is `representative` up to a renaming of nodes."""
        for move in enabled_moves(self.space.choices(state), self.space.bound):
            successor = self.space.after(state, move)
            if self._within_copies([successor]) and self.orbits.lowest(successor) == representative:
                return move
        raise AssertionError("all states of an orbit lead to the same orbits")


def search_up_to_symmetry(
    space: Space, judge: Callable[[], StateEvaluator], budget: Budget, tell: ProgressCallback
) -> tuple[StateSearch, str]:
    """Search only one of all states that differ just in which of several interchangeable nodes is which.

    If a family of such nodes turns out not to be interchangeable, the search begins again without swapping them.

    `judge` makes a new evaluator of the claim for each attempt, and `tell` is called with the progress now and then.
    Returns the search, and clauses for the verdict that say which nodes were exchanged, or why they were not.
    """
    exchangeable = list(families(space.cast))
    why_not_exchanged = ""
    if exchangeable and space.decision_order:
        exchangeable = []
        why_not_exchanged = "; no nodes are exchanged, because a claim reads the order of decisions"
    while exchangeable:
        # `judge()` makes a new evaluator of the claim. Each failed attempt removes one family of nodes.
        search = OrbitSearch(Orbits(space, exchangeable), judge(), budget, tell)
        try:
            run_to_its_end(search)
        except NotSymmetric as error:
            exchangeable.remove(error.family)
            why_not_exchanged += f"; {members_of(error.family)} are not exchanged, because {error}"
        else:
            return search, f"; up to exchanges {among(exchangeable)}{why_not_exchanged}"
    reason = why_not_exchanged or "; no two nodes or values are equal, so all states are searched"
    return run_search("auto", space, judge(), budget, tell), reason


def among(exchangeable: Sequence[Family]) -> str:
    """Return ``among p1, p2, p3``. If invariants were checked in only a part of each orbit, say that, too."""
    text = " and ".join(f"among {members_of(family)}" for family in exchangeable)
    orbit_size = prod(factorial(len(family)) for family in exchangeable)
    if orbit_size > MOST_CHECKED:
        text += f", with claims checked in {MOST_CHECKED} of {orbit_size:,} equal states"
    return text


def members_of(family: Family) -> str:
    """Return the first name of each member: ``p1, p2, p3``."""
    return ", ".join(member[0] for member in family)
