"""The free boards: a cast without a script, its number of nodes, and its variants."""

from __future__ import annotations

from typing import NamedTuple

from consensus_lab.kernel import Cast
from consensus_lab.kernel.cast import cast_words
from consensus_lab.language.sentences import tr
from consensus_lab.scenarios.catalogue import RECIPE, make_cast, recast, settings_of
from consensus_lab.scenarios.did_you_mean import suggest
from consensus_lab.scenarios.scenario import Scenario
from consensus_lab.scenarios.targets import Parameters, protocol_and_role, with_defaults
from consensus_lab.scenarios.user_files import BadInput


class FreeBoard(NamedTuple):
    title: str
    protocol: str
    parameters: tuple[tuple[str, str], ...] = ()


def _recipe(title: str, place: str, clients: int = 3, **more: str) -> FreeBoard:
    words = {"clients": str(clients), RECIPE: f"consensus_lab.zookeeper.recipes.{place}", **more}
    return FreeBoard(title, "zookeeper", tuple(words.items()))


FREE_BOARDS = {
    "ping": FreeBoard("A request and its reply", "ping"),
    "copies": FreeBoard("Two copies of a value", "copies"),
    "clocks": FreeBoard("Logical clocks", "clocks"),
    "transactions": FreeBoard("Two transactions", "transactions"),
    "two-phase-commit": FreeBoard("Two-phase commit", "two-phase-commit"),
    "three-phase-commit": FreeBoard("Three-phase commit", "three-phase-commit"),
    "voting": FreeBoard("A vote in one phase", "voting"),
    "paxos": FreeBoard("Paxos", "paxos", (("learners", "1"),)),
    "multi-paxos": FreeBoard("Multi-Paxos", "multi-paxos"),
    "election": FreeBoard("Leader election", "election"),
    "zab": FreeBoard("ZAB", "zab"),
    "zookeeper": FreeBoard("ZooKeeper", "zookeeper"),
    "zookeeper:lock": _recipe("An exclusive lock", "locks:exclusive"),
    "zookeeper:slow-lock": _recipe("A lock held for 20 s", "locks:held_for_long"),
    "zookeeper:herd": _recipe("A lock that wakes the herd", "locks:with_herd"),
    "zookeeper:shared-lock": _recipe("A shared lock", "locks:ReadLock"),
    "zookeeper:fencing": _recipe("A lock with a fencing token", "locks:write_alone", 2, store="fenced"),
    "zookeeper:master": _recipe("Master election", "election:Master"),
    "zookeeper:configuration": _recipe("A shared configuration", "configuration:Configuration"),
    "zookeeper:membership": _recipe("Group membership", "membership:Party"),
    "zookeeper:naming": _recipe("Unique numbers", "naming:each_has_its_own"),
    "zookeeper:counter": _recipe("A shared counter", "naming:Counter", 2),
    "zookeeper:queue": _recipe("A queue", "queues:Queue", 2),
    "zookeeper:locking-queue": _recipe("A queue that loses nothing", "queues:LockingQueue", 2),
    "zookeeper:barrier": _recipe("A barrier", "barriers:opened_late"),
    "zookeeper:double-barrier": _recipe("A double barrier", "barriers:DoubleBarrier", 2),
    "zookeeper:workers": _recipe("Commands for workers", "coordination:console_and_workers"),
    "zookeeper:services": _recipe("Service discovery", "services:Instance", 2),
    "zookeeper:load-balancing": _recipe("Load balancing", "services:LoadBalancer", 2),
}
VARIANTS = {
    "copies": {"prefer": "consistency availability"},
    "clocks": {"variant": "by-stamp on-arrival"},
    "transactions": {
        "level": "read-uncommitted read-committed repeatable-read serializable",
        "work": "sum read-twice list-twice deposits",
    },
    "two-phase-commit": {"variant": "presumed-nothing presumed-abort presumed-commit cooperative paxos-commit"},
    "three-phase-commit": {"variant": "skeen course termination"},
    "voting": {"variant": "first every higher", "proposers": "1 2 3"},
    "paxos": {"proposers": "1 2 3", "retry": "backoff eager distinguished", "nack": "no yes", "accept_quorum": "0 1"},
    "multi-paxos": {"reads": "log index lease", "snapshot_every": "2 1000"},
    "election": {"observers": "n1"},
    "zab": {"observers": "n1", "application": "counter map", "window": "1 500"},
}
"""The settings that a menu offers. All others can be typed."""
COUNTED = ("servers", "participants", "acceptors", "nodes", "replicas", "clients")
"""The parameters that can be the number of nodes. The first that a cast uses counts."""
MOST = 9
"""Of one role. More columns cannot be read, and in a menu one digit names a node."""
PER_NODE = ("unwilling", "observers", "logs", "epochs", "accepted", "zxids", "weights", "groups")
OF_ONE_SIZE = (*PER_NODE, "promise_quorum", "accept_quorum")
"""The parameters of our protocols that do not fit another number of nodes."""
OF_ONE_RUN = ("ticking", "bare", "wishes", "late", "requests", "alone", "given")
"""Those by which a story stays short, or which an experiment has set."""


class Size(NamedTuple):
    """The parameter that counts the nodes of a cast, its value, and its limits on a board."""

    word: str
    count: int  # type: ignore[assignment]
    least: int = 1
    most: int = MOST


def size_of(cast: Cast) -> Size | None:
    """None for a cast whose nodes are always the same."""
    settings = settings_of(cast)
    word = next((word for word in COUNTED if type(settings.get(word)) is int and settings[word]), None)
    if word is None or has_parts_for_two(cast):
        return None
    return Size(word, settings[word])


def has_parts_for_two(cast: Cast) -> bool:
    """Whether its recipe is played by exactly two clients. A third would seem to show a fault of the recipe."""
    recipe = dict(cast_words(cast.parameters)).get(RECIPE, "")
    return recipe.endswith(("recipes.barriers:DoubleBarrier", "recipes.services:LoadBalancer"))


def is_free(target: str) -> bool:
    """Whether this names a free board, and not a story or a trace. Raises BadInput for an unknown recipe."""
    if target.startswith("zookeeper:") and target not in FREE_BOARDS:
        recipes = ", ".join(name for name in FREE_BOARDS if ":" in name)
        raise BadInput(f"there is no free board {target!r}; the recipes are {recipes}")
    return target in FREE_BOARDS or protocol_and_role(target) is not None


def free_board(target: str, nodes: int | None = None, parameters: Parameters = ()) -> Scenario:
    """The free board of one of `FREE_BOARDS`, or of a user's protocol, class or recipe. Raises BadInput."""
    if target in FREE_BOARDS:
        _, name, own = FREE_BOARDS[target]
    elif playing := protocol_and_role(target):
        name, own = playing[0], tuple(with_defaults(*playing))
    else:
        raise BadInput(f"there is no free board {target!r}; {suggest(target, tuple(FREE_BOARDS))}")
    given = dict(parameters)
    if nodes is not None:
        given |= _sized(make_cast(name, own), nodes)
    return without_script(make_cast(name, (dict(own) | given).items()))


def anew(cast: Cast, nodes: int | None = None, parameters: Parameters = ()) -> Scenario:
    """A free board with the protocol, the variant and the classes of this cast. Raises BadInput."""
    size = size_of(cast)
    resized = size is not None and nodes not in (None, size.count)
    dropped = () if cast.source else (*OF_ONE_RUN, *OF_ONE_SIZE * resized)
    sized = {} if nodes is None else _sized(cast, nodes)
    return without_script(recast(cast, {**dict.fromkeys(dropped), **dict(parameters), **sized}))


def variants(cast: Cast) -> list[str]:
    """Other settings that are worth a try, each as ``word=value``."""
    offered = {} if cast.source else VARIANTS.get(cast.protocol, {})
    now = dict(cast_words(settings_of(cast)))
    if cast.protocol == "zookeeper" and "store" in cast.processes:
        offered = {"store": "plain fenced"}
    return [f"{word}={text}" for word, texts in offered.items() for text in texts.split() if text != now[word]]


def _sized(cast: Cast, nodes: int) -> dict[str, str]:
    size = size_of(cast)
    if size is None:
        raise BadInput(tr("This board always has the same nodes: {nodes}.", nodes=", ".join(cast.addresses)))
    if not size.least <= nodes <= size.most:
        raise _beyond_the_limit(size.word, nodes)
    return {size.word: str(nodes)}


def without_script(cast: Cast) -> Scenario:
    """Raises BadInput for a cast of ours that parameters have made too large to draw."""
    for word, count in settings_of(cast).items():
        if word in (*COUNTED, "proposers", "learners") and not cast.source and isinstance(count, int) and count > MOST:
            raise _beyond_the_limit(word, count)
    recipe = dict(cast_words(cast.parameters)).get(RECIPE)
    titles = {(each.protocol, dict(each.parameters).get(RECIPE)): each.title for each in FREE_BOARDS.values()}
    return Scenario(titles.get((cast.protocol, recipe), cast.protocol), cast, lambda stage: None, name=cast.protocol)


def _beyond_the_limit(word: str, count: int) -> BadInput:
    return BadInput(tr("On a board, {word} can be 1 to {most}, not {n}.", word=word, most=MOST, n=count))
