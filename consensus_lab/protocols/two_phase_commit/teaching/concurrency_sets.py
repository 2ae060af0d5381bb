"""Whether a commit protocol may block, by Skeen's conditions on its concurrency sets.

Skeen, Nonblocking Commit Protocols (1981), the fundamental nonblocking theorem; Skeen
and Stonebraker, A Formal Model of Crash Recovery in a Distributed System (1983). The
sets are computed from all states that a run without failures can reach, for every
choice of participants that vote no. Timeouts and recovery are left out: the sets say
what a process should do after a timeout.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from itertools import combinations
from typing import Any, NamedTuple

from consensus_lab.check import reachable
from consensus_lab.kernel import Address, Cast
from consensus_lab.language.sentences import tr
from consensus_lab.plugins.catalogue import protocol
from consensus_lab.protocols.two_phase_commit.invariants import Voter
from consensus_lab.sim import World
from consensus_lab.site.tables import markdown_table


class Local(NamedTuple):
    """The state of one process, such as ``participant READY``."""

    role: str
    state: str

    def __str__(self) -> str:
        return f"{self.role} {self.state}"


@dataclass(frozen=True)
class Structure:
    """A local state, with what Skeen's conditions need.

    `beside` is its concurrency set: the states in which other processes may be at the
    same time.
    """

    local: Local
    beside: frozenset[Local]
    follows: frozenset[str]  # the states that can come next
    committable: bool  # a process in this state knows that all have voted yes

    @property
    def sees_both(self) -> bool:
        """Whether others may have committed, and others may have aborted.

        A survivor in such a state cannot know the decision.
        """
        return {"COMMIT", "ABORT"} <= {other.state for other in self.beside}

    @property
    def commits_in_doubt(self) -> bool:
        """Whether others may have committed, although this state is not committable."""
        others_may_commit = any(other.state == "COMMIT" for other in self.beside)
        return others_may_commit and not self.committable

    @property
    def blocks(self) -> bool:
        """By Skeen's theorem, a protocol without such a state does not block."""
        return self.sees_both or self.commits_in_doubt


class _Survey:
    """Collects two sets for each local state, such as ``participant READY``.

    `beside` is its concurrency set: the states in which other processes may be at the
    same time. `follows` has the states that the process itself can enter next.
    """

    def __init__(self) -> None:
        self.beside: defaultdict[Local, set[Local]] = defaultdict(set)
        self.follows: defaultdict[Local, set[str]] = defaultdict(set)
        # The states that are not committable: a process can be in them while some yes
        # vote is not on disk yet.
        self.in_doubt: set[Local] = set()

    def add_runs_of(self, cast: Cast) -> None:
        """Visit every world (global state) that this cast reaches without failures."""
        graph = reachable(World.of(cast))
        locals_by_world = [_local_states(world) for world in graph.worlds]
        for world, locals_by_node in zip(graph.worlds, locals_by_world, strict=True):
            if not _all_voted_yes(world):
                self.in_doubt.update(locals_by_node.values())
            for node, local in locals_by_node.items():
                others = locals_by_node.keys() - {node}
                # `beside` has the states in which others may be at the same time.
                self.beside[local].update(locals_by_node[other] for other in others)
        # An edge is one step. Its source and target are indexes into `graph.worlds`.
        for source, _, target in graph.edges:
            for node, local in locals_by_world[source].items():
                if locals_by_world[target][node] != local:
                    self.follows[local].add(locals_by_world[target][node].state)

    def structure_of(self, local: Local) -> Structure:
        return Structure(
            local,
            beside=frozenset(self.beside[local]),
            follows=frozenset(self.follows[local]),
            committable=local not in self.in_doubt,
        )


def structure(name: str, participants: int = 2) -> tuple[Structure, ...]:
    """All local states that a commit protocol reaches, the coordinator's first."""
    survey = _Survey()
    all_casts = list(casts(name, participants))
    for cast in all_casts:
        survey.add_runs_of(cast)

    # The order is that of the roles in the cast, and of the states in their Enums.
    reached: list[Local] = []
    # The protocol is given by its name, so the classes of its processes are not known.
    processes: Iterable[Any] = all_casts[-1].processes.values()
    for process in processes:
        for state in type(process.state):
            local = Local(process.role, state.name)
            is_reachable = local in survey.beside  # it has a key for each state seen
            if is_reachable and local not in reached:
                reached.append(local)
    return tuple(map(survey.structure_of, reached))


def casts(name: str, participants: int) -> Iterator[Cast]:
    """Yield a cast of the named protocol for each set of participants that vote no."""
    addresses = [f"p{number}" for number in range(1, participants + 1)]
    for size in range(participants + 1):
        for unwilling in combinations(addresses, size):
            yield protocol(name).cast(participants, unwilling=unwilling)


def _local_states(world: World) -> dict[Address, Local]:
    return {node: local_state(process) for node, process in world.processes.items()}


def local_state(process: Any) -> Local:
    """The state of a coordinator or a participant, as Skeen's conditions count it.

    A coordinator that has ended the transaction (DONE) counts as being in the state
    COMMIT or ABORT, whichever it has decided.
    """
    if process.state.name == "DONE":
        return Local(process.role, type(process.verdict).__name__.upper())
    return Local(process.role, process.state.name)


def _all_voted_yes(world: World) -> bool:
    """Whether every participant has the record of its yes vote on disk."""
    for node, process in world.processes.items():
        if not isinstance(process, Voter):
            continue
        records = world.journal(node)
        # `promise` is the class of the record that stands for a yes vote.
        if not any(isinstance(record, process.promise) for record in records):
            return False
    return True


# -- the table on a page --


def concurrency_table(name: str) -> str:
    """A Markdown table for the course site, with a row for each local state."""
    headings = (
        tr("While one process is"),
        tr("others may be"),
        tr("all voted yes"),
        tr("next states"),
        "",
    )
    return markdown_table([headings, *map(_row, structure(name))])


def _row(state: Structure) -> tuple[str, ...]:
    """The cells for one local state. The last one says why the state may block."""
    states_by_role: defaultdict[str, list[str]] = defaultdict(list)
    for other in sorted(state.beside):  # the states of others at the same time
        states_by_role[other.role].append(other.state)
    others = [f"{role} {', '.join(names)}" for role, names in states_by_role.items()]

    dangers = []
    if state.sees_both:
        dangers.append(tr("**others may have committed, others may have aborted**"))
    if state.commits_in_doubt:
        unsure = (
            "**others may have committed, "
            "and this state does not know that all voted yes**"
        )
        dangers.append(tr(unsure))
    return (
        f"**{state.local}**",
        "; ".join(others),
        tr("yes") if state.committable else tr("not known"),
        ", ".join(sorted(state.follows)) or tr("nothing"),
        "; ".join(dangers),
    )
