"""The cast of Raft, and its costs.

The cast has the servers s1, s2 and so on, and the clients c1, c2 and so on, which
submit commands.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cache
from typing import Any

from consensus_lab.kernel import Address, Cast, Cost, Invariant, Process
from consensus_lab.kernel.cast import non_defaults, numbered, refuse_unless
from consensus_lab.protocols.raft import messages as m
from consensus_lab.protocols.raft.catch_up import CatchUpServer
from consensus_lab.protocols.raft.check_quorum import CheckQuorumServer
from consensus_lab.protocols.raft.invariants import (
    EVENTUALLY,
    INVARIANTS,
    caught_up,
    fresh_reads,
)
from consensus_lab.protocols.raft.members import MembershipServer
from consensus_lab.protocols.raft.pre_vote import PreVoteServer
from consensus_lab.protocols.raft.reads import ReadIndexServer
from consensus_lab.protocols.raft.server import Server
from consensus_lab.protocols.raft.snapshots import SnapshotServer
from consensus_lab.protocols.raft.surroundings import (
    Observed,
    Requests,
    RequestsAndChanges,
)
from consensus_lab.protocols.raft.variants import VARIANTS, WithoutNoOp
from consensus_lab.protocols.replicated_log.cast import LETTERS
from consensus_lab.protocols.replicated_log.client import Client

SEARCH = (("clients", "0"),)
"""The parameters with which `check` makes the cast. Without faults no client must try
again, and the search has far fewer states if a command goes straight to s1.
"""
ADDITIONS = (
    CatchUpServer,
    MembershipServer,
    PreVoteServer,
    CheckQuorumServer,
    ReadIndexServer,
    SnapshotServer,
    WithoutNoOp,
)
"""The optional subclasses of `Server`. An earlier one overrides a later one."""


def cast(
    servers: int = 3,
    clients: int = 1,
    *,
    commands: int = 1,
    logs: tuple[str, ...] = (),
    no_op: bool = True,
    snapshot_every: int = 0,  # an addition to basic Raft: snapshots
    reads: bool = False,  # an addition: reads with a read index
    pre_vote: bool = False,  # an addition: a trial election before each real one
    members: int = 0,  # an addition: changes of membership
    check_quorum: bool = False,  # an addition: a leader without a majority steps down
    catch_up: bool = False,  # an addition: a new member catches up before it counts
    variant: str = "correct",
    server: type[Server] | None = None,
) -> Cast:
    """Servers that begin as followers, and clients with so many `commands` each. Raises
    ValueError for bad parameters.

    Without clients, the commands x1, x2 ... go straight to s1, s2 ... in turn, and a
    story submits its own in the same way. `logs` has a word for each server with the
    terms of its first entries, such as ``1114+11+-``; ``-`` is an empty log. Without
    `no_op`, a new leader appends nothing, as in the paper's figures.

    The next six switch the additions on. `snapshot_every` counts entries. With
    `members`, only the first so many servers are members at first; s1 is asked to add
    the next one, and s2 to remove s1. `catch_up` matters only with `members`. `variant`
    is one of `VARIANTS`, and `server` a class that replaces some rules.
    """
    parameters = non_defaults(cast, locals())  # a trace stores them for its replay
    _check_snapshot_interval(snapshot_every)
    server_names = numbered("servers", "s", servers)
    client_names = numbered("clients", "c", clients, least=0)
    _check_counts(servers, clients, commands, members)
    additions = _additions(
        members, pre_vote, reads, snapshot_every, no_op, check_quorum, catch_up
    )
    server_class = _server_class(server or Server, variant, additions)
    processes = _servers(server_class, server_names, logs, members, snapshot_every)
    processes |= _clients(client_names, server_names)
    asked = requests(server_class, server_names, client_names, commands, members)
    return _cluster_of(processes, server_class, client_names, tuple(asked), parameters)


def _cluster_of(
    processes: dict[Address, Process],
    server_class: type[Server],
    client_names: tuple[Address, ...],
    first_requests: tuple[tuple[Address, object], ...],
    parameters: dict[str, Any],
) -> Cast:
    """Add the invariants, the goals and the fuzzer's requests that suit the servers."""
    return Cast(
        "raft",
        processes,
        parameters=parameters,
        stands_for=stands_for,
        requests=first_requests,
        invariants=_invariants(server_class),
        eventually=_goals(server_class),
        clients=client_names,
        service=RequestsAndChanges() if server_class.hears(m.AddServer) else Requests(),
    )


def _check_snapshot_interval(snapshot_every: int) -> None:
    refuse_unless(
        snapshot_every >= 0,
        f"snapshot_every must be 0 (never) or more entries, not {snapshot_every}",
    )


def _check_counts(servers: int, clients: int, commands: int, members: int) -> None:
    """Raise ValueError if one of these parameters of `cast` is out of range."""
    refuse_unless(
        clients <= len(LETTERS), f"clients must be 0 to {len(LETTERS)}, not {clients}"
    )
    refuse_unless(0 <= commands <= 100, f"commands must be 0 to 100, not {commands}")
    refuse_unless(
        0 <= members <= servers,
        f"members must be 0 (no changes) to {servers}, not {members}",
    )


def _additions(
    members: int,
    pre_vote: bool,
    reads: bool,
    snapshot_every: int,
    no_op: bool,
    check_quorum: bool,
    catch_up: bool,
) -> list[type[Server]]:
    """The `ADDITIONS` that these parameters of `cast` switch on."""
    is_switched_on: dict[type[Server], bool] = {
        CatchUpServer: catch_up and members > 0,
        MembershipServer: members > 0,
        PreVoteServer: pre_vote,
        CheckQuorumServer: check_quorum,
        ReadIndexServer: reads,
        SnapshotServer: snapshot_every > 0,
        WithoutNoOp: not no_op,
    }
    return [addition for addition in ADDITIONS if is_switched_on[addition]]


def _servers(
    server_class: type[Observed],
    names: tuple[Address, ...],
    logs: tuple[str, ...],
    members: int,
    snapshot_every: int,
) -> dict[Address, Process]:
    """Make the servers. All begin in the highest term that any of their logs has."""
    initial_logs = first_logs(logs, len(names))
    term = max((log[-1].term for log in initial_logs if log), default=0)
    first_members = names[:members] if members else names
    # `hears` says whether a class has a rule for a message. A user's class may have one
    # for snapshots although none were asked for. That rule should still get to run.
    if not snapshot_every and server_class.hears(m.Compact):
        snapshot_every = 2

    processes: dict[Address, Process] = {}
    for name, log in zip(names, initial_logs, strict=True):
        server = server_class(name, first_members)
        server.log = log
        server.current_term = term
        server._application_compacts = snapshot_every  # entries between snapshots
        processes[name] = server
    return processes


def _clients(
    names: tuple[Address, ...], servers: tuple[Address, ...]
) -> dict[Address, Process]:
    """Make the clients. Each begins its commands with a letter of its own.

    After a timeout, c1 repeats its command, as a real application does. The others send
    a new one, so that two conflicting logs cannot agree by luck.
    """
    return {
        name: Client(servers, letter, repeats=(name == "c1"))
        for name, letter in zip(names, LETTERS, strict=False)
    }


def _invariants(server_class: type[Server]) -> tuple[Invariant, ...]:
    """Raft's invariants, and the one about reads if the class has a rule for `Read`."""
    if server_class.hears(m.Read):
        return (*INVARIANTS, fresh_reads)
    return INVARIANTS


def _goals(server_class: type[Server]) -> tuple[Invariant, ...]:
    if issubclass(server_class, WithoutNoOp):
        # Until another command comes, a new leader without a no-op cannot commit the
        # entries of earlier terms. So some servers may never catch up.
        return tuple(goal for goal in EVENTUALLY if goal is not caught_up)
    return EVENTUALLY


@cache
def combined(*classes: Any) -> Any:
    """Make one server class that inherits the rules of all these classes.

    It also inherits from `Observed`, which announces the history that the invariants
    read. A class is left out if a subclass of it is given too, because the subclass has
    its rules already. The result takes the name of the first class that remains.
    """
    needed = []
    for candidate in classes:
        has_subclass = any(candidate in other.__mro__[1:] for other in classes)
        if not has_subclass and candidate not in needed:
            needed.append(candidate)
    namespace = {
        "__module__": needed[0].__module__,
        "__qualname__": needed[0].__qualname__,
        "__doc__": needed[0].__doc__,
    }
    bases = sorted(needed, key=_override_order)
    return dataclass(type(needed[0].__name__, (Observed, *bases), namespace))


def _override_order(server_class: type) -> list[bool]:
    """A sort key that puts classes in the order of the `ADDITIONS` that they inherit.

    The key has one item for each addition, which is False if the class inherits it.
    False sorts before True, so a class without any addition comes last.
    """
    return [not issubclass(server_class, addition) for addition in ADDITIONS]


def _server_class(
    server: type[Server], variant: str, additions: Sequence[type[Server]]
) -> type[Observed]:
    """The class with the rules of `server`, of the variant, and of the additions."""
    refuse_unless(
        variant in VARIANTS,
        f"variant must be one of {', '.join(VARIANTS)}, not {variant}",
    )
    classes: list[Any] = [server, VARIANTS[variant], *additions]
    server_class: type[Observed] = combined(*classes)
    has_no_op = not issubclass(server_class, WithoutNoOp)
    refuse_unless(
        has_no_op or not server_class.hears(m.Read),
        "reads need the no-op, by which a leader learns what is committed",
    )
    return server_class


def first_logs(logs: tuple[str, ...], servers: int) -> list[list[m.Entry]]:
    """Read the parameter `logs` of a cast, and return the first log of each server."""
    refuse_unless(
        len(logs) in (0, servers),
        f"logs must have one word for each of the {servers} servers",
    )
    if not logs:
        return [[] for _ in range(servers)]
    return [_read_log(word) for word in logs]


def _read_log(word: str) -> list[m.Entry]:
    """Make a log from a `word` such as ``1124``, with a digit for each entry's term.

    The command of each entry is made of its term and its index, as in ``4.6``.
    """
    if word == "-":
        return []
    has_only_terms = set(word) <= set("123456789")
    never_falls = sorted(word) == list(word)
    refuse_unless(
        has_only_terms and never_falls and len(word) <= 100,
        "a log is - or up to 100 terms from 1 to 9 that never fall, such as 1124, "
        f"not {word!r}",
    )
    return [
        m.Entry(int(term), f"{term}.{index}".encode())
        for index, term in enumerate(word, 1)
    ]


def requests(
    server_class: type[Server],
    servers: tuple[Address, ...],
    clients: tuple[Address, ...],
    commands: int,
    members: int,
) -> Iterator[tuple[Address, object]]:
    """The requests with which a run begins, each with the node that receives it.

    Besides the commands, there are a read and two changes of members, if the servers
    have rules for (`hears`) those messages. `members` is the number of initial members.
    """
    for number in range(commands):
        if clients:
            for client in clients:
                yield client, m.NewCommand()
        else:
            server = servers[number % len(servers)]
            yield server, m.Submit(b"x%d" % (number + 1))
    if server_class.hears(m.Read):
        yield servers[0], m.Read(0)  # 0 is the number of this read
    if server_class.hears(m.AddServer) and len(servers) > 1:
        # Two changes compete: s1 is asked to add or remove a server, and s2 to remove
        # s1.
        if 0 < members < len(servers):
            yield servers[0], m.AddServer(servers[members])  # the first non-member
        else:
            # All servers are members already, so there is none to add.
            yield servers[0], m.RemoveServer(servers[1])
        yield servers[1], m.RemoveServer(servers[0])


def stands_for(announcement: object, decision: object) -> bool:
    """Whether `announcement` installs a snapshot that contains the decided command.

    A server that installs a snapshot does not apply the commands in it one by one.
    """
    return (
        isinstance(announcement, m.Install)
        and isinstance(decision, m.Deliver)
        and decision.index <= announcement.index
    )


def command_cost(servers: int) -> Cost:
    """The cost of one command while there is a leader and nothing fails.

    Each server forces the entry, and one round trip to the followers commits it:
    Ongaro and Ousterhout (2014), section 5.3. The followers learn of the commit from
    the next AppendEntries, which is sent at once and is answered, too.
    """
    return Cost(messages=4 * (servers - 1), forced=servers, delays=3, round_trips=2)


REQUESTS = {"a write": command_cost}
"""The requests whose cost can be measured, with the formula for that many servers."""


def one_request(variant: str, servers: int) -> Cast:
    """The cast in which the cost of one command is measured, once it has a leader."""
    return cast(servers, clients=0)
