"""Makes the cast: a store, and two clients with a transaction each."""

from consensus_lab.kernel import Cast, Links, Process
from consensus_lab.kernel.cast import non_defaults, refuse_unless
from consensus_lab.protocols.transactions.client import PROGRAMS, Client
from consensus_lab.protocols.transactions.invariants import EVENTUALLY, INVARIANTS
from consensus_lab.protocols.transactions.messages import Transact
from consensus_lab.protocols.transactions.store import Level, Store

LEVELS = {level.name.lower().replace("_", "-"): level for level in Level}
"""The isolation levels by the names that users type, such as ``read-committed``."""


def cast(
    *,
    level: str = "serializable",
    work: str = "sum",
    store: type[Store] | None = None,
    client: type[Client] | None = None,
) -> Cast:
    """Two clients, t1 and t2, and a store. `work` names their programs: sum,
    read-twice, list-twice or deposits.

    The invariants are the same at every `level`, so a search shows which anomalies a
    weaker level allows. `store` and `client` replace the library's classes. Raises
    ValueError for an unknown name.
    """
    # A trace stores these arguments, so that a replay can make the same cast.
    parameters = non_defaults(cast, locals())
    refuse_unless(
        level in LEVELS, f"level must be one of {', '.join(LEVELS)}, not {level}"
    )
    refuse_unless(
        work in PROGRAMS, f"work must be one of {', '.join(PROGRAMS)}, not {work}"
    )
    client_class = client or Client
    store_class = store or Store
    first_program, second_program = PROGRAMS[work]
    # The store is in the middle, because diagrams draw the nodes in this order.
    processes: dict[str, Process] = {
        "t1": client_class("store", first_program),
        "store": store_class(LEVELS[level]),
        "t2": client_class("store", second_program),
    }
    requests = (("t1", Transact()), ("t2", Transact()))
    return Cast(
        "transactions",
        processes,
        requests,
        INVARIANTS,
        links=Links.FIFO,
        parameters=parameters,
        eventually=EVENTUALLY,
    )
