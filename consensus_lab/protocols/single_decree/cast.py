"""The cast of any protocol for single-decree consensus.

Its servers s1, s2 ... all have the same class, and any of them may receive a proposal.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any, ClassVar

from consensus_lab.kernel import Address, Cast, Process, View
from consensus_lab.kernel.cast import non_defaults, numbered, refuse_unless
from consensus_lab.kernel.service import ANSWERED, Asked, Service, Waiting
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.single_decree.invariants import COLORS, INVARIANTS
from consensus_lab.protocols.single_decree.messages import Propose

ONE_IS_SILENT = "{node} has never announced a decision with ctx.decide"
SOME_ARE_SILENT = "{nodes} have never announced a decision with ctx.decide"


@dataclass(frozen=True)
class Outcome:
    """What a server waits for. It is no text, so that no value can be taken for it."""


@dataclass(frozen=True)
class SingleDecree(Service):
    """Consensus as a service: once a value is proposed, every server must decide."""

    retry: ClassVar[float] = 3.0

    def waiting(self, view: View, asked: Asked) -> tuple[Waiting, ...]:
        """Return the servers that are up and should still reach a decision."""
        up = _running_servers(view)
        has_majority = 2 * len(up) > len(view.cast.addresses)
        if not asked or not has_majority:
            return ()
        decided = {node for node, _ in view.decisions}
        return tuple(Waiting(name, Outcome()) for name in up if name not in decided)

    def again(self, view: View, asked: Asked) -> Asked:
        """Repeat each proposal, unless a server that is up has decided.

        A client stays with the server that it has tried last, unless that one is down.
        """
        up = _running_servers(view)
        if not up or any(node in up for node, _ in view.decisions):
            return ()
        last_tried = {proposal: server for server, proposal in asked}
        return [
            (server if server in up else up[0], proposal)
            for proposal, server in last_tried.items()
        ]

    def stalled(self, nodes: Sequence[Address]) -> str:
        """Say that these servers have not announced a decision, which they may know."""
        if len(nodes) > 1:
            return SOME_ARE_SILENT.format(nodes=", ".join(nodes))
        return ONE_IS_SILENT.format(node=nodes[0])

    def disputed(self, view: View) -> list[object]:
        """Return the decided values, if there are several."""
        values: list[object] = []
        for _, value in view.decisions:
            if value not in values:
                values.append(value)
        return values if len(values) > 1 else []

    def say(self, said: object) -> str:
        """Put into words what a server waits for, or what it has decided."""
        return tr("the decision") if said == Outcome() else super().say(said)


def _running_servers(view: View) -> list[Address]:
    return [server for server in view.cast.addresses if server in view.processes]


def cast(
    servers: int = 3,
    proposers: tuple[str, ...] = (),
    values: tuple[str, ...] = (),
    *,
    first: int = 1,
    server: type[Process] | None = None,
) -> Cast:
    """Servers of the class `server`, of which the `proposers` each receive a proposal.
    Raises ValueError.

    By default, these are the first and the last server, and the `values` are red, blue
    and further colors. `first` is the number in the address of the first server.
    """
    # A trace stores these arguments, so that a replay can make the same cast.
    parameters = non_defaults(cast, locals())
    names = numbered("servers", "s", servers, least=3, first=first)
    proposers = proposers or (names[0], names[-1])
    values = values or COLORS[: len(proposers)]
    refuse_unless(
        set(proposers) <= set(names),
        f"proposers must name some of {', '.join(names)}, as in s1+s3",
    )
    refuse_unless(
        len(values) == len(proposers),
        "values must name one value for each proposer, "
        "as in proposers=s1+s3, values=pizza+sushi",
    )
    refuse_unless(
        server is not None,
        "it has no server of its own: name your file or class, "
        "as in exercise.py:Server",
    )
    server_class: Any = server  # a user's class, whose constructor mypy cannot know
    return Cast(
        "single-decree",
        {name: server_class(name, names) for name in names},
        requests=tuple(zip(proposers, map(Propose, values), strict=True)),
        invariants=INVARIANTS,
        parameters=parameters,
        eventually=(ANSWERED,),
        service=SingleDecree(),
    )


def plays(kind: type[Process]) -> bool:
    """Return whether a class of process is a server for single-decree consensus.

    It need not inherit from a server of the library: a rule for `Propose` is enough.
    """
    return kind.hears(Propose)
