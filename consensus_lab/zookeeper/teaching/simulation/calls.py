"""What a client has asked and has been told, and what has changed in the server's tree, as values to judge or draw."""

from collections.abc import Iterator
from typing import Any, NamedTuple

from consensus_lab.kernel import Address
from consensus_lab.zookeeper.client.cnxn import SERVING
from consensus_lab.zookeeper.teaching.simulation import messages as m
from consensus_lab.zookeeper.teaching.simulation.live_client import ClientEntry
from consensus_lab.zookeeper.teaching.simulation.live_server import ServerEntry, Znode


class Call(NamedTuple):
    """A request that a client has sent, and what has come of it as far as the client knows."""

    request: Any
    answer: m.Reply | m.Refused | None = None
    is_lost: bool = False  # the connection ended before an answer came
    is_overtaken: bool = False  # a faulty server has answered a later call first

    @property
    def is_pending(self) -> bool:
        return self.answer is None and not self.is_lost

    @property
    def has_succeeded(self) -> bool:
        return isinstance(self.answer, m.Reply)

    @property
    def result(self) -> Any:
        """The value of the reply, such as a pair of data and a `Stat`. None without a reply."""
        return self.answer.value if isinstance(self.answer, m.Reply) else None

    @property
    def error(self) -> str:
        """Why the server has rejected the request, such as BADVERSION. Empty if it has not."""
        return self.answer.error if isinstance(self.answer, m.Refused) else ""


Conversation = tuple[Call | m.Event, ...]
"""A client's calls and notifications. A call stands where it was sent, and a notification where it arrived."""


def continued(conversation: Conversation, entry: ClientEntry) -> Conversation:
    """A client's conversation after it has handled one more message."""
    items = list(conversation)
    pending = [(index, item) for index, item in enumerate(items) if isinstance(item, Call) and item.is_pending]
    if entry.before.state in SERVING:  # Otherwise the message belongs to an earlier connection, and is ignored.
        if isinstance(entry.received, m.Event):
            items.append(entry.received)
        elif isinstance(entry.received, m.Reply | m.Refused) and pending:
            index, oldest = pending.pop(0)
            items[index] = oldest._replace(answer=entry.received)
        elif isinstance(entry.received, m.OutOfTurn) and pending:
            index, oldest = pending.pop(0)
            items[index] = oldest._replace(is_lost=True, is_overtaken=True)
    if entry.after.state not in SERVING:
        for index, call in pending:
            items[index] = call._replace(is_lost=True)
    for request in entry.outcome.sent:
        if isinstance(request, m.REQUESTS) and not isinstance(request, m.Auth):  # A login gets no reply.
            items.append(Call(request))
    return tuple(items)


class Change(NamedTuple):
    """A node has been created (`before` is None), written, or deleted (`after` is None)."""

    path: str
    before: Znode | None
    after: Znode | None
    client: Address  # whose request the server was handling; empty for an expiry, and for a report of a slow disk


def changes_in(entry: ServerEntry) -> Iterator[Change]:
    """Yield what one message has changed in the tree. A node that only gains or loses a child does not count."""
    old_nodes = {node.path: node for node in entry.before.nodes}
    new_nodes = {node.path: node for node in entry.after.nodes}
    for path in sorted(old_nodes.keys() | new_nodes.keys()):
        old = old_nodes.get(path)
        new = new_nodes.get(path)
        if old is None or new is None or (old.data, old.version) != (new.data, new.version):
            yield Change(path, old, new, entry.received.client)
