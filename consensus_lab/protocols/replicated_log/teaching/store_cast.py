"""The cast of any key-value store on any log, with a check of linearizability.

It imports the checker, which no rule may do, so it is part of `teaching`.
"""

from consensus_lab.check.linearizability import MODELS, with_service
from consensus_lab.kernel import Cast, Links, Process
from consensus_lab.kernel.cast import non_defaults, numbered, refuse_unless
from consensus_lab.presentation.facts import Wording
from consensus_lab.protocols.replicated_log.store import FOR_BOTH, Add, Get, OnLog, Put

NAME = "key-value-store"
Operation = Get | Put | Add

WORDING = Wording(tells_fields=True)


def mixed(number: int) -> tuple[Operation, ...]:
    """The operations from which the request with this number is drawn.

    Most use the same key, so that they can contradict each other. The writes contain
    the number, so that a result shows which of them have taken effect.
    """
    return (
        Get("x"),
        Add("x", number),
        Get("x"),
        Put("x", 100 * number),
        Add("x", number),
        Get("y"),
        Add("y", number),
    )


def only_reads(number: int) -> tuple[Operation, ...]:
    """The only choice for the request with this number. The first request writes a
    value, and all later ones read it.
    """
    return (Put("x", 1) if number == 1 else Get("x"),)


def cast(
    servers: int = 3,
    clients: int = 2,
    *,
    calls: int = 1,
    reads: bool = False,
    first: int = 1,
    server: type[Process] | None = None,
    log: type[Process] | None = None,
) -> Cast:
    """Stores of the class `server`, each on a log of the class `log`, and clients with
    so many `calls` each.

    With `reads`, only the first request is a write. Raises ValueError for classes or
    numbers that do not fit. `first` is the number in the address of the first server.
    """
    # A trace stores these arguments, so that a replay can make the same cast.
    parameters = non_defaults(cast, locals())
    if server is None or not issubclass(server, OnLog):
        raise ValueError(
            "server must be a subclass of OnLog, as in 'class Store(OnLog)'"
        )
    if log is None:
        raise ValueError(
            "a store needs a log: add --cast log=../21_log/exercise.py:Server"
        )
    _check_message_names(server, log)
    names = numbered("servers", "s", servers, least=2, first=first)
    make_log: type = log  # The constructor of every log takes (me, servers).
    stores = {name: server(name, names, make_log(name, names)) for name in names}
    servers_only = Cast(NAME, stores, links=Links.FIFO, parameters=parameters)
    operations = only_reads if reads else mixed
    # Add clients that draw their calls from `operations`, and the invariant that their
    # answers are linearizable for the model of a key-value store.
    return with_service(
        servers_only, MODELS["kv"](), operations, clients=clients, calls=calls
    )


def _check_message_names(store: type[Process], log: type[Process]) -> None:
    """Raise ValueError if the store and the log have rules for messages of one name.

    The messages in `FOR_BOTH` are exempt, because they are meant to reach both.
    """
    # `kind` is the class of the message that a rule handles.
    names_in_log = {rule.kind.__name__ for rule in log.RULES}
    for rule in store.RULES:
        name = rule.kind.__name__
        refuse_unless(
            rule.kind in FOR_BOTH or name not in names_in_log,
            f"the store and its log both have a message {name}: rename one of them",
        )


def plays(kind: type[Process]) -> bool:
    """Whether a user's class can be the `server` of this cast."""
    return issubclass(kind, OnLog)
