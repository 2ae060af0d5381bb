"""The cast of any protocol for atomic commit.

Its servers s1, s2 ... all have the same class, and s1 receives the client's request.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

from consensus_lab.kernel import Address, Cast, Process, View, ever_written
from consensus_lab.kernel.cast import non_defaults, numbered, refuse_unless
from consensus_lab.kernel.service import ANSWERED, Asked, Service, Waiting
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.atomic_commit.invariants import (
    INVARIANTS,
    preparation,
    unwilling_in,
    usefulness,
)
from consensus_lab.protocols.atomic_commit.messages import Abort, Begin, Commit

OUTCOME = "outcome"
"""The name of what a server waits for: the decision to commit or to abort."""
ONE_IS_SILENT = "{node} has never announced a decision with ctx.decide"
SOME_ARE_SILENT = "{nodes} have never announced a decision with ctx.decide"


@dataclass(frozen=True)
class AtomicCommit(Service):
    """Atomic commit as a service: every server must learn the outcome."""

    needs_all: ClassVar[bool] = True  # Progress needs all servers, not a majority.

    def waiting(self, view: View, asked: Asked) -> tuple[Waiting, ...]:
        """Return the servers that are up and should still reach a decision."""
        decided = {node for node, _ in view.decisions}
        up = [server for server in view.cast.addresses if server in view.processes]
        some_are_down = len(up) < len(view.cast.addresses)
        if some_are_down and decided.isdisjoint(up):
            # No running server has decided. Perhaps only a crashed one knows the
            # outcome, so the running ones are allowed to block.
            return ()
        return tuple(Waiting(server, OUTCOME) for server in up if server not in decided)

    def stalled(self, nodes: Sequence[Address]) -> str:
        """Say that these servers have not announced a decision.

        It would mislead to say that they wait. A server may well know the decision and
        even pass it on, and only fail to call ``ctx.decide``.
        """
        if len(nodes) > 1:
            return SOME_ARE_SILENT.format(nodes=", ".join(nodes))
        return ONE_IS_SILENT.format(node=nodes[0])

    def veto(self, view: View) -> tuple[Commit, Address] | None:
        """Find a server that forbids a commit in this state.

        A server does so if it is unwilling, has aborted, or has written nothing.
        Returns the forbidden decision and that server, or None if there is none.
        """
        unwilling = unwilling_in(view)
        aborted = [node for node, decision in view.decisions if decision == Abort()]
        servers = view.cast.addresses
        unprepared = [node for node in servers if not ever_written(view, node)]
        objectors = [*unwilling, *aborted, *unprepared]
        if not objectors:
            return None
        return Commit(), objectors[0]

    def say(self, said: object) -> str:
        """Put into words what a server waits for, or what it has decided."""
        return tr("the decision") if said == OUTCOME else super().say(said)


def cast(
    servers: int = 3,
    unwilling: tuple[str, ...] = (),
    *,
    disks: bool = True,
    punctual: bool = False,
    first: int = 1,
    server: type[Process] | None = None,
) -> Cast:
    """Servers of the class `server`, all willing except the `unwilling`. Raises
    ValueError.

    Without `disks` the invariant PREPARED is not judged. `punctual` adds USEFUL, for
    runs in which nothing is late. `first` is the number in the address of the first
    server.
    """
    # A trace stores these arguments, so that a replay can make the same cast.
    parameters = non_defaults(cast, locals())
    names = numbered("servers", "s", servers, least=2, first=first)
    refuse_unless(
        set(unwilling) <= set(names),
        f"unwilling must name some of {', '.join(names)}, as in s2+s3",
    )
    refuse_unless(
        server is not None,
        "it has no server of its own: name your file or class, "
        "as in exercise.py:Server",
    )
    server_class: Any = server  # a user's class, whose constructor mypy cannot know
    processes = {}
    for name in names:
        is_willing = name not in unwilling
        # The constructor takes the server's address, all addresses, and its vote.
        processes[name] = server_class(name, names, is_willing)

    invariants = list(INVARIANTS)
    if not disks:
        invariants.remove(preparation)
    if punctual:
        invariants.append(usefulness)
    return Cast(
        "atomic-commit",
        processes,
        requests=((names[0], Begin()),),
        invariants=tuple(invariants),
        parameters=parameters,
        eventually=(ANSWERED,),
        service=AtomicCommit(),
    )


def plays(kind: type[Process]) -> bool:
    """Return whether a class of process is a server for atomic commit.

    It need not inherit from a server of the library: a rule for `Begin` is enough.
    """
    return kind.hears(Begin)
