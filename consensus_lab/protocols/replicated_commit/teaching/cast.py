"""The cast: three groups of servers, and clients whose answers must be linearizable.

It imports the checker, which no rule may do, so it is part of `teaching`.
"""

from collections.abc import Callable
from dataclasses import dataclass, replace
from functools import partial

from consensus_lab.check.linearizability import Model, with_service
from consensus_lab.check.linearizability.service import ModelService, linearizable
from consensus_lab.kernel import Address, Cast, Links, Process
from consensus_lab.kernel.cast import non_defaults, numbered, refuse_unless
from consensus_lab.kernel.client import Call
from consensus_lab.kernel.service import Asked
from consensus_lab.protocols.multi_paxos.as_replicated_log import MultiPaxos
from consensus_lab.protocols.raft.pipelining import PipelinedServer
from consensus_lab.protocols.replicated_commit import invariants, messages
from consensus_lab.protocols.replicated_commit.client import Teller
from consensus_lab.protocols.replicated_commit.manager import TransactionManager
from consensus_lab.protocols.replicated_commit.messages import (
    COORDINATOR,
    OPENING_BALANCE,
    SHARDS,
    Audit,
    Balance,
    Transfer,
    changes_of,
)
from consensus_lab.protocols.replicated_commit.replica import Replica
from consensus_lab.protocols.replicated_commit.shard import Shard
from consensus_lab.protocols.replicated_commit.single_disk import SingleDisk
from consensus_lab.protocols.replicated_log import Submit

__all__ = ["INVARIANTS", "cast", "messages"]

Log = Callable[[Address, tuple[Address, ...]], Process]
"""The class of a replicated log. A server is made as ``Server(me, servers)``."""
Balances = tuple[int, ...]
"""Ann's balance and Bob's."""
Operation = Transfer | Audit | Balance

INVARIANTS = (*invariants.INVARIANTS, linearizable)
LOGS: dict[str, Log] = {"multi-paxos": MultiPaxos, "raft": PipelinedServer}
LETTERS = {COORDINATOR: "s", "p1": "a", "p2": "b"}
"""The letter with which the names of each group's servers begin."""


def cast(
    servers: int = 3,
    clients: int = 2,
    *,
    consensus: str = "multi-paxos",
    log: Log | None = None,
    manager: type[TransactionManager] | None = None,
    shard: type[Shard] | None = None,
    replica: type[Replica] | None = None,
) -> Cast:
    """The coordinator s1 ..., Ann's shard a1 ... and Bob's shard b1 ..., with so many
    `servers` in each group. Raises ValueError for parameters that do not fit.

    The groups run the log that `consensus` names, or the class `log`, such as one from
    project 21. A group of one server needs neither. The client c1 has Ann pay Bob 30.
    """
    parameters = non_defaults(cast, locals())
    make_log = _log_class(servers, consensus, log)
    groups = {
        name: numbered("servers", letter, servers) for name, letter in LETTERS.items()
    }
    processes: dict[Address, Process] = {}
    for name, members in groups.items():
        make_machine = (
            (manager or TransactionManager) if name == COORDINATOR else (shard or Shard)
        )
        for me in members:
            processes[me] = (replica or Replica)(
                me,
                members,
                make_log(me, members),
                groups=groups,
                machine=make_machine(),
            )
    servers_only = Cast(
        "replicated-commit",
        processes,
        invariants=invariants.INVARIANTS,  # `with_service` adds LINEARIZABLE.
        # Project 21 promises a log FIFO links. Our own logs do not need them.
        links=Links.FIFO if log else Links.BAG,
        parameters=parameters,
        groups=groups,
    )
    return _with_clients(servers_only, clients)


def _with_clients(servers_only: Cast, clients: int) -> Cast:
    """Add the clients, the first transfer, and the service that the fuzzer uses."""
    teller = partial(Teller, groups=servers_only.groups)
    served = with_service(
        servers_only, Bank(), operations, clients=clients, calls=0, client=teller
    )
    return replace(
        served,
        requests=(("c1", Call(Transfer("Ann", "Bob", 30))),),
        service=Banking(Bank(), operations, served.clients),
    )


def _log_class(servers: int, consensus: str, log: Log | None) -> Log:
    """Choose the log of every group. Raises ValueError for a wrong choice."""
    refuse_unless(
        consensus in LOGS, f"consensus must be {' or '.join(LOGS)}, not {consensus!r}"
    )
    if log is None:
        return SingleDisk if servers == 1 else LOGS[consensus]
    is_log = isinstance(log, type) and issubclass(log, Process) and log.hears(Submit)
    refuse_unless(is_log, "log must be a replicated log, which has a rule for Submit")
    refuse_unless(servers > 1, "a replicated log needs at least 2 servers")
    return log


def operations(number: int) -> tuple[Operation, ...]:
    """The operations from which the fuzzer draws the request with this number.

    No two transfers have the same amount, so a balance shows which have happened.
    """
    return (
        Transfer("Ann", "Bob", number),
        Transfer("Bob", "Ann", number),
        Transfer("Ann", "Bob", number),
        Balance("Ann"),
        Balance("Bob"),
        Audit(),
    )


@dataclass(frozen=True)
class Bank(Model):
    """The bank on a single machine, against which the clients' answers are judged."""

    initial: Balances = (OPENING_BALANCE,) * len(SHARDS)
    reads = frozenset({"balance", "audit"})

    def transfer(
        self, state: Balances, by: Address, source: str, target: str, amount: int
    ) -> tuple[Balances, Balances]:
        changes = changes_of(Transfer(source, target, amount)).values()
        after = tuple(old + change for old, change in zip(state, changes, strict=True))
        return after, after

    def audit(self, state: Balances, by: Address) -> tuple[Balances, Balances]:
        return state, state

    def balance(
        self, state: Balances, by: Address, account: str
    ) -> tuple[Balances, int]:
        return state, state[list(SHARDS).index(account)]


@dataclass(frozen=True)
class Banking(ModelService):
    """The bank as a service. Every run of the fuzzer ends with an audit."""

    # Once violated, these stay violated, so the fuzzer checks them only at a run's end.
    lasting = ("ATOMIC", "MONEY", "AGREEMENT", "LINEARIZABLE")

    def last_requests(self, cast: Cast) -> Asked:
        """The audit finds lost money, and waits forever at a forgotten lock."""
        return ((self.clients[0], Call(Audit())),)
