"""What keeps a learner's class from running in a real server, client or lock: ZooKeeper's part of `grading.admission`.

A class is tested upon its own base class. But a real server has more fields and methods than that, and most of its
parts already exist when they get the learner's class (see `zookeeper.own_parts`).
"""

from collections.abc import Collection, Iterable
from dataclasses import Field
from functools import cache
from types import FunctionType

from consensus_lab.grading.admission import Additions, Remedies, extends, fields_of, functions_in, remedy_for_pair
from consensus_lab.kernel import Process
from consensus_lab.language.sentences import tr
from consensus_lab.protocols.election.elector import Elector
from consensus_lab.protocols.election.peer import Peer as ElectionPeer
from consensus_lab.protocols.election.variants import PingingPeer
from consensus_lab.zookeeper.client.cnxn import ClientCnxn
from consensus_lab.zookeeper.client.host_provider import HostProvider
from consensus_lab.zookeeper.client.send_thread import SendThread
from consensus_lab.zookeeper.client.watch_manager import ClientWatchManager
from consensus_lab.zookeeper.core.log_names import LogNames
from consensus_lab.zookeeper.core.sessions import SessionTracker
from consensus_lab.zookeeper.own_parts import REPLACEABLE
from consensus_lab.zookeeper.quorum.leading_server import LeaderSessionTracker
from consensus_lab.zookeeper.quorum.learning_server import LearnerSessionTracker
from consensus_lab.zookeeper.quorum.peer import QuorumPeer
from consensus_lab.zookeeper.recipes.locks import Lock, WriteLock
from consensus_lab.zookeeper.serve.ensemble.user_rules import SHARED, ElectingPeer
from consensus_lab.zookeeper.teaching.simulation.store_process import Store
from consensus_lab.zookeeper.wire.jute import OutputArchive

FAMILIES = (Elector, *REPLACEABLE, ClientCnxn, SendThread, HostProvider, ClientWatchManager, Lock, Store)
"""All of a learner's classes that derive from one of these run in the same object."""

BUILT_ANEW = (OutputArchive, LogNames, Lock, Store)
"""The families whose objects are always built from the learner's class, so that its constructor runs."""

HOSTS: dict[type, tuple[type, ...]] = {
    Elector: (QuorumPeer, ElectingPeer, PingingPeer),
    SessionTracker: (LeaderSessionTracker, LearnerSessionTracker),
}
"""The library's other classes with which those of a family are combined."""

OF_RECORDED_SERVERS = frozenset({
    "differs", "stands_in", "call_again", "take_role", "note_difference", "agrees_with", "lost_track",
    "_taps", "_asked", "given_code",
})  # fmt: skip
"""What a server gets when it is recorded or drawn. A browser lacks those modules, so a test keeps this up to date."""


def family_of(kind: type) -> type | None:
    if issubclass(kind, Lock) and Additions(kind).base not in (Lock, WriteLock):
        return None  # Any other recipe runs alone, as it does in its tests.
    return next((family for family in FAMILIES if issubclass(kind, family)), None)


def remedies_for(kind: type, rules: Collection[str], neighbors: Iterable[type]) -> Remedies:
    """The remedies for the class of an exercise. The descriptor names this function."""
    family = family_of(kind)
    partners = [other for other in neighbors if family and other is not kind and family_of(other) is family]
    clashes = (remedy_for_pair(kind, other) for other in partners)
    return Remedies(remedy_for(kind, rules), next(filter(None, clashes), ""))


def remedy_for(kind: type, rules: Collection[str] = (), *, may_override: bool = False) -> str:
    """What the learner must change in this class, whose task asks for `rules`. Empty if nothing.

    A class from outside the lessons `may_override` any method of the server, since that is its purpose.
    """
    family = family_of(kind)
    if family is None:
        return ""
    additions = Additions(kind)
    constructor = _skipped_constructor(additions, family)
    if constructor:
        sentence = (
            "Remove {constructor} from {exercise}, because the library builds this object itself. "
            "Create each attribute of your own in the rule that uses it, as in: {example}"
        )
        example = 'if not hasattr(self, "seen"): self.seen = []'
        return tr(sentence, constructor=constructor, exercise=kind.__name__, example=example)
    taken = _taken_fields(additions, family) if may_override else _taken_names(additions, family) - set(rules)
    if not taken:
        return ""
    sentence = "The library already uses the name {name} where your code runs. Rename the one in {exercise}."
    return tr(sentence, name=min(taken), exercise=kind.__name__)


def _skipped_constructor(additions: Additions, family: type) -> str:
    """The part of the class that sets up an object, but would not do so everywhere. Empty if there is none."""
    kind = additions.kind
    constructors = dict(additions.constructors)
    if "__dataclass_fields__" in vars(kind):
        if not issubclass(kind, Process):
            return "@dataclass"
        if "__slots__" in constructors:
            return "slots=True"
        # The fields of a node are carried over to the combined class, and so a generated constructor isn't needed.
        if any(map(_is_generated, functions_in(constructors.get("__init__")))):
            del constructors["__init__"]
    if any(isinstance(member, Field) for member in vars(kind).values()):
        return "field()"  # Without `@dataclass`, nothing ever calls its factory.
    for name, member in constructors.items():
        calls_base = any(name in function.__code__.co_names for function in functions_in(member))
        if not (name == "__init__" and calls_base and family in BUILT_ANEW):
            return name
    return ""


def _is_generated(function: FunctionType) -> bool:
    return function.__code__.co_filename.startswith("<")


def _taken_names(additions: Additions, family: type) -> set[str]:
    """The names in the class that the library uses for something else."""
    base = additions.base
    in_use = _names_in_use(base, family)
    taken = additions.assigned & in_use
    for name in additions.members.keys() & in_use:
        if not _is_deliberate(name, additions.members[name], base):
            taken.add(name)
    return taken


def _taken_fields(additions: Additions, family: type) -> set[str]:
    """The methods of the class that a field of the same name would hide."""
    methods = {name for name, member in additions.members.items() if callable(member)}
    return methods & set().union(*map(fields_of, (additions.base, *HOSTS.get(family, ()))))


@cache
def _names_in_use(base: type, family: type) -> frozenset[str]:
    names = set(OF_RECORDED_SERVERS if family is Elector else ())
    for host in (base, *HOSTS.get(family, ())):
        names.update(dir(host), fields_of(host))
    return frozenset(names)


def _is_deliberate(name: str, member: object, base: type) -> bool:
    """Whether a member is a new version of the base class's, rather than a helper that happens to have its name."""
    inherited = next((vars(each)[name] for each in base.__mro__ if name in vars(each)), None)
    is_replaced_by_zab = issubclass(base, ElectionPeer) and name in vars(ElectionPeer) and name not in SHARED
    if not hasattr(base, name) or is_replaced_by_zab:
        return False
    ours = functions_in(member)
    theirs = functions_in(inherited)
    if not theirs:  # Only another constant can replace a constant.
        return not ours and name not in fields_of(base)
    if not ours:
        return False
    parameters = _parameters_of(ours[0])
    return extends(member, name) or (bool(parameters) and parameters == _parameters_of(theirs[0]))


def _parameters_of(method: FunctionType) -> list[str]:
    return [name for name in method.__code__.co_varnames[: method.__code__.co_argcount] if name not in ("self", "cls")]
