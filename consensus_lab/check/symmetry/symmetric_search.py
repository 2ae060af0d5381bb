"""Searches one state of each orbit: of all states that differ only in which of several equal nodes is which.

Of the 61.5 million states of TwoPhase with ten resource managers it searches 3,300, in 22 s and 127 MB. Finding the
representative of a state costs as much as some fifty steps. So this always saves memory, but it saves time only with
five or six equal nodes, and the user must ask for it.

The result is checked. Claims are checked in every state of the orbit (in `MOST_SHOWN` of them if there are more; then
the verdict says so), so a claim may name a node. Each outcome that the search has relied on is compared with the
outcome for the node's counterpart. If they differ, the nodes of that family are searched one by one, and the verdict
says why.

A run that refutes a claim is told from the first step on with its original names. It is one of the shortest.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from math import factorial, prod

from consensus_lab.check.engine.bounds import Budget
from consensus_lab.check.engine.cached_moves import possible
from consensus_lab.check.engine.claim_evaluator import ClaimEvaluator
from consensus_lab.check.engine.local_states import KINDS, LocalState, Outcome, RuleRaised
from consensus_lab.check.engine.search import Found, Progress, Search, Tell, raised
from consensus_lab.check.engine.select_engine import Searching, run, run_to_its_end
from consensus_lab.check.engine.state_space import Space
from consensus_lab.check.symmetry.orbits import Orbits, Renaming
from consensus_lab.check.symmetry.symmetric_roles import Family, families
from consensus_lab.sim import Choice

MOST_SHOWN = 120
"""The most states of one orbit in which claims are checked: all of them for up to five equal nodes."""


class NotSymmetric(Exception):
    """The rules do not treat two members of a family the same."""

    def __init__(self, family: Family, reason: str) -> None:
        super().__init__(reason)
        self.family = family


class SymmetryCheck:
    """Checks, for all steps known so far, that members that change places behave the same."""

    def __init__(self, orbits: Orbits) -> None:
        self._orbits = orbits
        self._locals = orbits.space.locals
        self._exchanges = [
            (family, orbits.renaming(orbits.exchanged(members.start, other)))
            for family, members in zip(orbits.families, orbits.ranges, strict=True)
            for other in members[1:]
        ]
        self._held: set[Hashable] = set()

    def begin(self, initial: int) -> None:
        """Raises NotSymmetric for a family whose members begin differently."""
        for family, renaming in self._exchanges:
            if renaming.state(self._orbits.parts(initial)) != initial:
                raise NotSymmetric(family, "they begin differently")

    def check(self) -> None:
        """Raises NotSymmetric.

        Comparing a state with its counterpart can add new states, so this repeats until none are new.
        """
        before = -1
        while before != len(self._held):
            before = len(self._held)
            for local in [local for known in self._locals.known.values() for local in known]:
                for family, renaming in self._exchanges:
                    self._compare(local, family, renaming)

    def _compare(self, local: LocalState, family: Family, renaming: Renaming) -> None:
        counterpart = renaming.local(local)
        try:
            for choice, mine, theirs in self._pairs(local, counterpart, renaming):
                if mine != theirs:
                    raise NotSymmetric(family, f"'{choice}' does not do the same for each of them")
        except RuleRaised as broken:
            raise NotSymmetric(family, f"for one of them {broken}") from broken

    def _pairs(
        self, local: LocalState, counterpart: LocalState, renaming: Renaming
    ) -> Iterator[tuple[Choice, object, object]]:
        """For each event: the choice, its outcome renamed for the counterpart, and the outcome for the counterpart."""
        for packet, outcome in local.received.items():
            if self._is_new(renaming, local, packet):
                theirs = counterpart.receive(renaming.packet(packet))
                yield packet.arrival, comparable(outcome, renaming), comparable(theirs)
        for kind in KINDS:
            outcomes = local.asked(kind)
            if outcomes and self._is_new(renaming, local, kind):
                mine = Counter(comparable(outcome, renaming) for _, outcome in outcomes)
                yield outcomes[0][0], mine, Counter(comparable(outcome) for _, outcome in getattr(counterpart, kind))

    def _is_new(self, *what: Hashable) -> bool:
        known = len(self._held)
        self._held.add(what)
        return len(self._held) > known


def comparable(outcome: Outcome, renaming: Renaming | None = None) -> Hashable:
    """An outcome as a value that can be compared, renamed if a renaming is given."""
    local, sent = outcome.local, outcome.sent
    if renaming is not None:
        local, sent = renaming.local(local), tuple(map(renaming.packet, sent))
    in_order = tuple(sorted(sent, key=lambda packet: packet.to))  # it matters only for messages to the same node
    return local, in_order, outcome.handled


class OrbitSearch(Search):
    """Breadth-first search over one state of each orbit. `run` raises NotSymmetric."""

    def __init__(self, orbits: Orbits, judge: ClaimEvaluator, budget: Budget, tell: Tell) -> None:
        super().__init__(orbits.space, judge, budget, tell)
        self.orbits = orbits
        self._judge = judge
        self._shown: set[int] = set()  # the visible parts of the states in which claims were checked
        self._likeness = SymmetryCheck(orbits)
        self._renamings = [orbits.renaming(order) for order in orbits.orders(MOST_SHOWN)]
        self._before: dict[int, int | None] = {self.space.initial: None}  # the state from which each was first reached
        self._enough = 1_000  # with this number of known states, check the symmetry again

    @property
    def progress(self) -> Progress:
        """How far it has come, counted in orbits."""
        return replace(super().progress, distinct=len(self._before))

    def run(self) -> None:
        """Search, and check the symmetry once more at the end. After a limit nothing is proved, with or without it."""
        self._likeness.begin(self.space.initial)
        super().run()
        if not self.stopped:
            self._likeness.check()

    def _successors(self, states: Sequence[int]) -> list[int]:
        """The representatives of the new states that these lead to."""
        fresh = []
        for state in states:
            self._seen = {state}
            for successor in self._within_copies(super()._successors([state])):
                lowest = self.orbits.lowest(successor)
                if lowest not in self._before:
                    self._before[lowest] = state
                    fresh.append(lowest)
        return fresh

    def _spent(self) -> bool:
        if len(self._before) >= self._enough:
            self._enough *= 4
            self._likeness.check()
        return super()._spent()

    # -- trails -------------------------------------------------------------------------------------------------------

    def _is_settled(self, states: list[int]) -> bool:
        """Whether one of the represented states settles the claim."""
        parts = map(self.orbits.parts, self._not_shown(states))
        first_decisive = self.judge.first_decisive(
            [renaming.state(part) for part in parts for renaming in self._renamings]
        )
        if first_decisive is None:
            return False
        self._likeness.check()
        end, trail = self._run_to(self.orbits.lowest(first_decisive))
        renaming = self.orbits.between(end, first_decisive)
        self.found = Found(first_decisive, tuple(map(renaming.choice, trail)))
        return True

    def _not_shown(self, states: list[int]) -> list[int]:
        """Without the states that look like earlier ones to the claim, unless the claim is about quiescent states."""
        if self._judge.claim.when_quiescent:
            return states
        fresh = {visible: state for state in states if (visible := self._judge.visible(state)) not in self._shown}
        self._shown |= fresh.keys()
        return list(fresh.values())

    def _stop_at_raise(self, states: Iterable[int]) -> None:
        self._likeness.check()
        end, trail = self._run_to(next(state for state in states if raised(self.space, state)))
        broken = raised(self.space, end)
        assert broken is not None, "all states of an orbit raise or none"
        self.found = Found(end, (*trail, broken.choice), broken.failure)

    def _run_to(self, lowest: int) -> tuple[int, tuple[Choice, ...]]:
        """A run to a state of this orbit, and the state in which it ends."""
        stations: list[int] = []
        station: int | None = lowest
        while station is not None:
            stations.append(station)
            station = self._before[station]
        here, choices = stations.pop(), []
        while stations:
            here, choice = self._step_to(stations.pop(), here)
            choices.append(choice)
        return here, tuple(choices)

    def _step_to(self, lowest: int, here: int) -> tuple[int, Choice]:
        for move in possible(self.space.choices(here), self.space.bound):
            after = self.space.after(here, move)
            if self._within_copies([after]) and self.orbits.lowest(after) == lowest:
                return after, move.choice
        raise AssertionError("all states of an orbit lead to the same orbits")


def search_up_to_symmetry(
    space: Space, judge: Callable[[], ClaimEvaluator], budget: Budget, tell: Tell
) -> tuple[Searching, str]:
    """Search one state of each orbit.

    Returns the search, and a clause that says which nodes were exchanged, or why not.
    """
    exchangeable, apart = list(families(space.cast)), ""
    if exchangeable and space.decision_order:
        exchangeable, apart = [], "; no nodes are exchanged, because a claim reads the order of decisions"
    while exchangeable:
        search = OrbitSearch(Orbits(space, exchangeable), judge(), budget, tell)
        try:
            return run_to_its_end(search), f"; up to exchanges {among(exchangeable)}{apart}"
        except NotSymmetric as unlike:
            exchangeable.remove(unlike.family)
            apart += f"; {members_of(unlike.family)} are not exchanged, because {unlike}"
    apart = apart or "; no two nodes or values are equal, so all states are searched"
    return run("auto", space, judge(), budget, tell), apart


def among(exchangeable: Sequence[Family]) -> str:
    """``among p1, p2, p3``; and in how many states of an orbit claims were checked, if not in all."""
    orbit = prod(factorial(len(family)) for family in exchangeable)
    shown = f", with claims checked in {MOST_SHOWN} of {orbit:,} equal states" if orbit > MOST_SHOWN else ""
    return f"among {' and among '.join(map(members_of, exchangeable))}{shown}"


def members_of(family: Family) -> str:
    """``p1, p2, p3``: the first name of each member."""
    return ", ".join(member[0] for member in family)
