"""Pairs the answers that a client has read with its requests. Together they are all that the client knows."""

from collections.abc import Iterable
from typing import NamedTuple

from consensus_lab.zookeeper.client.states import KeeperState
from consensus_lab.zookeeper.teaching.observed.reading import Client, error_of
from consensus_lab.zookeeper.teaching.simulation import messages as m


class AnsweredCall(NamedTuple):
    """A request whose answer has reached the client."""

    request: object
    answer: m.Reply | m.Refused

    @property
    def error(self) -> str:
        """The name of the error in the answer. Empty if there is none."""
        return error_of(self.answer, is_multi=isinstance(self.request, m.Multi))


class Copy(NamedTuple):
    """The data of a node, as a client has read or written it."""

    path: str
    data: bytes
    stat: m.Stat
    is_written: bool


def answered_calls(client: Client) -> list[AnsweredCall]:
    """The calls that have been answered since the client started, oldest first."""
    calls = []
    sent: list[object] = []
    for entry in client.history(most=None):
        # The pending calls are the last ones that were sent, and an answer belongs to the oldest of them.
        pending_count = len(entry.before.pending)
        is_waiting = entry.before.state is KeeperState.CONNECTED and 0 < pending_count <= len(sent)
        answers_login = isinstance(entry.received, m.Refused) and entry.received.error == "AUTHFAILED"
        if is_waiting and isinstance(entry.received, m.Reply | m.Refused) and not answers_login:
            calls.append(AnsweredCall(sent[-pending_count], entry.received))
        for request in entry.outcome.sent:
            if isinstance(request, m.REQUESTS) and not isinstance(request, m.Auth):  # a login is never pending
                sent.append(request)
    return calls


def copies_in(calls: Iterable[AnsweredCall]) -> list[Copy]:
    """What these calls have read and written, in order."""
    copies = []
    for call in calls:
        match call:
            case AnsweredCall(m.GetData(path=path), m.Reply((bytes() as data, m.Stat() as stat))):
                copies.append(Copy(path, data, stat, is_written=False))
            case AnsweredCall(m.SetData(path=path, data=data), m.Reply(m.Stat() as stat)):
                copies.append(Copy(path, data, stat, is_written=True))
    return copies


def current_copy(client: Client) -> Copy | None:
    """The data that a client has just read or written. None if it has since done more than to check for a node."""
    calls = [call for call in answered_calls(client) if call.error or not isinstance(call.request, m.Exists)]
    copies = copies_in(calls[-1:])
    return copies[0] if copies else None
