"""The cast of an election: servers n1, n2 ..., the contents of their disks, and the
weights of their votes.
"""

import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any

from consensus_lab.kernel import Address, Cast, Cost, Links
from consensus_lab.kernel.cast import non_defaults, numbered, refuse_unless
from consensus_lab.kernel.quorum import Hierarchical, Majority, Quorum, Weighted
from consensus_lab.protocols.election.invariants import INVARIANTS, everyone_agrees
from consensus_lab.protocols.election.messages import UNTRUSTED, Zxid
from consensus_lab.protocols.election.peer import Peer
from consensus_lab.protocols.election.variants import with_pings

ZXID = re.compile(r"([0-9]+)\.([0-9]+)")


def cast(
    servers: int = 3,
    *,
    zxids: Sequence[str] = (),
    epochs: Sequence[str] = (),
    accepted: Sequence[str] = (),
    observers: Iterable[Address] = (),
    weights: Sequence[str] = (),
    groups: Sequence[str] = (),
    peer: type[Peer] | None = None,
) -> Cast:
    """Servers n1, n2 ..., of which the `observers` have no vote.

    Several parameters are tuples with one entry per server. `zxids` gives each server's
    last logged transaction as EPOCH.COUNTER, where -1 means an empty database that
    cannot be trusted. `epochs` gives its currentEpoch, which defaults to the epoch of
    that zxid, and `accepted` gives its acceptedEpoch, which defaults to its
    currentEpoch. `weights` gives its weight (by default 1), and `groups` the name of
    its group (by default none). `peer` replaces the servers' class. Raises ValueError
    for invalid values.
    """
    # `non_defaults` reads the arguments from `locals()`, so they are normalized first.
    zxids, epochs, accepted = tuple(zxids), tuple(epochs), tuple(accepted)
    weights, groups = tuple(weights), tuple(groups)
    observers = tuple(sorted(set(observers)))
    parameters = non_defaults(cast, locals())

    addresses = numbered("servers", "n", servers)
    last_zxids = [_zxid(text) for text in per_server("zxids", zxids, servers, "0.0")]
    # The zxid -1 of an empty database has the epoch -1, which counts as 0 here.
    epochs_of_zxids = [max(0, zxid.epoch) for zxid in last_zxids]
    current_epochs = numbers("epochs", epochs, epochs_of_zxids)
    accepted_epochs = numbers("accepted", accepted, current_epochs)
    quorum, weightless = voters_among(addresses, observers, weights, groups)
    peer_class = peer or Peer
    processes = {}
    for index, address in enumerate(addresses):
        processes[address] = peer_class(
            index + 1,  # the server's id, which ZooKeeper calls sid
            quorum,
            weightless,
            current_epoch=current_epochs[index],
            accepted_epoch=accepted_epochs[index],
            last_zxid=last_zxids[index],
        )
    return _election_of(processes, parameters)


def _election_of(processes: Mapping[Address, Peer], parameters: dict[str, Any]) -> Cast:
    """Add the links, the invariants and the goal that every election has."""
    return Cast(
        "election",
        processes,
        invariants=INVARIANTS,
        links=Links.FIFO,
        parameters=parameters,
        eventually=(everyone_agrees,),
        # Stories leave the pings out to stay short. This function switches them on.
        heartbeats=with_pings,
    )


def voters_among(
    addresses: tuple[Address, ...],
    observers: tuple[Address, ...],
    weights: Sequence[str],
    groups: Sequence[str],
) -> tuple[Quorum, frozenset[Address]]:
    """Return the quorum system of the voters, and those voters whose weight is 0.

    Every server that is not an observer is a voter. Raises ValueError if the arguments
    do not fit together.
    """
    unknown = [address for address in observers if address not in addresses]
    refuse_unless(
        not unknown,
        f"observers names {', '.join(unknown)}; servers are {', '.join(addresses)}",
    )
    server_weights = numbers("weights", weights, defaults=[1] * len(addresses))
    server_groups = per_server("groups", groups, len(addresses), default="")

    voter_weights: dict[Address, int] = {}
    voters_by_group: dict[str, dict[Address, int]] = {}
    for index, address in enumerate(addresses):
        if address not in observers:
            voter_weights[address] = server_weights[index]
            group = voters_by_group.setdefault(server_groups[index], {})
            group[address] = server_weights[index]
    if not voter_weights:
        raise ValueError("all servers are observers, but at least one must vote")
    if not any(voter_weights.values()):
        raise ValueError("weights of the voters must not all be 0")

    weightless = frozenset(
        voter for voter, weight in voter_weights.items() if weight == 0
    )
    if any(server_groups):
        return Hierarchical.of(voters_by_group), weightless
    if set(voter_weights.values()) == {1}:
        return Majority(frozenset(voter_weights)), weightless
    return Weighted.of(voter_weights), weightless


def per_server(
    parameter: str, values: Sequence[str], servers: int, default: str
) -> Sequence[str]:
    """Return the values of a parameter, which has one value for each server.

    If no values are given, every server gets the default. Raises ValueError if there
    are too few or too many.
    """
    refuse_unless(
        len(values) in (0, servers),
        f"{parameter} needs a value for each of the {servers} servers, "
        f"not {len(values)}",
    )
    return values or [default] * servers


def numbers(parameter: str, values: Sequence[str], defaults: list[int]) -> list[int]:
    """Parse a parameter that has a whole number for each server.

    An empty text stands for that server's default. Raises ValueError.
    """
    texts = per_server(parameter, values, len(defaults), default="")
    malformed = [text for text in texts if text and not _is_whole_number(text)]
    refuse_unless(
        not malformed, f"{parameter} must be whole numbers, not {', '.join(malformed)}"
    )
    return [
        int(text) if text else default
        for text, default in zip(texts, defaults, strict=True)
    ]


def _is_whole_number(text: str) -> bool:
    return text.isascii() and text.isdecimal()


def _zxid(text: str) -> Zxid:
    """Parse a zxid such as ``1.7``. Raises ValueError."""
    if text == "-1":
        return UNTRUSTED
    match = ZXID.fullmatch(text)
    if not match:
        raise ValueError(
            f"zxids are written EPOCH.COUNTER, such as 1.7, or -1; not {text!r}"
        )
    return Zxid(epoch=int(match[1]), counter=int(match[2]))


# -- the cost of an election -----------------------------------------------------------
# These formulas assume that all servers start at once, and that nothing fails or is
# slow. No paper gives a formula, so they count what Apache ZooKeeper's
# FastLeaderElection sends: each server sends its vote to all others, and again whenever
# the vote changes. How often it changes depends on the order in which votes arrive.

DELAYS = 2
"""The message delays before finalizeWait begins: the best vote reaches the other
servers, and their new votes come back.
"""


def best_cost(servers: int) -> Cost:
    """All hear the best vote first, so each server except one changes its vote once."""
    return _cost(servers, vote_changes=servers - 1)


def worst_cost(servers: int) -> Cost:
    """All hear the votes from the worst to the best, so each server changes its vote
    once for every server that is better.
    """
    return _cost(servers, vote_changes=servers * (servers - 1) // 2)


def _cost(servers: int, vote_changes: int) -> Cost:
    if servers <= 1:
        return Cost(messages=0, forced=0, delays=0, round_trips=0)
    # Each server sends its first vote, and each changed vote, to all the others.
    broadcasts = servers + vote_changes
    messages = broadcasts * (servers - 1)
    return Cost(messages, forced=0, delays=DELAYS, round_trips=1)


ELECTIONS: dict[str, Callable[[int], Cost]] = {
    "everyone hears the best vote first": best_cost,
    "everyone hears the votes from the worst to the best": worst_cost,
}
"""For each order in which votes can arrive, the cost for a given number of servers."""


def one_election(variant: str, servers: int) -> Cast:
    """A cast in which the cost of an election can be measured.

    `variant` is a key of `ELECTIONS`. The vote of n1 always arrives first. It is the
    best vote if n1 has the longest log. If all logs are equal it is the worst, because
    n1 has the lowest id.
    """
    if "best vote first" in variant:
        # Give n1 the longest log, so that the first vote to arrive is the best.
        falling_zxids = [f"0.{counter}" for counter in range(servers, 0, -1)]
        return cast(servers, zxids=falling_zxids)
    return cast(servers)
