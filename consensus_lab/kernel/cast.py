"""A cast: the nodes of a run, the kind of links between them, and the requests of their clients.

A protocol makes a cast, and the simulator, the checker or a cluster of real processes runs it.
"""

import inspect
import re
import sys
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field, replace
from enum import Enum
from functools import lru_cache
from types import FrameType, FunctionType
from typing import Any
from urllib.parse import quote, unquote

from consensus_lab.installation import PROTOCOLS, offered
from consensus_lab.kernel.context import Context
from consensus_lab.kernel.introspection import signature_of
from consensus_lab.kernel.invariant import Invariant
from consensus_lab.kernel.message import Address
from consensus_lab.kernel.process import Process
from consensus_lab.kernel.recurrence import Recurrence
from consensus_lab.kernel.service import Service
from consensus_lab.kernel.state.layout import PACKAGE_PREFIX as PACKAGE_PREFIX
from consensus_lab.kernel.state.sharing import note_shared_objects

CLIENT: Address = "client"
"""The sender of requests. It is not a node, so a message sent to it is a reply that leaves the system."""

MOST = 100
"""The highest number of nodes in one role."""

ADDRESS = re.compile(r"[^\W_][\w.-]*")
"""The name of a node, in any script. It begins with a letter or a digit."""


class Links(Enum):
    """What a protocol assumes about its network."""

    BAG = "bag"  # datagrams: any message in flight may arrive next
    FIFO = "fifo"  # connections: messages arrive in order; a lost connection loses all that are in flight


def nothing_stands_for(word: Any, decision: Any) -> bool:
    """The default of `Cast.stands_for`: no message (`word`) replaces a decision, so each node must announce it."""
    return False


def once_is_enough(request: Any, answer: Any, decided: Collection[Any]) -> bool:
    """The default of `Cast.asks_again`: every answer tells the client the result of its request."""
    return False


@dataclass(frozen=True)
class Cast:
    """A protocol's configuration: the initial process at each address, and the requests that clients may submit.

    `parameters` are the arguments from which the cast was built, such as ``participants=2``. A trace records them so
    that a replay can build the same cast. `source` is the file whose `cast` function built it, and is empty for a
    protocol that is looked up by name. It is set automatically.

    The `invariants` must hold in every state, whereas the goals in `eventually` must hold at the end, some time after
    all faults have been repaired. `withstands` names the kinds of faults under which the invariants are meant to hold,
    and None means every kind. `recurrence` names the numbers that grow without bound, which a search for infinite runs
    needs to know.

    `stands_for(word, decision)` says whether a message or announcement gives a node the outcome of a decision without
    the decision itself, as a snapshot does. `asks_again(request, answer, decided)` says whether this answer leaves a
    client unsure of what became of its request, while none of the decisions is about that request.

    `clients` are the nodes that represent the outside world, so no command crashes them or treats one of them as the
    leader. `service` describes what the servers do for those clients; see `kernel.service`. `groups` divides the
    servers into named groups, each of which needs its own majority. Without groups, all servers form one cluster.

    A cast that leaves out heartbeats so that its runs terminate provides `heartbeats(process, ctx)`. This function
    turns heartbeats on in a process and sets their timers; see the step ``start heartbeats``.
    """

    protocol: str
    processes: Mapping[Address, Process]
    requests: tuple[tuple[Address, Any], ...] = ()
    invariants: tuple[Invariant, ...] = ()  # must hold in every state
    links: Links = Links.BAG  # BAG: messages may arrive in any order
    parameters: Mapping[str, Any] = field(default_factory=dict)  # the arguments that made this cast
    recurrence: Recurrence = field(default_factory=Recurrence)  # the numbers that grow without end, such as ballots
    eventually: tuple[Invariant, ...] = ()  # must hold at the end, after all faults are repaired
    withstands: frozenset[str] | None = None  # the kinds of faults that it tolerates; None means all
    # Whether a message, such as a snapshot, gives a node the outcome of a decision that it has not made itself.
    stands_for: Callable[[Any, Any], bool] = nothing_stands_for
    # Whether an answer leaves a client in doubt about its request, so that it must ask again.
    asks_again: Callable[[Any, Any, Collection[Any]], bool] = once_is_enough
    source: str | None = field(default=None, compare=False, repr=False)  # the user's file that made this cast
    clients: tuple[Address, ...] = ()  # the nodes that stand for the outside world
    service: Service | None = None  # what the servers do for those clients
    # If the cast leaves heartbeats out, so that its runs end, this function switches them on in a process.
    heartbeats: Callable[[Process, Context], None] | None = field(default=None, repr=False)
    groups: Mapping[str, tuple[Address, ...]] = field(default_factory=dict)  # the servers of each group, by its name

    def __post_init__(self) -> None:
        if self.source is None:
            source, arguments = _find_source()
            object.__setattr__(self, "source", source)  # the class is frozen
            object.__setattr__(self, "parameters", {**arguments, **self.parameters})
        # Users write casts, so nothing here relies on the declared types.
        self._check_nodes()
        self._check_requests()
        self._check_service()
        self._check_groups()
        _check_invariants("invariants", self.invariants)
        _check_invariants("eventually", self.eventually)
        if _is_made_by_user():
            note_shared_objects(self.processes)

    def _check_nodes(self) -> None:
        refuse_unless(bool(self.processes), "a cast needs at least one node")
        for address, process in self.processes.items():
            is_name = isinstance(address, str) and ADDRESS.fullmatch(address) is not None
            if not is_name or address == CLIENT:
                raise ValueError(
                    f"a node cannot be called {address!r}: a name may contain only letters, digits and . _ -, and "
                    f"cannot be {CLIENT!r}"
                )
            if not isinstance(process, Process):
                raise ValueError(
                    f"the node {address} must be an instance of a Process class, as in Server(), not {process!r}"
                )

    def _check_requests(self) -> None:
        for request in self.requests:
            if not isinstance(request, tuple | list) or len(request) != 2:
                raise ValueError(f"each request must be a pair of a node and a message, but {request!r} is not")
            receiver = request[0]
            if not isinstance(receiver, str) or receiver not in self.processes:
                raise ValueError(f"a request goes to {receiver!r}, but the nodes are {', '.join(self.processes)}")

    def _check_service(self) -> None:
        clients_are_nodes = isinstance(self.clients, tuple) and all(client in self.addresses for client in self.clients)
        if not clients_are_nodes:
            raise ValueError(f"clients must be a tuple of some of {', '.join(self.processes)}, not {self.clients!r}")
        refuse_unless(bool(self.servers), "a cast needs at least one node that is not a client")
        if not isinstance(self.service, Service | None):
            raise ValueError(f"service must be an instance of a Service class, not {self.service!r}")

    def _check_groups(self) -> None:
        example = "groups={'left': ('a1', 'a2', 'a3'), 'right': ('b1', 'b2', 'b3')}"
        refuse_unless(isinstance(self.groups, Mapping), f"groups must be a dict, as in {example}")
        members: list[Address] = []
        for name, group in self.groups.items():
            is_free_name = isinstance(name, str) and name not in (CLIENT, *self.processes)
            refuse_unless(is_free_name, f"a group cannot be called {name!r}: it needs a name that no node has")
            is_tuple = isinstance(group, tuple) and bool(group)
            refuse_unless(is_tuple, f"the group {name} must be a tuple of one or more servers, as in {example}")
            members += group
        if members and sorted(members, key=str) != sorted(self.servers):
            raise ValueError(f"the groups must contain each of {', '.join(self.servers)} once, and nothing else")

    @property
    def servers(self) -> tuple[Address, ...]:
        """The addresses of all nodes that are not clients."""
        return tuple([address for address in self.processes if address not in self.clients])

    @property
    def clusters(self) -> tuple[tuple[Address, ...], ...]:
        """The sets of servers that each need their own majority: the groups, or all servers if there are no groups."""
        return tuple(self.groups.values()) or (self.servers,)

    def cluster_of(self, node: Address) -> tuple[Address, ...]:
        """The servers among which this server forms its majorities, including itself. Empty for a client."""
        return next((cluster for cluster in self.clusters if node in cluster), ())

    def group_of(self, node: Address) -> str:
        """The name of a node's group. A node that is in no group stands for itself."""
        return next((name for name, members in self.groups.items() if node in members), node)

    @property
    def addresses(self) -> tuple[Address, ...]:
        """All addresses, in the order of the cast, which is also the order of the lanes in diagrams."""
        return tuple(self.processes)

    def fresh(self, address: Address) -> Process:
        """Return a fresh copy of the process at `address`, in its initial state."""
        return self.processes[address].clone()

    def claiming(self, *invariants: Invariant) -> Cast:
        """The same cast with these invariants instead of its own."""
        return replace(self, invariants=invariants)


def _check_invariants(field_name: str, invariants: object) -> None:
    is_valid = isinstance(invariants, Collection) and all(isinstance(item, Invariant) for item in invariants)
    if not is_valid:
        raise ValueError(f"{field_name} must be a tuple of functions with @invariant, as in {field_name}=(agreement,)")


def _is_made_by_user() -> bool:
    """Whether a user's code has created the cast that calls this. Our own casts give each node objects of its own."""
    frame: FrameType | None = sys._getframe(1)
    while frame is not None and frame.f_globals.get("__name__") in (__name__, "dataclasses"):
        frame = frame.f_back
    return frame is None or not str(frame.f_globals.get("__name__")).startswith(PACKAGE_PREFIX)


def _find_source() -> tuple[str, dict[str, Any]]:
    """Search the call stack for a user's function `cast`. Return its file and its arguments, or two empty values.

    A user's protocol cannot be found by its name, and its author does not need to know what a trace must contain. So a
    cast remembers how it was made. Traces contain this, and other processes use it to make the same cast.
    """
    frame: FrameType | None = sys._getframe(2)  # the caller of `Cast.__post_init__`
    # Skip the frames that construct the object: those of this module, and that of `dataclasses.replace`.
    while frame is not None and frame.f_globals.get("__name__") in (__name__, "dataclasses"):
        frame = frame.f_back
    # Look through the callers for as long as they are the user's code.
    while frame is not None and not str(frame.f_globals.get("__name__")).startswith(PACKAGE_PREFIX):
        cast_function: Any = frame.f_globals.get("cast")
        runs_cast_function = getattr(cast_function, "__code__", None) is frame.f_code
        if runs_cast_function and "__file__" in frame.f_globals:
            arguments = {name: frame.f_locals.get(name) for name in _parameters_of(cast_function)}
            return str(frame.f_globals["__file__"]), non_defaults(cast_function, arguments)
        frame = frame.f_back
    return "", {}


def protocol_reference(cast: Cast) -> str:
    """A reference to the protocol of a cast: its name if it is installed, else the file that made the cast."""
    if not cast.source or cast.protocol in offered(PROTOCOLS):
        return cast.protocol
    return quoted(cast.source)


def numbered(role: str, letter: str, count: int, least: int = 1, first: int = 1) -> tuple[Address, ...]:
    """Addresses for `count` nodes of a role: ``p1``, ``p2`` ... Raises ValueError for too few or too many."""
    refuse_unless(least <= count <= MOST, f"{role} must be {least} to {MOST}, not {count}")
    refuse_unless(0 <= first <= 99, f"first must be 0 to 99, not {first}")
    return tuple(f"{letter}{number}" for number in range(first, first + count))


def non_defaults(maker: Callable[..., Cast], given: Mapping[str, Any]) -> dict[str, Any]:
    """The arguments given to `maker` that differ from its defaults. They are enough to make the same cast again."""
    parameters = _parameters_of(maker)
    return {name: given[name] for name, parameter in parameters.items() if given[name] != parameter.default}


@lru_cache
def _parameters_of(maker: Callable[..., Cast]) -> Mapping[str, inspect.Parameter]:
    """The parameters of a function that makes a cast, by name."""
    return signature_of(maker).parameters


YES_OR_NO = ("no", "yes")
"""How False and True are written as a parameter."""


def cast_words(parameters: Mapping[str, Any]) -> tuple[tuple[str, str], ...]:
    """A cast's parameters as text. `plugins.catalogue.make_cast` makes the same cast from it."""
    return tuple((name, _parameter_text(value)) for name, value in parameters.items())


def _parameter_text(value: Any) -> str:
    """The value of one parameter as text.

    A user's class or function is written ``FILE.py:Class``. One of this package is written ``package.module:Class``,
    without a path, so that its traces are the same on every machine.
    """
    if isinstance(value, type | FunctionType):
        if value.__module__.startswith(PACKAGE_PREFIX):
            return f"{value.__module__}:{value.__qualname__}"
        file = getattr(sys.modules.get(value.__module__), "__file__", None)
        return quoted(f"{file or value.__module__}:{value.__qualname__}")
    if isinstance(value, bool):
        no, yes = YES_OR_NO
        return yes if value else no
    if isinstance(value, tuple):
        return "+".join(value)
    return str(value)


NEEDS_QUOTING = re.compile(r"[,%\x00-\x1f\x7f\x85\u2028\u2029\ud800-\udfff]")
"""The comma, the percent sign, control characters, line separators, and the surrogates of undecodable file names."""


def quoted(path: str) -> str:
    """A path as a cast's parameter. A character that would end the parameter or the line is written like ``%2C``."""
    return NEEDS_QUOTING.sub(lambda match: quote(match[0], safe="", errors="surrogateescape"), path)


def unquoted(text: str) -> str:
    """The inverse of `quoted`."""
    return unquote(text, errors="surrogateescape")


def refuse_unless(holds: bool, sentence: str) -> None:
    """Raise ValueError with this sentence unless the condition holds. For parameters, which a user may have typed."""
    if not holds:
        raise ValueError(sentence)
