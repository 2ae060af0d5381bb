"""The events that the simulated server and client report while they handle a message. The board puts them into words.

An event says what a message has caused, such as "the session of c1 has expired". It is no message itself, and differs
from `messages.Event`, which is the notification that a watch sends.

Events belong to the outcome of a step, and never to the state of a process. So no trace stores them, and the model
checker cannot tell two states apart by them. `ObjectState.history` has the events of earlier steps.
"""

from enum import Enum
from typing import NamedTuple

from consensus_lab.kernel import Address
from consensus_lab.zookeeper.client.errors import ZookeeperError
from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.teaching.simulation import messages as m

# -- events of the server ----------------------------------------------------------------------------------------------
# A session is named by its number in the simulation (1, 2 ...), and not by its real id.


class SessionExpired(NamedTuple):
    """The server has ended a session that its client had not asked to close."""

    session: int
    client: Address


class ExpiryQueued:
    """A session has timed out. It stays open until the transaction that ends it is on disk."""


class CloseRequested(NamedTuple):
    """A client has asked the server to close its session."""

    session: int


class WatchesRestored(NamedTuple):
    """A client has set its watches again after a reconnect."""

    client: Address
    request: m.SetWatches
    missed_a_change: bool  # a watched node changed while the client was away, so its watch has fired at once


class LoginHandled(NamedTuple):
    """A client has presented its credentials. If the server refuses them, it also closes the connection."""

    client: Address
    is_refused: bool


class WatchFired(NamedTuple):
    """The server has sent a notification to a client that watches a node."""

    client: Address
    notification: m.Event
    used_both_watches: bool  # this one notification has used up both a data watch and a child watch on the node


class SnapshotTaken:
    """The server has written a snapshot of its tree and its sessions."""


ServerEvent = (
    SessionExpired | ExpiryQueued | CloseRequested | WatchesRestored | LoginHandled | WatchFired | SnapshotTaken
)

# -- events of a client ------------------------------------------------------------------------------------------------


class Cause(Enum):
    """Why the state of a client's connection has changed."""

    SILENCE = "its timer has fired, and the server has not answered"
    BROKEN_CONNECTION = "the server or the network has ended the connection"
    OTHER = "any other message, such as an answer from the server"


class StateChanged(NamedTuple):
    """The client has a new connection state, such as CONNECTING after it has lost its connection."""

    state: KeeperState
    cause: Cause


class CallsLost:
    """The connection has ended while calls were waiting for their answers, so they fail with ConnectionLoss."""


class CallsKept:
    """The connection has ended, but a faulty library has not told the callers of its pending calls."""


class CallQueued:
    """A command has arrived while the client is not connected. Its request waits in the outgoing queue."""


class CallNeverSent(NamedTuple):
    """A call has failed inside the client, because the client's session is over."""

    error: type[ZookeeperError]


class CloseNotSent:
    """The client was told to close a session that is over already, so it sends nothing."""


class RecipeEnded(NamedTuple):
    """The client's recipe has returned, or has raised an error."""

    has_failed: bool


class RecipeCalledAgain:
    """A recipe that had ended is running again, because a `Call` command has called another of its methods."""


ClientEvent = (
    StateChanged | CallsLost | CallsKept | CallQueued | CallNeverSent | CloseNotSent | RecipeEnded | RecipeCalledAgain
)
