"""Makes the cast: proposers that each want a value, and acceptors of one kind."""

from consensus_lab.kernel import Cast, Process
from consensus_lab.kernel.cast import non_defaults, numbered, refuse_unless
from consensus_lab.protocols.paxos.proposer import Proposer as PaxosProposer
from consensus_lab.protocols.voting.acceptors import (
    Acceptor,
    AcceptsEvery,
    AcceptsHigher,
)
from consensus_lab.protocols.voting.invariants import EVENTUALLY, INVARIANTS
from consensus_lab.protocols.voting.messages import Propose
from consensus_lab.protocols.voting.proposer import Proposer
from consensus_lab.protocols.voting.variants import AsksFirst, Reports, choosing_like

VARIANTS = {
    "first": Acceptor,
    "every": AcceptsEvery,
    "higher": AcceptsHigher,
    "asking": Reports,
}
VALUES = ("red", "blue", "green")
"""The values that the proposers want, in turn."""


# `variant` says which proposals an acceptor accepts: only the "first", "every" one, or
# each with a "higher" ballot. With "asking", a proposer first asks for the votes.
def cast(
    proposers: int = 2,
    acceptors: int = 3,
    *,
    variant: str = "first",
    acceptor: type[Acceptor] | None = None,
    proposer: type[AsksFirst] | type[PaxosProposer] | None = None,
) -> Cast:
    """Proposers p1 ... with the ballots 1 ..., and acceptors a1 ... that accept the
    first, every or a higher proposal.

    With `asking`, proposers ask first. `acceptor` and `proposer` replace the library's
    classes. Of a proposer of Paxos, only `choose_value` is used. Raises ValueError for
    bad values.
    """
    # A trace stores these arguments, so that a replay can make the same cast.
    parameters = non_defaults(cast, locals())
    refuse_unless(
        variant in VARIANTS,
        f"variant must be one of {', '.join(VARIANTS)}, not {variant}",
    )
    proposer_names = numbered("proposers", "p", proposers)
    acceptor_names = numbered("acceptors", "a", acceptors)
    proposer_class = _proposer_class(variant, proposer)
    acceptor_class = acceptor or VARIANTS[variant]

    processes: dict[str, Process] = {}
    requests = []
    for index, name in enumerate(proposer_names):
        ballot = index + 1
        processes[name] = proposer_class(ballot, frozenset(acceptor_names))
        value = VALUES[index % len(VALUES)]
        requests.append((name, Propose(value)))
    for name in acceptor_names:
        processes[name] = acceptor_class()
    return Cast(
        "voting",
        processes,
        tuple(requests),
        INVARIANTS,
        parameters=parameters,
        eventually=EVENTUALLY,
    )


def _proposer_class(
    variant: str, replacement: type[AsksFirst] | type[PaxosProposer] | None
) -> type[Proposer]:
    if replacement is None:
        return AsksFirst if variant == "asking" else Proposer
    refuse_unless(variant == "asking", "another proposer needs variant=asking")
    if issubclass(replacement, PaxosProposer):
        # mypy takes a dataclass's missing `__hash__` for that of the class itself.
        return choosing_like(replacement)  # type: ignore[arg-type]
    return replacement
