"""The cast of single-decree Paxos, with a process for each role or servers that play
all three, and its costs.
"""

from collections.abc import Mapping
from typing import NamedTuple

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

LEARNING = {"all": None, "distinguished": 1, "set": 2}
"""For each way of learning, how many learners the acceptors tell. None means all."""
RETRY: dict[str, type[Proposer]] = {
    "backoff": Proposer,
    "eager": EagerProposer,
    "distinguished": DistinguishedProposer,
}
"""The reaction of a proposer when its ballot fails."""
RECURRENCE = Recurrence(counted=(Ballot,), pacing=frozenset({"tries"}))
"""Lets the checker recognize a state that repeats, although its numbers have grown.

Ballots are only compared and counted up, and a proposer's number of `tries` only says
how long it waits.
"""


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
    """Proposers p1 ..., acceptors a1 ... and learners l1 ..., or servers s1 ... that
    play all three roles.

    Clients ask the proposers for the `values` in turn. A quorum size of 0 means a
    majority. Quorums that do not intersect are allowed, so that you can see what goes
    wrong. With `foresight`, acceptors predict their answers. `proposer`, `acceptor` and
    `learner` replace the classes for those roles. Raises ValueError for invalid values.
    """
    # A trace stores these arguments, so that a replay can make the same cast.
    parameters = non_defaults(cast, locals())
    _check_options(learning, retry, values)
    nodes = _addresses(proposers, acceptors, learners, servers, learning)
    settings = _settings(nodes, learning, nack, promise_quorum, accept_quorum)
    proposer = proposer or RETRY[retry]
    acceptor = acceptor or (ForesightedAcceptor if foresight else Acceptor)
    learner = learner or Learner
    classes: dict[Addresses, type[Process]] = {}
    if servers:
        classes[nodes.acceptors] = server_of(proposer, acceptor, learner)
    else:
        classes[nodes.proposers] = proposer
        classes[nodes.acceptors] = acceptor
        classes[nodes.learners] = learner
    return Cast(
        "paxos",
        _processes(classes, settings, nodes.learners),
        _requests(nodes.proposers, values),
        INVARIANTS,
        parameters=parameters,
        recurrence=RECURRENCE,
        eventually=EVENTUALLY,
    )


def _check_options(learning: str, retry: str, values: tuple[str, ...]) -> None:
    """Raise ValueError if one of these parameters of the cast is not allowed."""
    refuse_unless(
        learning in LEARNING,
        f"learning must be one of {', '.join(LEARNING)}, not {learning}",
    )
    refuse_unless(
        retry in RETRY, f"retry must be one of {', '.join(RETRY)}, not {retry}"
    )
    refuse_unless(bool(values), "values must name at least one value")


Addresses = tuple[Address, ...]


class _Nodes(NamedTuple):
    """The addresses of the nodes in each role. A server appears in all three."""

    proposers: Addresses
    acceptors: Addresses
    learners: Addresses


def _addresses(
    proposers: int, acceptors: int, learners: int, servers: int, learning: str
) -> _Nodes:
    """Name the nodes. If there are `servers`, the other three numbers are ignored."""
    # If the acceptors tell a fixed number of learners, there must be that many.
    fewest_learners = LEARNING[learning] or 1
    if servers:
        names = numbered("servers", "s", servers, fewest_learners)
        return _Nodes(proposers=names, acceptors=names, learners=names)
    return _Nodes(
        proposers=numbered("proposers", "p", proposers),
        acceptors=numbered("acceptors", "a", acceptors),
        learners=numbered("learners", "l", learners, fewest_learners),
    )


class _Settings(NamedTuple):
    """The configuration that all processes share, under the names of their fields."""

    promise_quorum: Majority
    accept_quorum: Majority
    learners: frozenset[Address]  # the learners that the acceptors tell of their votes
    nacks: bool
    proposers: Addresses


def _settings(
    nodes: _Nodes, learning: str, nack: bool, promise_quorum: int, accept_quorum: int
) -> _Settings:
    """Turn the parameters of `cast` into the configuration of the processes.

    The two quorums are given by their sizes, where 0 means a majority.
    """
    # How many learners hear the votes from the acceptors themselves. None means all.
    direct_learners = LEARNING[learning]
    return _Settings(
        promise_quorum=_quorum("promise_quorum", promise_quorum, nodes.acceptors),
        accept_quorum=_quorum("accept_quorum", accept_quorum, nodes.acceptors),
        learners=frozenset(nodes.learners[:direct_learners]),
        nacks=bool(nack),
        proposers=nodes.proposers,
    )


def _quorum(parameter: str, size: int, acceptors: Addresses) -> Majority:
    """Any `size` of the acceptors, or a majority of them if the size is 0."""
    refuse_unless(
        0 <= size <= len(acceptors),
        f"{parameter} must be from 1 to {len(acceptors)}, or 0 for a majority, "
        f"not {size}",
    )
    return Majority(frozenset(acceptors), size or None)  # None means more than half


def _processes(
    classes: Mapping[Addresses, type[Process]],
    settings: _Settings,
    all_learners: Addresses,
) -> dict[Address, Process]:
    """Make a process for each address, with the settings that its class declares.

    `classes` maps a group of addresses, such as all acceptors, to their class.
    `constants` names the fields that the constructor of a class needs.
    """
    # The acceptors report their votes only to `settings.learners`. Each of those passes
    # the chosen value on to its `audience`, the remaining learners.
    other_learners = frozenset(all_learners) - settings.learners
    values_by_field = settings._asdict()
    processes = {}
    for addresses, process_class in classes.items():
        for address in addresses:
            hears_acceptors = address in settings.learners
            values_by_field["audience"] = (
                other_learners if hears_acceptors else frozenset()
            )
            arguments = {
                name: values_by_field[name] for name in constants(process_class)
            }
            processes[address] = process_class(**arguments)
    return processes


def _requests(
    proposers: Addresses, values: tuple[str, ...]
) -> tuple[tuple[Address, Propose], ...]:
    """One request for each proposer. The values repeat if there are too few."""
    return tuple(
        (proposer, Propose(values[position % len(values)]))
        for position, proposer in enumerate(proposers)
    )


# -- costs of a decision in the paper, with one proposer and no failure ----------------
# Lamport, Paxos Made Simple (2001), sections 2.2 and 2.3. In each phase a message goes
# to every acceptor and one comes back. Each acceptor tells all learners, or only the
# distinguished ones, and each of those tells all others.

MESSAGES_PER_ACCEPTOR = 3
"""Prepare, Promise and Accept. `learning_messages` counts Accepted."""
WRITES_PER_ACCEPTOR = 2
"""An acceptor forces its promise and its vote to disk."""
ROUND_TRIPS = 2
"""Prepare and Promise, then Accept and Accepted. Decided gets no answer."""
DELAYS_UNTIL_LEARNED = 4
"""A learner that hears the acceptors waits for Prepare, Promise, Accept, Accepted."""
MEASURED_LEARNERS = 4
"""The number of learners in the cast with which the cost of a decision is measured."""


def learning_messages(acceptors: int, learners: int, distinguished: int) -> int:
    """The number of messages to learners (section 2.3).

    Each acceptor tells each distinguished learner, and each of those tells the others.
    """
    other_learners = learners - distinguished
    return acceptors * distinguished + distinguished * other_learners


def decision_cost(acceptors: int, learners: int, distinguished: int) -> Cost:
    """The cost of a decision if each role has processes of its own."""
    messages = MESSAGES_PER_ACCEPTOR * acceptors
    messages += learning_messages(acceptors, learners, distinguished)
    messages += distinguished  # Each distinguished learner also tells the proposer.
    delays = _delays(learners, distinguished)
    return Cost(messages, _forced_writes(acceptors), delays, ROUND_TRIPS)


def server_cost(servers: int, distinguished: int) -> Cost:
    """The cost of a decision among servers that play all roles.

    A message from a server to itself costs nothing. The proposer needs no message
    about the decision, because it is a learner, too.
    """
    messages = MESSAGES_PER_ACCEPTOR * (servers - 1)
    messages += learning_messages(servers, servers, distinguished)
    messages -= distinguished  # Each distinguished learner gets one vote from itself.
    delays = _delays(servers, distinguished)
    return Cost(messages, _forced_writes(servers), delays, ROUND_TRIPS)


def _forced_writes(acceptors: int) -> int:
    """The proposer forces its ballot, and each acceptor its promise and its vote."""
    return 1 + WRITES_PER_ACCEPTOR * acceptors


def _delays(learners: int, distinguished: int) -> int:
    """The message delays until the last learner has learned the value."""
    if learners > distinguished:
        return DELAYS_UNTIL_LEARNED + 1  # A distinguished learner must pass it on.
    return DELAYS_UNTIL_LEARNED


def one_decision(learning: str, acceptors: int) -> Cast:
    """A cast with a single proposer, to measure the cost of a decision.

    Compare the result with `one_decision_cost`.
    """
    proposers = 1
    return cast(proposers, acceptors, MEASURED_LEARNERS, learning=learning)


def one_decision_cost(learning: str, acceptors: int) -> Cost:
    """The cost of a decision in the paper, for one way of learning."""
    # The number of learners that the acceptors tell. None in the table means all.
    distinguished = LEARNING[learning] or MEASURED_LEARNERS
    return decision_cost(acceptors, MEASURED_LEARNERS, distinguished)
