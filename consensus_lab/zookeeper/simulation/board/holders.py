"""Who holds a lock, and who only believes so."""

from __future__ import annotations

import re
from typing import Any

from consensus_lab.kernel import Address, View
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.recipes.exactly_once import DIGITS
from consensus_lab.zookeeper.simulation.board.reading import held_by, in_flight, past, past_without_pings, server_of
from consensus_lab.zookeeper.simulation.board.words import is_election
from consensus_lab.zookeeper.simulation.cast import STORE
from consensus_lab.zookeeper.simulation.messages import Delete, GetChildren, Reply
from consensus_lab.zookeeper.wire.paths import parent_of

IN_LINE = re.compile(r"__r?lock__\d+$")
ONE_NODE = ("/lock", "/master", "/leader")
"""An ephemeral node with such a name is a lock by itself."""


def holding(view: View, name: Address) -> tuple[str, ...]:
    """The paths of the locks that a client takes for its own, or the names of its other critical sections.

    Most recipes declare their sections. Those that write to the store do not, and a client that only obeys commands
    has no recipe, so their locks are read from what ZooKeeper has answered.
    """
    client: Any = view.processes.get(name)
    if client is None:
        return ()
    own = [node.path for node in server_of(view).nodes if node.owner and node.owner == client.session]
    if held := held_by(view, name):
        paths = [each for each in held if each.startswith("/")] or [parent_of(p) for p in own if IN_LINE.search(p)]
        return tuple(paths) or (() if client.recipe_ended else held)
    if client.recipe is None:
        return tuple(path for path in own if path.endswith(ONE_NODE))
    if STORE in view.cast.processes and not client.recipe_ended and client.state is not KeeperState.EXPIRED_SESSION:
        return _granted(view, name, bool(own))
    return ()


def _granted(view: View, name: Address, has_node: bool) -> tuple[str, ...]:
    """The lock whose latest list, read or still on its way, has this client first in line."""
    lives, asked, path, granted = getattr(view.processes[name], "lives", 0), "", "", False
    prefix = f"{name}-{lives + 1}__" if lives else f"{name}__"
    words = [word for moment in past_without_pings(view, name) for word in (moment.word, *moment.outcome.sent)]
    if has_node or getattr(view.processes[name], "state", None) is KeeperState.CONNECTED:  # else it never reads them
        words += [word for _, to, word in in_flight(view) if to == name]
    for word in words:
        match word:
            case GetChildren():  # a typed command may list any node, so the question alone changes nothing
                asked = word.path
            case Reply((str() as child, *_) as names) if child[-DIGITS:].isdigit():
                path, granted = asked, min(map(str, names), key=lambda each: each[-DIGITS:]).startswith(prefix)
            case Delete() if not has_node:
                granted = False
    return (path,) if path and granted else ()


def has_left_election(view: View, name: Address) -> bool:
    """Whether a client's last Delete was that of its node in an election.

    A master's program also ends without an error when it is interrupted, so "finished" would claim too much.
    """
    sent = (word for moment in past(view, name, None) for word in moment.outcome.sent)
    deleted = [word.path for word in sent if isinstance(word, Delete)]
    return any(IN_LINE.search(path) and is_election((parent_of(path),)) for path in deleted[-1:])


def is_stale(view: View, name: Address) -> bool:
    """Whether a client takes a lock for its own, although the server has ended its session."""
    sessions, number = server_of(view).sessions, getattr(view.processes.get(name), "session", 0)
    is_over = 0 < number <= len(sessions) and not sessions[number - 1][1]
    return is_over and any(section.startswith("/") for section in holding(view, name))
