"""The invariants of recipes, such as one client at a time in a critical section, and their goal: that all finish."""

from typing import NamedTuple

from consensus_lab.kernel import Address, Invariant, View, invariant
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.teaching.simulation.client_process import ZooKeeperClient
from consensus_lab.zookeeper.teaching.simulation.live_client import ClientView, split_watch
from consensus_lab.zookeeper.teaching.simulation.server_process import ZooKeeperServer
from consensus_lab.zookeeper.teaching.simulation.store_process import Store


def clients_of(view: View) -> dict[Address, ZooKeeperClient]:
    """The clients that are up."""
    return {address: process for address, process in view.processes.items() if isinstance(process, ZooKeeperClient)}


def sessions_that_live(view: View) -> set[int]:
    """The numbers of the sessions that are open at the server. Empty while the server is down."""
    open_sessions = set()
    for process in view.processes.values():
        if isinstance(process, ZooKeeperServer):
            for session, (_, is_open) in enumerate(process.view.sessions, 1):
                if is_open:
                    open_sessions.add(session)
    return open_sessions


class _Clash(NamedTuple):
    """Two clients that have entered the same name."""

    first: Address
    second: Address
    name: str


def _clash(view: View) -> _Clash | None:
    """A client learns late that its session has expired, so no lock can promise anything for clients without one."""
    open_sessions = sessions_that_live(view)
    clients_by_section: dict[str, list[Address]] = {}
    for address, client in clients_of(view).items():
        if client.view.session in open_sessions:
            for name in client.holds:
                clients_by_section.setdefault(name, []).append(address)
    for name, clients in clients_by_section.items():
        if len(clients) > 1:
            return _Clash(clients[0], clients[1], name)
    return None


@invariant("ALONE", "no two clients with live sessions are in the same critical section at once", failure="Two holders")
def alone(view: View) -> str | None:
    clash = _clash(view)
    return f"{clash.first} and {clash.second} both hold {clash.name}" if clash else None


# Numbers and queues also report with `enter` what they have handed out. The next two invariants are the same check as
# `alone` in the words of those recipes. They share its name, which stories and stored traces use.


@invariant("ALONE", "no two clients with live sessions get the same number", failure="Duplicate number")
def own_number(view: View) -> str | None:
    clash = _clash(view)
    if clash is None:
        return None
    number = clash.name.rpartition(" ")[2]  # The name is "id 1" or "total 1".
    return f"{clash.first} and {clash.second} both got the number {number}"


@invariant("ALONE", "no two clients with live sessions have the same element at once", failure="Element taken twice")
def own_element(view: View) -> str | None:
    clash = _clash(view)
    return f"{clash.first} and {clash.second} both took the element '{clash.name}'" if clash else None


ALONE_BY_MODULE = {
    "consensus_lab.zookeeper.recipes.naming": own_number,
    "consensus_lab.zookeeper.recipes.queues": own_element,
}


def invariants_for(recipe: object, *, bare: bool) -> tuple[Invariant, ...]:
    """The usual invariants of a cast. The module of the program that calls `enter` decides how ALONE is worded."""
    program = getattr(recipe, "play", recipe)
    worded = ALONE_BY_MODULE.get(getattr(program, "__module__", ""), alone)
    usual = WITHOUT_CLOCKS if bare else INVARIANTS
    return tuple(worded if claim is alone else claim for claim in usual)


def waiting(view: View) -> str | None:
    """Name a client whose recipe has not finished, and say what it waits for. Return None if all have finished."""
    unfinished: dict[Address, ClientView] = {}
    for address, process in clients_of(view).items():
        if process.recipe is not None and not process.view.ended:
            unfinished[address] = process.view
    if not unfinished:
        return None

    # `me` is the address of the client that the sentence is about.
    me = min(unfinished, key=lambda address: _rank(unfinished[address]))
    client = unfinished[me]
    if client.state is KeeperState.CONNECTING:
        sentence = f"{me} is waiting for a connection to ZooKeeper"
    elif client.pending:
        sentence = f"{me} is waiting for an answer from ZooKeeper"
    elif client.watches:
        # `split_watch` separates the path of its latest watch from the kind.
        sentence = f"{me} is waiting with a watch on {split_watch(client.watches[-1])[0]}"
    elif "workload" in view.cast.parameters:  # A job may be meant to run forever.
        sentence = f"the program of {me} is still running"
    else:
        sentence = f"{me} has not finished its recipe"
    is_in_users_file = client.place.startswith("line ")  # in our own files it reads "locks.py, line 25"
    return f"{sentence} ({client.place})" if is_in_users_file else sentence


def _rank(client: ClientView) -> tuple[bool, bool]:
    """A sort key for choosing which unfinished client to report. False sorts first.

    We prefer a client that waits for a connection or an answer, because the other clients may be waiting for it.
    """
    is_connected = client.state is KeeperState.CONNECTED
    has_all_answers = not client.pending
    return is_connected, has_all_answers


@invariant("DONE", "when nothing more can happen, every recipe has finished")
def done(view: View) -> str | None:
    return waiting(view) if view.at_rest else None


@invariant("SERVED", "eventually every recipe has finished")
def served(view: View) -> str | None:
    """This goal for the end of a run names a client whose recipe has not finished, if there is one."""
    return waiting(view)


@invariant("NO-ERROR", "no recipe raises an error while its session is alive", failure="Uncaught error")
def no_error(view: View) -> str | None:
    """A recipe may end with an error when its session has expired, because its ephemeral nodes are deleted then."""
    open_sessions = sessions_that_live(view)
    for address, client in clients_of(view).items():
        if client.view.state is KeeperState.CLOSED:
            # The client has closed its session. If that request was lost, the server keeps it until it expires.
            continue
        if client.view.ended.startswith("raised") and client.view.session in open_sessions:
            return f"the recipe of {address} {client.view.ended}"
    return None


@invariant(
    "FENCED", "an earlier holder never overwrites what a later holder has written to the store", failure="Stale write"
)
def fenced(view: View) -> str | None:
    """The store is the resource that a lock protects. It notices such a write itself, and keeps a sentence about it."""
    for process in view.processes.values():
        if isinstance(process, Store) and process.overwritten:
            return process.overwritten
    return None


INVARIANTS = (alone, no_error, fenced)
WITHOUT_CLOCKS = (alone, done, no_error, fenced)
"""The invariants of a run without timers. Only there can `done` demand that every recipe has finished as soon as no
message is in flight. In other runs, a timer may still wake a client that waits.
"""
EVENTUALLY = (served,)
