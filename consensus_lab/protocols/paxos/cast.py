"""The cast of single-decree Paxos, with a process for each role or servers that play all three, and its costs."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass

from consensus_lab.kernel import Address, Cast, Cost, Process, Recurrence
from consensus_lab.kernel.cast import non_defaults, numbered, refuse_unless
from consensus_lab.kernel.process import constants
from consensus_lab.kernel.quorum import Majority
from consensus_lab.protocols.paxos.acceptor import Acceptor
from consensus_lab.protocols.paxos.foresight import ForesightedAcceptor
from consensus_lab.protocols.paxos.invariants import EVENTUALLY, INVARIANTS
from consensus_lab.protocols.paxos.learner import Learner
from consensus_lab.protocols.paxos.messages import Ballot, Propose
from consensus_lab.protocols.paxos.proposer import Proposer
from consensus_lab.protocols.paxos.server import server_of
from consensus_lab.protocols.paxos.variants import DistinguishedProposer, EagerProposer

NAME = "paxos"
LEARNING = {"all": None, "distinguished": 1, "set": 2}
"""How learners learn, with the number of learners that the acceptors tell. None means all."""
RETRY: dict[str, type[Proposer]] = {
    "backoff": Proposer,
    "eager": EagerProposer,
    "distinguished": DistinguishedProposer,
}
"""The reaction of a proposer when its ballot fails."""
RECURRENCE = Recurrence((Ballot,), frozenset({"tries"}))
"""Ballots are only compared and counted up. The number of attempts of a proposer only says how long it waits."""


def cast(
    proposers: int = 2,
    acceptors: int = 3,
    learners: int = 2,
    *,
    servers: int = 0,
    learning: str = "all",
    retry: str = "backoff",
    nack: bool = False,
    foresight: bool = False,
    promise_quorum: int = 0,
    accept_quorum: int = 0,
    values: tuple[str, ...] = ("red", "blue", "green"),
    proposer: type[Proposer] | None = None,
    acceptor: type[Acceptor] | None = None,
    learner: type[Learner] | None = None,
) -> Cast:
    """Proposers p1 ..., acceptors a1 ... and learners l1 ..., or servers s1 ... that play all three roles.

    Clients ask the proposers for the `values` in turn. A quorum size of 0 means a majority. Quorums that do not meet
    are allowed, to show what goes wrong. With `foresight`, acceptors predict their answers. `proposer`, `acceptor` and
    `learner` replace the classes of the roles. Raises ValueError for numbers or words that are not allowed.
    """
    parameters = non_defaults(cast, locals())
    refuse_unless(learning in LEARNING, f"learning must be one of {', '.join(LEARNING)}, not {learning}")
    refuse_unless(retry in RETRY, f"retry must be one of {', '.join(RETRY)}, not {retry}")
    refuse_unless(bool(values), "values must name at least one value")
    company = _company(proposers, acceptors, learners, servers, least=LEARNING[learning] or 1)
    for name, size in (("promise_quorum", promise_quorum), ("accept_quorum", accept_quorum)):
        most = len(company.acceptors)
        refuse_unless(0 <= size <= most, f"{name} must be from 1 to {most}, or 0 for a majority, not {size}")
    kinds = (proposer or RETRY[retry], acceptor or (ForesightedAcceptor if foresight else Acceptor), learner or Learner)
    configuration = {
        "promise_quorum": Majority(frozenset(company.acceptors), promise_quorum or None),
        "accept_quorum": Majority(frozenset(company.acceptors), accept_quorum or None),
        "learners": frozenset(company.learners[: LEARNING[learning]]),
        "nacks": bool(nack),
        "proposers": company.proposers,
    }
    requests = tuple((p, Propose(values[n % len(values)])) for n, p in enumerate(company.proposers))
    return Cast(
        NAME,
        dict(company.play(kinds, configuration)),
        requests,
        INVARIANTS,
        parameters=parameters,
        recurrence=RECURRENCE,
        eventually=EVENTUALLY,
    )


def _company(proposers: int, acceptors: int, learners: int, servers: int, least: int) -> Company:
    """The nodes of each role. Servers play all roles. There are at least `least` learners."""
    if servers:
        return Company(*[numbered("servers", "s", servers, least)] * 3)
    return Company(
        numbered("proposers", "p", proposers),
        numbered("acceptors", "a", acceptors),
        numbered("learners", "l", learners, least),
    )


@dataclass(frozen=True)
class Company:
    """The proposers, acceptors and learners: different nodes, or the same nodes in each role.

    Lamport (2001), section 2.1.
    """

    proposers: tuple[Address, ...]
    acceptors: tuple[Address, ...]
    learners: tuple[Address, ...]

    def play(
        self, kinds: tuple[type[Proposer], type[Acceptor], type[Learner]], configuration: dict[str, object]
    ) -> Iterator[tuple[Address, Process]]:
        """The process of each node."""
        separate = zip((self.proposers, self.acceptors, self.learners), kinds, strict=True)
        combined = self.proposers == self.acceptors
        roles: dict[tuple[Address, ...], type[Process]]
        roles = {self.acceptors: server_of(*kinds)} if combined else dict(separate)
        hearing = configuration["learners"]
        assert isinstance(hearing, frozenset)
        for addresses, kind in roles.items():
            for me in addresses:
                audience = frozenset(self.learners) - hearing if me in hearing else frozenset()
                yield me, configured(kind, {**configuration, "audience": audience})


def configured(kind: type[Process], configuration: dict[str, object]) -> Process:
    """Make a process of this class, with those settings that it declares."""
    return kind(**{name: configuration[name] for name in constants(kind)})


# -- costs of a decision in the paper, with one proposer and no failure ------------------------------------------------
# Lamport, Paxos Made Simple (2001), sections 2.2 and 2.3. In each phase a message goes to every acceptor and one comes
# back. Each acceptor tells all learners, or only the distinguished ones, and each of those tells all others.

FORCED = 2  # by each acceptor: its promise and its vote
ROUND_TRIPS = 2  # prepare and promise, accept and accepted; Decided is a single message without an answer
VOTED = 4  # message delays until a learner that hears the acceptors has learned: prepare, promise, accept, accepted


def learning_messages(tellers: int, learners: int, distinguished: int) -> int:
    """Messages to learners (section 2.3): acceptors tell each distinguished learner, and each of those the others."""
    return tellers * distinguished + distinguished * (learners - distinguished)


def decision_cost(acceptors: int, learners: int, distinguished: int) -> Cost:
    """The cost with a process for each role. Each distinguished learner also tells the proposer."""
    messages = 3 * acceptors + learning_messages(acceptors, learners, distinguished) + distinguished
    return Cost(messages, 1 + FORCED * acceptors, VOTED + (learners > distinguished), ROUND_TRIPS)


def server_cost(servers: int, distinguished: int) -> Cost:
    """The cost with servers that play all roles. A message to itself costs nothing, and no proposer need be told."""
    messages = 3 * (servers - 1) + learning_messages(servers, servers, distinguished) - distinguished
    return Cost(messages, 1 + FORCED * servers, VOTED + (servers > distinguished), ROUND_TRIPS)


SHOWN = 4
"""The number of learners when the cost of a decision is measured."""


def one_decision(learning: str, acceptors: int) -> Cast:
    """A cast with a single proposer, to measure the cost of a decision. Compare it with `one_decision_cost`."""
    return cast(1, acceptors, SHOWN, learning=learning)


def one_decision_cost(learning: str, acceptors: int) -> Cost:
    """The cost of a decision in the paper, for one way of learning."""
    return decision_cost(acceptors, SHOWN, LEARNING[learning] or SHOWN)
